"""Publishing for threads without waiting for each response: a thread of its own sends a batch at a time."""

import atexit
import itertools
import sys
import threading
import time
import weakref
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from types import TracebackType
from typing import Any

from weir.arguments import checked
from weir.blocking import complete, start_daemon
from weir.errors import WeirError, closed
from weir.events import OutgoingEvent, Published, defaults_of, filled, tombstone_of
from weir.leases import LOG
from weir.outgoing import Outgoing
from weir.process import PerProcess
from weir.publish_queue import Call, Outcome, PublishQueue
from weir.receipts import Failures, Receipt
from weir.sending import send
from weir.session import Session
from weir.values import Delay, Key, Moment, Name

# Several full batches, so that the sender always finds one.
QUEUE_BYTES = 32 * 1024 * 1024
# What a queued call needs besides its encoded event. Most of it is the future.
CALL_BYTES = 2048
# The sender's thread and connection end after so long without work, so a producer that is dropped leaves nothing.
IDLE_S = 5.0
OUTGOING_DEFAULTS = defaults_of(OutgoingEvent)


class Producer:
    """Publishes without waiting for each response. Events are sent in batches, and stored in the order of the calls.
    Client.producer() makes one.

    Example::

        with client.producer() as producer:
            for order in orders:
                producer.publish("orders/new", order, id=order["id"])

    Threads may share a producer, and forked processes may inherit it: what the parent has queued stays the parent's.
    A program that exits without closing it waits for the queued events, and logs failures to the logger "weir".
    """

    def __init__(
        self,
        new_session: Callable[[], Session],
        is_client_closed: Callable[[], bool],
        timeout_s: float,
        queue_bytes: int,
    ) -> None:
        if not timeout_s > 0:
            raise ValueError("timeout must be more than 0 seconds")
        if not queue_bytes > 0:
            raise ValueError("queue_bytes must be more than 0")
        self._sender = PerProcess(lambda: Sender(new_session, timeout_s, queue_bytes, self._check_open))
        self._is_client_closed = is_client_closed
        self._is_closed = False

    def __enter__(self) -> "Producer":
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        """Closes the producer. If the block ends with an exception, failed events are logged instead of raised."""
        self._is_closed = True
        self._sender.get().finish(should_raise=error is None)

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
    ) -> Future[Published]:
        """Encodes and queues an event, with the arguments of Client.publish(). Blocks while the queue is full.

        The future has the result or the WeirError. It can be cancelled until the event is sent. Its callbacks run on
        the producer's thread, and delay the next batch.

        Example::

            offset = producer.publish("orders/new", {"sku": "A1"}).result().offset

        Raises:
            TypeError, ValueError: A value cannot be stored as it is. The message has its path.
            WeirError: The event is too large, or the producer is closed.
        """
        values = {
            **OUTGOING_DEFAULTS,
            "data": data,
            "id": id,
            "source": source,
            "key": key,
            "headers": headers,
            "content_type": content_type,
            "delay": delay,
            "deliver_at": deliver_at,
            "replace": replace,
            "ttl": ttl,
            "last": last,
        }
        event = filled(OutgoingEvent, values)
        return self._sender.get().publish(Outgoing.one(topic, event, expect, partition))

    @checked
    def delete_key(
        self, topic: str, key: Key, *, id: Name | None = None, source: Name | None = None, last: bool = False
    ) -> Future[Published]:
        """Queues a tombstone as publish() queues an event, with the arguments of Client.delete_key()."""
        return self._sender.get().publish(Outgoing.one(topic, tombstone_of(key, id, source, last=last), None))

    @checked
    def flush(self, timeout: float | None = None) -> None:
        """Waits until every event that was published before is stored or has failed.

        Raises:
            WeirError: An event has failed since the last flush, and nobody has read that from its future.
            TimeoutError: `timeout` seconds have passed. The events stay queued.
        """
        sender = self._sender.get()
        sender.drain(timeout)
        sender.failures.raise_unread()

    def close(self) -> None:
        """Takes no more events, and flushes. In a signal handler, call Client.close(), which does not wait."""
        self.__exit__(None, None, None)

    def _check_open(self) -> None:
        if self._is_closed:
            raise WeirError("closed", "the producer is closed")
        if self._is_client_closed():
            raise closed()


