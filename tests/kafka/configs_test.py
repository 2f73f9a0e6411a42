#!/usr/bin/env python3
"""A topic's configs do what they do in Kafka, or are refused."""

import json
import subprocess
import time
import unittest

from kafka_cluster import KafkaCluster

import wire
from cluster import binary, wait_until
from confluent_kafka import TIMESTAMP_CREATE_TIME, TIMESTAMP_LOG_APPEND_TIME, KafkaError, KafkaException
from kafka_clients import Librdkafka
from packing import PACK_SOON
from wire import Client, all_of, errors

HOUR_MS = 3_600_000


def now_ms() -> int:
    return int(time.time() * 1000)


class Configs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(KafkaCluster(1, flags=[*PACK_SOON, "--kafka-partitions", "3"]))
        cls.librdkafka = Librdkafka(cls.cluster)

    def connect(self) -> Client:
        return self.enterContext(Client(self.cluster.kafka_port(self.cluster["n1"])))

    def error_of(self, topic: str, **record) -> int:
        (report,) = self.librdkafka.send(topic, [{"value": "v", **record}])
        return report.error().code() if report.error() else 0

    def stored(self, topic: str) -> list[tuple]:
        return [(message.key(), message.value()) for message in self.librdkafka.fetch(topic)]

    def test_log_append_time_replaces_the_producers_timestamp(self):
        self.librdkafka.create("appended", 1)
        self.librdkafka.send("appended", [{"value": "created", "timestamp": 5}])
        configs = [{"name": "message.timestamp.type", "value": "LogAppendTime"}]
        altered = self.connect().ask("AlterConfigs", resources=[{"name": "appended", "configs": configs}])
        self.assertEqual(errors(altered), set())
        began = now_ms()
        reports = [self.librdkafka.send("appended", [{"value": "appended", "timestamp": 5}])[0] for _ in range(2)]
        times = [message.timestamp() for message in self.librdkafka.fetch("appended")]
        self.assertEqual(times, [(TIMESTAMP_CREATE_TIME, 5)] + [report.timestamp() for report in reports])
        for kind, time_ms in times[1:]:
            self.assertEqual(kind, TIMESTAMP_LOG_APPEND_TIME)
            self.assertAlmostEqual(time_ms, began, delta=HOUR_MS)

    def test_a_timestamp_beyond_its_limit_is_refused(self):
        limits = {"message_timestamp_before_max_ms": str(HOUR_MS), "message_timestamp_after_max_ms": str(3 * HOUR_MS)}
        self.librdkafka.create("timely", 1, **limits)
        codes = [self.error_of("timely", timestamp=now_ms() + hours * HOUR_MS) for hours in (-2, 0, 2, 4)]
        self.assertEqual(codes, [KafkaError.INVALID_TIMESTAMP, 0, 0, KafkaError.INVALID_TIMESTAMP])
        self.assertEqual(len(self.stored("timely")), 2)

    def test_max_message_bytes_counts_the_batch_as_it_was_sent_also_after_a_restart(self):
        self.librdkafka.create("small", 1, max_message_bytes="500")
        self.cluster["n1"].restart()
        self.cluster.wait_for_leader()
        self.assertEqual(self.error_of("small", value="x" * 1000), KafkaError.MSG_SIZE_TOO_LARGE)
        (report,) = self.librdkafka.send("small", [{"value": "x" * 1000}], compression_type="gzip")
        self.assertIsNone(report.error())

    def test_compaction_keeps_the_empty_key_and_the_history_within_the_lag(self):
        records = [{"key": key, "value": value} for key in (b"word", b"") for value in (b"1", b"2")]
        self.librdkafka.create("versions", 1, cleanup_policy="compact", min_compaction_lag_ms=str(HOUR_MS))
        self.librdkafka.create("counts", 1, cleanup_policy="compact")
        for topic in "versions", "counts":
            self.assertEqual([report.offset() for report in self.librdkafka.send(topic, records)], [0, 1, 2, 3])
        latest = [(b"word", b"2"), (b"", b"2")]
        wait_until(lambda: self.stored("counts") == latest, 60, "compaction", every_s=0.2)
        self.assertEqual(self.stored("versions"), [(each["key"], each["value"]) for each in records])
        self.assertEqual(self.cluster["n1"].client.get("/v1/keys/counts?key=").json()["data"], 2)

    def test_a_topic_with_a_wrong_config_is_not_created(self):
        for configs in {"retension_ms": "1"}, {"min_insync_replicas": "banana"}:
            with self.assertRaises(KafkaException) as caught:
                self.librdkafka.create("wrong", 1, **configs)
            self.assertEqual(caught.exception.args[0].code(), KafkaError.INVALID_CONFIG)
        self.assertEqual(self.cluster["n1"].client.get("/v1/topics/wrong").status, 404)

    def test_http_shows_and_replaces_the_configs_that_have_an_effect(self):
        def put(name, configs):
            return self.cluster["n1"].client.request("PUT", f"/v1/topics/{name}", json.dumps(configs))

        self.librdkafka.create("both", 1, max_message_bytes="500", segment_ms="1000")
        self.assertEqual(put("both", {"dedup": "1h"}).json()["settings"]["kafka_configs"], {"max.message.bytes": "500"})
        for wrong in {"segment.ms": "1"}, {"max.compaction.lag.ms": 0}, {"message.timestamp.type": "Now"}, "x":
            self.assertEqual(put("both", {"kafka_configs": wrong}).status, 400, wrong)
        lag = {"kafka_configs": {"min.compaction.lag.ms": 7}}
        self.assertEqual((put("both/*", lag).status, put("both", lag).status), (400, 200))
        keys = ["max.message.bytes", "min.compaction.lag.ms", "segment.ms"]
        described = self.connect().ask("DescribeConfigs", 0, resources=[{"name": "both", "keys": keys}])
        self.assertEqual(all_of("value", described), ["1048576", "7", "1000"])

    def test_only_the_policy_that_deletes_lets_a_compacted_topic_inherit_retention(self):
        http = self.cluster["n1"].client

        def age(name):
            return http.get(f"/v1/topics/aging/{name}").json()["in_force"]["retention"]["age"]

        self.cluster.put_topic("aging/*", retention={"age": "1d"})
        self.librdkafka.create("aging.both", 1, cleanup_policy="compact,delete")
        self.cluster.put_topic("aging/keys", compact=True, retention={"bytes": "1GiB"})
        edit = {"name": "aging.keys", "configs": [{"name": "segment.ms", "operation": 0, "value": "1000"}]}
        self.assertEqual(errors(self.connect().ask("IncrementalAlterConfigs", resources=[edit])), set())
        self.assertEqual([age("both"), age("keys")], ["1d", "off"])

    def test_a_standby_gets_the_configs_and_loses_them(self):
        standby = self.enterContext(KafkaCluster(1)).wait_for_leader()
        sites = ["--from", self.cluster["n1"].http_address, "--to", standby.http_address]

        def mirrored():
            subprocess.run([binary(), "mirror", "kept", *sites, "--standby", "--once"], check=True, timeout=120)
            return standby.client.get("/v1/topics/kept").json()["settings"].get("kafka_configs")

        self.librdkafka.create("kept", 1, min_compaction_lag_ms="60000", delete_retention_ms="0")
        self.assertEqual(mirrored(), {"min.compaction.lag.ms": "60000", "delete.retention.ms": "0"})
        self.assertEqual(errors(self.connect().ask("AlterConfigs", resources=[{"name": "kept", "configs": []}])), set())
        self.assertIsNone(mirrored())

    def test_the_first_version_of_describe_configs_says_which_are_defaults(self):
        self.librdkafka.create("described", 1, retention_ms="60000")
        resources = [{"name": "described", "keys": ["cleanup.policy", "retention.ms"]}]
        described = self.connect().ask("DescribeConfigs", 0, resources=resources)
        self.assertEqual((all_of("value", described), all_of("default", described)), (["delete", "60000"], [1, 0]))

    def test_a_topic_without_a_number_of_partitions_gets_the_brokers(self):
        client = self.connect()
        client.create("chosen", -1)
        for topic in "chosen", "opened":
            listed = client.ask("Metadata", 1, topics=[{"name": topic}])
            self.assertEqual(all_of("index", listed), [0, 1, 2])
            self.assertEqual(client.produce(topic, wire.batch(b"last"), index=2), (0, 0))


if __name__ == "__main__":
    unittest.main(verbosity=2)
