#!/usr/bin/env python3
"""What an application does with each Kafka client: with default settings, and with TLS and SASL."""

import unittest
from contextlib import closing

from client_cases import WithDefaults, WithTlsAndSasl

import confluent_kafka
import skips
from kafka_clients import ClientFailed, KafkaJs, KafkaPython, Kcat, Librdkafka, take
from secrets_in_output import new_token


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
