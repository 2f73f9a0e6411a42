#!/usr/bin/env python3
"""A response has all that was asked for, or shows that it has not (docs/api/reading.md#pages-and-streams)."""

import http.client
import json
import socket
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import LOOPBACK, TIME_FACTOR
from command_case import CommandCase

PAGE_EVENTS = 1000
LINE_FORMATS = ("application/x-ndjson", "text/plain")


class Case(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()

    def setUp(self):
        super().setUp()
        self.events = f"/v1/events/{self.topic}"
        self.publish(range(PAGE_EVENTS + 1))


class Pages(Case):
    def has_more(self, **query):
        response = self.request("GET", self.events, **query)
        self.assertIn(response.status, (200, 204), response)
        return response.headers.get("weir-more") == "true"

    def test_a_page_that_ends_early_says_so(self):
        for query in {"limit": 5}, {"wait": "1s"}, {"limit": 5000, "max_bytes": 10}, {"order": "desc"}:
            self.assertTrue(self.has_more(**query), query)

    def test_one_that_reaches_the_end_of_its_read_does_not(self):
        for query in (
            {"limit": 5000},
            {"limit": 5, "until": 2},
            {"from": 999},
            {"from": "latest", "wait": "1ms"},
            {"from": 3, "order": "desc"},
        ):
            self.assertFalse(self.has_more(**query), query)


class HttpOneDotZero(Case):
    def get(self, query="", accept="text/plain"):
        """Returns the response once its head has come."""
        connection = self.enterContext(socket.create_connection((LOOPBACK, self.broker.http_port), 60 * TIME_FACTOR))
        connection.sendall(f"GET {self.events}?{query} HTTP/1.0\r\nAccept: {accept}\r\n\r\n".encode())
        response = self.enterContext(http.client.HTTPResponse(connection))
        response.begin()
        return response

    def test_a_transfer_beyond_one_page_is_refused(self):
        for accept in LINE_FORMATS:
            response = self.get(accept=accept)
            problem = json.load(response)
            self.assertEqual((response.status, problem["reason"]), (400, "needs-http-1.1"))
            self.assertIn("proxy_http_version 1.1", problem["detail"])

    def test_a_shorter_one_and_a_page_have_their_length(self):
        for query, count in ("from=1", PAGE_EVENTS), ("limit=5000", PAGE_EVENTS + 1):
            for accept in LINE_FORMATS:
                response = self.get(query, accept)
                body = response.read()
                self.assertEqual((len(body.splitlines()), len(body)), (count, int(response.headers["content-length"])))

    def test_a_stream_ends_in_order_only_if_it_is_complete(self):
        whole = self.get(f"follow=1&from=0&until={PAGE_EVENTS}")
        self.assertEqual(len(whole.read().splitlines()), PAGE_EVENTS + 1)
        for end in self.broker.terminate, self.broker.kill:
            cut = self.get("follow=1&from=0&until=5000")
            self.assertEqual(cut.readline(), b"0\n")
            end()
            self.broker.start()
            self.cluster.wait_for_leader()
            self.assertRaises(ConnectionResetError, cut.read)


if __name__ == "__main__":
    unittest.main(verbosity=2)
