"""Which figures are published: the runs that they come from, and their tables. Nothing is measured here."""

import shlex
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

from . import catch_up, compare, groups, mixed, peers, programs, start, sustained
from .live_generator import COST, SECONDS
from .live_rows import CONNECTION, FURTHER, WITH_TLS
from .live_servers import FLOOR, JETSTREAM, NCHAN, WEIR
from .plan import Failed, Figures
from .tables import Samples, Spread, cell, ratio_of, spread_of
from .testbed import CPU, P50, P99, RATE
from .timeline import MODEST_P99

Rounds = Mapping[str, Figures]

BURSTS = (
    "batches of 100, 64,000 in flight",
    "batches of 100, 1 KiB",
    "ndjson batches, 10 clients",
    "WebSocket, 1,000 in flight",
    "HTTP, 64 clients",
)
ONE, PACED, DELIVERY = "WebSocket, one outstanding", "WebSocket, 1,000 events/s", "delivery to one reader"
# By the row of `bench/run rates`: what is timed.
LATENCIES = {
    ONE: "publishing, one event at a time",
    PACED: "publishing 1,000 events/s",
    DELIVERY: "from publishing 1,000 events/s to one subscriber",
    "fan-out to 100 readers": "the same to 100 subscribers",
}
# By the table of `bench/run costs`: the feature, the rows without it and with it, and the figure.
COSTS = {
    "ids": ("ids, in batches", "without", "with", CPU),
    "TLS, batches": ("TLS everywhere and a token, in batches", "plain", "TLS and a token", CPU),
    "TLS, one outstanding": ("the same, one event at a time", "plain", "TLS and a token", P50),
}
# By the table of `bench/run live`: the load, and its figures.
LIVE = {
    "a2": ("500 events/s, each to 1,000 subscribers", (P99, COST)),
    "a3": ("4 events/s, each to 10,000", (P99, COST)),
    "b1": ("2,000 events/s to 10,000 with a topic each", (P99, COST)),
    "c1": ("10,000 resume, five events behind", (SECONDS,)),
    "d1": ("idle", (CONNECTION, WITH_TLS, FURTHER)),
}
READS = (catch_up.LOG_NATIVE, catch_up.PACKS_NATIVE, catch_up.LOG_KAFKA, catch_up.PACKS_KAFKA)
IN_BATCHES, SINGLY = compare.WEIRS
NATS, NATS_ALWAYS = peers.Nats().name, peers.Nats("always").name
# By the row of `bench/run compare`: its name, with the keys of `Results.conditions`, and when it acknowledges.
BROKERS = {
    SINGLY: ("weir, 3 nodes", "fsync on a majority"),
    IN_BATCHES: ("weir, in batches of up to 100", "fsync on a majority"),
    NATS_ALWAYS: ("NATS JetStream {NATS}, R3, `sync_interval: always`", "fsync on a majority"),
    NATS: ("NATS JetStream {NATS}, R3, default", "no fsync"),
    peers.Etcd.name: ("etcd {etcd}, 3 members", "fsync on a majority"),
    peers.Redis("always").name: ("Redis {Redis}, 1 node, `appendfsync always`", "fsync, no replica"),
    peers.Redis("everysec").name: ("Redis {Redis}, 1 node, `appendfsync everysec`", "no fsync, no replica"),
}


def only(names: Iterable[str]) -> str:
    return " ".join(f"--only {shlex.quote(name)}" for name in names)


COMPARISONS = ("with_ids", "one_outstanding", "lasting")
BRIEFLY = "--seconds 2 --warm-up 0.7"
# The arguments of bench/run, by the name of the part.
PARTS = {
    "rates": f"rates --rounds 5 {BRIEFLY} {only([*BURSTS, *LATENCIES])}",
    "costs": f"costs --rounds 3 {BRIEFLY} {only(COSTS)}",
    "compare": f"compare --rounds 3 {BRIEFLY} --peers nats,redis,etcd {only(COMPARISONS)}",
    "live": f"live --seconds 2 --systems {WEIR},{FLOOR},{JETSTREAM},{NCHAN} {only(LIVE)}",
    "subscriptions": "live --rounds 1 --seconds 2 --only f2",
    "failover": "failover --kills 100",
    "memory": "memory --rounds 3 --seconds 2",
    "start": "start --payload 128 --starts 3",
    "ids": "outliving --only 'all events retained'",
    "topics": "scale --seconds 1 --only '1,000,000 topics'",
    "delays": "delays --only faults --only limit --events 200000 --lead 45 --seconds 2 --drain 5 --kills 0",
    "groups": f"groups --rounds 1 {only([groups.WAITING])}",
    "sustained": f"sustained {only(['publishing', *READS])}",
    "mixed": f"mixed --rounds 3 {only([mixed.THIS_DISK])}",
    "flood": "flood --only binary --rounds 3 --binary-times 2",
}
# By the name in docs/images.
CHARTS = {"flood.svg": "flood/flood_protocols.svg", "compare.svg": "compare/compare_with_ids.svg"}


