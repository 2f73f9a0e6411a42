#!/usr/bin/env python3
"""Events fill a btrfs, and retention and a removal empty it again (FAULTS 42)."""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from small_disk_case import SmallDiskCase


class SmallBtrfs(SmallDiskCase):
    def test_a_btrfs_of_400_mib_is_filled_and_emptied(self):
        self.fill_and_empty("btrfs", 40)


if __name__ == "__main__":
    unittest.main(verbosity=2)
