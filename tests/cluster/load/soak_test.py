#!/usr/bin/env python3
"""A short run of `make soak`, with the stand-in for S3 and a new seed each time; set WEIR_SEED to repeat a failure."""

import os
import random
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from soak import Soak

SECONDS = 10
KILLS = 3


class ShortSoak(unittest.TestCase):
    def test_a_cluster_that_is_hurt_keeps_its_promises(self):
        seed = int(os.environ.get("WEIR_SEED") or random.SystemRandom().randrange(1 << 32))
        print(f"WEIR_SEED={seed}", flush=True)
        soak = Soak(seed)
        found, stored = soak.run(SECONDS, KILLS)
        self.assertEqual(found, [])
        self.assertGreater(stored, 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
