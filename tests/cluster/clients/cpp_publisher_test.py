#!/usr/bin/env python3
"""The C++ client's BatchPublisher stores events in the order of its calls, whatever happens to the cluster, and its
memory is bounded. $WEIR_LEADER_KILLS sets how many leaders are killed."""

import os
import sys
import tempfile
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from broker_client import BrokerClient, Unreachable
from cluster import TIME_FACTOR, Cluster, free_ports, wait_until
from cpp_publisher import outcomes_in, start_publisher
from limping import WiredCluster
from programs import Driver, drivers
from scene import Scene

KILLS = int(os.environ.get("WEIR_LEADER_KILLS", "3"))
UNDER_WAY = 10_000
REFUSALS = {300: "bad-request", 301: "id-reuse"}


class Order(unittest.TestCase):
    def check_order_through(self, faults, *extra, cluster=None, first=None):
        """Publishes while `faults(cluster, wait_for_progress)` runs. `first(cluster)` is the only member that the
        publisher is given."""
        if cluster is None:
            cluster = Cluster(3, start=False)
            for broker in cluster:
                broker.extra = list(extra)
            cluster.start_now = True
        with cluster, tempfile.TemporaryFile("w+") as output:
            servers = [broker.http_address for broker in ([first(cluster)] if first else cluster)]
            publisher = start_publisher(output, UNDER_WAY, 20, int(60_000 * TIME_FACTOR), *servers)
            self.addCleanup(publisher.kill)

            def wait_for_progress():
                size = os.fstat(output.fileno()).st_size
                wait_until(lambda: os.fstat(output.fileno()).st_size > size + 20_000, 60, "more outcomes")

            faults(cluster, wait_for_progress)
            publisher.stdin.close()
            self.assertEqual(publisher.wait(120 * TIME_FACTOR), 0)
            outcomes = outcomes_in(output)
            log = cluster.wait_for_leader().client.events("numbers", consistency="linear")
        numbers = range(1, len(outcomes) + 1)
        accepted = [number for number in numbers if number % 1000 not in REFUSALS]
        self.assertGreater(len(accepted), UNDER_WAY)
        self.assertTrue([event["data"] for event in log] == accepted, "an event is lost, doubled or overtaken")
        offsets = {number: str(offset) for offset, number in enumerate(accepted)}
        for number, outcome in zip(numbers, outcomes):
            self.assertEqual(outcome, (number, offsets.get(number) or REFUSALS[number % 1000]))

    def test_killed_leaders_change_no_order(self):
        def faults(cluster, wait_for_progress):
            for _ in range(KILLS):
                wait_for_progress()
                cluster.wait_for_leader().restart()
            wait_for_progress()

        self.check_order_through(faults)

    def check_order_when_cut_off(self, leader):
        def first(cluster):
            cluster.make_leader(cluster[leader])
            return cluster["n1"]

        def faults(cluster, wait_for_progress):
            member, *others = cluster.brokers
            wait_for_progress()
            cluster.cut([member], others)
            # The request in flight may still be stored; more can only come through another member.
            position = max(broker.status()["position"] for broker in cluster)
            cluster.wait_for_position(position + UNDER_WAY + 1, others, bound_s=120)
            cluster.cut([], [])
            cluster.wait_for_leader()
            wait_for_progress()

        self.check_order_through(faults, cluster=WiredCluster(), first=first)

    def test_it_leaves_a_follower_that_is_cut_off(self):
        self.check_order_when_cut_off(leader="n2")

    def test_it_leaves_a_leader_that_is_cut_off(self):
        self.check_order_when_cut_off(leader="n1")

    def test_overload_changes_no_order(self):
        def faults(cluster, wait_for_progress):
            leader = cluster.wait_for_leader()
            stop = threading.Event()
            refused = []

            def compete():
                client = BrokerClient(leader.http_port)
                while not stop.is_set():
                    try:
                        if client.publish("other", "x").status == 503:
                            refused.append(1)
                    except Unreachable:
                        pass
                client.close()

            threads = [threading.Thread(target=compete) for _ in range(2)]
            for thread in threads:
                thread.start()
            try:
                wait_for_progress()
                wait_until(lambda: len(refused) > 200, 60, "the leader is overloaded")
            finally:
                stop.set()
                for thread in threads:
                    thread.join()

        self.check_order_through(faults, "--limit-pending-requests", "1")


class Idle(unittest.TestCase):
    def follow(self, *steps):
        for step in steps:
            self.scene.run(step)

    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        self.cluster.show_token(self.cluster.create_token("ops", "admin"))
        (self.unused_port,) = free_ports(1)
        self.driver = Driver((*drivers()["cpp"], "queue"))
        self.addCleanup(self.driver.kill)
        self.scene = Scene(self, "idle")

    def test_a_connection_that_has_ended_makes_no_outcome_unknown(self):
        self.follow({"do": "publish", "text": "a"})
        self.cluster["n1"].restart()
        self.follow({"do": "publish", "text": "b"}, {"do": "stored", "texts": ["a", "b"]})

    def test_an_event_with_an_id_is_retried_with_the_next_token(self):
        self.follow(
            {"do": "new_token"},
            {"do": "connect", "token_callback": "$file"},
            {"do": "publish", "text": "a"},
            {"do": "new_token"},
            {"do": "revoke", "token": 0},
            {"do": "publish", "text": "b", "id": "1"},
            {"do": "stored", "texts": ["a", "b"]},
        )


class Memory(unittest.TestCase):
    def test_callers_wait_while_the_broker_is_away(self):
        count = 400  # of 1 MiB, which is six times what may be queued
        with tempfile.TemporaryFile("w+") as output:
            publisher = start_publisher(output, count, 1 << 20, 300, f"127.0.0.1:{free_ports(1)[0]}")
            publisher.stdin.close()
            _, publisher.returncode, use = os.wait4(publisher.pid, 0)
            self.assertEqual(outcomes_in(output), [(number, "unreachable") for number in range(1, count + 1)])
        if TIME_FACTOR == 1:
            self.assertLess(use.ru_maxrss, 150 << 10)
        else:
            skips.note("memory is not checked, because a sanitizer keeps what is freed")


if __name__ == "__main__":
    unittest.main()
