"""Events that do not compress and can be checked without keeping them, and where brokers have put them."""

import base64
import json
import random
import re
import subprocess
from collections.abc import Iterable
from typing import Any, NamedTuple

from broker_client import Answer, Stream, bearer
from cluster import ASK_ALL_EVERY_S, TIME_FACTOR, Broker, wait_until

PROBLEM = "urn:weir:problem:"
# A busy machine may hold an election at any time.
ELECTION = ("no-leader", "outcome-unknown")
PACK_LINE = re.compile(r"pack-(\d+)-\S+  entries (\d+)\.\.(\d+) .* whole(?:  evicted to (\S+))?")


def problem_of(response: Answer) -> str:
    return str(response.json()["type"]).removeprefix(PROBLEM) if response.status >= 400 else ""


class Noise:
    """The events of one topic. Each follows from its offset, which is also its id."""

    def __init__(self, topic: str, event_bytes: int = 20_000) -> None:
        self.topic = topic
        self.event_bytes = event_bytes
        self.count = 0
        self.retried: list[str] = []

    @property
    def total_bytes(self) -> int:
        return self.count * self.event_bytes

    def payload(self, offset: int) -> bytes:
        return random.Random(f"{self.topic} {offset}").randbytes(self.event_bytes)

    def send(self, broker: Broker, offsets: Iterable[int]) -> Answer:
        events = [{"id": str(n), "data_base64": base64.b64encode(self.payload(n)).decode()} for n in offsets]
        response: Answer = broker.client.publish_lines(self.topic, events)
        return response

    def publish(self, broker: Broker, count: int, also_after: Iterable[str] = ()) -> None:
        """Publishes one batch. Retries after an election, and after the problems in `also_after`."""

        def is_stored() -> bool:
            response = self.send(broker, range(self.count, self.count + count))
            if problem := problem_of(response):
                assert problem in (*ELECTION, *also_after), repr(response)
                self.retried.append(problem)
            return not problem

        wait_until(is_stored, 60, lambda: f"{broker.name} stores events: {self.retried[-1]}", every_s=0.02)
        self.count += count

    def check_duplicates(self, broker: Broker, offsets: Iterable[int]) -> None:
        for offset in offsets:

            def outcome(offset: int = offset) -> Answer | None:
                response = self.send(broker, [offset])
                return None if problem_of(response) in ELECTION else response

            response = wait_until(outcome, 60, "a leader", ASK_ALL_EVERY_S)
            assert (response.status, response.json().get("stored")) == (200, 0), f"{offset}: {response!r}"

    def check_event(self, event: dict[str, Any], offset: int) -> None:
        assert (event.get("offset"), event.get("id")) == (offset, str(offset)), f"not {offset}: {str(event)[:300]}"
        assert base64.b64decode(event["data_base64"]) == self.payload(offset), f"{offset} has wrong bytes"

    def follow(self, broker: Broker, first: int = 0) -> Stream:
        path = f"/v1/events/{self.topic}?follow=1&data=base64&from={first or 'earliest'}"
        stream = Stream(broker.http_port, path, headers=bearer(broker.client.token), timeout=60 * TIME_FACTOR)
        assert stream.status == 200, f"{path}: {stream.status} {stream.response.read()!r}"
        return stream

    def check_stream(self, stream: Stream, first: int = 0) -> None:
        for offset in range(first, self.count):
            self.check_event(stream.next_event(), offset)
        assert {name for name, _ in stream.controls} <= {"caught-up"}, stream.controls

    def check_served(self, broker: Broker, first: int = 0) -> None:
        with self.follow(broker, first) as stream:
            self.check_stream(stream, first)

    def read_page(self, broker: Broker, first: int = 0) -> Answer:
        """Whatever events the response has are checked."""
        response = broker.client.get(f"/v1/events/{self.topic}?from={first}&limit=1000&data=base64")
        if response.status == 200:
            assert response.body, "it looks like the end of the topic"
            for offset, line in enumerate(response.body.splitlines(), first):
                self.check_event(json.loads(line), offset)
        return response


def bucket_of(broker: Broker) -> dict[str, Any]:
    status = wait_until(broker.status, 30, f"{broker.name} responds", ASK_ALL_EVERY_S)
    return dict(status["bucket"])


def wait_until_evicted(brokers: Iterable[Broker], event_bytes: int, bound_s: float = 60, waiting: int = 0) -> None:
    """Until each broker has built its packs, has evicted so many bytes, and only `waiting` packs have no copy."""
    for broker in brokers:

        def is_done(broker: Broker = broker) -> bool:
            assert not broker.fell_over(), f"{broker.name} has ended"
            bucket = bucket_of(broker)
            has_all = bucket["evicted_bytes"] >= event_bytes and bucket["waiting_packs"] == waiting
            return bool(has_all and broker.metrics()["weir_packs_pending"] == 0)

        wait_until(is_done, bound_s, lambda: f"{broker.name} evicts {event_bytes}: {bucket_of(broker)}", 0.05)


def wait_until_safe(brokers: list[Broker], bound_s: float = 60) -> int:
    """Until the bucket has every entry that is applied now. Returns the index of the last."""

    def statuses() -> list[dict[str, Any]]:
        return [status for status in map(Broker.status, brokers) if status]

    index: int = max(status["applied_index"] for status in statuses())
    wait_until(
        lambda: any(status["bucket"].get("safe_index", 0) >= index for status in statuses()),
        bound_s,
        lambda: f"the bucket has entry {index}: {[status['bucket'] for status in statuses()]}",
        ASK_ALL_EVERY_S,
    )
    return index


class Pack(NamedTuple):
    number: int
    first_index: int
    last_index: int
    key: str | None  # if it is evicted


def packs_on_disk(stopped: Broker) -> list[Pack]:
    """Leaves out the files of packs that a merge has replaced."""
    command = [*stopped.prefix, stopped.weir, "storage", "check", "--data", str(stopped.data)]
    said = subprocess.run(command, capture_output=True, text=True, timeout=600, check=True).stdout
    packs = [Pack(int(one[1]), int(one[2]), int(one[3]), one[4]) for one in PACK_LINE.finditer(said)]

    def replaces(new: Pack, old: Pack) -> bool:
        return new.number > old.number and new.first_index <= old.first_index <= new.last_index

    return sorted(pack for pack in packs if not any(replaces(other, pack) for other in packs))
