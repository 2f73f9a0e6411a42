"""Packages of npm's registry, for tests."""

import subprocess

import skips


def install(folder, *packages):
    """Installs packages like `ws@8` in the folder, without running anything of theirs."""
    line = [skips.program("npm"), "install", "--no-audit", "--no-fund", "--ignore-scripts", *packages]
    done = subprocess.run(line, cwd=folder, capture_output=True, text=True, timeout=120, check=False)
    if done.returncode != 0:
        skips.missing(f"npm cannot install {' '.join(packages)}: {done.stderr[-300:]}")
