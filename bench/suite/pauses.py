"""Notices when the machine itself stands still: a host may stop its guests' processors for tens of milliseconds, often
because they have used up their share. No program on the machine can do anything about it."""

import contextlib
import multiprocessing
import os
import sys
import threading
import time
from multiprocessing.connection import Connection
from types import TracebackType

SLEEP_S = 0.005
PRIORITY = 50  # of real time: nothing but the host keeps a watcher from running


def watch(processor: int, found: Connection) -> None:
    """Sends (when, seconds) for each time that `processor` woke it later than it should; at first None, or why it
    cannot watch. Ends with its parent, even if that is killed."""
    parent = os.getppid()
    try:
        os.sched_setaffinity(0, {processor})
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(PRIORITY))
    except OSError as error:
        found.send(str(error))
        return
    found.send(None)
    before = time.monotonic()
    while os.getppid() == parent:
        time.sleep(SLEEP_S)
        now = time.monotonic()
        if now - before > 2 * SLEEP_S:
            found.send((now, now - before - SLEEP_S))
        before = now


class Pauses:
    """Watches all processors until it is closed. Only root may: for others, it says so and finds nothing."""

    def __init__(self) -> None:
        self.found: list[tuple[float, float]] = []
        self.watchers = []
        self.why_not: str | None = None
        for processor in os.sched_getaffinity(0):
            ours, theirs = multiprocessing.Pipe(duplex=False)
            watcher = multiprocessing.Process(target=watch, args=(processor, theirs), daemon=True)
            watcher.start()
            theirs.close()
            self.watchers.append((watcher, ours))
            self.why_not = ours.recv() or self.why_not
        if self.why_not:
            print(f"cannot tell when the machine stands still: {self.why_not}", file=sys.stderr)
        self.collectors = [threading.Thread(target=self.collect, args=[ours], daemon=True) for _, ours in self.watchers]
        for collector in self.collectors:
            collector.start()

    def collect(self, pipe: Connection) -> None:
        """A watcher whose pipe is full would take its own wait for a pause."""
        with pipe, contextlib.suppress(EOFError):
            while True:
                self.found.append(pipe.recv())

    def __enter__(self) -> "Pauses":
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        for watcher, _ in self.watchers:
            watcher.kill()
            watcher.join()
        for collector in self.collectors:
            collector.join()

    def longest_ms(self, since: float) -> float | None:
        """The longest pause since that moment of time.monotonic(); None if nobody watches."""
        if self.why_not:
            return None
        return max((took for when, took in self.found if when >= since), default=0.0) * 1000

    def figure(self, since: float, name: str = "longest host pause, ms") -> dict[str, float]:
        longest_ms = self.longest_ms(since)
        return {} if longest_ms is None else {name: longest_ms}
