#!/usr/bin/env python3
"""Subscribers of each client, and an EventSource behind HAProxy, get every event once when their member is cut off or
removed. With $WEIR_RELEASED_BINARY, the clients of the last release take part.

    WEIR_LIMPING=all moving_subscribers_test.py      events must flow within 15 s, and the quorum is gone for a minute
"""

import io
import os
import subprocess
import sys
import tarfile
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from browser import Browser, serving
from cluster import LOOPBACK, binary, wait_until
from commands import weir
from haproxy import haproxy
from limping import WiredCluster, is_ready
from programs import FOLDER, ROOT, start
from releases import released

IS_THOROUGH = os.environ.get("WEIR_LIMPING") == "all"
FLOWS_WITHIN_S, NO_QUORUM_S = (15, 60) if IS_THOROUGH else (60, 15)
RELEASE = "21bedf2"
PAGE = """<script>
  const heard = [], source = new EventSource(`http://${location.hash.slice(1)}/v1/events/t?from=earliest`);
  source.onmessage = ({data}) => heard.push(JSON.parse(data).id);
</script>"""


def commands(server, folder):
    """Returns {client: command} of programs that print TOPIC OFFSET ID DATA. `weir sub` is the C++ client's."""
    trees = {"": (binary(), FOLDER)}
    if os.environ.get("WEIR_RELEASED_BINARY"):
        paths = ["clients/js", "clients/python", "tests/support/program_in_*"]
        archive = subprocess.run(["git", "-C", ROOT, "archive", RELEASE, *paths], capture_output=True, check=True)
        with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
            files.extractall(folder / RELEASE)
        trees["released "] = (released(), folder / RELEASE / "tests/support")
    found = {}
    for age, (program, programs) in trees.items():
        found[f"{age}cpp"] = (program, "sub", "t", "--from", "earliest", "--server", server)
        found[f"{age}python"] = (sys.executable, programs / "program_in_python.py", "subscribe", server, "t")
        found[f"{age}js"] = (skips.node(), programs / "program_in_javascript.mjs", "subscribe", server, "t")
    return found


def streams_of(broker):
    metrics = broker.metrics()
    return metrics["weir_http_streams"] + metrics["weir_websocket_subscriptions"]


@skips.needs("chromedriver")
class Moving(unittest.TestCase):
    def setUp(self):
        pages = self.enterContext(serving({"/": PAGE}))
        origin = f"http://{LOOPBACK}:{pages.server_port}"
        self.cluster = self.enterContext(WiredCluster("--http-origins", origin))
        wait_until(lambda: all(map(is_ready, self.cluster)), 30, "all are ready", 0.05)
        self.stored = []
        self.store(self.cluster.brokers[0])
        proxy = self.enterContext(haproxy(self.cluster))
        self.browser = self.enterContext(Browser(self.cluster.folder))
        self.browser.open(f"{origin}/#{proxy}")
        self.member = wait_until(lambda: next(filter(streams_of, self.cluster), None), 30, "the page listens", 0.05)
        self.others = self.cluster.others(self.member)
        self.processes = {}
        for client, command in commands(self.member.http_address, self.cluster.folder).items():
            with (self.cluster.folder / client).open("w") as output:
                self.processes[client] = self.enterContext(start(command, stdout=output))
            self.addCleanup(self.processes[client].kill)
        self.wait_for_all(60)
        self.assertEqual(streams_of(self.member), len(self.processes) + 1)

    def store(self, broker):
        self.stored.append(f"e{len(self.stored)}")
        wait_until(lambda: broker.client.publish("t", "x", self.stored[-1], timeout="1s").status < 300, 60, "stored")

    def heard(self):
        found = {"page": self.browser.run("return source.readyState === source.CLOSED ? null : heard")}
        for client, process in self.processes.items():
            self.assertIsNone(process.poll(), f"{client} has ended")
            lines = (self.cluster.folder / client).read_text().split("\n")[:-1]
            found[client] = [line.split()[2] for line in lines]
        return found

    def wait_for_all(self, bound_s):
        def have_all():
            return all(ids == self.stored for ids in self.heard().values())

        wait_until(have_all, bound_s, lambda: f"all have {self.stored}: {self.heard()}", 0.2)

    def follow_until_all_have_left(self):
        waits_s = []

        def have_left():
            began = time.monotonic()
            self.store(self.others[len(waits_s) % 2])
            self.wait_for_all(FLOWS_WITHIN_S - (time.monotonic() - began))
            waits_s.append(time.monotonic() - began)
            return not streams_of(self.member)

        wait_until(have_left, 120, "all have left their member")
        print(f"the longest wait for an event: {max(waits_s):.1f} s", flush=True)

    def test_their_member_is_not_heard(self):
        self.cluster.make_leader(self.others[0])
        self.cluster.cut([self.member], self.others)
        self.follow_until_all_have_left()
        self.assertRegex(self.member.client.get("/readyz").json()["type"], ":(stale|lagging|no-leader)$")
        self.assertIn(
            f"{self.member.name} may lack the events", weir("doctor", "--server", self.member.http_address, code=1)
        )
        self.cluster.cut([], [])
        wait_until(lambda: is_ready(self.member), 60, "it is ready again", 0.1)

    def test_their_member_led_and_hears_nothing(self):
        self.cluster.make_leader(self.member)
        self.cluster.cut(self.others, [self.member])
        self.follow_until_all_have_left()

    def test_their_member_is_removed(self):
        weir("cluster", "remove", self.member.name, "--server", self.others[0].http_address)
        self.follow_until_all_have_left()

    def test_without_a_quorum_they_neither_end_nor_reconnect_in_a_tight_loop(self):
        def requests():
            counts = (item for broker in self.cluster for item in broker.metrics().items())
            return sum(
                count for name, count in counts if name.startswith("weir_http_requests_total") and 'z"' not in name
            )

        def has_lasted():
            self.assertEqual(list(self.heard().values()), [self.stored] * (len(self.processes) + 1))
            return time.monotonic() > began + NO_QUORUM_S

        before, began = requests(), time.monotonic()
        self.cluster.cut(self.cluster.brokers, self.cluster.brokers)
        wait_until(has_lasted, 2 * NO_QUORUM_S, "the quorum has been gone for long enough", every_s=1)
        self.assertLess(requests() - before, (time.monotonic() - began) * (len(self.processes) + 1))
        self.cluster.cut([], [])
        self.store(self.member)
        self.wait_for_all(FLOWS_WITHIN_S)


if __name__ == "__main__":
    unittest.main(verbosity=2)
