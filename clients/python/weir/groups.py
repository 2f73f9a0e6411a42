"""The claims of consumer groups, and the loop of a worker."""

import math
import random
import time
from collections.abc import Awaitable, Callable, Iterator, Mapping
from datetime import datetime
from typing import Any, Generic, TypeVar

from weir.claim_requests import WAIT_S, ClaimOptions, ClaimRequests, Granted
from weir.errors import WeirError, bad_answer
from weir.events import Event, Gap, Published
from weir.leases import LOG, Lease, is_stop, reason_for
from weir.named_group import NamedGroup
from weir.outgoing import Outgoing
from weir.process import Owner
from weir.tries import PAUSE_MAX_S, PAUSE_MIN_S

# During work on a claim, its lease is renewed each time a third of it has passed, so that one renewal may fail.
RENEWALS = 3
# An event that fails stays away for twice as long each time, up to this.
DELAY_MAX_S = 60.0


class Claimed:
    """Events that no other worker has until `expires`, in order. They are finished when a batch or commit() says so;
    otherwise they go to another worker."""

    def __init__(self, claimer: "Claimer[Any]", answer: Granted, lease: Lease) -> None:
        self.group: str = answer["group"]
        """The name of the group."""
        self.lease: str = answer["lease"]
        """The id of the lease."""
        self.generation: int = answer["generation"]
        """Rises with each claim of the group, so it can serve as a fencing token."""
        self.expires = datetime.fromisoformat(answer["expires"])
        """When the lease ends, unless it is renewed."""
        self.deliveries: int = answer.get("deliveries", 0)
        """The number of redeliveries of the event, this one included; 0 for a first delivery."""
        self.events = [Event.from_json(event) for event in answer["events"]]
        """The events. Empty only if the claim has a `gap`."""
        self.cursor: str = answer["cursor"]
        """The end of the claimed range."""
        self.gap = Gap.from_json(answer["gap"], answer["gap"]) if "gap" in answer else None
        """The events before these that were removed before the group got to them, if any."""
        self._claimer = claimer
        self._session = claimer._leases.session
        self._lease = lease
        self._failed = False  # whether an exception was the reason to give the events back
        self._delay_s = claimer._options.delay_s  # how long an event stays away after that

    def __iter__(self) -> Iterator[Event]:
        return iter(self.events)

    def __len__(self) -> int:
        return len(self.events)

    def progress(self, upto: Event | None) -> dict[str, str]:
        """Returns the `commit` member of POST /v1/batch for the events up to and including `upto`, or for all."""
        return {"group": self.group, "lease": self.lease, "cursor": upto.cursor if upto else self.cursor}

    async def _renew(self, span_s: float, timeout_s: float | None = None) -> None:
        self.expires = await self._lease.renew(span_s, timeout_s)

    async def _fail(self, error: BaseException) -> None:
        """Gives back what `error` did not let finish."""
        if is_stop(error) or self._claimer.is_shutting_down:
            await self._lease.release()
            return
        if isinstance(error, WeirError) and error.code == "lease-lost":
            await self._lease.settle()
            return
        self._failed = True
        # Of several events only one may be at fault. They come again at once, each alone.
        doublings = min(self.deliveries, 16)
        delay_s = 0.0 if len(self) > 1 else min(self._delay_s * 2**doublings, max(self._delay_s, DELAY_MAX_S))
        if refusal := await self._lease.give_back(delay_s, reason_for(error), count=True):
            note = f"The events come again when their lease expires, as they could not be given back: {refusal}"
            error.add_note(note)


def covers(named: str, pattern: str) -> bool:
    """Whether `named` matches every topic that `pattern` does."""
    wide, narrow = (text.replace("+", "*").replace("#", "**").split("/") for text in (named, pattern))
    is_as_deep = len(narrow) >= len(wide) if wide[-1] == "**" else len(narrow) == len(wide)
    return is_as_deep and all(
        own in ("**", other) or (own == "*" and other != "**") for own, other in zip(wide, narrow)
    )


C = TypeVar("C", bound=Claimed)


