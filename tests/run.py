#!/usr/bin/env python3
"""Runs a file of tests in Python or JavaScript for ctest, which cannot see the skips of unittest and node:test.

    tests/run.py FILE    exits with 77 if nothing failed but something was skipped, and then prints the reasons
"""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parent / "support"))
import skips  # noqa: E402  (the path comes first)

# SKIP_RETURN_CODE in tests/CMakeLists.txt.
SKIPPED = 77


def run(file):
    try:
        interpreter = [sys.executable] if file.endswith(".py") else [skips.node(), "--test-reporter=spec"]
    except unittest.SkipTest:
        return 0
    status = subprocess.call([*interpreter, file])
    if status < 0:
        print(f"{file} was ended by signal {-status}")
    return status


def main(file):
    with tempfile.NamedTemporaryFile("r", prefix="weir-skips-") as notes:
        os.environ[skips.NOTES] = notes.name
        status = run(file)
        reasons = dict.fromkeys(notes.read().splitlines())
    for reason in reasons:
        print(f"SKIPPED {reason}")
    return 1 if status else SKIPPED if reasons else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]) if len(sys.argv) == 2 else __doc__)
