"""Takes transactional workers through pauses and kills."""

import itertools
import logging
import signal
import subprocess
import sys
import threading
import unittest
from contextlib import closing, suppress
from pathlib import Path

from kafka_cluster import KafkaCluster

from cluster import TIME_FACTOR, die_with_parent, wait_until
from confluent_kafka import Producer, TopicPartition
from kafka_clients import Librdkafka
from producer_faults import BOUND_S, EAGER

INPUT, OUTPUTS = "orders", ("invoices", "shipments")
PARTITIONS, KEYS = range(4), range(12)
STEPS = "produced", "offsets"
SESSION_MS = 3000
# The first never passes within a test. The second is the one that a test waits for.
LONG_TIMEOUT_MS, SHORT_TIMEOUT_MS = 600_000, int(5000 * TIME_FACTOR)
# A busy machine can cost a worker its place in the group at any time.
NO_LONGER_A_MEMBER = {"UNKNOWN_MEMBER_ID", "ILLEGAL_GENERATION", "CommitFailedException"}
QUIET = {"logger": logging.Logger("librdkafka", logging.CRITICAL + 1), **EAGER}


class Worker:
    """A process that copies each input to all outputs, and appends a unique name of the transaction to its value. It
    prints these lines, and after each of STEPS reads "continue" or "abort":

    assigned PARTITION_COUNT | produced NAME | offsets NAME | committed NAME | aborted NAME REASON | failed ERROR"""

    def __init__(self, command, log):
        self.partition_count = 0
        self.committed, self.aborted = set(), {}
        self.may_have_committed = set()
        self.hold_at = self.held = self.failure = None
        self.may_fail = False
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log}
        self.process = subprocess.Popen(command, **pipes, bufsize=0, preexec_fn=die_with_parent)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            match line.decode().split():
                case ["assigned", count]:
                    self.partition_count = int(count)
                case ["committed", transaction]:
                    self.committed.add(transaction)
                case ["aborted", transaction, reason]:
                    self.aborted[transaction] = reason
                case [step, transaction] if step == self.hold_at:
                    self.hold_at, self.held = None, (step, transaction)
                case [step, transaction] if step in STEPS:
                    self.order("continue", step, transaction)
                case _:
                    self.failure = line.decode()
        self.failure = self.failure or "the program has ended"

    def order(self, word, step, transaction):
        if (word, step) == ("continue", "offsets"):
            self.may_have_committed.add(transaction)
        with suppress(BrokenPipeError):
            self.process.stdin.write(f"{word}\n".encode())

    def freeze(self):
        self.process.send_signal(signal.SIGSTOP)

    def release(self, word="continue"):
        held, self.held = self.held, None
        self.process.send_signal(signal.SIGCONT)
        self.order(word, *held)

    def kill(self):
        self.may_fail = True
        with self.process:
            self.process.kill()
            self.reader.join()


class Reader:
    """Follows the outputs during the faults. A result is (topic, partition, offset, key, value)."""

    def __init__(self, cluster, isolation):
        self.results = []
        settings = {"isolation_level": isolation, "enable_auto_commit": False, **QUIET}
        self.consumer = Librdkafka(cluster).consumer("unused", **settings)
        self.consumer.assign([TopicPartition(*each, 0) for each in itertools.product(OUTPUTS, PARTITIONS)])

    def poll(self):
        while (each := self.consumer.poll(0)) is not None:
            assert not each.error(), each.error()
            place = each.topic(), each.partition(), each.offset()
            self.results.append((*place, each.key().decode(), each.value().decode()))

    def close(self):
        self.consumer.close()


def as_results(events):
    return sorted(
        (each["topic"], each.get("partition", 0), each["offset"], each["key"], each["data"]) for each in events
    )


