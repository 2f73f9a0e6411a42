#!/usr/bin/env python3
"""The Kafka port, request by request: every version, the sequence numbers of producers, the fencing of commits, and
nodes that are behind (docs/design/kafka.md)."""

import itertools
import struct
import subprocess
import unittest

import wire
from cluster import TIME_FACTOR, binary, wait_until
from kafka_cluster import KafkaCluster
from wire import Client, all_of, batch, errors, example, one_partition, request, response
from one_node import OneNode, STEADY

# Two tagged fields that no version knows.
UNKNOWN_TAGS = b"\x02\x63\x03abc\xc8\x01\x00"


class Versions(OneNode):
    """Each request is sent in each version that is offered. The broker ignores bytes behind a request, so what it has
    understood is told by the result."""

    OF_MEMBERS = ("JoinGroup", "SyncGroup", "Heartbeat", "LeaveGroup", "DescribeGroups")
    OF_SASL = ("SaslHandshake", "SaslAuthenticate")
    REFUSED = {"DescribeAcls": {wire.SECURITY_DISABLED}, "ConsumerGroupHeartbeat": {wire.UNSUPPORTED_VERSION}}

    def config(self, topic, name):
        described = self.client.ask("DescribeConfigs", resources=[{"name": topic, "keys": [name]}])
        return all_of("value", described)

    def partitions(self, topic):
        return all_of("index", self.client.ask("Metadata", topics=[{"name": topic}]))

    def outcomes(self):
        """For each request, a function of its response, and what that must return."""
        client, topic, group = self.client, self.topic, self.group
        both = [(0, b"first"), (1, b"second")]
        retention = (lambda _: self.config(topic, "retention.ms"), ["7654321"])
        return {
            "Produce": (lambda r: (all_of("offset", r), client.values(topic)[2:]), ([2], [b"example"])),
            "Fetch": (lambda r: (all_of("end", r), wire.values_in(*all_of("records", r))), ([2], both)),
            "ListOffsets": (lambda r: all_of("offset", r), [2]),
            "Metadata": (
                lambda r: (all_of("port", r), all_of("name", r), all_of("index", r)),
                ([self.port], [topic], [0]),
            ),
            "OffsetCommit": (lambda _: all_of("metadata", client.ask("OffsetFetch", 7, group=group)), ["example"]),
            "OffsetFetch": (lambda r: all_of("offset", r), [1]),
            "FindCoordinator": (lambda r: all_of("port", r), [self.port]),
            "ListGroups": (lambda r: group in all_of("group", r), True),
            "ApiVersions": (lambda r: len(r["apis"]), len(wire.APIS)),
            "CreateTopics": (
                lambda _: (self.partitions(f"{topic}-new"), self.config(f"{topic}-new", "segment.ms")),
                ([0, 1, 2], ["5"]),
            ),
            "DeleteTopics": (lambda r: (all_of("name", r), self.partitions(topic)), ([topic], [])),
            "DeleteRecords": (lambda r: all_of("start", r), [1]),
            "InitProducerId": (lambda r: (r["producer"] > 0, r["epoch"]), (True, 0)),
            "ConsumerGroupHeartbeat": (lambda r: "group.protocol=classic" in r["text"], True),
            "DescribeAcls": (lambda r: r["resources"], []),
            "DescribeConfigs": (lambda r: {topic, "cleanup.policy"} <= set(all_of("name", r)), True),
            "AlterConfigs": retention,
            "IncrementalAlterConfigs": retention,
            "DescribeLogDirs": (lambda r: (all_of("name", r), all_of("size", r)[0] > 0), ([topic], True)),
            "CreatePartitions": (lambda _: self.partitions(topic), [0, 1, 2, 3]),
            "DeleteGroups": (lambda _: client.committed(group, topic), -1),
            "OffsetDelete": (lambda _: client.committed(group, topic), -1),
            "DescribeCluster": (
                lambda r: (all_of("port", r), all_of("id", r) == [r["controller"]]),
                ([self.port], True),
            ),
        }

    def test_no_request_is_offered_in_a_version_that_is_not_tested(self):
        offered = self.client.offered()
        self.assertEqual(set(offered), {*self.outcomes(), *self.OF_MEMBERS, *self.OF_SASL, *wire.OF_TRANSACTIONS})
        self.assertEqual(
            {name: versions[-1] for name, versions in offered.items()}, {n: a.newest for n, a in wire.APIS.items()}
        )

    def test_every_version_has_its_effect(self):
        offered = self.client.offered()
        for name in self.outcomes():
            tagged = [(offered[name][-1], UNKNOWN_TAGS)] if wire.APIS[name].flexible != wire.NEVER else []
            for version, tags in [(version, b"\0") for version in offered[name]] + tagged:
                with self.subTest(name, version=version, tags=tags), Client(self.port) as client:
                    self.rename()
                    self.client.prepare(self.topic, self.group)
                    result = client.ask(name, version, tags=tags, **example(name, self.topic, self.group))
                    self.assertEqual(errors(result), self.REFUSED.get(name, set()))
                    outcome, expected = self.outcomes()[name]
                    self.assertEqual(outcome(result), expected, result)

    def test_every_version_takes_a_member_through_its_life(self):
        offered = self.client.offered()
        for step in range(max(len(offered[name]) for name in self.OF_MEMBERS)):
            join, sync, heartbeat, leave, describe = (offered[n][: step + 1][-1] for n in self.OF_MEMBERS)
            with self.subTest(step=step), Client(self.port) as client:
                self.rename()
                joined = self.join(client, join)
                me = joined["member"]
                self.assertEqual((joined["leader"], joined["protocol"]), (me, "range"))
                self.assertEqual(all_of("metadata", joined), [b"wishes"])
                synced = self.sync(client, joined, sync)
                self.assertEqual((synced["error"], synced["assignment"]), (0, b"yours"))
                member = {"group": self.group, "member": me}
                self.assertEqual(
                    client.ask("Heartbeat", heartbeat, generation=joined["generation"], **member)["error"], 0
                )
                (group,) = client.ask("DescribeGroups", describe, groups=[self.group])["groups"]
                self.assertEqual((group["state"], group["type"], group["protocol"]), ("Stable", "consumer", "range"))
                self.assertEqual(
                    [(m["member"], m["client"], m["assignment"]) for m in group["members"]], [(me, "raw", b"yours")]
                )
                self.assertEqual(errors(client.ask("LeaveGroup", leave, members=[{"member": me}], **member)), set())
                self.assertEqual(client.ask("Heartbeat", heartbeat, **member)["error"], wire.UNKNOWN_MEMBER)

    def test_every_version_of_sasl_works(self):
        with KafkaCluster(1, tokens=True) as cluster:
            port, message = cluster.kafka_port(cluster["n1"]), b"\0user\0" + cluster.admin.encode()
            offered = self.client.offered()
            for handshake, version in itertools.product(*(offered[name] for name in self.OF_SASL)):
                with self.subTest(handshake=handshake, version=version), Client(port) as client:
                    shaken = client.ask("SaslHandshake", handshake, mechanism="PLAIN")
                    self.assertEqual(shaken, {"error": 0, "mechanisms": ["PLAIN", "OAUTHBEARER"]})
                    if handshake == 0:
                        client.send(wire.framed(message))
                        self.assertEqual(client.frame(), b"")
                    else:
                        self.assertEqual(client.ask("SaslAuthenticate", version, message=message)["error"], 0)
                    self.assertEqual(client.ask("DescribeCluster")["error"], 0)

    def test_describe_cluster_knows_only_brokers(self):
        described = self.client.ask("DescribeCluster", 1)
        self.assertEqual((described["error"], described["endpoints"]), (0, 1))
        self.assertEqual(self.client.ask("DescribeCluster", 1, endpoints=2)["error"], 114)  # MISMATCHED_ENDPOINT_TYPE

    def test_the_advice_for_the_new_group_protocol_is_logged(self):
        self.client.ask("ConsumerGroupHeartbeat", group="modern")
        wait_until(lambda: any("group.protocol=classic" in one.log_text() for one in self.cluster), 20, "the advice")

    def test_refusals_have_the_form_of_their_version_too(self):
        for name, versions in self.client.offered().items():
            for version in versions if name not in self.OF_SASL else ():
                with self.subTest(name, version=version), Client(self.port) as client:
                    fields = example(name, "no topic!", "no\0group")
                    result = client.ask(name, version, **fields)
                    if "topic!" in repr(fields) and name != "DescribeLogDirs":
                        self.assertTrue(errors(result), result)

    def test_api_versions_that_is_too_new_gets_the_list_in_version_0(self):
        self.client.send(request("ApiVersions", 77, software="later"))
        result = response(self.client.frame(), "ApiVersions", 0)
        self.assertEqual(result["error"], wire.UNSUPPORTED_VERSION)
        self.assertEqual(result["apis"], self.client.ask("ApiVersions")["apis"])

    def test_another_request_that_is_not_offered_closes_the_connection(self):
        unknown = wire.framed(struct.pack(">hhih", 999, 0, 1, -1))
        for frame in (request("Fetch", 3), request("Metadata", 13), request("Metadata", -1), unknown):
            client = self.connect()
            client.send(frame)
            self.assertTrue(client.is_closed(), frame)


