#!/usr/bin/env python3
"""A commit that its client has given up does not replace a later one."""

import socket
import unittest

import wire
from cluster import wait_until
from kafka_cluster import KafkaCluster
from wire import Client, errors, one_partition, request, response

RETRIED = {wire.NOT_COORDINATOR, wire.COORDINATOR_NOT_AVAILABLE}


class LateCommits(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(KafkaCluster(3, flags=["--limit-publish-timeout-ms", "20000"]))
        self.cluster.put_topic("t")

    def connect(self, broker):
        return self.enterContext(Client(self.cluster.kafka_port(broker)))

    def test_a_leader_that_thaws_passes_none_on(self):
        old = self.cluster.wait_for_leader()
        stalled = self.connect(old)
        self.assertEqual(stalled.commit("g", "t", 1), 0)
        old.freeze()
        self.addCleanup(old.thaw)
        client = self.connect(self.cluster.wait_for_leader(self.cluster.others(old)))
        stalled.send(request("OffsetCommit", 7, group="g", topics=one_partition("t", offset=2)) * 3)
        wait_until(lambda: client.commit("g", "t", 3) == 0, 30, "the new leader takes a commit")
        old.thaw()
        results = [response(stalled.frame(), "OffsetCommit", 7) for _ in range(3)]
        self.assertEqual(client.committed("g", "t"), 3)
        self.assertLessEqual(errors(results), RETRIED)

    def delayed_through_an_election(self):
        """A former leader, and a connection from before its term. Its successor has stored the offset 3."""
        successor = self.cluster.wait_for_leader()
        former = self.cluster.follower()
        delayed = self.connect(former)
        wait_until(lambda: delayed.commit("g", "t", 1) == 0, 30, "it is committed")
        self.cluster.make_leader(former)
        self.cluster.make_leader(successor)
        wait_until(lambda: self.connect(successor).commit("g", "t", 3) == 0, 30, "it is committed", every_s=0.2)
        return former, delayed

    def test_a_former_leader_refuses_one_that_the_network_has_delayed(self):
        former, delayed = self.delayed_through_an_election()
        self.assertEqual(delayed.commit("g", "t", 2), wire.NOT_COORDINATOR)
        self.assertEqual(self.connect(former).committed("g", "t"), 3)

    def test_one_that_leads_again_takes_commits_on_new_connections(self):
        former, delayed = self.delayed_through_an_election()
        self.cluster.make_leader(former)
        self.assertEqual(delayed.commit("g", "t", 2), wire.NOT_COORDINATOR)
        self.assertTrue(delayed.is_closed())
        client = self.connect(former)
        self.assertEqual(client.committed("g", "t"), 3)
        self.assertEqual(client.commit("g", "t", 4), 0)

    def test_a_client_has_given_up_before_its_connection_is_served(self):
        client = self.connect(self.cluster.wait_for_leader())
        paused = self.cluster.follower()
        paused.freeze()
        self.addCleanup(paused.thaw)
        stalled = self.connect(paused)
        stalled.send(request("OffsetCommit", 7, group="g", topics=one_partition("t", offset=2)))
        stalled.socket.shutdown(socket.SHUT_WR)
        self.assertEqual(client.commit("g", "t", 3), 0)
        paused.thaw()
        self.assertEqual(errors(response(stalled.frame(), "OffsetCommit", 7)), {wire.NOT_COORDINATOR})
        self.assertEqual(client.committed("g", "t"), 3)

    def test_a_follower_still_takes_one(self):
        client = self.connect(self.cluster.follower())
        wait_until(lambda: client.commit("g", "t", 1) == 0, 30, "it is committed")
        self.assertEqual(client.committed("g", "t"), 1)


if __name__ == "__main__":
    unittest.main()
