#!/usr/bin/env python3
"""The Python client as users get it: from a wheel and from a git repository, with the examples of its README."""

import inspect
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
import zipfile
from pathlib import Path

from started import PACKAGE, ROOT
import weir.aio
from cluster import Cluster

README = (PACKAGE / "README.md").read_text()
PIP = [sys.executable, "-m", "pip", "--disable-pip-version-check"]
OFFLINE = ["--no-build-isolation", "--no-deps", "--no-index"]
# Reads an example, and ends it when it has handled four events, as some loops have no end. Prints these events last.
PROGRAM = """
import json, sys

class Done(Exception):
    pass

def handle(topic, data):
    handled.append((topic, data))
    if len(handled) == 4:
        raise Done

handled = []
try:
    exec(compile(sys.stdin.read(), "README.md", "exec"), {"handle": handle})
except Done:
    pass
print(json.dumps(handled))
"""


def run(*words, **options):
    words = [str(word) for word in words]
    done = subprocess.run(words, capture_output=True, text=True, timeout=120, check=False, **options)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(words)}\n{done.stdout}{done.stderr}")
    return done.stdout


class Docstrings(unittest.TestCase):
    def test_every_public_class_and_method_has_one(self):
        for module in (weir, weir.aio):
            for kind in filter(inspect.isclass, (getattr(module, name) for name in module.__all__)):
                members = {name: getattr(kind, name) for name in dir(kind) if not name.startswith("_")}
                methods = {name: one for name, one in members.items() if callable(one) or isinstance(one, property)}
                self.assertEqual([name for name, one in {"": kind, **methods}.items() if not one.__doc__], [], kind)


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        # As in a clone, but with the changes that are not committed yet.
        cls.repository = cls.folder / "repository"
        unwanted = shutil.ignore_patterns("__pycache__", "build", "*.egg-info")
        shutil.copytree(PACKAGE, cls.repository / "clients/python", ignore=unwanted)

    def run_example(self, example, installed):
        """Returns what it handled and printed. It sees nothing of weir but the folder `installed`."""
        environment = {**os.environ, "PYTHONPATH": str(installed)}
        printed = run(sys.executable, "-c", PROGRAM, input=example, cwd=self.folder, env=environment)
        *lines, handled = printed.splitlines()
        return [tuple(one) for one in json.loads(handled)], lines

    def check_examples(self, installed):
        with Cluster(3) as cluster:
            first, second, _ = (broker.http_address for broker in cluster)
            text = README.replace("localhost:7400", first).replace("localhost:7402", second)
            examples = re.findall(r"```python\n(.*?)```", text, re.S)
            ran = (self.run_example(one, installed) for one in examples)
            publish, producer, delay, subscribe, notices, ending, keys, table, *others = ran
            pack, share, dead_letters, replay, stop, rest, tenants, mail, aio = others
            orders = [("orders/new", {"sku": sku}) for sku in ("B7", "C3", "D4")]
            expected = [("orders/new", {"sku": "A1", "n": 2}), *orders]
            self.assertEqual(publish, ([], ["0 False"]))
            self.assertEqual(producer, ([], ["999"]))
            self.assertEqual((keys, table), (([], ["3 None"]), ([], ["tea 3", "3 1"])))
            self.assertEqual(delay, ([], ["True None True"]))
            self.assertEqual((pack, len(cluster.brokers[0].client.events("parcels"))), (([], []), 4))
            self.assertEqual(replay, ([], ["0 Replayed(matched=0, replayed=0, duplicates=0)"]))
            self.assertEqual((subscribe[0], notices[0], aio[0]), (expected,) * 3)
            self.assertEqual(rest[1], [cluster.wait_for_leader().name])
            self.assertEqual((ending[1], tenants[1]), (["Hello world"], ["1", "1"]))
            self.assertEqual(cluster.wait_for_leader().client.get("/v1/topics/tenants/acme/log").status, 404)
            self.assertEqual(mail[1], ["the mail is sent"])
            invoices = cluster.brokers[0].client.events("invoices")
            self.assertEqual([one["data"]["order"] for one in invoices][0], "o-1001")
            self.assertEqual((len(invoices), share, dead_letters, stop[0]), (4, ([], []), ([], []), expected))

    def test_a_wheel(self):
        run(*PIP, "wheel", *OFFLINE, "-w", self.folder, self.repository / "clients/python")
        (wheel,) = self.folder.glob("weir_client-*.whl")
        version = re.search(r"project\(weir VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
        self.assertEqual(wheel.name, f"weir_client-{version}-py3-none-any.whl")
        modules = {f"weir/{file.name}" for file in (PACKAGE / "weir").iterdir() if file.is_file()}
        self.assertEqual({name for name in zipfile.ZipFile(wheel).namelist() if name.startswith("weir/")}, modules)
        self.assertIn("weir/py.typed", modules)
        (licence,) = (name for name in zipfile.ZipFile(wheel).namelist() if name.endswith("/LICENSE"))
        self.assertEqual(zipfile.ZipFile(wheel).read(licence), (ROOT / "LICENSE").read_bytes())
        run(*PIP, "install", "--no-index", "--target", self.folder / "from_wheel", wheel)
        self.check_examples(self.folder / "from_wheel")

    def test_a_git_repository(self):
        git = ["git", "-C", self.repository, "-c", "user.name=weir", "-c", "user.email=weir@localhost"]
        for words in (["init", "--quiet"], ["add", "."], ["commit", "--quiet", "--message", "client"]):
            run(*git, *words)
        # pip takes no name before the URL of a local repository.
        source = re.search(r"^pip install 'weir-client @ git\+https://HOST/weir.git(.+)'", README, re.M)[1]
        source = f"git+file://{self.repository}{source}"
        run(*PIP, "install", *OFFLINE, "--target", self.folder / "from_git", source)
        self.check_examples(self.folder / "from_git")


if __name__ == "__main__":
    unittest.main()
