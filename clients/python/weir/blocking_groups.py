"""Groups, claims and batches for threads."""

import functools
import inspect
import math
import time
import weakref
from collections.abc import Callable, Iterator
from types import TracebackType
from typing import Any

from weir.arguments import checked
from weir.batches import Contents
from weir.blocking import Latch, complete, start_daemon
from weir.claim_requests import WAIT_S, ClaimOptions
from weir.events import Event, Gap
from weir.groups import Claimed, Claimer
from weir.named_group import NamedGroup, Order, Replayed, WaitingAction
from weir.values import Name, Start
from weir.workers import Flag, Handlers, Unawaited, Workers


class Group(NamedGroup):
    """A consumer group, whose workers share the events of its topics."""

    @checked
    def claims(
        self,
        *topics: str,
        max: int = 10,
        lease: float = 30.0,
        wait: float | None = None,
        from_: Start | None = None,
        renew_for: float = 600.0,
        delay: float = 1.0,
        on_gap: Callable[[Gap], object] | None = None,
        order: Order | None = None,
        lanes: int | None = None,
        prefetch: bool = False,
        max_bytes: int | None = None,
    ) -> Iterator["Claim"]:
        """Iterates over claims: events that no other worker has. Ends when the client is closed.

        Example::

            for claim in group.claims("orders/new", max=100):
                with claim.batch():
                    for event in claim:
                        handle(event)

        Args:
            topics: The first claim creates the group with them if it does not exist. If the group is removed after
                that, the loop raises "not-found".
            max, max_bytes: The most events in one claim, and bytes of their payload.
            lease: If this worker dies, its events go to another within so many seconds.
            wait: End the loop if no events come for so many seconds. Default: never.
            from_: Where a new group starts. Default: "earliest".
            renew_for: The lease of the current claim is renewed in the background, for at most so many seconds.
            delay: An event that fails is redelivered after so many seconds, doubled each time up to a minute.
            on_gap: Called if events were removed before the group got to them. Default: a warning to the logger "weir".
            order, lanes: The order of a new group, as in set_order(). If the group exists with another one, the error
                is "conflict". Default: whatever the group has.
            prefetch: The commit of a claim takes the next one in the same round trip. If the loop ends before it gets
                to that one, its events are given back without counting a delivery.
        """
        options = ClaimOptions(
            topics, max, lease, wait, from_, renew_for, delay, on_gap, order, lanes, prefetch, max_bytes
        )
        claimer = Claimer(self, Claim, options)
        loop = _loop(claimer)
        claimer.loop = weakref.ref(loop)
        return loop

    @checked
    def run(
        self,
        handler: Callable[["Claim", "Batch"], object],
        *topics: str,
        concurrency: int = 1,
        stop: Flag | None = None,
        on_error: Callable[[Exception, "Claim | None"], object] | None = None,
        max: int = 10,
        lease: float = 30.0,
        wait: float | None = None,
        from_: Start | None = None,
        renew_for: float = 600.0,
        delay: float = 1.0,
        on_gap: Callable[[Gap], object] | None = None,
        order: Order | None = None,
        lanes: int | None = None,
        max_bytes: int | None = None,
    ) -> None:
        """Calls `handler(claim, batch)` for each claim, until `stop` is set or the client is closed. When the handler
        returns, one request stores its batch, finishes the claim and takes the next one. If it raises, nothing is
        stored, the events are given back, and the work goes on.

        Example::

            def bill(claim, batch):
                for event in claim:
                    batch.publish("invoices", {"order": event.id})

            group.run(bill, "orders/new", order="key", concurrency=8)

        KeyboardInterrupt and SystemExit stop it too. Handlers on other threads then get the client's `timeout` to
        finish; the rest is given back without counting a delivery.

        Args:
            concurrency: How many claims are handled at once. With 1, the handler runs on the calling thread; otherwise
                each claim has a thread of its own.
            stop: A threading.Event. Once it is set, running handlers finish and are committed, and the call returns.
            on_error: Called with the exception of a handler or a commit, and its claim; with None for a claim that the
                group's limits refuse. What it raises stops the run. Default: the logger "weir".
            wait: Return when no handler is running and no events have come for so many seconds. Default: never.
            topics, max, max_bytes, lease, from_, renew_for, delay, on_gap, order, lanes: As in claims().

        Raises:
            WeirError: Claims fail, as when the group was removed or no server responds for `reconnect` seconds. The
                running handlers finish first.
        """
        options = ClaimOptions(
            topics, max, lease, wait, from_, renew_for, delay, on_gap, order, lanes, prefetch=True, max_bytes=max_bytes
        )
        if inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(on_error):
            raise Unawaited()
        workers = Workers(self, (Claim, Batch), options, Handlers(handler, on_error, stop), concurrency, _refuse_async)
        if concurrency == 1:
            _work(workers, workers.claimers[0], Latch())
        else:
            _run_on_threads(workers, self._session.timeout_s)
        workers.raise_failure()

    @checked
    def create(
        self, *topics: str, from_: Start | None = None, order: Order | None = None, lanes: int | None = None
    ) -> None:
        """Creates the group if it does not exist. `from_` is where it then starts: "earliest" (default), "latest", a
        cursor, a datetime or a timedelta. `order` and `lanes` are those of set_order(). If the group exists with other
        topics or another order, the error is "conflict".

        Example::

            group.create("orders/**", order="key")
        """
        complete(self._create(topics, from_, order, lanes))

    @checked
    def set_topics(self, *topics: str, from_: Start | None = None, skip: bool = False) -> None:
        """Gives the group these topics, or creates it with them at `from_`. If it is past retained events of a new
        topic, the error is "conflict", unless `skip` allows that. Workers that name fewer topics log a warning, get no
        events, and wait.

        Example::

            group.set_topics("orders/new", "orders/changed")
        """
        complete(self._set_topics(topics, from_, skip=skip))

    def remove(self) -> None:
        """Removes the group, but not its events. Its workers get "not-found"."""
        complete(self._remove())

    @checked
    def set_order(self, order: Order | None, lanes: int | None = None) -> None:
        """Sets which events the group hands out in order. While events are leased or wait for a retry, a change fails
        with "conflict".

        Example::

            group.set_order("key", lanes=1024)

        Args:
            order: With "key", no event is handed out while an earlier one of its topic and key is unfinished, except
                in the same claim. With "topic", the same holds for all events of a topic. None turns that off.
            lanes: Keys are hashed into so many lanes, up to 1,024. A lane has one lease at a time, and a failing event
                holds up its whole lane. Default: 256.
        """
        complete(self._set_order(order, lanes))

    def info(self) -> dict[str, Any]:
        """Returns the group's settings and progress: the response to GET /v1/groups/{group}.

        Example::

            info = group.info()
            print(info["unfinished"], [waiting["reason"] for waiting in info["oldest_waiting"]])
        """
        return complete(self._info())

    @checked
    def replay(
        self,
        *,
        start: int | None = None,
        until: int | None = None,
        topic: str | None = None,
        key: Name | None = None,
        reason: str | None = None,
        dry_run: bool = False,
        partition: int | None = None,
    ) -> Replayed:
        """Hands the group's dead letters to its workers again, and returns the totals. Other readers do not see them.
        Each dead letter is replayed once, so the call can be repeated.

        Example::

            print(group.replay(reason="TimeoutError").replayed)

        Args:
            start: The offset in the dead-letter topic at which to begin. Default: its first.
            until: The offset before which to end. Default: the end of that topic when the call begins.
            topic: Only events of this topic or pattern.
            key: Only events with this key.
            reason: Only dead letters whose reason contains this text.
            dry_run: Only count them, in `matched`.
            partition: Of the dead-letter topic. Without it, `start` and `until` of a topic with several are positions.
        """
        return complete(
            self._replay(start, until, topic=topic, key=key, reason=reason, dry_run=dry_run, partition=partition)
        )

    @checked
    def resolve_waiting(self, cursor: str, action: WaitingAction) -> None:
        """Ends the wait of one event that has failed. info() has its cursor in "oldest_waiting".

        Example::

            group.resolve_waiting(info["oldest_waiting"][0]["first_cursor"], "skip")

        Args:
            action: "retry" redelivers it now, "dead-letter" moves it to the dead-letter topic, and "skip" finishes it.
        """
        complete(self._resolve_waiting(cursor, action))

    @checked
    def seek(self, cursor: Start) -> str:
        """Moves the group to a cursor, "earliest", "latest", a datetime or a timedelta (that long ago), which cancels
        its leases. Returns the cursor after which it continues."""
        return complete(self._seek(cursor))

    @checked
    def seek_to(self, offset: int, topic: str | None = None, *, partition: int | None = None) -> str:
        """Moves the group to the event at this offset of `topic`, which is needed if the group reads several. A topic
        with several partitions needs `partition`."""
        return complete(self._seek_to(offset, topic, partition))

    @checked
    def set_dead_letters(self, max_deliveries: int, topic: str | None) -> None:
        """Events that have failed in `max_deliveries` redeliveries go to `topic`. 0 and "" turn that off."""
        complete(self._set_dead_letters(max_deliveries, topic))


