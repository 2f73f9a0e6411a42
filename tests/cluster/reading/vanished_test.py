#!/usr/bin/env python3
"""Readers whose machine vanishes without a FIN or a reset, and acknowledges nothing any more (FAULTS 79). Runs in a
network namespace of its own, in which the readers' address can be removed."""

import socket
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster, wait_until
from network import enter_network, ip, needs_network

# On the loopback device, which every namespace has; once removed from there, the address is unreachable.
READERS = "10.79.0.2"
SILENCE_MS = 2000


@needs_network
class Vanished(unittest.TestCase):
    def test_streams_of_readers_that_vanished_end(self):
        with Cluster(1, start=False) as cluster:
            broker = cluster.brokers[0]
            broker.extra = ["--limit-stalled-write-ms", str(SILENCE_MS), "--limit-heartbeat-ms", "200"]
            cluster.start_all()
            cluster.wait_for_leader()
            ip("addr", "add", f"{READERS}/32", "dev", "lo")
            readers = []
            for accept in ("text/event-stream", "application/x-ndjson", "text/plain") * 4:
                one = socket.socket()
                one.bind((READERS, 0))
                one.connect(("127.0.0.1", broker.http_port))
                head = f"GET /v1/events/a?follow=1 HTTP/1.1\r\nHost: {broker.http_address}\r\nAccept: {accept}\r\n\r\n"
                one.sendall(head.encode())
                readers.append(one)
            wait_until(lambda: broker.metric("weir_http_streams") == len(readers), 10, "all streams are open")
            ip("addr", "del", f"{READERS}/32", "dev", "lo")
            wait_until(lambda: broker.metric("weir_http_streams") == 0, 10 * SILENCE_MS / 1000, "no stream is left")
            for one in readers:
                one.close()


if __name__ == "__main__":
    enter_network()
    unittest.main(verbosity=2)
