"""Publishers that send as fast as they can, for so long that packing sets the pace."""

import re
import subprocess
import sys
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from broker_client import BrokerClient
from cluster import die_with_parent, wait_until

from . import catch_up
from .kcat import KCAT, open_kafka_ports, orders
from .pauses import Pauses
from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .testbed import CPU, FILL_BOUND_S, MIB, RATE, Testbed, ask, client_environment, meanwhile, quantile
from .timeline import MODEST_P99, Timeline, cpu_per_million, is_steady, rate, sample

JSON = "--data json --topics 100"
BATCHES, KAFKA = "binary batches of JSON, 100 topics", "kcat, idempotent, JSON, 3 partitions"
# The arguments of `weir bench pub`; None stands for kcat.
BULK = f"--protocol bin --batch 100 --in-flight 10000 {JSON}"
SUSTAINED_LOADS = {BATCHES: BULK, KAFKA: None}
# Also with the brokers' settings.
VARIANTS: dict[str, tuple[str, dict[str, str]]] = {
    "keys and two headers": (f"{BULK} --keys 10000 --header region:eu --header type:order", {}),
    "without ids": (f"{BULK} --no-ids", {}),
    "retention meanwhile": (BULK, {"WEIR_RETENTION_COUNT": "30000"}),
    "single events over WebSocket": (f"--protocol ws --in-flight 10000 {JSON}", {}),
}
FLOOD_LOADS = {
    "binary": f"--protocol bin --batch 100 --in-flight 64000 {JSON}",
    "HTTP": f"--protocol ndjson --batch 1000 --clients 16 --in-flight 16000 {JSON}",
    "Kafka": None,
}
BURST_S, START_BOUND_S = 10, 30
MODEST_EVERY_S = 0.05
# kcat reads the same lines again and again. They repeat too far apart for compression to notice.
LINE_REPEATS = 10_000
CLIENT_ERROR = re.compile(r"error|fail|timed out", re.IGNORECASE)


@contextmanager
def publishing(bed: Testbed, load: str | None, bootstrap: str, errors: Path) -> Iterator[subprocess.Popen[bytes]]:
    """Yields the process that publishes, and kills it at the end."""
    with ExitStack() as stack:
        stderr = stack.enter_context(errors.open("wb"))

        def start(command: list[str], **options: Any) -> subprocess.Popen[bytes]:
            options |= {"cwd": bed.folder, "env": client_environment(), "stderr": stderr, "preexec_fn": die_with_parent}
            process: subprocess.Popen[bytes] = stack.enter_context(subprocess.Popen(command, **options))
            stack.callback(process.kill)
            return process

        if load is not None:
            yield start(bed.command(f"pub {load} --warm-up 0 --seconds {FILL_BOUND_S}"), stdout=subprocess.DEVNULL)
            return
        ask(bed.wait_for_leader().client, "PUT", "/v1/topics/bench/kafka", {"partitions": 3})
        (bed.folder / "orders").write_text(orders())
        lines = start(["cat", *["orders"] * LINE_REPEATS], stdout=subprocess.PIPE)
        yield start(
            [*KCAT, "-P", "-b", bootstrap, "-t", "bench.kafka", "-Xenable.idempotence=true"], stdin=lines.stdout
        )


def observe(
    trial: Trial, load: str | None, env: Mapping[str, str], has_ended: Callable[[Timeline], bool]
) -> tuple[Timeline, int]:
    """Runs the load on new brokers. Also returns how many errors its client has printed."""
    bed, timeline = Testbed(trial, env=env), Timeline()
    bootstrap = open_kafka_ports(bed) if load is None else ""
    errors = bed.folder / "client.log"
    with bed, publishing(bed, load, bootstrap, errors) as client, ExitStack() as stack:
        modest = [stack.enter_context(closing(BrokerClient(broker.http_port))) for broker in bed]
        leader = bed.wait_for_leader()
        wait_until(lambda: leader.status()["position"] or client.poll() is not None, START_BOUND_S, "the load begins")
        began = time.monotonic()
        timeline.samples.append(sample(bed, began))
        try:
            with meanwhile(partial(timeline.publish_modestly, modest, began), MODEST_EVERY_S):
                while not has_ended(timeline):
                    due = began + len(timeline.samples) * trial.options.every
                    try:
                        client.wait(max(due - time.monotonic(), trial.options.every / 2))
                    except subprocess.TimeoutExpired:
                        timeline.samples.append(sample(bed, began))
                    else:
                        raise Failed(f"the publisher has ended: {errors.read_text()}")
        finally:
            trial.runs.append({"row": trial.rows[0], "weir": str(trial.weir), "timeline": timeline.curves()})
        if timeline.samples[-1].term > timeline.samples[0].term:
            print("There was an election:", *(broker.log_text() for broker in bed), sep="\n", file=sys.stderr)
        said = errors.read_text().splitlines()
    return timeline, sum(bool(CLIENT_ERROR.search(line)) for line in said)


