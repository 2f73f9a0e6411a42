#!/usr/bin/env python3
"""The clients in C++, Python and JavaScript keep the same promises while leaders are killed and all nodes are restarted
one after the other: nothing that was published is lost or stored twice, subscribers miss nothing, and groups finish
each event once (FAULTS 1, 58, 62, 66, 76). So does a page of another origin in Chromium, which also subscribes without
the client, by EventSource and WebSocket.

    conformance_test.py              the test
    conformance_test.py --kills 100  the same for longer; all nodes are restarted after each ten kills

Each client publishes to a topic of its own. Each also subscribes to all these topics, and works on them in a group.
"""

import collections
import contextlib
import functools
import sys
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Cluster, wait_until
from programs import InPage, clients

KILLS = 10
KILLS_PER_ROUND = 10
PACE_S = 0.02
LEASE_MS = int(10_000 * TIME_FACTOR)
BACK_S = 60  # until all clients continue


class Feeder(threading.Thread):
    """Gives a publisher the lines 1, 2, 3, …, each after the answer to the one before."""

    def __init__(self, publisher):
        super().__init__(daemon=True)
        self.publisher = publisher
        self.acked = 0
        self.stopping = threading.Event()

    def run(self):
        with self.publisher.stdin, self.publisher.stdout:
            while not self.stopping.wait(PACE_S):
                self.publisher.stdin.write(f"{self.acked + 1}\n".encode())
                self.publisher.stdin.flush()
                if not self.publisher.stdout.readline():
                    return  # the publisher has ended, which the test notices
                self.acked += 1

    def stop(self):
        self.stopping.set()
        self.join(BACK_S)
        return self.publisher.wait(BACK_S)


class Printed:
    """The lines that a program has written to a file."""

    def __init__(self, path):
        self.output = open(path, "wb")
        self.input = open(path, encoding="utf-8")
        self.whole = []
        self.rest = ""

    def lines(self):
        *whole, self.rest = (self.rest + self.input.read()).split("\n")
        self.whole += whole
        return self.whole

    def close(self):
        self.output.close()
        self.input.close()


class Conformance(unittest.TestCase):
    kills = KILLS

    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, start=False))
        self.page = self.enterContext(InPage(self.cluster.folder))
        for broker in self.cluster:
            broker.extra = ["--http-origins", self.page.origin]
        self.cluster.start_all()
        self.cluster.wait_for_leader()
        self.clients = clients()
        self.programs = []
        self.addCleanup(lambda: [program.kill() for program in self.programs])

    def program(self, name, number):
        """Returns a program of this client that knows only one of the nodes."""
        self.programs.append(self.clients[name](self.cluster.brokers[number % 3].http_address))
        return self.programs[-1]

    def start(self):
        feeders = {}
        self.heard = {}  # by each subscriber: a function that returns its lines
        for number, name in enumerate(self.clients):
            feeders[name] = Feeder(self.program(name, number).publish(f"in/{name}"))
            printed = self.enterContext(contextlib.closing(Printed(self.cluster.folder / f"{name}.lines")))
            self.heard[name] = printed.lines
            self.program(name, number + 1).subscribe("in/*", printed.output)
            self.program(name, number + 2).work("in/*", f"group-{name}", f"out/{name}", LEASE_MS)
        for feeder in feeders.values():
            feeder.start()
        self.page.open([broker.http_address for broker in self.cluster], PACE_S, LEASE_MS)
        self.heard |= {f"page by {way}": functools.partial(self.page.lines, way) for way in self.page.ways}
        self.publishers = {**feeders, "page": self.page}
        self.wait_for_progress()

    def wait_for_progress(self):
        """Waits until every publisher has stored events after this call, and every subscriber has got them."""
        before = [publisher.acked for publisher in self.publishers.values()]

        def all_went_on():
            ends = [program.ended() for program in (*self.programs, self.page)]
            self.assertEqual(ends, [None] * len(ends), "a program ended by itself")
            stored = [publisher.acked for publisher in self.publishers.values()]
            return all(now > then + 1 for now, then in zip(stored, before)) and sum(stored)

        def all_caught_up():
            return all(count >= stored for count in self.counts().values())

        stored = wait_until(all_went_on, BACK_S, "every publisher goes on", 0.02)
        wait_until(all_caught_up, BACK_S, lambda: f"every subscriber has {stored} events: {self.counts()}", 0.02)

    def counts(self):
        return {name: len(lines()) for name, lines in self.heard.items()}

    def kill_leader(self):
        leader = self.cluster.wait_for_leader()
        leader.kill()
        self.wait_for_progress()
        leader.start()

    def restart_all(self):
        for broker in self.cluster:
            self.cluster.wait_for_leader()
            self.assertEqual(broker.terminate(), 0)
            self.wait_for_progress()
            broker.start()

    def results(self, name, count):
        """Waits until this client's worker has finished all events; returns the lines that it has stored."""
        client = self.cluster.wait_for_leader().client

        def done():
            group = client.get(f"/v1/groups/group-{name}").json()
            stored = int(client.request("HEAD", f"/v1/events/out/{name}").headers["weir-next"])
            return group["lag"] == 0 and not group["leases"] and stored >= count

        wait_until(done, BACK_S, f"the worker of {name} has finished {count} events", 0.05)
        return collections.Counter(event["data"] for event in client.events(f"out/{name}"))

    def test_no_client_loses_doubles_or_misses_an_event(self):
        self.start()
        for number in range(1, self.kills + 1):
            self.kill_leader()
            if number % KILLS_PER_ROUND == 0 or number == self.kills:
                self.restart_all()
        self.cluster.wait_for_leader()
        self.assertEqual({name: one.stop() for name, one in self.publishers.items()}, dict.fromkeys(self.publishers, 0))

        expected = {
            f"in/{name}": [f"in/{name} {n} {n + 1} {n + 1}" for n in range(publisher.acked)]
            for name, publisher in self.publishers.items()
        }
        everything = collections.Counter(line for lines in expected.values() for line in lines)
        for name, lines in self.heard.items():
            with self.subTest(subscriber=name):
                wait_until(lambda: len(lines()) >= everything.total(), BACK_S, "the last events arrive", 0.02)
                for topic, wanted in expected.items():
                    self.assertEqual([line for line in lines() if line.startswith(f"{topic} ")], wanted)
        for name in self.publishers:
            with self.subTest(worker=name):
                self.assertEqual(self.results(name, everything.total()), everything)
        clients = len(self.publishers)
        print(f"{self.kills} kills, {everything.total()} events, {clients} clients: 0 lost, 0 doubled, 0 missed")


if __name__ == "__main__":
    if "--kills" in sys.argv:
        place = sys.argv.index("--kills")
        Conformance.kills = int(sys.argv[place + 1])
        del sys.argv[place : place + 2]
    unittest.main(verbosity=2)
