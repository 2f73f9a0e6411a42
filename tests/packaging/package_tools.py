"""The build, and a way to run the tools of packages."""

import os
import shlex
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/support"))

BUILD = Path(os.environ.get("WEIR_BUILD", ROOT / "build/release")).resolve()


def run(*words, **options):
    words = [str(word) for word in words]
    done = subprocess.run(words, capture_output=True, text=True, timeout=170, check=False, **options)
    if done.returncode != 0:
        raise AssertionError(f"{shlex.join(words)[:300]}\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout
