"""The transport for asyncio: aiohttp."""

import asyncio
import contextlib
import contextvars
import os
import socket
import time
import weakref
from collections.abc import AsyncIterator, Callable, Coroutine, Mapping
from typing import Any

import aiohttp
import aiohttp.connector
import yarl

from weir.addresses import Address
from weir.errors import WeirError, closed
from weir.process import PerProcess, this_process
from weir.settings import Settings
from weir.transport import PIECE_BYTES, Failure, NoAnswer, NotSent, Patience, Request
from weir.tries import WAY_BACK_S

# Requests in flight, and so connections. Subscriptions and long polls come on top: they would keep their permits.
REQUESTS_MAX = 32
# The server is asked first whether it takes a larger body, because aiohttp cannot read the 413 of a server that has
# closed the connection.
BODY_BYTES_MAX = 1024 * 1024

# The parent's pools, in a child. aiohttp would warn about them if they were collected.
INHERITED: list["Pool"] = []


class Pool:
    """The connections of one process."""

    def __init__(self) -> None:
        self.permits = asyncio.Semaphore(REQUESTS_MAX)
        self.closed = asyncio.Event()
        self.served_at = 0.0  #: when a request with a permit last got a response
        self.responses: weakref.WeakSet[AsyncResponse] = weakref.WeakSet()
        self.tasks: set[asyncio.Task[None]] = set()  #: the event loop keeps only weak references
        self._connections: weakref.WeakSet[asyncio.Transport] = weakref.WeakSet()
        self._http: aiohttp.ClientSession | None = None  # made by the first request, when there is an event loop

    @property
    def http(self) -> aiohttp.ClientSession:
        if self._http is None:
            self._http = aiohttp.ClientSession(
                connector=aiohttp.TCPConnector(limit=0),
                cookie_jar=aiohttp.DummyCookieJar(),
                response_class=response_class(self._connections),
            )
        return self._http

    async def close(self) -> None:
        self.closed.set()
        for response in list(self.responses):
            response.close()
        if self._http:
            await self._http.close()

    def disown(self) -> None:
        """Points a child's copies of the descriptors at a dummy. The child shares its parent's epoll instance, from
        which aiohttp's finalizers would otherwise remove the parent's connections."""
        INHERITED.append(self)
        with socket.socket() as dummy:
            for connection in self._connections:
                if not connection.is_closing() and (sock := connection.get_extra_info("socket")):
                    os.dup2(dummy.fileno(), sock.fileno(), inheritable=False)


def response_class(connections: "weakref.WeakSet[asyncio.Transport]") -> type[aiohttp.ClientResponse]:
    """Returns a class of responses that remember their connection, and add it to `connections`."""

    class Response(aiohttp.ClientResponse):
        weir_connection: asyncio.Transport | None = None

        async def start(self, connection: aiohttp.connector.Connection) -> aiohttp.ClientResponse:
            self.weir_connection = connection.transport
            if connection.transport is not None:
                connections.add(connection.transport)
            try:
                return await super().start(connection)
            except (aiohttp.ClientOSError, aiohttp.ServerDisconnectedError) as error:
                # After these two, aiohttp would send a PUT or a DELETE again, and hide that it may have been done.
                raise aiohttp.ClientConnectionError(str(error)) from error

    return Response


@contextlib.asynccontextmanager
async def within(seconds: float) -> AsyncIterator[asyncio.Timeout]:
    """As asyncio.timeout(). That of Python 3.11.2 raises CancelledError in a task that was cancelled before, and the
    timeouts of aiohttp 3.8 leave their task marked as cancelled."""
    task = asyncio.current_task()
    assert task is not None
    before = task.cancelling()
    try:
        async with asyncio.timeout(seconds) as timeout:
            yield timeout
    except asyncio.CancelledError:
        if timeout.expired() and task.cancelling() <= before:
            raise TimeoutError from None
        raise
    except aiohttp.ServerTimeoutError:
        if task.cancelling() > before:
            task.uncancel()
        raise


