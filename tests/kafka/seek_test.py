#!/usr/bin/env python3
"""ListOffsets seeks by the timestamps that consumers get. The packs of the last release need $WEIR_RELEASED_BINARY
(tests/README.md)."""

import random
import unittest

import kafka_cluster  # noqa: F401  (it makes the other modules importable)

import wire
from bucket_case import AT_ONCE, NO_CACHES
from cluster import binary, wait_until
from evicting import wait_until_evicted
from kafka_cluster import KafkaCluster
from packing import PACK_SOON, wait_until_packed
from releases import highest_level, released
from s3_stand_in import StandIn

LARGEST = -3
NONE = (-1, -1)
# wire.sealed() counts the timestamps of a batch from here.
FIRST_MS = 1000


def timed_batch(times: list[int], value: bytes = b"x") -> bytes:
    tail = wire.varint(-1) + wire.varint(len(value)) + value + b"\0"
    bodies = (b"\0" + wire.varint(ms - FIRST_MS) + wire.varint(n) + tail for n, ms in enumerate(times))
    return wire.sealed(b"".join(wire.varint(len(body)) + body for body in bodies), len(times))


class SeekCase(unittest.TestCase):
    def connect(self, cluster: KafkaCluster) -> wire.Client:
        return self.enterContext(wire.Client(cluster.kafka_port(cluster.brokers[0])))

    def seek(self, client: wire.Client, time_ms: int, version: int | None = None) -> tuple[int, int]:
        def ask() -> dict | None:
            result = client.partition("ListOffsets", "t", version, time=time_ms)
            return None if result["error"] == wire.NOT_LEADER else result

        result = wait_until(ask, 20, "the node serves seeks")
        self.assertEqual(result["error"], 0)
        return result["offset"], result["time"]


class Results(SeekCase):
    def test_the_first_record_at_or_after_a_time_and_the_largest(self):
        client = self.connect(self.enterContext(KafkaCluster(1)))
        client.create("t")
        self.assertEqual([self.seek(client, ms) for ms in (0, LARGEST)], [NONE, NONE])
        self.assertEqual(client.produce("t", timed_batch([5000, 9000, 2000, 9000, 7000])), (0, 0))
        found = [self.seek(client, ms) for ms in (0, 5000, 5001, 9001, LARGEST)]
        self.assertEqual(found, [(0, 5000), (0, 5000), (1, 9000), NONE, (1, 9000)])
        self.assertEqual(self.seek(client, 7000, version=1), (1, 9000))
        self.assertEqual([self.seek(client, ms) for ms in (-2, -1)], [(0, -1), (5, -1)])

        for first, largest in (2, (3, 9000)), (4, (4, 7000)), (5, NONE):
            self.assertEqual(client.partition("DeleteRecords", "t", offset=first)["error"], 0)
            self.assertEqual([self.seek(client, ms) for ms in (LARGEST, 6000)], [largest, largest])
        for version, time_ms in (6, LARGEST), (7, -4):
            refused = client.partition("ListOffsets", "t", version, time=time_ms)
            self.assertEqual(refused["error"], wire.UNSUPPORTED_VERSION)


class SlowBucket(SeekCase):
    def test_a_request_that_takes_long_ends_with_an_error_that_clients_retry(self):
        server = self.enterContext(StandIn())
        flags = [f"--{name.replace('_', '-')}={value}" for name, value in (AT_ONCE | NO_CACHES).items()]
        cluster = self.enterContext(KafkaCluster(1, flags=[*server.flags, *flags]))
        client, count, size = self.connect(cluster), 8, 200_000
        client.create("t", count)
        for index in range(count):
            self.assertEqual(client.produce("t", timed_batch([2000], random.randbytes(size)), index), (0, 0))
        wait_until_evicted(cluster.brokers, count * size)

        def ask(indexes: list[int]) -> list[dict]:
            topics = [{"name": "t", "partitions": [{"index": index, "time": 0} for index in indexes]}]
            return client.ask("ListOffsets", topics=topics)["topics"][0]["partitions"]

        server.delay(1000)  # for each partition
        results = ask(list(range(count)))
        server.delay(0)
        self.assertEqual([result["error"] for result in (results[0], results[-1])], [0, wire.NOT_LEADER])
        retried = ask([result["index"] for result in results if result["error"]])
        found = [(result["offset"], result["time"]) for result in results + retried if not result["error"]]
        self.assertEqual(found, [(0, 2000)] * count)


class Releases(SeekCase):
    def setUp(self):
        self.times: list[int] = []
        self.random = random.Random(1)

    def add_packed_records(self, cluster: KafkaCluster) -> None:
        with wire.Client(cluster.kafka_port(cluster.brokers[0])) as client:
            for _ in range(3):
                times = [FIRST_MS + len(self.times) + n + self.random.randrange(500) for n in range(400)]
                self.assertEqual(client.produce("t", timed_batch(times, bytes(300))), (0, len(self.times)))
                self.times += times
        wait_until_packed(cluster.brokers)

    def restart(self, cluster: KafkaCluster, weir: str) -> None:
        (broker,) = cluster.brokers
        self.assertEqual(broker.terminate(), 0)
        broker.weir = weir
        broker.start()
        cluster.wait_for_leader()
        wait_until(lambda: broker.client.get("/readyz").status == 200, 20, "it is ready")

    def check_seeks(self, cluster: KafkaCluster) -> None:
        client = self.connect(cluster)
        for time_ms in [*self.random.sample(self.times, 10), max(self.times) + 1]:
            scanned = next(((offset, ms) for offset, ms in enumerate(self.times) if ms >= time_ms), NONE)
            self.assertEqual(self.seek(client, time_ms), scanned)
        self.assertEqual(self.seek(client, LARGEST), (self.times.index(max(self.times)), max(self.times)))

    def test_each_reads_the_packs_of_the_other(self):
        flags = [*PACK_SOON, "--pack-merge=false", "--hold-level", str(highest_level(released()))]
        cluster = self.enterContext(KafkaCluster(1, flags=flags, weir=released()))
        self.connect(cluster).create("t")
        self.add_packed_records(cluster)
        self.restart(cluster, binary())
        self.check_seeks(cluster)
        self.add_packed_records(cluster)
        self.check_seeks(cluster)

        self.restart(cluster, released())
        last = len(self.times) - 1
        fetched = self.connect(cluster).partition("Fetch", "t", 12, offset=last)
        self.assertEqual(wire.values_in(fetched["records"]), [(last, bytes(300))])


if __name__ == "__main__":
    unittest.main(verbosity=2)
