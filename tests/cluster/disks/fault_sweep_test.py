#!/usr/bin/env python3
"""The short form of `make sweep`: a seed of each scene, and points that need a particular rule (FAULTS 41)."""

import unittest

from fault_sweep import ANY, FOR_GOOD, OUTAGE, SCENE_OF_SEED, SCENES, Fault, Point, Sweep


class FaultSweep(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sweep = cls.enterClassContext(Sweep())

    def check(self, scene, *fault):
        self.assertTrue(self.sweep.run(scene, Fault(*fault)).disk.is_hit)

    def test_a_seed_of_each_scene_holds(self):
        for scene in SCENES:
            with self.subTest(scene):
                print(self.sweep.run_seed(SCENE_OF_SEED.index(scene)))

    def test_a_restart_does_not_trust_the_pages_of_a_failed_flush(self):
        for nth in (4, 5):
            self.check("one-flush", "fdatasync", "segment.mdb", nth, "EIO")

    def test_a_restart_flushes_the_names_that_it_finds(self):
        self.check("one-flush", "fsync", "data", 3, "KILL")  # the one after the rename to CURRENT
        self.check("one-flush", "fsync", "disk", 1, "EIO")

    def test_a_disk_that_turns_read_only_ends_the_node_and_its_restart_with_1(self):
        fault, again = Fault("write", "segment.mdb", 5, "EROFS", OUTAGE, 1000), Fault(
            ANY, ANY, 1, "EROFS", OUTAGE, 1000
        )
        self.assertTrue(self.sweep.run("pause", fault, restart_fault=again).was_hit)

    def test_a_flush_that_finds_no_room_is_not_repeated(self):
        self.check("two-flushes", "fdatasync", "begun.mdb", 4, "ENOSPC")

    def test_a_pack_whose_file_can_be_neither_flushed_nor_removed_is_written_anew(self):
        self.check("one-flush", "fsync", "pack.new", 1, "EIO", OUTAGE, 3)

    def test_a_failed_flush_of_a_received_snapshot_loses_nothing(self):
        last = self.sweep.calls_of("snapshot-receiver")["fsync", "segment.mdb"]
        self.check("snapshot-receiver", "fsync", "segment.mdb", last, "EIO")

    def test_a_snapshot_that_can_be_neither_flushed_nor_removed_is_refused_for_the_flush(self):
        last = self.sweep.calls_of("snapshot-receiver")["fsync", "segment.mdb"]
        self.check("snapshot-receiver", "fsync", "segment.mdb", last, "EROFS", OUTAGE, 1000)

    def test_a_next_file_that_cannot_be_mapped_is_no_full_disk(self):
        # The leader would hear of it, and answer the repeated ids with 507. A run with fewer mappings has no fault.
        faults = (Fault("mmap", "next.mdb", nth, "ENOMEM", FOR_GOOD) for nth in (2, 1))
        self.assertTrue(any(self.sweep.run("snapshot-receiver", fault, True).disk.is_hit for fault in faults))

    def test_a_failed_flush_stops_an_idle_node(self):
        last = self.sweep.calls_of("pause")["fdatasync", "segment.mdb"]
        # A run with fewer flushes has no fault.
        faults = (Fault("fdatasync", "segment.mdb", nth, "EIO") for nth in range(last, 0, -1))
        self.assertTrue(any(self.sweep.run("pause", fault).disk.is_hit for fault in faults))

    def test_a_restore_that_fails_in_its_last_steps_leaves_a_directory_that_is_refused(self):
        calls = self.sweep.calls_of("restore")
        for call in (("write", "CURRENT.new"), ("fsync", "data")):
            self.check("restore", *call, calls[call], "ENOSPC")

    def test_a_power_cut_does_not_bring_back_the_files_of_a_failed_certificate(self):
        last = self.sweep.calls_of("certificate")["fsync", "tls"]
        self.assertTrue(self.sweep.run("certificate", Fault("fsync", "tls", last, "EIO"), cuts_power=True).was_hit)

    def test_a_certificate_is_not_taken_back_once_its_new_ca_is_durable_in_another_directory(self):
        point = Point(self.sweep.folder, Fault("fsync", "tls", 1, "EIO"), cuts_power=False, dice=None)
        for name in ("authority", "tls"):
            (point.root / name).mkdir(parents=True)
        point.mount()
        prefixes = "--out", point.root / "tls/weir", "--ca-prefix", point.root / "authority/ca"
        code, said = point.run_with_fault("certificate", "create", "localhost", *prefixes)
        self.assertGreater(code, 0)
        self.assertIn("the files were written, but a power cut may undo that", said)
        self.assertEqual(len(list(point.root.glob("*/*"))), 4)


if __name__ == "__main__":
    unittest.main(verbosity=2)
