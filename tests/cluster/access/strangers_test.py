#!/usr/bin/env python3
"""What somebody without a token can cost a broker: connections that say little or nothing, and small bodies that
unpack to huge ones (FAULTS 93, 97)."""

import contextlib
import socket
import sys
import unittest
import zlib
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import LOOPBACK, BrokerClient, send_raw, status_of
from cluster import TIME_FACTOR, Cluster, wait_until
from memory_watch import anonymous_mib

MIB = 1 << 20
PATIENCE_MS = 1000
UPGRADE = b"Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
HOST = b"Host: localhost\r\n"
UNFINISHED = {
    "silent": b"",
    "half a head": b"GET /v1/topics HTTP/1.1\r\nHost: lo",
    "half a handshake": b"GET /v1/ws HTTP/1.1\r\n" + HOST + UPGRADE,
    "half a body": b"POST /v1/events/a HTTP/1.1\r\n" + HOST + b"Content-Length: 10\r\n\r\nabc",
}


def bomb(mib):
    """A gzip file of zeros, a thousandth of their size. Its checksum is wrong, but nobody should get that far."""
    packer = zlib.compressobj(9, zlib.DEFLATED, -zlib.MAX_WBITS)
    piece = packer.compress(bytes(MIB)) + packer.flush(zlib.Z_FULL_FLUSH)  # can be repeated
    return b"\x1f\x8b\x08" + bytes(7) + piece * mib + packer.flush() + bytes(8)


class Strangers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, start=False))
        (cls.broker,) = cls.cluster
        for what in ("header", "body", "idle", "handshake"):
            cls.broker.extra += [f"--limit-{what}-timeout-ms", str(PATIENCE_MS)]
        cls.cluster.start_all()
        cls.cluster.wait_for_leader()
        cls.cluster.show_token(cls.cluster.create_token("admin", "admin"))

    def client(self):
        """A new one, because the broker soon hangs up on a connection that is not used."""
        return contextlib.closing(BrokerClient(self.broker.http_port, token=self.broker.client.token))

    def test_who_says_too_little_is_cut_off_and_others_are_served(self):  # FAULTS 93
        with contextlib.ExitStack() as opened:
            waiting = []
            for what, said in UNFINISHED.items():
                for _ in range(50):
                    one = opened.enter_context(socket.create_connection((LOOPBACK, self.broker.http_port)))
                    one.settimeout(20 * TIME_FACTOR)
                    one.sendall(said)
                    waiting.append((what, one))
            with self.client() as client:
                self.assertEqual(client.publish("served", "meanwhile").status, 201)
            for what, one in waiting:
                answer = b""
                while piece := one.recv(4096):
                    answer += piece
                self.assertIn(status_of(answer), (None, 401, 408), what)

    def test_a_trickle_does_not_buy_time(self):  # FAULTS 93
        with socket.create_connection((LOOPBACK, self.broker.http_port)) as slow:
            slow.sendall(b"GET /v1/topics HTTP/1.1\r\nX: ")
            slow.setblocking(False)

            def is_cut_off():
                with contextlib.suppress(BlockingIOError):
                    slow.send(b"x")
                    return slow.recv(4096) is not None
                return False

            wait_until(is_cut_off, 10, "the broker answers or hangs up", every_s=0.05)

    def test_a_small_body_that_unpacks_to_a_gibibyte(self):  # FAULTS 97
        body = bomb(1024)
        self.assertLess(len(body), 2 * MIB)
        head = "POST /v1/events/a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Encoding: gzip\r\n"
        head += f"Content-Length: {len(body)}\r\n"
        before = anonymous_mib(self.broker)
        for token, status in ((None, 401), (self.broker.client.token, 413)):
            shown = f"Authorization: Bearer {token}\r\n" if token else ""
            answer, closed = send_raw(self.broker.http_port, f"{head}{shown}\r\n".encode() + body)
            self.assertTrue(closed)
            self.assertIn(status_of(answer), (status, None), answer[:300])
            self.assertLess(anonymous_mib(self.broker), before + 64)
        with self.client() as client:
            headers = {"Content-Encoding": "gzip", "Content-Type": "text/plain"}
            self.assertEqual(client.request("POST", "/v1/events/a", bomb(2), headers).status, 413)
            self.assertEqual(client.request("POST", "/v1/events/a", zlib.compress(b"x", wbits=31), headers).status, 201)


if __name__ == "__main__":
    unittest.main()
