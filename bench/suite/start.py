"""How long a node with many ids takes to start, what an id then costs, and whether it still finds duplicates."""

import json
import os
import random
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Mapping, Sequence
from pathlib import Path

from broker_client import BrokerClient, Unreachable
from cluster import Broker, wait_until

from .plan import Benchmark, Failed, Figures, Rows, Step, Table, Trial
from .testbed import MIB, NO_PACKS, P50, P99, RATE, Testbed, ask, cpu_seconds, disk_bytes, memory_bytes, quantile

TOPIC = "start/ids"
FILLING, COLD, WARM, AGAIN = "filling", "cold page cache", "warm page cache", "a tenth duplicates"
QUIET_S, QUIET_BOUND_S, START_BOUND_S = 3, 900, 300
BATCH, DUPLICATES = 1000, 100


def files_of(directory: Path) -> list[Path]:
    return [path for path in directory.rglob("*") if path.is_file()]


def wait_until_quiet(node: Broker) -> None:
    """Waits until checkpoints, runs of ids and seals have been made, and nothing has changed for a while."""
    names = ("weir_checkpoints_saved_total", "weir_id_runs", "weir_id_runs_ids", "weir_ids")
    first_seen: dict[tuple[float, ...], float] = {}

    def is_quiet() -> bool:
        segments = sorted(node.data.glob("gen-*/segment-*.mdb"))[:-1]
        unsealed = sum(not Path(f"{path}.seal").exists() for path in segments)
        metrics = node.metrics()
        since = first_seen.setdefault((unsealed, *(metrics[name] for name in names)), time.monotonic())
        return not unsealed and time.monotonic() - since >= QUIET_S

    wait_until(is_quiet, QUIET_BOUND_S, "checkpoints, runs of ids and seals", every_s=0.2)


def drop_from_page_cache(directory: Path) -> None:
    """Only these files, so it needs no privilege."""
    for path in files_of(directory):
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def id_costs(metrics: Mapping[str, float], memory: int, events: int) -> Figures:
    ids = metrics["weir_ids"] + metrics["weir_id_runs_ids"]
    if min(ids, metrics["weir_position"]) < events:
        raise Failed(f"ready with {metrics['weir_position']:,.0f} events and {ids:,.0f} ids of {events:,}")
    return {
        "memory, MiB": memory / MIB,
        "memory, B per id": memory / ids,
        "of it table and filters": (metrics["weir_ids_bytes"] + metrics["weir_id_runs_memory_bytes"]) / ids,
        "ids on disk, B per id": metrics["weir_id_runs_bytes"] / max(1, metrics["weir_id_runs_ids"]),
    }


def timed_restart(bed: Testbed, node: Broker, cold: bool) -> float:
    """Returns the seconds until the node is ready."""

    def is_ready() -> bool:
        bed.check_nobody_fell_over()
        try:
            return node.client.get("/readyz").status == 200
        except Unreachable:
            return False

    if code := node.terminate(START_BOUND_S):
        raise Failed(f"the node stopped with {code}")
    if cold:
        drop_from_page_cache(node.data)
    began = time.monotonic()
    node.start()
    wait_until(is_ready, START_BOUND_S, "/readyz is 200", every_s=0.001)  # a start from packs takes some 40 ms
    return time.monotonic() - began


def restart(bed: Testbed, node: Broker, row: str) -> Figures:
    seconds, events = timed_restart(bed, node, cold=row == COLD), bed.trial.options.events
    figures = {"until /readyz is 200, s": seconds, "processor seconds": cpu_seconds(node)}
    figures |= id_costs(node.metrics(), memory_bytes(node), events)
    return figures | {"disk, B per event": disk_bytes(files_of(node.data)) / events}


def check_results(originals: Sequence[int | None], results: Sequence[Mapping[str, int]], next_offset: int) -> int:
    """A duplicate must get its original's offset, a new event (None) the next one. Returns the next offset then."""
    if len(results) != len(originals):
        raise Failed(f"{len(results)} results for {len(originals)} events")
    for original, result in zip(originals, results):
        expected = (False, next_offset) if original is None else (True, original)
        if (result["duplicate"], result["offset"]) != expected:
            raise Failed(f"(duplicate, offset) should be {expected}: {result}")
        next_offset += original is None
    return next_offset


def publish_again(client: BrokerClient, options: Namespace) -> Figures:
    """Publishes batches of which a tenth was stored before, at random places."""
    draw = random.Random(options.seed)
    batches = max(1, options.again // BATCH)
    old: list[bytes] = []
    while len(old) < batches * DUPLICATES:
        offset = draw.randrange(options.events - BATCH + 1)
        old += ask(client, "GET", f"/v1/events/{TOPIC}?from={offset}&limit={BATCH}").body.splitlines()
    draw.shuffle(old)
    next_offset, took_ms = options.events, []
    for number in range(batches):
        lines = old[number * DUPLICATES : (number + 1) * DUPLICATES]
        lines += [b'{"id":"again-%d-%d","data":"new"}' % (number, n) for n in range(BATCH - DUPLICATES)]
        draw.shuffle(lines)
        headers, began = {"Content-Type": "application/x-ndjson"}, time.monotonic()
        response = client.request("POST", f"/v1/events/{TOPIC}", b"\n".join(lines), headers)
        took_ms.append((time.monotonic() - began) * 1000)
        if response.status != 201:
            raise Failed(f"batch {number}: {response!r}")
        originals = [json.loads(line).get("offset") for line in lines]
        next_offset = check_results(originals, json.loads(response.body)["results"], next_offset)
    rate = batches * BATCH * 1000 / sum(took_ms)
    return {RATE: rate, P50: quantile(took_ms, 0.5), P99: quantile(took_ms, 0.99), "duplicates": batches * DUPLICATES}


def measure(trial: Trial) -> Rows:
    options = trial.options
    with Testbed(trial, 1, NO_PACKS | {"WEIR_DURABILITY": options.durability}) as bed:
        (node,) = bed
        load = f"--protocol bin --batch {BATCH} --in-flight 64000 --topic {TOPIC} --payload {options.payload}"
        yield FILLING, {RATE: bed.fill(options.events, load)["events_per_s"]}
        wait_until_quiet(node)
        for row in [row for row in (COLD, WARM) if row in trial.rows] * options.starts:
            yield row, restart(bed, node, row)
        if AGAIN in trial.rows:
            yield AGAIN, publish_again(node.client, options)


def tables(options: Namespace) -> list[Table]:
    if options.events < BATCH:
        raise Failed(f"--events must be at least {BATCH}")
    title = f"{options.events:,} events of {options.payload} B"
    return [Table("start", title, [Step([FILLING, COLD, WARM, AGAIN], measure)], upright=True)]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--events", type=int, default=10_000_000, help="stored before the starts")
    parser.add_argument("--payload", type=int, default=16, help="bytes of an event")
    parser.add_argument("--starts", type=int, default=5, help="with a cold page cache, and as many with a warm one")
    parser.add_argument("--again", type=int, default=200_000, help="events at the end, a tenth of them duplicates")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="chooses the duplicates")
    parser.add_argument("--durability", default="os", help="of the node; filling needs no fsync")


START = Benchmark("start", "startup time and memory of a node with many ids", tables, add_options, rounds=1)
