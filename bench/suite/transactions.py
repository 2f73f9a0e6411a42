"""Kafka's transactions beside an idempotent producer: the rate that lasts, and what one large transaction costs."""

import copy
import itertools
import multiprocessing
import queue
import shutil
import subprocess
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from functools import partial

from broker_client import BrokerClient
from cluster import Broker, die_with_parent, wait_until

from .kafka import CONSUMER_SETTINGS, KCAT, open_kafka_ports, orders
from .librdkafka_producer import AT_ONCE, Producer, messages_of
from .paced import store
from .plan import Benchmark, Failed, Figures, Rows, Step, Table, Trial, single
from .testbed import CPU, MIB, P50, P99, RATE, Testbed, ask, meanwhile, memory_bytes, quantile
from .timeline import Timeline, cpu_per_million, is_steady, rate, sample

TOPIC = NAME = "records"
BOUND_S = 600
IDEMPOTENT = ["enable.idempotence=true", "log_level=2"]
TRANSACTIONAL = [*IDEMPOTENT, f"transactional.id={NAME}", f"transaction.timeout.ms={BOUND_S * 1000}"]
LARGE_RECORD_BYTES = 1024
MODEST_CONNECTIONS = 32
POLL_EVERY_S = 0.05
ALONE, BESIDE = "nobody else", "an idempotent producer"
STAGING, PUBLISHING, RESUMED = "staging", "publishing", "publishing after the kill"


@contextmanager
def producing(bootstrap: str, settings: list[str], work: Callable[[Producer], None]) -> Iterator[Callable[[], bool]]:
    """Runs a producer in its own process. Yields a function that tells if it is done, and raises if it has failed."""

    def run() -> None:
        die_with_parent()
        work(Producer(TOPIC, [f"bootstrap.servers={bootstrap}", *settings]))

    def is_done() -> bool:
        if process.exitcode:
            raise Failed("the producer has failed")
        return process.exitcode == 0

    process = multiprocessing.get_context("fork").Process(target=run)
    process.start()
    try:
        yield is_done
    finally:
        process.kill()
        process.join()


def published(broker: Broker) -> int:
    """The position would count staged batches too."""
    return int(ask(broker.client, "GET", f"/v1/topics/{TOPIC}").json()["events"])


def flat_out(commit_every_s: float | None, producer: Producer) -> None:
    lines = orders().encode().splitlines()
    batches = itertools.cycle([messages_of(lines[at : at + AT_ONCE]) for at in range(0, len(lines), AT_ONCE)])
    while commit_every_s is None:
        producer.send(next(batches))
    producer.transact("init_transactions", BOUND_S * 1000)
    while True:
        producer.transact("begin_transaction")
        due = time.monotonic() + commit_every_s
        while time.monotonic() < due:
            producer.send(next(batches))
        producer.transact("commit_transaction", BOUND_S * 1000)


def lasting_rate(commit_every_s: float | None, trial: Trial) -> Figures:
    options = trial.options
    bed, timeline = Testbed(trial, env={"WEIR_PACK_LOG_BYTES": options.log_bytes}), Timeline()
    bootstrap = open_kafka_ports(bed)
    settings = IDEMPOTENT if commit_every_s is None else TRANSACTIONAL
    settings = [*settings, f"queue.buffering.max.messages={options.in_flight}"]
    commits: list[float] = []
    with bed:
        leader = bed.wait_for_leader()
        ask(leader.client, "PUT", f"/v1/topics/{TOPIC}", {"partitions": 3})
        with producing(bootstrap, settings, partial(flat_out, commit_every_s)) as is_done:
            wait_until(lambda: is_done() or published(leader), BOUND_S, "the load begins", POLL_EVERY_S)
            began = time.monotonic()
            while not is_done():
                timeline.samples.append(replace(sample(bed, began), stored=published(leader)))
                commits.append(leader.metrics()["weir_transactions_committed_total"])
                from_s = timeline.samples[-1].at_s - options.seconds
                last = timeline.between(from_s)
                if from_s >= options.warm_up and (is_steady(last) or last[-1].at_s >= options.longest):
                    break
                time.sleep(min(1, options.seconds / 10))
    return {
        RATE: rate(last),
        CPU: cpu_per_million(last),
        "commits/s": (commits[-1] - commits[-len(last)]) / (last[-1].at_s - last[0].at_s),
        "steady": int(is_steady(last)),
        "elections": int(last[-1].term - timeline.samples[0].term),
    }


def observe(bed: Testbed, is_over: Callable[[], bool]) -> Figures:
    """The brokers' memory, and the latency of a modest publisher at the leader. Its loop is open."""
    options, leader = bed.trial.options, bed.wait_for_leader()
    idle: queue.SimpleQueue[Broker] = queue.SimpleQueue()

    def publish(due: float) -> float:
        node = idle.get()
        try:
            store(node, "/v1/events/modest", "1", "application/json")
            return (time.monotonic() - due) * 1000
        finally:
            idle.put(node)

    def has_ended() -> bool:
        bed.check_nobody_fell_over()
        memory.extend(memory_bytes(broker) for broker in bed if not broker.stopped_by_us)
        return is_over()

    with ExitStack() as stack:
        for _ in range(MODEST_CONNECTIONS):
            node = copy.copy(leader)
            node.client = stack.enter_context(closing(BrokerClient(leader.http_port)))
            idle.put(node)
        pool = stack.enter_context(ThreadPoolExecutor(MODEST_CONNECTIONS))
        memory: list[int] = []
        began = time.monotonic()
        requests = [pool.submit(publish, began)]
        with meanwhile(lambda: requests.append(pool.submit(publish, time.monotonic())), 1 / options.rate):
            wait_until(has_ended, BOUND_S, "the end of the phase", POLL_EVERY_S)
        seconds = time.monotonic() - began
    took_ms = [request.result() for request in requests]
    return {
        P50: quantile(took_ms, 0.5),
        P99: quantile(took_ms, 0.99),
        "requests": len(took_ms),
        "seconds": seconds,
        "peak memory, MiB": max(memory) / MIB,
        "of limits.memory": max(memory) / MIB / options.memory,
    }


