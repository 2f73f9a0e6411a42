"""Many keys with a time to live: none is deleted while it has heartbeats, and all are when those end."""

import math
import time
from argparse import ArgumentParser, Namespace
from statistics import median

from cluster import Broker, wait_until

from .paced import paced, store
from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .testbed import EXTRA_BOUND_S, Testbed, ask, cpu_seconds

TOPIC, BATCH, QUARTERS = "online", 500, 4
# A key outlives two lost heartbeats.
BEATS_PER_TTL = 3


def events_stored(node: Broker) -> int:
    return int(ask(node.client, "GET", f"/v1/topics/{TOPIC}").json()["next_offset"])


def check_online(node: Broker, keys: int) -> None:
    count = ask(node.client, "GET", f"/v1/events/{TOPIC}?from=state").body.count(b"\n")
    if count != keys:
        raise Failed(f"the state has {count} keys instead of {keys}")


def beat(bed: Testbed, leader: Broker, heartbeats: int, ttl_s: float) -> Figures:
    keys, every_s = bed.trial.options.keys, bed.trial.options.every
    lines = [f'{{"key":"user-{key:011}","ttl":"{round(ttl_s * 1000)}ms","data":"online"}}\n' for key in range(keys)]
    figures = {"memory before, MiB": bed.memory_mib()}
    memory: list[list[float]] = [[] for _ in range(QUARTERS)]
    began, cpu_before_s, refusals = time.monotonic(), sum(map(cpu_seconds, bed)), 0
    for part in paced(range(heartbeats), min(BATCH, keys), keys / every_s):
        body = "".join(lines[number % keys] for number in part)
        refusals += store(leader, f"/v1/events/{TOPIC}", body, "application/x-ndjson")
        memory[part.start * QUARTERS // heartbeats].append(bed.memory_mib())
    took_s = time.monotonic() - began
    return figures | {
        **{f"in quarter {number}": median(samples) for number, samples in enumerate(memory, 1)},
        "peak": max(max(samples) for samples in memory),
        "heartbeats/s": heartbeats / took_s,
        "refused batches": refusals,
        "processors, all brokers": (sum(map(cpu_seconds, bed)) - cpu_before_s) / took_s,
    }


def measure(trial: Trial) -> Figures:
    options = trial.options
    heartbeats = options.keys * max(QUARTERS, math.ceil(options.seconds / options.every))
    ttl_s = BEATS_PER_TTL * options.every
    with Testbed(trial, env={"WEIR_LIMITS_MEMORY": options.memory}) as bed:
        bed.wait_for_level()
        leader = bed.wait_for_leader()
        ask(leader.client, "PUT", f"/v1/topics/{TOPIC}", {"compact": True})
        figures = beat(bed, leader, heartbeats, ttl_s)
        ended = time.monotonic()
        if false := events_stored(leader) - heartbeats:
            raise Failed(f"{false} tombstones of keys that had heartbeats")
        check_online(leader, options.keys)
        at_end = heartbeats + options.keys
        wait_until(lambda: events_stored(leader) == at_end, ttl_s + EXTRA_BOUND_S, "a tombstone each", every_s=0.05)
        figures |= {"false tombstones": false, "all are offline after, s": time.monotonic() - ended}
        check_online(leader, 0)
        return figures


def tables(options: Namespace) -> list[Table]:
    if options.keys < 1 or options.every <= 0:
        raise Failed("--keys and --every must be positive")
    title = f"a heartbeat every {options.every:g} s"
    return [Table("presence", title, [single(f"{options.keys:,} keys", measure)], upright=True)]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--keys", type=int, default=50_000)
    parser.add_argument("--every", type=float, default=10, help="seconds between the heartbeats of a key")
    parser.add_argument("--memory", default="256MiB", help="limits.memory of each broker")


PRESENCE = Benchmark("presence", "heartbeats of keys with a time to live", tables, add_options, rounds=1, seconds=160)
