#!/usr/bin/env python3
"""`weir dev --playground`: nodes and links are broken through its port, as the console's pages do it, while its checker
counts. What a leader without a majority has taken never comes to be, nothing that was acknowledged is lost, and a wrong
clock changes no times."""

import json
import signal
import struct
import sys
import threading
import time
import unittest
from datetime import datetime
from pathlib import Path
from urllib.parse import urlsplit

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient, Stream, Unreachable
from cluster import TIME_FACTOR, Cluster, wait_until
from dev_cluster import Dev, START_S

TOPIC = "cut/off"
HOUR_S = 3600


def own_sources(client):
    """Where any console may connect: to its broker, under both names."""
    return f"'self' http://localhost:{client.port} ws://localhost:{client.port}"


def clock_ahead_s(client):
    """How far the clock of a node is ahead of ours."""
    lines = client.get("/metrics").body.decode().splitlines()
    [clock] = [line.split()[1] for line in lines if line.startswith("weir_clock_seconds ")]
    return float(clock) - time.time()


def wait_for_warning(client, text):
    wait_until(lambda: text in client.get("/readyz").body.decode(), 20, f"/readyz says: {text}", every_s=0.05)


class Page(threading.Thread):
    """A console's page that has the playground open: it gives orders, and keeps what it is told."""

    def __init__(self, dev):
        super().__init__(daemon=True)
        self.clients = {name: dev.client(name) for name in dev.ports}
        access = dev.client("n1").get("/ui/playground.json").json()
        self.port = urlsplit(access["address"]).port
        self.headers = {
            "Origin": f"http://127.0.0.1:{dev.ports['n1']}",
            "Authorization": f"Bearer {access['secret']}",
        }
        self.events = []
        self.state = None
        self.stream = Stream(self.port, "/watch", headers=self.headers, timeout=60 * TIME_FACTOR)
        self.start()

    def run(self):
        try:
            while True:
                _, line = self.stream.next_ndjson()
                self.state = line.get("playground", self.state)
                if "event" in line:
                    self.events.append(line)
        except Unreachable:  # the playground has ended
            pass

    def ask(self, order):
        return BrokerClient(self.port).request("POST", "/orders", json.dumps(order), self.headers)

    def order(self, **order):
        answer = self.ask(order)
        assert answer.status == 200, f"{order}: {answer!r}"
        return answer.json()

    def found(self, kind, **wanted):
        """The latest event of this kind with these members."""
        events = [event for event in self.events if event["event"] == kind and wanted.items() <= event.items()]
        return events[-1] if events else None

    def log_of(self, node, **query):
        return self.order(do="log", node=node, **query)["answer"]

    def time_of_event(self, node):
        """Has the node take an event; returns the time that the event gets."""
        answer = self.order(do="publish", node=node, topic="time", id=str(time.monotonic_ns()), data="x")
        assert answer["status"] == 201, answer
        return datetime.fromisoformat(answer["answer"]["time"]).timestamp()

    def wait_for_leader(self):
        """Returns the leader that all nodes follow, and its term."""

        def agreed():
            if not self.state or any(node["state"] != "running" for node in self.state["nodes"]):
                return None
            try:
                states = [client.get("/v1/cluster", timeout=2 * TIME_FACTOR).json() for client in self.clients.values()]
            except Unreachable:  # it has just been started
                return None
            leaders = {(state["leader"], state["term"]) for state in states}
            return leaders.pop() if len(leaders) == 1 and states[0]["leader"] else None

        return wait_until(agreed, 20, lambda: f"one leader that all follow: {self.state}", every_s=0.05)

    def wait_for_checker(self, more):
        """Waits until this many more events were acknowledged and all were read. None may be lost or doubled."""
        wanted = self.state["checker"]["acknowledged"] + more if self.state else more

        def went_on():
            checker = self.state["checker"] if self.state else {"read": 0}
            return checker["read"] >= wanted and checker

        checker = wait_until(went_on, 40, lambda: f"{wanted} events were read: {self.state}", every_s=0.05)
        assert (checker["lost"], checker["doubled"]) == (0, 0), checker


