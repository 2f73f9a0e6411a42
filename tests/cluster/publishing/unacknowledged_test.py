#!/usr/bin/env python3
"""A publish with `ack=none` counts as a pending write until its outcome (docs/design/limits.md#shares-of-clients)."""

import sys
import unittest
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient
from cluster import Cluster, wait_until

EVENT_BYTES = 500_000
# Of 32 MiB for buffers, pending writes get 7, and nobody is limited within half of those.
FLAGS = ["--limit-bodies-bytes", "32MiB", "--net-threads", "1"]
UNLIMITED_EVENTS = (7 << 20) // 2 // EVENT_BYTES


class Unacknowledged(unittest.TestCase):
    def test_a_publisher_waits_for_outcomes_once_its_writes_pile_up(self):
        cluster = self.enterContext(Cluster(2, start=False))
        for broker in cluster:
            broker.extra += FLAGS
        cluster.start_all()
        leader = cluster.wait_for_leader()
        (follower,) = cluster.others(leader)
        self.assertEqual(leader.client.publish("logs", "first").status, 201)

        def publish(timeout):
            """On a connection of its own, whose end must not free the quota."""
            with closing(BrokerClient(leader.http_port)) as client:
                path = f"/v1/events/logs?ack=none&timeout={timeout}"
                return client.request("POST", path, bytes(EVENT_BYTES), {"Content-Type": "a/b"}).status

        follower.kill()
        self.assertEqual([publish("1m") for _ in range(UNLIMITED_EVENTS)], [202] * UNLIMITED_EVENTS)
        self.assertIn(publish("100ms"), (503, 504))
        follower.start()
        wait_until(lambda: publish("1s") == 202, 60, "the writes have their outcomes")
        cluster.wait_for_leader()
        self.assertEqual(leader.client.publish("logs", "last").status, 201)
        follower.kill()
        self.assertEqual(publish("100ms"), 202, "they have given their quota back")


if __name__ == "__main__":
    unittest.main()
