#!/usr/bin/env python3
"""Members that return with older data or at another address, and copies that run beside them (FAULTS 25, 81)."""

import shutil
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Broker, Cluster, free_ports, wait_until
from commands import weir
from workload import publish_numbered

TOPIC = "orders/new"


def image_of(broker):
    """Copies the data directory as a snapshot of the machine would. Returns a broker on it, at other addresses."""
    folder = broker.data.parent / "images"
    image = Broker(broker.name, folder, peers=broker.peers)
    broker.freeze()
    shutil.copytree(broker.data, image.data)
    broker.thaw()
    return image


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

    def test_images_that_are_booted_beside_the_members_change_nothing(self):  # FAULTS 25
        with Cluster(3) as cluster:
            images = [image_of(broker) for broker in cluster]
            stored = publish_numbered(cluster.wait_for_leader(), TOPIC, "x", 0, 1, 10)
            cluster.wait_for_position(stored)
            for image in images:
                self.addCleanup(image.start().kill)
            for image in images:
                wait_until(lambda: image.log_text().count("runs twice") >= 2, 20, image.log_text, 0.05)
            stored = publish_numbered(cluster.wait_for_leader(), TOPIC, "x", stored, 1, 10)
            cluster.wait_for_position(stored)
            for broker in (*cluster, *images):
                self.assertNotIn("older copy", broker.log_text())
                self.assertFalse((broker.data / "DAMAGED").exists())
            for image in images:
                self.assertIsNone(image.status()["leader"])
                image.kill()

    def test_a_follower_refuses_an_older_copy_while_the_leader_is_dead(self):  # FAULTS 25
        with Cluster(3) as cluster:
            leader = cluster.wait_for_leader()
            restored, follower = cluster.others(leader)
            image = image_of(restored)
            stored = publish_numbered(leader, TOPIC, "x", 0, 1, 10)
            cluster.wait_for_position(stored)
            # The leader has reported several times when this event arrives.
            self.assertLess(leader.client.publish(TOPIC, "late", "late", delay="1s").status, 300)
            wait_until(lambda: len(follower.client.events(TOPIC)) > stored, 20, "the delayed event comes", 0.05)
            leader.kill()
            restored.kill()
            restored.data = image.data
            restored.start()
            wait_until(lambda: "comes with an older copy" in follower.log_text(), 20, follower.log_text, 0.05)
            self.assertFalse((restored.data / "DAMAGED").exists())

            leader.start()
            wait_until(lambda: self.is_whole(cluster, restored, stored + 1), 30, restored.log_text, 0.05)
            self.assertEqual(restored.client.read_all(TOPIC), follower.client.read_all(TOPIC))

    def test_a_learner_keeps_what_the_voter_loses_with_a_snapshot(self):  # FAULTS 25
        with Cluster(1) as cluster:
            voter = cluster.wait_for_leader()
            learner = cluster.new_broker("n2")
            cluster.brokers.append(learner.start())
            add = ("POST", "/v1/cluster/members", '{"node":"n2","action":"add-learner"}')
            wait_until(lambda: voter.client.request(*add).status == 200, 30, "the learner is added", 0.1)
            snapshot = image_of(voter).data
            # The learner sees a later term with the first entry. Reports of the leader's log may come too late.
            voter.restart()
            cluster.wait_for_leader([voter])
            cluster.wait_for_position(publish_numbered(voter, TOPIC, "x", 0, 1, 10))
            ids = [event["id"] for event in voter.client.events(TOPIC)]
            voter.kill()
            shutil.rmtree(voter.data)
            snapshot.rename(voter.data)
            voter.start()
            wait_until(lambda: "comes with an older copy" in learner.log_text(), 20, learner.log_text, 0.05)

            voter.kill()
            learner.terminate()
            weir("recover", "--data", learner.data, "--yes")
            learner.peers = f"n2={learner.raft_address}"
            learner.start()
            wait_until(lambda: self.is_whole(cluster, learner, 10), 30, learner.log_text, 0.05)
            self.assertEqual([event["id"] for event in learner.client.events(TOPIC)], ids)
            self.assertEqual(learner.client.publish(TOPIC, "x", "next").json()["offset"], 10)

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
