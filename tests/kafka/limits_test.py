#!/usr/bin/env python3
"""Requests that are too large, lie about their size, or are never followed by a read. The node refuses them within its
memory, and serves the others meanwhile (docs/design/kafka.md#bounds)."""

import contextlib
import gzip
import json
import socket
import struct
import threading
import unittest

import wire
import skips
from cluster import TIME_FACTOR, wait_until
from kafka_cluster import KafkaCluster
from memory_watch import Watch, anonymous_mib
from obsolete_zstd import obsolete_frames
from wire import Claimed, Client, all_of, batch, errors, example, one_partition, request, response

MIB = 1 << 20
MEMORY_MIB = 128
FRAME_BYTES_MAX = 16 * MIB
PRODUCE_BYTES_MAX = 100 * MIB
PRODUCE, METADATA = b"\0\0", b"\0\3"
ELEMENTS_MAX = 250_000


def zstd_of_zeros(mib):
    """Blocks that each repeat one byte 128 Ki times."""
    blocks = [((128 << 10) << 3 | 2 | (n == 8 * mib - 1)).to_bytes(3, "little") + b"\0" for n in range(8 * mib)]
    return b"\x28\xb5\x2f\xfd\x00\x38" + b"".join(blocks)


def lz4_of_zeros(mib):
    """Blocks of 64 KiB: a literal, a match of all but twelve bytes, and eleven literals."""
    full, rest = divmod((64 << 10) - 12 - 19, 255)
    block = b"\x1f\0\1\0" + b"\xff" * full + bytes([rest]) + b"\xb0" + bytes(11)
    return b"\x04\x22\x4d\x18\x60\x40\x82" + (struct.pack("<I", len(block)) + block) * 16 * mib + bytes(4)


