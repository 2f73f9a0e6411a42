"""What a live table does, for threads and asyncio alike. It loads the state into a second map, which replaces the
visible one only when it is complete."""

import inspect
from collections.abc import Callable, ItemsView, Iterator, Mapping, ValuesView
from dataclasses import dataclass
from typing import TypeVar

from weir.errors import EpochChangedError, closed
from weir.events import CaughtUp, Event, Gap, Lost, Removed
from weir.leases import LOG
from weir.process import Owner
from weir.subscription import Reader
from weir.values import Name, name_text

T = TypeVar("T")
#: A topic and a key.
Row = tuple[str, Name | bytes]


@dataclass(frozen=True)
class Change:
    """A row of a table that was added, replaced or removed."""

    topic: str
    key: str | bytes  #: empty for the events without a key; bytes if it is not UTF-8
    event: Event | None  #: None if the row was removed
    previous: Event | None  #: None if the row is new


OnChange = Callable[[list[Change]], object]
OnLive = Callable[[bool], object]


def key_of(event: Event) -> str | bytes:
    return event.key_bytes or event.key or ""


def apply(rows: dict[Row, Event], event: Event) -> Change | None:
    """Returns nothing for the tombstone of an unknown key."""
    row = event.topic, key_of(event)
    previous = rows.get(row)
    if event.tombstone:
        rows.pop(row, None)
        return Change(*row, None, previous) if previous else None
    rows[row] = event
    return Change(*row, event, previous)


def identity_of(event: Event) -> tuple[object, ...]:
    """In another epoch, another event may have the same position and time."""
    return event.position, event.time, event.id, event.headers, event.content_type, event.raw


def changes_between(before: Mapping[Row, Event], after: Mapping[Row, Event]) -> list[Change]:
    changes = [Change(old.topic, key_of(old), None, old) for row, old in before.items() if row not in after]
    for row, event in after.items():
        previous = before.get(row)
        if previous is None or identity_of(previous) != identity_of(event):
            changes.append(Change(event.topic, key_of(event), event, previous))
    return changes


async def call(callback: Callable[[T], object] | None, argument: T) -> None:
    if callback and inspect.isawaitable(result := callback(argument)):
        await result


class Rows(Mapping[Row, Event]):
    """One thread or task writes, and any may read without a lock: each step is one operation on a dict."""

    def __init__(self, reader: Reader, on_change: OnChange | None, on_live: OnLive | None) -> None:
        self._reader = reader
        self._on_change = on_change
        self._on_live = on_live
        self._owner = Owner("table")
        self._rows: dict[Row, Event] | None = None  # set once the state is loaded
        self._loading: dict[Row, Event] | None = {}  # the next rows, while the state loads
        self._was_opened = False
        self._is_live = False
        self._error: Exception | None = None

    def __getitem__(self, row: Row) -> Event:
        if not isinstance(row, tuple) or len(row) != 2:
            raise TypeError("a row is named by a topic and a key: table[topic, key]")
        return self._current()[row[0], row[1] if isinstance(row[1], bytes) else name_text(row[1], "key")]

    def __iter__(self) -> Iterator[Row]:
        return iter(self._current().copy())

    def __len__(self) -> int:
        return len(self._current())

    def items(self) -> ItemsView[Row, Event]:
        """Returns a snapshot of the rows, which later changes do not reach."""
        return self._current().copy().items()

    def values(self) -> ValuesView[Event]:
        """Returns a snapshot of the events, which later changes do not reach."""
        return self._current().copy().values()

    @property
    def is_live(self) -> bool:
        """Whether the table is connected and has caught up. If not, it keeps the rows that it had."""
        return self._is_live

    def close(self) -> None:
        """Stops following. The rows stay readable. Any thread, task, callback or signal handler may call this."""
        self._reader.close()

    def _current(self) -> dict[Row, Event]:
        self._owner.take()
        self._raise_failure()
        if self._rows is None:
            raise RuntimeError("the table is not loaded: use it in a `with` block")
        return self._rows

    def _raise_failure(self) -> None:
        if self._error:
            raise self._error.with_traceback(None)  # else each read would lengthen the traceback

    async def _load(self) -> None:
        if self._was_opened:
            raise RuntimeError("a table has one `with` block; make a new table")
        self._was_opened = True
        self._owner.take()
        try:
            while self._rows is None:
                if not await self._step() and self._rows is None:
                    raise closed()
        except BaseException:
            self.close()
            raise

    async def _follow(self) -> None:
        try:
            try:
                while await self._step():
                    pass
            finally:
                self.close()
                self._loading = None
                await self._set_live(False)
        except Exception as error:
            self._error = error
            LOG.error("a table has stopped: %r", error)

    async def _step(self) -> bool:
        """Handles what happens next. Returns False after close(), and at the end of a closed topic."""
        try:
            notice = await self._reader.next()
        except EpochChangedError:
            await self._reload()
            return True
        if isinstance(notice, Event):
            await self._take(notice)
        elif isinstance(notice, CaughtUp):
            await self._swap()
            await self._set_live(True)
        elif isinstance(notice, (Gap, Removed)):
            await self._reload()
        elif isinstance(notice, Lost):
            await self._set_live(False)
        elif notice is None and self._reader.is_complete:
            await self._swap()
        return notice is not None

    async def _take(self, event: Event) -> None:
        if self._loading is not None:
            apply(self._loading, event)
        elif change := apply(self._current(), event):
            await call(self._on_change, [change])

    async def _swap(self) -> None:
        if self._loading is None:
            return
        changes, is_first = changes_between(self._rows or {}, self._loading), self._rows is None
        self._rows, self._loading = self._loading, None
        if changes or is_first:
            await call(self._on_change, changes)

    async def _reload(self) -> None:
        self._loading = {}
        self._reader.restart()
        await self._set_live(False)

    async def _set_live(self, is_live: bool) -> None:
        if self._is_live != is_live:
            self._is_live = is_live
            await call(self._on_live, is_live)
