#!/usr/bin/env python3
"""Produce requests of up to 100 MiB, which are served while they arrive (docs/design/kafka.md#large-requests).
WEIR_PRODUCE=REQUESTS,MIB,MEMORY_MIB sets how many of what size come at once, and the broker's memory."""

import os
import random
import select
import struct
import unittest
from concurrent.futures import ThreadPoolExecutor

import wire
import skips
from cluster import TIME_FACTOR, wait_until
from kafka_cluster import KafkaCluster
from memory_watch import Watch
from one_node import OneNode
from wire import INVALID_RECORD, NOT_ENOUGH_REPLICAS, Claimed, Client, all_of, batch, request, response

MIB = 1 << 20
REQUESTS, REQUEST_MIB, MEMORY_MIB = map(int, os.environ.get("WEIR_PRODUCE", "8,20,128").split(","))
VERSION = 7
INVALID_TOPIC = 17
# With its partition's fields, a batch of these is just below 1 MiB.
VALUES = [random.Random(1).randbytes(16 * 1024 - 16)] * 64
LARGE = batch(*VALUES)


def pieces(topic, batches, **fields):
    """A frame, in pieces that share the bytes of `batches`, a dictionary by partition."""
    topics = [{"name": topic, "partitions": Claimed(len(batches))}]
    rest = [request("Produce", VERSION, topics=topics, **{"timeout": 30_000, **fields})[4:]]
    for index, data in batches.items():
        rest += [struct.pack(">ii", index, len(data)), data]
    return [struct.pack(">i", sum(map(len, rest))), *rest]


def send(client, frame):
    for piece in frame:
        client.socket.sendall(piece)


def codes(client):
    return all_of("error", response(client.frame(), "Produce", VERSION))


def ends(client, topic, count):
    topics = [{"name": topic, "partitions": [{"index": index} for index in range(count)]}]
    return all_of("offset", client.ask("ListOffsets", topics=topics))


def new_producer(client):
    return {"producer": client.ask("InitProducerId")["producer"], "epoch": 0}