def snappy_of_zeros(mib):
    """A literal, and copies of 64 bytes."""
    return wire.uvarint(1 + mib * MIB) + b"\0\0" + b"\xfe\1\0" * (mib * MIB // 64)


def lies(fields, length):
    """Yields the values of a structure, with `length` claimed by one array, text or bytes after the other."""
    for field in fields:
        if field.type in ("array", "str", "bytes"):
            yield field, {field.name: Claimed(min(length, 0x7FFF) if field.type == "str" else length)}
        if isinstance(field.of, list):
            for inner, values in lies(field.of, length):
                yield inner._replace(versions=set(inner.versions) & set(field.versions)), {field.name: [values]}


def reached(broker, limit):
    return broker.metrics().get(f'weir_limits_reached_total{{limit="{limit}"}}', 0)


class SmallNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # A sanitizer needs more than the least that a broker can be given.
        flags = ["--limit-memory", f"{MEMORY_MIB}MiB"] if TIME_FACTOR == 1 else ["--limit-bodies-bytes", "32MiB"]
        cls.cluster = cls.enterClassContext(KafkaCluster(1, flags=flags))
        cls.broker = cls.cluster["n1"]
        cls.port = cls.cluster.kafka_port(cls.broker)
        cls.cluster.put_topic("neighbour")

    def setUp(self):
        self.topic = self.id().rsplit(".", 1)[1]
        self.neighbour = self.connect()
        self.neighbour.create(self.topic, 1000)
        self.addCleanup(self.check_it_has_recovered)
        self.watch = self.enterContext(Watch(self.broker))

    def check_it_has_recovered(self):
        self.assertEqual(self.watch.refused, [], "health checks")
        self.check_memory()
        wait_until(lambda: self.held() < 64 << 10, 20, lambda: f"the budget is given back: {self.held()}", 0.05)
        self.check_it_serves()

    def check_memory(self):
        if TIME_FACTOR == 1:
            self.assertLess(max(self.watch.most_mib, anonymous_mib(self.broker)), MEMORY_MIB)
        else:
            skips.note("memory is not checked, because a sanitizer needs more")

    def check_it_serves(self):
        error, offset = self.neighbour.produce("neighbour", batch(b"here"))
        self.assertEqual(error, 0)
        fetched = self.neighbour.partition("Fetch", "neighbour", offset=offset)
        self.assertEqual(wire.values_in(fetched["records"]), [(offset, b"here")])

    def held(self):
        return self.broker.metric("weir_http_queued_bytes")

    def connect(self, **options):
        return self.enterContext(Client(self.port, **options))

    def check_closes(self, data):
        with Client(self.port) as client:
            client.send(data)
            self.assertTrue(client.is_closed(), data[:100])

    def test_an_oversized_frame_is_refused_by_its_size_alone(self):
        for size in (PRODUCE_BYTES_MAX + 1, 2**31 - 1, -1, -(2**31)):
            self.check_closes(struct.pack(">i", size))
        self.check_closes(struct.pack(">i", FRAME_BYTES_MAX + 1) + METADATA)
        self.check_closes(b"GET / HTTP/1.1\r\n\r\n")
        self.assertEqual(reached(self.broker, "kafka_request_bytes"), 6)
        wait_until(lambda: f"{PRODUCE_BYTES_MAX + 1} bytes" in self.broker.log_text(), 20, "it is logged")

    def test_a_frame_that_is_cut_anywhere_is_refused(self):
        for name in ("Produce", "Fetch", "JoinGroup"):
            whole = request(name, **example(name, self.topic, "g"))[4:]
            for size in range(len(whole)):
                self.check_closes(wire.framed(whole[:size]))
        self.assertEqual(self.neighbour.values(self.topic), [])

    def test_frames_that_never_arrive_take_no_memory(self):
        before = self.broker.metric("weir_http_connections")
        batch_start = request("Produce", 7, topics=one_partition(self.topic, records=Claimed(8 * MIB)))[4:]
        for start in (PRODUCE, METADATA, batch_start + bytes(40_000)) * 2 + (PRODUCE, METADATA) * 97:
            self.connect().send(struct.pack(">i", FRAME_BYTES_MAX) + start + bytes(100))
        wait_until(lambda: self.broker.metric("weir_http_connections") >= before + 190, 20, "they are accepted")
        self.check_it_serves()
        self.assertLess(self.held(), MIB)

    def test_large_frames_that_never_end_stay_within_the_budget(self):
        before = reached(self.broker, "buffer_memory")
        for _ in range(16):
            self.connect().send(struct.pack(">i", 12 * MIB) + METADATA + bytes(12 * MIB - 3))
        self.check_memory()
        self.assertGreater(reached(self.broker, "buffer_memory"), before)
        self.assertEqual(self.neighbour.produce("neighbour", batch(b"small"))[0], 0)

    def test_every_length_that_lies_is_refused(self):
        for name, versions in self.neighbour.offered().items():
            for version in {versions[0], versions[-1]}:
                for length in (1000, 2**31 - 1):
                    for field, values in lies(wire.APIS[name].request, length):
                        if version in field.versions:
                            self.check_closes(request(name, version, **values))

    def test_tagged_fields_and_varints_that_lie_are_refused(self):
        for tags in (wire.uvarint(2**62), b"\1\0" + wire.uvarint(2**63), b"\xff" * 20):
            self.check_closes(request("Metadata", tags=tags))

    def test_elements_that_are_really_there_are_bounded_too(self):
        """An empty name takes one byte of a request, and much more of memory and of the response."""
        for count in (ELEMENTS_MAX - 1, ELEMENTS_MAX + 1, 8 * MIB):
            self.check_closes(
                wire.framed(request("DescribeGroups", groups=Claimed(count))[4:-2] + b"\1" * count + b"\0\0")
            )
        many = request("Produce", 7, topics=[{"name": self.topic, "partitions": Claimed(ELEMENTS_MAX)}])[4:]
        self.check_closes(wire.framed(many + bytes(3 * MIB)))
        self.assertEqual(reached(self.broker, "kafka_request_elements"), 3)

    def test_a_small_request_for_a_huge_response_is_refused(self):
        """Each mention of the topic is answered with 1,000 partitions, or with 4,096 bytes."""
        commit = one_partition(self.topic, offset=0, metadata="x" * 4096)
        self.assertEqual(errors(self.neighbour.ask("OffsetCommit", group="g", topics=commit)), set())
        self.check_closes(request("Metadata", topics=[{"name": self.topic}] * 20_000))
        self.check_closes(
            request("OffsetFetch", 7, group="g", topics=[{"name": self.topic, "partitions": [0] * 60_000}])
        )

    def test_a_batch_that_unpacks_too_far_is_refused(self):
        snappy = snappy_of_zeros(1)
        bombs = {
            "gzip": (wire.GZIP, gzip.compress(bytes(4 * MIB)) * 64),
            "zstd": (wire.ZSTD, zstd_of_zeros(4096)),
            "lz4": (wire.LZ4, lz4_of_zeros(64)),
            "snappy": (wire.SNAPPY, snappy_of_zeros(9)),
            "snappy, by its claim": (wire.SNAPPY, wire.uvarint(2**32 - 1) + b"\0\0"),
            "snappy of Java": (wire.SNAPPY, b"\x82SNAPPY\0\0\0\0\1\0\0\0\1" + wire.framed(snappy) * 9),
        }
        for name, (codec, data) in bombs.items():
            with self.subTest(name), Client(self.port) as client:
                self.assertEqual(client.produce(self.topic, wire.sealed(data, 1, codec))[0], wire.MESSAGE_TOO_LARGE)
        self.assertEqual(self.neighbour.produce(self.topic, wire.sealed(b"", 2**31 - 1))[0], wire.MESSAGE_TOO_LARGE)

    def test_a_batch_in_an_obsolete_format_of_zstd_is_refused(self):
        head_bytes = len(wire.sealed(b"", 1))
        empty_frame = b"\x28\xb5\x2f\xfd\x20\0\1\0\0"
        for version, obsolete in obsolete_frames(batch(b"old")[head_bytes:]).items():
            for data in (obsolete, empty_frame + obsolete):
                with self.subTest(version):
                    error, _ = self.neighbour.produce(self.topic, wire.sealed(data, 1, wire.ZSTD))
                    self.assertEqual(error, wire.INVALID_RECORD)

    def test_many_such_batches_on_many_connections_stay_within_the_budget(self):
        partitions = [{"records": wire.sealed(zstd_of_zeros(16), 1, wire.ZSTD)}] * 200
        frame = request("Produce", topics=[{"name": self.topic, "partitions": partitions}])
        clients = [self.connect() for _ in range(20)]
        for client in clients:
            client.send(frame)
        for client in clients:
            with contextlib.suppress(wire.Closed), client:
                refusals = set(all_of("error", response(client.frame(), "Produce")))
                self.assertLessEqual(refusals, {wire.MESSAGE_TOO_LARGE, wire.NOT_ENOUGH_REPLICAS})

    def fill(self):
        """Returns a fetch of 4 MiB."""
        data = batch(*[bytes(4096)] * 32)
        for _ in range(32):
            self.assertEqual(self.neighbour.produce(self.topic, data)[0], 0)
        return request("Fetch", most=50 * MIB, topics=one_partition(self.topic, offset=0, most=50 * MIB))

    def test_clients_that_never_read_stall_nobody(self):
        fetch = self.fill()
        for _ in range(40):
            self.connect(window=4096).send(fetch * 100)
        wait_until(lambda: self.held() > 4 * MIB, 20, "responses are waiting", 0.05)
        read = 0
        while read < 1024:
            self.check_it_serves()
            fetched = self.neighbour.partition("Fetch", self.topic, offset=read)
            self.assertGreater(len(fetched["records"]), 4096, "a client that reads always gets a record")
            read += struct.unpack_from(">i", fetched["records"], 57)[0]
            self.assertLessEqual(self.held(), MEMORY_MIB * MIB // 4)

    def test_records_of_fetches_that_wait_for_more_stay_within_the_budget(self):
        self.fill()
        partitions = [{"offset": 1000}] * 20
        fetch = request(
            "Fetch", wait=2000, least=50 * MIB, most=50 * MIB, topics=[{"name": self.topic, "partitions": partitions}]
        )
        clients = [self.connect() for _ in range(100)]
        for client in clients:
            client.send(fetch)
        for client in clients:
            with contextlib.suppress(wire.Closed), client:
                client.frame()
        self.check_memory()

    def test_clients_that_never_read_their_large_assignment_stay_within_the_budget(self):
        joined = self.neighbour.ask("JoinGroup", 3, **example("JoinGroup", "", "large"))
        member = {"group": "large", "member": joined["member"], "generation": joined["generation"]}
        assignments = [{"member": joined["member"], "assignment": bytes(3 * MIB)}]
        self.assertEqual(self.neighbour.ask("SyncGroup", assignments=assignments, **member)["error"], 0)
        for _ in range(80):
            client = self.connect(window=4096)
            client.send(request("SyncGroup", **member) * 4)
            with contextlib.suppress(wire.Closed):
                client.read(1)
        self.check_memory()

    def test_a_client_that_never_reads_is_not_read_either(self):
        client = self.connect(window=4096)
        client.socket.settimeout(1)
        requests = request("ApiVersions") * 10_000
        with self.assertRaises(TimeoutError):
            for _ in range(64 * MIB // len(requests)):
                client.socket.sendall(requests)
        self.assertLess(self.held(), 2 * MIB)
        self.check_it_serves()


class WithoutLeader(unittest.TestCase):
    @skips.unless(TIME_FACTOR == 1, "a sanitizer needs more memory")
    def test_responses_that_wait_for_one_batch_stay_within_the_budget(self):
        """Each request has one batch that waits for a leader, and many that are refused at once."""
        with KafkaCluster(3, flags=["--limit-memory", f"{MEMORY_MIB}MiB"]) as cluster:
            cluster.put_topic("t")
            broker = cluster.follower()
            client = self.enterContext(Client(cluster.kafka_port(broker)))
            client.ask("ApiVersions")
            for other in cluster.others(broker):
                other.kill()
            wait_until(lambda: not broker.status()["leader"], 20, "it has lost its leader", 0.05)
            partitions = [{"records": batch(b"x")}] + [{"index": -1}] * 30_000
            frame = request("Produce", timeout=2000, topics=[{"name": "t", "partitions": partitions}])
            with Watch(broker) as watch:
                sending = threading.Thread(target=client.send, args=(frame * 100,))
                sending.start()
                with contextlib.suppress(wire.Closed):
                    client.frame()
                with contextlib.suppress(OSError):  # the broker may have closed first
                    client.socket.shutdown(socket.SHUT_RDWR)
                sending.join()
            self.assertLess(watch.most_mib, MEMORY_MIB)


class Deadlines(unittest.TestCase):
    def test_clients_that_stall_are_disconnected(self):
        flags = [
            word
            for name in ("header-timeout", "body-timeout", "stalled-write")
            for word in (f"--limit-{name}-ms", "2s")
        ]
        with KafkaCluster(1, tokens=True, flags=flags) as cluster, contextlib.ExitStack() as stack:
            broker, token = cluster["n1"], cluster.admin

            def connect(*token, **options):
                return stack.enter_context(Client(cluster.kafka_port(broker), *token, **options))

            idle = connect(token)
            idle.create("t")
            self.assertEqual(idle.produce("t", batch(bytes(256 << 10))), (0, 0))
            before = broker.metric("weir_http_connections")
            silent, talkative, slow, deaf = connect(), connect(), connect(token), connect(token, window=4096)
            slow.send(request("Metadata")[:-1])
            deaf.send(request("Fetch", **example("Fetch", "t", "")) * 100)
            with self.assertRaises(wire.Closed, msg="it asks for versions, and never authenticates"):
                wait_until(lambda: not talkative.ask("ApiVersions"), 20, "the stranger is disconnected", 0.1)
            self.assertTrue(silent.is_closed())
            self.assertTrue(slow.is_closed())
            wait_until(lambda: broker.metric("weir_http_connections") == before, 20, "the deaf one is gone", 0.05)
            self.assertEqual(idle.produce("t", batch(b"x")), (0, 1))
            wait_until(lambda: reached(broker, "stalled_write"), 20, "the deaf one is counted", 0.05)
            greedy = connect()
            greedy.send(struct.pack(">i", PRODUCE_BYTES_MAX) + PRODUCE)
            self.assertTrue(greedy.is_closed())
            limits = {"header_timeout": 2, "body_timeout": 1, "stalled_write": 1, "kafka_login_bytes": 1}
            self.assertEqual({limit: reached(broker, limit) for limit in limits}, limits)


class ManyTopics(unittest.TestCase):
    TOPICS, AT_ONCE = 100_000, 2000

    def test_metadata_of_100_000_topics_stalls_nobody(self):
        """With one net thread, another client of it is served while a single response is made."""
        with KafkaCluster(1, flags=["--net-threads", "1"]) as cluster:
            broker = cluster["n1"]
            for first in range(0, self.TOPICS, self.AT_ONCE):
                events = [{"topic": f"k/{number}", "data": 0} for number in range(first, first + self.AT_ONCE)]
                stored = broker.client.request("POST", "/v1/batch", json.dumps({"publish": events}), timeout=60)
                self.assertEqual(stored.status, 201, repr(stored))
            with Client(cluster.kafka_port(broker)) as lister, Client(cluster.kafka_port(broker)) as other:
                served = []

                def count_served_during_one_list():
                    """ListOffsets needs the net thread and the core strand, as the list does."""
                    waiting = threading.Thread(target=lister.socket.recv, args=(1, socket.MSG_PEEK))
                    lister.send(request("Metadata", 1, topics=None))
                    waiting.start()
                    served.append(0)
                    while waiting.is_alive():
                        self.assertEqual(other.partition("ListOffsets", "k.0")["offset"], 1)
                        served[-1] += waiting.is_alive()
                    frame = lister.frame()
                    return frame if served[-1] >= 5 else None

                frame = wait_until(count_served_during_one_list, 30, lambda: f"others are served: {served}")
            names = [topic["name"] for topic in response(frame, "Metadata", 1)["topics"]]
            self.assertEqual(sorted(names), sorted(f"k.{number}" for number in range(self.TOPICS)))
            self.assertLess(broker.metrics()["weir_core_longest_turn_seconds"], 2 * TIME_FACTOR)


if __name__ == "__main__":
    unittest.main(verbosity=2)
