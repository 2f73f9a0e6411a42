#!/usr/bin/env python3
"""A single node without a bucket can give up a pack whose file is missing or damaged."""

import re
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Cluster, wait_until
from commands import weir
from damage import files, flip
from evicting import Noise, problem_of


class LostPackFile(unittest.TestCase):
    def setUp(self):
        """The second of three packs has events of `across` only."""
        self.cluster = self.enterContext(Cluster(1, start=False))
        self.node = self.cluster["n1"]
        self.node.extra = ["--segment-bytes", "1MiB", "--pack-merge=false"]
        self.start()
        self.before, self.across, self.after = (Noise(name, 1000) for name in ("before", "across", "after"))
        self.files = []
        for topics in ((self.before, self.across), (self.across,), (self.across, self.after)):
            for noise in topics:
                noise.publish(self.node, 5)
            weir("purge", "--server", self.node.http_address)
            (new,) = set(files(self.node, "pack-*.wpk")) - set(self.files)
            self.files.append(new)
        self.lost = self.files[1]
        self.number = int(re.match(r"pack-(\d+)", self.lost.name)[1])

    def start(self):
        self.node.start()
        self.cluster.wait_for_leader()
        self.cluster.wait_for_level()
        wait_until(lambda: self.node.client.get("/readyz").status == 200, 30, "ready", 0.05)

    def give_up(self, *words, code=0):
        return weir("give-up", self.number, "--data", self.node.data, *words, code=code)

    def check_only_that_is_lost(self):
        self.before.check_served(self.node)
        self.after.check_served(self.node)
        self.across.check_served(self.node, 10)
        self.assertEqual(problem_of(self.across.read_page(self.node, 7)), "gap")

    def test_a_delayed_event_is_given_up_with_its_pack(self):
        self.assertEqual(self.node.client.request("POST", "/v1/events/later?delay=1d", "1").status, 202)
        weir("purge", "--server", self.node.http_address)
        (self.lost,) = set(files(self.node, "pack-*.wpk")) - set(self.files)
        self.number = int(re.match(r"pack-(\d+)", self.lost.name)[1])
        self.node.kill()
        self.lost.unlink()
        self.assertIn("delayed events", self.give_up("--yes"))
        self.start()
        self.across.check_served(self.node)
        self.assertEqual(self.node.metric("weir_scheduled_events"), 0)

    def test_readiness_warns_while_a_damaged_pack_holds_up_delayed_events(self):
        self.assertEqual(self.node.client.request("POST", "/v1/events/later?delay=1d", "1").status, 202)
        weir("purge", "--server", self.node.http_address)
        (pack,) = set(files(self.node, "pack-*.wpk")) - set(self.files)
        with open(pack, "r+b") as file:
            file.write(bytes(16))

        def warns():
            self.node.client.get("/v1/delayed/later")
            return "weir give-up" in self.node.client.get("/readyz").body.decode()

        wait_until(warns, 60, "the warning", 0.05)

    def test_a_start_names_the_way_on_and_a_dry_run_changes_nothing(self):
        self.after.publish(self.node, 2)
        cursor = self.node.client.pull("after").headers["weir-cursor"]
        self.node.kill()
        self.assertIn("is not lost", self.give_up(code=2))
        content = self.lost.read_bytes()
        self.lost.unlink()
        self.node.start().stopped_by_us = True
        self.assertEqual(self.node.process.wait(30 * TIME_FACTOR), 1)
        self.assertIn(f"weir give-up {self.number} --data", self.node.log_text())
        self.assertIn("loses 10 events of 1 topic: across", self.give_up(code=1))

        self.lost.write_bytes(content)
        self.start()
        self.across.check_served(self.node)
        self.across.check_duplicates(self.node, [2])
        self.node.kill()

        self.lost.unlink()
        self.assertNotIn("warning", self.give_up("--yes"))
        for _ in ("as it was left", "after a restart"):
            self.start()
            self.check_only_that_is_lost()
            self.assertEqual(self.node.client.pull("after", f"after:{cursor}").status, 200)
            self.across.publish(self.node, 1)
            weir("purge", "--server", self.node.http_address)
            self.node.kill()

    def test_a_running_node_says_how_to_give_up_a_damaged_pack(self):
        flip(self.lost, 100)
        self.assertEqual(self.across.read_page(self.node, 5).status, 503)
        self.assertIn("--data", weir("give-up", self.number, "--server", self.node.http_address, code=1))
        self.node.kill()
        self.give_up("--yes")
        self.start()
        self.check_only_that_is_lost()

    def test_a_duplicate_of_a_lost_event_is_a_warning(self):
        self.across.check_duplicates(self.node, [7])
        self.after.publish(self.node, 1)
        self.node.kill()
        self.lost.unlink()
        self.assertIn("warning: behind position 25", self.give_up(code=1))


if __name__ == "__main__":
    unittest.main(verbosity=2)
