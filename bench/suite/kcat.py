"""kcat as a load on the Kafka port."""

import json
import random
from typing import Any

from cluster import LOOPBACK, free_ports

from .testbed import Testbed

# librdkafka before 2.2 stops fetching for a second whenever its queue is full.
CONSUMER_SETTINGS = ["queued.min.messages=10000000", "queued.max.messages.kbytes=2097151", "check.crcs=true"]
# Without -F, kcat would read the user's own settings.
KCAT = ["kcat", "-F", "/dev/null", "-q"]
ORDER_LINES = 100_000


def orders() -> str:
    """Lines of JSON with 176 bytes on average."""
    dice = random.Random(1)
    words = "please leave at the door gift call before noon".split()

    def order() -> dict[str, Any]:
        return {
            "order": f"{dice.getrandbits(64):016x}",
            "customer": dice.randrange(1_000_000),
            "state": dice.choice(["new", "paid", "packed", "shipped", "returned"]),
            "total": dice.randrange(50_000) / 100,
            "express": dice.random() < 0.25,
            "items": [{"sku": f"{dice.getrandbits(20):05X}", "n": dice.randrange(1, 10)}],
            "note": " ".join(dice.choices(words, k=8)),
        }

    return "".join(json.dumps(order(), separators=(",", ":")) + "\n" for _ in range(ORDER_LINES))


def open_kafka_ports(bed: Testbed) -> str:
    """Before the start. Returns the value of `bootstrap.servers`."""
    addresses = [f"{LOOPBACK}:{port}" for port in free_ports(len(bed.brokers))]
    for broker, address in zip(bed, addresses):
        broker.extra += ["--kafka", address]
    return ",".join(addresses)
