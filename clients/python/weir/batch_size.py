"""How much a shared request may hold. It starts small and adapts, so that neither a slow link nor a rate limit meets a
request that would take it longer than a call's timeout. There is no I/O or clock here."""

import math

from weir.transport import ANSWER_S

# Larger batches are no faster, and keep their first call waiting longer. A single call may exceed every limit here.
EVENTS_MAX = 4096
BYTES_MAX = 960 * 1024
# A request passes a rate limit whole and leaves a debt. That of the first one fits the default timeout even at 1/s.
FIRST_EVENTS = 8
# Little more than a second at 100 kbit/s.
FIRST_BYTES = 16 * 1024
# What a batch may take beyond the quickest round trip, or wait for a rate limit, before batches shrink. They grow below
# half of it.
SLOW_S = 2.0


class BatchSize:
    def __init__(self, *, may_be_limited: bool) -> None:
        """Only a client with a token can have a rate limit."""
        self.events = FIRST_EVENTS if may_be_limited else EVENTS_MAX
        self.bytes = FIRST_BYTES
        self._events_max = EVENTS_MAX
        self._quickest_s = math.inf
        self._events_before = 0  # of the last batch, if the next one followed at once

    def served(self, events: int, size: int, took_s: float, limited_s: float, *, was_full: bool) -> None:
        """Notes a batch that got its response, after `limited_s` of pauses that a rate limit asked for. It `was_full`
        if its size kept calls waiting."""
        self._quickest_s = min(self._quickest_s, took_s)
        if limited_s > SLOW_S:
            self.events = max(events // 2, 1)
        extra_s = max(took_s - self._quickest_s, limited_s)
        if extra_s > SLOW_S:
            self.bytes = max(size // 2, FIRST_BYTES)
        elif was_full and not limited_s and extra_s < SLOW_S / 2 and took_s < ANSWER_S / 2:
            # Only the batch before is known to have left no debt.
            self.events = min(max(self.events, 4 * self._events_before), self._events_max)
            self.bytes = min(max(self.bytes, 2 * size), BYTES_MAX)
        self._events_before = events if was_full and not limited_s else 0

    def forget_link(self) -> None:
        """It may have become slow."""
        self.bytes = FIRST_BYTES

    def cap(self, burst: int) -> None:
        """The broker takes no request with more events."""
        self._events_max = min(burst, EVENTS_MAX)
        self.events = min(self.events, self._events_max)
