"""What the client needs from a network. blocking.py provides it for threads, asynchronous.py for asyncio.

Everything above this file is written once, as coroutines. A blocking transport never suspends them, so one step runs
such a coroutine to its end.
"""

import json
import time
from collections.abc import Callable, Coroutine, Iterator, Mapping
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field
from typing import Any, Protocol

from weir.addresses import Address

# How long a connection may take at first. A member that does not answer in this time is passed over.
CONNECT_S = 1.0
# Longer than the 5 s that a broker waits for a leader, so that its explanation arrives.
ANSWER_S = 6.0
# Larger bodies are sent in pieces of this size, each of which counts as progress. One takes 5 s at 100 kbit/s.
PIECE_BYTES = 64 * 1024


class Failure(Exception):
    """A try that got no whole response."""

    def __init__(self, reason: object, *, timed_out: bool = False) -> None:
        super().__init__(reason)
        self.timed_out = timed_out


class NotSent(Failure):
    """Certainly no server acted on the request."""


class NoAnswer(Failure):
    """The request was sent, and the answer, or the rest of it, did not arrive."""


class Patience:
    """How long one try waits for its connection, and for each sign of progress. Neither outlasts the call."""

    def __init__(self, connect_s: float, silence_s: float, left_s: float) -> None:
        self._connect_s = connect_s
        self._silence_s = silence_s
        self._left_s = left_s
        self._began = time.monotonic()

    @property
    def connect_s(self) -> float:
        return min(self._connect_s, self._left_s)

    @property
    def silence_s(self) -> float:
        return min(self._silence_s, self._left_s - (time.monotonic() - self._began))


@dataclass(frozen=True)
class Request:
    method: str
    path: str  #: with its query, escaped
    body: bytes = b""
    headers: Mapping[str, str] = field(default_factory=dict)
    repeatable: bool = True  #: whether it may be carried out twice without harm
    answer_s: float = ANSWER_S  #: after so much silence, a repeatable request goes to the next server
    takes_timeout: bool = False  #: whether the broker can be told how long to wait for a leader
    waits: bool = False  #: whether it is a long poll
    is_named_by: Callable[[Any], bool] | None = None  #: whether a parsed response is about this request
    is_wanted: Callable[[], bool] = lambda: True  #: it is not retried once this returns False
    can_shrink: bool = False  #: it is not retried after a timeout, because its sender can split it
    has_own_traces: bool = False  #: it is not sent by the caller of its events, and so is in no trace
    needs_start: bool = False  #: of a stream from "latest", which has begun only if its head has a cursor

    @property
    def reads(self) -> bool:
        return self.method in ("GET", "HEAD")

    def pieces(self) -> Iterator[bytes]:
        return (self.body[begin : begin + PIECE_BYTES] for begin in range(0, len(self.body), PIECE_BYTES))


@dataclass(frozen=True)
class Answer:
    """A whole response. The names of `headers` are in lower case."""

    status: int
    headers: Mapping[str, str]
    body: bytes

    def json(self) -> Any:
        """Returns the body, parsed as JSON."""
        return json.loads(self.body)


class Response(Protocol):
    """An answer whose body is still arriving."""

    status: int
    headers: Mapping[str, str]

    async def read(self, timeout_s: float) -> bytes:
        """Returns what has arrived, or nothing at the end. Raises NoAnswer if the body is cut, or silent for longer."""

    def close(self) -> None:
        """Ends the connection unless the body was read to its end. Any thread may call this."""

    def discard(self) -> None:
        """Ends the connection in any case, because its responses are out of step with its requests."""


class Transport(Protocol):
    async def send(self, server: Address, request: Request, headers: Mapping[str, str], patience: Patience) -> Response:
        """Raises NotSent or NoAnswer, or WeirError if the client was closed."""

    def permit(self, request: Request, timeout_s: float) -> AbstractAsyncContextManager[float]:
        """Waits until the request may have a connection. Gives the time that is left for it."""

    async def pause(self, seconds: float) -> None:
        """Raises WeirError if the client was closed."""

    async def shielded(self, work: Coroutine[Any, Any, None]) -> None:
        """Waits for `work`, which runs to its end even if the caller is interrupted or cancelled."""

    def start(self, work: Coroutine[Any, Any, None], bound_s: float, ended: Callable[[], object]) -> None:
        """Runs `work`, and then `ended` in any case. A thread does that at once. Asyncio does it in a task, which is
        cancelled after `bound_s`. The work serves all callers, so it sees the context variables of none."""

    def caller(self) -> object:
        """Returns the current thread or task."""

    async def close(self) -> None:
        """Ends all requests and connections of this process."""


async def whole(response: Response, patience: Patience) -> Answer:
    """Reads the rest of an answer."""
    pieces = []
    try:
        while piece := await response.read(patience.silence_s):
            pieces.append(piece)
    finally:
        response.close()
    return Answer(response.status, response.headers, b"".join(pieces))
