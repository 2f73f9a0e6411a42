"""The newest cursor that a client has seen. Its stale reads send it, so that they do not go back in time on a member
that lags."""

import re

# <epoch>.[<baseline>_]<position>, and what only a stream needs.
CURSOR = re.compile(r"(\w+)\.(?:s?\d+_)?(\d+)", re.ASCII)


class NewestCursor:
    """Threads share it without a lock, which a fork could copy: a cursor goes only after a later one was added."""

    def __init__(self) -> None:
        self._cursors: set[tuple[int, str]] = set()  # position and epoch

    def note(self, cursor: object) -> None:
        if not isinstance(cursor, str) or not (found := CURSOR.match(cursor)):
            return
        position, epoch = int(found[2]), found[1]
        self._cursors.add((position, epoch))
        known = self._cursors.copy()
        latest = max((one for one in known if one[1] == epoch), default=None)
        self._cursors.difference_update(one for one in known if one != latest)

    @property
    def text(self) -> str:
        """Empty before the first one."""
        position, epoch = max(self._cursors.copy(), default=(0, ""))
        return epoch and f"{epoch}.{position}"
