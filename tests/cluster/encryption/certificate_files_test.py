#!/usr/bin/env python3
"""Certificate files that operators get wrong, for clients and for members: at the start, on SIGHUP and when they
change. And CA files without a root."""

import json
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
import unittest
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from authority import Authority, SecureClient, openssl
from broker_client import LOOPBACK
from cluster import TIME_FACTOR, Cluster, binary, wait_until

P256 = ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
EXPIRY = "weir_tls_member_certificate_expires_seconds"
DAY_S = 86_400


def run(*line):
    ran = subprocess.run(list(map(str, line)), capture_output=True, text=True, timeout=30 * TIME_FACTOR, check=False)
    return ran.returncode, ran.stdout + ran.stderr


class CertificateFiles(unittest.TestCase):
    def prepare(self, count):
        self.cluster = self.enterContext(Cluster(count, start=False))
        self.folder = self.cluster.folder
        self.n1 = self.cluster["n1"]
        self.root = self.make("root", None, "keyUsage=keyCertSign")

    def make(self, name, signer, *extensions, key=P256, days=90, subject=None):
        """Returns the files of a new certificate and its key."""
        files = self.folder / f"{name}.pem", self.folder / f"{name}.key"
        line = ["req", "-x509", "-newkey", *key, "-nodes", "-days", days, "-subj", f"/CN={subject or name}"]
        line += ["-CA", signer[0], "-CAkey", signer[1]] if signer else []
        line += [word for extension in extensions for word in ("-addext", extension)]
        code, said = openssl(*line, "-out", files[0], "-keyout", files[1])
        self.assertEqual(code, 0, said)
        return files

    def leaf(self, name, subject="n1", usage="serverAuth,clientAuth", signer=None, **options):
        extensions = ["basicConstraints=CA:FALSE", f"extendedKeyUsage={usage}", f"subjectAltName=IP:{LOOPBACK}"]
        return self.make(name, signer or self.root, *extensions, subject=subject, **options)

    def for_clients(self, certificate, key):
        return ["--http-tls-cert", str(certificate), "--http-tls-key", str(key)]

    def for_members(self, certificate, key, ca=None):
        return [
            "--raft-tls-cert",
            str(certificate),
            "--raft-tls-key",
            str(key),
            "--raft-tls-ca",
            str(ca or self.root[0]),
        ]

    def wait_for_log(self, broker, text, count=1):
        wait_until(lambda: broker.log_text().count(text) >= count, 20, f"the log says {text}", every_s=0.05)

    def doctor(self, flags):
        """What `weir doctor` says about the certificate that these flags name."""
        keys = [flag.removeprefix("--").replace("-", ".", 1).replace("-", "_") for flag in flags[::2]]
        settings = {
            "data": str(self.folder),
            "node": "n1",
            "http.listen": self.n1.http_address,
            "raft.listen": self.n1.raft_address,
        }
        settings |= dict(zip(keys, flags[1::2]))
        (self.folder / "weir.toml").write_text("".join(f'{key} = "{value}"\n' for key, value in settings.items()))
        line = [
            "--config",
            self.folder / "weir.toml",
            "--server",
            self.n1.http_address,
            "--timeout",
            "0.1",
            "-o",
            "json",
        ]
        code, said = run(binary(), "doctor", *line)
        self.assertEqual(code, 1, said)
        (check,) = (check for check in json.loads(said)["checks"] if check["check"] == "certificate")
        return f"{check['verdict']}: {check['text']}"

    def test_a_key_that_cannot_serve_its_certificate_stops_the_start(self):
        self.prepare(1)
        ec, rsa = self.leaf("ec"), self.leaf("rsa", key=["rsa:2048"])
        odd = self.leaf("odd", key=["ec", "-pkeyopt", "ec_paramgen_curve:secp256k1"])
        for files, words in (
            ((rsa[0], ec[1]), "holds no key that fits"),
            ((ec[0], rsa[1]), "holds no key that fits"),
            ((ec[0], self.leaf("edwards", key=["ed25519"])[1]), "holds no key that fits"),
            (odd, "holds a key that TLS cannot use"),
        ):
            for flags in (self.for_clients(*files), self.for_members(*files)):
                with self.subTest(flags=flags):
                    code, said = run(*self.n1.command(), *flags)
                    self.assertEqual(code, 2, said)
                    self.assertIn(f"{files[1]} {words}", said)
        for flags in (self.for_clients(rsa[0], ec[1]), self.for_members(rsa[0], ec[1])):
            self.assertIn(f"care: {ec[1]} holds no key that fits", self.doctor(flags))

    def test_a_file_in_utf_16_is_refused_with_that_cause(self):
        self.prepare(1)
        files = [*self.leaf("n1"), self.root[0]]
        saved = self.folder / "saved.pem"
        for place, encoding in enumerate(("utf-16", "utf-16-le", "utf-16-be")):
            with self.subTest(files[place].name):
                saved.write_text(files[place].read_text(), encoding)
                code, said = run(*self.n1.command(), *self.for_members(*files[:place], saved, *files[place + 1 :]))
                self.assertEqual(code, 2, said)
                self.assertRegex(said, f"{saved}: byte . is not UTF-8 text")

    def test_files_that_peers_would_refuse_never_replace_working_ones(self):
        self.prepare(1)
        live = self.leaf("live", key=["rsa:2048"])
        self.n1.extra = self.for_clients(*live) + self.for_members(*live)
        self.n1.start()
        self.wait_for_log(self.n1, "leader of term")
        before = ssl.get_server_certificate((LOOPBACK, self.n1.http_port))
        dated = Authority(self.folder / "dated")
        new = self.leaf("new")
        for count, (files, words) in enumerate(
            (
                ((None, new[1]), "holds no key that fits"),
                (self.leaf("client", usage="clientAuth"), "serverAuth"),
                (dated.issue("past", "DNS:n1", begins_in_days=-9, ends_in_days=-1), "is valid only from"),
                (dated.issue("future", "DNS:n1", begins_in_days=1), "is valid only from"),
            ),
            1,
        ):
            for source, target in zip(files, live):
                if source:
                    shutil.copy(source, target)
            self.n1.process.send_signal(signal.SIGHUP)
            for name in ("clients", "members"):
                warning = f"the certificate for {name} cannot be used; the old one stays in force"
                self.wait_for_log(self.n1, warning, count)
                self.assertIn(words, self.n1.log_text().split(warning)[count].splitlines()[0])
            self.assertEqual(ssl.get_server_certificate((LOOPBACK, self.n1.http_port)), before)
        self.assertEqual(run(binary(), "health", self.n1.http_address), (0, "ok\n"))

    def test_a_member_certificate_that_cannot_work_stops_only_a_node_that_needs_it(self):
        self.prepare(3)
        for files, words in (
            (self.leaf("server", usage="serverAuth"), "clientAuth"),
            (self.leaf("client", usage="clientAuth"), "serverAuth"),
            (self.leaf("other", subject="n2"), "names n2, not n1"),
        ):
            with self.subTest(words):
                code, said = run(*self.n1.command(), *self.for_members(*files))
                self.assertEqual(code, 2, said)
                self.assertIn(words, said)
                self.assertRegex(self.doctor(self.for_members(*files)), f"^care: .*{words}")
        alone = f"n1={self.n1.raft_address}"
        foreign = self.leaf("foreign", signer=self.make("another", None))
        for peers, flags, words in (
            (self.n1.peers, self.for_members(*foreign), "is not signed by a CA in"),
            (self.n1.peers, [*self.for_members(*files), "--raft-tls", "accept"], "names n2, not n1"),
            (alone, self.for_members(*files), "names n2, not n1"),
        ):
            self.n1.peers, self.n1.extra = peers, flags
            self.n1.log.unlink(missing_ok=True)
            self.n1.start()
            wait_until(self.n1.status, 20, self.n1.log_text)
            self.wait_for_log(self.n1, words)
            self.n1.kill()

    def test_a_member_with_an_expired_certificate_warns_and_joins_once_the_files_change(self):
        self.prepare(2)
        ca = Authority(self.folder / "ca")
        n2 = self.cluster["n2"]
        live = ca.issue("n1", "DNS:n1", begins_in_days=-9, ends_in_days=-1)
        self.n1.extra = self.for_members(*live, ca.certificate)
        n2.extra = self.for_members(*ca.issue("n2", "DNS:n2"), ca.certificate)
        self.cluster.start_all()
        self.wait_for_log(n2, "certificate has expired")
        self.assertLess(self.n1.metric(EXPIRY), time.time())
        ca.issue("n1", "DNS:n1", ends_in_days=3)
        self.cluster.wait_for_leader(bound_s=30)
        self.assertAlmostEqual(self.n1.metric(EXPIRY), time.time() + 3 * DAY_S, delta=DAY_S / 2)
        warnings = wait_until(lambda: self.n1.client.get("/readyz").json().get("warnings"), 20, "n1 is ready")
        self.assertIn("the certificate for members ends in 2 days", warnings[0])
        self.assertIn(
            "n1 has a certificate for members that ends in 2 days",
            run(binary(), "doctor", "--server", n2.http_address)[1],
        )

    def test_an_intermediate_ca_is_trusted_by_commands_and_members(self):
        self.prepare(2)
        issuing = self.make("issuing", self.root, "keyUsage=keyCertSign")
        sibling = self.make("sibling", self.root, "keyUsage=keyCertSign")
        for broker in self.cluster:
            certificate, key = self.leaf(broker.name, broker.name, signer=issuing)
            certificate.write_text(certificate.read_text() + issuing[0].read_text())
            broker.extra = self.for_clients(certificate, key) + self.for_members(certificate, key, issuing[0])
            broker.client = SecureClient(broker.http_port, SimpleNamespace(certificate=self.root[0]))
        self.cluster.start_all()
        follower = self.cluster.follower()
        server = ["--server", f"https://{follower.http_address}"]
        for ca in (self.root[0], issuing[0], self.folder / f"{follower.name}.pem"):
            code, said = run(binary(), "cluster", "status", *server, "--ca", ca)
            self.assertEqual(code, 0, said)
        self.assertIn("certificate refused", run(binary(), "cluster", "status", *server, "--ca", sibling[0])[1])
        # The follower passes this on to the leader, over HTTPS.
        answer = follower.client.request("POST", "/v1/cluster/transfer", json.dumps({"to": follower.name}))
        self.assertEqual(answer.status, 202, repr(answer))

    def test_a_port_whose_handshakes_fail_is_not_healthy(self):
        listener = self.enterContext(socket.create_server((LOOPBACK, 0)))

        def refuse_twice():
            for _ in range(2):
                with listener.accept()[0] as connection:
                    connection.recv(4096)
                    connection.sendall(b"HTTP/1.1 400 Bad Request\r\nContent-Length: 22\r\n\r\nthis port speaks HTTPS")

        threading.Thread(target=refuse_twice, daemon=True).start()
        code, said = run(binary(), "health", f"{LOOPBACK}:{listener.getsockname()[1]}")
        self.assertEqual(code, 3, said)


if __name__ == "__main__":
    unittest.main(verbosity=2)
