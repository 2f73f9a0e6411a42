#!/usr/bin/env python3
"""Closed topics, expiry and quotas as Kafka's clients meet them (docs/api/topics.md)."""

import json
import unittest

from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, ConfigResource
from kafka_cluster import KafkaCluster

from kafka_clients import Librdkafka


class Ending(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(KafkaCluster(1))
        cls.http, cls.kafka = cls.cluster.wait_for_leader().client, Librdkafka(cls.cluster)

    def error_of(self, topic, **record):
        error = self.kafka.send(topic, [record])[0].error()
        return error and error.name()

    def test_consumers_get_no_marks_and_producers_give_up_on_a_closed_topic(self):
        events = [{"topic": "ended", "data": 1, **marks} for marks in ({"key": "k", "ttl": "1h"}, {"last": True})]
        self.assertEqual(self.http.request("POST", "/v1/batch", json.dumps({"publish": events})).status, 201)
        self.assertEqual(
            [one.headers() for one in self.kafka.fetch("ended")], [[("content-type", b"application/json")]] * 2
        )
        self.assertEqual(self.error_of("ended", value="more"), "POLICY_VIOLATION")

    def test_a_header_with_the_name_of_a_mark_stays_a_header(self):
        headers = [("$:weir-last", b"")]
        self.assertEqual([self.error_of("open", value="v", headers=headers) for _ in range(2)], [None] * 2)
        self.assertEqual([one.headers() for one in self.kafka.fetch("open")], [headers] * 2)

    def test_producers_give_up_at_a_quota(self):
        self.cluster.put_topic("limited/*", quota={"bytes": 100})
        self.assertEqual([self.error_of("limited.a", value="x" * 60) for _ in range(2)], [None, "POLICY_VIOLATION"])

    def test_a_commit_fails_whole_if_a_topic_was_closed_and_the_producer_continues(self):
        for topic in ("debit", "credit"):
            self.cluster.put_topic(topic)
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap, "transactional.id": "transfers"})
        producer.init_transactions(60)
        producer.begin_transaction()
        for topic in ("debit", "credit"):
            producer.produce(topic, b"lost")
        producer.flush(60)
        self.assertEqual(self.http.request("POST", "/v1/events/credit?last=1", "0").status, 201)
        with self.assertRaises(KafkaException) as failed:
            producer.commit_transaction(60)
        self.assertTrue(failed.exception.args[0].txn_requires_abort())
        producer.abort_transaction(60)
        producer.begin_transaction()
        producer.produce("debit", b"kept")
        producer.commit_transaction(60)
        self.assertEqual([one.value() for one in self.kafka.fetch("debit")], [b"kept"])

    def test_replacing_all_configs_leaves_expire(self):
        self.cluster.put_topic("idle", expire="1h")
        admin = AdminClient({"bootstrap.servers": self.cluster.bootstrap})
        (altered,) = admin.alter_configs([ConfigResource("topic", "idle", {"retention.ms": "7200000"})]).values()
        altered.result()
        settings = self.http.get("/v1/topics/idle").json()["settings"]
        self.assertEqual((settings["retention"]["age"], settings["expire"]), ("2h", "1h"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
