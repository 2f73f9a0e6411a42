#!/usr/bin/env python3
"""A topic that a Kafka client needs is created, or gets a definite error whose reason is in the log."""

import struct
import unittest

import wire
from cluster import wait_until
from secrets_in_output import new_token
from transaction_case import Producer, TransactionCase
from wire import all_of

INVALID_TOPIC = 17


class MissingTopics(TransactionCase):
    def metadata(self, *names):
        result = self.client.ask("Metadata", 1, topics=[{"name": name} for name in names])
        return [topic["error"] for topic in result["topics"]]

    def await_line(self, *parts):
        def is_logged():
            return any(all(part in line for part in parts) for line in self.leader.log_text().splitlines())

        wait_until(is_logged, 10, f"a line with {parts}")

    def test_a_transaction_creates_its_topic(self):
        producer = self.producer()
        producer.topic = self.topic = f"{self.name}.new"
        self.succeed(producer.add(), producer.send(b"a"), producer.commit())
        self.assertEqual(self.values(), [b"a"])

    def test_a_partition_that_the_new_topic_lacks_fails_the_transaction(self):
        producer = self.producer()
        producer.topic = f"{self.name}.new"
        producer.add(0, 3)
        self.assertEqual(all_of("error", producer.last), [wire.NOT_ATTEMPTED, wire.POLICY_VIOLATION])

    def test_one_beyond_a_quota_holds_up_no_other(self):
        self.cluster.put_topic(f"{self.name}/*", quota={"topics": 1})
        self.assertEqual(self.metadata(f"{self.name}.more", f"{self.name}-other"), [INVALID_TOPIC, 0])
        self.await_line("did not create a topic", f"{self.name}/more", "quota")
        producer = self.producer()
        producer.topic = f"{self.name}.more"
        self.assertEqual(producer.add(), wire.POLICY_VIOLATION)

    def test_a_token_becomes_no_topic_group_or_transactional_id(self):
        token = new_token("ops")
        self.assertEqual(self.metadata(token), [INVALID_TOPIC])
        self.assertNotEqual(all_of("error", self.client.ask("CreateTopics", topics=[{"name": token}])), [0])
        self.assertNotEqual(self.client.commit(token, self.topic, 0), 0)
        self.assertNotEqual(Producer(self.connect(), token, self.topic).init(), 0)
        for path in (f"/v1/topics/{token}", f"/v1/groups/{token}", f"/v1/transaction?id={token}"):
            self.assertEqual(self.leader.client.get(path).status, 404)

    def test_a_look_creates_none_of_kafkas_internal_topics(self):
        self.assertEqual(self.metadata("__consumer_offsets", "__transaction_state"), [wire.UNKNOWN_TOPIC] * 2)
        self.assertEqual(self.leader.client.get("/v1/topics/__consumer_offsets").status, 404)

    def test_a_refused_version_is_logged(self):
        request = struct.pack(">hhih", 0, 99, 1, 3) + b"old"
        self.client.send(struct.pack(">i", len(request)) + request)
        self.assertTrue(self.client.is_closed())
        self.await_line("version 99, client old", "of Produce")


if __name__ == "__main__":
    unittest.main(verbosity=2)
