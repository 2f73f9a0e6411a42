"""Drives `live_bench`, whose main.cpp describes the commands, and reads what they cost the server."""

import json
import subprocess
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, Self

from cluster import die_with_parent

from .live_servers import BUN, FLOOR, MEASURED, WEIR, Server, live_bench
from .plan import Failed, Figures, Run, Trial
from .testbed import MIB, P50, P99

COST, CORE_COST, MEMORY, SECONDS = "cpu µs", "core thread µs", "MiB", "seconds"
FAULTS = ("missing", "wrong", "errors", "unacknowledged", "unjoined")
# Joining and filling may take so many times --timeout.
LONG_TIMEOUTS = 30

Shape = Literal["hot", "tagged", "filtered", "keyed", "own", "wide", "any-level"]


@dataclass(frozen=True)
class Workload:
    """As in live/workload.hpp."""

    shape: Shape
    connections: int
    subscriptions: int
    root: str = MEASURED
    resumes: bool = False


def thread_us(pid: int) -> dict[int, float]:
    """The processor time of each thread. Clock ticks would be too coarse for a few seconds of light load."""
    times = {}
    for task in Path(f"/proc/{pid}/task").iterdir():
        with suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
            times[int(task.name)] = int((task / "schedstat").read_text().split()[0]) / 1000
    return times


def resident_bytes(server: Server) -> int:
    """Without the page cache. Nchan keeps its channels in shared memory."""
    lines = Path(f"/proc/{server.pid}/status").read_text().splitlines()
    return sum(int(line.split()[1]) << 10 for line in lines if line.startswith(("RssAnon:", "RssShmem:")))


class Generator:
    """`with Generator(trial, server, workload) as load:` starts one. A command with any fault raises Failed."""

    def __init__(self, trial: Trial, server: Server, workload: Workload, publish_to: Server | None = None) -> None:
        self.trial = trial
        self.server = server
        self.timeout_s: float = trial.options.timeout
        dialect = "plain" if server.system in (FLOOR, BUN) else server.system
        words = [live_bench(trial), dialect, server.port, (publish_to or server).port, workload.root, workload.shape]
        words += [workload.connections, workload.subscriptions, *["tls"] * server.has_tls]
        words += ["resume"] * workload.resumes
        self.process = subprocess.Popen(
            list(map(str, words)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, preexec_fn=die_with_parent
        )

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.communicate()

    def send(self, command: str) -> None:
        print(command, file=self.process.stdin, flush=True)

    def response(self, command: str) -> Run:
        assert self.process.stdout
        if not (line := self.process.stdout.readline()):
            raise Failed(f"live_bench has ended during `{command}`")
        run: Run = json.loads(line)
        if faults := ", ".join(f"{run[fault]:,} {fault}" for fault in FAULTS if run[fault]):
            raise Failed(f"`{command}` after {run['seconds']:.1f} s: {faults}")
        return run

    def run(self, command: str) -> Run:
        self.send(command)
        return self.response(command)

    def joining(self) -> str:
        return f"join {LONG_TIMEOUTS * self.timeout_s}"

    def publishing(self, rate: int, seconds: float, burst: int = 1) -> str:
        return f"publish {rate} {max(1, round(rate * seconds))} {burst} {self.timeout_s}"

    def join(self) -> None:
        self.run(self.joining())

    def fill(self, count: int, one_in: int = 1, window: int = 500) -> None:
        self.run(f"fill {count} {one_in} {window} {LONG_TIMEOUTS * self.timeout_s}")

    def measure(self, command: str) -> Figures:
        """Costs are those of a delivery, or of an event if nobody subscribes."""
        pid = self.server.pid
        before = thread_us(pid)
        run = self.run(command)
        spent = {thread: us - before.get(thread, 0) for thread, us in thread_us(pid).items()}
        self.trial.runs.append({"command": command, **run})
        if not (count := run["delivered"] or run["published"]):
            raise Failed(f"`{command}` has published and delivered nothing")
        figures = {COST: sum(spent.values()) / count}
        if self.server.system == WEIR:
            figures[CORE_COST] = spent[pid] / count
        latencies = {P50: run["p50_ms"], P99: run["p99_ms"], "p99.9 ms": run["p999_ms"]}
        traffic = {"bytes": run["bytes"] / count, "sends": run["segments"] / count}
        return figures | latencies | traffic | {MEMORY: resident_bytes(self.server) / MIB, SECONDS: run["seconds"]}
