#!/usr/bin/env python3
"""`.ci/release_check` in a repository of its own, whose checks only note that they were called."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
WHO = {f"GIT_{role}_{what}": "test@localhost" for role in ("AUTHOR", "COMMITTER") for what in ("NAME", "EMAIL")}
# It stands for `make` and `.ci/run`. FAIL, STOP and EDIT name the check at which that happens.
CHECK = """#!/bin/sh
echo "${*:-ci}" | tee -a "$CALLS"
case ${1:-ci} in
  "$FAIL") exit 3 ;;
  "$STOP") kill $PPID; exec tail -f /dev/null ;;
  "$EDIT") touch edited ;;
esac
"""


class ReleaseCheck(unittest.TestCase):
    def setUp(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.repository, self.results, self.calls = folder / "repository", folder / "results", folder / "calls"
        (self.repository / ".ci").mkdir(parents=True)
        shutil.copy(ROOT / ".ci" / "release_check", self.repository / ".ci")
        for program in (folder / "make", self.repository / ".ci" / "run"):
            program.write_text(CHECK)
            program.chmod(0o755)
        self.env = {
            "PATH": f"{folder}:{os.environ['PATH']}",
            "CALLS": str(self.calls),
            "GIT_CONFIG_NOSYSTEM": "1",
        } | WHO
        self.git("init", "-q")
        self.git("add", ".")
        self.commit()

    def git(self, *words):
        return subprocess.check_output(["git", *words], cwd=self.repository, env=self.env, text=True)

    def commit(self):
        self.git("commit", "-q", "--allow-empty", "-m", "next")
        return self.git("rev-parse", "HEAD")[:10]

    def check(self, *words, **env):
        """Returns the exit code and the calls."""
        self.calls.write_text("")
        command = [self.repository / ".ci" / "release_check", self.results, *words]
        self.done = subprocess.run(command, env=self.env | env, capture_output=True, text=True, timeout=60, check=False)
        return self.done.returncode, self.calls.read_text().splitlines()

    def test_every_check_is_a_target_and_runs_once(self):
        code, calls = self.check()
        self.assertEqual((code, len(calls), calls[-1]), (0, len(set(calls)), "ci"))
        for call in calls[:-1]:
            self.assertIn(f"\n{call.split()[0]}:", (ROOT / "Makefile").read_text())
        self.assertEqual((self.results / "asan.log").read_text(), "asan\n")
        self.assertEqual(self.check(), (0, []))
        self.assertEqual(self.check("--again", "upgrade"), (0, ["upgrade"]))

    def test_after_a_fix_what_has_failed_is_repeated_with_its_seeds_and_so_is_ci(self):
        before = self.commit()
        code, calls = self.check(FAIL="sim")
        self.assertEqual((code, calls[-1]), (1, "ci"))
        self.assertRegex(self.done.stdout, rf"(?m)^sim-1 +FAILED +{before}")
        after = self.commit()
        self.assertEqual(self.check(), (0, [call for call in calls if call.startswith(("sim", "ci"))]))
        self.assertRegex(self.done.stdout, rf"(?ms)^soak +passed +{before}.*^sim-1 +passed +{after}")

    def test_it_goes_on_with_the_check_at_which_it_was_stopped(self):
        code, first = self.check(STOP="mutants")
        self.assertEqual((code, first[-1].split()[0]), (143, "mutants"))
        self.assertEqual(self.check("--list"), (1, []))
        self.assertRegex(self.done.stdout, r"(?m)^mutants +not run$")
        code, rest = self.check()
        self.assertEqual((code, set(first) & set(rest)), (0, {first[-1]}))

    def test_a_result_from_another_branch_does_not_count(self):
        self.commit()
        self.check("upgrade")
        self.git("reset", "-q", "--hard", "HEAD^")
        self.assertEqual(self.check("upgrade"), (0, ["upgrade"]))

    def test_no_result_is_kept_for_changes_that_are_not_committed(self):
        self.assertEqual(self.check(EDIT="upgrade"), (1, ["upgrade"]))
        self.assertIn("the checkout has changed", self.done.stderr)
        self.assertEqual(self.check(), (1, []))
        self.assertIn("commit or remove your changes", self.done.stderr)
        (self.repository / "edited").unlink()
        self.assertEqual(self.check("upgrade"), (0, ["upgrade"]))

    def test_an_unknown_check_is_named(self):
        self.assertEqual(self.check("soak", "simm"), (1, []))
        self.assertIn("there is no check 'simm'; choose among upgrade, soak", self.done.stderr)


if __name__ == "__main__":
    unittest.main()
