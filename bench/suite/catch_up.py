"""Reading a topic from its beginning: natively and by Kafka's protocol, from the log and from packs."""

import json
import subprocess
import time
from collections.abc import Callable
from dataclasses import replace
from statistics import median

from cluster import die_with_parent, wait_until

from .kcat import CONSUMER_SETTINGS, KCAT, ORDER_LINES, open_kafka_ports, orders
from .packing import BOUND_S, PACK_SOON, restart, wait_until_packed
from .plan import Failed, Figures, Rows, Step, Table, Trial, single
from .testbed import CPU, EXTRA_BOUND_S, NO_PACKS, RATE, Testbed, ask, client_environment, cpu_seconds, figures_of

NATIVE = LOG_NATIVE, LOG_IDS, PACKS_NATIVE = "from the log, native", "from the log, Kafka, ids", "from packs, native"
KAFKA = LOG_KAFKA, PACKS_KAFKA = "from the log, Kafka", "from packs, Kafka"
FRAMED = "from a compressed log, native"
RARE = "a rare topic, packed as it came"
FILL = "--protocol bin --batch 100 --in-flight 10000 --data json --topic bench/read"
READS, RARE_READS, QUIET_S, FRAMING_BOUND_S = 3, 5, 2, 30
# The scrub would drop the files from the page cache, and a merge would run beside the reads.
UNDISTURBED = {"WEIR_DURABILITY": "os", "WEIR_SCRUB_BYTES_PER_S": "off"}
NO_MERGES = {"WEIR_PACK_MERGE": "false"}
# Cuts by size give about the same packs however fast the broker is.
SMALL_PACKS = PACK_SOON | NO_MERGES | {"WEIR_PACK_LOG_BYTES": "16MiB"}


def kcat(bootstrap: str, arguments: str, lines: bytes = b"") -> None:
    subprocess.run(
        [*KCAT, "-b", bootstrap, *f"-q -t bench.read -p 0 {arguments}".split()],
        env=client_environment(),
        input=lines,
        stdout=subprocess.DEVNULL,
        timeout=EXTRA_BOUND_S,
        check=True,
        preexec_fn=die_with_parent,
    )


def read_natively(bed: Testbed) -> Figures:
    events = bed.trial.options.events
    return figures_of(bed.run(f"sub --protocol bin --topic bench/read --events {events} --stored"))


def read_with_kcat(bed: Testbed, bootstrap: str) -> Figures:
    """The time includes kcat's start and its last fetch, so it neither looks its offset up nor waits long."""
    (node,) = bed
    events = bed.trial.options.events
    delivered = node.metrics()["weir_events_delivered_total"]
    cpu_s, began = cpu_seconds(node), time.monotonic()
    kcat(
        bootstrap,
        f"-C -o 0 -c {events} -Xfetch.wait.max.ms=10 " + " ".join(f"-X{setting}" for setting in CONSUMER_SETTINGS),
    )
    figures = {RATE: events / (time.monotonic() - began), CPU: (cpu_seconds(node) - cpu_s) * 1e6 / events}
    if node.metrics()["weir_events_delivered_total"] - delivered < events:
        raise Failed(f"kcat has read fewer than {events:,} events")
    return figures


def medians(read: Callable[[], Figures], count: int = READS) -> Figures:
    reads = [read() for _ in range(count)]
    return {figure: median(one[figure] for one in reads) for figure in (RATE, CPU) if figure in reads[0]}


def catch_up(trial: Trial) -> Rows:
    """One broker, with its files in the page cache. The rows of KAFKA read what kcat has produced."""
    bed = Testbed(trial, 1, NO_PACKS | UNDISTURBED)
    bootstrap = open_kafka_ports(bed)
    events = trial.options.events
    with bed:
        (node,) = bed
        # Ids that are forgotten are packed sooner. Their events still have them.
        ask(node.client, "PUT", "/v1/topics/bench/read", {"dedup": "1s"})
        if trial.rows[0] in KAFKA:
            lines = orders().encode().splitlines(keepends=True)
            kcat(bootstrap, "-P", b"".join(lines[number % ORDER_LINES] for number in range(events)))
        else:
            bed.fill(events, FILL)
        for row in trial.rows:
            if row in (PACKS_NATIVE, PACKS_KAFKA):
                restart(bed, PACK_SOON | NO_MERGES)
                wait_until_packed(node, events, QUIET_S)
            is_native = row in (LOG_NATIVE, PACKS_NATIVE)
            yield row, medians(lambda: read_natively(bed) if is_native else read_with_kcat(bed, bootstrap))


def compressed_log(trial: Trial) -> Figures:
    """Batches are compressed while packing is behind. It stays so, as a directory has the name of the next pack."""
    events = trial.options.events
    with Testbed(trial, 1, UNDISTURBED | {"WEIR_PACK_LOG_BYTES": f"{max(events // 4000, 256)}MiB"}) as bed:
        (node,) = bed
        bed.wait_for_level()
        (generation,) = node.data.glob("gen-*")
        (generation / "pack.new").mkdir()

        def is_framing() -> bool:
            bed.fill(50_000, "--protocol bin --batch 100 --in-flight 1000 --payload 1024 --no-ids")
            return node.metrics().get("weir_log_framed_bytes_total", 0) > 0

        wait_until(is_framing, FRAMING_BOUND_S, "batches are compressed")
        bed.fill(events, FILL)
        return medians(lambda: read_natively(bed))


def rare_topic(trial: Trial) -> Figures:
    """One event in each MiB of the log. Every read is the first after a start."""
    events = trial.options.rare_events
    filler = (json.dumps({"data": "x" * 1000}) + "\n").encode() * 1000
    with Testbed(trial, 1, SMALL_PACKS | UNDISTURBED) as bed:
        (node,) = bed

        def publish(path: str, body: bytes) -> None:
            def is_stored() -> bool:
                return node.client.request("POST", path, body, {"Content-Type": "application/x-ndjson"}).status < 300

            wait_until(is_stored, BOUND_S, "the packer makes room")

        def read() -> Figures:
            restart(bed, NO_PACKS | NO_MERGES)
            ask(node.client, "GET", "/v1/events/rare?from=latest&consistency=linear")
            began = time.monotonic()
            count = ask(node.client, "GET", "/v1/events/rare").body.count(b"\n")
            if count < events:
                raise Failed(f"the topic has {count} events instead of {events}")
            return {RATE: events / (time.monotonic() - began)}

        for number in range(events):
            publish("/v1/events/busy", filler)
            publish("/v1/events/rare", json.dumps({"id": str(number), "data": number}).encode())
        wait_until_packed(node, events * 1001, QUIET_S)
        return medians(read, RARE_READS) | {"packs": int(node.metrics()["weir_packs"])}


STEPS = [
    Step(NATIVE, catch_up),
    replace(single(FRAMED, compressed_log), first_binary_only=True),
    Step(KAFKA, catch_up),
    single(RARE, rare_topic),
]
TABLE = Table("catch-up", "catch-up", STEPS, needs=dict.fromkeys((LOG_IDS, *KAFKA), "kcat"))
