"""A cluster with a bucket: small disks, reads of evicted events, an outage, and what a restore loses. The bucket is the
tests' stand-in, on the same machine."""

import re
import subprocess
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from functools import partial
from http.client import HTTPConnection
from statistics import median

from cluster import LOOPBACK, Broker, wait_until
from evicting import Noise, bucket_of, wait_until_evicted, wait_until_safe
from s3_stand_in import StandIn
from small_disk import SmallDisk
from workload import Publisher

from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .start import timed_restart
from .testbed import MIB, P99, RATE, Testbed, ask, client_environment, figures_of, meanwhile, memory_bytes

BOUND_S, READS, LARGE_BYTES, LARGE_BATCH = 600, 3, 64 << 10, 16
BATCHES = "--protocol bin --batch 100 --in-flight 64000 --data json"
PACK_SOON = {"WEIR_PACK_AFTER": "1s", "WEIR_DURABILITY": "os"}
EVICT = {"WEIR_BUCKET_KEEP_LOCAL": "0s"}
DENSE, BINARY, MANY = "one topic, ndjson", "one topic, binary protocol", "a pattern of 1,000 topics, ndjson"
LARGE, RARE = "64 KiB that do not compress, ndjson", "one event in each 8 MiB"


def with_bucket(trial: Trial, server: StandIn, nodes: int, env: Mapping[str, str]) -> Testbed:
    """Without heartbeats, a stream that is stuck runs into its timeout."""
    bed = Testbed(trial, nodes, {"WEIR_LIMIT_HEARTBEAT_MS": "1h", **env})
    for broker in bed:
        broker.extra = list(server.flags)
    return bed


def timed(action: Callable[[], object]) -> float:
    began = time.monotonic()
    action()
    return time.monotonic() - began


