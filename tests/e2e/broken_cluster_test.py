#!/usr/bin/env python3
"""A cluster is broken from its console, in Chromium driven by Playwright. An event is seen committed on all nodes, the
leader is killed, and another is cut off with an entry that never commits. Readers miss nothing. The timeline is saved,
opened as a file and replayed. Skipped where npm's registry cannot be reached."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "support"))
import npm  # noqa: E402  (the path comes first)
import skips  # noqa: E402
from dev_cluster import Dev  # noqa: E402  (the path comes first)

PACKAGES = ["playwright-core@1.66.1", "axe-core@4"]
PASSED_ON = ("WEIR_PICTURES", "WEIR_CONSOLE")


@skips.needs_node
class BrokenCluster(unittest.TestCase):
    def test_is_seen_in_the_console(self):
        with tempfile.TemporaryDirectory() as folder:
            npm.install(folder, *PACKAGES)
            shutil.copy(HERE / "broken_cluster.mjs", folder)
            given = {name: os.path.abspath(os.environ[name]) for name in PASSED_ON if name in os.environ}
            with Dev("--nodes", "3") as dev:
                addresses = [node["http"] for node in dev.nodes()]
                line = ["node", "broken_cluster.mjs", shutil.which("chromium"), folder, *addresses]
                environment = {**os.environ, **given}
                done = subprocess.run(line, cwd=folder, env=environment, capture_output=True, text=True, timeout=400)
                self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
