"""What it costs a follower's readers that they see the writes that it has acknowledged."""

import time
from argparse import Namespace
from functools import partial

from .plan import Benchmark, Figures, Table, Trial, single
from .testbed import P50, P99, RATE, Testbed, ask, meanwhile, quantile

FLOOD = "pub --protocol bin --batch 100 --in-flight 1000"
IDLE, LEADER, FOLLOWER = "no writes", "a flood through the leader", "a flood through the follower"
PAUSE_S = 0.001


def measure(row: str, trial: Trial) -> Figures:
    bed = Testbed(trial)
    follower, leader, _ = bed
    if row == FOLLOWER:
        # `weir bench` takes an address that members share for a proxy, and sends everything there.
        bed.connect = ["--server", follower.http_address]
        for broker in bed:
            broker.env["WEIR_HTTP_ADVERTISE"] = follower.http_address
    figures: Figures = {}
    with bed:
        bed.make_leader(leader)
        ask(leader.client, "POST", "/v1/events/table?key=k", 1)
        ask(follower.client, "GET", "/v1/keys/table?key=k&consistency=linear")
        with meanwhile(partial(ask, follower.client, "GET", "/v1/keys/table?key=k"), PAUSE_S) as took_ms:
            if row == IDLE:
                time.sleep(trial.options.seconds)
            else:
                run = bed.run(FLOOD)
                figures = {f"a commit, {name} ms": run["publish_us"][name] / 1000 for name in ("p50", "p99")}
                figures[RATE] = run["events_per_s"]
    return {P50: quantile(took_ms, 0.5), P99: quantile(took_ms, 0.99)} | figures


def tables(_: Namespace) -> list[Table]:
    return [Table("reads", "a read beside", [single(row, partial(measure, row)) for row in (IDLE, LEADER, FOLLOWER)])]


READS = Benchmark("reads", "reads at a follower, beside writes", tables, seconds=2, warm_up=0)
