#!/usr/bin/env python3
"""No skip passes for a success: tests/run.py and .ci/skipped under the real ctest."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))
import skips  # noqa: E402  (the path comes first)

ABSENT = "no-such-program"
IN_PYTHON = """import sys, unittest
sys.path.insert(0, {folder!r})
import skips
{of_class}
class T(unittest.TestCase):
    {of_test}
    def test_a(self): {a}
    def test_b(self): {b}
unittest.main()
"""
IN_JAVASCRIPT = """import {{test}} from "node:test";
import {{needs, unless}} from "{folder}/skips.js";
test("a", {options}, () => {{}});
"""


def in_python(of_class="", of_test="", a="pass", b="pass"):
    return IN_PYTHON.format(folder=str(ROOT / "tests/support"), of_class=of_class, of_test=of_test, a=a, b=b)


def in_javascript(options):
    return IN_JAVASCRIPT.format(folder=(ROOT / "tests/clients_js").as_uri(), options=options)


class Skips(unittest.TestCase):
    def run_ctest(self, files, **variables):
        """Returns {file: its status in ctest}, and the lines of .ci/skipped."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        with open(folder / "CTestTestfile.cmake", "w") as tests:
            for name, text in files.items():
                (folder / name).write_text(text)
                print(f'add_test({name} "{sys.executable}" "{ROOT}/tests/run.py" {name})', file=tests)
                print(f"set_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77)", file=tests)
        line = [shutil.which("ctest"), "--output-junit", "report.xml"]
        environment = {**os.environ, "CI": "", **variables}
        subprocess.run(line, cwd=folder, env=environment, capture_output=True, timeout=200, check=False)
        cases = ElementTree.parse(folder / "report.xml").iter("testcase")
        said = subprocess.check_output([ROOT / ".ci/skipped", folder / "report.xml"], text=True)
        return {case.get("name"): case.get("status") for case in cases}, said.splitlines()

    def test_a_skip_is_shown_with_its_reason_also_in_ci(self):
        files = {
            "holds.py": in_python(of_test="@skips.unless(True, 'no root')"),
            "test.py": in_python(of_test="@skips.unless(False, 'no root')", a="self.fail()"),
            "class.py": in_python(of_class="@skips.unless(False, 'no root')", b="self.fail()"),
            "part.py": in_python(b="skips.note('no Node')"),
        }
        statuses, said = self.run_ctest(files, CI="true")
        self.assertEqual(statuses, dict.fromkeys(files, "notrun") | {"holds.py": "run"})
        wanted = ["test.py: test_a: no root", "class.py: T: no root", "part.py: test_b: no Node"]
        self.assertEqual(said, [f"SKIPPED in {line}" for line in wanted])

    def test_a_skip_hides_no_failure(self):
        files = {"fails.py": in_python(a="skips.skip('no root')", b="self.fail()"), "exits.py": "exit(77)"}
        self.assertEqual(self.run_ctest(files), (dict.fromkeys(files, "fail"), []))

    def test_a_missing_program_fails_only_in_ci(self):
        files = {"tool.py": in_python(of_test=f"@skips.needs('{ABSENT}')")}
        said = [f"SKIPPED in tool.py: test_a: {ABSENT} is not installed"]
        self.assertEqual(self.run_ctest(files), ({"tool.py": "notrun"}, said))
        self.assertEqual(self.run_ctest(files, CI="true"), ({"tool.py": "fail"}, []))

    @skips.needs_node
    def test_javascript_does_the_same(self):
        files = {
            "there.mjs": in_javascript("needs('sh')"),
            "nature.mjs": in_javascript("unless(false, 'no root')"),
            "tool.mjs": in_javascript(f"needs('{ABSENT}')"),
        }
        statuses, said = self.run_ctest(files)
        self.assertEqual(list(statuses.values()), ["run", "notrun", "notrun"])
        self.assertEqual(said, ["SKIPPED in nature.mjs: no root", f"SKIPPED in tool.mjs: {ABSENT} is not installed"])
        self.assertEqual(list(self.run_ctest(files, CI="true")[0].values()), ["run", "notrun", "fail"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
