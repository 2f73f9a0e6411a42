#!/usr/bin/env python3
"""Records of Kafka's clients are the events of all others, and the other way round, byte for byte."""

import base64
import struct
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import datetime

import kafka_cluster  # noqa: F401  (it makes the other modules importable)

import confluent_kafka
import kafka
import wire
from broker_client import payload
from cluster import wait_until
from kafka_clients import KafkaJs, KafkaPython, Librdkafka, take
from packing import PACK_SOON, read_stream, wait_until_packed
from recorder import FETCH, recorded_cluster

EVERY_BYTE = bytes(range(256))
# Key, value and headers. They repeat themselves enough that clients find compression worth it.
RECORDS = [
    (b"text", "grüße\r\n ".encode() * 200, [("trace", b"a")]),
    (b"json", b'{"n":1.50,"text":"\\u00e9"}', []),
    (b"\xff\x00\xfe", EVERY_BYTE * 300, [("Upper", b"case"), ("bytes", EVERY_BYTE)]),
    (b"repeated", b"headers", [("via", b"1"), ("other", b""), ("via", b"2"), ("via", b"1")]),
    (b"empty", b"", []),
    (b"deleted", None, [("why", b"asked")]),
    (None, b"no key", []),
]
# kafka-python cannot send the first.
RARE_RECORDS = [(b"null header", b"x", [("null", None), ("$created", b"1"), ("$null:a", b"2")]), (b"", b"x", [])]
CREATED_MS = 1_000_000_000_123
KAFKAJS_FETCH_WAIT_S = 5


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


def as_arguments(records: list) -> list[dict]:
    return [{"key": key, "value": value, "headers": headers} for key, value, headers in records]


def of_message(message: confluent_kafka.Message) -> tuple:
    return message.key(), message.value(), message.headers() or []


def bytes_in(members: dict, name: str) -> bytes | None:
    if f"{name}_base64" in members:
        return base64.b64decode(members[f"{name}_base64"])
    return None if members.get(name) is None else members[name].encode()


def of_event(event: dict) -> tuple:
    headers = [(name, value.encode()) for name, value in event.get("headers", {}).items()]
    if "raw_headers" in event:
        headers = [(bytes_in(each, "name").decode(), bytes_in(each, "value")) for each in event["raw_headers"]]
    return bytes_in(event, "key"), None if event.get("tombstone") else payload(event), headers


def log_time_ms(event: dict) -> int:
    return round(datetime.fromisoformat(event["time"]).timestamp() * 1000)


def as_event(key: bytes | None, value: bytes | None, headers: list) -> dict:
    event = {"tombstone": True} if value is None else {"data_base64": encoded(value)}
    if key is not None:
        event["key_base64"] = encoded(key)
    if headers:
        event["raw_headers"] = [{"name": name, "value_base64": encoded(value)} for name, value in headers]
    return event


class RecordCase(unittest.TestCase):
    maxDiff = 2000

    @classmethod
    def use(cls, cluster) -> None:
        cls.cluster = cls.enterClassContext(cluster)
        cls.node = cls.cluster.brokers[0]
        cls.librdkafka, cls.python = Librdkafka(cls.cluster), KafkaPython(cls.cluster)

    def streamed(self, topic: str) -> list[dict]:
        messages = read_stream(self.node, f"/v1/events/{topic}?from=earliest&data=base64", sse=True)
        return [event for name, event in messages if name is None]

    def publish(self, topic: str, events: list[dict]) -> None:
        response = self.node.client.publish_lines(topic, events)
        self.assertEqual(response.status, 201, repr(response))

    def send(self, topic: str, records: list[dict], **settings) -> list[int | None]:
        """Returns the offsets."""
        reports = self.librdkafka.send(topic, records, **settings)
        self.assertEqual([report.error() for report in reports], [None] * len(records))
        return [report.offset() for report in reports]

    def check_both_ways(self, topic: str, records: list) -> None:
        self.assertEqual(list(map(of_event, self.streamed(topic))), records)
        self.assertEqual(list(map(of_message, self.librdkafka.fetch(topic))), records)


