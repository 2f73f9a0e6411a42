#!/usr/bin/env python3
"""Publishes through the Python client for some seconds, and prints one line of JSON: the acknowledged events, the
seconds, and the processor seconds of this process. Events are varied JSON of about 200 bytes with random ids."""

import argparse
import asyncio
import importlib
import itertools
import json
import random
import sys
import time
from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future
from pathlib import Path
from typing import Any

TOPIC = "bench/python"
# Payloads are made beforehand and used in turns, so that making them is not measured.
PAYLOADS = 4096
WORDS = "amber birch cedar delta ember fjord grove heath inlet juniper kelp larch marsh north oasis pine".split()

Events = Iterator[tuple[str, dict[str, Any]]]


def payload() -> dict[str, Any]:
    return {
        "order": random.randrange(10**9),
        "customer": f"{random.choice(WORDS)}-{random.getrandbits(32):08x}",
        "total": random.randrange(100_000) / 100,
        "paid": random.random() < 0.5,
        "items": [{"sku": f"{random.getrandbits(24):06X}", "n": random.randint(1, 9)} for _ in range(2)],
        "note": " ".join(random.choices(WORDS, k=random.randint(5, 13))),
    }


class Run:
    """The events of one measurement, and its clocks."""

    def __init__(self, seconds: float) -> None:
        self._payloads = itertools.cycle([payload() for _ in range(PAYLOADS)])
        self._count = 0
        self._began_cpu = time.process_time()
        self._began = time.monotonic()
        self._end = self._began + seconds

    def events(self) -> Events:
        """Yields ids and payloads until the time is up."""
        while time.monotonic() < self._end:
            self._count += 1
            yield f"{random.getrandbits(128):032x}", next(self._payloads)

    def figures(self) -> dict[str, float]:
        """Call this when all events are acknowledged."""
        seconds, cpu_seconds = time.monotonic() - self._began, time.process_time() - self._began_cpu
        return {"events": self._count, "seconds": round(seconds, 4), "cpu_seconds": round(cpu_seconds, 4)}


async def with_asyncio(servers: str, at_once: int, seconds: float) -> dict[str, float]:
    async with importlib.import_module("weir.aio").Client(servers) as client:

        async def publish(events: Events) -> None:
            for event_id, data in events:
                await client.publish(TOPIC, data, id=event_id)

        await asyncio.gather(*(client.publish(TOPIC, payload()) for _ in range(at_once)))  # opens the connections
        run = Run(seconds)
        await asyncio.gather(*(publish(run.events()) for _ in range(at_once)))
        return run.figures()


def with_producer(servers: str, at_once: int, seconds: float) -> dict[str, float]:
    with importlib.import_module("weir").Client(servers) as client, client.producer() as producer:
        producer.publish(TOPIC, payload()).result()  # opens the connection
        pending: deque[Future[object]] = deque()
        run = Run(seconds)
        for event_id, data in run.events():
            pending.append(producer.publish(TOPIC, data, id=event_id))
            if len(pending) == at_once:
                pending.popleft().result()
        producer.flush()
        return run.figures()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    own_client = Path(__file__).resolve().parents[2] / "clients/python"
    parser.add_argument("--client", type=Path, default=own_client, help="clients/python of any release")
    parser.add_argument("--servers", required=True, help="addresses, separated by commas")
    parser.add_argument("--mode", choices=("asyncio", "producer"), default="asyncio")
    parser.add_argument("--at-once", type=int, default=64, help="the most events that are not acknowledged yet")
    parser.add_argument("--seconds", type=float, default=2.0)
    options = parser.parse_args()
    if not (options.client / "weir/__init__.py").is_file():
        parser.error(f"{options.client} does not hold the package weir")
    if options.at_once < 1 or not options.seconds > 0:
        parser.error("--at-once and --seconds must be more than 0")
    sys.dont_write_bytecode = True
    sys.path.insert(0, str(options.client))
    load = options.servers, options.at_once, options.seconds
    print(json.dumps(asyncio.run(with_asyncio(*load)) if options.mode == "asyncio" else with_producer(*load)))


if __name__ == "__main__":
    main()
