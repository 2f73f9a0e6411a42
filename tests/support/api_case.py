"""A test case that uses the API of one broker in few words. Each test has a topic and a group of its own."""

import json
import unittest
from collections.abc import Iterable
from datetime import datetime, timezone
from typing import Any
from urllib.parse import urlencode

from any_broker import AnyBroker
from broker_client import Answer
from cluster import TIME_FACTOR, Broker
from websocket_client import WebSocket

Json = dict[str, Any]
# For what must come. A passing test never waits that long.
WAIT = f"{int(30 * TIME_FACTOR)}s"


def seconds_of(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def time_at(seconds: float) -> str:
    """Formats Unix time as responses do."""
    return datetime.fromtimestamp(seconds, timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def data_of(claim: Json) -> list[Any]:
    return [event["data"] for event in claim["events"]]


def progress_of(claim: Json) -> Json:
    return {name: claim[name] for name in ("group", "lease", "cursor")}


class ApiCase(unittest.TestCase):
    broker: Broker

    def setUp(self) -> None:
        self.topic = self.group = self.id().rpartition(".test_")[2][:48]

    def request(self, method: str, path: str, body: Any = None, **query: Any) -> Answer:
        """Retries through an election, which a busy machine may cause at any time."""
        broker = AnyBroker([self.broker.http_port])
        try:
            target = f"{path}?{urlencode(query, doseq=True)}" if query else path
            return broker.ask(target, None if body is None else json.dumps(body), method=method)
        finally:
            broker.close()

    def ask(self, status: int, method: str, path: str, body: Any = None, **query: Any) -> Any:
        response = self.request(method, path, body, **query)
        self.assertEqual(response.status, status, f"{method} {path} {query} {str(body)[:200]}: {response!r}")
        return response.json() if response.body else None

    def refused(self, status: int, kind: str, method: str, path: str, body: Any = None, **query: Any) -> Json:
        problem = self.ask(status, method, path, body, **query)
        self.assertEqual(problem["type"], f"urn:weir:problem:{kind}", problem)
        return problem

    def assert_has(self, actual: Json, **expected: Any) -> None:
        self.assertEqual({name: actual.get(name, "missing") for name in expected}, expected, actual)

    def path(self, verb: str = "") -> str:
        return f"/v1/groups/{self.group}/{verb}".removesuffix("/")

    def publish(self, values: Iterable[Any], topic: str | None = None) -> None:
        """A text such as "a2" gets its first letter as its key."""
        keys = ({"data": value} | ({"key": value[0]} if isinstance(value, str) else {}) for value in values)
        self.ask(201, "POST", "/v1/batch", {"publish": [{"topic": topic or self.topic, **one} for one in keys]})

    def stored(self, topic: str | None = None) -> list[Json]:
        """Reads linearizably. A missing topic is empty."""
        exists = self.request("GET", f"/v1/events/{topic or self.topic}", consistency="linear", limit=1).status != 404
        return self.broker.client.events(topic or self.topic) if exists else []

    def create(self, **settings: Any) -> None:
        self.ask(201, "PUT", self.path(), {"pattern": self.topic, **settings})

    def shown(self) -> Json:
        return self.ask(200, "GET", self.path())

    def claim(self, **query: Any) -> Json:
        return self.ask(200, "POST", self.path("claim"), **{"lease": "1h", "wait": WAIT, **query})

    def assert_nothing_to_claim(self) -> None:
        self.ask(204, "POST", self.path("claim"))

    def commit(self, claim: Json, **query: Any) -> Json:
        return self.ask(200, "POST", self.path("commit"), lease=claim["lease"], cursor=claim["cursor"], **query)

    def nack(self, claim: Json, **query: Any) -> None:
        self.ask(200, "POST", self.path("nack"), lease=claim["lease"], **query)

    def drain(self, **query: Any) -> list[Json]:
        """Claims and commits until there is nothing to hand out; returns the claims."""
        claims = []
        while (response := self.request("POST", self.path("claim"), **query)).status != 204:
            self.assertEqual(response.status, 200, repr(response))
            claims.append(response.json())
            self.commit(claims[-1])
        return claims

    def drained(self, **query: Any) -> list[Any]:
        return [value for claim in self.drain(**query) for value in data_of(claim)]

    def socket(self) -> WebSocket:
        return self.enterContext(WebSocket(self.broker.http_port, timeout=60 * TIME_FACTOR))

    def exchange(self, socket: WebSocket, op: str, expected: str = "ack", **members: Any) -> Json:
        socket.send_json({"op": op, "rid": 7, **members})
        response = socket.next_json()
        self.assert_has(response, op=expected, rid=7)
        return response

    def check_members_agree(self, count: int) -> None:
        verified = self.ask(200, "POST", "/v1/cluster/verify", timeout="9s")
        self.assertEqual((len(verified["agree"]), verified["differ"]), (count, []), verified)
