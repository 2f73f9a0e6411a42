#!/usr/bin/env python3
"""A member whose clients reach it, and whose fellow members do not."""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient, Stream
from cluster import Cluster
from mirroring import Mirror, check_equal, stored
from network import Island, enter_network, needs_network

TOPIC = "orders/new"


@needs_network
class CutOff(unittest.TestCase):
    def cluster_around(self, island):
        """n1 is on the island."""
        cluster = Cluster(3, start=False)
        n1, *others = cluster.brokers
        n1.prefix = island.prefix
        n1.http_host = f"{island.CLIENTS}.2"
        n1.client = BrokerClient(n1.http_port, n1.http_host)
        n1.raft_host = f"{island.MEMBERS}.2"
        for broker in others:
            broker.raft_host = f"{island.MEMBERS}.1"
        for broker in cluster:
            broker.extra = ["--insecure"]
        cluster.introduce_all()
        return cluster

    def test_its_subscriber_is_late_and_sees_only_what_stays(self):  # FAULTS 67
        with Island() as island, self.cluster_around(island) as cluster:
            cluster.start_all()
            n1, n2, n3 = cluster.brokers
            cluster.make_leader(n1)
            self.assertEqual(n1.client.publish(TOPIC, "both", "1").status, 201)
            path = f"/v1/events/{TOPIC}?from=earliest"
            with Stream(n1.http_port, path, sse=True, timeout=60, host=n1.http_host) as stream:
                self.assertEqual(stream.next_event()["data"], "both")
                island.cut()
                # It still leads, or so it believes: this is in its log, and never comes to be.
                lost = n1.client.publish(TOPIC, "island", "2", timeout="1s")
                self.assertIn(lost.status, (503, 504), repr(lost))
                cluster.wait_for_leader([n2, n3])
                self.assertEqual(n2.client.publish(TOPIC, "mainland", "2").status, 201)
                self.assertEqual([event["data"] for event in n1.client.events(TOPIC, consistency="stale")], ["both"])
                island.mend()
                self.assertEqual(stream.next_event()["data"], "mainland")
                cluster.wait_for_leader()
                self.assertEqual(n1.client.publish(TOPIC, "again", "3").status, 201)
                self.assertEqual(stream.next_event()["data"], "again")

    def test_a_mirror_leaves_it_for_a_member_that_has_the_new_events(self):
        with Island() as island, self.cluster_around(island) as cluster, Cluster(1) as target:
            cluster.start_all()
            n1, n2, n3 = cluster.brokers
            cluster.make_leader(n2)
            self.assertEqual(n2.client.publish(TOPIC, "both").status, 201)
            mirror = Mirror(self, target.folder, TOPIC, n1.http_address, target)
            mirror.wait_until_copied(1)
            island.cut()
            self.assertEqual(cluster.wait_for_leader([n2, n3]).client.publish(TOPIC, "mainland").status, 201)
            mirror.wait_until_copied(2)
            island.mend()
            check_equal(stored(cluster), stored(target))


if __name__ == "__main__":
    enter_network()
    unittest.main(verbosity=2)
