#!/usr/bin/env python3
"""What readers get of topics that are closed, removed or forgotten, and of the marks of events."""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import WAIT, ApiCase
from broker_client import Stream, Unreachable, send_raw, status_of
from cluster import TIME_FACTOR, Cluster, wait_until
from websocket_client import BINARY, WebSocket

BOUND_S = 30 * TIME_FACTOR


def news(source):
    """Returns the next event or control message of a stream or a WebSocket that is not `caught-up`, with its `op`."""
    while True:
        if isinstance(source, Stream):
            name, message = source.next_message()
            message["op"] = name or "event"
        else:
            message = source.next_json()
        if message["op"] not in ("subscribed", "caught-up"):
            return message


class EndingsCase(ApiCase):
    remember = "1h"

    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(1, start=False))
        cls.broker = cluster.brokers[0]
        # A heartbeat reads again, which would hide a missing wake-up.
        cls.broker.env = {"WEIR_EXPIRE_REMEMBER": cls.remember, "WEIR_LIMITS_HEARTBEAT_MS": "600000"}
        cluster.start_all()
        cluster.wait_for_leader()
        cluster.wait_for_level()

    def post(self, data, topic=None, **query):
        return self.ask(201, "POST", f"/v1/events/{topic or self.topic}", data, **query)

    def get(self, query, accept="application/json"):
        return self.broker.client.get(f"/v1/events/{self.topic}?{query}", headers={"Accept": accept}, timeout=BOUND_S)

    def delete(self):
        self.ask(200, "DELETE", f"/v1/topics/{self.topic}")

    def stream(self, query="", topic=None, sse=False, headers=None):
        path = f"/v1/events/{topic or self.topic}?follow=1&{query}".rstrip("&")
        headers = {"Prefer": "finished", **(headers or {})}
        return self.enterContext(Stream(self.broker.http_port, path, sse, headers, BOUND_S))

    def live_stream(self, query="", **options):
        stream = self.stream(query, **options)
        stream.until_control("caught-up")
        return stream

    def subscription(self, after="caught-up", **members):
        socket = self.socket()
        socket.send_json({"op": "sub", "sid": 1, "topic": self.topic, **members})
        socket.next_op(after)
        return socket

    def expect(self, source, op, **members):
        self.assert_has(news(source), op=op, **members)


class Marks(EndingsCase):
    def test_every_format_shows_them_and_none_as_headers(self):
        events = [{"key": "k", "ttl": "90m", "data": 1}, {"last": True, "data": 2}]
        self.ask(201, "POST", "/v1/batch", {"publish": [{"topic": self.topic, **event} for event in events]})
        page = self.get("").json()["events"]
        batch = page[0]["batch"]["id"]
        self.assertRegex(batch, "^[0-9a-f]{16}$")
        socket = self.subscription("subscribed", **{"from": 0})
        for first, second in (page, self.stored(), self.stream("from=0", sse=True).take(2), socket.events(2)):
            self.assert_has(first, ttl="90m", last="missing", batch={"id": batch, "index": 0, "size": 2})
            self.assert_has(second, ttl="missing", last=True, batch={"id": batch, "index": 1, "size": 2})
            self.assertFalse({"headers", "raw_headers"} & {*first, *second})
        first, second = self.get("", "application/cloudevents-batch+json").json()
        self.assert_has(first, weirttl="90m", weirlast="missing", weirbatch=batch, weirbatchindex=0, weirbatchsize=2)
        self.assert_has(second, weirttl="missing", weirlast=True, weirbatchindex=1)
        first, second = (self.get(f"limit=1&from={n}", "application/octet-stream").headers for n in (0, 1))
        self.assertEqual((first["weir-ttl"], first["weir-batch"], second["weir-last"]), ("90m", f"{batch} 0 2", "true"))
        self.assertEqual([name for name in (*first, *second) if name.startswith("weir-h-")], [])

    def test_headers_with_their_names_stay_headers(self):
        raw = [{"name": "weir-last", "value": "a"}, {"name": "$:weir-ttl", "value": "5"}]
        self.ask(
            201, "POST", "/v1/batch", {"publish": [{"topic": self.topic, "data": 1, "last": True, "raw_headers": raw}]}
        )
        self.assert_has(self.stored()[0], last=True, ttl="missing", headers={"weir-last": "a"}, raw_headers=raw)


