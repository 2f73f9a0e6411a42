"""Group.run(): workers that claim, call a handler and commit. The two clients give each a thread or a task."""

import contextlib
import inspect
import random
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Generic, Protocol, TypeVar, runtime_checkable

from weir.arguments import ADVICE
from weir.batches import Contents
from weir.claim_requests import WAIT_S, ClaimOptions
from weir.errors import WeirError
from weir.groups import C, Claimer
from weir.leases import LOG, is_stop
from weir.named_group import LANES_MAX, NamedGroup, whole_number
from weir.tries import PAUSE_MAX_S

B = TypeVar("B", bound=Contents)

# No group has more leases at once than an ordered one has lanes.
CONCURRENCY_MAX = LANES_MAX


@runtime_checkable
class Flag(Protocol):
    """Such as threading.Event and asyncio.Event."""

    def is_set(self) -> bool:
        """Must not block."""


@dataclass(frozen=True)
class Handlers(Generic[C, B]):
    """The user's side of a run."""

    handler: Callable[[C, B], object]
    on_error: Callable[[Exception, C | None], object] | None
    stop: Flag | None


class Unawaited(TypeError):
    """A function of the user has returned work that the blocking client cannot carry out."""

    def __init__(self) -> None:
        super().__init__("only weir.aio takes async functions as handler and on_error")


class Workers(Generic[C, B]):
    """The workers of one run. It takes no lock: each operation on a set or a list is atomic."""

    def __init__(
        self,
        group: NamedGroup,
        kinds: tuple[type[C], type[B]],
        options: ClaimOptions,
        handlers: Handlers[C, B],
        concurrency: int,
        finish: Callable[[object], Awaitable[object]],
    ) -> None:
        """`finish` gets what a function of the user returns, and awaits it if that is needed."""
        handler = handlers.handler
        if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
            raise TypeError(f"the handler must not be a generator{ADVICE['handler']}")
        count = whole_number(concurrency, "concurrency", 1, CONCURRENCY_MAX)
        make_claim, self._make_batch = kinds
        self.claimers = [Claimer(group, make_claim, options, self._is_stopped) for _ in range(count)]
        self._group = group
        self._handlers = handlers
        self._finish = finish
        self._active = set(self.claimers)  # those whose last wait for events has not run out
        self._errors: list[BaseException] = []

    def fail(self, error: BaseException) -> None:
        """Stops all workers. The first error is that of the run."""
        if self._errors and not is_stop(error) and repr(error) != repr(self._errors[0]):
            LOG.error("another worker of group %s has failed too: %r", self._group.name, error)
        self._errors.append(error)

    def raise_failure(self) -> None:
        if self._errors:
            raise self._errors[0]

    async def work(self, claimer: Claimer[C]) -> None:
        """Runs one worker to its end. What it cannot get past goes to fail()."""
        claimer.loop = lambda: self
        try:
            try:
                while (claim := await self._next(claimer)) is not None:
                    await self._handle(claimer, claim)
            except BaseException as error:
                self.fail(error)
            await claimer.close()
        except BaseException as error:
            self.fail(error)

    def _is_stopped(self) -> bool:
        return bool(self._errors) or (self._handlers.stop is not None and self._handlers.stop.is_set())

    async def _next(self, claimer: Claimer[C]) -> C | None:
        while not claimer.is_shutting_down:
            try:
                claim = await claimer.next(0.0 if claimer in self._active else WAIT_S)
            except WeirError as error:
                # The group has too many leases or waiting events, which passes as its workers go on.
                if error.status != 429:
                    raise
                await self._report(error, None)
                await self._pause()
                continue
            if claim is not None:
                self._active.add(claimer)
                return claim
            self._active.discard(claimer)
            # While others work, more may come: in an ordered group, the events behind theirs.
            if not self._active:
                break
        return None

    async def _pause(self) -> None:
        with contextlib.suppress(WeirError):  # the client was closed
            await self._group._session.pause(PAUSE_MAX_S * random.uniform(0.5, 1))

    async def _handle(self, claimer: Claimer[C], claim: C) -> None:
        try:
            await self._transact(claim)
        except Exception as error:
            if is_stop(error) and claimer.is_shutting_down:
                return
            # A handler that uses another client, which is closed, would fail for ever without counting a delivery.
            if is_stop(error) or isinstance(error, Unawaited):
                raise
            await self._report(error, claim)

    async def _transact(self, claim: C) -> None:
        batch = self._make_batch(claim._session, claim)
        try:
            if claim.events:  # else it has only a gap
                await self._finish(self._handlers.handler(claim, batch))
        except BaseException as error:
            if isinstance(error, Unawaited):
                await claim._lease.release()  # no fault of the events
            await batch._end(error)
            raise
        if claim._lease.is_settled and batch._is_empty():
            batch._has_ended = True  # the handler has finished the claim itself, or given it back
        else:
            await batch._end(None)

    async def _report(self, error: Exception, claim: C | None) -> None:
        if self._handlers.on_error is not None:
            await self._finish(self._handlers.on_error(error, claim))
        elif claim is None:
            LOG.warning("group %s hands out no new events for now: %s", self._group.name, error)
        else:
            LOG.error("a claim of group %s has failed", self._group.name, exc_info=error)
