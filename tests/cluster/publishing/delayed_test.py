#!/usr/bin/env python3
"""Delayed events: every way to publish one, its id while it waits, and its delivery. Requests go to a follower."""

import json
import random
import sys
import time
import unittest
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import ApiCase, Json, data_of, progress_of, seconds_of, time_at
from broker_client import Stream
from cluster import TIME_FACTOR, Cluster, wait_until

DAY_S = 86_400
SOON = "50ms"


class Delayed(ApiCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.broker = cls.cluster.follower()

    def setUp(self) -> None:
        super().setUp()
        self.events, self.ids = f"/v1/events/{self.topic}", f"/v1/ids/{self.topic}"
        self.later = time_at(time.time() + DAY_S)

    def tearDown(self) -> None:
        self.check_members_agree(3)

    def event(self, name: str, **members: Any) -> Json:
        return {"topic": self.topic, "id": name, "data": name, **members}

    def scheduled(self, name: str | None, **members: Any) -> Json:
        return {"topic": self.topic, "state": "scheduled", "id": name, "deliver_at": self.later, **members}

    def delivered(self, count: int) -> list[Json]:
        with Stream(self.broker.http_port, f"{self.events}?from=earliest&follow=1", timeout=30 * TIME_FACTOR) as stream:
            return stream.take(count)

    def waiting(self) -> int:
        self.stored()  # a linearizable read: this node has applied what was acknowledged
        return self.broker.metric("weir_scheduled_events")

    def test_it_waits_unseen(self) -> None:
        before = self.waiting()
        response = self.request("POST", self.events, "x" * 1000, id="r-1", deliver_at=self.later)
        self.assertEqual((response.status, response.json()), (202, self.scheduled("r-1", duplicate=False)))
        self.assertEqual(response.headers["weir-durability"], "quorum-disk")
        self.assertNotIn("weir-offset", response.headers)
        self.assertEqual(
            self.ask(202, "POST", self.events, 2, deliver_at=self.later), self.scheduled(None, duplicate=False)
        )
        self.assertEqual((self.stored(), self.waiting()), ([], before + 2))
        self.assert_has(self.ask(200, "GET", f"/v1/topics/{self.topic}"), events=0, next_offset=0)
        metrics = self.broker.metrics()
        self.assertGreaterEqual(metrics["weir_scheduled_memory_bytes"], 2 * 256 + len("r-1"))
        self.assertGreaterEqual(metrics["weir_scheduled_payload_bytes"], 1000)
        self.assertEqual(metrics["weir_scheduled_overdue_seconds"], 0)

    def test_it_becomes_an_ordinary_event(self) -> None:
        about = {"id": "r-1", "source": "shop", "key": "k", "headers": {"trace": "t"}, "content_type": "image/png"}
        event = {"topic": self.topic, "data_base64": "/wAB", **about}
        began = time.time()
        (result,) = self.ask(202, "POST", "/v1/batch", {"publish": [{**event, "delay": "300ms"}]})["results"]
        self.assertGreater(seconds_of(result["deliver_at"]), began + 0.25)
        (claimed,) = self.claim(topic=self.topic)["events"]
        self.assert_has(claimed, offset=0, **event)
        self.assertGreaterEqual(claimed["time"], result["deliver_at"])
        self.assert_has(self.ask(200, "GET", self.ids, id="r-1", source="shop"), state="published", offset=0)
        for retry in (event, {**event, "delay": "1h"}):
            self.assert_has(
                self.ask(200, "POST", "/v1/batch", {"publish": [retry]})["results"][0], offset=0, duplicate=True
            )
        self.refused(409, "conflict", "DELETE", self.ids, id="r-1", source="shop")
        self.assertEqual(len(self.stored()), 1)

    def test_events_come_by_due_time_and_then_as_published(self) -> None:
        dice = random.Random(1)
        events = [self.event(str(number), delay=f"{dice.randrange(1, 6) * 40}ms") for number in range(300)]
        results = self.ask(202, "POST", "/v1/batch", {"publish": events})["results"]
        expected = sorted(results, key=lambda result: result["deliver_at"])
        delivered = self.delivered(len(events))
        self.assertEqual([event["id"] for event in delivered], [result["id"] for result in expected])
        self.assertEqual([event for event, one in zip(delivered, expected) if event["time"] < one["deliver_at"]], [])

    def test_a_time_in_the_past_is_due_at_once(self) -> None:
        self.ask(202, "POST", self.events, "hidden", delay="1h")
        for query in (
            {"delay": "0s"},
            {"deliver_at": "2001-02-03T04:05:06+01:00"},
            {"deliver_at": "1970-01-01T00:00:00Z"},
        ):
            self.ask(202, "POST", self.events, "due", **query)
        self.assertEqual([event["data"] for event in self.delivered(3)], ["due"] * 3)

    def test_its_id_counts_from_the_first_moment(self) -> None:
        self.ask(202, "POST", self.events, 1, id="r-1", deliver_at=self.later)
        for self.broker in self.cluster:
            for query in ({}, {"delay": SOON}, {"deliver_at": self.later}):
                self.assertEqual(
                    self.ask(200, "POST", self.events, 1, id="r-1", **query), self.scheduled("r-1", duplicate=True)
                )
                self.refused(422, "id-reuse", "POST", self.events, 2, id="r-1", **query)
                self.refused(422, "id-reuse", "POST", self.events, 1, id="r-1", key="other", **query)
            for method in ("GET", "PUT"):
                self.assertEqual(self.ask(200, method, self.ids, id="r-1"), self.scheduled("r-1"))
        self.assertEqual(self.ask(200, "PUT", self.ids, id="r-1", owner="w", lease="1h"), self.scheduled("r-1"))
        self.assertEqual(self.stored(), [])
        self.ask(201, "POST", self.events, 2, id="r-1", source="another")

    def test_cancel_and_reschedule(self) -> None:
        before = self.waiting()
        self.ask(202, "POST", self.events, "old", id="r-1", source="shop", deliver_at=self.later)
        self.assert_has(self.ask(200, "DELETE", self.ids, id="r-1"), state="released")
        self.refused(409, "conflict", "DELETE", self.ids, id="r-1", source="shop", owner="w")
        cancelled = self.scheduled("r-1", state="cancelled", source="shop")
        self.assertEqual(self.ask(200, "DELETE", self.ids, id="r-1", source="shop"), cancelled)
        self.assert_has(self.ask(200, "DELETE", self.ids, id="r-1", source="shop"), state="released")
        self.refused(404, "not-found", "GET", self.ids, id="r-1", source="shop")
        self.assertEqual(self.waiting(), before)
        self.ask(202, "POST", self.events, "new", id="r-1", source="shop", delay=SOON)
        self.assert_has(self.delivered(1)[0], data="new", offset=0)

    def test_a_cancel_that_races_the_delivery_has_one_outcome(self) -> None:
        events = [self.event(str(number), delay=f"{10 * (40 - number)}ms") for number in range(40)]
        self.ask(202, "POST", "/v1/batch", {"publish": [*events, self.event("last", delay="410ms")]})
        statuses = {event["id"]: self.request("DELETE", self.ids, id=event["id"]).status for event in events}
        self.assertLessEqual(set(statuses.values()), {200, 409})
        late = [name for name, status in reversed(statuses.items()) if status == 409]
        self.assertEqual([event["id"] for event in self.delivered(len(late) + 1)], [*late, "last"])

    def test_a_claimed_id_is_neither_scheduled_nor_cancelled(self) -> None:
        self.ask(201, "PUT", self.ids, id="r-1", owner="w", lease="1h")
        self.refused(409, "id-claimed", "POST", self.events, 1, id="r-1", delay="1h")
        self.refused(409, "id-claimed", "DELETE", self.ids, id="r-1")

    def test_a_topic_without_dedup_ignores_ids(self) -> None:
        self.ask(201, "PUT", f"/v1/topics/{self.topic}", {"dedup": "off"})
        twice = {"publish": [self.event("r-1", delay=SOON)] * 2}
        self.assert_has(self.ask(202, "POST", "/v1/batch", twice), scheduled=2)
        self.ask(409, "DELETE", self.ids, id="r-1")
        self.assertEqual([event["data"] for event in self.delivered(2)], ["r-1"] * 2)

    def test_retention_and_the_dedup_window_spare_what_waits(self) -> None:
        self.ask(201, "PUT", f"/v1/topics/{self.topic}", {"retention": {"age": "1s"}, "dedup": "1s"})
        self.ask(202, "POST", self.events, 1, id="r-1", deliver_at=self.later)
        self.ask(201, "POST", self.events, 1, id="plain")
        wait_until(
            lambda: self.request("POST", self.events, 1, id="plain").status == 201, 30, "its id is forgotten", 0.1
        )
        self.assert_has(self.ask(200, "POST", self.events, 1, id="r-1"), state="scheduled", duplicate=True)

    def test_ndjson(self) -> None:
        lines = [{"id": "a", "data": 1}, {"id": "b", "data": 2, "deliver_at": self.later}, {"id": "a", "data": 1}]
        response = self.broker.client.publish_lines(self.topic, lines)
        self.assertEqual(response.status, 201, repr(response))
        self.assert_has(response.json(), stored=1, scheduled=1, duplicates=1)
        waits = {"state": "scheduled", "deliver_at": self.later, "id": "b", "duplicate": False}
        self.assertEqual(response.json()["results"][1], waits)
        again = self.broker.client.publish_lines(self.topic, lines[1:2])
        self.assertEqual(again.status, 200, repr(again))
        self.assert_has(
            again.json(), results=[waits | {"duplicate": True}], duplicates=1, cursor=None, scheduled="missing"
        )

    def test_the_parameter_holds_for_events_that_say_nothing_else(self) -> None:
        events = [self.event("a"), self.event("b", delay=SOON), self.event("c", delay=None)]
        response = self.ask(202, "POST", "/v1/batch", {"publish": events}, deliver_at=self.later)
        self.assert_has(response, stored=0, scheduled=3, duplicates=0, cursor=None)
        self.assertEqual(response["results"][::2], [self.scheduled(name, duplicate=False) for name in "ac"])
        self.assertEqual(self.delivered(1)[0]["id"], "b")

    def test_every_kind_of_body(self) -> None:
        cloud = {"specversion": "1.0", "source": "/shop", "type": "reminder"}
        bodies = [
            ("", "text/plain", "text"),
            ("", "application/x-ndjson", '{"data":"line"}\n'),
            ("&lines=data", "text/plain", "record\n"),
            ("", "application/cloudevents+json", json.dumps({**cloud, "id": "1", "data": "cloud"})),
            ("", "application/cloudevents-batch+json", json.dumps([{**cloud, "id": "2", "data": "clouds"}])),
        ]
        for query, kind, body in bodies:
            response = self.broker.client.request(
                "POST", f"{self.events}?delay={SOON}{query}", body, {"Content-Type": kind}
            )
            self.assertEqual(response.status, 202, f"{kind}: {response!r}")
        delivered = self.delivered(len(bodies))
        self.assertEqual([event["data"] for event in delivered], ["text", "line", "record", "cloud", "clouds"])
        self.assertEqual(delivered[3]["headers"]["ce-type"], "reminder")

    def test_the_largest_event(self) -> None:
        self.assertEqual(self.broker.client.publish(self.topic, "x" * (1 << 20), "i" * 256, delay=SOON).status, 202)
        self.assertEqual(self.broker.client.publish(self.topic, "x" * ((1 << 20) + 1), delay=SOON).status, 413)
        self.assertEqual(len(self.delivered(1)[0]["data"]), 1 << 20)

    def test_websocket(self) -> None:
        socket = self.socket()
        ack = {"op": "ack", "rid": 7, "state": "scheduled", "deliver_at": self.later}
        for duplicate in (False, True):
            self.assertEqual(
                self.exchange(socket, "pub", **self.event("a", deliver_at=self.later)), ack | {"duplicate": duplicate}
            )
        self.assertEqual(self.exchange(socket, "pub", "error", **self.event("b", delay="x"))["problem"]["status"], 400)
        batch = self.exchange(socket, "batch", publish=[self.event("b", delay=SOON), self.event("c")])
        self.assert_has(batch, stored=1, scheduled=1)
        self.assertEqual([event["id"] for event in self.delivered(2)], ["c", "b"])

    def test_an_atomic_batch_schedules_with_its_commit_or_not_at_all(self) -> None:
        self.publish([1, 2], f"{self.topic}-in")
        claim = self.claim(topic=f"{self.topic}-in", max=1)
        batch = {"publish": [self.event("a", deliver_at=self.later)], "commit": progress_of(claim)}
        self.refused(412, "expectation-failed", "POST", "/v1/batch", batch | {"expect": {self.topic: {"next": 5}}})
        self.refused(
            409, "lease-lost", "POST", "/v1/batch", batch | {"commit": progress_of(claim) | {"lease": "L999999"}}
        )
        self.refused(
            422, "id-reuse", "POST", "/v1/batch", batch | {"publish": [*batch["publish"], self.event("a", data=2)]}
        )
        self.refused(404, "not-found", "GET", self.ids, id="a")
        response = self.ask(202, "POST", "/v1/batch", batch, next=1)
        self.assert_has(response, scheduled=1, committed=claim["cursor"], cursor=None)
        self.assertEqual(data_of(response["next"]), [2])
        self.assert_has(self.ask(200, "POST", "/v1/batch", batch), duplicates=1)

    def test_an_idempotency_key_covers_delayed_events_without_ids(self) -> None:
        before = self.waiting()
        for number, others in enumerate(([], [{"topic": self.topic, "data": "now"}])):
            body = json.dumps({"publish": [{"topic": self.topic, "data": "later", "delay": "1h"}, *others]})
            first, again = (
                self.broker.client.request("POST", "/v1/batch", body, {"Weir-Id": f"key-{number}"}) for _ in "12"
            )
            self.assertEqual((first.status, again.status), (201 if others else 202, 200), repr(again))
            self.assertEqual(again.json()["results"], [one | {"duplicate": True} for one in first.json()["results"]])
        self.assertEqual(self.waiting(), before + 2)

    def test_a_non_atomic_batch(self) -> None:
        self.ask(202, "POST", self.events, "used", id="used", deliver_at=self.later)
        events = [self.event("a", deliver_at=self.later), self.event("b", delay="400d"), self.event("used", data=1)]
        events += [self.event("used"), self.event("c")]
        response = self.ask(200, "POST", "/v1/batch", {"publish": events}, atomic="false")
        self.assert_has(response, stored=1, scheduled=1, duplicates=1, refused=2)
        new, too_far, reused, retried, plain = response["results"]
        self.assertEqual([new, retried], [self.scheduled("a", duplicate=False), self.scheduled("used", duplicate=True)])
        self.assertEqual((too_far["problem"]["status"], reused["problem"]["status"], plain["offset"]), (400, 422, 0))

    def test_removing_the_topic_cancels_its_events(self) -> None:
        before = self.waiting()
        events = [self.event("a", delay="1h"), self.event("a", delay="1h", topic=f"{self.topic}/kept")]
        self.ask(202, "POST", "/v1/batch", {"publish": events})
        self.ask(200, "DELETE", f"/v1/topics/{self.topic}")
        self.assertEqual(self.waiting(), before + 1)
        self.refused(404, "not-found", "GET", self.ids, id="a")
        self.ask(202, "POST", self.events, "other", id="a", delay=SOON)
        self.assertEqual(self.delivered(1)[0]["data"], "other")

    def test_bad_times_store_nothing(self) -> None:
        before = self.waiting()
        bad = [{"delay": delay} for delay in ("", "soon", "-1s", "10", "367d", "9" * 20 + "d")]
        bad += [
            {"deliver_at": at} for at in ("", "tomorrow", "2027-13-01T00:00:00Z", time_at(time.time() + 367 * DAY_S))
        ]
        for given in (*bad, {"delay": "1h", "deliver_at": self.later}):
            self.refused(400, "bad-request", "POST", self.events, 1, **given)
            self.refused(
                400, "bad-request", "POST", "/v1/batch", {"publish": [self.event("a"), self.event("b", **given)]}
            )
        for given in ({"delay": 10}, {"deliver_at": 1}, {"delay": ["1h"]}):
            self.refused(400, "bad-request", "POST", "/v1/batch", {"publish": [self.event("a", **given)]})
        self.refused(404, "not-found", "GET", f"/v1/topics/{self.topic}")
        self.assertEqual(self.waiting(), before)
        self.ask(202, "POST", self.events, 1, delay="366d")

    def test_no_reader_and_no_listing_sees_internal_topics(self) -> None:
        start = f"after:{self.ask(201, 'POST', self.events, 'first')['cursor']}"
        self.ask(201, "PUT", self.path(), {"patterns": ["**", "*", "*/*"], "cursor": "latest"})
        self.ask(202, "POST", self.events, "later", id="secret", delay="1h")
        self.assert_has(self.shown(), lag=0, unfinished=0)
        self.assert_nothing_to_claim()
        self.publish(["last"])
        for pattern in ("**", "*"):
            for begin, expected in ((start, ["last"]), (-2, ["first", "last"])):
                events = self.broker.client.pull(pattern, begin, consistency="linear").lines()
                self.assertEqual([event["data"] for event in events], expected)
        self.assertEqual(data_of(self.claim()), ["last"])
        for path in ("/v1/topics", "/v1/topics?delimiter=/", "/v1/groups", "/metrics"):
            self.assertNotIn(b"$", self.broker.client.get(path).body, path)
        listed = self.ask(200, "GET", "/v1/topics")["topics"]
        self.assertEqual(self.ask(200, "GET", "/v1/topics", delimiter="/")["total"]["topics"], len(listed))
        self.assertEqual(self.broker.metric("weir_topics"), len(listed))
        for method, path in (("GET", "events"), ("POST", "events"), ("GET", "topics"), ("DELETE", "topics")):
            self.refused(400, "bad-request", method, f"/v1/{path}/$scheduled")


if __name__ == "__main__":
    unittest.main()
