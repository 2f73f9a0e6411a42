#!/usr/bin/env python3
"""Each administrative request leaves a line with who, from where, what and the outcome (docs/api/access.md)."""

import json
import re
import time
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import bearer
from cluster import Cluster, wait_until
from route_list import routes_of_the_broker
from signing import request
from websocket_client import WebSocket

# In this order, each with its body and its status.
ADMINISTRATIVE = [
    ("PUT /v1/topics/a/b", "{}", 201),
    ("PATCH /v1/topics/a/b", '{"dedup":"1h"}', 200),
    ("DELETE /v1/events/a/b", None, 400),
    ("PUT /v1/groups/g", '{"pattern":"a/b"}', 201),
    ("POST /v1/groups/g/replay", None, 409),
    ("POST /v1/groups/g/waiting", "{}", 400),
    ("DELETE /v1/groups/g", None, 200),
    ("DELETE /v1/topics/a/b", None, 200),
    ("DELETE /v1/topics?match=a/**", None, 200),
    ("DELETE /v1/transaction", None, 400),
    ("POST /v1/cluster/members", "{}", 400),
    ("DELETE /v1/cluster/members/n9", None, 404),
    ("POST /v1/cluster/transfer", None, 202),
    ("POST /v1/cluster/verify", None, 200),
    ("POST /v1/cluster/purge?timeout=1ms", None, 200),
    ("POST /v1/cluster/packs/7/give-up", None, 409),
    ("POST /v1/cluster/drain", None, 409),
    ("DELETE /v1/cluster/drain", None, 200),
    ("GET /v1/backup", None, 200),
    ("PUT /v1/tokens/t", '{"allow":["metrics"]}', 201),
    ("DELETE /v1/tokens/t", None, 204),
    ("PUT /v1/revocations?subject=ann", '{"for":"1h"}', 201),
    ("DELETE /v1/revocations?subject=ann", None, 204),
    ("DELETE /v1/connections/n1-7", None, 404),
]
# What applications do all day.
ROUTINE = re.compile(r"/v1/(events|keys|ids|batch|session|groups/\{\}/(claim|commit|renew|nack))")


class AuditTrail(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1, start=False))
        self.broker = self.cluster["n1"]
        self.broker.extra = ["--log-format", "json"]
        self.cluster.start_all()
        self.cluster.wait_for_leader()
        self.cluster.wait_for_level()
        self.cluster.show_token(self.cluster.create_token("ops", "admin"))

    def lines(self, **wanted):
        """Waits for at least one."""

        def found():
            lines = [json.loads(line) for line in re.findall(r"(?m)^\{.*\}$", self.broker.log_text())]
            return [line for line in lines if all(str(line.get(name)) == str(wanted[name]) for name in wanted)]

        return wait_until(found, 30, f"a line with {wanted}")

    def test_every_route_that_changes_something_is_routine_or_walked(self):
        for path, methods in routes_of_the_broker().items():
            pattern = re.escape(path).replace(r"\{\}", "[^?]*") + r"(\?.*)?"
            for method in set() if ROUTINE.match(path) else methods - {"GET", "HEAD"}:
                self.assertTrue(any(re.fullmatch(f"{method} {pattern}", row[0]) for row in ADMINISTRATIVE), path)

    def test_each_leaves_a_line(self):
        for asked, body, status in ADMINISTRATIVE:
            with self.subTest(asked):
                self.assertEqual(self.broker.client.request(*asked.split(), body).status, status)
                (line,) = self.lines(request=asked, status=status, by="ops")
                self.assertRegex(line["from"], r"^127\.0\.0\.1:\d+$")
                self.assertEqual(line["outcome"] in ("done", "whole", "removed 0 topics"), status < 300, line)
                self.assertEqual(line.get("body", ""), body if body and status < 300 else "")

    def test_a_line_has_the_whole_change_without_its_white_space(self):
        change = {"allow": [f"sub:{'a' * 240}/{number}" for number in range(31)] + ["admin"]}
        self.assertEqual(self.broker.client.request("PUT", "/v1/tokens/wide", json.dumps(change, indent=9)).status, 201)
        (line,) = self.lines(request="PUT /v1/tokens/wide")
        self.assertEqual(line["body"], json.dumps(change, separators=(",", ":")))
        ban = "/v1/revocations?subject=" + "%61" * 250
        self.assertEqual(self.broker.client.request("PUT", ban, '{"for":"1h"}').status, 201)
        self.lines(request=f"PUT {ban}")
        places = '{"id_from":["json:/a \\" b"]}'
        self.assertEqual(self.broker.client.request("PUT", "/v1/topics/t", f" {places} ").status, 201)
        self.lines(body=places)

    def test_a_bulk_removal_says_what_went(self):
        for topic in ("a/1", "a/2", "b"):
            self.broker.client.publish(topic, "x")
        self.broker.client.request("DELETE", "/v1/topics?match=a/*")
        self.lines(outcome="removed 2 topics from a/1 to a/2")

    def test_a_removal_of_events_is_logged_without_their_filter(self):
        self.broker.client.request("POST", "/v1/events/chat?key=erika&source=erika", "1", {"Weir-H-To": "erika"})
        self.broker.client.request("DELETE", "/v1/events/chat?%6Bey=erika&timeout=50s&source=erika&header=to:erika")
        self.lines(request="DELETE /v1/events/chat?timeout=50s", outcome="removed 1 events")
        self.broker.client.request("DELETE", "/v1/events/chat?header=to%3Derika")
        self.lines(request="DELETE /v1/events/chat", status=400)
        self.assertNotIn("erika", self.broker.log_text())

    def test_denials_are_logged_in_all_protocols_without_the_query_and_at_a_bounded_rate(self):
        reader = self.cluster.create_token("reader", "sub:a")
        request(self.broker, reader, "/v1/events/a", "POST", "1")
        self.lines(request="POST /v1/events/a", status=403, by="reader")
        with WebSocket(self.broker.http_port, headers=bearer(reader)) as socket:
            socket.send_json({"op": "sub", "sid": 1, "topic": "b"})
            self.lines(request="WebSocket read", status=403, by="reader")
        began = time.monotonic()
        for _ in range(200):
            request(self.broker, None, f"/v1/topics?token={reader}")
        self.broker.client.request("PUT", "/v1/topics/last", "{}")
        self.lines(request="PUT /v1/topics/last")
        windows = 2 + (time.monotonic() - began) // 10
        self.assertLessEqual(len(self.lines(request="GET /v1/topics", status=401, by="nobody")), 20 * windows)


if __name__ == "__main__":
    unittest.main()
