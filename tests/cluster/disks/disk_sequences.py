#!/usr/bin/env python3
"""Seeded sequences of filling, removing, retention, purging and restarting, on small file systems (FAULTS 42).

    disk_sequences.py --seeds 50 [--first N] [--jobs N]

Odd seeds have one node, and even ones three. Publishing must resume whenever a third of the data is removed, a purge
and small writes must finish on a full disk, and every event that is retained must be served by every node. A purge
waits for a member that has no room to catch up, until that third is removed.
"""

import argparse
import concurrent.futures
import itertools
import json
import random
import re
import sys
import time
import traceback
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from any_broker import AnyBroker
from broker_client import Unreachable
from cluster import Cluster, wait_until
from evicting import ELECTION, Noise, problem_of
from small_disk import MIB, SmallDisk

ROUNDS = 2
BOUND_S = 60
# A refusal that lasts this long does not come from packs whose log files are about to go.
FULL_FOR_S = 1
# Freeing space takes many steps, each at a tick.
FLAGS = ["--tick-ms", "4"]
# They take more than the room that a full node has left.
SMALL_WRITES = 400
NO_ROOM_FOR_SNAPSHOT = re.compile("is requested again: .*(No space left|no room)")


def describe(broker, disk):
    """What takes the space of a node's disk."""
    files = sorted((path.name[:28], path.stat().st_blocks // 2) for path in disk.view.rglob("*") if path.is_file())
    status = {key: value for key, value in (broker.status() or {}).items() if key.endswith("_index") or key == "role"}
    listed = ", ".join(f"{name.replace('0' * 12, '')} {kib}" for name, kib in files)
    return f"{broker.name} {status}, KiB: free {disk.free_bytes() // 1024}, {listed}"


class Sequence:
    def __init__(self, seed):
        self.dice = random.Random(seed)
        self.members = 1 if seed % 2 else 3
        self.disk_bytes = self.dice.choice((12, 20)) * MIB
        self.first_offsets = {}  # by the Noise of each topic that exists
        self.waiting_purges = []  # their indexes
        self.names = (f"t{number}" for number in itertools.count())
        self.steps = [f"{self.members} x {self.disk_bytes // MIB} MiB"]
        # Drawn at once, because later draws depend on how much the disks have taken.
        self.rounds = [
            (
                self.dice.sample((self.restart, self.purge_a_little, self.write_small), self.dice.randint(0, 2)),
                self.dice.choice((self.remove_topics, self.remove_topics, self.lower_retention)),
                self.dice.sample((self.restart, self.purge), self.dice.randint(0, 1)),
            )
            for _ in range(ROUNDS)
        ]

    def run(self):
        with Cluster(self.members, start=False) as self.cluster:
            disks = [SmallDisk(self.cluster.folder / f"disk-{each.name}", self.disk_bytes) for each in self.cluster]
            try:
                self.start(disks)
                for steps in self.rounds:
                    self.fill_and_empty(*steps)
                self.check_served()
            except AssertionError as failure:
                failure.add_note("\n".join(map(describe, self.cluster, disks)))
                raise
            finally:
                for disk in disks:
                    disk.close()

    def start(self, disks):
        packing = self.dice.choice(([], ["--pack-after", "1s"]))
        for broker, disk in zip(self.cluster, disks):
            if not disk.mounted:
                skips.skip(disk.why_not)
            broker.data, broker.prefix, broker.extra = disk.at / broker.name, disk.prefix, FLAGS + packing
        self.cluster.start_all()
        self.cluster.wait_for_leader()
        self.cluster.wait_for_level()
        self.any = AnyBroker(broker.http_port for broker in self.cluster)

    def fill_and_empty(self, while_full, removal, afterwards):
        self.step(self.fill)
        for step in while_full:
            self.step(step)
        before = self.retained_bytes()
        self.step(removal, before * 2 // 3)
        for step in afterwards:
            self.step(step)
        self.step(self.resume, (before - self.retained_bytes()) // 4)
        while self.waiting_purges:
            self.wait_for_purge(self.waiting_purges.pop())

    def step(self, step, *arguments):
        self.steps.append(step.__name__)
        step(*arguments)
        self.cluster.check_nobody_fell_over()

    # --- publishing

    def new_topic(self, event_bytes):
        noise = Noise(next(self.names), event_bytes)
        self.first_offsets[noise] = 0
        return noise

    def try_to_publish(self, broker, noise):
        """Returns the problem, if there is one. The next call then sends the same event."""
        try:
            problem = problem_of(noise.send(broker, [noise.count]))
        except Unreachable:
            problem = "no-leader"
        assert problem in ("", "disk-full", "overloaded", *ELECTION), problem
        noise.count += 0 if problem else 1
        return problem

    def fill(self):
        """Topics take turns in runs. With short ones, every pack has all of them."""
        topics = [self.new_topic(self.dice.choice((15_000, 40_000))) for _ in range(self.dice.randint(3, 6))]
        run = self.dice.choice((1, 1, 12))
        broker = self.dice.choice(self.cluster.brokers)
        for noise in (each for each in itertools.cycle(topics) for _ in range(run)):
            began = time.monotonic()

            def outcome():
                problem = self.try_to_publish(broker, noise)
                has_data = self.retained_bytes() > self.disk_bytes // 4
                is_full = problem == "disk-full" and has_data and time.monotonic() > began + FULL_FOR_S
                return "full" if is_full else "" if problem else "stored"

            if wait_until(outcome, BOUND_S, "a quarter of the disk is for events", 0.1) == "full":
                break
        for noise in topics:  # an event whose outcome was unknown may be stored
            found = self.any.ask(f"/v1/events/{noise.topic}?consistency=linear", method="HEAD")
            noise.count = int(found.headers["weir-next"]) if found.status == 200 else 0

    def resume(self, wanted_bytes):
        noise = self.new_topic(20_000)
        for broker in itertools.cycle(self.cluster):
            if noise.total_bytes >= wanted_bytes:
                return
            wait_until(
                lambda: not self.try_to_publish(broker, noise),
                BOUND_S,
                lambda: f"{broker.name} takes events again: {noise.total_bytes} of {wanted_bytes} bytes",
                0.1,
            )

    # --- what an operator does

    def retained_bytes(self):
        return sum((noise.count - first) * noise.event_bytes for noise, first in self.first_offsets.items())

    def change(self, method, path, body=None):
        """Small writes may have to wait until the entries of earlier ones are freed."""

        def response():
            got = self.any.ask(path, body and json.dumps(body), method=method)
            return got if got.status != 507 else None

        got = wait_until(response, BOUND_S, f"{method} {path} on a full disk", 0.05)
        assert got.status < 300 or (method, got.status) == ("DELETE", 404), f"{method} {path}: {got!r}"
        return got

    def remove(self, noise):
        self.change("DELETE", f"/v1/topics/{noise.topic}")
        del self.first_offsets[noise]

    def remove_topics(self, left_bytes):
        while self.retained_bytes() > left_bytes:
            self.remove(self.dice.choice(list(self.first_offsets)))

    def keep(self, noise, count):
        path = f"/v1/topics/{noise.topic}"
        self.change("PATCH", path, {"retention": {"count": count}})
        self.first_offsets[noise] = noise.count - count

    def wait_for_retention(self):
        for noise, first in self.first_offsets.items():
            path = f"/v1/topics/{noise.topic}"
            if first > 0:
                wait_until(lambda: self.change("GET", path).json()["first_offset"] == first, BOUND_S, path, 0.1)

    def lower_retention(self, left_bytes):
        share = left_bytes / self.retained_bytes()
        for noise, first in list(self.first_offsets.items()):
            if kept := int((noise.count - first) * share):
                self.keep(noise, kept)
            else:
                self.remove(noise)
        self.wait_for_retention()

    def begin_purge(self):
        return self.any.ask("/v1/cluster/purge?timeout=5s").json()["index"]

    def wait_for_purge(self, index, is_excused=lambda broker: False):
        def is_erased():
            purged = self.any.ask(f"/v1/cluster/purge?timeout=5s&index={index}")
            erased = purged.json()["erased"] if purged.status == 200 else []
            return len(erased) > self.members // 2 and all(b.name in erased or is_excused(b) for b in self.cluster)

        wait_until(is_erased, BOUND_S, "the purge finishes", 0.1)

    def purge(self):
        self.wait_for_purge(self.begin_purge())

    def purge_a_little(self):
        """The disk stays full."""
        noise, first = max(self.first_offsets.items(), key=lambda each: each[0].count - each[1])
        self.keep(noise, noise.count - first - 1)
        self.wait_for_retention()
        index = self.begin_purge()

        def cannot_catch_up(broker):
            status = broker.status()
            return status and status["applied_index"] < index and NO_ROOM_FOR_SNAPSHOT.search(broker.log_text())

        self.wait_for_purge(index, cannot_catch_up)
        self.waiting_purges.append(index)

    def write_small(self):
        for _ in range(SMALL_WRITES):
            self.change("PUT", "/v1/groups/g", {"pattern": "unused", "cursor": "latest"})

    def restart(self):
        for broker in self.dice.sample(self.cluster.brokers, self.dice.choice((1, self.members))):
            broker.restart()
        self.cluster.wait_for_leader()

    def check_served(self):
        self.cluster.wait_for_position(self.cluster.wait_for_leader().status()["position"])
        for (noise, first), broker in itertools.product(self.first_offsets.items(), self.cluster):
            if noise.count > first:
                noise.check_served(broker, first)
        self.any.close()


def try_seed(seed):
    """Returns whether it holds, and a line about it."""
    sequence, began = Sequence(seed), time.monotonic()
    try:
        sequence.run()
        failure = ""
    except Exception:
        failure = f"\nFAILED\n{traceback.format_exc()}"
    return not failure, f"seed {seed}, {time.monotonic() - began:.0f} s: {', '.join(sequence.steps)}{failure}"


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--seeds", type=int, default=50)
    arguments.add_argument("--first", type=int, default=1)
    arguments.add_argument("--jobs", type=int, default=4, help="a sequence mostly waits")
    chosen = arguments.parse_args()
    held = 0
    with concurrent.futures.ProcessPoolExecutor(chosen.jobs) as pool:
        for holds, line in pool.map(try_seed, range(chosen.first, chosen.first + chosen.seeds)):
            held += holds
            print(line, flush=True)
    print(f"{held} of {chosen.seeds} sequences hold")
    sys.exit(0 if held == chosen.seeds else 1)


if __name__ == "__main__":
    main()
