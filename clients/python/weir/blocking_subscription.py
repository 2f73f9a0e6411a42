"""A subscription for threads."""

from collections.abc import Iterator

from weir.blocking import complete
from weir.events import Event, Notice
from weir.subscription import Reader


class Subscription:
    """Iterates over events, across lost connections, each event once. Raises GapError if events were removed before
    they were read; the next iteration resumes after them.

    A `with` block connects at its beginning and disconnects at its end. Without one, the first iteration connects, and
    the connection ends when the subscription is dropped.
    """

    def __init__(self, reader: Reader) -> None:
        self._reader = reader

    def __enter__(self) -> "Subscription":
        self.subscribed()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Iterator[Event]:
        return self

    def __next__(self) -> Event:
        event = self._reader.arrived_event() or complete(self._reader.next_event())
        if event is None:
            raise StopIteration
        return event

    def subscribed(self) -> None:
        """Connects, and returns once the broker has the subscription. It then misses no event that is published."""
        complete(self._reader.open())

    def notices(self) -> Iterator[Notice]:
        """Iterates over everything that happens: Event, Gap, Removed, Retracted, CaughtUp, Lost and Resumed."""
        while notice := complete(self._reader.next()):
            yield notice

    @property
    def cursor(self) -> str:
        """Everything up to here has been delivered; empty before the first event."""
        return self._reader.cursor

    def close(self) -> None:
        """Ends the loop over this subscription. Any thread or a signal handler may call this."""
        self._reader.close()
