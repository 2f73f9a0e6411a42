"""Many signed-in users on one node, each with its own JWT and topic: their memory, and their return after a restart."""

import asyncio
import base64
import hmac
import json
import multiprocessing
import random
import re
import resource
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from multiprocessing.connection import Connection

from broker_client import BrokerClient
from cluster import LOOPBACK, Broker, wait_until
from secrets_in_output import new_secret, new_token

from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .sockets import read_some, request
from .testbed import EXTRA_BOUND_S, MIB, Testbed, ask, cpu_seconds, memory_bytes, quantile

TRANSPORTS = {
    "SSE": ["Accept: text/event-stream"],
    "WebSocket": [
        "Upgrade: websocket",
        "Connection: Upgrade",
        "Sec-WebSocket-Version: 13",
        f"Sec-WebSocket-Key: {base64.b64encode(bytes(16)).decode()}",
    ],
}
# Of the limit on open files, for everything but subscribers.
FILES_RESERVED = 500
# One source address has 28,232 ports, and may not take all connections of a broker.
ADDRESSES = 200
# Memory is measured without the buffers of a storm.
OPEN_AT_ONCE = 50
CONNECT_TRIES = 30
BATCH = 1000
PUBLISH_EVERY_S = 0.01
# Each user gets these events: before the restart, while the node is down, and after all have returned.
BEFORE, AWAY, AFTER = "while-there", "while-away", "when-back"


def signed(secret: str, subject: str) -> str:
    def encoded(data: bytes) -> bytes:
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    parts = ({"alg": "HS256"}, {"sub": subject, "iat": int(time.time()), "exp": int(time.time()) + 3600})
    message = b".".join(encoded(json.dumps(part).encode()) for part in parts)
    return (message + b"." + encoded(hmac.digest(secret.encode(), message, "sha256"))).decode()


class User:
    """A subscriber that resumes after the last event that it expected."""

    def __init__(self, number: int, secret: str, port: int, headers: Sequence[str]) -> None:
        self.topic = f"users/u{number}/inbox"
        self.token = signed(secret, f"u{number}")
        self.source = f"127.0.0.{2 + number % ADDRESSES}"
        self.port = port
        self.headers = headers
        self.offset = 0
        self.refusals = self.losses = 0
        self.unread = b""
        self.reader: asyncio.StreamReader
        self.writer: asyncio.StreamWriter | None = None

    async def subscribe(self) -> bool:
        """False if the broker asks for a retry."""
        self.reader, self.writer = await asyncio.open_connection(LOOPBACK, self.port, local_addr=(self.source, 0))
        line = f"GET /v1/events/{self.topic}?from={self.offset}&access_token={self.token}"
        self.writer.write(request(line, *self.headers))
        status = (await self.reader.readuntil(b"\r\n\r\n")).split()[1]
        if status not in (b"101", b"200", b"503"):
            raise Failed(f"the subscriber of {self.topic} got {status.decode()}")
        return status != b"503"

    async def connect(self, wanted: str) -> None:
        for _ in range(CONNECT_TRIES):
            try:
                if await self.subscribe():
                    return await self.receive(wanted)
                self.refusals += 1
            except (ConnectionError, asyncio.IncompleteReadError):
                self.losses += 1
            self.close()
            await asyncio.sleep(random.uniform(0.5, 1.5))
        raise Failed(f"the subscriber of {self.topic} failed {CONNECT_TRIES} times")

    async def receive(self, wanted: str) -> None:
        """Reads up to this event. Fails at a duplicate of another of the three, or at another user's event."""
        while not (found := re.search(rb'\{(?:[^{}]|\{[^{}]*\})*"(while-\w+|when-\w+)"[^{}]*\}', self.unread)):
            self.unread += await read_some(self.reader)
        event, self.unread = json.loads(found[0]), self.unread[found.end() :]
        if (event["topic"], event["data"]) != (self.topic, wanted):
            raise Failed(f"the subscriber of {self.topic} expected {wanted}: {event}")
        self.offset = event["offset"] + 1

    def close(self) -> None:
        self.unread = b""
        if self.writer:
            self.writer.close()


async def for_all(users: Sequence[User], action: Callable[[User], Awaitable[None]], at_once: int) -> None:
    waiting = iter(users)

    async def work() -> None:
        for user in waiting:
            await action(user)

    try:
        await asyncio.wait_for(asyncio.gather(*(work() for _ in range(at_once))), EXTRA_BOUND_S)
    except TimeoutError as error:
        raise Failed(f"not every subscriber had its event within {EXTRA_BOUND_S} s") from error


async def close_all(users: Sequence[User]) -> None:
    for user in users:
        user.close()
    await asyncio.sleep(0)  # the loop closes the sockets


def publish_to_all(leader: Broker, users: Sequence[User], data: str) -> None:
    for first in range(0, len(users), BATCH):
        events = [{"topic": user.topic, "data": data} for user in users[first : first + BATCH]]
        ask(leader.client, "POST", "/v1/batch", {"publish": events})


