#!/usr/bin/env python3
"""A committed request cannot be refused, so no retry may take more memory than a broker has, wherever its ids were
stored. WEIR_RESENT_ENTRIES is the number of log entries of 1 MB that have them."""

import contextlib
import json
import os
import socket
import sys
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import LOOPBACK, BrokerClient, status_of
from cluster import TIME_FACTOR, Cluster, binary, wait_until
from releases import needs_release, released

ENTRIES = int(os.environ.get("WEIR_RESENT_ENTRIES", "300"))
CAP_MIB = 256
AT_ONCE = min(ENTRIES, 800)  # this much memory allows one address about 900 connections
SETTINGS = ["--limit-memory", "128MiB", "--disk-stall-timeout-ms", "30s"]
# The largest request has 65,536 events, and nearly 8 MiB.
EVENTS = [{"topic": "notes", "id": f"{number:05}", "data": "n" * 80} for number in range(65_536)]
PATIENCE_S = 60 * TIME_FACTOR


def allocated_mib(broker):
    """Without mapped files, which the kernel evicts before it ends a container."""
    with contextlib.suppress(OSError), open(f"/proc/{broker.process.pid}/status") as status:
        return sum(int(line.split()[1]) for line in status if line.startswith("RssAnon")) // 1024
    return 0


@contextlib.contextmanager
def capped(broker):
    """Kills the broker once it has allocated more than the cap, as a container's limit would."""
    is_over = threading.Event()
    beyond = []

    def watch():
        while not beyond and not is_over.wait(0.002):
            if (mib := allocated_mib(broker)) > CAP_MIB:
                beyond.append(mib)
                broker.strike()

    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        yield
    finally:
        is_over.set()
        watcher.join()
        assert not beyond, f"the broker has allocated {beyond[0]} MiB"


def send(client, events, key=None):
    """Retries while the broker asks for that, or has not finished in time."""
    body = json.dumps({"publish": events}, separators=(",", ":")).encode()
    headers = {"Content-Type": "application/json", "Accept": "application/json"}
    headers.update({"Idempotency-Key": key} if key else {})

    def accepted():
        answer = client.request("POST", "/v1/batch?timeout=60s", body, headers, PATIENCE_S + 60)
        return None if answer.status in (429, 503) else answer

    return wait_until(accepted, 120, "a response to a batch", every_s=0.1)


def filler(topic, megabytes):
    return [{"topic": topic, "data": "x" * 1_000_000}] * megabytes


def start(cluster):
    broker = cluster.brokers[0]
    broker.extra = SETTINGS
    cluster.start_all()
    cluster.wait_for_leader()
    cluster.wait_for_level()
    return broker


def fill(broker):
    """Each entry has a key, and its share of the ids. Neighbours in EVENTS are in different entries."""
    for number in range(ENTRIES):
        answer = send(broker.client, filler("others", 1) + EVENTS[number::ENTRIES], f"key-{number}")
        assert answer.status == 201, repr(answer)


def restart(broker):
    broker.restart()

    def is_ready():
        assert broker.running(), "the broker has ended"
        with contextlib.suppress(Exception):
            return broker.client.get("/readyz").status == 200

    wait_until(is_ready, 120, "the broker has applied its log", every_s=0.05)


def statuses_at_once(broker, requests):
    """The broker finds them all waiting, so they share a few log entries. Each is (method, path, headers, body)."""
    with contextlib.ExitStack() as opened:
        sockets = [opened.enter_context(socket.create_connection((LOOPBACK, broker.http_port))) for _ in requests]
        wait_until(lambda: broker.metric("weir_http_connections") >= len(sockets), 30, "all are accepted")
        broker.freeze()
        for one, (method, path, headers, body) in zip(sockets, requests):
            head = f"{method} {path} HTTP/1.1\r\nHost: {broker.http_address}\r\nContent-Length: {len(body)}\r\n"
            one.settimeout(PATIENCE_S + 60)
            one.sendall(f"{head}{headers}\r\n{body}".encode())
        broker.thaw()
        return [status_of(one.recv(65536)) for one in sockets]


class InManyEntries(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = start(cls.enterClassContext(Cluster(1, start=False)))
        fill(cls.broker)

    def setUp(self):
        if not self.broker.running():
            restart(self.broker)

    def test_the_largest_request_gets_its_duplicates(self):
        with capped(self.broker):
            answer = send(self.broker.client, EVENTS)
            self.assertEqual((answer.status, answer.json().get("duplicates")), (200, len(EVENTS)))
            restart(self.broker)

    def test_claims_find_their_events(self):
        paths = [f"/v1/ids/notes?id={event['id']}&timeout=60s" for event in EVENTS[:AT_ONCE]]
        with capped(self.broker):
            statuses = statuses_at_once(self.broker, [("PUT", path, "", "") for path in paths])
            self.assertEqual(statuses, [200] * AT_ONCE)
            restart(self.broker)

    def test_reused_keys_find_their_batches(self):
        body = json.dumps({"publish": [{"topic": "notes", "data": "other"}]})
        headers = [f"Content-Type: application/json\r\nIdempotency-Key: key-{number}\r\n" for number in range(AT_ONCE)]
        with capped(self.broker):
            statuses = statuses_at_once(self.broker, [("POST", "/v1/batch?timeout=60s", h, body) for h in headers])
            self.assertEqual(statuses, [422] * AT_ONCE)
            restart(self.broker)


class OneKey(unittest.TestCase):
    def test_each_tenant_finds_its_own_batch(self):
        megabytes = 7  # each new batch reads all earlier ones, so there are fewer, and larger
        with Cluster(1, start=False) as cluster:
            broker = start(cluster)
            cluster.show_token(cluster.create_token("admin", "admin"))
            topics = [f"tenant-{number}" for number in range(ENTRIES // megabytes)]
            tenants = [BrokerClient(broker.http_port, token=cluster.create_token(t, f"pub:{t}")) for t in topics]
            with capped(broker):
                for tenant, topic in zip(tenants, topics):
                    self.assertEqual(send(tenant, filler(topic, megabytes), "1001").status, 201)
                    tenant.close()
                for number in (0, -1):
                    answer = send(tenants[number], filler(topics[number], megabytes), "1001")
                    self.assertEqual((answer.status, answer.json().get("duplicates")), (200, megabytes))
                    tenants[number].close()
                restart(broker)


@needs_release
class LeftByARelease(unittest.TestCase):
    def test_a_log_with_such_a_request_starts(self):
        with Cluster(1, start=False, weir=released()) as cluster:
            broker = start(cluster)
            fill(broker)
            filled = broker.client.get("/v1/raft/log?limit=1").json()["entries"][-1]["index"]
            # 504: it was applied, and has left no memory for the response.
            self.assertIn(send(broker.client, EVENTS).status, (200, 504))
            broker.kill()
            # Under a cap, that release would have ended before it could save the result.
            for checkpoint in cluster.folder.rglob("checkpoint-*.wck"):
                if int(checkpoint.stem.removeprefix("checkpoint-")) > filled:
                    checkpoint.unlink()
            broker.weir = binary()
            with capped(broker):
                restart(broker)
                self.assertEqual(broker.metric("weir_events_duplicate_total"), len(EVENTS), "it was applied again")
                self.assertEqual(send(broker.client, EVENTS).json().get("duplicates"), len(EVENTS))


if __name__ == "__main__":
    unittest.main(verbosity=2)
