#!/usr/bin/env python3
"""README's four uses against the service `try` of docker/compose.yaml. No container engine runs here: the service's
command line runs in a network namespace, and curl reaches it at another address, as through a published port."""

import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import skips  # noqa: E402  (the path comes first)
from cluster import TIME_FACTOR, binary, spawn, wait_until  # noqa: E402
from dockerfile import COMPOSE, ROOT, variables_of_the_image  # noqa: E402
from network import enter_network, ip, needs_network  # noqa: E402
from transcripts import matches  # noqa: E402

CONTAINER = "172.30.0.2"
SERVICE = COMPOSE.read_text().split("\n  try:\n")[1].split("\n\n")[0]
USES = (ROOT / "README.md").read_text().split("\n## Use it\n")[1].split("\n## ")[0]


def field(name):
    return re.search(rf"(?m)^    {name}: (.*)", SERVICE)[1]


class Try(unittest.TestCase):
    def start(self, command, name, variables=None):
        process = spawn(command, self.folder / name, env=variables)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return (self.folder / name).read_text

    def shell(self, command):
        variables = {"PATH": f"{self.folder}:{os.environ['PATH']}", "CURL_HOME": str(self.folder)}
        variables["XDG_RUNTIME_DIR"] = str(self.folder / "data")  # has no `weir dev`
        options = {"env": variables, "capture_output": True, "text": True, "timeout": 60 * TIME_FACTOR}
        return subprocess.run(["sh", "-c", command], **options).stdout

    def test_it_starts_only_on_request_and_only_loopback_reaches_it(self):
        self.assertEqual((field("profiles"), field("networks")), ("[try]", "[try]"))
        self.assertEqual(json.loads(field("ports")), ["127.0.0.1:7400:7400"])
        self.assertEqual(len(re.findall(r"networks: \[.*\btry\b", COMPOSE.read_text())), 1)

    @needs_network
    def test_the_four_uses(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        (self.folder / "weir").symlink_to(Path(binary()).resolve())
        (self.folder / ".curlrc").write_text(f"connect-to = localhost:7400:{CONTAINER}:7400\n")
        ip("addr", "add", f"{CONTAINER}/32", "dev", "lo")
        variables = variables_of_the_image() | {"WEIR_DATA": str(self.folder / "data")}
        log = self.start([binary(), *json.loads(field("command"))], "broker.log", variables)
        wait_until(lambda: self.shell("curl -f localhost:7400/readyz"), 60, log, every_s=0.1)

        requests = re.findall(r"(?m)^\$ (curl .*)\n(.*)", USES)
        self.assertEqual(len(requests), 3)
        for command, expected in requests:
            # `make run` has stored other events before.
            output = self.shell(command)
            self.assertTrue(matches([expected.replace('"position":5', '"position":1')], output), output)
        self.assertIn("<title>", self.shell("curl -f localhost:7400/ui/"))

        (code,) = re.findall(r"```js\n(.*?)```", USES, re.S)
        said = self.start([skips.node(), "-e", code], "subscriber.log")
        wait_until(lambda: "0 hello" in said(), 60, said, every_s=0.05)

        bench = re.search(r" exec try (weir bench .*)", COMPOSE.read_text())[1]
        self.assertIn(f"$ build/release/{bench}\n", USES)
        self.assertRegex(self.shell(bench), r"[1-9][\d,]* ?(events)?/s")


if __name__ == "__main__":
    enter_network()
    unittest.main(verbosity=2)
