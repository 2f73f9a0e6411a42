#!/usr/bin/env python3
"""A cluster below feature level 9 is upgraded by stopping all members and starting them on this release (FAULTS 40).

Takes each binary that $WEIR_RELEASED_BINARY names. One that knows level 9 holds its cluster at level 8.
"""

import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import Cluster, binary, wait_until
from releases import all_released, highest_level, released
from upgrading import level_of
from workload import Publisher, check_stored_once

SERVED = 9
TOPIC = "orders"
HELD = ["--hold-level", str(SERVED - 1)]
# Small log files, so that the old members have checkpoints as well as entries behind them.
FLAGS = ["--segment-bytes", "256KiB", "--digest-every-entries", "16"]


class StoppedUpgrade(unittest.TestCase):
    def start_old(self, cluster, weir):
        level = min(highest_level(weir), SERVED - 1)
        for broker in cluster:
            broker.weir, broker.extra = weir, FLAGS + (HELD if highest_level(weir) >= SERVED else [])
        cluster.start_all()
        wait_until(lambda: level_of(cluster) == level, 30, f"all members are at level {level}")

    def start_publisher(self, cluster):
        publisher = Publisher([broker.http_port for broker in cluster], TOPIC)
        publisher.start()
        self.addCleanup(publisher.stopping.set)
        return publisher

    def wait_for_acks(self, publisher):
        before = len(publisher.acked)
        wait_until(lambda: len(publisher.acked) > before + 20, 60, lambda: f"events are stored: {publisher.surprises}")

    def upgrade(self, broker):
        broker.weir, broker.extra = binary(), FLAGS
        broker.restart()

    def check_everything(self, cluster, publisher):
        self.wait_for_acks(publisher)
        publisher.stop()
        check_stored_once(self, cluster, TOPIC, publisher)

        def agree():
            # A follower of the first release redirects.
            response = cluster.wait_for_leader().client.request("POST", "/v1/cluster/verify?timeout=5s")
            verified = response.json() if response.status != 307 else {}
            self.assertEqual(verified.get("differ", []), [])
            return len(verified.get("agree", [])) == 3

        wait_until(agree, 60, "all members agree")
        cluster.check_nobody_fell_over()

    def check_upgrade(self, weir, has_dead_member):
        with Cluster(3, start=False) as cluster:
            self.start_old(cluster, weir)
            publisher = self.start_publisher(cluster)
            self.wait_for_acks(publisher)
            leader = cluster.wait_for_leader()
            for _ in range(4):
                leader.client.publish("noise", "x" * 100_000)
            self.wait_for_acks(publisher)
            for broker in cluster:
                broker.strike()
            for broker in cluster:
                broker.kill()

            for broker in cluster.others(leader) if has_dead_member else cluster:
                self.upgrade(broker)
            self.wait_for_acks(publisher)
            if has_dead_member:
                self.assertEqual(cluster.wait_for_leader().status()["level"], SERVED)
                if highest_level(weir) < SERVED:
                    self.check_is_refused(cluster, leader, publisher)
                self.upgrade(leader)
            wait_until(lambda: level_of(cluster) == highest_level(binary()), 30, "all members are at the new level")
            self.check_everything(cluster, publisher)

    def check_is_refused(self, cluster, old, publisher):
        publisher.clients[cluster.brokers.index(old)] = publisher.clients[cluster.brokers.index(old) - 1]
        old.start()
        step = f"'{old.name}' runs an older weir, which knows feature level {highest_level(old.weir)}; "
        step += f"this cluster is at level {SERVED}: upgrade that node"
        wait_until(lambda: any(step in other.log_text() for other in cluster.others(old)), 30, "it is refused")
        self.wait_for_acks(publisher)
        self.assertIsNone(wait_until(old.status, 30, "it responds")["leader"])

    def test_all_members_are_killed(self):
        for weir in all_released():
            with self.subTest(weir):
                self.check_upgrade(weir, has_dead_member=False)

    def test_all_members_are_killed_and_the_leader_returns_later(self):
        for weir in all_released():
            with self.subTest(weir):
                self.check_upgrade(weir, has_dead_member=True)

    def test_a_member_that_is_upgraded_alone_names_the_step_and_can_go_back(self):
        older = [weir for weir in all_released() if highest_level(weir) < SERVED]
        for weir in older or skips.skip("no release below level 9 is given"):
            with self.subTest(weir), Cluster(3, start=False) as cluster:
                self.start_old(cluster, weir)
                publisher = self.start_publisher(cluster)
                self.wait_for_acks(publisher)
                new = cluster.follower()
                self.upgrade(new)
                wait_until(lambda: "stop them all and start them on this release" in new.log_text(), 30, "it says so")
                self.assertEqual(new.client.get("/readyz").status, 503)
                new.weir = weir
                new.restart()
                self.check_everything(cluster, publisher)

    def test_beside_a_member_that_holds_level_8_nothing_is_served_and_the_way_back_is_open(self):
        if highest_level(released()) < SERVED:
            skips.skip("that release is refused")
        with Cluster(3, start=False) as cluster:
            self.start_old(cluster, released())
            publisher = self.start_publisher(cluster)
            self.wait_for_acks(publisher)
            holder, *upgraded = cluster
            for broker in upgraded:
                self.upgrade(broker)
            for broker in upgraded:
                wait_until(broker.status, 30, f"{broker.name} responds")
                named = f"held back by {holder.name} (has cluster.hold_level set to 8)".encode()
                wait_until(lambda: named in broker.client.get("/readyz").body, 30, "it names the member")
                refused = broker.client.publish(TOPIC, "x")
                self.assertEqual((refused.status, refused.json()["type"]), (503, "urn:weir:problem:older-members"))
                self.assertEqual(broker.client.get(f"/v1/events/{TOPIC}?timeout=100ms").status, 503)
                self.assertEqual(broker.client.get("/healthz").status, 200)
                self.assertEqual(broker.metric("weir_checkpoints_saved_total"), 0)
            for broker in upgraded:
                broker.weir = released()
                broker.restart()
            self.check_everything(cluster, publisher)


class HoldLevel(unittest.TestCase):
    def test_a_level_below_9_is_a_wrong_setting(self):
        with Cluster(1, start=False) as cluster:
            ended = subprocess.run([*cluster["n1"].command(), *HELD], capture_output=True, text=True, timeout=60)
            self.assertEqual(ended.returncode, 2, ended.stderr)
            self.assertIn("hold", ended.stderr)


if __name__ == "__main__":
    unittest.main()
