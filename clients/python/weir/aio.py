"""The client for asyncio, with the names of weir.Client. It needs aiohttp (Debian: python3-aiohttp).

Example::

    async with weir.aio.Client("localhost:7400") as client:
        await client.publish("orders/new", {"sku": "A1"})
        async for event in client.subscribe("orders/**", from_="earliest"):
            print(event.topic, event.data)
"""

import functools
import itertools
import sys
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping
from types import TracebackType
from typing import Any, TypeVar

from weir.aio_groups import Batch, Claim, Group
from weir.aio_publisher import Publisher
from weir.aio_subscription import Subscription
from weir.aio_table import Table
from weir.arguments import checked, raising
from weir.asynchronous import AsyncTransport
from weir.events import Event, OutgoingEvent, Published, tombstone_of
from weir.filters import OneOf, OneOfKeys, consistency_query, filter_query
from weir.ids import IdInfo, cancel_event, claim_id, find_id, id_request, release_id
from weir.keys import key_request, latest_event
from weir.leases import Leases
from weir.outgoing import Outgoing
from weir.pages import Page, PageOrder, PageQuery
from weir.process import PerProcess
from weir.removal import Removal, RemovedEvents, removal_terms
from weir.renewal import RETRY_S
from weir.rows import OnChange, OnLive
from weir.session import Session, any_request, sessions
from weir.settings import Settings
from weir.subscription import Reader
from weir.tokens import FilePath
from weir.transport import Answer, Request
from weir.values import Delay, Key, Moment, Name, Start

__all__ = ["Batch", "Claim", "Client", "Group", "Subscription", "Table"]

E = TypeVar("E")
T = TypeVar("T")


def _encoded_now(encode: Callable[[], E], send: Callable[[E], Coroutine[Any, Any, T]]) -> Coroutine[Any, Any, T]:
    """Encodes at once: under gather() or create_task(), a coroutine starts when its arguments may have changed. An
    error is raised where the result is awaited."""
    try:
        return send(encode())
    except Exception as error:
        return raising(error)


