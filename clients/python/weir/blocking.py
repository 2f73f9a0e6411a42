"""The transport for threads: http.client on blocking sockets.

It waits for no lock that the calling thread may hold, because a signal handler may close a client at any moment.
"""

import contextlib
import contextvars
import encodings.idna  # noqa: F401  (else the first connection imports it, with a lock that a fork could copy)
import http.client
import os
import socket
import threading
import weakref
from collections import deque
from collections.abc import Callable, Coroutine, Iterator, Mapping
from typing import Any, TypeVar

from weir.addresses import Address
from weir.errors import closed
from weir.process import PerProcess, this_process
from weir.settings import Settings
from weir.transport import CONNECT_S, PIECE_BYTES, Failure, NoAnswer, NotSent, Patience, Request

T = TypeVar("T")

# Idle connections to each server that are kept for the next requests. More calls at once open more, which are then
# closed.
IDLE_MAX = 8
READ_BYTES = 256 * 1024
# Enough for a new thread to get a processor on a busy machine.
THREAD_START_S = 1.0
# What http.client raises when a connection breaks or sends something else than HTTP.
BROKEN = (OSError, http.client.HTTPException, ValueError)


def complete(work: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine to its end on this thread. The transport below blocks, so it never suspends."""
    try:
        work.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    work.close()
    raise RuntimeError("weir.Client cannot await anything; use weir.aio.Client")


class Latch:
    """A threading.Event that a signal handler may set."""

    def __init__(self) -> None:
        self._is_set = False
        self._lock = threading.Lock()
        self._lock.acquire()

    def set(self) -> None:
        self._is_set = True
        with contextlib.suppress(RuntimeError):  # it is released already
            self._lock.release()

    def wait(self, seconds: float = -1) -> bool:
        if not self._is_set and self._lock.acquire(timeout=seconds):
            self.set()  # for the next waiter
        return self._is_set


def start_daemon(name: str, work: Callable[[], object]) -> None:
    started = Latch()

    def run() -> None:
        started.set()
        work()

    try:
        threading.Thread(target=run, name=name, daemon=True).start()
    except (KeyboardInterrupt, SystemExit):
        # Python 3.11.2 may crash if it exits while a thread is still starting.
        started.wait(THREAD_START_S)
        raise


class Pool:
    """The connections of one process."""

    def __init__(self) -> None:
        self.closed = Latch()
        self._idle: dict[Address, deque[http.client.HTTPConnection]] = {}
        self._sockets: set[weakref.ref[socket.socket]] = set()

    def add(self, sock: socket.socket) -> None:
        self._sockets.add(weakref.ref(sock, self._sockets.discard))

    def take(self, server: Address) -> http.client.HTTPConnection | None:
        while connection := self._pop(server):
            if is_alive(connection.sock):
                return connection
            connection.close()
        return None

    def keep(self, server: Address, connection: http.client.HTTPConnection) -> None:
        """Takes back a connection on which a whole answer has arrived."""
        idle = self._idle.setdefault(server, deque())
        idle.append(connection)
        if (len(idle) > IDLE_MAX or self.closed.wait(0)) and (surplus := self._pop(server)):
            surplus.close()

    def close(self) -> None:
        self.closed.set()
        for server in self._idle.copy():
            while connection := self._pop(server):
                connection.close()
        for sock in self._open_sockets():
            shut(sock)

    def disown(self) -> None:
        """Closes a child's copies of the descriptors. That sends nothing, and the parent's connections stay open."""
        for sock in self._open_sockets():
            with contextlib.suppress(OSError):
                os.close(sock.detach())

    def _open_sockets(self) -> list[socket.socket]:
        return [sock for reference in self._sockets.copy() if (sock := reference()) is not None]

    def _pop(self, server: Address) -> http.client.HTTPConnection | None:
        try:
            return self._idle[server].pop()
        except LookupError:
            return None


class BlockingTransport:
    """Threads share it. Each request has a connection of its own while it lasts."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._pool = PerProcess(Pool, Pool.disown)
        self._is_closed = False

    def caller(self) -> object:
        return threading.current_thread()

    def permit(self, request: Request, timeout_s: float) -> contextlib.AbstractAsyncContextManager[float]:
        return contextlib.nullcontext(timeout_s)  # the number of threads is the bound

    async def send(
        self, server: Address, request: Request, headers: Mapping[str, str], patience: Patience
    ) -> "BlockingResponse":
        self._check_open()
        pool = self._pool.get()
        connection = pool.take(server) or self._connect(pool, server, patience.connect_s)
        sent = False
        try:
            connection.sock.settimeout(at_least(patience.silence_s))
            pieces = paced(request, connection.sock, patience) if len(request.body) > PIECE_BYTES else None
            try:
                connection.request(
                    request.method, server.path + request.path, pieces or request.body or None, dict(headers)
                )
            except OSError as error:
                if not isinstance(error, TimeoutError) and (refusal := early_refusal(pool, server, connection)):
                    return refusal
                raise
            sent = True
            return BlockingResponse(pool, server, connection)
        except BROKEN as error:
            connection.close()
            if not sent and not isinstance(error, (OSError, http.client.HTTPException)):
                raise  # the caller gave a header that HTTP does not have
            raise failure(NoAnswer if sent else NotSent, error) from error
        except BaseException:
            connection.close()
            raise

    async def pause(self, seconds: float) -> None:
        latch = self._pool.get().closed
        self._check_open()
        latch.wait(seconds)
        self._check_open()

    async def shielded(self, work: Coroutine[Any, Any, None]) -> None:
        errors: list[BaseException] = []
        done = Latch()

        def run() -> None:
            try:
                complete(work)
            except BaseException as error:
                errors.append(error)
            finally:
                done.set()

        start_daemon("weir-claims", run)
        while not done.wait(CONNECT_S):  # on Windows, Ctrl-C does not interrupt a lock
            pass
        if errors:
            raise errors.pop()

    def start(self, work: Coroutine[Any, Any, None], bound_s: float, ended: Callable[[], object]) -> None:
        try:
            contextvars.Context().run(lambda: complete(work))
        finally:
            ended()

    async def close(self) -> None:
        """Ends all requests under way, those of other threads too."""
        self._is_closed = True
        self._pool.get().close()

    def _check_open(self) -> None:
        if self._is_closed:
            raise closed()

    def _connect(self, pool: Pool, server: Address, timeout_s: float) -> http.client.HTTPConnection:
        if server.encrypted:
            connection: http.client.HTTPConnection = http.client.HTTPSConnection(
                server.host, server.port, timeout=at_least(timeout_s), context=self._settings.tls
            )
        else:
            connection = http.client.HTTPConnection(server.host, server.port, timeout=at_least(timeout_s))
        try:
            connection.connect()
        except OSError as error:
            connection.close()
            raise failure(NotSent, error) from error
        pool.add(connection.sock)
        if self._is_closed:  # close() may have missed this socket
            connection.close()
            raise closed()
        return connection


def paced(request: Request, sock: socket.socket, patience: Patience) -> Iterator[bytes]:
    """Yields the body. The wait begins anew after each piece that the socket has taken."""
    for piece in request.pieces():
        yield piece
        sock.settimeout(at_least(patience.silence_s))


def early_refusal(pool: Pool, server: Address, connection: http.client.HTTPConnection) -> "BlockingResponse | None":
    """Returns the error response of a server that closed the connection before it had the whole body, such as a 413."""
    try:
        response = BlockingResponse(pool, server, connection)
    except BROKEN:
        return None
    return response if response.status >= 400 else None


class BlockingResponse:
    def __init__(self, pool: Pool, server: Address, connection: http.client.HTTPConnection) -> None:
        self._connection: http.client.HTTPConnection | None = None  # set while the body is arriving
        self._socket = connection.sock  # http.client forgets it if the server will close the connection
        self._response = connection.getresponse()
        self._pool = pool
        self._server = server
        self._process = this_process()
        self._reading = threading.Lock()
        self._connection = connection
        self.status = self._response.status
        self.headers: Mapping[str, str] = {name.lower(): value for name, value in self._response.getheaders()}

    def __del__(self) -> None:
        self.close()

    async def read(self, timeout_s: float) -> bytes:
        try:
            with self._reading:
                return self._read(timeout_s)
        except BaseException as error:
            self.close()  # after KeyboardInterrupt too, which may have come in the middle of a chunk
            if isinstance(error, BROKEN):
                raise failure(NoAnswer, error) from error
            raise

    def _read(self, timeout_s: float) -> bytes:
        connection = self._connection
        if connection is None:
            return b""
        if not self._response.isclosed():  # else the body has ended, and http.client may have closed the socket
            self._socket.settimeout(at_least(timeout_s))
        data = self._response.read1(READ_BYTES)
        if not data and self._response.length:
            raise http.client.IncompleteRead(data, self._response.length)
        if not data:
            self._connection = None
            self._response.close()
            if self._response.will_close:
                connection.close()
            else:
                self._pool.keep(self._server, connection)
        return data

    def close(self) -> None:
        if self._connection is None or self._process != this_process():
            return
        shut(self._socket)
        if not self._reading.acquire(blocking=False):
            return  # the reader wakes up and does the rest
        try:
            connection, self._connection = self._connection, None
            self._response.close()
            if connection:
                connection.close()
        finally:
            self._reading.release()

    def discard(self) -> None:
        shut(self._socket)  # the pool notices if it has the connection
        self.close()


def at_least(timeout_s: float) -> float:
    """Zero would make the socket non-blocking."""
    return max(timeout_s, 0.001)


def failure(kind: type[Failure], error: Exception) -> Failure:
    if isinstance(error, TimeoutError):
        return kind("no answer in time", timed_out=True)
    if isinstance(error, http.client.IncompleteRead):
        return kind("the answer was cut")
    return kind(getattr(error, "strerror", None) or str(error) or type(error).__name__)


def is_alive(sock: socket.socket) -> bool:
    """Whether an idle connection is still open: a server that closed it has left an end to read."""
    try:
        sock.settimeout(0)
        # Not the method of an SSLSocket, which cannot peek.
        socket.socket.recv(sock, 1, socket.MSG_PEEK)
    except BlockingIOError:
        return True
    except OSError:
        return False
    return False


def shut(sock: socket.socket) -> None:
    """Wakes the thread that reads from the socket."""
    try:
        # Not the method of an SSLSocket, which would take the session from under that thread.
        socket.socket.shutdown(sock, socket.SHUT_RDWR)
    except OSError:
        return  # it is closed already
