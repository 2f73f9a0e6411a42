"""librdkafka on the Kafka port beside weir.bin.v1, on the same brokers; and weir.bin.v1 beside another binary."""

import json
import random
import resource
import shutil
import subprocess
import sys
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from cluster import LOOPBACK, die_with_parent, free_ports

from .plan import Benchmark, Failed, Figures, Rows, Step, Table, Trial, in_turn
from .rates import BATCHES, ONE, on_new_brokers
from .testbed import EXTRA_BOUND_S, NO_PACKS, Testbed, ask, client_environment, cpu_seconds, meanwhile

IN_FLIGHT = 64_000
# The partitions of each row's topic. An idempotent librdkafka waits for each large batch before it sends the next one
# of that partition.
LIBRDKAFKA = {"librdkafka, 1 partition": 1, "librdkafka, 6 partitions": 6}
# The options of `weir bench pub` in each row.
NATIVE: dict[str, list[str]] = {"weir.bin.v1 with ids": [], "weir.bin.v1 without ids": ["--no-ids"]}
PRODUCER = Path(__file__).with_name("librdkafka_producer.py")
PRODUCER_SETTINGS = ["enable.idempotence=true", "acks=all", f"queue.buffering.max.messages={IN_FLIGHT}"]
# librdkafka before 2.2 stops fetching for a second whenever its queue is full.
CONSUMER_SETTINGS = ["queued.min.messages=10000000", "queued.max.messages.kbytes=2097151", "check.crcs=true"]
# Without -F, kcat would read the user's own settings.
KCAT = ["kcat", "-F", "/dev/null", "-q"]
SAMPLE_EVERY_S = 0.02
ORDER_LINES = 100_000
NATIVE_LOADS = {
    "batches of 100, 64,000 in flight": BATCHES,
    "WebSocket, one outstanding": ONE,
    "catch-up, binary": "sub --protocol bin --events 1000000",
}


def children_cpu_seconds() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def timed(bed: Testbed, work: str, command: Sequence[str], progress: Callable[[], float]) -> Figures:
    """Runs a client. The rate is that of `progress` after the first tenth of the events and before the last one, so no
    client is charged for connecting or closing."""
    events, first = bed.trial.options.events, progress()
    samples: list[tuple[float, float]] = []
    brokers_s, client_s = sum(map(cpu_seconds, bed)), children_cpu_seconds()
    began = time.monotonic()
    with meanwhile(lambda: samples.append((progress() - first, time.monotonic())), SAMPLE_EVERY_S):
        done = subprocess.run(
            command,
            env=client_environment(),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
            timeout=EXTRA_BOUND_S,
            check=False,
            preexec_fn=die_with_parent,
        )
    ended = time.monotonic()
    if done.returncode != 0 or progress() - first != events:
        raise Failed(f"{' '.join(command)}: {progress() - first:,.0f} of {events:,} events; {done.stderr}")
    middle = [(count, at) for count, at in samples if events / 10 <= count < events]
    if not middle or middle[0][0] == middle[-1][0]:  # too few events to leave anything out
        middle = [(0, began), (events, ended)]
    return {
        f"{work}/s": (middle[-1][0] - middle[0][0]) / (middle[-1][1] - middle[0][1]),
        f"{work}, cpu s/M": (sum(map(cpu_seconds, bed)) - brokers_s) * 1e6 / events,
        f"{work}, client's": (children_cpu_seconds() - client_s) * 1e6 / events,
    }


def payload(bed: Testbed) -> str:
    """One of `weir bench`. Its others differ only in their first 16 bytes, and nothing is compressed."""
    bed.fill(1, "--protocol bin --topic bench/sample")
    return str(ask(bed.wait_for_leader().client, "GET", "/v1/events/bench/sample?from=earliest&limit=1").json()["data"])


def commands(bed: Testbed, row: str, topic: str, bootstrap: str) -> tuple[list[str], list[str]]:
    """Those that write and read the events of a row."""
    events = bed.trial.options.events
    if row in NATIVE:
        load = f"--protocol bin --topic {topic} --events {events} --seconds {EXTRA_BOUND_S}"
        write = bed.command(f"pub {load} --batch 1000 --in-flight {IN_FLIGHT} --warm-up 0")
        return write + NATIVE[row], bed.command(f"sub {load} --stored")
    name = topic.replace("/", ".")
    write = [sys.executable, "-I", str(PRODUCER), name, str(events), payload(bed), f"bootstrap.servers={bootstrap}"]
    read = KCAT + f"-C -b {bootstrap} -t {name} -o beginning -c {events}".split()
    return write + PRODUCER_SETTINGS, read + [f"-X{setting}" for setting in CONSUMER_SETTINGS]


def orders() -> str:
    """Lines of JSON with 176 bytes on average."""
    dice = random.Random(1)
    words = "please leave at the door gift call before noon".split()

    def order() -> dict[str, Any]:
        return {
            "order": f"{dice.getrandbits(64):016x}",
            "customer": dice.randrange(1_000_000),
            "state": dice.choice(["new", "paid", "packed", "shipped", "returned"]),
            "total": dice.randrange(50_000) / 100,
            "express": dice.random() < 0.25,
            "items": [{"sku": f"{dice.getrandbits(20):05X}", "n": dice.randrange(1, 10)}],
            "note": " ".join(dice.choices(words, k=8)),
        }

    return "".join(json.dumps(order(), separators=(",", ":")) + "\n" for _ in range(ORDER_LINES))


def open_kafka_ports(bed: Testbed) -> str:
    """Before the start. Returns the value of `bootstrap.servers`."""
    addresses = [f"{LOOPBACK}:{port}" for port in free_ports(len(bed.brokers))]
    for broker, address in zip(bed, addresses):
        broker.extra += ["--kafka", address]
    return ",".join(addresses)


def side_by_side(trial: Trial) -> Rows:
    if not shutil.which("kcat"):
        raise Failed("kcat is missing; install the package of that name")
    bed = Testbed(trial, env=NO_PACKS)
    bootstrap = open_kafka_ports(bed)

    def stored() -> float:
        shown = ask(leader.client, "GET", f"/v1/topics/{topic}").json()
        return float(sum(partition["next_offset"] for partition in shown.get("partitions", [shown])))

    def delivered() -> float:
        return sum(broker.metrics()["weir_events_delivered_total"] for broker in bed)

    with bed:
        for number, row in enumerate(in_turn(trial.rows, trial.round_number)):
            leader, topic = bed.wait_for_leader(), f"bench/row{number}"
            ask(leader.client, "PUT", f"/v1/topics/{topic}", {"partitions": LIBRDKAFKA.get(row, 1)})
            write, read = commands(bed, row, topic, bootstrap)
            yield row, timed(bed, "written", write, stored) | timed(bed, "read", read, delivered)


def tables(_: Namespace) -> list[Table]:
    clients = Step([*NATIVE, *LIBRDKAFKA], side_by_side)
    return [
        Table("clients", "client", [clients], relative=("written/s", "read/s"), upright=True, first_binary_only=True),
        Table("native", "native", [on_new_brokers(row, load) for row, load in NATIVE_LOADS.items()]),
    ]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--events", type=int, default=2_000_000, help="what each client writes and reads")


KAFKA = Benchmark("kafka", "librdkafka beside weir.bin.v1", tables, add_options, seconds=1.5, warm_up=0.5)