class Playground(unittest.TestCase):
    def cut_off_with_an_entry(self, page):
        """Cuts the leader off and has it take an event. Returns its name, its entry and the event's id. On a slow
        machine, it may have stepped down before the event came: then this begins again."""
        for number in range(5):
            page.order(do="heal")
            leader, term = page.wait_for_leader()
            page.order(do="cut", around=[leader])
            event_id = f"doomed-{number}"
            answer = page.order(do="publish", node=leader, topic=TOPIC, id=event_id, data="x")
            self.assertIn(answer["status"], (503, 504), answer)
            for entry in page.log_of(leader)["entries"]:
                if any(event["id"] == event_id for event in entry["events"]):
                    self.assertEqual(entry["term"], term)
                    return leader, entry, event_id
        raise AssertionError("the leader never takes an event once it is cut off")

    def test_what_a_leader_without_a_majority_takes_is_replaced(self):  # FAULTS 9
        with Dev("--nodes", "3") as dev:
            page = Page(dev)
            page.wait_for_checker(5)
            old, entry, doomed = self.cut_off_with_an_entry(page)
            index = entry["index"]
            others = [name for name in dev.ports if name != old]
            # The others go on, and far beyond this entry.
            page.wait_for_checker(10)
            wait_until(lambda: page.log_of(others[0])["commit_index"] > index, 20, "the others commit more")
            self.assertLess(page.log_of(old)["commit_index"], index)
            self.assertEqual(page.log_of(old, **{"from": index})["entries"][0]["term"], entry["term"])

            page.order(do="heal")
            truncated = wait_until(lambda: page.found("truncated", node=old), 20, f"{old} truncates its log")
            self.assertLessEqual(truncated["from"], index)
            leader, term = page.wait_for_leader()
            self.assertNotEqual((leader, term), (old, entry["term"]))
            wait_until(lambda: page.log_of(old)["commit_index"] >= index, 20, f"{old} catches up")
            self.assertGreater(page.log_of(old, **{"from": index})["entries"][0]["term"], entry["term"])
            for name in dev.ports:
                self.assertEqual(dev.client(name).find_id(TOPIC, doomed).status, 404, f"{name} has {doomed}")
            page.wait_for_checker(10)

    def test_nodes_are_stopped_and_frozen_while_nothing_is_lost(self):
        with Dev("--nodes", "3") as dev:
            page = Page(dev)
            page.wait_for_checker(5)
            leader, term = page.wait_for_leader()
            page.order(do="stop", node=leader)
            wait_until(lambda: (page.found("election", won=True) or {"term": 0})["term"] > term, 20, "the next leader")
            page.wait_for_checker(10)
            self.assertEqual(page.ask({"do": "stop", "node": leader}).status, 409)
            state = next(node["state"] for node in page.state["nodes"] if node["node"] == leader)
            self.assertEqual(state, "stopped")
            page.order(do="mend")
            frozen, _ = page.wait_for_leader()
            page.order(do="freeze", node=frozen)
            page.wait_for_checker(10)
            pids = [node["pid"] for node in dev.nodes()]
            dev.process.send_signal(signal.SIGINT)
            self.assertEqual(dev.process.wait(START_S * TIME_FACTOR), 0)
            alive = [pid for pid in pids if Path(f"/proc/{pid}").exists()]
            self.assertEqual(alive, [], "a frozen node ends too")

    def test_late_links_delay_what_is_committed(self):
        with Dev("--nodes", "3") as dev:
            page = Page(dev)
            leader, _ = page.wait_for_leader()
            page.order(do="delay", ms=40)

            def committed_after_us():
                # A node traces only while it is watched, which begins a little after the page has opened.
                answer = page.order(do="publish", node=leader, topic=TOPIC, id=str(time.monotonic_ns()), data="x")
                self.assertEqual(answer["status"], 201, answer)
                traces = [event for event in page.events if event["event"] == "trace" and event["topic"] == TOPIC]
                steps = [step for trace in traces for step in trace["steps"] if step["step"] == "committed"]
                return steps and steps[0]["us"]

            # A follower's answer has a link of its own, so two delays pass before a majority is known.
            self.assertGreaterEqual(wait_until(committed_after_us, 20, "a trace"), 80_000)

    def test_time_follows_most_clocks_but_no_jump_and_never_goes_back_or_stops(self):  # FAULTS 17, 122
        with Dev("--nodes", "3") as dev:
            page = Page(dev)
            page.wait_for_checker(5)
            leader, _ = page.wait_for_leader()
            other = next(name for name in dev.ports if name != leader)
            page.order(do="skew", node=leader, ms=HOUR_S * 1000)
            self.assertAlmostEqual(clock_ahead_s(dev.client(leader)), HOUR_S, delta=60)
            self.assertAlmostEqual(page.time_of_event(leader), time.time(), delta=60)
            page.order(do="skew", node=other, ms=HOUR_S * 1000)
            wait_for_warning(dev.client(other), "has jumped ahead by 1h")
            page.wait_for_checker(5)
            self.assertAlmostEqual(page.time_of_event(leader), time.time(), delta=60)
            # A node believes the clock that it starts with.
            for node in (leader, other):
                page.order(do="stop", node=node)
                page.order(do="start", node=node)
                page.wait_for_leader()
            page.wait_for_checker(5)
            wait_until(lambda: page.time_of_event(leader) > time.time() + HOUR_S - 60, 20, "time follows two clocks")
            page.order(do="mend")
            self.assertAlmostEqual(clock_ahead_s(dev.client(leader)), 0, delta=60)
            wait_for_warning(dev.client(leader), "log time is ahead of this node's clock")
            ahead = page.time_of_event(leader)
            self.assertGreater(ahead, time.time() + HOUR_S - 60)
            page.order(do="stop", node=page.wait_for_leader()[0])
            page.order(do="mend")
            page.wait_for_leader()
            page.wait_for_checker(5)
            self.assertGreater(page.time_of_event(other), ahead, "it goes on under the next leader, too")

    def test_only_pages_of_the_nodes_may_use_it(self):
        with Dev("--nodes", "1", "--tokens") as dev:
            client = dev.client("n1")
            self.assertEqual(client.get("/ui/playground.json").status, 401)
            client.token = dev.token()
            access = client.get("/ui/playground.json").json()
            self.assertIn(
                f"connect-src {own_sources(client)} {access['address']};",
                client.get("/ui/").headers["content-security-policy"],
            )
            port = BrokerClient(urlsplit(access["address"]).port)
            own = {"Origin": f"http://127.0.0.1:{client.port}", "Authorization": f"Bearer {access['secret']}"}
            order = json.dumps({"do": "mend"})
            self.assertEqual(port.request("POST", "/orders", order, own).status, 200)
            self.assertEqual(
                port.request("POST", "/orders", order, {**own, "Origin": "http://example.org"}).status, 403
            )
            self.assertEqual(port.request("POST", "/orders", order, {**own, "Authorization": "Bearer x"}).status, 401)
            self.assertEqual(port.request("POST", "/orders", order, {**own, "Host": "example.org"}).status, 403)

    def test_other_clusters_have_none(self):
        with Cluster(1, start=False) as cluster:
            clock = cluster.folder / "n1.clock"
            clock.write_bytes(struct.pack("=q", HOUR_S * 1000))
            cluster.brokers[0].prefix = ["env", f"WEIR_PLAYGROUND_CLOCK={clock}"]
            cluster.brokers[0].start()
            cluster.wait_for_leader()
            client = cluster.brokers[0].client
            self.assertAlmostEqual(clock_ahead_s(client), 0, delta=60)
            self.assertNotIn(b"secret", client.get("/ui/playground.json").body)
            self.assertIn(f"connect-src {own_sources(client)};", client.get("/ui/").headers["content-security-policy"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
