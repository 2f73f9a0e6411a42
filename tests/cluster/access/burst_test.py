#!/usr/bin/env python3
"""The cap on a JWT's burst (docs/api/access.md#rate-limits), and C++ publishers that slow down to the rate."""

import sys
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient
from programs import Driver, drivers
from users import LINES, broker_for_users, signed_in, weir

BURST = 10


class Bursts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        flags = ["--jwt-allow", "pub:**,sub:**", "--jwt-rate", "40/s", "--jwt-burst", str(BURST)]
        cls.broker = cls.enterClassContext(broker_for_users(*flags))
        cls.admin = cls.broker.client

    def user(self, name):
        return self.enterContext(signed_in(self.broker, sub=name))

    def owner_of(self, name, *rates):
        token = weir(self.admin, "token", "create", name, "--allow", "pub:**", *rates).stdout.strip()
        return self.enterContext(closing(BrokerClient(self.broker.http_port, token=token)))

    def assert_imports(self, client, topic, lines):
        with tempfile.NamedTemporaryFile("w") as file:
            print(*lines, sep="\n", file=file, flush=True)
            ran = weir(client, "pub", topic, "--lines", "-q", "--last", "--from-file", file.name, "--timeout", "2")
        self.assertEqual(ran.returncode, 0, ran.stderr)
        self.assertEqual([event["data"] for event in self.admin.events(topic)], lines)

    def test_a_larger_request_stores_and_costs_nothing(self):
        ann = self.user("ann")
        self.assertEqual(ann.get("/v1/session").json()["burst"], BURST)
        for query in ("", "?atomic=false"):
            refused = ann.request("POST", f"/v1/events/capped{query}", '{"data":1}\n' * 5000, LINES)
            self.assertEqual(refused.status, 413, query)
            self.assertEqual([refused.json()[name] for name in ("reason", "burst")], ["burst-exceeded", BURST])
        self.assertEqual(ann.publish_lines("capped", [{"data": 1}] * BURST).status, 201)
        self.assertEqual(len(self.admin.events("capped")), BURST)

    def test_it_needs_a_rate_and_a_count(self):
        for value, words in {"5": "add --jwt-rate", "5/s": "must be off, or"}.items():
            self.assertIn(words, weir(self.admin, "config", "show", "--jwt-burst", value).stderr)

    def test_an_import_keeps_within_the_burst(self):
        self.assert_imports(self.user("bob"), "rows", [f"row {number}" for number in range(5 * BURST)])

    def test_an_import_waits_for_a_debt_that_outlasts_its_timeout(self):
        self.assert_imports(self.owner_of("import", "--byte-rate", "1KiB/s"), "large", ["x" * 4000, "y"])

    def assert_queues(self, client, topic, texts):
        driver = Driver(drivers()["cpp"])
        self.addCleanup(driver.kill)
        server = f"{client.host}:{client.port}"
        driver.send({"do": "connect", "server": server, "timeout_ms": 2000, "token": client.token})
        driver.receive(60)
        driver.send({"do": "queue", "topic": topic, "events": [{"text": text} for text in texts]})
        result = driver.receive(60)
        self.assertEqual(result["outcomes"], [{}] * len(texts))
        self.assertEqual([event["data"] for event in self.admin.events(topic)], texts)

    def test_a_batch_publisher_keeps_within_the_burst(self):
        self.assert_queues(self.user("carl"), "queued", [f"row {number}" for number in range(5 * BURST)])

    def test_a_batch_publisher_waits_for_a_debt_that_outlasts_its_deadline(self):
        self.assert_queues(self.owner_of("queue", "--byte-rate", "1KiB/s"), "owed", ["x" * 4000, "y"])


if __name__ == "__main__":
    unittest.main()
