#!/usr/bin/env python3
"""Follows each page under docs/use/ as a reader would: its commands and its programs, as written but on free ports."""

import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import skips  # noqa: E402  (the path comes first)
from broker_client import BrokerClient, Unreachable  # noqa: E402
from cluster import TIME_FACTOR, binary, die_with_parent, wait_until  # noqa: E402
from manual import DOCS  # noqa: E402
from transcripts import matches  # noqa: E402

BLOCK = re.compile(r"^```(\w+)\n(.*?)^```", re.M | re.S)
CURSOR = re.compile(r'(?<="cursor":")[^"]+')


def has_lines(report, expected):
    """Whether a benchmark's report has these lines, whatever its figures are."""
    lines, wanted = (re.sub(r"\d[\d.,]*\*?", "#", text).splitlines() for text in (report, "\n".join(expected)))
    return all(any(matches([one], line) for line in lines) for one in wanted)


class Guide(unittest.TestCase):
    """A test takes its page's blocks one by one, in their order, and must leave none."""

    @classmethod
    def setUpClass(cls):
        cls.root = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        (cls.root / "build/release").mkdir(parents=True)
        (cls.root / "build/release/weir").symlink_to(binary())
        (cls.root / "clients").symlink_to(DOCS.parent / "clients")
        (cls.root / "run").mkdir(mode=0o700)
        cls.environment = {**os.environ, "XDG_RUNTIME_DIR": str(cls.root / "run"), "TMPDIR": str(cls.root)}
        cls.environment.pop("WEIR_SERVER", None)
        cls.addresses = {}

    @classmethod
    def start_script(cls, script):
        """Returns the process of a script's last line, and a function that gives the output so far."""
        *before, last = script.strip().split("\n")
        with tempfile.NamedTemporaryFile(dir=cls.root, delete=False) as log:
            process = subprocess.Popen(
                ["bash", "-ec", "\n".join([*before, f"exec env {last}"])],
                cwd=cls.root,
                env=cls.environment,
                stdin=subprocess.PIPE,
                stdout=log,
                stderr=subprocess.STDOUT,
                bufsize=0,
                preexec_fn=die_with_parent,
            )
        cls.addClassCleanup(cls.stop, process)
        return process, Path(log.name).read_text

    @staticmethod
    def stop(process):
        process.kill()
        process.wait()
        process.stdin.close()

    @classmethod
    def start_nodes(cls, script):
        _, said = cls.start_script(f"{script.strip()} --port 0 --restart-after 1")
        wait_until(lambda: "Ctrl-C stops" in said(), 60, said, every_s=0.05)
        nodes = json.loads((cls.root / "run/weir/dev").read_text())["nodes"]
        cls.addresses = {f"localhost:{7400 + 2 * number}": node["http"] for number, node in enumerate(nodes)}

    def open(self, page):
        self.blocks = [block for block in BLOCK.findall((DOCS / "use" / page).read_text()) if block[0] != "mermaid"]
        self.cursors = {}  # The page's, and those that this reader has received in their place.
        self.preamble = self.take("sh") if self.blocks[0][0] == "sh" else ""

    def take(self, kind):
        found, text = self.blocks.pop(0)
        self.assertEqual(found, kind, text)
        return re.sub(r"localhost:740\d", lambda address: self.addresses[address[0]], text)

    def save(self, kind, name):
        (self.root / "build/try").mkdir(exist_ok=True)
        (self.root / "build/try" / name).write_text(self.take(kind))

    def shell(self, command):
        line = ["bash", "-ec", self.preamble + command]
        options = {"cwd": self.root, "env": self.environment, "stdin": subprocess.DEVNULL, "timeout": 60 * TIME_FACTOR}
        done = subprocess.run(line, capture_output=True, text=True, check=False, **options)
        self.assertEqual(done.returncode, 0, f"$ {command}\n{done.stdout}{done.stderr}")
        return done.stdout

    def start(self, command):
        process, said = self.start_script(self.preamble + command)
        self.addCleanup(self.stop, process)
        return process, said

    def commands(self):
        for part in re.split(r"^\$ ", self.take("console"), flags=re.M)[1:]:
            command, *expected = part.splitlines()
            yield command, expected

    def follow(self):
        """Runs the console blocks up to the next block of another kind."""
        self.assertEqual(self.blocks[0][0], "console")
        while self.blocks and self.blocks[0][0] == "console":
            self.follow_one()

    def finish(self):
        self.follow()
        self.assertEqual(self.blocks, [], "no test runs these blocks")

    def follow_one(self):
        for command, expected in self.commands():
            for shown, received in self.cursors.items():
                command = command.replace(shown, received)
            outputs = []

            def agrees():
                outputs.append(self.shell(command))
                return matches(expected or [""], re.sub(r'~\w+"', '"', outputs[-1]))

            def difference():
                return f"$ {command}\n{outputs[-1]}\nthe page says:\n" + "\n".join(expected)

            # A write runs once. A read may have to wait for retention, or for a delayed event.
            if re.match(r"curl (?!.*-[dX] )", command):
                wait_until(agrees, 30, difference, every_s=0.1)
            else:
                self.assertTrue(agrees(), difference())
            self.cursors.update(zip(CURSOR.findall("".join(expected)), CURSOR.findall(outputs[-1])))

    def wait_for_output(self, said):
        expected = self.take("text").splitlines()
        wait_until(lambda: matches(expected, said()), 60, lambda: f"{said()}\nthe page says {expected}", every_s=0.05)


