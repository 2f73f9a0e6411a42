#!/usr/bin/env python3
"""What builds weir for arm64 on other machines. If $WEIR_ARM64_ROOT names a folder, packaging/arm64.sh makes its Debian
there as root, builds the packages, and has qemu run some tests, which takes long."""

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
import skips  # noqa: E402  (the path comes first)

SCRIPT = ROOT / "packaging/arm64.sh"
PACKAGES = ROOT / "build/arm64/packages"
COMPILER = "aarch64-linux-gnu-g++"
PROJECT = """
cmake_minimum_required(VERSION 4.4)
project(sample VERSION 1.0 LANGUAGES CXX)
file(WRITE ${PROJECT_BINARY_DIR}/facts "${CMAKE_CROSSCOMPILING} ${CMAKE_SYSTEM_PROCESSOR}")
set(CPACK_GENERATOR DEB)
include(CPack)
"""
# Formats, files, encryption, and a cluster whose members are processes for arm64.
EMULATED = ["wire_test", "storage_test", "tls_test", "tests/cluster/publishing/ids_test.py"]
BOUND_S = 3 * 3600


def run(*words, bound_s=60, **options):
    words = [str(word) for word in words]
    done = subprocess.run(words, capture_output=True, text=True, timeout=bound_s, check=False, **options)
    assert done.returncode == 0, f"{' '.join(words)}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout


def build_packages():
    """The names in the section [build] of the list of packages."""
    section = re.search(r"^\[build\]\n(.*?)^\[", (ROOT / ".ci/packages.txt").read_text(), re.M | re.S)[1]
    return {line.split()[0] for line in section.splitlines() if line and not line.startswith("#")}


class Arm64(unittest.TestCase):
    def test_preset_and_toolchain_configure(self):
        self.assertIn('"arm64"', run("cmake", "--list-presets", cwd=ROOT))
        with tempfile.TemporaryDirectory(prefix="weir-arm64-") as name:
            folder = Path(name)
            (folder / "CMakeLists.txt").write_text(PROJECT)
            # To configure, any compiler will do.
            (folder / COMPILER).symlink_to(shutil.which(COMPILER) or shutil.which("g++"))
            toolchain = ROOT / "packaging/arm64.cmake"
            path = {**os.environ, "PATH": f"{folder}:{os.environ['PATH']}"}
            run("cmake", "-S", folder, "-B", folder / "build", "--toolchain", toolchain, env=path)
            self.assertEqual((folder / "build/facts").read_text(), "TRUE aarch64")
            config = (folder / "build/CPackConfig.cmake").read_text()
            self.assertIn('set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE "arm64")', config)

    def test_libraries_are_for_arm64_and_programs_for_this_machine(self):
        wanted = run(SCRIPT, "--wanted").strip().split(", ")
        native = {name.removesuffix(":native") for name in wanted if name.endswith(":native")}
        libraries = {name for name in wanted if ":" not in name}
        self.assertEqual(len(native) + len(libraries), len(wanted), wanted)
        self.assertEqual(libraries, {name for name in build_packages() if name.endswith("-dev")})
        self.assertIn("g++-aarch64-linux-gnu", native)
        self.assertEqual(build_packages() - libraries - native, {"g++"})


@skips.unless(os.environ.get("WEIR_ARM64_ROOT"), "WEIR_ARM64_ROOT names no folder")
class Build(unittest.TestCase):
    def test_packages_are_made(self):
        run(SCRIPT, bound_s=BOUND_S)
        for name in ("weir", "weir-dev"):
            (package,) = PACKAGES.glob(f"{name}_*_arm64.deb")
            self.assertEqual(run("dpkg-deb", "--field", package, "Architecture"), "arm64\n")
        (package,) = PACKAGES.glob("weir_*_arm64.deb")
        # The image for arm64 has the same libraries as the one for this machine.
        libraries = re.findall(r"\blib[\w.+-]+", run("dpkg-deb", "--field", package, "Depends"))
        self.assertIn("libssl3", libraries)
        installed = (ROOT / "docker/Dockerfile").read_text().split("FROM debian:12-slim")[1]
        self.assertEqual(set(libraries) - set(re.findall(r"\blib[\w.+-]+", installed)), set())

    def test_qemu_runs_tests(self):
        for test in EMULATED:
            with self.subTest(test):
                run(SCRIPT, test, bound_s=BOUND_S)


if __name__ == "__main__":
    unittest.main(verbosity=2)
