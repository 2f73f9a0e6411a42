#!/usr/bin/env python3
"""Members that return with older data or at another address rejoin by themselves (FAULTS 25, 81)."""

import shutil
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster, free_ports, wait_until
from workload import publish_numbered

TOPIC = "orders/new"


class Returning(unittest.TestCase):
    def is_whole(self, cluster, broker, stored):
        state = broker.status()
        if not state or state["position"] < stored or (broker.data / "DAMAGED").exists():
            return False
        return broker.client.get("/readyz").status == 200

    def test_an_older_copy_of_its_data_is_left_for_the_others(self):  # FAULTS 25, 48
        with Cluster(3) as cluster:
            leader = cluster.wait_for_leader()
            broker = cluster.others(leader)[0]
            stored = publish_numbered(leader, TOPIC, "x", 0, 1, 50)
            cluster.wait_for_position(stored)
            broker.kill()
            older = broker.data.with_name("older")
            shutil.copytree(broker.data, older)
            broker.start()
            stored = publish_numbered(leader, TOPIC, "x", stored, 1, 50)
            cluster.wait_for_position(stored)
            broker.kill()
            shutil.rmtree(broker.data)
            older.rename(broker.data)
            broker.start()
            stored = publish_numbered(leader, TOPIC, "x", stored, 1, 50)
            wait_until(
                lambda: self.is_whole(cluster, broker, stored),
                30,
                lambda: f"{broker.name} has everything: {broker.status()}; {broker.log_text()[-2000:]}",
            )
            self.assertIn("older copy", broker.log_text())
            self.assertEqual(len({each.client.read_all(TOPIC) for each in cluster}), 1)

    def test_at_another_address_it_is_found(self):  # FAULTS 81
        with Cluster(3) as cluster:
            leader = cluster.wait_for_leader()
            moved, other = cluster.others(leader)
            moved.terminate()
            was = moved.raft_address
            moved.raft_port = free_ports(1)[0]
            moved.peers = moved.peers.replace(was, moved.raft_address)
            moved.start()
            self.assertEqual(leader.client.publish(TOPIC, "x", "a").status, 201)
            cluster.wait_for_position(1, bound_s=15)

            # The others know the new address by now, even if one of them restarts with the old one in its settings.
            other.restart()
            leader.kill()
            cluster.wait_for_leader([moved, other])
            self.assertEqual(other.client.publish(TOPIC, "x", "b").status, 201)
            leader.start()
            cluster.wait_for_position(2, bound_s=15)


if __name__ == "__main__":
    unittest.main()
