"""The futures of a producer. They notice which errors are read, so that no other failure goes unreported."""

import threading
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import dataclass

from weir.errors import WeirError
from weir.events import Published
from weir.leases import LOG
from weir.process import this_process


class LazyCondition:
    """What a Future needs of a threading.Condition, which it makes only for a thread that waits. That has seven objects
    for the garbage collector to visit, and a full queue has thousands of futures."""

    __slots__ = ("_lock", "_condition")

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._condition: threading.Condition | None = None

    def acquire(self) -> bool:
        return self._lock.acquire()

    __enter__ = acquire

    def release(self, *_: object) -> None:
        self._lock.release()

    __exit__ = release

    def wait(self, timeout: float | None = None) -> bool:
        self._condition = self._condition or threading.Condition(self._lock)
        return self._condition.wait(timeout)

    def notify_all(self) -> None:
        if self._condition:
            self._condition.notify_all()


class Receipt(Future[Published]):
    on_read: Callable[["Receipt"], None] | None = None

    def __init__(self) -> None:
        super().__init__()
        self._condition = LazyCondition()
        self._is_started = False

    def result(self, timeout: float | None = None) -> Published:
        try:
            return super().result(timeout)
        finally:
            self._note_read()

    def exception(self, timeout: float | None = None) -> BaseException | None:
        error = super().exception(timeout)
        self._note_read()
        return error

    def start(self) -> bool:
        """Ends the time in which it can be cancelled. Returns False if it was."""
        self._is_started = self._is_started or self.set_running_or_notify_cancel()
        return self._is_started

    def _note_read(self) -> None:
        if (on_read := self.on_read) and self.done():
            on_read(self)


@dataclass
class Unread:
    example: Exception
    count: int = 0


class Failures:
    """Counts the errors that nobody has read. It keeps one of each code, so its size is bounded."""

    def __init__(self) -> None:
        self._process = this_process()
        self._lock = threading.RLock()
        self._unread: dict[str, Unread] = {}

    def __del__(self) -> None:
        if self._process == this_process():
            self.log_unread()

    def fail(self, receipt: Receipt, error: Exception) -> None:
        def on_read(receipt: Receipt) -> None:
            with self._lock:
                if receipt.on_read:
                    receipt.on_read = None
                    unread.count -= 1

        with self._lock:
            code = error.code if isinstance(error, WeirError) else type(error).__name__
            unread = self._unread.setdefault(code, Unread(error))
            if not unread.count:
                unread.example = error
            unread.count += 1
        receipt.on_read = on_read
        receipt.set_exception(error)

    def raise_unread(self) -> None:
        if counts := self._take():
            error = counts[0][1].example
            error.add_note(f"Failed events of the producer: {', '.join(f'{one.count} {code}' for code, one in counts)}")
            raise error

    def log_unread(self) -> None:
        for _, unread in self._take():
            LOG.error("%d events of a producer have failed, such as this one: %s", unread.count, unread.example)

    def _take(self) -> list[tuple[str, Unread]]:
        with self._lock:
            taken, self._unread = self._unread, {}
            return [(code, unread) for code, unread in taken.items() if unread.count]
