"""Turns samples into medians, ratios and Markdown. Nothing is measured here."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from math import exp, log, sqrt
from statistics import fmean, median, stdev
from typing import NamedTuple

from .plan import Figures, Place, Ratio, Table

# By row, then by round. Ratios are taken within a round, so that a slow minute of the machine affects both sides.
Samples = dict[str, dict[str, Figures]]

# Student's t for 95 %, by degrees of freedom. The next lower count stands for those between, which widens the interval.
T_95 = {1: 12.71, 2: 4.30, 3: 3.18, 4: 2.78, 5: 2.57, 6: 2.45, 7: 2.36, 8: 2.31, 9: 2.26, 11: 2.20, 15: 2.13, 30: 2.04}


class Spread(NamedTuple):
    median: float
    least: float
    most: float


def spread(values: Iterable[float]) -> Spread | None:
    known = list(values)
    return Spread(median(known), min(known), max(known)) if known else None


def spread_of(rounds: Mapping[str, Figures], figure: str) -> Spread | None:
    return spread(figures[figure] for figures in rounds.values() if figure in figures)


def ratios_in(
    rounds: Mapping[str, Figures], base: Mapping[str, Figures], figure: str, base_figure: str | None = None
) -> list[float]:
    pairs = ((figures.get(figure), base.get(key, {}).get(base_figure or figure)) for key, figures in rounds.items())
    return [value / other for value, other in pairs if value is not None and other]


def ratio_of(
    rounds: Mapping[str, Figures], base: Mapping[str, Figures], figure: str, base_figure: str | None = None
) -> Spread | None:
    return spread(ratios_in(rounds, base, figure, base_figure))


def interval_of_mean(values: Sequence[float]) -> str:
    """The 95 % confidence interval of the geometric mean; empty if there is none."""
    if len(values) < 2 or min(values) <= 0:
        return ""
    logs = [log(value) for value in values]
    t = T_95[max(degrees for degrees in T_95 if degrees < len(logs))]
    mean, margin = fmean(logs), t * stdev(logs) / sqrt(len(logs))
    return f"{shown(exp(mean - margin))} to {shown(exp(mean + margin))}"


def shown(value: float) -> str:
    if isinstance(value, int) or value >= 100:
        return f"{value:,.0f}"
    return f"{value:.1f}" if value >= 10 else f"{value:.2f}" if value >= 0.1 else f"{value:.2g}"


def cell(got: Spread | None) -> str:
    if got is None:
        return ""
    return shown(got.median) + ("" if got.least == got.most else f" [{shown(got.least)}-{shown(got.most)}]")


def markdown(lines: Sequence[Sequence[str]]) -> str:
    """The first line is the head."""
    widths = [max(map(len, column)) for column in zip(*lines)]
    lines = [lines[0], ["-" * width for width in widths], *lines[1:]]
    return "\n".join("| " + " | ".join(map(str.ljust, line, widths)) + " |" for line in lines)


def figures_in(rows: Iterable[Mapping[str, Figures]]) -> list[str]:
    return list(dict.fromkeys(figure for rounds in rows for figures in rounds.values() for figure in figures))


def text(table: Table, samples: Samples) -> str:
    rows = [samples.get(row, {}) for row in table.rows]
    columns = [[table.title, *table.rows]]
    if table.notes:
        columns.append([table.notes[name] for name in columns[0]])
    for figure in figures_in(rows):
        columns.append([figure, *(cell(spread_of(rounds, figure)) for rounds in rows)])
        if figure in table.relative:
            columns.append(["× the first", *(cell(ratio_of(rounds, rows[0], figure)) for rounds in rows)])
    return markdown(columns) if table.upright else markdown(list(zip(*columns)))


def side_by_side(table: Table, ours: Samples, theirs: Samples) -> str:
    lines = [[table.title, "figure", "--weir", "--against", "--weir / --against", "its mean, 95 %"]]
    for row in table.rows:
        one, other = ours.get(row, {}), theirs.get(row, {})
        for figure in figures_in([one, other]):
            cells = map(cell, (spread_of(one, figure), spread_of(other, figure), ratio_of(one, other, figure)))
            lines.append([row, figure, *cells, interval_of_mean(ratios_in(one, other, figure))])
    return markdown(lines)


def ratios(wanted: Sequence[Ratio], binaries: Sequence[Mapping[str, Samples]], shared: Collection[str]) -> str:
    """`binaries` has the samples of each binary, by table. The rows in `shared` were measured only with the first."""

    def rounds(side: int, place: Place) -> Mapping[str, Figures]:
        return binaries[0 if place.row in shared else side].get(place.table, {}).get(place.row, {})

    def of(side: int, ratio: Ratio) -> Spread | None:
        if ratio.base:
            return ratio_of(rounds(side, ratio.of), rounds(side, ratio.base), ratio.of.figure, ratio.base.figure)
        if side == 0 and len(binaries) > 1:
            return ratio_of(rounds(0, ratio.of), rounds(1, ratio.of), ratio.of.figure)
        return None

    lines = [["ratios", "figure", "as a multiple of", *("--weir", "--against")[: len(binaries)]]]
    for ratio in wanted:
        if any(cells := [cell(of(side, ratio)) for side in range(len(binaries))]):
            lines.append([f"{ratio.of.table}, {ratio.of.row}", ratio.of.figure, ratio.base_name, *cells])
    return markdown(lines) if len(lines) > 1 else ""