class Closed(EndingsCase):
    def test_an_event_source_finishes_and_its_reconnect_gets_204(self):
        stream = self.live_stream(sse=True)
        self.post(1, last=1)
        self.expect(stream, "event", last=True)
        resumes = [("", stream.last_id)]
        self.expect(stream, "finished")
        self.assertRaisesRegex(Unreachable, "ended", stream.next_message)
        for query in ("from=latest", "from=1", "from=0&key=other", "until=7"):
            late = self.stream(query, sse=True)
            self.expect(late, "finished")
            resumes.append((query, late.last_id))
        for query, last_id in resumes:
            self.assertEqual(self.stream(query, sse=True, headers={"Last-Event-ID": last_id}).status, 204, query)

    def test_other_streams_end_only_if_they_ask(self):
        asking = [self.live_stream("until=last"), self.subscription(until="last")]
        others = [self.live_stream(), self.subscription()]
        cursor = self.post(1, last=1)["cursor"]
        for source in asking + others:
            self.expect(source, "event", last=True)
        for source in asking:
            self.expect(source, "finished", cursor=cursor)
        self.delete()
        for source in others:
            self.expect(source, "removed")

    def test_a_binary_subscription_ends_too(self):
        self.post(1, last=1)
        path = f"/v1/events/{self.topic}?from=0&until=last"
        with WebSocket(self.broker.http_port, path, {"Sec-WebSocket-Protocol": "weir.bin.v1"}) as socket:
            socket.next_op("subscribed")
            opcode, message = socket.next_frame()
            self.assertEqual((opcode, b"$:weir-last" in message), (BINARY, True))
            self.expect(socket, "finished")

    def test_until_last_works_from_any_start(self):
        self.publish(["a1", "b1", "a2"])
        cursor = self.post("c1", key="c", last=1)["cursor"]
        starts = {"0": [0, 1, 2, 3], "-2": [2, 3], "state": [1, 2, 3], "-1&key=a": [2], f"after:{cursor}": []}
        for start, offsets in starts.items():
            events = self.stream(f"until=last&from={start}").until_control("finished")
            self.assertEqual([event["offset"] for event in events], offsets, start)
        self.assertEqual(len(self.get("follow=1&from=0&until=last", "text/plain").body.splitlines()), 4)

    def test_a_long_topic_is_read_to_its_end(self):
        for _ in range(3):
            self.publish(range(900))
        self.post(1, last=1)
        self.assertEqual(len(self.stream("from=0&until=last").until_control("finished")), 2701)
        transfer = self.get("until=last", "application/x-ndjson")
        self.assertEqual((len(transfer.lines()), transfer.headers["weir-closed"]), (2701, "true"))

    def test_a_long_poll_does_not_wait(self):
        self.post(1)
        self.assertNotIn("weir-closed", self.get("").headers)
        self.post(2, last=1)
        head = self.broker.client.request("HEAD", f"/v1/events/{self.topic}")
        responses = (self.get("from=2&wait=5m"), self.get("limit=1"), self.get("order=desc"), head)
        self.assertEqual([one.status for one in responses], [204, 200, 200, 200])
        self.assertEqual({one.headers["weir-closed"] for one in responses}, {"true"})

    def test_readers_of_patterns_continue(self):
        stream = self.live_stream(topic=f"{self.topic}/*", sse=True)
        self.post(1, f"{self.topic}/a", last=1)
        self.expect(stream, "event", last=True)
        self.ask(200, "DELETE", f"/v1/topics/{self.topic}/a")
        self.post(2, f"{self.topic}/b")
        self.expect(stream, "event", data=2)
        problem = self.refused(400, "bad-request", "GET", f"/v1/events/{self.topic}/*", until="last")
        self.assertIn("one topic", problem["detail"])


class Removed(EndingsCase):
    def test_streams_hear_of_each_deletion_and_continue(self):
        sources = [self.live_stream(), self.live_stream(sse=True), self.subscription(), self.subscription(until="last")]
        for offset in range(20):
            self.post(offset)
            for source in sources:
                self.expect(source, "event", offset=offset)
            self.delete()
            for source in sources:
                self.expect(source, "removed", topic=self.topic, cause="deleted")

    def test_so_do_those_of_a_partition_without_events(self):
        self.ask(201, "PUT", f"/v1/topics/{self.topic}", {"partitions": 3})
        sources = [self.subscription(), self.subscription(partition=0), self.subscription(partition=2)]
        self.delete()
        for source in sources:
            self.expect(source, "removed", topic=self.topic)

    def test_it_comes_between_the_gap_and_new_events(self):
        socket = self.subscription("subscribed", credit=0)
        self.publish([1, 2])
        self.delete()
        self.post(3)
        socket.send_json({"op": "credit", "sid": 1, "n": 9})
        self.expect(socket, "gap", missing={"topic": self.topic, "from": 0, "to": 1})
        self.expect(socket, "removed")
        self.expect(socket, "event", data=3)

    def test_a_reader_that_was_away_hears_of_it_but_no_new_one(self):
        cursor = self.post(1)["cursor"]
        self.delete()
        self.expect(self.stream(f"from=after:{cursor}&until=last"), "removed", cause="deleted")
        fresh = self.stream("from=earliest&until=last")
        self.post(2)
        self.expect(fresh, "event", data=2)

    def test_an_expiry_is_named_as_the_cause(self):
        self.publish([1, 2])
        stream = self.live_stream()
        self.ask(200, "PATCH", f"/v1/topics/{self.topic}", {"expire": "1s"})
        self.expect(stream, "removed", topic=self.topic, cause="expired")
        self.expect(self.stream("from=1"), "gap", cause="expired", missing={"topic": self.topic, "from": 1, "to": 1})


