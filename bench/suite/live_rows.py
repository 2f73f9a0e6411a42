"""How each row of `bench/run live` is measured. Sizes are those of --scale 1."""

import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from typing import Literal

from cluster import Broker, die_with_parent, wait_until

from .live_generator import COST, LONG_TIMEOUTS, MEMORY, SECONDS, Generator, Shape, Workload, resident_bytes
from .live_servers import FLOOR, JETSTREAM, NCHAN, OTHER, Server, brokers, running
from .plan import Failed, Figures, Trial
from .testbed import FILL_BOUND_S, MIB, P50, P99, Testbed, client_environment, generate, memory_bytes

USERS, EVENTS_PER_S = 10_000, 2000
MISSED = 5
CONNECTION, FURTHER, WITH_TLS = "a connection, KiB", "a further subscription, KiB", "with TLS, KiB"
AFTER_PACKS = f"after packs, {COST}"
# The connections of the rows with very many subscriptions, and the subscriptions of the smaller one.
CROWD, FEW_SUBSCRIPTIONS = 15_000, 50_000
BULK = "pub --protocol bin --batch 100"
BULK_KIB = f"{BULK} --payload 1024 --no-ids"
BULK_JSON = f"{BULK} --data json --topics 100"
# Packing comes in bursts, whenever a log file of 256 MiB is full. So many events of BULK_JSON fill one.
EVENTS_OF_A_FILE = 1_150_000
SMALLEST_FILE = 256 << 10
PACKING_BOUND_S = 180
# For a load in the background to get going, and for a server to free what new connections needed.
SETTLE_S = 0.5


def scaled(trial: Trial, count: int) -> int:
    return max(1, round(count * float(trial.options.scale)))


def without_duration(figures: Figures) -> Figures:
    return {name: value for name, value in figures.items() if name != SECONDS}


@contextmanager
def in_background(bed: Testbed, load: str) -> Iterator[None]:
    command = bed.command(f"{load} --warm-up 0 --seconds {FILL_BOUND_S}")
    env = client_environment()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, env=env, preexec_fn=die_with_parent) as process:
        try:
            yield
            if process.poll() is not None:
                raise Failed(f"the bulk publisher has ended with {process.returncode}")
        finally:
            process.kill()


def wait_for_packs(broker: Broker, events: int = 0) -> None:
    """Until so many events are packed, and the log can take another burst."""

    def are_built() -> bool:
        metrics = broker.metrics()
        has_capacity = metrics["weir_log_unpacked_bytes"] <= metrics["weir_log_unpacked_bytes_max"] / 2
        return has_capacity and metrics["weir_packed_events"] >= events and not metrics["weir_packs_pending"]

    wait_until(are_built, PACKING_BOUND_S, "the packs are built", every_s=0.1)


def one_topic(subscribers: int, rate: int, system: str, trial: Trial) -> Figures:
    count, options = scaled(trial, subscribers), trial.options
    with running(trial, system) as server, Generator(trial, server, Workload("hot", count, count)) as load:
        load.join()
        load.run(load.publishing(rate, options.warm_up))
        return without_duration(load.measure(load.publishing(rate, options.seconds)))


def own_topics(shape: Literal["own", "wide"], each: int, is_bursty: bool, system: str, trial: Trial) -> Figures:
    """`each` is the number of a user's subscriptions."""
    users, rate = scaled(trial, USERS), scaled(trial, EVENTS_PER_S)
    workload, burst = Workload(shape, users, each * users), rate if is_bursty else 1
    with ExitStack() as stack:

        def start() -> Generator:
            return stack.enter_context(Generator(trial, stack.enter_context(running(trial, system)), workload))

        load = start()
        load.fill(workload.subscriptions)  # every topic exists
        unread = load.measure(load.publishing(rate, min(1, trial.options.seconds), burst))
        if system == NCHAN and each > 1:  # it would replay old events to a subscriber of several channels
            stack.close()
            load = start()
        load.join()
        if shape == "wide":  # what happens elsewhere between two events of a subscription
            with Generator(trial, load.server, Workload("own", 1, 1, OTHER)) as others:
                others.fill(workload.subscriptions, 1000, 100)
        figures = load.measure(load.publishing(rate, trial.options.seconds, burst))
    return without_duration(figures) | {f"without subscribers, {COST}": unread[COST]}


