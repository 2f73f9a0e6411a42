#!/usr/bin/env python3
"""Commands take offsets as they print them, and read without a majority only if they are told to."""

import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Cluster, binary
from command_case import CommandCase


class Partitions(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()

    def setUp(self):
        super().setUp()
        self.weir("topic", "create", self.topic, "--partitions", "2")
        events = [{"topic": self.topic, "id": f"e{n}", "data": n, "to_partition": n % 2} for n in range(4)]
        self.ask(201, "POST", "/v1/batch", {"publish": events})

    def places(self, *words):
        return [line.split()[1] for line in self.run_weir(words, 0)[0].splitlines()]

    def test_offset_0_is_that_of_all_partitions(self):
        for words in (
            ("sub", self.topic, "--from", "0", "--until", "latest"),
            ("get", self.topic, "0", "--count", "9"),
        ):
            self.assertEqual(self.places(*words), ["0:0", "1:0", "0:1", "1:1"])

    def test_an_offset_of_partition_0_works_as_it_is_printed(self):
        (place,) = self.places("id", self.topic, "e2")
        self.assertEqual(self.weir("get", self.topic, place), f"{self.topic} 0:1 e2 2\n")
        self.assertEqual(self.places("sub", self.topic, "--from", place, "--until", place), [place])
        self.ask(201, "PUT", "/v1/groups/seeker", {"pattern": self.topic})
        self.weir("group", "seek", "seeker", place)
        self.assertEqual(self.places("sub", self.topic, "--group", "seeker", "--count", "1"), [place])
        self.assertIn("offset", self.weir_error("pub", self.topic, "x", "--expect", place))
        self.weir("pub", self.topic, "x", "--expect", "0:2")

    def test_an_offset_without_its_partition_is_refused(self):
        self.ask(201, "PUT", "/v1/groups/bare", {"pattern": self.topic})
        for words in (
            ("get", self.topic, "0"),
            ("get", self.topic, "0", "-o", "raw"),
            ("get", self.topic, "1"),
            ("get", self.topic, "1", "--count", "2"),
            ("sub", self.topic, "--from", "1"),
            ("sub", self.topic, "--from", "earliest", "--until", "1"),
            ("pub", self.topic, "x", "--expect", "2"),
            ("group", "seek", "bare", "1"),
        ):
            self.assertIn("PARTITION:OFFSET", self.weir_error(*words))


class WithoutAMajority(unittest.TestCase):
    def test_only_stale_reads_and_diagnoses_work(self):
        with Cluster(3) as cluster:
            last = cluster.wait_for_leader()
            last.client.publish("kept", "1")
            for other in cluster:
                if other is not last:
                    other.kill()

            def run(*words):
                command = [binary(), *words, "--server", last.http_address]
                return subprocess.run(command, capture_output=True, text=True, timeout=60 * TIME_FACTOR, check=False)

            for read in (("get", "kept", "0"), ("sub", "kept", "--from", "earliest", "--count", "1")):
                refused, stale = run(*read, "--timeout", "1"), run(*read, "--stale")
                self.assertEqual((refused.returncode, refused.stdout), (3, ""), refused)
                self.assertEqual((stale.returncode, stale.stdout), (0, "kept 0 - 1\n"), stale)
            self.assertIn("kept/0", run("raft", "log").stdout)
            for diagnosis in (("cluster", "status"), ("doctor",)):
                self.assertIn(last.name, run(*diagnosis).stdout)


if __name__ == "__main__":
    unittest.main()
