#!/usr/bin/env python3
"""Each client keeps 20 subscriptions and publishes on a link of 100 kbit/s that stalls, half-closes, goes offline and
returns 502, with JWTs that last seconds and a login service that fails. Every event arrives once and in order, and
there is one sign-in at a time. support/commute.py specifies the program that each language supplies.

    WEIR_COMMUTE_LAPS=10 WEIR_COMMUTE_SEED=7 commute_test.py      a longer and harder commute
"""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import binary
from commute import Commute, Commuter
from programs import FOLDER


class Commutes(unittest.TestCase):
    def ride(self, *command):
        with Commute() as commute:
            commute.ride(Commuter(*command))

    def test_cpp(self):
        self.ride(Path(binary()).with_name("commuter_in_cpp"))

    def test_python(self):
        self.ride(sys.executable, FOLDER / "commuter_in_python.py")

    def test_asyncio(self):
        self.ride(sys.executable, FOLDER / "commuter_in_python.py", "asyncio")

    def test_javascript(self):
        self.ride(skips.node(), FOLDER / "commuter_in_javascript.mjs", "auto")


if __name__ == "__main__":
    unittest.main()
