"""The rules by which calls share requests: what goes into a batch, and what its response means for each call.

There is no I/O, clock or lock here. aio_publisher.py and producer.py each drive a queue, one batch at a time.
"""

import itertools
import math
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Generic, TypeVar, cast

from weir.batch_size import EVENTS_MAX, FIRST_BYTES, BatchSize
from weir.errors import WeirError
from weir.events import Published
from weir.outgoing import Outgoing
from weir.values import key_of

F = TypeVar("F")

# While no server responds, calls give up in groups, each in this last part of its timeout. If each call used its last
# moment, the oldest of a steady stream would never leave a request enough time to succeed.
LAST_PART = 0.25
# After so long without a request, what the queue knows about its link is out of date.
IDLE_S = 5.0

#: The results of a call's events, or why it failed.
Outcome = list[Published] | Exception


@dataclass(slots=True)
class Call(Generic[F]):
    """Events that are stored together or not at all. A call without events only waits for the calls before it."""

    ticket: int  #: its place in the order of calls
    outgoing: Outgoing
    future: F
    began: float
    may_be_stored: bool = False  #: a request with it got no response


@dataclass
class SharedBatch(Generic[F]):
    """The calls of one request."""

    began: float
    timeout_s: float
    calls: list[Call[F]] = field(default_factory=list)
    outgoing: Outgoing = field(default_factory=Outgoing)
    is_atomic: bool = True
    is_full: bool = False  #: its size has kept calls waiting

    @property
    def can_shrink(self) -> bool:
        return len(self.calls) > 1 and self.outgoing.encoded_size > FIRST_BYTES


@dataclass(frozen=True)
class Reply:
    """How the request of a batch ended."""

    results: list[Published | WeirError] | Exception  #: one for each event, or the failure of the whole request
    may_be_stored: bool = False  #: a try got no response
    is_withdrawn: bool = False  #: it was cancelled, or too large for the link, so its calls stay queued
    limited_s: float = 0.0  #: how long rate limits have held it up


