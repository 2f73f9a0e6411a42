#!/usr/bin/env python3
"""With a token, HOST:PORT beyond loopback means https, in every client and command. The address exists only in this
test's network namespace."""

import contextlib
import os
import socket
import subprocess
import sys
import threading
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from authority import Authority
from cluster import TIME_FACTOR, Cluster, binary
from network import enter_network, ip, is_inside, needs_network
from programs import Driver, drivers
from secrets_in_output import new_token

HOST = "192.0.2.1"
BOUND_S = 20 * TIME_FACTOR
TLS_HANDSHAKE = b"\x16\x03"


def setUpModule():
    if is_inside():
        ip("addr", "add", f"{HOST}/32", "dev", "lo")


class Listener:
    """A port that keeps the first bytes of each connection, and responds as a server without TLS does."""

    def __enter__(self):
        self.socket, self.heard = socket.create_server((HOST, 0)), []
        self.address = f"{HOST}:{self.socket.getsockname()[1]}"
        self.thread = threading.Thread(target=self.serve)
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.socket.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        self.socket.close()

    def serve(self):
        while True:
            try:
                connection = self.socket.accept()[0]
            except OSError:
                return
            with connection, contextlib.suppress(OSError):
                self.heard.append(connection.recv(65536)[:2])
                connection.sendall(b"HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n")


@needs_network
class Tokens(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.token = new_token("admin")
        cluster = cls.enterClassContext(Cluster(1, start=False))
        cls.folder, authority = cluster.folder, Authority(cluster.folder / "ca")
        certificate, key = map(str, authority.issue("broker", f"IP:{HOST}"))
        other = cls.enterClassContext(Cluster(1, start=False))
        cls.secure, cls.plain = cluster["n1"], other["n1"]
        cls.secure.extra += ["--http-tls-cert", certificate, "--http-tls-key", key]
        cls.plain.extra += ["--insecure"]
        for broker in (cls.secure, cls.plain):
            broker.http_host = HOST
            broker.give_secrets({"--admin-token-file": cls.token})
            broker.start()
        cls.plain.client.host = HOST
        other.show_token(cls.token)
        other.wait_for_leader()
        cls.file = cls.folder / "token"
        cls.file.touch(mode=0o600)
        cls.file.write_text(cls.token)
        trust = dict.fromkeys(("WEIR_CA", "NODE_EXTRA_CA_CERTS", "SSL_CERT_FILE"), str(authority.certificate))
        cls.enterClassContext(mock.patch.dict(os.environ, trust))

    def each_client(self):
        for client, command in drivers().items():
            self.driver = Driver(command)
            self.addCleanup(self.driver.kill)
            yield client

    def do(self, verb, **arguments):
        self.driver.send({"do": verb, "topic": "a", **arguments})
        return self.driver.receive(2 * BOUND_S)

    def publish(self, server, timeout_s=BOUND_S, **token):
        self.do("connect", server=server, timeout_ms=int(timeout_s * 1000), **token)
        return self.do("publish", text="a")

    def weir(self, *words):
        line = [binary(), *map(str, words)]
        return subprocess.run(line, capture_output=True, text=True, timeout=2 * BOUND_S, cwd=self.folder, check=False)

    def test_clients_reach_a_port_with_tls(self):
        ways = ({"token": self.token}, {"token_file": str(self.file)}, {"token_callback": str(self.file)})
        for client in self.each_client():
            for way in ways:
                with self.subTest(client=client, way=list(way)):
                    self.assertNotIn("error", self.publish(self.secure.http_address, **way))
                    self.do("subscribe")
                    self.assertIn("bytes", self.do("next"))

    def test_clients_say_what_to_write_for_a_port_without_tls(self):
        url = f"http://{self.plain.http_address}"
        for client in self.each_client():
            with self.subTest(client):
                self.assertNotIn("error", self.publish(url, token=self.token))
                failure = self.publish(self.plain.http_address, 2 * TIME_FACTOR, token=self.token)
                self.assertEqual(failure.get("error"), "unreachable")
                self.assertIn(f"write {url}", failure["detail"])
                self.assertEqual(self.publish(self.plain.http_address)["error"], "unauthenticated")

    def test_every_command_begins_with_a_handshake(self):
        token = ("--token-file", self.file)
        commands = [
            ("pub", "a", "1", "--timeout", "1"),
            ("sub", "a", "--timeout", "1"),
            ("push", "a", "http://127.0.0.1:{port}/", "--group", "g", "--timeout", "1"),
            ("backup", "all.backup"),
            ("bench", "pub"),
            ("doctor", "--timeout", "1"),
        ]
        commands = [(*words, "--server", "{address}", *token) for words in commands]
        for side, other in (("--from", "--to"), ("--to", "--from")):
            files = ("--from-token-file", self.file, "--to-token-file", self.file, "--timeout", TIME_FACTOR)
            commands.append(("mirror", "a", side, "{address}", other, f"http://{self.plain.http_address}", *files))
        for words in commands:
            with self.subTest(words), Listener() as port:
                done = self.weir(*(str(word).format(address=port.address, port=self.plain.raft_port) for word in words))
                self.assertEqual(set(port.heard) - {b""}, {TLS_HANDSHAKE}, done)
                self.assertIn(f"write http://{port.address}", done.stdout + done.stderr)

    def test_commands_reach_the_members_that_a_cluster_without_tls_names(self):
        server = ("--server", f"http://{self.plain.http_address}", "--token-file", self.file)
        self.assertEqual(self.weir("pub", "b", "1", *server).returncode, 0)
        self.assertIn("n1 serves", self.weir("doctor", *server).stdout)
        self.assertEqual(self.weir("cluster", "status", *server).returncode, 0)
        source = ("--from", server[1], "--from-token-file", self.file)
        target = ("--to", self.secure.http_address, "--to-token-file", self.file)
        done = self.weir("mirror", "b", "--once", *source, *target)
        self.assertIn("1 copied", done.stdout, done)


if __name__ == "__main__":
    enter_network()
    unittest.main()
