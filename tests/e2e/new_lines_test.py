#!/usr/bin/env python3
"""What CI takes for new code: .ci/new_lines in repositories of every shape that a CI clones."""

import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

NEW_LINES = Path(__file__).resolve().parents[2] / ".ci" / "new_lines"
# No settings of this machine, and names for those who commit.
WHO = {f"GIT_{role}_{what}": "test@localhost" for role in ("AUTHOR", "COMMITTER") for what in ("NAME", "EMAIL")}
ENV = {
    **{name: value for name, value in os.environ.items() if not name.startswith("GIT_")},
    **WHO,
    "GIT_CONFIG_GLOBAL": os.devnull,
    "GIT_CONFIG_NOSYSTEM": "1",
}


def run(folder, *words):
    env = {**ENV, "XDG_CACHE_HOME": str(Path(folder).parent / "cache")}
    return subprocess.run(words, cwd=folder, env=env, capture_output=True, text=True, timeout=20, check=True).stdout


class NewLines(unittest.TestCase):
    """main has `old`; the branch `work` adds `first`, then `second`."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.repository = self.folder / "repository"
        run(self.folder, "git", "init", "-q", "-b", "main", self.repository)
        self.commit("old")
        run(self.repository, "git", "checkout", "-q", "-b", "work")
        self.commit("first")
        self.commit("second")

    def commit(self, name):
        (self.repository / name).write_text(name)
        run(self.repository, "git", "add", name)
        run(self.repository, "git", "commit", "-q", "-m", name)

    def new_lines(self, folder=None, *landed):
        return json.loads(run(folder or self.repository, NEW_LINES, *landed))

    def new_files(self, folder=None, *landed):
        return [file["name"] for file in self.new_lines(folder, *landed)]

    def clone(self, *options):
        run(self.folder, "git", "clone", "-q", *options, self.repository.as_uri(), "clone")
        return self.folder / "clone"

    def test_since_the_merge_base_with_the_commit_that_is_given(self):
        run(self.repository, "git", "checkout", "-q", "main")
        self.commit("landed_meanwhile")
        run(self.repository, "git", "checkout", "-q", "work")
        self.assertEqual(self.new_files(None, "main"), ["first", "second"])

    def test_since_the_first_parent_if_nothing_else_is_known(self):
        self.assertEqual(self.new_files(), ["second"])
        self.assertEqual(self.new_files(None, "0123456789"), ["second"])

    def test_since_the_latest_commit_that_has_passed_also_in_another_clone(self):
        run(self.repository, NEW_LINES, "--passed")
        self.assertEqual(self.new_files(), [])
        self.commit("third")
        self.commit("fourth")
        self.assertEqual(self.new_files(self.clone()), ["fourth", "third"])

    def test_a_run_with_changes_that_are_not_committed_says_nothing_of_the_commit(self):
        (self.repository / "second").write_text("mended")
        run(self.repository, NEW_LINES, "--passed")
        run(self.repository, "git", "checkout", "-q", ".")
        self.assertEqual(self.new_files(), ["second"])

    def test_since_the_main_branch_of_origin(self):
        run(self.repository, "git", "checkout", "-q", "main")
        clone = self.clone()
        run(clone, "git", "checkout", "-q", "work")
        self.assertEqual(self.new_files(clone), ["first", "second"])

    def test_all_that_a_merge_brings(self):
        run(self.repository, "git", "checkout", "-q", "main")
        run(self.repository, "git", "merge", "-q", "--no-ff", "work")
        self.assertEqual(self.new_files(), ["first", "second"])

    def test_what_is_not_committed_is_new_and_what_is_removed_is_not_new(self):
        (self.repository / "old").write_text("changed")
        (self.repository / "second").unlink()
        self.assertEqual(self.new_files(None, "main"), ["first", "old"])

    def test_only_what_is_not_committed_without_a_commit_to_compare_with(self):
        clone = self.clone("--depth", "1")
        self.assertEqual(self.new_files(clone), [])
        (clone / "old").write_text("changed")
        self.assertEqual(self.new_files(clone), ["old"])
        run(self.repository, "git", "checkout", "-q", "main")
        self.assertEqual(self.new_files(), [])

    def test_a_file_that_only_moved_is_not_new_and_a_changed_one_only_where_it_changed(self):
        body = "".join(f"int number_{i};\n" for i in range(20))
        (self.repository / "a.cpp").write_text('#include "a.hpp"\n' + body)
        run(self.repository, "git", "add", "a.cpp")
        self.commit("landed")
        run(self.repository, "git", "mv", "a.cpp", "b.cpp")
        (self.repository / "b.cpp").write_text('#include "b.hpp"\n' + body)
        run(self.repository, "git", "commit", "-qam", "move")
        self.assertEqual(self.new_lines(), [])
        (self.repository / "b.cpp").write_text('#include "b.hpp"\n' + body.replace("int number_5;", "int x;\nint y;"))
        self.assertEqual(self.new_lines(), [{"name": "b.cpp", "lines": [[7, 8]]}])

    def test_a_comment_is_no_new_code_unless_it_speaks_to_the_linter(self):
        (self.repository / "a.cpp").write_text("// see here\n  // NOLINTNEXTLINE\nint a;\n")
        run(self.repository, "git", "add", "a.cpp")
        self.commit("landed")
        self.commit("next")
        (self.repository / "a.cpp").write_text("/// see there\n  // NOLINTNEXTLINE\nint a;\n")
        self.assertNotIn("a.cpp", self.new_files(None, "HEAD^"))
        (self.repository / "a.cpp").write_text("// see here\nint a;\n")
        self.assertIn("a.cpp", self.new_files(None, "HEAD^"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
