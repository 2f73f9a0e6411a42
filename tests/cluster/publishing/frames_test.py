#!/usr/bin/env python3
"""While packing is behind, batches are compressed before the log (docs/design/publishing.md#frames)."""

import json
import random
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import ApiCase
from broker_client import payload
from cluster import ASK_ALL_EVERY_S, Cluster, wait_until
from commands import weir
from confluent_kafka import Consumer, Producer, TopicPartition
from damage import SCRUB_ALWAYS, files, flip
from packing import obstruct_packing, read_stream, read_websocket, wait_until_packed
from purging import ZSTD_MAGIC, found_on, weir_purge
from transacting import BOUND_S, client_settings, with_kafka

KIB = 1 << 10
SHORT_LOG = ("--segment-bytes", "256KiB", "--pack-log-bytes", "2MiB")
COUNT = 100
FRAMED = "weir_log_framed_bytes_total"


def texts(name):
    """A span of 20 KB, which is far smaller in a frame."""
    return [f"{name} number {number} " + "of all " * 26 for number in range(COUNT)]


def events(name, **more):
    return [{"id": f"{name}-{n}", "key": f"k{n % 5}", "data": text, **more} for n, text in enumerate(texts(name))]


class Frames(ApiCase):
    def setUp(self):
        self.cluster = self.enterContext(with_kafka(3, *SHORT_LOG, *SCRUB_ALWAYS))
        self.cluster.wait_for_leader()
        self.cluster.wait_for_level()
        # Its frames are forwarded.
        self.broker = self.cluster.follower()

    def fall_behind(self):
        """Returns what keeps the brokers from packing."""
        obstacles = [obstruct_packing(broker.data) for broker in self.cluster]
        self.add_noise(1)
        self.assertEqual(self.broker.metric(FRAMED), 0, "packing keeps up")
        self.add_noise(18)

        def frames(broker):
            self.cluster.wait_for_position(max(each.status()["position"] for each in self.cluster))
            before = broker.metric(FRAMED)
            broker.client.publish("probe", "x" * 9000)
            return broker.metric(FRAMED) > before

        for broker in self.cluster:
            wait_until(lambda: frames(broker), 30, f"{broker.name} frames a request", 0.1)
        self.cluster.wait_for_position(broker.status()["position"])
        return obstacles

    def add_noise(self, count):
        for number in range(count):
            self.broker.client.publish("noise", random.Random(number).randbytes(128 * KIB), content_type="a/b")

    def check_is_framed(self, publish):
        """`publish` sends COUNT events with 19 KB or more."""
        before, position = self.broker.metric(FRAMED), self.broker.status()["position"]
        publish()
        self.cluster.wait_for_position(position + COUNT)
        self.assertGreater(self.broker.metric(FRAMED) - before, 19_000)

    def produce(self):
        port = self.broker.extra[self.broker.extra.index("--kafka") + 1]
        producer = Producer({**client_settings(self.cluster), "bootstrap.servers": port, "linger.ms": 10_000})
        producer.list_topics("kafka", timeout=BOUND_S)
        for text in texts("kafka"):
            producer.produce("kafka", text.encode(), partition=0)
        self.assertEqual(producer.flush(BOUND_S), 0)

    def consume(self, topic):
        consumer = Consumer({**client_settings(self.cluster), "group.id": "none", "enable.auto.commit": False})
        try:
            consumer.assign([TopicPartition(topic, 0, 0)])
            return [record.value() for record in consumer.consume(COUNT, BOUND_S)]
        finally:
            consumer.close()

    def publish_by_each_way(self):
        client = self.broker.client
        self.ask(201, "PUT", "/v1/topics/kafka", {})
        self.ask(201, "PUT", "/v1/topics/spread", {"partitions": 3})
        self.check_is_framed(lambda: client.publish_lines("lines", events("lines")))
        self.check_is_framed(lambda: client.publish_lines("spread", events("spread")))
        self.check_is_framed(lambda: self.ask(201, "POST", "/v1/batch", {"publish": events("batch", topic="batch")}))
        self.check_is_framed(self.produce)
        load = f"bench pub --protocol bin --batch {COUNT} --events {COUNT} --payload 200 --topic binary"
        self.check_is_framed(lambda: weir(*load.split(), "--server", self.broker.http_address))

    def check_reads(self, broker):
        client = broker.client
        for name in ("lines", "batch", "kafka"):
            self.assertEqual([payload(event).decode() for event in client.events(name)], texts(name))
        self.assertCountEqual([event["data"] for event in client.pull("spread").lines()], texts("spread"))
        self.assertEqual([len(payload(event)) for event in client.events("binary")], [200] * COUNT)
        lines = texts("lines")
        self.assertEqual([event["data"] for event in client.events("lines", key="k3")], lines[3::5])
        self.assertEqual([event["data"] for event in client.pull("lines", "state").lines()], lines[-5:])
        path = "/v1/events/lines?from=earliest"
        as_json = [json.dumps(text).encode() for text in lines]
        self.assertEqual([event[4] for event in read_websocket(broker, path, "weir.bin.v1")], as_json)
        self.assertEqual([json.loads(each)["data"] for each in read_websocket(broker, path, "weir.json.v1")], lines)
        self.assertEqual([message[1]["data"] for message in read_stream(broker, path, sse=True)], lines)

    def check_all(self):
        self.cluster.wait_for_position(self.cluster.wait_for_leader().status()["position"])
        for broker in self.cluster:
            self.check_reads(broker)
        self.assertEqual([json.loads(value) for value in self.consume("lines")], texts("lines"))
        again = self.broker.client.publish_lines("lines", events("lines"))
        self.assertEqual((again.status, again.json()["duplicates"]), (200, COUNT), again)
        other = self.broker.client.publish_lines("lines", events("lines", data="other " * 40))
        self.assertEqual(other.status, 422, other)
        self.check_members_agree(3)

    def check_a_group(self):
        self.group = "workers"
        claim = self.claim(topic="lines", max=COUNT)
        self.assertEqual([event["data"] for event in claim["events"]], texts("lines"))

    def check_a_backup(self):
        path = self.cluster.folder / "copy.backup"
        weir("backup", path, "--server", self.broker.http_address)
        with Cluster(1, start=False) as restored:
            weir("restore", path, "--data", restored["n1"].data, "--node", "n1")
            restored.start_all()
            restored.wait_for_leader()
            restored.wait_for_position(self.broker.status()["position"])
            self.check_reads(restored["n1"])

    def damage_a_frame(self):
        """In a complete file of a follower's log. Waits until it has everything again."""
        self.add_noise(4)
        broker = self.cluster.follower()
        path = next(path for path in files(broker, "segment-*.mdb")[:-1] if b"lines-99" in path.read_bytes())
        content = path.read_bytes()
        flip(path, content.index(ZSTD_MAGIC, content.index(b"lines-99")) + 20)
        wait_until(lambda: "DAMAGED" in broker.log_text(), 30, "it finds the damage", ASK_ALL_EVERY_S)

        def is_repaired():
            has_one_copy = len(list(broker.data.glob("gen-*"))) == 1 and not (broker.data / "DAMAGED").exists()
            return has_one_copy and broker.status() and broker.client.get("/readyz").status == 200

        wait_until(is_repaired, 60, "it is repaired", ASK_ALL_EVERY_S)

    def test_every_way_in_and_out_through_damage_kills_packing_and_a_purge(self):
        obstacles = self.fall_behind()
        self.publish_by_each_way()
        self.check_all()
        self.check_a_group()
        self.check_a_backup()
        self.damage_a_frame()
        self.check_all()

        for broker in self.cluster:
            broker.kill()
        for obstacle in filter(Path.exists, obstacles):
            obstacle.rmdir()
        for broker in self.cluster:
            broker.extra += ["--pack-after", "1s"]
        self.cluster.start_all()
        self.check_all()
        wait_until_packed(self.cluster)
        self.check_all()

        words = {"batch number 7 ", "lines number 7 "}
        self.assertEqual(found_on(self.broker, words), words)
        weir("topic", "rm", "batch", "--server", self.broker.http_address)
        self.assertEqual(weir_purge(self.broker).returncode, 0)
        self.assertEqual([found_on(broker, words) for broker in self.cluster], [{"lines number 7 "}] * 3)


if __name__ == "__main__":
    unittest.main(verbosity=2)
