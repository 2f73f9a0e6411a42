"""A live table that a task keeps current."""

import asyncio

from weir.rows import Rows


class Table(Rows):
    """A read-only mapping from (topic, key) to the latest event. Reads need no `await`.

    Example::

        async with client.table("prices") as prices:
            print(prices["prices", "tea"].data)

    The `async with` block begins when the state is loaded. From then on, a task applies changes, and reloads the state
    after a gap or a change of epoch. If it fails, every read raises its error.
    """

    _task: asyncio.Task[None]

    async def __aenter__(self) -> "Table":
        await self._load()
        self._task = asyncio.create_task(self._follow(), name="weir-table")
        return self

    async def __aexit__(self, *_: object) -> None:
        """Closes the table, and cancels a callback that is running."""
        self.close()
        self._task.cancel()
        await asyncio.wait([self._task])
        await self._set_live(False)  # a task that is cancelled before its start runs nothing

    async def wait(self) -> None:
        """Returns when the table, its client or its only topic is closed. Raises the error that has stopped it."""
        self._current()
        await asyncio.wait([self._task])
        self._raise_failure()
