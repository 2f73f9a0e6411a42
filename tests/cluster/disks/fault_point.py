"""One point of the fault sweep: a failing disk, the node that runs on it, and what that node has acknowledged."""

import contextlib
import hashlib
import os
import random
import re
import shutil
import signal
import subprocess
import time

from broker_client import Unreachable
from cluster import BROKEN, TIME_FACTOR, Broker, binary, wait_until
from failing_disk import ONCE, TWICE, FailingDisk

TOPIC = "orders"
SMALL, LARGE = 100, 40_000
# Files roll, and ids move to disk, within a few events. A member that resynced would hide what it has lost.
SETTINGS = ["--segment-bytes", "256KiB", "--dedup-memory-bytes", "1KiB", "--if-damaged", "stop"]
LOG_FILES = ("segment.mdb", "begun.mdb", "state.mdb")
LONG_OUTAGE = 100  # calls
BOUND_S = 60
# For how long a node whose disk has failed gets to go on.
PATIENCE_S = 2 * TIME_FACTOR


class Stuck(Exception):
    """The fault has ended the node, or keeps it from going on."""


def event(name, size):
    """Returns an event that can hardly be compressed."""
    return {"id": name, "data": hashlib.shake_128(name.encode()).hexdigest(size // 2)}


def is_ready(broker):
    with contextlib.suppress(Unreachable):
        return broker.client.get("/readyz").status == 200


def start_or_refusal(broker, or_says=None):
    """Returns None once the broker is ready or logs `or_says`, or what it has said if it exits."""
    said_before = len(broker.log_text())
    broker.start()

    def has_settled():
        return not broker.running() or is_ready(broker) or (or_says and or_says in broker.log_text()[said_before:])

    wait_until(has_settled, BOUND_S, "it is ready, or has exited", 0.02)
    if broker.running():
        return None
    said = broker.log_text()[said_before:]
    assert broker.process.returncode in (1, 2), f"a start ended with {broker.process.returncode}: {said}"
    return said


def start(broker):
    refusal = start_or_refusal(broker)
    assert refusal is None, f"the start was refused: {refusal}"


def lone_broker(name, folder, data):
    broker = Broker(name, folder)
    broker.data, broker.peers, broker.extra = data, f"{name}={broker.raft_address}", list(SETTINGS)
    return broker


def copy_data(source, target):
    """Without the lock files, of which a killed node may leave one as a named pipe."""
    return shutil.copytree(source, target, ignore=shutil.ignore_patterns("*.mdb-lock"))


def is_stored(broker, topic, new):
    with contextlib.suppress(Unreachable):
        return broker.client.publish_lines(f"{topic}?timeout=2s", [new]).status < 300


def purge(broker, members):
    """True once so many members have packed their log."""
    answer = broker.client.request("POST", "/v1/cluster/purge?timeout=2s")
    return answer.status == 200 and len(answer.json()["erased"]) == members


def check_events(broker, acknowledged, was_full=False):
    """Every acknowledged event is there, once and in order, and so is its id. `was_full`: the broker may have told its
    leader so, who believes that for a few seconds, also after a restart of the broker."""
    if not acknowledged:
        return
    names = {each["id"] for each in acknowledged}
    events = broker.client.events(TOPIC, consistency="linear")  # a follower may acknowledge before it has applied
    found = [{"id": each["id"], "data": each["data"]} for each in events if each["id"] in names]
    assert found == acknowledged, f"of {len(acknowledged)} acknowledged events, it has {[e['id'] for e in found]}"

    def knows_all_ids():
        repeated = broker.client.publish_lines(TOPIC, acknowledged)
        assert repeated.status == 200 or (was_full and repeated.status == 507), f"not all ids are known: {repeated!r}"
        return repeated.status == 200

    wait_until(knows_all_ids, BOUND_S, "there is room again")


class Point:
    def __init__(self, folder, fault, cuts_power, dice: random.Random | None, restart_fault=None):
        """`fault`: None for a run that only counts calls. `cuts_power`: right after the fault; a second cut follows.
        `restart_fault`: hits the first start after `fault`."""
        self.restart_fault = restart_fault
        self.folder, self.fault, self.cuts_power, self.dice = folder, fault, cuts_power, dice
        self.root = folder / "disk"
        self.data = self.root / "data"
        self.acknowledged = []
        self.brokers = []
        self.published = 0
        self.was_hit = False  # by `fault`
        self.counts = None  # of the calls that a fault may hit

    def mount(self, template=None, name="data"):
        if template:
            copy_data(template, self.root / name)
        self.disk = FailingDisk(self.root, self.dice)

    def own(self, broker):
        """The broker ends with this point, and logs into its directory."""
        broker.log = self.folder / f"{len(self.brokers)}-{broker.name}.log"
        self.brokers.append(broker)
        return broker

    def lone_node(self, name="n1", data=None):
        return self.own(lone_broker(name, self.folder, data or self.data))

    def close(self):
        """Returns the logs."""
        for broker in self.brokers:
            if broker.process:
                broker.kill()
        return "".join(f"--- {broker.log.name}\n{broker.log_text()[-3000:]}" for broker in self.brokers)

    def is_failing(self):
        return self.counts is None and self.disk.replay().is_hit

    def must_stop(self):
        return self.is_failing() and self.fault.call in ("fsync", "fdatasync") and self.fault.kind in LOG_FILES

    def has_given_up_a_snapshot(self, node):
        """Its files have the names of the log's, in another generation."""
        has_said_so = re.search(r"is requested again: \S+\.mdb: cannot flush", node.log_text())
        with contextlib.suppress(FileNotFoundError):  # a file is being removed
            current = self.data / (self.data / "CURRENT").read_text().split()[0]
            return has_said_so and not any(map(self.disk.has_failed_flush, current.glob("*.mdb")))

    # --- a node

    def start_with_fault(self, node):
        node.env = self.disk.env(self.fault)
        node.start()

    def until(self, node, done):
        """Calls `done` until it returns true."""
        give_up_at = time.monotonic() + PATIENCE_S

        def is_done():
            if not node.running():
                assert self.is_failing(), f"{node.name} ended without a fault, with {node.process.returncode}"
                raise Stuck
            with contextlib.suppress(Unreachable):
                if done():
                    return True
            if time.monotonic() > give_up_at and self.is_failing():
                raise Stuck
            return False

        wait_until(is_done, BOUND_S, f"{node.name} goes on", 0.02)

    def publish(self, node, count, size):
        for _ in range(count):
            self.published += 1
            new = event(f"id-{self.published}", size)
            self.until(node, lambda: is_stored(node, TOPIC, new))
            self.acknowledged.append(new)

    @contextlib.contextmanager
    def under_fault(self, node):
        """What the block has not reached when the node is stuck is left out. Afterwards the node is down."""
        with contextlib.suppress(Stuck):
            yield
        if self.must_stop():
            wait_until(
                lambda: not node.running() or self.has_given_up_a_snapshot(node),
                BOUND_S,
                "a failed flush of the log stops the node",
            )
        self.disk.kill(node)
        assert node.process.returncode in (0, 1, -signal.SIGKILL), f"it ended with {node.process.returncode}"
        assert not BROKEN.search(node.log_text()), "an invariant is broken"
        self.end_fault()
        if self.restart_fault:
            self.restart_under_fault(node)

    def restart_under_fault(self, node):
        """The node starts, or exits with 1: after 2, its supervisor would leave it down. One that needs a snapshot
        asks for it until its disk works, which takes long if the error lasts for many calls."""
        node.env = self.disk.env(self.restart_fault, only_while=self.root)
        refusal = start_or_refusal(node, "is requested again" if self.restart_fault.outage > LONG_OUTAGE else None)
        self.disk.kill(node)
        assert node.process.returncode in (1, -signal.SIGKILL), f"it ended with {node.process.returncode}: {refusal}"
        assert not BROKEN.search(node.log_text()), "an invariant is broken"
        assert not self.disk.replay().repeated_flushes, f"a failed flush was repeated: {self.disk.repeated_flushes}"

    def end_fault(self):
        self.counts = self.disk.replay().counts.copy()
        self.was_hit = self.disk.is_hit
        assert not self.disk.repeated_flushes, f"a failed flush was repeated: {self.disk.repeated_flushes}"
        if self.cuts_power:
            self.disk.cut_power()

    def check_evidence(self):
        """Only a read that keeps failing may mark the data as damaged. The next start then verifies it again."""
        damaged = self.data / "DAMAGED"
        if damaged.exists():
            why = damaged.read_text()
            has_lasted = self.restart_fault or self.fault.times not in (ONCE, TWICE)
            assert has_lasted and "cannot be read" in why, f"the data is called damaged: {why}"

    def try_restart(self, node):
        """On a disk that works again. Returns None, or the refusal."""
        self.check_evidence()
        node.env = self.disk.env()
        return start_or_refusal(node)

    def restart(self, node):
        refusal = self.try_restart(node)
        assert refusal is None, f"the start was refused: {refusal}"

    def go_on_and_cut_power(self, node):
        """The node has been restarted. Whatever it builds on must be on the disk."""
        check_events(node, self.acknowledged, was_full=self.fault and self.fault.error in ("ENOSPC", "EDQUOT"))
        sizes = self.dice.choice(([SMALL], [SMALL] * 10, [LARGE] * 5)) if self.dice else [LARGE] * 5
        for size in sizes:
            self.publish(node, 1, size)
        self.disk.kill(node)
        self.disk.cut_power()

    def check_lone_node(self, node):
        self.go_on_and_cut_power(node)
        self.restart(node)
        check_events(node, self.acknowledged)

    def check_member_alone(self, name):
        """What the member would have after a power cut, without the help of the others."""
        copy = self.folder / f"copy-{len(self.brokers)}"
        self.disk.copy_durable(copy)
        code, said = self.run(["recover", "--data", copy / "data", "--yes"], {})
        assert code == 0, f"what the member has cannot be recovered: {said}"
        alone = self.lone_node(name, copy / "data")
        start(alone)
        check_events(alone, self.acknowledged)
        alone.kill()

    # --- a command

    @staticmethod
    def run(words, env):
        """Returns the exit code, and all output."""
        line = [binary(), *map(str, words)]
        ran = subprocess.run(
            line, env={**os.environ, **env}, capture_output=True, text=True, timeout=BOUND_S * TIME_FACTOR
        )
        return ran.returncode, ran.stdout + ran.stderr

    def run_with_fault(self, *words):
        code, said = self.run(words, self.disk.env(self.fault))
        assert code == 0 or self.is_failing(), f"it failed without a fault: {said}"
        assert code in (0, 1, 2, -signal.SIGKILL), f"it ended with {code}: {said}"
        assert code <= 0 or "weir: " in said, "it failed without a word"
        self.end_fault()
        return code, said

    def run_again(self, *words):
        return self.run(words, self.disk.env())
