#!/usr/bin/env python3
"""What consumers and monitors rely on: ids of topics, committed numbers, the progress of groups, and the health of
replicas (docs/design/kafka.md)."""

import struct
import time
import unittest

import wire
from cluster import LEADER_BOUND_S, TIME_FACTOR, wait_until
from kafka_cluster import KafkaCluster
from one_node import STEADY, OneNode
from wire import Client, all_of, batch, errors, one_partition


class TopicIds(OneNode):
    def fetch(self, topic_id):
        return self.client.ask("Fetch", wire.FETCH_BY_IDS, topics=[{"id": topic_id, "partitions": [{"offset": 0}]}])

    def test_each_topic_has_an_id_of_its_own_in_every_response(self):
        names = [self.topic, f"{self.topic}-b"]
        created = all_of("id", self.client.ask("CreateTopics", topics=[{"name": name} for name in names]))
        names.append(f"{self.topic}-c")
        created.append(self.client.ask("Metadata", topics=[{"name": names[2]}], create=True)["topics"][0]["id"])
        self.assertEqual(len({*created, bytes(16)}), 4)
        self.assertEqual(list(map(self.client.id_of, names)), created)
        listed = {each["name"]: each["id"] for each in self.client.ask("Metadata")["topics"]}
        self.assertEqual([listed[name] for name in names], created)
        by_id = self.client.ask("Metadata", topics=[{"id": each, "name": None} for each in created])
        self.assertEqual(all_of("name", by_id), names)

    def test_an_id_ends_with_its_topic(self):
        self.client.prepare(self.topic, self.group)
        old = self.client.id_of(self.topic)
        self.assertEqual(wire.values_in(*all_of("records", self.fetch(old))), [(0, b"first"), (1, b"second")])
        deleted = self.client.ask("DeleteTopics", topics=[{"id": old}])
        self.assertEqual((errors(deleted), all_of("name", deleted)), (set(), [self.topic]))
        self.client.create(self.topic)
        self.assertNotEqual(self.client.id_of(self.topic), old)
        for unknown in old, bytes(16), b"\xff" * 16:
            self.assertEqual(errors(self.fetch(unknown)), {wire.UNKNOWN_TOPIC_ID})
            for name in "Metadata", "DeleteTopics":
                result = self.client.ask(name, topics=[{"id": unknown, "name": None}])
                self.assertEqual((errors(result), result["topics"][0]["id"]), ({wire.UNKNOWN_TOPIC_ID}, unknown))

    def test_only_an_incremental_fetch_needs_its_session(self):
        self.client.prepare(self.topic, self.group)
        for session, epoch, error in (0, -1, 0), (-1, -1, 0), (77, 0, 0), (77, 3, 70):
            result = self.client.ask("Fetch", session=session, epoch=epoch, topics=one_partition(self.topic, offset=0))
            self.assertEqual((result["error"], all_of("end", result)), (error, [] if error else [2]), (session, epoch))


class LargeFetches(OneNode):
    def test_they_have_every_record_whatever_its_size(self):
        self.client.create(self.topic)
        sizes = [10] * 300 + [3_000] * 150 + [10] * 2_000 + [300_000, 10]
        values = [b"%d" % number + b"." * size for number, size in enumerate(sizes)]
        self.assertEqual(self.client.produce(self.topic, batch(*values)), (0, 0))
        found = []
        for version in 11, 12, 11, 12:
            topics = one_partition(self.topic, offset=len(found), most=350_000)
            (records,) = all_of("records", self.client.ask("Fetch", version, topics=topics))
            self.assertLessEqual(len(records), 350_000)
            found += wire.values_in(records)
        self.assertTrue(found == list(enumerate(values)))


