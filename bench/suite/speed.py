"""The speed that users get, each row beside a yardstick: an earlier build, the machine's floor, an empty broker, or
NATS. The events are varied JSON with random ids."""

import tempfile
from argparse import ArgumentParser, Namespace
from dataclasses import replace
from functools import partial

from . import clients
from .plan import Benchmark, Figures, Table, Trial, single
from .rates import BATCHES, ONE
from .start import wait_until_quiet
from .testbed import CPU, NO_PACKS, P50, P99, RATE, Testbed, generate

LOADS = {
    "WebSocket, 1,000 in flight": "pub --protocol ws --in-flight 1000",
    "HTTP, 64 clients": "pub --protocol http --clients 64",
    "1,000 events/s to 1,000 readers": "fanout --protocol ws --rate 1000 --readers 1000",
    "batches of 100, nothing is packed": BATCHES,
}
ONE_TOPIC = "--topic bench/ids"


class SameLoad(Testbed):
    """The load comes from --weir also for the brokers of --against, which may be too old to generate JSON."""

    def __init__(self, trial: Trial) -> None:
        super().__init__(trial, env=NO_PACKS)

    def command(self, load: str) -> list[str]:
        return [str(self.trial.options.weir), *super().command(load)[1:]]


def on_new_brokers(load: str, trial: Trial) -> Figures:
    with SameLoad(trial) as bed:
        return bed.measure(f"{load} --data json")


def floor(trial: Trial) -> Figures:
    options = trial.options
    with tempfile.TemporaryDirectory(prefix="weir-bench-", dir=options.dir) as directory:
        command = [trial.weir.with_name("floor_bench"), directory, options.seconds, options.warm_up]
        run = generate(trial, command, options.seconds)
    cpu = run["cpu_seconds"] * 1e6 / run["events"]
    return {RATE: run["events"] / run["seconds"], CPU: cpu, P50: run["p50_ms"], P99: run["p99_ms"]}


def with_ids(trial: Trial) -> Figures:
    """Only the ids matter, so their events are as small as possible."""
    count = trial.options.ids
    with SameLoad(trial) as bed:
        bed.fill(count, f"--protocol bin --batch 1000 --in-flight 64000 --payload 16 {ONE_TOPIC}")
        for broker in bed:
            wait_until_quiet(broker)
        return bed.measure(f"{BATCHES} --data json {ONE_TOPIC}")


def tables(options: Namespace) -> list[Table]:
    latency = [single("only the flushes and hops", floor), single("weir, over WebSocket", partial(on_new_brokers, ONE))]
    ids = [single("none", partial(on_new_brokers, BATCHES)), single(f"{options.ids:,}", with_ids)]
    with_own_yardstick = [
        Table("floor", "one outstanding event", latency, (P50, P99)),
        Table("remembered", "batches of 100, by remembered ids", ids, (RATE, CPU)),
        *clients.tables(options),
    ]
    broker = Table("broker", "broker", [single(row, partial(on_new_brokers, load)) for row, load in LOADS.items()])
    return [broker, *(replace(table, first_binary_only=True) for table in with_own_yardstick)]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--ids", type=int, default=50_000_000, help="how many ids the brokers of one row remember")
    clients.add_options(parser)


SPEED = Benchmark("speed", "the broker and the clients, each beside a yardstick", tables, add_options, 3, 2, 0.7)
