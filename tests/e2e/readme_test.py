#!/usr/bin/env python3
"""Runs the examples of README.md and of "Try a cluster" in docs/operating.md, and compares what is stable in their
output."""

import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import skips
from transcripts import matches

ROOT = Path(__file__).resolve().parents[2]
README = (ROOT / "README.md", "## Use it")
TRY_A_CLUSTER = (ROOT / "docs/operating.md", "## Try a cluster")
BINARY = Path(os.environ.get("WEIR_BINARY", ROOT / "build/release/weir")).resolve()


def console_commands(page, heading):
    """(command, expected lines) of each console block of the section, in order."""
    section = page.read_text().split(f"\n{heading}\n")[1].split("\n## ")[0]
    for block in re.findall(r"```console\n(.*?)```", section, re.S):
        for part in re.split(r"^\$ ", block, flags=re.M)[1:]:
            command, *expected = part.rstrip("\n").split("\n")
            yield re.sub(r"\s+# .*", "", command), expected


def ready():
    try:
        with urllib.request.urlopen("http://127.0.0.1:7400/readyz", timeout=1) as answer:
            return answer.status == 200
    except (urllib.error.URLError, OSError):
        return False


def subscribed():
    with urllib.request.urlopen("http://127.0.0.1:7400/metrics", timeout=5) as answer:
        return re.search(r"^weir_websocket_subscriptions [1-9]", answer.read().decode(), re.M) is not None


class Readme(unittest.TestCase):
    def setUp(self):
        self.assertFalse(ready(), "a broker answers on port 7400 already: stop it to run this test")
        self.folder = Path(tempfile.mkdtemp(prefix="weir-test-"))
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        for name in ("runtime", "tmp", "tree/build"):
            (self.folder / name).mkdir(mode=0o700, parents=True)
        # The README's own path, wherever the binary under test lies.
        (self.folder / "tree/build/release").symlink_to(BINARY.parent)
        self.environment = {
            **os.environ,
            "XDG_RUNTIME_DIR": str(self.folder / "runtime"),
            "TMPDIR": str(self.folder / "tmp"),
            "PATH": f"{self.folder / 'tree/build/release'}:{os.environ['PATH']}",
        }
        self.environment.pop("WEIR_SERVER", None)
        self.background = []

    def test_what_readme_shows_beside_make_run_works_as_written(self):
        try:
            log = self.start_in_background(f"{ROOT}/docs/example_log.sh {BINARY}")  # the last step of `make run`
            self.wait_until(lambda: "Ctrl-C ends it" in log.read_text(), lambda: f"make run serves:\n{log.read_text()}")
            outputs = self.run_all(README)
            self.check_the_subscriber()
        finally:
            self.end_background()
        self.check(outputs, at_least=4)
        (measured,) = [output for command, _, output in outputs if "weir bench" in command]
        self.assertRegex(measured, r"[1-9][\d,]* ?(events)?/s")
        ending = log.read_text().split("It goes on serving")[1]
        for use in ("curl", "new WebSocket(", "duplicate", "bench pub", "/ui/"):
            self.assertIn(use, ending)

    def check_the_subscriber(self):
        """It prints the event that README has published, once, and then a new one."""
        (code,) = re.findall(r"```js\n(.*?)```", README[0].read_text(), re.S)
        (self.folder / "subscriber.js").write_text(code)
        log = self.start_in_background(f"{skips.node()} {self.folder}/subscriber.js")
        self.wait_until(lambda: "0 hello" in log.read_text(), lambda: f"the stored event:\n{log.read_text()}")
        self.run_one("""curl --fail 'localhost:7400/v1/events/greetings?id=g-2' -d '{"text":"again"}'""")
        self.wait_until(lambda: log.read_text() == "0 hello\n1 again\n", lambda: f"the new event:\n{log.read_text()}")

    def test_trying_a_cluster_works_as_written(self):
        try:
            outputs = self.run_all(TRY_A_CLUSTER)
            subscriber = (self.folder / "background-1").read_text()
        finally:
            self.end_background()
        self.check(outputs, at_least=8)
        self.assertIn("demo/hello", subscriber, "the subscriber saw the event")

    def test_the_targets_that_readme_names_are_there(self):
        named = re.findall(r"^make (\w+)", README[0].read_text(), re.M)
        self.assertGreaterEqual(len(named), 2)
        for target in named:
            self.assertRegex((ROOT / "Makefile").read_text(), rf"(?m)^{target}:")

    def run_all(self, section):
        return [(command, expected, self.run_one(command)) for command, expected in console_commands(*section)]

    def check(self, outputs, at_least):
        self.assertGreaterEqual(len(outputs), at_least)
        for command, expected, output in outputs:
            if expected:
                self.assertTrue(
                    matches(expected, output), f"$ {command}\n{output}\nthe page says:\n" + "\n".join(expected)
                )
        self.assertEqual(list((self.folder / "tmp").iterdir()), [], "weir dev left something behind")

    def start_in_background(self, command):
        log = self.folder / f"background-{len(self.background)}"
        with open(log, "wb") as out:
            self.background.append(
                subprocess.Popen(
                    ["bash", "-c", "exec " + command],
                    stdin=subprocess.DEVNULL,
                    stdout=out,
                    stderr=subprocess.STDOUT,
                    env=self.environment,
                    cwd=self.folder / "tree",
                    start_new_session=True,
                )
            )
        return log

    def end_background(self):
        for process in self.background:
            os.killpg(process.pid, signal.SIGINT)
        for process in self.background:
            try:
                process.wait(20)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)

    def run_one(self, command):
        serves = command.startswith("weir dev --nodes")
        if serves or command.endswith("&"):
            log = self.start_in_background(command.rstrip("& "))
            if serves:
                self.wait_until(ready, lambda: f"weir dev is ready:\n{log.read_text()}")
            else:  # typed by hand, the next command comes later
                self.wait_until(subscribed, lambda: "the subscriber has subscribed")
            return ""
        done = subprocess.run(
            ["bash", "-c", command],
            capture_output=True,
            text=True,
            timeout=60,
            env=self.environment,
            cwd=self.folder / "tree",
            check=False,
        )
        self.assertEqual(done.returncode, 0, f"$ {command}\n{done.stdout}{done.stderr}")
        return done.stdout + ("" if done.stdout else done.stderr)

    def wait_until(self, condition, what):
        bound_s = 30 * float(os.environ.get("WEIR_TIME_FACTOR", "1"))
        end = time.monotonic() + bound_s
        while not condition():
            self.assertLess(time.monotonic(), end, f"not within {bound_s:g} s: {what()}")


class Matching(unittest.TestCase):
    def test_a_changed_word_is_noticed_and_a_changed_time_is_not(self):
        expected = ["demo/hello 0 stored first 1.2 ms"]
        self.assertTrue(matches(expected, "demo/hello 0 stored first 17 ms\n"))
        self.assertFalse(matches(expected, "demo/hello 1 stored first 1.2 ms\n"))
        self.assertFalse(matches(expected, "demo/hello 0 stored first 1.2 ms\nmore\n"))
        self.assertTrue(matches(['{"a":1,…"b":2}'], '{"a":1,"x":0,"b":2}'))
        self.assertTrue(matches(["…", "last"], "one\ntwo\nlast"))

    def test_the_pages_have_commands_with_expected_output(self):
        self.assertTrue(any("curl" in command and expected for command, expected in console_commands(*README)))
        self.assertTrue(
            any("weir pub" in command and expected for command, expected in console_commands(*TRY_A_CLUSTER))
        )


if __name__ == "__main__":
    unittest.main(verbosity=2)
