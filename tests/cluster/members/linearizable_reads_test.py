#!/usr/bin/env python3
"""A default read on any node includes every write that was acknowledged before it began, or it fails."""

import hashlib
import json
import socket
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient, Stream, Unreachable, status_of
from cluster import LOOPBACK, TIME_FACTOR, Cluster, wait_until
from limping import WiredCluster, is_ready, store
from secrets_in_output import new_token
from websocket_client import TEXT, WebSocket, frame

BOUND_S = 30 * TIME_FACTOR
PATIENT = ("--election-timeout-min-ms", "2000", "--election-timeout-max-ms", "4000")
BINARY_PROTOCOL = {"Sec-WebSocket-Protocol": "weir.bin.v1"}


def cursor_at_caught_up(stream):
    while (message := stream.next_message())[0] != "caught-up":
        assert message[0] is None, message
    return message[1]["cursor"]


class BehindTheLeader(unittest.TestCase):
    """The follower hears of each write a while after it was acknowledged."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(WiredCluster(*PATIENT))
        cls.leader, cls.follower = cls.cluster.wait_for_leader(), cls.cluster.follower()
        wait_until(lambda: is_ready(cls.follower), 30, "the follower is ready", 0.05)
        cls.cluster.wires[cls.leader, cls.follower].delay_s = 0.2

    def setUp(self):
        self.topic = self._testMethodName
        self.count = 0

    def write(self, method, path, body=None):
        response = self.leader.client.request(method, f"/v1/{path}", body)
        self.assertLess(response.status, 300, repr(response))
        return response

    def publish(self):
        self.count += 1
        return self.write("POST", f"events/{self.topic}?key=k&id=e-{self.count}", str(self.count)).json()

    def read(self, path, **options):
        response = self.follower.client.get(f"/v1/{path}", **options)
        self.assertEqual((response.status, response.headers.get("weir-stale")), (200, None), repr(response))
        return response

    def test_events(self):
        self.publish()
        for query in ("", "?limit=100", "?from=-1", "?from=state", "?wait=1s", "?order=desc&limit=1"):
            with self.subTest(query):
                stored = self.publish()
                self.assertEqual(self.read(f"events/{self.topic}{query}").lines()[-1]["id"], stored["id"])
        self.publish()
        head = self.follower.client.request("HEAD", f"/v1/events/{self.topic}")
        self.assertEqual(head.headers["weir-next"], str(self.count))

    def test_keys_ids_and_counts(self):
        self.publish()
        shown = {
            f"keys/{self.topic}?key=k": lambda found: found["offset"] + 1,
            f"ids/{self.topic}?id=e-3": lambda found: found["offset"] + 1,
            f"topics/{self.topic}": lambda found: found["next_offset"],
            f"topics?prefix={self.topic}": lambda found: found["topics"][0]["next_offset"],
        }
        for path, count_in in shown.items():
            self.publish()
            self.assertEqual(count_in(self.read(path).json()), self.count, path)

    def test_what_is_declared(self):
        name = self.topic
        changes = [
            ("PUT", f"groups/{name}", json.dumps({"pattern": name}), "groups"),
            ("PUT", f"topics/{name}/*", '{"quota":{"bytes":"1MiB"}}', "defaults"),
            ("POST", f"events/{name}?delay=1h&id={name}", "1", f"delayed/{name}"),
        ]
        for method, path, body, listing in changes:
            self.write(method, path, body)
            self.assertIn(name, self.read(listing).body.decode(), listing)
        self.write("POST", f"events/{name}/counted", "1")
        self.assertEqual(self.read(f"usage/{name}/*").json()["usage"][0]["topics"], 1)
        self.write("DELETE", f"groups/{name}")
        self.assertEqual(self.follower.client.get(f"/v1/groups/{name}").status, 404)

    def test_streams(self):
        for sse in (True, False):
            for start in ("earliest", "latest", "state"):
                stored = self.publish()
                path = f"/v1/events/{self.topic}?follow=1&from={start}"
                with self.subTest(start, sse=sse), Stream(self.follower.http_port, path, sse) as stream:
                    self.assertEqual(cursor_at_caught_up(stream), stored["cursor"])

    def test_subscriptions(self):
        for headers in ({}, BINARY_PROTOCOL):
            with self.subTest(headers), WebSocket(self.follower.http_port, headers=headers) as ws:
                for sid, start in enumerate(("latest", "earliest")):
                    stored = self.publish()
                    ws.send_json({"op": "sub", "sid": sid, "topic": self.topic, "from": start})
                    while (message := ws.next_op("caught-up"))["sid"] != sid:
                        pass
                    self.assertEqual(message["cursor"], stored["cursor"])

    def test_a_stale_read_waits_for_a_cursor_that_it_names(self):
        self.publish()
        path = f"keys/{self.topic}?key=k&consistency=stale"
        stored = self.publish()
        self.assertEqual(self.read(path, headers={"Weir-Min-Cursor": stored["cursor"]}).json()["id"], stored["id"])


class Faults(unittest.TestCase):
    def test_a_follower_that_lags_lists_new_tokens_and_accepts_the_first(self):
        with WiredCluster(*PATIENT) as cluster:
            leader, follower = cluster.wait_for_leader(), cluster.follower()
            wait_until(lambda: is_ready(follower), 30, "the follower is ready", 0.05)
            self.assertEqual(follower.client.get("/v1/tokens").json()["tokens"], [])
            cluster.wires[leader, follower].delay_s = 0.2
            for name in ("first", "second"):
                token = new_token(name)
                body = json.dumps({"allow": ["admin"], "digest": hashlib.sha256(token.encode()).hexdigest()})
                self.assertEqual(leader.client.request("PUT", f"/v1/tokens/{name}", body).status, 201)
                cluster.show_token(leader.client.token or token)
                response = follower.client.get("/v1/tokens")
                self.assertEqual(response.status, 200, repr(response))
                self.assertIn(name, [each["name"] for each in response.json()["tokens"]])

    def test_a_subscription_from_latest_gets_the_publish_that_follows_it_on_its_socket(self):
        with Cluster(3) as cluster:
            for broker in cluster:
                for number in range(20):
                    sub = {"op": "sub", "sid": 1, "topic": "t"}
                    pub = {"op": "pub", "rid": 2, "topic": "t", "data": number}
                    with WebSocket(broker.http_port) as ws:
                        ws.send_bytes(b"".join(frame(TEXT, json.dumps(one).encode()) for one in (sub, pub)))
                        self.assertEqual(ws.next_op("subscribed", "ack")["op"], "subscribed")
                        self.assertEqual(ws.next_op("event")["data"], number)

    def test_a_node_that_was_paused_reads_what_it_has_missed(self):  # FAULTS 16
        with Cluster(3) as cluster:
            store(cluster.wait_for_leader(), "first")
            for number, choose in enumerate((cluster.wait_for_leader, cluster.follower)):
                paused = choose()
                self.assertEqual(paused.client.get("/v1/keys/t").status, 200)
                connection = paused.client.connection
                paused.freeze()
                store(cluster.wait_for_leader(cluster.others(paused)), f"missed-{number}")
                connection.request("GET", "/v1/keys/t?timeout=30s")
                paused.thaw()
                self.assertEqual(json.load(connection.getresponse())["id"], f"missed-{number}")

    def test_no_read_fails_when_the_leader_is_killed(self):
        with Cluster(3) as cluster, ThreadPoolExecutor(2) as pool:
            leader = cluster.wait_for_leader()
            survivors = cluster.others(leader)
            acknowledged, done = [leader.client.publish("t", "x").json()["offset"]], threading.Event()
            seen = dict.fromkeys(survivors, -1)

            def read_on(broker):
                with closing(BrokerClient(broker.http_port)) as client:
                    while not done.is_set():
                        least = acknowledged[-1]
                        response = client.get("/v1/keys/t?timeout=30s", timeout=BOUND_S)
                        self.assertEqual(response.status, 200, repr(response))
                        seen[broker] = response.json()["offset"]
                        self.assertGreaterEqual(seen[broker], least)

            def have_read_all():
                return min(seen.values()) >= acknowledged[-1] or any(reader.done() for reader in readers)

            readers = [pool.submit(read_on, broker) for broker in survivors]
            try:
                wait_until(have_read_all, 30, "both read")
                leader.kill()
                store(survivors[0], "after")
                acknowledged.append(survivors[0].client.find_id("t", "after").json()["offset"])
                wait_until(have_read_all, 30, "both read the next leader's event")
            finally:
                done.set()
            for reader in readers:
                reader.result()

    def test_reads_that_wait_together_share_their_messages(self):
        with WiredCluster() as cluster:
            leader, follower = cluster.wait_for_leader(), cluster.follower()
            store(follower, "a")
            request = f"GET /v1/keys/t?consistency=linear HTTP/1.1\r\nHost: {follower.http_address}\r\n\r\n".encode()
            readers = [self.enterContext(socket.create_connection((LOOPBACK, follower.http_port))) for _ in range(200)]
            wire = cluster.wires[follower, leader]

            def bytes_for(count, together):
                before = wire.bytes
                for first in range(0, count, together):
                    follower.freeze()  # so that they arrive together, however fast the machine is
                    for reader in readers[first : first + together]:
                        reader.sendall(request)
                    follower.thaw()
                    for reader in readers[first : first + together]:
                        self.assertEqual(status_of(reader.recv(65_536)), 200)
                return wire.bytes - before

            one_by_one = bytes_for(200, together=1)
            self.assertLess(min(bytes_for(200, together=200) for _ in range(5)), one_by_one / 2)


class WithoutAMajority(unittest.TestCase):
    """The last member does not know that it is stale. current_reads_test.py has one that does."""

    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(3, start=False))
        for broker in cluster:
            broker.extra = ["--stale-after-ms", "off"]
        cluster.start_all()
        cls.last = cluster.follower()
        store(cls.last, "a")
        cls.cursor = cls.last.client.get("/v1/keys/t").json()["cursor"]
        for broker in cluster.others(cls.last):
            broker.kill()
        wait_until(lambda: cls.last.status()["leader"] is None, 30, "it knows no leader", 0.05)

    def test_a_read_fails_after_its_timeout_and_names_the_way_out(self):
        paths = ["events/t?", "keys/t?", "ids/t?id=a&", "topics?", "topics/t?", "defaults?", "groups?", "tokens?"]
        for path in paths:
            response = self.last.client.get(f"/v1/{path}timeout=50ms")
            self.assertEqual((response.status, response.json()["safe_to_retry"]), (503, True), path)
            self.assertIn("consistency=stale", response.json()["detail"])
            response = self.last.client.get(f"/v1/{path}consistency=stale")
            self.assertEqual((response.status, response.headers.get("weir-stale")), (200, "true"), path)

    def test_what_diagnoses_takes_no_barrier(self):
        for path in ("/healthz", "/metrics", "/v1/cluster", "/v1/session"):
            self.assertEqual(self.last.client.get(path).status, 200, path)

    def test_a_stream_gets_goaway_with_the_cursor_that_it_came_with(self):
        for sse in (True, False):
            for start, cursor in (("latest", None), ("earliest", None), (f"after:{self.cursor}", self.cursor)):
                path = f"/v1/events/t?follow=1&from={start}&timeout={1200 if start == 'latest' else 50}ms"
                with self.subTest(start, sse=sse), Stream(self.last.http_port, path, sse) as stream:
                    name, message = stream.next_message()
                    self.assertEqual((stream.status, name, message["cursor"]), (200, "goaway", cursor))
                    self.assertEqual(stream.last_id, cursor if sse else None)
                    self.assertRaises(Unreachable, stream.next_message)

    def test_a_socket_gets_goaway_unless_its_subscriptions_are_stale(self):
        with WebSocket(self.last.http_port, timeout=BOUND_S) as ws:
            ws.send_json({"op": "sub", "sid": 1, "topic": "t", "from": "earliest", "consistency": "stale"})
            self.assertEqual(ws.next_op("event")["id"], "a")
            ws.next_op("caught-up")
            ws.send_json({"op": "sub", "sid": 2, "topic": "t", "consistency": "committed"})
            self.assertEqual(ws.next_json()["problem"]["status"], 400)
            ws.send_json({"op": "sub", "sid": 2, "topic": "t"})
            message = ws.next_json()
            self.assertEqual((message["op"], message["cursors"]), ("goaway", {"1": self.cursor, "2": None}))
            self.assertEqual(ws.close_code(), 1001)


if __name__ == "__main__":
    unittest.main(verbosity=2)
