#!/usr/bin/env python3
"""tshark's dissector, which shares no code with weir, reads what weir responds to real clients. `make kafka` runs this,
as it does java_client.py.

A response counts only if tshark reads the client's request without a complaint. The others are printed: tshark 4.0 does
not know the newest versions, and misreads JoinGroup and SyncGroup before their flexible ones."""

import struct
import unittest
from collections.abc import Iterator

import kafka_cluster  # noqa: F401  (it makes the other modules importable)

from java_client import PAIRS, Java
from kafka_clients import KafkaJs, KafkaPython, Kcat, Librdkafka, run
from recorder import recorded_cluster

PORT = 9092
RAW_IP = 101
# By the key of the request. Java's client is offered these for a second session, so that tshark can read all of it.
NEWEST_IN_TSHARK = {0: 8, 1: 11, 2: 5, 3: 9, 9: 7, 10: 3, 11: 7, 13: 4, 16: 3, 19: 5, 20: 4, 21: 1, 22: 3, 32: 2, 35: 1}
NEWEST_IN_TSHARK |= {37: 2}
MUST_BE_READ = set(
    """ApiVersions Metadata Produce Fetch Offsets InitProducerId FindCoordinator JoinGroup SyncGroup LeaveGroup
    OffsetCommit OffsetFetch OffsetDelete DescribeGroups ListGroups DeleteGroups CreateTopics DeleteTopics
    CreatePartitions DeleteRecords DescribeConfigs IncrementalAlterConfigs DescribeLogDirs""".split()
)


def with_older_versions(response: bytes) -> bytes:
    """Changes an ApiVersions response of version 3, whose rows begin behind size, id, error and their number."""
    changed = bytearray(response)
    for at in range(11, 11 + 7 * (response[10] - 1), 7):
        key, oldest, newest = struct.unpack_from(">hhh", response, at)
        struct.pack_into(">hhh", changed, at, key, oldest, NEWEST_IN_TSHARK.get(key, newest))
    return bytes(changed)


def as_pcap(connections: list) -> Iterator[bytes]:
    """One packet for each frame."""
    yield struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 1 << 16, RAW_IP)
    for client_port, frames in enumerate(connections, 40_000):
        sent = {client_port: 1, PORT: 1}
        for is_request, frame in frames:
            source, target = (client_port, PORT) if is_request else (PORT, client_port)
            size = 40 + len(frame)
            yield struct.pack("<IIII", 0, 0, size, size)
            yield struct.pack(">BBHIBBHII", 0x45, 0, size, 0, 64, 6, 0, 0x7F000001, 0x7F000001)
            yield struct.pack(">HHIIBBHI", source, target, sent[source], sent[target], 0x50, 0x18, 0xFFFF, 0) + frame
            sent[source] += len(frame)


class Dissector(unittest.TestCase):
    def exchanges(self, cluster) -> Iterator[tuple[str, str, str]]:
        """Yields a request's name and version, and the complaints about it and about its response."""
        connections = [list(frames) for frames in cluster.recorder.connections]
        (capture := cluster.folder / "sessions.pcap").write_bytes(b"".join(as_pcap(connections)))
        lines = iter(run(["tshark", "-r", capture, "-Tfields", "-e_ws.col.Info", "-e_ws.expert.message"]).splitlines())
        for frames in connections:
            requests = {}
            for (is_request, frame), line in zip(frames, lines):
                summary, complaints = line.split("\t")
                if is_request:
                    requests[frame[8:12]] = summary.removeprefix("Kafka ").partition(" Request")[0], complaints
                else:
                    yield *requests.pop(frame[4:8]), complaints

    def test_no_response_is_malformed(self):
        cluster = self.enterContext(recorded_cluster())
        for kind in Librdkafka, Kcat, KafkaPython, KafkaJs:
            client, name = kind(cluster), kind.__name__
            client.create(name, 2)
            client.write(name, PAIRS)
            client.read(name, name, len(PAIRS))
        Java(cluster).manage("newest")
        cluster.recorder.change_first_response = with_older_versions
        Java(cluster).create("older", 1)
        Java(cluster).manage("older")

        read, unknown = set(), set()
        for name, of_request, of_response in self.exchanges(cluster):
            (unknown if of_request else read).add(name)
            faults = of_response.split(",")
            if name.startswith("ApiVersions"):  # it points out each row with versions that it does not know
                faults = [each for each in faults if not each.startswith(("Unsupported", "Unknown"))]
            self.assertTrue(of_request or not any(faults), f"{name}: {faults}")
        print("\nread:", ", ".join(sorted(read)), "\nnot read:", ", ".join(sorted(unknown)), flush=True)
        self.assertEqual(MUST_BE_READ - {name.split()[0] for name in read}, set())


if __name__ == "__main__":
    unittest.main(verbosity=2)
