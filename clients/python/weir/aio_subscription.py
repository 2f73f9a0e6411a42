"""A subscription for asyncio."""

from collections.abc import AsyncIterator

from weir.events import Event, Notice
from weir.subscription import Reader


class Subscription:
    """Iterates over events, across lost connections, each event once. Raises GapError if events were removed before
    they were read; the next iteration resumes after them.

    An `async with` block connects at its beginning and disconnects at its end. Without one, the first iteration
    connects, and the connection ends when the subscription is dropped.
    """

    def __init__(self, reader: Reader) -> None:
        self._reader = reader

    async def __aenter__(self) -> "Subscription":
        await self.subscribed()
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def __aiter__(self) -> AsyncIterator[Event]:
        return self

    async def __anext__(self) -> Event:
        event = self._reader.arrived_event() or await self._reader.next_event()
        if event is None:
            raise StopAsyncIteration
        return event

    async def subscribed(self) -> None:
        """Connects, and returns once the broker has the subscription. It then misses no event that is published."""
        await self._reader.open()

    async def notices(self) -> AsyncIterator[Notice]:
        """Iterates over everything that happens: Event, Gap, Removed, Retracted, CaughtUp, Lost and Resumed."""
        while notice := await self._reader.next():
            yield notice

    @property
    def cursor(self) -> str:
        """Everything up to here has been delivered; empty before the first event."""
        return self._reader.cursor

    def close(self) -> None:
        """Ends the loop over this subscription. Any task may call this."""
        self._reader.close()
