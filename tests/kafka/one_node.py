"""A test case with one node whose Kafka port is open."""

import itertools
import unittest

import wire
from kafka_cluster import KafkaCluster
from wire import Client, example

# No test here is about an election that it has not caused.
STEADY = ["--election-timeout-min-ms", "1000", "--election-timeout-max-ms", "2000"]
NUMBERS = itertools.count()


class OneNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(KafkaCluster(1))
        cls.port = cls.cluster.kafka_port(cls.cluster["n1"])

    def setUp(self):
        self.client = self.connect()
        self.rename()

    def connect(self):
        return self.enterContext(Client(self.port))

    def rename(self):
        number = next(NUMBERS)
        self.topic, self.group = f"shop.t{number}", f"g{number}"

    def join(self, client, version=None, **member):
        """Returns the response that admits the member."""
        fields = {**example("JoinGroup", self.topic, self.group), **member}
        joined = client.ask("JoinGroup", version, **fields)
        if joined["error"] == wire.MEMBER_ID_REQUIRED:
            joined = client.ask("JoinGroup", version, **{**fields, "member": joined["member"]})
        self.assertEqual(joined["error"], 0)
        return joined

    def sync(self, client, joined, version=None, **fields):
        assignments = [{"member": each["member"], "assignment": b"yours"} for each in joined["members"]]
        member = {"group": self.group, "generation": joined["generation"], "member": joined["member"]}
        return client.ask("SyncGroup", version, assignments=assignments, **member, **fields)