class Records(RecordCase):
    @classmethod
    def setUpClass(cls):
        cls.use(recorded_cluster())

    def check_codecs(self, client, name: str, on_the_wire: dict[str, str]) -> None:
        for codec, expected in on_the_wire.items():
            with self.subTest(codec):
                topic = f"{name}-{codec}"
                client.send(topic, as_arguments(RECORDS), compression_type=codec, linger_ms=100)
                self.assertIn(expected, self.cluster.recorder.codecs(topic))
                self.check_both_ways(topic, RECORDS)

    def test_every_codec_of_librdkafka(self):
        self.check_codecs(self.librdkafka, "c", {codec: codec for codec in ("none", "gzip", "snappy", "lz4", "zstd")})

    def test_every_codec_of_kafka_python(self):
        self.check_codecs(self.python, "py", {"gzip": "gzip", "snappy": "java-snappy", "lz4": "lz4", "zstd": "zstd"})

    def test_null_headers_reserved_names_and_empty_keys_are_kept(self):
        self.send("rare", as_arguments(RARE_RECORDS))
        self.check_both_ways("rare", RARE_RECORDS)

    def test_events_from_http_are_equal_records(self):
        self.publish("native", [as_event(*record) for record in RECORDS])
        self.check_both_ways("native", RECORDS)
        with self.python.consumer("native") as consumer:
            messages = [message for _, message in zip(RECORDS, consumer)]
        self.assertEqual([(each.key, each.value, each.headers) for each in messages], RECORDS)

    def test_json_keeps_its_spelling_and_its_content_type(self):
        spelt = b'{ "n" : 1.50 }'
        self.node.client.publish("typed", spelt, "e-1", "application/json", source="shop")
        headers = [("content-type", b"application/json"), ("weir-source", b"shop"), ("weir-id", b"e-1")]
        headers.append(("weir-copy", b"880d32f9a50f1d1f"))
        self.assertEqual(list(map(of_message, self.librdkafka.fetch("typed"))), [(None, spelt, headers)])
        self.send("typed", [{"value": spelt}, {"value": b"{text"}, {"value": b"\xff"}])
        shown = [(event.get("data"), event.get("data_base64")) for event in self.node.client.events("typed")]
        self.assertEqual(shown[1:], [({"n": 1.5}, None), ("{text", None), (None, "/w==")])

    def test_seeking_goes_by_the_timestamps_that_consumers_get(self):
        self.send("times", [{"value": b"x", "timestamp": CREATED_MS + later} for later in (1, 0, 9)])
        self.publish("times", [{"data": "without a timestamp"}])
        stored_ms = log_time_ms(self.streamed("times")[3])
        timestamps = [message.timestamp()[1] for message in self.librdkafka.fetch("times")]
        self.assertEqual(timestamps, [CREATED_MS + 1, CREATED_MS, CREATED_MS + 9, stored_ms])
        self.assertEqual(self.streamed("times")[1]["created"], "2001-09-09T01:46:40.123Z")
        partition, times = kafka.TopicPartition("times", 0), (CREATED_MS, CREATED_MS + 2, stored_ms, stored_ms + 1)
        with self.python.consumer() as consumer:
            found = [consumer.offsets_for_times({partition: ms})[partition] for ms in times]
        expected = [(0, CREATED_MS + 1), (2, CREATED_MS + 9), (3, stored_ms), None]
        self.assertEqual([each and (each.offset, each.timestamp) for each in found], expected)
        consumer = self.librdkafka.consumer("unused")
        self.addCleanup(consumer.close)
        (found,) = consumer.offsets_for_times([confluent_kafka.TopicPartition("times", 0, CREATED_MS + 2)])
        self.assertEqual(found.offset, 2)

    def test_a_key_has_the_same_partition_for_all_clients(self):
        keys = [f"{'é' * (n % 5)}{n}" for n in range(60)]
        self.librdkafka.create("keyed", 12)
        self.publish("keyed", [{"key": key, "data": "http"} for key in keys])
        self.send("keyed", [{"key": key, "value": "librdkafka"} for key in keys], partitioner="murmur2_random")
        KafkaJs(self.cluster).write("keyed", [(key, "js") for key in keys])
        chosen = self.python.send("keyed", [{"key": key.encode(), "value": b"python"} for key in keys])
        events = self.node.client.pull("keyed").lines()
        self.assertEqual(len(events), 4 * len(keys))
        found = {(event["key"], event.get("partition", 0)) for event in events}
        self.assertEqual(found, {(key, stored.partition) for key, stored in zip(keys, chosen)})
        self.assertEqual({partition for _, partition in found}, set(range(12)))

    def test_a_record_with_an_id_is_stored_once(self):
        def record(number: int, partition: int = 0) -> dict:
            return {"value": f"v{number}", "headers": [("weir-id", f"id-{number}")], "partition": partition}

        self.librdkafka.create("once", 2)
        for settings in {}, {"enable_idempotence": True}:
            self.assertEqual(self.send("once", [record(0), record(1)], **settings), [0, 1])
            self.assertEqual(self.send("once", [record(1)], **settings), [1])
            self.assertEqual(self.send("once", [record(1, partition=1)], **settings), [None])
        self.assertEqual(
            self.python.send("once", [record(0, 1) | {"value": b"v0", "headers": [("weir-id", b"id-0")]}])[0].offset, -1
        )
        self.send("once", [record(0), record(2)])
        repeated = self.node.client.publish("once", "v2", "id-2")
        self.assertEqual((repeated.status, repeated.json()["duplicate"]), (200, True))
        self.assertEqual([event["id"] for event in self.streamed("once")], ["id-0", "id-1", "id-2"])
        self.assertEqual([len(self.librdkafka.fetch("once", partition)) for partition in (0, 1)], [3, 0])

        (report,) = self.librdkafka.send("once", [record(0) | {"value": "another"}])
        self.assertEqual(report.error().code(), confluent_kafka.KafkaError.INVALID_RECORD)

    def test_a_record_beyond_a_limit_is_refused(self):
        # Java's producer would send a small batch that is "too large" again and again.
        for record, code in (
            ({"key": b"k" * 1025}, confluent_kafka.KafkaError.INVALID_RECORD),
            ({"headers": [("h", b"")] * 65}, confluent_kafka.KafkaError.INVALID_RECORD),
            ({"value": bytes((1 << 20) + 1)}, confluent_kafka.KafkaError.MSG_SIZE_TOO_LARGE),
        ):
            (report,) = self.librdkafka.send("large", [record], message_max_bytes=2 << 20)
            self.assertEqual(report.error().code(), code)
        largest = (b"k" * 1024, bytes(1 << 20), [("h", b"")] * 64)
        self.send("large", as_arguments([largest]), message_max_bytes=2 << 20)
        self.assertEqual(list(map(of_message, self.librdkafka.fetch("large"))), [largest])


