"""A busy topic that keeps few events: its ids outlive them by five minutes, and then level off."""

from argparse import ArgumentParser, Namespace
from collections.abc import Sequence

from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .testbed import MIB, Testbed, ask, disk_bytes, meanwhile, memory_bytes

TOPIC = "short/ids"
SAMPLE_EVERY_S = 5
SAMPLES_MIN = 30


def peaks(name: str, samples: Sequence[int]) -> Figures:
    third = len(samples) // 3
    before, last = max(samples[-2 * third : -third]), max(samples[-third:])
    return {f"{name}, MiB": last / MIB, f"{name}, × the third before": last / before}


def measure(trial: Trial) -> Figures:
    memory: list[int] = []
    disk: list[int] = []
    with Testbed(trial, 1) as bed:
        (node,) = bed
        bed.wait_for_level()
        ask(node.client, "PUT", f"/v1/topics/{TOPIC}", {"retention": {"count": 100}})

        def sample() -> None:
            memory.append(memory_bytes(node))
            disk.append(disk_bytes(node.data.rglob("*")))

        with meanwhile(sample, min(SAMPLE_EVERY_S, trial.options.seconds / SAMPLES_MIN)):
            figures = bed.measure(f"pub --protocol bin --batch 100 --rate {trial.options.rate} --topic {TOPIC}")
    if len(memory) < 3:
        raise Failed("too few samples; measure for longer")
    trial.runs.append({"weir": str(trial.weir), "memory_bytes": memory, "disk_bytes": disk})
    return figures | peaks("memory", memory) | peaks("disk", disk)


def tables(options: Namespace) -> list[Table]:
    return [Table("short", f"{options.rate:,} events/s", [single("100 events retained", measure)], upright=True)]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--rate", type=int, default=100_000, help="events a second")


SHORT = Benchmark("short", "a busy topic that keeps 100 events", tables, add_options, rounds=1, seconds=960)