class AsyncTransport:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._pool = PerProcess(Pool, Pool.disown)
        self._is_closed = False

    def caller(self) -> object:
        return asyncio.current_task()

    @contextlib.asynccontextmanager
    async def permit(self, request: Request, timeout_s: float) -> AsyncIterator[float]:
        if request.waits:
            yield timeout_s
            return
        pool = self._pool.get()
        began = time.monotonic()
        async with pool.permits:
            self._check_open()
            # Time in the queue counts only while no request gets a response.
            left_s = max(began, pool.served_at) + timeout_s - time.monotonic()
            if left_s <= min(WAY_BACK_S, timeout_s / 4):  # so late a request could only end as outcome-unknown
                detail = "no server answered the requests before this one, so it was not sent"
                raise WeirError("unreachable", detail, safe_to_retry=True)
            try:
                yield left_s
            except WeirError as error:
                if error.status is not None and not error.safe_to_retry:
                    pool.served_at = time.monotonic()
                raise
            pool.served_at = time.monotonic()

    async def send(
        self, server: Address, request: Request, headers: Mapping[str, str], patience: Patience
    ) -> "AsyncResponse":
        self._check_open()
        pool = self._pool.get()
        has_pieces = len(request.body) > PIECE_BYTES
        is_waiting = True

        async def paced() -> AsyncIterator[bytes]:
            """The wait begins anew after each piece that the socket has taken."""
            for piece in request.pieces():
                yield piece
                if is_waiting and not silence.expired():
                    silence.reschedule(asyncio.get_running_loop().time() + patience.silence_s)

        try:
            async with within(patience.silence_s) as silence:
                response = await pool.http.request(
                    request.method,
                    yarl.URL(server.url + request.path, encoded=True),
                    data=paced() if has_pieces else request.body or None,
                    headers=headers,
                    allow_redirects=False,
                    expect100=len(request.body) > BODY_BYTES_MAX,
                    timeout=aiohttp.ClientTimeout(total=None, connect=patience.connect_s),
                    ssl=self._settings.tls if server.encrypted else None,
                )
        except (aiohttp.ClientConnectorError, aiohttp.ServerTimeoutError) as error:
            raise failure(NotSent, error) from error
        except (aiohttp.ClientError, OSError) as error:
            raise failure(NoAnswer, error) from error
        finally:
            is_waiting = False
        arriving = AsyncResponse(response, is_reusable=not has_pieces or response.status < 300)
        pool.responses.add(arriving)
        return arriving

    async def pause(self, seconds: float) -> None:
        self._check_open()
        with contextlib.suppress(TimeoutError):
            async with within(seconds):
                await self._pool.get().closed.wait()
        self._check_open()

    async def shielded(self, work: Coroutine[Any, Any, None]) -> None:
        await asyncio.shield(self._task(work, "weir-claims"))

    def start(self, work: Coroutine[Any, Any, None], bound_s: float, ended: Callable[[], object]) -> None:
        task = contextvars.Context().run(self._task, work, "weir-token")
        bound = asyncio.get_running_loop().call_later(bound_s, task.cancel)
        task.add_done_callback(lambda _: bound.cancel())
        task.add_done_callback(lambda _: ended())

    def _task(self, work: Coroutine[Any, Any, None], name: str) -> asyncio.Task[None]:
        tasks = self._pool.get().tasks
        task = asyncio.create_task(work, name=name)
        tasks.add(task)
        task.add_done_callback(tasks.discard)
        return task

    async def close(self) -> None:
        self._is_closed = True
        await self._pool.get().close()

    def _check_open(self) -> None:
        if self._is_closed:
            raise closed()


class AsyncResponse:
    def __init__(self, response: aiohttp.ClientResponse, *, is_reusable: bool) -> None:
        """The connection is not reusable if the server may still be waiting for the body of the request."""
        self._response = response
        self._is_reusable = is_reusable
        self._loop = asyncio.get_running_loop()
        self._process = this_process()
        self.status = response.status
        self.headers: Mapping[str, str] = {name.lower(): value for name, value in response.headers.items()}

    def __del__(self) -> None:
        """Closes the stream of a subscription that was dropped, as by `break`. Any thread may collect it."""
        if not self._response.closed and self._process == this_process() and not self._loop.is_closed():
            self._loop.call_soon_threadsafe(self._response.close)

    async def read(self, timeout_s: float) -> bytes:
        try:
            async with within(timeout_s):
                return await self._response.content.readany()
        except (aiohttp.ClientError, OSError) as error:
            self._response.close()
            raise failure(NoAnswer, error) from error

    def close(self) -> None:
        """After a whole answer, aiohttp has taken the connection back already."""
        if self._process != this_process():
            return
        # By itself, aiohttp would let a task that reads wait for ever.
        self._response.content.set_exception(aiohttp.ClientConnectionError("closed"))
        self._response.close()
        if not self._is_reusable and (connection := getattr(self._response, "weir_connection", None)):
            connection.abort()
            self._is_reusable = True  # once is enough

    def discard(self) -> None:
        self._is_reusable = False
        self.close()


def failure(kind: type[Failure], error: Exception) -> Failure:
    if isinstance(error, TimeoutError):
        return kind("no answer in time", timed_out=True)
    return kind(str(error) or type(error).__name__)