class OldRecords(RecordCase):
    @classmethod
    def setUpClass(cls):
        cls.use(recorded_cluster(flags=[*PACK_SOON, "--segment-bytes", "256KiB", "--compact-tombstones", "1s"]))

    def wait_until_left(self, topic: str, offsets: list[int]) -> None:
        def left() -> list[int]:
            return [event["offset"] for event in self.node.client.get(f"/v1/events/{topic}").lines()]

        wait_until(lambda: left() == offsets, 90, lambda: f"{offsets} are left, not {left()}", every_s=0.1)

    def test_from_packs(self):
        for codec in "none", "gzip", "snappy", "lz4", "zstd":
            self.send("packed", as_arguments(RECORDS + RARE_RECORDS), compression_type=codec)
        self.python.send("packed", as_arguments(RECORDS), compression_type="snappy")
        self.publish("packed", [as_event(*record) for record in RECORDS])
        records = 5 * (RECORDS + RARE_RECORDS) + 2 * RECORDS
        wait_until(lambda: self.node.metric("weir_packed_events") >= len(records), 60, "packs", every_s=0.1)
        wait_until_packed([self.node])
        self.node.restart()  # so that nothing comes from memory
        self.cluster.wait_for_leader()
        self.check_both_ways("packed", records)
        self.assertEqual(list(map(of_message, self.librdkafka.fetch("packed", start=20))), records[20:])

    def test_from_a_compacted_topic_with_a_hole_at_its_end(self):
        kept = [record for record in RECORDS if None not in record[:2]]
        replaced = [(key, b"replaced", []) for key, _, _ in kept]
        written = [kept[0], *replaced[1:], *kept[1:], (b"gone", b"soon", []), (b"gone", None, [])]
        self.librdkafka.create("table", 1, cleanup_policy="compact")
        self.send("table", as_arguments(written), compression_type="lz4")
        offsets = list(map(written.index, kept))
        self.wait_until_left("table", offsets)
        self.check_both_ways("table", kept)
        for start, expected in (0, offsets), (1, offsets[1:]), (len(written) - 1, []):
            self.assertEqual([message.offset() for message in self.librdkafka.fetch("table", start=start)], expected)

        with wire.Client(self.cluster.kafka_port(self.node)) as raw:
            for start in offsets[-1], offsets[-1] + 1, len(written) - 1:
                # kafka-go reads everything again after a batch without records.
                batch = raw.partition("Fetch", "table", version=10, offset=start)["records"]
                first, size, last, count = struct.unpack_from(">qi11xi30xi", batch)
                self.assertEqual((12 + size, first + last, count), (len(batch), len(written) - 1, 1))
                self.assertEqual(first, start if start in offsets else start - 1)

        partition, messages = kafka.TopicPartition("table", 0), []
        with self.python.consumer() as consumer:
            consumer.assign([partition])

            def is_at_the_end() -> bool:
                messages.extend(consumer.poll(50).get(partition, []))
                return consumer.position(partition) == len(written)

            wait_until(is_at_the_end, 30, lambda: f"kafka-python passes the hole at {consumer.position(partition)}")
        self.assertEqual([(each.key, each.value, each.headers) for each in messages], kept)

        (report,) = self.librdkafka.send("table", [{"value": b"no key"}])
        self.assertEqual(report.error().code(), confluent_kafka.KafkaError.INVALID_RECORD)

    def test_a_group_commits_behind_a_removed_last_record_and_has_no_lag_before_it(self):
        self.librdkafka.create("regrets", 1)
        self.librdkafka.write("regrets", [("a", "1"), ("b", "2"), ("c", "3")])
        self.assertEqual(self.node.client.request("DELETE", "/v1/events/regrets?offset=2").json()["removed"], 1)
        with closing(self.librdkafka.consumer("regrets", auto_commit_interval_ms=20)) as consumer:
            consumer.subscribe(["regrets"])
            self.assertEqual([message.offset() for message in take(consumer, 2)], [0, 1])

            def has_passed() -> bool:
                self.assertIsNone(consumer.poll(0.05))
                return consumer.committed([confluent_kafka.TopicPartition("regrets", 0)])[0].offset == 3

            wait_until(has_passed, 30, "it has committed the end")
        with closing(self.librdkafka.consumer("before")) as consumer:
            consumer.commit(offsets=[confluent_kafka.TopicPartition("regrets", 0, 2)], asynchronous=False)
        group = self.node.client.get("/v1/groups/before").json()
        self.assertEqual((group["lag"], group["waiting_since"]), (0, None))

    def test_kafkajs_waits_at_a_hole_at_the_end(self):
        """It gets no record there, and would ask again at once."""
        client = KafkaJs(self.cluster)
        self.librdkafka.create("holed", 1, cleanup_policy="compact")
        self.send("holed", [{"key": "a", "value": "1"}, {"key": "b", "value": "1"}, {"key": "b", "value": None}])
        self.wait_until_left("holed", [0])

        def fetches() -> int:
            return len(self.cluster.recorder.requests(FETCH, "holed"))

        began = time.monotonic()
        with ThreadPoolExecutor() as pool:
            read = pool.submit(client.read, "holed", "js", 2)
            wait_until(lambda: fetches() >= 2 or read.done(), 120, "a fetch at the hole")
            client.write("holed", [("c", "1")])
            self.assertEqual(read.result(), [("a", "1"), ("c", "1")])
        self.assertLessEqual(fetches(), 5 + (time.monotonic() - began) / KAFKAJS_FETCH_WAIT_S)


if __name__ == "__main__":
    unittest.main(verbosity=2)
