#!/usr/bin/env python3
"""Sixteen workers of an ordered group nack at random, lose responses and are killed, and so are twenty leaders. No key
is out of order or held twice, and each result is stored once (FAULTS 1, 58, 62, 76).

Each worker writes down when it got a claim, and when it began to give it up. $WEIR_SEED repeats the random choices."""

import collections
import json
import multiprocessing
import os
import random
import signal
import sys
import time
import unittest
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from any_broker import AnyBroker
from api_case import Json, progress_of, seconds_of
from broker_client import Answer
from cluster import TIME_FACTOR, Cluster, die_with_parent, wait_until

WORKERS, KEYS, STEPS, LEADER_KILLS = 16, 10_000, 2, 20
# The events of so many keys are interleaved, so that workers would get those of one key at the same time.
KEYS_AT_ONCE = 50
NACKED, LOST = 0.05, 0.05
LEASE = f"{int(2 * TIME_FACTOR)}s"
GROUP, ORDERS, RESULTS = "/v1/groups/pipeline", "orders", "results"
# Log time is the median of clocks that were read a moment ago.
CLOCK_ERROR_S = 0.05
FAST_ELECTIONS = ["--election-timeout-min-ms", "200", "--election-timeout-max-ms", "400"]

Step = tuple[int, int]  # a key, and the number of an event among those of that key


@dataclass
class Hold:
    """The time in which a worker was certain to have a lease."""

    lease: str
    claim_id: str
    steps: list[Step]
    since: float
    until: float


class Worker:
    def __init__(self, ports: Sequence[int], journal: Path, seed: int) -> None:
        self.dice = random.Random(seed)
        self.broker = AnyBroker(self.dice.sample(ports, len(ports)))
        self.journal = os.open(journal, os.O_WRONLY | os.O_APPEND)
        self.draw_claim_id()

    def draw_claim_id(self) -> None:
        self.claim_id = f"{self.dice.getrandbits(64):x}"

    def note(self, kind: str, **about: object) -> None:
        os.write(self.journal, json.dumps({"kind": kind, "at": time.time(), **about}).encode() + b"\n")

    def ask(self, path: str, body: Json | None = None, key: str | None = None) -> tuple[Answer, Json | None]:
        """Returns the response and its claim. Some responses are dropped, and the request is sent to another node."""
        while True:
            response = self.broker.ask(path, body and json.dumps(body), key)
            assert response.status in (200, 201, 204, 409), f"{path}: {response!r}"
            content = response.json() if response.status in (200, 201) else {}
            claim = content if "events" in content else content.get("next")
            if claim:
                steps = [event["data"] for event in claim["events"]]
                self.note("got", lease=claim["lease"], claim_id=self.claim_id, steps=steps, expires=claim["expires"])
            if self.dice.random() >= LOST:
                return response, claim
            self.note("lost")
            self.broker.clients.rotate(1)

    def finish(self, claim: Json) -> Json | None:
        """Stores results without ids, so that only the lease keeps them from being stored twice."""
        lease, events = claim["lease"], claim["events"]
        self.note("leaves", lease=lease)
        done = self.dice.randrange(len(events)) if self.dice.random() < NACKED else len(events)
        results = [{"topic": RESULTS, "data": [*event["data"], lease]} for event in events[:done]]
        if done == len(events):
            query = f"next={self.dice.randint(1, 40)}&next_lease={LEASE}&claim_id={self.claim_id}"
            return self.ask(f"/v1/batch?{query}", {"publish": results, "commit": progress_of(claim)}, lease)[1]
        if done:
            commit = progress_of(claim) | {"cursor": events[done - 1]["cursor"]}
            self.ask("/v1/batch", {"publish": results, "commit": commit}, lease)
        self.note("nack")
        count = self.dice.choice(("true", "false"))
        self.ask(f"{GROUP}/nack?lease={lease}&delay={self.dice.choice((0, 20))}ms&count={count}")
        return None

    def claim(self) -> Json:
        claim = None
        while not claim:
            query = f"max={self.dice.randint(1, 40)}&lease={LEASE}&wait=1s&claim_id={self.claim_id}"
            claim = self.ask(f"{GROUP}/claim?{query}")[1]
        return claim

    def run(self) -> None:
        claim = None
        while True:
            claim = claim or self.claim()
            self.draw_claim_id()
            # The work: a round trip, during which the lease is certainly held.
            self.broker.ask("/healthz", method="GET")
            claim = self.finish(claim)


