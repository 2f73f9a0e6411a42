"""Consumer groups through the JavaScript client: by workers, order and waiting events, beside an earlier release and
NATS JetStream. bench/clients/consume.mjs has the workers."""

import json
from argparse import ArgumentParser, Namespace
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from cluster import Broker
from websocket_client import WebSocket

from . import packages, peers
from .packages import PEERS, ROOT
from .plan import Benchmark, Failed, Figures, Rows, Step, Table, Trial, in_turn
from .testbed import EXTRA_BOUND_S, RATE, Testbed, ask, generate, memory_bytes

TOPIC = "bench"
CLIENT_CPU = "client cpu s/M"
NATS_PACKAGE = "nats@2.29.3"
PROGRAMS = ROOT / "bench" / "clients"
WORKERS = (16, 4)
KEYS, PAYLOAD_BYTES, FILL_BATCH = 10_000, 128, 5000
# The most that a WebSocket may have in progress.
CLAIMS_AT_ONCE = 256
REASON = "the payment service is unavailable"
ORDERED = f"weir, {WORKERS[0]} workers, ordered by {KEYS:,} keys"
WAITING = f"weir, {WORKERS[0]} workers, beside events that wait for a retry"


def rows_of(system: str) -> dict[str, int]:
    return {f"{system}, {count} workers": count for count in WORKERS}


OURS, EARLIER, NATS = map(rows_of, ("weir", "the earlier release", "NATS JetStream R3"))


def consume(trial: Trial, servers: str, group: str, workers: int, *arguments: object) -> Figures:
    options = trial.options
    command = ["node", PROGRAMS / "consume.mjs", "--servers", servers, "--group", group, "--workers", workers]
    command += ["--seconds", options.seconds, "--warm-up", options.warm_up, *arguments]
    run = generate(trial, command, options.seconds)
    if not run["events"]:
        raise Failed("no event was counted after the warm-up; raise --events")
    return {RATE: run["events"] / run["seconds"], CLIENT_CPU: run["cpu_seconds"] * 1e6 / run["events"]}


def fill(bed: Testbed, count: int) -> None:
    data = "x" * (PAYLOAD_BYTES - 2)
    client = bed.wait_for_leader().client
    for first in range(0, count, FILL_BATCH):
        numbers = range(first, min(first + FILL_BATCH, count))
        ask(
            client,
            "POST",
            "/v1/batch",
            {"publish": [{"topic": TOPIC, "key": f"k{n % KEYS}", "data": data} for n in numbers]},
        )
    bed.wait_for_position(count)


def servers_of(bed: Testbed) -> str:
    """Like the client of NATS, the workers talk to the leader."""
    leader = bed.wait_for_leader()
    return ",".join(f"http://{broker.http_address}" for broker in sorted(bed, key=lambda broker: broker is not leader))


def exchange(socket: WebSocket, messages: Sequence[dict[str, Any]]) -> list[Any]:
    for rid, message in enumerate(messages):
        socket.send_json({"rid": rid, **message})
    return [socket.next_op("ack") for _ in messages]


def make_wait(leader: Broker, group: str, count: int) -> None:
    """Each event is nacked alone, so each is a range of its own."""
    ask(leader.client, "PUT", f"/v1/groups/{group}", {"pattern": TOPIC})
    claim = {"op": "claim", "group": group, "max": 1, "lease": "1h", "wait": "1m"}
    nack = {"op": "nack", "group": group, "delay": "12h", "reason": REASON}
    with WebSocket(leader.http_port, timeout=EXTRA_BOUND_S) as socket:
        for first in range(0, count, CLAIMS_AT_ONCE):
            acks = exchange(socket, [claim] * min(CLAIMS_AT_ONCE, count - first))
            exchange(socket, [{**nack, "lease": ack["claim"]["lease"]} for ack in acks])


