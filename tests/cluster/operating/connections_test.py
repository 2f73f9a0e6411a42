#!/usr/bin/env python3
"""Listing connections and closing one (docs/api/cluster.md#who-is-connected)."""

import json
import os
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import Stream, bearer
from cluster import Cluster, binary, wait_until
from websocket_client import WebSocket


class Connections(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3, start=False))
        for broker in cls.cluster:
            broker.extra = ["--net-threads", "2"]
        cls.cluster.start_all()
        cls.cluster.wait_for_leader()
        cls.admin = cls.cluster.create_token("admin", "admin")
        cls.cluster.show_token(cls.admin)

    def token(self, name):
        return self.cluster.create_token(name, "pub:**", "sub:**")

    def listed(self, query, at="n1"):
        response = self.cluster[at].client.get(f"/v1/connections?{query}")
        self.assertEqual(response.status, 200, response)
        return response.json()

    def socket(self, node, token, **subscription):
        socket = self.enterContext(WebSocket(self.cluster[node].http_port, headers=bearer(token)))
        socket.send_json({"op": "sub", "sid": 1, **subscription} if subscription else {"op": "ping", "rid": 1})
        socket.next_op("caught-up", "ack", "event")
        return socket

    def test_a_row_says_who_it_is_what_it_has_done_and_how_far_it_is_behind(self):
        token = self.token("rows")
        socket = self.socket("n2", token)
        for rid in range(5):
            socket.send_json({"op": "pub", "rid": rid, "topic": "rows/a", "data": "x" * 1000})
            socket.next_op("ack")
        # `behind` counts what n2 has applied, and a follower acknowledges before that.
        applied = self.cluster["n2"].client.get("/v1/events/rows/a")
        self.assertEqual(applied.status, 200, applied)
        socket.send_json({"op": "sub", "sid": 1, "topic": "rows/a", "from": "earliest", "credit": 2})
        socket.events(2)
        self.assertEqual(self.listed("principal=rows"), {"connections": [], "total": 0})
        (row,) = self.listed("principal=rows&all=true")["connections"]
        expected = {"node": "n2", "protocol": "websocket", "principal": "rows", "events_in": 5, "events_out": 2}
        expected |= {"address": "%s:%d" % socket.socket.getsockname(), "behind": 3}
        expected |= {"subscriptions": [{"topics": ["rows/a"], "behind": 3}]}
        self.assertEqual({name: row[name] for name in expected}, expected)
        self.assertTrue(5000 < row["bytes_in"] < 7000 and 2000 < row["bytes_out"] < 5000, row)

    def test_a_subscription_that_resumes_without_credit_is_behind_by_what_follows_its_cursor(self):
        socket = self.socket("n1", self.token("paused"))
        cursors = []
        for topic in ("paused/a", "paused/other") * 5:
            socket.send_json({"op": "pub", "rid": 1, "topic": topic, "data": 1})
            cursors.append(socket.next_op("ack")["cursor"])
        for sid, cursor in enumerate((cursors[-1], cursors[5])):
            socket.send_json({"op": "sub", "sid": sid, "topic": "paused/a", "from": f"after:{cursor}", "credit": 0})
            socket.next_op("subscribed")

        def behind():
            (row,) = self.listed("principal=paused&all=true")["connections"]
            return sorted(each["behind"] for each in row["subscriptions"])

        wait_until(lambda: behind() == [0, 2], 20, behind)

    def test_the_filter_by_topic_finds_patterns_and_streams(self):
        token = self.token("filter")
        self.socket("n1", token, topic="filter/*/a")
        self.socket("n1", token, topic="filter/other")
        stream = Stream(self.cluster["n3"].http_port, "/v1/events/filter/x/a", sse=True, headers=bearer(token))
        self.enterContext(stream).next_message()
        rows = self.listed("topic=filter/x/a&all=true")["connections"]
        self.assertEqual([(row["node"], row["protocol"]) for row in rows], [("n1", "websocket"), ("n3", "http")])

    def test_pages_of_all_members_have_each_connection_once_in_any_order(self):
        token = self.token("pages")
        for number in range(11):
            socket = self.socket(f"n{number % 3 + 1}", token)
            for rid in range(number):
                socket.send_json({"op": "pub", "rid": rid, "topic": "pages", "data": 1})
                socket.next_op("ack")
        for sort in ("id", "events_in"):
            pages = [self.listed(f"principal=pages&all=true&limit=2&sort={sort}")]
            while "next" in pages[-1]:
                pages.append(self.listed(f"principal=pages&all=true&limit=2&sort={sort}&after={pages[-1]['next']}"))
            counts = [row["events_in"] for page in pages for row in page["connections"]]
            self.assertEqual(counts if sort != "id" else sorted(counts, reverse=True), list(range(10, -1, -1)))
            self.assertEqual({page["total"] for page in pages}, {11})

    def test_the_command_line_closes_one_on_another_member(self):
        token = self.token("closed")
        gone, kept = self.socket("n3", token, topic="closed/a"), self.socket("n3", token)

        def weir(*words):
            environment = {**os.environ, "WEIR_TOKEN": self.admin, "WEIR_SERVER": self.cluster["n1"].http_address}
            return subprocess.run([binary(), "connection", *words], env=environment, capture_output=True, check=False)

        self.assertRegex(weir("ls", "--topic", "closed/a").stdout, rb"\nn3-\d+ +websocket +127.* closed .* closed/a\n")
        row = json.loads(weir("ls", "--topic", "closed/a", "-o", "ndjson").stdout)
        self.assertEqual(weir("close", row["id"]).returncode, 0)
        gone.close_code()
        wait_until(lambda: weir("close", row["id"]).returncode == 1, 30, "it is no longer there")
        kept.send_json({"op": "ping", "rid": 1})
        kept.next_op("ack")

    def test_a_member_that_does_not_respond_is_named(self):
        frozen = self.cluster.follower()
        frozen.freeze()
        self.addCleanup(frozen.thaw)
        self.assertEqual(self.listed("all=true", self.cluster.others(frozen)[0].name)["unreachable"], [frozen.name])

    def test_bad_parameters_are_refused(self):
        for query in ("sort=size", "limit=0", "limit=1001", "after=x", "all=maybe", "topic=a/*", "user=ann"):
            self.assertEqual(self.cluster["n1"].client.get(f"/v1/connections?{query}").status, 400, query)


if __name__ == "__main__":
    unittest.main()
