"""Unpacks the peers' Debian packages into a folder of their own. Nothing is installed, so no service starts, now or at
the next boot, and root is not needed. The names are in the groups [compare], [live] and [nats] of .ci/packages.txt."""

import re
import subprocess
from pathlib import Path

from .plan import Failed

ROOT = Path(__file__).resolve().parent.parent.parent
PEERS = ROOT / "build" / "peers"
# Debian 13. The JetStream of Debian 12 cannot fsync before it acknowledges, and falls behind in `bench/run live`.
NATS_RELEASE = "trixie"


def names(text: str, group: str = "compare") -> list[str]:
    wanted, inside = [], False
    for line in text.splitlines():
        line = line.strip()
        if line.startswith("["):
            inside = line == f"[{group}]"
        elif inside and line and not line.startswith("#"):
            wanted.append(line)
    return wanted


def apt_get(folder: Path, *words: str) -> str:
    done = subprocess.run(["apt-get", *words], cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failed(f"apt-get {' '.join(words)} failed; `apt-get update` may help:\n{done.stderr}")
    return done.stdout


def lists_of(release: str, folder: Path) -> list[str]:
    """Fetches the package lists of another release from this machine's mirror. Returns the options that make apt-get
    use them in place of its own."""
    mirrors = apt_get(folder, "indextargets", "--format", "$(REPO_URI)", "Origin: Debian", "Label: Debian").split()
    if not mirrors:
        raise Failed("apt knows no mirror of Debian; `apt-get update` may help")
    sources, lists = folder / "sources.list", folder / "lists"
    sources.write_text(f"deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] {mirrors[0]} {release} main\n")
    (lists / "partial").mkdir(parents=True, exist_ok=True)
    places = {"Etc::SourceList": sources, "Etc::SourceParts": "-", "State::Lists": lists, "Cache": folder}
    options = [f"-oDir::{name}={place}" for name, place in places.items()]
    apt_get(folder, *options, "update", "-qq", "--error-on=any")
    return options


def unpack(folder: Path, group: str = "compare", release: str | None = None) -> Path:
    """Downloads and unpacks missing packages; returns the folder that contains `usr`."""
    wanted = names((ROOT / ".ci" / "packages.txt").read_text(), group)
    done = folder / "done"
    if done.is_file() and done.read_text().split() == wanted:
        return folder / "root"
    archives = folder / "archives"
    archives.mkdir(parents=True, exist_ok=True)
    apt_get(archives, *(lists_of(release, folder) if release else ()), "download", "-qq", *wanted)
    for archive in sorted(archives.glob("*.deb")):
        subprocess.run(["dpkg-deb", "-x", archive, folder / "root"], check=True)
    done.write_text("\n".join(wanted))
    return folder / "root"


def nats() -> Path:
    return unpack(PEERS / "nats", "nats", NATS_RELEASE)


def nats_server() -> str:
    return program(nats(), "nats-server")


def version(folder: Path, package: str) -> str:
    """The upstream version of a package that was unpacked into `folder`."""
    debian_version = only(folder / "archives", f"{package}_*.deb").name.split("_")[1]
    return re.split(r"[-+~]", debian_version.rpartition("%3a")[2])[0]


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
