#!/usr/bin/env python3
"""A transfer whose filter matches nothing writes nothing, and must still notice that its client has gone."""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import send_raw
from cluster import TIME_FACTOR, Cluster

# About twice as many as a transfer passes before it watches its connection.
PASSED = 600_000
BATCH = 50_000


class AbandonedTransfer(unittest.TestCase):
    def test_a_long_scan_ends_once_its_client_has_closed(self):
        with Cluster(1) as cluster:
            broker = cluster.brokers[0]
            for _ in range(PASSED // BATCH):
                self.assertEqual(broker.client.publish_lines("t", [{"data": 0}] * BATCH).status, 201)
            self.assertEqual(broker.client.publish("t", "the match", key="rare").status, 201)

            def transfer(first, half_close):
                """To the broker, a client that has closed its sending side looks like one that has gone."""
                head = f"GET /v1/events/t?key=rare&from={first} HTTP/1.1\r\nHost: {broker.http_address}\r\n"
                request = f"{head}Accept: application/x-ndjson\r\nConnection: close\r\n\r\n".encode()
                received, closed = send_raw(broker.http_port, request, 60 * TIME_FACTOR, half_close)
                self.assertTrue(closed)
                return b"the match" in received, received.endswith(b"0\r\n\r\n")

            self.assertEqual(transfer(0, half_close=True), (False, False), "it ends, and visibly incomplete")
            self.assertEqual(transfer(0, half_close=False), (True, True), "a client that waits")
            self.assertEqual(transfer(PASSED - 100_000, half_close=True), (True, True), "a shorter scan")


if __name__ == "__main__":
    unittest.main(verbosity=2)
