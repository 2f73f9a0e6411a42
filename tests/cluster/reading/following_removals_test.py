#!/usr/bin/env python3
"""Streams that follow removals, over each transport and in `weir sub` (docs/api/reading.md#following-removals)."""

import json
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import Stream
from cluster import TIME_FACTOR, Cluster, binary
from purging import weir_purge
from websocket_client import WebSocket


class FollowingRemovals(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Cluster(1)).brokers[0]

    def setUp(self):
        self.prefix = self._testMethodName[-40:]
        self.topic = f"{self.prefix}/chat"
        events = [{"key": key, "data": key} for key in "aba"]
        self.events = self.broker.client.publish_lines(self.topic, events).json()["results"]
        self.cursor = f"{self.broker.status()['epoch']}.{self.events[-1]['position']}"

    def delete(self, path):
        response = self.broker.client.request("DELETE", "/v1/" + path)
        self.assertEqual(response.status, 200, response)

    def stream(self, query, **options):
        path = f"/v1/events/{self.prefix}/*?follow=1&{query}"
        return self.enterContext(Stream(self.broker.http_port, path, **options))

    def check_retracted(self, notice, offsets):
        positions = [self.events[offset]["position"] for offset in offsets]
        members = {name: value for name, value in notice.items() if name not in ("op", "sid", "control", "cursor")}
        self.assertEqual(members, {"topic": self.topic, "offsets": offsets, "positions": positions})

    def test_each_transport_is_told_whatever_its_filter(self):
        plain = self.stream("")
        streams = [self.stream("removals=1&key=b"), self.stream("removals=1&until=2999-01-01", sse=True)]
        for stream in (plain, *streams):
            stream.until_control("caught-up")
        sockets = []
        for protocol in ("weir.json.v1", "weir.bin.v1"):
            socket = self.enterContext(WebSocket(self.broker.http_port, headers={"Sec-WebSocket-Protocol": protocol}))
            socket.send_json({"op": "sub", "sid": 1, "topic": f"{self.prefix}/*", "removals": True})
            socket.next_op("caught-up")
            sockets.append(socket)
        self.delete(f"events/{self.topic}?key=a")
        self.delete(f"topics/{self.topic}")
        for stream in streams:
            (first, retracted), (second, removed) = stream.next_message(), stream.next_message()
            self.assertEqual((first, second), ("retracted", "removed"))
            self.check_retracted(retracted, [0, 2])
            self.assertEqual((removed["topic"], removed["cause"]), (self.topic, "deleted"))
        self.assertEqual(streams[1].last_id, removed["cursor"])
        for socket in sockets:
            self.check_retracted(socket.next_op("retracted"), [0, 2])
            self.assertEqual(socket.next_op("removed")["topic"], self.topic)
        self.broker.client.publish(self.topic, "next")
        self.assertIsNone(plain.next_message()[0])

    def test_a_reader_gets_what_it_has_missed_once_also_after_a_purge(self):
        for offset in (1, 0):
            self.delete(f"events/{self.topic}?offset={offset}")
        weir_purge(self.broker)
        cursor = self.cursor
        for offset in (1, 0):
            _, notice = self.stream(f"removals=1&from=after:{cursor}").next_message()
            self.check_retracted(notice, [offset])
            cursor = notice["cursor"]
        self.assertEqual(self.stream(f"removals=1&from=after:{cursor}").next_message()[0], "caught-up")

    def test_the_erased_key_of_a_closed_compacted_topic_is_announced(self):
        response = self.broker.client.request("PUT", f"/v1/topics/{self.topic}", '{"compact":true}')
        self.assertEqual(response.status, 200, response)
        self.broker.client.publish_lines(self.topic, [{"key": "b", "data": "b", "last": True}])
        stream = self.stream("removals=1")
        stream.until_control("caught-up")
        self.delete(f"keys/{self.topic}?key=a")
        self.check_retracted(stream.next_message()[1], [0, 2])

    def test_weir_sub_prints_a_notice_among_the_events(self):
        self.delete(f"events/{self.topic}?offset=1")
        self.broker.client.publish(self.topic, "next")
        line = [binary(), "sub", self.topic, "--removals", "--from", f"after:{self.cursor}", "--count", "1"]
        line += ["-o", "ndjson", "--server", self.broker.http_address]
        printed = subprocess.run(line, capture_output=True, timeout=60 * TIME_FACTOR, check=True).stdout
        notice, event = map(json.loads, printed.splitlines())
        self.check_retracted(notice, [1])
        self.assertEqual((notice["control"], event["data"]), ("retracted", "next"))

    def test_a_read_without_control_messages_refuses_it(self):
        for query, accept in (("removals=1", "*/*"), ("removals=1&follow=1", "text/plain"), ("removals=x", "*/*")):
            response = self.broker.client.get(f"/v1/events/{self.topic}?{query}", headers={"Accept": accept})
            self.assertEqual(response.status, 400, response)


if __name__ == "__main__":
    unittest.main()