class ThreeNodes(Guide):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.start_nodes("build/release/weir dev")
        cls.nodes = [BrokerClient(int(address.rpartition(":")[2])) for address in cls.addresses.values()]

    def setUp(self):
        self.wait_for_all_nodes()

    def wait_for_all_nodes(self):
        def are_ready():
            try:
                return all(node.get("/readyz").status == 200 for node in self.nodes)
            except Unreachable:
                return False

        wait_until(are_ready, 60, "all nodes are ready", every_s=0.05)

    def let_the_first_node_lead(self):
        """Programs begin with that node, so the leader's death also takes their connection."""

        def leads():
            if self.nodes[0].get("/v1/cluster").json()["leader"] == "n1":
                return True
            line = [binary(), "cluster", "transfer", "n1"]
            subprocess.run(line, env=self.environment, capture_output=True, timeout=60 * TIME_FACTOR, check=False)
            return False

        wait_until(leads, 60, "n1 leads", every_s=0.05)

    def stored(self, topic):
        self.wait_for_all_nodes()
        return [event["data"] for event in self.nodes[1].get(f"/v1/events/{topic}?consistency=linear").lines()]

    def test_publish(self):
        skips.node()
        self.open("publish.md")
        self.follow()
        self.save("js", "publish.mjs")
        self.let_the_first_node_lead()
        publisher, said = self.start(self.take("sh"))
        wait_until(lambda: "reading 2 " in said(), 60, said, every_s=0.05)
        self.shell(self.take("sh"))
        self.wait_for_output(said)
        before = said().count("reading")
        wait_until(lambda: said().count("reading") > before + 1, 60, said, every_s=0.05)
        self.stop(publisher)

        acknowledged = re.findall(r"reading (\d+) is at offset (\d+)\n", said())
        self.assertEqual(acknowledged, [(str(offset + 1), str(offset)) for offset in range(len(acknowledged))])
        numbers = [data["number"] for data in self.stored("readings/kitchen")]
        self.assertEqual(numbers, list(range(1, len(numbers) + 1)))
        self.assertGreaterEqual(len(numbers), len(acknowledged))
        self.finish()

    def test_subscribe(self):
        skips.node()
        skips.program("npm")
        self.open("subscribe.md")
        self.follow()
        self.shell(self.take("sh"))
        self.save("js", "subscribe.mjs")
        self.let_the_first_node_lead()
        command = self.take("sh")
        subscriber, said = self.start(command)
        cursor = self.root / "build/try/cursor"
        wait_until(lambda: "launch" in said(), 60, said, every_s=0.05)
        self.follow()
        self.wait_for_output(said)
        self.wait_for_all_nodes()
        last = self.nodes[1].get("/v1/events/news/*?consistency=linear").lines()[-1]["cursor"]
        wait_until(lambda: cursor.read_text().partition("~")[0] == last.partition("~")[0], 60, "it saves its cursor")
        self.stop(subscriber)

        self.follow()
        subscriber, said = self.start(command)
        self.wait_for_output(said)
        self.stop(subscriber)
        self.finish()

    def test_deduplicate(self):
        self.open("deduplicate.md")
        self.follow()
        self.save("python", "bill.py")
        self.let_the_first_node_lead()
        job, said = self.start(self.take("sh"))
        job.stdin.write(b"ann\nbob\n")
        wait_until(lambda: "bob" in said(), 60, said, every_s=0.05)
        self.shell(self.take("sh"))
        job.stdin.write(b"ann\ncem\n")
        self.wait_for_output(said)
        self.wait_for_all_nodes()
        self.finish()
        self.assertEqual([data["customer"] for data in self.stored("invoices")], ["ann", "bob", "cem", "dora"])

    def measure(self):
        """A busy machine may acknowledge nothing in a short run, which then has no latencies."""
        for command, expected in self.commands():
            wait_until(lambda: has_lines(self.shell(command), expected), 60, f"{command} prints {expected}")

    def test_benchmark(self):
        def published():
            page = self.nodes[1].get("/v1/topics?prefix=bench/")
            return sum(topic["events"] for topic in page.json()["topics"]) if page.status == 200 else 0

        self.open("benchmark.md")
        self.measure()
        self.measure()
        self.let_the_first_node_lead()
        before = published()
        run, said = self.start(self.take("sh"))
        wait_until(lambda: published() > before + 120, 60, "the warm-up is over", every_s=0.1)
        self.shell(self.take("sh"))
        before = wait_until(published, 60, "the topics are listed", every_s=0.1)
        wait_until(lambda: published() > before + 50, 60, "the run continues", every_s=0.1)
        run.send_signal(signal.SIGINT)
        run.wait(60 * TIME_FACTOR)
        self.assertTrue(has_lines(said(), self.take("text").splitlines()), said())
        self.assertRegex(said(), r"undelivered 0\b")
        ((remove, expected),) = self.commands()
        self.assertTrue(has_lines(self.shell(remove), expected))
        self.assertEqual(self.blocks, [], "no test runs these blocks")

    def test_state(self):
        self.open("state.md")
        self.finish()

    def test_delays(self):
        self.open("delays.md")
        self.finish()

    def test_retention(self):
        self.open("retention.md")
        self.finish()


class WithTokens(Guide):
    def test_sign_in(self):
        self.open("sign-in.md")
        self.start_nodes(self.preamble + self.take("sh"))
        self.finish()


class Pages(unittest.TestCase):
    def test_each_page_has_a_test(self):
        tests = {name for case in (ThreeNodes, WithTokens) for name in vars(case) if name.startswith("test_")}
        self.assertEqual({f"test_{page.stem.replace('-', '_')}" for page in DOCS.glob("use/*.md")}, tests)


if __name__ == "__main__":
    unittest.main(verbosity=2)