class OneRequest(OneNode):
    def setUp(self):
        super().setUp()
        self.client.create(self.topic, 20)

    def test_each_batch_gets_its_own_result_in_every_version(self):
        small = batch(b"small")
        for number, version in enumerate(range(3, 10)):
            own = [{"index": index, "records": data} for index, data in enumerate([LARGE, small, LARGE, small[:-1]])]
            topics = [
                {"name": self.topic, "partitions": own},
                {"name": "x" * 2000, "partitions": [{"records": LARGE}]},
                {"name": self.topic, "partitions": [{"index": 4, "records": None}, {"index": 5, "records": small}]},
            ]
            result = self.client.ask("Produce", version, topics=topics)
            self.assertEqual([each["name"] for each in result["topics"]], [each["name"] for each in topics])
            self.assertEqual(all_of("index", result), [0, 1, 2, 3, 0, 4, 5])
            self.assertEqual(all_of("error", result), [0, 0, 0, INVALID_RECORD, INVALID_TOPIC, INVALID_RECORD, 0])
            self.assertEqual(all_of("offset", result), [64 * number, number, 64 * number, -1, -1, -1, number])

    def test_a_batch_that_is_too_large_fails_alone(self):
        send(self.client, pieces(self.topic, {0: LARGE, 1: LARGE * 17, 2: LARGE}))
        self.assertEqual(codes(self.client), [0, wire.MESSAGE_TOO_LARGE, 0])

    def test_batches_beyond_half_the_timeout_are_left_for_a_retry_and_nothing_overtakes_them(self):
        producer = new_producer(self.client)
        first, second = batch(*VALUES, sequence=0, **producer), batch(b"second", sequence=64, **producer)
        slow = pieces(self.topic, dict.fromkeys(range(3), first), timeout=2000)
        send(self.client, [*slow[:5], first[:1000]])
        wait_until(lambda: ends(self.connect(), self.topic, 1) == [64], 20, "a batch is stored ahead of the rest")
        self.assertEqual(select.select([self.client.socket], [], [], 1)[0], [], "the response waits for the rest")
        send(self.client, [first[1000:], *slow[6:], *pieces(self.topic, {0: second, 2: second})])
        self.assertEqual(codes(self.client)[::2], [0, NOT_ENOUGH_REPLICAS])
        self.assertEqual(codes(self.client), [0, NOT_ENOUGH_REPLICAS])
        send(self.client, pieces(self.topic, dict.fromkeys(range(3), first)) + pieces(self.topic, {2: second}))
        self.assertEqual([codes(self.client), codes(self.client)], [[0, 0, 0], [0]])
        self.assertEqual(ends(self.client, self.topic, 3), [65, 64, 65])
        self.assertGreater(self.cluster["n1"].metric('weir_limits_reached_total{limit="kafka_produce_time"}'), 0)

    def test_a_refusal_without_a_response_closes_only_after_the_other_batches(self):
        send(self.client, pieces(self.topic, {0: LARGE[:-1], **dict.fromkeys(range(1, 20), LARGE)}, acks=0))
        self.assertTrue(self.client.is_closed())
        self.assertEqual(ends(self.connect(), self.topic, 20), [0] + [64] * 19)

    def test_a_size_that_lies_closes_after_the_batches_before_it(self):
        frame = pieces(self.topic, dict.fromkeys(range(3), LARGE))
        frame[-2] = struct.pack(">ii", 2, len(LARGE) + 1)
        self.client.send(b"".join(frame))
        self.assertTrue(self.client.is_closed())
        self.assertEqual(ends(self.connect(), self.topic, 3), [64, 64, 0])

    def test_a_transaction_takes_one_also_after_an_abort(self):
        who = {"transaction": self.group}
        given = self.client.ask("InitProducerId", timeout=60_000, **who)
        producer = {key: given[key] for key in ("producer", "epoch")}
        for sequence, commits in ((0, False), (64, True)):
            topics = [{"name": self.topic, "partitions": [0, 1, 2]}]
            self.assertFalse(wire.errors(self.client.ask("AddPartitionsToTxn", topics=topics, **who, **producer)))
            data = batch(*VALUES, attributes=wire.TRANSACTIONAL, sequence=sequence, **producer)
            send(self.client, pieces(self.topic, dict.fromkeys(range(3), data), **who))
            self.assertEqual(codes(self.client), [0, 0, 0])
            self.assertFalse(wire.errors(self.client.ask("EndTxn", commit=commits, **who, **producer)))
        wait_until(lambda: ends(self.client, self.topic, 3) == [64] * 3, 20, "the records are published")


class ManyAtOnce(unittest.TestCase):
    def store(self, client, data):
        """Retries what is left, as a client does. Returns the number of requests."""
        left, sent = dict.fromkeys(range(REQUEST_MIB), data), 0

        def is_stored():
            nonlocal left, sent
            send(client, pieces("backlog", left))
            results, sent = dict(zip(left, codes(client), strict=True)), sent + 1
            self.assertLessEqual(set(results.values()), {0, NOT_ENOUGH_REPLICAS})
            left = {index: data for index, code in results.items() if code}
            return not left

        client.socket.settimeout(30 * TIME_FACTOR)
        wait_until(is_stored, 300, lambda: f"{len(left)} batches are stored", 0.1)
        return sent

    @skips.unless(TIME_FACTOR == 1, "a sanitizer needs more memory")
    def test_requests_that_exceed_the_memory_together_are_stored_once_within_it(self):
        flags = ["--limit-memory", f"{MEMORY_MIB}MiB", "--limit-publish-timeout-ms", "20000"]
        with KafkaCluster(1, flags=flags) as cluster:
            broker = cluster["n1"]
            clients = [self.enterContext(Client(cluster.kafka_port(broker))) for _ in range(REQUESTS)]
            clients[0].create("backlog", REQUEST_MIB)
            batches = [batch(*VALUES, sequence=0, **new_producer(client)) for client in clients]
            with Watch(broker) as watch, ThreadPoolExecutor(REQUESTS) as pool:
                sent = sum(pool.map(self.store, clients, batches))
            print(f"{REQUESTS} x {REQUEST_MIB} MiB in {sent} requests, with {watch.most_mib:.0f} MiB at most")
            self.assertEqual(ends(clients[0], "backlog", REQUEST_MIB), [64 * REQUESTS] * REQUEST_MIB)
            self.assertLess(watch.most_mib, MEMORY_MIB)
            self.assertEqual(watch.refused, [], "health checks")


if __name__ == "__main__":
    unittest.main(verbosity=2)
