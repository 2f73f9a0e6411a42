#!/usr/bin/env python3
"""A broker with a memory limit keeps it, and still serves clients that read, beside clients that never do:
subscriptions, streams, answers, pipelined requests, large batches, and crowds that arrive at once
(FAULTS 70, 71, 82, 83, 101)."""

import contextlib
import json
import selectors
import socket
import sys
import threading
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import LOOPBACK, BrokerClient
from cluster import TIME_FACTOR, Cluster, wait_until
from memory_watch import Watch
from websocket_client import WebSocket

MEMORY_MIB = 200
TOPIC = "d"
BATCHES = 24
EVENTS = BATCHES * 1000  # of 900 bytes: far more than all sockets and queues hold


def unread_socket(port):
    """Returns a socket with a small window, so that unread data stays with the broker."""
    one = socket.socket()
    one.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    one.settimeout(10 * TIME_FACTOR)
    one.connect((LOOPBACK, port))
    return one


def send_what_is_taken(one, data):
    """Sends until the broker accepts no more: it stops reading from clients that do not read."""
    one.settimeout(0.5)
    with contextlib.suppress(TimeoutError, ConnectionError):
        one.sendall(data)


class Memory(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1, start=False)
        cls.broker = cls.cluster.brokers[0]
        cls.broker.extra = ["--limit-memory", f"{MEMORY_MIB}MiB"]
        cls.enterClassContext(cls.cluster)
        cls.cluster.start_all()
        cls.cluster.wait_for_leader()
        for _ in range(BATCHES):
            assert cls.broker.client.publish_lines(TOPIC, [{"data": "x" * 900}] * 1000).status == 201

    def get(self, path, accept="*/*"):
        return f"GET {path} HTTP/1.1\r\nHost: {self.broker.http_address}\r\nAccept: {accept}\r\n\r\n".encode()

    def check(self, watch):
        self.assertTrue(self.broker.running(), "the broker died")
        self.assertLess(watch.most_mib, MEMORY_MIB)
        self.assertEqual(watch.refused, [])
        self.assertGreater(watch.healthy, 0)

    def subscribe_and_never_read(self, opened, connections, subscriptions):
        for _ in range(connections):
            one = opened.enter_context(WebSocket(self.broker.http_port))
            for sid in range(subscriptions):
                one.send_json({"op": "sub", "sid": sid, "topic": TOPIC, "from": "earliest"})

    def test_subscriptions_that_never_read(self):
        with Watch(self.broker) as watch, contextlib.ExitStack() as opened:
            self.subscribe_and_never_read(opened, 20, 64)
            wait_until(lambda: self.broker.metric("weir_websocket_subscriptions") == 20 * 64, 30, "all subscriptions")
            wait_until(lambda: self.broker.metric("weir_http_queued_bytes") > 4 << 20, 30, "clients that are behind")
            self.assertEqual(self.broker.client.publish("other", "x").status, 201)
            self.assertEqual(len(self.broker.client.events(TOPIC, 0, max_bytes=65536)), EVENTS)
        self.check(watch)

    def test_everything_at_once(self):
        """Adds pipelined requests of clients that read no answers, and publishers whose batches do not all find
        room."""
        batch = b"".join(json.dumps({"data": "y" * 900}).encode() + b"\n" for _ in range(8000))
        statuses = []

        def publish():
            client = BrokerClient(self.broker.http_port)
            for _ in range(10):
                answer = client.request("POST", "/v1/events/flood", batch, {"Content-Type": "application/x-ndjson"}, 60)
                statuses.append(answer.status)
                if answer.status == 503:
                    self.assertIn("retry-after", answer.headers)
            client.close()

        with Watch(self.broker) as watch, contextlib.ExitStack() as opened:
            self.subscribe_and_never_read(opened, 20, 64)
            for number in range(200):
                one = opened.enter_context(unread_socket(self.broker.http_port))
                one.sendall(
                    self.get(f"/v1/events/{TOPIC}?from=earliest", "text/event-stream")
                    if number % 2
                    else self.get(f"/v1/events/{TOPIC}?from=earliest&limit=100000&max_bytes=8388608")
                )
            pipelined = self.get(f"/v1/events/{TOPIC}?limit=1000") * 20_000
            for _ in range(5):
                one = opened.enter_context(unread_socket(self.broker.http_port))
                send_what_is_taken(one, pipelined)
            publishers = [threading.Thread(target=publish) for _ in range(8)]
            for publisher in publishers:
                publisher.start()
            for publisher in publishers:
                publisher.join()
        self.assertLessEqual(set(statuses), {201, 503})
        self.assertIn(201, statuses)
        self.check(watch)

    def test_a_crowd_that_comes_back_at_once(self):
        """Each client reads the last 5,000 events to the end."""
        wanted = b"event: caught-up"
        with Watch(self.broker) as watch, contextlib.ExitStack() as opened, selectors.DefaultSelector() as ready:
            for _ in range(300):
                one = opened.enter_context(socket.create_connection((LOOPBACK, self.broker.http_port)))
                one.sendall(self.get(f"/v1/events/{TOPIC}?from=-5000", "text/event-stream"))
                ready.register(one, selectors.EVENT_READ, [0, b""])
            left = 300
            end = time.monotonic() + 90 * TIME_FACTOR
            while left > 0:
                self.assertLess(time.monotonic(), end, f"{left} readers have not caught up")
                for key, _ in ready.select(1):
                    received = key.fileobj.recv(1 << 18)
                    self.assertTrue(received, "a reader was cut off")
                    lines, _, key.data[1] = (key.data[1] + received).rpartition(b"\n")
                    key.data[0] += lines.count(b'"offset":')
                    if wanted in lines:
                        self.assertEqual(key.data[0], 5000)
                        ready.unregister(key.fileobj)
                        left -= 1
        self.check(watch)


if __name__ == "__main__":
    unittest.main(verbosity=2)
