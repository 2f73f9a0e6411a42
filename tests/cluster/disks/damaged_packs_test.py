#!/usr/bin/env python3
"""A member replaces a damaged pack with a peer's copy, and keeps the rest of its data (FAULTS 44)."""

import hashlib
import os
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import ASK_ALL_EVERY_S, TIME_FACTOR, Cluster, binary, wait_until
from damage import SCRUB_ALWAYS, files, flip, generation

TOPIC = "readings"
NO_SCRUB = ("--scrub-bytes-per-s", "off")
# A byte in the first block of events.
IN_EVENTS = 100
# A byte in the first block of a run of ids.
IN_KEYS = 4200


def events(count, size):
    """Returns events that can hardly be compressed."""
    return [{"id": f"id-{n}", "data": hashlib.shake_128(b"%d" % n).hexdigest(size // 2)} for n in range(count)]


def cut_in_half(path):
    os.truncate(path, path.stat().st_size // 2)


class DamagedPacks(unittest.TestCase):
    def start(self, count, extra, stored):
        """Starts members that have all of `stored` in one pack, and none of it in the log."""
        self.cluster = Cluster(count, start=False)
        for broker in self.cluster:
            broker.extra = ["--segment-bytes", "8MiB", *extra]
        self.enterContext(self.cluster)
        self.cluster.start_all()
        self.cluster.wait_for_leader()
        self.cluster.wait_for_level()
        self.stored = stored
        wait_until(lambda: self.repeat(self.cluster.wait_for_leader(), stored).status in (200, 201), 30, "stored")

        def packed():
            answer = self.cluster.wait_for_leader().client.request("POST", "/v1/cluster/purge?timeout=20s")
            return answer.status == 200 and len(answer.json()["erased"]) == count

        wait_until(packed, 60, "all members have packed their log", ASK_ALL_EVERY_S)
        self.generations = [generation(broker) for broker in self.cluster]

    @staticmethod
    def repeat(broker, stored):
        return broker.client.publish_lines(TOPIC, stored)

    @staticmethod
    def pack(broker):
        """Returns the file of the pack, once the copy that it has replaced is gone."""
        return wait_until(lambda: len(packs := files(broker, "pack-*.wpk")) == 1 and packs[0], 30, "a single pack")

    def wait_for_repairs(self, broker, count):
        wait_until(
            lambda: (broker.metric("weir_packs_repaired_total"), broker.metric("weir_packs_damaged")) == (count, 0),
            60,
            f"{broker.name} has repaired {count}",
            ASK_ALL_EVERY_S,
        )

    def check_whole(self, broker):
        self.assertEqual([{"id": e["id"], "data": e["data"]} for e in broker.client.events(TOPIC)], self.stored)

    def check_nobody_resynced(self):
        self.assertEqual([generation(broker) for broker in self.cluster], self.generations)
        self.assertEqual({broker.metric("weir_snapshots_installed_total") for broker in self.cluster}, {0})

    def test_found_by_a_reader_and_by_a_repeated_id(self):
        self.start(3, NO_SCRUB, events(60, 50_000))
        broker = self.cluster.follower()
        self.assertGreater(self.pack(broker).stat().st_size, 1 << 20, "it takes several pieces")
        flip(self.pack(broker), IN_EVENTS)
        refused = broker.client.pull(TOPIC)
        self.assertEqual(refused.status, 503, repr(refused))
        self.wait_for_repairs(broker, 1)
        self.check_whole(broker)

        cut_in_half(self.pack(broker))
        wait_until(lambda: self.repeat(broker, self.stored[:1]).status == 200, 30, "the repeat is recognised")
        self.wait_for_repairs(broker, 2)
        self.assertEqual(broker.client.publish("later", "x").status, 201)
        self.cluster.wait_for_position(len(self.stored) + 1)
        self.assertEqual(broker.log_text().count("is damaged, and is being replaced"), 2)
        self.assertEqual(broker.log_text().count("was repaired with the copy of"), 2)
        self.check_nobody_resynced()

    def test_a_lone_node_rebuilds_the_index_of_its_packs_while_it_runs(self):
        self.start(1, NO_SCRUB, events(20, 1000))
        broker = self.cluster["n1"]
        broker.restart()  # which empties its cache of entries
        self.cluster.wait_for_position(len(self.stored))
        uses = (lambda: broker.client.pull(TOPIC, 3), lambda: self.repeat(broker, self.stored))
        for rebuilds, use in enumerate(uses, 1):
            (index,) = files(broker, "packids-*.wid")
            flip(index, IN_KEYS)

            def is_rebuilt():
                status = use().status
                self.assertIn(status, (200, 503))
                return status == 200 and broker.log_text().count("has been rebuilt") == rebuilds

            wait_until(is_rebuilt, 30, f"rebuild {rebuilds}", ASK_ALL_EVERY_S)
        self.check_whole(broker)
        self.check_nobody_resynced()

    def test_found_by_the_scrub(self):
        self.start(3, SCRUB_ALWAYS, events(20, 1000))
        broker = self.cluster.wait_for_leader()
        for repairs, hurt in enumerate((lambda path: flip(path, IN_EVENTS), cut_in_half, os.unlink), 1):
            hurt(self.pack(broker))
            self.wait_for_repairs(broker, repairs)
        self.check_whole(broker)
        self.check_nobody_resynced()

        # A backup is a snapshot, and a restore verifies it.
        backup = broker.client.get("/v1/backup").body
        line = [binary(), "restore", "-", "--data", str(self.cluster.folder / "restored"), "--node", "n1"]
        subprocess.run(line, input=backup, capture_output=True, timeout=60 * TIME_FACTOR, check=True)
        (restored,) = (self.cluster.folder / "restored").rglob("pack-*.wpk")
        self.assertEqual(restored.read_bytes(), self.pack(broker).read_bytes())

    def test_all_copies_are_damaged_until_one_is_put_back(self):
        self.start(3, NO_SCRUB, events(20, 1000))
        n1 = self.cluster["n1"]
        for broker in self.cluster:
            flip(self.pack(broker), IN_EVENTS)
        self.assertEqual(n1.client.pull(TOPIC).status, 503)
        said = "cannot be fetched (n3 has no good copy, n2 has no good copy)"
        wait_until(lambda: said in n1.log_text(), 60, said, ASK_ALL_EVERY_S)
        # The others have found their damage when they were asked.
        self.assertEqual([broker.metric("weir_packs_damaged") for broker in self.cluster], [1, 1, 1])
        wait_until(lambda: n1.client.publish("other", "x", "id-other").status in (200, 201), 30, "the rest is served")

        flip(self.pack(n1), IN_EVENTS)
        for broker in self.cluster:
            wait_until(lambda b=broker: b.metric("weir_packs_damaged") == 0, 90, "a good copy", ASK_ALL_EVERY_S)
            self.check_whole(broker)
        self.check_nobody_resynced()

    def test_a_member_that_waits_for_a_pack_which_the_others_have_dropped_resyncs(self):
        self.start(3, NO_SCRUB, events(20, 1000))
        stuck = self.cluster.follower()
        others = self.cluster.others(stuck)
        before = generation(stuck)
        cut_in_half(self.pack(stuck))
        for broker in others:
            flip(self.pack(broker), IN_EVENTS)
        wait_until(lambda: self.repeat(others[0], self.stored[:1]).status == 200, 30, "the others have their ids")
        wait_until(lambda: others[0].client.request("DELETE", f"/v1/topics/{TOPIC}").status in (200, 404), 30, "gone")
        wait_until(lambda: others[0].client.publish("later", "x", "id").status in (200, 201), 30, "one more event")

        self.cluster.wait_for_position(len(self.stored) + 1, bound_s=90)
        self.assertIn("this node cannot go on without it", stuck.log_text())
        self.assertNotEqual(generation(stuck), before)
        for broker in others:
            self.assertIn(generation(broker), self.generations)
            self.assertEqual(broker.metric("weir_packs_damaged"), 0)


if __name__ == "__main__":
    unittest.main()
