#!/usr/bin/env python3
"""Claims that can be retried, that come with a commit or over WebSocket; events that wait for a retry, and the limits
of both. Requests go to a follower."""

import base64
import sys
import time
import unittest
from collections.abc import Sequence
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import WAIT, ApiCase, Json, data_of, progress_of, seconds_of
from cluster import Cluster, wait_until
from websocket_client import WebSocket

LEASES_MAX = 512
CLAIMS_OF_A_SOCKET_MAX = 256


def pipelined(socket: WebSocket, messages: Sequence[Json]) -> list[Json]:
    responses = []
    for first in range(0, len(messages), CLAIMS_OF_A_SOCKET_MAX):
        part = messages[first : first + CLAIMS_OF_A_SOCKET_MAX]
        for rid, message in enumerate(part):
            socket.send_json({"rid": rid, **message})
        responses += [socket.next_op("ack") for _ in part]
    return responses


class Claims(ApiCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.broker = cls.cluster.follower()

    def setUp(self) -> None:
        super().setUp()
        self.create()
        self.results = f"{self.topic}-results"

    def tearDown(self) -> None:
        self.check_members_agree(3)

    def batch(self, claim: Json) -> Json:
        return {"publish": [{"topic": self.results, "data": data_of(claim)}], "commit": progress_of(claim)}

    def claim_each(self, socket: WebSocket, count: int) -> list[Json]:
        claim = {"op": "claim", "group": self.group, "max": 1, "lease": "1h", "wait": WAIT}
        return [ack["claim"] for ack in pipelined(socket, [claim] * count)]

    def test_a_claim_id_returns_the_same_lease_on_every_node(self) -> None:
        self.publish(range(6))
        first = self.claim(max=2, claim_id="x" * 128)
        for self.broker in self.cluster:
            self.assertEqual(self.claim(max=2, claim_id="x" * 128), first)
        self.assertEqual(data_of(self.claim(max=2, claim_id="other")), [2, 3])
        self.assertEqual([lease["events"] for lease in self.shown()["leases"]], [2, 2])

    def test_a_claim_id_ends_with_its_lease(self) -> None:
        self.publish(range(2))
        first = self.claim(max=1, claim_id="mine")
        self.commit(first)
        second = self.claim(max=1, claim_id="mine")
        self.assertEqual(data_of(second), [1])
        self.assertNotEqual(second["lease"], first["lease"])

    def test_a_claim_id_belongs_to_its_group(self) -> None:
        self.publish(range(2))
        first = self.claim(max=1, claim_id="mine")
        self.group += "-2"
        second = self.claim(topic=self.topic, claim_id="mine")
        self.assertEqual(data_of(second), [0, 1])
        self.assertNotEqual(second["lease"], first["lease"])

    def test_a_retry_ends_the_claim_that_still_waits(self) -> None:
        socket = self.socket()
        for rid in (1, 2):
            socket.send_json({"op": "claim", "rid": rid, "group": self.group, "wait": "5m", "claim_id": "c", "max": 1})
        self.assertIsNone(socket.next_op("ack")["claim"])
        self.publish(range(2))
        self.assertEqual(data_of(socket.next_op("ack")["claim"]), [0])
        self.assertEqual(data_of(self.claim()), [1])

    def test_a_commit_brings_the_next_claim(self) -> None:
        self.publish(range(5))
        first = self.claim(max=1)
        response = self.commit(first, next=3, next_lease="1h", claim_id="second")
        second = response["next"]
        self.assertEqual((response["cursor"], data_of(second)), (first["cursor"], [1, 2, 3]))
        self.assertAlmostEqual(seconds_of(second["expires"]), time.time() + 3600, delta=600)
        self.assertEqual(self.commit(first, next=3, next_lease="1h", claim_id="second")["next"], second)
        self.assertEqual(self.claim(max=3, claim_id="second"), second)
        third = self.commit(second, next=3, data="base64")["next"]
        self.assertEqual([base64.b64decode(event["data_base64"]) for event in third["events"]], [b"4"])
        self.assertLessEqual(seconds_of(third["expires"]), time.time() + 31)
        self.assertIsNone(self.commit(third, next=3)["next"])
        self.assertNotIn("next", self.commit(third))

    def test_a_batch_brings_the_next_claim(self) -> None:
        self.publish(["a" * 100] * 4)
        batch = self.batch(self.claim(max=1))
        batch["publish"][0]["id"] = "result"
        query = {"next": 10, "max_bytes": 2 * 102, "claim_id": "second"}
        response = self.ask(201, "POST", "/v1/batch", batch, **query)
        self.assertEqual((response["stored"], [event["offset"] for event in response["next"]["events"]]), (1, [1, 2]))
        self.assert_has(self.ask(200, "POST", "/v1/batch", batch, **query), duplicates=1, next=response["next"])

    def test_next_gets_the_successor_in_a_lane(self) -> None:
        self.ask(200, "PUT", self.path(), {"order": "key"})
        self.publish(["a1", "a2", "a3"])
        claim = self.claim(max=1)
        for expected in ("a2", "a3"):
            claim = self.commit(claim, next=1)["next"]
            self.assertEqual(data_of(claim), [expected])

    def test_a_commit_that_fails_claims_nothing(self) -> None:
        self.publish(range(4))
        claim = self.claim(max=1)
        unexpected = self.batch(claim) | {"expect": {self.results: {"next": 5}}}
        self.refused(412, "expectation-failed", "POST", "/v1/batch", unexpected, next=2)
        self.nack(claim, delay="1h")
        self.refused(409, "lease-lost", "POST", "/v1/batch", self.batch(claim), next=2)
        self.refused(
            409, "lease-lost", "POST", self.path("commit"), lease=claim["lease"], cursor=claim["cursor"], next=2
        )
        self.assertEqual((self.shown()["leases"], self.stored(self.results)), ([], []))

    def test_bad_parameters_change_nothing(self) -> None:
        self.publish(range(4))
        claim = self.claim(max=1)
        before = self.shown()
        bad = [{"next": count} for count in (0, -1, 1001, "x", "")]
        bad += [{"next": 1, "next_lease": lease} for lease in ("1ms", "13h", "soon")]
        bad += [{"next": 1, "claim_id": ""}, {"next": 1, "claim_id": "x" * 129}, {"next": 1, "data": "hex"}]
        for query in bad:
            self.ask(400, "POST", self.path("commit"), lease=claim["lease"], cursor=claim["cursor"], **query)
            self.ask(400, "POST", "/v1/batch", self.batch(claim), **query)
        events = {"publish": self.batch(claim)["publish"]}
        two = events | {"commit": [progress_of(claim), {"group": "other", "cursor": claim["cursor"]}]}
        for body, query in ((events, {}), (events, {"atomic": "false"}), (two, {})):
            self.ask(400, "POST", "/v1/batch", body, next=1, **query)
        for claim_id in ("", "x" * 129):
            self.ask(400, "POST", self.path("claim"), claim_id=claim_id)
        self.assertEqual((self.shown(), self.stored(self.results)), (before, []))

    def test_a_worker_on_a_websocket(self) -> None:
        self.group += "-2"
        self.publish(["a1", "a2", "a3", "a4"])
        socket = self.socket()
        asked = {"group": self.group, "topic": [self.topic], "from": "earliest", "order": "key", "lanes": 4, "max": 1}
        first = self.exchange(socket, "claim", **asked, lease="1h", max_bytes=1000, claim_id="first")["claim"]
        self.assertEqual(self.claim(max=1, claim_id="first"), first | {"patterns": [self.topic]})
        self.assert_has(self.shown(), order="key", lanes=4)
        self.assertIsNone(self.exchange(socket, "claim", group=self.group, topic=self.topic)["claim"])
        commit = {**progress_of(first), "next": 2, "next_lease": "1h", "claim_id": "second"}
        second = self.exchange(socket, "commit", **commit)["next"]
        self.assertEqual(data_of(second), ["a2", "a3"])
        self.assertEqual(self.exchange(socket, "commit", **commit)["next"], second)
        third = self.exchange(socket, "batch", **self.batch(second), next=2, max_bytes=1000, data="base64")["next"]
        self.assertEqual([base64.b64decode(event["data_base64"]) for event in third["events"]], [b'"a4"'])
        self.assertIsNone(self.exchange(socket, "commit", **progress_of(third), next=2)["next"])
        self.assertEqual([event["data"] for event in self.stored(self.results)], [["a2", "a3"]])

    def test_a_bad_claim_frame_leaves_the_connection_open(self) -> None:
        self.publish([0])
        socket = self.socket()
        bad = [{"max": 0}, {"max": "x"}, {"lease": "1ms"}, {"wait": "x"}, {"order": "key"}, {"topic": 1}, {"maxx": 1}]
        for members in (*bad, {"claim_id": ""}, {"group": "a b"}):
            error = self.exchange(socket, "claim", "error", **{"group": self.group, **members})
            self.assertEqual(error["problem"]["status"], 400, members)
        self.assertEqual(self.exchange(socket, "claim", "error", group="nobody")["problem"]["status"], 404)
        self.assertEqual(data_of(self.exchange(socket, "claim", group=self.group)["claim"]), [0])

    def test_a_websocket_has_a_bounded_number_of_claims_in_progress(self) -> None:
        socket = self.socket()
        for rid in range(CLAIMS_OF_A_SOCKET_MAX):
            socket.send_json({"op": "claim", "rid": 100 + rid, "group": self.group, "wait": "5m", "max": 1})
        error = self.exchange(socket, "claim", "error", group=self.group)
        self.assertEqual(error["problem"]["type"], "urn:weir:problem:overloaded")
        self.publish(range(CLAIMS_OF_A_SOCKET_MAX))
        claimed = [value for _ in range(CLAIMS_OF_A_SOCKET_MAX) for value in data_of(socket.next_op("ack")["claim"])]
        self.assertCountEqual(claimed, range(CLAIMS_OF_A_SOCKET_MAX))

    def test_claims_share_log_entries_and_leases_are_bounded(self) -> None:
        self.publish(range(LEASES_MAX + 2))
        before = self.broker.metric("weir_raft_last_index")
        claims = self.claim_each(self.socket(), LEASES_MAX)
        self.assertCountEqual([value for claim in claims for value in data_of(claim)], range(LEASES_MAX))
        self.assertLess(self.broker.metric("weir_raft_last_index") - before, LEASES_MAX)
        self.assertIn("leases", self.refused(429, "quota", "POST", self.path("claim"))["detail"])
        self.assertEqual(data_of(self.commit(claims[0], next=1)["next"]), [LEASES_MAX])

    def test_failing_events_do_not_stop_the_others(self) -> None:
        failing = 2 * LEASES_MAX
        self.publish(range(failing + 5))
        socket = self.socket()
        nack = {"op": "nack", "group": self.group, "delay": "1h", "reason": "no price"}
        for _ in range(failing // CLAIMS_OF_A_SOCKET_MAX):
            claims = self.claim_each(socket, CLAIMS_OF_A_SOCKET_MAX)
            pipelined(socket, [{**nack, "lease": claim["lease"]} for claim in claims])
        self.assertEqual(self.drained(), list(range(failing, failing + 5)))
        shown = self.shown()
        self.assert_has(shown, lag=failing + 5, unfinished=failing, waiting=failing, blocked=0, leases=[])
        self.assertEqual([waiting["offset"] for waiting in shown["oldest_waiting"]], list(range(10)))
        metrics = self.broker.metrics()
        for name in ("unfinished", "waiting"):
            self.assertEqual(metrics[f'weir_group_{name}_events{{group="{self.group}"}}'], failing)

    def test_many_redeliveries_take_turns_with_new_events(self) -> None:
        self.publish(range(300))
        self.nack(self.claim(max=200))
        self.assertEqual({self.claim(max=5)["deliveries"] for _ in range(6)}, {0, 1})

    def test_the_group_says_why_events_wait(self) -> None:
        self.ask(201, "POST", f"/v1/events/{self.topic}", 0, id="first", key="k")
        self.publish(range(1, 6))
        self.assert_has(self.shown(), unfinished=6, waiting=0, oldest_waiting=[], last_commit=None)
        nacked, silent, done = (self.claim(max=count) for count in (2, 1, 1))
        self.claim(max=1, lease="100ms")
        self.nack(nacked, delay="1h", reason="<b>no price</b>")
        self.nack(silent, delay="1h")
        self.commit(done)
        wait_until(lambda: self.shown()["waiting"] == 4, 20, lambda: f"the lease expires: {self.shown()}", 0.05)
        shown = self.shown()
        self.assert_has(shown, unfinished=5, lag=6, blocked=0)
        self.assertAlmostEqual(seconds_of(shown["last_commit"]), time.time(), delta=600)
        first, second, third = shown["oldest_waiting"]
        self.assert_has(first, cursor=nacked["cursor"], events=2, deliveries=0, reason="<b>no price</b>", lane=None)
        self.assert_has(
            first, blocked=0, topic=self.topic, offset=0, id="first", key="k", time=self.stored()[0]["time"]
        )
        self.assertAlmostEqual(seconds_of(first["due"]), time.time() + 3600, delta=600)
        self.assert_has(second, events=1, reason="given back", offset=2, id=None, key=None)
        self.assert_has(third, events=1, reason="lease expired", offset=4)


if __name__ == "__main__":
    unittest.main()
