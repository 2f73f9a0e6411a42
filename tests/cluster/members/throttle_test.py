#!/usr/bin/env python3
"""Publishers are slowed down for the followers that a majority needs (docs/design/limits.md#backpressure)."""

import random
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster, binary, wait_until
from packing import obstruct_packing

KIB = 1 << 10
SHORT_LOG = ["--segment-bytes", "256KiB", "--pack-log-bytes", "256KiB"]
LEAST_BYTES_PER_S = 1 << 20


class FollowersThatCannotPack(unittest.TestCase):
    def test_the_leader_slows_down_for_both_and_not_for_one(self):
        cluster = self.enterContext(Cluster(3, start=False))
        for broker in cluster:
            broker.extra += SHORT_LOG
        cluster.start_all()
        leader = cluster.wait_for_leader()
        cluster.wait_for_level()
        followers = cluster.others(leader)
        for broker in cluster:
            wait_until(lambda: broker.metric("weir_log_unpacked_bytes_max") > 0, 20, "the log has a bound")
        obstacles = [obstruct_packing(broker.data) for broker in followers]
        noise = random.Random(1)

        def limit(broker):
            return broker.metric("weir_throttle_bytes_per_second")

        def are_at_the_bound():
            leader.client.publish("a", noise.randbytes(64 * KIB), content_type="application/octet-stream")
            return all(limit(broker) == LEAST_BYTES_PER_S for broker in followers)

        def waits_for_a_follower():
            cluster.make_leader(leader)
            state = leader.status()
            is_theirs = state.get("throttled_by") in [broker.name for broker in followers]
            return is_theirs and state["throttle_bytes_per_s"] == LEAST_BYTES_PER_S

        wait_until(are_at_the_bound, 60, "the followers' logs reach their bound", every_s=0.05)
        wait_until(waits_for_a_follower, 30, "the leader slows down", every_s=0.05)
        status = [binary(), "cluster", "status", "--server", leader.http_address]
        self.assertIn("limits its publishers to 1 MiB/s", subprocess.check_output(status, text=True))

        obstacles[0].rmdir()
        wait_until(lambda: limit(leader) == 0, 60, "a majority keeps up", every_s=0.05)
        self.assertEqual(limit(followers[1]), LEAST_BYTES_PER_S)
        obstacles[1].rmdir()


if __name__ == "__main__":
    unittest.main(verbosity=2)
