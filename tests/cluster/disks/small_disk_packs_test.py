#!/usr/bin/env python3
"""Packing on a small disk: it makes room, and holds nobody up if it has none (FAULTS 42)."""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import Cluster, wait_until
from packing import LEFT_OVER, PACK_SOON, obstruct_packing, wait_until_packed
from small_disk import MIB, SmallDisk
from small_disk_case import EVENT_BYTES, KINDS, SmallDiskCase


class SmallDiskPacks(SmallDiskCase):
    def test_a_follower_whose_disk_is_full_has_the_log_packed(self):
        self.cluster = Cluster(3, start=False)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        full = self.cluster["n3"]
        disk = SmallDisk(self.cluster.folder / "disk", KINDS["tmpfs"])
        self.addCleanup(disk.close)
        if not disk.mounted:
            skips.skip(disk.why_not)
        full.data, full.prefix = disk.at / full.name, disk.prefix
        for broker in self.cluster:
            broker.extra = ["--segment-bytes", "1MiB", "--pack-log-bytes", "1GiB"]
        self.cluster.start_all()
        self.cluster.wait_for_level()
        self.cluster.make_leader(self.cluster["n1"])

        def has_packed():
            # Unlike the other events here, these can be compressed.
            if full.client.publish_lines("a", [{"data": "x" * 50_000}] * 2).status == 201:
                self.cluster.wait_for_position(self.cluster["n1"].status()["position"], [full])
            return full.metric("weir_packs") > 0

        wait_until(has_packed, 60, "n3 has a pack")
        self.wait_until_it_takes_events(full, "a")

    def test_a_disk_that_is_full_of_packs_is_emptied_by_removing_one_of_their_topics(self):
        broker = self.start("tmpfs", extra=PACK_SOON)
        kept = 30
        for number in range(kept):
            self.assertEqual(self.publish(broker, "a", 4).status, 201)
            self.assertEqual(broker.client.publish("kept", str(number), f"k-{number}").status, 201)
        wait_until_packed([broker])
        self.check_named(broker, "a")
        self.assertGreater(broker.metric("weir_disk_pack_bytes"), kept * 4 * EVENT_BYTES)
        self.assertIn(broker.client.request("DELETE", "/v1/topics/a").status, (200, 204))
        self.wait_until_it_takes_events(broker, "b")
        wait_until(lambda: broker.metric("weir_disk_pack_bytes") < 1.1 * LEFT_OVER, 60, "the packs have shrunk", 0.05)
        self.assertEqual([event["id"] for event in broker.client.events("kept")], [f"k-{n}" for n in range(kept)])
        self.fill_most(broker, "b", "tmpfs", 4)

    def test_publishers_do_not_wait_for_a_pack_that_has_no_room(self):
        broker = self.start("tmpfs", extra=["--segment-bytes", "256KiB", "--pack-log-bytes", "256KiB"])
        wait_until(lambda: broker.metric("weir_log_unpacked_bytes_max") > 0, 30, "the log has a bound")
        obstacle = obstruct_packing(self.disk.view / broker.name)
        self.assertEqual(self.publish(broker, "a", 40).status, 201)
        wait_until(lambda: broker.client.publish("a", "x").status == 503, 30, "packing is behind", every_s=0.05)
        self.disk.fill_all_but(MIB)
        obstacle.rmdir()
        wait_until(lambda: broker.client.publish("a", "x").status in (201, 507), 30, "no backpressure", every_s=0.05)


if __name__ == "__main__":
    unittest.main(verbosity=2)