def send_numbered(count: int, text: bytes, producer: Producer) -> None:
    """Each record has its number as its key, and the next part of the text as its value."""
    for first in range(0, count, AT_ONCE):
        numbers = range(first, min(first + AT_ONCE, count))
        places = (number * LARGE_RECORD_BYTES % (len(text) - LARGE_RECORD_BYTES) for number in numbers)
        producer.send(messages_of([text[at : at + LARGE_RECORD_BYTES] for at in places], [b"%d" % n for n in numbers]))
    producer.flush()


def check_numbered(bootstrap: str, count: int) -> None:
    command = [*KCAT, "-C", "-b", bootstrap, "-t", TOPIC, "-o", "beginning", "-e", "-f", r"%k %S\n"]
    command += [f"-X{setting}" for setting in CONSUMER_SETTINGS]
    read = subprocess.check_output(command, text=True, timeout=BOUND_S, preexec_fn=die_with_parent).splitlines()
    if read != [f"{number} {LARGE_RECORD_BYTES}" for number in range(count)]:
        raise Failed(f"the topic has {len(read):,} records, and not each of {count:,} once and in order")


@contextmanager
def limited_brokers(trial: Trial) -> Iterator[tuple[Testbed, str]]:
    """Also yields the value of `bootstrap.servers`."""
    bed = Testbed(trial, env={"WEIR_LIMITS_MEMORY": f"{trial.options.memory}MiB"})
    bootstrap = open_kafka_ports(bed)
    with bed:
        ask(bed.wait_for_leader().client, "PUT", f"/v1/topics/{TOPIC}", {})
        yield bed, bootstrap


def large_idempotent(trial: Trial, send: Callable[[Producer], None]) -> Rows:
    with limited_brokers(trial) as (bed, bootstrap):
        end: float = time.monotonic() + trial.options.alone
        yield ALONE, observe(bed, lambda: time.monotonic() > end)
        with producing(bootstrap, IDEMPOTENT, send) as is_done:
            yield BESIDE, observe(bed, is_done)


def large_transaction(trial: Trial, send: Callable[[Producer], None], count: int) -> Rows:
    staged, may_commit = (multiprocessing.get_context("fork").Event() for _ in range(2))

    def work(producer: Producer) -> None:
        producer.transact("init_transactions", BOUND_S * 1000)
        producer.transact("begin_transaction")
        send(producer)
        staged.set()
        may_commit.wait()
        producer.transact("commit_transaction", BOUND_S * 1000)

    with limited_brokers(trial) as (bed, bootstrap), producing(bootstrap, TRANSACTIONAL, work) as is_done:

        def has_published(broker: Broker, share: float) -> bool:
            is_done()  # raises if the commit was refused
            return published(broker) >= count * share

        yield STAGING, observe(bed, lambda: is_done() or staged.is_set())
        leader = bed.wait_for_leader()
        may_commit.set()
        yield PUBLISHING, observe(bed, partial(has_published, leader, 0.5))
        leader = bed.wait_for_leader()
        left = count - published(leader)
        leader.kill()
        leader = bed.wait_for_leader()
        yield RESUMED, observe(bed, partial(has_published, leader, 1)) | {"records left at the kill": left}
        wait_until(is_done, BOUND_S, "the producer learns of its commit", POLL_EVERY_S)
        check_numbered(bootstrap, count)


def large(trial: Trial) -> Rows:
    if not shutil.which("kcat"):
        raise Failed("kcat is missing; install the package of that name")
    count = trial.options.size * MIB // LARGE_RECORD_BYTES
    send = partial(send_numbered, count, orders().encode())
    rows = dict([*large_idempotent(trial, send), *large_transaction(trial, send, count)])
    return [(row, rows[row] | {"p99 × the second": rows[row][P99] / rows[BESIDE][P99]}) for row in trial.rows]


def tables(options: Namespace) -> list[Table]:
    producers = {"idempotent": None, f"commits every {options.commit_every} ms": options.commit_every / 1000}
    steps = [single(row, partial(lasting_rate, every_s)) for row, every_s in producers.items()]
    phases = Step([ALONE, BESIDE, STAGING, PUBLISHING, RESUMED], large)
    return [
        Table("rate", "producer", steps, relative=[RATE]),
        Table("large", "a modest publisher beside", [phases], relative=[P99], upright=True),
    ]


def add_options(parser: ArgumentParser) -> None:
    add = parser.add_argument
    add("--commit-every", type=int, default=100, help="milliseconds from the start of a transaction to its commit")
    add("--in-flight", type=int, default=16_000, help="records that a producer in the table `rate` may have queued")
    add("--log-bytes", default="128MiB", help="pack.log_bytes in the table `rate`; a short log is steady sooner")
    add("--longest", type=float, default=75, help="seconds after which a rate is taken although it is not steady")
    add("--size", type=int, default=1024, help="MiB of the large transaction")
    add("--memory", type=int, default=512, help="limits.memory in the table `large`, in MiB")
    add("--rate", type=float, default=200, help="publishes per second of the modest publisher")
    add("--alone", type=float, default=10, help="seconds for which it is measured alone")


TRANSACTIONS = Benchmark(
    "transactions", "Kafka's transactions beside an idempotent producer", tables, add_options, 1, seconds=30, warm_up=15
)
