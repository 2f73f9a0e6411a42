"""Unpacks the peers' Debian packages into a folder of their own. Nothing is installed, so no service starts, now or at
the next boot, and root is not needed. The names are in the groups [compare] and [live] of .ci/packages.txt."""

import subprocess
from pathlib import Path

from .plan import Failed

ROOT = Path(__file__).resolve().parent.parent.parent


def names(text: str, group: str = "compare") -> list[str]:
    wanted, inside = [], False
    for line in text.splitlines():
        line = line.strip()
        if line.startswith("["):
            inside = line == f"[{group}]"
        elif inside and line and not line.startswith("#"):
            wanted.append(line)
    return wanted


def unpack(folder: Path, group: str = "compare") -> Path:
    """Downloads and unpacks missing packages; returns the folder that contains `usr`."""
    wanted = names((ROOT / ".ci" / "packages.txt").read_text(), group)
    done = folder / "done"
    if done.is_file() and done.read_text().split() == wanted:
        return folder / "root"
    archives = folder / "archives"
    archives.mkdir(parents=True, exist_ok=True)
    got = subprocess.run(
        ["apt-get", "download", "-qq", *wanted], cwd=archives, capture_output=True, text=True, check=False
    )
    if got.returncode != 0:
        raise Failed(f"apt-get download failed; `apt-get update` may help:\n{got.stderr}")
    for archive in sorted(archives.glob("*.deb")):
        subprocess.run(["dpkg-deb", "-x", archive, folder / "root"], check=True)
    done.write_text("\n".join(wanted))
    return folder / "root"


def from_npm(folder: Path, package: str) -> Path:
    """Installs NAME@VERSION if it is missing, without running anything of it; returns its directory."""
    prefix = folder / package
    directory = prefix / "node_modules" / package.rpartition("@")[0]
    if not directory.is_dir():
        command = ["npm", "install", f"--prefix={prefix}", "--no-audit", "--no-fund", "--ignore-scripts", package]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Failed(f"npm cannot install {package}:\n{done.stderr}")
    return directory


def program(root: Path, name: str) -> str:
    for place in ("usr/sbin", "usr/bin"):
        if (root / place / name).exists():
            return str(root / place / name)
    raise Failed(f"{name} is in none of the packages")


def only(root: Path, pattern: str) -> Path:
    """Returns the only path that matches `pattern`, which stands for a version number."""
    found = sorted(root.glob(pattern))
    if len(found) != 1:
        raise Failed(f"{len(found)} paths are called {pattern} in {root}; remove {root.parent} to unpack it anew")
    return found[0]


def environment(root: Path) -> dict[str, str]:
    folders = [str(path) for path in root.glob("usr/lib/*-linux-gnu")]
    return {"LD_LIBRARY_PATH": ":".join(folders)}
