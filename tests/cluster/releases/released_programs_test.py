#!/usr/bin/env python3
"""Programs for the clients of the last release work unchanged with today's clients, and with that release's broker.

Needs $WEIR_RELEASED_BINARY, the `weir` of that release; `make upgrade` builds it.
"""

import shutil
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from programs import ROOT, drivers
from released_programs import Programs
from releases import highest_level, released


class TodaysClients(Programs, unittest.TestCase):
    release, level = "abd742a", 6

    @classmethod
    def setUpClass(cls):
        cls.binary = released()
        if highest_level(cls.binary) < cls.level:
            skips.skip(f"the released broker is older than the rules of {cls.release}")
        super().setUpClass()
        clients = cls.released.parents[1] / "clients"
        shutil.rmtree(clients)
        clients.symlink_to(ROOT / "clients")

    def test_cpp(self):
        """With today's driver: the build has no other."""
        self.follow("cpp", "cpp", drivers()["cpp"], self.rules)


if __name__ == "__main__":
    unittest.main()
