"""What an operator's tools cost the clients: a list of all connections, and many revocations."""

import asyncio
import resource
import time
from argparse import ArgumentParser, Namespace
from contextlib import ExitStack
from functools import partial

from cluster import LOOPBACK, Broker
from secrets_in_output import new_secret, new_token

from .live_generator import Generator, Workload
from .live_servers import OTHER, Server, brokers
from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .sockets import request
from .testbed import P99, Testbed, ask, cpu_seconds, meanwhile, quantile
from .users import FILES_RESERVED, signed

LIST_EVERY_S = 0.2
EVENTS_PER_S = 500
REVOKING_CONNECTIONS = 200
SIGN_IN = "cpu µs of a sign-in"


def beside_listing(is_listed: bool, trial: Trial) -> Figures:
    count = min(trial.options.connections, resource.getrlimit(resource.RLIMIT_NOFILE)[0] - FILES_RESERVED)
    with brokers(trial) as bed:
        (broker,) = bed
        crowd = Generator(trial, Server.of(broker), Workload("own", count, count))
        with crowd, Generator(trial, crowd.server, Workload("hot", 1, 1, OTHER)) as bystander:
            crowd.join()
            bystander.join()
            listing = partial(ask, broker.client, "GET", "/v1/connections?sort=behind")
            with ExitStack() as stack:
                took_ms = stack.enter_context(meanwhile(listing, LIST_EVERY_S)) if is_listed else []
                figures = bystander.measure(bystander.publishing(EVENTS_PER_S, trial.options.seconds))
    return {P99: figures[P99]} | ({"a listing, ms": quantile(took_ms, 0.5)} if took_ms else {})


async def send_all(broker: Broker, requests: list[bytes], connections: int) -> None:
    async def send(part: list[bytes]) -> None:
        reader, writer = await asyncio.open_connection(LOOPBACK, broker.http_port)
        for one in part:
            writer.write(one)
            response = await reader.readuntil(b"}\n")
            if not response.startswith(b"HTTP/1.1 20"):
                raise Failed(f"a request was refused: {response!r}")
        writer.close()

    await asyncio.gather(*(send(requests[first::connections]) for first in range(connections)))


def sign_in(has_revocations: bool, trial: Trial) -> Figures:
    """Each request has another token, so that none is known from the last one."""
    count, secret, admin = trial.options.revocations, new_secret(), new_token("admin")
    bed = Testbed(trial, 1)
    (broker,) = bed
    broker.give_secrets({"--jwt-secret-file": secret, "--admin-token-file": admin})
    broker.extra += ["--jwt-allow", "sub:users/{sub}/**"]
    bed.show_token(admin)
    body = '{"for":"1h"}'
    headers = (f"Authorization: Bearer {admin}", f"Content-Length: {len(body)}")
    puts = [request(f"PUT /v1/revocations?subject=gone{number}", *headers, body=body) for number in range(count)]
    tokens = [signed(secret, f"user{number}") for number in range(count // 4)]
    with bed:
        began = time.monotonic()
        asyncio.run(send_all(broker, puts if has_revocations else [], REVOKING_CONNECTIONS))
        figures = {"revocations/s": count / (time.monotonic() - began)} if has_revocations else {}
        before_s = cpu_seconds(broker)
        asyncio.run(send_all(broker, [request("GET /v1/session", f"Authorization: Bearer {t}") for t in tokens], 8))
        return {SIGN_IN: (cpu_seconds(broker) - before_s) * 1e6 / len(tokens)} | figures


def tables(options: Namespace) -> list[Table]:
    listing = [single("alone", partial(beside_listing, False)), single("while listed", partial(beside_listing, True))]
    revoked = [single("none", partial(sign_in, False)), single(f"{options.revocations:,}", partial(sign_in, True))]
    return [
        Table("listing", f"a subscriber among {options.connections:,}", listing, relative=[P99]),
        Table("revocations", "revocations", revoked, relative=[SIGN_IN]),
    ]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--connections", type=int, default=10_000, help="idle subscribers, listed five times a second")
    parser.add_argument("--revocations", type=int, default=100_000, help="a quarter as many users then sign in")
    parser.add_argument("--timeout", type=float, default=10, help="seconds after which an event counts as missing")


ACCOUNTING = Benchmark("accounting", "listing connections, and many revocations", tables, add_options, seconds=3)
