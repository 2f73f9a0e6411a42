#!/usr/bin/env python3
"""The console in Chromium, on three nodes: an event is seen on its way, and so is an election; a timeline is saved and
opened. No page complains or is too heavy, and axe finds nothing. That part is skipped where npm's registry cannot be
reached.

    console_test.py --pictures FOLDER    writes each view as PNG, light and dark, for a desk and for a phone
"""

import json
import re
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import npm  # noqa: E402  (the path comes first)
from broker_client import BrokerClient  # noqa: E402
from browser import Browser  # noqa: E402  (the path comes first)
from cluster import Cluster, wait_until  # noqa: E402

VIEWS = ["live", "timeline", "topics", "groups", "cluster", "clients", "tokens"]
ADDRESSES = {"groups": "groups/billing"}
SIZES = {"desk": (1280, 800), "phone": (390, 844)}
SCHEMES = ["light", "dark"]
BYTES_MAX = 250_000
AXE = "axe-core@4"
# While events come all the time, the page learns their number from the watch. It would ask for each one otherwise.
NUMBERS = 6
ASKED_MAX = 3

JSON = {"Content-Type": "application/json"}
STATE = "return document.getElementById('state').textContent"
# How many entries each node's line shows as applied.
# How many entries each line shows, and how many of them as applied.
ENTRIES = """return [...document.querySelectorAll('.lanes g')].map((lane) =>
    ['.cell:not(.none)', '.applied'].map((kind) => lane.querySelectorAll(kind).length))"""
STEPS = "return document.querySelector('.steps')?.textContent ?? ''"


def page_of(broker):
    return f"http://{broker.http_address}/ui/"


def publish_some(broker):
    for number in range(12):
        broker.client.request("POST", f"/v1/events/orders/new?id=o-{number}", json.dumps({"n": number}), JSON)
    broker.client.request("POST", "/v1/events/sensors/attic/temp?id=t", "21.50", JSON)
    broker.client.request("POST", "/v1/groups/billing/claim?topic=orders/new&max=3&lease=1h")
    failed = broker.client.request("POST", "/v1/groups/billing/claim?max=1").json()["lease"]
    broker.client.request("POST", f"/v1/groups/billing/nack?lease={failed}&delay=1h&reason=no+price")
    broker.client.request("PUT", "/v1/groups/billing", '{"max_deliveries":5,"dead_letter":"dead"}')


