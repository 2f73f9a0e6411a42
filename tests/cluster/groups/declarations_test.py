#!/usr/bin/env python3
"""Groups and tokens are declared again while their users run, and nothing in a request is ignored."""

import hashlib
import json
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import WAIT, ApiCase, data_of  # noqa: E402  (the path comes first)
from broker_client import BrokerClient, Stream, Unreachable, bearer  # noqa: E402
from cluster import Cluster  # noqa: E402
from command_case import CommandCase  # noqa: E402
from secrets_in_output import new_token  # noqa: E402
from websocket_client import WebSocket  # noqa: E402

SETTINGS = "patterns", "max_deliveries", "dead_letter", "order", "lanes"


def digest_of(token: str) -> str:
    return hashlib.sha256(token.encode()).hexdigest()


class Groups(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()

    def setUp(self):
        super().setUp()
        self.other = f"{self.topic}-other"

    def put_once(self, body):
        return self.broker.client.request("PUT", self.path(), json.dumps(body), {"If-None-Match": "*"})

    def test_from_counts_only_at_creation(self):
        self.publish([0])
        self.create(**{"from": "latest"})
        self.publish([1, 2])
        limit = {"max_deliveries": 8, "dead_letter": "dead"}
        self.ask(200, "PUT", self.path(), {"pattern": self.topic, "from": "latest", **limit})
        self.assert_has(self.shown(), max_deliveries=8, unfinished=2)
        self.ask(400, "PUT", self.path(), {"from": "latest", "cursor": "latest"})
        self.ask(200, "PUT", self.path(), {"cursor": "latest"})
        self.assert_has(self.shown(), unfinished=0)

    def test_a_conflict_names_the_settings_and_no_seek(self):
        self.create(max_deliveries=5, dead_letter="dead")
        refused = self.put_once({"pattern": self.topic, "cursor": "latest", "max_deliveries": 8, "dead_letter": "dead"})
        self.assertEqual(refused.status, 409)
        self.assertIn("other settings: max_deliveries;", refused.json()["detail"])
        self.assertNotRegex(refused.json()["detail"].replace(self.group, ""), "seek|cursor")

    def test_a_put_takes_the_settings_of_a_get(self):
        self.create(order="key", lanes=3)
        self.publish([1])
        self.claim()
        shown = self.shown()
        self.ask(200, "PUT", self.path(), {name: shown[name] for name in SETTINGS})
        self.assertEqual(self.shown(), shown)
        self.assertEqual(self.ask(400, "PUT", self.path(), shown)["reason"], "unknown-member")

    def test_an_added_topic_loses_nothing_unasked(self):
        self.create()
        self.publish([1], f"{self.other}/a")
        self.publish([2])
        self.publish([3], f"{self.other}/a")
        self.assertEqual(self.drained(), [2])
        for added in f"{self.other}/a", f"{self.other}/*":
            wider = {"patterns": [self.topic, added]}
            problem = self.refused(409, "conflict", "PUT", self.path(), wider)
            self.assert_has(problem, reason="passes-events", topic=f"{self.other}/a", offset=0)
            self.assertEqual(self.ask(200, "PUT", self.path(), wider, dry_run=1)["passes"]["offset"], 0)
        self.assert_has(self.shown(), patterns=[self.topic])
        self.ask(200, "PUT", self.path(), {**wider, "skip": True})
        self.assertEqual(self.drained(), [3])

    def test_a_topic_is_added_if_its_events_are_ahead(self):
        self.publish([1], f"{self.topic}/a")
        self.create(pattern=f"{self.topic}/a")
        self.assertEqual(self.drained(), [1])
        self.publish([2], f"{self.topic}/b")
        self.ask(200, "PUT", self.path(), {"pattern": f"{self.topic}/*"})
        narrower = self.ask(200, "PUT", self.path(), {"pattern": f"{self.topic}/a"}, dry_run=1)
        self.assertEqual(narrower["drops"], {"topic": f"{self.topic}/b", "offset": 0})
        self.assertEqual(self.drained(), [2])

    def test_patterns_are_a_set(self):
        self.ask(201, "PUT", self.path(), {"patterns": [self.topic, self.other]})
        self.assertEqual(self.put_once({"patterns": [self.other, self.topic]}).status, 200)
        self.ask(204, "POST", self.path("claim"), topic=[self.other, self.topic])
        self.assertEqual(self.put_once({"pattern": self.topic}).json()["reason"], "more-topics")
        self.refused(409, "conflict", "POST", self.path("claim"), topic=[self.topic, "third"])

    def test_no_claim_gets_a_topic_that_it_has_not_named(self):
        self.create()
        waiter = BrokerClient(self.broker.http_port)
        self.addCleanup(waiter.close)
        target = f"{self.path('claim')}?topic={self.topic}&wait={WAIT}"
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(waiter.request, "POST", target, timeout=600)
            self.ask(200, "PUT", self.path(), {"patterns": [self.topic, self.other]})
            self.publish([1], self.other)
            for response in waiting.result(), waiter.request("POST", target):
                self.assert_has(response.json(), type="urn:weir:problem:more-topics", status=503, safe_to_retry=True)
                self.assertIn(self.other, response.json()["detail"])
        claim = self.claim()
        self.assertEqual(data_of(claim), [1])
        self.assert_has(claim, deliveries=0, patterns=[self.topic, self.other])

    def test_a_body_that_says_something_needs_a_route_that_reads_it(self):
        lock = f"/v1/ids/{self.topic}?id=a"
        for method, path in ("PUT", lock), ("DELETE", lock), ("POST", "/v1/cluster/purge"), ("GET", "/v1/topics"):
            self.assertIn("takes no body", self.ask(400, method, path, {"owner": "a", "lease": "1s"})["detail"])
        self.assertEqual(self.request("GET", lock).status, 404)
        self.broker.client.publish(self.topic, "1")
        for number, body in enumerate(("{}", " { }\r\n", "null", "\n")):
            self.assertEqual(self.broker.client.request("PUT", f"{lock}{number}", body).status, 201, body)
            self.assertEqual(self.broker.client.request("DELETE", f"/v1/keys/{self.topic}?key=k", body).status, 201)

    def test_headers_work_like_their_parameters(self):
        def post(query="", **headers):
            named = {f"Weir-{name.replace('_', '-')}": value for name, value in headers.items()}
            return self.broker.client.request("POST", f"/v1/events/{self.topic}?{query}", "1", named).status

        self.assertEqual([post(Id="1", Source=device) for device in "aba"], [201, 201, 200])
        self.assertEqual(post("source=q&ttl=2h", Source="h", Key="k", Ttl="1h"), 201)
        self.assertEqual(post(Key="k", Ttl="1h"), 201)
        self.assertEqual(post(Offset="7", Topic="far", Source="far", Ttl="1h", Last="true"), 201, "as weir push sends")
        self.assertEqual([post(Ttl="soon", Key="k"), post(Last="maybe"), post(Ttl="1h")], [400] * 3)
        for name in "Topic", "Partition", "Time", "Content_Type", "Event_Id", "Cursor", "Durability":
            self.assertEqual(post(**{name: "1"}), 400, name)
        self.assertEqual([post(Last="true"), post()], [201, 409])
        stored = [(event.get("source"), event.get("ttl")) for event in self.stored()]
        self.assertEqual(stored, [("a", None), ("b", None), ("q", "2h"), (None, "1h"), (None, None), (None, None)])
        for method, path in ("PUT", f"/v1/ids/{self.topic}?id=2"), ("GET", f"/v1/events/{self.topic}"):
            self.assertEqual(self.broker.client.request(method, path, headers={"Weir-Source": "a"}).status, 400)

    def test_leaving_out_a_patterns_window_is_refused_only_if_ids_would_go_earlier(self):
        pattern = f"/v1/topics/{self.topic}/*"
        self.ask(201, "PUT", pattern, {"dedup": "1h"})
        self.ask(200, "PUT", pattern, {})
        self.ask(200, "PUT", pattern, {"dedup": "1h"})
        self.ask(201, "PUT", f"/v1/topics/{self.topic}/few", {"retention": {"count": 5}})
        self.assertIn(f"without dedup, '{self.topic}/few'", self.ask(409, "PUT", pattern, {})["detail"])


class Tokens(ApiCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.broker = cls.cluster["n3"]
        cls.cluster.show_token(cls.cluster.create_token("ops", "admin"))

    def setUp(self):
        self.name = self.id().rpartition(".test_")[2].replace("_", "-")[:32]
        self.token = new_token(self.name)

    def put(self, *allow, query="", headers=None, **members):
        body = json.dumps({"allow": allow, "digest": digest_of(self.token), **members})
        return self.broker.client.request("PUT", f"/v1/tokens/{self.name}?{query}", body, headers)

    def test_the_same_digest_replaces_the_settings(self):
        self.assertEqual(self.put("sub:a", headers={"If-Match": "*"}).status, 412)
        created = self.put("sub:a", "pub:a", expires="2090-01-01", rate="5/s").json()
        self.assertEqual(self.put("pub:a", "sub:a", expires="2090-01-01", rate="5/s").json(), created)
        foreseen = self.put("sub:a", query="dry_run=1").json()
        self.assertEqual(
            (foreseen["before"]["rate"], foreseen["after"]), ("5/s", {"allow": ["sub:a"], "expires": None})
        )
        changed = self.put("sub:b", expires="2091-01-01")
        self.assertEqual(changed.status, 200)
        expected = {"allow": ["sub:b"], "expires": "2091-01-01T00:00:00.000Z", "rate": "missing"}
        self.assert_has(changed.json(), created=created["created"], **expected)
        self.assertIn(changed.json(), self.broker.client.get("/v1/tokens").json()["tokens"])
        self.assertEqual(self.put("sub:b", digest="1" * 64).status, 409)
        self.assertEqual(self.put("sub:b", expiry=None).status, 400)

    def test_the_last_admin_stays_one(self):
        self.name, self.token = "ops", self.broker.client.token
        self.assertEqual([self.put("metrics").status, self.put("admin", expires="1h").status], [409, 409])

    def test_only_what_has_lost_its_right_ends_on_every_member(self):
        self.put("sub:kept", "sub:lost")
        readers = []
        for broker in self.cluster:
            streams = {}
            socket = self.enterContext(WebSocket(broker.http_port, headers=bearer(self.token)))
            for sid, topic in enumerate(("kept", "lost")):
                path = f"/v1/events/{topic}?from=earliest&follow=1"
                streams[topic] = self.enterContext(Stream(broker.http_port, path, headers=bearer(self.token)))
                socket.send_json({"op": "sub", "sid": sid, "topic": topic, "from": "earliest"})
                socket.next_op("subscribed")
            readers.append((streams, socket))

        def publish(value):
            for topic in "lost", "kept":
                self.assertLess(self.broker.client.publish(topic, value, value).status, 300)

        self.assertEqual(self.put("sub:kept", "sub:lost", "pub:more").status, 200)
        publish("first")
        for streams, socket in readers:
            self.assertEqual([stream.next_event()["data"] for stream in streams.values()], ["first"] * 2)
            self.assertEqual({event["sid"] for event in socket.events(2)}, {0, 1})
            socket.send_json({"op": "pub", "rid": 1, "topic": "more", "data": 1})
            self.assert_has(socket.next_op("ack", "error"), op="ack")

        self.assertEqual(self.put("sub:kept").status, 200)
        publish("second")
        for streams, socket in readers:
            self.assertEqual(streams["kept"].next_event()["data"], "second")
            self.assertRaises(Unreachable, streams["lost"].next_event)
            self.assertIn("forbidden", json.dumps(streams["lost"].controls[-1]))
            frames = {frame["op"]: frame for frame in (socket.next_op("event", "error") for _ in "12")}
            self.assert_has(frames["event"], sid=0, data="second")
            self.assert_has(frames["error"], sid=1)

    def test_a_url_stops_working_with_in_url(self):
        self.put("sub:hook", in_url=True)
        with Stream(self.broker.http_port, f"/v1/events/hook?follow=1&access_token={self.token}") as stream:
            stream.until_control("caught-up")
            self.put("sub:hook")
            self.assertRaises(Unreachable, stream.next_event)
            self.assertIn("unauthenticated", json.dumps(stream.controls[-1]))


if __name__ == "__main__":
    unittest.main(verbosity=2)
