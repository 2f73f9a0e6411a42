#!/usr/bin/env python3
"""A removed event is returned by nothing, and a purge takes it from all files, later backups and the bucket."""

import io
import json
import sys
import tarfile
import unittest
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import programs
from bucket_case import BucketCase
from cluster import LOOPBACK, TIME_FACTOR, Broker, Cluster, free_ports, wait_until
from commands import weir
from confluent_kafka import Consumer, KafkaError, TopicPartition
from evicting import packs_on_disk, wait_until_evicted, wait_until_safe
from mirroring import mirror_once
from packing import read_stream
from purging import found_in, found_on, weir_purge
from released_content import content_of
from s3_stand_in import StandIn
from transacting import client_settings, open_transaction
from websocket_client import TEXT, WebSocket

BOUND_S = 60 * TIME_FACTOR
PLACES = ("evicted", "packed", "logged")
SECRETS = {f"secret-{place}-7f3a" for place in PLACES}
# Most of each entry stays, so that sending it whole would be cheaper than copying.
NEIGHBOURS = {f"{side}-{place}-7f3a" for place in PLACES for side in ("left", "right")}
WORDS = SECRETS | NEIGHBOURS


def events_of(place: str) -> list[dict[str, str]]:
    return [
        {"topic": "people", "id": f"{side}-{place}", "key": key, "data": f"{side}-{place}-7f3a"}
        for side, key in (("left", "bob"), ("secret", "ann"), ("right", "bob"))
    ]


def websocket_bytes(broker: Broker, protocol: str) -> bytes:
    """All that is sent until the subscription has caught up, also what a client would skip."""
    path, received = "/v1/events/people?from=earliest", b""
    with WebSocket(broker.http_port, path, {"Sec-WebSocket-Protocol": protocol}, BOUND_S) as socket:
        while True:
            opcode, message = socket.next_frame()
            if opcode == TEXT and json.loads(message)["op"] == "caught-up":
                return received
            received += message


class ForgetCase(BucketCase):
    cluster: Cluster

    def with_kafka(self, count: int, **settings: str | None) -> None:
        self.server = self.enterContext(StandIn())
        self.cluster = self.new_cluster(count, **settings)
        for broker, port in zip(self.cluster, free_ports(count)):
            broker.extra += ["--kafka", f"{LOOPBACK}:{port}"]
        self.start(self.cluster)

    def call(self, method: str, path: str, body: Any = None) -> Any:
        return self.ask(self.cluster, method, path, body)

    def purge(self, code: int = 0) -> None:
        """Until all members that run have erased."""
        names = [broker.name for broker in self.cluster.running()]

        def is_done() -> bool:
            ran = weir_purge(self.cluster.running()[0], "-o", "json")
            return ran.returncode == code and json.loads(ran.stdout)["erased"] == names

        wait_until(is_done, 90, f"{names} have erased")

    def catch_up(self, broker: Broker) -> None:
        path = "/v1/events/people?consistency=linear&limit=1"
        wait_until(lambda: broker.client.get(path).status == 200, 60, f"{broker.name} has applied everything")

    def check_files(self, words: set[str], kept: set[str]) -> None:
        for broker in self.cluster.running():
            self.assertEqual(found_on(broker, words) - kept, set(), broker.name)
            backup = wait_until(lambda: (got := broker.client.get("/v1/backup")).status == 200 and got, 60, "a backup")
            self.assertEqual(found_in(backup.body, words), kept, f"the backup of {broker.name}")

    def wait_for_bucket(self, words: set[str], expected: set[str]) -> None:
        def found() -> set[str] | None:
            try:
                return {word for key in self.server.objects() for word in found_in(self.server.read(key), words)}
            except AssertionError as error:  # it was deleted meanwhile
                self.assertIn("NoSuchKey", str(error))
                return None

        wait_until(lambda: found() == expected, 60, lambda: f"the bucket has {expected}, not {found()}", 0.1)


