#!/usr/bin/env python3
"""Java's client does what the others do in clients_test.py. `make kafka` runs this: $WEIR_JAVA names `java`, and
$CLASSPATH has the client's jars and JavaClient.java, compiled."""

import os
import tempfile
import unittest

import client_cases
from kafka_clients import Client, ClientFailed, Pairs, as_lines, from_lines, run
from manual import blocks
from recorder import recorded_cluster

PAIRS = [(f"key-{n}", "value " * 100) for n in range(10)]


class Java(Client):
    def java(self, *words: str, text: str = "", settings: str = "") -> str:
        if self.token:
            (secured,) = blocks("guides/kafka.md", "TLS, SASL and rights", "properties")
            settings += secured.replace("TOKEN", self.token).replace("ca.pem", self.ca)
        with tempfile.NamedTemporaryFile("w") as file:
            file.write(f"bootstrap.servers={self.servers}\n{settings}")
            file.flush()
            return run([os.environ["WEIR_JAVA"], "-XX:TieredStopAtLevel=1", "JavaClient", file.name, *words], text)

    def create(self, topic: str, partitions: int) -> None:
        self.java("create", topic, str(partitions))

    def write(self, topic: str, pairs: Pairs, settings: str = "") -> None:
        self.java("write", topic, text=as_lines(pairs), settings=settings)

    def read(self, topic: str, group: str, count: int) -> Pairs:
        return from_lines(self.java("read", topic, group, str(count)))

    def transact(self, topic: str, aborted: Pairs, committed: Pairs) -> None:
        self.java("transact", topic, as_lines(aborted), as_lines(committed))

    def manage(self, name: str) -> dict[str, str]:
        self.write(name, PAIRS)
        assert self.read(name, name, len(PAIRS)) == PAIRS
        return dict(from_lines(self.java("manage", name, name)))


class Defaults(client_cases.WithDefaults):
    def test_an_application(self):
        self.check_application(Java(self.cluster), "java")

    def test_transactions(self):
        self.check_transactions(Java(self.cluster), "java")

    def test_a_long_key_fails_at_once(self):
        with self.assertRaisesRegex(ClientFailed, "record 1 failed: .*a key has at most 1024 bytes, not 2000"):
            Java(self.cluster).write("long", [("a", "1"), ("k" * 2000, "2"), ("b", "3")], "linger.ms=200\n")

    def test_the_admin_client(self):
        expected = {
            "has bytes": "true",
            "retention.ms": "3600000",
            "partitions": "4",
            "earliest": "4",
            "finds the newest": "true",
            "state": "Empty",
            "committed": str(len(PAIRS)),
            "offsets left": "0",
            "listed": "[true, true]",
            "listed at the end": "[false, false]",
        }
        self.assertEqual(Java(self.cluster).manage("managed"), expected)


class TlsAndSasl(client_cases.WithTlsAndSasl):
    def test_an_application(self):
        self.check_application(Java(self.cluster, self.token), "java")


class Codecs(unittest.TestCase):
    def test_every_codec(self):
        cluster = self.enterContext(recorded_cluster())
        for codec, expected in {"gzip": "gzip", "snappy": "java-snappy", "lz4": "lz4", "zstd": "zstd"}.items():
            Java(cluster).write(f"java-{codec}", PAIRS, f"compression.type={codec}\n")
            self.assertEqual(cluster.recorder.codecs(f"java-{codec}"), {expected})
            self.assertEqual(
                [(each["key"], each["data"]) for each in cluster.node.client.events(f"java-{codec}")], PAIRS
            )


if __name__ == "__main__":
    unittest.main(verbosity=2)
