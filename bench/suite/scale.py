"""A node with very many topics or packs and few descriptors: its start, a backup, a new member, its longest turn."""

import subprocess
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable
from functools import partial

from cluster import Broker, wait_until

from .packing import PACK_SOON, restart, wait_until_packed
from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .testbed import MIB, NO_PACKS, Testbed, ask, client_environment, memory_bytes

FEW_DESCRIPTORS = ["prlimit", "--nofile=1024:1024"]
UNMERGED = {"WEIR_PACK_MERGE": "false"}
BOUND_S = 3600
# Small log files, so that the load below makes checkpoints, cuts and new files all the time.
SETTINGS = {"WEIR_DURABILITY": "os", "WEIR_SEGMENT_BYTES": "32MiB"}
LOAD = "pub --protocol bin --batch 100 --in-flight 1000 --rate 20000 --topic load"


def with_topics(bed: Testbed, node: Broker, count: int) -> None:
    restart(bed, PACK_SOON)
    bed.fill(count, f"--topics {count} --topic many --payload 16")
    if (topics := node.metrics()["weir_topics"]) < count:
        raise Failed(f"{topics:,.0f} topics instead of {count:,}")
    wait_until_packed(node, count)


def with_packs(bed: Testbed, node: Broker, count: int) -> None:
    restart(bed, UNMERGED | {"WEIR_PACK_AFTER": "1ms"})

    def has_enough() -> bool:
        ask(node.client, "POST", "/v1/events/many", 1)
        return node.metrics()["weir_packs"] >= count

    wait_until(has_enough, BOUND_S, f"{count} packs", every_s=0.005)


def timed_command(node: Broker, *words: object) -> float:
    command = [node.weir, *map(str, words), "--server", node.http_address, "--timeout", str(BOUND_S)]
    began = time.monotonic()
    done = subprocess.run(command, env=client_environment(), capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failed(f"{' '.join(command)}: {done.stderr}")
    return time.monotonic() - began


def longest_turn_ms(node: Broker) -> float:
    """Of the last minute."""
    return node.metrics()["weir_core_longest_turn_seconds"] * 1000


def measure(fill: Callable[[Testbed, Broker, int], None], count: int, trial: Trial) -> Figures:
    with Testbed(trial, 1, NO_PACKS | SETTINGS) as bed:
        (node,) = bed
        node.prefix = FEW_DESCRIPTORS
        fill(bed, node, count)
        figures = {"cold start, s": restart(bed, PACK_SOON | UNMERGED, cold=True)}
        figures |= {"memory, MiB": memory_bytes(node) / MIB, "its longest turn, ms": longest_turn_ms(node)}
        bed.measure(LOAD)
        figures["backup, s"] = timed_command(node, "backup", bed.folder / "backup")

        added = bed.new_broker("n2")
        added.env, added.prefix = node.env, node.prefix
        bed.brokers.append(added.start())
        wait_until(added.status, BOUND_S, "the new member responds")
        figures["new member, s"] = timed_command(node, "cluster", "add", added.name)
        bed.wait_for_position(node.status()["position"])
        timed_command(node, "cluster", "verify")
        return figures | {"longest turn since, ms": max(map(longest_turn_ms, bed))}


def tables(options: Namespace) -> list[Table]:
    steps = [
        single(f"{count:,} {what}", partial(measure, fill, count))
        for what, fill, most in (("topics", with_topics, options.topics), ("packs", with_packs, options.packs))
        for count in (most // 10, most)
    ]
    return [Table("scale", "one node, 1,024 descriptors", steps)]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--topics", type=int, default=1_000_000, help="the larger number of topics")
    parser.add_argument("--packs", type=int, default=10_000, help="the larger number of packs")


SCALE = Benchmark("scale", "a node with very many topics or packs", tables, add_options, rounds=1, seconds=20)
