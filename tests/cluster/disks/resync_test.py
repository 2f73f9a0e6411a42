#!/usr/bin/env python3
"""A member whose disk has no room to follow gets its data anew, once the others hold little enough
(docs/design/limits.md#a-member-that-cannot-follow)."""

import contextlib
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from broker_client import Unreachable
from cluster import Cluster, wait_until
from evicting import Noise
from small_disk import MIB, SmallDisk

DISK_BYTES = 20 * MIB
EVENT_BYTES = 50_000
# The member waits for 35 s before it asks.
BOUND_S = 120


class Resync(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3, start=False)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.leader, self.small = self.cluster["n1"], self.cluster["n3"]
        disk = SmallDisk(self.cluster.folder / "disk", DISK_BYTES)
        self.addCleanup(disk.close)
        if not disk.mounted:
            skips.skip(disk.why_not)
        self.small.data, self.small.prefix = disk.at / self.small.name, disk.prefix
        for broker in self.cluster:
            broker.extra = ["--segment-bytes", "1MiB"]
        self.cluster.start_all()
        self.cluster.wait_for_level()
        self.cluster.make_leader(self.leader)

    def publish(self, topic, total_bytes):
        noise = Noise(topic, EVENT_BYTES)
        while noise.total_bytes < total_bytes:
            noise.publish(self.leader, 4)
        return noise

    def remove(self, noise):
        self.assertLess(self.leader.client.request("DELETE", f"/v1/topics/{noise.topic}").status, 300)

    def check_catches_up(self, kept):
        def is_back():
            with contextlib.suppress(Unreachable):
                return "has all data again" in self.small.log_text() and self.small.client.get("/readyz").status == 200

        wait_until(is_back, BOUND_S, "n3 is a voter again", every_s=0.2)
        self.assertIn("the data of this node was deleted", self.small.log_text())
        self.assertNotIn("DAMAGED", self.small.log_text())
        self.cluster.wait_for_position(self.leader.status()["position"])
        kept.check_served(self.small)
        self.cluster.make_leader(self.small)
        kept.publish(self.small, 1)

    def test_its_next_write_does_not_fit_and_the_removal_is_behind_it(self):
        kept = self.publish("kept", DISK_BYTES // 5)
        self.remove(self.publish("too-much", 2 * DISK_BYTES))
        self.check_catches_up(kept)

    def test_a_snapshot_does_not_fit_beside_its_data(self):
        kept = self.publish("kept", DISK_BYTES * 11 // 20)
        self.cluster.wait_for_position(kept.count)
        self.small.kill()
        kept.publish(self.leader, 1)
        purged = self.leader.client.request("POST", "/v1/cluster/purge?timeout=3s").json()
        again = f"/v1/cluster/purge?timeout=3s&index={purged['index']}"
        wait_until(lambda: len(self.leader.client.request("POST", again).json()["erased"]) == 2, 60, "the log is gone")
        self.small.start()
        self.check_catches_up(kept)


if __name__ == "__main__":
    unittest.main()