def rounded(spread: Spread) -> str:
    """The host's noise leaves no more than three digits any meaning."""
    return cell(Spread(*(type(value)(float(f"{value:.3g}")) for value in spread)))


def median(rounds: Rounds, figure: str) -> str:
    return value(rounds, figure).partition(" ")[0]


def value(rounds: Rounds, figure: str) -> str:
    if (spread := spread_of(rounds, figure)) is None:
        raise Failed(f"'{figure}' was not measured")
    return rounded(spread)


def ratio(rounds: Rounds, base: Rounds, figure: str) -> str:
    if (spread := ratio_of(rounds, base, figure)) is None:
        raise Failed(f"'{figure}' was not measured on both sides")
    return rounded(spread)


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Without the padding of `tables.markdown`: a new figure then changes one line of a page, and not all of them."""
    first, *others = ("| " + " | ".join(line) + " |" for line in (head, *rows))
    return "\n".join([first, "|---" * len(head) + "|", *others])


@dataclass(frozen=True)
class Results:
    samples: Mapping[str, Mapping[str, Samples]]  # by part, then by table
    conditions: Mapping[str, str]

    def of(self, part: str, table_name: str, row: str) -> Rounds:
        return self.samples[part][table_name].get(row, {})

    def work(self, row: str) -> Rounds:
        return self.of("rates", "work", row)

    def flood(self) -> Rounds:
        rounds = self.of("flood", "protocols", "binary")
        if not all(figures["steady at the end"] for figures in rounds.values()):
            raise Failed("the flood was not steady at its end, so its rate would not last; make that part longer")
        return rounds


def conditions(results: Results) -> str:
    return "Measured in {month} with `{build}` on {machine}, {system}.".format_map(results.conditions)


def lasting(results: Results) -> str:
    flood = results.flood()
    last_third = [value(flood, figure) for figure in (f"last third, {RATE}", CPU, MODEST_P99, "elections")]
    shorter = [
        [f"{row}; short log", *(value(rounds, figure) for figure in (RATE, CPU, MODEST_P99, "elections"))]
        for row in sustained.SUSTAINED_LOADS
        for rounds in [results.of("sustained", "publishing", row)]
    ]
    default = [f"{sustained.BATCHES}; **default settings**", *last_third]
    return table(["publishing", RATE, "cpu", "modest p99, ms", "elections"], [default, *shorter])


def bursts(results: Results) -> str:
    rows = ([row, value(results.work(row), RATE), value(results.work(row), CPU)] for row in BURSTS)
    return table(["publishing", RATE, "cpu"], rows)


def latency(results: Results) -> str:
    rows = ([name, value(results.work(row), P50), value(results.work(row), P99)] for row, name in LATENCIES.items())
    return table(["over WebSocket", "p50, ms", "p99, ms"], rows)


def reading(results: Results) -> str:
    rows = ([row, *(value(results.of("sustained", "catch-up", row), one) for one in (RATE, CPU))] for row in READS)
    return table(["catching up", RATE, "cpu"], rows)


def costs(results: Results) -> str:
    rows = (
        [feature, figure, ratio(results.of("costs", name, having), results.of("costs", name, without), figure)]
        for name, (feature, without, having, figure) in COSTS.items()
    )
    return table(["feature", "figure", "× without it"], rows)


def live(results: Results) -> str:
    def row(name: str, load: str, figure: str) -> list[str]:
        ours, *others = (results.of("live", name, system) for system in (WEIR, FLOOR, JETSTREAM, NCHAN))
        ratios = [ratio(ours, other, figure) if spread_of(other, figure) else "" for other in others]
        return [load, figure, value(ours, figure), *ratios]

    head = ["load", "figure", "weir", "× the floor", "× JetStream {NATS}", "× Nchan {Nchan}"]
    rows = (
        row(name, "" if number else load, figure)
        for name, (load, figures) in LIVE.items()
        for number, figure in enumerate(figures)
    )
    return table([name.format_map(results.conditions) for name in head], rows)


def beside(results: Results, name: str, title: str, figure: str, rows: Iterable[str]) -> str:
    def line(row: str) -> list[str]:
        rounds, (broker, durability) = results.of("compare", name, row), BROKERS[row]
        times = "" if row == SINGLY else ratio(rounds, results.of("compare", name, SINGLY), figure)
        return [broker.format_map(results.conditions), durability, value(rounds, figure), times, value(rounds, CPU)]

    return table([title, "before the ack", figure, "× the first", "cpu"], map(line, rows))


def brokers(results: Results) -> str:
    many = beside(results, "with_ids", "1,000 in flight", RATE, BROKERS)
    one = beside(results, "one_outstanding", "one at a time", P50, (row for row in BROKERS if row != IN_BATCHES))
    logs = (SINGLY, IN_BATCHES, NATS_ALWAYS, NATS)
    for_long = beside(results, "lasting", "the rate that lasts: JSON, 1,000 in flight", RATE, logs)
    return f"{many}\n\n{for_long}\n\n{one}"


def failover(results: Results) -> str:
    rounds = results.of("failover", "failover", programs.KILL)
    rows = (
        [name, *(value(rounds, f"{name}, {kind} ms") for kind in ("median", "p99"))]
        for name in ("time without leader", "longest publish gap")
    )
    return table(["after `kill -9` of the leader", "median, ms", "p99, ms"], rows)


def sizes(results: Results) -> str:
    idle, many = results.of("memory", "memory", "idle"), results.of("subscriptions", "f2", WEIR)
    topics, cold = results.of("topics", "scale", "1,000,000 topics"), results.of("start", "start", start.COLD)
    ids = results.of("ids", "outliving", "all events retained")
    delayed, failed = results.of("delays", "faults", "three brokers"), results.of("groups", "groups", groups.WAITING)
    limit = results.of("delays", "limit", "ids and sources of 1,280 bytes")
    rows = [
        ["an idle broker", f"{value(idle, 'a broker, MiB')} MiB", "`memory`"],
        ["a million subscriptions on 15,000 connections", f"{value(many, 'idle, MiB')} MiB", "`live`"],
        ["a million topics, after a start", f"{value(topics, 'memory, MiB')} MiB", "`scale`"],
        ["each of 20 million packed ids", f"{value(ids, 'after a start, B per id')} bytes", "`outliving`"],
        ["each of 200,000 delayed events", f"{value(delayed, 'memory for each after a restart, B')} bytes", "`delays`"],
        ["delayed events with long ids, up to their limit", f"{value(limit, 'the broker, MiB')} MiB", "`delays`"],
        ["each of 100,000 events that wait for a retry", f"{value(failed, 'memory for each, B')} bytes", "`groups`"],
        ["a cold start with a million topics", f"{value(topics, 'cold start, s')} s", "`scale`"],
        ["a cold start with 10 million unpacked events", f"{value(cold, 'until /readyz is 200, s')} s", "`start`"],
    ]
    return table(["what", "takes", "benchmark"], rows)


def sharing(results: Results) -> str:
    of_one_kind, of_all_kinds = (results.of("mixed", mixed.THIS_DISK, row) for row in mixed.LOADS)
    row = ["publishes, keyed batches, claims and workers together", ratio(of_all_kinds, of_one_kind, mixed.SHARED)]
    return table(["load", "requests that share an fsync, × those of publishes alone"], [row])


def headline(results: Results) -> str:
    batches = median(results.flood(), f"last third, {RATE}")
    singly = median(results.of("compare", "lasting", SINGLY), RATE)
    delivery, crowd = results.work(DELIVERY), results.of("live", "a3", WEIR)
    without_leader = median(results.of("failover", "failover", programs.KILL), "time without leader, median ms")
    rows = [
        ["sustained throughput: JSON of 200 bytes, in batches of 100", f"{batches} events/s"],
        ["the same, sent one by one over a WebSocket", f"{singly} events/s"],
        [
            "from publishing to a subscriber, at 1,000 events/s",
            f"median {median(delivery, P50)} ms, 99 % within {median(delivery, P99)} ms",
        ],
        [
            "from publishing to 10,000 subscribers of a single node, at 4 events/s",
            f"99 % within {median(crowd, P99)} ms",
        ],
        ["time without a leader after `kill -9`", f"median {without_leader} ms"],
    ]
    return table(["what", "figure"], rows)


OF_README = (headline,)
OF_BENCH_README = (conditions, lasting, bursts, latency, reading, costs, sharing, live, brokers, failover, sizes)
# What a page gets between `<!-- figures: NAME -->` and `<!-- end -->`.
BLOCKS: Mapping[str, Callable[[Results], str]] = {block.__name__: block for block in (*OF_README, *OF_BENCH_README)}
