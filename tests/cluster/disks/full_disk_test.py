#!/usr/bin/env python3
"""On a full disk, publishes are refused with 507 before a write can fail. Everything else continues, and so does
publishing once there is room again. A member whose disk is full does not hold up the others (FAULTS 42).

The disks are small tmpfs mounts in a mount namespace that belongs to the test.
"""

import base64
import itertools
import random
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import Cluster, wait_until
from small_disk import MIB, SmallDisk

TOPIC = "readings/all"
SEGMENT_BYTES = 4 * MIB
DISK_BYTES = 56 * MIB
EVENT_BYTES = 8000
BATCH = 25
# Once the filler has this much space, the disk is full.
FILLER_BYTES = 28 * MIB


def noise(seed, size=EVENT_BYTES):
    """Packing would free the disks of events that can be compressed."""
    return {"data_base64": base64.b64encode(random.Random(seed).randbytes(size)).decode()}


class FullDisk(unittest.TestCase):
    def start(self, count, small, disk_bytes=DISK_BYTES):
        """Starts `count` members; those named in `small` have a small disk each."""
        self.cluster = Cluster(count, start=False)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.disks = {}
        self.stored = 0
        self.refusal = None
        for broker in self.cluster:
            broker.extra = ["--segment-bytes", str(SEGMENT_BYTES)]
            if broker.name in small:
                disk = SmallDisk(self.cluster.folder / f"disk-{broker.name}", disk_bytes)
                self.addCleanup(disk.close)
                if not disk.mounted:
                    skips.skip(disk.why_not)
                self.disks[broker.name] = disk
                broker.data = disk.at / broker.name
                broker.prefix = disk.prefix
        self.cluster.start_all()
        self.cluster.wait_for_leader()

    def publish(self, broker):
        """Publishes and returns the status. After a refusal, the next call sends the same events with the same ids."""
        events = [{"id": f"id-{n}", **noise(n)} for n in range(self.stored, self.stored + BATCH)]
        answer = broker.client.publish_lines(TOPIC, events)
        if answer.status in (200, 201):
            self.assertEqual(
                [one["offset"] for one in answer.json()["results"]], [self.stored + n for n in range(BATCH)]
            )
            self.stored += BATCH
        else:
            self.refusal = answer.json()
        return answer.status

    def publish_until(self, status, broker, bound=2000):
        for _ in range(bound):
            found = self.publish(broker)
            if found == status:
                return
            self.assertIn(found, (200, 201, 503, 504, 507), self.refusal)
        self.fail(f"{bound} batches and none was answered {status}")

    def check_serves_all(self, broker):
        next_offset = int(broker.client.request("HEAD", f"/v1/events/{TOPIC}").headers["weir-next"])
        self.assertIn(next_offset, (self.stored, self.stored + BATCH))  # more, if the last answer was "unknown"
        for offset in (0, self.stored // 2, self.stored - 1):
            answer = broker.client.get(f"/v1/events/{TOPIC}?from={offset}&limit=1")
            self.assertEqual((answer.status, answer.json()["id"]), (200, f"id-{offset}"), repr(answer))

    def check_refuses_and_serves(self, broker):
        self.assertEqual(self.refusal["type"], "urn:weir:problem:disk-full")
        self.assertIn("nothing was stored", self.refusal["detail"])
        self.check_serves_all(broker)
        self.assertEqual(broker.client.get("/healthz").status, 200)

    def test_publishes_are_refused_and_taken_again_once_there_is_room(self):
        self.start(1, ["n1"])
        alone, disk = self.cluster.brokers[0], self.disks["n1"]
        disk.fill(FILLER_BYTES)
        self.publish_until(507, alone)
        self.check_refuses_and_serves(alone)
        # The disk stays full, whatever is tried, and a restart does not change that.
        for _ in range(20):
            self.assertEqual(self.publish(alone), 507)
        wait_until(lambda: "they are refused until there is" in alone.log_text(), 10, "it says so in its log")
        alone.restart()
        self.cluster.wait_for_leader()
        wait_until(lambda: self.publish(alone) == 507, 30, "refused after a start as well")
        self.check_refuses_and_serves(alone)
        disk.free()
        wait_until(lambda: self.publish(alone) in (200, 201), 30, "publishing goes on by itself once there is room")
        self.publish_until(507, alone)
        self.check_refuses_and_serves(alone)

    def test_a_leader_whose_disk_fills_hands_over(self):
        self.start(3, ["n1", "n2", "n3"])
        leader = self.cluster.wait_for_leader()
        others = self.cluster.others(leader)
        disk = self.disks[leader.name]
        disk.fill_all_but(3 * SEGMENT_BYTES)
        wait_until(
            lambda: self.publish(others[0]) in (200, 201) and self.cluster.agreed_leader() in others,
            60,
            lambda: f"another leads, and writes are taken: {self.refusal}",
        )
        self.publish_until(507, leader)  # which accepts none itself
        self.assertIn(self.publish(others[0]), (200, 201))
        disk.free()
        self.cluster.wait_for_position(self.stored)
        for broker in self.cluster:
            self.check_serves_all(broker)

    def test_a_leader_refuses_what_its_followers_have_no_room_for_and_can_still_free_it(self):
        self.start(3, ["n2", "n3"])
        leader = self.cluster["n1"]
        self.cluster.wait_for_level()
        self.cluster.make_leader(leader)
        for disk in self.disks.values():
            disk.fill_all_but(4 * SEGMENT_BYTES)

        seeds = itertools.count()

        def is_refused():
            answer = leader.client.publish_lines(TOPIC, [noise(next(seeds), 200_000)])
            return answer.status == 507 and "too many members" in answer.json()["detail"]

        wait_until(is_refused, 60, "the leader refuses events", every_s=0)
        wait_until(lambda: leader.client.request("DELETE", f"/v1/topics/{TOPIC}").status < 300, 30, "it is removed")
        wait_until(lambda: leader.client.publish_lines("other", [noise(0)]).status == 201, 60, "there is room")

    def test_a_member_whose_disk_fills_holds_up_nobody_and_comes_back(self):
        # The others need room for their reserve, and for these events both in the log and in packs.
        self.start(3, ["n1", "n2", "n3"], 2 * DISK_BYTES)
        full = self.cluster.follower()
        others = self.cluster.others(full)
        disk = self.disks[full.name]
        disk.fill_all_but(3 * SEGMENT_BYTES)
        # More than it has room for, including the active and the next file, and less than the others have.
        while self.stored * EVENT_BYTES < 7 * SEGMENT_BYTES:
            self.assertEqual(self.publish(self.cluster.wait_for_leader(others)), 201, self.refusal)
        for broker in others:
            wait_until(lambda: (broker.status() or {}).get("position") == self.stored, 30, f"{broker.name} has all")
            self.check_serves_all(broker)
        # It stays up, serves what it has, and decides on no writes for others.
        behind = wait_until(full.status, 10, "it answers")["position"]
        self.assertLess(behind, self.stored)
        last = full.client.get(f"/v1/events/{TOPIC}?from={behind - 1}&limit=1&consistency=stale")
        self.assertEqual((last.status, last.json()["id"]), (200, f"id-{behind - 1}"), repr(last))
        self.assertEqual(self.publish(full), 507)
        disk.free()
        self.cluster.wait_for_position(self.stored)
        for broker in self.cluster:
            self.check_serves_all(broker)


if __name__ == "__main__":
    unittest.main(verbosity=2)
