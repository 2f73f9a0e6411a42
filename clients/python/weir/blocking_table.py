"""A live table that a thread keeps current."""

from weir.blocking import Latch, complete, start_daemon
from weir.rows import OnChange, OnLive, Rows
from weir.subscription import Reader
from weir.transport import CONNECT_S


class Table(Rows):
    """A read-only mapping from (topic, key) to the latest event. Threads may share it.

    Example::

        with client.table("prices") as prices:
            print(prices["prices", "tea"].data)

    The `with` block begins when the state is loaded. From then on, a thread applies changes, and reloads the state
    after a gap or a change of epoch. If it fails, every read raises its error.
    """

    def __init__(self, reader: Reader, on_change: OnChange | None, on_live: OnLive | None, timeout_s: float) -> None:
        super().__init__(reader, on_change, on_live)
        self._timeout_s = timeout_s
        self._ended = Latch()

    def __enter__(self) -> "Table":
        complete(self._load())
        start_daemon("weir-table", self._run)
        return self

    def __exit__(self, *_: object) -> None:
        """Closes the table. A callback that is running gets `timeout` seconds to finish."""
        self.close()
        if not self._owner.is_other:
            self._ended.wait(self._timeout_s)

    def wait(self) -> None:
        """Blocks until the table, its client or its only topic is closed. Raises the error that has stopped it."""
        self._current()
        while not self._ended.wait(CONNECT_S):  # on Windows, Ctrl-C does not interrupt a lock
            pass
        self._raise_failure()

    def _run(self) -> None:
        try:
            complete(self._follow())
        finally:
            self._ended.set()
