"""A proxy before the Kafka port of a single node, which keeps what clients and the node send each other."""

import socket
import socketserver
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from kafka_cluster import KafkaCluster

from cluster import LOOPBACK, free_ports

PRODUCE, FETCH = 0, 1
FLEXIBLE_PRODUCE = 9
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
JAVA_SNAPPY = b"\x82SNAPPY\0"


class Relay(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        frames: list[tuple[bool, bytes]] = []
        self.server.connections.append(frames)
        with suppress(OSError), socket.create_connection((LOOPBACK, self.server.target)) as node:
            back = threading.Thread(target=self.copy, args=(node, self.request, frames), daemon=True)
            back.start()
            self.copy(self.request, node, frames)
            back.join()

    def copy(self, source: socket.socket, sink: socket.socket, frames: list) -> None:
        with suppress(OSError), source.makefile("rb") as stream:
            while len(size := stream.read(4)) == 4 and len(body := stream.read(int.from_bytes(size))):
                is_request, frame = source is self.request, size + body
                if not is_request and len(frames) == 1:
                    frame = self.server.change_first_response(frame)
                frames.append((is_request, frame))
                sink.sendall(frame)
        with suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


class Recorder(socketserver.ThreadingTCPServer):
    """`connections` has a list for each, of (whether it is a request, the frame)."""

    daemon_threads = True
    allow_reuse_address = True

    def __init__(self, target: int) -> None:
        super().__init__((LOOPBACK, free_ports(1)[0]), Relay)
        self.target = target
        self.change_first_response = lambda frame: frame  # of each connection: that to ApiVersions
        self.connections: list[list[tuple[bool, bytes]]] = []

    def requests(self, key: int, topic: str) -> list[bytes]:
        frames = [frame for each in self.connections for is_request, frame in each if is_request]
        return [frame for frame in frames if int.from_bytes(frame[4:6]) == key and topic.encode() in frame]

    def codecs(self, topic: str) -> set[str]:
        """Returns how the batches for a topic of one partition were compressed."""
        found = set()
        for frame in self.requests(PRODUCE, topic):
            at = frame.index(topic.encode()) + len(topic)
            if int.from_bytes(frame[6:8]) < FLEXIBLE_PRODUCE:
                at += 4 + 4 + 4  # the number of partitions, the index, the size of the batch
            else:
                at += 1 + 4
                at += 1 + next(n for n in range(5) if frame[at + n] < 0x80)
            assert frame[at + 16] == 2, "no record batch begins here"
            codec = CODECS[frame[at + 22] & 7]
            found.add("java-snappy" if frame.startswith(JAVA_SNAPPY, at + 61) else codec)
        return found


class RecordedCluster(KafkaCluster):
    """One node, which Kafka's clients reach only through `recorder`."""

    def __init__(self, **options) -> None:
        super().__init__(1, **options)
        self.node = self.brokers[0]
        self.recorder = Recorder(self.kafka_port(self.node))
        self.node.extra += ["--advertise-kafka", self.bootstrap]

    @property
    def bootstrap(self) -> str:
        return f"{LOOPBACK}:{self.recorder.server_address[1]}"


@contextmanager
def recorded_cluster(**options) -> Iterator[RecordedCluster]:
    with RecordedCluster(**options) as cluster, cluster.recorder:
        threading.Thread(target=cluster.recorder.serve_forever, daemon=True).start()
        try:
            yield cluster
        finally:
            cluster.recorder.shutdown()
