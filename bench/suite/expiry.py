"""Whether topics that were written, closed, expired and forgotten still cost anything."""

import subprocess
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from contextlib import contextmanager
from statistics import median

from cluster import Broker, wait_until

from .history import BOUND_S
from .paced import paced, store
from .plan import Benchmark, Failed, Figures, Rows, Step, Table, Trial
from .start import files_of, timed_restart
from .testbed import MIB, Testbed, ask, client_environment, meanwhile, memory_bytes

BATCH = 1000
LASTING, LASTING_EVENTS = "lasting", 10_000
EXPIRE_S = REMEMBER_S = 1
PEAK, RESTING, PURGED = "peak memory, MiB", "memory at rest, MiB", "memory after a purge, MiB"
CHECKPOINT, BACKUP, START = "checkpoints, KiB", "backup, KiB", "start, ms"
NEWEST = "the newest checkpoint, KiB"
HEARTBEAT_S = 0.05


def name_of(number: int) -> str:
    """Each number has its own, and they are scattered as random names are."""
    return f"answers/{number * 0x9E3779B97F4A7C15 % (1 << 64):016x}"


def batch_of(numbers: range) -> str:
    events = ",".join(
        f'{{"topic":"{name}","id":"0","data":"Hello"}},{{"topic":"{name}","id":"1","data":"world","last":true}}'
        for name in map(name_of, numbers)
    )
    return f'{{"publish":[{events}]}}'


def write_and_expire(bed: Testbed, numbers: range) -> Figures:
    leader, term, began = bed.wait_for_leader(), bed.term(), time.monotonic()
    memory = [bed.memory_mib()]
    with meanwhile(lambda: memory.append(bed.memory_mib()), every_s=0.05):
        parts = paced(numbers, BATCH, bed.trial.options.rate)
        refusals = sum(store(leader, "/v1/batch", batch_of(part), "application/json") for part in parts)
        written = time.monotonic()
        bed.wait_for_position(LASTING_EVENTS + 2 * numbers.stop)
        wait_until(lambda: all(node.metrics()["weir_topics"] == 1 for node in bed), BOUND_S, "all expire", every_s=0.2)
    return {
        "topics/s": len(numbers) / (written - began),
        "refused batches": refusals,
        "elections": bed.term() - term,
        "all have expired after, s": time.monotonic() - written,
        PEAK: max(memory),
    }


def purge(bed: Testbed) -> None:
    leader = bed.wait_for_leader()
    query = ""

    def is_complete() -> bool:
        nonlocal query
        result = ask(leader.client, "POST", f"/v1/cluster/purge{query}").json()
        query = f"?index={result['index']}"
        return not result["pending"] and not result["unreachable"]

    wait_until(is_complete, BOUND_S, "the purge is complete", every_s=0.2)


def backup_kib(bed: Testbed, node: Broker) -> float:
    path = bed.folder / "all.backup"
    command = [str(bed.trial.weir), "backup", str(path), "--server", node.http_address]
    subprocess.run(command, env=client_environment(), capture_output=True, check=True, timeout=BOUND_S)
    size: int = path.stat().st_size
    path.unlink()
    return size / 1024


def what_is_left(bed: Testbed, restarted: Broker) -> Figures:
    """The log and the deltas of checkpoints grow and shrink in cycles. A purge ends a cycle, so moments compare."""
    options, others = bed.trial.options, bed.others(restarted)
    time.sleep(REMEMBER_S + options.seconds)
    figures = {RESTING: max(map(memory_bytes, others)) / MIB}
    purge(bed)
    time.sleep(options.seconds)
    figures[PURGED] = max(map(memory_bytes, others)) / MIB
    sizes = [path.stat().st_size for path in sorted(files_of(restarted.data)) if path.name.startswith("checkpoint-")]
    figures |= {CHECKPOINT: sum(sizes) / 1024, NEWEST: sizes[-1] / 1024}
    return figures | {BACKUP: backup_kib(bed, restarted)}


def check_end(node: Broker, topics: int) -> None:
    count = ask(node.client, "GET", f"/v1/events/{LASTING}").body.count(b"\n")
    if count != LASTING_EVENTS:
        raise Failed(f"the long-lived topic has {count} events instead of {LASTING_EVENTS}")
    for name in map(name_of, (0, topics - 1)):
        result = ask(node.client, "POST", f"/v1/events/{name}?id=0", "again").json()
        if result["offset"] != 0 or result["duplicate"]:
            raise Failed(f"{name} was not forgotten; raise --seconds: {result}")


def phases(topics: int) -> dict[str, range]:
    return {f"after {part.stop:,}": part for part in (range(topics // 10), range(topics // 10, topics))}


@contextmanager
def expiring_cluster(trial: Trial) -> Iterator[tuple[Testbed, Broker]]:
    """Also yields the follower that is restarted."""
    settings = {"WEIR_LIMITS_MEMORY": trial.options.memory, "WEIR_EXPIRE_REMEMBER": f"{REMEMBER_S}s"}
    with Testbed(trial, env=settings) as bed:
        bed.wait_for_level()
        leader = bed.wait_for_leader()
        ask(leader.client, "PUT", "/v1/topics/answers/*", {"expire": f"{EXPIRE_S}s"})
        lines = "".join(f'{{"id":"{number}","data":"{name_of(number)}"}}\n' for number in range(LASTING_EVENTS))
        store(leader, f"/v1/events/{LASTING}", lines, "application/x-ndjson")
        yield bed, bed.follower()


def starts_in_turns(followers: list[tuple[Testbed, Broker]], count: int) -> list[Figures]:
    """A follower is ready at a heartbeat. Without pauses, all starts would just meet one, or all just miss it."""
    seconds: dict[Broker, list[float]] = {node: [] for _, node in followers}
    for number in range(count):
        for bed, node in followers:
            time.sleep(HEARTBEAT_S * number / count)
            seconds[node].append(timed_restart(bed, node, cold=False))
    return [
        {START: median(own) * 1000, "memory after a start, MiB": memory_bytes(node) / MIB}
        for node, own in seconds.items()
    ]


def measure(trial: Trial) -> Rows:
    parts = phases(trial.options.topics)
    with expiring_cluster(trial) as (young, twin), expiring_cluster(trial) as (bed, restarted):
        write_and_expire(young, next(iter(parts.values())))
        what_is_left(young, twin)
        left = [write_and_expire(bed, numbers) | what_is_left(bed, restarted) for numbers in parts.values()]
        starts = starts_in_turns([(young, twin), (bed, restarted)], trial.options.starts)
        check_end(restarted, trial.options.topics)
    return [(row, sizes | start) for row, sizes, start in zip(parts, left, starts)]


def tables(options: Namespace) -> list[Table]:
    if options.topics < 10 or options.rate <= 0 or options.starts < 1:
        raise Failed("--topics must be at least 10, and --rate and --starts must be positive")
    relative = [PEAK, RESTING, PURGED, CHECKPOINT, NEWEST, BACKUP, START]
    return [Table("expiry", "topics", [Step(list(phases(options.topics)), measure)], relative, upright=True)]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--topics", type=int, default=5_000_000, help="measured after a tenth of them, and after all")
    parser.add_argument("--rate", type=float, default=30_000, help="new topics per second")
    parser.add_argument("--memory", default="256MiB", help="limits.memory of each broker")
    parser.add_argument("--starts", type=int, default=50, help="restarts of a follower for each row")


EXPIRY = Benchmark("expiry", "what millions of expired topics leave behind", tables, add_options, rounds=1)
