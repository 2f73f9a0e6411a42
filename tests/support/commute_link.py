"""The network of a phone on a train, as a proxy on loopback in front of one broker."""

import collections
import contextlib
import socket
import struct
import threading
import time

from cluster import LOOPBACK

# 100 kbit/s.
BYTES_PER_S = 12_500
# A connection's turn on the link lasts about this long, so that a large transfer does not silence the others.
TURN_S = 0.05
BAD_GATEWAY = b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"


class Lane:
    """One direction of the link, which all connections share."""

    def __init__(self):
        self.lock = threading.Lock()
        self.free_at = 0.0

    def delay_of(self, seconds):
        """Books the lane for so long. Returns the time until that is over."""
        with self.lock:
            now = time.monotonic()
            self.free_at = max(self.free_at, now) + seconds
            return self.free_at - now


class Connection:
    def __init__(self, near, far):
        self.near, self.far = near, far  # towards the client, and towards the broker
        self.is_websocket = False
        self.deaf = set()  # sockets to which nothing is passed on any more

    def cut(self):
        for end in (self.near, self.far):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


class Link:
    """Carries `bytes_per_s` each way, for all connections together. Each fault is a context manager, and `met` counts
    the connections that it has hit. Start the broker with `--advertise-http` and this `address`, or its clients learn
    the way around the link."""

    def __init__(self, broker_port, bytes_per_s=BYTES_PER_S):
        self.broker_port, self.bytes_per_s = broker_port, bytes_per_s
        self.met = collections.Counter()
        self.connections = set()
        self.refusal = None  # the fault that new connections meet
        self.up, self.down = Lane(), Lane()
        self.flowing, self.ending = threading.Event(), threading.Event()
        self.flowing.set()
        self.listener = socket.create_server((LOOPBACK, 0), backlog=256)
        self.address = f"{LOOPBACK}:{self.listener.getsockname()[1]}"

    def __enter__(self):
        threading.Thread(target=self.accept, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        self.flowing.set()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        for connection in self.connections.copy():
            connection.cut()

    def websockets(self):
        """How many are open."""
        return sum(connection.is_websocket for connection in self.connections.copy())

    @contextlib.contextmanager
    def stall(self):
        """No byte moves, and none is lost."""
        self.flowing.clear()
        try:
            yield
        finally:
            self.flowing.set()

    @contextlib.contextmanager
    def half_close(self):
        """The client reads the end of each open connection. What it sends still arrives, so responses are lost."""
        for connection in self.connections.copy():
            connection.deaf.add(connection.near)
            with contextlib.suppress(OSError):
                connection.near.shutdown(socket.SHUT_WR)
            self.met["half_close"] += 1
        yield

    @contextlib.contextmanager
    def black_hole(self):
        """The open connections carry nothing more, not even their end. New ones work."""
        for connection in self.connections.copy():
            connection.deaf |= {connection.near, connection.far}
            self.met["black_hole"] += 1
        yield

    def offline(self):
        """Connections are cut, and new ones are reset."""
        return self.refusing("offline")

    def bad_gateway(self):
        """Connections are cut, and each request gets a 502."""
        return self.refusing("bad_gateway")

    @contextlib.contextmanager
    def refusing(self, fault):
        self.refusal = fault
        for connection in self.connections.copy():
            connection.cut()
        try:
            yield
        finally:
            self.refusal = None

    def accept(self):
        with contextlib.suppress(OSError):  # the link has ended
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, near):
        with near, contextlib.suppress(OSError):
            if fault := self.refusal:
                self.refuse(near, fault)
                return
            with socket.create_connection((LOOPBACK, self.broker_port)) as far:
                connection = Connection(near, far)
                self.connections.add(connection)
                responses = threading.Thread(target=self.carry, args=(connection, far, near, self.down), daemon=True)
                responses.start()
                self.carry(connection, near, far, self.up)
                self.connections.discard(connection)
                connection.cut()
                responses.join()

    def refuse(self, near, fault):
        if fault == "offline":
            near.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.met[fault] += 1
        elif near.recv(65536):
            near.sendall(BAD_GATEWAY)
            self.met[fault] += 1
            near.shutdown(socket.SHUT_WR)
            while near.recv(65536):  # unread bytes would turn the close into a reset
                pass

    def carry(self, connection, source, sink, lane):
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(int(self.bytes_per_s * TURN_S)):
                if not self.flowing.is_set():
                    self.met["stall"] += 1
                    self.flowing.wait()
                if sink not in connection.deaf:
                    self.ending.wait(lane.delay_of(len(data) / self.bytes_per_s))
                    connection.is_websocket |= data.startswith(b"HTTP/1.1 101")
                    sink.sendall(data)
        if sink not in connection.deaf:
            with contextlib.suppress(OSError):
                sink.shutdown(socket.SHUT_WR)