def with_filters(shape: Shape, rate: int, system: str, trial: Trial) -> Figures:
    count, options = scaled(trial, 5000), trial.options
    with running(trial, system) as server, Generator(trial, server, Workload(shape, count, count)) as load:
        load.fill(count)  # every topic exists
        load.join()
        load.run(load.publishing(rate, options.warm_up))
        return without_duration(load.measure(load.publishing(rate, options.seconds)))


@contextmanager
def fallen_behind(trial: Trial, server: Server) -> Iterator[Generator]:
    """While the users are away, 350,000 events arrive, of which five are for each of them."""
    users = scaled(trial, USERS)
    with Generator(trial, server, Workload("own", users, users, resumes=True)) as load:
        load.join()
        load.fill(users, 1, 50)  # each has a cursor
        load.run("leave")
        load.fill(MISSED * 7 * users, 7, 50)
        yield load


def resume(load: Generator) -> Figures:
    """Meanwhile a bystander publishes to a topic and follows it. What that costs the server is included. It does so for
    --seconds: if it stopped when the last user has resumed, the faster server would have the worse p99."""
    with Generator(load.trial, load.server, Workload("hot", 1, 1, OTHER)) as bystander:
        bystander.join()
        bystander.timeout_s *= LONG_TIMEOUTS  # its events may wait until all users have resumed
        command = bystander.publishing(100, SETTLE_S + load.trial.options.seconds)
        bystander.send(command)
        time.sleep(SETTLE_S)
        figures = load.measure(load.joining())
        bystander_ms = bystander.response(command)["p99_ms"]
    return {SECONDS: figures[SECONDS]} | figures | {f"bystander's {P99}": bystander_ms}


def storm(system: str, trial: Trial) -> Figures:
    with running(trial, system) as server, fallen_behind(trial, server) as load:
        return resume(load)


def storm_beside_bulk(_: str, trial: Trial) -> Figures:
    with brokers(trial) as bed, fallen_behind(trial, Server.of(bed.wait_for_leader())) as load:
        with in_background(bed, f"{BULK_KIB} --rate {scaled(trial, 15_000)}"):
            return resume(load)


def small_log(size_bytes: int) -> dict[str, str]:
    """Settings that pack all but the last so many bytes."""
    return dict.fromkeys(("WEIR_PACK_LOG_BYTES", "WEIR_SEGMENT_BYTES"), f"{max(SMALLEST_FILE, size_bytes) >> 10}KiB")


def storm_from_packs(_: str, trial: Trial) -> Figures:
    log_bytes = scaled(trial, 16 * MIB)
    with brokers(trial, env=small_log(log_bytes)) as bed:
        (broker,) = bed
        with fallen_behind(trial, Server.of(broker)) as load:
            if log_bytes < SMALLEST_FILE:  # at this scale, the events may not fill a log file
                add_packs(bed, 1, SMALLEST_FILE)
            wait_for_packs(broker, scaled(trial, 200_000))
            return resume(load) | {"packs": int(broker.metrics()["weir_packs"])}


def idle_kib(trial: Trial, system: str, each: int, has_tls: bool = False) -> float:
    """Of a connection with `each` subscriptions. A few are open before, so that one-time costs are not counted."""
    first, count = scaled(trial, 50), scaled(trial, 1000 if has_tls or system == JETSTREAM else 4000)
    with (
        running(trial, system, has_tls) as server,
        Generator(trial, server, Workload("own", first, each * first, OTHER)) as few,
        Generator(trial, server, Workload("own", count, each * count)) as load,
    ):
        few.join()
        before = resident_bytes(server)
        load.join()
        time.sleep(SETTLE_S)
        return (resident_bytes(server) - before) / count / 1024


def idle(system: str, trial: Trial) -> Figures:
    one, five = idle_kib(trial, system, 1), idle_kib(trial, system, 5)
    figures = {CONNECTION: one, FURTHER: (five - one) / 4}
    return figures if system == FLOOR else figures | {WITH_TLS: idle_kib(trial, system, 1, has_tls=True)}


def three_brokers(trial: Trial) -> Testbed:
    return brokers(trial, 3, {"WEIR_PACK_LOG_BYTES": "128MiB"})


