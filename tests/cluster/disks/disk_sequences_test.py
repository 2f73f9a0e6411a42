#!/usr/bin/env python3
"""A few of the sequences of `make disks`, which between them have each step (FAULTS 42)."""

import unittest

from disk_sequences import Sequence

SEEDS = (1, 4)
STEPS = {"remove_topics", "lower_retention", "purge_a_little", "write_small", "restart"}


class DiskSequences(unittest.TestCase):
    def test_a_full_disk_can_always_be_emptied(self):
        steps = set()
        for seed in SEEDS:
            sequence = Sequence(seed)
            self.addCleanup(lambda seed=seed, sequence=sequence: print(f"seed {seed}: {sequence.steps}"))
            sequence.run()
            steps.update(sequence.steps)
        self.assertLessEqual(STEPS, steps)


if __name__ == "__main__":
    unittest.main(verbosity=2)
