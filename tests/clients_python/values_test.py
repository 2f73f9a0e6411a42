#!/usr/bin/env python3
"""The Python client stores a value as it was when it was handed over, or refuses it and names its path."""

import asyncio
import dataclasses
import enum
import json
import os
import random
import types
import unittest
import uuid
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from unittest import mock

import started  # noqa: F401  (it adds the folders of the next three)
import weir
import weir.aio
from cluster import Cluster, wait_until
from weir.event_ids import new_id
from weir.values import from_json, to_json

ID = uuid.UUID("0190c0de-0000-7000-8000-000000000001")
MIB = 1024 * 1024
SEED = 7
LETTERS = 'a"\\/\n\r\t\0\x1f\x7f é\u2028\ufeff\U0001f600'


class Colour(enum.Enum):
    RED = "red"


@dataclasses.dataclass
class Order:
    id: object
    lines: object


def random_text(chance):
    return "".join(chance.choices(LETTERS, k=chance.randrange(6))) + "a" * chance.randrange(40)


def random_json(chance, depth=3):
    makers = [lambda: None, lambda: chance.random() < 0.5, lambda: chance.getrandbits(80) - 2**79]
    makers += [lambda: chance.uniform(-1, 1) * 10 ** chance.randrange(-30, 30), lambda: random_text(chance)]
    if depth:
        makers += [lambda: [random_json(chance, depth - 1) for _ in range(chance.randrange(4))]] * 2
        makers += [
            lambda: {random_text(chance): random_json(chance, depth - 1) for _ in range(chance.randrange(4))}
        ] * 2
    return chance.choice(makers)()


def growing():
    """Yields one list again and again."""
    numbers = []
    for number in range(3):
        numbers.append(number)
        yield numbers


class Json(unittest.TestCase):
    def test_plain_values_have_the_bytes_of_the_json_module(self):
        chance = random.Random(SEED)
        for value in [{1: 1, 1.5: 2, None: 3, False: (4,)}, *(random_json(chance) for _ in range(500))]:
            self.assertEqual(to_json(value).decode(), json.dumps(value, ensure_ascii=False, separators=(",", ":")))

    def test_a_value_has_the_same_bytes_beside_one_that_the_json_module_lacks(self):
        chance = random.Random(SEED)
        for value in (random_json(chance) for _ in range(500)):
            self.assertEqual(to_json([value, Decimal(1)]), to_json([value, 1]))

    def test_keys_of_any_type_that_collide_are_refused(self):
        for key in (-7, 1.5, 1e100, 1e-9, True, False, None):
            self.assertRaisesRegex(ValueError, "two keys", to_json, {"a": {key: 1, json.dumps(key): 2}})

    def test_values_of_the_standard_library_are_converted_without_loss(self):
        shared = [1]
        for value, text in (
            (Decimal("12345678901234567890.10"), "12345678901234567890.10"),
            (datetime(2026, 1, 2, 3, 4, 5, 6, timezone(timedelta(hours=1))), '"2026-01-02T03:04:05.000006+01:00"'),
            ({date(2026, 1, 2): Colour.RED}, '{"2026-01-02":"red"}'),
            (Order(ID, [types.MappingProxyType({"n": 1})]), f'{{"id":"{ID}","lines":[{{"n":1}}]}}'),
            ([shared, shared], "[[1],[1]]"),
        ):
            self.assertEqual(to_json(value).decode(), text)

    def test_anything_else_is_refused_with_its_path(self):
        circle = {"next": []}
        circle["next"].append(circle)
        for value, kind, start in (
            ({"tags": [1, {2}]}, TypeError, "data['tags'][1] is of type set"),
            (Order(1, [b"x"]), TypeError, "data.lines[0] is of type bytes"),
            (Order, TypeError, "data is of type type"),
            ({"a": {(1, 2): 0}}, TypeError, "data['a'] has a key of type tuple"),
            ({"a": float("inf")}, ValueError, "data['a'] is inf"),
            ([Decimal("NaN")], ValueError, "data[0] is NaN"),
            (["\udcff"], ValueError, "data[0] has a lone surrogate"),
            ([{1: "a", "1": "b"}], ValueError, 'data[0] has two keys that both become "1"'),
            (circle, ValueError, "data['next'][0] contains itself"),
        ):
            with self.assertRaises(kind) as caught:
                to_json(value)
            self.assertEqual(str(caught.exception)[: len(start)], start)


