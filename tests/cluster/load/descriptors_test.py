#!/usr/bin/env python3
"""With more clients than the limit of open files allows, some wait or are turned away, and the members keep their
connections. The broker serves again as soon as there is room (FAULTS 55)."""

import os
import re
import socket
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import LOOPBACK, BrokerClient, Unreachable
from cluster import Cluster, wait_until

TOPIC = "orders/new"
# This leaves a few dozen for HTTP; the log and the other members need the rest.
OPEN_FILES = 330
CLIENTS = 600


class Descriptors(unittest.TestCase):
    def test_clients_beyond_the_limit_do_no_harm(self):
        with Cluster(3, start=False) as cluster:
            for broker in cluster:
                broker.prefix = ["prlimit", f"--nofile={OPEN_FILES}:{OPEN_FILES}"]
            cluster.start_all()
            leader = cluster.wait_for_leader()
            self.assertEqual(leader.client.publish(TOPIC, "before", "k-1").status, 201)
            term = leader.status()["term"]
            crowd = []
            try:
                for _ in range(CLIENTS):
                    one = socket.socket()
                    one.settimeout(5)
                    one.connect((LOOPBACK, leader.http_port))
                    crowd.append(one)
                # Clients that were connected before are still served.
                self.assertEqual(leader.client.publish(TOPIC, "meanwhile", "k-2").status, 201)
                other = cluster.others(leader)[0]
                self.assertEqual(other.client.publish(TOPIC, "forwarded", "k-3").status, 201)
                self.assertEqual(leader.status()["term"], term, "the members kept their connections")
                self.assertEqual(cluster.agreed_leader(), leader)
            finally:
                for one in crowd:
                    one.close()

            def served():
                try:
                    return BrokerClient(leader.http_port).publish(TOPIC, "after", "k-4").status in (200, 201)
                except Unreachable:
                    return False

            wait_until(served, 20, "a new client is served once the crowd has gone")
            self.assertEqual([event["id"] for event in leader.client.events(TOPIC)], ["k-1", "k-2", "k-3", "k-4"])

    def test_the_descriptors_of_many_net_threads_are_not_promised_to_clients(self):
        with Cluster(1, start=False) as cluster:
            broker = cluster.brokers[0]
            broker.prefix = ["prlimit", "--nofile=1024:1024"]
            broker.extra = ["--net-threads", "95"]
            cluster.start_all()
            cluster.wait_for_leader()
            allowed = wait_until(lambda: re.search(r"connections\W+(\d+)", broker.log_text()), 10, "a warning")
            in_use = len(os.listdir(f"/proc/{broker.process.pid}/fd"))
            self.assertGreater(1024 - in_use - int(allowed[1]), 128, "what is left for files and members")


if __name__ == "__main__":
    unittest.main(verbosity=2)