class Client:
    """Publishes to and reads from a cluster. Every call fails over to the next server until one responds.

    Example::

        async with weir.aio.Client("localhost:7400") as client:
            await client.publish("orders/new", {"sku": "A1"}, id="o-1001")

    The tasks of one event loop may share a client. Concurrent publishes share a request, and are stored in the order
    of the calls. Of other requests, at most 32 are in flight. Waiting for one's turn does not count towards `timeout`
    while servers respond. A forked process may inherit the client and use it in an event loop of its own. A
    subscription, a claim or a batch belongs to one process, and to one task at a time.

    Args:
        server: One or more addresses, HOST:PORT or https://HOST[:PORT][/PATH]. The client discovers the other
            members. Default: WEIR_SERVER, else a running `weir dev`, else 127.0.0.1:7400.
        token: The token, or a function that returns it, which is called before the first request, when a JWT is about
            to expire, and after a 401; never twice at once. It may be async. Default: WEIR_TOKEN.
        token_file: A file with the token, reread when it changes and after a 401. Default: WEIR_TOKEN_FILE.
        ca_file: The certificates to trust, in PEM format. Default: WEIR_CA, else those of the system.
        timeout: The seconds that a call may take, including its retries.
        reconnect: The seconds that subscriptions and workers look for a server after theirs was lost.
        token_retry: The seconds for which a token function that raises is retried, within `timeout` or
            `reconnect`. Then its exception is raised.
    """

    @checked
    def __init__(
        self,
        server: str | Iterable[str] | None = None,
        *,
        token: str | Callable[[], str | Awaitable[str]] | None = None,
        token_file: FilePath | None = None,
        ca_file: FilePath | None = None,
        timeout: float = 10.0,
        reconnect: float = 60.0,
        token_retry: float = RETRY_S,
    ) -> None:
        settings = Settings(server, token, token_file, ca_file, token_retry_s=token_retry)
        self._session, for_leases = sessions(settings, AsyncTransport, timeout, reconnect)
        self._leases = Leases(for_leases)
        self._publisher = PerProcess(functools.partial(Publisher, self._session))
        # Drawn by the call, because asyncio.wait() and as_completed() start their coroutines in any order.
        self._tickets = itertools.count()

    async def __aenter__(self) -> "Client":
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        """Closes the client. Workers in other tasks get `timeout` seconds to finish; the rest is given back."""
        await self._session.transport.close()
        await self._leases.close(error, patience_s=self._session.timeout_s)
        await self._publisher.get().close()

    async def close(self) -> None:
        """Stops gracefully. Any task or the body of a worker's loop may call this.

        Loops over subscriptions end. A worker can still commit the claim that it is working on, and then its loop ends;
        other claimed events are given back without counting a delivery. All other calls fail with "closed".

        Example::

            loop.add_signal_handler(signal.SIGTERM, lambda: asyncio.ensure_future(client.close()))
        """
        await self._session.transport.close()
        await self._leases.close(sys.exception())
        await self._publisher.get().close()

    @checked
    def publish(
        self,
        topic: str,
        data: Any,
        *,
        id: Name | None = None,
        source: Name | None = None,
        key: Name | None = None,
        headers: Mapping[str, Name] | None = None,
        content_type: str | None = None,
        expect: int | None = None,
        delay: Delay | None = None,
        deliver_at: Moment | None = None,
        replace: bool = False,
        ttl: Delay | None = None,
        last: bool = False,
        partition: int | None = None,
    ) -> Coroutine[Any, Any, Published]:
        """Stores an event and returns where it is. Retries are idempotent, so a lost response does not store it twice.
        The event is encoded by this call, and sent when the result is awaited.

        Calls that are awaited together share a request and are stored in the order of the calls; each fails only for
        its own event. A call that is cancelled is not sent any more, but may have been stored.

        Example::

            published = await client.publish("orders/new", {"sku": "A1", "price": Decimal("9.90")}, id=order_id)

        Args:
            topic: Such as "orders/new".
            data: Bytes, text, or a value to store as JSON: also dataclasses, enums, UUID, datetime and Decimal.
            id: Publishing the same topic, source and id again changes nothing. Default: a new UUID.
            source: The scope in which the id is unique.
            key: Subscribers can filter by it.
            headers: Stored with the event, their names in lower case. Unless they name a trace, that of OpenTelemetry's
                current span is added.
            content_type: Default: by the type of `data`. Text is encoded in the charset that it names. With a JSON
                type, text and bytes must be JSON already.
            expect: Store the event only if this is the topic's next offset; otherwise ExpectationFailedError.
            partition: Whose next offset `expect` is, if the topic has several.
            delay: Deliver the event after so many seconds, or a timedelta, up to 366 days. The result is `scheduled`,
                and has no offset.
            deliver_at: The same for a point in time: an aware datetime, or RFC 3339 text.
            replace: This delayed event replaces the one that waits with its topic, source and key.
            ttl: Seconds, or a timedelta. If this is still its key's latest event then, the broker deletes the key.
            last: This event closes its topic: subscriptions end, and new events fail with "topic-closed".

        Raises:
            TypeError, ValueError: A value cannot be stored as it is. The message has its path.
            WeirError: The event is too large, the broker refused it, or no server responded in time.
        """
        event = OutgoingEvent(
            data, id, source, key, headers, content_type, delay, deliver_at, replace=replace, ttl=ttl, last=last
        )
        ticket = next(self._tickets)
        return _encoded_now(
            lambda: Outgoing.one(topic, event, expect, partition), lambda one: self._store_one(ticket, one)
        )

    async def _store_one(self, ticket: int, outgoing: Outgoing) -> Published:
        return (await self._publisher.get().store(ticket, outgoing))[0]

    async def _store(self, ticket: int, outgoing: Outgoing) -> list[Published]:
        return await self._publisher.get().store(ticket, outgoing) if outgoing.events else []

    @checked
    def publish_all(self, topic: str, events: Iterable[Any]) -> Coroutine[Any, Any, list[Published]]:
        """Stores all events in order, or none. Each is an OutgoingEvent, or only its data. The call keeps its
        place among those of publish().

        Example::

            await client.publish_all("orders/new", [{"sku": "B7"}, weir.OutgoingEvent({"sku": "C3"}, id="o-1002")])
        """
        ticket = next(self._tickets)
        return _encoded_now(lambda: Outgoing.all(topic, events), lambda outgoing: self._store(ticket, outgoing))

    @checked
    def get_key(
        self, topic: str, key: Key, *, linear: bool = False, stale: bool = False, min_position: int | None = None
    ) -> Coroutine[Any, Any, Event | None]:
        """Returns the latest event of a key, or None if it has none or is deleted.

        Example::

            if event := await client.get_key("prices", "tea"):
                print(event.data)

        Args:
            key: "" stands for the events without a key.
            linear, stale, min_position: As in read().
        """
        return _encoded_now(
            lambda: key_request(topic, key, consistency_query(min_position, linear=linear, stale=stale)),
            lambda request: latest_event(self._session, request),
        )

    @checked
    def delete_key(
        self,
        topic: str,
        key: Key,
        *,
        id: Name | None = None,
        source: Name | None = None,
        expect: int | None = None,
        partition: int | None = None,
        last: bool = False,
    ) -> Coroutine[Any, Any, Published]:
        """Deletes a key, which need not exist, by publishing a tombstone. The other arguments are those of publish().

        Example::

            await client.delete_key("prices", "tea")
        """
        ticket = next(self._tickets)
        return _encoded_now(
            lambda: Outgoing.one(topic, tombstone_of(key, id, source, last=last), expect, partition),
            lambda one: self._store_one(ticket, one),
        )

    @checked
    def remove_events(
        self,
        topic: str,
        *,
        offset: int | None = None,
        partition: int | None = None,
        key: OneOfKeys | None = None,
        source: OneOf | None = None,
        headers: Mapping[str, OneOf] | None = None,
        dry_run: bool = False,
        keep_current: bool = False,
    ) -> Coroutine[Any, Any, RemovedEvents]:
        """Removes the event at an offset, or all that read() returns for this topic or pattern and these filters, and
        weir's own copies of them. Returns how many events. It is safe to retry; after a lost response, the error is
        "outcome-unknown". It follows earlier publishes, and precedes later ones of its keys.

        Example::

            count = await client.remove_events("chat", key="ann")

        Args:
            partition: Of the offset. Required if the topic has several.
            dry_run: Only count the events.
            keep_current: In a compacted topic, keep the latest event of each key, which is otherwise a "conflict".
        """
        ticket, flags = next(self._tickets), {"dry_run": dry_run, "keep_current": keep_current}

        async def run(removal: Removal) -> RemovedEvents:
            return await self._publisher.get().in_turn(ticket, removal.keys, lambda: removal.run(self._session))

        return _encoded_now(
            lambda: Removal(topic, offset, partition, removal_terms(key, headers, source), **flags), run
        )

    @checked
    def cancel(self, topic: str, id: Name, *, source: Name | None = None) -> Coroutine[Any, Any, bool]:
        """Cancels the delayed event with this id, which is then free again. Returns whether it cancelled one: False if
        the id is unknown, or its event was delivered or cancelled before. Publishes in flight go first.

        Example::

            await client.publish("reminders", {"order": 7}, id="remind-7", delay=timedelta(hours=1))
            was_in_time = await client.cancel("reminders", "remind-7")

        Raises:
            WeirError: "conflict" if the topic ignores ids, "id-claimed" if the id is claimed. "outcome-unknown" if a
                response was lost and the retry found nothing to cancel.
        """
        ticket = next(self._tickets)

        async def send(request: Request) -> bool:
            return await cancel_event(self._session, request, await self._publisher.get().wait_for_earlier(ticket))

        return _encoded_now(lambda: id_request("DELETE", topic, id, source=source), send)

    @checked
    async def find_id(self, topic: str, id: Name, *, source: Name | None = None) -> IdInfo | None:
        """Returns where the event of an id is, or who has claimed it; None if the topic does not know the id."""
        return await find_id(self._session, topic, id, source)

    @checked
    async def claim_id(
        self, topic: str, id: Name, *, owner: Name | None = None, lease: Delay | None = None, source: Name | None = None
    ) -> IdInfo:
        """Claims an id without an event, as a lock or an idempotency record. If the result `is_own`, its `owner`, by
        default a new name, extends the claim by the same call, and makes it permanent by one without `lease`.

        Example::

            is_first = (await client.claim_id("mails", "welcome-7", lease=30)).is_own
        """
        return await claim_id(self._session, topic, id, source, owner, lease)

    @checked
    async def release_id(self, topic: str, id: Name, owner: Name, *, source: Name | None = None) -> None:
        """Ends the claim of this owner. If the id has another, or an event, the error has the status 409."""
        await release_id(self._session, topic, id, source, owner)

    @checked
    def batch(self, *, idempotency_key: Name | None = None) -> "Batch":
        """Collects events for several topics. They are stored atomically at the end of the `async with` block, after
        the events of the publishes that are in flight then.

        Example::

            async with client.batch() as batch:
                batch.publish("orders/new", {"sku": "D4"})
                batch.publish("log", "one more order")

        Args:
            idempotency_key: Stands for this batch, in printable ASCII: sending it again stores nothing, and another
                batch with this key is "id-reuse". Events without an id get KEY:INDEX, counted from 0.
        """
        return OrderedBatch(
            self._session, idempotency_key, lambda: self._publisher.get().wait_for_earlier(next(self._tickets))
        )

    @checked
    async def read(
        self,
        *topics: str,
        from_: Start | None = None,
        order: PageOrder = "asc",
        limit: int = 1000,
        key: OneOfKeys | None = None,
        source: OneOf | None = None,
        headers: Mapping[str, OneOf] | None = None,
        partition: int | None = None,
        until: Start | None = None,
        max_bytes: int | None = None,
        wait: float = 0.0,
        linear: bool = False,
        stale: bool = False,
        min_position: int | None = None,
    ) -> Page:
        """Returns one page of stored events. Forward, it raises GapError if events were removed unread.

        Example::

            page = await client.read("orders/**", order="desc", limit=50)
            older = await client.read("orders/**", order="desc", limit=50, from_=page.next)

        Args:
            from_: An offset, a time, or the `next` of a page. Default: the oldest event, or with "desc" the newest.
            order: "desc" for the newest event first.
            limit: A page may end before that, as it does at 1 MiB.
            key, source: Only events with this one, or with one of up to 64.
            headers: Only events that have each of these headers, with its value or one of its values: up to 16 in all.
            partition: Only this partition of a single topic. If that has several, an offset needs it.
            until: The last offset, cursor or time to read.
            max_bytes: The most bytes of payload.
            wait: If there is no event yet, wait for so many seconds, up to 300.
            linear: Names the default: the result reflects every write that was acknowledged before the call.
            stale: Read one member's replica, which needs no majority. If that member is cut off, the result `is_stale`.
            min_position: Only a member that has applied this position responds.
        """
        terms = filter_query(key, headers, source) + consistency_query(min_position, linear=linear, stale=stale)
        query = PageQuery(topics, from_, order, limit, terms, partition, until=until, max_bytes=max_bytes, wait_s=wait)
        return await query.read(self._session)

    @checked
    def subscribe(
        self,
        *topics: str,
        from_: Start = "latest",
        until: Start | None = None,
        key: OneOfKeys | None = None,
        source: OneOf | None = None,
        headers: Mapping[str, OneOf] | None = None,
        partition: int | None = None,
        removals: bool = False,
        stale: bool = False,
    ) -> Subscription:
        """Reads topics and patterns, up to `until` if it has one. The loop over a single topic otherwise ends when
        that is closed.

        Example::

            async for event in client.subscribe("orders/**", from_="earliest"):
                print(event.topic, event.data)

        Args:
            from_: "earliest", "latest", an offset, -10 for the last ten events, "after:" and a cursor, a datetime, or a
                timedelta for that long ago. "state": the latest event of each key that is not deleted, then changes.
            until: The loop ends after this offset, cursor, datetime or timedelta. "latest": after the last event that
                exists when it begins. It ends only when the broker has said that all were sent.
            key, source: Only events with this one, or with one of up to 64.
            headers: Only events that have each of these headers, with its value or one of its values: up to 16 in all.
            partition: Only this partition of a single topic. If that has several, an offset but `from_=0` needs it.
            removals: notices() also has Retracted for events that are removed, and Removed for each topic.
            stale: Follow one member's replica, which needs no majority. By default, the first CaughtUp comes after all
                events that were acknowledged before the subscription began.
        """
        terms = filter_query(key, headers, source)
        return Subscription(
            Reader(self._session, topics, from_, terms, partition, until, removals=removals, stale=stale)
        )

    @checked
    def table(self, *topics: str, on_change: OnChange | None = None, on_live: OnLive | None = None) -> Table:
        """Returns a live table: the latest event of each key of these topics and patterns.

        Example::

            async with client.table("prices", on_change=print) as prices:
                print(prices["prices", "tea"].data)

        Args:
            on_change: Gets a list of Change after the rows have changed: first the whole state, even if it is empty;
                then one for each event; after a reload, all differences at once.
            on_live: Gets `is_live` when that changes.

        Callbacks may be async. The table reads no event while one runs.
        An exception in a callback stops the table.
        """
        return Table(Reader(self._session, topics, "state", removals=True), on_change, on_live)

    @checked
    def group(self, name: str) -> "Group":
        """Returns the consumer group of this name, without sending a request.

        Example::

            async for claim in client.group("billing").claims("orders/new"):
                async with claim.batch() as batch:
                    for event in claim:
                        batch.publish("invoices", {"order": event.id})
        """
        return Group(self._session, self._leases, name)

    @checked
    def request(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        headers: Mapping[str, str] | None = None,
        timeout: float | None = None,
        repeatable: bool = False,
    ) -> Coroutine[Any, Any, Answer]:
        """Sends any other request of the HTTP API. Returns the response, or raises WeirError if it is an error. After a
        lost response, a write is retried only if it is `repeatable`, that is, idempotent.

        Example::

            leader = (await client.request("GET", "/v1/cluster")).json()["leader"]
        """
        return _encoded_now(
            lambda: any_request(method, path, body, headers, repeatable),
            lambda request: self._session.call(request, timeout),
        )


class OrderedBatch(Batch):
    """A batch that does not overtake earlier publishes. Its Idempotency-Key needs a request of its own."""

    def __init__(self, session: Session, key: Name | None, wait_for_earlier: Callable[[], Awaitable[float]]) -> None:
        super().__init__(session, key=key)
        self._wait_for_earlier = wait_for_earlier

    async def _store(self, timeout_s: float | None = None) -> list[Published]:
        return await super()._store(await self._wait_for_earlier()) if self._outgoing.events else []
