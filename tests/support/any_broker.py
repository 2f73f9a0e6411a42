"""A client that fails over between the members of a cluster."""

import collections
from collections.abc import Iterable

from broker_client import Answer, BrokerClient, Unreachable
from cluster import wait_until


class AnyBroker:
    """Asks one member after the other until one responds. Requests with an unknown outcome are retried, so they must be
    idempotent: by id, key, lease or claim id. Not for use by two threads."""

    def __init__(self, ports: Iterable[int]) -> None:
        self.clients = collections.deque(BrokerClient(port) for port in ports)

    def close(self) -> None:
        for client in self.clients:
            client.close()

    def ask(self, path: str, body: str | None = None, key: str | None = None, method: str = "POST") -> Answer:
        headers = {"Content-Type": "application/json"}
        if key:
            headers["Idempotency-Key"] = f'"{key}"'

        def answer() -> Answer | None:
            try:
                got = self.clients[0].request(method, path, body, headers, timeout=10)
                if got.status not in (503, 504):
                    return got
            except Unreachable:
                pass
            self.clients.rotate(1)
            return None

        response: Answer = wait_until(answer, 60, f"an answer to {method} {path}", 0.02)
        return response
