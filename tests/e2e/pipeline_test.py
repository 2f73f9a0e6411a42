#!/usr/bin/env python3
"""Follows docs/guides/workers.md: its commands and its example's workers, as written but on a free port."""

import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from cluster import TIME_FACTOR, Cluster, wait_until  # noqa: E402  (the path comes first)
from manual import DOCS, blocks  # noqa: E402
from transcripts import matches  # noqa: E402

PAGE = "guides/workers.md"
STEPS = re.findall(r"^## (\d\. .*)", (DOCS / PAGE).read_text(), re.M)


class Pipeline(unittest.TestCase):
    def setUp(self) -> None:
        self.broker = self.enterContext(Cluster(1)).wait_for_leader()
        self.log = self.enterContext(tempfile.NamedTemporaryFile("w+"))

    def here(self, text: str) -> str:
        return text.replace("localhost:7400", self.broker.http_address)

    def terminal(self, command: str, **options: object) -> subprocess.Popen:
        line = ["bash", "-ec", self.here(command)]
        return subprocess.Popen(line, cwd=DOCS.parent, stdin=subprocess.DEVNULL, text=True, **options)

    def output_of(self, command: str) -> str:
        with self.terminal(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            output, errors = process.communicate(timeout=60 * TIME_FACTOR)
        return output if process.returncode == 0 else f"exit {process.returncode}: {errors}"

    def check_command(self, command: str, expected: list[str]) -> None:
        """A write runs once. A read is repeated until the workers have caught up."""
        output = ""

        def agrees() -> bool:
            nonlocal output
            output = self.output_of(command)
            return matches(expected, output)

        def difference() -> str:
            return f"$ {command}\n{output}\nthe page says {expected}\n{Path(self.log.name).read_text()[-1000:]}"

        if re.search(r" -d | -X ", command):
            self.assertTrue(agrees(), difference())
        else:
            wait_until(agrees, 60, difference, every_s=0.1)

    def follow(self, step: str) -> None:
        parts = re.split(r"^\$ ", "".join(blocks(PAGE, step, "console")), flags=re.M)[1:]
        self.assertTrue(parts, f"{step} has no commands")
        for part in parts:
            command, *expected = part.splitlines()
            self.check_command(command, expected)

    def start_workers(self, step: str) -> None:
        (start,) = blocks(PAGE, step)
        for _ in range(2):
            worker = self.terminal(f"exec {start.strip()} localhost:7400", stdout=self.log, stderr=self.log)
            self.addCleanup(worker.wait)
            self.addCleanup(worker.kill)

    def test_each_step_is_done_once_and_only_the_unpaid_order_is_reminded(self) -> None:
        self.start_workers(STEPS[0])
        for step in STEPS[1:]:
            self.follow(step)
        # The page says that a payment may come after its reminder.
        self.output_of("""curl localhost:7400/v1/events/pipeline/orders?key=o-3 -d '{"step":"paid","item":"book"}'""")
        client = self.broker.client
        wait_until(lambda: client.get("/v1/groups/pipeline").json()["unfinished"] == 0, 60, "all is done", every_s=0.1)
        done = sorted(client.events("pipeline/done"), key=lambda event: event["key"])
        steps = [f"o-{number} {step}" for number in range(1, 5) for step in ("placed", "paid")]
        self.assertEqual([event["data"] for event in done], steps)
        self.assertEqual({event["topic"].split("/")[0] for event in client.get("/v1/events/**").lines()}, {"pipeline"})

    def test_a_group_with_one_lane_has_one_active_worker(self) -> None:
        client = self.broker.client
        self.output_of(*blocks(PAGE, "One active worker"))
        for key in "ab":
            client.publish("pipeline/orders", key, key=key)
        first = client.request("POST", "/v1/groups/ledger/claim?max=1&lease=1h").json()
        self.assertEqual(client.request("POST", "/v1/groups/ledger/claim").status, 204)
        client.request("POST", f"/v1/groups/ledger/nack?lease={first['lease']}")
        second = client.request("POST", "/v1/groups/ledger/claim?wait=30s").json()
        self.assertEqual([event["data"] for event in second["events"]], ["a"])
        late = client.request("POST", f"/v1/groups/ledger/commit?lease={first['lease']}&cursor={first['cursor']}")
        self.assertEqual(late.status, 409)


if __name__ == "__main__":
    unittest.main(verbosity=2)
