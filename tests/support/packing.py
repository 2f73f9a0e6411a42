"""Has brokers move their events into packs, and reads them in every way that the API offers."""

import json
import struct
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from broker_client import Stream
from cluster import ASK_ALL_EVERY_S, TIME_FACTOR, Broker, wait_until
from websocket_client import BINARY, TEXT, WebSocket

PACK_SOON = ["--pack-after", "1s"]
# Less than this of what packs have replaced may stay on disk until the next log file is full.
LEFT_OVER = 1 << 20


def log_entries(broker: Broker) -> list[Any]:
    """Returns the outlines of the last entries. One response may end early."""
    entries: list[Any] = []
    start = ""
    while True:
        page = broker.client.get(f"/v1/raft/log?limit=200{start}")
        if page.status != 200:  # the file was removed meanwhile
            return log_entries(broker)
        entries += page.json()["entries"]
        if not entries or entries[-1]["index"] >= page.json()["last"]:
            return entries
        start = f"&from={entries[-1]['index'] + 1}"


def has_packed(broker: Broker) -> bool:
    """True if the broker has built the packs for every entry that stored an event or a claim."""
    if not broker.status() or broker.client.get("/readyz").status != 200:
        return False
    cut_to = 0
    for entry in reversed(log_entries(broker)):
        if entry["state"] == "applied" and entry.get("detail", "").startswith("cut to "):
            cut_to = max(cut_to, int(entry["detail"].split()[-1]))
        stores = entry["command"] in ("SET", "BATCH", "DEDUP") and not all(e["duplicate"] for e in entry["events"])
        if stores and entry["index"] > cut_to:
            return False
    return (
        broker.metric("weir_packs_pending") == 0
        and broker.metric("weir_packs_built_total") + broker.metric("weir_packs") > 0
    )


def wait_until_packed(brokers: Iterable[Broker]) -> None:
    for broker in brokers:
        wait_until(lambda: has_packed(broker), 60, f"{broker.name} has packed its log", ASK_ALL_EVERY_S)


def obstruct_packing(data: Path) -> Path:
    """Returns a directory with the name of a pack's temporary file. No pack can be written until it is removed."""
    (generation,) = data.glob("gen-*")
    (generation / "pack.new").mkdir()
    return generation / "pack.new"


class Table:
    """A FlatBuffers table, whose fields are named by their ids (wire/client.fbs, wire/entry.fbs)."""

    def __init__(self, data: bytes, reference: int = 0) -> None:
        self.data = data
        self.at = self.follow(reference)

    def unpack(self, form: str, at: int) -> int:
        return int(struct.unpack_from(f"<{form}", self.data, at)[0])

    def follow(self, at: int) -> int:
        return at + self.unpack("I", at)

    def field(self, number: int) -> int:
        """Returns where the field lies; 0 if it is absent."""
        vtable = self.at - self.unpack("i", self.at)
        slot = 4 + 2 * number
        offset = self.unpack("H", vtable + slot) if slot < self.unpack("H", vtable) else 0
        return offset and self.at + offset

    def u64(self, number: int) -> int:
        return self.unpack("Q", self.field(number)) if self.field(number) else 0

    def vector(self, number: int, form: str) -> list[int]:
        if not self.field(number):
            return []
        at = self.follow(self.field(number))
        return list(struct.unpack_from(f"<{self.unpack('I', at)}{form}", self.data, at + 4))

    def strings(self, number: int) -> list[bytes]:
        first = self.follow(self.field(number)) + 4
        places = [self.follow(first + 4 * n) for n in range(len(self.vector(number, "I")))]
        return [self.data[at + 4 : at + 4 + self.unpack("I", at)] for at in places]

    def blobs(self, number: int, count: int) -> list[bytes]:
        """Returns the values of the blob column whose ends are in this field."""
        ends, blob = self.vector(number, "I") or [0] * count, bytes(self.vector(number + 1, "B"))
        return [blob[begin:end] for begin, end in zip([0, *ends], ends)]

    def names(self, number: int, count: int) -> list[bytes]:
        """Returns the values of the number column whose strings are in this field."""
        strings = self.strings(number) if self.field(number) else [b""]
        return [strings[n] for n in self.vector(number + 1, "I") or [0] * count]


def binary_events(message: bytes) -> Iterator[tuple[Any, ...]]:
    """Yields the events in an Events message of weir.bin.v1."""
    body = Table(message, Table(message).field(1))
    entry = Table(bytes(body.vector(6, "B")))
    count = len(entry.vector(2, "I"))
    topics = entry.names(4, count)
    columns = [topics, *(entry.blobs(field, count) for field in (2, 6, 8, 10)), entry.names(12, count)]
    owners = entry.vector(14, "I")
    headers = list(zip(owners, entry.names(15, len(owners)), entry.blobs(17, len(owners))))
    next_offsets = dict(zip(entry.strings(4), body.vector(3, "Q")))
    positions, offsets = body.vector(4, "Q"), body.vector(5, "Q")
    for n in range(count):
        place = (positions[n], offsets[n]) if positions else (body.u64(2) + n, next_offsets[topics[n]])
        next_offsets[topics[n]] += 1
        own_headers = [header[1:] for header in headers if header[0] == n]
        yield (*place, entry.u64(0), *(column[n] for column in columns), own_headers)


def read_websocket(broker: Broker, path: str, protocol: str) -> list[Any]:
    """Returns the events and gaps of a subscription, until it has caught up."""
    received: list[Any] = []
    with WebSocket(broker.http_port, path, {"Sec-WebSocket-Protocol": protocol}, 20 * TIME_FACTOR) as socket:
        while True:
            opcode, message = socket.next_frame()
            operation = json.loads(message)["op"] if opcode == TEXT else None
            assert operation != "error", message
            if operation == "caught-up":
                return received
            if operation in ("event", "gap"):
                received.append(message)
            elif opcode == BINARY:
                received += binary_events(message)


def read_stream(broker: Broker, path: str, sse: bool) -> list[Any]:
    """Returns the events and gaps of a stream, until it has caught up."""
    with Stream(broker.http_port, path, sse=sse, timeout=20 * TIME_FACTOR) as stream:
        return list(iter(lambda: None if (message := stream.next_message())[0] == "caught-up" else message, None))
