"""The WebSocket subscribers of the soak test. Each resumes on the next member as docs/api/websocket.md#resume says, and
must end with exactly the events of the topic."""

import contextlib
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, wait_until
from soak_features import BOUND_S, Feature
from websocket_client import Closed, WebSocket

# Longer than a freeze, so that it is the broker that ends most connections.
SILENCE_S = 5 * TIME_FACTOR


class TopicSubscriber(Feature):
    """It names the topic, and reads as fast as it can."""

    pace_s = 0.05
    request = {"topic": "soak/log"}

    def __init__(self, soak):
        super().__init__(soak)
        self.events = []
        self.cursor = None

    def run(self):
        """It goes on until the check, for the events that others publish while they finish."""
        try:
            while not self.stopping.wait(self.pace_s):
                with contextlib.suppress(Closed, OSError):
                    self.follow(self.dice.choice(self.ports[:]))
        except Exception as error:
            self.surprises.append(f"{type(self).__name__}: {error!r}")

    def follow(self, port):
        with WebSocket(port, "/v1/ws?prefer=full-cursors", timeout=SILENCE_S) as socket:
            if socket.status != 101:
                return
            start = f"after:{self.cursor}" if self.cursor else "earliest"
            socket.send_json({"op": "sub", "sid": 1, "from": start, **self.request})
            while not self.stopping.is_set() and self.take(socket, socket.next_json()):
                pass

    def take(self, socket, message):
        """Returns whether the subscription continues."""
        if message["op"] == "error":
            assert message["problem"]["status"] in (503, 504), message
            return False
        if message["op"] == "goaway":
            self.cursor = message["cursors"].get("1") or self.cursor
            self.counts["goaways"] += 1
            return False
        assert message["op"] in ("subscribed", "event", "caught-up"), message
        self.cursor = message["cursor"] or self.cursor
        self.counts["WebSocket subscriptions"] += message["op"] == "subscribed"
        if message["op"] == "event":
            self.events.append((message["offset"], message["id"]))
            self.handle(socket)
        return True

    def handle(self, socket):
        pass

    def finish(self):
        assert not self.surprises, self.surprises

    def check(self):
        stored = [(event["offset"], event["id"]) for event in self.soak.leader().client.events("soak/log")]
        try:
            wait_until(lambda: len(self.events) >= len(stored) or self.surprises, BOUND_S, "it has all events", 0.05)
        finally:
            self.stopping.set()
        assert not self.surprises, self.surprises
        assert self.events == stored, f"{type(self).__name__} has missed events, or got some twice or out of order"


class PatternSubscriber(TopicSubscriber):
    """Its pattern matches only that topic."""

    request = {"topic": "*/log"}


class SlowSubscriber(TopicSubscriber):
    """It runs out of credit now and then, so it changes between being pushed to and reading by cursor."""

    request = {"topic": "soak/log", "credit": 4}

    def handle(self, socket):
        if self.dice.random() < 0.02:
            self.finishing.wait(self.dice.uniform(0, 2))
        socket.send_json({"op": "credit", "sid": 1, "n": 1})


SUBSCRIBERS = (TopicSubscriber, PatternSubscriber, SlowSubscriber)