class CompactedTopic(unittest.TestCase):
    def test_holes_are_no_loss_and_a_lost_tombstone_is_one(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        cluster = self.enterContext(Cluster(1, start=False))
        broker = cluster["n1"]
        broker.extra = ["--compact-tombstones", "1s"]
        cluster.start_all()
        cluster.wait_for_leader()
        cluster.wait_for_level()
        client, browser = broker.client, self.enterContext(Browser(folder))
        client.request("PUT", "/v1/topics/cart", '{"compact":true}')
        cursor = client.publish("cart", "kept", key="a").json()["cursor"]
        for value in ("old", "new"):
            client.publish("cart", value, key="b")
        client.request("POST", "/v1/cluster/purge")
        browser.open(page_of(broker) + "#topics/cart")
        browser.wait_for_text("[aria-label=Events]", "Compacted: the latest event of each key is kept")
        browser.wait_for_text(".read", "^2 read · 0 missed$")
        client.request("DELETE", "/v1/keys/cart?key=b")
        browser.wait_for_text("#events tr", "3 b tombstone: the key is deleted$")

        def is_removed():
            client.request("POST", "/v1/cluster/purge")
            return client.pull("cart", f"after:{cursor}").status == 410

        wait_until(is_removed, 60, "the tombstone is removed", every_s=0.2)
        browser.fill("[aria-label=From]", f"after:{cursor}")
        browser.press(".seek button", "Go")
        browser.wait_for_text("#events .missing", "Compaction has removed tombstones")
        browser.wait_for_text(".read", "at least 1 missed")
        browser.fill("[aria-label=From]", "state")
        browser.press(".seek button", "Go")
        browser.wait_for_text(".read", "^1 read · 0 missed$")
        self.assertEqual(browser.complaints(), [])


class Faults(unittest.TestCase):
    def test_a_drained_node_a_killed_leader_and_the_last_member(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        cluster, browser = self.enterContext(Cluster(3)), self.enterContext(Browser(folder))
        leader = cluster.wait_for_leader()
        drained, other = cluster.others(leader)
        publish_some(leader)
        drained.client.request("POST", "/v1/cluster/drain")
        for broker in (drained, leader):
            browser.open(page_of(broker) + "#cluster")
            browser.wait_for_text("#state", f"{drained.name} is out of service")
            self.assertNotIn("not healthy", browser.wait_for_text("body", f"{drained.name} follower out of service"))
            offered = browser.run("return [...document.querySelectorAll('.members button')].map((b) => b.dataset.key)")
            self.assertEqual(offered, [f"lead {other.name}"])
        drained.client.request("DELETE", "/v1/cluster/drain")

        browser.press("nav a", "Timeline")
        browser.wait_for_text(".steps", f"{leader.name} leads term")
        leader.kill()
        term = cluster.wait_for_leader([drained, other]).status()["term"]
        failed = "return performance.getEntriesByType('resource').filter((one) => one.name.includes('/raft/watch'))"
        browser.run("performance.clearResourceTimings()")
        wait_until(lambda: len(browser.run(failed)) >= 2, 60, "retries of the watch", every_s=0.2)
        leader.start()
        browser.wait_for_text(".steps", f"is elected for term {term} ")

        cluster.wait_for_leader()
        for broker in (drained, other):
            broker.kill()
        browser.run("location.hash = 'topics/orders/new'")
        browser.wait_for_text("#stale", f"^Stale: {leader.name} may lack")
        browser.wait_for_text(".read", "^12 read")
        browser.press("nav a", "Groups")
        browser.wait_for_text("table.groups", "billing")
        browser.wait_for_text("#stale", "^Stale")


class Console(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.browser = cls.enterClassContext(Browser(folder))
        publish_some(cls.cluster.brokers[0])

    def setUp(self):
        # The page must outlive the leader that a test kills.
        self.broker = self.cluster.follower()
        self.browser.look(*SIZES["desk"])

    def show(self, view):
        """Opens a view in a page of its own, and waits until it has drawn something."""
        self.browser.open("about:blank")
        self.browser.open(page_of(self.broker) + "#" + ADDRESSES.get(view, view))
        part = ".waiting td" if view == "groups" else "section"
        drawn = f"return document.querySelector('.{view} {part}') !== null"
        wait_until(lambda: self.browser.run(drawn), 30, f"the view {view}")
        wait_until(lambda: "leads term" in self.browser.run(STATE), 30, "the leader in the console")

    def test_an_event_is_seen_until_every_node_has_it(self):
        self.show("live")
        self.browser.fill(".publish [name=topic]", "orders/new")
        self.browser.fill(".publish [name=data]", "1")
        self.browser.run("document.querySelector('.publish button').click()")

        def seen():
            lines = self.browser.run(ENTRIES)
            return len(lines) == 3 and lines[0][0] > 0 and all(line == [lines[0][0]] * 2 for line in lines)

        wait_until(seen, 30, lambda: f"all entries applied on three lines: {self.browser.run(ENTRIES)}")
        way = "return document.querySelector('.waterfall')?.getAttribute('aria-label') ?? ''"
        disks = [f"on the disk of {broker.name}" for broker in self.cluster]
        wait_until(lambda: all(disk in self.browser.run(way) for disk in disks), 30, "the way of the event")
        self.assertIn("committed and applied", self.browser.run(way))
        self.assertEqual(self.browser.complaints(), [])

    def test_a_busy_cluster_is_asked_seldom(self):
        self.show("live")
        self.browser.run("performance.clearResourceTimings()")
        numbers = set()

        def has_counted_on():
            self.broker.client.request("POST", "/v1/events/busy", "1", JSON)
            numbers.add(re.search(r"[\d,]+ events", self.browser.run(STATE))[0])
            return len(numbers) > NUMBERS

        wait_until(has_counted_on, 60, lambda: f"{NUMBERS} new numbers of events: {numbers}")
        names = self.browser.run("return performance.getEntriesByType('resource').map((one) => one.name)")
        self.assertLessEqual(sum("/v1/cluster" in name for name in names), ASKED_MAX)

        def is_exact():
            return f" {self.broker.status()['position']:,} events " in self.browser.run(STATE)

        wait_until(is_exact, 30, lambda: f"the number of events in {self.browser.run(STATE)}")

    def test_a_console_and_the_members_that_serve_it_are_no_clients(self):
        self.show("clients")
        for broker in self.cluster:
            broker.client.close()
        idle, impostor = BrokerClient(self.broker.http_port), BrokerClient(self.broker.http_port)
        self.addCleanup(idle.close)
        self.addCleanup(impostor.close)
        idle.get("/healthz")
        impostor.request("POST", "/v1/events/busy", "1", {"Weir-Console": "1"})
        ports = [str(client.connection.sock.getsockname()[1]) for client in (impostor, idle)]
        card = "[aria-label=Connections]"

        def listed():
            self.browser.press(f"{card} button", "Refresh")
            return re.findall(r":(\d+) · \w+ to", self.browser.wait_for_text(card, "These are"))

        wait_until(lambda: listed() == ports, 30, lambda: self.browser.wait_for_text(card, ""), every_s=0.2)
        self.browser.wait_for_text(card, r"These are 2 of 2\. Not shown: \d+ of consoles and members")
        self.browser.press(f"{card} label", " consoles and members too")
        self.browser.wait_for_text(card, rf"member to (?!{self.broker.name})n\d")

    def test_an_election_is_seen_saved_and_opened(self):
        self.show("timeline")
        leader = self.cluster.wait_for_leader()
        term = leader.status()["term"]
        leader.kill()
        wait_until(lambda: f"leads term {term + 1}" in self.browser.run(STATE), 30, "the next term in the console")
        wait_until(lambda: f"is elected for term {term + 1} in" in self.browser.run(STEPS), 30, "the election's length")
        leader.start()
        self.cluster.wait_for_leader()

        self.browser.run("URL.createObjectURL = (file) => { window.saved = file; return '#timeline'; }")
        press = "[...document.querySelectorAll('button')].find((one) => one.textContent === arguments[0]).click()"
        self.browser.run(press, "Save")
        self.browser.run(
            """const files = new DataTransfer();
            files.items.add(new File([window.saved], "partition.ndjson"));
            const input = document.querySelector("input[type=file]");
            input.files = files.files;
            input.dispatchEvent(new Event("change"));"""
        )
        page = "return document.querySelector('main').textContent"
        wait_until(lambda: "From the file partition.ndjson" in self.browser.run(page), 30, "the file's steps")
        self.assertIn(f"is elected for term {term + 1}", self.browser.run(STEPS))
        self.browser.run(press, "Replay")
        stood = "return document.querySelector('.ring').getAttribute('aria-label')"
        wait_until(lambda: f"leads term {term + 1}" in self.browser.run(stood), 60, "the replay's end")

    def test_the_console_is_light(self):
        self.show("live")
        blocking = "performance.getEntriesByType('resource').filter((one) => one.renderBlockingStatus === 'blocking')"
        before_the_first_picture = self.browser.run(f"return {blocking}.map((one) => one.name)")
        self.assertEqual(before_the_first_picture, [page_of(self.broker) + "style.css"])
        for view in VIEWS[1:]:
            self.browser.run("location.hash = arguments[0]", view)
            drawn = f"return document.querySelector('.{view} section') !== null"
            wait_until(lambda: self.browser.run(drawn), 30, f"the view {view}")
        loaded = self.browser.run(
            """return [...performance.getEntriesByType("navigation"), ...performance.getEntriesByType("resource")]
            .map((one) => [one.name, one.decodedBodySize])"""
        )
        origin = f"{page_of(self.broker)[:-4]}/"
        self.assertEqual([name for name, _ in loaded if not name.startswith(origin)], [])
        self.assertLess(sum(size for name, size in loaded if "/ui/" in name), BYTES_MAX)

    def test_axe_finds_nothing(self):
        with tempfile.TemporaryDirectory() as folder:
            npm.install(folder, AXE)
            axe = (Path(folder) / "node_modules/axe-core/axe.min.js").read_text()
        for scheme, size in zip(SCHEMES, SIZES.values()):
            for view in VIEWS:
                with self.subTest(view=view, scheme=scheme):
                    self.browser.look(*size, scheme)
                    self.show(view)
                    self.browser.evaluate(axe + ";0")
                    found = self.browser.evaluate(
                        """axe.run().then(({violations}) => violations.flatMap(({id, nodes}) =>
                        nodes.map((node) => `${id}: ${node.html.slice(0, 200)} ${node.failureSummary}`)))"""
                    )
                    self.assertEqual(found, [])
                    self.assertEqual(self.browser.complaints(), [])


def take_pictures(folder):
    Path(folder).mkdir(parents=True, exist_ok=True)
    Console.setUpClass()
    try:
        console = Console()
        console.setUp()
        for view in VIEWS:
            for scheme in SCHEMES:
                for name, size in SIZES.items():
                    console.browser.look(*size, scheme)
                    console.show(view)
                    console.browser.picture(f"{folder}/{view}-{name}-{scheme}.png")
    finally:
        Console.doClassCleanups()


if __name__ == "__main__":
    if sys.argv[1:2] == ["--pictures"]:
        take_pictures(sys.argv[2])
    else:
        unittest.main(verbosity=2)
