"""Reading a topic of JSON from its beginning: natively and by Kafka's protocol, from the log and from packs."""

import subprocess
import time
from statistics import median

from cluster import die_with_parent

from .history import PACK_SOON, restart, wait_until_packed
from .kafka import CONSUMER_SETTINGS, KCAT, open_kafka_ports
from .plan import Failed, Figures, Rows, Step, Table, Trial
from .testbed import CPU, EXTRA_BOUND_S, NO_PACKS, RATE, Testbed, client_environment, cpu_seconds, figures_of

FROM_LOG = ("from the log, native", "from the log, Kafka")
FROM_PACKS = ("from packs, native", "from packs, Kafka")
READS = 3


def read_natively(bed: Testbed) -> Figures:
    events = bed.trial.options.events
    return figures_of(bed.run(f"sub --protocol bin --topic bench/read --events {events} --stored"))


def read_with_kcat(bed: Testbed, bootstrap: str) -> Figures:
    """The time includes kcat's start."""
    (node,) = bed
    events = bed.trial.options.events
    command = [*KCAT, "-C", "-b", bootstrap, *f"-t bench.read -p 0 -o beginning -c {events}".split()]
    delivered = node.metrics()["weir_events_delivered_total"]
    cpu_s, began = cpu_seconds(node), time.monotonic()
    subprocess.run(
        command + [f"-X{setting}" for setting in CONSUMER_SETTINGS],
        env=client_environment(),
        stdout=subprocess.DEVNULL,
        timeout=EXTRA_BOUND_S,
        check=True,
        preexec_fn=die_with_parent,
    )
    figures = {RATE: events / (time.monotonic() - began), CPU: (cpu_seconds(node) - cpu_s) * 1e6 / events}
    if node.metrics()["weir_events_delivered_total"] - delivered < events:
        raise Failed(f"kcat has read fewer than {events:,} events")
    return figures


def catch_up(trial: Trial) -> Rows:
    """One broker, with its files in the page cache."""
    bed = Testbed(trial, 1, NO_PACKS | {"WEIR_DURABILITY": "os"})
    bootstrap = open_kafka_ports(bed)

    def read(rows: tuple[str, str]) -> Rows:
        for row in filter(trial.rows.__contains__, rows):
            reads = [read_natively(bed) if row == rows[0] else read_with_kcat(bed, bootstrap) for _ in range(READS)]
            yield row, {figure: median(one[figure] for one in reads) for figure in (RATE, CPU)}

    with bed:
        (node,) = bed
        bed.fill(trial.options.events, "--protocol bin --batch 100 --in-flight 10000 --data json --topic bench/read")
        yield from read(FROM_LOG)
        if set(trial.rows) & set(FROM_PACKS):
            restart(bed, PACK_SOON)
            wait_until_packed(node, trial.options.events)
            restart(bed, NO_PACKS)
            yield from read(FROM_PACKS)


TABLE = Table("catch-up", "catch-up", [Step([*FROM_LOG, *FROM_PACKS], catch_up)])
