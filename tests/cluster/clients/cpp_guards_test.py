#!/usr/bin/env python3
"""Each call of the C++ client that takes an event or a batch applies each of its guards, or refuses it."""

import itertools
import json
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster
from programs import Driver, drivers

BATCH_WAYS = ("batch", "claiming")
WAYS = ("publish", "publish_all", "body", "queue", "expecting", *BATCH_WAYS)
# With `created`, a single event is sent as JSON.
FORMS = ({}, {"created": "5"})
HOUR_MS = 3_600_000
# Two events, of which the second has the first one's members unless it names others; and what the topic then has.
GUARDS = [
    ({"id": "1"}, {}, {"events": 1}),
    ({"id": "1", "source": "a"}, {"source": "b"}, {"events": 2}),
    ({"delay_ms": HOUR_MS}, {}, {"events": 0, "delayed": 2}),
    ({"deliver_at": "$tomorrow"}, {}, {"events": 0, "delayed": 2}),
    ({"delay_ms": HOUR_MS, "id": "1"}, {}, {"events": 0, "delayed": 1}),
    ({"delay_ms": HOUR_MS, "key": "k", "replace": True}, {}, {"events": 0, "delayed": 1}),
    ({"last": True, "id": "1"}, {}, {"events": 1, "closed": True}),
    ({"key": "k", "ttl_ms": HOUR_MS}, {}, {"ttl": "1h", "key": "k"}),
    ({"key": "k", "tombstone": True}, {}, {"tombstone": True}),
]
INVALID = [
    {"id": "x" * 257},
    {"delay_ms": -1},
    {"delay_ms": 1, "deliver_at": "2030-01-01T00:00:00Z"},
    {"key": "k", "ttl_ms": 0},
    {"key": "k", "tombstone": True, "text": "x"},
    {"created": "yesterday"},
]
# Members of a batch that is sent twice to an empty topic; the two errors; how many events are stored.
BATCH_GUARDS = [
    ({"expect": [0]}, [None, "expectation-failed"], 1),
    ({"expect": [0, 0]}, [None, "expectation-failed"], 1),
    ({"expect": [7, 0]}, ["bad-argument"] * 2, 0),
    ({"expect": [0, 7]}, ["bad-argument"] * 2, 0),
    ({"batch_key": "$topic"}, [None, None], 1),
    ({"batch_key": "line\nbreak"}, ["bad-argument"] * 2, 0),
]


class Guards(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        broker = cls.enterClassContext(Cluster(1))["n1"]
        cls.http, cls.numbers = broker.client, itertools.count()
        cursor = cls.http.request("PUT", "/v1/groups/g", '{"pattern":"unused"}').json()["cursor"]
        cls.commit = {"group": "g", "cursor": cursor}
        cls.tomorrow = cls.http.publish("clock", "x", delay="1d").json()["deliver_at"]
        cls.driver = Driver(drivers()["cpp"])
        cls.addClassCleanup(cls.driver.kill)
        cls.driver.send({"do": "connect", "server": broker.http_address, "timeout_ms": 60_000})
        cls.driver.receive(60)

    def new_topic(self):
        """Its setting is the one that takes guards from the requests of other programs."""
        self.topic = f"t{next(self.numbers)}"
        self.assertEqual(self.http.request("PUT", f"/v1/topics/{self.topic}", '{"query":"ignore"}').status, 201)

    def call(self, verb, **members):
        text = json.dumps({"do": verb, "topic": self.topic, **members})
        self.driver.send(json.loads(text.replace("$topic", self.topic).replace("$tomorrow", self.tomorrow)))
        return self.driver.receive(60)

    def publish(self, way, event, **batch):
        """Returns the error, if there is one."""
        if way == "publish":
            return self.call("publish", **event).get("error")
        if way == "expecting":
            batch.setdefault("expect", [self.state()["next_offset"]])
        return self.call("publish_all", way=way, events=[event], commit=self.commit, **batch).get("error")

    def state(self):
        """The topic, and its first event."""
        first = self.http.events(self.topic)[:1]
        return {"delayed": 0, **self.http.get(f"/v1/topics/{self.topic}").json(), **(first[0] if first else {})}

    def assert_state(self, wanted):
        state = self.state()
        self.assertEqual({name: state.get(name) for name in wanted}, wanted)

    def test_a_guard_of_an_event_holds_in_every_call(self):
        for way, (event, second, wanted), form in itertools.product(WAYS, GUARDS, FORMS):
            with self.subTest(way=way, event=event, form=form):
                self.new_topic()
                errors = [self.publish(way, event | form | members) for members in ({}, second)]
                is_refused = way == "queue" and "delayed" in wanted
                self.assertEqual(errors, ["bad-argument" if is_refused else None] * 2)
                self.assert_state({"events": 0, "delayed": 0} if is_refused else wanted)

    def test_every_call_refuses_an_invalid_event_itself(self):
        self.new_topic()
        for way, event in itertools.product(WAYS, INVALID):
            with self.subTest(way=way, event=event):
                self.assertEqual(self.publish(way, event), "bad-argument")
        self.assert_state({"events": 0, "delayed": 0})

    def test_a_guard_of_a_batch_holds_in_every_call(self):
        for way, (batch, errors, count) in itertools.product(BATCH_WAYS, BATCH_GUARDS):
            with self.subTest(way=way, batch=batch):
                self.new_topic()
                self.assertEqual([self.publish(way, {"text": "x"}, **batch) for _ in range(2)], errors)
                self.assert_state({"events": count})

    def test_the_expectation_of_one_event_holds_in_both_forms(self):
        for form in FORMS:
            self.new_topic()
            errors = [self.publish("expecting", form, expect=[0]) for _ in range(2)]
            self.assertEqual(errors, [None, "expectation-failed"])
            self.assert_state({"events": 1})

    def test_a_page_says_what_to_expect_of_an_emptied_topic(self):
        self.new_topic()
        self.call("publish_all", events=[{"text": "x"}], times=7)
        self.assertEqual(self.call("page"), {"count": 7, "next_offset": 7})
        self.assertEqual(self.http.request("DELETE", f"/v1/topics/{self.topic}").status, 200)
        self.assertEqual(self.call("page"), {"count": 0, "next_offset": 7})
        self.assertEqual(self.publish("batch", {"text": "x"}, expect=[0]), "expectation-failed")
        self.assertIsNone(self.publish("batch", {"text": "x"}, expect=[7]))
        self.assertEqual(self.call("page", topic="nothing/*"), {"count": 0})


if __name__ == "__main__":
    unittest.main()
