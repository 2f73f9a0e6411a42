"""The goals of weir, one row for each kind of work, and how a run of `weir bench --json` is judged by them. Numbers in,
text out; nothing is measured here."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from statistics import median
from typing import TypedDict, cast

from runs import Run, cpu_seconds

RATE_RATIO = "rate, × the first"


@dataclass(frozen=True)
class Goal:
    figure: str
    must: float | None
    stretch: float | None = None

    def within(self, got: float, bound: float) -> bool:
        """Rates and ratios of rates must reach a bound; all other figures must not exceed it."""
        return got >= bound if self.figure.endswith(("/s", RATE_RATIO)) else got <= bound

    def met(self, got: float | None) -> str:
        """Judges a figure."""
        if got is None or self.must is None:
            return "?"
        if not self.within(got, self.must):
            return "NO"
        return "yes, stretch too" if self.stretch is not None and self.within(got, self.stretch) else "yes"


@dataclass(frozen=True)
class Row:
    name: str
    arguments: str
    goals: tuple[Goal, ...]
    env: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Pair:
    """Two kinds of work in turn; the second is compared with the first of the same round. With `stored`, a topic holds
    this many events before, and a reader reads them again and again during the second work. With `protected`, the
    second cluster uses TLS and tokens."""

    name: str
    first: str
    second: str
    goals: tuple[Goal, ...]
    stored: int = 0
    protected: bool = False


@dataclass(frozen=True)
class Memory:
    """The memory of idle brokers, and how much each of `subscribers` idle subscribers adds."""

    name: str
    subscribers: int
    goals: tuple[Goal, ...]


ONE = "pub --protocol ws --in-flight 1"
TWO_FLUSHES = {"WEIR_DURABILITY": "two-flushes"}
ROWS = (
    # 10,000 in flight, not 64,000 as elsewhere: at this rate, 64,000 alone would be a queue of more than 50 ms.
    Row(
        "publish, bin × 100, 10,000 in flight",
        "pub --protocol bin --batch 100 --in-flight 10000",
        (Goal("events/s", 400_000, 1_000_000), Goal("p99 ms", 50), Goal("cpu s/M", 4, 2)),
    ),
    Row(
        "publish, bin × 100, 64,000 in flight",
        "pub --protocol bin --batch 100 --in-flight 64000",
        (Goal("events/s", 900_000, 1_200_000), Goal("cpu s/M", 1.7, 1.3)),
    ),
    Row(
        "publish, bin × 100, 1,000 in flight",
        "pub --protocol bin --batch 100 --in-flight 1000",
        (Goal("events/s", 200_000, 400_000),),
    ),
    Row(
        "publish, bin × 100, 1 KiB",
        "pub --protocol bin --batch 100 --in-flight 16000 --payload 1024",
        (Goal("events/s", 100_000, 250_000),),
    ),
    Row(
        "publish, http, 64 clients",
        "pub --protocol http --clients 64",
        (Goal("events/s", 50_000, 80_000), Goal("cpu s/M", 22)),
    ),
    Row("publish, ws, 1,000 in flight", "pub --protocol ws --in-flight 1000", (Goal("events/s", 60_000, 120_000),)),
    Row(
        "publish, ndjson × 100", "pub --protocol ndjson --batch 100 --clients 10", (Goal("events/s", 200_000, 400_000),)
    ),
    Row("one outstanding", ONE, (Goal("p50 ms", 0.55, 0.4), Goal("p99 ms", 1.5))),
    Row("one outstanding, http", "pub --protocol http --clients 1", (Goal("p50 ms", 0.55, 0.4), Goal("p99 ms", 1.5))),
    Row("one outstanding, two flushes", ONE, (), TWO_FLUSHES),
    Row(
        "catch-up, bin",
        "sub --protocol bin --events 2000000",
        (Goal("deliveries/s", 4_000_000, 8_000_000), Goal("cpu s/M", 0.5)),
    ),
    Row("catch-up, ndjson", "sub --protocol ndjson --events 500000", (Goal("deliveries/s", 1_500_000),)),
    Row(
        "fan-out, 1,000/s to 100 ws readers",
        "fanout --protocol ws --rate 1000 --readers 100",
        (Goal("delivery p50 ms", 2), Goal("delivery p99 ms", 15), Goal("cpu s/M", 7, 4)),
    ),
    Row(
        "fan-out, 1,000/s to 1,000 ws readers",
        "fanout --protocol ws --rate 1000 --readers 1000",
        (Goal("delivery p99 ms", 50, 20), Goal("cpu s/M", 3)),
    ),
)
BATCHES = "pub --protocol bin --batch 100 --in-flight 64000"
# A quarter of the closed-loop goal, so that queues do not dominate.
STEADY = "pub --protocol bin --batch 100 --clients 4 --in-flight 64000 --rate 100000"
OLD_EVENTS = 10_000_000
PAIRS = (
    Pair("ids, beside none", BATCHES + " --no-ids", BATCHES, (Goal("cpu s/M, added", 0.6, 0.3),)),
    Pair("10 % sent again, beside none", BATCHES, BATCHES + " --dup 10%", (Goal(RATE_RATIO, 0.95),)),
    Pair("a reader of 10 M old events beside, closed loop", BATCHES, BATCHES, (Goal(RATE_RATIO, 0.9),), OLD_EVENTS),
    Pair(
        "a reader of 10 M old events beside, open loop",
        STEADY,
        STEADY,
        (Goal(RATE_RATIO, 0.9), Goal("p99, × the first", 1.1)),
        OLD_EVENTS,
    ),
    Pair("TLS and a token, beside neither", BATCHES, BATCHES, (Goal(RATE_RATIO, 0.8),), protected=True),
    Pair("TLS and a token, beside neither, one outstanding", ONE, ONE, (Goal("p50 ms, added", 0.15),), protected=True),
)
# For bench/curves/run: the rate with this many events stored, beside the rate with none.
STORED_EVENTS = 50_000_000
STORED = Goal(RATE_RATIO, 0.8, 0.95)
# For bench/start/run, as (events, seconds): a node with up to this many events must serve within this time.
STARTS = ((10_000_000, 1), (100_000_000, 3))
MEMORY = (
    Memory(
        "memory of three idle brokers, 1,000 idle subscribers",
        1000,
        (Goal("an idle broker, MiB", 30, 15), Goal("an idle subscriber, KiB", 20, 8)),
    ),
)


class PairRuns(TypedDict):
    """One round of a Pair."""

    first: Run
    second: Run
    read_per_s: float | None  # old events that were read beside the second work


Work = Row | Pair | Memory
# By name; None: unknown.
Figures = Mapping[str, float | None]
# One round of a Row, a Pair or a Memory.
Measured = Run | PairRuns | dict[str, float]
Spread = tuple[float, float, float]  # median, least, most


def figures(run: Run) -> dict[str, float | None]:
    """Returns the figures by which a row can be judged. The cost of reading is per delivered event, as in `weir bench`
    itself."""
    reads = run["readers"] > 0
    count = run["delivered"] if reads else run["acknowledged"]
    used = cpu_seconds(run)
    return {
        "events/s": run["events_per_s"],
        "deliveries/s": run["deliveries_per_s"],
        "p50 ms": run["publish_us"]["p50"] / 1000,
        "p99 ms": run["publish_us"]["p99"] / 1000,
        "delivery p50 ms": run["delivery_us"]["p50"] / 1000,
        "delivery p99 ms": run["delivery_us"]["p99"] / 1000,
        "cpu s/M": used * 1e6 / count if used is not None and count > 0 else None,
    }


def shown(value: float | None) -> str:
    if value is None:
        return "?"
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def middle(values: Iterable[float | None]) -> Spread | None:
    """Returns None if no value is known."""
    known = [value for value in values if value is not None]
    return (median(known), min(known), max(known)) if known else None


def span(got: Spread | None) -> str:
    middle_one, least, most = got or (None, None, None)
    return f"{shown(middle_one)} [{shown(least)}-{shown(most)}]"


def ratio(value: float | None, first: float | None) -> float | None:
    return value / first if value is not None and first else None


def added(value: float | None, first: float | None) -> float | None:
    return None if value is None or first is None else value - first


def pair_figures(first: Run, second: Run) -> dict[str, float | None]:
    """Returns the figures of one round of a pair. If processor time is unknown, it stays unknown."""
    one, two = figures(first), figures(second)
    return {
        RATE_RATIO: ratio(two["events/s"], one["events/s"]),
        "p99, × the first": ratio(two["p99 ms"], one["p99 ms"]),
        "p50 ms, added": added(two["p50 ms"], one["p50 ms"]),
        "cpu s/M, added": added(two["cpu s/M"], one["cpu s/M"]),
        **{f"first: {name}": value for name, value in one.items()},
        **{f"second: {name}": value for name, value in two.items()},
    }


HEAD = ["work", "figure", "must", "stretch", "got [min-max]", "met?"]


def lines_of(row: Work, measured: Sequence[Figures], told: Iterable[str]) -> list[list[str]]:
    """Returns one line of the table for each goal, then one for each figure of `told` without a goal. `measured` has
    all figures of each round by name."""
    lines = []
    for goal in row.goals:
        got = middle([one[goal.figure] for one in measured])
        stretch = "" if goal.stretch is None else shown(goal.stretch)
        lines.append([row.name, goal.figure, shown(goal.must), stretch, span(got), goal.met(got[0] if got else None)])
    judged_figures = {goal.figure for goal in row.goals}
    for name in told:
        if name not in judged_figures:
            lines.append([row.name, name, "", "", span(middle([one[name] for one in measured])), ""])
    return lines


PAIR_TOLD = [
    RATE_RATIO,
    "p99, × the first",
    *(f"{which}: {name}" for which in ("first", "second") for name in ("events/s", "p50 ms", "p99 ms", "cpu s/M")),
]


def judged(row: Work, rounds: Sequence[Measured]) -> list[list[str]]:
    """Judges what was measured of one row. Figures without a goal show what the result cost."""
    if isinstance(row, Memory):
        return lines_of(row, cast(Sequence[Figures], rounds), [])
    if isinstance(row, Pair):
        told = [*PAIR_TOLD, "old events read/s"] if row.stored else PAIR_TOLD
        measured = [
            {**pair_figures(one["first"], one["second"]), "old events read/s": one["read_per_s"]}
            for one in cast(Sequence[PairRuns], rounds)
        ]
        return lines_of(row, measured, told)
    runs = cast(Sequence[Run], rounds)
    told = ["deliveries/s"] if runs[0]["readers"] > 0 else ["events/s", "p50 ms", "p99 ms"]
    return lines_of(row, [figures(run) for run in runs], [*told, "cpu s/M"])


def untold(row: Work, measured: Measured) -> list[str]:
    """Returns the figures of the table that one round does not give. A reader of old events that got none has no rate
    either: nothing was measured beside it."""
    names = [line[1] for line in judged(row, [measured]) if line[4].startswith("?")]
    if isinstance(row, Pair) and row.stored and cast(PairRuns, measured)["read_per_s"] == 0:
        names.append("old events read/s")
    return names
