#!/usr/bin/env python3
"""Partitions, the fields of Kafka's records and Kafka's groups, as weir's own API, commands and clients show them."""

import base64
import json
import sys
import unittest
from pathlib import Path
from urllib.parse import quote

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import WAIT, Json
from broker_client import Stream
from cluster import LOOPBACK, TIME_FACTOR, Cluster, free_ports, wait_until
from command_case import CommandCase
from confluent_kafka import Consumer, Producer, TopicPartition
from mirroring import mirror_once, stored

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "clients/python"))
import weir  # noqa: E402  (the path comes first)

# Among three partitions, Kafka's hash puts the key "a" into 1, "b" into 2 and "f" into 0.
PLACE = ("topic", "partition", "offset", "position", "cursor", "time", "batch")
WAIT_S = 60 * TIME_FACTOR


def b64(data: bytes) -> str:
    return base64.b64encode(data).decode()


def places(events: list[Json]) -> list[tuple[int, int]]:
    return [(event["partition"], event["offset"]) for event in events]


def without_place(event: Json) -> Json:
    return {name: value for name, value in event.items() if name not in PLACE}


HOSTILE_HEADERS = [
    {"name": "Upper", "value": "1"},
    {"name": "twice", "value": "first"},
    {"name": "x\r\nSet-Cookie: a", "value": "\r\n\r\ndata: forged"},
    {"name": "broken", "value": "a\r\nSet-Cookie: b"},
    {"name": 'quo"te', "value": ""},
    {"name": "", "value": None},
    {"name_base64": b64(b"\xff"), "value_base64": b64(b"\xfe\0")},
    {"name": "ce-subject", "value": "one"},
    {"name": "ce-subject", "value": "two"},
    {"name": "ce-type", "value_base64": b64(b"\xc3")},
    {"name": "ce-time", "value": "never"},
    {"name": "weir-ce-types", "value": "subject=integer,data=string"},
    {"name": "$created", "value": "1"},
    {"name": "$null:x", "value": "2"},
    {"name": "twice", "value": "last"},
]
# As a read with data=base64 shows them.
RECORDS = [
    {
        "id": None,
        "created": "2026-01-02T03:04:05.006Z",
        "key_base64": b64(b"\xff\r\n"),
        "headers": {
            "ce-subject": "two",
            "ce-time": "never",
            "weir-ce-types": "subject=integer,data=string",
            "$created": "1",
            "twice": "last",
        },
        "raw_headers": HOSTILE_HEADERS,
        "data_base64": b64(b"\x80"),
    },
    {"id": "i", "created": "-1", "key_base64": "", "content_type": "application/json", "data_base64": b64(b" {\n}\n")},
    {"id": None, "created": str(2**63 - 1), "key": "line\nbreak", "headers": {"plain": "ü"}, "data_base64": ""},
    {
        "id": None,
        "created": "1970-01-01T00:00:00.000Z",
        "tombstone": True,
        "content_type": "application/vnd.weir.tombstone",
        "data_base64": "",
    },
]


