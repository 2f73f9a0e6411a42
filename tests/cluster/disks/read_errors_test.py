#!/usr/bin/env python3
"""Reads that fail while no byte is harmed lose no acknowledged event, and neither does a library that cannot read the
files (FAULTS 44; docs/design/log.md#damage)."""

import os
import random
import shutil
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import TIME_FACTOR, Cluster, binary, wait_until
from commands import weir
from damage import SCRUB_ALWAYS, files, flip, generation
from failing_disk import THAT_KIND, FailingDisk, Fault
from packing import PACK_SOON, wait_until_packed
from workload import publish_numbered

TOPIC = "orders"
BODY = "x" * 10_000
BOUND_S = 60
ADVICE = "move the whole data folder away"


class ReadErrors(unittest.TestCase):
    def start(self, count):
        """Reads of a node's log fail while its file `outage` exists."""
        self.cluster = self.enterContext(Cluster(count, start=False))
        for broker in self.cluster:
            broker.extra = ["--segment-bytes", "256KiB", "--pack-log-bytes", "64MiB", *SCRUB_ALWAYS]
            broker.data = self.cluster.folder / f"{broker.name}-data"
            broker.outage = self.cluster.folder / f"{broker.name}-outage"
            broker.env = FailingDisk(broker.data).env(Fault("read", "segment.mdb", 1, "EIO", THAT_KIND), broker.outage)
        self.cluster.start_all()
        self.stored = publish_numbered(self.cluster.wait_for_leader(), TOPIC, BODY, 0, 6, 10)
        self.cluster.wait_for_position(self.stored)

    def leave_one_behind(self):
        """Returns two members, and the stopped third, which lacks their latest events."""
        self.start(3)
        behind = self.cluster.follower()
        behind.kill()
        self.stored = publish_numbered(self.cluster.wait_for_leader(), TOPIC, BODY, self.stored, 1, 10)
        self.cluster.wait_for_position(self.stored)
        return self.cluster.others(behind), behind

    def fail_reads_until(self, brokers, condition):
        for broker in brokers:
            broker.outage.touch()
        failing = list(brokers)

        def are_over():
            for broker in [each for each in failing if condition(each)]:
                broker.outage.unlink()
                failing.remove(broker)
            return not failing

        wait_until(are_over, BOUND_S, "the read errors have had their effect")

    def set_aside(self, brokers):
        """Leaves them stopped."""

        def has_stopped(broker):
            if (broker.data / "DAMAGED").exists():
                broker.kill()
            return not broker.running()

        self.fail_reads_until(brokers, has_stopped)

    def check_everything(self):
        def is_whole(broker):
            state = broker.status()
            return state and state["position"] == self.stored and not (broker.data / "DAMAGED").exists()

        wait_until(lambda: all(map(is_whole, self.cluster.running())), BOUND_S, "all have everything", 0.05)
        self.cluster.check_nobody_fell_over()
        for broker in self.cluster.running():
            self.assertEqual(len(broker.client.events(TOPIC)), self.stored)

    def test_a_moment_of_errors_on_a_majority_sets_nothing_aside(self):
        ahead, behind = self.leave_one_behind()
        self.fail_reads_until(ahead, lambda broker: "cannot be read" in broker.log_text())
        for broker in ahead:
            wait_until(lambda: "a read error has passed" in broker.log_text(), BOUND_S, "it has read again")
        behind.start()
        self.check_everything()
        for broker in ahead:
            self.assertNotIn("DAMAGED", broker.log_text())

    def test_a_majority_takes_back_what_it_has_set_aside(self):
        ahead, _ = self.leave_one_behind()
        self.set_aside(ahead)
        self.cluster.start_all()
        self.check_everything()
        # The first makes a majority with the third member, which may then readmit the second.
        self.assertIn("is whole, and in use again", "".join(broker.log_text() for broker in ahead))

    def test_a_lone_node_starts_once_its_disk_reads_again(self):
        self.start(1)
        (node,) = self.cluster
        self.fail_reads_until([node], lambda broker: not broker.running())
        self.assertEqual(node.process.returncode, 1)
        self.assertTrue((node.data / "DAMAGED").exists())
        self.assertEqual(node.log_text().count(ADVICE), 1)
        node.start()
        self.check_everything()

    def test_the_advice_to_give_the_data_up_comes_only_after_repeated_reads_have_failed(self):
        self.start(1)
        (node,) = self.cluster
        node.kill()
        node.env = FailingDisk(node.data).env(Fault("read", "segment.mdb", 1, "EIO"))
        node.start()
        self.check_everything()
        self.assertNotIn(ADVICE, node.log_text())
        node.kill()
        node.env = FailingDisk(node.data).env(Fault("read", "segment.mdb", 1, "EIO", THAT_KIND))
        self.assertEqual(node.start().process.wait(BOUND_S * TIME_FACTOR), 1)
        self.assertRegex(node.log_text(), f"repeated reads have failed too.*{ADVICE}")

    def test_recover_chooses_the_best_copy_and_deletes_none_that_may_be_ahead(self):
        (node, other), behind = self.leave_one_behind()
        other.kill()
        self.set_aside([node])
        # As if the node had been readmitted, and had got as far as the third.
        shutil.rmtree(node.data / "gen-000002", ignore_errors=True)
        shutil.copytree(generation(behind), node.data / "gen-000002", ignore=shutil.ignore_patterns("*-lock"))
        (node.data / "CURRENT").write_text("gen-000002\n")
        rotten = self.cluster.new_broker("rotten")
        shutil.copytree(node.data, rotten.data, ignore=shutil.ignore_patterns("*-lock"))

        said = weir("recover", "--data", node.data, code=1)
        self.assertRegex(said, rf"chosen: gen-000001 \(set aside\) is whole .* position {self.stored};")
        self.assertRegex(said, r"not ahead: gen-000002 \(in use\) .* it would lose 10 events")
        self.assertEqual(generation(node).name, "gen-000002")
        weir("recover", "--data", node.data, "--yes")
        self.assertEqual(generation(node).name, "gen-000001")
        node.env, node.peers = {}, f"{node.name}={node.raft_address}"
        node.start()
        self.check_everything()

        path = sorted((rotten.data / "gen-000001").glob("segment-*.mdb"))[0]
        flip(path, path.read_bytes().find(BODY.encode()) + 100)
        content = path.read_bytes()
        said = weir("recover", "--data", rotten.data, "--yes")
        self.assertRegex(said, r"unusable: gen-000001 \(set aside\) ends at entry \d+ .* only it has are lost")
        (saved,) = rotten.data.glob(f"saved-*/gen-000001/{path.name}")
        self.assertEqual(saved.read_bytes(), content)

    def test_a_failed_read_of_a_file_that_a_setting_names_is_no_wrong_setting(self):
        unreadable = "/proc/self/mem"  # nothing is mapped at its start, so a read fails with EIO
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        serve = ("serve", "--data", folder / "data", "--http", "127.0.0.1:0", "--raft", "127.0.0.1:0")
        for flags in (
            ["--config"],
            ["--admin-token-file"],
            ["--jwt-secret-file"],
            ["--http-tls-cert", "--http-tls-key"],
        ):
            with self.subTest(flags):
                said = weir(*serve, *(word for flag in flags for word in (flag, unreadable)), code=1)
                self.assertIn("cannot be read: Input/output error", said)
                weir(*serve, *(word for flag in flags for word in (flag, folder / "missing")), code=2)

    def test_a_library_of_another_format_stops_the_start_and_changes_nothing(self):
        self.start(3)
        node = self.cluster.follower()
        node.kill()
        before = files(node, "segment-*.mdb")
        node.env = {"LD_PRELOAD": str(Path(binary()).with_name("other_lmdb.so"))}
        self.assertEqual(node.start().process.wait(BOUND_S * TIME_FACTOR), 1)
        self.assertIn("install LMDB 0.9", node.log_text())
        self.assertEqual(files(node, "segment-*.mdb"), before)
        node.env = {}
        node.start()
        self.check_everything()
        self.assertNotIn("DAMAGED", node.log_text())


class RefusedDirectIo(unittest.TestCase):
    def test_the_page_cache_takes_over_where_the_flag_is_taken_and_the_transfer_refused(self):
        for call in ("write", "read"):
            with self.subTest(call), Cluster(1, start=False) as cluster:
                try:
                    os.close(os.open(cluster.folder / "probe", os.O_CREAT | os.O_WRONLY | os.O_DIRECT))
                except OSError:
                    skips.skip("this file system refuses the flag")
                (node,) = cluster
                node.extra, node.data = PACK_SOON, cluster.folder / "n1-data"
                disk = FailingDisk(node.data)
                node.env = disk.env(Fault(call, "pack.new", 1, "EINVAL"))
                cluster.start_all()
                noise = [{"data": random.Random(number).randbytes(400_000).hex()} for number in range(4)]
                self.assertEqual(cluster.wait_for_leader().client.publish_lines(TOPIC, noise).status, 201)
                wait_until_packed([node])
                self.assertTrue(disk.replay().is_hit)
                self.assertNotIn("was not built", node.log_text())
                self.assertEqual(len(node.client.events(TOPIC)), len(noise))


if __name__ == "__main__":
    unittest.main()
