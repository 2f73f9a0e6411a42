"""Throughput, latency and processor time of each kind of work, and what ids, duplicates, TLS and a reader add."""

import subprocess
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Mapping
from functools import partial

from cluster import die_with_parent
from limping import WiredCluster

from .plan import Benchmark, Failed, Figures, Rows, Step, Table, Trial, in_turn, single
from .testbed import CPU, FILL_BOUND_S, P50, P99, RATE, Testbed, client_environment, figures_of, generate, meanwhile

BATCHES = "pub --protocol bin --batch 100 --in-flight 64000"
ONE = "pub --protocol ws --in-flight 1"
# Far below the peak, so that queues do not dominate the latency.
STEADY = f"{BATCHES} --clients 4 --rate 100000"
OLD_TOPIC = "bench/old"
# For what follows filling: checkpoints, and pages that the kernel writes.
SETTLE_S_PER_EVENT = 1e-6

STANDARD_LOADS = {
    "batches of 100, 64,000 in flight": BATCHES,
    "batches of 100, 1,000 in flight": "pub --protocol bin --batch 100 --in-flight 1000",
    "HTTP, 64 clients": "pub --protocol http --clients 64",
    "WebSocket, 1,000 in flight": "pub --protocol ws --in-flight 1000",
    "WebSocket, one outstanding": ONE,
    "catch-up, ndjson": "sub --protocol ndjson --events 500000",
    "fan-out to 100 readers": "fanout --protocol ws --rate 1000 --readers 100",
}
OTHER_LOADS = {
    "batches of 100, 10,000 in flight": "pub --protocol bin --batch 100 --in-flight 10000",
    "batches of 100, 1 KiB": "pub --protocol bin --batch 100 --in-flight 16000 --payload 1024",
    "ndjson batches, 10 clients": "pub --protocol ndjson --batch 100 --clients 10",
    "HTTP, one outstanding": "pub --protocol http --clients 1",
    "WebSocket, 1,000 events/s": "pub --protocol ws --rate 1000",
    "catch-up, binary": "sub --protocol bin --events 2000000",
    "delivery to one reader": "e2e --protocol ws --rate 1000",
    "fan-out to 1,000 readers": "fanout --protocol ws --rate 1000 --readers 1000",
}
ROUND_TRIP_S = 0.02
DISTANT_LOADS = {
    "single events, WebSocket": "pub --protocol ws --in-flight 4000",
    "single events, HTTP": "pub --protocol http --clients 64",
}


def on_new_brokers(row: str, load: str, env: Mapping[str, str] | None = None, protected: bool = False) -> Step:
    def measure(trial: Trial) -> Figures:
        bed = Testbed(trial, env=env)
        with bed.protected() if protected else bed:
            return bed.measure(load)

    return single(row, measure)


def work(loads: Mapping[str, str]) -> list[Table]:
    return [Table("work", "work", [on_new_brokers(row, load) for row, load in loads.items()])]


def far_apart(load: str, trial: Trial) -> Figures:
    options = trial.options
    with WiredCluster(weir=str(trial.weir), parent=options.dir) as cluster:
        cluster.shape(ROUND_TRIP_S, 0)
        command = [options.weir, "bench", *load.split(), "--json", "--server", cluster.wait_for_leader().http_address]
        command += ["--seconds", options.seconds, "--warm-up", options.warm_up]
        return figures_of(generate(trial, command, options.seconds))


def rates(_: Namespace) -> list[Table]:
    distant = [single(row, partial(far_apart, load)) for row, load in DISTANT_LOADS.items()]
    return [*work(STANDARD_LOADS | OTHER_LOADS), Table("distant", f"{ROUND_TRIP_S * 1000:g} ms between nodes", distant)]


def beside_a_reader(bed: Testbed, load: str) -> Figures:
    """One process after the other reads all old events. The brokers count the deliveries: the last is cut short."""
    events = bed.trial.options.old_events
    command = bed.command(f"sub --protocol bin --stored --topic {OLD_TOPIC} --events {events} --seconds {FILL_BOUND_S}")
    start = partial(
        subprocess.Popen, command, env=client_environment(), stdout=subprocess.DEVNULL, preexec_fn=die_with_parent
    )

    def delivered() -> float:
        return sum(broker.metrics()["weir_events_delivered_total"] for broker in bed)

    began, before, reader = time.monotonic(), delivered(), start()

    def keep_reading() -> None:
        nonlocal reader
        if code := reader.poll():
            raise Failed(f"the reader of old events ended with {code}")
        if code == 0:
            reader = start()

    try:
        with meanwhile(keep_reading, 0.02):
            figures = bed.measure(load)
    finally:
        reader.kill()
        reader.wait()
    if not (read := delivered() - before):
        raise Failed("no old event was read")
    return figures | {"old events read/s": read / (time.monotonic() - began)}


def with_old_events(load: str, trial: Trial) -> Rows:
    with Testbed(trial) as bed:
        # Without ids: that many would be moved to disk during one of the two measurements.
        events = trial.options.old_events
        bed.fill(events, f"--protocol bin --batch 1000 --clients 2 --in-flight 64000 --no-ids --topic {OLD_TOPIC}")
        time.sleep(events * SETTLE_S_PER_EVENT)
        for row in in_turn(trial.rows, trial.round_number):
            yield row, bed.measure(load) if row == "alone" else beside_a_reader(bed, load)


def costs(_: Namespace) -> list[Table]:
    new = on_new_brokers
    readers = ["alone", "beside a reader of old events"]
    pairs = {
        "ids": [new("without", f"{BATCHES} --no-ids"), new("with", BATCHES)],
        "duplicates": [new("none", BATCHES), new("10 %", f"{BATCHES} --dup 10%")],
        "TLS, batches": [new("plain", BATCHES), new("TLS and a token", BATCHES, protected=True)],
        "TLS, one outstanding": [new("plain", ONE), new("TLS and a token", ONE, protected=True)],
        "durability": [new("one flush", ONE), new("two flushes", ONE, {"WEIR_DURABILITY": "two-flushes"})],
        "old events, closed loop": [Step(readers, partial(with_old_events, BATCHES))],
        "old events, open loop": [Step(readers, partial(with_old_events, STEADY))],
    }
    return [Table(name, name, steps, relative=(RATE, CPU, P50, P99)) for name, steps in pairs.items()]


def cost_options(parser: ArgumentParser) -> None:
    parser.add_argument("--old-events", type=int, default=10_000_000, help="what the reader of old events reads")


STANDARD = Benchmark(
    "standard", "the main kinds of work, briefly", lambda _: work(STANDARD_LOADS), rounds=4, seconds=2, warm_up=0.5
)
RATES = Benchmark("rates", "every kind of work", rates)
COSTS = Benchmark("costs", "what ids, duplicates, TLS, two flushes and a reader of old events add", costs, cost_options)
