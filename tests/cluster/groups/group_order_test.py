#!/usr/bin/env python3
"""An ordered group hands out no event while an earlier one of its key is unfinished. Requests go to a follower."""

import json
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import WAIT, ApiCase, data_of
from cluster import Cluster, wait_until

# The tests' topics and keys are fixed, and their keys do not share one of these.
LANES = 1024


class Order(ApiCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.broker = cls.cluster.follower()

    def tearDown(self) -> None:
        self.check_members_agree(3)

    def test_a_held_key_waits_and_the_others_flow(self) -> None:
        self.create(order="key", lanes=LANES)
        self.publish(["a1", "a2", "b1", "a3", "c1", "b2"])
        first = self.claim(max=1)
        self.assertEqual(data_of(first), ["a1"])
        self.assertEqual(sorted(self.drained()), ["b1", "b2", "c1"])
        self.assert_has(self.shown(), unfinished=3, lag=6, waiting=0, blocked=0)
        self.commit(first)
        self.assertEqual(self.drained(), ["a2", "a3"])
        self.assert_has(self.shown(), unfinished=0, lag=0, leases=[])

    def test_a_claim_has_several_lanes_in_log_order(self) -> None:
        self.create(order="key", lanes=LANES)
        values = ["a1", "b1", "a2", "c1", "b2", "a3"]
        self.publish(values)
        claim = self.claim()
        self.assertEqual(data_of(claim), values)
        self.assertEqual([lease["events"] for lease in self.shown()["leases"]], [6])
        self.publish(["a4", "c2"])
        self.assert_nothing_to_claim()
        self.commit({**claim, "cursor": claim["events"][2]["cursor"]})
        self.assert_has(self.shown(), unfinished=5)
        self.nack(claim)
        rest = self.drained()
        self.assertEqual(sorted(rest, key=lambda value: value[0]), ["a3", "a4", "b2", "c1", "c2"])

    def test_after_a_nack_events_come_alone_and_in_order(self) -> None:
        self.create(order="key")
        self.publish(["a1", "a2", "a3", "a4", "a5"])
        self.nack(self.claim(max=3))
        again = self.claim()
        self.assertEqual((data_of(again), again["deliveries"]), (["a1"], 1))
        self.assert_nothing_to_claim()
        self.nack(again)
        claims = [(data_of(claim), claim["deliveries"]) for claim in self.drain()]
        self.assertEqual(claims, [(["a1"], 2), (["a2"], 1), (["a3"], 1), (["a4", "a5"], 0)])

    def test_a_nack_that_does_not_count_keeps_the_order(self) -> None:
        self.create(order="key")
        self.publish(["a1", "a2", "a3"])
        self.nack(self.claim(max=2), count="false")
        claims = self.drain()
        self.assertEqual([value for claim in claims for value in data_of(claim)], ["a1", "a2", "a3"])
        self.assertEqual({claim["deliveries"] for claim in claims}, {0})

    def test_an_expired_lease_is_redelivered_before_its_successors(self) -> None:
        self.create(order="key")
        self.publish(["a1", "a2"])
        lost = self.claim(max=1, lease="100ms")
        again = self.claim()
        self.assertEqual((data_of(again), again["deliveries"]), (["a1"], 1))
        self.refused(409, "lease-lost", "POST", self.path("commit"), lease=lost["lease"], cursor=lost["cursor"])
        self.assert_nothing_to_claim()
        self.commit(again)
        self.assertEqual(self.drained(), ["a2"])

    def test_a_commit_wakes_the_claim_that_waits_for_its_lane(self) -> None:
        self.create(order="key")
        self.publish(["a1", "a2"])
        first = self.claim(max=1)
        socket = self.socket()
        socket.send_json({"op": "claim", "rid": 1, "group": self.group, "wait": WAIT})
        self.assertIsNone(self.exchange(socket, "claim", group=self.group)["claim"])
        self.commit(first)
        self.assertEqual(data_of(socket.next_json()["claim"]), ["a2"])

    def test_the_group_shows_what_holds_up_a_lane(self) -> None:
        self.create(order="key", lanes=LANES)
        self.ask(201, "POST", f"/v1/events/{self.topic}", "a1", id="first", key="a")
        self.publish(["a2", "b1", "a3"])
        self.nack(self.claim(max=1), delay="1h", reason="no price")
        self.assertEqual(self.drained(), ["b1"])
        shown = self.shown()
        self.assert_has(shown, order="key", lanes=LANES, unfinished=3, waiting=1, blocked=2)
        (waiting,) = shown["oldest_waiting"]
        self.assert_has(
            waiting, events=1, reason="no price", blocked=2, topic=self.topic, offset=0, id="first", key="a"
        )
        self.assertIn(waiting["lane"], range(LANES))
        for broker in self.cluster:
            name = f'weir_group_blocked_events{{group="{self.group}"}}'
            wait_until(lambda: broker.metrics().get(name) == 2, 20, f"{broker.name} has {name}", 0.05)

    def test_a_dead_letter_frees_its_lane(self) -> None:
        dead = f"{self.topic}-dead"
        self.create(order="key", max_deliveries=1, dead_letter=dead)
        self.publish(["a1", "a2"])
        for deliveries in (0, 1):
            claim = self.claim(max=1)
            self.assertEqual((data_of(claim), claim["deliveries"]), (["a1"], deliveries))
            self.nack(claim)
        self.assertEqual(data_of(self.claim()), ["a2"])
        self.assertEqual([letter["data"] for letter in self.stored(dead)], ["a1"])

    def test_order_by_topic_ignores_keys(self) -> None:
        self.create(pattern=f"{self.topic}/*", order="topic", lanes=LANES)
        self.publish(["a1", "b1"], f"{self.topic}/x")
        self.publish(["a2"], f"{self.topic}/y")
        first = self.claim(max=1)
        self.assertEqual(self.drained(), ["a2"])
        self.commit(first)
        self.assertEqual(self.drained(), ["b1"])

    def test_events_without_a_key_are_ordered_by_topic(self) -> None:
        self.create(pattern=f"{self.topic}/*", order="key", lanes=LANES)
        self.publish([1, 2, "a1"], f"{self.topic}/x")
        self.publish([3, "a2"], f"{self.topic}/y")
        held = [self.claim(max=1), self.claim(max=1)]
        self.assertEqual([data_of(claim) for claim in held], [[1], ["a1"]])
        self.assertCountEqual(self.drained(), [3, "a2"], "the same key in another topic is another key")

    def test_one_lane_is_a_total_order(self) -> None:
        self.create(order="key", lanes=1)
        self.publish(["a1", "b1"])
        self.claim(max=1)
        self.assert_nothing_to_claim()

    def test_a_long_queue_in_one_lane_hides_no_other(self) -> None:
        self.create(order="key", lanes=LANES)
        for first in range(0, 20_000, 1000):  # one request would time out under a sanitizer, and be stored twice
            self.publish(f"a{number}" for number in range(first, first + 1000))
        self.publish(["b1"])
        self.nack(self.claim(max=1), delay="1h")
        self.assertEqual(data_of(self.claim()), ["b1"])
        self.assert_has(self.shown(), unfinished=20_001, waiting=1, blocked=19_999)

    def test_claims_at_once_on_all_nodes_share_no_key(self) -> None:
        self.create(order="key")
        self.publish(f"{key}{number}" for number in range(4) for key in "abcdefghijkl")
        sockets = []
        for self.broker in [*self.cluster] * 4:
            sockets.append(self.socket())
        with ThreadPoolExecutor(len(sockets)) as pool:
            acks = pool.map(lambda socket: self.exchange(socket, "claim", group=self.group, max=2), sockets)
            held = [data_of(ack["claim"]) for ack in acks if ack["claim"]]
        keys = [key for values in held for key in {value[0] for value in values}]
        self.assertGreater(len(held), 1)
        self.assertEqual(len(keys), len(set(keys)), held)

    def test_a_first_claim_sets_the_order(self) -> None:
        self.publish(["a1", "a2"])
        self.claim(topic=self.topic, order="key", lanes=8, max=1)
        self.assert_has(self.shown(), order="key", lanes=8)
        for agreeing in ({}, {"order": "key"}, {"order": "key", "lanes": 8}):
            self.ask(204, "POST", self.path("claim"), topic=self.topic, **agreeing)
        for other in ({"order": "topic"}, {"order": "key", "lanes": 9}):
            self.refused(409, "conflict", "POST", self.path("claim"), topic=self.topic, **other)
        self.refused(400, "bad-request", "POST", self.path("claim"), order="key")
        listed = {group["group"]: group for group in self.ask(200, "GET", "/v1/groups")["groups"]}
        self.assert_has(listed[self.group], order="key", lanes=8, unfinished=2, waiting=0, blocked=0)

    def test_order_changes_only_while_nothing_is_leased_or_waiting(self) -> None:
        self.create()
        self.publish(["a1", "a2", "a3"])
        self.assert_has(self.shown(), order=None, lanes=None)
        self.refused(409, "conflict", "POST", self.path("claim"), topic=self.topic, order="key")
        claim = self.claim(max=1)
        self.refused(409, "conflict", "PUT", self.path(), {"order": "key"})
        self.commit(claim)
        self.ask(200, "PUT", self.path(), {"order": "key"})
        self.nack(self.claim(max=1), delay="1h")
        for change in ({"order": None}, {"order": "topic"}, {"order": "key", "lanes": 2}):
            self.refused(409, "conflict", "PUT", self.path(), change)
        for same in ({"order": "key"}, {"max_deliveries": 9, "dead_letter": "dead"}):
            self.ask(200, "PUT", self.path(), same)
            self.assert_has(self.shown(), order="key", lanes=256, waiting=1)
        self.ask(200, "PUT", self.path(), {"order": None, "cursor": "earliest"})
        self.assert_has(self.shown(), order=None, lanes=None, waiting=0, unfinished=3)
        self.assertEqual([data_of(self.claim(max=1)) for _ in range(2)], [["a1"], ["a2"]])

    def test_a_seek_keeps_the_order_and_frees_the_lanes(self) -> None:
        self.create(order="key")
        self.publish(["a1", "a2", "a3"])
        held = self.claim(max=1)
        self.ask(200, "PUT", self.path(), {"offset": 1})
        self.refused(409, "lease-lost", "POST", self.path("commit"), lease=held["lease"], cursor=held["cursor"])
        self.assertEqual(data_of(self.claim(max=1)), ["a2"])
        self.assert_nothing_to_claim()

    def test_creating_again_accepts_only_the_same_order(self) -> None:
        self.create(order="key")
        for order, status in (("key", 200), ("topic", 409), (None, 409)):
            body = json.dumps({"pattern": self.topic, "order": order})
            response = self.broker.client.request("PUT", self.path(), body, {"If-None-Match": "*"})
            self.assertEqual(response.status, status, f"{order}: {response!r}")

    def test_bad_settings_create_nothing(self) -> None:
        bad = [{"order": order} for order in ("", "keys", "fifo", 1, True, ["key"])]
        bad += [{"order": "key", "lanes": lanes} for lanes in (0, -1, 1025, 1.5, "many", 2**32 + 1)]
        for settings in (*bad, {"lanes": 4}, {"order": None, "lanes": 4}):
            self.refused(400, "bad-request", "PUT", self.path(), {"pattern": self.topic, **settings})
        for query in ({"order": "fifo"}, {"lanes": 4}, *({"order": "key", "lanes": n} for n in (0, 1025, "x"))):
            self.refused(400, "bad-request", "POST", self.path("claim"), topic=self.topic, **query)
        self.refused(404, "not-found", "GET", self.path())

    def test_removed_events_hold_up_no_lane(self) -> None:
        self.create(order="key")
        self.publish(["a1", "a2"])
        self.nack(self.claim(max=1))
        self.ask(200, "DELETE", f"/v1/topics/{self.topic}")
        self.publish(["a3"])
        claims = self.drain()
        self.assertEqual([value for claim in claims for value in data_of(claim)], ["a3"])
        self.assertTrue(any("gap" in claim for claim in claims), claims)
        self.assert_has(self.shown(), unfinished=0, waiting=0, blocked=0, lag=0)


class Restart(ApiCase):
    def test_lanes_and_claim_ids_survive_a_kill_and_a_checkpoint(self) -> None:
        cluster = self.enterContext(Cluster(1))
        (self.broker,) = cluster
        self.create(order="key", lanes=LANES)
        self.publish(["a1", "b1", "c1", "a2", "b2", "c2"])
        held = self.claim(max=1, claim_id="mine")
        self.nack(self.claim(max=1), delay="1h", reason="no price")
        self.assertEqual(self.drained(), ["c1", "c2"])
        before = self.shown()
        for from_checkpoint in (False, True):
            if from_checkpoint:
                self.assertEqual(self.ask(200, "POST", "/v1/cluster/purge")["pending"], [])
            self.broker.restart()
            self.assertEqual(self.claim(max=1, claim_id="mine"), held | {"generation": before["generation"]})
            self.assertEqual(self.shown(), before)
            self.assert_nothing_to_claim()
        self.commit(held)
        self.assertEqual(self.drained(), ["a2"])


if __name__ == "__main__":
    unittest.main()
