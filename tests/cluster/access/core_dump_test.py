#!/usr/bin/env python3
"""A broker that crashes leaves no copy of its memory, in which there are tokens, keys and events (FAULTS 113)."""

import os
import signal
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import TIME_FACTOR, Cluster
from secrets_in_output import MARK

# Runs the words after it in a folder, in which they may leave a core dump of any size.
WITH_CORE_DUMPS = ["sh", "-c", 'cd "$0" && ulimit -c unlimited && exec "$@"']


def shown_in(folder):
    """The files of a folder, and whether each shows what is secret."""
    return {file.name: MARK.encode() in file.read_bytes() for file in folder.iterdir()}


class CoreDump(unittest.TestCase):
    def test_there_is_none(self):
        with Cluster(1, start=False) as cluster:
            folder = cluster.folder / "crashes"
            folder.mkdir()
            abort = ["sh", "-c", "kill -ABRT $$", MARK]
            subprocess.run([*WITH_CORE_DUMPS, str(folder), *abort], capture_output=True, check=False)
            dumps = shown_in(folder)
            if not any(dumps.values()):
                skips.skip("here, no program leaves a core dump in its folder")
            for name in dumps:
                (folder / name).unlink()

            (broker,) = cluster
            broker.prefix = [*WITH_CORE_DUMPS, str(folder)]
            cluster.start_all()
            cluster.wait_for_leader()
            cluster.show_token(cluster.create_token("admin", "admin"))
            self.assertEqual(broker.client.publish("orders", MARK).status, 201)
            broker.stopped_by_us = True
            os.kill(broker.process.pid, signal.SIGABRT)
            self.assertEqual(broker.process.wait(20 * TIME_FACTOR), -signal.SIGABRT)
            self.assertEqual(shown_in(folder), {})


if __name__ == "__main__":
    unittest.main()
