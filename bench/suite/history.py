"""What a long history costs once it is in packs: starts, reads, and the publishers beside the packer."""

import json
import time
from argparse import ArgumentParser, Namespace
from functools import partial
from statistics import median

from cluster import Broker, wait_until

from .plan import Benchmark, Failed, Figures, Rows, Run, Step, Table, Trial, single
from .start import timed_restart
from .testbed import MIB, NO_PACKS, P99, RATE, Testbed, ask, meanwhile, memory_bytes

BATCHES = "--protocol bin --batch 100 --in-flight 64000"
SINGLES = "--protocol ws --in-flight 1"
PACK_SOON = NO_PACKS | {"WEIR_PACK_AFTER": "1s"}
QUIET_S, BOUND_S, STARTS, READS = 5, 600, 15, 5
RARE, DENSE, ALL = "one event in each MiB", "one dense topic", "`**`, 1,000 topics"
WITHOUT, WITH = "not packing", "packing"
# A short log, so that the packer soon sets the pace.
PACKING = {"WEIR_PACK_LOG_BYTES": "64MiB", "WEIR_SEGMENT_BYTES": "64MiB"}


def restart(bed: Testbed, env: dict[str, str], cold: bool = False) -> float:
    """Restarts the only node with these settings for packs."""
    (node,) = bed
    node.env = {name: value for name, value in node.env.items() if not name.startswith("WEIR_PACK_")} | env
    return timed_restart(bed, node, cold)


def wait_until_packed(node: Broker, events: int, quiet_s: float = QUIET_S) -> None:
    """Until packs have the events, and the log then keeps its size. An event a second keeps log time going."""
    first_seen: dict[int, float] = {}

    def is_quiet() -> bool:
        ask(node.client, "POST", "/v1/events/tick", 1)
        metrics = node.metrics()
        if metrics["weir_packed_events"] < events:
            return False
        since = first_seen.setdefault(int(metrics["weir_disk_log_bytes"]) // (4 * MIB), time.monotonic())
        return time.monotonic() - since >= quiet_s

    wait_until(is_quiet, BOUND_S, "all events are packed", every_s=1)


def with_history(events: int, load: str, trial: Trial) -> Figures:
    with Testbed(trial, 1, PACK_SOON | {"WEIR_DURABILITY": "os"}) as bed:
        (node,) = bed
        bed.wait_for_leader()
        ask(node.client, "PUT", "/v1/topics/history", {"dedup": "1s"})
        if events:
            bed.fill(events, f"{load} --topic history --payload 16")
        wait_until_packed(node, events)
        seconds = median(restart(bed, NO_PACKS, cold=True) for _ in range(STARTS))
        figures = {"cold start, s": seconds, "memory, MiB": memory_bytes(node) / MIB}
        figures["packs"] = int(node.metrics()["weir_packs"])
        return figures | {RATE: bed.measure(f"pub {BATCHES} --topic history --payload 16")[RATE]}


def read_rate(bed: Testbed, pattern: str, events: int) -> float:
    (node,) = bed
    restart(bed, NO_PACKS)
    began = time.monotonic()
    count = ask(node.client, "GET", f"/v1/events/{pattern}").body.count(b"\n")
    if count < events:
        raise Failed(f"{pattern} has {count} events instead of {events}")
    return count / (time.monotonic() - began)


def reading(trial: Trial) -> Rows:
    """Every read is the first after a start, with the files in the page cache."""
    (row,) = trial.rows
    with Testbed(trial, 1, NO_PACKS | {"WEIR_DURABILITY": "os"}) as bed:
        (node,) = bed
        bed.wait_for_leader()
        pattern, events, stored = {RARE: "rare", DENSE: "dense", ALL: "**"}[row], 1_000_000, 1_000_000
        if row == RARE:
            events, filler = 1000, (json.dumps({"data": "x" * 1000}) + "\n").encode() * 1000
            for number in range(events):
                node.client.request("POST", "/v1/events/busy", filler, {"Content-Type": "application/x-ndjson"})
                ask(node.client, "POST", f"/v1/events/rare?id={number}", number)
        else:
            bed.fill(events, f"{BATCHES} --topic dense" + (" --topics 1000" if row == ALL else ""))
        from_log = median(read_rate(bed, pattern, events) for _ in range(READS))
        restart(bed, PACK_SOON)
        wait_until_packed(node, stored)
        ask(node.client, "DELETE", "/v1/topics/tick")
        from_packs = median(read_rate(bed, pattern, events) for _ in range(READS))
        yield row, {"from the log, events/s": from_log, "from packs": from_packs, "ratio": from_packs / from_log}


def watching_backlog(bed: Testbed, load: str) -> tuple[Run, list[float]]:
    """Also returns the largest unpacked log of any node, in MiB, four times a second."""
    backlogs: list[float] = []

    def look() -> None:
        backlogs.append(max(node.metrics()["weir_log_unpacked_bytes"] for node in bed) / MIB)

    with meanwhile(look, every_s=0.25):
        return bed.run(load), backlogs


def beside_packer(trial: Trial) -> Rows:
    third = 0
    for row, env in ((WITHOUT, PACKING | NO_PACKS), (WITH, PACKING)):
        with Testbed(trial, 3, env) as bed:
            peak = bed.run(f"pub {BATCHES}")
        third = third or int(peak["events_per_s"] / 3)
        with Testbed(trial, 3, env) as bed:
            term = bed.term()
            run, backlogs = watching_backlog(bed, f"pub {BATCHES} --rate {third}")
            part = len(backlogs) // 3
            yield row, {
                "peak events/s": peak["events_per_s"],
                "a third of the first": run["events_per_s"],
                "refused": run["totals"]["refused"],
                P99: run["publish_us"]["p99"] / 1000,
                "unpacked in the second third, MiB": median(backlogs[part:-part]),
                "in the last": median(backlogs[-part:]),
                "elections": bed.term() - term,
            }


def tables(options: Namespace) -> list[Table]:
    histories = [("none", 0, BATCHES)]
    for events, load, way in ((options.batched, BATCHES, "in batches"), (options.single, SINGLES, "one at a time")):
        histories += [(f"{count:,} {way}", count, load) for count in (events // 10, events)]
    flat = [single(row, partial(with_history, events, load)) for row, events, load in histories]
    return [
        Table("flat", "packed events of 16 B, dedup of 1 s", flat, relative=[RATE]),
        Table("reading", "reading", [Step([row], reading) for row in (RARE, DENSE, ALL)]),
        Table("packing", "three nodes, batches", [Step([WITHOUT, WITH], beside_packer)], relative=[P99]),
    ]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--batched", type=int, default=100_000_000, help="the longer history of batches")
    parser.add_argument("--single", type=int, default=1_000_000, help="the longer history of single events")


HISTORY = Benchmark("history", "starts, reads and publishing with packs", tables, add_options, rounds=1, seconds=20)
