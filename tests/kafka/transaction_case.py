"""A transactional producer that makes single requests, and a test case for it."""

import itertools
import json
import unittest

import wire
from cluster import wait_until
from kafka_cluster import KafkaCluster
from one_node import STEADY
from wire import Client, all_of, one_partition

NUMBERS = itertools.count()
HOUR_MS = 3_600_000


class Producer:
    """Each request returns its error, and is not retried. `via` sends it on another connection."""

    def __init__(self, client, name, topic, version=None):
        self.client, self.name, self.topic, self.version = client, name, topic, version
        self.who, self.sequences, self.last = {}, {}, None

    def ask(self, request, via=None, **fields):
        self.last = (via or self.client).ask(request, self.version, **{"transaction": self.name, **self.who, **fields})
        return all_of("error", self.last)[0]

    def init(self, timeout=HOUR_MS, **fields):
        error = self.ask("InitProducerId", timeout=timeout, **fields)
        if not error:
            self.who, self.sequences = {key: self.last[key] for key in ("producer", "epoch")}, {}
        return error

    def add(self, *indexes, **fields):
        return self.ask("AddPartitionsToTxn", topics=[{"name": self.topic, "partitions": indexes or [0]}], **fields)

    def produce(self, batch, index=0, via=None, **fields):
        fields = {"transaction": self.name, "topics": one_partition(self.topic, index=index, records=batch), **fields}
        self.last = (via or self.client).ask("Produce", **fields)["topics"][0]["partitions"][0]
        return self.last["error"]

    def batch(self, *values, sequence=0, attributes=wire.TRANSACTIONAL):
        return wire.batch(*values, sequence=sequence, attributes=attributes, **self.who)

    def send(self, *values, index=0, **fields):
        sequence = self.sequences.get(index, 0)
        error = self.produce(self.batch(*values, sequence=sequence), index, **fields)
        self.sequences[index] = sequence + (0 if error else len(values))
        return error

    def add_group(self, **fields):
        return self.ask("AddOffsetsToTxn", **{"group": self.name, **fields})

    def send_offset(self, offset, **fields):
        topics = one_partition(self.topic, offset=offset, metadata="note")
        return self.ask("TxnOffsetCommit", **{"group": self.name, "topics": topics, **fields})

    def abort(self, **fields):
        return self.ask("EndTxn", commit=False, **fields)

    def commit(self, **fields):
        """On a busy machine, the response may come before the records are published."""
        error = self.ask("EndTxn", commit=True, **fields)
        wait_until(lambda: error or self.described()["state"] == "CompleteCommit", 60, "the records are published")
        return error

    def described(self):
        return self.client.ask("DescribeTransactions", ids=[self.name])["transactions"][0]


class TransactionCase(unittest.TestCase):
    """Each test has a topic with two partitions. Its transactional id and its group have the same name."""

    NODES = 1

    @classmethod
    def setUpClass(cls):
        flags = ["--limit-publish-timeout-ms", "20000", *STEADY]
        cls.cluster = cls.enterClassContext(KafkaCluster(cls.NODES, tokens=True, flags=flags))
        cls.cluster.create_token("root", "admin")  # the first token must be one

    def setUp(self):
        self.leader = self.cluster.wait_for_leader()
        self.client = self.connect()
        self.name = f"app{next(NUMBERS)}"
        self.topic = f"{self.name}.t"
        self.client.create(self.topic, 2)

    def connect(self, token=None, broker=None):
        return self.enterContext(Client(self.cluster.kafka_port(broker or self.leader), token or self.cluster.admin))

    def connect_with(self, *rights, **limits):
        body = json.dumps({"allow": rights, **limits})
        return self.connect(self.leader.client.request("PUT", f"/v1/tokens/t{next(NUMBERS)}", body).json()["token"])

    def succeed(self, *results):
        self.assertEqual(results, (0,) * len(results))

    def producer(self, client=None, name=None, **fields):
        producer = Producer(client or self.connect(), name or self.name, self.topic)
        self.succeed(producer.init(**fields))
        return producer

    def begun(self, *values, **options):
        producer = self.producer(**options)
        self.succeed(producer.add(), producer.send(*values))
        return producer

    def values(self, index=0):
        return self.client.values(self.topic, index)
