"""What the barrier of a linearizable read costs, beside a stale read, which has none."""

import re
import signal
import socket
import subprocess
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import partial

from cluster import LOOPBACK, Broker, Cluster
from limping import WiredCluster

from .plan import Benchmark, Failed, Figures, Rows, Step, Table, Trial
from .sockets import request
from .testbed import EXTRA_BOUND_S, P50, P99, Testbed, ask, client_environment, meanwhile, quantile

FLOOD = f"pub --protocol bin --batch 100 --in-flight 1000 --seconds {EXTRA_BOUND_S}"
ROUND_TRIP_S = 0.02
READERS = 64
# More than the readers get through; ab keeps a record for each.
READS_MAX = 5_000_000
KEY = "/v1/keys/table?key=k"
LEVELS = {"default": "", "stale": "&consistency=stale"}
ROWS = {f"{level}, at the {role}": (role, query) for role in ("leader", "follower") for level, query in LEVELS.items()}


def prepare(cluster: Cluster) -> tuple[dict[str, Broker], str]:
    """Returns a node of each role, and the cursor of the event that both have."""
    nodes = {"leader": cluster.wait_for_leader(), "follower": cluster.follower()}
    stored = ask(nodes["leader"].client, "POST", "/v1/events/table?key=k", 1).json()
    cluster.wait_for_position(stored["position"])
    return nodes, stored["cursor"]


def reads_per_s(url: str, seconds: float) -> float:
    command = ["ab", "-q", "-k", "-c", str(READERS), "-n", str(READS_MAX), url]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as readers:
        time.sleep(seconds)
        readers.send_signal(signal.SIGINT)
        said = readers.communicate(timeout=EXTRA_BOUND_S)[0]
    rate = re.search(r"^Requests per second: +([\d.]+)", said, re.MULTILINE)
    if not rate or "Non-2xx" in said or not re.search(r"^Failed requests: +0$", said, re.MULTILINE):
        raise Failed(f"reads of {url} have failed: {said}")
    return float(rate[1])


def read_rows(trial: Trial, nodes: dict[str, Broker]) -> Rows:
    for row in trial.rows:
        role, query = ROWS[row]
        with meanwhile(partial(ask, nodes[role].client, "GET", KEY + query), 0) as took_ms:
            time.sleep(trial.options.seconds)
        rate = reads_per_s(f"http://{nodes[role].http_address}{KEY}{query}", trial.options.seconds)
        yield row, {P50: quantile(took_ms, 0.5), P99: quantile(took_ms, 0.99), f"reads/s, {READERS} readers": rate}


def idle(trial: Trial) -> Rows:
    with Testbed(trial) as bed:
        yield from read_rows(trial, prepare(bed)[0])


@contextmanager
def flooded(bed: Testbed, leader: Broker) -> Iterator[None]:
    before = leader.status()["position"]
    with subprocess.Popen(bed.command(FLOOD), env=client_environment(), stdout=subprocess.DEVNULL) as flood:
        try:
            bed.wait_for_position(before + 1)
            yield
            if flood.poll() is not None:
                raise Failed("the flood has ended before the reads")
        finally:
            flood.kill()


def beside_a_flood(trial: Trial) -> Rows:
    with Testbed(trial) as bed:
        nodes, _ = prepare(bed)
        with flooded(bed, nodes["leader"]):
            yield from read_rows(trial, nodes)


def far_apart(trial: Trial) -> Rows:
    with WiredCluster(weir=str(trial.weir), parent=trial.options.dir) as cluster:
        nodes, _ = prepare(cluster)
        cluster.shape(ROUND_TRIP_S, 0)
        yield from read_rows(trial, nodes)


def await_caught_up(stream: socket.socket) -> None:
    received = b""
    while b"caught-up" not in received:
        piece = stream.recv(4096)
        received += piece
        if not piece or not received.startswith(b"HTTP/1.1 200 "):
            raise Failed(f"a subscriber was refused: {received[:300]!r}")


def resume_all(node: Broker, target: str, count: int) -> Figures:
    head = request(f"GET {target}", "Accept: text/event-stream")
    with ExitStack() as stack:
        streams = []
        began = time.monotonic()
        for _ in range(count):
            streams.append(stack.enter_context(socket.create_connection((LOOPBACK, node.http_port), EXTRA_BOUND_S)))
            streams[-1].sendall(head)
        for stream in streams:
            await_caught_up(stream)
        took_ms = (time.monotonic() - began) * 1000
    return {"until all have caught up, ms": took_ms}


def storm(trial: Trial) -> Rows:
    with Testbed(trial) as bed:
        nodes, cursor = prepare(bed)
        for row in trial.rows:
            role, query = ROWS[row]
            yield row, resume_all(nodes[role], f"/v1/events/table?from=after:{cursor}{query}", trial.options.streams)


def tables(options: Namespace) -> list[Table]:
    rows = list(ROWS)
    needs = dict.fromkeys(rows, "ab")
    return [
        Table("idle", "no writes", [Step(rows, idle)], needs=needs),
        Table("flood", "beside a flood", [Step(rows, beside_a_flood)], needs=needs),
        Table("distant", f"{ROUND_TRIP_S * 1000:g} ms between nodes", [Step(rows, far_apart)], needs=needs),
        Table("storm", f"{options.streams:,} subscribers reconnect", [Step(rows, storm)]),
    ]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--streams", type=int, default=3000, help="how many subscribers reconnect at once")


READS = Benchmark("reads", "default and stale reads", tables, add_options, rounds=2, seconds=0.5, warm_up=0)