def memory_after_a_restart(bed: Testbed) -> int:
    """Of a follower. The purge leaves a checkpoint and no log, so the follower has only its state in memory."""
    if (purge := ask(bed.wait_for_leader().client, "POST", "/v1/cluster/purge").json())["pending"]:
        raise Failed(f"the purge did not end: {purge}")
    follower = bed.others(bed.wait_for_leader())[0]
    position = follower.status()["position"]
    follower.restart()
    bed.wait_for_position(position)
    return memory_bytes(follower)


def beside_waiting_events(bed: Testbed, client: Sequence[object]) -> Figures:
    options, path = bed.trial.options, "/v1/groups/waiting"
    make_wait(bed.wait_for_leader(), "waiting", options.waiting)
    figures = consume(bed.trial, servers_of(bed), "waiting", WORKERS[0], *client)
    group = ask(bed.wait_for_leader().client, "GET", path).json()
    if group["waiting"] != options.waiting:
        raise Failed(f"{options.waiting} events were to wait: {json.dumps(group)[:500]}")
    with_them = memory_after_a_restart(bed)
    ask(bed.wait_for_leader().client, "DELETE", path)
    each = (with_them - memory_after_a_restart(bed)) / options.waiting
    return figures | {"waiting events": options.waiting, "memory for each, B": each}


def on_weir(trial: Trial) -> Rows:
    """The waiting events come last, because measuring their memory packs the log."""
    options = trial.options
    client = ["--client", ROOT / "clients" / "js", "--backlog", options.events]
    with Testbed(trial) as bed:
        fill(bed, options.events + options.waiting * (WAITING in trial.rows))
        for number, row in enumerate(in_turn([*OURS, ORDERED], trial.round_number)):
            if row in trial.rows:
                order = ["--order", "key"] if row == ORDERED else []
                yield row, consume(trial, servers_of(bed), f"g{number}", OURS.get(row, WORKERS[0]), *client, *order)
        if WAITING in trial.rows:
            yield WAITING, beside_waiting_events(bed, client)


def on_the_earlier_release(checkout: Path, trial: Trial) -> Rows:
    client = ["--client", checkout / "clients" / "js", "--loops", "--backlog", trial.options.events]
    with Testbed(replace(trial, weir=checkout / "build" / "release" / "weir")) as bed:
        fill(bed, trial.options.events)
        for number, row in enumerate(in_turn(trial.rows, trial.round_number)):
            yield row, consume(trial, servers_of(bed), f"g{number}", EARLIER[row], *client)


def on_nats(trial: Trial) -> Rows:
    package = packages.from_npm(PEERS, NATS_PACKAGE)
    client = ["--nats", package, "--backlog", trial.options.events, "--payload", PAYLOAD_BYTES]
    with peers.Servers(trial.options.dir, packages.nats()) as servers:
        leader = peers.Nats().start(servers)
        for number, row in enumerate(in_turn(trial.rows, trial.round_number)):
            yield row, consume(trial, leader, f"g{number}", NATS[row], *client)


def tables(options: Namespace) -> list[Table]:
    if options.events < 1 or options.waiting < 1:
        raise Failed("--events and --waiting must be positive")
    steps = [Step([*OURS, ORDERED, WAITING], on_weir)]
    if earlier := options.earlier:
        if not (earlier / "build" / "release" / "weir").is_file():
            raise Failed(f"--earlier: {earlier} is no checkout of weir with build/release/weir")
        steps.append(Step(list(EARLIER), partial(on_the_earlier_release, earlier.resolve())))
    steps.append(Step(list(NATS), on_nats))
    needs = {row: "node" for step in steps for row in step.rows}
    return [Table("groups", "empty handlers, claims of 10", steps, (RATE,), first_binary_only=True, needs=needs)]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--earlier", type=Path, help="a built checkout of an earlier release, which is measured too")
    parser.add_argument("--events", type=int, default=200_000, help="the backlog; a row ends early if it is used up")
    parser.add_argument("--waiting", type=int, default=100_000, help="how many events of one row wait for a retry")


GROUPS = Benchmark("groups", "consumer groups through the JavaScript client, beside NATS", tables, add_options, 3, 2, 1)