class WithTopic(OneNode):
    def setUp(self):
        super().setUp()
        self.client.create(self.topic, 2)


class Batches(WithTopic):
    def test_a_batch_creates_neither_a_topic_nor_a_partition(self):
        for topic, index in ((f"{self.topic}-missing", 0), (self.topic, 2), (self.topic, -1), (self.topic, 1000)):
            self.assertEqual(self.client.produce(topic, batch(b"x"), index), (wire.UNKNOWN_TOPIC, -1))

    def test_a_bad_batch_is_refused_and_the_others_of_its_request_are_stored(self):
        good = batch(b"good")
        one = wire.records([b"x"])
        bad = {
            "a changed byte": (good[:-2] + b"D\0", wire.CORRUPT_MESSAGE),
            "a changed checksum": (good[:17] + bytes([good[17] ^ 1]) + good[18:], wire.CORRUPT_MESSAGE),
            "the format of Kafka 0.10": (good[:16] + b"\1" + good[17:], wire.UNSUPPORTED_FORMAT),
            "cut short": (good[:-1], wire.INVALID_RECORD),
            "null": (None, wire.INVALID_RECORD),
            "two batches": (good + good, wire.INVALID_RECORD),
            "no records": (wire.sealed(b"", 0), wire.INVALID_RECORD),
            "fewer records than it says": (wire.sealed(one, 2), wire.INVALID_RECORD),
            "more records than it says": (wire.sealed(one + one, 1), wire.INVALID_RECORD),
            "not gzip": (wire.sealed(one, 1, wire.GZIP), wire.INVALID_RECORD),
            "an unknown codec": (wire.sealed(one, 1, 7), wire.UNSUPPORTED_CODEC),
            "of no transaction": (wire.sealed(one, 1, wire.TRANSACTIONAL), wire.INVALID_RECORD),
        }
        for name, (data, error) in bad.items():
            with self.subTest(name):
                partitions = [{"index": 0, "records": data}, {"index": 1, "records": good}]
                result = self.client.ask("Produce", topics=[{"name": self.topic, "partitions": partitions}])
                self.assertEqual(all_of("error", result), [error, 0])
                self.assertTrue(all_of("text", result)[0])
        self.assertEqual(self.client.values(self.topic), [])
        self.assertEqual(self.client.values(self.topic, 1), [b"good"] * len(bad))

    def test_each_invalid_record_is_named(self):
        def faults(topic, keys):
            data = wire.sealed(wire.records([b"x"] * len(keys), keys), len(keys))
            result = self.client.partition("Produce", topic, records=data)
            self.assertEqual(result["error"], wire.INVALID_RECORD)
            return [(each["index"], each["text"]) for each in result["faults"]]

        too_long = "a key has at most 1024 bytes, not 1025"
        self.assertEqual(faults(self.topic, [b"a", bytes(1025), None, bytes(1025)]), [(1, too_long), (3, too_long)])
        self.cluster.put_topic("compacted", compact=True)
        self.assertEqual(faults("compacted", [b"a", None]), [(1, "a record of a compacted topic needs a key")])
        self.assertEqual(self.client.values(self.topic), [])

    def test_the_log_says_why_if_the_response_cannot(self):
        data = wire.sealed(wire.records([b"x"], [bytes(1234)]), 1)
        self.assertEqual(self.client.partition("Produce", self.topic, 7, records=data)["error"], wire.INVALID_RECORD)
        wait_until(lambda: "at most 1024 bytes, not 1234" in self.cluster["n1"].log_text(), 10, "a line in the log")

    def test_a_response_says_where_the_partition_begins(self):
        self.assertEqual(self.client.partition("Produce", self.topic, records=batch(b"a", b"b", b"c"))["start"], 0)
        self.client.partition("DeleteRecords", self.topic, offset=2)
        self.assertEqual(self.client.partition("Produce", self.topic, records=batch(b"d"))["start"], 2)

    def test_acks_0_gets_no_response_and_keeps_its_place(self):
        values = [b"%d" % number for number in range(200)]
        for value in values:
            self.client.send(
                request("Produce", acks=0, correlation=9, topics=one_partition(self.topic, records=batch(value)))
            )
        self.assertEqual(self.client.values(self.topic), values)

    def test_a_refusal_with_acks_0_closes_the_connection(self):
        self.client.send(request("Produce", acks=0, topics=one_partition(self.topic, records=batch(b"x")[:-1])))
        self.assertTrue(self.client.is_closed())

    def test_other_acks_are_refused(self):
        result = self.client.ask("Produce", acks=2, **example("Produce", self.topic, ""))
        self.assertEqual(errors(result), {wire.INVALID_REQUIRED_ACKS})

    def test_responses_come_in_the_order_of_their_requests(self):
        """A refusal is ready long before the batch in front of it is stored."""
        sent = [batch(b"x") if number % 2 == 0 else b"bad" for number in range(100)]
        frames = [
            request("Produce", correlation=n, topics=one_partition(self.topic, records=each))
            for n, each in enumerate(sent)
        ]
        self.client.send(b"".join(frames))
        offsets = [all_of("offset", response(self.client.frame(), "Produce", correlation=n))[0] for n in range(100)]
        self.assertEqual(offsets, [n // 2 if n % 2 == 0 else -1 for n in range(100)])


class Producer:
    """Sends batches of two records."""

    def __init__(self, client, topic):
        self.client, self.topic = client, topic
        assert not errors(client.ask("Metadata", topics=[{"name": topic}], create=True))
        self.id = client.ask("InitProducerId")["producer"]
        assert self.id > 0

    def send(self, sequence, epoch=0, index=0, count=2):
        values = [b"%d.%d" % (epoch, sequence + n) for n in range(count)]
        return self.client.produce(self.topic, batch(*values, producer=self.id, epoch=epoch, sequence=sequence), index)

    def send_six(self):
        assert [self.send(sequence) for sequence in range(0, 12, 2)] == [(0, offset) for offset in range(0, 12, 2)]

    def check_after_six(self, test):
        """The table of docs/design/kafka.md#producers."""
        out_of_order = (wire.OUT_OF_ORDER, -1)
        for sequence in range(2, 12, 2):
            test.assertEqual(self.send(sequence), (0, sequence), "one of the last five")
        test.assertEqual(self.send(0), out_of_order, "the sixth from the end")
        test.assertEqual(self.send(10, count=3), out_of_order, "the last one with another record")
        test.assertEqual(self.send(11), out_of_order, "an overlap")
        test.assertEqual(self.send(13), out_of_order, "a hole")
        test.assertEqual(self.send(12), (0, 12), "the next")
        test.assertEqual(self.send(14, epoch=1), out_of_order, "a new epoch begins at 0")
        test.assertEqual(self.send(0, epoch=1), (0, 14))
        test.assertEqual(self.send(14), (wire.OLD_EPOCH, -1))
        test.assertEqual(self.send(12), (wire.OLD_EPOCH, -1), "also a retry")
        expected = [b"0.%d" % n for n in range(14)] + [b"1.0", b"1.1"]
        wait_until(lambda: len(self.client.values(self.topic)) >= len(expected), 30, "this node has applied them")
        test.assertEqual(self.client.values(self.topic), expected)


class Sequences(WithTopic):
    def test_a_batch_is_stored_once_and_in_its_place(self):
        producer = Producer(self.client, self.topic)
        self.assertEqual(producer.send(2), (wire.OUT_OF_ORDER, -1), "a new producer begins at 0")
        producer.send_six()
        producer.check_after_six(self)

    def test_each_producer_counts_each_partition_by_itself(self):
        one, other = Producer(self.client, self.topic), Producer(self.client, self.topic)
        sent = [one.send(0), one.send(2, index=1), one.send(0, index=1), other.send(0), one.send(2)]
        self.assertEqual(sent, [(0, 0), (wire.OUT_OF_ORDER, -1), (0, 0), (0, 2), (0, 4)])

    def test_no_batch_overtakes_a_refused_one_and_a_retry_in_flight_is_stored_once(self):
        producer = Producer(self.client, self.topic)
        first, second, third = (batch(b"%d" % n, producer=producer.id, epoch=0, sequence=n) for n in range(3))
        sent = [first, first, second[:-1] + b"\1", third, second, third, third]
        self.client.send(b"".join(request("Produce", topics=one_partition(self.topic, records=each)) for each in sent))
        results = [response(self.client.frame(), "Produce") for _ in sent]
        self.assertEqual(all_of("error", results), [0, 0, wire.CORRUPT_MESSAGE, wire.NOT_ENOUGH_REPLICAS, 0, 0, 0])
        self.assertEqual(all_of("offset", results), [0, 0, -1, -1, 1, 2, 2])

    def test_the_row_that_was_unused_for_longest_goes_beyond_100_000(self):
        with KafkaCluster(1) as cluster, Client(cluster.kafka_port(cluster["n1"])) as client:
            idle, busy = Producer(client, "idle"), Producer(client, "busy")
            self.assertEqual([idle.send(0), busy.send(0)], [(0, 0), (0, 0)])
            client.create("wide", 1000)
            for number in range(100):
                data = batch(b"", producer=Producer(client, "wide").id, epoch=0, sequence=0)
                partitions = [{"index": index, "records": data} for index in range(1000)]
                result = client.ask("Produce", 3, topics=[{"name": "wide", "partitions": partitions}])
                self.assertEqual({each["error"] for each in result["topics"][0]["partitions"]}, {0})
                self.assertEqual(busy.send(2 + 2 * number), (0, 2 + 2 * number))
            first, second = (batch(b"%d" % n, producer=idle.id, epoch=0, sequence=n) for n in (2, 3))
            sent = [first[:-1] + b"\1", second, first, second]
            client.send(b"".join(request("Produce", topics=one_partition("idle", records=each)) for each in sent))
            results = [response(client.frame(), "Produce") for _ in sent]
            retried = [wire.CORRUPT_MESSAGE, wire.NOT_ENOUGH_REPLICAS, 0, 0]
            self.assertEqual(all_of("error", results), retried, "it resumes, but not behind a refused batch")
            self.assertEqual(client.values("idle")[2:], [b"2", b"3"])
            self.assertEqual(Producer(client, "idle").send(2), (wire.OUT_OF_ORDER, -1), "a newer one has lost nothing")
            self.assertEqual(busy.send(1000), (wire.OUT_OF_ORDER, -1), "nor has one that was in use")


class Commits(OneNode):
    def setUp(self):
        super().setUp()
        self.client.prepare(self.topic, self.group)

    def commit(self, offset, joined=None, **changes):
        member = {"generation": joined["generation"], "member": joined["member"]} if joined else {}
        return self.client.commit(self.group, self.topic, offset, **{**member, **changes})

    def test_only_members_of_the_latest_generation_commit(self):
        old = self.join(self.client)
        self.assertEqual(self.sync(self.client, old)["error"], 0)
        self.assertEqual(self.commit(2, old), 0)
        self.assertEqual(self.commit(90), wire.UNKNOWN_MEMBER, "from outside, while there are members")
        self.assertEqual(self.commit(91, old, member="nobody"), wire.UNKNOWN_MEMBER)
        new = self.join(self.client, member=old["member"])
        self.assertEqual(new["generation"], old["generation"] + 1)
        self.assertEqual(self.commit(92, new), wire.REBALANCE_IN_PROGRESS, "it has no assignment yet")
        self.assertEqual(self.sync(self.client, new)["error"], 0)
        self.assertEqual(self.commit(93, old), wire.ILLEGAL_GENERATION)
        self.assertEqual(self.client.committed(self.group, self.topic), 2)
        self.assertEqual(self.commit(3, new), 0)
        self.assertEqual(errors(self.client.ask("LeaveGroup", 0, group=self.group, member=new["member"])), set())
        wait_until(lambda: self.commit(4) == 0, 10, "a group without members takes commits from outside")
        self.assertEqual(self.commit(94, new), wire.UNKNOWN_MEMBER)
        self.assertEqual(self.client.committed(self.group, self.topic), 4)

    def test_a_static_member_that_returns_fences_its_predecessor(self):
        old = self.join(self.client, instance="till-7")
        self.assertEqual(self.sync(self.client, old, instance="till-7")["error"], 0)
        new = self.join(self.connect(), instance="till-7")
        self.assertEqual(new["generation"], old["generation"], "without a rebalance")
        self.assertEqual(self.commit(90, old, instance="till-7"), wire.FENCED_INSTANCE)
        self.assertEqual(self.client.committed(self.group, self.topic), 1)
        self.assertEqual(self.commit(2, new, instance="till-7"), 0)


class ThreeNodes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(KafkaCluster(3, flags=STEADY))

    def connect(self, broker):
        return self.enterContext(Client(self.cluster.kafka_port(broker)))

    def test_sequences_and_ids_outlast_the_death_of_all_nodes(self):
        producer = Producer(self.connect(self.cluster.follower()), "killed")
        producer.send_six()
        last_id = Producer(producer.client, "killed").id
        for broker in self.cluster:
            broker.strike()
        for broker in self.cluster:
            broker.kill()
        self.cluster.start_all()
        follower = self.cluster.follower()

        def serves():
            """Until the new leader has committed an entry, a node may close connections."""
            return follower.client.request("GET", "/v1/events/killed?limit=1&consistency=linear").status == 200

        wait_until(serves, 30, "the follower has caught up")
        producer.client = self.connect(follower)
        producer.check_after_six(self)
        self.assertGreater(Producer(producer.client, "killed").id, last_id)

    def test_a_restored_backup_has_the_sequences_and_gives_out_no_id_twice(self):
        def weir(*words):
            subprocess.run([binary(), *words], check=True, capture_output=True, timeout=60 * TIME_FACTOR)

        leader, path = self.cluster.wait_for_leader(), self.cluster.folder / "copy.backup"
        producer = Producer(self.connect(leader), "restored")
        producer.send_six()
        weir("backup", path, "--server", leader.http_address)
        lost = [Producer(producer.client, "restored").id for _ in range(20)]
        with KafkaCluster(1, start=False) as restored:
            weir("restore", path, "--data", restored["n1"].data, "--node", "n1")
            restored.start_all()
            with Client(restored.kafka_port(restored.wait_for_leader())) as producer.client:
                self.assertGreater(Producer(producer.client, "restored").id, max(lost))
                producer.check_after_six(self)

    def test_a_follower_takes_a_batch_of_very_many_records_and_its_retry(self):
        count = 70_000
        producer = Producer(self.connect(self.cluster.follower()), "tiny")
        data = batch(*[b""] * count, producer=producer.id, epoch=0, sequence=0)
        self.assertEqual([producer.client.produce("tiny", data) for _ in range(2)], [(0, 0), (0, 0)])
        self.assertEqual(producer.send(count), (0, count))

    def questions(self, topic):
        """What a node that has missed fall_behind() would get wrong: the field, and its right value."""
        new = f"{topic}-new"
        return [
            ("Fetch", {"topics": one_partition(topic, offset=3)}, "end", [3]),
            ("Fetch", {"topics": one_partition(new, offset=0)}, "end", [0]),
            ("Fetch", {"topics": one_partition(topic, index=3, offset=0)}, "end", [0]),
            ("ListOffsets", example("ListOffsets", topic, topic), "offset", [3]),
            ("Metadata", example("Metadata", new, topic), "index", [0, 1, 2]),
            ("OffsetFetch", example("OffsetFetch", topic, topic), "offset", [2]),
            ("DescribeConfigs", {"resources": [{"name": new, "keys": ["segment.ms"]}]}, "value", ["5"]),
        ]

    def fall_behind(self, topic, stop):
        """Returns a follower that was stopped before the topic got a record, partitions, a commit and a sibling."""
        follower = self.cluster.follower()
        client = self.connect(self.cluster.wait_for_leader())
        client.prepare(topic, topic)
        self.assertEqual(self.connect(follower).committed(topic, topic), 1)
        stop(follower)
        for name in ("Produce", "CreatePartitions", "OffsetCommit", "CreateTopics"):
            self.assertEqual(errors(client.ask(name, **example(name, topic, topic))), set())
        return follower

    def ask_all(self, follower, topic):
        clients = [self.connect(follower) for _ in self.questions(topic)]
        for client, (name, fields, _, _) in zip(clients, self.questions(topic)):
            client.send(request(name, **fields))
        return clients

    def check_nothing_false_is_said(self, clients, topic):
        """Returns how many were answered without an error."""
        retried = {wire.NOT_LEADER, wire.LEADER_NOT_AVAILABLE, wire.NOT_COORDINATOR, wire.NOT_CONTROLLER}
        answered = 0
        for client, (name, _, key, right) in zip(clients, self.questions(topic)):
            try:
                result = response(client.frame(), name)
            except wire.Closed:
                continue
            self.assertLessEqual(errors(result), retried, result)
            if not errors(result):
                self.assertEqual(all_of(key, result), right, result)
                answered += 1
        return answered

    def test_a_follower_that_thaws_denies_nothing(self):
        for topic in ("thawed1", "thawed2", "thawed3"):
            follower = self.fall_behind(topic, lambda broker: broker.freeze())
            waiting = self.ask_all(follower, topic)
            follower.thaw()
            self.check_nothing_false_is_said(waiting, topic)

    def test_a_follower_that_starts_alone_denies_nothing(self):
        follower = self.fall_behind("alone", lambda broker: broker.kill())
        for broker in self.cluster.others(follower):
            broker.freeze()
            self.addCleanup(broker.thaw)
        wait_until(follower.start().status, 15, "it serves")
        self.assertEqual(self.check_nothing_false_is_said(self.ask_all(follower, "alone"), "alone"), 0)
        for broker in self.cluster.others(follower):
            broker.thaw()

        def answers_all():
            clients = self.ask_all(follower, "alone")
            return self.check_nothing_false_is_said(clients, "alone") == len(clients)

        wait_until(answers_all, 30, "it has caught up", 0.05)
        client = self.connect(follower)
        self.assertEqual(client.partition("Fetch", "alone", offset=4)["error"], wire.OFFSET_OUT_OF_RANGE)
        self.assertEqual(client.partition("Fetch", "alone-never", offset=0)["error"], wire.UNKNOWN_TOPIC)


if __name__ == "__main__":
    unittest.main(verbosity=2)
