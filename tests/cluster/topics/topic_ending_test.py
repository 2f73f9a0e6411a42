#!/usr/bin/env python3
"""Closing, expiry, times to live, replacing, and the batch mark (docs/api/topics.md), through a follower."""

import json
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from api_case import ApiCase, seconds_of
from cluster import TIME_FACTOR, Cluster, wait_until
from pipelining import outcome, pipeline, pub

CLOUD = {"specversion": "1.0", "id": "1", "source": "/s", "type": "t", "data": 1}
NDJSON = "application/x-ndjson"


def forgetful(count):
    cluster = Cluster(count)
    for broker in cluster:
        broker.extra = ["--expire-remember", "1s"]
    return cluster


def kinds(response):
    return [one["problem"]["type"].rpartition(":")[2] if "problem" in one else "ok" for one in response["results"]]


class EndingCase(ApiCase):
    def post(self, status, data, topic=None, **query):
        return self.ask(status, "POST", f"/v1/events/{topic or self.topic}", data, **query)

    def batch(self, status, events, **query):
        return self.ask(
            status, "POST", "/v1/batch", {"publish": [{"topic": self.topic, **one} for one in events]}, **query
        )

    def delayed(self, **query):
        return self.ask(200, "GET", f"/v1/delayed/{self.topic}", **query)

    def await_removal(self, topic):
        wait_until(lambda: self.request("GET", f"/v1/topics/{topic}").status == 404, 30, f"{topic} expires", 0.05)

    def await_tombstones(self):
        return wait_until(lambda: [one for one in self.stored() if one.get("tombstone")], 30, "a tombstone", 0.05)


