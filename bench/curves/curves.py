"""The quantities that are varied, one curve for each, and how their runs become tables and charts. Numbers in, text
out; nothing is measured here."""

from collections.abc import Sequence
from dataclasses import dataclass

import chart
import figures
import goals
from runs import Run

BATCH = 100
IN_FLIGHT = 64_000
# The limit for bodies under way if events are large: a quarter of what makes a broker refuse requests as overloaded.
IN_FLIGHT_BYTES = 16 << 20
BATCH_BYTES = 1 << 20
PAYLOAD = 128


@dataclass(frozen=True)
class Point:
    x: int
    payload: int = PAYLOAD
    clients: int = 1
    topics: int = 1
    nodes: int = 3
    stored: int | None = None  # events in the cluster before; None: a new cluster

    def arguments(self) -> list[str | int]:
        batch = max(1, min(BATCH, BATCH_BYTES // self.payload))
        in_flight = max(batch * self.clients, min(IN_FLIGHT, IN_FLIGHT_BYTES // self.payload))
        return [
            "--protocol", "bin", "--batch", batch, "--in-flight", in_flight, "--payload", self.payload, "--clients",
            self.clients, "--topics", self.topics,
        ]  # fmt: skip


@dataclass(frozen=True)
class Curve:
    name: str
    x_name: str
    points: tuple[Point, ...]


def all_curves(stored_most: int) -> tuple[Curve, ...]:
    """Returns all curves. `stored_most` is the last point of the curve of stored events."""
    shares = (0, 0.02, 0.1, 0.2, 0.5, 1)
    stored = [int(stored_most * share) for share in shares]
    return (
        Curve("topics", "topics", tuple(Point(x, topics=x) for x in (1, 10, 100, 1_000, 10_000))),
        Curve("clients", "publishing connections", tuple(Point(x, clients=x) for x in (1, 4, 16, 64, 256))),
        Curve(
            "payload", "bytes of an event", tuple(Point(x, payload=x) for x in (64, 256, 1_024, 4_096, 16_384, 65_536))
        ),
        Curve("replicas", "replicas, on one machine", tuple(Point(x, nodes=x) for x in (1, 3, 5))),
        Curve("stored", "events stored before", tuple(Point(x, stored=x) for x in stored)),
    )


FIGURES = ("events/s", "cpu s/M")


def measured(runs: Sequence[Run]) -> dict[str, goals.Spread | None]:
    """Returns (median, least, most) of each figure of one point over the rounds; None if no run knows it."""
    values = [goals.figures(run) for run in runs]
    return {name: goals.middle(one[name] for one in values) for name in (*FIGURES, "p99 ms")}


def times(value: goals.Spread | None, first: goals.Spread | None) -> str:
    return "?" if value is None or not first or not first[0] else f"{value[0] / first[0]:.2f} ×"


def table(curve: Curve, runs: Sequence[Sequence[Run]]) -> str:
    """Returns the table of a curve. `runs` has the runs of each point, in order. "×" is relative to the first point."""
    points = [measured(one) for one in runs]
    head = [curve.x_name, "events/s [min-max]", "×", "cpu s/M [min-max]", "×", "p99 ms", "MB/s"]
    lines = []
    for point, got, of_point in zip(curve.points, points, runs):
        cells = [f"{point.x:,}"]
        for name in FIGURES:
            cells += [goals.span(got[name]), times(got[name], points[0][name])]
        p99, megabytes = got["p99 ms"], goals.middle(run["mb_per_s"] for run in of_point)
        lines.append([*cells, *(goals.shown(value[0] if value else None) for value in (p99, megabytes))])
    return figures.markdown(head, lines) + verdict(curve, runs)


def verdict(curve: Curve, runs: Sequence[Sequence[Run]]) -> str:
    """Judges the curve of stored events, if it goes as far as its goal. Ratios are taken within a round."""
    if curve.points[-1].stored != goals.STORED_EVENTS:
        return ""
    ratios = goals.middle(
        goals.ratio(last["events_per_s"], first["events_per_s"]) for first, last in zip(runs[0], runs[-1])
    )
    goal = goals.STORED
    return (
        f"\n\nWith {goals.STORED_EVENTS:,} events stored: {goals.span(ratios)} × the rate with none; must {goal.must}, "
        f"stretch {goal.stretch}; met? {goal.met(ratios[0] if ratios else None)}"
    )


def svg(curve: Curve, runs: Sequence[Sequence[Run]]) -> str:
    points = [measured(one) for one in runs]
    values = {name: [point[name] for point in points] for name in FIGURES}
    places = [f"{point.x:,}" for point in curve.points]
    return chart.curve(f"Publishing, by {curve.x_name}", curve.x_name, places, values, goals.shown)
