#!/usr/bin/env python3
"""Readers cannot tell whether events come from the log or from packs: on every member, after kill -9, on a new member,
and after a backup is restored (docs/design/packs.md; FAULTS 56)."""

import base64
import json
import random
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Cluster, binary, wait_until
from packing import PACK_SOON, read_stream, read_websocket, wait_until_packed

JSON = {"Content-Type": "application/json"}
SMALL_FILES = ["--segment-bytes", "256KiB"]
ROUNDS = 12
KEPT = 30


def weir(*words):
    ran = subprocess.run([binary(), *map(str, words)], capture_output=True, text=True, timeout=60 * TIME_FACTOR)
    assert ran.returncode == 0, f"weir {words}: {ran.stdout}{ran.stderr}"
    return ran.stdout


class Readers(unittest.TestCase):
    def ask(self, broker, method, path, body=None, headers=JSON):
        """Retries what an election has refused. Every request here may be sent twice."""
        data = body if isinstance(body, (bytes, type(None))) else json.dumps(body)
        answers = []

        def is_decided():
            answers[:] = [broker.client.request(method, path, data, headers)]
            return answers[0].status not in (503, 504)

        wait_until(is_decided, 30, lambda: f"{method} {path}: {answers}")
        self.assertLess(answers[0].status, 300, f"{method} {path}: {answers[0]!r}")
        return answers[0]

    def publish_round(self, broker, number, noise):
        def event(topic, n, **members):
            return {"topic": topic, "id": f"{number}-{n}", **members}

        def order(n):
            headers = {"round": str(number), "city": "Zürich"} if n % 3 == 0 else {}
            source = f"/shop/{n % 2}" if n % 4 else None
            return event("orders/all", n, key=f"k{n % 5}", source=source, headers=headers, data={"n": n})

        events = [order(n) for n in range(12)]
        events[3:3] = [
            event(f"users/{(number + n) % 7}/inbox", n, data=f"hi {n}", content_type="text/plain") for n in range(3)
        ]
        events[8:8] = [event("short", n, data=n) for n in range(5)]
        events += [event("gone", 0, data="removed"), event("empty", 0, data_base64="")]
        events += [event("blobs", 0, data_base64=base64.b64encode(noise.randbytes(100_000)).decode())]
        if number > 0:  # a duplicate leaves a hole in its entry
            events.insert(5, {**order(1), "id": f"{number - 1}-1"})
        self.ask(broker, "POST", "/v1/batch", {"publish": events})
        exact = b'{ "spaces" : 1.0e0,\n"round": %d }' % number
        self.ask(broker, "POST", f"/v1/events/orders/exact?id={number}", exact, {**JSON, "Weir-H-Trace": "t"})

    def fill(self, broker):
        """Stores several packs' worth of events. Returns one from the middle."""
        noise = random.Random(1)
        for number in range(ROUNDS):
            self.publish_round(broker, number, noise)
        self.ask(broker, "POST", "/v1/events/blobs?id=large", noise.randbytes(300_000), {"Content-Type": "image/png"})
        self.ask(broker, "PUT", "/v1/topics/short", {"retention": {"count": KEPT}})
        wait_until(lambda: broker.client.request("DELETE", "/v1/topics/gone").status == 404, 30, "it is removed")
        wait_until(lambda: broker.client.get("/v1/topics/short").json()["events"] == KEPT, 30, "retention has run")
        return broker.client.events("orders/all")[70]

    def readings(self, broker, middle):
        """Returns {request: response} without the epoch, which a restore changes."""
        self.ask(broker, "GET", "/v1/events/empty?limit=1&consistency=linear")
        epoch = broker.status()["epoch"]
        cursor = f"after:{epoch}.{middle['position']}"
        starts = ["earliest", "-7", "-100", middle["time"], cursor]
        paths = [
            f"/v1/events/{topic}?from={start}"
            for topic in ("orders/all", "users/*/inbox", "orders/**")
            for start in starts
        ]
        paths += [f"/v1/events/{topic}?from=earliest" for topic in ("**", "blobs", "empty", "short", "users/3/inbox")]
        paths += [
            "/v1/events/orders/all?from=71&until=100",
            f"/v1/events/orders/all?from=0&until={middle['time']}",
            "/v1/events/orders/**?from=earliest&key=k2",
            "/v1/events/orders/exact?from=earliest&data=base64",
            "/v1/events?topic=users/1/inbox&topic=orders/exact&from=earliest",
            "/v1/events/short?from=2",
            f"/v1/events/short?from=after:{epoch}.1",
            f"/v1/events/**?from=after:{epoch}.1",
            "/v1/events/gone?from=0",
            "/v1/topics",
            "/v1/ids/orders/all?id=3-4",
            "/v1/ids/orders/all?id=3-5&source=/shop/1",
            "/v1/ids/orders/all?id=3-5",
            "/v1/ids/short?id=0-0",
            "/v1/ids/gone?id=0-0",
        ]
        requests = [(path, "*/*") for path in paths] + [
            ("/v1/events/orders/all?from=26&limit=8", "application/json"),
            ("/v1/events/orders/all?from=26&limit=8", "application/cloudevents-batch+json"),
            ("/v1/events/users/**?from=earliest", "text/plain"),
            ("/v1/events/orders/exact?from=5&limit=1", "application/octet-stream"),
            (f"/v1/events/blobs?from={ROUNDS}&limit=1", "application/octet-stream"),
        ]
        found = {}
        for path, accept in requests:
            answer = broker.client.get(path, headers={"Accept": accept})
            self.assertIn(answer.status, (200, 404, 410), f"{path}: {answer!r}")
            described = {name: text for name, text in answer.headers.items() if name.startswith(("weir-h-", "weir-id"))}
            found[path, accept] = answer.status, described, answer.body
        found["pages"] = broker.client.read_all("orders/all", limit=17)
        for path in ("/v1/events/**?from=earliest", f"/v1/events/orders/**?from={cursor}", "/v1/events/short?from=2"):
            found[path, "ndjson"] = read_stream(broker, f"{path}&follow=1", sse=False)
            found[path, "sse"] = read_stream(broker, path, sse=True)
            for protocol in ("weir.json.v1", "weir.bin.v1"):
                found[path, protocol] = read_websocket(broker, path, protocol)
        return {repr(name).replace(epoch, "E"): repr(value).replace(epoch, "E") for name, value in found.items()}

    def check_same(self, brokers, middle, expected):
        for broker in brokers:
            for name, found in self.readings(broker, middle).items():
                wanted = expected[name]
                if found != wanted:
                    at = next(
                        (n for n, (a, b) in enumerate(zip(found, wanted)) if a != b), min(len(found), len(wanted))
                    )
                    around = slice(max(at - 200, 0), at + 200)
                    self.fail(f"{broker.name}, {name}:\n{found[around]}\ninstead of\n{wanted[around]}")

    def check_agree(self, cluster):
        said = weir("cluster", "verify", "--server", cluster.wait_for_leader().http_address, "--timeout", "30")
        self.assertEqual(said.split(" agree at ")[0].split(), [broker.name for broker in cluster], said)

    def test_every_way_of_reading_gives_the_same_from_packs(self):
        cluster = self.enterContext(Cluster(3, start=False))
        for broker in cluster:
            broker.extra = list(SMALL_FILES)
        cluster.start_all()
        leader = cluster.wait_for_leader()
        middle = self.fill(leader)
        expected = self.readings(leader, middle)
        self.assertEqual(leader.metric("weir_packs"), 0)
        self.assertIn("'gap'", expected[repr(("/v1/events/short?from=2", "sse"))])
        self.assertIn("orders/exact", expected[repr(("/v1/events/**?from=earliest", "weir.bin.v1"))])

        for broker in cluster:
            broker.extra += PACK_SOON
            broker.restart()
        cluster.wait_for_leader()
        self.check_same([leader], middle, expected)  # while it packs
        wait_until_packed(cluster)
        self.check_same(cluster, middle, expected)
        self.check_agree(cluster)

        for broker in cluster:
            wait_until(lambda: broker.metric("weir_raft_first_index") > 1, 30, "the packed log is freed")
            self.assertGreater(broker.metric("weir_packs"), 0)
        for broker in cluster:
            broker.kill()
        self.assertIn("whole", weir("storage", "check", "--data", leader.data).splitlines()[-1])
        cluster.start_all()
        cluster.wait_for_leader()
        self.check_same(cluster, middle, expected)

        added = cluster.new_broker("n4")
        added.extra = leader.extra
        added.start()
        wait_until(added.status, 20, "n4 responds")
        weir("cluster", "add", "n4", "--server", cluster.wait_for_leader().http_address, "--timeout", "60")
        cluster.brokers.append(added)
        self.check_same([added], middle, expected)
        self.assertGreater(added.metric("weir_snapshots_installed_total"), 0)
        self.check_agree(cluster)

        backup = cluster.folder / "all.backup"
        weir("backup", backup, "--server", added.http_address)
        with Cluster(1, start=False) as restored:
            said = weir("restore", backup, "--data", restored["n1"].data, "--node", "n1")
            kept = sum(topic["events"] for topic in added.client.get("/v1/topics").json()["topics"])
            self.assertIn(f" {kept} events ", said)
            restored.start_all()
            restored.wait_for_leader()
            self.assertGreater(restored["n1"].metric("weir_packs"), 0)
            self.check_same(restored, middle, expected)
        cluster.check_nobody_fell_over()


if __name__ == "__main__":
    unittest.main()
