"""A million delayed events: their memory, their lateness, and that each is delivered once through faults. Also how
fast a backlog of overdue events drains, and the refusal beyond the limit."""

import json
import random
import subprocess
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from typing import Any

from any_broker import AnyBroker
from api_case import seconds_of, time_at
from broker_client import Stream
from cluster import Broker, Cluster, wait_until

from .plan import Benchmark, Failed, Figures, Table, Trial, single
from .scale import BOUND_S, timed_command
from .testbed import (
    CPU,
    EXTRA_BOUND_S,
    MIB,
    NO_PACKS,
    RATE,
    Testbed,
    ask,
    client_environment,
    cpu_seconds,
    memory_bytes,
    quantile,
)

TOPIC = "reminders"
BATCH, PUBLISHERS, CANCELLERS = 1000, 4, 16
CANCEL_EVERY = 200
# An odd factor, which maps numbers to distinct ids that look random.
SCATTER = 0x9E3779B97F4A7C15F39CC0605CEDC835
PADDING = "x" * 100
ID_BYTES_MAX, SOURCE_BYTES_MAX = 256, 1024
# Ten times what the limit admits of such events.
LIMIT_EVENTS_MAX = 2_600_000
# Where a backlog waits, and the settings that put it there.
PLACES = {"in packs": {"WEIR_PACK_AFTER": "1s"}, "in the log": NO_PACKS}
# The time for scheduling and packing a backlog: this much, and a second for so many events.
BACKLOG_LEAD_S, BACKLOG_EVENTS_PER_S = 3, 60_000
BACKLOG_ATTEMPTS = 3