async def hold(bed: Testbed, node: Broker, users: Sequence[User]) -> Figures:
    leader = bed.wait_for_leader()
    publish_to_all(leader, users, BEFORE)
    bed.wait_for_position(len(users))
    await asyncio.sleep(bed.trial.options.seconds)
    before = memory_bytes(node)
    await for_all(users, lambda user: user.connect(BEFORE), OPEN_AT_ONCE)
    await asyncio.sleep(bed.trial.options.seconds)
    return {"subscribers": len(users), "each, KiB": (memory_bytes(node) - before) / len(users) / 1024}


def publish_until_told(port: int, token: str, topics: Sequence[str], parent: Connection) -> None:
    """Sends None after the first publish, and at the end the milliseconds of each. A failure ends the process."""
    client = BrokerClient(port, token=token)
    took_ms: list[float] = []
    while not took_ms or not parent.poll(PUBLISH_EVERY_S):
        began = time.monotonic()
        ask(client, "POST", f"/v1/events/{random.choice(topics)}", 0)
        took_ms.append((time.monotonic() - began) * 1000)
        if len(took_ms) == 1:
            parent.send(None)
    parent.send(took_ms)


@contextmanager
def publisher(leader: Broker, users: Sequence[User]) -> Iterator[list[float]]:
    """It has its own process, because the subscribers keep this one busy. The list is filled at the end."""
    ours, theirs = multiprocessing.Pipe()
    arguments = (leader.http_port, leader.client.token, [user.topic for user in users], theirs)
    process = multiprocessing.get_context("spawn").Process(target=publish_until_told, args=arguments)
    process.start()
    theirs.close()
    took_ms: list[float] = []
    try:
        ours.recv()
        yield took_ms
        if not process.is_alive():
            raise Failed("a publish failed")
        ours.send(None)
        took_ms += ours.recv()
    finally:
        process.kill()
        process.join()


async def restart(bed: Testbed, node: Broker, users: Sequence[User], to_leader: bool) -> Figures:
    leader = bed.wait_for_leader()
    host = leader if to_leader else node
    for user in users:
        user.port = host.http_port
    with publisher(leader, users) as took_ms:
        node.kill()
        await close_all(users)
        publish_to_all(leader, users, AWAY)
        began, cpu_before_s = time.monotonic(), cpu_seconds(leader) if to_leader else 0
        wait_until(node.start().status, EXTRA_BOUND_S, "the node responds again")
        await for_all(users, lambda user: user.connect(AWAY), len(users))
        back_s, back_cpu_s, back_bytes = time.monotonic() - began, cpu_seconds(host) - cpu_before_s, memory_bytes(host)
        publish_to_all(leader, users, AFTER)
        await for_all(users, lambda user: user.receive(AFTER), OPEN_AT_ONCE)
    return {
        "all are back, s": back_s,
        "their node's cpu until then, s": back_cpu_s,
        "their node then, MiB": back_bytes / MIB,
        "retries after a 503": sum(user.refusals for user in users),
        "retries after a lost connection": sum(user.losses for user in users),
        "publishes meanwhile": len(took_ms),
        "their p99, ms": quantile(took_ms, 0.99),
        "the slowest, ms": max(took_ms),
    }


async def hold_and_restart(bed: Testbed, node: Broker, users: Sequence[User], to_leader: bool) -> Figures:
    try:
        term = bed.term()
        figures = await hold(bed, node, users) | await restart(bed, node, users, to_leader)
        if bed.term() != term:
            raise Failed(f"there was an election: the term went from {term} to {bed.term()}")
        return figures
    finally:
        await close_all(users)


def measure(headers: Sequence[str], to_leader: bool, trial: Trial) -> Figures:
    count = min(trial.options.users, resource.getrlimit(resource.RLIMIT_NOFILE)[0] - FILES_RESERVED)
    secret, admin = new_secret(), new_token("admin")
    bed = Testbed(trial)
    for flag, text in (("jwt-secret-file", secret), ("admin-token-file", admin)):
        (bed.folder / flag).touch(mode=0o600)
        (bed.folder / flag).write_text(text)
        for broker in bed:
            broker.extra += [f"--{flag}", str(bed.folder / flag)]
    for broker in bed:
        broker.extra += ["--jwt-allow", "sub:users/{sub}/**", "--limit-connections", str(count + 100)]
        broker.env["WEIR_LIMITS_MEMORY"] = trial.options.memory
    bed.show_token(admin)
    with bed:
        node = bed.follower()
        users = [User(number, secret, node.http_port, headers) for number in range(count)]
        return asyncio.run(hold_and_restart(bed, node, users, to_leader))


def tables(_: Namespace) -> list[Table]:
    steps = [single(name, partial(measure, headers, False)) for name, headers in TRANSPORTS.items()]
    steps.append(single("SSE, back to the leader", partial(measure, TRANSPORTS["SSE"], True)))
    return [Table("users", "users", steps, upright=True)]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--users", type=int, default=50_000, help="fewer are used if `ulimit -Hn` is lower")
    parser.add_argument("--memory", default="2GiB", help="limits.memory of each broker")


USERS = Benchmark("users", "subscribers with a JWT and a topic each, through a restart", tables, add_options, seconds=2)
