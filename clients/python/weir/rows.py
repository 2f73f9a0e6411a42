"""What a live table does, for threads and asyncio alike. It loads the state into a second map, which replaces the
visible one only when it is complete."""

import inspect
from collections.abc import Callable, ItemsView, Iterator, Mapping, ValuesView
from dataclasses import dataclass, replace
from typing import TypeVar

from weir.errors import EpochChangedError, WeirError, closed
from weir.events import CaughtUp, Event, Gap, Lost, Removed, Retracted
from weir.leases import LOG
from weir.process import Owner
from weir.subscription import Reader
from weir.values import Key, key_of

T = TypeVar("T")
#: A topic and a key.
Row = tuple[str, Key]
# The most keys of a filter.
KEYS_MAX = 64


@dataclass(frozen=True)
class Change:
    """A row of a table that was added, replaced or removed."""

    topic: str
    key: str | bytes  #: empty for the events without a key; bytes if it is not UTF-8
    event: Event | None  #: None if the row was removed
    previous: Event | None  #: None if the row is new


OnChange = Callable[[list[Change]], object]
OnLive = Callable[[bool], object]


def row_key(event: Event) -> str | bytes:
    return event.key_bytes or event.key or ""


class State:
    """The rows, and which of them each topic has."""

    def __init__(self) -> None:
        self.rows: dict[Row, Event] = {}
        self._keys: dict[str, set[str | bytes]] = {}

    def apply(self, event: Event) -> list[Change]:
        """Returns no change for the tombstone of an unknown key."""
        topic, key = event.topic, row_key(event)
        previous = self.rows.get((topic, key))
        if not event.tombstone:
            self.rows[topic, key] = event
            self._keys.setdefault(topic, set()).add(key)
            return [Change(topic, key, event, previous)]
        if previous is None:
            return []
        del self.rows[topic, key]
        self._keys[topic].remove(key)
        if not self._keys[topic]:
            del self._keys[topic]
        return [Change(topic, key, None, previous)]

    def at(self, topic: str, positions: set[int]) -> list[Event]:
        events = (self.rows[topic, key] for key in self._keys.get(topic, ()))
        return sorted((event for event in events if event.position in positions), key=lambda one: one.position)

    def remove_topic(self, topic: str) -> list[Change]:
        events = sorted(
            (self.rows.pop((topic, key)) for key in self._keys.pop(topic, ())), key=lambda one: one.position
        )
        return [Change(topic, row_key(event), None, event) for event in events]


def identity_of(event: Event) -> tuple[object, ...]:
    """In another epoch, another event may have the same position and time."""
    return event.position, event.time, event.id, event.headers, event.content_type, event.raw


def changes_between(before: Mapping[Row, Event], after: Mapping[Row, Event]) -> list[Change]:
    changes = [Change(old.topic, row_key(old), None, old) for row, old in before.items() if row not in after]
    for row, event in after.items():
        previous = before.get(row)
        if previous is None or identity_of(previous) != identity_of(event):
            changes.append(Change(event.topic, row_key(event), event, previous))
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
        self._state: State | None = None  # set once it is loaded
        self._loading: State | None = State()  # the next one, while it loads
        self._has_retractions = False  # events were removed since the load began
        self._was_opened = False
        self._is_live = False
        self._error: Exception | None = None

    def __getitem__(self, row: Row) -> Event:
        if not isinstance(row, tuple) or len(row) != 2:
            raise TypeError("a row is named by a topic and a key: table[topic, key]")
        return self._current()[row[0], key_of(row[1])]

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
        if self._state is None:
            raise RuntimeError("the table is not loaded: use it in a `with` block")
        return self._state.rows

    def _raise_failure(self) -> None:
        if self._error:
            raise self._error.with_traceback(None)  # else each read would lengthen the traceback

    async def _load(self) -> None:
        if self._was_opened:
            raise RuntimeError("a table has one `with` block; make a new table")
        self._was_opened = True
        self._owner.take()
        try:
            while self._state is None:
                if not await self._step() and self._state is None:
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
        if isinstance(notice, (Event, Removed)):
            await self._take(notice)
        elif isinstance(notice, Retracted):
            self._has_retractions = self._loading is not None or not await self._reread(notice)
        elif isinstance(notice, CaughtUp):
            await self._swap()
            await self._set_live(not self._has_retractions)
        elif isinstance(notice, Gap):
            await self._reload()
        elif isinstance(notice, Lost):
            await self._set_live(False)
        elif notice is None and self._reader.is_complete:
            await self._swap()
        elif notice is None:
            return False
        # An earlier event may count again, also that of a key without a row, whose tombstone was removed. A load is
        # finished first, or a table would never be ready while removals go on.
        if self._has_retractions and self._loading is None:
            await self._reload()
            return True
        return notice is not None

    async def _take(self, notice: Event | Removed) -> None:
        state = self._loading or self._state
        assert state is not None
        changes = state.apply(notice) if isinstance(notice, Event) else state.remove_topic(notice.topic)
        if changes and self._loading is None:
            await call(self._on_change, changes)

    async def _reread(self, notice: Retracted) -> bool:
        """Reads the keys of retracted rows again. Returns False if it takes a reload: a position that is no row's may
        have been the tombstone of any key, or a key has changed since."""
        state = self._state
        assert state is not None
        rows = state.at(notice.topic, set(notice.positions))
        if len(rows) < len(notice.positions) or len(rows) > KEYS_MAX:
            return False
        try:
            page = await self._reader.state_of(notice.topic, [row_key(row) for row in rows])
        except WeirError:
            return False
        earlier = {row_key(event): event for event in page.events}
        events = [earlier.get(row_key(row)) or replace(row, tombstone=True) for row in rows]
        if not page.is_last or any(event.position > row.position for event, row in zip(events, rows)):
            return False
        await call(self._on_change, [change for event in events for change in state.apply(event)])
        return True

    async def _swap(self) -> None:
        if self._loading is None:
            return
        is_first = self._state is None
        changes = changes_between(self._state.rows if self._state else {}, self._loading.rows)
        self._state, self._loading = self._loading, None
        if changes or is_first:
            await call(self._on_change, changes)

    async def _reload(self) -> None:
        self._loading, self._has_retractions = State(), False
        self._reader.restart()
        await self._set_live(False)

    async def _set_live(self, is_live: bool) -> None:
        if self._is_live != is_live:
            self._is_live = is_live
            await call(self._on_live, is_live)
