"""What a rebalance of a Kafka group costs the core strand, by the size of the group."""

import socket
import struct
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Iterable, Sequence
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

from cluster import LOOPBACK, Broker

from .kafka import open_kafka_ports
from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .testbed import EXTRA_BOUND_S, Testbed, ask

# The key and the version of each request.
FETCH, LIST_OFFSETS, METADATA, OFFSET_COMMIT, OFFSET_FETCH = (1, 4), (2, 1), (3, 1), (8, 2), (9, 1)
FIND_COORDINATOR, JOIN, HEARTBEAT, SYNC = (10, 0), (11, 1), (12, 0), (14, 0)
REBALANCE_IN_PROGRESS = 27
TOPICS = [f"orders{number}" for number in range(10)]
SESSION_MS = 120_000
FETCH_WAIT_MS = 50
IDLE_S = 1
CORE = "core, ms"


def packed(form: str, *numbers: int) -> bytes:
    return struct.pack(">" + form, *numbers)


def text(words: str) -> bytes:
    return packed("h", len(words)) + words.encode()


def blob(data: bytes) -> bytes:
    return packed("i", len(data)) + data


def array(elements: Sequence[bytes]) -> bytes:
    return packed("i", len(elements)) + b"".join(elements)


GROUP = text("billing")
TOPIC_NAMES = array([text(topic) for topic in TOPICS])


def in_each_topic(partition: bytes) -> bytes:
    return array([text(topic) + array([partition]) for topic in TOPICS])


class Consumer:
    """A connection. The consumer with number n is assigned partition n of each topic."""

    def __init__(self, port: int, number: int) -> None:
        self.socket = socket.create_connection((LOOPBACK, port), EXTRA_BOUND_S)
        self.responses = self.socket.makefile("rb")
        self.partition = packed("i", number)
        self.id, self.generation, self.leads = "", -1, False

    def close(self) -> None:
        self.responses.close()
        self.socket.close()

    def send(self, api: tuple[int, int], body: bytes) -> None:
        self.socket.sendall(blob(packed("hhi", *api, 0) + text("bench") + body))

    def receive(self) -> bytes:
        """Without the header."""
        size = self.responses.read(4)
        if len(size) < 4:
            raise Failed("the broker has closed a consumer's connection")
        return self.responses.read(int.from_bytes(size, "big"))[4:]

    def expect(self, beginning: bytes) -> bytes:
        """Returns the rest of the response."""
        response = self.receive()
        if not response.startswith(beginning):
            raise Failed(f"a response begins with {response[:60]!r}, and not with {beginning[:60]!r}")
        return response[len(beginning) :]

    @property
    def member(self) -> bytes:
        return GROUP + packed("i", self.generation) + text(self.id)

    def send_join(self) -> None:
        protocols = array([text("range") + blob(packed("h", 0) + TOPIC_NAMES + blob(b""))])
        self.send(JOIN, GROUP + packed("ii", SESSION_MS, SESSION_MS) + text(self.id) + text("consumer") + protocols)

    def await_join(self) -> None:
        rest = self.expect(packed("h", 0))
        self.generation, rest = int.from_bytes(rest[:4], "big"), rest[4:]
        texts = []
        for _ in ("protocol", "leader", "member"):
            end = 2 + int.from_bytes(rest[:2], "big")
            texts.append(rest[2:end].decode())
            rest = rest[end:]
        self.id, self.leads = texts[2], texts[1] == texts[2]

    def await_rebalance(self) -> None:
        deadline = time.monotonic() + EXTRA_BOUND_S
        while time.monotonic() < deadline:
            self.send(HEARTBEAT, self.member)
            if self.receive() == packed("h", REBALANCE_IN_PROGRESS):
                return
        raise Failed("no rebalance has begun")

    @property
    def assignment(self) -> bytes:
        return blob(packed("h", 0) + in_each_topic(self.partition) + blob(b""))


def exchange(api: tuple[int, int], calls: Iterable[tuple[Consumer, bytes, bytes]]) -> None:
    """Each call is a consumer, its request, and how the response must begin. All are sent before any is awaited."""
    waiting = []
    for consumer, request, response in calls:
        consumer.send(api, request)
        waiting.append((consumer, response))
    for consumer, response in waiting:
        consumer.expect(response)


def assign(group: Sequence[Consumer]) -> None:
    """All have sent their join."""
    for consumer in group:
        consumer.await_join()
    if len({consumer.generation for consumer in group}) > 1:
        raise Failed("the consumers are in different generations")
    exchange(METADATA, ((one, TOPIC_NAMES, b"") for one in group if one.leads))
    plan = array([text(one.id) + one.assignment for one in group])
    exchange(SYNC, ((one, one.member + (plan if one.leads else array([])), b"\0\0" + one.assignment) for one in group))


