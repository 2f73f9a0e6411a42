"""A mock of a server of signing keys, and a test case whose broker fetches from it."""

import base64
import json
import signal
import ssl
import threading
import unittest
from collections.abc import Callable, Sequence
from socketserver import StreamRequestHandler, ThreadingTCPServer
from typing import Any

import jwt
from broker_client import LOOPBACK, Answer
from cluster import Cluster, wait_until
from signing import KEYS, RULES, claims, request
from secrets_in_output import new_token

# A key's id is its algorithm.
OLD, NEW, THIRD = "RS256", "EdDSA", "ES256"


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def jwk(kid: str) -> dict[str, str]:
    if kid == "ES256":  # PyJWT drops the leading zeros of a coordinate
        point = KEYS[kid].public_key().public_numbers()
        x, y = (encoded(number.to_bytes(32, "big")) for number in (point.x, point.y))
        return {"kty": "EC", "crv": "P-256", "x": x, "y": y, "kid": kid}
    return {**json.loads(jwt.algorithms.get_default_algorithms()[kid].to_jwk(KEYS[kid].public_key())), "kid": kid}


def key_set(*keys: object) -> bytes:
    """Each key is an id or a JWK."""
    return json.dumps({"keys": [jwk(key) if isinstance(key, str) else key for key in keys]}).encode()


def token(algorithm: str, kid: str | None = None) -> str:
    return jwt.encode(claims(), KEYS[algorithm], algorithm, {"kid": kid or algorithm})


class KeyHandler(StreamRequestHandler):
    server: "KeyServer"

    def handle(self) -> None:
        reply, hangs = self.server.reply, self.server.hangs
        head = []
        while line := self.rfile.readline().strip():
            head.append(line.decode())
        self.server.requests.append(head)
        try:
            self.wfile.write(reply)
            if hangs:
                self.rfile.read()
        except OSError:  # the broker has read enough
            pass


class KeyServer(ThreadingTCPServer):
    """Sends `reply` to each request. If it `hangs`, it then leaves the connection open."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, port: int, reply: bytes) -> None:
        super().__init__((LOOPBACK, port), KeyHandler)
        self.reply = reply
        self.hangs = False
        self.tls: ssl.SSLContext | None = None
        self.requests: list[list[str]] = []
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def get_request(self) -> tuple[Any, Any]:
        connection, address = super().get_request()
        return self.tls.wrap_socket(connection, server_side=True) if self.tls else connection, address

    def stop(self) -> None:
        self.shutdown()
        self.server_close()


class KeysCase(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(1, start=False))
        self.broker = self.cluster["n1"]

    def start(self, *flags: object, rules: Sequence[str] = RULES) -> None:
        self.broker.client.token = new_token("admin")
        admin = self.cluster.folder / "admin"
        admin.write_text(self.broker.client.token)
        self.broker.extra = [str(word) for word in ("--admin-token-file", admin, *rules, *flags)]
        self.broker.start()
        self.cluster.wait_for_leader()

    def session(self, sent: str | None) -> Answer:
        return request(self.broker, sent, "/v1/session")

    def wait_for_status(self, sent: str, status: int) -> None:
        wait_until(lambda: self.session(sent).status == status, 30, lambda: self.session(sent), every_s=0.02)

    def reload(self, has_reloaded: Callable[[], object]) -> None:
        self.broker.process.send_signal(signal.SIGHUP)
        wait_until(has_reloaded, 30, "the broker has reloaded", every_s=0.02)

    def warnings(self) -> str:
        return " ".join(self.broker.client.get("/readyz").json().get("warnings", []))

    def publish(self, text: str) -> None:
        self.assertEqual(self.broker.client.publish("users/ann/inbox", text).status, 201)