def _loop(claimer: Claimer["Claim"]) -> Iterator["Claim"]:
    ended = Latch()
    is_kept = False
    try:
        while (claim := complete(claimer.next())) is not None:
            if not is_kept:
                _start_renewals(claimer, ended)
                is_kept = True
            yield claim
    finally:
        ended.set()
        complete(claimer.end())


def _start_renewals(claimer: Claimer["Claim"], ended: Latch) -> None:
    async def pause(seconds: float) -> bool:
        return ended.wait(seconds)

    start_daemon("weir-renewals", lambda: complete(claimer.keep(pause)))


async def _refuse_async(result: object) -> None:
    if inspect.iscoroutine(result):
        result.close()
        raise Unawaited()


def _work(workers: Workers["Claim", "Batch"], claimer: Claimer["Claim"], ended: Latch) -> None:
    try:
        _start_renewals(claimer, ended)
        complete(workers.work(claimer))
    except BaseException as error:  # such as no more threads
        workers.fail(error)
    finally:
        ended.set()


def _run_on_threads(workers: Workers["Claim", "Batch"], patience_s: float) -> None:
    started: list[Latch] = []
    try:
        for claimer in workers.claimers:
            ended = Latch()
            start_daemon("weir-worker", functools.partial(_work, workers, claimer, ended))
            started.append(ended)
        _wait_for_all(started, math.inf)
    except BaseException as error:
        workers.fail(error)
        try:
            _wait_for_all(started, patience_s)
        finally:  # a thread cannot be interrupted, so what its handler holds is given back from here
            for claimer in workers.claimers:
                complete(claimer.close())


