"""Programs of Debian packages that would start a service if they were installed ([watch] in .ci/packages.txt)."""

import fcntl
import re
import shutil
import subprocess
from pathlib import Path

import skips
from cluster import binary


def unpack(package, folder):
    folder.mkdir(parents=True, exist_ok=True)
    for command in (["apt-get", "download", "-qq", package], ["sh", "-c", "dpkg-deb -x ./*.deb . && rm ./*.deb"]):
        try:
            done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=100, check=False)
        except (OSError, subprocess.TimeoutExpired) as error:
            skips.missing(f"apt cannot fetch {package}: {error}")
        if done.returncode != 0:
            skips.missing(f"apt cannot fetch {package}: {done.stderr}")


def programs_of(package, *paths):
    """Where the programs are that have these paths in the package. If the machine lacks them, the package is unpacked
    beside the binary: nothing is installed, so no service starts."""
    unpacked = Path(binary()).parent / f"{package}-package"
    places = [shutil.which(Path(path).name) or shutil.which(f"/{path}") or unpacked / path for path in paths]
    # Tests that need the same package run at the same time.
    with open(unpacked.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not all(Path(place).exists() for place in places):
            unpack(package, unpacked)
        # Some releases have a package of its own for a program, as Debian 13 has for promtool.
        for place in map(Path, places):
            if not place.exists():
                unpack(place.name, unpacked)
    return places


def libraries_of(package):
    """An LD_LIBRARY_PATH with the libraries that an unpacked package needs and the machine lacks."""
    unpacked = Path(binary()).parent / f"{package}-libraries"
    with open(unpacked.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not unpacked.exists():
            line = ["apt-get", "install", "--simulate", "--no-install-recommends", package]
            planned = subprocess.run(line, capture_output=True, text=True, check=False).stdout
            for library in re.findall(r"^Inst (lib\S+) \(", planned, re.M):
                unpack(library, unpacked)
    return ":".join(sorted({str(library.parent) for library in unpacked.rglob("*.so*")}))
