#!/usr/bin/env python3
"""Encrypted connections, tried with openssl and curl: the HTTP port of a broker, the exchange of its certificate while
clients publish and read, and how members prove who they are (FAULTS 89, 108, 109, 110)."""

import re
import socket
import ssl
import subprocess
import sys
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from authority import Authority, SecureClient, openssl
from broker_client import LOOPBACK, Unreachable, send_raw, status_of
from cluster import TIME_FACTOR, Broker, Cluster, binary, wait_until
from peer_frames import HELLO, frame, learn_hello
from secrets_in_output import new_secret

CURL_REFUSES_THE_CERTIFICATE = 60


class Requests(threading.Thread):
    """Publishes one event after the other, and never a second time: each must be stored at the first try."""

    def __init__(self, client, topic, keeps_connection):
        super().__init__(daemon=True)
        self.client = client
        self.topic = topic
        self.keeps_connection = keeps_connection
        self.stored = 0
        self.lost = []
        self.stopping = threading.Event()

    def run(self):
        while not self.stopping.is_set() and not self.lost:
            try:
                answer = self.client.publish(self.topic, str(self.stored))
                self.stored += answer.status == 201
                self.lost += [repr(answer)] * (answer.status != 201)
            except Unreachable as error:
                self.lost.append(str(error))
            if not self.keeps_connection:
                self.client.close()

    def stop(self):
        self.stopping.set()
        self.join(30 * TIME_FACTOR)
        self.client.close()


def encrypt(cluster, authority):
    """Gives each broker a certificate of its own. They are in `broker.files`."""
    for broker in cluster:
        broker.files = authority.issue(broker.name)
        certificate, key = map(str, broker.files)
        broker.extra = ["--http-tls-cert", certificate, "--http-tls-key", key]
        broker.client = SecureClient(broker.http_port, authority)


class Https(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, start=False))
        cls.authority = Authority(cls.cluster.folder / "authority")
        encrypt(cls.cluster, cls.authority)
        cls.cluster.start_all()
        cls.cluster.wait_for_leader()
        cls.port = cls.cluster.brokers[0].http_port

    def say_hello(self, *words):
        """Connects with `openssl s_client`; returns its exit code and what it says."""
        return openssl("s_client", "-connect", f"{LOOPBACK}:{self.port}", *words, stdin=subprocess.DEVNULL)

    def curl(self, url, *words):
        line = ["curl", "-sS", "--noproxy", "*", "-w", "%{http_code}", *map(str, words), url]
        ran = subprocess.run(line, capture_output=True, text=True, timeout=20 * TIME_FACTOR, check=False)
        return ran.returncode, ran.stdout + ran.stderr

    def test_tls_1_2_and_later_with_strong_ciphers_alone(self):  # FAULTS 110
        weakest = "ALL:COMPLEMENTOFALL:@SECLEVEL=0"
        for version in ("-tls1", "-tls1_1"):
            code, said = self.say_hello(version, "-cipher", weakest)
            self.assertNotEqual(code, 0, version)
            self.assertIn("alert protocol version", said, version)
        code, said = self.say_hello("-tls1_2", "-cipher", "aNULL:eNULL:RC4:3DES:MD5:@SECLEVEL=0")
        self.assertNotEqual(code, 0)
        self.assertIn("alert handshake failure", said)
        code, said = self.say_hello("-tls1_2", "-fallback_scsv")
        self.assertNotEqual(code, 0)
        self.assertIn("inappropriate fallback", said, "somebody between them has refused TLS 1.3")
        for words, version in ((["-tls1_2"], "TLSv1.2"), (["-tls1_3"], "TLSv1.3"), ([], "TLSv1.3")):
            code, said = self.say_hello("-CAfile", self.authority.certificate, "-verify_return_error", *words)
            self.assertEqual(code, 0, said)
            self.assertIn(f"New, {version}, ", said)

    def test_a_client_cannot_renegotiate(self):  # FAULTS 110
        line = ["openssl", "s_client", "-connect", f"{LOOPBACK}:{self.port}", "-tls1_2"]
        with subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as client:
            client.stdin.write(b"R\n")  # its word for it
            client.stdin.flush()
            timer = threading.Timer(20 * TIME_FACTOR, client.kill)
            timer.start()
            said = client.stdout.read().decode()  # to the end: it gives up
            timer.cancel()
        self.assertIn("RENEGOTIATING", said)
        self.assertIn("no renegotiation", said)
        self.assertEqual(client.returncode, 1, said)

    def test_http_1_1_is_what_is_agreed_on(self):
        _, said = self.say_hello("-alpn", "h2,http/1.1")
        self.assertIn("ALPN protocol: http/1.1", said)
        code, said = self.curl(
            f"https://{LOOPBACK}:{self.port}/healthz", "--http2", "--cacert", self.authority.certificate
        )
        self.assertEqual((code, said[-3:]), (0, "200"), said)

    def test_http_1_0_is_served_too(self):
        _, said = self.say_hello("-alpn", "http/1.0")
        self.assertIn("ALPN protocol: http/1.0", said)
        code, said = self.curl(
            f"https://{LOOPBACK}:{self.port}/healthz", "--http1.0", "--cacert", self.authority.certificate
        )
        self.assertEqual((code, said[-3:]), (0, "200"), said)

    def test_clients_notice_another_authority_name_or_time(self):
        url = f"https://{LOOPBACK}:{self.port}/healthz"
        trusted = ["--cacert", self.authority.certificate]
        self.assertEqual(self.curl(url, *trusted)[0], 0)
        foreign = Authority(self.cluster.folder / "foreign")
        other_name = f"https://other.example:{self.port}/healthz"
        for what, words in {
            "a foreign authority": [url, "--cacert", foreign.certificate],
            "another name": [other_name, *trusted, "--resolve", f"other.example:{self.port}:{LOOPBACK}"],
        }.items():
            code, said = self.curl(*words)
            self.assertEqual(code, CURL_REFUSES_THE_CERTIFICATE, f"{what}: {said}")
        with Cluster(1, start=False) as late:
            (broker,) = late
            certificate, key = self.authority.issue("late", begins_in_days=-9, ends_in_days=-1)
            broker.extra = ["--http-tls-cert", str(certificate), "--http-tls-key", str(key)]
            broker.start()
            wait_until(lambda: "leader of term" in broker.log_text(), 20, "it serves")
            code, said = self.curl(f"https://{LOOPBACK}:{broker.http_port}/healthz", *trusted)
            self.assertEqual(code, CURL_REFUSES_THE_CERTIFICATE, f"an expired certificate: {said}")

    def test_plain_http_is_told_to_use_https(self):  # FAULTS 100
        request = b"GET /v1/cluster HTTP/1.1\r\nHost: localhost\r\n\r\n"
        answer, closed = send_raw(self.port, request)
        self.assertEqual((status_of(answer), closed), (400, True))
        self.assertIn(f"https://{LOOPBACK}:{self.port}".encode(), answer)
        self.assertNotIn(b'"term"', answer)


