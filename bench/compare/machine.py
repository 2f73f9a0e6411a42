"""Checks the machine before a measurement and describes it afterwards; used by every command here."""

import argparse
import os
import platform
import signal
import sys
import tempfile
from collections.abc import Iterable
from pathlib import Path

from processes import is_in_memory


def load() -> str:
    return " ".join(f"{value:.1f}" for value in os.getloadavg())


def description() -> str:
    lines = Path("/proc/cpuinfo").read_text().splitlines()
    model = next((line.split(":")[1].strip() for line in lines if line.startswith("model name")), platform.machine())
    return f"{os.cpu_count()} × {model}, {platform.system()} {platform.release()}"


def absolute(path: str) -> Path:
    """The type of arguments that name programs: these run in folders of their own."""
    return Path(path).resolve()


def add_weir(parser: argparse.ArgumentParser) -> None:
    """Adds --weir."""
    default = Path(__file__).resolve().parents[2] / "build" / "release" / "weir"
    parser.add_argument("--weir", type=absolute, default=default, help="the binary to measure")


def prepare(command: str, folder: Path | None, programs: Iterable[Path]) -> None:
    """Ends the command if `folder` (None: the folder for temporary files) is missing or in memory, or a program is
    missing. Makes SIGTERM end the command as Ctrl-C does: through every `with`, which stops what was started."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    folder = folder or Path(tempfile.gettempdir())
    if not folder.is_dir():
        sys.exit(f"{command}: {folder} is not a folder; create it, or choose another one with --dir")
    if is_in_memory(folder.resolve()):
        sys.exit(f"{command}: {folder} is in memory, where a flush costs nothing; choose a disk with --dir")
    for program in programs:
        if not program.exists():
            build = f"cmake --build --preset release --target {program.name}"
            sys.exit(f"{command}: {program} is missing; build it: {build}")
