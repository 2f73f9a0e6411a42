"""Large batches at a fixed rate, for loads that `weir bench` cannot send."""

import time
from collections.abc import Iterator

from cluster import Broker, wait_until

from .plan import Failed
from .testbed import EXTRA_BOUND_S

BACKPRESSURE = (429, 503)


def paced(numbers: range, size: int, per_s: float) -> Iterator[range]:
    """Yields the numbers in parts of this size, each when it is due, and ends when the next one would be."""
    began = time.monotonic()
    for first in range(0, len(numbers), size):
        part = numbers[first : first + size]
        yield part
        time.sleep(max(0, began + (first + len(part)) / per_s - time.monotonic()))


def store(node: Broker, path: str, body: str, content_type: str) -> int:
    """Returns how often the broker refused the batch before it stored it. The results are not parsed."""
    refusals: list[str] = []

    def is_stored() -> bool:
        response = node.client.request("POST", path, body, {"Content-Type": content_type})
        if response.status in BACKPRESSURE:
            refusals.append(repr(response))
        elif response.status != 201:
            raise Failed(f"POST {path}: {response!r}")
        return response.status == 201

    wait_until(is_stored, EXTRA_BOUND_S, lambda: f"a batch is stored: {refusals[-1]}", every_s=0.1)
    return len(refusals)
