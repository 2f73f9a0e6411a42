"""What the state of a compacted topic costs if its keys were written often, beside one whose keys were written once."""

import json
import random
import time
from argparse import ArgumentParser, Namespace
from functools import partial
from statistics import median

from cluster import Broker, wait_until

from .history import BOUND_S, PACK_SOON, restart, wait_until_packed
from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .testbed import MIB, Testbed, ask, disk_bytes

BATCH, READS, LOOKUPS, REST_S = 10_000, 3, 2000, 30
DISK, FIRST, STATE = "disk, MiB", "`from=state` after a start, s", "again, s"
SMALL_LOG = {"WEIR_DURABILITY": "os", "WEIR_SEGMENT_BYTES": "1MiB"}


def write_all(node: Broker, keys: int, draw: random.Random) -> None:
    """Each key once, in another order each time, with a value that hardly compresses."""
    order = draw.sample(range(keys), keys)
    for first in range(0, keys, BATCH):
        batch = order[first : first + BATCH]
        body = "".join(f'{{"key":"k{key}","data":"{draw.randbytes(32).hex()}"}}\n' for key in batch)

        def is_stored(lines: str = body) -> bool:
            headers = {"Content-Type": "application/x-ndjson"}
            return node.client.request("POST", "/v1/events/table", lines, headers).status == 201

        wait_until(is_stored, BOUND_S, "the packer has made room")


def wait_until_compacted(node: Broker, keys: int, rest_s: float) -> None:
    """Until at most a third of the events is replaced, which compaction may leave, and no more go for a while."""
    ticks = ask(node.client, "GET", "/v1/topics/tick").json()["events"]
    first_seen: dict[float, float] = {}

    def is_over() -> bool:
        events = node.metrics()["weir_packed_events"]
        rested_s = time.monotonic() - first_seen.setdefault(events, time.monotonic())
        return events - ticks <= 1.5 * keys and rested_s >= rest_s

    wait_until(is_over, BOUND_S, "compaction has ended", every_s=0.5)


def seconds_for_state(node: Broker, keys: int) -> float:
    began = time.monotonic()
    count = ask(node.client, "GET", "/v1/events/table?from=state").body.count(b"\n")
    if count != keys:
        raise Failed(f"the state has {count} keys instead of {keys}")
    return time.monotonic() - began


def lookups_us(node: Broker, keys: int, draw: random.Random) -> tuple[float, float]:
    """By key and by offset, in turn. They ask for different events, so that neither finds the other's in a cache."""
    state = ask(node.client, "GET", "/v1/events/table?from=state").body.splitlines()
    by_key: list[float] = []
    by_offset: list[float] = []
    for _ in range(min(keys, LOOKUPS)):
        one, other = (json.loads(draw.choice(state)) for _ in range(2))
        for times, path in (
            (by_key, f"/v1/keys/table?key={one['key']}"),
            (by_offset, f"/v1/events/table?from={other['offset']}&limit=1"),
        ):
            began = time.monotonic()
            ask(node.client, "GET", path)
            times.append((time.monotonic() - began) * 1e6)
    return median(by_key), median(by_offset)


def written(times: int, trial: Trial) -> Figures:
    keys, draw = trial.options.keys, random.Random(trial.round_number)
    with Testbed(trial, 1, PACK_SOON | SMALL_LOG) as bed:
        (node,) = bed
        bed.wait_for_leader()
        bed.wait_for_level()
        ask(node.client, "PUT", "/v1/topics/table", {"compact": True})
        for _ in range(times):
            write_all(node, keys, draw)
        wait_until_packed(node, keys)
        wait_until_compacted(node, keys, trial.options.seconds)
        figures = {"events left": node.metrics()["weir_packed_events"]}
        figures[DISK] = disk_bytes(node.data.rglob("*")) / MIB
        first: list[float] = []
        again: list[float] = []
        for _ in range(READS):
            restart(bed, PACK_SOON)
            first.append(seconds_for_state(node, keys))
            again.append(seconds_for_state(node, keys))
        by_key, by_offset = lookups_us(node, keys, draw)
        return figures | {FIRST: median(first), STATE: median(again), "a key, µs": by_key, "an offset, µs": by_offset}


def tables(options: Namespace) -> list[Table]:
    steps = [single("once", partial(written, 1)), single(f"{options.writes} times", partial(written, options.writes))]
    return [Table("state", f"{options.keys:,} keys, each written", steps, relative=[DISK, FIRST, STATE], upright=True)]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--writes", type=int, default=20, help="how often each key is written in the second run")


KEYS = Benchmark("keys", "the state of a compacted topic", tables, add_options, rounds=1, seconds=REST_S)
