#!/usr/bin/env python3
"""Follows docs/guides/deploying.md: its commands, and the tests of its examples."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from cluster import TIME_FACTOR, Cluster, binary  # noqa: E402  (the path comes first)
from manual import DOCS, blocks  # noqa: E402
from transcripts import matches  # noqa: E402

PAGE = "guides/deploying.md"
DECLARATIONS = DOCS / "examples/pipeline/pipeline.toml"


class Deploying(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.directory / "weir").symlink_to(binary())
        (self.directory / "python3").symlink_to(sys.executable)
        others = {name: value for name, value in os.environ.items() if not name.startswith("WEIR_")}
        self.env = {**others, "PATH": f"{self.directory}:{os.environ['PATH']}", "PYTHONDONTWRITEBYTECODE": "1"}

    def shell(self, command: str, directory: Path) -> subprocess.CompletedProcess:
        return subprocess.run(
            ["bash", "-ec", command],
            cwd=directory,
            env=self.env,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=120 * TIME_FACTOR,
            check=False,
        )

    def test_the_commands_print_what_the_page_says(self) -> None:
        self.assertEqual(blocks(PAGE, "Declare", "toml"), [DECLARATIONS.read_text()])
        shutil.copy(DECLARATIONS, self.directory)
        self.env["WEIR_SERVER"] = self.enterContext(Cluster(1))["n1"].http_address
        for step in "Declare", "Change", "Tokens":
            for part in re.split(r"^\$ ", "".join(blocks(PAGE, step, "console")), flags=re.M)[1:]:
                command, *expected = part.splitlines()
                ran = self.shell(command, self.directory)
                self.assertTrue(matches(expected, ran.stdout), f"$ {command}\n{ran.stdout}\nthe page says {expected}")
                self.assertEqual(ran.returncode, int("nothing was changed" in part), ran)

    def test_each_test_of_the_examples_has_a_broker_of_its_own(self) -> None:
        (commands,) = blocks(PAGE, "Test")
        for command, passed in zip(commands.splitlines(), ("Ran 2 tests", "pass 2"), strict=True):
            ran = self.shell(command, DOCS.parent)
            self.assertEqual(ran.returncode, 0, ran.stdout)
            self.assertIn(passed, ran.stdout)


if __name__ == "__main__":
    unittest.main(verbosity=2)
