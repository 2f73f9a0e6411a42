"""A test case whose brokers have small file systems, which it fills with events and empties."""

import base64
import os
import random
import secrets
import subprocess
import unittest

import skips
from cluster import Cluster, binary, wait_until
from small_disk import MIB, SmallDisk

EVENT_BYTES = 50_000
NOISE = random.Random(1)
KINDS = {"tmpfs": 20 * MIB, "ext4": 400 * MIB, "btrfs": 400 * MIB}


def new_event():
    """Packing makes it no smaller."""
    return {"id": secrets.token_hex(8), "data_base64": base64.b64encode(NOISE.randbytes(EVENT_BYTES)).decode()}


class SmallDiskCase(unittest.TestCase):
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

    def fill_and_empty(self, kind, batch):
        broker = self.start(kind)
        self.fill_most(broker, "a", kind, batch)
        self.check_named(broker, "a")
        # Retain fewer events, then none.
        answer = broker.client.request("PATCH", "/v1/topics/a", b'{"retention":{"count":10}}')
        self.assertEqual(answer.status, 200, repr(answer))
        self.wait_until_it_takes_events(broker, "b")
        wait_until(lambda: broker.client.get("/v1/topics/a").json()["events"] == 10, 30, "10 events are left")
        self.assertEqual(len(broker.client.events("a")), 10)
        # What is left may still be copied into a smaller pack, which takes room at first.
        wait_until(lambda: "disk" not in broker.client.get("/readyz").json(), 30, "the disk has room")
        self.fill(broker, "b", batch)
        self.assertIn(broker.client.request("DELETE", "/v1/topics/b").status, (200, 204))
        self.wait_until_it_takes_events(broker, "a")
        self.assertFalse(broker.fell_over())
