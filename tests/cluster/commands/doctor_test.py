#!/usr/bin/env python3
"""`weir doctor` and `weir config show` beside brokers that run."""

import json
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster
from doctor_command import weir


class Doctor(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        broker = self.cluster["n1"]
        self.file = self.cluster.folder / "weir.toml"
        self.file.write_text(
            f'node = "n1"\ndata = "{broker.data}"\npeers = "{broker.peers}"\nhttp.listen = "{broker.http_address}"\n'
        )

    def examine(self):
        """{check: (verdict, text)} without what depends on this machine, and the exit code. No server is named: the
        settings say where the broker is."""
        ran = weir("doctor", "--config", self.file, "-o", "json")
        checks = {one["check"]: (one["verdict"], one["text"]) for one in json.loads(ran.stdout)["checks"]}
        self.assertEqual(ran.returncode, int("care" in {verdict for verdict, _ in checks.values()}), ran.stdout)
        for check in ("flushes", "free space", "disks of members", "open files"):
            checks.pop(check)
        return checks

    def test_a_cluster_that_is_well_and_one_that_is_not(self):
        checks = self.examine()
        self.assertEqual({verdict for verdict, _ in checks.values()}, {"ok"}, checks)
        self.assertEqual(checks["members"][1], "n1 n2 n3 serve")
        self.assertIn("a broker runs here", checks["ports"][1])
        self.cluster["n3"].kill()
        verdict, text = self.examine()["members"]
        self.assertEqual(verdict, "care")
        self.assertIn("n3 could not be examined", text)

    def test_settings_are_shown_to_programs(self):
        shown = json.loads(weir("config", "show", "--config", self.file, "-o", "json").stdout)
        self.assertEqual(shown["data"]["value"], str(self.cluster["n1"].data))
        self.assertIn("weir.toml line 2", shown["data"]["origin"])
        self.assertEqual(shown["log.level"], {"value": "info", "origin": "default"})


if __name__ == "__main__":
    unittest.main()
