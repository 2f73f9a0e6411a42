"""Turns starts into a table, and judges the answers to repeated events. Numbers in, text out; nothing is measured
here."""

from collections.abc import Iterable, Mapping, Sequence
from typing import TypedDict

import figures
import goals

MIB = 1 << 20
MANY_IDS = 100_000_000
HEAD = ["figure", "must", "stretch", "got [min-max]", "met?"]


# What is known of one start, by name: numbers, and whether something was so.
Start = dict[str, float]


class Again(TypedDict):
    """Events that were published at the end, a part of which was stored before."""

    events: int
    batch: int
    duplicates: int
    wrong: int
    seed: int
    events_per_s: float
    p50_ms: float
    p99_ms: float


class Result(TypedDict):
    """The content of the JSON file."""

    machine: str
    load_average: list[str]
    events: int
    payload: int
    durability: str
    fill_events_per_s: float
    unsealed: int
    starts: list[Start]
    again: Again | None


class EventResult(TypedDict):
    """The answer to one event of a batch."""

    offset: int
    duplicate: bool


def start_goal(events: int) -> float:
    return next((must for most, must in goals.STARTS if events <= most), goals.STARTS[-1][1])


def memory_goal(events: int) -> goals.Goal:
    """Returns the goal for memory per id. With so many ids, the rest of a node's memory hardly matters."""
    bounds = (12, 3) if events >= MANY_IDS else (None, None)
    return goals.Goal("memory then, B an id", *bounds)


def id_costs(metrics: Mapping[str, float], folder_bytes: int, events: int) -> dict[str, float]:
    """Returns the bytes of memory and of disk per id, in the table and in runs, and the bytes of the whole folder per
    event."""
    ids = metrics["weir_ids"] + metrics["weir_id_runs_ids"]
    return {
        "ids": ids,
        "memory B/id": (metrics["weir_ids_bytes"] + metrics["weir_id_runs_memory_bytes"]) / max(1, ids),
        "ids on disk B/id": metrics["weir_id_runs_bytes"] / max(1, metrics["weir_id_runs_ids"]),
        "folder B/event": folder_bytes / events,
    }


def line(goal: goals.Goal, values: Iterable[float]) -> list[str]:
    got = goals.middle(values)
    bounds = ["" if bound is None else goals.shown(bound) for bound in (goal.must, goal.stretch)]
    return [goal.figure, *bounds, goals.span(got), "" if goal.must is None else goal.met(got[0] if got else None)]


def table(result: Result) -> str:
    starts = result["starts"]
    must = start_goal(result["events"])
    cold = [one for one in starts if one["cold"]]
    warm = [one for one in starts if not one["cold"]]
    lines = [
        line(goals.Goal("cold page cache: until /readyz is 200, s", must), [one["seconds"] for one in cold]),
        line(goals.Goal("warm page cache: until /readyz is 200, s", must), [one["seconds"] for one in warm]),
        line(goals.Goal("processor seconds until then", None), [one["cpu_seconds"] for one in starts]),
        line(goals.Goal("memory then (RssAnon), MiB", None), [one["rss_anon"] / MIB for one in starts]),
        line(memory_goal(result["events"]), [one["rss_anon"] / one["ids"] for one in starts]),
        line(goals.Goal("of it ids: table and filters, B an id", None), [one["memory B/id"] for one in starts]),
        line(goals.Goal("ids on disk, B an id", None), [one["ids on disk B/id"] for one in starts]),
        line(goals.Goal("data folder, B an event", None), [one["folder B/event"] for one in starts]),
    ]
    return figures.markdown(HEAD, lines)


def text(result: Result) -> str:
    loads = result["load_average"]
    parts = [
        f"{result['machine']}; load average {loads[0]} before, {loads[1]} after; {result['events']:,} events of "
        f"{result['payload']} B with ids, one node, durability {result['durability']}, filled at "
        f"{result['fill_events_per_s']:,.0f}/s; files of the log without a seal at the stop: {result['unsealed']}",
        table(result),
    ]
    if killed := sum(not one["ended_by_itself"] for one in result["starts"]):
        parts.append(f"{killed} of these starts are behind a node that did not end in time and was killed")
    if again := result.get("again"):
        parts.append(
            f"{again['events']:,} events behind it, {again['duplicates']:,} of them sent before: {again['wrong']:,} "
            f"answered wrong; {again['events_per_s']:,.0f}/s in batches of {again['batch']:,}, "
            f"p50 {again['p50_ms']:.1f} ms, p99 {again['p99_ms']:.1f} ms; seed {again['seed']}"
        )
    return "\n\n".join(parts) + "\n"


def wrong_answers(sent: Sequence[int | None], results: Sequence[EventResult], next_offset: int) -> tuple[int, int]:
    """Returns how many answers are wrong, and the next offset after them. `sent` has the original's offset of each
    event, or None if the event is new. A repeated event must get the original's offset, a new one the next offset."""
    wrong = abs(len(sent) - len(results))
    for original, result in zip(sent, results):
        expected = (True, original) if original is not None else (False, next_offset)
        wrong += (result["duplicate"], result["offset"]) != expected
        next_offset += original is None
    return wrong, next_offset
