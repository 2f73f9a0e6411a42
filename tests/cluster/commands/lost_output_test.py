#!/usr/bin/env python3
"""Commands whose standard output is a full disk or a closed pipe (FAULTS 84)."""

import os
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Cluster, binary
from commands import weir

MADE = "the change was made"


class LostOutput(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        self.node = self.cluster["n1"]
        self.server = "--server", self.node.http_address
        reading, writing = os.pipe()
        os.close(reading)
        self.sinks = {
            "full": self.enterContext(open("/dev/full", "wb")),
            "pipe": self.enterContext(open(writing, "wb")),
        }

    def fail_to_print(self, sink, *words):
        """Returns what the command says."""
        line = [binary(), *map(str, words)]
        ran = subprocess.run(line, stdout=self.sinks[sink], stderr=subprocess.PIPE, text=True, timeout=60 * TIME_FACTOR)
        self.assertEqual(ran.returncode, 1, ran.stderr)
        return ran.stderr

    def test_a_command_says_that_its_change_was_made(self):
        backup = self.cluster.folder / "all.backup"
        for sink in self.sinks:
            self.assertIn(MADE, self.fail_to_print(sink, "topic", "create", sink, *self.server))
            self.assertEqual(self.node.client.get(f"/v1/topics/{sink}").status, 200)
            self.assertIn(MADE, self.fail_to_print(sink, "backup", backup, "--force", *self.server))
            data = self.cluster.folder / sink
            self.assertIn(MADE, self.fail_to_print(sink, "restore", backup, "--data", data, "--node", "n1"))
            weir("storage", "check", "--data", data)
        self.assertNotIn(MADE, self.fail_to_print("full", "topic", "ls", *self.server))
        self.assertNotIn(MADE, self.fail_to_print("full", "recover", "--data", data))

    def test_no_token_is_in_force_that_nobody_has_received(self):
        admin = "token", "create", "boss", "--allow", "admin", *self.server
        for sink in self.sinks:
            self.assertIn("no token was created", self.fail_to_print(sink, *admin))
        self.assertEqual(self.node.client.publish("still-open", "x").status, 201)

        # JSON needs the broker's response, and the last admin cannot be revoked.
        file = self.cluster.folder / "boss.token"
        file.write_text(self.fail_to_print("full", *admin, "-o", "json").split("here it is: ")[1])
        self.cluster.show_token(file.read_text().strip())
        for sink in self.sinks:
            words = "token", "create", "app", "--allow", "pub:**", "--token-file", file, *self.server
            self.assertIn("it was revoked", self.fail_to_print(sink, *words))
        self.assertEqual([each["name"] for each in self.node.client.get("/v1/tokens").json()["tokens"]], ["boss"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
