"""What a program gets through the JavaScript and Python clients. bench/clients/ has the programs."""

import shutil
import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from . import packages, peers
from .packages import PEERS, ROOT
from .plan import Benchmark, Failed, Figures, Step, Table, Trial, single
from .testbed import RATE, Testbed, generate

AT_ONCE = 64
# A program that publishes through the producer does not wait for each event.
PYTHON_AT_ONCE = {"asyncio": AT_ONCE, "producer": 10_000}
CLIENT_CPU = "client cpu s/M"
NATS_PACKAGE = "nats@2.29.3"
NATS_ROW = "npm nats, JetStream R3, default flushing"
PROGRAMS = ROOT / "bench" / "clients"
# Debian's, which has the aiohttp that `make test` installs.
PYTHON = shutil.which("python3", path="/usr/bin") or sys.executable


def figures(trial: Trial, command: Sequence[object], servers: str, at_once: int) -> Figures:
    seconds = trial.options.seconds
    run = generate(trial, [*command, "--servers", servers, "--at-once", at_once, "--seconds", seconds], seconds)
    if not run["events"]:
        raise Failed("no event was counted while it was measured")
    return {RATE: run["events"] / run["seconds"], CLIENT_CPU: run["cpu_seconds"] * 1e6 / run["events"]}


def node(trial: Trial, *arguments: object) -> list[object]:
    return ["node", PROGRAMS / "publish.mjs", "--warm-up", trial.options.warm_up, *arguments]


def to_weir(trial: Trial, command: Sequence[object], at_once: int) -> Figures:
    """Like the client of NATS, it talks to the leader."""
    with Testbed(trial) as bed:
        leader = bed.wait_for_leader()
        brokers = sorted(bed, key=lambda broker: broker is not leader)
        return figures(trial, command, ",".join(f"http://{broker.http_address}" for broker in brokers), at_once)


def through_javascript(checkout: Path, at_once: int, trial: Trial) -> Figures:
    return to_weir(trial, node(trial, "--client", checkout / "clients" / "js"), at_once)


def through_python(checkout: Path, mode: str, trial: Trial) -> Figures:
    command = [PYTHON, "-B", PROGRAMS / "publish.py", "--client", checkout / "clients" / "python"]
    return to_weir(trial, [*command, "--mode", mode], PYTHON_AT_ONCE[mode])


def install_nats() -> Path:
    return packages.from_npm(PEERS, NATS_PACKAGE)


def through_nats(at_once: int, trial: Trial) -> Figures:
    command = node(trial, "--nats", install_nats())
    with peers.Servers(trial.options.dir, packages.nats()) as servers:
        return figures(trial, command, peers.Nats().start(servers), at_once)


def tables(options: Namespace) -> list[Table]:
    earlier = options.earlier
    if earlier and not (earlier / "clients").is_dir():
        raise Failed(f"--earlier: {earlier} is no checkout of weir")

    def javascript(name: str, title: str, at_once: int) -> Table:
        checkouts = {"weir": ROOT} | ({"weir, the earlier client": earlier} if earlier else {})
        steps = [single(row, partial(through_javascript, checkout, at_once)) for row, checkout in checkouts.items()]
        return Table(name, title, [single(NATS_ROW, partial(through_nats, at_once)), *steps], (RATE,))

    def python(row: str, checkout: Path, mode: str) -> Step:
        return single(row, partial(through_python, checkout, mode))

    steps = [python("asyncio, the earlier client", earlier, "asyncio")] if earlier else []
    steps += [python("asyncio", ROOT, "asyncio"), python("blocking producer", ROOT, "producer")]
    return [
        javascript("js_concurrent", f"JavaScript, {AT_ONCE} publishes at a time", AT_ONCE),
        javascript("js_sequential", "JavaScript, one publish at a time", 1),
        Table("python", f"Python, asyncio with {AT_ONCE} publishes at a time", steps, (RATE,)),
    ]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--earlier", type=Path, help="a checkout of an earlier release, whose clients are measured too")


CLIENTS = Benchmark("clients", "publishing through the JavaScript and Python clients, beside NATS", tables, add_options)
