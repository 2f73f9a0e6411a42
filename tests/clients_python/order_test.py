#!/usr/bin/env python3
"""The order of calls is the order in the log, with 10,000 publishes in flight, refused events among them, overload and
killed leaders. $WEIR_KILLS says how many are killed."""

import contextlib
import os
import re
import threading
import unittest
from collections import deque
from concurrent.futures import ThreadPoolExecutor

import started  # noqa: F401  (it adds the folders of the next four)
import weir
from broker_client import BrokerClient
from cluster import Cluster, wait_until
from publishers import BOUND_S, WithAsyncio, WithProducer, outcomes

KILLS = int(os.environ.get("WEIR_KILLS", "2"))
IN_FLIGHT = 10_000
COMPETITORS = 2
TOPICS = ("ordered/a", "ordered/b", "ordered/c")
REFUSED_EVERY = 1999


def refusal_of(number):
    return ("id-reuse", "bad-request")[number % 2] if number % REFUSED_EVERY == 7 else None


class Load:
    """Keeps IN_FLIGHT numbered events in flight."""

    def __init__(self, publisher):
        self.publisher = publisher
        self.stopping = threading.Event()
        self.outcomes = []

    def run(self):
        futures = deque()
        while not self.stopping.is_set():
            while len(futures) < IN_FLIGHT:
                futures.append(self.publish(len(self.outcomes) + len(futures)))
            self.outcomes += outcomes([futures.popleft() for _ in range(100)])
        self.outcomes += outcomes(futures)

    def publish(self, number):
        if refusal_of(number):
            return self.publisher.publish(
                "taken" if refusal_of(number) == "id-reuse" else "no topic", number, id="once"
            )
        return self.publisher.publish(TOPICS[number % len(TOPICS)], number)


class Order(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, start=False))
        for broker in self.cluster:
            broker.extra = ["--limit-pending-requests", "1"]
        self.cluster.start_all()
        self.cluster.wait_for_leader()
        self.servers = [broker.http_address for broker in self.cluster]
        with weir.Client(self.servers, timeout=BOUND_S) as client:
            client.publish("taken", "the first", id="once")

    def overload(self, pool):
        """Other clients compete for the one write that may wait at the leader, until some batches were turned away."""
        leader, enough = self.cluster.wait_for_leader(), threading.Event()

        def compete():
            with contextlib.closing(BrokerClient(leader.http_port)) as client:
                while not enough.is_set():
                    client.publish("noise", "x")

        def turned_away():
            metrics = (metric for broker in self.cluster for metric in broker.metrics().items())
            return sum(count for name, count in metrics if re.match(r"weir_http_requests_total.*batch.*5xx", name))

        before = turned_away()
        competitors = [pool.submit(compete) for _ in range(COMPETITORS)]
        try:
            wait_until(lambda: turned_away() >= before + 2, 60, "batches get 503", every_s=0.05)
        finally:
            enough.set()
        for competitor in competitors:
            competitor.result()

    def check(self, kind):
        with kind(self.servers, timeout=BOUND_S) as publisher, ThreadPoolExecutor(1 + COMPETITORS) as pool:
            load = Load(publisher)
            running = pool.submit(load.run)

            def wait_for_more():
                wanted = len(load.outcomes) + 1000
                wait_until(lambda: len(load.outcomes) >= wanted or running.done(), 60, "more events are stored")

            try:
                wait_for_more()
                self.overload(pool)
                for _ in range(KILLS):
                    leader = self.cluster.wait_for_leader()
                    wait_for_more()
                    leader.kill()
                    self.cluster.wait_for_leader()
                    leader.start()
                wait_for_more()
            finally:
                load.stopping.set()
            running.result()
        self.check_log(load.outcomes)

    def check_log(self, told):
        numbers = range(len(told))
        refused = {number: one for number, one in enumerate(told) if isinstance(one, str)}
        self.assertEqual(refused, {number: refusal_of(number) for number in numbers if refusal_of(number)})
        reader = self.cluster.wait_for_leader().client
        events = [event for topic in TOPICS for event in reader.events(topic, consistency="linear")]
        events.sort(key=lambda event: event["position"])
        stored = [(event["data"], event["offset"]) for event in events]
        wanted = [(number, told[number]) for number in numbers if not refusal_of(number)]
        first_difference = next((pair for pair in zip(stored, wanted) if pair[0] != pair[1]), None)
        self.assertEqual((first_difference, len(stored)), (None, len(wanted)))

    def test_a_producer(self):
        self.check(WithProducer)

    def test_asyncio(self):
        self.check(WithAsyncio)


if __name__ == "__main__":
    unittest.main()