def _wait_for_all(latches: list[Latch], bound_s: float) -> None:
    end = time.monotonic() + bound_s
    for latch in latches:
        # In steps, because on Windows Ctrl-C does not interrupt a lock.
        while (left_s := end - time.monotonic()) > 0 and not latch.wait(min(left_s, WAIT_S)):
            pass


class Claim(Claimed):
    """Events that no other worker has until the lease expires. Iterate over them, then finish them with batch() or
    commit(), or give them back with nack()."""

    @checked
    def batch(self, upto: Event | None = None) -> "Batch":
        """At the end of the `with` block, atomically stores the events that were published in it and finishes the
        claimed ones; only those up to and including `upto` if it is given.

        After an exception in the block, stores nothing and gives the claimed events back, with the exception as the
        reason. KeyboardInterrupt and SystemExit do not count as a delivery."""
        return Batch(self._session, self, upto)

    @checked
    def commit(self, upto: Event | None = None) -> None:
        """Finishes the events, or those up to and including `upto`. Raises LeaseLostError if the lease has expired."""
        with self.batch(upto):
            pass

    @checked
    def renew(self, span: float = 30.0) -> None:
        """Makes the lease last `span` seconds from now on. Raises LeaseLostError if it has expired."""
        complete(self._renew(span))

    @checked
    def nack(self, delay: float = 0.0, reason: str = "", *, count: bool = True) -> None:
        """Gives back the unfinished events, which are redelivered one at a time after `delay` seconds. The first line
        of `reason` is kept for the dead letter. With `count=False`, this delivery does not count towards the group's
        limit."""
        complete(self._lease.nack(delay, reason, count=count))


class Batch(Contents):
    """Events that are stored atomically at the end of a `with` block. After an exception in it, none is stored."""

    def __enter__(self) -> "Batch":
        self._check_open()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        complete(self._end(error))
