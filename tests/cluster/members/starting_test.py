#!/usr/bin/env python3
"""A node that has just started serves no read from a log that it has applied only in part (FAULTS 19)."""

import socket
import struct
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient, Unreachable
from cluster import LOOPBACK, TIME_FACTOR, Cluster, free_ports, wait_until
from websocket_client import WebSocket

KAFKA_API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)


def status_of(port, method, path):
    client = BrokerClient(port)
    try:
        return client.request(method, path).status
    finally:
        client.close()


def first_message(port):
    with WebSocket(port, "/v1/events/s/**?from=earliest&timeout=300ms") as subscription:
        return subscription.next_json()


def kafka_responds(port):
    with socket.create_connection((LOOPBACK, port), 30 * TIME_FACTOR) as connection:
        connection.sendall(KAFKA_API_VERSIONS)
        try:
            return bool(connection.recv(4))
        except ConnectionResetError:
            return False


class Starting(unittest.TestCase):
    def test_a_member_that_cannot_know_what_is_committed_refuses_every_read(self):
        cluster = Cluster(3, start=False)
        node, (kafka_port,) = cluster["n1"], free_ports(1)
        node.extra += ["--kafka", f"{LOOPBACK}:{kafka_port}", "--segment-bytes", "256KiB"]
        self.enterContext(cluster).start_all()
        cluster.wait_for_leader()
        self.assertEqual(node.client.publish("s/a", "saved", key="k").status, 201)
        self.assertEqual(node.client.publish("ballast", "x" * 100_000).status, 201)
        wait_until(lambda: node.metric("weir_checkpoints_saved_total"), 30, "a checkpoint has the first event")
        node.kill()
        leader = cluster.wait_for_leader()
        self.assertEqual(leader.client.publish("s/a", "later", key="k").status, 201)
        for broker in cluster.running():
            broker.kill()
        node.start()
        wait_until(node.status, 15, "it serves")

        reads = [("GET", "/v1/topics"), ("GET", "/v1/topics?limit=1"), ("GET", "/v1/topics/s/a")]
        for path in ("events/s/a?", "events/s/**?limit=5&", "events/s/**?from=state&", "keys/s/a?key=k&"):
            reads.append(("GET", f"/v1/{path}timeout=300ms"))
        reads.append(("HEAD", "/v1/events/s/a?timeout=300ms"))
        with ThreadPoolExecutor(len(reads) + 2) as pool:
            message, kafka = pool.submit(first_message, node.http_port), pool.submit(kafka_responds, kafka_port)
            statuses = list(pool.map(lambda read: status_of(node.http_port, *read), reads))
        self.assertEqual(dict(zip(reads, statuses)), dict.fromkeys(reads, 503))
        self.assertEqual(message.result()["problem"]["status"], 503)
        self.assertFalse(kafka.result())

        leader.start()
        cluster.wait_for_leader()
        self.assertEqual([event["data"] for event in node.client.events("s/a")], ["saved", "later"])
        self.assertTrue(kafka_responds(kafka_port))
        leader.kill()
        stale = node.client.events("s/a", consistency="stale")
        self.assertEqual(len(stale), 2, "once it has caught up, a stale read needs no leader")

    def test_the_first_response_of_a_single_node_has_all_events(self):
        entries, each = 200, 100
        with Cluster(1) as cluster:
            node = cluster["n1"]
            for _ in range(entries):
                self.assertEqual(node.client.publish_lines("s/a", [{"data": 1}] * each).status, 201)

            def first_response():
                try:
                    response = node.client.request("HEAD", "/v1/events/s/**")
                except Unreachable:
                    return None
                return response if response.status != 503 else None

            for _ in range(3):
                node.restart()
                response = wait_until(first_response, 30, "it serves", every_s=0.001)
                self.assertEqual(int(response.headers["weir-applied"]), entries * each)


if __name__ == "__main__":
    unittest.main(verbosity=2)
