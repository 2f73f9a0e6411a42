"""One broker whose events go into packs."""

import time

from cluster import Broker, wait_until

from .start import timed_restart
from .testbed import MIB, NO_PACKS, Testbed, ask

PACK_SOON = NO_PACKS | {"WEIR_PACK_AFTER": "1s"}
QUIET_S, BOUND_S = 5, 600


def restart(bed: Testbed, env: dict[str, str], cold: bool = False) -> float:
    """Restarts the only node with these settings for packs."""
    (node,) = bed
    node.env = {name: value for name, value in node.env.items() if not name.startswith("WEIR_PACK_")} | env
    return timed_restart(bed, node, cold)


def wait_until_packed(node: Broker, events: int, quiet_s: float = QUIET_S) -> None:
    """Until packs have the events, and the log then keeps its size. An event a second keeps log time going."""
    first_seen: dict[int, float] = {}

    def is_quiet() -> bool:
        ask(node.client, "POST", "/v1/events/tick", 1)
        metrics = node.metrics()
        if metrics["weir_packed_events"] < events:
            return False
        since = first_seen.setdefault(int(metrics["weir_disk_log_bytes"]) // (4 * MIB), time.monotonic())
        return time.monotonic() - since >= quiet_s

    wait_until(is_quiet, BOUND_S, "all events are packed", every_s=1)
