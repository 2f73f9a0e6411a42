#!/usr/bin/env python3
"""What an application does with each Kafka client: with default settings, and with TLS and SASL."""

import base64
import hmac
import json
import time
import unittest
from contextlib import closing

from kafka_cluster import KafkaCluster

import confluent_kafka
import skips
from kafka_clients import Client, ClientFailed, KafkaJs, KafkaPython, Kcat, Librdkafka, take
from secrets_in_output import new_secret, new_token


def signed_token(secret: str, **claims: str) -> str:
    def encoded(data: bytes) -> bytes:
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    parts = {"alg": "HS256"}, {"exp": int(time.time()) + 3600, **claims}
    message = b".".join(encoded(json.dumps(part).encode()) for part in parts)
    return (message + b"." + encoded(hmac.digest(secret.encode(), message, "sha256"))).decode()


class ClientCase(unittest.TestCase):
    cluster: KafkaCluster

    def check_application(self, client: Client, name: str) -> None:
        """Creates a topic, writes, and reads in a group; a second consumer resumes where the first has committed."""
        topic, group = f"shop.{name}", f"shop-{name}"
        first, second = ([(f"key {n % 7}", f"{word} {n} é") for n in range(30)] for word in ("first", "second"))
        client.create(topic, 3)
        for pairs in first, second:
            client.write(topic, pairs)
            self.assertEqual(by_key(client.read(topic, group, len(pairs))), by_key(pairs))
        events = self.cluster.wait_for_leader().client.pull(f"shop/{name}").lines()
        self.assertEqual(by_key([(event["key"], event["data"]) for event in events]), by_key(first + second))


def by_key(pairs: list) -> list:
    """Keeps the order within each key, which is all that partitions promise."""
    return sorted(pairs, key=lambda pair: pair[0])


class WithDefaults(ClientCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(KafkaCluster(3))

    def check_transactions(self, client: Client, name: str) -> None:
        topic = f"ledger-{name}"
        aborted, committed = ([(f"key-{n % 7}", f"{word}-{n}") for n in range(30)] for word in ("aborted", "committed"))
        client.create(topic, 3)
        client.transact(topic, aborted, committed)
        self.assertEqual(by_key(client.read(topic, topic, len(committed))), by_key(committed))
        events = self.cluster.wait_for_leader().client.pull(topic).lines()
        self.assertEqual(by_key([(event["key"], event["data"]) for event in events]), by_key(committed))


class WithTlsAndSasl(ClientCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = KafkaCluster(3, tls=True, tokens=True)
        secret, file = new_secret(), cls.cluster.folder / "jwt.secret"
        file.touch(0o600)
        file.write_text(secret)
        rights = "topic:shop/*", "pub:shop/*", "sub:shop/*", "group:shop-*"
        for broker in cls.cluster:
            broker.extra += ["--jwt-secret-file", str(file), "--jwt-allow", ",".join(rights)]
        cls.enterClassContext(cls.cluster)
        cls.cluster.create_token("root", "admin")  # the first token must be one
        cls.token = cls.cluster.create_token("shop", *rights)
        cls.jwt = signed_token(secret, sub="shop")


class Defaults(WithDefaults):
    def test_kcat(self):
        self.check_application(Kcat(self.cluster), "kcat")

    def test_librdkafka(self):
        self.check_application(Librdkafka(self.cluster), "librdkafka")

    def test_kafka_python(self):
        self.check_application(KafkaPython(self.cluster), "python")

    def test_kafkajs(self):
        self.check_application(KafkaJs(self.cluster), "js")

    def test_transactions_of_kcat(self):
        self.check_transactions(Kcat(self.cluster), "kcat")

    def test_transactions_of_librdkafka(self):
        self.check_transactions(Librdkafka(self.cluster), "librdkafka")

    @skips.unless(confluent_kafka.libversion()[1] >= 0x020C0000, "this librdkafka lacks KIP-848 (make kafka)")
    def test_librdkafka_fails_at_once_with_the_new_group_protocol(self):
        with closing(Librdkafka(self.cluster).consumer("modern", group_protocol="consumer")) as consumer:
            consumer.subscribe(["modern"])
            with self.assertRaisesRegex(ClientFailed, "ConsumerGroupHeartbeat fatal error"):
                take(consumer, 1)

    def test_transactions_of_kafka_python(self):
        self.check_transactions(KafkaPython(self.cluster), "python")

    def test_transactions_of_kafkajs(self):
        self.check_transactions(KafkaJs(self.cluster), "js")


class TlsAndSasl(WithTlsAndSasl):
    def test_kcat(self):
        self.check_application(Kcat(self.cluster, self.token), "kcat")

    def test_librdkafka(self):
        self.check_application(Librdkafka(self.cluster, self.token), "librdkafka")

    def test_kafka_python(self):
        self.check_application(KafkaPython(self.cluster, self.token), "python")

    def test_kafkajs(self):
        self.check_application(KafkaJs(self.cluster, self.token), "js")

    def test_librdkafka_with_a_jwt(self):
        self.check_application(Librdkafka(self.cluster, self.jwt, "OAUTHBEARER"), "librdkafka-jwt")

    def test_kafka_python_with_a_jwt(self):
        self.check_application(KafkaPython(self.cluster, self.jwt, "OAUTHBEARER"), "python-jwt")

    def test_kafkajs_with_a_bearer_token(self):
        client = KafkaJs(self.cluster, self.token, "OAUTHBEARER")
        client.create("shop.bearer", 1)
        self.assertIn("shop.bearer", *client.admin(("listTopics",)))

    def test_an_unknown_token_is_reported(self):
        with self.assertRaisesRegex(ClientFailed, "SASL PLAIN authentication failed"):
            KafkaJs(self.cluster, new_token("shop")).write("shop.never", [("key", "value")])

    def test_a_missing_right_is_reported(self):
        with self.assertRaisesRegex(ClientFailed, "Topic authorization failed"):
            Kcat(self.cluster, self.token).write("bank.never", [("key", "value")])


if __name__ == "__main__":
    unittest.main(verbosity=2)