class Removed(ForgetCase):
    def store_in_each_place(self) -> None:
        """Only purges pack here, and the bucket refuses the second pack until the events are removed."""
        self.call("POST", "/v1/batch", {"publish": events_of("evicted")})
        self.purge()
        wait_until_evicted(self.cluster, 1)
        self.server.fault("hold_before", "PUT", "/packs/")
        self.call("POST", "/v1/batch", {"publish": events_of("packed")})
        self.purge()
        self.call("POST", "/v1/batch", {"publish": events_of("logged")})
        wait_until_safe(self.cluster.brokers)
        self.wait_for_bucket(SECRETS - {"secret-packed-7f3a"}, SECRETS - {"secret-packed-7f3a"})

    def fetched(self) -> list[bytes]:
        settings = {"group.id": "unused", "enable.partition.eof": True, "enable.auto.commit": False}
        consumer = Consumer(client_settings(self.cluster) | settings)
        try:
            consumer.assign([TopicPartition("people", 0, 0)])
            values = []
            while not (record := consumer.poll(BOUND_S)).error():
                values.append(record.value())
            self.assertEqual(record.error().code(), KafkaError._PARTITION_EOF)
            return values
        finally:
            consumer.close()

    def claimed(self, group: str) -> list[Any]:
        events: list[Any] = []
        while len(events) < len(NEIGHBOURS):
            query = f"topic=people&max=100&wait=9s&lease=1h&claim_id=from-{len(events)}"
            events += self.call("POST", f"/v1/groups/{group}/claim?{query}")["events"]
        return events

    def read_by_client(self, command: Iterable[Any], broker: Broker) -> Any:
        driver = programs.Driver(command)
        try:
            driver.send({"do": "connect", "server": broker.http_address, "timeout_ms": int(BOUND_S * 1000)})
            driver.receive(BOUND_S)
            driver.send({"do": "read", "topic": "people"})
            return driver.receive(BOUND_S)
        finally:
            driver.kill()

    def check_reads(self, broker: Broker, group: str) -> None:
        """Each way returns all the neighbours, no secret and no gap. Clients may turn to any member."""
        for each in self.cluster.running():
            self.catch_up(each)

        def page(query: str) -> bytes:
            return bytes(broker.client.get(f"/v1/events/people?limit=100&{query}").body)

        stream = "/v1/events/people?from=earliest&follow=1"
        ways: dict[str, Callable[[], Any]] = {
            "a page": lambda: page("from=earliest"),
            "backward": lambda: page("order=desc"),
            "the last": lambda: page("from=-9"),
            "by key": lambda: page("from=earliest&key=ann") + page("from=earliest&key=bob"),
            "a pattern": lambda: broker.client.get("/v1/events/**?from=earliest&limit=100").body,
            "ndjson": lambda: read_stream(broker, stream, sse=False),
            "SSE": lambda: read_stream(broker, stream, sse=True),
            "WebSocket": lambda: websocket_bytes(broker, "weir.json.v1"),
            "binary WebSocket": lambda: websocket_bytes(broker, "weir.bin.v1"),
            "Kafka": self.fetched,
            "a group": lambda: self.claimed(group),
            "the command": lambda: weir("sub", "people", "--order", "desc", "--server", broker.http_address),
        }
        for name, command in programs.drivers().items():
            ways[name] = lambda command=command: self.read_by_client(command, broker)
        for name, read in ways.items():
            text = repr(read())
            self.assertEqual({word for word in WORDS if word in text}, NEIGHBOURS, f"{name} on {broker.name}: {text}")
            self.assertNotRegex(text, "['\"]gap['\"]", name)
        self.assertEqual(broker.client.get("/v1/keys/people?key=ann").status, 404)

    def check_retries_are_duplicates(self) -> None:
        for place in PLACES:
            self.assertEqual(self.call("POST", "/v1/batch", {"publish": events_of(place)})["stored"], 0, place)

    def test_from_the_log_a_pack_and_an_evicted_pack(self) -> None:
        self.with_kafka(3, pack_after="1h", bucket_delete_after="1s")
        self.store_in_each_place()
        absent = self.cluster.follower()
        self.catch_up(absent)
        absent.kill()
        self.assertEqual([pack.key is not None for pack in packs_on_disk(absent)], [True, False], "which are evicted")
        self.assertEqual(found_on(absent, SECRETS), SECRETS - {"secret-evicted-7f3a"})

        self.call("DELETE", "/v1/events/people?offset=1")
        self.call("DELETE", "/v1/events/people?key=ann")
        self.check_retries_are_duplicates()
        self.check_reads(self.cluster.running()[0], "before")

        self.server.heal()
        self.server.release()
        self.purge(code=3)
        self.check_files(WORDS, NEIGHBOURS)
        self.wait_for_bucket(WORDS, NEIGHBOURS)

        self.start(self.cluster)
        wait_until(lambda: not found_on(absent, SECRETS), 60, f"{absent.name} erases by itself", 0.1)
        self.purge()
        self.check_files(WORDS, NEIGHBOURS)
        self.check_reads(absent, "after")
        self.check_retries_are_duplicates()
        self.check_members_agree(self.cluster)

    def test_from_envelopes_reasons_timers_and_replays(self) -> None:
        self.with_kafka(1, pack_after="1h", bucket_delete_after="1s")
        (broker,) = self.cluster
        words = {f"{what}-7f3a" for what in ("delayed", "staged", "reason", "timed", "dead")}
        kept = {"waits-7f3a", "stays-7f3a"}
        delayed = [{"topic": "people", "id": "delayed", "data": "delayed-7f3a", "delay": "1ms"}]
        delayed += [{"topic": "people", "id": "waits", "data": "waits-7f3a", "delay": "1d"}]
        self.call("POST", "/v1/batch", {"publish": delayed})
        wait_until(lambda: broker.client.get("/v1/topics/people").json().get("next_offset"), 30, "it is delivered")
        open_transaction(self.cluster, "staging", "people", ["staged-7f3a"]).commit_transaction(BOUND_S)
        wait_until(lambda: broker.client.get("/v1/topics/people").json()["next_offset"] == 2, 30, "it is published")
        self.call("POST", "/v1/events/people?id=timed&key=timed-7f3a&ttl=1d", "present")
        self.call("POST", "/v1/events/people?id=dead", "dead-7f3a")
        self.call("POST", "/v1/events/people?id=stays", "stays-7f3a")
        lease = self.call("POST", "/v1/groups/quoting/claim?topic=people&max=1&wait=9s")["lease"]
        self.call("POST", f"/v1/groups/quoting/nack?lease={lease}&delay=1h&reason=reason-7f3a")
        self.call("PUT", "/v1/groups/failing", {"pattern": "people", "max_deliveries": 1, "dead_letter": "letters"})

        def has_letters() -> bool:
            if claim := self.call("POST", "/v1/groups/failing/claim?max=9"):
                if claim.get("events"):
                    self.call("POST", f"/v1/groups/failing/nack?lease={claim['lease']}")
            return bool(broker.client.get("/v1/topics/letters").json().get("next_offset") == 5)

        wait_until(has_letters, 30, "all events are dead letters")
        self.assertEqual(found_on(broker, words | kept), words | kept)

        for letter in broker.client.events("letters"):
            if (offset := letter["headers"]["dead-letter-offset"]) != "4":
                self.assertEqual(self.call("DELETE", f"/v1/events/people?offset={offset}")["copies"], 1)
        self.assertEqual(self.call("POST", "/v1/groups/failing/replay")["replayed"], 1)
        replayed = self.call("POST", "/v1/groups/failing/claim?max=9&wait=9s")["events"]
        self.assertEqual([event["data"] for event in replayed], ["stays-7f3a"])
        self.purge()
        self.check_files(words | kept, kept)
        self.wait_for_bucket(words | kept, kept)