def work(ports: Sequence[int], journal: Path, seed: int) -> None:
    die_with_parent()
    Worker(ports, journal, seed).run()


def die_with_lease(ports: Sequence[int], journal: Path, seed: int) -> None:
    die_with_parent()
    Worker(ports, journal, seed).claim()
    os.kill(os.getpid(), signal.SIGKILL)


def orders(dice: random.Random) -> list[Json]:
    events = []
    for first in range(0, KEYS, KEYS_AT_ONCE):
        steps: collections.Counter[int] = collections.Counter()
        for key in dice.sample(range(first, first + KEYS_AT_ONCE), KEYS_AT_ONCE * STEPS, counts=[STEPS] * KEYS_AT_ONCE):
            events.append({"topic": ORDERS, "id": f"{key}.{steps[key]}", "key": f"k{key}", "data": [key, steps[key]]})
            steps[key] += 1
    return events


def holds_in(notes: Iterable[Json]) -> dict[str, Hold]:
    holds: dict[str, Hold] = {}
    for note in notes:
        if note["kind"] == "got":
            steps = [(key, step) for key, step in note["steps"]]
            hold = Hold(note["lease"], note["claim_id"], steps, note["at"], seconds_of(note["expires"]) - CLOCK_ERROR_S)
            first = holds.setdefault(hold.lease, hold)
            assert (first.claim_id, first.steps) == (hold.claim_id, steps), f"one lease, two claims: {first}, {hold}"
        elif note["kind"] == "leaves":
            holds[note["lease"]].until = min(holds[note["lease"]].until, note["at"])
    return holds


def overlaps(holds: Sequence[Hold]) -> Iterator[tuple[Hold, Hold]]:
    certain = sorted((hold for hold in holds if hold.since < hold.until), key=lambda hold: hold.since)
    return ((one, other) for one, other in zip(certain, certain[1:]) if other.since < one.until)


def violations(holds: dict[str, Hold], results: Sequence[tuple[int, int, str]], keys: int) -> Iterator[str]:
    """`results` are in the order of their topic, each with the lease under which it was stored."""
    stored, by_key, by_claim_id = (collections.defaultdict(list) for _ in range(3))
    finished_by = {(key, step): holds[lease] for key, step, lease in results}
    for key, step, _ in results:
        stored[key].append(step)
    yield from (f"results of key {key}: {stored[key]}" for key in range(keys) if stored[key] != list(range(STEPS)))
    for hold in holds.values():
        by_claim_id[hold.claim_id].append(hold)
        for key in {key for key, _ in hold.steps}:
            by_key[key].append(hold)
        for place, (key, step) in enumerate(hold.steps):
            before = finished_by.get((key, step - 1))
            if before and (key, step - 1) not in hold.steps[:place] and hold.since < before.until:
                yield f"out of order: step {step} of key {key} in {hold}, before the end of {before}"
    yield from (f"key {key} is held twice: {pair}" for key, some in by_key.items() for pair in overlaps(some))
    yield from (f"a retry got a second lease: {pair}" for some in by_claim_id.values() for pair in overlaps(some))


