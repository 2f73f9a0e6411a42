"""An HTTP server that answers as a test tells it: it may lose answers, cut streams, redirect, or ask for patience."""

import contextlib
import http.client
import http.server
import json
import socket
import ssl
import sys
import threading
import time
from types import SimpleNamespace

LOOPBACK = "127.0.0.1"


class Call(http.server.BaseHTTPRequestHandler):
    """One request, as the test's `behaviour` sees it."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def setup(self):
        super().setup()
        self.server.owner.sockets.append(self.connection)

    def handle_request(self):
        length = int(self.headers.get("Content-Length", 0))
        self.body = self.rfile.read(length)
        if len(self.body) < length:
            raise ConnectionAbortedError("the client has cancelled its request")
        server = self.server.owner
        server.calls.append(SimpleNamespace(path=self.path, headers=self.headers, body=self.body, at=time.monotonic()))
        if server.is_silent:
            self.lose_answer()
        elif self.path.endswith("/v1/cluster"):
            self.answer(200, server.cluster())
        else:
            server.behaviour(self)

    do_GET = do_POST = do_PUT = do_DELETE = handle_request

    def answer(self, status, body=None, **headers):
        data = b"" if body is None else json.dumps(body).encode()
        self.send_response(status)
        for name, value in {"content_length": len(data), "content_type": "application/json", **headers}.items():
            self.send_header(name.replace("_", "-"), str(value))
        self.end_headers()
        self.wfile.write(data)

    def stored(self, **headers):
        """Answers as a broker that has stored the events of a batch."""
        events = json.loads(self.body)["publish"]
        place = {"offset": 0, "position": 1, "cursor": "eaaaaaaaa.1", "time": "2026-12-19T18:41:57.197Z"}
        results = [{"topic": event["topic"], "id": event["id"], "duplicate": False, **place} for event in events]
        self.answer(201, {"results": results}, **headers)

    def problem(self, status, name, safe_to_retry, /, **members):
        body = {"type": f"urn:weir:problem:{name}", "status": status, "detail": "as told", **members}
        self.answer(status, body | {"safe_to_retry": safe_to_retry})

    def hang(self, seconds=30):
        """Lets the client wait, at most until the test ends."""
        self.server.owner.ending.wait(seconds)

    def lose_answer(self):
        """Ends the connection without an answer."""
        self.close_connection = True

    def begin_stream(self, **headers):
        self.send_response(200)
        for name, value in {"transfer_encoding": "chunked", "connection": "close", **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()

    def send_piece(self, data):
        self.wfile.write(f"{len(data):x}\r\n".encode() + data + b"\r\n")

    def forward(self, port, answer=True):
        """Has a real broker carry out the request. Passes on its answer, or loses it."""
        with self.broker(port) as response:
            body = json.loads(response.read() or "null")
        if answer:
            self.answer(response.status, body)
        else:
            self.lose_answer()

    def relay(self, port, bytes_max):
        """Passes on the stream of a real broker, and cuts it after so many bytes."""
        with self.broker(port) as response:
            while bytes_max > 0 and (piece := response.read1(bytes_max)):
                self.send_piece(piece)
                bytes_max -= len(piece)
        self.lose_answer()

    @contextlib.contextmanager
    def broker(self, port):
        with contextlib.closing(http.client.HTTPConnection(LOOPBACK, port, timeout=30)) as connection:
            connection.connect()
            self.server.owner.sockets.append(connection.sock)
            connection.request(self.command, self.path, self.body, dict(self.headers))
            with connection.getresponse() as response:
                yield response

    def log_message(self, *_):
        pass


class Listener(http.server.ThreadingHTTPServer):
    request_queue_size = 128
    daemon_threads = False  # each answer comes to its end before the test does

    def handle_error(self, request, client_address):
        """The client or the broker may leave at any time; anything else is a mistake in the test."""
        if not isinstance(sys.exc_info()[1], (OSError, http.client.HTTPException)):
            super().handle_error(request, client_address)


class FaultyServer:
    """`behaviour(call)` answers every request but /v1/cluster, which lists `members`. `calls` has all requests."""

    def __init__(self, behaviour, certificate=None):
        self.behaviour = behaviour
        self.members = []
        self.is_silent = False
        self.calls = []
        self.sockets = []
        self.ending = threading.Event()
        self.listener = Listener((LOOPBACK, 0), Call)
        self.listener.owner = self
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            self.listener.socket = context.wrap_socket(self.listener.socket, server_side=True)
        self.url = f"{'https' if certificate else 'http'}://{LOOPBACK}:{self.listener.server_port}"
        self.address = self.url.removeprefix("http://")  # as a cluster lists it
        self.thread = threading.Thread(target=self.listener.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        self.listener.shutdown()
        self.cut()
        self.listener.server_close()
        self.thread.join()

    def cut(self):
        """Ends all connections."""
        for connection in self.sockets.copy():
            with contextlib.suppress(OSError):
                socket.socket.shutdown(connection, socket.SHUT_RDWR)

    def cluster(self):
        """The response to /v1/cluster."""
        return {"members": [{"http": address} for address in self.members]}

    def asked(self):
        """The requests that are not for the list of members."""
        return [call for call in self.calls if not call.path.endswith("/v1/cluster")]


def one_after_the_other(*behaviours):
    """Each request gets the next behaviour; further ones get the last."""
    left = list(behaviours)
    return lambda call: (left.pop(0) if len(left) > 1 else left[0])(call)
