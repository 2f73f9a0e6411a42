"""Live delivery over WebSocket, beside a bare epoll server and other brokers: its tables, and the ratios that count."""

from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from . import live_rows as rows
from .live_generator import CORE_COST, COST, SECONDS
from .live_rows import AFTER_PACKS, CONNECTION, FURTHER, WITH_TLS
from .live_servers import BUN, FLOOR, JETSTREAM, NATS, NCHAN, SYSTEMS, WEIR
from .plan import Benchmark, Failed, Figures, Place, Ratio, Table, Trial, single
from .testbed import P99

Measure = Callable[[str, Trial], Figures]

# The others fall behind without end.
FAST = (WEIR, FLOOR, NATS, BUN)
# By the name of the table: its title, its rows, and how a row is measured.
TABLES: dict[str, tuple[str, Sequence[str], Measure]] = {
    "a1": ("one topic, 1,000 subscribers, 20/s", SYSTEMS, partial(rows.one_topic, 1000, 20)),
    "a2": ("one topic, 1,000 subscribers, 500/s", (*FAST, JETSTREAM), partial(rows.one_topic, 1000, 500)),
    "a3": ("one topic, 10,000 subscribers, 4/s", SYSTEMS, partial(rows.one_topic, 10_000, 4)),
    "a4": ("one topic, 10,000 subscribers, 20/s", FAST, partial(rows.one_topic, 10_000, 20)),
    "b1": ("10,000 users, a topic each", SYSTEMS, partial(rows.own_topics, "own", 1, False)),
    "b2": ("four topics and USER/orders/* each", SYSTEMS, partial(rows.own_topics, "own", 5, False)),
    "b3": ("four topics and orders/*/USER each", (WEIR, NATS), partial(rows.own_topics, "wide", 5, False)),
    "b4": ("a topic each, 2,000 events at once", FAST, partial(rows.own_topics, "own", 1, True)),
    "c1": ("10,000 resume, five events behind", (WEIR, JETSTREAM, NCHAN), rows.storm),
    "c2": ("10,000 resume beside 15 MB/s", (WEIR,), rows.storm_beside_bulk),
    "c3": ("10,000 resume from packs", (WEIR,), rows.storm_from_packs),
    "d1": ("idle connections", SYSTEMS, rows.idle),
    "f1": ("50,000 subscriptions", (WEIR,), partial(rows.many_subscriptions, rows.FEW_SUBSCRIPTIONS)),
    "f2": ("a million subscriptions", (WEIR,), partial(rows.many_subscriptions, 1_000_000)),
    "g1": ("5,000 subscribers, a topic each", (WEIR,), partial(rows.with_filters, "own", 2000)),
    "g2": ("a key each", (WEIR,), partial(rows.with_filters, "keyed", 2000)),
    "g3": ("one topic, events with a header", (WEIR,), partial(rows.with_filters, "tagged", 8)),
    "g4": ("all filter by that header", (WEIR,), partial(rows.with_filters, "filtered", 8)),
}
# The rows of e1, with their share of the sustained rate.
QUARTER = "beside a quarter"
BESIDE_BULK = {"alone": 0, QUARTER: 0.25, "beside a half": 0.5}


def ours(table: str, figure: str) -> Place:
    return Place(table, WEIR, figure)


RATIOS = [
    *(Ratio(ours(table, P99), "the floor", Place(table, FLOOR, P99)) for table in ("a2", "a3", "a4")),
    *(Ratio(ours(table, COST), "the floor", Place(table, FLOOR, COST)) for table in ("a1", "a3")),
    Ratio(ours("b3", COST), "b2", ours("b2", COST)),
    *(Ratio(ours("b4", figure)) for figure in (COST, CORE_COST)),
    *(Ratio(ours(table, SECONDS)) for table in ("c1", "c2", "c3")),
    *(Ratio(ours(table, SECONDS), "Nchan in c1", Place("c1", NCHAN, SECONDS)) for table in ("c1", "c2", "c3")),
    *(Ratio(ours("d1", figure)) for figure in (CONNECTION, WITH_TLS, FURTHER)),
    Ratio(Place("e1", QUARTER, P99)),
    *(Ratio(ours("f2", figure), f"f1's {COST}", ours("f1", COST)) for figure in (COST, AFTER_PACKS)),
    Ratio(ours("g2", COST), "g1", ours("g1", COST)),
    Ratio(ours("g4", COST), "g3", ours("g3", COST)),
]


def tables(options: Namespace) -> list[Table]:
    chosen = set(options.systems.split(","))
    if unknown := chosen - set(SYSTEMS):
        raise Failed(f"--systems: there is no '{min(unknown)}'; choose among {', '.join(SYSTEMS)}")
    if not 0 < options.scale <= 1 or options.timeout <= 0 or (options.sustained is not None and options.sustained < 1):
        raise Failed("--scale must be above 0 and at most 1; --timeout and --sustained must be positive")
    note = "" if options.scale == 1 else f" (scale {options.scale:g})"

    def table(name: str, title: str, systems: Sequence[str], measure: Measure) -> Table:
        steps = [
            replace(single(system, partial(measure, system)), first_binary_only=system != WEIR)
            for system in systems
            if system in chosen
        ]
        return Table(name, f"{name}: {title}{note}", steps)

    bulk = [single(row, partial(rows.beside_bulk, share)) for row, share in BESIDE_BULK.items() if WEIR in chosen]
    three = Table("e1", f"e1: three brokers, beside a share of the sustained rate{note}", bulk)
    return sorted([three, *(table(name, *parts) for name, parts in TABLES.items())], key=lambda one: one.name)


def add_options(parser: ArgumentParser) -> None:
    add = parser.add_argument
    add("--systems", default=",".join(SYSTEMS), help="the servers to measure; only these are fetched")
    add("--scale", type=float, default=1, help="factor for the numbers of connections, subscriptions and events")
    add("--timeout", type=float, default=10, help="seconds after which an event counts as missing")
    add("--sustained", type=int, help="the events/s of which e1 takes a share; measured with --weir if not given")
    add("--nats", type=lambda path: Path(path).resolve(), help="another nats-server than that of Debian 13")


LIVE = Benchmark("live", "live delivery, beside its floor and peers", tables, add_options, 3, 3, 0.5, ratios=RATIOS)
