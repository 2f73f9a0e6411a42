#!/usr/bin/env python3
"""Programs for the clients of earlier releases work unchanged with today's clients, and with a released broker.

Needs $WEIR_RELEASED_BINARY, the `weir` of the last release; `make upgrade` builds it.
"""

import shutil
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import TIME_FACTOR, binary
from programs import ROOT
from released_programs import Programs
from releases import highest_level, released


class TodaysClients(Programs):
    level = 0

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
        """Compiles that release's driver with today's headers and library."""
        if TIME_FACTOR != 1:
            skips.skip("a library with a sanitizer needs the flags of its build")
        driver = self.released / "driver_in_cpp"
        library = Path(binary()).parent / "clients/archive/libweir_client.a"
        libraries = (library, "-lboost_json", "-lssl", "-lcrypto", "-pthread")
        subprocess.run(["c++", "-std=c++23", "-I", ROOT, f"{driver}.cpp", "-o", driver, *libraries], check=True)
        self.follow("cpp", "cpp", (driver,), self.rules)


class OfLevel6(TodaysClients, unittest.TestCase):
    release, level = "abd742a", 6


class OfLevel7(TodaysClients, unittest.TestCase):
    release, level, home = "afda9e1", 7, "tests/support"


if __name__ == "__main__":
    unittest.main()