class PublishQueue(Generic[F]):
    """Calls in their order. Each stays until it has an outcome, so no later one can overtake it."""

    def __init__(self, timeout_s: float, *, has_token: bool = False) -> None:
        self.size = 0  #: of the encoded events of all calls
        #: The topics and keys of the removals in progress, by ticket. Later calls with one of them wait.
        self.fences: dict[int, set[tuple[str, str | bytes]]] = {}
        self._timeout_s = timeout_s
        self._calls: dict[int, Call[F]] = {}
        self._last_ticket = -1
        self._is_sorted = True
        self._size = BatchSize(may_be_limited=has_token)
        self._calls_max = EVENTS_MAX  # fewer during the search for a call that is refused
        self._settled_at = -math.inf
        self._outage: tuple[float, Exception] | None = None  # since when no request was served, and the last reason

    def __len__(self) -> int:
        return len(self._calls)

    def add(self, call: Call[F]) -> None:
        if call.ticket < self._last_ticket:
            self._is_sorted = False
        else:
            self._last_ticket = call.ticket
        self._calls[call.ticket] = call
        self.size += call.outgoing.encoded_size

    def remove(self, call: Call[F]) -> None:
        if self._calls.pop(call.ticket, None) is not None:
            self.size -= call.outgoing.encoded_size

    def left_s(self, call: Call[F], now: float) -> float:
        """Time in the queue counts only during an outage."""
        if self._outage is None:
            return self._timeout_s
        return max(call.began, self._outage[0]) + self._timeout_s - now

    def finish_unsent(self, now: float) -> list[tuple[Call[F], Outcome]]:
        """Removes the first calls as far as they need no request: their time is up, or they have no events."""
        if not self._is_sorted:
            self._calls, self._is_sorted = dict(sorted(self._calls.items())), True
        finished: list[tuple[Call[F], Outcome]] = []
        for call in self._calls.values():
            if self._outage and self.left_s(call, now) < self._timeout_s * LAST_PART:
                finished.append((call, error_for(call, unsent(self._outage[1]))))
            elif not call.outgoing.events:
                finished.append((call, []))
            else:
                break
        return self._without(finished)

    def next_batch(self, now: float, start: Callable[[F], bool]) -> SharedBatch[F] | None:
        """Returns the first calls, as many as can share a request. Call finish_unsent() first. A call is dropped if
        `start` returns False for its future."""
        calls = list(itertools.islice(self._calls.values(), min(self._calls_max, self._size.events + 1)))
        if not calls:
            return None
        if now - self._settled_at > IDLE_S:
            self._size.forget_link()
        batch: SharedBatch[F] = SharedBatch(now, self.left_s(calls[0], now))
        topics: set[str] = set()
        for call in calls:
            if not call.outgoing.events:
                continue
            if self.fences and self._is_behind_fence(call):
                break
            batch.is_full = bool(batch.calls) and not self._has_room(call, batch)
            if batch.is_full or (batch.calls and not self._may_join(call, batch, topics)):
                break
            if not start(call.future):
                self.remove(call)
                continue
            batch.calls.append(call)
            batch.outgoing.extend(call.outgoing)
            for event in call.outgoing.events:
                topics.add(event.topic)
        is_plain = 1 < len(batch.calls) == len(batch.outgoing.events) and not batch.outgoing.expect
        batch.is_atomic = not is_plain
        return batch if batch.calls else None

    def is_fenced_off(self) -> bool:
        """Whether the first call waits for a removal."""
        return any(map(self._is_behind_fence, itertools.islice(self._calls.values(), 1)))

    def _is_behind_fence(self, call: Call[F]) -> bool:
        keys = {(event.topic, key_of(event.key)) for event in call.outgoing.events if event.key is not None}
        return any(ticket < call.ticket and not keys.isdisjoint(fence) for ticket, fence in self.fences.items())

    def _has_room(self, call: Call[F], batch: SharedBatch[F]) -> bool:
        return (
            len(batch.outgoing.events) + len(call.outgoing.events) <= self._size.events
            and batch.outgoing.encoded_size + call.outgoing.encoded_size <= self._size.bytes
        )

    def _may_join(self, call: Call[F], batch: SharedBatch[F], topics: set[str]) -> bool:
        closes = batch.outgoing.closes
        return (
            # The broker checks expectations before it stores any event of the batch.
            topics.isdisjoint(call.outgoing.expect)
            # An event after the last one of its topic must fail alone.
            and not (closes and any(event.topic in closes for event in call.outgoing.events))
            and self.left_s(call, batch.began) <= batch.timeout_s + self._timeout_s * LAST_PART
        )

    def settle(self, batch: SharedBatch[F], reply: Reply, now: float) -> list[tuple[Call[F], Outcome]]:
        """Removes the calls that the reply decides, and returns their outcomes. The others go into the next batches."""
        self._settled_at = now
        if not isinstance(reply.results, Exception):
            self._outage = None
            self._calls_max = min(2 * self._calls_max, EVENTS_MAX)
            events, size = len(batch.outgoing.events), batch.outgoing.encoded_size
            self._size.served(events, size, now - batch.began, reply.limited_s, was_full=batch.is_full)
            return self._without(dealt_out(batch, reply.results))
        error = reply.results
        for call in batch.calls:
            call.may_be_stored |= reply.may_be_stored
        # Any other exception is that of a token callback.
        if not isinstance(error, WeirError) or error.status is None or error.safe_to_retry:
            self._size.forget_link()
            self._outage = (self._outage[0] if self._outage else batch.began, error)
        else:
            self._outage = None
        if reply.is_withdrawn:
            return []
        if len(batch.calls) == 1 or not may_concern_one_call(error):
            return self._without([(call, error_for(call, error)) for call in batch.calls])
        if (burst := burst_in(error)) and burst < len(batch.outgoing.events) <= self._size.events:
            self._size.cap(burst)
        else:
            self._calls_max = len(batch.calls) // 2  # until the call at fault travels alone
        return []

    def fail_all(self, error: WeirError) -> list[tuple[Call[F], Outcome]]:
        return self._without([(call, error_for(call, error)) for call in self._calls.values()])

    def _without(self, finished: list[tuple[Call[F], Outcome]]) -> list[tuple[Call[F], Outcome]]:
        for call, _ in finished:
            self.remove(call)
        return finished


def dealt_out(batch: SharedBatch[F], results: list[Published | WeirError]) -> list[tuple[Call[F], Outcome]]:
    finished: list[tuple[Call[F], Outcome]] = []
    end = 0
    for call in batch.calls:
        begin, end = end, end + len(call.outgoing.events)
        first = results[begin]
        # Only calls of one event travel in a batch that is not atomic, so a refusal is never among other results.
        finished.append((call, first if isinstance(first, WeirError) else cast("list[Published]", results[begin:end])))
    return finished


def may_concern_one_call(error: Exception) -> bool:
    """Whether the other calls of a refused request might be stored without the one at fault, or in smaller batches."""
    if not isinstance(error, WeirError) or error.status is None:
        return False
    return 400 <= error.status < 500 and error.status != 401 and not error.safe_to_retry


def burst_in(error: Exception) -> int:
    """Returns the most events that a request may have if it was refused for more, and otherwise 0."""
    problem = error.problem if isinstance(error, WeirError) else {}
    burst = problem.get("burst")
    return burst if problem.get("reason") == "burst-exceeded" and isinstance(burst, int) and burst > 0 else 0


def unsent(cause: Exception) -> Exception:
    if not isinstance(cause, WeirError) or cause.status is not None:
        return cause
    return WeirError(
        "unreachable", f"not sent, because the request before it failed: {cause.detail}", safe_to_retry=True
    )


def error_for(call: Call[F], error: Exception) -> Exception:
    """Returns the failure of a request as one of its calls sees it."""
    if not isinstance(error, WeirError):
        return error  # of a token callback
    if call.may_be_stored and error.code != "outcome-unknown" and (error.safe_to_retry or error.status == 401):
        error = WeirError(
            "outcome-unknown", f"this may have been carried out, but no answer says so: {error}", safe_to_retry=True
        )
    return call.outgoing.own_error(error)
