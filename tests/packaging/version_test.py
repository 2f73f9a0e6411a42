#!/usr/bin/env python3
"""values/version.cmake: versions name their commit and rise with it, however the sources have come."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/support"))
import skips

TIME_S = 1_795_215_001
MANIFESTS = "clients/js/package.json", "clients/python/pyproject.toml"


def numbers(version):
    return tuple(map(int, version.split(".")))


def version_in(manifest):
    return numbers(re.search(r'(?m)^ *"?version"? ?[:=] "(.*)"', manifest)[1])


def run(*words, **variables):
    environment = {"PATH": os.environ["PATH"], **variables}
    return subprocess.run(
        list(map(str, words)), env=environment, capture_output=True, text=True, timeout=60, check=True
    ).stdout.strip()


class Version(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-version-")))
        self.source = self.folder / "source"
        (self.source / "values").mkdir(parents=True)
        shutil.copy(ROOT / ".gitattributes", self.source)
        # Not a copy: these sources may themselves come from an archive.
        (self.source / "values/archived_commit.txt").write_text("$Format" + ":%ct %H$\n")
        self.git("init")
        self.git("add", ".")

    def git(self, *words, **variables):
        return run(
            "git", "-C", self.source, "-c", "user.name=test", "-c", "user.email=test@localhost", *words, **variables
        )

    def commit(self, time_s=TIME_S):
        self.git("commit", "--allow-empty", "-m", "step", GIT_COMMITTER_DATE=f"{time_s} +0900")
        return self.git("rev-parse", "HEAD")[:7]

    def version(self, source=None, **variables):
        defined = ["-DRELEASE=0.2.0", f"-DSOURCE={source or self.source}", f"-DOUT={self.folder}"]
        run("cmake", *defined, "-P", ROOT / "values/version.cmake", **variables)
        return (self.folder / "version.txt").read_text().strip()

    def test_later_commits_sort_later_for_dpkg(self):
        versions = ["0.1.0", "0.2.0"]
        for _ in range(11):  # in one second, as a rebase makes them
            commit = self.commit()
            versions.append(self.version())
        self.assertEqual(versions[-1], f"0.2.0+20261120225001.11.g{commit}")
        self.commit(TIME_S + 1)
        self.git("clone", "--depth=1", f"file://{self.source}", self.folder / "shallow")
        versions += [self.version(self.folder / "shallow"), "0.2.1"]
        for earlier, later in zip(versions, versions[1:]):
            run("dpkg", "--compare-versions", earlier, "lt", later)

    def test_the_source_is_rewritten_only_for_another_commit(self):
        self.commit()
        self.version()
        generated = self.folder / "version.cpp"
        os.utime(generated, (1, 1))
        self.version()
        self.assertEqual(generated.stat().st_mtime, 1)
        self.commit()
        self.assertIn(self.version(), generated.read_text())

    def test_a_clone_keeps_the_bytes_although_git_converts_line_ends(self):
        (self.source / "script").write_bytes(b"a\nb\n")
        self.git("add", "script")
        self.commit()
        self.git("clone", "--config=core.autocrlf=true", self.source, self.folder / "windows")
        self.assertEqual((self.folder / "windows/script").read_bytes(), b"a\nb\n")

    def test_sources_without_git_have_a_version_too(self):
        commit = self.commit()
        self.git("archive", "--prefix=archived/", "-o", self.folder / "source.tar", "HEAD")
        run("tar", "-C", self.folder, "-xf", self.folder / "source.tar")
        self.assertEqual(self.version(self.folder / "archived"), f"0.2.0+20261120225001.0.g{commit}")
        inside = self.source / "copy"  # of a repository that is not its own
        shutil.copytree(self.source / "values", inside / "values")
        self.assertEqual(self.version(inside), "0.2.0")
        self.assertEqual(self.version(inside, WEIR_COMMIT=f"{TIME_S} abcdef0123"), "0.2.0+20261120225001.0.gabcdef0")


class Clients(unittest.TestCase):
    """Package managers keep what they have installed unless the version rises."""

    def test_they_have_the_version_of_the_broker(self):
        stated = re.search(r"project\(weir VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
        for manifest in MANIFESTS:
            self.assertEqual(version_in((ROOT / manifest).read_text()), numbers(stated), "`make version` sets it")

    def test_one_that_differs_from_the_last_release_has_a_higher_version(self):
        release = re.search(r"(?m)^RELEASE \?= (\S+)", (ROOT / "Makefile").read_text())[1]
        for manifest in MANIFESTS:
            try:
                released = run("git", "-C", ROOT, "show", f"{release}:{manifest}")
            except subprocess.CalledProcessError:
                skips.skip(f"this checkout lacks the history of {release}")
            if run("git", "-C", ROOT, "diff", "--name-only", release, "--", Path(manifest).parent):
                self.assertGreater(version_in((ROOT / manifest).read_text()), version_in(released), manifest)


if __name__ == "__main__":
    unittest.main(verbosity=2)
