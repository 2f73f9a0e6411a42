#!/usr/bin/env python3
"""Does what docs/guides/kafka.md says, as written but on free ports."""

import sys
import unittest

from kafka_cluster import KafkaCluster

from cluster import wait_until
from kafka_clients import run
from manual import blocks
from transcripts import matches

PAGE = "guides/kafka.md"


class Guide(unittest.TestCase):
    def test_the_first_example(self):
        cluster = self.enterContext(KafkaCluster(1))
        (example,) = blocks(PAGE, "A first example", "console")
        example = example.replace("localhost:9092", cluster.bootstrap)
        for step in example.replace("localhost:7400", cluster["n1"].http_address).split("$ ")[1:]:
            command, *expected = step.splitlines()
            output = run(["bash", "-ec", command])
            self.assertTrue(matches(expected, output), f"$ {command}\n{output}")

    def test_the_transaction(self):
        cluster = self.enterContext(KafkaCluster(1))
        (example,) = blocks(PAGE, "Transactions", "python")
        run([sys.executable, "-c", example.replace("localhost:9092", cluster.bootstrap)])
        events = cluster["n1"].client.events
        wait_until(lambda: events("invoices"), 30, "the records are published")
        self.assertEqual([event["data"] for event in events("orders/paid") + events("invoices")], ["o-1", "i-1"])

    def test_the_settings_for_tls_and_sasl(self):
        cluster = self.enterContext(KafkaCluster(1, tls=True, tokens=True))
        cluster.create_token("root", "admin")  # the first token must be one
        (settings,) = blocks(PAGE, "TLS, SASL and rights", "ini")
        directory = cluster.authority.folder
        (directory / "kcat.conf").write_text(settings.replace("TOKEN", cluster.create_token("shop", "pub:orders/**")))
        run(["kcat", "-F", "kcat.conf", "-b", cluster.bootstrap, "-P", "-t", "orders.new"], "hello\n", cwd=directory)
        self.assertEqual([event["data"] for event in cluster["n1"].client.events("orders/new")], ["hello"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
