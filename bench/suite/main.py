"""The command line, and the rounds: every step of every table, for each binary in turn."""

import argparse
import json
import os
import platform
import resource
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from broker_client import Unreachable

from . import bucket, chart, compare, delays, groups, live, memory, mixed, outliving, packs, programs, rates, reads
from . import removal, scale, short, start, sustained, tables
from .packages import ROOT
from .plan import Benchmark, Failed, Run, Step, Table, Trial, in_turn

BENCHMARKS = (
    rates.STANDARD,
    rates.RATES,
    rates.COSTS,
    mixed.MIXED,
    reads.READS,
    live.LIVE,
    sustained.SUSTAINED,
    sustained.FLOOD,
    compare.COMPARE,
    groups.GROUPS,
    delays.DELAYS,
    memory.MEMORY,
    programs.FAILOVER,
    start.START,
    outliving.OUTLIVING,
    short.SHORT,
    packs.PACKS,
    bucket.BUCKET,
    removal.REMOVING,
    scale.SCALE,
)
METHODS = ROOT / "bench" / "methods"
# The cluster's harness asserts what it waits for.
FAILURES = (Failed, AssertionError, Unreachable, OSError, EOFError, subprocess.SubprocessError)


class Help(argparse.ArgumentDefaultsHelpFormatter, argparse.RawDescriptionHelpFormatter):
    """It shows the defaults, and keeps the lines of a benchmark's method."""


def absolute(path: str) -> Path:
    return Path(path).resolve()