class TransactionFaults(unittest.TestCase):
    faults = 3
    program = [sys.executable, Path(__file__).with_name("transaction_faults_worker.py")]

    def setUp(self):
        self.cluster = self.enterContext(KafkaCluster(3))
        for topic in INPUT, *OUTPUTS:
            self.cluster.put_topic(topic, partitions=len(PARTITIONS))
        self.source = Producer(Librdkafka(self.cluster).settings(enable_idempotence=True, **QUIET))
        self.addCleanup(self.source.purge)
        self.input_count = 0
        levels = "read_committed", "read_uncommitted"
        self.readers = [self.enterContext(closing(Reader(self.cluster, level))) for level in levels]
        self.log = self.enterContext(open(self.cluster.folder / "workers.log", "ab"))
        self.workers = []
        self.victim, self.survivor = self.start("victim"), self.start("survivor")

    def start(self, name, timeout_ms=LONG_TIMEOUT_MS):
        """`name` is the transactional id, and that of a static member."""
        arguments = self.cluster.bootstrap, name, str(timeout_ms), str(SESSION_MS), INPUT, *OUTPUTS
        worker = Worker([*self.program, *arguments], self.log)
        self.addCleanup(worker.kill)
        self.workers.append(worker)
        return worker

    def with_log(self, text):
        return f"{text}\n--- the workers' log ends with\n{Path(self.log.name).read_text()[-4000:]}"

    def wait_until(self, condition, what):
        def holds():
            self.cluster.check_nobody_fell_over()
            self.source.poll(0)
            for reader in self.readers:
                reader.poll()
            for worker in self.workers:
                assert not worker.failure or worker.may_fail, self.with_log(worker.failure)
            return condition()

        wait_until(holds, BOUND_S, lambda: self.with_log(what), 0.02)

    def feed(self):
        key = self.input_count % len(KEYS)
        self.source.produce(INPUT, str(self.input_count), str(key), partition=key % len(PARTITIONS))
        self.input_count += 1

    def feed_until(self, condition, what):
        self.wait_until(lambda: self.feed() or condition(), what)

    def wait_for_commits(self):
        goals = {worker: len(worker.committed) + 2 for worker in (self.victim, self.survivor)}
        self.feed_until(lambda: all(len(each.committed) >= goals[each] for each in goals), "both workers commit")

    def wait_for_results(self):
        count = self.input_count * len(OUTPUTS)
        self.wait_until(lambda: all(len(each.results) >= count for each in self.readers), f"{count} results")

    def hold(self, step):
        """Returns the transaction in which the victim now waits, or None if it has failed."""
        self.victim.hold_at = step
        self.feed_until(lambda: self.victim.held or self.victim.failure, f"the victim reaches {step}")
        return self.victim.held and self.victim.held[1]

    def kill_leader(self):
        leader = self.cluster.wait_for_leader()
        leader.kill()
        self.feed_until(self.cluster.agreed_leader, "a new leader")
        leader.start()

    def check_fenced(self, zombie, transaction):
        zombie.may_fail = True
        zombie.release()
        self.wait_until(lambda: zombie.failure or transaction in zombie.committed, "the zombie learns its fate")
        self.assertNotIn(transaction, zombie.committed)
        self.assertRegex(zombie.failure, "(?i)fenced|epoch")
        zombie.may_have_committed.discard(transaction)

    def commit(self, step, meanwhile):
        self.hold(step)
        meanwhile()
        self.victim.release()

    def race(self, step, meanwhile):
        self.hold(step)
        self.victim.release()
        meanwhile()

    def abort(self, step, meanwhile):
        self.hold(step)
        meanwhile()
        self.victim.release("abort")

    def crash(self, step, meanwhile):
        self.hold(step)
        self.victim.kill()
        self.victim = self.start("victim")
        meanwhile()

    def crash_in_a_request(self, step, meanwhile):
        self.race(step, self.victim.kill)
        meanwhile()
        self.victim = self.start("victim")

    def replace(self, step, meanwhile):
        """A zombie wakes after a successor has taken its transactional id."""
        zombie, transaction = self.victim, self.hold(step)
        zombie.freeze()
        self.victim = self.start("victim")
        self.wait_for_commits()
        meanwhile()
        self.check_fenced(zombie, transaction)

    def expel(self, step, meanwhile):
        """A zombie wakes after its partitions have moved. If it has sent its offsets, their new owner must wait for its
        commit. If not, the group must refuse them."""
        transaction = self.hold(step)
        self.victim.freeze()
        self.feed_until(lambda: self.survivor.partition_count == len(PARTITIONS), "the partitions move")
        meanwhile()
        if step == "produced":
            self.wait_for_results()
        self.victim.release()
        expected = self.victim.aborted if step == "produced" else self.victim.committed
        self.feed_until(lambda: transaction in expected, f"the right end of a transaction that was held at {step}")

    def time_out(self, step, meanwhile):
        """The survivor waits for the zombie's offsets, so its results show that the timeout has aborted them."""
        for _ in range(5):  # on a busy machine, the timeout may come before the step
            self.victim.kill()
            self.victim = self.start("victim", SHORT_TIMEOUT_MS)
            self.victim.may_fail = True
            if transaction := self.hold(step):
                break
        self.assertTrue(transaction, self.victim.failure)
        self.victim.freeze()
        meanwhile()
        self.wait_for_results()
        self.check_fenced(self.victim, transaction)
        self.victim = self.start("victim")

    def strike(self):
        """Each fault happens at least once. During the first `faults` of them, the leader is killed too."""
        kinds = self.race, self.commit, self.abort, self.crash, self.crash_in_a_request, self.replace, self.expel
        plan = [(self.time_out, "offsets")] + [(kind, step) for step in reversed(STEPS) for kind in kinds]
        for number in range(max(len(plan), self.faults)):
            fault, step = plan[number % len(plan)]
            fault(step, self.kill_leader if number < self.faults else lambda: None)
            self.wait_for_commits()

    def read_in_a_group(self, topic, count):
        events = []

        def has_all():
            path = f"/v1/groups/{topic}/claim?topic={topic}&max=1000&lease=1h&claim_id={len(events)}"
            response = self.cluster.wait_for_leader().client.request("POST", path)
            if response.status == 200:
                events.extend(response.json()["events"])
            return response.status == 204 and len(events) >= count

        self.wait_until(has_all, f"a group gets {count} events of {topic}")
        return events

    def check_results(self, results):
        for topic, key in itertools.product(OUTPUTS, KEYS):
            numbers = [int(each[4].split()[0]) for each in results if (each[0], each[3]) == (topic, str(key))]
            self.assertEqual(numbers, list(range(key, self.input_count, len(KEYS))), f"key {key} of {topic}")
        first, second = ({each[4] for each in results if each[0] == topic} for topic in OUTPUTS)
        self.assertEqual(first, second, "the results of an input are from one transaction")
        stored = {value.split()[1] for value in first}
        for worker in self.workers:
            self.assertEqual(worker.committed - stored, set(), "committed, but lost")
            stored -= worker.may_have_committed - set(worker.aborted)
        self.assertEqual(stored, set(), "stored, but never committed")

    def test_each_result_is_stored_once_and_in_order(self):
        self.wait_for_commits()
        self.strike()
        self.wait_for_results()
        for worker in self.victim, self.survivor:
            worker.kill()
        self.assertLessEqual(set(self.survivor.aborted.values()), NO_LONGER_A_MEMBER)

        results, uncommitted = (sorted(reader.results) for reader in self.readers)
        self.check_results(results)
        self.assertEqual(uncommitted, results)
        claimed = [event for topic in OUTPUTS for event in self.read_in_a_group(topic, self.input_count)]
        self.assertEqual(as_results(claimed), results)
        leader = self.cluster.wait_for_leader()
        self.cluster.wait_for_position(leader.status()["position"])
        for broker in self.cluster:
            read = [broker.client.events(topic, partition=each) for topic in OUTPUTS for each in PARTITIONS]
            self.assertEqual(as_results(itertools.chain(*read)), results)
        self.assertEqual(leader.client.request("POST", "/v1/cluster/verify").json()["differ"], [])
