"""Runs `weir mirror` between clusters of a test, and compares what they hold."""

import http.server
import itertools
import json
import subprocess
import threading
from urllib.parse import quote

from broker_client import BrokerClient
from cluster import LOOPBACK, TIME_FACTOR, binary, spawn, wait_until

CHECKPOINTS = "weir/mirrors/"
ADDED_HEADERS = ("created", "weir-mirrored-from", "weir-mirrored-at", "weir-mirrored-ttl")
NOT_COPIED = ("offset", "position", "cursor", "time", "ttl", "batch")


def servers(cluster):
    return ",".join(broker.http_address for broker in cluster)


def command(pattern, source, target, *options):
    """`source` and `target` are clusters, or addresses."""
    source, target = (side if isinstance(side, str) else servers(side) for side in (source, target))
    return [binary(), "mirror", pattern, "--from", source, "--to", target, "-o", "json", *options]


def mirror_once(*arguments):
    line = command(*arguments, "--once")
    return subprocess.run(line, capture_output=True, text=True, timeout=60 * TIME_FACTOR, check=False)


class Mirror:
    """A running mirror, which is killed when the test ends."""

    numbers = itertools.count()

    def __init__(self, case, folder, *arguments):
        self.log = folder / f"mirror-{next(self.numbers)}.log"
        self.process = spawn(command(*arguments, "--report-every", "1ms"), self.log)
        case.addCleanup(self.kill)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def text(self):
        return self.log.read_text()

    def reports(self):
        return [json.loads(line) for line in self.text().splitlines() if line.startswith("{") and line.endswith("}")]

    def wait_for(self, condition, what):
        """Waits for a new report that meets the condition."""
        known = len(self.reports())

        def reported():
            assert self.process.poll() is None, f"the mirror ended: {self.text()[-1000:]}"
            return next(filter(condition, self.reports()[known:]), None)

        return wait_until(reported, 60, lambda: f"{what}: {self.text()[-1000:]}", every_s=0.02)

    def wait_until_copied(self, count):
        return self.wait_for(lambda report: report["copied"] >= count, f"{count} events are copied")


def stored(cluster, pattern="**"):
    """All events but checkpoints, with their exact bytes."""
    path = f"/v1/events/{quote(pattern)}?data=base64&consistency=linear"
    response = cluster.wait_for_leader().client.get(path, timeout=60 * TIME_FACTOR)
    assert response.status in (200, 404), repr(response)
    events = response.lines() if response.status == 200 else []
    return [event for event in events if not event["topic"].startswith(CHECKPOINTS)]


def content(event):
    """What a copy has in common with its original."""
    headers = {name: value for name, value in event.get("headers", {}).items() if name not in ADDED_HEADERS}
    kept = {name: value for name, value in event.items() if name not in NOT_COPIED}
    return {**kept, "headers": headers, "created": event.get("headers", {}).get("created", event["time"])}


def check_equal(originals, copies):
    for number, (original, copy) in enumerate(zip(originals, copies)):
        assert content(original) == content(copy), f"event {number}: {str(original)[:300]} became {str(copy)[:300]}"
    assert len(originals) == len(copies), f"{len(originals)} events have {len(copies)} copies"


class Relay(http.server.ThreadingHTTPServer):
    """Passes requests on to a broker. `on_batch` gets a function that does so and has the request's `body`, and returns
    the response, or None to drop the connection. It hides the cluster's members, so that no client goes around it."""

    def __init__(self, case, broker, on_batch):
        super().__init__((LOOPBACK, 0), RelayedRequest)
        self.broker, self.on_batch = broker, on_batch
        self.deleted = []  # the path of each DELETE
        self.address = f"{LOOPBACK}:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        case.addCleanup(self.server_close)
        case.addCleanup(self.shutdown)

    def handle_error(self, request, client_address):
        """Killed mirrors break their connections."""


class RelayedRequest(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def relay(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))

        def forward():
            client = BrokerClient(self.server.broker.http_port)
            try:
                return client.request(self.command, self.path, body, dict(self.headers))
            finally:
                client.close()

        forward.body = body
        self.server.deleted += [self.path] if self.command == "DELETE" else []
        response = self.server.on_batch(forward) if self.path.startswith("/v1/batch") else forward()
        if response is None:
            self.close_connection = True
            return
        content = response.body
        if self.path == "/v1/cluster" and response.status == 200:
            content = json.dumps(response.json() | {"members": []}).encode()
        self.send_response_only(response.status)
        for name, value in {**response.headers, "content-length": len(content)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_PUT = do_PATCH = do_DELETE = do_POST = relay
