"""Publishes the same events to weir and to other brokers. Its --help says what is fair about it and what is not."""

from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial

from . import packages, peers
from .plan import Benchmark, Failed, Figures, Run, Table, Trial, single
from .testbed import EXTRA_BOUND_S, RATE, Testbed, figures_of, generate

SENT_AGAIN = 1000
JSON_BYTES = 200
# With the default of 1 GiB, weir would pack little or nothing in the first minute.
SHORT_LOG = {"WEIR_PACK_LOG_BYTES": "128MiB"}
WEIRS = {
    "weir, 3 nodes, weir.bin.v1 in batches of up to 100": "bin",
    "weir, 3 nodes, weir.json.v1, one event per message": "ws",
}


@contextmanager
def publisher(
    trial: Trial, broker: str | peers.Peer, env: dict[str, str] | None = None
) -> Iterator[Callable[[int, str], Run]]:
    """Starts a peer, or weir for a protocol. Yields what publishes to it with that many in flight and these options."""
    payload = f"--payload {trial.options.payload}"
    bound_s = max(trial.options.seconds, EXTRA_BOUND_S)
    if isinstance(broker, str):
        with Testbed(trial, env=env) as bed:

            def to_weir(in_flight: int, options: str) -> Run:
                batch = min(100, in_flight) if broker == "bin" else 1
                load = f"pub --protocol {broker} --batch {batch} --in-flight {in_flight} {payload} {options}"
                return generate(trial, bed.command(load), bound_s)

            yield to_weir
        return
    with peers.Servers(trial.options.dir, packages.unpack(packages.PEERS)) as servers:
        leader = broker.start(servers)
        command = [trial.weir.parent / "weir_peers", "--peer", broker.peer, "--server", leader, "--topic", "bench"]
        command += ["--pids", ",".join(str(process.pid) for process in servers.processes), *payload.split()]
        yield lambda count, options: generate(trial, [*command, "--in-flight", count, *options.split()], bound_s)


def publish(broker: str | peers.Peer, in_flight: int, has_ids: bool, trial: Trial) -> Figures:
    times = f"--seconds {trial.options.seconds} --warm-up {trial.options.warm_up}"
    with publisher(trial, broker) as run:
        return figures_of(run(in_flight, times if has_ids else f"{times} --no-ids"))


def publish_for_long(broker: str | peers.Peer, trial: Trial) -> Figures:
    """JSON with random ids, for so long that weir has to pack what it takes."""
    options = trial.options
    longer = {"payload": JSON_BYTES, "warm_up": options.lasting_after, "seconds": options.lasting_seconds}
    with publisher(replace(trial, options=Namespace(**vars(options) | longer)), broker, SHORT_LOG) as run:
        times = f"--seconds {options.lasting_seconds} --warm-up {options.lasting_after}"
        return figures_of(run(options.in_flight, f"--data json {times}"))


def recognise(broker: str | peers.Peer, trial: Trial) -> Figures:
    """Proves that the broker looks at ids."""
    tenth = "10%" if isinstance(broker, str) else "0.1"
    with publisher(trial, broker) as run:
        done = run(1000, f"--events {10 * SENT_AGAIN} --dup {tenth} --warm-up 0 --seconds {EXTRA_BOUND_S}")
    return {f"recognised of {SENT_AGAIN:,} duplicates": done["totals"]["duplicates"]}


def tables(options: Namespace) -> list[Table]:
    names = set(options.peers.split(",")) - {""}
    if unknown := names - {peer.peer for peer in peers.PEERS}:
        raise Failed(f"--peers: there is no peer '{min(unknown)}'")
    others = {peer.name: peer for peer in peers.PEERS if peer.peer in names}
    brokers: dict[str, str | peers.Peer] = {**WEIRS, **others}
    on_disk = dict.fromkeys(WEIRS, peers.MAJORITY) | {row: peer.on_disk for row, peer in others.items()}
    windows = dict.fromkeys(WEIRS, peers.WHILE_STORED) | {row: peer.dedup for row, peer in others.items()}

    def mode(name: str, title: str, in_flight: int, has_ids: bool) -> Table:
        steps = [single(row, partial(publish, brokers[row], in_flight, has_ids)) for row in brokers]
        return Table(name, title, steps, (RATE,), notes={title: "on disk before the ack?", **on_disk}, chart="bars")

    count = options.in_flight
    proofs = [single(row, partial(recognise, brokers[row])) for row in windows]
    lasting = f"{count:,} in flight, JSON with ids, after {options.lasting_after:g} s"
    logs = [*WEIRS, *(row for row, peer in others.items() if peer.peer == "nats")]
    for_long = [single(row, partial(publish_for_long, brokers[row])) for row in logs]
    return [
        mode("with_ids", f"{count:,} in flight, with ids", count, True),
        mode("without_ids", f"{count:,} in flight, without ids", count, False),
        mode("one_outstanding", "one outstanding, with ids", 1, True),
        Table("lasting", lasting, for_long, (RATE,), notes={lasting: "on disk before the ack?", **on_disk}),
        Table("deduplication", "deduplication", proofs, notes={"deduplication": "remembers an id", **windows}),
    ]


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--peers", default="nats,redis,etcd", help="the other brokers")
    parser.add_argument("--payload", type=int, default=128, help="bytes of an event")
    parser.add_argument("--in-flight", type=int, default=1000, help="events without a response")
    parser.add_argument("--lasting-after", type=float, default=15, help="the warm-up of the table `lasting`")
    parser.add_argument("--lasting-seconds", type=float, default=20, help="how long that table measures")


COMPARE = Benchmark(
    "compare", "weir beside NATS JetStream, Redis and etcd", tables, add_options, 5, needs=["weir_peers"]
)