class Ending(EndingCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(forgetful(3)).follower()

    def tearDown(self):
        self.check_members_agree(3)

    def assert_closed(self, topic, count):
        self.assertEqual([one.get("last") for one in self.stored(topic)], [None] * (count - 1) + [True], topic)
        self.refused(409, "topic-closed", "POST", f"/v1/events/{topic}", 0)
        self.assert_has(self.ask(200, "GET", f"/v1/topics/{topic}"), closed=True)

    def test_every_form_of_body_closes_with_its_final_event(self):
        forms = [
            (1, "text/plain", "a", {}),
            (2, NDJSON, '{"data":1}\n{"data_base64":"YQ=="}\n{"control":"caught-up"}\n\n', {}),
            (2, NDJSON, '{"data":1}\nbad\n{"data":2}', {"atomic": "false"}),
            (3, "text/plain", "a\nb\nc\n", {"lines": "data"}),
            (1, "application/cloudevents+json", json.dumps(CLOUD), {}),
            (2, "application/cloudevents-batch+json", json.dumps([CLOUD, CLOUD | {"id": "2"}]), {}),
        ]
        for number, (count, media_type, body, query) in enumerate(forms):
            response = self.broker.client.publish(f"forms/{number}", body, None, media_type, last=1, **query)
            self.assertLess(response.status, 300, response)
            self.assert_closed(f"forms/{number}", count)

    def test_batches_sockets_and_tombstones_close(self):
        self.batch(201, [{"data": 1}, {"data": 2}], last=1)
        self.assert_closed(self.topic, 2)
        self.exchange(self.socket(), "pub", topic="by/socket", data=1, last=True)
        self.assert_closed("by/socket", 1)
        self.ask(201, "PUT", "/v1/topics/by/key")
        self.ask(201, "DELETE", "/v1/keys/by/key", key="k", last=1)
        self.assert_closed("by/key", 1)

    def test_a_closed_topic_takes_only_duplicates_until_it_is_removed(self):
        self.post(202, 0, delay="1h")
        self.post(201, 1, id="a", last=1)
        self.assertEqual(self.delayed(), {"count": 0, "events": []})
        self.post(200, 1, id="a", last=1)
        self.post(409, 2, delay="1h")
        self.assert_has(self.batch(409, [{"topic": "untouched", "data": 1}, {"data": 2}]), event=1)
        self.assertEqual(self.stored("untouched"), [])
        self.assert_has(
            self.broker.client.publish_lines(self.topic, [{"id": "a", "data": 1}, {"data": 2}]).json(), line=2
        )
        self.assert_has(self.ask(200, "PATCH", f"/v1/topics/{self.topic}", {"dedup": "1h"}), closed=True)
        self.ask(200, "DELETE", f"/v1/topics/{self.topic}")
        self.assert_has(self.post(201, 2), offset=1)

    def test_bad_marks_are_named_and_store_nothing(self):
        cases = [
            ({"last": "maybe"}, "must be true or false"),
            ({"last": True, "delay": "1s"}, "last cannot be combined with delay"),
            ({"last": True, "key": "k", "ttl": "1s"}, "last cannot be combined with ttl"),
            ({"ttl": "1s"}, "ttl needs a key"),
            *(({"ttl": ttl, "key": "k"}, "ttl must be a duration") for ttl in ("0s", "30", "367d", "")),
            ({"replace": True, "key": "k"}, "replace needs"),
            ({"replace": True, "delay": "1s"}, "replace needs"),
        ]
        socket = self.socket()
        for marks, text in cases:
            problems = [
                self.post(400, 1, **marks),
                self.post(400, [1, 2], lines="data", **marks),
                self.batch(400, [{"data": 1}, {"data": 2, **marks}]),
                self.exchange(socket, "pub", "error", topic=self.topic, data=1, **marks)["problem"],
            ]
            for problem in problems:
                self.assertIn(text, problem["detail"])
        self.assertIn("tombstone", self.batch(400, [{"key": "k", "tombstone": True, "ttl": "1s"}])["detail"])
        self.assertEqual(self.stored(), [])

    def test_headers_ignored_queries_and_refused_events_close_nothing(self):
        header = {"name": "$:weir-last", "value": ""}
        self.batch(201, [{"data": 1, "raw_headers": [header]}])
        self.broker.client.publish(self.topic, '{"data":2}\nbad', None, NDJSON, last=1, atomic="false")
        self.ask(200, "PATCH", f"/v1/topics/{self.topic}", {"query": "ignore"})
        self.post(201, 3, last=1, ttl="soon")
        self.assertEqual([one.get("last") for one in self.stored()], [None] * 3)
        self.assertEqual(self.stored()[0]["raw_headers"], [header])

    def test_marks_take_no_room_from_headers(self):
        headers = {f"h{number}": "v" for number in range(64)}
        self.batch(201, [{"data": 1, "key": "k", "ttl": "1h", "headers": headers}] * 2)
        self.assertEqual(self.broker.client.publish_lines("copy", self.stored()).status, 201)
        self.assert_has(self.stored("copy")[0], headers=headers, ttl="1h", batch="missing")

    def test_a_non_atomic_batch_loses_only_the_events_of_closed_topics(self):
        self.post(201, 1, "shut", id="a", last=1)
        self.ask(201, "PUT", "/v1/topics/wide", {"partitions": 2})
        expected = [
            *[({"topic": "shut"}, "topic-closed")] * 8,
            ({"topic": "shut", "id": "a"}, "ok"),
            ({"topic": "wide", "last": True}, "conflict"),
            ({"topic": "wide"}, "ok"),
            *[({"id": "z", "last": True}, "ok")] * 2,
            *[({}, "topic-closed")] * 8,
        ]
        response = self.batch(200, [{"data": 1, **event} for event, _ in expected], atomic="false")
        self.assertEqual(kinds(response), [kind for _, kind in expected])
        self.assert_closed(self.topic, 1)
        self.post(409, [1, 2], lines="data", atomic="false")

    def test_pipelined_events_fail_one_by_one(self):
        messages = [pub(f"piped/{n % 2}", str(n), n, last=n == 601) for n in range(1000)]
        expected = ["topic-closed" if n % 2 and n > 601 else (n // 2, False) for n in range(1000)]
        self.assertEqual([outcome(response) for response in pipeline(self.socket(), messages)], expected)

    def test_readers_see_where_a_batch_ends(self):
        events = [{"data": "delay"}, {"data": 2, "delay": "1h"}, {"data": 3, "delay": None}]
        self.batch(201, events)
        keyed = {"publish": [{"topic": self.topic, "data": 1}] * 2, "idempotency_key": "k"}
        self.assertEqual([self.exchange(self.socket(), "batch", **keyed)["stored"] for _ in range(2)], [2, 0])
        marks = [one["batch"] for one in self.stored()]
        self.assertEqual([(one["index"], one["size"]) for one in marks], [(0, 2), (1, 2)] * 2)
        self.assertRegex(" ".join(one["id"] for one in marks), r"^([0-9a-f]{16}) \1 (?!\1)(\w{16}) \2$")
        self.batch(201, events[:2])
        self.batch(200, events, atomic="false")
        self.assertEqual([one.get("batch") for one in self.stored()[4:]], [None] * 3)

    def test_only_a_key_without_a_later_event_gets_a_tombstone(self):
        lives = [("renewed", "100ms"), ("renewed", "1h"), ("kept", "100ms"), ("kept", None), ("gone", "500ms")]
        self.batch(201, [{"key": key, "ttl": ttl, "data": 1} for key, ttl in lives])
        (tombstone,) = self.await_tombstones()
        self.assert_has(tombstone, key="gone")
        self.assertGreater(seconds_of(tombstone["time"]) - seconds_of(self.stored()[0]["time"]), 0.499)

    def test_replace_takes_the_place_of_the_same_source_and_key(self):
        for data, source, key in (1, "a", "k"), (2, "b", "k"), (3, "a", "other"):
            self.post(202, data, source=source, key=key, delay="1h")
        self.batch(202, [{"data": 4}, {"data": 5}], source="a", key="k", delay="1h", replace=1)
        self.assertEqual([one["data"] for one in self.delayed()["events"]], [2, 3, 5])
        self.post(202, 6, source="a", key="k", delay="1ms", replace=1, ttl="100ms")
        self.await_tombstones()
        self.assertEqual([one.get("data") for one in self.stored()], [6, None])
        self.assert_has(self.delayed(), count=2)
        self.assert_has(self.ask(200, "GET", f"/v1/topics/{self.topic}"), delayed=2)

    def test_delayed_events_are_listed_in_pages(self):
        self.batch(
            202, [{"data": [n, "x" * 900]} | ({} if n % 2 else {"topic": "beside"}) for n in range(5000)], delay="1h"
        )
        self.assertEqual(len(self.delayed()["events"]), 100)
        for limit, count in (500, 5), (10000, 3):
            pages = [self.delayed(limit=limit)]
            while "next" in pages[-1]:
                pages.append(self.delayed(limit=limit, after=pages[-1]["next"]))
            self.assertEqual([page["count"] for page in pages], [2500] * count)
            self.assertEqual([one["data"][0] for page in pages for one in page["events"]], list(range(1, 5000, 2)))
        self.assertEqual(self.delayed(after=10**12)["events"], [])
        for wrong in "a/*", "a?after=x", "a?limit=0", "a?from=1":
            self.ask(400, "GET", f"/v1/delayed/{wrong}")

    def test_expire_stays_unless_it_is_named(self):
        self.ask(201, "PUT", "/v1/topics/set/*", {"expire": "2h"})
        self.ask(201, "PUT", "/v1/topics/set/a", {"expire": "1h"})
        for body, expected in (
            ({"dedup": "1h"}, ["1h", "1h"]),
            ({"expire": "off"}, ["off", None]),
            ({"expire": None}, [None, "2h"]),
        ):
            for shown in self.ask(200, "PUT", "/v1/topics/set/a", body), self.ask(200, "GET", "/v1/topics/set/a"):
                self.assertEqual([shown[which].get("expire") for which in ("settings", "in_force")], expected)
        for wrong in "0s", 5, "", True:
            self.ask(400, "PATCH", "/v1/topics/set/a", {"expire": wrong})
        for other in {"partitions": 2}, {"dedup": "forever"}:
            self.ask(409, "PUT", "/v1/topics/unset", {"expire": "1h", **other})

    def test_an_idle_topic_expires_and_its_name_begins_again(self):
        self.ask(201, "PUT", "/v1/topics/idle/off", {"expire": "off"})
        self.post(202, 1, "idle/waiting", delay="1h")
        self.post(201, "old", "idle/a", id="a", last=1)
        self.ask(201, "PUT", "/v1/topics/idle/*", {"expire": "1s"})
        self.await_removal("idle/a")
        wait_until(lambda: self.post(412, 1, "idle/a", expect=9)["next"] == 0, 30, "the name is forgotten", 0.1)
        self.ask(200, "PATCH", "/v1/topics/idle/*", {"expire": "1h"})
        self.assert_has(self.post(201, "new", "idle/a", id="a"), offset=0)
        self.assertEqual([one["data"] for one in self.stored("idle/a")], ["new"])
        self.assertEqual(len(self.ask(200, "GET", "/v1/topics", prefix="idle/")["topics"]), 3)


class Alone(EndingCase):
    def test_all_of_it_outlasts_a_restart(self):
        self.broker = self.enterContext(forgetful(1)).brokers[0]
        self.ask(201, "PUT", "/v1/topics/q/*", {"quota": {"topics": 1}})
        self.post(201, 1, "q/closed", last=1)
        self.post(202, 1, key="later", delay="1h", replace=1)
        self.post(201, 1, key="k", ttl="1s")
        self.ask(201, "PUT", "/v1/topics/idle", {"expire": "1s"})
        self.broker.kill()
        self.broker.start()
        self.batch(201, [{"data": 1}] * 2)
        self.assertEqual(sum("batch" in one for one in self.stored()), 2)
        self.post(409, 2, "q/closed")
        self.post(429, 2, "q/another")
        self.post(202, 2, key="later", delay="1h", replace=1)
        self.assertEqual([one["data"] for one in self.delayed()["events"]], [2])
        self.assertEqual([one["key"] for one in self.await_tombstones()], ["k"])
        self.await_removal("idle")

    def test_a_deleted_topic_costs_little_memory_after_a_restart(self):
        if TIME_FACTOR > 1:
            skips.skip("a sanitizer keeps what is freed")
        self.broker = self.enterContext(Cluster(1)).brokers[0]
        count, step = 12_000, 1000

        def metric(name):
            return self.broker.metrics()[name]

        def restart():
            self.ask(200, "POST", "/v1/cluster/purge", timeout="60s")
            self.broker.kill()
            self.broker.start()
            self.post(201, 1)
            wait_until(lambda: metric("weir_scrub_passes_total"), 60, "a pass of the scrub", 0.2)

        restart()
        # For a week, the record of each removal comes on top. All records together have a bound of their own.
        bound = metric("weir_memory_bytes") + (290 + 250) * count
        for first in range(0, count, step):
            self.batch(201, [{"topic": f"turns/{number:040}", "data": 1} for number in range(first, first + step)])
            self.assertEqual(self.ask(200, "DELETE", "/v1/topics", match="turns/*")["removed"], step)
        restart()
        wait_until(lambda: metric("weir_memory_bytes") < bound, 5, "buffers are given back", 0.2)
        self.assertEqual(self.post(201, 1, f"turns/{0:040}")["offset"], 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