class Claimer(Generic[C]):
    """Claims events for one loop, again and again.

    A claim arrives in `_ahead`, from a claim request or with the commit of the one before. next() hands it over, and it
    is then `_held`. Requests that may bring a lease run in the background, so that the lease is given back if the
    caller is interrupted or cancelled.
    """

    def __init__(
        self, group: NamedGroup, make: type[C], options: ClaimOptions, is_stopped: Callable[[], bool] = lambda: False
    ) -> None:
        """`is_stopped` stops this loop as close() stops all loops of the client."""
        self.loop: Callable[[], object] = lambda: None  #: returns what runs the loop, while it exists
        self._group = group
        self._leases = group._leases
        self._make = make
        self._options = options
        self._is_stopped = is_stopped
        self._requests = ClaimRequests(group, options)
        self._owner = Owner("loop over claims")
        self._held: C | None = None  # what the loop works on
        self._ahead: C | None = None  # what it works on next
        self._renew_until = 0.0
        self._failures = 0  # in a row
        self._has_ended = False

    @property
    def is_shutting_down(self) -> bool:
        """Whether it was told to stop. Work may then fail because the rest of the program has shut down."""
        return self._leases.is_closing or self._is_stopped()

    async def next(self, wait_at_least_s: float = 0.0) -> C | None:
        """Returns the next claim; nothing if no events come within `wait_s`, or if the loop was told to stop."""
        self._owner.take()
        before, self._held = self._held, None
        try:
            if before is not None:
                await self._pass(before)
            await self._leases.wait_for_poll(self)  # a commit whose caller was interrupted
            if (ahead := self._ahead) is not None and ahead._lease.expires < time.monotonic():
                await self._release_ahead()
            if self._ahead is None:
                await self._in_background(lambda: self._poll(wait_at_least_s))
            self._hand_over()
            if self._is_stopping():
                await self._release()
        except WeirError as error:
            if error.code == "closed":
                return None
            raise
        except BaseException:
            self._has_ended = True
            await self._release()
            raise
        return self._reported(self._held)

    def prefetches_after(self, claim: Claimed) -> bool:
        """Whether the commit that finishes this claim should ask for the next one."""
        is_current = claim is self._held and not claim._lease.is_settled and self.loop() is not None
        return self._options.prefetch and is_current and not self._is_stopping()

    async def commit(self, outgoing: Outgoing, progress: Mapping[str, str], key: str) -> list[Published]:
        """Stores the batch that finishes the held claim, and takes the next claim in the same round trip."""
        results: list[Published] = []

        async def send() -> None:
            began = time.monotonic()
            results[:], granted = await self._requests.commit(outgoing, progress, key)
            if granted is not None:
                await self._receive(granted, time.monotonic() - began)

        await self._in_background(send)
        return results

    async def end(self) -> None:
        """The loop is over. Its last claim can still be committed, unless the client is closed."""
        self._has_ended = True
        await self._give_back_unseen()
        if self._leases.is_closing:
            await self._release()

    async def close(self) -> None:
        """Ends the loop and leaves no lease behind. Another thread may call this."""
        await self.end()
        await self._release()
        await self._leases.wait_for_poll(self)

    async def keep(self, pause: Callable[[float], Awaitable[bool]]) -> None:
        """Renews the lease of what the loop works on. Runs beside the loop, until `pause` returns that it has ended."""
        every_s = self._options.lease_s / RENEWALS
        began = time.monotonic()
        # A renewal that fails may have taken all the time until the next.
        while not await pause(max(began + every_s - time.monotonic(), 0.0)):
            began = time.monotonic()
            claim = self._held if (ahead := self._ahead) is None else ahead
            if claim is not None and not claim._lease.is_settled and began <= self._renew_until:
                await self._renew(claim)

    async def _renew(self, claim: C) -> bool:
        """Returns False if the broker says that the lease has ended."""
        try:
            await claim._renew(self._options.lease_s, self._options.lease_s / RENEWALS)
        except Exception as error:  # of the token callback, too
            # If the lease is lost, the commit says so.
            LOG.debug("a lease was not renewed: %s", error)
            return not (isinstance(error, WeirError) and error.code == "lease-lost")
        return True

    def _is_stopping(self) -> bool:
        return self._has_ended or self.is_shutting_down

    async def _release(self) -> None:
        claim, self._held = self._held, None
        if claim is not None:
            await claim._lease.release()

    async def _release_ahead(self) -> None:
        claim, self._ahead = self._ahead, None
        if claim is not None:
            await claim._lease.release()

    async def _give_back_unseen(self) -> None:
        """Gives back what was claimed for the loop and will not reach it."""
        if self._owner.is_other:
            return
        await self._release_ahead()
        try:
            if (granted := await self._requests.recover()) is not None:
                await self._claim_of(granted)._lease.release()
        except Exception as error:  # of the token callback, too
            LOG.debug("the lease of a lost response, if there is one, is left to expire: %s", error)

    async def _pass(self, before: C) -> None:
        """Leaves the claim of the last turn behind."""
        if self.is_shutting_down:
            await before._lease.release()
        before._lease.is_passed = True
        if not before._failed:
            self._failures = 0
            return
        # What fails may be needed for all events: then a pause keeps them from failing one after the other.
        await self._group._session.pause(min(PAUSE_MIN_S * 2**self._failures, PAUSE_MAX_S) * random.uniform(0.5, 1))
        self._failures = min(self._failures + 1, 16)

    def _reported(self, claim: C | None) -> C | None:
        if claim is not None and claim.gap is not None:
            if self._options.on_gap is None:
                LOG.warning("group %s missed events: %s", claim.group, claim.gap.detail)
            else:
                self._options.on_gap(claim.gap)
        return claim

    async def _in_background(self, request: Callable[[], Awaitable[None]]) -> None:
        async def work() -> None:
            self._leases.begin_poll(self)
            try:
                await request()
            finally:
                try:
                    if self._is_stopping():
                        await self._give_back_unseen()
                finally:
                    await self._leases.end_poll(self)

        await self._leases.session.transport.shielded(work())

    async def _poll(self, wait_at_least_s: float) -> None:
        """Asks until it has a claim, until the time is up, or until the loop stops."""
        wait_s = self._options.wait_s
        end = math.inf if wait_s is None else time.monotonic() + max(wait_s, wait_at_least_s)
        while not self._is_stopping():
            began = time.monotonic()
            granted = await self._ask(min(WAIT_S, end - began))
            if granted is not None:
                await self._receive(granted, time.monotonic() - began - WAIT_S)
            if self._ahead is not None or (granted is None and time.monotonic() >= end):
                return

    async def _ask(self, wait_s: float) -> Granted | None:
        """A worker that names only some of its group's topics gets nothing, and waits to be replaced."""
        try:
            granted = await self._requests.claim(wait_s, lambda: not self._is_stopping())
        except WeirError as error:
            if error.code != "more-topics":
                raise
            if not self._group._has_more_topics:
                self._group._has_more_topics = True
                LOG.warning("this worker gets no events of group %s: %s", self._group.name, error.detail)
            await self._group._session.pause(max(wait_s, 0.0))
            return None
        self._group._has_more_topics = False
        return granted

    async def _receive(self, granted: Granted, late_s: float) -> None:
        self._renew_until = time.monotonic() + self._options.renew_for_s
        self._ahead = claim = self._claim_of(granted)
        named = self._options.topics
        if named and not all(any(covers(one, pattern) for one in named) for pattern in granted.get("patterns", ())):
            self._group._confirm((), {})  # the next claim names its topics again
            await self._release_ahead()
            return
        # After retries, the lease may be that of the first try, and may end before its first regular renewal.
        is_late = late_s > self._options.lease_s / RENEWALS and self._options.renew_for_s > 0
        if is_late and not await self._renew(claim):
            # Another worker may be past these events, and to handle them now would break their order.
            await self._release_ahead()

    def _claim_of(self, granted: Granted) -> C:
        try:
            lease = Lease(self._leases, granted["group"], granted["lease"], self._options.lease_s)
            claim = self._make(self, granted, lease)
        except (ValueError, KeyError, TypeError) as error:
            raise bad_answer(error, 200) from error
        self._leases.add(lease)
        return claim

    def _hand_over(self) -> None:
        if (claim := self._ahead) is None:
            return
        lease = claim._lease
        lease.worker = self._leases.session.transport.caller()
        lease.is_in_hand = lambda: not (lease.is_passed or self._has_ended or self.loop() is None)
        self._renew_until = time.monotonic() + self._options.renew_for_s
        self._held, self._ahead = claim, None
