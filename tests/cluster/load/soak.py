#!/usr/bin/env python3
"""Injects faults into a cluster under load, and checks at the end what its clients saw.

    soak.py --seconds 900 --kills 100 [--seed N]    both bounds must be reached

(FAULTS 1, 9, 16, 30, 31, 32, 33, 36, 58, 60, 76, 77)

Three writers repeat each event until it is acknowledged, a linear reader reads the topic's length, and subscribers
follow it by SSE and by WebSocket (soak_subscribers.py). Beside them, a client for each feature checks its guarantee
(soak_features.py), while the nodes pack, evict to a bucket and sweep it. The load is light. The seed determines the
faults: kill -9 of the leader, of any node, of a majority, of all; SIGSTOP and SIGCONT; leadership transfers; members
3 -> 5 -> 3; outages of the bucket; a member that is cut off; slow disks and thin links, which last through another
fault. At the end, no acknowledged event is lost or stored twice, the history is linearizable, the subscribers missed
nothing, all nodes serve identical bytes and have the same digest, and a restore from the bucket is complete.
"""

import argparse
import collections
import json
import random
import statistics
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import Unreachable
from cluster import LOOPBACK, TIME_FACTOR, free_ports, wait_until
from evicting import bucket_of, wait_until_safe
from history import History, Reader, Writer
from limping import SlowMachine, WiredCluster
from s3_stand_in import open_bucket_server
from soak_features import FEATURES, check_restore
from soak_subscribers import SUBSCRIBERS
from workload import Subscriber

TOPIC = "soak/log"
BACK_S = 60  # until the cluster has a leader again and its clients continue
PACE_S = 0.15  # of each writer, and of the reader
# So that the faults also hit cuts, merges, compaction, evictions, sweeps and snapshots with packs.
FLAGS = """--segment-bytes 1MiB --pack-after 4s --compact-tombstones 4s --bucket-keep-local 2s --bucket-tail-every 1s
--bucket-delete-after 20s""".split()
SLOW_FSYNCS_S = (0.05, 0.4)
LONG_ROUND_TRIPS_S = (0.03, 0.15)
THIN_BYTES_PER_S = 250_000
# A sanitizer replaces the same functions as the slow machine.
HAS_SLOW_DISKS = TIME_FACTOR == 1


