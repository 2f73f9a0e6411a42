"""The leases that a client holds, and the graceful stop that leaves none of them behind."""

import json
import logging
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any
from urllib.parse import quote

from weir.errors import WeirError
from weir.events import JSON
from weir.process import Owner, PerProcess
from weir.session import Session, decoded
from weir.transport import Request
from weir.values import duration

LOG = logging.getLogger("weir")

# How long to try to give events back. If that fails, they come again when the lease expires.
GIVE_BACK_S = 4.0
# Brokers keep less of it.
REASON_MAX = 500
# How often a client that is closing looks whether its workers are done.
LOOK_EVERY_S = 0.01


def group_request(method: str, group: str, verb: str, members: Mapping[str, Any], **options: Any) -> Request:
    """Returns the request that changes a group, or with a `verb` one of its leases."""
    headers = {"Content-Type": JSON} | options.pop("headers", {})
    path = f"/v1/groups/{quote(group, safe='')}{verb and '/'}{verb}"
    body = json.dumps(members).encode()
    return Request(method, path, body, headers, takes_timeout=True, is_named_by=names_group(group), **options)


def names_group(group: str) -> Callable[[Any], bool]:
    return lambda response: bool(response["group"] == group)


async def change(session: Session, request: Request, timeout_s: float | None = None) -> Any:
    """Sends a group_request() and returns the members of the response."""
    return decoded(await session.call(request, timeout_s), dict)


def is_stop(error: BaseException | None) -> bool:
    """Whether an exception means that the program is stopping, which is no fault of the events in hand:
    KeyboardInterrupt, SystemExit, a cancelled task, or a call on a closed client."""
    if isinstance(error, BaseExceptionGroup):
        return all(map(is_stop, error.exceptions))
    if isinstance(error, WeirError):
        return error.code == "closed"
    return error is not None and not isinstance(error, Exception)


def reason_for(error: BaseException) -> str:
    return f"{type(error).__name__}: {error}"


class Lease:
    """One lease, from its claim until it is settled: committed, given back or lost."""

    def __init__(self, leases: "Leases", group: str, name: str, span_s: float) -> None:
        self.group = group
        self.name = name
        self.worker: object = None  #: the thread or task that it was handed to
        self.is_in_hand: Callable[[], bool] = lambda: False  #: whether a running loop is working on it
        self.is_passed = False  #: whether its loop went on to the next claim without settling it
        self.is_settled = False
        self.expires = time.monotonic() + span_s  #: not before the broker lets it expire
        self.owner = Owner("claim")
        self.owner.take()
        self._leases = leases

    async def renew(self, span_s: float, timeout_s: float | None = None) -> datetime:
        response = await self._change("renew", {"for": duration(span_s)}, timeout_s)
        self.expires = max(self.expires, time.monotonic() + span_s)
        return datetime.fromisoformat(response["expires"])

    async def nack(self, delay_s: float, reason: str, *, count: bool, timeout_s: float | None = None) -> None:
        # Names of files may have halves of characters, which are no text to a broker.
        members = {"delay": duration(delay_s), "reason": reason[:REASON_MAX].encode(errors="replace").decode()}
        await self._change("nack", members if count else {**members, "count": "false"}, timeout_s)
        await self.settle()

    async def give_back(self, delay_s: float, reason: str, *, count: bool) -> WeirError | None:
        """A nack after which the client forgets the lease in any case. Returns the error, if it failed."""
        if self.is_settled or self.owner.is_other:
            return None
        try:
            await self.nack(delay_s, reason, count=count, timeout_s=GIVE_BACK_S)
        except WeirError as refusal:
            await self.settle()
            # Without the lease there is nothing to give back. If no answer to a commit came, it may have been stored.
            return None if refusal.code in ("lease-lost", "not-found", "closed") else refusal
        return None

    async def release(self, failure: BaseException | None = None) -> None:
        """Gives the events back because the worker stops. That counts as a delivery only if the work had failed."""
        reason = "the worker stopped" if failure is None else reason_for(failure)
        if refusal := await self.give_back(0.0, reason, count=failure is not None or self.is_passed):
            LOG.warning("events of group %s stay leased until their lease expires: %s", self.group, refusal)

    async def settle(self) -> None:
        self.is_settled = True
        await self._leases.remove(self)

    async def _change(self, verb: str, members: Mapping[str, str], timeout_s: float | None) -> Any:
        self.owner.take()
        request = group_request("POST", self.group, verb, {"lease": self.name, **members})
        return await change(self._leases.session, request, timeout_s)


@dataclass
class Outstanding:
    leases: set[Lease] = field(default_factory=set)
    polls: set[object] = field(default_factory=set)  #: requests in flight that may bring a lease


class Leases:
    """All leases of one client in this process. They have a session of their own, so that a backlog of publishes does
    not delay a renewal, and so that work in hand can be committed after close().

    It takes no lock, because a signal handler may call close(): each operation on a set is atomic."""

    def __init__(self, session: Session, on_busy: Callable[["Leases", bool], None] = lambda *_: None) -> None:
        """`on_busy` is told whether there is anything to give back."""
        self.session = session
        self.is_closing = False
        self._on_busy = on_busy
        self._outstanding = PerProcess(Outstanding)

    def begin_poll(self, poll: object) -> None:
        self._outstanding.get().polls.add(poll)
        self._on_busy(self, True)

    async def end_poll(self, poll: object) -> None:
        self._outstanding.get().polls.discard(poll)
        await self._close_if_done()

    async def wait_for_poll(self, poll: object) -> None:
        await self._wait(lambda: poll not in self._outstanding.get().polls, self.session.timeout_s)

    def add(self, lease: Lease) -> None:
        leases = self._outstanding.get().leases
        now = time.monotonic()
        leases.difference_update([other for other in leases.copy() if other.expires < now])
        leases.add(lease)

    async def remove(self, lease: Lease) -> None:
        self._outstanding.get().leases.discard(lease)
        await self._close_if_done()

    async def close(self, error: BaseException | None, patience_s: float | None = None) -> None:
        """Ends all loops over claims, and gives back what nobody is working on. `error` is the exception that the
        caller is handling. Work in hand may finish: without a limit, or, if the caller's own work is over, within
        `patience_s`."""
        self.is_closing = True
        outstanding = self._outstanding.get()
        caller = self.session.transport.caller()
        is_over = patience_s is not None or is_stop(error)
        for lease in outstanding.leases.copy():
            is_own = lease.worker is caller
            if not lease.is_in_hand() or (is_own and is_over):
                await lease.release(error if is_own and not is_stop(error) else None)
        await self._wait(lambda: not outstanding.polls, self.session.timeout_s)
        if patience_s is not None:
            await self._wait(lambda: not outstanding.leases, patience_s)
            for lease in outstanding.leases.copy():
                await lease.release()
            await self.session.transport.close()
        await self._close_if_done()

    async def _wait(self, is_done: Callable[[], bool], bound_s: float) -> None:
        end = time.monotonic() + bound_s
        while not is_done() and time.monotonic() < end:
            try:
                await self.session.pause(LOOK_EVERY_S)
            except WeirError:
                return  # the last worker has closed the transport

    async def _close_if_done(self) -> None:
        outstanding = self._outstanding.get()
        if outstanding.polls or outstanding.leases:
            return
        self._on_busy(self, False)
        if outstanding.polls or outstanding.leases:  # another thread has just begun
            self._on_busy(self, True)
        elif self.is_closing:
            await self.session.transport.close()