class Plan:
    """Events are numbered by due time, and published in a random order. The first fall due at --rate, for --seconds;
    the others within --drain seconds after that."""

    def __init__(self, options: Namespace) -> None:
        self.slow: int = int(options.rate * options.seconds)
        self.count: int = self.slow + options.events
        self.begin_ms = int((time.time() + options.lead) * 1000)
        self.options = options

    def due_ms(self, number: int) -> int:
        slow_s = min(number, self.slow) / self.options.rate
        fast_s = max(number - self.slow, 0) * self.options.drain / self.options.events
        return self.begin_ms + int(1000 * (slow_s + fast_s))

    def event(self, number: int) -> str:
        due = time_at(self.due_ms(number) / 1000 + 0.0005)
        return f'{{"topic":"{TOPIC}","id":"{id_of(number)}","deliver_at":"{due}","data":[{number},"{PADDING}"]}}'

    def cancelled(self) -> range:
        return range(CANCEL_EVERY // 2, self.count, CANCEL_EVERY)

    def expected(self, end: int) -> int:
        """How many events below this number are delivered."""
        return end - len(range(CANCEL_EVERY // 2, end, CANCEL_EVERY))


def id_of(number: int) -> str:
    return f"{(number + 1) * SCATTER % (1 << 128):032x}"


def check_delivered(plan: Plan, events: Iterable[Mapping[str, Any]]) -> None:
    """Fails unless these are all events that were not cancelled, each once, in the order of due times, none early."""
    seen = bytearray(plan.count)
    cancelled, latest_ms = plan.cancelled(), 0
    for event in events:
        number, padding = event["data"]
        due_ms = plan.due_ms(number)
        for is_wrong, what in (
            (seen[number], "was delivered twice"),
            (number in cancelled, "was cancelled"),
            (round(seconds_of(event["time"]) * 1000) < due_ms, "is early"),
            (due_ms < latest_ms, "follows one that was due later"),
            ((event["id"], padding) != (id_of(number), PADDING), "has changed"),
        ):
            if is_wrong:
                raise Failed(f"an event {what}: {event}")
        seen[number], latest_ms = 1, due_ms
    if lost := plan.expected(plan.count) - sum(seen):
        raise Failed(f"{lost} events are lost")


def stored_on(broker: Broker) -> Iterator[Any]:
    offset = 0
    while lines := ask(broker.client, "GET", f"/v1/events/{TOPIC}?from={offset}&limit=10000").body.splitlines():
        offset += len(lines)
        yield from map(json.loads, lines)


def waiting_on(broker: Broker) -> int:
    return int(broker.metrics()["weir_scheduled_events"])


def kill_leaders(bed: Testbed, progress: Callable[[Broker], float]) -> None:
    """Kills --kills leaders, spread over the first half of some work."""
    kills = bed.trial.options.kills
    for number in range(1, kills + 1):
        wait_until(lambda: progress(bed.wait_for_leader()) >= number / kills / 2, BOUND_S, "progress", 0.1)
        bed.wait_for_leader().restart()
    bed.wait_for_leader()


def send_all(bed: Testbed, method: str, requests: Iterable[tuple[str, str | None]]) -> None:
    with closing(AnyBroker(broker.http_port for broker in bed)) as broker:
        for path, body in requests:
            if (response := broker.ask(path, body, method=method)).status not in (200, 202):
                raise Failed(f"{method} {path}: {response!r}")


def schedule(bed: Testbed, plan: Plan) -> None:
    numbers = list(range(plan.count))
    random.Random(plan.options.seed).shuffle(numbers)

    def batches(publisher: int) -> Iterator[tuple[str, str]]:
        for first in range(publisher * BATCH, plan.count, PUBLISHERS * BATCH):
            yield "/v1/batch", f'{{"publish":[{",".join(map(plan.event, numbers[first : first + BATCH]))}]}}'

    with ThreadPoolExecutor(PUBLISHERS) as pool:
        sent = [pool.submit(send_all, bed, "POST", batches(number)) for number in range(PUBLISHERS)]
        kill_leaders(bed, lambda leader: any(one.done() for one in sent) or waiting_on(leader) / plan.count)
        for one in sent:
            one.result()


def check_in_time(plan: Plan) -> float:
    if (left_s := plan.begin_ms / 1000 - time.time()) < 0:
        raise Failed(f"the first events were due {-left_s:.0f} s before all was prepared; raise --lead")
    return left_s


def cancel(bed: Testbed, plan: Plan) -> None:
    requests = [(f"/v1/ids/{TOPIC}?id={id_of(number)}", None) for number in plan.cancelled()]
    with ThreadPoolExecutor(CANCELLERS) as pool:
        list(pool.map(lambda first: send_all(bed, "DELETE", requests[first::CANCELLERS]), range(CANCELLERS)))


def rejoin_by_snapshot(bed: Testbed) -> Broker:
    """The purge packs the log and drops it, so that a member without a disk needs a snapshot."""
    leader = bed.wait_for_leader()
    timed_command(leader, "purge")
    member = bed.others(leader)[0]
    member.kill()
    member.wipe()
    member.start()
    bed.wait_for_position(leader.status()["position"], bound_s=EXTRA_BOUND_S)
    if not member.metrics()["weir_snapshots_installed_total"]:
        raise Failed(f"{member.name} caught up without a snapshot")
    wait_until(lambda: member.client.get("/readyz").status == 200, EXTRA_BOUND_S, "the member is ready", 0.1)
    return member


def prepare(bed: Testbed, plan: Plan) -> Figures:
    idle, began = max(map(memory_bytes, bed)), time.monotonic()
    schedule(bed, plan)
    figures = {"scheduled": plan.count, "scheduling with kills, events/s": plan.count / (time.monotonic() - began)}
    check_in_time(plan)
    cancel(bed, plan)
    figures |= {"cancelled": len(plan.cancelled()), "largest broker then, MiB": bed.memory_mib()}
    member = rejoin_by_snapshot(bed)
    position = member.status()["position"]
    member.restart()
    bed.wait_for_position(position, bound_s=EXTRA_BOUND_S)
    memory, metrics = memory_bytes(member) - idle, member.metrics()
    bed.make_leader(member)
    left_s = check_in_time(plan)
    if (waiting := metrics["weir_scheduled_events"]) != plan.expected(plan.count):
        raise Failed(f"{waiting:.0f} events wait instead of {plan.expected(plan.count)}")
    return figures | {
        "memory for each after a restart, B": memory / waiting,
        "counted towards the limit, B": metrics["weir_scheduled_memory_bytes"] / waiting,
        "unused --lead, s": left_s,
    }


def lateness(bed: Testbed, plan: Plan) -> Figures:
    """From the due time to the arrival at a subscriber of a follower."""
    port, path = bed.others(bed.wait_for_leader())[0].http_port, f"/v1/events/{TOPIC}?from=earliest&follow=1"
    late_ms = []
    with Stream(port, path, timeout=EXTRA_BOUND_S) as stream:
        for _ in range(plan.expected(plan.slow)):
            number = stream.next_event()["data"][0]
            late_ms.append(time.time() * 1000 - plan.due_ms(number))
    shares = {"least": 0, "p50": 0.5, "p99": 0.99, "most": 1}
    return {f"lateness, {name}, ms": quantile(late_ms, share) for name, share in shares.items()}


def wait_until_delivered(cluster: Cluster) -> None:
    def is_done() -> bool:
        leader = cluster.wait_for_leader()
        return leader.client.get("/readyz").status == 200 and waiting_on(leader) == 0

    wait_until(is_done, BOUND_S, "nothing is scheduled any more", 0.2)


def through_faults(trial: Trial) -> Figures:
    with Testbed(trial) as bed, Cluster(1, start=False, weir=str(trial.weir), parent=trial.options.dir) as restored:
        plan = Plan(trial.options)
        figures = prepare(bed, plan) | lateness(bed, plan)
        backup = restored.folder / "backup"
        kill_leaders(bed, lambda leader: 1 - waiting_on(leader) / (plan.count - plan.slow))
        timed_command(bed.wait_for_leader(), "backup", backup)
        figures["waiting after the backup"] = waiting_on(bed.wait_for_leader())
        wait_until_delivered(bed)
        figures["the last is late by, s"] = time.time() - plan.due_ms(plan.count) / 1000
        check_delivered(plan, stored_on(bed.wait_for_leader()))
        timed_command(bed.wait_for_leader(), "cluster", "verify")
        for broker in bed:
            broker.kill()
        (node,) = restored
        command = [node.weir, "restore", backup, "--data", node.data, "--node", node.name]
        subprocess.run(command, env=client_environment(), capture_output=True, check=True)
        node.start()
        restored.wait_for_leader(bound_s=EXTRA_BOUND_S)
        wait_until_delivered(restored)
        check_delivered(plan, stored_on(node))
        return figures


def backlog_batches(options: Namespace) -> list[str]:
    """Each event is due at a random millisecond of one second, for which "@" stands."""
    draw = random.Random(options.seed)
    events = [
        f'{{"topic":"{TOPIC}","id":"{id_of(number)}","deliver_at":"@.{draw.randrange(1000):03}Z","data":"{PADDING}"}}'
        for number in range(options.backlog)
    ]
    return [f'{{"publish":[{",".join(events[first : first + BATCH])}]}}' for first in range(0, len(events), BATCH)]


def prepare_backlog(bed: Testbed, place: str, batches: list[str], due_s: int) -> None:
    (node,) = bed
    bed.wait_for_level()
    requests = [("/v1/batch", batch.replace("@", time_at(due_s).removesuffix(".000Z"))) for batch in batches]
    with ThreadPoolExecutor(PUBLISHERS) as pool:
        list(pool.map(lambda first: send_all(bed, "POST", requests[first::PUBLISHERS]), range(PUBLISHERS)))
    packed = 0 if PLACES[place] is NO_PACKS else bed.trial.options.backlog
    wait_until(lambda: node.metrics()["weir_packed_events"] >= packed, BOUND_S, "the backlog is packed", 0.1)


def drain(bed: Testbed, due_s: int) -> Figures:
    """From the moment at which the backlog falls due, until it is delivered or --drain-for has passed."""
    (node,), options = bed, bed.trial.options
    time.sleep(max(due_s - time.time(), 0))
    cpu_s, end_s = cpu_seconds(node), due_s + options.drain_for
    wait_until(lambda: time.time() >= end_s or waiting_on(node) == 0, BOUND_S, "the backlog is delivered", 0.05)
    delivered, seconds = options.backlog - waiting_on(node), time.time() - due_s
    if not delivered:
        raise Failed(f"no event was delivered in {seconds:.0f} s")
    return {RATE: delivered / seconds, CPU: (cpu_seconds(node) - cpu_s) * 1e6 / delivered, "delivered": delivered}


def backlog(place: str, trial: Trial) -> Figures:
    """The due time must be chosen before anything is scheduled. If that takes too long, it begins again."""
    batches = backlog_batches(trial.options)
    lead_s = BACKLOG_LEAD_S + trial.options.backlog / BACKLOG_EVENTS_PER_S
    for _ in range(BACKLOG_ATTEMPTS):
        with Testbed(trial, 1, PLACES[place]) as bed:
            due_s = round(time.time() + lead_s)
            prepare_backlog(bed, place, batches, due_s)
            if (late_s := time.time() - due_s) < 0:
                return drain(bed, due_s)
        lead_s += late_s + BACKLOG_LEAD_S
    raise Failed(f"the backlog was due {late_s:.0f} s before it was prepared; the machine is too busy")


def beyond_the_limit(trial: Trial) -> Figures:
    """The longest ids and sources reach it soonest. The refusal is printed, and kept among the runs."""
    event = {"topic": TOPIC, "source": "s" * SOURCE_BYTES_MAX, "delay": "300d", "data": "x"}
    with Testbed(trial, 1) as bed, closing(AnyBroker([bed.brokers[0].http_port])) as broker:
        for first in range(0, LIMIT_EVENTS_MAX, BATCH):
            events = [{**event, "id": f"{number:0{ID_BYTES_MAX}}"} for number in range(first, first + BATCH)]
            if (response := broker.ask("/v1/batch", json.dumps({"publish": events}))).status not in (200, 202):
                break
        if response.status != 429:
            raise Failed(f"429 was expected after {first} events: {response!r}")
        print(f"beyond the limit: {response.body.decode().strip()}\n", flush=True)
        trial.runs.append(response.json())
        (node,) = bed
        ask(node.client, "POST", f"/v1/events/{TOPIC}", "an event without a delay is still accepted")
        counted = node.metrics()["weir_scheduled_memory_bytes"] / MIB
        return {"accepted": waiting_on(node), "counted, MiB": counted, "the broker, MiB": bed.memory_mib()}


def tables(options: Namespace) -> list[Table]:
    if min(options.events, options.rate * options.seconds) < 1 or min(options.lead, options.drain, options.kills) < 0:
        raise Failed("--events and --rate must be positive; --lead, --drain and --kills cannot be negative")
    if min(options.backlog, options.drain_for) <= 0:
        raise Failed("--backlog and --drain-for must be positive")
    return [
        Table("faults", "delayed events", [single("three brokers", through_faults)], upright=True),
        Table("backlog", "overdue events", [single(place, partial(backlog, place)) for place in PLACES]),
        Table("limit", "at the limit", [single("ids and sources of 1,280 bytes", beyond_the_limit)]),
    ]


def add_options(parser: ArgumentParser) -> None:
    add = parser.add_argument
    add("--events", type=int, default=1_000_000, help="how many wait while lateness is measured")
    add("--rate", type=int, default=1000, help="how many more fall due each second, for --seconds")
    add("--lead", type=float, default=200, help="seconds until the first is due; all must be prepared by then")
    add("--drain", type=float, default=40, help="seconds within which the --events then fall due")
    add("--kills", type=int, default=3, help="leaders that are killed during scheduling, and again during delivery")
    add("--backlog", type=int, default=1_000_000, help="how many events of the table `backlog` fall due at once")
    add("--drain-for", type=float, default=10, help="seconds for which their delivery is measured, at most")
    add("--seed", type=int, default=1, help="chooses the order of publishing")


DELAYS = Benchmark("delays", "a million delayed events: lateness, memory, faults", tables, add_options, 1, 30, 0)
