"""A token that a callback provides: renewed by one call at a time, before it expires, and through failures."""

import base64
import inspect
import json
import math
import random
import threading
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from weir.process import PerProcess
from weir.tokens import Token, checked
from weir.transport import Transport
from weir.tries import Tries

Callback = Callable[[], str | Awaitable[str]]

# The default for how long a callback that raises is retried. Enough for the restart of a login service.
RETRY_S = 60.0
# The pause after a failure doubles between these.
PAUSE_MIN_S = 0.1
PAUSE_MAX_S = 3.0
# How often callers look whether the call of another one has ended. They block on no lock: process.py says why.
LOOK_EVERY_S = 0.02
# An async callback is cancelled after this time, or one that hangs would keep all later ones from starting.
CALL_S = 30.0
# A JWT is renewed in the last quarter of its life, but no sooner than this before its end.
EARLY_MAX_S = 60.0
# A callback may keep returning the token that is about to expire. It is asked no more often than this.
EARLY_EVERY_S = 1.0


@dataclass(frozen=True)
class Outcome:
    """How a call of the callback has ended."""

    is_early: bool = False  #: it began while nobody had rejected the token
    raised: Exception | None = None
    unfit: Exception | None = None  #: why its result is no token


class CallbackToken(Token):
    """Calls back before the first request, before a request with a JWT that is about to expire, and after a 401."""

    can_change = True

    def __init__(self, callback: Callback, retry_s: float) -> None:
        if not retry_s >= 0:
            raise ValueError("token_retry must be 0 seconds or more")
        super().__init__()
        self._callback = callback
        self._retry_s = retry_s
        self._calling = PerProcess(threading.Lock)
        self._last = Outcome()
        self._expires_at = math.inf
        self._retry_at = -math.inf
        self._pause_s = PAUSE_MIN_S

    async def current(self, transport: Transport, tries: Tries) -> str:
        last = self._last
        if not self.text:
            await self._renew("", transport, tries)
        elif time.time() >= self.renew_at:
            self._start_call(last, transport, is_early=True)
            while time.time() >= self._expires_at and self._calling.get().locked() and tries.can_wait(LOOK_EVERY_S):
                await transport.pause(LOOK_EVERY_S)
        return self.text

    async def _renew(self, stale: str, transport: Transport, tries: Tries) -> None:
        """Returns once the callback has given a token, which may be the stale one. Raises the callback's exception if
        it has failed for too long."""
        seen, give_up_at = self._last, math.inf
        while self.text == stale:
            if (last := self._last) is not seen:
                seen = last
                if last.raised:
                    give_up_at = min(give_up_at, time.monotonic() + self._retry_s)
                elif not last.is_early:
                    if last.unfit:
                        raise last.unfit
                    return
            pause_s = max(self._retry_at - time.monotonic(), 0.0)
            if time.monotonic() + pause_s >= give_up_at or not tries.can_wait(pause_s):
                tries.not_sent("the token callback has not returned")
                raise seen.raised or tries.given_up()
            if not self._start_call(seen, transport, is_early=False):
                await transport.pause(max(pause_s, LOOK_EVERY_S))

    def _start_call(self, last: Outcome, transport: Transport, *, is_early: bool) -> bool:
        """Does nothing, and returns False, during a pause, during another call, or if one has ended since `last`."""
        calling = self._calling.get()
        if not calling.acquire(blocking=False):
            return False
        if self._last is not last or time.monotonic() < self._retry_at:
            calling.release()
            return False
        transport.start(self._call(is_early=is_early), CALL_S, calling.release)
        return True

    async def _call(self, *, is_early: bool) -> None:
        try:
            result = self._callback()
            text = await result if inspect.isawaitable(result) else result
        except Exception as error:
            self._failed(Outcome(is_early, raised=error))
            return
        try:
            token = checked(text, "the token callback's result")
        except (TypeError, ValueError) as error:
            self.renew_at = math.inf  # the old token serves until it is rejected
            self._last = Outcome(is_early, unfit=error)
            return
        now = time.time()
        life_s = life_of(token, now)
        self.text = token
        self._expires_at = now + life_s
        self.renew_at = now + max(life_s - min(life_s / 4, EARLY_MAX_S), EARLY_EVERY_S)
        self._pause_s = PAUSE_MIN_S
        self._last = Outcome(is_early)

    def _failed(self, outcome: Outcome) -> None:
        self._retry_at = time.monotonic() + random.uniform(self._pause_s / 2, self._pause_s)
        self._pause_s = min(2 * self._pause_s, PAUSE_MAX_S)
        self._last = outcome


def life_of(token: str, now: float) -> float:
    """Returns the seconds that a JWT has left; infinity if that is unknown. Where this machine's clock contradicts the
    claims, the token counts as just issued."""
    try:
        _, payload, _ = token.split(".")
        claims = json.loads(base64.urlsafe_b64decode(payload + "=="))
        left_s = float(claims["exp"]) - now
        whole_s = float(claims["exp"]) - float(claims.get("iat", -math.inf))
    except (ValueError, KeyError, TypeError, OverflowError):
        return math.inf
    if 0 < left_s <= whole_s:
        return left_s
    return whole_s if whole_s > 0 else math.inf
