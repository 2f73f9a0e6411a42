"""Runs a command of `weir`, and asks a node for the digest of its state."""

import subprocess

from cluster import TIME_FACTOR, binary


def weir(*words, code=0, stdin=subprocess.DEVNULL):
    """Runs a command of `weir`; returns its output, stdout first."""
    ran = subprocess.run(
        [binary(), *map(str, words)], stdin=stdin, capture_output=True, text=True, timeout=60 * TIME_FACTOR
    )
    said = ran.stdout + ran.stderr
    assert ran.returncode == code, f"weir {' '.join(map(str, words))}: exit {ran.returncode}, not {code}: {said}"
    return said


def digest(said, line):
    return next(each for each in said.splitlines() if each.startswith(line)).split("digest ")[1]