def fill(node: Broker, noise: Noise, mib: int) -> None:
    for _ in range(mib * MIB // (LARGE_BYTES * LARGE_BATCH)):
        noise.publish(node, LARGE_BATCH, also_after=("overloaded", "disk-full"))


def pack_bytes_sent(server: StandIn) -> int:
    return sum(one.bytes_sent for one in server.requests() if one.method == "GET" and "/packs/" in one.key)


def run_weir(trial: Trial, *words: object) -> str:
    command = [str(trial.weir), *map(str, words)]
    done = subprocess.run(command, env=client_environment(), capture_output=True, text=True, timeout=BOUND_S)
    if done.returncode != 0:
        raise Failed(f"{' '.join(command)}: {done.stderr}")
    return done.stdout


def put_on_small_disk(stack: ExitStack, broker: Broker, mib: int) -> None:
    disk = SmallDisk(broker.data.with_name(f"disk-{broker.name}"), mib * MIB, "ext4")
    stack.callback(disk.close)
    if not disk.mounted:
        raise Failed(disk.why_not)
    broker.data, broker.prefix = disk.at / broker.name, disk.prefix


def join(stack: ExitStack, bed: Testbed) -> Broker:
    added = bed.new_broker("n4")
    added.extra = bed.brokers[0].extra
    put_on_small_disk(stack, added, bed.trial.options.disk)
    bed.brokers.append(added.start())
    wait_until(added.status, BOUND_S, "n4 responds")
    run_weir(bed.trial, "cluster", "add", "n4", *bed.connect, "--timeout", BOUND_S)
    return added


def capacity(trial: Trial) -> Figures:
    """With default settings, so only the filling disks cause eviction."""
    options, noise = trial.options, Noise("noise", LARGE_BYTES)
    with ExitStack() as stack:
        server = stack.enter_context(StandIn())
        bed = with_bucket(trial, server, 3, {})
        bed.start_now = False
        stack.enter_context(bed)
        for broker in bed:
            put_on_small_disk(stack, broker, options.disk)
        bed.start_all()
        bed.wait_for_level()
        memory: list[float] = []
        with meanwhile(lambda: memory.append(bed.memory_mib()), every_s=0.05):
            writing_s = timed(partial(fill, bed.wait_for_leader(), noise, options.mib))
            reading_s = [timed(partial(noise.check_served, broker)) for broker in bed]
        figures = {
            "published, and read back from each node, MiB": noise.total_bytes / MIB,
            "publishing, MiB/s": options.mib / writing_s,
            "batches retried after 503": noise.retried.count("overloaded"),
            "after 507": noise.retried.count("disk-full"),
            "reading and comparing, MiB/s": options.mib / median(reading_s),
            "peak memory of a node, MiB": max(memory),
            "evicted from each node, MiB": min(bucket_of(broker)["evicted_bytes"] for broker in bed) / MIB,
            "in the bucket, with log and states, MiB": sum(server.objects().values()) / MIB,
        }
        server.stop()
        retried = range(0, noise.count, max(noise.count // 1000, 1))
        noise.check_duplicates(bed.follower(), retried)
        figures["duplicates found while the bucket is stopped"] = len(retried)
        figures["a new member joins meanwhile, s"] = timed(partial(join, stack, bed))
        figures["its pack files, MiB"] = bed["n4"].metrics()["weir_disk_pack_bytes"] / MIB
    return figures


def count_lines(node: Broker, pattern: str) -> int:
    connection = HTTPConnection(LOOPBACK, node.http_port, timeout=BOUND_S)
    connection.request("GET", f"/v1/events/{pattern}")
    response = connection.getresponse()
    count = sum(chunk.count(b"\n") for chunk in iter(lambda: response.read(MIB), b""))
    connection.close()
    return count


def first_reads(bed: Testbed, row: str, events: int) -> tuple[float, float]:
    """Returns the events a second, and the peak memory in MiB. Every read is the first after a start."""
    (node,) = bed
    rates, memory = [], [0.0]
    for _ in range(READS):
        timed_restart(bed, node, cold=False)
        with meanwhile(lambda: memory.append(memory_bytes(node) / MIB), every_s=0.01):
            began = time.monotonic()
            if row == BINARY:
                count = bed.run(f"sub --protocol bin --stored --topic old --events {events}")["delivered"]
            else:
                count = count_lines(node, "old/*" if row == MANY else "old")
            rates.append(count / (time.monotonic() - began))
        if count != events:
            raise Failed(f"{count} events were read instead of {events}")
    return median(rates), max(memory)


def wait_until_stored(node: Broker, events: int) -> None:
    """Until packs have the events and a copy, and no more are merged."""
    first_seen: dict[float, float] = {}

    def is_quiet() -> bool:
        metrics = node.metrics()
        if metrics["weir_packed_events"] < events or metrics["weir_packs_pending"] or bucket_of(node)["waiting_packs"]:
            return False
        return time.monotonic() - first_seen.setdefault(metrics["weir_packs_built_total"], time.monotonic()) > 2

    wait_until(is_quiet, BOUND_S, "all events are in stored packs", every_s=0.2)


def evict_all(bed: Testbed, server: StandIn) -> None:
    (node,) = bed
    node.env |= EVICT
    timed_restart(bed, node, cold=False)

    def is_evicted() -> bool:
        return bool(bucket_of(node)["evicted_packs"] == bucket_of(node)["stored_packs"] > 0)

    wait_until(is_evicted, BOUND_S, "all packs are evicted", every_s=0.2)
    wait_until_safe([node], BOUND_S)
    server.delay(bed.trial.options.latency)
    server.clear_requests()


def reading(row: str, trial: Trial) -> Figures:
    with StandIn() as server, with_bucket(trial, server, 1, PACK_SOON) as bed:
        (node,) = bed
        events = trial.options.events
        if row == LARGE:
            fill(node, noise := Noise("old", LARGE_BYTES), trial.options.read_mib)
            events = noise.count
        else:
            bed.fill(events, f"{BATCHES} --topic old" + (" --topics 1000" if row == MANY else ""))
        wait_until_stored(node, events)
        local, local_mib = first_reads(bed, row, events)
        evict_all(bed, server)
        evicted, evicted_mib = first_reads(bed, row, events)
        return {
            "from local packs, events/s": local,
            "evicted": evicted,
            "ratio": evicted / local,
            "peak memory, local, MiB": local_mib,
            "evicted, MiB": evicted_mib,
            "fetched, MiB": pack_bytes_sent(server) / READS / MIB,
        }


def bytes_of_blocks(dump: str, topic: str) -> int:
    """The bodies in the blocks that have the topic. That is about their size, if they do not compress."""
    sizes = {}
    for entries, pack in re.findall(r"\.wpk  entries (\d+)\.\..*\n((?:  slice .*\n)*)", dump):
        slices = re.findall(r"slice  (\S+) .* bodies (\d+) bytes  block at (\d+)", pack)
        own = {place for name, _, place in slices if name == topic}
        sizes[entries] = sum(int(size) for _, size, place in slices if place in own)
    return sum(sizes.values())


def rare(trial: Trial) -> Figures:
    with StandIn() as server, with_bucket(trial, server, 1, PACK_SOON | {"WEIR_PACK_MERGE": "false"}) as bed:
        (node,) = bed
        neighbours, events = [Noise("a", LARGE_BYTES), Noise("z", LARGE_BYTES)], max(trial.options.read_mib // 8, 1)
        for number in range(events):
            fill(node, neighbours[0], 4)
            ask(node.client, "POST", f"/v1/events/rare?id={number}", number)
            fill(node, neighbours[1], 4)
        wait_until_stored(node, events + sum(noise.count for noise in neighbours))
        evict_all(bed, server)
        began = time.monotonic()
        if count_lines(node, "rare") != events:
            raise Failed("events of the rare topic are missing")
        seconds, fetched, evicted = time.monotonic() - began, pack_bytes_sent(server), bucket_of(node)["evicted_bytes"]
        node.terminate()
        own = bytes_of_blocks(run_weir(trial, "storage", "dump", "--data", node.data), "rare")
        return {"evicted, MiB": evicted / MIB, "own blocks, KiB": own / 1024, "fetched": fetched / 1024, "s": seconds}


def outage(trial: Trial) -> Figures:
    """`weir bench` fails if a publish is refused, or its reader misses an event."""
    options, noise = trial.options, Noise("noise", LARGE_BYTES)
    load = f"e2e --protocol ws --data json --payload 1024 --rate {options.rate}"
    env = EVICT | {"WEIR_PACK_AFTER": "10s", "WEIR_BUCKET_TAIL_EVERY": f"{options.tail_every}s"}
    with StandIn() as server, with_bucket(trial, server, 3, env) as bed:
        fill(bed.wait_for_leader(), noise, 16)
        before = figures_of(bed.run(load))
        wait_until_evicted(bed, noise.total_bytes, BOUND_S)
        server.stop()
        with noise.follow(bed.follower()) as waiting:
            run = bed.run(load, options.outage, warm_up=0)
            figures = {
                "s": options.outage,
                RATE: figures_of(run)[RATE],
                "refused or missed": run["totals"]["refused"] + run["totals"]["unanswered"],
                f"{P99} before": before[P99],
                "during": figures_of(run)[P99],
                "packs that wait, MiB": bucket_of(bed.wait_for_leader())["waiting_bytes"] / MIB,
            }
            server.start()
            began = time.monotonic()
            noise.check_stream(waiting)
            figures["then a waiting reader has its events after, s"] = time.monotonic() - began
        wait_until_evicted(bed, noise.total_bytes, BOUND_S)
        figures["no pack waits after, s"] = time.monotonic() - began
        wait_until_safe(bed.brokers, BOUND_S)
        return figures | {"the bucket has the whole log after, s": time.monotonic() - began}


def disaster(trial: Trial) -> Figures:
    """The cluster dies at the worst time: just before the next upload of its log."""
    options, noise = trial.options, Noise("noise", LARGE_BYTES)
    env = EVICT | {"WEIR_PACK_AFTER": "10s", "WEIR_BUCKET_TAIL_EVERY": f"{options.tail_every}s"}
    with StandIn() as server, with_bucket(trial, server, 3, env) as bed:
        fill(bed.wait_for_leader(), noise, options.read_mib)
        load = Publisher([broker.http_port for broker in bed], "load")
        load.start()
        wait_until_evicted(bed, noise.total_bytes, BOUND_S)
        # A state follows each purge. Without one, the restore would replay the whole history from the log.
        manifests = {key for key in server.objects() if "/manifests/" in key}
        run_weir(trial, "purge", *bed.connect)
        wait_until(lambda: {key for key in server.objects() if "/manifests/" in key} - manifests, BOUND_S, "a state", 1)
        wait_until_safe(bed.brokers, BOUND_S)
        due_ms = options.tail_every * 950
        wait_until(lambda: bucket_of(bed.wait_for_leader())["safe_age_ms"] > due_ms, BOUND_S, "an upload is due", 0.02)
        for broker in bed:
            broker.strike()
        killed_at = time.monotonic()
        load.stop()
        for broker in bed:
            broker.kill()
            broker.wipe()

        node = bed["n1"]
        bed.brokers[:] = [node]
        bed.introduce_all()
        server.delay(options.latency)
        source = ["--from-bucket", *server.flags[1:]]
        restore_s = timed(partial(run_weir, trial, "restore", *source, "--data", node.data, "--node", node.name))
        node.start()
        bed.wait_for_leader()
        noise.check_served(node)
        kept = [event["id"] for event in node.client.events("load")]
        if not kept or kept != list(load.acked)[: len(kept)]:
            raise Failed("the restored events are not the first of those that were acknowledged")
        return {
            "history, MiB": noise.total_bytes / MIB,
            "restore, s": restore_s,
            "acknowledged single events": len(load.acked),
            "lost": len(load.acked) - len(kept),
            "lost, s": killed_at - load.ack_times[len(kept) - 1],
            "`bucket.tail_every`, s": options.tail_every,
        }


def tables(options: Namespace) -> list[Table]:
    reads = [single(row, partial(reading, row)) for row in (DENSE, BINARY, MANY, LARGE)]
    return [
        Table("capacity", "three nodes", [single(f"disks of {options.disk:,} MiB", capacity)], upright=True),
        Table("reading", f"{options.latency:g} ms added to each request", reads),
        Table("rare", "a rare topic", [single(RARE, rare)]),
        Table("outage", "three nodes", [single("the bucket is stopped", outage)], upright=True),
        Table("disaster", "three nodes", [single("all disks are lost", disaster)], upright=True),
    ]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--disk", type=int, default=1024, help="MiB of each node's disk in `capacity`")
    parser.add_argument("--mib", type=int, default=5120, help="MiB of events that those disks take")
    parser.add_argument("--events", type=int, default=3_000_000, help="small events that are read")
    parser.add_argument("--read-mib", type=int, default=1024, help="MiB of large events that are read or restored")
    parser.add_argument("--latency", type=float, default=50, help="ms added to each request of a read or a restore")
    parser.add_argument("--outage", type=float, default=300, help="seconds for which the bucket is stopped")
    parser.add_argument("--rate", type=int, default=1000, help="events of 1 KiB a second during the outage")
    parser.add_argument("--tail-every", type=int, default=60, help="bucket.tail_every, in seconds")


BUCKET = Benchmark("bucket", "small disks, evicted reads, an outage, a restore", tables, add_options, 1, seconds=20)