class Forgotten(EndingsCase):
    remember = "1s"

    def setUp(self):
        super().setUp()
        self.pattern, self.topic = f"{self.group}/**", f"{self.group}/a"
        self.set_expire("1h")

    def set_expire(self, expire):
        self.assertLess(self.request("PUT", f"/v1/topics/{self.pattern}", {"expire": expire}).status, 300)

    def forget(self):
        def has_no_offsets():
            return self.get("from=latest&missing=empty").headers["weir-next"] == "0"

        self.set_expire("1s")
        wait_until(has_no_offsets, BOUND_S, "the topic is forgotten", 0.05)
        self.set_expire("1h")

    def test_live_readers_get_the_new_topic_from_offset_0(self):
        self.publish([1, 2, 3])
        sources = [self.live_stream(f"from={start}") for start in ("earliest", "latest", 3)]
        sources.append(self.subscription(**{"from": 3}))
        self.forget()
        self.publish([4, 5])
        for source in sources:
            self.expect(source, "removed", cause="expired")
            self.expect(source, "event", offset=0, data=4)
            self.expect(source, "event", offset=1, data=5)

    def test_readers_that_lag_get_a_gap_and_all_new_events(self):
        cursor = self.post(1)["cursor"]
        self.publish([2, 3, 4])
        paused = self.subscription("subscribed", credit=0, **{"from": 3})
        self.forget()
        problem = self.get(f"from=3&wait={WAIT}").json()
        self.assert_has(problem, status=410, cause="expired", topic=self.pattern)
        self.assertEqual(set(problem["missing"]), {"from_position", "to_position"})
        self.post(5)
        self.assertEqual([event["data"] for event in self.get(f"from=after:{problem['cursor']}").json()["events"]], [5])
        paused.send_json({"op": "credit", "sid": 1, "n": 9})
        for source in (paused, self.stream(f"from=after:{cursor}"), self.stream("from=3")):
            self.expect(source, "gap", cause="expired", topic=self.pattern)
            if source is paused:
                self.expect(source, "removed", cause="expired")
            self.expect(source, "event", offset=0, data=5)
        for start in ("0", "earliest", "-9", "state"):
            self.expect(self.stream(f"from={start}"), "event", offset=0, data=5)

    def test_the_topics_of_another_parent_are_no_gap(self):
        mine, theirs = f"{self.group}/ann/1", f"{self.group}/bob/1"
        self.ask(201, "PUT", f"/v1/topics/{mine}", {"expire": "off"})
        cursor = self.post(1, mine)["cursor"]
        self.topic = theirs
        self.post(2)
        self.forget()
        self.post(3, mine)
        self.expect(self.stream(f"from=after:{cursor}", f"{self.group}/ann/*"), "event", data=3)
        self.expect(self.stream(f"from=after:{cursor}", f"{self.group}/bob/*"), "gap", cause="expired")

    def test_a_backward_reader_does_not_take_the_tail_for_the_whole(self):
        self.publish([1, 2, 3])
        older = f"order=desc&from=before:{self.get('order=desc&limit=1').json()['cursor']}"
        self.forget()
        self.assertEqual(self.get(older).status, 404)
        self.assert_has(self.get(f"{older}&missing=empty").json(), status=410, cause="expired")
        newest = self.post(4)["cursor"]
        problem = self.get(older).json()
        self.assert_has(problem, status=410, cause="expired")
        for cursor in (newest, problem["cursor"]):
            self.assertEqual(self.get(f"order=desc&from=before:{cursor}").json()["events"], [])

    def test_idle_readers_and_their_cursors_get_no_gap(self):
        pattern, topic = f"{self.group}/idle/*", f"{self.group}/idle/1"
        stream, socket = self.live_stream(topic=pattern, sse=True), self.subscription(topic=topic)
        self.post(1)
        self.forget()
        stream.until_control("caught-up")
        cursors = (stream.last_id, socket.next_op("caught-up")["cursor"])
        self.post(2, topic)
        for source in (stream, socket, *(self.stream(f"from=after:{cursor}", pattern) for cursor in cursors)):
            self.expect(source, "event", data=2)


class CountingBack(EndingsCase):
    def test_a_long_search_ends_when_its_client_leaves(self):
        self.post("rare", key="rare")
        for _ in range(100):
            self.assertEqual(self.broker.client.publish_lines(self.topic, [{"data": 0}] * 1000).status, 201)

        def status_after_half_close(until):
            request = f"GET /v1/events/{self.topic}?key=rare&from=-1&until={until} HTTP/1.1\r\nHost: localhost\r\n\r\n"
            return status_of(send_raw(self.broker.http_port, request.encode(), BOUND_S, half_close=True)[0])

        self.assertEqual(status_after_half_close(5000), 200)
        wait_until(lambda: status_after_half_close(100_000) == 503, BOUND_S, "the search is abandoned")
        self.assertEqual(self.get("key=rare&from=-1&until=100000").json()["events"][0]["data"], "rare")


if __name__ == "__main__":
    unittest.main()
