"""How many requests share an fsync when they are of one kind, and when the kinds mix."""

import itertools
import json
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial

from broker_client import BrokerClient
from cluster import Broker
from limping import SlowMachine, WiredCluster

from .plan import Benchmark, Failed, Figures, Rows, Step, Table, Trial, in_turn
from .testbed import EXTRA_BOUND_S, P50, P99, Testbed, ask, quantile

REQUESTS, SHARED = "requests/s", "requests for an fsync"
TOPIC, GROUP = "bench/orders", "/v1/groups/bench"
THIS_DISK = "this disk"
SLOW_FSYNC_S, ROUND_TRIP_S = 0.05, 0.02
# A kind of client. It yields after each of its requests; `name` is its own.
Kind = Callable[[BrokerClient, str], Iterator[None]]


def publishes(client: BrokerClient, name: str) -> Iterator[None]:
    for number in itertools.count():
        ask(client, "POST", f"/v1/events/{TOPIC}?id={name}-{number}", number)
        yield


def sends_keyed_batches(client: BrokerClient, name: str) -> Iterator[None]:
    for number in itertools.count():
        body = json.dumps({"publish": [{"topic": TOPIC, "data": number}]})
        headers = {"Idempotency-Key": f'"{name}-{number}"'}
        if (response := client.request("POST", "/v1/batch", body, headers, EXTRA_BOUND_S)).status != 201:
            raise Failed(f"a keyed batch: {response!r}")
        yield


def claims_ids(client: BrokerClient, name: str) -> Iterator[None]:
    for number in itertools.count():
        ask(client, "PUT", f"/v1/ids/bench/mails?id={name}-{number}")
        yield


def works(client: BrokerClient, _: str) -> Iterator[None]:
    while True:
        claimed = ask(client, "POST", f"{GROUP}/claim?topic={TOPIC}&max=1&wait=1s")
        if claimed.status != 204:
            yield
            ask(client, "POST", f"{GROUP}/commit", {name: claimed.json()[name] for name in ("cursor", "lease")})
        yield


LOADS: dict[str, Sequence[Kind]] = {
    "publishes alone": [publishes],
    "publishes, keyed batches, claims and workers": [publishes, sends_keyed_batches, claims_ids, works],
}


def measure_load(trial: Trial, leader: Broker, row: str) -> Figures:
    options = trial.options
    begin = time.monotonic() + options.warm_up
    end = begin + options.seconds

    def run(number: int) -> list[float]:
        took_ms: list[float] = []
        with closing(BrokerClient(leader.http_port)) as client:
            sent = time.monotonic()
            for _ in LOADS[row][number % len(LOADS[row])](client, f"{begin}-{number}"):
                if (now := time.monotonic()) >= end:
                    break
                if now >= begin:
                    took_ms.append((now - sent) * 1000)
                sent = now
        return took_ms

    def appends_at(moment: float) -> float:
        time.sleep(max(0, moment - time.monotonic()))
        return leader.metrics()["weir_disk_writes_total"]

    with ThreadPoolExecutor(options.clients) as pool:
        clients = pool.map(run, range(options.clients))
        appends = -appends_at(begin) + appends_at(end)
        took_ms = [one for client in clients for one in client]
    if not took_ms or not appends:
        raise Failed("no request was answered while it was measured; raise --seconds")
    figures = {REQUESTS: len(took_ms) / options.seconds, SHARED: len(took_ms) / appends}
    return figures | {P50: quantile(took_ms, 0.5), P99: quantile(took_ms, 0.99)}


def measure_loads(trial: Trial, leader: Broker) -> Rows:
    return [(row, measure_load(trial, leader, row)) for row in in_turn(trial.rows, trial.round_number)]


def with_fsyncs_of(delay_s: float, trial: Trial) -> Rows:
    bed = Testbed(trial)
    machines = [SlowMachine(broker, trial.options.weir) for broker in bed if delay_s]
    with bed:
        for machine in machines:
            machine.delay_fsyncs(delay_s)
        return measure_loads(trial, bed.wait_for_leader())


def far_apart(trial: Trial) -> Rows:
    with WiredCluster(weir=str(trial.weir), parent=trial.options.dir) as cluster:
        cluster.shape(ROUND_TRIP_S, 0)
        return measure_loads(trial, cluster.wait_for_leader())


def tables(_: Namespace) -> list[Table]:
    machines: dict[str, Callable[[Trial], Rows]] = {
        THIS_DISK: partial(with_fsyncs_of, 0),
        f"fsyncs of {SLOW_FSYNC_S * 1000:g} ms": partial(with_fsyncs_of, SLOW_FSYNC_S),
        f"{ROUND_TRIP_S * 1000:g} ms between members": far_apart,
    }
    return [Table(name, name, [Step([*LOADS], how)], relative=[REQUESTS, SHARED]) for name, how in machines.items()]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--clients", type=int, default=32, help="each sends one request after the other")


MIXED = Benchmark("mixed", "writes of several kinds at once", tables, add_options, rounds=5, seconds=3, warm_up=1)
