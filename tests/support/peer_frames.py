"""Frames of the peer port, built byte by byte."""

import ctypes
import ctypes.util
import socket
import struct

from broker_client import LOOPBACK
from cluster import TIME_FACTOR, Broker, free_ports

HEADER = struct.Struct("<IBBHIQ")  # length, version, type, flags, group, checksum
HELLO, WELCOME, FOUND, RAFT, FORWARD, FORWARD_REPLY = range(1, 7)


def xxh3(data):
    library = ctypes.CDLL(ctypes.util.find_library("xxhash"))
    library.XXH3_64bits.restype = ctypes.c_uint64
    library.XXH3_64bits.argtypes = [ctypes.c_char_p, ctypes.c_size_t]
    return library.XXH3_64bits(data, len(data))


def frame(kind, payload, version=1, flags=0, group=0, length=None, checksum=None):
    length = len(payload) if length is None else length
    start = HEADER.pack(length, version, kind, flags, group, 0)[:12]
    return start + struct.pack("<Q", xxh3(start + payload) if checksum is None else checksum) + payload


def receive_exactly(connection, count):
    data = b""
    while len(data) < count:
        chunk = connection.recv(count - len(data))
        if not chunk:
            raise AssertionError(f"the dialling broker closed after {len(data)} of {count} bytes")
        data += chunk
    return data


def learn_hello(cluster, name):
    """Returns the first bytes that the member `name` sends, from a new broker started under that name with us as its
    peers."""
    port, *nobody = free_ports(len(cluster.brokers))
    with socket.socket() as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind((LOOPBACK, port))
        listener.listen()
        listener.settimeout(20 * TIME_FACTOR)
        double = Broker(name, cluster.folder / "double")
        double.data.parent.mkdir(exist_ok=True)
        others = [b.name for b in cluster if b.name != name]
        addresses = {other: f"{LOOPBACK}:{at}" for other, at in zip(others, [port, *nobody])}
        addresses[name] = double.raft_address
        double.peers = ",".join(f"{node}={address}" for node, address in addresses.items())
        double.start()
        try:
            connection, _ = listener.accept()
            with connection:
                connection.settimeout(20 * TIME_FACTOR)
                header = receive_exactly(connection, HEADER.size)
                length, version, kind, _, _, checksum = HEADER.unpack(header)
                payload = receive_exactly(connection, length)
        finally:
            double.kill()
    assert (version, kind, checksum) == (1, HELLO, xxh3(header[:12] + payload)), "the frame's format has changed"
    return payload
