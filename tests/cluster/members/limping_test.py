#!/usr/bin/env python3
"""Real brokers on slow disks and thin links, with the default timeouts (docs/concepts.md#slow-and-broken-members).

    WEIR_LIMPING=all limping_test.py Everything      every mix of disks and links, and ten quiet minutes
"""

import concurrent.futures
import itertools
import os
import random
import re
import subprocess
import sys
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster, die_with_parent, wait_until
from commands import weir
from limping import LimpingCluster, SlowMachine, is_ready, store

THIN = 250_000  # 2 Mbit/s
# Small log files are soon dropped, so a member that was away needs a snapshot.
FORGETFUL = ("--segment-bytes", "1MiB", "--pack-after", "1s")
BACKLOG_BYTES = 3_000_000


def fail_over(cluster):
    """Kills the leader. Returns the seconds until another one has stored an event."""
    store(cluster.brokers[0], "before")
    leader = cluster.wait_for_leader(bound_s=60)
    leader.kill()
    killed_at = time.monotonic()
    store(cluster.others(leader)[0], "after")
    return time.monotonic() - killed_at


def leave_behind(cluster):
    """Returns a stopped member that needs a snapshot of BACKLOG_BYTES."""
    away = cluster.follower()
    away.kill()
    present = cluster.others(away)
    for number in range(10):
        store(present[0], number, random.Random(number).randbytes(BACKLOG_BYTES // 10))

    def have_dropped():
        return all(broker.metric("weir_raft_first_index") > 10 for broker in present)

    wait_until(have_dropped, 60, "the others have dropped what it lacks", 0.2)
    return away


def catch_up(cluster, away):
    """Returns all bytes that it was sent, for each one of the snapshot. /readyz must show the progress."""
    before, said = cluster.bytes_to(away), []
    away.start()
    wait_until(away.status, 60, "it runs", 0.1)

    def is_back():
        said.append(away.client.get("/readyz").body.decode())
        return away.metric("weir_snapshots_installed_total") and is_ready(away)

    wait_until(is_back, 120, lambda: f"it has caught up: {said[-1]}", 0.2)
    shown = re.findall(r"receiving a snapshot: ([\d.]+) of ([\d.]+) MB", "".join(said))
    assert len(set(shown)) > 1, said
    return (cluster.bytes_to(away) - before) / (float(shown[-1][1]) * 1e6)


class Limping(unittest.TestCase):
    def test_slow_disks_on_far_links_elect_a_leader(self):
        with LimpingCluster() as cluster:
            cluster.shape(0.15, THIN)
            for machine in cluster.machines.values():
                machine.delay_fsyncs(0.4)
            fail_over(cluster)
            self.assertEqual([event["id"] for event in cluster.running()[0].client.events("t")], ["before", "after"])

    def test_a_leader_with_a_slow_disk_hands_over(self):
        with LimpingCluster() as cluster:
            slow, numbers = cluster.wait_for_leader(), itertools.count()
            cluster.machines[slow].delay_fsyncs(0.4)

            def has_handed_over():
                store(slow, next(numbers))
                return slow.status()["leader"] not in (None, slow.name)

            wait_until(has_handed_over, 90, "another member leads")

    def test_a_roll_on_a_slow_disk_is_no_hang(self):
        with Cluster(1, start=False) as cluster:
            broker = cluster["n1"]
            machine = SlowMachine(broker)
            broker.extra = ["--segment-bytes", "1MiB", "--disk-stall-timeout-ms", "2s"]
            broker.start()
            store(broker, "first", bytes(600_000))
            files = set(broker.data.glob("*/segment-*.mdb"))
            machine.delay_fsyncs(0.5)
            store(broker, "second", bytes(600_000))
            machine.delay_fsyncs(0)
            self.assertGreater(set(broker.data.glob("*/segment-*.mdb")), files, "the log has rolled")
            self.assertNotIn("the disk hangs", broker.log_text())

    def test_a_lone_node_serves_reads_while_its_disk_hangs(self):
        with Cluster(1, start=False) as cluster:
            broker = cluster["n1"]
            machine = SlowMachine(broker)
            store(broker.start(), "kept")
            machine.delay_fsyncs(3600)
            self.assertIn(broker.client.publish("t", "x", "stuck", timeout="1s").status, (503, 504))
            wait_until(lambda: broker.status()["leader"] is None, 30, "it stops leading", 0.05)
            self.assertEqual([event["id"] for event in broker.client.events("t")], ["kept"])

    def test_a_snapshot_crosses_a_thin_link_once_and_shows_its_progress(self):
        with LimpingCluster(*FORGETFUL) as cluster:
            away = leave_behind(cluster)
            cluster.shape(0.03, 2 * THIN)
            term = cluster.wait_for_leader().status()["term"]
            cost = catch_up(cluster, away)
            # On a busy machine, another leader may begin anew.
            self.assertLess(cost, 1.2 + away.status()["term"] - term)


class Operating(unittest.TestCase):
    def test_a_removal_that_would_stop_the_cluster_needs_force(self):
        with Cluster(3) as cluster:
            leader = cluster.wait_for_leader()
            dead, living = cluster.others(leader)
            dead.kill()
            wait_until(lambda: not leader.metric(f'weir_member_up{{member="{dead.name}"}}'), 30, "it is missed", 0.05)
            at_leader = ("--server", leader.http_address)
            for member in (living, leader):
                self.assertIn(
                    f"does not hear '{dead.name}'", weir("cluster", "remove", member.name, *at_leader, code=1)
                )
            store(leader, "still")
            forced = leader.client.request("DELETE", f"/v1/cluster/members/{living.name}?force=true&timeout=200ms")
            self.assertEqual(forced.status, 504, repr(forced))
            dead.start()
            store(leader, "again")

    def test_a_name_that_does_not_resolve_holds_up_neither_members_nor_a_stop(self):
        with Cluster(3, start=False) as cluster:
            one, other, gone = cluster.brokers
            names = {one: "one.test", other: "other.test", gone: "gone.test"}
            machines = [SlowMachine(broker) for broker in cluster]
            for broker in cluster:
                broker.peers = ",".join(f"{each.name}={names[each]}:{each.raft_port}" for each in cluster)
                broker.extra = ["--insecure"]
            cluster.start_all()
            cluster.wait_for_leader()
            for machine in machines:
                machine.delay_lookups(3600)
            gone.kill()
            other.restart()
            store(one, 1)
            self.assertEqual(other.terminate(), 0)

    def test_a_stuck_reader_of_the_log_holds_up_no_stop(self):
        with Cluster(1, start=False) as cluster:
            broker = cluster["n1"]
            reading, writing = os.pipe2(os.O_NONBLOCK)
            self.addCleanup(os.close, reading)
            with open(writing, "wb", buffering=0) as full:
                full.write(bytes(1 << 20))
                os.set_blocking(writing, True)
                broker.process = subprocess.Popen(
                    broker.command(), stdout=full, stderr=full, preexec_fn=die_with_parent
                )
            store(broker, 1)
            self.assertEqual(broker.terminate(), 0)


if os.environ.get("WEIR_LIMPING") == "all":

    class Everything(unittest.TestCase):
        @staticmethod
        def run_mix(fsync_s, whose, round_trip_s):
            with LimpingCluster(*FORGETFUL) as cluster:
                away = leave_behind(cluster)
                slow = {"one": [away], "the leader": [cluster.wait_for_leader()], "all": cluster.brokers}[whose]
                cluster.shape(round_trip_s, THIN)
                for broker in slow:
                    cluster.machines[broker].delay_fsyncs(fsync_s)
                cost = catch_up(cluster, away)
                failover_s = fail_over(cluster)
            mix = f"fsync {fsync_s * 1000:g} ms on {whose}, round trip {round_trip_s * 1000:g} ms"
            print(f"{mix}: snapshot {cost:.2f} x its size, failover {failover_s:.1f} s", flush=True)
            return cost

        def test_every_mix(self):
            mixes = itertools.product((0.002, 0.05, 0.4), ("one", "the leader", "all"), (0.001, 0.03, 0.15))
            with concurrent.futures.ProcessPoolExecutor(3) as pool:
                self.assertLess(max(pool.map(self.run_mix, *zip(*mixes))), 1.2)

        def test_ten_quiet_minutes_see_no_election(self):
            with LimpingCluster() as cluster:
                cluster.shape(0.15, THIN)
                for machine in cluster.machines.values():
                    machine.delay_fsyncs(0.4)
                store(cluster.brokers[0], "first")
                term = cluster.wait_for_leader().status()["term"]
                numbers = itertools.count(1)

                def is_over():
                    store(cluster.brokers[(number := next(numbers)) % 3], number)
                    return number > 60

                wait_until(is_over, 1200, "an event every ten seconds", every_s=10)
                self.assertEqual([broker.status()["term"] for broker in cluster], [term] * 3)
                self.assertFalse([broker.name for broker in cluster if "is stale" in broker.log_text()])


if __name__ == "__main__":
    unittest.main(verbosity=2)
