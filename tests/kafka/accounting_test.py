#!/usr/bin/env python3
"""Kafka's clients in the audit trail, in the list of connections, and under a ban."""

import re
import time
import unittest

import jwt
import wire
from cluster import wait_until
from kafka_cluster import KafkaCluster
from secrets_in_output import new_secret
from wire import errors, example

SECRET = new_secret()
ADMINISTRATIVE = {"CreateTopics", "DeleteTopics", "CreatePartitions", "DeleteRecords", "DeleteGroups", "OffsetDelete"}
ADMINISTRATIVE |= {"AlterConfigs", "IncrementalAlterConfigs"}
# What the examples change, where the request's name does not say it.
CHANGES = {
    "AlterConfigs": "retention.ms=7654321 others:deleted",
    "CreateTopics": "segment.ms=5 partitions=3",
    "OffsetDelete": "body=shop/t",
}


class Accounting(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = KafkaCluster(1, tokens=True)
        cls.broker = cluster["n1"]
        cls.broker.give_secrets({"--jwt-secret-file": SECRET})
        cls.broker.extra += ["--jwt-allow", "sub:shop/**,pub:shop/**"]
        cls.cluster = cls.enterClassContext(cluster)
        cls.port = cluster.kafka_port(cls.broker)
        cls.admin = cls.enterClassContext(wire.Client(cls.port, cluster.create_token("ops", "admin")))

    def user(self, name):
        return self.enterContext(wire.Client(self.port, jwt.encode({"sub": name, "exp": time.time() + 3600}, SECRET)))

    def wait_for_line(self, pattern):
        wait_until(lambda: re.search(pattern, self.broker.log_text()), 30, pattern)

    def test_each_admin_request_leaves_a_line(self):
        changing = {name for name in self.admin.offered() if re.search("Create|Delete|Alter", name)}
        self.assertEqual(changing, ADMINISTRATIVE)
        for number, name in enumerate(sorted(ADMINISTRATIVE)):
            with self.subTest(name):
                names = f"shop.t{number}x", f"shop{number}x"
                self.admin.prepare(*names)
                self.assertEqual(errors(self.admin.ask(name, **example(name, *names))), set())
                what = rf'request="{name.removeprefix("Incremental")} shop\S*{number}x'
                self.wait_for_line(
                    rf"{what}.*{CHANGES.get(name, '')}.* status=0 by=ops from=127\.0\.0\.1:\d+ outcome=done"
                )

    def test_a_failure_and_a_denial_leave_one(self):
        self.admin.ask("DeleteTopics", **example("DeleteTopics", "shop.none", "none"))
        self.wait_for_line(r'refused a client" request="DeleteTopics shop/none" status=3 by=ops')
        self.user("eve").ask("DeleteTopics", **example("DeleteTopics", "shop.none", "none"))
        self.wait_for_line(r"status=403 by=jwt:eve .* does not allow topic:shop/none")

    def test_a_consumer_is_listed_with_its_lag_and_a_ban_ends_it(self):
        self.admin.prepare("shop.listed", "listed")
        ann = self.user("ann")
        ann.ask("Produce", **example("Produce", "shop.listed", "listed"))
        ann.ask("Fetch", **example("Fetch", "shop.listed", "listed"))
        (row,) = self.broker.client.get("/v1/connections?topic=shop/listed&principal=jwt:ann").json()["connections"]
        count = len(self.broker.client.events("shop/listed"))
        self.assertEqual((row["protocol"], row["events_out"]), ("kafka", count))
        self.assertGreater(row["events_in"], 0)
        self.assertEqual(row["subscriptions"], [{"topics": ["shop/listed"], "partition": 0, "behind": count}])
        self.broker.client.request("PUT", "/v1/revocations?subject=ann", '{"for":"1h","ban":true}')
        self.assertEqual(ann.socket.recv(1), b"")
        with self.assertRaisesRegex(AssertionError, "revoked"):
            self.user("ann")


if __name__ == "__main__":
    unittest.main()