def parse(words: Sequence[str] | None = None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/run", description="Runs a benchmark on this machine.")
    names = parser.add_subparsers(required=True, metavar="NAME")
    for benchmark in BENCHMARKS:
        method = (METHODS / f"{benchmark.name}.txt").read_text()
        one = names.add_parser(
            benchmark.name, help=benchmark.help, description=benchmark.help, epilog=method, formatter_class=Help
        )
        one.set_defaults(benchmark=benchmark)
        add = one.add_argument
        add("--weir", type=absolute, default=ROOT / "build/release/weir", help="the binary to measure")
        add("--against", type=absolute, help="another binary; the two alternate, and the table compares them")
        add("--rounds", type=int, default=benchmark.rounds, help="how often every row is measured")
        add("--seconds", type=float, default=benchmark.seconds, help="how long each load is measured")
        add("--warm-up", type=float, default=benchmark.warm_up, help="seconds of load before that")
        add("--only", action="append", metavar="TEXT", help="only tables or rows with this in their name; repeatable")
        add("--dir", type=absolute, default=tempfile.gettempdir(), help="for the brokers' data; must be on a disk")
        add("--out", type=absolute, default=ROOT / "build/bench", help="for tables, charts and every run as JSON")
        benchmark.add_options(one)
    options = parser.parse_args(words)
    options.words = sys.argv[1:] if words is None else list(words)
    if options.rounds < 1 or options.seconds <= 0 or options.warm_up < 0:
        parser.error("--rounds and --seconds must be positive, and --warm-up cannot be negative")
    return options


def selected(table: Table, only: Sequence[str] | None) -> Table:
    """Returns the table with the rows that --only names, and with the row that they are compared with."""
    if not only or any(text in table.name for text in only):
        return table
    rows = {row for row in table.rows if any(text in row for text in only)}
    if rows and table.relative:
        rows.add(table.rows[0])
    steps = [replace(step, rows=[row for row in step.rows if row in rows]) for step in table.steps]
    return replace(table, steps=[step for step in steps if step.rows])


def is_in_memory(directory: Path, mounts: str) -> bool:
    """`mounts` is the text of /proc/mounts; the nearest mount point decides."""
    kinds = {Path(place): kind for _, place, kind, *_ in map(str.split, mounts.splitlines())}
    return next((kinds[place] for place in (directory, *directory.parents) if place in kinds), "") in ("tmpfs", "ramfs")


def check_machine(options: argparse.Namespace, binaries: Sequence[Path]) -> None:
    if not options.dir.is_dir():
        raise Failed(f"{options.dir} is not a directory; create it, or choose another one with --dir")
    if is_in_memory(options.dir, Path("/proc/mounts").read_text()):
        raise Failed(f"{options.dir} is in memory, where fsync costs nothing; choose a disk with --dir")
    for program in (*binaries, *(weir.parent / name for weir in binaries for name in options.benchmark.needs)):
        if not program.is_file():
            raise Failed(f"{program} is missing; `make bench BENCH={options.benchmark.name}` builds it")


def check_programs(plan: Sequence[Table]) -> None:
    """Before the first row, so that none is measured in vain."""
    for table in plan:
        for row, program in table.needs.items():
            if row in table.rows and not shutil.which(program):
                raise Failed(f"'{row}' needs {program}; `make tools-test` installs it, and --only chooses other rows")


def machine() -> str:
    lines = Path("/proc/cpuinfo").read_text().splitlines()
    model = next((line.split(":")[1].strip() for line in lines if line.startswith("model name")), platform.machine())
    return f"{os.cpu_count()} × {model}, {platform.system()} {platform.release()}"


class Session:
    """The rounds of one benchmark and their results."""

    def __init__(self, options: argparse.Namespace, plan: Sequence[Table], binaries: Sequence[Path]) -> None:
        self.options = options
        self.plan = plan
        self.binaries = binaries
        # For each binary, by the name of the table.
        self.samples: list[dict[str, tables.Samples]] = [{table.name: {} for table in plan} for _ in binaries]
        self.runs: list[Run] = []
        self.failures: list[str] = []
        self.loads = [os.getloadavg()[0]]

    def measure_round(self, number: int) -> None:
        for table in self.plan:
            for step in in_turn(table.steps, number):
                sides = 1 if table.first_binary_only or step.first_binary_only else len(self.binaries)
                for side in in_turn(range(sides), number):
                    self.measure(table, step, side, number)
        self.loads.append(os.getloadavg()[0])

    def measure(self, table: Table, step: Step, side: int, number: int) -> None:
        """A step that fails is reported and gives no samples; the others continue."""
        trial = Trial(self.options, self.binaries[side], number, step.rows)
        name = f"round {number + 1} of {self.options.rounds}, {table.name}, {step.rows[0]}, {trial.weir}"
        print(name, file=sys.stderr, flush=True)
        try:
            for row, figures in list(step.measure(trial)):
                samples = self.samples[side][table.name].setdefault(row, {})
                samples[f"{number}.{sum(key.startswith(f'{number}.') for key in samples)}"] = figures
        except FAILURES as error:
            self.failures.append(f"{name}: {error}")
            print(f"failed: {error}", file=sys.stderr, flush=True)
        self.runs += [{"step": name, **run} for run in trial.runs]

    def text(self) -> str:
        parts = [
            f"bench/run {shlex.join(self.options.words)}\n{machine()}; load average {self.loads[0]:.1f} before, "
            f"{self.loads[-1]:.1f} after; {len(self.loads) - 1} rounds; medians [min-max]"
        ]
        for table in self.plan:
            ours, *theirs = (samples[table.name] for samples in self.samples)
            if ours and theirs and not table.first_binary_only:
                parts.append(tables.side_by_side(table, ours, theirs[0]))
            elif ours:
                parts.append(tables.text(table, ours))
        shared = {row for table in self.plan for step in table.steps if step.first_binary_only for row in step.rows}
        if ratios := tables.ratios(self.options.benchmark.ratios, self.samples, shared):
            parts.append(ratios)
        parts += [f"Failed, and not among these figures: {failure.splitlines()[0]}" for failure in self.failures]
        return "\n\n".join(parts) + "\n"

    def write(self) -> None:
        out, name = self.options.out, self.options.benchmark.name
        out.mkdir(parents=True, exist_ok=True)
        (out / f"{name}.md").write_text(self.text())
        result = {
            "machine": machine(),
            "options": {key: value for key, value in vars(self.options).items() if key != "benchmark"},
            "load_average": self.loads,
            "failures": self.failures,
            "samples": dict(zip(("weir", "against"), self.samples)),
            "runs": self.runs,
        }
        (out / f"{name}.json").write_text(json.dumps(result, indent=1, default=str) + "\n")
        for table in self.plan:
            if table.chart == "timeline":
                runs = [run for run in self.runs if "timeline" in run and run["row"] in table.rows]
                (out / f"{name}_{table.name}.svg").write_text(chart.timelines(table, runs, str(self.binaries[0])))
            elif table.chart and (samples := self.samples[0][table.name]):
                (out / f"{name}_{table.name}.svg").write_text(chart.bars(table, samples))


def run(benchmark: Benchmark, options: argparse.Namespace) -> Session:
    binaries = [options.weir, *([options.against] if options.against else [])]
    check_machine(options, binaries)
    everything = benchmark.tables(options)
    plan = [table for table in (selected(table, options.only) for table in everything) if table.steps]
    if not plan:
        names = dict.fromkeys(name for table in everything for name in (table.name, *table.rows))
        raise Failed(f"--only matches none of: {'; '.join(names)}")
    check_programs(plan)
    _, descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    session = Session(options, plan, binaries)
    for number in range(options.rounds):
        session.measure_round(number)
        session.write()  # an interrupted benchmark keeps its complete rounds
    return session


@contextmanager
def exiting_as(command: str) -> Iterator[None]:
    """A failure or a signal ends the program with its exit code, and without a traceback."""
    # Like Ctrl-C, it leaves through every `with`, which stops what was started.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    try:
        yield
    except Failed as error:
        sys.exit(f"{command}: {error}")
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)


def main() -> None:
    options = parse()
    with exiting_as("bench/run"):
        session = run(options.benchmark, options)
    print(session.text(), end="")
    print(f"{options.out} has these tables, and every run as JSON", file=sys.stderr)
    sys.exit(1 if session.failures else 0)
