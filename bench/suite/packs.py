"""How large packs are, and what it costs to recognise an id that is in an old one."""

import json
import random
import time
from argparse import ArgumentParser, Namespace
from functools import partial

from cluster import wait_until

from .catch_up import NO_MERGES, QUIET_S, UNDISTURBED
from .packing import BOUND_S, PACK_SOON, restart, wait_until_packed
from .plan import Benchmark, Failed, Figures, Rows, Step, Table, Trial, single
from .testbed import CPU, NO_PACKS, RATE, Testbed, cpu_seconds

BEHIND = PACK_SOON | NO_MERGES | {"WEIR_PACK_LOG_BYTES": "32MiB"}
TOPIC, RESENT = "bench/packs", "duplicates of the oldest events"
SAMPLES, BATCHES, BATCH_EVENTS = 3, 50, 100


def size(payloads: str, env: dict[str, str], trial: Trial) -> Figures:
    events = trial.options.events
    with Testbed(trial, 1, env | UNDISTURBED) as bed:
        (node,) = bed
        bed.wait_for_level()
        bed.fill(events, f"--protocol bin --batch 100 --in-flight 10000 --topic {TOPIC} {payloads}")
        framed = node.metrics().get("weir_log_framed_bytes_total", 0)
        if env is NO_PACKS:
            restart(bed, PACK_SOON | NO_MERGES)
        wait_until_packed(node, events, QUIET_S)
        wait_until(lambda: not node.metrics()["weir_packs_pending"], BOUND_S, "all packs are built")
        figures = {"bytes an event": node.metrics()["weir_disk_pack_bytes"] / events}
        return figures | ({"plain bytes an event in frames": framed / events} if framed else {})


def old_duplicates(trial: Trial) -> Rows:
    dice = random.Random(1)

    def batch() -> str:
        return "".join(json.dumps({"id": dice.randbytes(16).hex(), "data": 1}) + "\n" for _ in range(BATCH_EVENTS))

    samples = [[batch() for _ in range(BATCHES)] for _ in range(SAMPLES)]
    with Testbed(trial, 1, UNDISTURBED | {"WEIR_PACK_LOG_BYTES": "32MiB"}) as bed:
        (node,) = bed

        def publish(bodies: list[str]) -> Figures:
            cpu_s, began = cpu_seconds(node), time.monotonic()
            for body in bodies:
                answer = node.client.request(
                    "POST", f"/v1/events/{TOPIC}", body, {"Content-Type": "application/x-ndjson"}
                )
                if answer.status >= 300:
                    raise Failed(repr(answer))
            count = len(bodies) * BATCH_EVENTS
            return {RATE: count / (time.monotonic() - began), CPU: (cpu_seconds(node) - cpu_s) * 1e6 / count}

        bed.wait_for_level()
        for bodies in samples:
            publish(bodies)
        bed.fill(trial.options.age, f"--protocol bin --batch 1000 --in-flight 64000 --topic {TOPIC} --payload 16")
        wait_until(lambda: not node.metrics()["weir_packs_pending"], BOUND_S, "all packs are built")
        position = node.status()["position"]
        for bodies in samples:
            yield RESENT, publish(bodies)
        if node.status()["position"] != position:
            raise Failed("a duplicate was stored")


def tables(options: Namespace) -> list[Table]:
    payloads = {"generated JSON": "--data json"} | ({"--file": f"--file {options.file}"} if options.file else {})
    sizes = [
        single(f"{name}, {when}", partial(size, load, env))
        for name, load in payloads.items()
        for when, env in (("at rest", NO_PACKS), ("under full load", BEHIND))
    ]
    resent = Step([RESENT], old_duplicates)
    return [Table("sizes", "packs", sizes), Table("old ids", f"after {options.age:,} events", [resent])]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--events", type=int, default=2_000_000, help="in the packs whose size is measured")
    parser.add_argument("--file", help="also measure packs of its lines; an absolute path without spaces")
    parser.add_argument("--age", type=int, default=50_000_000, help="events between an id and its duplicate")


PACKS = Benchmark("packs", "the size of packs, and duplicates of old ids", tables, add_options, rounds=1)