def sustained_rate(trial: Trial) -> int:
    """That of --weir, once the log's slack is used up. It is measured once, so that all runs get the same load."""
    options = trial.options
    if options.sustained is None:
        with three_brokers(replace(trial, weir=options.weir)) as bed:
            leader, end = bed.wait_for_leader(), time.monotonic() + 10 * options.seconds
            with in_background(bed, BULK_JSON):
                while not leader.metrics()["weir_throttle_bytes_per_second"] and time.monotonic() < end:
                    time.sleep(SETTLE_S)
            run = bed.run(BULK_JSON, seconds=5 * options.seconds, warm_up=2 * options.seconds)
            options.sustained = round(run["events_per_s"])
    return int(options.sustained)


def beside_bulk(share: float, trial: Trial) -> Figures:
    """500 events/s go to the leader and are read at a follower, beside this share of the sustained rate."""
    options = trial.options
    rate = max(1, round(share * sustained_rate(trial))) if share else 0
    file_s = scaled(trial, EVENTS_OF_A_FILE) / rate if rate else 0
    seconds = min(max(4 * options.seconds, file_s), 20 * options.seconds)
    with three_brokers(trial) as bed, ExitStack() as stack:
        if rate:  # beyond pack.log_bytes
            fill = f"{BULK_JSON} --events {scaled(trial, 600_000)} --warm-up 0 --seconds {PACKING_BOUND_S}"
            generate(trial, bed.command(fill), PACKING_BOUND_S)
            for broker in bed:
                wait_for_packs(broker)
            stack.enter_context(in_background(bed, f"{BULK_JSON} --rate {rate}"))
        leader = bed.wait_for_leader()
        follower = Server.of(bed.others(leader)[0])
        load = stack.enter_context(Generator(trial, follower, Workload("hot", 1, 1), Server.of(leader)))
        load.join()
        load.run(load.publishing(500, options.warm_up))
        before = leader.metrics()
        figures = load.measure(load.publishing(500, seconds))
        grown = {name: int(value - before.get(name, 0)) for name, value in leader.metrics().items() if "{" not in name}
    return {name: figures[name] for name in (P50, P99, "p99.9 ms")} | {
        "bulk events/s": max(0, grown["weir_position"] / figures[SECONDS] - 500) if rate else 0,
        "packs built": grown["weir_packs_built_total"],
        "elections": grown["weir_raft_term"],
    }


def add_packs(bed: Testbed, count: int, pack_bytes: int) -> int:
    """Fills packs with a topic that nobody reads. Returns how many have been added."""
    (broker,) = bed
    wait_for_packs(broker)
    before = broker.metrics()["weir_packs"]
    fill = f"{BULK_KIB} --events {pack_bytes >> 10} --warm-up 0 --seconds {PACKING_BOUND_S}"
    for _ in range(4 * count + 8):
        generate(replace(bed.trial, runs=[]), bed.command(fill), PACKING_BOUND_S)
        wait_for_packs(broker)
        if (added := int(broker.metrics()["weir_packs"] - before)) >= count:
            return added
    raise Failed(f"only {added} of {count} packs were built")


def many_subscriptions(subscriptions: int, _: str, trial: Trial) -> Figures:
    """Whatever their number, the same events go to as many subscriptions: one each, and after the packs another."""
    workload = Workload("any-level", scaled(trial, CROWD), scaled(trial, subscriptions))
    rate = scaled(trial, EVENTS_PER_S)
    events = min(max(1, round(rate * trial.options.seconds)), scaled(trial, FEW_SUBSCRIPTIONS))
    pack_bytes = max(MIB, scaled(trial, 4 * MIB))
    with brokers(trial, env=small_log(pack_bytes) | {"WEIR_PACK_MERGE": "false"}) as bed:
        (broker,) = bed
        with Generator(trial, Server.of(broker), workload) as load:
            load.fill(events)  # their topics exist
            load.join()
            time.sleep(SETTLE_S)
            subscribed = int(broker.metrics()["weir_websocket_subscriptions"])
            figures = {"subscriptions": subscribed, f"idle, {MEMORY}": memory_bytes(broker) / MIB}
            before = load.measure(load.publishing(rate, events / rate))
            packs = add_packs(bed, scaled(trial, 100), pack_bytes)
            after = load.measure(load.publishing(rate, events / rate))
    figures |= {COST: before[COST], P99: before[P99], "packs": packs, AFTER_PACKS: after[COST]}
    return figures | {f"after packs, {name}": after[name] for name in (P99, MEMORY)}
