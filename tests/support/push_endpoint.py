"""An endpoint on loopback for `weir push`."""

import base64
import dataclasses
import http.server
import json
import random
import ssl
import subprocess
import sys
import threading
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cluster import LOOPBACK, TIME_FACTOR, Cluster, binary, spawn, wait_until

import npm  # noqa: E402  (the path comes first)
import skips  # noqa: E402

SEED = 38
BOUND_S = 90
SECRETS = ["whsec_" + base64.b64encode(random.Random(SEED + n).randbytes(32)).decode() for n in range(3)]
# Prints how many of the requests each secret verifies.
VERIFY = """
const { Webhook } = require("standardwebhooks");
const { secrets, requests } = JSON.parse(require("fs").readFileSync(0, "utf8"));
const verifies = (secret) => ({ body, headers }) => {
  try { new Webhook(secret).verify(body, headers); return true; } catch { return false; }
};
console.log(JSON.stringify(secrets.map((secret) => requests.filter(verifies(secret)).length)));
"""
# A status and headers. None: the request hangs until its connection is closed. Bytes are sent as they are; then the
# connection is closed, by the sender if they announce a body.
Response = tuple[int, dict[str, str]] | bytes | None
OK: Response = (204, {})


@dataclasses.dataclass
class Request:
    path: str
    headers: dict[str, str]
    body: bytes
    time: float
    status: int | None = None

    @property
    def id(self) -> str:
        return self.headers.get("weir-event-id", self.headers["webhook-id"])


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: "Endpoint"

    def do_POST(self) -> None:
        length = int(self.headers["Content-Length"])
        body = self.rfile.read(length)
        if len(body) < length:  # its sender was killed
            return
        request = Request(
            self.path, {name.lower(): text for name, text in self.headers.items()}, body, time.monotonic()
        )
        self.server.requests.append(request)
        response = self.server.respond(request)
        if not isinstance(response, tuple):
            self.close_connection = True
            self.wfile.write(response or b"")
            if response is None or b":" in response:
                self.rfile.read(1)
            return
        request.status, headers = response
        self.wfile.write(b"HTTP/1.1 103 Early Hints\r\n\r\n" if self.path.endswith("hints") else b"")
        self.send_response(request.status)
        for name, text in {**headers, "Content-Length": "0"}.items():
            self.send_header(name, text)
        self.end_headers()

    def log_message(self, *_: Any) -> None:
        pass


class Endpoint(http.server.ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self, respond: Callable[[Request], Response], tls: ssl.SSLContext | None) -> None:
        super().__init__((LOOPBACK, 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.respond = respond
        self.requests: list[Request] = []
        self.url = f"{'https' if tls else 'http'}://{LOOPBACK}:{self.server_port}/hook"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def accepted(self) -> list[Request]:
        return [request for request in self.requests if request.status == 204]

    def handle_error(self, *arguments: Any) -> None:
        if not isinstance(sys.exception(), OSError):  # a killed sender resets its connections
            super().handle_error(*arguments)


class Pushing(unittest.TestCase):
    """Each test has a topic and a group called `name`."""

    cluster: Cluster

    def setUp(self) -> None:
        self.name = self.id().rpartition(".test_")[2][:40]
        self.log = self.cluster.folder / f"{self.name}.log"

    def serve(self, respond: Callable[[Request], Response], tls: ssl.SSLContext | None = None) -> Endpoint:
        endpoint = self.enterContext(Endpoint(respond, tls))
        self.addCleanup(endpoint.shutdown)
        return endpoint

    def command(self, *words: str | Path) -> list[str | Path]:
        return [binary(), *words, "--server", ",".join(broker.http_address for broker in self.cluster)]

    def weir(self, *words: str | Path) -> subprocess.CompletedProcess[str]:
        line = self.command(*words)
        return subprocess.run(line, capture_output=True, text=True, timeout=BOUND_S * TIME_FACTOR, check=False)

    def push(self, url: str, *options: str | Path) -> subprocess.Popen[bytes]:
        process = spawn(
            self.command("push", self.name, url, "--group", self.name, "--backoff", "20ms", *options), self.log
        )
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def publish(self, events: list[dict[str, Any]]) -> None:
        response = self.cluster.wait_for_leader().client.publish_lines(self.name, events)
        self.assertEqual(response.status, 201, response)

    def group(self) -> Any:
        return self.cluster.running()[0].client.get(f"/v1/groups/{self.name}").json()

    def wait(self, condition: Callable[[], Any], what: str) -> None:
        wait_until(condition, BOUND_S, lambda: f"{what}: {self.group()} {self.log.read_text()[-2000:]}", every_s=0.03)

    def wait_until_finished(self) -> None:
        self.wait(lambda: self.group().get("lag") == 0, "the group finishes")

    def check_signatures(self, requests: list[Request]) -> None:
        node = skips.node()
        npm.install(self.cluster.folder, "standardwebhooks@1.4.2")
        sent = [{"body": request.body.decode(), "headers": request.headers} for request in requests]
        given = json.dumps({"secrets": SECRETS, "requests": sent})
        counts = subprocess.check_output([node, "-e", VERIFY], cwd=self.cluster.folder, input=given, text=True)
        self.assertEqual(json.loads(counts), [len(sent), len(sent), 0], "the file has the first two secrets")
