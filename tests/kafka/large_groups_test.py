#!/usr/bin/env python3
"""Groups with more partitions than one turn of the core takes, and more groups or members than there is room for."""

import unittest

import wire
from cluster import TIME_FACTOR, wait_until
from doctor_command import weir
from kafka_cluster import KafkaCluster
from one_node import STEADY, OneNode
from wire import Client, all_of, batch, errors, example, one_partition, request, response, values_in

GROUPS_MAX, MEMBERS_MAX = 10_000, 1000
INVALID_COMMIT_OFFSET_SIZE, GROUP_MAX_SIZE_REACHED = 28, 81
BOUND_S = 20 * TIME_FACTOR


class ManyPartitions(OneNode):
    def setUp(self):
        super().setUp()
        self.topics = [f"{self.topic}.a", f"{self.topic}.b"]
        for topic in self.topics:
            self.client.create(topic, 600)

    def in_each_topic(self, partitions):
        return [{"name": topic, "partitions": partitions} for topic in self.topics]

    def test_offset_fetch_has_each_offset_whether_it_is_named_or_not(self):
        commits = self.in_each_topic([{"index": n, "offset": n + 5} for n in range(599)])
        self.assertEqual(errors(self.client.ask("OffsetCommit", group=self.group, topics=commits)), set())

        def fetched(topics):
            found = self.client.ask("OffsetFetch", 7, group=self.group, topics=topics)["topics"]
            return sorted((t["name"], p["index"], p["offset"]) for t in found for p in t["partitions"])

        committed = [(topic, n, n + 5) for topic in self.topics for n in range(599)]
        self.assertEqual(fetched(None), committed)
        named = fetched(self.in_each_topic(list(range(600))))
        self.assertEqual(named, sorted(committed + [(topic, 599, -1) for topic in self.topics]))

    def test_a_fetch_waits_on_the_core_and_its_last_partition_wakes_it(self):
        def await_watches(count):
            wait_until(lambda: self.cluster["n1"].metric("weir_waiting_readers") == count, BOUND_S, f"{count} watches")

        fetcher = self.connect()
        fetcher.send(request("Fetch", wait=25_000, topics=self.in_each_topic([{"index": n} for n in range(600)])))
        await_watches(3)
        self.assertEqual(self.client.produce(self.topics[1], batch(b"last"), index=599), (0, 0))
        records = all_of("records", response(fetcher.frame(), "Fetch"))
        self.assertEqual([values_in(each) for each in records], [[]] * 1199 + [[(0, b"last")]])
        await_watches(0)


class FullTables(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(KafkaCluster(1, flags=[*STEADY, "--durability", "os"]))
        self.broker = self.cluster["n1"]
        self.client = self.connect()

    def connect(self):
        return self.enterContext(Client(self.cluster.kafka_port(self.broker)))

    def join(self, group):
        """Only the first half, which gives out an id."""
        return self.client.ask("JoinGroup", **example("JoinGroup", "t", group))["error"]

    def check_reported(self, limit, count):
        self.assertEqual(self.broker.metric(f'weir_limits_reached_total{{limit="{limit}"}}'), count)
        wait_until(lambda: limit in self.broker.log_text(), BOUND_S, f"a line about {limit}")

    def test_a_full_table_is_reported_and_a_group_without_offsets_makes_way(self):
        self.client.create("t")
        clients = [self.connect() for _ in range(100)]
        for first in range(0, GROUPS_MAX, len(clients)):
            for number, client in enumerate(clients, first):
                client.send(request("OffsetCommit", 2, group=f"g{number}", topics=one_partition("t", offset=0)))
            for client in clients:
                self.assertEqual(client.frame()[-2:], b"\0\0")
        self.assertEqual(self.join("new"), GROUP_MAX_SIZE_REACHED)
        self.assertEqual(self.client.commit("new", "t", 0), INVALID_COMMIT_OFFSET_SIZE)
        self.check_reported("kafka_groups", 2)
        doctor = weir("doctor", "--server", self.broker.http_address)
        self.assertRegex(doctor.stdout, r"care +Kafka groups +10000 of 10000 have members or offsets")

        self.assertEqual(errors(self.client.ask("OffsetDelete", group="g7", topics=one_partition("t"))), set())
        wait_until(lambda: self.join("new") == wire.MEMBER_ID_REQUIRED, BOUND_S, "room for a new group")
        self.assertEqual(self.client.commit("new", "t", 0), 0)
        self.assertEqual(self.broker.metric("weir_kafka_groups"), GROUPS_MAX)

    def test_a_full_group_is_reported(self):
        self.assertEqual({self.join("g") for _ in range(MEMBERS_MAX)}, {wire.MEMBER_ID_REQUIRED})
        self.assertEqual(self.join("g"), GROUP_MAX_SIZE_REACHED)
        self.check_reported("kafka_group_members", 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
