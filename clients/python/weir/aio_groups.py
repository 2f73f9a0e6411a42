"""Groups, claims and batches for asyncio."""

import asyncio
import inspect
import weakref
from collections.abc import AsyncIterator, Callable
from types import TracebackType
from typing import Any

from weir.arguments import checked
from weir.batches import Contents
from weir.claim_requests import ClaimOptions
from weir.events import Event, Gap
from weir.groups import Claimed, Claimer
from weir.named_group import NamedGroup, Order, Replayed, WaitingAction
from weir.values import Name, Start
from weir.workers import Flag, Handlers, Workers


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
    ) -> AsyncIterator["Claim"]:
        """Iterates over claims: events that no other worker has. Ends when the client is closed.

        Example::

            async for claim in group.claims("orders/new", max=100):
                async with claim.batch():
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
    async def run(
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

            async def bill(claim, batch):
                for event in claim:
                    batch.publish("invoices", {"order": event.id})

            await group.run(bill, "orders/new", order="key", concurrency=8)

        If the call is cancelled, so are the handlers, and their events are given back without counting a delivery.

        Args:
            concurrency: How many claims are handled at once, each in a task of its own.
            stop: An asyncio.Event. Once it is set, running handlers finish and are committed, and the call returns.
            on_error: Called with the exception of a handler or a commit, and its claim; with None for a claim that the
                group's limits refuse. What it raises stops the run. It may be async. Default: the logger "weir".
            wait: Return when no handler is running and no events have come for so many seconds. Default: never.
            topics, max, max_bytes, lease, from_, renew_for, delay, on_gap, order, lanes: As in claims().

        Raises:
            WeirError: Claims fail, as when the group was removed or no server responds for `reconnect` seconds. The
                running handlers finish first.
        """
        options = ClaimOptions(
            topics, max, lease, wait, from_, renew_for, delay, on_gap, order, lanes, prefetch=True, max_bytes=max_bytes
        )
        workers = Workers(self, (Claim, Batch), options, Handlers(handler, on_error, stop), concurrency, _awaited)
        await _run_as_tasks(workers)

    @checked
    async def create(
        self, *topics: str, from_: Start | None = None, order: Order | None = None, lanes: int | None = None
    ) -> None:
        """Creates the group if it does not exist. `from_` is where it then starts: "earliest" (default), "latest", a
        cursor, a datetime or a timedelta. `order` and `lanes` are those of set_order(). If the group exists with other
        topics or another order, the error is "conflict".

        Example::

            await group.create("orders/**", order="key")
        """
        await self._create(topics, from_, order, lanes)

    @checked
    async def set_topics(self, *topics: str, from_: Start | None = None, skip: bool = False) -> None:
        """Gives the group these topics, or creates it with them at `from_`. If it is past retained events of a new
        topic, the error is "conflict", unless `skip` allows that. Workers that name fewer topics log a warning, get no
        events, and wait.

        Example::

            await group.set_topics("orders/new", "orders/changed")
        """
        await self._set_topics(topics, from_, skip=skip)

    async def remove(self) -> None:
        """Removes the group, but not its events. Its workers get "not-found"."""
        await self._remove()

    @checked
    async def set_order(self, order: Order | None, lanes: int | None = None) -> None:
        """Sets which events the group hands out in order. While events are leased or wait for a retry, a change fails
        with "conflict".

        Example::

            await group.set_order("key", lanes=1024)

        Args:
            order: With "key", no event is handed out while an earlier one of its topic and key is unfinished, except
                in the same claim. With "topic", the same holds for all events of a topic. None turns that off.
            lanes: Keys are hashed into so many lanes, up to 1,024. A lane has one lease at a time, and a failing event
                holds up its whole lane. Default: 256.
        """
        await self._set_order(order, lanes)

    async def info(self) -> dict[str, Any]:
        """Returns the group's settings and progress: the response to GET /v1/groups/{group}.

        Example::

            info = await group.info()
            print(info["unfinished"], [waiting["reason"] for waiting in info["oldest_waiting"]])
        """
        return await self._info()

    @checked
    async def replay(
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

            print((await group.replay(reason="TimeoutError")).replayed)

        Args:
            start: The offset in the dead-letter topic at which to begin. Default: its first.
            until: The offset before which to end. Default: the end of that topic when the call begins.
            topic: Only events of this topic or pattern.
            key: Only events with this key.
            reason: Only dead letters whose reason contains this text.
            dry_run: Only count them, in `matched`.
            partition: Of the dead-letter topic. Without it, `start` and `until` of a topic with several are positions.
        """
        return await self._replay(
            start, until, topic=topic, key=key, reason=reason, dry_run=dry_run, partition=partition
        )

    @checked
    async def resolve_waiting(self, cursor: str, action: WaitingAction) -> None:
        """Ends the wait of one event that has failed. info() has its cursor in "oldest_waiting".

        Example::

            await group.resolve_waiting(info["oldest_waiting"][0]["first_cursor"], "skip")

        Args:
            action: "retry" redelivers it now, "dead-letter" moves it to the dead-letter topic, and "skip" finishes it.
        """
        await self._resolve_waiting(cursor, action)

    @checked
    async def seek(self, cursor: Start) -> str:
        """Moves the group to a cursor, "earliest", "latest", a datetime or a timedelta (that long ago), which cancels
        its leases. Returns the cursor after which it continues."""
        return await self._seek(cursor)

    @checked
    async def seek_to(self, offset: int, topic: str | None = None, *, partition: int | None = None) -> str:
        """Moves the group to the event at this offset of `topic`, which is needed if the group reads several. A topic
        with several partitions needs `partition`."""
        return await self._seek_to(offset, topic, partition)

    @checked
    async def set_dead_letters(self, max_deliveries: int, topic: str | None) -> None:
        """Events that have failed in `max_deliveries` redeliveries go to `topic`. 0 and "" turn that off."""
        await self._set_dead_letters(max_deliveries, topic)


def _start_renewals(claimer: Claimer["Claim"]) -> asyncio.Task[None]:
    async def pause(seconds: float) -> bool:
        await asyncio.sleep(seconds)
        return False

    return asyncio.create_task(claimer.keep(pause), name="weir-renewals")


async def _loop(claimer: Claimer["Claim"]) -> AsyncIterator["Claim"]:
    keeper = _start_renewals(claimer)
    try:
        while (claim := await claimer.next()) is not None:
            yield claim
    finally:
        keeper.cancel()
        await claimer.end()


async def _awaited(result: object) -> None:
    if inspect.isawaitable(result):
        await result


async def _run_as_tasks(workers: Workers["Claim", "Batch"]) -> None:
    keepers = [_start_renewals(claimer) for claimer in workers.claimers]
    tasks = [asyncio.create_task(workers.work(claimer), name="weir-worker") for claimer in workers.claimers]
    try:
        await asyncio.wait(tasks)
    except BaseException as error:
        workers.fail(error)
        for task in tasks:
            # A program that cancels all tasks has reached this one too, and it is giving its events back.
            if not task.cancelling():
                task.cancel()
        await asyncio.wait(tasks)
        raise
    finally:
        for keeper in keepers:
            keeper.cancel()
    await asyncio.wait(keepers)
    workers.raise_failure()


class Claim(Claimed):
    """Events that no other worker has until the lease expires. Iterate over them, then finish them with batch() or
    commit(), or give them back with nack()."""

    @checked
    def batch(self, upto: Event | None = None) -> "Batch":
        """At the end of the `async with` block, atomically stores the events that were published in it and finishes
        the claimed ones; only those up to and including `upto` if it is given.

        After an exception in the block, stores nothing and gives the claimed events back, with the exception as the
        reason. Cancellation, KeyboardInterrupt and SystemExit do not count as a delivery."""
        return Batch(self._session, self, upto)

    @checked
    async def commit(self, upto: Event | None = None) -> None:
        """Finishes the events, or those up to and including `upto`. Raises LeaseLostError if the lease has expired."""
        async with self.batch(upto):
            pass

    @checked
    async def renew(self, span: float = 30.0) -> None:
        """Makes the lease last `span` seconds from now on. Raises LeaseLostError if it has expired."""
        await self._renew(span)

    @checked
    async def nack(self, delay: float = 0.0, reason: str = "", *, count: bool = True) -> None:
        """Gives back the unfinished events, which are redelivered one at a time after `delay` seconds. The first line
        of `reason` is kept for the dead letter. With `count=False`, this delivery does not count towards the group's
        limit."""
        await self._lease.nack(delay, reason, count=count)


class Batch(Contents):
    """Events that are stored atomically at the end of an `async with` block, unless it ends with an exception."""

    async def __aenter__(self) -> "Batch":
        self._check_open()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._end(error)
