#!/usr/bin/env python3
"""A replay hands a group's dead letters to that group again, each once, and to nobody else."""

import sys
import unittest
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import ApiCase, Json, data_of
from cluster import Cluster, wait_until


class Replay(ApiCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(1))
        (cls.broker,) = cls.cluster

    def setUp(self) -> None:
        super().setUp()
        self.dead = f"{self.topic}-dead"
        self.create_with_dead_letters()

    def create_with_dead_letters(self, **settings: Any) -> None:
        self.create(patterns=[self.topic, f"{self.topic}/*"], max_deliveries=1, dead_letter=self.dead, **settings)

    def create(self, **settings: Any) -> None:
        self.ask(201, "PUT", self.path(), settings)

    def fail_next(self, count: int) -> list[Json]:
        """Makes dead letters of the next events, whose data is the reason. Returns them as the worker got them."""
        events = []
        for _ in range(count):
            for deliveries in (0, 1):
                claim = self.claim(max=1)
                self.assertEqual(claim["deliveries"], deliveries)
                self.nack(claim, reason=f"failed at {str(claim['events'][0].get('data'))[:20]}")
            events += claim["events"]
        wait_until(lambda: self.shown()["unfinished"] == 0, 30, "the dead letters are stored", 0.02)
        return events

    def replay(self, **query: Any) -> Json:
        return self.ask(200, "POST", self.path("replay"), **query)

    def test_the_event_returns_as_it_was_behind_the_others(self) -> None:
        self.publish([0])
        self.drain()
        about = {"id": "o-1", "source": "shop", "key": "k", "headers": {"trace": "t"}, "content_type": "image/png"}
        self.ask(201, "POST", "/v1/batch", {"publish": [{"topic": self.topic, "data_base64": "/wAB", **about}]})
        (original,) = self.fail_next(1)
        self.publish([2])
        expected = {"group": self.group, "dead_letter": self.dead, "matched": 1, "next": None, "until": 1}
        self.assertEqual(self.replay(), expected | {"replayed": 1, "duplicates": 0})
        self.assert_has(self.shown(), unfinished=2)
        self.publish([3])
        claims = self.drain(max=1)
        self.assertEqual(
            [(claim["events"][0]["offset"], claim["deliveries"]) for claim in claims], [(2, 0), (1, 0), (3, 0)]
        )
        (again,) = claims[1]["events"]
        self.assertEqual(again, original | {name: again[name] for name in ("position", "cursor", "time")})
        self.assertGreater(again["position"], original["position"])
        self.assertEqual(self.replay(), expected | {"replayed": 0, "duplicates": 1})
        self.assert_nothing_to_claim()

    def test_nobody_else_gets_it(self) -> None:
        self.publish(["a1"])
        self.fail_next(1)
        everything = self.broker.client.pull("**").lines()
        topics = self.ask(200, "GET", "/v1/topics")
        self.ask(201, "PUT", "/v1/groups/everything", {"pattern": "**", "cursor": "latest"})
        self.assert_has(self.replay(), replayed=1)
        self.assertEqual(self.broker.client.pull("**").lines(), everything)
        self.assertEqual(self.ask(200, "GET", "/v1/topics"), topics)
        self.ask(204, "POST", "/v1/groups/everything/claim")
        self.assert_has(self.ask(200, "GET", "/v1/groups/everything"), lag=0, unfinished=0)
        self.assertEqual(self.shown()["patterns"], [self.topic, f"{self.topic}/*"])

    def test_an_event_that_dies_again_is_replayed_again(self) -> None:
        self.ask(201, "POST", f"/v1/events/{self.topic}", "a1", id="o-1")
        for deaths in (1, 2, 3):
            (event,) = self.fail_next(1)
            self.assert_has(event, topic=self.topic, offset=0, id="o-1", data="a1")
            self.assert_has(self.replay(), matched=deaths, replayed=1, duplicates=deaths - 1)
        for letter in self.stored(self.dead):
            self.assert_has(letter["headers"], **{"dead-letter-topic": self.topic, "dead-letter-offset": "0"})
        self.assertEqual(self.drained(), ["a1"])

    def test_a_selection(self) -> None:
        self.publish(["a1", "b1"], f"{self.topic}/x")
        self.publish(["a2", "b2", "c2"], f"{self.topic}/y")
        self.fail_next(5)
        for query, matched in (
            ({}, 5),
            ({"from": 2}, 3),
            ({"from": 1, "until": 3}, 2),
            ({"from": 9}, 0),
            ({"topic": "*/x"}, 2),
            ({"key": "a"}, 2),
            ({"reason": "at b"}, 2),
            ({"topic": f"{self.topic}/y", "key": "b", "reason": "failed"}, 1),
        ):
            self.assert_has(self.replay(dry_run="true", **query), matched=matched, replayed=0, next=None)
        self.assert_nothing_to_claim()
        self.assert_has(self.replay(key="b"), matched=2, replayed=2)
        self.assertEqual(self.drained(), ["b1", "b2"])
        self.assert_has(self.replay(), matched=5, replayed=3, duplicates=2)
        self.assertEqual(self.drained(), ["a1", "a2", "c2"])

    def test_only_its_own_letters_count_and_requests_are_paged(self) -> None:
        self.publish(["a1"])
        self.fail_next(1)
        self.publish(range(1500), self.dead)
        self.publish(["a2"])
        self.fail_next(1)
        mine, self.group = self.group, f"{self.group}-2"
        self.create_with_dead_letters()
        self.fail_next(2)
        self.group = mine
        first = self.replay()
        self.assert_has(first, matched=1, replayed=1, next=1000, until=1504)
        self.assert_has(self.replay(**{"from": first["next"], "until": first["until"]}), replayed=1, next=None)
        self.assertEqual(self.drained(), ["a1", "a2"])
        self.ask(204, "POST", f"/v1/groups/{mine}-2/claim")

    def test_a_replayed_event_keeps_to_the_lane_of_its_key(self) -> None:
        self.ask(200, "PUT", self.path(), {"order": "key"})
        self.publish(["a1"])
        self.fail_next(1)
        self.publish(["a2"])
        held = self.claim()
        self.replay()
        self.publish(["a3"])
        self.assert_nothing_to_claim()
        replayed = self.commit(held, next=1)["next"]
        self.assertEqual(data_of(replayed), ["a1"])
        self.assert_nothing_to_claim()
        self.assertEqual(data_of(self.commit(replayed, next=1)["next"]), ["a3"])

    def test_a_replay_survives_a_checkpoint_and_a_kill(self) -> None:
        self.publish(["a1"])
        self.fail_next(1)
        self.replay()
        self.assertEqual(self.ask(200, "POST", "/v1/cluster/purge")["pending"], [])
        self.broker.restart()
        self.assert_has(self.replay(), replayed=0, duplicates=1)
        self.assertEqual(self.drained(), ["a1"])

    def test_a_new_group_of_the_same_name_gets_no_replayed_events(self) -> None:
        self.publish(["a1"])
        self.fail_next(1)
        self.replay()
        self.ask(200, "DELETE", self.path())
        self.create(pattern="elsewhere")
        self.assertEqual(self.drained(), [])

    def test_refusals(self) -> None:
        self.assert_has(self.replay(), matched=0, replayed=0, next=None)
        for query in ({"from": "x"}, {"from": -1}, {"until": "x"}, {"topic": "a//b"}, {"dry_run": "x"}, {"all": 1}):
            self.refused(400, "bad-request", "POST", self.path("replay"), **query)
        self.refused(405, "method-not-allowed", "GET", self.path("replay"))
        self.refused(404, "not-found", "POST", "/v1/groups/nobody/replay")
        self.ask(200, "PUT", self.path(), {"max_deliveries": None, "dead_letter": None})
        self.refused(409, "conflict", "POST", self.path("replay"))


if __name__ == "__main__":
    unittest.main()
