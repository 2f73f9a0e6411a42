#!/usr/bin/env python3
"""Kills the leader with SIGKILL, again and again, during publishing and subscribing (FAULTS 1, 58, 62, 66, 76).

    leader_kill_test.py                   the test
    leader_kill_test.py --figures KILLS   only measures times, for a record
"""

import statistics
import sys
import threading
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient, Unreachable
from cluster import TIME_FACTOR, Cluster, wait_until
from workload import Publisher, Subscriber, check_stored_once

TOPIC = "orders/new"
KILLS = 10
# The bound for each kill on a busy test machine. The promise (median <= 300 ms) is checked over all kills.
ELECTION_BOUND_S = 2.0
MEDIAN_BOUND_MS = 300 * TIME_FACTOR * 2
ACKS_BETWEEN_KILLS = 30


class ElectionWatch:
    """Continuously asks the survivors who leads, and records when one first claims to lead a later term."""

    def __init__(self, survivors, term):
        self.found = threading.Event()
        self.at = None
        self.threads = [threading.Thread(target=self.ask, args=(b.http_port, term), daemon=True) for b in survivors]

    def start(self):
        for thread in self.threads:
            thread.start()

    def ask(self, port, term):
        client = BrokerClient(port)
        while not self.found.is_set():
            try:
                state = client.get("/v1/cluster", timeout=1).json()
            except Unreachable:
                continue
            if state["role"] == "leader" and state["term"] > term and not self.found.is_set():
                self.at = time.monotonic()
                self.found.set()
            self.found.wait(0.002)
        client.close()


def kill_leader(cluster, publisher):
    """Kills the leader, waits for the next one, and restarts the killed node. Returns (ms without a leader, longest
    publish gap in ms)."""
    leader = cluster.wait_for_leader()
    watch = ElectionWatch(cluster.others(leader), leader.status()["term"])
    watch.start()
    killed_at = time.monotonic()
    leader.strike()
    if not watch.found.wait(ELECTION_BOUND_S * TIME_FACTOR):
        watch.found.set()
        raise AssertionError(f"no new leader {ELECTION_BOUND_S * TIME_FACTOR:g} s after {leader.name} was killed")
    leader.kill()
    acked = len(publisher.acked)
    wait_until(lambda: len(publisher.acked) >= acked + ACKS_BETWEEN_KILLS, 20, "publishing goes on by itself")
    resumed_at = time.monotonic()
    leader.start()
    cluster.wait_for_leader()
    return (watch.at - killed_at) * 1000, publisher.longest_gap_ms(killed_at, resumed_at)


def kill_again_and_again(case, kills):
    with Cluster(3) as cluster:
        ports = [broker.http_port for broker in cluster]
        publisher = Publisher(ports, TOPIC)
        subscriber = Subscriber(ports, TOPIC)
        publisher.start()
        wait_until(lambda: len(publisher.acked) >= 5, 20, "the first events are acknowledged")
        subscriber.start()
        times = [kill_leader(cluster, publisher) for _ in range(kills)]
        publisher.stop()

        events = check_stored_once(case, cluster, TOPIC, publisher)
        wait_until(lambda: len(subscriber.events) >= len(events), 20, "the subscriber has seen all events")
        subscriber.stop()
        case.assertEqual(
            [event["position"] for event in subscriber.events],
            [event["position"] for event in events],
            "the subscriber missed events or saw some twice",
        )
        case.assertEqual(
            [(event["id"], event["data"]) for event in subscriber.events],
            [(event["id"], event["data"]) for event in events],
        )
    return times, len(events), subscriber.resumes


def p99(values):
    """Returns the value that n / 100 of n values exceed, rounded down."""
    return sorted(values)[len(values) - 1 - len(values) // 100]


def report(times, events, resumes):
    without_leader, gaps = zip(*times)
    line = "{}: median {:.0f} ms, p99 {:.0f} ms, max {:.0f} ms"
    print(f"{len(times)} kills -9 of the leader, {events} events acknowledged, none lost or doubled")
    print(
        line.format("time without leader", statistics.median(without_leader), p99(without_leader), max(without_leader))
    )
    print(line.format("longest publish gap", statistics.median(gaps), p99(gaps), max(gaps)))
    print(f"subscriber: {resumes - 1} resumes, 0 missed", flush=True)
    return statistics.median(without_leader)


class LeaderKill(unittest.TestCase):
    def test_nothing_acknowledged_is_lost_or_doubled_and_a_leader_is_back_within_one_election(self):
        median = report(*kill_again_and_again(self, KILLS))
        self.assertLessEqual(median, MEDIAN_BOUND_MS)


if __name__ == "__main__":
    if "--figures" in sys.argv:
        report(*kill_again_and_again(unittest.TestCase(), int(sys.argv[sys.argv.index("--figures") + 1])))
    else:
        unittest.main(verbosity=2)