class Soak:
    def __init__(self, seed):
        self.seed = seed
        self.features = []
        self.kafka = {}  # addresses, by the name of the member
        self.machines = {}  # by broker
        self.dice = random.Random(seed)
        self.counts = collections.Counter()
        self.without_leader_ms = []
        self.history = History()
        self.names = 3

    def run(self, seconds, kills):
        with open_bucket_server() as self.bucket, WiredCluster(start=False) as self.cluster:
            for broker in self.cluster:
                self.configure(broker)
            self.cluster.start_all()
            self.cluster.wait_for_leader()
            self.cluster.wait_for_level()
            self.ports = [broker.http_port for broker in self.cluster]  # shared with the clients: members come and go
            self.writers = [Writer(self.ports, self.history, TOPIC, prefix, PACE_S) for prefix in "abc"]
            self.reader = Reader(self.ports, self.history, TOPIC, PACE_S)
            for feature in (*FEATURES, *SUBSCRIBERS):
                self.features.append(feature(self))
            subscriber = Subscriber(self.ports, TOPIC)
            for thread in (*self.writers, self.reader, *self.features):
                thread.start()
            self.wait_for_progress()
            subscriber.start()
            end = time.monotonic() + seconds
            next_line = time.monotonic() + 30
            while time.monotonic() < end or self.counts["kills"] < kills:
                self.hurt()
                self.cluster.check_nobody_fell_over()
                if time.monotonic() > next_line:
                    next_line += 30
                    print(f"  {self.summary()}", flush=True)
            self.calm()
            return self.check(subscriber)

    def configure(self, broker):
        self.kafka[broker.name] = f"{LOOPBACK}:{free_ports(1)[0]}"
        broker.extra = [*FLAGS, *self.bucket.flags, "--kafka", self.kafka[broker.name]]
        if HAS_SLOW_DISKS:
            self.machines[broker] = SlowMachine(broker)

    def kafka_addresses(self):
        return ",".join(self.kafka[broker.name] for broker in self.cluster)

    # --- faults

    def hurt(self):
        faults = {
            self.kill_leader: 6,
            self.kill_any: 3,
            self.kill_two: 1,
            self.kill_all: 1,
            self.freeze_leader: 2,
            self.freeze_any: 1,
            self.transfer: 2,
            self.grow_and_shrink: 1,
            self.stop_bucket: 1,
            self.cut_off: 1,
            self.slow_disks: 2 if HAS_SLOW_DISKS else 0,
            self.thin_links: 2,
        }
        fault = self.dice.choices(list(faults), faults.values())[0]
        fault()
        self.wait_for_progress()
        self.pause(3.0)  # slow work, such as a purge, ends only between faults

    def kill_leader(self):
        leader = self.cluster.wait_for_leader()
        term = leader.status()["term"]
        struck = time.monotonic()
        leader.kill()
        self.counts["kills"] += 1
        wait_until(lambda: self.leads_later(leader, term), BACK_S, "a new leader", every_s=0.02)
        self.without_leader_ms.append((time.monotonic() - struck) * 1000)
        self.wait_for_progress()
        leader.start()

    def leads_later(self, killed, term):
        for broker in self.cluster.running():
            state = broker.status() if broker is not killed else None
            if state and state["role"] == "leader" and state["term"] > term:
                return True
        return False

    def kill(self, brokers):
        for broker in brokers:
            broker.strike()
        for broker in brokers:
            broker.kill()
        self.counts["kills"] += len(brokers)
        self.pause(1.0)
        for broker in brokers:
            broker.start()

    def kill_any(self):
        self.kill([self.dice.choice(self.cluster.brokers)])

    def kill_two(self):
        self.kill(self.dice.sample(self.cluster.brokers, 2))

    def kill_all(self):
        self.kill(self.cluster.brokers)

    def freeze_leader(self):
        self.freeze(self.cluster.wait_for_leader())

    def freeze_any(self):
        self.freeze(self.dice.choice(self.cluster.brokers))

    def freeze(self, broker):
        broker.freeze()
        self.counts["freezes"] += 1
        self.pause(3.0)
        broker.thaw()

    def transfer(self):
        leader = self.cluster.wait_for_leader()
        if self.admin(leader, "POST", "/v1/cluster/transfer"):
            self.counts["transfers"] += 1

    def stop_bucket(self):
        self.bucket.stop()
        self.counts["outages"] += 1
        self.pause(5.0)
        self.bucket.start()

    def cut_off(self):
        """One member cannot send, or cannot receive."""
        one, everybody = [self.dice.choice(self.cluster.brokers)], self.cluster.brokers
        self.cluster.cut(*self.dice.choice([(one, everybody), (everybody, one)]))
        self.counts["cuts"] += 1
        self.pause(10.0)
        self.cluster.cut([], [])

    def slow_disks(self):
        brokers = self.dice.sample(self.cluster.brokers, self.dice.randint(1, 3))
        for broker in brokers:
            self.machines[broker].delay_fsyncs(self.dice.choice(SLOW_FSYNCS_S))
        self.counts["slow disks"] += len(brokers)
        self.limp()
        for broker in brokers:
            self.machines[broker].delay_fsyncs(0)

    def thin_links(self):
        self.cluster.shape(self.dice.choice(LONG_ROUND_TRIPS_S), THIN_BYTES_PER_S)
        self.counts["thin links"] += 1
        self.limp()
        self.cluster.shape(0, 0)

    def limp(self):
        """The cluster must go on, also through another fault."""
        self.wait_for_progress()
        self.dice.choice([self.kill_leader, self.kill_any, self.freeze_any, self.transfer])()
        self.wait_for_progress()

    def grow_and_shrink(self):
        """Adds two members, then removes two of the five. Learners catch up under load, and leaders may be removed."""
        for _ in range(2):
            self.grow()
            self.wait_for_progress()
        self.kill_leader()
        for broker in self.dice.sample(self.cluster.brokers, 2):
            self.cluster.wait_for_leader()
            self.shrink(broker)
            self.wait_for_progress()

    def grow(self):
        self.names += 1
        broker = self.cluster.new_broker(f"n{self.names}")
        self.configure(broker)
        broker.start()
        wait_until(broker.status, BACK_S, f"{broker.name} serves")
        body = json.dumps({"node": broker.name})
        wait_until(
            lambda: self.role_of(broker) or self.admin(self.leader(), "POST", "/v1/cluster/members", body),
            BACK_S,
            f"{broker.name} is admitted",
            every_s=0.1,
        )
        wait_until(
            lambda: self.role_of(broker) not in (None, "learner"), BACK_S, f"{broker.name} is a voter", every_s=0.1
        )
        self.cluster.brokers.append(broker)
        self.ports.append(broker.http_port)
        self.counts["members added"] += 1

    def shrink(self, broker):
        path = f"/v1/cluster/members/{broker.name}"
        wait_until(
            lambda: not self.role_of(broker) or self.admin(self.leader(), "DELETE", path),
            BACK_S,
            f"{broker.name} is removed",
            every_s=0.1,
        )
        self.ports.remove(broker.http_port)
        self.cluster.brokers.remove(broker)
        self.pause(0.5)  # a removed member must not disturb the others
        broker.kill()
        self.counts["members removed"] += 1

    def leader(self):
        return wait_until(lambda: next((b for b in self.cluster if self.leads(b)), None), BACK_S, "a leader")

    def leads(self, broker):
        state = broker.status()
        return state is not None and state["role"] == "leader"

    def role_of(self, broker):
        """Returns the broker's role as the leader sees it; None if it is not a member."""
        state = self.leader().status()
        roles = {member["node"]: member["role"] for member in state["members"]} if state else {}
        return roles.get(broker.name)

    def admin(self, broker, method, path, body=None):
        """Sends a change; returns True if it was made. It may be refused (another change is in progress) or lost (the
        leader changes)."""
        try:
            answer = broker.client.request(method, path, body, {"Content-Type": "application/json"}, timeout=15)
        except Unreachable:
            return False
        return answer.status < 300

    # --- waiting

    def pause(self, seconds_max):
        """Waits while a fault lasts; the load continues."""
        threading.Event().wait(self.dice.uniform(0.05, seconds_max))

    def wait_for_progress(self):
        counts = [len(writer.ack_times) for writer in self.writers]

        def all_went_on():
            for client in (*self.writers, self.reader, *self.features):
                assert not client.surprises, client.surprises
            return all(len(writer.ack_times) >= count + 3 for writer, count in zip(self.writers, counts))

        wait_until(all_went_on, BACK_S, "every writer goes on", every_s=0.02)

    def calm(self):
        for broker in self.cluster:
            broker.thaw()
        self.cluster.start_all()
        self.cluster.wait_for_leader(bound_s=BACK_S)
        for client in (*self.writers, self.reader):
            client.stop()
        for feature in self.features:
            feature.finishing.set()
        for feature in self.features:
            feature.finish()

    # --- verdict

    def check(self, subscriber):
        cluster = self.cluster
        events = cluster.wait_for_leader().client.events(TOPIC)
        cluster.wait_for_position(events[-1]["position"], bound_s=BACK_S * 5)
        wait_until(lambda: len(subscriber.events) >= len(events), BACK_S * 5, "the subscriber has seen all events")
        subscriber.stop()
        found = self.history.violations([event["id"] for event in events])
        if [event["offset"] for event in events] != list(range(len(events))):
            found.append("offsets have holes")
        if [event["position"] for event in subscriber.events] != [event["position"] for event in events]:
            found.append("the subscriber missed events or saw some twice")
        if len({broker.client.read_all(TOPIC) for broker in cluster}) != 1:
            found.append("the nodes do not serve identical bytes")
        for check in (*(feature.check for feature in self.features), self.check_digests, self.check_bucket):
            try:
                check()
            except AssertionError as error:
                found.append(f"{check.__qualname__}: {error}")
        return found, len(events)

    def check_digests(self):
        def agree():
            verified = self.leader().client.request("POST", "/v1/cluster/verify?timeout=5s")
            assert not verified.json().get("differ"), repr(verified)
            return len(verified.json().get("agree", ())) == len(self.cluster.brokers)

        wait_until(agree, BACK_S, "all members have the same digest", 0.2)

    def check_bucket(self):
        began = time.monotonic()
        wait_until(lambda: bucket_of(self.leader())["evicted_packs"] > 0, BACK_S, "packs are evicted", 0.2)
        wait_until_safe(self.cluster.brokers, BACK_S)
        for broker in self.cluster:
            assert not bucket_of(broker)["bad_packs"], bucket_of(broker)
            broker.kill()
        source = ["--from-bucket", *self.bucket.flags[1:], "--verify", "--refer"]
        check_restore(self, began, *source, flags=[*self.bucket.flags, "--bucket-read-only=true"])

    def summary(self):
        acked = sum(len(writer.ack_times) for writer in self.writers)
        everything = sum((feature.counts.copy() for feature in self.features), self.counts)
        counts = ", ".join(f"{what} {count}" for what, count in sorted(everything.items()))
        return f"{acked} events acknowledged, linear reads {len(self.history.reads)}; {counts}"

    def report(self, found, stored, seconds):
        gaps = [
            (after - before) * 1000
            for writer in self.writers
            for before, after in zip(writer.ack_times, writer.ack_times[1:])
        ]
        duplicates = sum(writer.duplicates for writer in self.writers)
        print(f"{seconds:.0f} s: {self.summary()}")
        repeats = f"{duplicates} repeats answered as duplicates"
        print(f"{stored} events stored, {repeats}; longest publish gap {max(gaps):.0f} ms")
        if self.without_leader_ms:
            times = sorted(self.without_leader_ms)
            median = statistics.median(times)
            print(f"time without leader over {len(times)} kills: median {median:.0f} ms, max {times[-1]:.0f} ms")
        print(
            "\n".join(found[:20])
            if found
            else "0 lost, 0 doubled, linearizable, the subscribers missed 0, all features hold",
            flush=True,
        )


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--seconds", type=float, default=900)
    arguments.add_argument("--kills", type=int, default=100)
    arguments.add_argument("--seed", type=int, default=None)
    chosen = arguments.parse_args()
    seed = chosen.seed if chosen.seed is not None else random.SystemRandom().randrange(1 << 32)
    print(f"soak --seed {seed}", flush=True)
    began = time.monotonic()
    soak = Soak(seed)
    found, stored = soak.run(chosen.seconds * TIME_FACTOR, chosen.kills)
    soak.report(found, stored, time.monotonic() - began)
    sys.exit(1 if found else 0)


if __name__ == "__main__":
    main()
