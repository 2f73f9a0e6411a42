"""Three brokers whose disks and links can be made slow, and whose links can be cut in one direction."""

import contextlib
import mmap
import queue
import socket
import struct
import threading
import time
from pathlib import Path

from broker_client import Unreachable
from cluster import LOOPBACK, Cluster, binary, free_ports, wait_until

DEFAULT_TIMEOUTS = ["--election-timeout-min-ms", "150", "--election-timeout-max-ms", "300"]


def in_background(work, *arguments):
    threading.Thread(target=work, args=arguments, daemon=True).start()


class Wire:
    """Carries what one member sends to another. Its attributes may change at any time."""

    def __init__(self):
        self.delay_s, self.bytes_per_s, self.is_cut = 0, 0, False
        self.bytes = 0  # that have passed
        self.closed = threading.Event()

    def carry(self, source, target):
        under_way = queue.SimpleQueue()
        in_background(self.take, source, under_way)
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (piece := under_way.get())[1]:
                self.closed.wait(max(0, piece[0] - time.monotonic()))
                target.sendall(piece[1])
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def take(self, source, under_way):
        with contextlib.suppress(OSError):
            while data := source.recv(4096 if self.bytes_per_s else 262_144):
                while self.is_cut:
                    if self.closed.wait(0.05):
                        raise ConnectionAbortedError
                if rate := self.bytes_per_s:
                    self.closed.wait(len(data) / rate)
                self.bytes += len(data)
                under_way.put((time.monotonic() + self.delay_s, data))
        under_way.put((0, b""))


class SlowMachine:
    """The delays of one broker (slow_machine.cpp). Make it before the broker starts. The library lies beside `weir`."""

    def __init__(self, broker, weir=None) -> None:
        path = broker.log.with_suffix(".delays")
        path.write_bytes(bytes(16))
        with path.open("r+b") as file:
            self.shared = mmap.mmap(file.fileno(), 16)
        library = Path(weir or binary()).with_name("slow_machine.so")
        assert library.is_file(), f"{library} is missing, and without it nothing would be slow"
        broker.env |= {"LD_PRELOAD": str(library), "WEIR_SLOW_MACHINE": str(path)}

    def delay_fsyncs(self, seconds: float) -> None:
        struct.pack_into("q", self.shared, 0, int(seconds * 1e6))

    def delay_lookups(self, seconds):
        struct.pack_into("q", self.shared, 8, seconds)


class WiredCluster(Cluster):
    """`wires[sender, receiver]` lies between each two brokers. `flags`: more for each of them."""

    def __init__(self, *flags, start=True, weir=None, parent=None) -> None:
        super().__init__(3, start, weir, parent)
        self.wires, self.listeners, self.advertised = {}, {}, {}
        for broker in self:
            self.wire_in(broker)
        for broker in self:
            broker.peers = self.peers_of(*self)
            broker.extra = list(flags)

    def wire_in(self, broker):
        for other in self.advertised:
            self.wires[broker, other], self.wires[other, broker] = Wire(), Wire()
        listener = self.listeners[broker] = socket.create_server((LOOPBACK, *free_ports(1)))
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65_536)
        self.advertised[broker] = "%s:%d" % listener.getsockname()
        in_background(self.accept, broker)

    def peers_of(self, *brokers):
        return ",".join(f"{broker.name}={self.advertised[broker]}" for broker in brokers)

    def new_broker(self, name):
        broker = super().new_broker(name)
        self.wire_in(broker)
        broker.peers = self.peers_of(*self, broker)
        return broker

    def __exit__(self, *failure):
        super().__exit__(*failure)
        for wire in self.wires.values():
            wire.closed.set()
        for listener in self.listeners.values():
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def accept(self, receiver):
        with contextlib.suppress(OSError):
            while True:
                in_background(self.relay, self.listeners[receiver].accept()[0], receiver)

    def relay(self, caller, receiver):
        """A caller's hello has its own address."""
        with contextlib.suppress(OSError), caller, socket.create_connection((LOOPBACK, receiver.raft_port)) as callee:
            hello = caller.recv(65_536, socket.MSG_PEEK)
            for sender, address in list(self.advertised.items()):
                if sender is not receiver and address.encode() in hello:
                    in_background(self.wires[sender, receiver].carry, callee, caller)
                    self.wires[sender, receiver].carry(caller, callee)

    def shape(self, round_trip_s: float, bytes_per_s: int) -> None:
        for wire in self.wires.values():
            wire.delay_s, wire.bytes_per_s = round_trip_s / 2, bytes_per_s

    def cut(self, senders, receivers):
        """Heals all other wires."""
        for (sender, receiver), wire in self.wires.items():
            wire.is_cut = sender in senders and receiver in receivers

    def bytes_to(self, broker):
        return sum(self.wires[other, broker].bytes for other in self.others(broker))


class LimpingCluster(WiredCluster):
    """It also has `machines[broker]`, and the default election timeouts."""

    def __init__(self, *flags):
        super().__init__(*DEFAULT_TIMEOUTS, *flags)
        self.machines = {broker: SlowMachine(broker) for broker in self}


def store(broker, event_id, body="x", topic="t", bound_s=60):
    def is_stored():
        with contextlib.suppress(Unreachable):
            return broker.client.publish(topic, body, str(event_id), "application/octet-stream").status < 300

    wait_until(is_stored, bound_s, f"{broker.name} stores event {event_id}", 0.05)


def is_ready(broker):
    with contextlib.suppress(Unreachable):
        return broker.client.get("/readyz").status == 200