class Sender:
    """The queue and the thread of one producer in one process."""

    def __init__(
        self, new_session: Callable[[], Session], timeout_s: float, queue_bytes: int, check_open: Callable[[], None]
    ) -> None:
        self.failures = Failures()
        self._new_session = new_session
        self._queue_bytes = queue_bytes
        self._check_open = check_open
        self._lock = threading.RLock()  # for all that follows
        self._has_calls = threading.Condition(self._lock)
        self._has_capacity = threading.Condition(self._lock)
        self._queue: PublishQueue[Receipt] = PublishQueue(timeout_s, has_token=new_session().token.exists)
        self._tickets = itertools.count()
        self._thread: int | None = None
        self._idle_s = IDLE_S
        self._exit = _exits.get()
        self._exit.senders.add(weakref.ref(self, self._exit.senders.discard))

    def publish(self, outgoing: Outgoing) -> Receipt:
        with self._lock:
            self._check_open()
            # A callback must not wait for its own thread.
            while self._is_full() and self._thread not in (None, threading.get_ident()):
                self._has_capacity.wait()
                self._check_open()
            call = self._add(outgoing)
        self._ensure_thread()
        if self._exit.has_begun:
            self.finish()  # nobody would wait for this event later
        return call.future

    def drain(self, timeout_s: float | None = None) -> None:
        """Waits until all calls so far have their outcomes, and their callbacks have run."""
        with self._lock:
            if self._thread == threading.get_ident():
                raise RuntimeError("a callback of a producer's future cannot wait for that producer")
            if self._thread is None and not self._queue:
                return
            marker = self._add(Outgoing())
        try:
            self._ensure_thread()
            marker.future.exception(timeout_s)
        finally:
            with self._lock:
                self._queue.remove(marker)

    def finish(self, *, should_raise: bool = False) -> None:
        """Drains the queue, lets the thread end, and reports the failures that nobody has read."""
        with self._lock:
            self._idle_s = 0.0
            if self._thread == threading.get_ident():
                return
        try:
            self.drain()
        except BaseException:
            LOG.warning("interrupted while waiting for a producer: %d events may not be stored", len(self._queue))
            raise
        if should_raise:
            self.failures.raise_unread()
        self.failures.log_unread()

    def _is_full(self) -> bool:
        return self._queue.size + CALL_BYTES * len(self._queue) >= self._queue_bytes

    def _add(self, outgoing: Outgoing) -> Call[Receipt]:
        call = Call(next(self._tickets), outgoing, Receipt(), time.monotonic())
        if not self._queue:
            self._has_calls.notify()
        self._queue.add(call)
        return call

    def _ensure_thread(self) -> None:
        if self._thread is None:
            try:
                start_daemon("weir-producer", lambda: self._run(can_idle=True))
            except RuntimeError:  # no more threads, as in an exit handler from Python 3.12 on
                self._run(can_idle=False)

    def _run(self, *, can_idle: bool) -> None:
        """The thread takes the role itself, so a caller that is interrupted never leaves it taken and unfilled."""
        session = self._new_session()
        with self._lock:
            if self._thread is not None:
                return
            self._thread = threading.get_ident()
        try:
            while self._keeps_role(can_idle):
                self._send_next(session)
        except BaseException as error:  # such as SystemExit from a token callback
            with self._lock:
                self._thread = None
                finished = self._queue.fail_all(WeirError("closed", f"the producer's thread ended with {error!r}"))
            self._resolve_all(finished)
            raise
        finally:
            complete(session.transport.close())

    def _keeps_role(self, can_idle: bool) -> bool:
        with self._lock:
            if not self._queue and can_idle:
                self._has_calls.wait(self._idle_s)
            if not self._queue:
                self._thread = None
            return self._thread is not None

    def _send_next(self, session: Session) -> None:
        with self._lock:
            now = time.monotonic()
            finished = self._queue.finish_unsent(now)
            batch = None if finished else self._queue.next_batch(now, Receipt.start)
        if batch:
            reply = complete(send(session, batch))
            with self._lock:
                finished = self._queue.settle(batch, reply, time.monotonic())
        self._resolve_all(finished)

    def _resolve_all(self, finished: list[tuple[Call[Receipt], Outcome]]) -> None:
        for call, outcome in finished:
            try:
                self._resolve(call, outcome)
            except BaseException:  # a future catches only Exception, and the other events need this thread
                LOG.exception("a callback of a producer's future has failed")
        with self._lock:
            self._has_capacity.notify_all()

    def _resolve(self, call: Call[Receipt], outcome: Outcome) -> None:
        if not call.future.start():
            return
        if not call.outgoing.events:
            call.future.set_exception(None)  # the marker of drain() has no result
        elif isinstance(outcome, Exception):
            self.failures.fail(call.future, outcome)
        else:
            call.future.set_result(outcome[0])


class Exit:
    """Finishes the producers of one process when it exits."""

    def __init__(self) -> None:
        self.senders: set[weakref.ref[Sender]] = set()
        self.has_begun = False
        # The children of multiprocessing skip the handlers of atexit.
        if multiprocessing := sys.modules.get("multiprocessing.util"):
            multiprocessing.Finalize(None, self.run, exitpriority=0)

    def run(self) -> None:
        self.has_begun = True
        for reference in self.senders.copy():
            if sender := reference():
                sender.finish()


_exits = PerProcess(Exit)
atexit.register(lambda: _exits.get().run())
