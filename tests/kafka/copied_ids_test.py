#!/usr/bin/env python3
"""Programs that copy the headers of their input, as Kafka Streams and MirrorMaker do, and so weir's own headers too
(docs/guides/kafka.md#copied-headers)."""

import json
import subprocess
import unittest

from kafka_cluster import KafkaCluster

from cluster import TIME_FACTOR, binary
from kafka_clients import Librdkafka


def weir(*words: str) -> str:
    ran = subprocess.run([binary(), *words], capture_output=True, text=True, timeout=60 * TIME_FACTOR)
    assert ran.returncode == 0, ran.stderr
    return ran.stdout


class Site:
    def __init__(self, cluster: KafkaCluster) -> None:
        self.cluster, self.node, self.kafka = cluster, cluster.wait_for_leader(), Librdkafka(cluster)

    def settings(self, topic: str, which: str = "settings") -> dict:
        return self.node.client.get(f"/v1/topics/{topic}").json()[which]

    def derive(self, source: str, target: str, headers=lambda copied, _: copied, **settings) -> None:
        """One record for each word of each input."""
        records = [
            {"value": word, "headers": headers(message.headers() or [], word)}
            for message in self.kafka.fetch(source)
            for word in message.value().split()
        ]
        errors = [report.error() for report in self.kafka.send(target, records, **settings)]
        assert not any(errors), errors

    def stored(self, topic: str) -> list[tuple]:
        return [(event["data"], event["id"]) for event in self.node.client.events(topic)]


class CopiedIds(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = Site(cls.enterClassContext(KafkaCluster(1)))
        cls.site.node.client.publish("lines", "tea tea milk", "e-1", "text/plain", source="shop")
        cls.site.node.client.publish("word", "tea", "e-2", "text/plain")

    def test_all_that_is_derived_from_an_event_with_an_id_is_stored(self):
        words = [("tea", None), ("tea", None), ("milk", None)]
        self.site.derive("lines", "words", enable_idempotence=True, compression_type="lz4")
        self.assertEqual(self.site.stored("words"), words)
        self.assertEqual(self.site.kafka.fetch("words")[0].headers(), [("content-type", b"text/plain")])

    def test_an_id_that_the_program_sets_counts(self):
        for _ in range(2):
            self.site.derive("lines", "own", lambda copied, word: [*copied, ("weir-id", word)])
        self.assertEqual(self.site.stored("own"), [("tea", "tea"), ("milk", "milk")])

    def test_a_topic_or_its_pattern_can_keep_copied_ids(self):
        server = "--server", self.site.node.http_address
        weir("topic", "create", "copy", "--copied-ids", "keep", *server)
        weir("topic", "create", "copies/**", "--copied-ids", "keep", *server)
        for topic in "copy", "copies.a":
            for _ in range(2):
                self.site.derive("word", topic)
            self.assertEqual(self.site.stored(topic.replace(".", "/")), [("tea", "e-2")])
        self.assertEqual([name for name, _ in self.site.kafka.fetch("copy")[0].headers()].count("weir-copy"), 1)
        self.assertEqual(self.site.settings("copies/a", "in_force")["copied_ids"], "keep")
        self.assertRegex(weir("topic", "info", "copy", "-o", "table", *server), "copied_ids +keep +topic")

        self.site.cluster.put_topic("copy", dedup="1h")
        self.assertEqual(self.site.settings("copy")["copied_ids"], "keep", "a PUT that omits it leaves it")
        weir("topic", "set", "copy", "--copied-ids", "default", *server)
        self.site.derive("word", "copy")
        self.assertEqual(self.site.stored("copy"), [("tea", "e-2"), ("tea", None)])

    def test_a_wrong_setting_is_refused(self):
        response = self.site.node.client.request("PUT", "/v1/topics/wrong", json.dumps({"copied_ids": True}))
        self.assertEqual(response.status, 400)
        self.assertIn("keep, ignore or default", response.json()["detail"])


class Mirrored(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.a, cls.b = (Site(cls.enterClassContext(KafkaCluster(1))) for _ in range(2))

    def mirror(self, pattern: str, source: Site, target: Site, *more: str) -> None:
        sites = "--from", source.node.http_address, "--to", target.node.http_address
        weir("mirror", pattern, *sites, "--name", pattern, "--once", *more)

    def test_what_is_derived_from_a_mirrored_event_is_mirrored_back(self):
        self.a.node.client.publish("asked", "tea milk", "e-1", "text/plain")
        self.mirror("asked", self.a, self.b)
        self.b.derive("asked", "answered")
        self.mirror("answered", self.b, self.a)
        self.assertEqual(self.a.stored("answered"), [("tea", None), ("milk", None)])

    def test_a_standby_gets_the_setting_and_loses_it(self):
        for value in "keep", None:
            self.a.cluster.put_topic("copy", copied_ids=value)
            self.mirror("copy", self.a, self.b, "--standby")
            self.assertEqual(self.b.settings("copy").get("copied_ids"), value)


if __name__ == "__main__":
    unittest.main(verbosity=2)
