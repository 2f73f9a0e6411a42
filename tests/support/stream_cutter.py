"""A relay in front of a broker that cuts one stream, over HTTP or WebSocket, at a chosen place and in a chosen way."""

import contextlib
import re
import socket
import socketserver
import struct
import threading
from dataclasses import dataclass

from cluster import LOOPBACK

PLACES = ("in the head", "after the head", "in an event", "after an event", "before the end", "in the end")
# "as if complete": as a proxy may when its broker dies, with the last chunk of the body or the close code 1000.
WAYS = ("closed", "reset", "as if complete")
LAST_CHUNK = b"0\r\n\r\n"
NORMAL_CLOSURE = b"\x88\x02\x03\xe8"


@dataclass
class Cut:
    place: str
    way: str
    end: bytes  # what the message has that ends the client's read

    def share(self, message, is_head):
        """Returns how many bytes of the message pass before the cut; None if it is not cut."""
        if is_head:
            return {"in the head": len(message) // 2, "after the head": len(message)}.get(self.place)
        if self.end in message:
            return {"in the end": len(message) // 2}.get(self.place, 0)
        if b'"offset":1,' in message:
            return {"in an event": len(message) // 2, "after an event": len(message)}.get(self.place)
        return None


def chunk(data):
    return b"%x\r\n%b\r\n" % (len(data), data) if data else b""


def lines_of(broker):
    """Yields the lines of a chunked body, and then its last chunk."""
    rest = b""
    while size := int(broker.readline(), 16):
        *lines, rest = (rest + broker.read(size + 2)[:-2]).split(b"\n")
        yield from (line + b"\n" for line in lines)
    yield LAST_CHUNK


def frames_of(broker):
    while head := broker.read(2):
        extended = broker.read({126: 2, 127: 8}.get(head[1], 0))
        yield head + extended + broker.read(int.from_bytes(extended or head[1:], "big"))


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with socket.create_connection((LOOPBACK, self.server.broker_port)) as far, far.makefile("rb") as broker:
            self.server.sockets += [self.request, far]
            requests = threading.Thread(target=self.pass_requests, args=(far,))
            requests.start()
            with contextlib.suppress(OSError, ValueError):  # either side has left
                while self.pass_response(broker):
                    pass
            with contextlib.suppress(OSError):
                self.request.shutdown(socket.SHUT_RD)
            requests.join()
            # socketserver would shut it down first, and a reset would come too late.
            self.request.close()

    def pass_requests(self, far):
        with contextlib.suppress(OSError):
            while data := self.request.recv(65536):
                far.sendall(data)
        with contextlib.suppress(OSError):
            far.shutdown(socket.SHUT_RDWR)

    def pass_response(self, broker):
        """Returns whether another one may follow."""
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            if not (line := broker.readline()):
                return False
            head += line
        if head.startswith(b"HTTP/1.1 101"):
            self.pass_stream(head, frames_of(broker), bytes, NORMAL_CLOSURE)
        elif b"Transfer-Encoding: chunked" in head:
            if self.server.closes and b"Connection: close" not in head:
                head = head[:-2] + b"Connection: close\r\n\r\n"
            self.pass_stream(head, lines_of(broker), chunk, LAST_CHUNK)
        else:
            length = re.search(rb"Content-Length: (\d+)", head)
            # The client must not learn the broker's own address.
            body = broker.read(int(length[1]) if length else 0)
            body = body.replace(f"{LOOPBACK}:{self.server.broker_port}".encode(), self.server.address.encode())
            self.request.sendall(re.sub(rb"(?<=Content-Length: )\d+", b"%d" % len(body), head) + body)
            return True
        return False

    def pass_stream(self, head, messages, framed, ending):
        cut, self.server.planned = self.server.planned, None
        if cut and (share := cut.share(head, is_head=True)) is not None:
            return self.cut(cut, head[:share], ending if share == len(head) else b"")
        self.request.sendall(head)
        for message in messages:
            frame = message if message is LAST_CHUNK else framed(message)
            if cut and (share := cut.share(message, is_head=False)) is not None:
                if cut.way != "as if complete":
                    return self.cut(cut, frame[: len(frame) * share // len(message)], b"")
                # Half a frame cannot be followed by another.
                is_whole = framed is chunk or share in (0, len(message))
                return self.cut(cut, framed(message[:share]), ending if is_whole else b"")
            self.request.sendall(frame)
        return None

    def cut(self, cut, last, ending):
        self.server.done.append(cut)
        self.request.sendall(last + (ending if cut.way == "as if complete" else b""))
        if cut.way == "reset":
            self.request.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


class Cutter(socketserver.ThreadingTCPServer):
    """`plan(cut)` cuts the next stream, and `done` has the cuts that took place. With `closes`, it adds
    `Connection: close` to chunked responses, as a proxy may."""

    def __init__(self, broker_port, closes=False):
        super().__init__((LOOPBACK, 0), Relay)
        self.broker_port, self.closes = broker_port, closes
        self.address = f"{LOOPBACK}:{self.server_address[1]}"
        self.sockets, self.done, self.planned = [], [], None
        self.thread = threading.Thread(target=self.serve_forever, kwargs={"poll_interval": 0.01})

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        for connection in self.sockets:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
        self.server_close()
        self.thread.join()

    def plan(self, cut):
        self.planned = cut
