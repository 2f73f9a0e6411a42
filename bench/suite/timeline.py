"""What a cluster does over time under lasting load, as its metrics and a modest publisher see it."""

import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from statistics import mean, median

from broker_client import BrokerClient, Unreachable

from .plan import Failed
from .testbed import MIB, RATE, Testbed, cpu_seconds, quantile

BACKLOG, MODEST_P99 = "unpacked log, MiB", "modest p99 ms"
# The backlog counts as steady if it keeps less than this share of what is published.
GROWTH_MAX = 0.05
EVENT_BYTES = 200
# Samples over which the chart takes a rate, and a p99.
RATE_SAMPLES, P99_SAMPLES = 3, 10


@dataclass(frozen=True)
class Sample:
    at_s: float  # since the load began
    stored: float
    cpu_s: float = 0  # of all brokers
    needed_backlog: float = 0  # bytes, of the leader or the median member, whichever is more behind
    backlog: float = 0  # of the member that is most behind
    packed: float = 0  # packs that were built
    memory_share: float = 0  # of limits.memory, in the largest broker
    refused: float = 0
    term: float = 0


def sample(bed: Testbed, began: float) -> Sample:
    nodes = [broker.metrics() for broker in bed]
    backlogs = [node["weir_log_unpacked_bytes"] for node in nodes]
    leaders = [backlog for node, backlog in zip(nodes, backlogs) if node["weir_raft_is_leader"]]
    return Sample(
        at_s=time.monotonic() - began,
        stored=max(node["weir_position"] for node in nodes),
        cpu_s=sum(map(cpu_seconds, bed)),
        needed_backlog=max([median(backlogs), *leaders]),
        backlog=max(backlogs),
        packed=min(node["weir_packs_built_total"] for node in nodes),
        memory_share=max(node["weir_memory_bytes"] / (node["weir_memory_bytes_max"] or 1) for node in nodes),
        refused=sum(node["weir_requests_refused_total"] for node in nodes),
        term=max(node["weir_raft_term"] for node in nodes),
    )


def rate(samples: Sequence[Sample]) -> float:
    if len(samples) < 2:
        raise Failed("a rate needs two samples; measure for longer")
    return (samples[-1].stored - samples[0].stored) / (samples[-1].at_s - samples[0].at_s)


def cpu_per_million(samples: Sequence[Sample]) -> float:
    if not rate(samples):
        raise Failed("no event was stored while it was measured")
    return (samples[-1].cpu_s - samples[0].cpu_s) * 1e6 / (samples[-1].stored - samples[0].stored)


def is_steady(samples: Sequence[Sample]) -> bool:
    """Packs are being built, and the backlog of the second half is hardly above that of the first."""
    if len(samples) < 4 or samples[-1].packed <= samples[0].packed:
        return False
    half = len(samples) // 2
    before, after = (mean(one.needed_backlog for one in part) for part in (samples[:half], samples[-half:]))
    return after - before <= GROWTH_MAX * EVENT_BYTES * (samples[-1].stored - samples[0].stored) / 2


@dataclass
class Timeline:
    samples: list[Sample] = field(default_factory=list)
    latencies: list[tuple[float, float]] = field(default_factory=list)  # of the modest publisher: when, and ms
    modest_refused: int = 0

    def between(self, from_s: float, to_s: float = float("inf")) -> list[Sample]:
        """The samples that are nearest to these times, and those between them."""
        ends = (min(at_s, self.samples[-1].at_s) for at_s in (from_s, to_s))
        first, last = (min(self.samples, key=lambda one: abs(one.at_s - at_s)).at_s for at_s in ends)
        return [one for one in self.samples if first <= one.at_s <= last]

    def lowest_rate(self, from_s: float, window_s: float) -> float:
        """Of all windows that begin at a sample after `from_s`."""
        starts = [one.at_s for one in self.between(from_s, self.samples[-1].at_s - window_s)]
        if not starts:
            raise Failed(f"no window of {window_s:g} s after the first {from_s:g} s; measure for longer")
        return min(rate(self.between(start, start + window_s)) for start in starts)

    def modest_ms(self, from_s: float = 0, to_s: float = float("inf")) -> list[float]:
        return [ms for at_s, ms in self.latencies if from_s <= at_s <= to_s]

    def publish_modestly(self, clients: Sequence[BrokerClient], began: float) -> None:
        """One small event, to each broker in turn, from the same address as the load."""
        sent = time.monotonic()
        try:
            status = clients[len(self.latencies) % len(clients)].request("POST", "/v1/events/bench/modest", "1").status
        except Unreachable:
            status = 0
        self.modest_refused += status != 201
        self.latencies.append((sent - began, (time.monotonic() - sent) * 1000))

    def curves(self) -> dict[str, list[tuple[float, float]]]:
        """For the chart: seconds and value."""
        points: dict[str, list[tuple[float, float]]] = {RATE: [], BACKLOG: [], MODEST_P99: []}
        for number, one in enumerate(self.samples[1:], 1):
            points[RATE].append((one.at_s, rate(self.samples[max(0, number - RATE_SAMPLES) : number + 1])))
            points[BACKLOG].append((one.at_s, one.backlog / MIB))
            if latencies := self.modest_ms(self.samples[max(0, number - P99_SAMPLES)].at_s, one.at_s):
                points[MODEST_P99].append((one.at_s, quantile(latencies, 0.99)))
        return points
