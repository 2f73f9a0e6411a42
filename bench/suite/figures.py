"""Measures every figure that README.md and bench/README.md publish, with one binary on this machine, and writes their
tables and charts. If it is stopped, or a part fails, the next call goes on with the parts that are missing."""

import argparse
import datetime
import hashlib
import json
import os
import platform
import re
import shlex
import shutil
import subprocess
import tempfile
import time
from collections.abc import Mapping
from pathlib import Path

from . import packages, published
from .main import absolute, exiting_as, machine, parse, run
from .packages import PEERS, ROOT
from .plan import Failed
from .published import Results

PAGES = (ROOT / "README.md", ROOT / "bench" / "README.md")
CHARTS = ROOT / "docs" / "images"
BLOCK = re.compile(r"(<!-- figures: (\S+) -->\n).*?(<!-- end -->)", re.DOTALL)


def conditions(weir: Path) -> dict[str, str]:
    """Parts that were measured under other conditions are measured again."""
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / (1 << 30)
    return {
        "build": subprocess.run([weir, "--version"], capture_output=True, text=True, check=True).stdout.strip(),
        "digest": hashlib.sha256(weir.read_bytes()).hexdigest(),
        "machine": f"{machine().rpartition(',')[0]}, {memory_gib:.0f} GiB",
        "system": platform.freedesktop_os_release()["PRETTY_NAME"],
    }


def peer_versions() -> dict[str, str]:
    return {
        "NATS": packages.version(PEERS / "nats", "nats-server"),
        "Redis": packages.version(PEERS, "redis-server"),
        "etcd": packages.version(PEERS, "etcd-server"),
        "Nchan": packages.version(PEERS / "live", "libnginx-mod-nchan"),
    }


def measure_part(name: str, options: argparse.Namespace, under: Mapping[str, str]) -> bool:
    """Returns whether the part is complete."""
    words, folder = shlex.split(published.PARTS[name]), options.out / name
    stamp, expected = folder / "done", json.dumps([words, under])
    if stamp.is_file() and stamp.read_text() == expected:
        return True
    shutil.rmtree(folder, ignore_errors=True)
    began = time.monotonic()
    one = parse([*words, "--weir", str(options.weir), "--dir", str(options.dir), "--out", str(folder)])
    is_complete = not run(one.benchmark, one).failures
    print(f"{name}: {'done' if is_complete else 'FAILED'} after {time.monotonic() - began:.0f} s", flush=True)
    if is_complete:
        stamp.write_text(expected)
    return is_complete


def results_in(out: Path, under: Mapping[str, str]) -> Results:
    files = {name: packages.only(out / name, "*.json") for name in published.PARTS}
    samples = {name: json.loads(file.read_text())["samples"]["weir"] for name, file in files.items()}
    last = datetime.date.fromtimestamp(max(file.stat().st_mtime for file in files.values()))
    return Results(samples, {**under, **peer_versions(), "month": f"{last:%B %Y}"})


def filled(page: str, results: Results) -> str:
    def block(found: re.Match[str]) -> str:
        if found[2] not in published.BLOCKS:
            raise Failed(f"no figures are called '{found[2]}'; choose among {', '.join(published.BLOCKS)}")
        return f"{found[1]}{published.BLOCKS[found[2]](results)}\n{found[3]}"

    return BLOCK.sub(block, page)


def publish(options: argparse.Namespace) -> None:
    if not options.weir.is_file():
        raise Failed(f"{options.weir} is missing; `make figures` builds it")
    if os.geteuid() != 0:
        raise Failed("Nchan can only be started by root")
    under = conditions(options.weir)
    if failed := [name for name in published.PARTS if not measure_part(name, options, under)]:
        raise Failed(f"no page was changed, because these parts have failed: {', '.join(failed)}. Call it again")
    results = results_in(options.out, under)
    for page, text in [(page, filled(page.read_text(), results)) for page in PAGES]:
        page.write_text(text)
    for name, chart in published.CHARTS.items():
        shutil.copyfile(options.out / chart, CHARTS / name)


def main() -> None:
    parts = "\n".join(f"  {name}: bench/run {words}" for name, words in published.PARTS.items())
    parser = argparse.ArgumentParser(
        "bench/figures", None, __doc__, f"parts:\n{parts}", formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--weir", type=absolute, default=ROOT / "build/release/weir", help="the binary to measure")
    parser.add_argument("--dir", type=absolute, default=tempfile.gettempdir(), help="for the brokers' data, on a disk")
    parser.add_argument("--out", type=absolute, default=ROOT / "build/figures", help="for every run of every part")
    with exiting_as(parser.prog):
        publish(parser.parse_args())