def form(group: Sequence[Consumer]) -> None:
    """The first consumer holds the second rebalance open until the coordinator has had all joins."""
    first, others = group[0], group[1:]
    first.send_join()
    assign([first])
    for consumer in others:
        consumer.send_join()
    first.await_rebalance()
    time.sleep(IDLE_S)
    first.send_join()
    assign(group)


def rebalance(group: Sequence[Consumer]) -> None:
    def by_partition(api: tuple[int, int], head: bytes, asked: bytes, result: bytes, before: bytes = b"") -> None:
        calls = ((one, in_each_topic(one.partition + asked), in_each_topic(one.partition + result)) for one in group)
        exchange(api, ((one, head + request, before + response) for one, request, response in calls))

    leader, others = group[0], group[1:]
    leader.send_join()
    others[0].await_rebalance()
    exchange(HEARTBEAT, ((one, one.member, packed("h", REBALANCE_IN_PROGRESS)) for one in others))
    commit(others)
    exchange(FIND_COORDINATOR, ((one, GROUP, b"\0\0") for one in others))
    for consumer in others:
        consumer.send_join()
    assign(group)
    by_partition(OFFSET_FETCH, GROUP, b"", packed("qhh", 0, 0, 0))
    by_partition(LIST_OFFSETS, packed("i", -1), packed("q", -1), packed("hqq", 0, -1, 0))
    head = packed("iiiib", -1, FETCH_WAIT_MS, 1, 1 << 20, 0)
    by_partition(FETCH, head, packed("qi", 0, 1 << 20), packed("hqqii", 0, 0, 0, 0, 0), before=packed("i", 0))
    exchange(HEARTBEAT, ((one, one.member, b"\0\0") for one in group))


def commit(group: Sequence[Consumer]) -> None:
    def call(one: Consumer) -> tuple[Consumer, bytes, bytes]:
        offsets = in_each_topic(one.partition + packed("q", 0) + text(""))
        return one, one.member + packed("q", -1) + offsets, in_each_topic(one.partition + b"\0\0")

    exchange(OFFSET_COMMIT, map(call, group))


class CoreTimer:
    """The core strand is a broker's main thread."""

    def __init__(self, broker: Broker) -> None:
        self.schedstat = Path(f"/proc/{broker.process.pid}/task/{broker.process.pid}/schedstat")
        self.began = self.now()

    def now(self) -> tuple[float, float]:
        return int(self.schedstat.read_text().split()[0]) / 1e6, time.monotonic() * 1000

    def lap(self) -> tuple[float, float]:
        """The milliseconds of the processor and of the clock since the last lap."""
        before, self.began = self.began, self.now()
        return self.began[0] - before[0], self.began[1] - before[1]


def measure(consumers: int, trial: Trial) -> Figures:
    bed, count = Testbed(trial), trial.options.rebalances
    ports = [int(address.rpartition(":")[2]) for address in open_kafka_ports(bed).split(",")]
    with bed, ExitStack() as stack:
        bed.wait_for_level()
        leader, term = bed.wait_for_leader(), bed.term()
        for topic in TOPICS:
            ask(leader.client, "PUT", f"/v1/topics/{topic}", {"partitions": consumers})
        port = ports[list(bed).index(leader)]
        group = [stack.enter_context(closing(Consumer(port, number))) for number in range(consumers)]
        form(group)
        commit(group)
        rebalance(group)
        timer = CoreTimer(leader)
        for _ in range(count):
            rebalance(group)
        core_ms, took_ms = timer.lap()
        time.sleep(IDLE_S)
        idle_core_ms, idle_ms = timer.lap()
        figures: Figures = {
            CORE: (core_ms - idle_core_ms * took_ms / idle_ms) / count,
            "with idle, ms": core_ms / count,
            "takes, ms": took_ms / count,
            "elections": bed.term() - term,
        }
    return figures


def tables(options: Namespace) -> list[Table]:
    if not 20 <= options.consumers <= 1000:
        raise Failed("--consumers is between 20 and 1000")
    sizes = (options.consumers // 10, options.consumers)
    steps = [single(f"{size:,}", partial(measure, size)) for size in sizes]
    return [Table("rebalance", "consumers", steps, relative=[CORE])]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--consumers", type=int, default=1000, help="of the larger group, each with ten partitions")
    parser.add_argument("--rebalances", type=int, default=5, help="that are measured in each round")


REBALANCE = Benchmark("rebalance", "a rebalance of a Kafka group, by its size", tables, add_options)
