#!/usr/bin/env python3
"""Users in rooms of 50 hold their keys on raw sockets (docs/api/websocket.md#held-keys). $WEIR_HOLDERS: how many;
$WEIR_HOLD_SECONDS: for how long. tests/sim/holders.hpp has the faults."""

import json
import os
import resource
import selectors
import sys
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Cluster  # noqa: E402  (the path comes first)
from websocket_client import PING, PONG, TEXT, WebSocket, frame  # noqa: E402

HOLDERS = int(os.environ.get("WEIR_HOLDERS", "150"))
ROOM = 50
TTL_S = 5 * TIME_FACTOR
HOLD_S = float(os.environ.get("WEIR_HOLD_SECONDS", 2.4 * TTL_S))


class User:
    """Follows who is in its room, and is there itself."""

    def __init__(self, number, broker):
        self.key, topic = f"user-{number}", f"online/{number // ROOM}"
        self.room = set()
        self.leaves = []
        self.link = WebSocket(broker.http_port)
        self.link.send_json({"op": "sub", "sid": 1, "topic": topic, "from": "earliest"})
        ttl = f"{int(TTL_S * 1000)}ms"
        self.link.send_json({"op": "pub", "topic": topic, "key": self.key, "ttl": ttl, "hold": True, "data": {}})

    def read(self):
        while True:
            opcode, payload = self.link.next_frame()
            if opcode == PING:
                self.link.send_bytes(frame(PONG, payload))
            else:
                assert opcode == TEXT, (opcode, payload)
                self.take(json.loads(payload))
            if not self.link.buffer:
                return

    def take(self, message):
        assert message["op"] in ("subscribed", "caught-up", "ack", "event"), message
        if message.get("tombstone"):
            self.leaves.append(message["key"])
        elif message["op"] == "event":
            self.room.add(message["key"])


class Rooms(unittest.TestCase):
    def setUp(self):
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        self.cluster = self.enterContext(Cluster(3))
        self.cluster.wait_for_level()
        self.sockets = self.enterContext(selectors.DefaultSelector())

    def join(self, number):
        user = User(number, self.cluster.brokers[number % 3])
        self.enterContext(user.link)
        self.sockets.register(user.link.socket, selectors.EVENT_READ, user)
        self.read(0)
        return user

    def read(self, wait_s):
        for ready, _ in self.sockets.select(wait_s):
            ready.data.read()

    def read_until(self, condition, what):
        end = time.monotonic() + 60 * TIME_FACTOR
        while not condition():
            self.assertLess(time.monotonic(), end, what)
            self.read(0.2)

    def log_end(self):
        state = self.cluster.wait_for_leader().status()
        return state["term"], state["last_index"]

    def test_holders_append_nothing_and_only_those_who_close_leave(self):
        users = [self.join(number) for number in range(HOLDERS)]
        self.read_until(lambda: all(len(user.room) == ROOM for user in users), "everybody sees the whole room")
        self.read_until(lambda: sum(broker.metric("weir_held_keys") for broker in self.cluster) == HOLDERS, "all hold")
        term, index = self.log_end()
        end = time.monotonic() + HOLD_S
        while time.monotonic() < end:
            self.read(0.2)
        later_term, later_index = self.log_end()
        print(f"{HOLDERS} holders, {HOLD_S} s: entries {index} to {later_index}, terms {term} to {later_term}")
        self.assertLessEqual(later_index - index, later_term - term, "only an election appends an entry")
        self.assertEqual([user.key for user in users if user.leaves], [])

        gone, staying = users[:3], users[3:]
        for user in gone:
            self.sockets.unregister(user.link.socket)
            user.link.socket.close()
        self.read_until(lambda: all(len(user.leaves) >= len(gone) for user in users[3:ROOM]), "their room is told")
        self.assertEqual({key for user in staying for key in user.leaves}, {user.key for user in gone})


if __name__ == "__main__":
    unittest.main()