class Case(CommandCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.kafka = f"{LOOPBACK}:{free_ports(1)[0]}"
        cls.start_broker("--kafka", cls.kafka)

    def setUp(self) -> None:
        super().setUp()
        self.events = f"/v1/events/{self.topic}"
        self.settings = f"/v1/topics/{self.topic}"
        self.ask(201, "PUT", self.settings, {"partitions": 3})

    def read(self, topic: str | None = None, **query) -> list[Json]:
        response = self.request("GET", f"/v1/events/{topic or self.topic}", **query)
        self.assertEqual(response.status, 200, repr(response))
        return response.lines()

    def send(self, events: list[Json], topic: str | None = None) -> None:
        self.ask(201, "POST", "/v1/batch", {"publish": [{**one, "topic": topic or self.topic} for one in events]})


class Records(Case):
    def assert_records(self, events: list[Json]) -> None:
        self.assertEqual([without_place(event) for event in events], RECORDS)

    def test_each_way_to_publish_keeps_what_was_read(self) -> None:
        self.send(RECORDS)
        events = self.read(data="base64")
        self.assert_records(events)
        self.assertEqual(self.broker.client.publish_lines("lines", events).status, 201)
        socket = self.socket()
        for event in events:
            self.exchange(socket, "pub", **{**event, "topic": "frames"})
        for topic in ("lines", "frames"):
            self.assert_records(self.read(topic, data="base64"))

    def test_streams_and_claims_show_the_same(self) -> None:
        self.send(RECORDS)
        with Stream(self.broker.http_port, f"{self.events}?from=earliest&data=base64", sse=True) as stream:
            self.assert_records(stream.take(len(RECORDS)))
        self.assert_records(self.claim(topic=self.topic, data="base64")["events"])
        self.assert_has(self.ask(200, "GET", f"/v1/keys/{self.topic}", key=b"\xff\r\n"), raw_headers=HOSTILE_HEADERS)

    def test_only_plain_headers_become_http_headers_and_attributes(self) -> None:
        self.send(RECORDS[:1])
        bare = self.broker.client.get(f"{self.events}?limit=1", headers={"Accept": "application/octet-stream"})
        self.assertEqual(bare.body, b"\x80")
        self.assertEqual(
            {name: value for name, value in bare.headers.items() if name.startswith(("weir-h-", "ce-", "set-"))},
            {("" if "ce-" == name[:3] else "weir-h-") + name: value for name, value in RECORDS[0]["headers"].items()},
        )
        self.assert_has(bare.headers, **{"weir-key": "%FF%0D%0A", "weir-created": RECORDS[0]["created"]})
        cloud = self.broker.client.get(f"{self.events}?limit=1", headers={"Accept": "application/cloudevents+json"})
        members = json.loads(cloud.body.decode(), object_pairs_hook=list)
        self.assertEqual(len(members), len(dict(members)), members)
        self.assert_has(dict(members), subject="two", type="weir.event", partitionkey="%FF%0D%0A", data_base64="gA==")

    def test_a_record_that_is_published_again_reaches_kafka_unchanged(self) -> None:
        headers = [("A", b"\xff"), ("b", None), ("b", b"1"), ("$created", b"x"), ("content-type", b"text/csv")]
        sent = [(b"\0\xff", b"{ }\n", headers, 5), (b"", b"", [], 2**62), (None, None, [("ce-id", b"\n")], 1)]
        producer = Producer({"bootstrap.servers": self.kafka})
        for key, value, headers, time in sent:
            producer.produce(self.topic, value, key, partition=2, timestamp=time, headers=headers)
        self.assertEqual(producer.flush(60 * TIME_FACTOR), 0)
        events = self.read(data="base64")
        self.assertEqual(places(events), [(2, 0), (2, 1), (2, 2)])
        self.send(events, "again")
        consumer = Consumer({"bootstrap.servers": self.kafka, "group.id": self.group})
        self.addCleanup(consumer.close)
        consumer.assign([TopicPartition("again", 0, 0)])
        got = consumer.consume(len(sent), 60 * TIME_FACTOR)
        self.assertEqual([(one.key(), one.value(), one.headers() or [], one.timestamp()[1]) for one in got], sent)

    def test_a_mirror_adds_only_its_route(self) -> None:
        self.send(RECORDS)
        with Cluster(1) as target:
            done = mirror_once(self.topic, self.cluster, target)
            self.assertEqual(done.returncode, 0, done)
            copies = stored(target, self.topic)
        for copy in copies:
            route = copy["headers"].pop("weir-mirrored-from")
            if not copy["headers"]:
                del copy["headers"]
            if "raw_headers" in copy:
                self.assertEqual(copy["raw_headers"].pop(), {"name": "weir-mirrored-from", "value": route})
        self.assert_records(copies)

    def test_headers_change_or_follow_raw_headers(self) -> None:
        raw = [{"name": "a", "value": "1"}, {"name": "a", "value": "2"}, {"name": "b", "value": None}]
        self.send([{"raw_headers": raw, "headers": {"a": "3", "b": "4"}, "data": 1}])
        values = [(header["name"], header["value"]) for header in self.read()[0]["raw_headers"]]
        self.assertEqual(values, [("a", "1"), ("a", "3"), ("b", None), ("b", "4")])

    def test_bad_members_are_named(self) -> None:
        for name, value in [
            ("created", "yesterday"),
            ("created", 1.5),
            ("created", str(2**63)),
            ("key_base64", "!"),
            ("key_base64", 1),
            ("raw_headers", {"a": "1"}),
            ("raw_headers", [{"name": "a"}]),
            ("raw_headers", [{"name": "a", "value": 1}]),
            ("raw_headers", [{"name": "a", "value": "1", "value_base64": ""}]),
        ]:
            body = {"publish": [{"topic": self.topic, name: value, "data": 1}]}
            self.assertIn(name, self.refused(400, "bad-request", "POST", "/v1/batch", body)["detail"])
        for members in (
            {"key": "a", "key_base64": "YQ=="},
            {"key_base64": b64(bytes(1025))},
            {"raw_headers": [{"name": "a", "value": None}] * 65},
        ):
            self.refused(400, "bad-request", "POST", "/v1/batch", {"publish": [{"topic": "t", "data": 1, **members}]})
        self.send([{"created": 1, "key_base64": "", "raw_headers": [{"name": "a", "value": None}] * 64, "data": 1}])


class Partitions(Case):
    def setUp(self) -> None:
        super().setUp()
        self.publish(["a0", "b0", "f0", "a1", "f1", "a2"])
        self.all = [(1, 0), (2, 0), (0, 0), (1, 1), (0, 1), (1, 2)]

    def test_the_setting_only_rises(self) -> None:
        shown = self.ask(200, "PUT", self.settings, {"dedup": "1h"})
        self.assertEqual([partition["next_offset"] for partition in shown["partitions"]], [2, 3, 1])
        self.assert_has(shown, events=6, published=6, next_offset=2, kafka_name=self.topic)
        self.assertEqual(self.ask(200, "GET", self.settings), shown)
        del shown["partitions"]
        self.assertEqual(self.ask(200, "GET", "/v1/topics", prefix=self.topic)["topics"], [shown])
        self.assert_has(self.ask(200, "GET", "/v1/topics", prefix=self.topic, delimiter="/")["total"], events=6)
        self.refused(409, "conflict", "PATCH", self.settings, {"partitions": 2})
        for wrong in (0, 1001, 1.5, "many"):
            self.refused(400, "bad-request", "PATCH", self.settings, {"partitions": wrong})
        self.assertEqual(len(self.ask(200, "PATCH", self.settings, {"partitions": 1000})["partitions"]), 1000)
        self.assert_has(self.ask(201, "PUT", "/v1/topics/a.b"), kafka_name=None, partitions="missing")

    def test_a_read_of_all_has_cursors_and_no_offsets(self) -> None:
        events = self.read()
        self.assertEqual((places(events), {event["topic"] for event in events}), (self.all, {self.topic}))
        self.assertEqual(places(self.read(**{"from": "after:" + events[2]["cursor"]})), self.all[3:])
        for method, query in (("GET", {}), ("GET", {"limit": 2}), ("HEAD", {})):
            headers = self.request(method, self.events, **query).headers
            self.assertEqual(headers.keys() & {"weir-cursor", "weir-next", "weir-first", "etag"}, {"weir-cursor"})

    def test_a_read_of_one_has_its_offsets(self) -> None:
        self.assertEqual(places(self.read(partition=1)), [(1, 0), (1, 1), (1, 2)])
        self.assertEqual(places(self.read(partition=1, until=1, **{"from": 1})), [(1, 1)])
        self.assertEqual(places(self.read(partition=1, **{"from": -1})), [(1, 2)])
        self.assertEqual(places(self.read(partition=0, **{"from": 1})), [(0, 1)])
        self.assertEqual(self.request("GET", self.events, partition=1, limit=2).headers["weir-next"], "2")
        self.assertEqual(self.request("HEAD", self.events, partition=1).headers["weir-next"], "3")
        for partition in "02":
            self.assertEqual(
                self.request("HEAD", self.events, partition=partition).headers["weir-partition"], partition
            )
            for accept in "application/octet-stream", "application/json", "application/cloudevents+json":
                one = self.broker.client.get(f"{self.events}?partition={partition}&limit=1", headers={"Accept": accept})
                self.assertEqual(one.headers["weir-partition"], partition)
                self.assertNotIn("$", f"{one.headers} {one.body}")
            self.assertEqual(one.json()["weirpartition"], partition)

    def needs_partition(self, method: str, path: str, body=None, **query) -> None:
        self.assert_has(self.refused(400, "bad-request", method, path, body, **query), reason="needs-partition")

    def test_a_read_by_offset_needs_its_partition(self) -> None:
        for query in {"from": 1}, {"from": 9}, {"until": 0}, {"from": -1, "until": 1}, {"from": 0, "order": "desc"}:
            self.needs_partition("GET", self.events, **query)
        for mode in {"follow": 1}, {"wait": "1s"}, {"limit": 1}:
            self.needs_partition("GET", self.events, **{"from": 1}, **mode)
        socket = self.socket()
        for bound in {"from": 1}, {"from": 0, "until": 1}:
            socket.send_json({"op": "sub", "sid": 1, "topic": self.topic, **bound})
            self.assert_has(socket.next_json()["problem"], status=400, reason="needs-partition")
        self.needs_partition("DELETE", self.events, offset=0)
        for offset in 0, 1:
            self.needs_partition("PUT", self.path(), {"pattern": self.topic, "offset": offset})
        self.create(offset=1, partition=0)
        self.assertEqual(places(self.claim()["events"]), self.all[4:])

    def test_offset_0_is_that_of_all_partitions(self) -> None:
        self.assertEqual(places(self.read(**{"from": 0})), self.all)
        socket = self.socket()
        socket.send_json({"op": "sub", "sid": 1, "topic": self.topic, "from": 0})
        self.assert_has(socket.next_json(), op="subscribed", partition="missing")
        self.assertEqual(places(socket.events(6)), self.all)
        self.publish(["f2", "b1"])
        self.assertEqual(places(socket.events(2)), [(0, 2), (2, 1)])

    def test_offset_0_reports_what_any_partition_has_lost(self) -> None:
        self.ask(200, "PATCH", self.settings, {"retention": {"count": 3}})
        self.publish(["a3"])
        wait_until(lambda: self.ask(200, "GET", self.settings)["partitions"][1]["first_offset"], WAIT_S, "retention")
        kept = places(self.read())
        self.assertEqual((kept[0], (1, 0) in kept), ((2, 0), False))
        problem = self.refused(410, "gap", "GET", self.events, **{"from": 0})
        self.assert_has(problem, partition=1, cause="retention")
        self.assertEqual(places(self.read(**{"from": "after:" + problem["cursor"]})), kept)

    def test_a_partition_that_does_not_exist(self) -> None:
        for query in ({}, {"follow": 1}, {"wait": "1s"}):
            problem = self.refused(404, "not-found", "GET", self.events, partition=3, **query)
            self.assertIn(f"partition 3 of topic '{self.topic}'", problem["detail"])
        self.assertNotIn("$", self.ask(404, "POST", self.events, 1, expect=0, partition=3)["detail"])
        self.refused(404, "not-found", "PUT", self.path(), {"pattern": self.topic, "offset": 0, "partition": 3})
        for path, partition in ((self.events, -1), (self.events, 1000), ("/v1/events/**", 0)):
            self.refused(400, "bad-request", "GET", path, partition=partition)
        self.refused(400, "bad-request", "GET", self.events + "$1")
        self.refused(400, "bad-request", "POST", self.events, 1, partition=1)

    def test_a_cursor_overrides_an_offset_and_does_not_narrow_the_read(self) -> None:
        again = {"Last-Event-ID": self.read()[1]["cursor"]}
        for offset in 0, 1:
            with Stream(self.broker.http_port, f"{self.events}?from={offset}", sse=True, headers=again) as stream:
                self.assertEqual(places(stream.take(4)), self.all[2:])

    def test_streams_whose_topic_gains_partitions(self) -> None:
        topic = self.topic + "-grows"
        self.assertNotIn("partition", self.ask(201, "POST", f"/v1/events/{topic}", 1))
        endless, bounded = self.socket(), self.socket()
        for socket, bound in (endless, {}), (bounded, {"until": 9}):
            socket.send_json({"op": "sub", "sid": 1, "topic": topic, "from": 1, **bound})
            self.assertEqual([socket.next_json()["op"] for _ in range(2)], ["subscribed", "caught-up"])
        self.ask(200, "PATCH", f"/v1/topics/{topic}", {"partitions": 3})
        self.send([{"key": key, "data": 1} for key in "abf"], topic)
        self.assertEqual(places(endless.events(3)), [(1, 0), (2, 0), (0, 1)])
        self.assert_has(bounded.next_json()["problem"], reason="needs-partition")

    def test_a_stream_of_one_partition_resumes_in_it(self) -> None:
        socket = self.socket()
        socket.send_json({"op": "sub", "sid": 1, "topic": self.topic, "partition": 0, "from": 0})
        self.assert_has(socket.next_json(), op="subscribed", partition=0)
        first, _ = socket.events(2)
        again = {"Last-Event-ID": first["cursor"]}
        with Stream(self.broker.http_port, f"{self.events}?from=0&partition=0", sse=True, headers=again) as stream:
            self.assertEqual(places(stream.take(1)), [(0, 1)])
        socket.send_json({"op": "sub", "sid": 2, "topic": self.topic, "partition": 1, "from": 2})
        self.assertEqual(places(socket.events(1)), [(1, 2)])
        client = self.enterContext(weir.Client(self.broker.http_address))
        with client.subscribe(self.topic, from_=1, partition=0) as subscription:
            self.assertEqual(next(subscription).data, "f1")
            self.broker.restart()
            self.publish(["a3", "f2"])
            self.assertEqual(next(subscription).data, "f2")

    def test_results_and_ids_name_the_partition(self) -> None:
        first = self.request("POST", self.events, "x", id="i", key="b")
        self.assert_has(first.json(), topic=self.topic, partition=2, offset=1)
        self.assertEqual(first.headers["weir-partition"], "2")
        same = {"id": "i", "key": "b", "data": "x"}
        repeats = [
            self.ask(200, "GET", f"/v1/ids/{self.topic}", id="i"),
            self.ask(200, "POST", "/v1/batch", {"publish": [{"topic": self.topic, **same}]})["results"][0],
            self.broker.client.publish_lines(self.topic, [same]).json()["results"][0],
            self.exchange(self.socket(), "pub", topic=self.topic, **same),
        ]
        self.assertEqual(places(repeats), [(2, 1)] * 4)
        # Offset 1 of partition 0 is another event, which must not be taken for the original.
        self.ask(202, "POST", self.events, "x", id="i", key="b", ack="none")
        for ack in "none", "quorum":
            reuse = self.refused(422, "id-reuse", "POST", self.events, "y", id="i", key="b", ack=ack)
            self.assert_has(reuse, partition=2, offset=1)
        self.assertNotIn(self.topic + "$", json.dumps(self.ask(200, "GET", "/v1/raft/log", limit=1000)))

    def test_responses_name_partition_0_too(self) -> None:
        removals = self.socket()
        removals.send_json({"op": "sub", "sid": 1, "topic": self.topic, "key": "none", "removals": True})
        self.assertEqual([removals.next_json()["op"] for _ in range(2)], ["subscribed", "caught-up"])
        first = self.request("POST", self.events, "x", id="i", key="f")
        self.assertEqual(first.headers["weir-partition"], "0")
        same = {"id": "i", "key": "f", "data": "x"}
        batch = {"publish": [{"topic": self.topic, **same}]}
        responses = [
            first.json(),
            self.ask(200, "GET", f"/v1/ids/{self.topic}", id="i"),
            self.ask(200, "PUT", f"/v1/ids/{self.topic}", id="i"),
            self.ask(200, "GET", f"/v1/keys/{self.topic}", key="f"),
            self.ask(200, "POST", "/v1/batch", batch)["results"][0],
            self.ask(200, "POST", "/v1/batch", batch, atomic="false")["results"][0],
            self.broker.client.publish_lines(self.topic, [same]).json()["results"][0],
            self.exchange(self.socket(), "pub", topic=self.topic, **same),
            self.read(**{"from": "state"})[-1],
            self.read(order="desc")[0],
            self.refused(422, "id-reuse", "POST", self.events, "y", id="i", key="f"),
            self.refused(422, "id-reuse", "POST", self.events, "y", id="i", key="f", ack="none"),
        ]
        self.assertEqual(places(responses), [(0, 2)] * len(responses))
        self.assert_has(self.ask(200, "GET", self.settings), partition=0, next_offset=3)
        self.ask(200, "DELETE", self.events, partition=0, offset=2)
        while (message := removals.next_json())["op"] == "caught-up":
            pass
        self.assert_has(message, op="retracted", partition=0, offsets=[2])

    def test_expect_needs_its_partition_unless_it_comes_with_a_retry(self) -> None:
        event = {"topic": self.topic, "id": "i", "key": "f", "data": 1}
        batch = {"publish": [event], "expect": {self.topic: {"next": 2}}}
        for ack in "quorum", "none":
            self.needs_partition("POST", self.events, 1, id="i", key="f", expect=2, ack=ack)
        self.needs_partition("POST", "/v1/batch", batch)
        self.needs_partition("DELETE", f"/v1/keys/{self.topic}", key="f", expect=2)
        self.assert_has(
            self.exchange(self.socket(), "pub", "error", **event, expect=2)["problem"], reason="needs-partition"
        )
        tag = {"If-Match": self.request("HEAD", self.events, partition=0).headers["etag"]}
        self.assert_has(self.broker.client.request("POST", self.events, "1", tag).json(), reason="needs-partition")
        self.assertEqual(places(self.read()), self.all)
        self.assertEqual(
            self.broker.client.request("POST", f"{self.events}?partition=0&id=i&key=f", "1", tag).status, 201
        )
        self.assert_has(self.ask(200, "POST", self.events, 1, id="i", key="f", expect=2), duplicate=True)
        self.ask(202, "POST", self.events, 1, id="i", key="f", expect=2, ack="none")
        self.assert_has(self.ask(200, "POST", "/v1/batch", batch), duplicates=1)
        batch = {"publish": [{"topic": self.topic, "data": 1}], "expect": {self.topic: {"next": 3, "partition": 0}}}
        self.ask(201, "POST", "/v1/batch", batch)
        self.assertEqual(
            places([self.exchange(self.socket(), "pub", topic=self.topic, data=1, expect=4, partition=0)]), [(0, 4)]
        )

    def test_a_non_atomic_request_decides_each_event_as_in_other_topics(self) -> None:
        events = [{"topic": self.topic, "id": id, "key": "f", "data": data} for id, data in ("i1", "i2", "j3")]
        first, reuse, last = self.ask(200, "POST", "/v1/batch", {"publish": events}, atomic="false")["results"]
        self.assertEqual(places([first, reuse["problem"], last]), [(0, 2), (0, 2), (0, 3)])

    def test_expect_counts_in_one_partition(self) -> None:
        problem = self.refused(412, "expectation-failed", "POST", self.events, 1, expect=2, partition=1)
        self.assertEqual((problem["next"], "$" in problem["detail"]), (3, False))
        batch = {"publish": [{"topic": self.topic, "data": 1}], "expect": {self.topic: {"next": 4, "partition": 1}}}
        results = [
            self.ask(201, "POST", self.events, 1, expect=3, partition=1),
            self.ask(201, "POST", "/v1/batch", batch)["results"][0],
            self.exchange(self.socket(), "pub", topic=self.topic, data=1, expect=5, partition=1),
            self.ask(201, "POST", self.events, 1, expect=2, partition=0),
        ]
        self.assertEqual(places(results), [(1, 3), (1, 4), (1, 5), (0, 2)])
        self.refused(409, "conflict", "POST", self.events, 1, expect=6, partition=1, key="b")
        self.ask(202, "POST", self.events, 1, expect=1, partition=2, ack="none")

    def test_a_gap_names_the_partition(self) -> None:
        self.ask(200, "PATCH", self.settings, {"retention": {"count": 1}})
        self.publish(["a3", "f2"])
        for partition in 0, 1:
            query = {"partition": partition, "from": 0}
            wait_until(lambda: self.request("GET", self.events, **query).status == 410, WAIT_S, "a gap")
            problem = self.refused(410, "gap", "GET", self.events, **query)
            self.assert_has(problem["missing"], topic=self.topic, **query)
            self.assert_has(problem, topic=self.topic, partition=partition)
            self.assertNotIn("$", problem["detail"])

    def test_a_group_seeks_and_replays_across_partitions(self) -> None:
        dead = self.topic + "-dead"
        self.ask(201, "PUT", f"/v1/topics/{dead}", {"partitions": 3})
        self.create(offset=1, partition=1, max_deliveries=1, dead_letter=dead)
        claim = self.claim()
        self.assertEqual(places(claim["events"]), self.all[3:])
        self.nack(claim, delay="0s")
        self.assert_has(self.shown()["oldest_waiting"][0], topic=self.topic, partition=1, offset=1)
        for _ in claim["events"]:
            self.nack(self.claim())
        letters = self.read(dead, limit=3, follow=1, **{"from": "earliest"})
        headers = [letter["headers"] for letter in letters if "headers" in letter]
        origins = sorted((one["dead-letter-topic"], one["dead-letter-partition"]) for one in headers)
        self.assertEqual(origins, [(self.topic, "0"), (self.topic, "1"), (self.topic, "1")])
        self.assert_has(self.ask(200, "POST", self.path("replay"), partition=1, dry_run=True), matched=2, until=2)
        self.refused(404, "not-found", "POST", self.path("replay"), partition=3)
        self.assert_has(self.ask(200, "POST", self.path("replay")), replayed=3, next=None)
        again = self.claim(wait=WAIT)["events"]
        self.assertEqual(sorted(places(again)), sorted(self.all[3:]))
        self.assertEqual({event["topic"] for event in again}, {self.topic})

    def test_commands(self) -> None:
        self.assertRegex(
            self.weir("topic", "set", self.topic, "--partitions", "3"), r"partitions +3(?s:.*)\n +1 +0 +3 "
        )
        self.assertEqual(self.weir("get", self.topic, "2", "--partition", "1"), f'{self.topic} 1:2 - "a2"\n')
        self.assertIn("next offset is 1", self.weir_error("get", self.topic, "5", "--partition", "2"))
        read = self.weir("sub", self.topic, "--partition", "2", "--from", "earliest", "--count", "1")
        self.assertEqual(read, f'{self.topic} 2:0 - "b0"\n')
        self.assertIn(f"{self.topic} 2:1 stored", self.weir("pub", self.topic, "x", "--key", "b"))
        self.assertIn(f"{self.topic}/2:1", self.weir("raft", "log"))
        self.create()
        self.weir("group", "seek", self.group, "2", "--partition", "1")
        self.assertEqual(places(self.claim()["events"]), [(1, 2), (2, 1)])


class KafkaGroups(Case):
    def consumer(self, group: str) -> Consumer:
        consumer = Consumer({"bootstrap.servers": self.kafka, "group.id": group, "enable.auto.commit": False})
        self.addCleanup(consumer.close)
        return consumer

    def test_a_group_of_any_name_is_listed_with_its_lag(self) -> None:
        self.publish(["a0", "a1", "a2", "b0"])
        name = 'spark/"ü\\ %\n$1' + "x" * 200
        path = "/v1/groups/" + quote(name, safe="")
        offsets = [TopicPartition(self.topic, 1, 1), TopicPartition(self.topic, 2, 0)]
        self.consumer(name).commit(offsets=offsets, asynchronous=False)
        self.create()
        groups = {group["group"]: group for group in self.ask(200, "GET", "/v1/groups")["groups"]}
        self.assert_has(groups[name], kind="kafka", lag=3, state="Empty", leases=[])
        self.assert_has(groups[self.group], kind="missing", lag=4)
        rows = [(one["topic"], one["partition"], one["lag"]) for one in self.ask(200, "GET", path)["offsets"]]
        self.assertEqual(rows, [(self.topic, 1, 2), (self.topic, 2, 1)])
        label = "spark/%22%C3%BC%5C %25%0A$1" + "x" * 200
        self.assertIn(f'weir_kafka_group_lag{{group="{label}"}} 3\n', self.broker.client.get("/metrics").body.decode())
        self.assertRegex(self.weir("group", "ls"), r"x +kafka +3 ")
        self.assertRegex(self.weir("group", "info", name), rf"{self.topic} +1 +1 +2\n")
        self.assertIn("removed", self.weir("group", "rm", name))
        self.refused(400, "bad-request", "GET", path)

    def test_a_group_with_members_stays(self) -> None:
        consumer = self.consumer(self.group)
        consumer.subscribe([self.topic])
        wait_until(lambda: consumer.poll(0.05) or consumer.assignment(), 60 * TIME_FACTOR, "an assignment")
        shown = self.shown()
        self.assert_has(shown, kind="kafka", state="Stable", member_count=1)
        self.assertEqual([member["client_id"] for member in shown["members"]], ["rdkafka"])
        self.refused(409, "conflict", "DELETE", self.path())

    def test_the_cluster_names_the_port(self) -> None:
        self.assertEqual([member["kafka"] for member in self.ask(200, "GET", "/v1/cluster")["members"]], [self.kafka])


class KafkaGroupRights(Case):
    def test_a_token_sees_only_its_groups(self) -> None:
        for name in ("mine 1", "other"):
            consumer = Consumer({"bootstrap.servers": self.kafka, "group.id": name})
            consumer.commit(offsets=[TopicPartition(self.topic, 0, 0)], asynchronous=False)
            consumer.close()
        self.cluster.show_token(self.cluster.create_token("root", "admin"))
        self.cluster.show_token(self.cluster.create_token("worker", "group:mine*"))
        client = self.broker.client
        self.assertEqual([group["group"] for group in client.get("/v1/groups").json()["groups"]], ["mine 1"])
        statuses = [
            client.request(method, f"/v1/groups/{name}").status
            for name in ("other", "mine%201")
            for method in ("GET", "DELETE")
        ]
        self.assertEqual(statuses, [403, 403, 200, 200])


if __name__ == "__main__":
    unittest.main(verbosity=2)