class Offsets(OneNode):
    def setUp(self):
        super().setUp()
        self.client.prepare(self.topic, self.group)

    def shown(self):
        return self.cluster["n1"].client.get(f"/v1/groups/{self.group}").json()

    def test_any_number_comes_back_with_its_leader_epoch(self):
        for offset, epoch in (-2, -1), (-1, 0), (2**63 - 1, 7), (-(2**63), 2**31 - 1), (1, 3):
            topics = one_partition(self.topic, offset=offset, epoch=epoch)
            self.assertEqual(errors(self.client.ask("OffsetCommit", group=self.group, topics=topics)), set())
            fetched = self.client.ask("OffsetFetch", 7, group=self.group)
            self.assertEqual((all_of("offset", fetched), all_of("epoch", fetched)), ([offset], [epoch]))
            self.assertEqual(all_of("offset", self.shown()), [1] if offset == 1 else [])

    def test_they_do_not_return_with_a_deleted_topic(self):
        self.assertEqual(errors(self.client.ask("DeleteTopics", 5, names=[self.topic])), set())
        self.client.create(self.topic)
        self.assertEqual(self.client.committed(self.group, self.topic), -1)

    def test_a_commit_counts_as_a_heartbeat(self):
        session_s = 3 * TIME_FACTOR
        joined = self.join(self.client, session=int(session_s * 1000))
        member = {"generation": joined["generation"], "member": joined["member"]}
        self.assertEqual(errors(self.client.ask("SyncGroup", group=self.group, assignments=[], **member)), set())
        end = time.monotonic() + 2 * session_s

        def commits_to_the_end():
            self.assertEqual(self.client.commit(self.group, self.topic, 1, **member), 0)
            return time.monotonic() > end

        wait_until(commits_to_the_end, LEADER_BOUND_S, "two sessions without a heartbeat", 0.1)

    def test_the_lag_has_assigned_partitions_without_a_commit(self):
        self.assertEqual(errors(self.client.ask("CreatePartitions", topics=[{"name": self.topic, "count": 3}])), set())
        for index in 1, 2:
            self.client.produce(self.topic, batch(b"a", b"b", b"c"), index)
        joined = self.join(self.client)
        member = {"generation": joined["generation"], "member": joined["member"]}
        assignment = struct.pack(">hih", 1, 1, len(self.topic)) + self.topic.encode() + struct.pack(">4i", 2, 0, 1, -1)
        assignments = [{"member": joined["member"], "assignment": assignment}]
        self.assertEqual(
            errors(self.client.ask("SyncGroup", group=self.group, assignments=assignments, **member)), set()
        )
        shown = self.shown()
        topic = self.topic.replace(".", "/")
        self.assertEqual((shown["lag"], shown["uncommitted"]), (1 + 3, [{"topic": topic, "partition": 1, "lag": 3}]))
        self.assertIsNotNone(shown["waiting_since"])
        for index, offset in (0, 2), (1, 3):
            self.assertEqual(self.client.commit(self.group, self.topic, offset, index, **member), 0)
        shown = self.shown()
        self.assertEqual((shown["lag"], shown["uncommitted"], shown["waiting_since"]), (0, [], None))


class Replicas(unittest.TestCase):
    def test_a_dead_member_stays_a_replica_and_is_not_in_sync(self):
        with KafkaCluster(3, flags=STEADY) as cluster:
            leader, dead = cluster.wait_for_leader(), cluster.follower()
            with Client(cluster.kafka_port(leader)) as client:
                client.create("t")
                topic_id = client.id_of("t")

            def health():
                counts = set()
                for broker in cluster.running():
                    with Client(cluster.kafka_port(broker)) as client:
                        (topic,) = client.ask("Metadata", topics=[{"name": "t"}])["topics"]
                    self.assertEqual(topic["id"], topic_id)
                    counts.add(tuple(len(topic["partitions"][0][key]) for key in ("replicas", "in_sync", "offline")))
                return counts

            wait_until(lambda: health() == {(3, 3, 0)}, LEADER_BOUND_S, "all are in sync")
            dead.kill()
            wait_until(lambda: health() == {(3, 2, 1)}, LEADER_BOUND_S, "the partition is under-replicated")
            dead.start()
            cluster.wait_for_leader()
            wait_until(lambda: health() == {(3, 3, 0)}, LEADER_BOUND_S, "all are in sync again")


if __name__ == "__main__":
    unittest.main(verbosity=2)
