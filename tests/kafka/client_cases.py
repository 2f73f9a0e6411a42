"""What every Kafka client must be able to do."""

import base64
import hmac
import json
import time
import unittest

from kafka_cluster import KafkaCluster

from kafka_clients import Client
from secrets_in_output import new_secret


def signed_token(secret: str, **claims: str) -> str:
    def encoded(data: bytes) -> bytes:
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    parts = {"alg": "HS256"}, {"exp": int(time.time()) + 3600, **claims}
    message = b".".join(encoded(json.dumps(part).encode()) for part in parts)
    return (message + b"." + encoded(hmac.digest(secret.encode(), message, "sha256"))).decode()


class ClientCase(unittest.TestCase):
    cluster: KafkaCluster

    def check_application(self, client: Client, name: str) -> None:
        """Creates a topic, writes, and reads in a group; a second consumer resumes where the first has committed.
        Both meet a hole at the end of a partition."""
        topic, group = f"shop.{name}", f"shop-{name}"
        first, second = ([(f"key {n % 7}", f"{word} {n} é") for n in range(30)] for word in ("first", "second"))
        client.create(topic, 3)
        for pairs in first, second:
            client.write(topic, [*pairs, ("regretted", "removed")])
            removed = self.cluster.wait_for_leader().client.request("DELETE", f"/v1/events/shop/{name}?key=regretted")
            self.assertEqual(removed.json().get("removed"), 1, removed)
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
