"""The ids of events that were given none."""

import os
import time

from weir.process import PerProcess

# Random bytes are fetched for many ids at once: each fetch is a system call, and lets another thread take the GIL.
IDS_AT_ONCE = 256
DIGITS = 20

_tails: PerProcess[list[str]] = PerProcess(list)


def new_id() -> str:
    """Returns a UUID of version 7: ids that rise with time cost a broker least."""
    tails = _tails.get()
    while True:
        try:
            tail = tails.pop()
            break
        except IndexError:
            tails += random_tails()
    now = f"{time.time_ns() // 1_000_000:012x}"
    return f"{now[:8]}-{now[8:]}-{tail}"


def random_tails() -> list[str]:
    """Returns the last three groups of UUIDs, with version and variant."""
    digits = os.urandom(IDS_AT_ONCE * DIGITS // 2).hex()
    parts = (digits[at : at + DIGITS] for at in range(0, len(digits), DIGITS))
    return [f"7{part[:3]}-{'89ab'[ord(part[3]) % 4]}{part[4:7]}-{part[8:]}" for part in parts]
