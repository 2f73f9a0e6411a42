"""The build and the example program, for tests of the installed library."""

import os
import shlex
import shutil
import subprocess
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BUILD = Path(os.environ.get("WEIR_BUILD", ROOT / "build/release")).resolve()
PROGRAM = HERE / "program"


def run(*words, **options):
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=120, **options)
    if done.returncode != 0:
        raise AssertionError(f"{shlex.join(str(word) for word in words)}\n{done.stdout[-2000:]}{done.stderr[-4000:]}")
    return done.stdout


def make_repository(folder):
    """Makes a git repository of these sources, as they are now, and returns its URL."""
    unwanted = shutil.ignore_patterns(".git", "build", "node_modules", "__pycache__")
    shutil.copytree(ROOT, folder, ignore=unwanted)
    git = ("git", "-C", folder, "-c", "user.name=weir", "-c", "user.email=weir@localhost")
    for words in (("init", "--quiet", "--initial-branch=main"), ("add", "."), ("commit", "--quiet", "-m", "weir")):
        run(*git, *words)
    return f"file://{folder}"
