#!/usr/bin/env python3
"""Events alone fill a small disk, with default settings. The first refusal is 507, and the disk is named. Whatever
frees space makes room, so that events are accepted again without a restart (FAULTS 42)."""

import base64
import json
import os
import random
import secrets
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import Cluster, binary, wait_until
from packing import LEFT_OVER, PACK_SOON, obstruct_packing, wait_until_packed
from small_disk import MIB, SmallDisk

EVENT_BYTES = 50_000
NOISE = random.Random(1)
KINDS = {"tmpfs": 20 * MIB, "ext4": 400 * MIB, "btrfs": 400 * MIB}


def new_event():
    """Packing makes it no smaller."""
    return {"id": secrets.token_hex(8), "data_base64": base64.b64encode(NOISE.randbytes(EVENT_BYTES)).decode()}


class SmallDisks(unittest.TestCase):
    def start(self, kind, members=1, extra=()):
        self.cluster = Cluster(members, start=False)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        for broker in self.cluster:
            disk = SmallDisk(self.cluster.folder / f"disk-{broker.name}", KINDS[kind], kind)
            self.addCleanup(disk.close)
            if not disk.mounted:
                skips.skip(disk.why_not)
            broker.data = disk.at / broker.name
            broker.prefix = disk.prefix
            self.disk = disk
            broker.extra = list(extra)
        self.cluster.start_all()
        return self.cluster.wait_for_leader()

    def publish(self, broker, topic, batch):
        """Publishes new events. Repeats them with their ids after an election, or while packing is behind."""
        events = [new_event() for _ in range(batch)]
        answers = []

        def is_known():
            answers[:] = [broker.client.publish_lines(topic, events)]
            kind = answers[0].json().get("type")
            return kind not in (f"urn:weir:problem:{name}" for name in ("no-leader", "outcome-unknown", "overloaded"))

        wait_until(is_known, 30, lambda: f"the outcome is known: {answers}")
        return answers[0]

    def fill(self, broker, topic, batch=1):
        """Publishes until an event is refused; returns how many events were stored."""
        for stored in range(0, 1_000_000, batch):
            answer = self.publish(broker, topic, batch)
            if answer.status != 201:
                self.assertEqual(
                    (answer.status, answer.json()["type"]), (507, "urn:weir:problem:disk-full"), repr(answer)
                )
                return stored
        self.fail("the disk does not fill")

    def fill_most(self, broker, topic, kind, batch):
        """A refusal may come early, while events are in packs and their log files are not removed yet."""
        stored = []

        def is_mostly_filled():
            stored.append(self.fill(broker, topic, batch))
            return sum(stored) * EVENT_BYTES > KINDS[kind] // 2

        wait_until(is_mostly_filled, 60, "most of the disk is for events", every_s=0.05)

    def wait_until_it_takes_events(self, broker, topic):
        answers = []

        def takes_events():
            answers[:] = [broker.client.publish_lines(topic, [new_event()])]
            return answers[0].status == 201

        def why():
            disk = os.statvfs(f"/proc/{broker.process.pid}/root{broker.data}")
            free = disk.f_bavail * disk.f_frsize
            return f"{broker.name} takes events again: {answers}; {free} bytes free; {broker.log_text()[-2000:]}"

        wait_until(takes_events, 30, why)

    def check_named(self, broker, topic):
        """The node stays ready with the disk named, because clients that read or free space must still be sent
        there."""

        def is_named():
            # Packing and the file that was active free a little at any moment, which is soon filled as well.
            self.fill(broker, topic)
            ready = broker.client.get("/readyz")
            self.assertEqual(ready.status, 200, repr(ready))
            command = [binary(), "cluster", "status", "--server", broker.http_address]
            return (
                "full" in ready.json().get("disk", "")
                and "full" in broker.status().get("disk", "")
                and broker.metric("weir_disk_failing") == 1
                and f"{broker.name}: the disk is full"
                in subprocess.check_output(command, text=True, stderr=subprocess.DEVNULL)
            )

        wait_until(is_named, 30, "/readyz, the cluster's status and the metrics name the disk")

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

    def is_ready(self, broker):
        """A busy machine may hold an election. A member that was ready has no other reason not to be."""
        ready = broker.client.get("/readyz")
        if ready.status != 200:
            self.assertEqual(ready.json()["type"], "urn:weir:problem:no-leader", repr(ready))
        return ready.status == 200

    def fill_and_empty(self, kind, batch):
        broker = self.start(kind)
        self.fill_most(broker, "a", kind, batch)
        self.check_named(broker, "a")
        # Retain fewer events, then none.
        answer = broker.client.request("PATCH", "/v1/topics/a", b'{"retention":{"count":10}}')
        self.assertEqual(answer.status, 200, repr(answer))
        self.wait_until_it_takes_events(broker, "b")
        # Events of one batch are retained or removed together, and not all at once.
        kept = range(10, 10 + batch + 1)
        wait_until(lambda: broker.client.get("/v1/topics/a").json()["events"] in kept, 30, f"{kept} events are left")
        self.assertIn(len(broker.client.events("a")), kept)
        # What is left may still be copied into a smaller pack, which takes room at first.
        wait_until(lambda: "disk" not in broker.client.get("/readyz").json(), 30, "the disk has room")
        self.fill(broker, "b", batch)
        self.assertIn(broker.client.request("DELETE", "/v1/topics/b").status, (200, 204))
        self.wait_until_it_takes_events(broker, "a")
        self.assertFalse(broker.fell_over())

    def test_a_tmpfs_of_20_mib_is_filled_and_emptied(self):
        self.fill_and_empty("tmpfs", 1)

    def test_an_ext4_of_400_mib_is_filled_and_emptied(self):
        self.fill_and_empty("ext4", 40)

    def test_a_btrfs_of_400_mib_is_filled_and_emptied(self):
        self.fill_and_empty("btrfs", 40)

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
        self.disk.fill(self.disk.free_bytes() - MIB)
        obstacle.rmdir()
        wait_until(lambda: broker.client.publish("a", "x").status in (201, 507), 30, "no backpressure", every_s=0.05)

    def test_age_empties_a_full_disk_also_after_a_restart(self):
        broker = self.start("tmpfs")
        self.fill(broker, "a")
        broker.extra = ["--retention-age", "1s"]
        broker.restart()
        self.cluster.wait_for_leader()
        self.wait_until_it_takes_events(broker, "a")

    def test_workers_go_on_while_no_events_are_taken(self):
        broker = self.start("tmpfs")
        self.fill(broker, "a")
        client = broker.client
        made = client.request("PUT", "/v1/groups/g", b'{"pattern":"a"}')
        self.assertIn(made.status, (200, 201), repr(made))
        for _ in range(3):
            claim = client.request("POST", "/v1/groups/g/claim?max=5&lease=60s")
            self.assertEqual((claim.status, len(claim.json()["events"])), (200, 5), repr(claim))
            done = {name: claim.json()[name] for name in ("lease", "cursor")}
            answer = client.request("POST", "/v1/groups/g/commit", json.dumps(done).encode())
            self.assertEqual(answer.status, 200, repr(answer))

    def test_three_members_fill_together_and_are_emptied_together(self):
        leader = self.start("tmpfs", members=3)
        for broker in self.cluster:
            wait_until(lambda: broker.client.get("/readyz").status == 200, 30, f"{broker.name} is ready")
        self.fill(leader, "a")
        self.cluster.wait_for_leader()
        for broker in self.cluster:
            wait_until(lambda: self.is_ready(broker), 30, f"{broker.name} is ready, though its disk is full")
        someone = self.cluster.follower()
        self.assertIn(someone.client.request("DELETE", "/v1/topics/a").status, (200, 204))
        for broker in self.cluster:
            self.wait_until_it_takes_events(broker, "b")
        self.cluster.check_nobody_fell_over()


if __name__ == "__main__":
    unittest.main(verbosity=2)
