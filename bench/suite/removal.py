"""What it costs to remove an event from a short and from a long topic, and what waiting removals cost others."""

import time
from argparse import ArgumentParser, Namespace
from functools import partial
from statistics import median

from cluster import Broker

from .packing import PACK_SOON, wait_until_packed
from .plan import Benchmark, Failed, Figures, Rows, Step, Table, Trial, in_turn, single
from .rates import BATCHES
from .testbed import CPU, NO_PACKS, RATE, Testbed, ask

SHORT, REMOVALS, PAGES, BATCH = 1000, 200, 200, 1000
NEARBY, SPREAD = "a removal nearby, µs", "anywhere, µs"
PAGE, PUBLISHING = "a page of another topic, µs", f"publishing, {RATE}"
WITHOUT, WITH = "none", "waiting"
READ, REMOVAL, SELECTED = "a read", "a removal", 10
FAST_DISK = {"WEIR_DURABILITY": "os"}


def microseconds(node: Broker, method: str, path: str) -> float:
    began = time.monotonic()
    ask(node.client, method, path)
    return (time.monotonic() - began) * 1e6


def by_offset(events: int, packing: dict[str, str], trial: Trial) -> Figures:
    with Testbed(trial, 1, packing | FAST_DISK) as bed:
        (node,) = bed
        bed.fill(events, "--protocol bin --batch 100 --in-flight 1000 --no-ids --topic chat --payload 16")
        if packing is PACK_SOON:
            wait_until_packed(node, events, trial.options.seconds)
        middle = (events - SHORT) // 2
        nearby = range(middle + 1, middle + SHORT, SHORT // REMOVALS)
        spread = range(0, events, events // REMOVALS)
        figures = {
            name: median(microseconds(node, "DELETE", f"/v1/events/chat?offset={offset}") for offset in offsets)
            for name, offsets in ((NEARBY, nearby), (SPREAD, spread))
        }
        if node.metrics()["weir_removed_events"] != len({*nearby, *spread}):
            raise Failed("not all events were removed")
        return figures


def write_chat(node: Broker, events: int) -> None:
    """The events of the other topic lie between those that may be removed."""
    headers = {"Content-Type": "application/x-ndjson"}
    for _ in range(0, events, BATCH):
        for path in ("chat?key=ann", "other"):
            if node.client.request("POST", f"/v1/events/{path}", '{"data":1}\n' * BATCH, headers).status != 201:
                raise Failed("a batch was refused")


def remove_chat(node: Broker, events: int, selector: str = "key=ann") -> None:
    after = ""
    while step := ask(node.client, "DELETE", f"/v1/events/chat?{selector}{after}").json().get("next"):
        after = f"&after={step}"
    if node.metrics()["weir_removed_events"] < events:
        raise Failed("not all events were removed")


def beside(trial: Trial) -> Rows:
    for row in in_turn(trial.rows, trial.round_number):
        with Testbed(trial, 1, NO_PACKS | FAST_DISK) as bed:
            (node,) = bed
            write_chat(node, trial.options.waiting)
            if row == WITH:
                remove_chat(node, trial.options.waiting)
            starts = (page * trial.options.waiting // PAGES for page in range(PAGES))
            pages = [microseconds(node, "GET", f"/v1/events/other?from={start}&limit={BATCH}") for start in starts]
            published = bed.measure(f"{BATCHES} --topic load --payload 16")
        yield row, {PAGE: median(pages), PUBLISHING: published[RATE], CPU: published[CPU]}


def by_filter(trial: Trial) -> Rows:
    """The read comes first in every round, as the removal leaves it nothing to find."""
    selector = "header=subject:ann"
    with Testbed(trial, 1, NO_PACKS | FAST_DISK) as bed:
        (node,) = bed
        for _ in range(SELECTED):
            bed.fill(trial.options.events // SELECTED, "--protocol bin --batch 1000 --no-ids --topic chat --payload 16")
            node.client.request("POST", "/v1/events/chat", "1", {"Weir-H-Subject": "ann"})
        yield READ, {"ms": median(microseconds(node, "GET", f"/v1/events/chat?{selector}") for _ in range(3)) / 1000}
        began = time.monotonic()
        remove_chat(node, SELECTED, selector)
        yield REMOVAL, {"ms": (time.monotonic() - began) * 1000}


def tables(options: Namespace) -> list[Table]:
    def sizes(packing: dict[str, str]) -> list[Step]:
        return [single(f"{events:,}", partial(by_offset, events, packing)) for events in (SHORT, options.events)]

    others, filtered = [Step([WITHOUT, WITH], beside)], [Step([READ, REMOVAL], by_filter)]
    return [
        Table("log", "events in the log", sizes(NO_PACKS), relative=[NEARBY, SPREAD]),
        Table("packs", "events in packs", sizes(PACK_SOON), relative=[NEARBY, SPREAD]),
        Table("filter", "by a header", filtered, relative=["ms"], first_binary_only=True),
        Table("others", f"{options.waiting:,} removals", others, relative=[PAGE, PUBLISHING, CPU], upright=True),
    ]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--events", type=int, default=10_000_000, help="of the long topic")
    parser.add_argument("--waiting", type=int, default=100_000, help="removed events that await a purge")


REMOVING = Benchmark("removal", "removing single events", tables, add_options, seconds=3, warm_up=1)