class Exchange(unittest.TestCase):
    def test_a_certificate_is_exchanged_while_clients_come_and_stay(self):
        with Cluster(3, start=False) as cluster:
            authority = Authority(cluster.folder / "authority")
            encrypt(cluster, authority)
            cluster.start_all()
            broker = cluster.wait_for_leader()
            clients = [SecureClient(broker.http_port, authority) for _ in range(2)]
            publishers = [Requests(client, f"t/{n}", keeps_connection=n == 0) for n, client in enumerate(clients)]
            for publisher in publishers:
                publisher.start()
            with self.subscriber(broker, authority) as subscriber:
                try:
                    self.exchange_twice(broker, authority, publishers)
                finally:
                    for publisher in publishers:
                        publisher.stop()
                self.assertEqual([publisher.lost for publisher in publishers], [[], []])
                read = [subscriber.stdout.readline() for _ in range(sum(publisher.stored for publisher in publishers))]
                self.assertTrue(all(read), "the subscriber misses nothing")
                subscriber.terminate()
                self.assertEqual(subscriber.stderr.read(), "", "the subscriber stays connected")

    def subscriber(self, broker, authority):
        server = ["--server", f"https://{broker.http_address}", "--ca", str(authority.certificate)]
        line = [binary(), "sub", "t/*", "--from", "earliest", *server]
        return subprocess.Popen(line, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def exchange_twice(self, broker, authority, publishers):
        for word in ("signal", "no-signal"):
            before = self.shown(broker)
            new = authority.issue(word)
            for old, fresh in zip(broker.files, new):  # for a moment, the two files do not fit
                old.write_bytes(fresh.read_bytes())
            if word == "signal":
                broker.process.send_signal(1)  # SIGHUP
            wait_until(lambda before=before: self.shown(broker) != before, 20, f"another certificate, after {word}")
            stored = [publisher.stored for publisher in publishers]
            wait_until(
                lambda stored=stored: all(p.lost or p.stored > n + 20 for p, n in zip(publishers, stored)),
                20,
                "publishing goes on",
            )

    def shown(self, broker):
        return ssl.get_server_certificate((LOOPBACK, broker.http_port))


class Members(unittest.TestCase):
    """In each test, n1 is called by strangers, and the cluster goes on."""

    def check_refused(self, broker, call):
        """`call` returns what a stranger was told, and from which port it called. The log names that port."""
        told = []

        def is_named():
            answer, port = call(broker.raft_port)
            told.append(answer)
            line = rf'"connection to the peer port refused" address={LOOPBACK}:{port} why="(.*?)"'
            return re.search(line, broker.log_text())

        # Within a second, only the first refusal is logged.
        why = wait_until(is_named, 20, "the log names the caller", every_s=0.3)[1]
        self.assertEqual(set(told), {b""}, "a stranger is told nothing")
        return why

    def check_goes_on(self, cluster, pids):
        leader = cluster.wait_for_leader()
        self.assertEqual(leader.client.publish("orders", "x").status, 201)
        self.assertEqual([broker.process.pid for broker in cluster], pids)

    def test_who_does_not_know_the_secret_is_hung_up_on(self):  # FAULTS 89, 109
        with Cluster(3, start=False) as cluster:
            n1, _, n3 = cluster.brokers
            secret = cluster.folder / "members.secret"
            secret.write_text(f"{new_secret()}\n")
            for broker in cluster:
                broker.extra = ["--raft-secret-file", str(secret)]
            cluster.start_all()
            cluster.wait_for_leader()
            pids = [broker.process.pid for broker in cluster]
            hello = frame(HELLO, learn_hello(cluster, "n3"))
            for what, send in {
                "a member's own words, but in plain": lambda port: speak(port, hello),
                "TLS without a key": lambda port: speak(port, hello, any_context()),
                "a client": lambda port: speak(port, b"GET /v1/cluster HTTP/1.1\r\nHost: localhost\r\n\r\n"),
            }.items():
                with self.subTest(what):
                    self.check_refused(n1, send)
                    self.check_goes_on(cluster, pids)
            self.check_another_secret(cluster, n1, n3)
            self.check_goes_on(cluster, pids)

    def check_another_secret(self, cluster, n1, n3):
        """A broker under a member's name."""
        folder = cluster.folder / "impostor"
        folder.mkdir()
        other = folder / "members.secret"
        other.write_text(f"{new_secret()}\n")
        impostor = Broker(n3.name, folder)
        impostor.peers = n3.peers.replace(n3.raft_address, impostor.raft_address)
        impostor.extra = ["--raft-secret-file", str(other)]
        impostor.start()
        try:
            wait_until(lambda: "n3 has another secret" in n1.log_text(), 20, "the log names it")
            self.assertNotIn("follower of", impostor.log_text())
        finally:
            impostor.kill()

    def test_certificates_must_carry_the_name_of_the_member(self):  # FAULTS 108
        with Cluster(3, start=False) as cluster:
            authority = Authority(cluster.folder / "authority")
            foreign = Authority(cluster.folder / "foreign")
            for broker in cluster:
                certificate, key = authority.issue(broker.name, f"DNS:{broker.name}")
                files = ["--raft-tls-cert", certificate, "--raft-tls-key", key, "--raft-tls-ca", authority.certificate]
                broker.extra = list(map(str, files))
            cluster.start_all()
            cluster.wait_for_leader()
            pids = [broker.process.pid for broker in cluster]
            n1, hello = cluster.brokers[0], frame(HELLO, learn_hello(cluster, "n3"))
            own = authority.issue("n3", "DNS:n3")
            answer, _ = speak(n1.raft_port, hello, any_context(*own))
            self.assertNotEqual(answer, b"", "whoever has the certificate of n3 may speak as n3")
            for what, files in {
                "no certificate": (),
                "another member's": authority.issue("n2", "DNS:n2"),
                "an expired one": authority.issue("n3", "DNS:n3", begins_in_days=-9, ends_in_days=-1),
                "one of another authority": foreign.issue("n3", "DNS:n3"),
                "the other authority's own": (foreign.certificate, foreign.key),
            }.items():
                with self.subTest(what):
                    self.check_refused(n1, lambda port, files=files: speak(port, hello, any_context(*files)))
                    self.check_goes_on(cluster, pids)


def any_context(*files):
    """For a client that trusts everybody, and shows a certificate if it has one."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if files:
        context.load_cert_chain(*files)
    return context


def speak(port, words, context=None):
    """Sends words, encrypted if there is a context. Returns the first answer, and the port from which it called."""
    with socket.create_connection((LOOPBACK, port), timeout=20 * TIME_FACTOR) as connection:
        own = connection.getsockname()[1]
        try:
            if context:
                connection = context.wrap_socket(connection)
            with connection:
                connection.sendall(words)
                return connection.recv(4096), own
        except TimeoutError:
            raise
        except OSError:  # refused, or closed while we were still speaking
            return b"", own


if __name__ == "__main__":
    unittest.main(verbosity=2)
