#!/usr/bin/env python3
"""A commit that its client has given up does not replace a later one."""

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

    def test_a_follower_still_takes_one(self):
        client = self.connect(self.cluster.follower())
        wait_until(lambda: client.commit("g", "t", 1) == 0, 30, "it is committed")
        self.assertEqual(client.committed("g", "t"), 1)


if __name__ == "__main__":
    unittest.main()
