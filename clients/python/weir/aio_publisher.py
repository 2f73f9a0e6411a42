"""Publishing for asyncio: one task sends the calls that are waiting, a batch at a time."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import TypeVar

from weir.errors import WeirError, closed
from weir.events import Published
from weir.outgoing import Outgoing
from weir.publish_queue import Call, Outcome, PublishQueue, Reply, SharedBatch
from weir.sending import send
from weir.session import Session

T = TypeVar("T")
Results = asyncio.Future[list[Published]]


class Publisher:
    """The queue of one client in one process. It holds only calls that a task awaits, so those tasks are its bound."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._queue: PublishQueue[Results] = PublishQueue(session.timeout_s, has_token=session.token.exists)
        self._sender: asyncio.Task[None] | None = None
        self._fence_ended = asyncio.Event()

    async def store(self, ticket: int, outgoing: Outgoing) -> list[Published]:
        """Stores the events after those of all waiting calls with a lower ticket."""
        return await self._finish(Call(ticket, outgoing, asyncio.get_running_loop().create_future(), time.monotonic()))

    async def wait_for_earlier(self, ticket: int) -> float:
        """Waits for the calls with a lower ticket. Returns what is left of the timeout."""
        call: Call[Results] = Call(ticket, Outgoing(), asyncio.get_running_loop().create_future(), time.monotonic())
        await self._finish(call)
        return self._queue.left_s(call, time.monotonic())

    async def in_turn(self, ticket: int, keys: set[tuple[str, str | bytes]], work: Callable[[], Awaitable[T]]) -> T:
        """Does the work after the calls with a lower ticket, and before the later ones with these topics and keys."""
        self._queue.fences[ticket] = keys
        try:
            await self.wait_for_earlier(ticket)
            return await work()
        finally:
            del self._queue.fences[ticket]
            self._fence_ended.set()

    async def close(self) -> None:
        """Fails the waiting calls. Close the transport first, which fails later ones."""
        resolve(self._queue.fail_all(closed()))
        if sender := self._sender:
            sender.cancel()
            await asyncio.wait([sender])

    async def _finish(self, call: Call[Results]) -> list[Published]:
        self._queue.add(call)
        if self._sender is None:
            self._start_sender(call.ticket)
        try:
            return await call.future
        except asyncio.CancelledError:
            self._queue.remove(call)
            raise

    def _start_sender(self, opener: int | None = None) -> None:
        """The task inherits the context, and so the trace, of the call with the ticket `opener`."""
        self._sender = asyncio.create_task(self._send_all(opener), name="weir-publisher")
        self._sender.add_done_callback(self._sender_ended)

    def _sender_ended(self, _: object) -> None:
        """A program that cancels all tasks cancels the sender too, and may still publish while it cleans up."""
        self._sender = None
        if self._queue:
            self._start_sender()

    async def _send_all(self, opener: int | None) -> None:
        while True:
            # Lets the tasks that are ready add their calls first, such as those that have just got their results.
            await asyncio.sleep(0)
            if not self._queue:
                return
            now = time.monotonic()
            resolve(self._queue.finish_unsent(now))
            if batch := self._queue.next_batch(now, lambda future: not future.done()):
                await self._send(batch, opener)
            elif self._queue.is_fenced_off():
                self._fence_ended.clear()
                await self._fence_ended.wait()

    async def _send(self, batch: SharedBatch[Results], opener: int | None) -> None:
        def is_wanted() -> bool:
            return not any(call.future.done() for call in batch.calls)

        try:
            reply = await send(self._session, batch, is_wanted, opener)
        except BaseException:
            cut = WeirError("outcome-unknown", "the task that sent it was cancelled", safe_to_retry=True)
            self._queue.settle(batch, Reply(cut, may_be_stored=True, is_withdrawn=True), time.monotonic())
            raise
        resolve(self._queue.settle(batch, reply, time.monotonic()))


def resolve(finished: list[tuple[Call[Results], Outcome]]) -> None:
    for call, outcome in finished:
        if call.future.done():
            continue  # it was cancelled
        if isinstance(outcome, Exception):
            call.future.set_exception(outcome)
        else:
            call.future.set_result(outcome)
