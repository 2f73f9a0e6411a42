#!/usr/bin/env python3
"""No decision depends on the words of an error. These tests run a copy of the binary in which every phrase has random
letters, and expect the documented reasons, counters, exit codes and quarantine."""

import json
import random
import re
import socket
import string
import struct
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Cluster, binary, wait_until
from damage import SCRUB_ALWAYS
from failing_disk import THAT_KIND, FailingDisk, Fault
from websocket_client import WebSocket
from workload import publish_numbered

BOUND_S = 60
LETTERS = string.ascii_lowercase.encode()
JSON = {"Content-Type": "application/json"}
REQUEST_FIELD = 'weir_limits_reached_total{limit="request_field"}'
# The lists of a WebSocket message's members are no prose, and neither is a conversion of printf. The last word of a
# phrase stays, as a linker may use the end of one string for another.
PHRASE = re.compile(rb" op [a-z_ ]+ \0|(?<![%\w])((?:[a-z]+ )+)(?=[a-z])")


def constants_of(program):
    """The start and the end of each section of constants in a 64-bit ELF file."""
    table, size, count, of_names = struct.unpack_from("<Q10xHHH", program, 40)
    sections = [struct.unpack_from("<I20xQQ", program, table + number * size) for number in range(count)]
    names = sections[of_names][1]
    return [(at, at + length) for name, at, length in sections if program.startswith(b".rodata", names + name)]


def garble(program):
    """Two copies of one phrase get different letters."""
    dice = random.Random(1)
    garbled = bytearray(program)
    for start, end in constants_of(program):
        for phrase in PHRASE.finditer(program, start, end):
            if phrase[1]:
                garbled[phrase.start() : phrase.end() - 1] = dice.choices(LETTERS, k=len(phrase[1]) - 1)
    return garbled


