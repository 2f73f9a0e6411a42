#!/usr/bin/env python3
"""A disk whose flush fails once, and one whose flush hangs, while a broker writes. `strace` stands in for the disk."""

import os
import subprocess
import sys
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import TIME_FACTOR, Cluster, wait_until
from workload import Publisher, check_stored_once

TOPIC = "orders/new"
FLUSHES_BEFORE = 100
HANGS_S = 6 * TIME_FACTOR  # a leader gives way after one
SLOW_S = 0.9 * TIME_FACTOR  # three election timeouts


@skips.guarded
def needs_tracing(name):
    probe = [skips.program("strace", name), "-D", "-o", "/dev/null", "true"]
    if subprocess.run(probe, capture_output=True, check=False).returncode != 0:
        skips.skip("strace may not trace here", name)


@needs_tracing
class FailingFlush(unittest.TestCase):
    def cluster_with(self, fault, names=("n1",), when=FLUSHES_BEFORE):
        """Three nodes; the flush after a thread's first FLUSHES_BEFORE ones meets `fault` on those named."""
        cluster = Cluster(3, start=False)
        inject = f"inject=fdatasync:{fault}:when={when}"
        # Under the address sanitizer: it cannot look for leaks in a process that is traced.
        asan = f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:detect_leaks=0"
        for name in names:
            log = str(cluster.folder / f"strace-{name}")
            strace = ["strace", "-D", "-f", "--seccomp-bpf", "-o", log, "-e", "trace=fdatasync", "-e", inject]
            cluster[name].prefix = ["env", asan, *strace]
        return cluster

    def publish_through(self, cluster, lead_first, until):
        """Publishes from the time n1 is the leader, or a follower, until `until` says so and for some events more."""
        cluster.start_all()
        n1 = cluster["n1"]
        cluster.make_leader(n1 if lead_first else cluster["n2"])
        publisher = Publisher([broker.http_port for broker in cluster], TOPIC)
        publisher.start()
        wait_until(lambda: until(n1), 60, lambda: f"the flush fails; {len(publisher.acked)} events are acknowledged")
        acked = len(publisher.acked)
        wait_until(lambda: len(publisher.acked) > acked + 50, 20, "publishing goes on without n1")
        return publisher

    def test_a_node_whose_flush_failed_ends_and_asks_its_disk_anew(self):  # FAULTS 41
        for lead_first in (True, False):
            with self.subTest(n1="leader" if lead_first else "follower"), self.cluster_with("error=EIO") as cluster:
                n1 = cluster["n1"]
                publisher = self.publish_through(cluster, lead_first, lambda n1: not n1.running())
                self.assertNotEqual(n1.process.returncode, 0)
                self.assertIn("Input/output error", n1.log_text())
                n1.stopped_by_us = True
                n1.prefix = []
                n1.start()
                cluster.wait_for_leader()
                publisher.stop()
                check_stored_once(self, cluster, TOPIC, publisher)

    def test_a_leader_whose_flush_hangs_gives_way(self):  # FAULTS 120
        with self.cluster_with(f"delay_enter={HANGS_S:g}s") as cluster:
            n1 = cluster["n1"]
            said = []  # the metric, from when /readyz named the disk

            def gave_way(_):
                if b"the disk hangs" in n1.client.get("/readyz").body:
                    said.append(n1.metric("weir_disk_failing"))
                others = [broker.status() for broker in cluster.others(n1)]
                return said and all(state and state["leader"] in ("n2", "n3") for state in others)

            publisher = self.publish_through(cluster, True, gave_way)
            self.assertIn(1, said)
            term = cluster["n2"].status()["term"]
            wait_until(lambda: n1.metric("weir_disk_failing") == 0, 2 * HANGS_S, "the disk of n1 answers")
            self.assertEqual(cluster["n2"].status()["term"], term, "n1 disturbed the others")
            publisher.stop()
            check_stored_once(self, cluster, TOPIC, publisher)

    def test_slow_flushes_of_all_followers_do_not_end_a_leadership(self):
        slow = f"delay_enter={SLOW_S:g}s"
        with self.cluster_with(slow, ("n2", "n3"), f"{FLUSHES_BEFORE}+") as cluster:
            for broker in cluster:
                broker.extra += ["--disk-stall-timeout-ms", "60000"]
            cluster.start_all()
            n1 = cluster["n1"]
            cluster.make_leader(n1)
            term = n1.status()["term"]

            def is_slow():
                began = time.monotonic()
                self.assertEqual(n1.client.publish(TOPIC, "x", timeout="30s").status, 201)
                return time.monotonic() - began >= SLOW_S

            def are_delayed():
                is_slow()  # which a busy machine may be by itself
                return all("DELAYED" in (cluster.folder / f"strace-{name}").read_text() for name in ("n2", "n3"))

            wait_until(are_delayed, 120, "both followers flush slowly", every_s=0)
            self.assertTrue(is_slow())
            self.assertEqual((n1.status()["term"], n1.status()["leader"]), (term, "n1"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
