"""Where a subscription with `until` ends. The end of a body proves nothing: a proxy may say that of a cut, too."""

import time

from weir.values import DURATION, UNITS_MS, Start, start_text


class Until:
    """The parameter `until`, which names the same end on each connection."""

    def __init__(self, end: Start) -> None:
        self.text = start_text(end)
        self._began: float | None = None

    def now(self) -> str:
        """Returns it for the next request. A duration means that long before the first one."""
        now = time.monotonic()
        self._began = now if self._began is None else self._began
        ago = DURATION.fullmatch(self.text)
        return f"{int(ago[1]) * UNITS_MS[ago[2]] + int((now - self._began) * 1000)}ms" if ago else self.text
