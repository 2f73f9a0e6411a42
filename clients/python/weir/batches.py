"""Batches, which store events and the progress of a group in one step."""

import dataclasses
import uuid
from collections.abc import Mapping
from typing import Any

from weir.arguments import checked
from weir.errors import ExpectationFailedError
from weir.events import Event, OutgoingEvent, Published, tombstone_of
from weir.groups import Claimed
from weir.leases import LOG
from weir.outgoing import Outgoing
from weir.process import Owner
from weir.session import Session
from weir.values import Delay, Key, Moment, Name, name_text


def key_text(key: Name) -> str:
    text = name_text(key, "idempotency_key")
    # HTTP libraries differ in how they encode other characters in a header.
    if not text or not text.isascii() or not text.isprintable():
        raise ValueError("idempotency_key must be printable ASCII, and not empty; urllib.parse.quote makes it so")
    return text


class Contents:
    """What a batch will store: events for any topics, and the progress of a group. All of it, or nothing."""

    def __init__(
        self, session: Session, claim: Claimed | None = None, upto: Event | None = None, *, key: Name | None = None
    ) -> None:
        self.results: list[Published] = []
        """Where each event is, once the batch is stored."""
        self._session = session
        self._claim = claim
        self._commit = None if claim is None else claim.progress(upto)
        self._key = None if key is None else key_text(key)
        self._outgoing = Outgoing()
        self._owner = Owner("batch")
        self._has_ended = False

    def __del__(self) -> None:
        if not getattr(self, "_has_ended", True) and self._outgoing.events and not self._owner.is_other:
            count = len(self._outgoing.events)
            LOG.warning("a batch of %d events was not stored: only the end of its `with` block stores it", count)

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
        delay: Delay | None = None,
        deliver_at: Moment | None = None,
        replace: bool = False,
        ttl: Delay | None = None,
        last: bool = False,
    ) -> None:
        """Adds an event, with the arguments of Client.publish(). It is encoded at once, and stored with the whole batch
        at the end of the `with` block. Raises RuntimeError after that.

        Example::

            batch.publish("reminders", {"order": event.id}, delay=timedelta(days=3))
        """
        event = OutgoingEvent(
            data, id, source, key, headers, content_type, delay, deliver_at, replace=replace, ttl=ttl, last=last
        )
        self._add(topic, event)

    @checked
    def delete_key(
        self, topic: str, key: Key, *, id: Name | None = None, source: Name | None = None, last: bool = False
    ) -> None:
        """Adds a tombstone, with the arguments of Client.delete_key()."""
        self._add(topic, tombstone_of(key, id, source, last=last))

    @checked
    def expect(self, topic: str, next: int, *, partition: int | None = None) -> None:
        """Stores the batch only if `next` is the topic's next offset; otherwise ExpectationFailedError. That is the
        offset before the batch, so another one for the same topic raises the error at once. A topic with several
        partitions needs `partition`."""
        self._check_open()
        if (first := self._outgoing.expect.setdefault(topic, (next, partition))) != (next, partition):
            detail = f"this batch expects {topic!r} at offset {first[0]} and at {next}, which cannot both hold"
            raise ExpectationFailedError("expectation-failed", detail, problem={"topic": topic, "next": next})

    def _add(self, topic: str, event: OutgoingEvent) -> None:
        self._check_open()
        if self._key and event.id is None:
            # With random ids, a batch that is sent again with its key would be another batch.
            event = dataclasses.replace(event, id=f"{self._key}:{len(self._outgoing.events)}")
        self._outgoing.add(topic, event)

    def _is_empty(self) -> bool:
        return not self._outgoing.events

    def _check_open(self) -> None:
        if self._has_ended:
            raise RuntimeError("the `with` block of this batch has ended; begin a new batch")
        self._owner.take()
        if self._claim is not None:
            self._claim._lease.owner.take()

    async def _end(self, error: BaseException | None) -> None:
        """Ends the `with` block: stores everything, or gives the claimed events back."""
        self._has_ended = True
        if error is not None:
            await self._abort(error)
            return
        self._owner.take()
        try:
            self.results = await self._store()
        except BaseException as refusal:
            await self._abort(refusal)
            raise
        if self._claim is not None and self._commit == self._claim.progress(None):
            await self._claim._lease.settle()

    async def _store(self, timeout_s: float | None = None) -> list[Published]:
        claim, key = self._claim, self._key or uuid.uuid4().hex
        if claim is not None and self._commit == claim.progress(None) and claim._claimer.prefetches_after(claim):
            return await claim._claimer.commit(self._outgoing, claim.progress(None), key)
        return await self._session.store(self._outgoing, commit=self._commit, key=key, timeout_s=timeout_s)

    async def _abort(self, error: BaseException) -> None:
        if self._claim is not None:
            await self._claim._fail(error)
