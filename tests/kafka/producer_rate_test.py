#!/usr/bin/env python3
"""A token's rate limit slows its producers down, and they lose nothing."""

import json
import time
import unittest

import kafka_cluster
import wire

from kafka_clients import Librdkafka

NOT_ENOUGH_REPLICAS = 19


class ProducerRate(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(kafka_cluster.KafkaCluster(1, tokens=True))
        (cls.broker,) = cls.cluster
        cls.cluster.create_token("first", "admin")

    def token(self, topic, rate):
        self.cluster.put_topic(topic, partitions=1)
        body = json.dumps({"allow": [f"pub:{topic}"], "rate": rate})
        return self.broker.client.request("PUT", f"/v1/tokens/{topic}", body).json()["token"]

    def test_an_idempotent_producer_stores_everything_once_and_in_order(self):
        producer = Librdkafka(self.cluster, self.token("paced", "100/s"))
        settings = {"security_protocol": "SASL_PLAINTEXT", "enable_idempotence": True, "batch_num_messages": 50}
        began = time.monotonic()
        reports = producer.send("paced", [{"value": b"x"}] * 450, **settings)
        self.assertEqual([report.offset() for report in reports], list(range(450)))
        self.assertGreaterEqual(time.monotonic() - began, 3, "all but the burst and the last batch had to wait")

    def test_a_new_connection_does_not_escape_a_debt(self):
        token = self.token("debt", "1/s")
        for error in (0, NOT_ENOUGH_REPLICAS):
            with wire.Client(self.cluster.kafka_port(self.broker), token) as client:
                self.assertEqual(client.produce("debt", wire.batch(*[b"x"] * 500))[0], error)
        self.assertEqual(len(self.broker.client.events("debt")), 500)


if __name__ == "__main__":
    unittest.main(verbosity=2)
