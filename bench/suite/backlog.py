"""How fast one broker packs a long log, on one processor and on two."""

import os
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from cluster import wait_until

from .history import BATCHES, PACK_SOON, restart
from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .testbed import CPU, MIB, NO_PACKS, RATE, Testbed, cpu_seconds, memory_bytes

BOUND_S, LOOK_EVERY_S = 600, 0.05
# With a log of this size the broker is behind, and compresses lightly, until nearly all is packed.
BEHIND = PACK_SOON | {"WEIR_PACK_LOG_BYTES": "256KiB"}
ENV = NO_PACKS | {"WEIR_SEGMENT_BYTES": "64MiB"}


@contextmanager
def on_processors(count: int) -> Iterator[None]:
    """Processes that are started meanwhile keep to so many processors."""
    allowed = os.sched_getaffinity(0)
    if len(allowed) < count:
        raise Failed(f"this needs {count} processors, and may use {len(allowed)}")
    os.sched_setaffinity(0, sorted(allowed)[:count])
    try:
        yield
    finally:
        os.sched_setaffinity(0, allowed)


def packing(events: int, processors: int, env: dict[str, str], trial: Trial) -> Figures:
    """The time runs from the first pack, so it has nothing of the start."""
    with Testbed(trial, 1, ENV) as bed:
        (node,) = bed
        bed.wait_for_leader()
        bed.fill(events, f"{BATCHES} --data json --topics 100")
        with on_processors(processors):
            restart(bed, env)
        memory = [memory_bytes(node)]

        def packed() -> int:
            memory.append(memory_bytes(node))
            return int(node.metrics()["weir_packed_events"])

        before = wait_until(packed, BOUND_S, "the first pack", every_s=LOOK_EVERY_S)
        began, cpu_before = time.monotonic(), cpu_seconds(node)
        if before >= events // 2:
            raise Failed(f"{events} events make too few packs; raise --events")
        wait_until(lambda: packed() >= events, BOUND_S, "all events are packed", every_s=LOOK_EVERY_S)
        return {
            RATE: (events - before) / (time.monotonic() - began),
            CPU: (cpu_seconds(node) - cpu_before) * 1e6 / (events - before),
            "bytes of an event": node.metrics()["weir_disk_pack_bytes"] / events,
            "most memory, MiB": max(memory) / MIB,
        }


def tables(options: Namespace) -> list[Table]:
    def table(name: str, title: str, env: dict[str, str]) -> Table:
        rows = {"one processor": 1, "two processors": 2}
        steps = [single(row, partial(packing, options.events, count, env)) for row, count in rows.items()]
        return Table(name, title, steps, relative=[RATE])

    return [table("behind", "JSON with random ids, while behind", BEHIND), table("aged", "the same, by age", PACK_SOON)]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--events", type=int, default=4_000_000, help="in the log when packing begins")


BACKLOG = Benchmark("backlog", "a backlog packed on one processor and on two", tables, add_options)
