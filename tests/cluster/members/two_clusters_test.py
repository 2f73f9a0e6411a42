#!/usr/bin/env python3
"""Slips of an operator that make two clusters of one, and the ways out that docs/guides/members.md gives."""

import json
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import Unreachable
from cluster import Cluster, wait_until
from commands import weir

TOPIC = "orders/new"


def wait_for_status(broker, condition, what):
    return wait_until(lambda: (state := broker.status()) and condition(state) and state, 30, what, every_s=0.05)


def refusal_of(broker):
    state = wait_for_status(broker, lambda state: state["leader"] and "writes_refused" in state, "writes are refused")
    return state["writes_refused"]


def wait_until_stored(broker, event_id):
    def stored():
        try:
            return broker.client.publish(TOPIC, "x", event_id).status in (200, 201)
        except Unreachable:
            return False

    wait_until(stored, 30, f"{broker.name} stores {event_id}", every_s=0.1)


def wait_for_voters(broker, count):
    def all_vote(state):
        return sum(member["role"] in ("leader", "follower") for member in state["members"]) == count

    wait_for_status(broker, all_vote, f"{count} voters")


def add(cluster, leader, newcomers):
    for broker in newcomers:
        body = json.dumps({"node": broker.name})
        wait_until(
            lambda: leader.client.request("POST", "/v1/cluster/members", body).status < 300,
            30,
            f"{broker.name} is added",
            every_s=0.1,
        )
    wait_for_voters(leader, len(cluster.brokers))


def ids_on(broker):
    return [event["id"] for event in broker.client.events(TOPIC, consistency="linear")]


def servers(cluster):
    return ",".join(broker.http_address for broker in cluster)


class TwoClusters(unittest.TestCase):
    def test_a_backup_that_is_restored_on_every_member_takes_no_writes(self):
        cluster = self.enterContext(Cluster(3))
        kept, *others = cluster
        backup = cluster.folder / "all.backup"
        wait_until_stored(kept, "before")
        weir("backup", backup, "--server", kept.http_address)
        for broker in cluster:
            broker.kill()
            broker.wipe()
            weir("restore", backup, "--data", broker.data, "--node", broker.name)
        cluster.start_all()
        for broker in cluster:
            self.assertIn("--ignore-cluster", refusal_of(broker))
            self.assertEqual(broker.client.publish(TOPIC, "x", "split").status, 503)
            self.assertEqual(broker.client.get("/readyz").status, 503)
            self.assertEqual((broker.metric("weir_second_cluster"), broker.metric("weir_digest_dispute")), (1, 0))
            self.assertEqual(ids_on(broker), ["before"])
        weir("backup", cluster.folder / "again.backup", "--server", kept.http_address)
        said = weir("doctor", "--server", servers(cluster), code=1)
        self.assertIn("takes no writes: this node is the only voter", said)
        self.assertEqual(said.count("is missing from cluster"), 2, said)

        for broker in others:
            broker.kill()
            broker.wipe()
            broker.start()
        add(cluster, kept, others)
        wait_until_stored(others[0], "after")
        self.assertEqual(ids_on(others[1]), ["before", "after"])

    def test_a_node_that_is_recovered_beside_a_majority_takes_no_writes_until_it_is_told_to(self):
        cluster = self.enterContext(Cluster(3))
        recovered, *majority = cluster
        old_id = recovered.status()["cluster_id"]
        recovered.terminate()
        weir("recover", "--data", recovered.data, "--yes")
        recovered.peers = f"n1={recovered.raft_address}"
        recovered.start()
        self.assertIn(f"--ignore-cluster {old_id}", refusal_of(recovered))
        wait_until_stored(majority[0], "goes-on")

        leader = cluster.wait_for_leader(majority)
        state = wait_for_status(leader, lambda state: "why" in state["members"][0], "n1 is known to be missing")
        self.assertIsNone(state["members"][0]["role"])
        said = weir("cluster", "status", "--server", leader.http_address)
        self.assertRegex(said, r"(?m)^n1 +- ")
        self.assertIn(f"n1: is missing from cluster {old_id}", said)
        self.assertIn(f"n1 is missing from cluster {old_id}", weir("doctor", "--server", leader.http_address, code=1))

        recovered.extra = ["--ignore-cluster", old_id]
        recovered.restart()
        wait_for_status(recovered, lambda state: "cluster_warnings" in state, "the old cluster has called")
        wait_until_stored(recovered, "on-purpose")
        self.assertIn("is no cluster id", weir("config", "show", "--ignore-cluster", "n2", code=2))

    def test_a_founder_that_lost_its_disk_rejoins_the_cluster_that_it_has_grown_into(self):
        cluster = self.enterContext(Cluster(3, start=False))
        founder, *others = cluster
        founder.peers = f"n1={founder.raft_address}"
        cluster.start_all()
        wait_until_stored(founder, "before")
        add(cluster, founder, others)
        state = wait_for_status(founder, lambda state: "setting_warnings" in state, "its peers are called outdated")
        self.assertIn("peers of n1 lists no other member", state["setting_warnings"][0])

        founder.terminate()
        founder.wipe()
        cluster.wait_for_leader(others)
        founder.start()
        wait_for_status(founder, lambda now: now["cluster_id"] == state["cluster_id"], "it is back in its cluster")
        wait_for_voters(cluster.wait_for_leader(), 3)
        wait_until_stored(founder, "after")
        self.assertEqual(ids_on(others[0]), ["before", "after"])
        founder.restart()
        cluster.wait_for_position(2)

    def test_another_cluster_may_have_the_address_of_a_removed_member(self):
        cluster = self.enterContext(Cluster(3))
        leader = cluster.wait_for_leader()
        removed, follower = cluster.others(leader)
        weir("cluster", "remove", removed.name, "--server", leader.http_address)
        removed.terminate()
        removed.wipe()
        removed.peers = f"{removed.name}={removed.raft_address}"
        cluster.wait_for_leader([removed.start()])
        wait_until_stored(leader, "early")
        # A node that still dialled the address would have met the other cluster when this event arrives.
        self.assertLess(leader.client.publish(TOPIC, "late", "late", delay="2s").status, 300)
        wait_until(lambda: "late" in ids_on(follower), 30, "the delayed event comes", every_s=0.1)
        for broker in leader, follower, removed:
            wait_for_status(broker, lambda state: "cluster_warnings" not in state, "no other cluster is in contact")

    def test_doctor_notices_nodes_that_do_not_know_of_each_other(self):
        cluster = self.enterContext(Cluster(2, start=False))
        for broker in cluster:
            broker.peers = f"{broker.name}={broker.raft_address}"
            cluster.wait_for_leader([broker.start()])
        self.assertIn("belongs to another cluster", weir("doctor", "--server", servers(cluster), code=1))


if __name__ == "__main__":
    unittest.main(verbosity=2)
