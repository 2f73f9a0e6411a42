#!/usr/bin/env python3
"""What is particular to Python about keys, filters and removals. client_behaviour.toml has the rest."""

import unittest
from datetime import UTC, datetime
from typing import Any
from urllib.parse import parse_qs, urlsplit

import started  # noqa: F401  (it adds the folders of the next two)
import both_clients
import weir
from faulty_server import one_after_the_other


def pairs_of(events: list[weir.Event]) -> list[tuple[str | None, Any]]:
    return [(event.key, "deleted" if event.tombstone else event.data) for event in events]


class Keys:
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
        events = self.direct.read(self.name).events
        self.assertEqual(
            [(one.partition, one.offset) for one in events], [(one.partition, one.offset) for one in stored]
        )
        fields = [[(one.key, one.key_bytes, one.created, one.raw_headers) for one in some] for some in (sent, events)]
        self.assertEqual(*fields)
        state = weir.rows.State()
        for event in events:
            state.apply(event)
        self.assertEqual([key for _, key in state.rows], ["a", b"\xff", b"\xfe", ""])
        subscription = self.connect(self.broker.http_address).subscribe(self.name, from_=0, partition=1)
        first = self.first(subscription)
        subscription.close()
        self.assertEqual((first.partition, first.key), (1, "a"))

    def test_wrong_keys_filters_and_offsets_are_refused_before_anything_is_sent(self) -> None:
        client = self.client
        for call in (client.get_key, client.delete_key):
            self.assertRaises(TypeError, lambda: self.done(call("a", None)))
        self.assertRaises(ValueError, lambda: self.done(client.remove_events("a", offset=-1)))
        headers = [{"s": []}, {"s": None}, {"s": b"1"}]
        for terms in ({"key": []}, {"key": ["a", None]}, *({"headers": one} for one in headers)):
            self.assertRaises((TypeError, ValueError), lambda: self.done(client.read("a", **terms)))
            self.assertRaises((TypeError, ValueError), client.subscribe, "a", **terms)
        self.assertEqual(self.proxy.asked(), [])

    def test_a_filter_may_be_any_iterable_and_lasts_through_a_resume(self) -> None:
        def cut(call):
            call.begin_stream(weir_cursor="eaaaaaaaa.1")
            call.lose_answer()

        self.proxy.behaviour = one_after_the_other(cut, lambda call: call.problem(403, "forbidden", False))
        subscription = self.client.subscribe("t/*", key=iter(["a", ""]), headers=[("s", {1}), ("s", 7)])
        self.assertRaisesRegex(weir.WeirError, "^forbidden", self.first, subscription)
        queries = [parse_qs(urlsplit(call.path).query, keep_blank_values=True) for call in self.proxy.asked()]
        self.assertEqual([query["key"] + query["header"] for query in queries], [["a", "", "s:1", "s:7"]] * 2)

    def test_the_error_of_a_removal_says_how_many_events_are_gone(self) -> None:
        self.proxy.behaviour = one_after_the_other(
            lambda call: call.answer(200, {"topic": "a", "removed": 7, "next": "x"}),
            lambda call: call.problem(429, "quota", False),
        )
        with self.assertRaisesRegex(weir.WeirError, "^quota") as raised:
            self.done(self.client.remove_events("a", key="k"))
        self.assertIn("7 events were removed", raised.exception.__notes__[0])

    def test_every_kind_of_publish_deletes(self) -> None:
        self.done(self.client.publish_all(self.name, [weir.OutgoingEvent(None, key="a", tombstone=True)]))
        self.within(self.client.batch(), lambda batch: batch.delete_key(self.name, "b"))
        with self.direct.producer() as producer:
            producer.publish(self.name, 1, key="c")
            producer.delete_key(self.name, "c")
        expected = [("a", "deleted"), ("b", "deleted"), ("c", 1), ("c", "deleted")]
        self.assertEqual(pairs_of(self.direct.read(self.name).events), expected)
        claimed = []
        self.work(lambda claim, _: claimed.extend(claim))
        self.assertEqual(pairs_of(claimed), expected)


class KeysOfThreads(Keys, both_clients.Blocking, unittest.TestCase):
    pass


class KeysOfTasks(Keys, both_clients.Asyncio, unittest.TestCase):
    pass


if __name__ == "__main__":
    unittest.main()
