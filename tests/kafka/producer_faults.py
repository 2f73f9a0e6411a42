"""Takes an idempotent producer through pauses and kills."""

import contextlib
import itertools
import logging
import sys
import unittest

import wire
from cluster import wait_until
from confluent_kafka import Producer
from kafka_clients import Librdkafka
from kafka_cluster import KafkaCluster
from wire import Client, batch

TOPIC = "orders"
PRODUCERS, PARTITIONS = range(2), range(4)
BOUND_S = 60
# Short, so that a fault takes about a second. An election more because the machine is busy must not matter.
FLAGS = ["--election-timeout-min-ms", "300", "--election-timeout-max-ms", "600"]
# By default, clients wait up to 10 s before they dial a node again.
EAGER = {"reconnect.backoff.ms": 20, "reconnect.backoff.max.ms": 200}
PRODUCER_ROWS_MAX = 100_000


class Producers:
    """In each round, each producer sends "PRODUCER ROUND" to each partition."""

    def __init__(self):
        self.rounds = 0
        self.acknowledged = []  # (partition, offset, value)
        self.errors = []


class LibrdkafkaProducers(Producers):
    def __init__(self, cluster):
        super().__init__()
        settings = {"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, **EAGER}
        settings |= {"logger": logging.Logger("librdkafka", logging.CRITICAL + 1), "error_cb": self.note_error}
        self.producers = [Producer(settings) for _ in PRODUCERS]

    def note_error(self, error):
        if error.fatal():
            self.errors.append(error)

    def note_delivery(self, error, message):
        if error:
            self.errors.append(error)
        else:
            self.acknowledged.append((message.partition(), message.offset(), message.value().decode()))

    def send_round(self):
        for number, partition in itertools.product(PRODUCERS, PARTITIONS):
            value = f"{number} {self.rounds}"
            self.producers[number].produce(TOPIC, value, partition=partition, on_delivery=self.note_delivery)
        self.rounds += 1

    def poll(self):
        for producer in self.producers:
            producer.poll(0)

    def close(self):
        for producer in self.producers:
            producer.purge()
        self.producers.clear()


class ProducerFaults(unittest.TestCase):
    faults = 8
    new_producers = LibrdkafkaProducers

    def setUp(self):
        self.cluster = self.enterContext(KafkaCluster(3, flags=FLAGS))
        wait_until(lambda: all(b.status()["level"] >= 6 for b in self.cluster), BOUND_S, "feature level 6", 0.03)
        self.cluster.put_topic(TOPIC, partitions=len(PARTITIONS))
        self.producers = self.enterContext(contextlib.closing(self.new_producers(self.cluster)))

    def wait_until(self, condition, what):
        def holds():
            self.producers.poll()
            self.assertEqual(self.producers.errors, [])
            return condition()

        wait_until(holds, BOUND_S, what, 0.004)

    def stream(self, rounds):
        """Slowly enough that the rounds are batches of their own."""
        goal = self.producers.rounds + rounds
        self.wait_until(lambda: self.producers.send_round() or self.producers.rounds >= goal, "the rounds are sent")

    def flush(self):
        sent, acknowledged = self.producers.rounds * len(PRODUCERS) * len(PARTITIONS), self.producers.acknowledged
        self.wait_until(lambda: len(acknowledged) >= sent, lambda: f"{sent} acknowledged, not {len(acknowledged)}")

    def pause(self, broker, rounds=1):
        """One round does not fill the producers' windows, so that more batches follow as soon as the node wakes."""
        broker.freeze()
        try:
            self.stream(rounds)
            self.cluster.wait_for_leader(self.cluster.others(broker))
        finally:
            broker.thaw()

    def pause_in_a_stream(self, broker):
        self.stream(10)
        self.pause(broker, 60)

    def kill(self, broker):
        self.stream(10)
        broker.kill()
        self.stream(20)
        self.cluster.wait_for_leader()
        broker.start()

    def strike(self, count):
        leader, follower = self.cluster.wait_for_leader, self.cluster.follower
        kinds = [(self.pause, leader), (self.kill, leader), (self.pause_in_a_stream, follower), (self.kill, follower)]
        kinds += [(self.pause_in_a_stream, leader)]
        for fault, victim in itertools.islice(itertools.cycle(kinds), count):
            fault(victim())
            self.stream(40)
            self.flush()

    def ask(self, name, version=None, **fields):
        """Asks the leader until it responds without an error."""

        def attempt():
            port = self.cluster.kafka_port(self.cluster.wait_for_leader())
            with contextlib.suppress(wire.Closed, ConnectionError), Client(port) as client:
                result = client.ask(name, version, **fields)
                return None if wire.errors(result) else result

        return wait_until(attempt, BOUND_S, f"a response to {name}", 0.05)

    def forget_all_producers(self):
        """Others take all rows. That the first of those may skip sequence numbers shows that its row has gone."""

        def produce(producer, sequence, count):
            data = batch(b"", producer=producer, epoch=0, sequence=sequence)
            partitions = [{"index": index, "records": data} for index in range(count)]
            self.ask("Produce", 3, topics=[{"name": "wide", "partitions": partitions}])

        self.cluster.put_topic("wide", partitions=1000)
        first = self.ask("InitProducerId")["producer"]
        produce(first, 0, 1)
        for _ in range(PRODUCER_ROWS_MAX // 1000):
            produce(self.ask("InitProducerId")["producer"], 0, 1000)
        produce(first, 7, 1)

    def test_nothing_is_lost_doubled_or_reordered(self):
        self.stream(5)
        self.flush()
        self.strike(self.faults // 2)
        self.forget_all_producers()
        self.strike(self.faults - self.faults // 2)

        leader = self.cluster.wait_for_leader()
        for partition in PARTITIONS:
            messages = Librdkafka(self.cluster).fetch(TOPIC, partition)
            stored = [(partition, message.offset(), message.value().decode()) for message in messages]
            # librdkafka has no offset for a batch that it knows to be stored only because a later one is.
            placed = {each for each in self.producers.acknowledged if each[0] == partition and each[1] is not None}
            self.assertLessEqual(placed, set(stored), "where they were acknowledged")
            for number in PRODUCERS:
                own = [value for _, _, value in stored if value.startswith(f"{number} ")]
                self.assertEqual(own, [f"{number} {round}" for round in range(self.producers.rounds)])
        self.assertEqual(leader.client.request("POST", "/v1/cluster/verify").json()["differ"], [])


def main(case):
    if sys.argv[1:] and sys.argv[1].isdigit():
        case.faults = int(sys.argv.pop(1))
    unittest.main(verbosity=2)
