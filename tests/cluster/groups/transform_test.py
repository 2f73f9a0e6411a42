#!/usr/bin/env python3
"""Consume, transform, produce: workers that are killed at random store exactly one result for each event. Events that
no worker can process end in the dead-letter topic, and their group goes on (FAULTS 62, 76).

    transform_test.py               the test, with a new seed each time; set WEIR_SEED to repeat a failure
    transform_test.py --kills 1000  the same for longer
"""

import collections
import json
import os
import random
import sys
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Cluster, wait_until
from programs import ForkedWorker, clients

KILLS = 100
EVENTS_PER_KILL = 20
# Workers in Python for each one in JavaScript, which takes long to start.
FORKED_PER_OTHER = 9
ORDERS = "orders"
INVOICES = "invoices"
DEAD = "orders-dead"
GROUP = "billing"
# Short, so that the events of a killed worker soon come again.
LEASE_MS = int(1_000 * TIME_FACTOR)
# Enough that no event is at its end because several workers that held it were killed.
MAX_DELIVERIES = 6
JSON = {"Content-Type": "application/json"}


class Transform(unittest.TestCase):
    kills = KILLS

    def setUp(self):
        seed = int(os.environ.get("WEIR_SEED") or random.SystemRandom().randrange(1 << 32))
        print(f"WEIR_SEED={seed}", flush=True)
        self.dice = random.Random(seed)
        self.cluster = self.enterContext(Cluster(3))
        others = [maker for name, maker in clients().items() if name == "js"]
        self.makers = [ForkedWorker] * FORKED_PER_OTHER + others
        self.orders = []
        self.workers = []
        self.addCleanup(lambda: [worker.kill() for worker in self.workers])

    def publish(self, *orders):
        events = [{"id": f"o-{number}", "data": data} for number, data in enumerate(orders, len(self.orders))]
        answer = self.cluster.follower().client.publish_lines(ORDERS, events)
        self.assertEqual(answer.status, 201, repr(answer))
        self.orders += orders

    def make_group(self):
        body = {"pattern": ORDERS, "max_deliveries": MAX_DELIVERIES, "dead_letter": DEAD}

        def made():
            answer = self.cluster.follower().client.request("PUT", f"/v1/groups/{GROUP}", json.dumps(body), JSON)
            self.assertIn(answer.status, (201, 503), repr(answer))  # 503 until all members are at one level
            return answer.status == 201

        wait_until(made, 20, "the group is made", 0.05)

    def new_worker(self):
        worker = self.dice.choice(self.makers)(self.dice.choice(self.cluster.brokers).http_address)
        worker.work(ORDERS, GROUP, INVOICES, LEASE_MS)
        return worker

    def replace_dead(self):
        """Replaces workers that died of an event."""
        for place, worker in enumerate(self.workers):
            if worker.ended() is not None:
                self.assertEqual(worker.ended(), -9, "a worker ended by itself")
                self.workers[place] = self.new_worker()

    def count(self, topic):
        answer = self.cluster.brokers[0].client.request("HEAD", f"/v1/events/{topic}")
        return int(answer.headers["weir-next"]) if answer.status == 200 else 0

    def group(self):
        return self.cluster.brokers[0].client.get(f"/v1/groups/{GROUP}").json()

    def kill_one(self):
        """Kills a worker at any moment of its work."""
        before = self.count(INVOICES)  # first, as the workers may be done with all orders at once
        self.publish(*(f"order {len(self.orders) + number}" for number in range(EVENTS_PER_KILL)))

        def at_work():
            self.replace_dead()
            return self.count(INVOICES) > before

        wait_until(at_work, 60, lambda: f"the workers go on: {self.group()}", 0.02)
        threading.Event().wait(self.dice.uniform(0, 0.2))
        place = self.dice.randrange(len(self.workers))
        self.workers[place].kill()
        self.workers[place] = self.new_worker()

    def test_each_order_has_one_invoice_and_what_fails_is_set_aside(self):
        self.make_group()
        self.publish("poison", "order 1", "deadly", "order 3")
        self.workers = [self.new_worker() for _ in range(3)]
        for _ in range(self.kills):
            self.kill_one()

        def set_aside():
            self.replace_dead()
            return self.count(DEAD) == 2

        wait_until(set_aside, 120, lambda: f"both events are set aside: {self.group()}", 0.05)
        self.publish("poison")  # nobody dies any more, so its last worker tells why it failed

        def done():
            self.replace_dead()
            group = self.group()
            return group["lag"] == 0 and not group["leases"]

        wait_until(done, 120, lambda: f"all orders are done: {self.group()}", 0.05)
        client = self.cluster.brokers[0].client
        letters = {event["data"]: event["headers"] for event in client.events(DEAD)}
        self.assertEqual((sorted(letters), self.count(DEAD)), (["deadly", "poison"], 3))
        self.assertRegex(letters["poison"]["dead-letter-reason"], "^(Value)?Error: poison$")
        self.assertEqual(letters["deadly"]["dead-letter-reason"], "lease expired")
        expected = [f"{ORDERS} {n} o-{n} {data}" for n, data in enumerate(self.orders) if data not in letters]
        invoices = collections.Counter(event["data"] for event in client.events(INVOICES))
        self.assertEqual(invoices, collections.Counter(expected))
        verified = self.cluster.wait_for_leader().client.request("POST", "/v1/cluster/verify").json()
        self.assertEqual(verified["differ"], [])
        print(f"{self.kills} kills, {len(expected)} orders with one invoice each, 3 dead letters", flush=True)


if __name__ == "__main__":
    if "--kills" in sys.argv:
        place = sys.argv.index("--kills")
        Transform.kills = int(sys.argv[place + 1])
        del sys.argv[place : place + 2]
    unittest.main(verbosity=2)
