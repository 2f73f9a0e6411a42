#!/usr/bin/env python3
"""What client libraries need of the broker: gaps that name their cause and where to resume, empty pages of missing
topics, nacks that do not count, and the echo of a request's id."""

import base64
import json
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient, Stream
from cluster import Cluster, wait_until
from websocket_client import WebSocket

JSON = {"Content-Type": "application/json", "Accept": "application/json"}


class OneBroker(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Cluster(1))["n1"]
        cls.client = cls.broker.client
        cls.port = cls.client.port

    def call(self, method, path, body=None):
        return self.client.request(method, path, None if body is None else json.dumps(body), JSON)

    def publish(self, topic, count):
        for n in range(count):
            self.assertEqual(self.client.publish(topic, str(n)).status, 201)

    def cursor(self):
        return self.call("HEAD", "/v1/events/**").headers["weir-cursor"]

    def gaps(self, topic, start):
        """The gap of a page, of both kinds of stream and of a WebSocket, each with the cursor behind it."""
        page = self.call("GET", f"/v1/events/{topic}?from={start}&missing=empty")
        self.assertEqual(page.status, 410, repr(page))
        yield page.json(), page.json()["cursor"]
        for sse in (False, True):
            with Stream(self.port, f"/v1/events/{topic}?from={start}&follow=1", sse) as stream:
                name, gap = stream.next_message()
                self.assertEqual(name, "gap")
                self.assertEqual(stream.last_id, gap["resume"] if sse else None)
                yield gap, gap["resume"]
        with WebSocket(self.port, f"/v1/events/{topic}?from={start}") as socket:
            gap = socket.next_op("gap")
            yield gap, gap["resume"]

    def check_gaps(self, topic, before, cause, rest):
        for pattern, start in ((topic, 0), (topic, f"after:{before}"), ("gaps/**", f"after:{before}")):
            for gap, resume in self.gaps(pattern, start):
                self.assertEqual((gap["topic"], gap["cause"]), (topic, cause))
                self.assertIn(f"'{topic}'", gap["detail"])
                self.assertEqual("retention" in gap["detail"], cause != "deleted")
                self.assertEqual("deleted" in gap["detail"], cause != "retention")
                page = self.call("GET", f"/v1/events/{pattern}?from=after:{resume}&missing=empty")
                self.assertEqual([event["offset"] for event in page.json()["events"]], rest)

    def keep_one(self, topic, first):
        self.call("PUT", f"/v1/topics/{topic}", {"retention": {"count": 1}})
        wait_until(lambda: self.call("GET", f"/v1/topics/{topic}").json()["first_offset"] == first, 30, "retention")

    def test_a_gap_names_the_topic_and_the_cause_and_where_to_resume(self):
        before = self.cursor()
        self.publish("gaps/t", 3)
        self.keep_one("gaps/t", 2)
        self.check_gaps("gaps/t", before, "retention", [2])
        self.call("DELETE", "/v1/topics/gaps/t")
        self.check_gaps("gaps/t", before, "deleted", [])
        returned = self.cursor()
        self.publish("gaps/t", 2)
        self.check_gaps("gaps/t", before, "deleted", [3, 4])
        self.keep_one("gaps/t", 4)
        self.check_gaps("gaps/t", before, "unknown", [4])
        self.assertEqual(self.call("GET", f"/v1/events/gaps/t?from=after:{returned}").json()["cause"], "retention")

    def test_a_claim_names_a_deleted_topic(self):
        self.publish("doomed", 2)
        self.call("PUT", "/v1/groups/mourner", {"pattern": "doomed"})
        self.call("DELETE", "/v1/topics/doomed")
        gap = self.call("POST", "/v1/groups/mourner/claim").json()["gap"]
        self.assertEqual((gap["topic"], gap["cause"]), ("doomed", "deleted"))
        self.assertNotIn("retention", gap["detail"])

    def test_a_slow_subscriber_hears_of_a_deletion_without_another_event(self):
        self.publish("slow", 3)
        with WebSocket(self.port) as socket:
            socket.send_json({"op": "sub", "sid": 1, "topic": "slow", "from": 0, "credit": 1})
            socket.events(1)
            self.call("DELETE", "/v1/topics/slow")
            socket.send_json({"op": "credit", "sid": 1, "n": 5})
            self.assertEqual(socket.next_op("gap", "caught-up")["missing"], {"topic": "slow", "from": 1, "to": 2})

    def test_a_missing_topic_is_an_empty_page_on_request(self):
        for query, status in (("", 404), ("missing=error", 404), ("missing=empty", 200), ("missing=0", 400)):
            for method in ("GET", "HEAD"):
                self.assertEqual(self.call(method, f"/v1/events/later?{query}").status, status, query)
        page = self.call("GET", "/v1/events/later?missing=empty").json()
        self.assertEqual((page["events"], page["up_to_date"]), ([], True))
        self.publish("later", 1)
        self.assertEqual(len(self.call("GET", f"/v1/events/later?from=after:{page['cursor']}").json()["events"]), 1)

    def test_a_nack_without_count_leaves_the_events_as_they_were(self):
        def over_websocket(lease):
            with WebSocket(self.port) as socket:
                socket.send_json({"op": "nack", "rid": 1, "group": "g", "lease": lease, "count": False})
                self.assertNotEqual(socket.next_json()["op"], "error")

        ways = [
            lambda lease: self.call("POST", f"/v1/groups/g/nack?lease={lease}&count=false"),
            lambda lease: self.call("POST", "/v1/groups/g/nack", {"lease": lease, "count": False}),
            lambda lease: self.call("POST", "/v1/groups/g/nack", {"lease": lease, "count": "false"}),
            over_websocket,
        ]
        self.publish("work", 3)
        self.call("PUT", "/v1/groups/g", {"pattern": "work", "max_deliveries": 1, "dead_letter": "dead"})
        for events, deliveries in ((3, 0), (1, 1)):
            for give_back in [*ways, None]:
                claim = self.call("POST", "/v1/groups/g/claim").json()
                self.assertEqual((len(claim["events"]), claim["deliveries"]), (events, deliveries))
                if give_back:
                    give_back(claim["lease"])
            for count, status in ((0, 400), ("maybe", 400), (True, 200)):
                nack = self.call("POST", "/v1/groups/g/nack", {"lease": claim["lease"], "count": count})
                self.assertEqual(nack.status, status, repr(nack))
        wait_until(lambda: self.call("GET", "/v1/topics/dead").status == 200, 30, "the counted one is a dead letter")

    def test_a_waiting_claim_does_not_bring_back_a_removed_group(self):
        worker = BrokerClient(self.port)
        self.addCleanup(worker.close)
        with ThreadPoolExecutor() as pool:
            claim = pool.submit(worker.request, "POST", "/v1/groups/brief/claim?topic=quiet&wait=20s")
            wait_until(lambda: self.call("DELETE", "/v1/groups/brief").status == 200, 30, "the claim has created it")
            self.assertEqual(claim.result().status, 404)
        self.assertEqual(self.call("GET", "/v1/groups/brief").status, 404)

    def test_the_limit_of_a_batch_counts_payloads_not_their_base64(self):
        full = [{"topic": "large", "data_base64": base64.b64encode(b"\xff" * 2**20).decode()}] * 8
        for events, status in ((full + [{"topic": "large", "data": 1}], 413), (full, 201)):
            self.assertEqual(self.call("POST", "/v1/batch", {"publish": events}).status, status)
            self.assertEqual(self.client.publish_lines("large", events).status, status)
        self.assertEqual(self.call("GET", "/v1/topics/large").json()["next_offset"], 16)

    def test_every_response_echoes_the_id_of_its_request(self):
        sent = {"Weir-Request-Id": "a:1/+="}
        for method, path in (("POST", "/v1/events/echo"), ("GET", "/nowhere"), ("HEAD", "/v1/events/echo")):
            self.assertEqual(self.client.request(method, path, None, sent).headers["weir-request-id"], "a:1/+=")
        with Stream(self.port, "/v1/events/echo?follow=1", headers=sent) as stream:
            self.assertEqual(stream.response.getheader("Weir-Request-Id"), "a:1/+=")
        with WebSocket(self.port, headers=sent) as socket:
            self.assertIn(b"Weir-Request-Id: a:1/+=", socket.head)
        page = self.client.get("/healthz", headers={**sent, "Origin": f"http://127.0.0.1:{self.port}"})
        self.assertIn("Weir-Request-Id", page.headers["access-control-expose-headers"])

    def test_an_invalid_request_id_is_refused_and_not_echoed(self):
        for invalid in ("", "a b", "a\tb", "x" * 65, "\xe9"):
            response = self.client.request("POST", "/v1/events/unstored", "x", {"Weir-Request-Id": invalid})
            self.assertEqual((response.status, response.headers.get("weir-request-id")), (400, None), invalid)
        self.assertEqual(self.call("GET", "/v1/topics/unstored").status, 404)


if __name__ == "__main__":
    unittest.main()
