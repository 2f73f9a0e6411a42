#!/usr/bin/env python3
"""The JavaScript and Python clients of the last release follow that release's rules with today's broker. Its clients,
drivers and client_behaviour.toml come from Git's history."""

import io
import shutil
import subprocess
import sys
import tarfile
import tempfile
import tomllib
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import Cluster, free_ports
from programs import FOLDER, ROOT, Driver
from scene import Scene

RELEASE = "4afec5e"
PATHS = ("clients/js", "clients/python", "tests/cluster/driver_in_*", "tests/cluster/client_behaviour.toml")
TOPIC_ENDS = {
    "when": "its topic is closed, deleted, and expires",
    "steps": [
        {"do": "subscribe", "from": "earliest"},
        {"do": "http", "method": "POST", "path": "/v1/events/$name?last=1", "body": "closing"},
        {"do": "next", "gives": {"text": "closing"}},
        {"do": "http", "method": "DELETE", "path": "/v1/topics/$name"},
        {"do": "publish", "text": "again"},
        {"do": "next", "gives": {"text": "again"}},
        {"do": "http", "method": "PATCH", "path": "/v1/topics/$name", "body": {"expire": "1s"}},
        {"do": "until", "path": "/v1/topics/$name", "gives": {"error": {"status": 404}}},
        {"do": "publish", "text": "kept"},
        {"do": "next", "gives": {"text": "kept"}},
        {"do": "subscribe", "from": "1"},
        {"do": "next", "gives": {"gap": ".*expired.*"}},
        {"do": "next", "gives": {"text": "kept"}},
    ],
}


class ReleasedClients(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        archive = subprocess.run(["git", "-C", ROOT, "archive", RELEASE, *PATHS], capture_output=True, check=False)
        if archive.returncode != 0:
            skips.skip(f"this checkout lacks the history of {RELEASE}")
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
            files.extractall(directory)
        cls.released = directory / "tests/cluster"
        cls.rules = tomllib.loads((cls.released / "client_behaviour.toml").read_text())["rule"] + [TOPIC_ENDS]
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.cluster.show_token(cls.cluster.create_token("ops", "admin"))
        (cls.unused_port,) = free_ports(1)

    def follow(self, client, language, command, rules):
        self.driver = Driver(command)
        self.addCleanup(self.driver.kill)
        for number, rule in enumerate(rules):
            if language not in rule.get("except", {}):
                with self.subTest(rule["when"]):
                    self.driver.restart_if_busy()
                    scene = Scene(self, f"{client}{number}")
                    for step in rule["steps"]:
                        scene.run(step)

    def test_javascript(self):
        self.follow("js", "js", (skips.node(), self.released / "driver_in_javascript.mjs"), self.rules)

    def test_python(self):
        self.follow("python", "python", (sys.executable, self.released / "driver_in_python.py"), self.rules)

    def test_asyncio(self):
        self.follow("aio", "python", (sys.executable, self.released / "driver_in_python.py", "asyncio"), self.rules)

    def test_javascript_no_longer_takes_a_closed_connection_for_the_end(self):
        driver = shutil.copy(FOLDER / "driver_in_javascript.mjs", self.released / "todays_driver.mjs")
        read = {"command": {"do": "read", "until": "latest"}, "each_gives": {"texts": ["a", "b", "c"]}}
        steps = [
            {"do": "publish_all", "events": [{"text": text} for text in "abc"]},
            {"do": "cut_everywhere", "ways": ["closed", "reset"], "end": "0\r\n\r\n", **read},
        ]
        self.follow("cut", "js", (skips.node(), driver), [{"when": "its stream is cut", "steps": steps}])


if __name__ == "__main__":
    unittest.main()