class Person(ForgetCase):
    """All that is hers has the marker: payloads, keys, headers, ids and her source."""

    MARKER = "erika-7f3a"

    def event_of(self, who: str, topic: str, name: str, **more: Any) -> dict[str, Any]:
        fields = {"id": f"{who}-{name}", "source": who, "key": f"{who}-key", "headers": {"subject": who}}
        return {"topic": topic, "data": f"{who} in {name} " * 300, **fields, **more}

    def publish(self, name: str, topics: Iterable[str] = ("data/orders", "data/ledger"), **more: Any) -> Any:
        events = [self.event_of(who, topic, name, **more) for topic in topics for who in (self.MARKER, "bob-7f3a")]
        return self.call("POST", "/v1/batch", {"publish": events})

    def let_all_die(self, count: int) -> None:
        def has_letters() -> bool:
            if (claim := self.call("POST", "/v1/groups/failing/claim?max=9")) and claim.get("events"):
                self.call("POST", f"/v1/groups/failing/nack?lease={claim['lease']}")
            return bool(self.broker.client.get("/v1/topics/letters").json().get("next_offset") == count)

        wait_until(has_letters, 30, "all orders are dead letters")

    def copy_to(self, standby: Cluster) -> None:
        mirrored = mirror_once("data/**", self.cluster, standby, "--standby", "--removals")
        self.assertEqual(mirrored.returncode, 0, mirrored.stderr)

    def test_leaves_nothing_after_the_steps_of_the_guide(self) -> None:
        """In the stored directory, 0.4.0 has set `dedup` of data/ledger to forever, and packed the first publish."""
        self.server = self.enterContext(StandIn())
        self.cluster = self.new_cluster(1, pack_after="1h", bucket_delete_after="1s")
        (self.broker,) = self.cluster
        with tarfile.open(fileobj=io.BytesIO(content_of("person_8.tar.xz.b64"))) as archive:
            archive.extractall(self.broker.data)
        self.start(self.cluster)
        wait_until(lambda: self.broker.status()["level"] >= 9, 30, "the level has risen")
        self.publish("a pack of version 2")
        self.purge()
        self.publish("the log")
        self.publish("a delay", delay="1d")
        self.publish("a timer", ["data/online"], ttl="1d")
        self.call(
            "PUT", "/v1/groups/failing", {"pattern": "data/orders", "max_deliveries": 1, "dead_letter": "letters"}
        )
        self.let_all_die(6)
        self.assertEqual(self.call("POST", "/v1/groups/failing/replay")["replayed"], 6)
        standby = self.enterContext(Cluster(1))
        self.copy_to(standby)
        (copy,) = standby
        copy.kill()
        words = {self.MARKER, "bob-7f3a"}
        self.assertEqual(found_on(copy, words), words)
        self.wait_for_bucket(words, words)

        removal = weir(
            "event", "rm", "data/**", "--source", self.MARKER, "--server", self.broker.http_address, "-o", "json"
        )
        self.assertEqual(json.loads(removal), {"topic": "data/**", "removed": 7, "copies": 8})
        for name in "a pack of version 1", "a pack of version 2", "the log":
            self.assertEqual(self.publish(name)["stored"], 0, name)
        self.purge()
        self.check_files(words, {"bob-7f3a"})
        self.wait_for_bucket(words, {"bob-7f3a"})
        replayed = self.call("POST", "/v1/groups/failing/claim?max=9&wait=9s")["events"]
        self.assertEqual([event["source"] for event in replayed], ["bob-7f3a"] * 3)

        self.start(standby)
        self.copy_to(standby)
        self.assertEqual(weir_purge(copy).returncode, 0)
        for broker in self.broker, copy:
            self.assertEqual(found_in(broker.client.get("/v1/events/**").body, words), {"bob-7f3a"}, broker.name)
        self.assertEqual(found_on(copy, words), {"bob-7f3a"})
        for name in "a pack of version 1", "a pack of version 2", "the log":
            self.assertEqual(self.publish(name)["stored"], 0, name)
        self.publish("a delay", delay="1d")
        self.assertEqual(self.call("GET", "/v1/topics/data/orders")["delayed"], 1)


