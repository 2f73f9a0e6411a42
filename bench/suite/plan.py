"""What a benchmark consists of: tables, whose rows are measured in steps, once in each round and for each binary."""

from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal, NamedTuple, TypeVar

Item = TypeVar("Item")
# One sample of a row, by the names of the table's columns.
Figures = dict[str, float]
Rows = Iterable[tuple[str, Figures]]
# What `weir bench --json` and weir_peers print.
Run = dict[str, Any]


class Failed(Exception):
    """A measurement that could not be made, or whose figures would mean nothing."""


def in_turn(items: Sequence[Item], round_number: int) -> list[Item]:
    """Another item comes first in each round, so that a machine that drifts favours none of them."""
    first = round_number % len(items)
    return [*items[first:], *items[:first]]


@dataclass(frozen=True)
class Trial:
    """One execution of a step."""

    options: Namespace
    weir: Path
    round_number: int
    rows: Sequence[str]  # those of the step that were selected
    runs: list[Run] = field(default_factory=list)  # of all load generators, for the JSON file


@dataclass(frozen=True)
class Step:
    """Rows that are measured on the same servers. `measure` starts and stops them."""

    rows: Sequence[str]
    measure: Callable[[Trial], Rows]
    first_binary_only: bool = False  # it does not run weir, so --against changes nothing


def single(row: str, measure: Callable[[Trial], Figures]) -> Step:
    return Step([row], lambda trial: [(row, measure(trial))])


@dataclass(frozen=True)
class Table:
    name: str  # for --only and the chart's file
    title: str  # heads the first column
    steps: Sequence[Step]
    relative: Sequence[str] = ()  # figures that are also shown as a multiple of the first row's
    upright: bool = False  # few rows with many figures: print a column for each row
    notes: Mapping[str, str] = field(default_factory=dict)  # a text for each row; that of `title` heads their column
    chart: Literal["bars", "timeline", None] = None
    first_binary_only: bool = False  # its rows are compared with each other, and not with --against
    needs: Mapping[str, str] = field(default_factory=dict)  # by row: a program that must be installed

    @property
    def rows(self) -> list[str]:
        return [row for step in self.steps for row in step.rows]


class Place(NamedTuple):
    table: str
    row: str
    figure: str


@dataclass(frozen=True)
class Ratio:
    """A figure as a multiple of another one in the same round."""

    of: Place
    base_name: str = "--against"
    base: Place | None = None  # without one, the same figure of the other binary


@dataclass(frozen=True)
class Benchmark:
    name: str
    help: str
    tables: Callable[[Namespace], Sequence[Table]]
    add_options: Callable[[ArgumentParser], object] = lambda _: None
    rounds: int = 3
    seconds: float = 5
    warm_up: float = 2
    needs: Sequence[str] = ()  # programs beside the binary
    ratios: Sequence[Ratio] = ()  # printed after the tables, as far as both sides were measured
