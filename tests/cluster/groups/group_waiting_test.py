#!/usr/bin/env python3
"""An operator retries, dead-letters or skips one waiting event of a group."""

import sys
import unittest
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import Json, data_of
from cluster import Cluster, wait_until
from command_case import CommandCase


class Waiting(CommandCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.cluster.wait_for_level()
        cls.broker = cls.cluster.follower()

    def setUp(self) -> None:
        super().setUp()
        self.dead = f"{self.topic}-dead"

    def tearDown(self) -> None:
        self.check_members_agree(3)

    def hold_up(self, values: list[Any], **settings: Any) -> list[str]:
        """Nacks the events together, for an hour. Returns their cursors."""
        self.create(**settings)
        self.publish(values)
        claim = self.claim()
        self.nack(claim, delay="1h", reason="no price")
        return [event["cursor"] for event in claim["events"]]

    def resolve(self, cursor: str, action: str, status: int = 200) -> Json:
        return self.ask(status, "POST", self.path("waiting"), {"cursor": cursor, "action": action})

    def letters(self) -> list[Json]:
        wait_until(lambda: self.shown()["dead"] == 0, 30, "the dead letters are stored", 0.02)
        return self.stored(self.dead)

    def test_skip_finishes_only_the_named_event(self) -> None:
        first, second, last = self.hold_up([1, 2, 3])
        self.assert_has(self.shown()["oldest_waiting"][0], first_cursor=first, cursor=last, events=3)
        self.assertIn("first_cursor", self.resolve(last, "skip", 409)["detail"])
        self.assert_has(self.resolve(first, "skip"), action="skip", event=first, cursor=first, gap="missing")
        self.resolve(first, "skip", 409)
        self.assert_has(self.shown()["oldest_waiting"][0], first_cursor=second, events=2, reason="no price")
        self.assert_nothing_to_claim()
        self.resolve(last, "retry")
        self.assertEqual(self.drained(), [2, 3])

    def test_an_event_that_kills_its_workers_is_listed_and_skipped(self) -> None:
        self.create()
        self.publish(["poison", "next"])
        for lease in ("100ms", "100ms", "1h"):
            wait_until(lambda: not self.shown()["leases"], 30, "the worker's lease has expired", 0.02)
            (event,) = self.claim(max=1, lease=lease)["events"]
        self.assert_has(self.shown()["oldest_waiting"][0], first_cursor=event["cursor"], deliveries=2)
        self.resolve(event["cursor"], "skip")
        self.assertEqual(self.drained(), ["next"])

    def test_retry_wakes_a_worker_and_then_the_event_is_its_own(self) -> None:
        (cursor,) = self.hold_up([1])
        socket = self.socket()
        socket.send_json({"op": "claim", "rid": 1, "group": self.group, "wait": "1m", "lease": "1h"})
        self.assert_nothing_to_claim()
        self.resolve(cursor, "retry")
        self.assertIn(cursor, str(socket.next_json()))
        self.resolve(cursor, "skip", 409)
        self.assert_has(self.shown()["leases"][0], deliveries=1, to=cursor)

    def test_a_dead_letter_has_the_true_reason_and_count(self) -> None:
        first, second = self.hold_up([1, 2], max_deliveries=5, dead_letter=self.dead)
        self.resolve(first, "dead-letter")
        self.resolve(second, "retry")
        self.nack(self.claim(), delay="1h", reason="again")
        self.resolve(second, "dead-letter")
        found = [
            (one["data"], one["headers"]["dead-letter-reason"], one["headers"]["dead-letter-deliveries"])
            for one in self.letters()
        ]
        self.assertEqual(found, [(1, "no price", "0"), (2, "again", "1")])
        self.assert_has(self.shown(), unfinished=0, cursor=second)

    def test_one_lane_is_freed_and_keeps_its_order(self) -> None:
        settings = {"order": "key", "lanes": 1024, "max_deliveries": 5, "dead_letter": self.dead}
        _, b1, b2, _ = self.hold_up(["a1", "b1", "b2", "a2"], **settings)
        self.publish(["a3", "b3", "b4"])
        self.assert_nothing_to_claim()
        self.resolve(b1, "dead-letter")
        self.assertEqual([one["data"] for one in self.letters()], ["b1"])
        self.resolve(b2, "skip")
        self.assertEqual(self.drained(), ["b3", "b4"])
        self.assert_has(self.shown(), waiting=2, blocked=1)

    def test_an_event_of_an_expired_lease(self) -> None:
        self.create(max_deliveries=5, dead_letter=self.dead)
        self.publish([1, 2])
        claim = self.claim(lease="100ms")
        (waiting,) = wait_until(lambda: self.shown()["oldest_waiting"], 30, "the lease expires", 0.05)
        self.resolve(waiting["first_cursor"], "dead-letter")
        self.assertEqual(self.letters()[0]["headers"]["dead-letter-reason"], "lease expired")
        self.refused(409, "lease-lost", "POST", self.path("nack"), lease=claim["lease"])
        self.assertEqual(self.drained(), [2])

    def test_a_letter_that_cannot_be_stored_is_retried_or_skipped(self) -> None:
        self.ask(201, "POST", f"/v1/events/{self.dead}", 0, last=1)
        (cursor,) = self.hold_up([1], max_deliveries=1, dead_letter=self.dead)
        self.resolve(cursor, "dead-letter")
        notice = f"cannot be written to the topic '{self.dead}'"
        wait_until(lambda: any(notice in broker.log_text() for broker in self.cluster), 30, notice, 0.05)
        for _ in range(2):
            self.resolve(cursor, "retry")
            claim = self.claim()
            self.assertEqual(data_of(claim), [1])
            self.nack(claim)
            self.assert_has(self.shown(), dead=1)
        self.resolve(cursor, "skip")
        self.assert_has(self.shown(), dead=0, unfinished=0)

    def test_skipping_a_removed_event_reports_the_gap(self) -> None:
        (cursor,) = self.hold_up([1], max_deliveries=5, dead_letter=self.dead)
        self.ask(200, "DELETE", f"/v1/topics/{self.topic}")
        self.assertIn("is gone", self.resolve(cursor, "dead-letter", 409)["detail"])
        self.assert_has(self.resolve(cursor, "skip")["gap"], topic=self.topic, cause="deleted")
        self.assert_has(self.shown(), oldest_waiting=[])

    def test_bad_requests_change_nothing(self) -> None:
        (cursor,) = self.hold_up([1])
        before = self.shown()
        good = {"cursor": cursor, "action": "skip"}
        for body in (None, {"cursor": cursor}, good | {"action": "drop"}, good | {"cursor": "7"}, good | {"x": "y"}):
            self.refused(400, "bad-request", "POST", self.path("waiting"), body)
        self.refused(404, "not-found", "POST", "/v1/groups/nobody/waiting", good)
        self.resolve(cursor + "000", "skip", 409)
        self.assertIn("no dead-letter topic", self.resolve(cursor, "dead-letter", 409)["detail"])
        self.assertEqual(self.shown(), before)

    def test_the_commands(self) -> None:
        cursors = self.hold_up([1, 2, 3], max_deliveries=5, dead_letter=self.dead)
        for cursor, verb in zip(cursors, ("skip", "dead-letter", "retry")):
            self.assertRegex(self.weir("group", "info", self.group, "-o", "table"), f"{cursor} +no price")
            self.assertIn(f"the event at {cursor} ", self.weir("group", verb, self.group, cursor, "-o", "table"))
        self.assertEqual(([one["data"] for one in self.letters()], self.drained()), ([2], [3]))
        self.assertIn("no waiting event", self.weir_error("group", "skip", self.group, cursors[0]))


if __name__ == "__main__":
    unittest.main(verbosity=2)
