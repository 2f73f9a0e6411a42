#!/usr/bin/env python3
"""Commands as people type them, the commands that weir advises, and what reaches a terminal."""

import json
import os
import pty
import re
import shlex
import subprocess
import sys
import tty
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import binary
from command_case import CommandCase

ROOT = Path(__file__).resolve().parents[3]


class TypedCommands(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()

    def payloads(self):
        return [event["data"] for event in self.stored()]

    def test_help_is_a_command(self):
        for command in ([], ["pub"], ["topic"], ["topic", "rm"], ["dev", "kill"]):
            self.assertEqual(self.weir("help", *command), self.weir(*command, "--help"), command)
        self.assertEqual(self.weir("topic", "help", "rm"), self.weir("topic", "rm", "--help"))
        self.assertRegex(self.weir("pub", "help", "help"), r"^help 0 stored ")

    def test_an_unknown_command_gets_a_suggestion_and_runs_nothing(self):
        self.publish([1])
        for typed, meant in (
            (["publish", "topic", "x"], "pub"),
            (["help", "subscribe"], "sub"),
            (["topic", "list"], "topic ls"),
            (["topic", "delete", self.topic], "topic rm"),
            (["cluster", "rm", "n1"], "cluster remove"),
            (["topics"], "topic"),
            (["docter"], "doctor"),
            (["status"], "cluster status"),
        ):
            self.assertIn(f"; did you mean 'weir {meant}'?", self.weir_error(*typed, code=2))
        self.assertIn("--help lists them", self.weir_error("xyzzy", code=2))
        self.assertEqual(self.payloads(), [1])

    def test_shared_options_may_come_before_the_command(self):
        server = self.broker.http_address
        self.environment = lambda: {"WEIR_SERVER": "not an address"}
        self.weir("--server", server, "--timeout=1m", "pub", self.topic, "--", "-1")
        shown = self.weir("-o", "json", "topic", f"--server={server}", "info", self.topic)
        self.assertEqual(json.loads(shown)["events"], 1)
        self.assertIn("--server", self.weir_error("--server", server, "version", code=2))
        self.assertIn("--server needs a value", self.weir_error("--server", code=2))

    def test_the_advice_for_a_file_of_json_lines_is_a_command_that_stores_json(self):
        file = self.cluster.folder / "ann's orders.jsonl"
        file.write_text('{"n":1}\n{"n":2}\n')
        for more in (["--id", "a"], ["--lines", "--id-template", "b{line}"]):
            words = ["pub", self.topic, "--from-file", str(file), "-q", "-H", "Shop: a b", *more]
            advice = re.search(r"as JSON: weir (.*)", self.run_weir(words, 0)[1])[1]
            self.assertEqual({type(payload) for payload in self.payloads()}, {str}, "the default stays")
            self.weir("topic", "rm", self.topic)
            self.assertEqual(self.weir(*shlex.split(advice)), "")
            self.assertEqual(self.payloads(), [{"n": 1}, {"n": 2}])
            self.assertTrue(all(event["id"] and event["headers"] == {"shop": "a b"} for event in self.stored()))
            self.weir("topic", "rm", self.topic)

    def test_every_command_that_a_message_names_exists(self):
        parents = "|".join(re.findall(r"\['weir ([a-z-]+)'\]=", self.weir("completion", "bash").partition(")\n")[0]))
        named = {
            command
            for directory in ("broker", "clients", "storage")
            for source in (ROOT / directory).rglob("*.cpp")
            for text in re.findall(r'"(?:[^"\\\n]|\\.)*"', source.read_text())
            for command in re.findall(rf"\bweir ({parents}) ([a-z][a-z-]*)", text)
        }
        self.assertIn(("cluster", "status"), named)
        for command in named:
            self.assertIn(f"Usage: weir {' '.join(command)} ", self.weir("help", *command))

    def on_terminal(self, *words):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        tty.setraw(theirs)
        subprocess.run([binary(), *words], env=self.environment(), stdout=theirs, timeout=60, check=True)
        os.write(theirs, b"\0")
        shown = b""
        while not shown.endswith(b"\0"):
            shown += os.read(ours, 65536)
        return shown[:-1].decode()

    def test_json_on_a_terminal_has_no_controls_and_means_the_same(self):
        text = "é\x9b2J\u202e\x7f"
        self.weir("pub", self.topic, text, "--key", "k", "--id", "é\u202e")
        for words in (
            ["get", self.topic, "0"],
            ["get", self.topic, "--count", "1"],
            ["key", "get", self.topic, "k"],
            ["sub", self.topic, "--from", "earliest", "--count", "1"],
            ["id", self.topic, "é\u202e"],
        ):
            shown, piped = self.on_terminal(*words, "-o", "json"), self.run_weir([*words, "-o", "json"], 0)[0]
            self.assertRegex(shown, r"\A[ -~é]*é[ -~é]*\n\Z", words)
            self.assertEqual(json.loads(shown), json.loads(piped))
        in_group = ["sub", self.topic, "--group", self.group, "--from", "earliest", "--count", "1", "-o", "json"]
        self.assertIn(r"é\u009b2J\u202e\u007f", self.on_terminal(*in_group))
        self.assertEqual(self.on_terminal("get", self.topic, "0", "-o", "raw"), text)

    def test_pub_stores_only_at_the_offset_that_it_expects(self):
        first = ["pub", self.topic, "a", "--expect", "0", "--id", "a"]
        self.assertIn(" 0 stored ", self.weir(*first))
        self.assertIn(" 0 duplicate ", self.weir(*first))
        self.assertIn("offset", self.weir_error("pub", self.topic, "late", "--expect", "0"))
        two = '{"data":"b"}\n{"data":"c"}\n'
        self.weir("pub", self.topic, "--content-type", "application/x-ndjson", "--expect", "1", stdin=two)
        for wrong in (["x", "--expect", ""], ["x", "--expect", "-1"], ["--lines", "--expect", "3"]):
            self.assertIn("--expect", self.weir_error("pub", self.topic, *wrong, code=2))
        self.assertEqual(self.payloads(), ["a", "b", "c"])


if __name__ == "__main__":
    unittest.main()
