#!/usr/bin/env python3
"""Far more publishers than a cluster can serve all repeat at once the requests that a dying leader did not answer."""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster, wait_until
from workload import Publisher, check_stored_once

TOPIC = "orders/new"
PUBLISHERS = 100


class RetryStorm(unittest.TestCase):
    def test_a_new_leader_takes_it_and_is_itself_when_it_ends(self):  # FAULTS 59
        with Cluster(3) as cluster:
            ports = [broker.http_port for broker in cluster]
            publishers = [Publisher(ports, TOPIC, prefix=f"p{number}") for number in range(PUBLISHERS)]
            for publisher in publishers:
                publisher.start()

            def wait_for_all(more):
                wanted = [(publisher, len(publisher.acked) + more) for publisher in publishers]
                wait_until(
                    lambda: all(len(p.acked) >= count for p, count in wanted), 60, f"{more} more events of everybody"
                )

            wait_for_all(5)
            for _ in range(2):
                leader = cluster.wait_for_leader()
                leader.kill()
                wait_for_all(5)
                leader.start()
            for publisher in publishers:
                publisher.stop()
            term = cluster.wait_for_leader().status()["term"]
            alone = Publisher(ports, TOPIC, prefix="alone")
            alone.start()
            wait_until(lambda: len(alone.acked) >= 100, 10, "publishing is quick again")
            alone.stop()
            self.assertEqual(cluster.wait_for_leader().status()["term"], term, "nobody else had to lead")
            for publisher in publishers:
                alone.acked.update(publisher.acked)
            check_stored_once(self, cluster, TOPIC, alone)


if __name__ == "__main__":
    unittest.main(verbosity=2)
