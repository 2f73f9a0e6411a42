#!/usr/bin/env python3
"""Keys, tombstones, reads of the state and wide names, with a real broker."""

import unittest
from datetime import UTC, datetime
from typing import Any
from urllib.parse import quote

import started  # noqa: F401  (it adds the folders of the next two)
import both_clients
import weir
from cluster import wait_until
from publishers import BOUND_S

WIDE_NAMES = ["users/ann@example.com", "orders/日本語", "a|b=c,d:e"]
ODD_KEY = "a b+c&d=%2F/é#"


def keyed(*pairs: tuple[Any, Any]) -> list[weir.OutgoingEvent]:
    return [weir.OutgoingEvent(data, key=key) for key, data in pairs]


def pairs_of(events: list[weir.Event]) -> list[tuple[str | None, Any]]:
    return [(event.key, "deleted" if event.tombstone else event.data) for event in events]


class Keys:
    def setUp(self) -> None:
        super().setUp()
        self.client = self.connect(self.broker.http_address, timeout=BOUND_S)
        self.group = self.client.group(self.name)

    def read(self, topic: str, start: str) -> list[weir.Event]:
        """Returns the events up to the end of the log. A gap is an error."""
        subscription, events = self.client.subscribe(topic, from_=start), []
        notices = subscription.notices()
        while isinstance(notice := self.first(notices), weir.Event):
            events.append(notice)
        subscription.close()
        self.assertIsInstance(notice, weir.CaughtUp)
        return events

    def get(self, key: Any, **options: bool) -> weir.Event | None:
        return self.done(self.client.get_key(self.name, key, **options))

    def test_the_fields_of_a_kafka_record_and_partitions(self) -> None:
        self.assertEqual(self.broker.client.request("PUT", f"/v1/topics/{self.name}", '{"partitions":3}').status, 201)
        headers = [(b"A", b"1"), (b"A", None), (b"\xff", b"\xfe")]
        created = datetime(2026, 1, 2, 3, 4, 5, 6000, UTC)
        sent = [
            weir.OutgoingEvent(1, key="a"),
            weir.OutgoingEvent(2, key_bytes=b"\xff", raw_headers=headers, created=created),
            weir.OutgoingEvent(3, key_bytes=b"\xfe", created=2**62 + 1),
            weir.OutgoingEvent(4, key_bytes=b""),
        ]
        stored = self.done(self.client.publish_all(self.name, sent))
        events = self.read(self.name, "earliest")
        self.assertEqual(
            [(one.partition, one.offset) for one in events], [(one.partition, one.offset) for one in stored]
        )
        fields = [[(one.key, one.key_bytes, one.created, one.raw_headers) for one in some] for some in (sent, events)]
        self.assertEqual(*fields)
        rows = {}
        for event in events:
            weir.rows.apply(rows, event)
        self.assertEqual([key for _, key in rows], ["a", b"\xff", b"\xfe", ""])
        subscription = self.client.subscribe(self.name, from_=0, partition=1)
        first = self.first(subscription)
        subscription.close()
        self.assertEqual((first.partition, first.key), (1, "a"))

    def test_a_key_has_its_latest_event_until_it_is_deleted(self) -> None:
        self.assertIsNone(self.get(ODD_KEY))
        self.direct.publish_all(self.name, keyed((ODD_KEY, 1), (ODD_KEY, 2), (0, b"\xff"), (None, 4)))
        event = self.get(ODD_KEY, linear=True)
        self.assertEqual((event.data, event.offset, event.tombstone), (2, 1, False))
        self.assertEqual((self.get(0).raw, self.get("").data), (b"\xff", 4))
        results = [self.done(self.client.delete_key(self.name, ODD_KEY, id="once")) for _ in range(2)]
        self.assertEqual([(one.offset, one.duplicate) for one in results], [(4, False), (4, True)])
        self.done(self.client.delete_key(self.name, ""))
        self.assertEqual((self.get(ODD_KEY), self.get("")), (None, None))

    def test_a_key_must_be_named_and_a_tombstone_has_no_data(self) -> None:
        self.assertRaises(TypeError, self.get, None)
        with self.assertRaises(TypeError):
            self.done(self.client.delete_key(self.name, None))
        with self.assertRaises(ValueError):
            self.done(self.client.publish_all(self.name, [weir.OutgoingEvent(0, key="k", tombstone=True)]))

    def test_every_kind_of_publish_deletes(self) -> None:
        self.done(self.client.publish_all(self.name, [weir.OutgoingEvent(None, key="a", tombstone=True)]))
        self.within(self.client.batch(), lambda batch: batch.delete_key(self.name, "b"))
        with self.direct.producer() as producer:
            producer.publish(self.name, 1, key="c")
            producer.delete_key(self.name, "c")
        expected = [("a", "deleted"), ("b", "deleted"), ("c", 1), ("c", "deleted")]
        self.assertEqual(pairs_of(self.read(self.name, "earliest")), expected)
        claimed = []
        self.work(lambda claim, _: claimed.extend(claim))
        self.assertEqual(pairs_of(claimed), expected)

    def test_the_state_resumes_at_each_cursor_and_holes_are_no_gap(self) -> None:
        topic = f"{self.name}/a"
        self.done(self.client.request("PUT", f"/v1/topics/{self.name}/**", {"compact": True}, repeatable=True))
        self.direct.publish_all(topic, keyed(("x", 1), ("y", 1), ("x", 2), ("z", 1), ("w", 1), ("w", 2)))
        self.direct.delete_key(topic, "z")
        state = self.read(f"{self.name}/*", "state")
        self.assertEqual(pairs_of(state), [("y", 1), ("x", 2), ("w", 2)])
        for count, event in enumerate(state, 1):
            self.assertEqual(pairs_of(self.read(f"{self.name}/*", f"after:{event.cursor}")), pairs_of(state[count:]))

        def is_compacted() -> bool:
            self.direct.request("POST", "/v1/cluster/purge")
            return [event.offset for event in self.read(topic, "earliest")] == [1, 2, 5, 6]

        wait_until(is_compacted, 60, "the replaced events are gone", every_s=0.05)

    def test_wide_names_pass_through_every_call(self) -> None:
        client, done = self.client, self.done
        for number, topic in enumerate(WIDE_NAMES):
            with self.subTest(topic):
                done(client.request("PUT", f"/v1/topics/{quote(topic)}", {"retention": {"age": "1d"}}, repeatable=True))
                self.assertEqual(done(client.publish(topic, 0, key="k", expect=0)).topic, topic)
                with self.direct.producer() as producer:
                    self.assertEqual(producer.publish(topic, 1).result(BOUND_S).topic, topic)
                self.within(client.batch(), lambda batch: (batch.expect(topic, 2), batch.publish(topic, 2)))
                done(client.publish_all(topic, [3]))
                done(client.publish(topic, "never", id="later", delay=3600))
                self.assertTrue(done(client.cancel(topic, "later")))
                self.assertEqual(done(client.get_key(topic, "k")).topic, topic)

                group = client.group(f"wide-{number}")
                claims = group.claims(topic, wait=0)
                claim = self.first(claims)
                self.assertEqual([(event.topic, event.data) for event in claim], [(topic, n) for n in range(4)])
                done(claim.commit())
                self.assertIsNone(self.first(claims))
                done(group.set_dead_letters(1, f"dead/{topic}"))
                self.assertEqual(done(group.replay(topic=topic)).matched, 0)
                done(group.seek_to(2, topic))
                self.assertEqual(done(group.info())["patterns"], [topic])

                done(client.delete_key(topic, "k"))
                self.assertEqual([(event.topic, event.data) for event in self.read(topic, "state")], [(topic, 3)])


class KeysOfThreads(Keys, both_clients.Blocking, unittest.TestCase):
    pass


class KeysOfTasks(Keys, both_clients.Asyncio, unittest.TestCase):
    pass


if __name__ == "__main__":
    unittest.main()
