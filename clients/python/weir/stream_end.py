"""Where a subscription with `until` ends. The end of a body proves nothing: a proxy may say that of a cut, too."""

import time

from weir.transport import NoAnswer, Response
from weir.values import DURATION, UNITS_MS, Start, start_text

# Enough of a line of server-sent events to tell its kind.
FIELD_BYTES = 64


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


async def is_empty_and_finished(stream: Response, silence_s: float) -> bool:
    """Whether a stream of server-sent events is `finished` before it has an event or a gap."""
    is_open, name, rest = False, b"", b""
    try:
        while data := await stream.read(silence_s):
            *lines, rest = (rest[:FIELD_BYTES] + data).split(b"\n")
            for line in lines:
                is_open |= line.startswith(b"retry:")
                if not line or line.startswith(b"event: "):
                    name = line.removeprefix(b"event: ")
                if name == b"finished":
                    return True
                # A node that cannot serve the stream sends nothing but comments.
                if name != b"caught-up" if line.startswith(b"data:") else line.startswith(b":") and not is_open:
                    return False
    except NoAnswer:
        return False
    return False
