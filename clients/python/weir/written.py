"""The latest event that a client has stored. Its reads wait for that: a follower responds to a write before it has
applied it."""

import re

CURSOR = re.compile(r"(\w+)\.(\d+)", re.ASCII)
#: Responses to these writes have the cursor of their last event.
STORES_EVENTS = re.compile(r"/v1/(events|batch|keys)\b")
#: A follower serves these from its own replica.
READS_REPLICA = re.compile(r"/v1/(events|keys|topics|usage|delayed)\b")


class Written:
    """Threads share it without a lock, which a fork could copy: a cursor goes only after a later one was added."""

    def __init__(self) -> None:
        self._cursors: set[tuple[int, str]] = set()  # position and epoch

    def note(self, cursor: object) -> None:
        if not isinstance(cursor, str) or not (found := CURSOR.fullmatch(cursor)):
            return
        position, epoch = int(found[2]), found[1]
        self._cursors.add((position, epoch))
        known = self._cursors.copy()
        latest = max((one for one in known if one[1] == epoch), default=None)
        self._cursors.difference_update(one for one in known if one != latest)

    @property
    def cursor(self) -> str:
        """Empty before the first write."""
        position, epoch = max(self._cursors.copy(), default=(0, ""))
        return epoch and f"{epoch}.{position}"
