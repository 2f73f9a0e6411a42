"""Runs `weir` as the tests of `weir doctor` do."""

import os
import subprocess

from cluster import TIME_FACTOR, binary


def weir(*words):
    surroundings = {name: value for name, value in os.environ.items() if not name.startswith("WEIR_")}
    line = [binary(), *map(str, words)]
    return subprocess.run(line, env=surroundings, capture_output=True, text=True, timeout=60 * TIME_FACTOR, check=False)