class Shortcuts(unittest.TestCase):
    def test_generated_ids_are_distinct_uuids_that_share_their_system_calls(self):
        with mock.patch("os.urandom", wraps=os.urandom) as urandom:
            ids = [new_id() for _ in range(2000)]
        self.assertEqual({(str(uuid.UUID(one)) == one, uuid.UUID(one).version) for one in ids}, {(True, 7)})
        self.assertEqual(len({one[14:] for one in ids}), len(ids))
        self.assertLess(urandom.call_count, 10)

    def test_json_is_read_as_the_json_module_reads_it(self):
        for raw in (b'{"a":[1]}', b' "a"\n', '"ü"'.encode(), b"\xef\xbb\xbf1", "[1]".encode("utf-16-le")):
            self.assertEqual(from_json(raw), json.loads(raw))
        for raw in (b"", b"1 2", b"{}x", b'"\xff"'):
            self.assertRaises(ValueError, from_json, raw)

    def test_what_is_read_has_every_field_of_its_class(self):
        place = {"topic": "a", "offset": 0, "position": 1, "cursor": "e.1", "id": "x"}
        time = datetime(2026, 12, 19, tzinfo=UTC)
        line = {**place, "time": time.isoformat(), "data_base64": "/w==", "duplicate": False}
        self.assertEqual(vars(weir.Event.from_json(line)), vars(weir.Event(**place, time=time, raw=b"\xff")))
        self.assertEqual(
            vars(weir.Published.from_json(line)), vars(weir.Published(**place, time=time, duplicate=False))
        )