class Faults(unittest.TestCase):
    def setUp(self) -> None:
        seed = int(os.environ.get("WEIR_SEED", random.SystemRandom().randrange(1 << 32)))
        print(f"seed {seed}", flush=True)
        self.dice = random.Random(seed)
        self.cluster = Cluster(3, start=False)
        for broker in self.cluster:
            broker.extra = [*FAST_ELECTIONS, "--segment-bytes", "1MiB"]  # restarts begin at checkpoints
        self.cluster.start_now = True
        self.enterContext(self.cluster)
        self.ports = [broker.http_port for broker in self.cluster]
        self.broker = AnyBroker(self.ports)
        self.addCleanup(self.broker.close)
        self.journal = self.cluster.folder / "journal"
        self.journal.touch()
        self.workers: list[multiprocessing.Process] = []
        self.addCleanup(self.kill_workers, WORKERS)

    def start(self, job: Callable[[Sequence[int], Path, int], None]) -> multiprocessing.Process:
        arguments = (self.ports, self.journal, self.dice.getrandbits(64))
        worker = multiprocessing.get_context("fork").Process(target=job, args=arguments)
        worker.start()
        return worker

    def start_workers(self) -> None:
        while len(self.workers) < WORKERS:
            self.workers.append(self.start(work))

    def kill_workers(self, count: int) -> None:
        for worker in self.dice.sample(self.workers, min(count, len(self.workers))):
            worker.kill()
            worker.join()
            self.workers.remove(worker)

    def group(self) -> Json:
        self.assertEqual([worker.exitcode for worker in self.workers], [None] * WORKERS, "a worker has failed")
        self.cluster.check_nobody_fell_over()
        return self.broker.ask(GROUP, method="GET").json()

    def wait_for_results(self, count: int) -> None:
        def reached() -> bool:
            return self.broker.ask(f"/v1/topics/{RESULTS}", method="GET").json().get("next_offset", 0) >= count

        wait_until(reached, 90, lambda: f"{count} results: {self.group()}", 0.02)

    def test_order_holds_whoever_fails(self) -> None:
        created = self.broker.ask(GROUP, json.dumps({"pattern": ORDERS, "order": "key"}), method="PUT")
        self.assertIn(created.status, (200, 201), repr(created))
        events = orders(self.dice)
        part = len(events) // LEADER_KILLS
        for first in range(0, len(events), part):
            published = self.broker.ask("/v1/batch", json.dumps({"publish": events[first : first + part]}))
            self.assertIn(published.status, (200, 201), repr(published))
            if first == 0:  # the later kills may all hit idle workers
                self.start(die_with_lease).join(90)
                self.start_workers()
            # Killed workers keep their lanes for a while, so the others may be some parts behind.
            self.wait_for_results(max(first - part // 2, 1))
            self.group()
            self.kill_workers(1)
            self.start_workers()
            self.cluster.wait_for_leader().restart()
            self.cluster.wait_for_leader()
        self.wait_for_results(len(events))
        wait_until(lambda: self.group()["unfinished"] == 0, 60, lambda: f"all is finished: {self.group()}", 0.05)
        self.kill_workers(WORKERS)
        self.check_history()
        verified = self.broker.ask("/v1/cluster/verify").json()
        self.assertEqual((len(verified["agree"]), verified["differ"]), (3, []), verified)

    def check_history(self) -> None:
        notes = [json.loads(line) for line in self.journal.read_text().splitlines()]
        holds = holds_in(notes)
        results = [
            event["data"] for event in self.cluster.wait_for_leader().client.events(RESULTS, consistency="linear")
        ]
        self.assertEqual(list(violations(holds, results, KEYS))[:5], [])
        kinds = collections.Counter(note["kind"] for note in notes)
        print(f"{len(holds)} leases; notes of the workers: {dict(kinds)}")
        self.assertGreater(min(kinds["nack"], kinds["lost"]), 10)
        self.assertGreater(len(holds), kinds["leaves"], "no worker was killed with a lease")


class Checker(unittest.TestCase):
    def test_it_notices_each_kind_of_violation(self) -> None:
        first, second = Hold("L1", "a", [(0, 0)], 1, 2), Hold("L2", "b", [(0, 1)], 3, 4)
        right = [(0, 0, "L1"), (0, 1, "L2")]

        def found(results: Sequence[tuple[int, int, str]], *others: Hold) -> str:
            return "\n".join(violations({hold.lease: hold for hold in (first, second, *others)}, results, 1))

        self.assertEqual(found(right), "")
        for results in (right[:1], right[::-1], right + right[1:]):
            self.assertIn("results of key 0", found(results))
        self.assertIn("out of order", found(right, Hold("L3", "c", [(0, 1)], 0, 0.5)))
        self.assertIn("out of order", found(right, Hold("L3", "c", [(0, 1), (0, 0)], 0, 0.5)))
        self.assertIn("held twice", found(right, Hold("L3", "c", [(0, 0)], 0, 1.5)))
        self.assertIn("second lease", found(right, Hold("L3", "a", [(1, 0)], 0, 1.5)))


if __name__ == "__main__":
    unittest.main()
