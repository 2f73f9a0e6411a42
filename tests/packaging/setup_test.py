#!/usr/bin/env python3
"""What `make` does before it compiles: which packages it asks apt for, and whether warnings are errors."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from package_tools import ROOT, run

# Stand-ins for the system's programs. $INSTALLED lists its packages.
PROGRAMS = {
    "dpkg-query": 'for name; do case " $INSTALLED " in *" $name "*) echo "install ok installed";; esac; done',
    "apt-get": 'echo "$*" >>asked',
    "id": "echo 0",
}


class Setup(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-setup-")))

    def install(self, packages, installed):
        """Returns the last command that apt gets, if any."""
        shutil.copy(ROOT / ".ci/install", self.folder)
        (self.folder / "packages.txt").write_text(packages)
        for name, script in PROGRAMS.items():
            (self.folder / name).write_text(f"#!/bin/sh\n{script}\n")
            (self.folder / name).chmod(0o755)
        run(self.folder / "install", env={"PATH": f"{self.folder}:/usr/bin:/bin", "INSTALLED": installed})
        asked = self.folder / "asked"
        return asked.read_text().splitlines()[-1] if asked.exists() else None

    def configure_line(self, *words):
        shutil.copy(ROOT / "Makefile", self.folder)
        commands = run("make", "--dry-run", *words, cwd=self.folder, env={"PATH": os.environ["PATH"]})
        (line,) = (line for line in commands.splitlines() if line.startswith("cmake --preset"))
        return line

    def test_any_alternative_will_do(self):
        for installed in ("old", "new"):
            self.assertIsNone(self.install("[build]\nold|new\nshell sh\n[test]\nother\n", installed))

    def test_apt_chooses_among_alternatives(self):
        self.assertRegex(self.install("[build]\nold|new\nhere\nplain\n", "here"), r"^satisfy (-\S+ )+old\|new plain$")

    def test_without_dpkg_or_apt_the_list_is_a_hint(self):
        self.install("[build]\nlibone-dev\n", "libone-dev")
        for needed in ("awk", "dirname", "env", "grep", "tr"):
            (self.folder / needed).symlink_to(shutil.which(needed))
        for absent in (["dpkg-query"], ["apt-get"], ["dpkg-query", "apt-get"]):
            with self.subTest(absent):
                for name in PROGRAMS:
                    (self.folder / name).chmod(0o644 if name in absent else 0o755)
                options = {"env": {"PATH": str(self.folder)}, "cwd": self.folder, "capture_output": True, "text": True}
                ran = subprocess.run([self.folder / "install"], **options)
                self.assertEqual(ran.returncode, 0, ran.stderr)
                self.assertIn("equivalents of these Debian packages: libone-dev", ran.stderr)
                self.assertFalse((self.folder / "asked").exists())

    def test_warnings_stop_no_build_for_use(self):
        for target in ("run", "install", "package"):
            self.assertIn("-DWEIR_WERROR=OFF", self.configure_line(target))
        self.assertIn("-DWEIR_WERROR=OFF", (ROOT / "docker/Dockerfile").read_text())

    def test_build_directory_keeps_its_choice_unless_told(self):
        (self.folder / "build/release").mkdir(parents=True)
        (self.folder / "build/release/CMakeCache.txt").touch()
        for target in ("run", "test"):
            self.assertNotIn("WEIR_WERROR", self.configure_line(target))
            self.assertIn("-DWEIR_WERROR=ON", self.configure_line(target, "WERROR=ON"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