class Trimmed(ForgetCase):
    def setUp(self) -> None:
        super().setUp()
        self.with_kafka(1, pack_after="1h", bucket_delete_after="1s")
        (self.broker,) = self.cluster

    def test_a_purge_says_that_a_bucket_keeps_versions(self) -> None:
        self.assertIn("let go of it by", weir_purge(self.broker, "-o", "table").stdout)
        self.server.show_versions()
        self.call("POST", "/v1/events/people", "words")
        wait_until_safe(self.cluster.brokers)
        said = weir_purge(self.broker, "-o", "table").stdout
        self.assertIn("stays in the bucket's old versions", said)
        self.assertNotIn("let go of it by", said)

    def test_a_count_ends_within_an_entry(self) -> None:
        events = [{"topic": "people", "id": str(number), "data": f"{number}-7f3a"} for number in range(8)]
        words = {event["data"] for event in events}
        self.call("POST", "/v1/batch", {"publish": events})
        self.call("PATCH", "/v1/topics/people", {"retention": {"count": 7}})
        wait_until(lambda: self.call("GET", "/v1/topics/people")["first_offset"] == 1, 30, "the floor has risen")
        self.assertEqual(found_in(websocket_bytes(self.broker, "weir.bin.v1"), words), words - {"0-7f3a"})
        for count in (6, 2):  # in the log, and then in a pack
            self.call("PATCH", "/v1/topics/people", {"retention": {"count": count}})
            self.purge()
            kept = [event["data"] for event in events[-count:]]
            self.assertEqual([event["data"] for event in self.broker.client.events("people")], kept)
            self.check_files(words, set(kept))

    def test_a_key_of_a_closed_topic_that_is_not_compacted(self) -> None:
        self.call("POST", "/v1/batch", {"publish": events_of("packed")})
        self.purge()
        self.call("POST", "/v1/batch", {"publish": events_of("logged")})
        self.call("POST", "/v1/events/people?id=end&last=1", "end")
        self.assertEqual(self.call("DELETE", "/v1/keys/people?key=ann"), {"topic": "people", "erased": True})
        kept = {word for word in NEIGHBOURS if "evicted" not in word}
        self.assertEqual(found_in(self.broker.client.read_all("people"), WORDS), kept)
        self.purge()
        self.check_files(WORDS, kept)


if __name__ == "__main__":
    unittest.main()
