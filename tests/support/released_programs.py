"""The drivers and the client_behaviour.toml of an earlier release, from Git's history. They stand for the programs that
users have written for its clients."""

import io
import subprocess
import sys
import tarfile
import tempfile
import tomllib
from pathlib import Path

import skips
from cluster import Cluster, free_ports
from programs import ROOT, Driver
from scene import Scene


class Programs:
    """A mixin. Each language follows the rules of `release` that need no broker of their own, and `more_rules`."""

    release = ""
    home = "tests/cluster"  # of its drivers and rules
    more_rules = []
    flags = ["--expire-remember", "1s"]
    binary = None

    @classmethod
    def setUpClass(cls):
        paths = ("clients/js", "clients/python", f"{cls.home}/driver_in_*", f"{cls.home}/client_behaviour.toml")
        archive = subprocess.run(["git", "-C", ROOT, "archive", cls.release, *paths], capture_output=True, check=False)
        if archive.returncode != 0:
            skips.skip(f"this checkout lacks the history of {cls.release}")
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
            files.extractall(directory)
        cls.released = directory / cls.home
        cls.rules = tomllib.loads((cls.released / "client_behaviour.toml").read_text())["rule"] + cls.more_rules
        cluster = Cluster(1, weir=cls.binary)
        cluster["n1"].extra += cls.flags
        cls.cluster = cls.enterClassContext(cluster)
        cls.cluster.show_token(cls.cluster.create_token("ops", "admin"))
        (cls.unused_port,) = free_ports(1)

    def follow(self, client, language, command, rules):
        self.driver = Driver(command)
        self.addCleanup(self.driver.kill)
        for number, rule in enumerate(rules):
            if language not in rule.get("except", {}) and "broker" not in rule:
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