def incidents(timeline: Timeline, client_errors: int) -> Figures:
    first, last = timeline.samples[0], timeline.samples[-1]
    return {
        "elections": int(last.term - first.term),
        "requests refused": int(last.refused - first.refused),
        "client errors": client_errors,
        "modest refused": timeline.modest_refused,
        "largest unpacked log, MiB": max(one.backlog for one in timeline.samples) / MIB,
    }


def to_steady_state(load: str | None, env: Mapping[str, str], trial: Trial) -> Figures:
    options = trial.options

    def has_ended(timeline: Timeline) -> bool:
        now_s = timeline.samples[-1].at_s
        if now_s >= options.warm_up + options.seconds and is_steady(timeline.between(now_s - options.seconds)):
            return True
        if now_s >= options.longest:
            raise Failed(f"no steady state within {options.longest:g} s; raise --longest or --seconds")
        return False

    timeline, client_errors = observe(trial, load, {"WEIR_PACK_LOG_BYTES": options.log_bytes, **env}, has_ended)
    steady_from_s = timeline.samples[-1].at_s - options.seconds
    burst, steady = timeline.between(0, BURST_S), timeline.between(steady_from_s)
    return {
        RATE: rate(steady),
        CPU: cpu_per_million(steady),
        f"first {BURST_S} s, {RATE}": rate(burst),
        f"first {BURST_S} s, {CPU}": cpu_per_million(burst),
        "steady after, s": steady_from_s,
        MODEST_P99: quantile(timeline.modest_ms(steady_from_s), 0.99),
    } | incidents(timeline, client_errors)


def flood(load: str | None, seconds: float, trial: Trial) -> Figures:
    options = trial.options
    with Pauses() as pauses:
        timeline, client_errors = observe(trial, load, {}, lambda so_far: so_far.samples[-1].at_s >= seconds)
        host = pauses.figure(since=0)
    last_third = timeline.between(seconds * 2 / 3)
    return {
        f"last third, {RATE}": rate(last_third),
        CPU: cpu_per_million(last_third),
        "lowest window / last third": timeline.lowest_rate(options.warm_up, options.window) / rate(last_third),
        "steady at the end": int(is_steady(last_third)),
        MODEST_P99: quantile(timeline.modest_ms(), 0.99),
        "modest max ms": max(timeline.modest_ms()),
        "memory / limits.memory": max(one.memory_share for one in timeline.samples),
        **host,
    } | incidents(timeline, client_errors)


def sustained_tables(_: Namespace) -> list[Table]:
    steps = [single(row, partial(to_steady_state, load, {})) for row, load in SUSTAINED_LOADS.items()]
    table = Table("publishing", "publishing", steps, upright=True, chart="timeline", needs={KAFKA: "kcat"})
    variants = [single(row, partial(to_steady_state, load, env)) for row, (load, env) in VARIANTS.items()]
    return [table, Table("variants", "other loads", variants, upright=True), catch_up.TABLE]


def flood_tables(options: Namespace) -> list[Table]:
    steps = [
        single(row, partial(flood, load, options.seconds * (options.binary_times if row == "binary" else 1)))
        for row, load in FLOOD_LOADS.items()
    ]
    return [Table("protocols", "default settings", steps, upright=True, chart="timeline", needs={"Kafka": "kcat"})]


def add_sampling(parser: ArgumentParser) -> None:
    parser.add_argument("--every", type=float, default=1, help="seconds between two samples of the brokers' metrics")


def sustained_options(parser: ArgumentParser) -> None:
    add_sampling(parser)
    parser.add_argument("--log-bytes", default="128MiB", help="pack.log_bytes; a short log is steady sooner")
    parser.add_argument("--longest", type=float, default=300, help="seconds after which a run that is not steady fails")
    parser.add_argument("--events", type=int, default=1_000_000, help="what a catch-up read reads")
    parser.add_argument("--rare-events", type=int, default=500, help="of the rare topic, each behind a MiB of others")


def flood_options(parser: ArgumentParser) -> None:
    add_sampling(parser)
    parser.add_argument("--binary-times", type=float, default=5, help="the binary row takes so many times --seconds")
    parser.add_argument("--window", type=float, default=10, help="seconds of the windows, which begin after --warm-up")


SUSTAINED = Benchmark(
    "sustained", "the rate that lasts, and catch-up reads", sustained_tables, sustained_options, seconds=30, warm_up=15
)
FLOOD = Benchmark(
    "flood", "minutes of flat-out load on default settings", flood_tables, flood_options, 1, seconds=120, warm_up=60
)
