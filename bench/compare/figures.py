"""Turns runs into medians, ratios, the table and the JSON object. Numbers in, text out; nothing is measured here.

The rounds of a broker are in order, so that ratios are taken within a round: a disturbance of the machine then affects
both sides."""

from collections.abc import Iterable, Sequence
from statistics import median
from typing import TypedDict

from runs import Run, cpu_seconds

MODES = {
    "ids": "{n:,} events in flight, with ids",
    "no-ids": "{n:,} events in flight, without ids",
    "one": "one event outstanding, with ids",
}


class Span(TypedDict):
    median: float
    min: float
    max: float


class Summary(TypedDict):
    """One broker in one mode."""

    rounds: int
    events_per_s: Span
    weir_is_times: float | None
    p50_us: float
    p99_us: float
    cpu_s_per_million: float | None


class BrokerResult(TypedDict):
    peer: str
    name: str
    setting: str
    setting_one: str
    on_disk: str
    dedup: str
    recognised: int | None
    modes: dict[str, Summary]
    runs: dict[str, list[Run]]


class LoadAverage(TypedDict):
    before: str
    after: str
    rounds: list[str]


class Result(TypedDict):
    """The content of compare.json."""

    machine: str
    load_average: LoadAverage
    rounds: int
    seconds: float
    warm_up: float
    payload: int
    in_flight: int
    sent_again: int
    brokers: list[BrokerResult]


class Unsound(Exception):
    pass


def check(run: Run) -> None:
    """Raises Unsound for a run whose rate means nothing, because events were refused or not answered."""
    totals = run["totals"]
    if totals["refused"] or totals["unanswered"]:
        raise Unsound(f"refused {totals['refused']}, unanswered {totals['unanswered']}: {run.get('problems')}")
    if not run["acknowledged"]:
        raise Unsound("nothing was acknowledged while it was measured")
    if run["duplicates"]:
        raise Unsound(f"{run['duplicates']} duplicates of events that were sent once")


def cpu_per_million(run: Run) -> float | None:
    used = cpu_seconds(run)
    return None if used is None else used * 1e6 / run["acknowledged"]


def middle(values: Iterable[float | None]) -> float | None:
    known = [value for value in values if value is not None]
    return median(known) if known else None


def summary(rounds: Sequence[Run], weir_rounds: Sequence[Run]) -> Summary:
    """Summarises one broker in one mode; `weir_rounds` are the rounds it is compared with."""
    rates = [run["events_per_s"] for run in rounds]
    ratios = [theirs["events_per_s"] / run["events_per_s"] for run, theirs in zip(rounds, weir_rounds)]
    return {
        "rounds": len(rounds),
        "events_per_s": {"median": median(rates), "min": min(rates), "max": max(rates)},
        "weir_is_times": middle(ratios),
        "p50_us": median(run["publish_us"]["p50"] for run in rounds),
        "p99_us": median(run["publish_us"]["p99"] for run in rounds),
        "cpu_s_per_million": middle(cpu_per_million(run) for run in rounds),
    }


def milliseconds(us: float) -> str:
    return f"{us / 1000:.2f}" if us < 10_000 else f"{us / 1000:.0f}"


def significant(value: float | None) -> str:
    if value is None:
        return "?"
    return f"{value:,.0f}" if value >= 20 else f"{value:.1f}" if value >= 2 else f"{value:.2f}"


def takes_part(has_ids: bool, mode: str) -> bool:
    """Returns whether a broker is measured in this mode. A broker without deduplication is not measured with ids."""
    return has_ids or mode != "ids"


def cells(row: BrokerResult, mode: str) -> list[str]:
    first = [f"{row['name']}, {row['setting_one'] if mode == 'one' else row['setting']}", row["on_disk"]]
    if mode not in row["modes"]:
        return [*first, "takes no part", "-", "-", "-"]
    figures = row["modes"][mode]
    rate = figures["events_per_s"]
    return [
        *first,
        f"{rate['median']:,.0f} [{rate['min']:,.0f}-{rate['max']:,.0f}]",
        significant(figures["weir_is_times"]) + " ×",
        f"{milliseconds(figures['p50_us'])} / {milliseconds(figures['p99_us'])}",
        significant(figures["cpu_s_per_million"]),
    ]


# The goal for weir's first row.
TIMES_NATS = 10
HEAD = ["broker", "on disk before the ack?", "events/s", "weir is", "p50 / p99 ms", "server cpu s per million"]


def markdown(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    widths = [max(len(row[i]) for row in [head, *rows]) for i in range(len(head))]
    lines = [head, ["-" * width for width in widths], *rows]
    return "\n".join("| " + " | ".join(cell.ljust(width) for cell, width in zip(line, widths)) + " |" for line in lines)


def text(result: Result) -> str:
    """Returns one table for each mode."""
    parts = [conditions(result)]
    for mode, title in MODES.items():
        if any(mode in row["modes"] for row in result["brokers"]):
            rows = [cells(row, mode) for row in result["brokers"]]
            heading = title.format(n=result["in_flight"])
            parts.append(f"{result['payload']} B, {heading}:\n\n{markdown(HEAD, rows)}")
    dedup = "\n".join(dedup_line(row, result["sent_again"]) for row in result["brokers"])
    parts.append("\"weir is\": the rate of weir's first row as a multiple of this one's, median of the rounds' ratios.")
    parts += verdicts(result)
    parts.append(f"Ids are remembered:\n{dedup}")
    return "\n\n".join(parts) + "\n"


def verdicts(result: Result) -> list[str]:
    """Judges weir beside NATS, if they were measured with the work that the goal is for."""
    if (result["payload"], result["in_flight"]) != (128, 1000):
        return []
    times = [
        row["modes"]["ids"]["weir_is_times"]
        for row in result["brokers"]
        if row["peer"] == "nats" and "ids" in row["modes"]
    ]
    return [
        f"With ids, weir is {significant(got)} × NATS; must {TIMES_NATS}; met? {'yes' if got >= TIMES_NATS else 'NO'}"
        for got in times
        if got is not None
    ]


def dedup_line(row: BrokerResult, sent_again: int) -> str:
    seen = row["recognised"]
    proof = "" if seen is None else f"; recognised {seen:,} of {sent_again:,} sent again"
    return f"- {row['name']}, {row['setting']}: {row['dedup']}{proof}"


def conditions(result: Result) -> str:
    loads = result["load_average"]
    return (
        f"{result['machine']}; load average {loads['before']} before, {loads['after']} after; "
        f"{result['rounds']} rounds of {result['seconds']:g} s after {result['warm_up']:g} s; medians [min-max]"
    )