class Stored(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Cluster(1)).brokers[0]

    def setUp(self):
        self.client = self.enterContext(weir.Client(self.broker.http_address, timeout=60))

    def read(self, topic, count=1, from_="earliest", **options):
        with self.client.subscribe(topic, from_=from_, **options) as events:
            return [next(events) for _ in range(count)]

    def test_any_payload_keeps_every_byte(self):
        chance = random.Random(SEED)
        events = []
        for _ in range(100):
            document = json.dumps(random_json(chance), indent=chance.choice([None, 1]), ensure_ascii=False)
            events += [
                weir.OutgoingEvent((document + chance.choice(["", "\n"])).encode(), content_type="application/json"),
                weir.OutgoingEvent(random_text(chance).encode(), content_type=chance.choice([None, "text/csv"])),
                weir.OutgoingEvent(chance.randbytes(chance.randrange(9))),
            ]
        self.client.publish_all("bytes", events)
        self.assertEqual([event.raw for event in self.read("bytes", len(events))], [event.data for event in events])

    def test_an_event_is_encoded_when_it_is_handed_over(self):
        async def gathered():
            async with weir.aio.Client(self.broker.http_address) as client:
                await asyncio.gather(*(client.publish("early/gather", numbers) for numbers in growing()))

        asyncio.run(gathered())
        self.client.publish_all("early/all", growing())
        headers = {}
        with self.client.batch() as batch:
            for numbers in growing():
                headers["count"] = len(numbers)
                batch.publish("early/batch", numbers, headers=headers)
        for topic in ("early/gather", "early/all", "early/batch"):
            self.assertEqual(sorted(event.data for event in self.read(topic, 3)), [[0], [0, 1], [0, 1, 2]], topic)
        self.assertEqual([event.headers["count"] for event in self.read("early/batch", 3)], ["1", "2", "3"])

    def test_numbers_and_uuids_are_names(self):
        self.client.publish("names", "other", key=1)
        self.client.publish("names", "zero", id=0, source=0, key=0)
        self.client.publish("names", "uuid", id=ID, key=ID)
        (zero,), (other,) = self.read("names", key=0), self.read("names", key=ID)
        self.assertEqual((zero.id, zero.source, zero.key, other.id), ("0", "0", "0", str(ID)))
        for options in ({"id": ""}, {"id": False}, {"key": 1.0}, {"source": b""}, {"headers": {"a": None}}):
            with self.assertRaisesRegex((TypeError, ValueError), f"^{next(iter(options))}"):
                self.client.publish("names", 1, **options)
        with self.assertRaisesRegex(TypeError, "only publish_all"):
            self.client.publish("names", weir.OutgoingEvent(1))

    def test_text_is_encoded_in_its_charset(self):
        self.client.publish("charset", "süß", content_type='text/plain; charset="utf-16-le"')
        self.client.request("POST", "/v1/events/charset", "süß", headers={"content-type": "text/x; charset=latin-1"})
        self.assertEqual([(event.data, len(event.raw)) for event in self.read("charset", 2)], [("süß", 6), ("süß", 3)])
        for charset, why in (("ascii", "'ü', which ascii cannot encode"), ("none", "charset 'none' is unknown")):
            with self.assertRaisesRegex(ValueError, why):
                self.client.publish("charset", "süß", content_type=f"text/plain; charset={charset}")

    def test_times_say_where_to_start(self):
        first = self.client.publish("times", "first").time
        wait_until(lambda: datetime.now(UTC) > first + timedelta(milliseconds=2), 5, "the clock has moved on")
        second = self.client.publish("times", "second").time
        group = self.client.group("times")
        group.create("times", from_=second)
        self.assertEqual(next(group.claims()).events[0].data, "second")
        for start, expected in (
            (second.astimezone(timezone(timedelta(hours=5, minutes=30))), "second"),
            (second.astimezone().replace(tzinfo=None), "second"),
            (timedelta(hours=1), "first"),
            (date(2020, 1, 1), "first"),
        ):
            self.assertEqual(self.read("times", from_=start)[0].data, expected, start)
            group.seek(start)
            self.assertEqual(next(group.claims()).events[0].data, expected, start)

    def test_a_batch_drops_no_event_silently(self):
        with self.client.batch() as batch:
            batch.publish("ended", 1)
        for call in (lambda: batch.publish("ended", 2), lambda: batch.expect("ended", 1), batch.__enter__):
            self.assertRaisesRegex(RuntimeError, "has ended", call)
        with self.assertLogs("weir") as logged:
            self.client.batch().publish("ended", 3)
        self.assertIn("was not stored", logged.output[0])

    def test_the_documented_limits_hold(self):
        self.assertEqual(len(self.client.publish_all("limits", ["x" * MIB] * 7)), 7)
        for events in (["x" * (MIB + 1)], [b"\xff" * MIB] * 9, range(65_537)):
            with self.assertRaisesRegex(weir.WeirError, "^too-large: .*nothing was sent"):
                self.client.publish_all("limits", events)


class LowerLimit(unittest.TestCase):
    def test_a_broker_that_refuses_a_body_halfway_is_not_called_unreachable(self):
        cluster = self.enterContext(Cluster(1, start=False))
        broker = cluster.brokers[0]
        broker.extra = ["--limit-batch-bytes", "1MiB"]
        broker.start()
        cluster.wait_for_leader()
        events = [b"\xff" * MIB] * 8

        async def with_asyncio():
            async with weir.aio.Client(broker.http_address) as client:
                with self.assertRaisesRegex(weir.WeirError, "^too-large: .*base64"):
                    await client.publish_all("a", events)
                await client.publish("a", 1)

        with weir.Client(broker.http_address) as client:
            with self.assertRaisesRegex(weir.WeirError, "^too-large: .*base64"):
                client.publish_all("a", events)
            client.publish("a", 1)
        asyncio.run(with_asyncio())


if __name__ == "__main__":
    unittest.main()