class Garbled(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.weir = cls.folder / "weir"
        cls.weir.write_bytes(garble(Path(binary()).read_bytes()))
        cls.weir.chmod(0o700)

    def test_reasons_and_counters_stay_also_through_a_follower(self):
        node = self.enterContext(Cluster(3, weir=str(self.weir))).follower()

        def ask(method, path, body=None):
            return node.client.request(method, path, None if body is None else json.dumps(body), JSON)

        self.assertEqual(ask("PUT", "/v1/topics/plain", {"dedup": "off"}).status, 201)
        self.assertEqual(ask("PUT", "/v1/topics/state", {"compact": True}).status, 201)
        self.assertEqual(ask("POST", "/v1/events/state?key=k", 1).status, 201)
        self.assertNotIn("remembers no ids", ask("DELETE", "/v1/ids/plain?id=1").json()["detail"])

        coloured = {"colour": "red"}
        for request, status, reason, name in (
            (("DELETE", "/v1/ids/plain?id=1"), 409, "dedup-off", None),
            (("DELETE", "/v1/events/state?key=k"), 409, "latest-of-key", None),
            (("GET", "/v1/nowhere"), 404, "unknown-route", None),
            (("GET", "/v1/events/plain?colour=red"), 400, "unknown-parameter", "colour"),
            (("GET", "/v1/events/plain?it's=red"), 400, "unknown-parameter", "it's"),
            (("GET", "/v1/events/plain?%20at%20most%20=1"), 400, "unknown-parameter", " at most "),
            (("PUT", "/v1/groups/g", coloured), 400, "unknown-member", "colour"),
            (("PUT", "/v1/topics/plain", {"retention": coloured}), 400, "unknown-member", "retention.colour"),
            (("PUT", "/v1/topics/a/**", {"quota": coloured}), 400, "unknown-member", "quota.colour"),
            (("POST", "/v1/batch", coloured), 400, "unknown-member", "colour"),
            (
                ("POST", "/v1/batch", {"publish": [{"topic": "a", "data": 1, **coloured}]}),
                400,
                "unknown-member",
                "colour",
            ),
            (("PUT", "/v1/topics/plain", {"dedup": "red"}), 400, "invalid-value", "dedup"),
        ):
            with self.subTest(request):
                problem = ask(*request).json()
                self.assertEqual(
                    (problem["status"], problem.get("reason"), problem.get("name")), (status, reason, name)
                )
        with WebSocket(node.http_port) as ws:
            for message, reason in (({"op": "paint"}, "unknown-op"), ({"op": "nack", **coloured}, "unknown-member")):
                ws.send_json(message)
                self.assertEqual(ws.next_op("error")["problem"]["reason"], reason)
        self.assertEqual(node.metric(REQUEST_FIELD), 0, "a mistake is no limit")

        long = "a" * 2000
        for count, request in enumerate(
            (
                ("POST", f"/v1/events/{long}", 1),
                ("POST", f"/v1/events/a?id={long}", 1),
                ("POST", f"/v1/events/a?key={long}", 1),
                ("POST", "/v1/events/a", json.loads("[" * 200 + "]" * 200)),
                ("POST", "/v1/batch", {"publish": [{"topic": "a", "data": 1, "headers": {"h": long * 10}}]}),
                ("POST", "/v1/batch", {"publish": [{"topic": "a", "data": 1}], "expect": {long: {"next": 0}}}),
                ("PUT", f"/v1/ids/a?id=1&owner={long}"),
                ("PUT", f"/v1/topics/{'a' * 200}/{'a' * 54}", {"partitions": 2}),  # the leader refuses this one
            ),
            start=1,
        ):
            with self.subTest(count):
                self.assertEqual(ask(*request).status, 400)
                self.assertEqual(node.metric(REQUEST_FIELD), count)

    def test_the_exit_code_tells_a_failed_read_from_a_wrong_setting(self):
        serve = [self.weir, "serve", "--data", self.folder / "data", "--http", "127.0.0.1:0", "--raft", "127.0.0.1:0"]
        unreadable = "/proc/self/mem"  # nothing is mapped at its start, so a read fails with EIO
        (self.folder / "Input").mkdir()
        missing = self.folder / "Input/output error"
        server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        bucket = f"http://127.0.0.1:{server.getsockname()[1]}/bucket"
        for flags in (
            ["--config", "{}"],
            ["--admin-token-file", "{}"],
            ["--jwt-secret-file", "{}"],
            ["--http-tls-cert", "{}", "--http-tls-key", "{}"],
            ["--raft-secret-file", "{}"],
            ["--bucket-url", bucket, "--bucket-credentials-file", "{}"],
            ["--bucket-url", bucket, "--bucket-proxy", "file:{}"],
        ):
            for file, code in ((unreadable, 1), (missing, 2)):
                with self.subTest(flags, file=file):
                    command = serve + [flag.format(file) for flag in flags]
                    ran = subprocess.run(command, capture_output=True, text=True, timeout=BOUND_S * TIME_FACTOR)
                    self.assertEqual(ran.returncode, code, ran.stderr)

    def test_a_failed_read_sets_data_aside_only_if_it_lasts_and_the_data_is_taken_back(self):
        cluster = self.enterContext(Cluster(1, start=False, weir=str(self.weir)))
        (node,) = cluster
        outage, mark = cluster.folder / "outage", node.data / "DAMAGED"
        node.extra = ["--segment-bytes", "256KiB", "--pack-log-bytes", "64MiB", *SCRUB_ALWAYS]
        node.env = FailingDisk(node.data).env(Fault("read", "segment.mdb", 1, "EIO", THAT_KIND), outage)
        node.start()
        stored = publish_numbered(cluster.wait_for_leader(), "orders", "x" * 10_000, 0, 6, 10)

        def starts():
            return len(re.findall(r"\bstarted\b", node.log_text()))

        outage.touch()
        wait_until(lambda: "/segment-" in node.log_text(), BOUND_S, "a read has failed")
        outage.unlink()
        wait_until(lambda: starts() == 2, BOUND_S, "it has restarted with its data")
        cluster.wait_for_position(stored)
        self.assertFalse(mark.exists())

        outage.touch()
        self.assertEqual(node.process.wait(BOUND_S * TIME_FACTOR), 1)
        self.assertRegex(mark.read_text(), r"\nfile=gen-000001/segment-[\w-]+\.mdb\n")
        outage.unlink()
        node.start()
        cluster.wait_for_position(stored)
        self.assertEqual(len(node.client.events("orders")), stored)


if __name__ == "__main__":
    unittest.main()
