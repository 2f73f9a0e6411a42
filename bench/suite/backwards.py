"""What the last page of a long topic costs, beside that of a short one."""

import json
import time
from argparse import ArgumentParser, Namespace
from functools import partial
from statistics import median

from cluster import Broker

from .history import BATCHES, PACK_SOON, restart, wait_until_packed
from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .testbed import NO_PACKS, Testbed, ask

TOPIC, SHORT, PAGE, READS = "chat", 10_000, 50, 200
FIGURES = [f"{place}, {when}, µs" for place in ("log", "packs") for when in ("first after a start", "again")]


def last_page_us(node: Broker, events: int) -> float:
    began = time.monotonic()
    body = ask(node.client, "GET", f"/v1/events/{TOPIC}?order=desc&limit={PAGE}").body
    took_us = (time.monotonic() - began) * 1e6
    offsets = [json.loads(line)["offset"] for line in body.splitlines()]
    if offsets != list(reversed(range(events - PAGE, events))):
        raise Failed(f"the last page of {events} events has the offsets {offsets}")
    return took_us


def first_and_again_us(bed: Testbed, events: int) -> list[float]:
    (node,) = bed
    first: list[float] = []
    again: list[float] = []
    for _ in range(bed.trial.options.starts):
        restart(bed, NO_PACKS)
        first.append(last_page_us(node, events))
        again += [last_page_us(node, events) for _ in range(READS)]
    return [median(first), median(again)]


def measure(events: int, trial: Trial) -> Figures:
    with Testbed(trial, 1, NO_PACKS | {"WEIR_DURABILITY": "os"}) as bed:
        (node,) = bed
        bed.fill(events, f"{BATCHES} --topic {TOPIC} --payload 64")
        from_log = first_and_again_us(bed, events)
        restart(bed, PACK_SOON)
        wait_until_packed(node, events, trial.options.seconds)
        return dict(zip(FIGURES, from_log + first_and_again_us(bed, events)))


def tables(options: Namespace) -> list[Table]:
    if options.events <= SHORT or options.starts < 1:
        raise Failed(f"--events must be more than {SHORT}, and --starts must be positive")
    steps = [single(f"{events:,} events", partial(measure, events)) for events in (SHORT, options.events)]
    return [Table("backwards", f"the last {PAGE} of", steps, relative=FIGURES, upright=True)]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--events", type=int, default=10_000_000, help="of the long topic")
    parser.add_argument("--starts", type=int, default=7, help="with the events in the log, and as many with packs")


BACKWARDS = Benchmark("backwards", "the last page of a long topic and of a short one", tables, add_options, rounds=1)
