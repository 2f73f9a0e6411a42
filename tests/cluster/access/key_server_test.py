#!/usr/bin/env python3
"""Keys of signed tokens that change while a broker runs: those of a key server (JWKS), and those in files."""

import json
import signal
import ssl
import subprocess
import sys
import time
import unittest
from pathlib import Path

import jwt

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import LOOPBACK, Stream, Unreachable
from cluster import binary, free_ports, wait_until
from cryptography.hazmat.primitives.asymmetric import rsa
from signing import KEYS, RULES, SECRET, claims, public_pem, request, signed
from secrets_in_output import new_secret
from authority import Authority
from websocket_client import WebSocket
from key_server import KeyServer, KeysCase, NEW, OLD, THIRD, encoded, jwk, key_set, token

FAILED = "weir_jwt_key_fetches_failed_total"
FETCH_PAUSE_S = 5
SET_BYTES_MAX = 256 << 10
INBOX = "/v1/events/users/ann/inbox"


def response(body: bytes, status: str = "200 OK", header: str = "Content-Type: application/json") -> bytes:
    return f"HTTP/1.1 {status}\r\n{header}\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body


def chunked(body: bytes) -> bytes:
    return b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n" % (len(body), body)


class FetchedKeys(KeysCase):
    def setUp(self) -> None:
        super().setUp()
        (self.port,) = free_ports(1)
        self.url = f"http://{LOOPBACK}:{self.port}/realm/jwks.json?tenant=1"

    def serve(self, *keys: object) -> KeyServer:
        server = KeyServer(self.port, response(key_set(*keys)))
        self.addCleanup(server.stop)
        return server

    def start_with(self, *keys: object) -> KeyServer:
        server = self.serve(*keys)
        self.start("--jwt-keys-url", self.url)
        wait_until(lambda: self.broker.metric("weir_jwt_keys_fetched_seconds"), 30, "the keys are fetched")
        return server

    def fail_a_fetch(self) -> None:
        failed = self.broker.metric(FAILED)
        self.reload(lambda: self.broker.metric(FAILED) > failed)

    def assert_retriable(self, sent: str) -> None:
        answer = self.session(sent)
        self.assertEqual((answer.status, "retry-after" in answer.headers), (503, True), answer)

    def test_keys_are_fetched_once_for_all_requests(self) -> None:
        server = self.start_with(OLD, NEW, THIRD)
        for algorithm in (OLD, NEW, THIRD):
            self.assertEqual(self.session(token(algorithm)).status, 200)
            self.assertEqual(self.session(signed(algorithm)).status, 200, "without a key id")
        foreign = jwt.encode(claims(iss="https://other.example"), KEYS[OLD], OLD, {"kid": "other"})
        for refused in (None, foreign, signed(OLD, aud="shop"), signed("HS256")):
            self.assertEqual(self.session(refused).status, 401)
        (head,) = server.requests
        self.assertEqual(self.broker.metric("weir_jwt_key_fetches_total"), 1)
        self.assertEqual(head[0], "GET /realm/jwks.json?tenant=1 HTTP/1.1")
        self.assertIn(f"host: {LOOPBACK}:{self.port}", [line.lower() for line in head])

    def test_keys_rotate_without_ending_a_connection_that_renews(self) -> None:
        server = self.serve(OLD)
        self.start("--jwt-keys-url", self.url, "--jwt-keys-refresh", "1s")
        self.wait_for_status(token(OLD), 200)
        path = f"{INBOX}?from=earliest&access_token={token(OLD)}"
        with Stream(self.broker.http_port, path, sse=True) as stream, WebSocket(self.broker.http_port, path) as socket:
            self.publish("old")
            server.reply = response(key_set(OLD, NEW))
            self.wait_for_status(token(NEW), 200)
            self.publish("both")
            for events in (stream.take(2), socket.events(2)):
                self.assertEqual([event["data"] for event in events], ["old", "both"])
            socket.send_json({"op": "auth", "rid": 1, "token": token(NEW)})
            socket.next_op("ack")
            server.reply = response(key_set(NEW))
            self.wait_for_status(token(OLD), 401)
            self.publish("new")
            self.assertEqual(socket.events(1)[0]["data"], "new")
            self.assertRaises(Unreachable, stream.next_event)

    def test_a_new_key_is_fetched_when_a_token_names_it(self) -> None:
        self.start_with(OLD).reply = response(key_set(OLD, NEW))
        self.assert_retriable(token(NEW))
        self.wait_for_status(token(NEW), 200)

    def test_a_set_without_a_usable_key_withdraws_the_others(self) -> None:
        server = self.start_with(OLD)
        for reply in (key_set(), b'{"keys":null}', key_set({**jwk(OLD), "alg": "RS1"}), key_set({"kty": "AKP"})):
            with self.subTest(reply[:40]):
                server.reply = response(key_set(OLD))
                self.reload(lambda: self.session(token(OLD)).status == 200 and not self.warnings())
                server.reply = response(reply)
                self.reload(lambda: self.session(token(OLD)).status != 200)
                self.reload(lambda: self.session(token(OLD)).status == 401)
                self.assertIn("no usable key", self.warnings())

    def test_a_key_that_is_replaced_under_its_id_is_fetched(self) -> None:
        successor = rsa.generate_private_key(65537, 2048)
        published = {**json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(successor.public_key())), "kid": OLD}
        self.start_with(OLD).reply = response(key_set(published))
        sent = jwt.encode(claims(), successor, OLD, {"kid": OLD})
        self.assert_retriable(sent)
        self.wait_for_status(sent, 200)
        self.wait_for_status(token(OLD), 401)

    def test_readiness_and_the_doctor_report_a_key_server_until_it_works(self) -> None:
        def doctor() -> str:
            line = [binary(), "doctor", "--server", f"{LOOPBACK}:{self.broker.http_port}"]
            line += ["--token-file", self.cluster.folder / "admin"]
            return subprocess.run(line, capture_output=True, text=True, check=False).stdout

        server = self.serve()
        server.reply = response(b"", "404 Not Found")
        self.start("--jwt-keys-url", self.url + "&key=hush")
        wait_until(lambda: "404" in self.warnings(), 30, self.warnings)
        self.assertIn("gets no usable keys", doctor())
        self.assertNotIn("hush", self.warnings() + self.broker.log_text())
        server.reply = response(key_set(OLD))
        self.reload(lambda: not self.warnings())
        self.assertIn("the key server responds", doctor())

    def test_a_websocket_renews_with_a_key_that_was_not_fetched_yet(self) -> None:
        server = self.start_with(OLD)
        with WebSocket(self.broker.http_port, f"{INBOX}?access_token={token(OLD)}") as socket:
            socket.next_op("subscribed")
            server.reply = response(key_set(NEW))
            socket.send_json({"op": "auth", "rid": 1, "token": token(NEW)})
            socket.next_op("ack")
            self.publish("later")
            self.assertEqual(socket.next_op("event")["data"], "later")

    def test_the_wait_for_a_key_does_not_lengthen_a_token(self) -> None:
        self.broker.env["WEIR_LIMITS_PUBLISH_TIMEOUT_MS"] = "60000"
        self.start_with(OLD).stop()
        with WebSocket(
            self.broker.http_port, f"{INBOX}?access_token={signed(OLD, exp=int(time.time()) + 4)}"
        ) as socket:
            socket.next_op("subscribed")
            socket.send_json({"op": "auth", "rid": 1, "token": token(NEW)})
            self.assertEqual(socket.close_code(), 1008)

    def test_known_keys_work_while_the_server_is_down(self) -> None:
        self.broker.env["WEIR_LIMITS_PUBLISH_TIMEOUT_MS"] = "200"
        self.start_with(OLD).stop()
        self.fail_a_fetch()
        self.assertEqual(self.session(token(OLD)).status, 200)
        self.assert_retriable(token(NEW))
        with WebSocket(self.broker.http_port) as socket:
            socket.send_json({"op": "auth", "rid": 1, "token": token(NEW)})
            self.assertEqual(socket.close_code(), 1013)
        wait_until(lambda: "cannot be fetched" in self.broker.log_text(), 30, "a warning")

    def test_a_broker_starts_before_its_key_server(self) -> None:
        self.start("--jwt-keys-url", self.url, "--jwt-keys-refresh", "1s")
        self.assertEqual(self.session(None).status, 401)
        self.assert_retriable(token(OLD))
        self.assertEqual(self.broker.metric("weir_jwt_keys_fetched_seconds"), 0)
        self.serve(OLD)
        self.wait_for_status(token(OLD), 200)

    def test_unknown_key_ids_are_fetched_at_a_bounded_rate(self) -> None:
        server = self.start_with(OLD)
        began = time.monotonic()
        self.wait_for_status(token(NEW), 401)
        for number in range(200):
            self.assert_retriable(token(NEW, kid=f"unknown-{number}"))
        self.assertEqual(self.session(token(OLD)).status, 200)
        self.assertLessEqual(len(server.requests), 2 + (time.monotonic() - began) / FETCH_PAUSE_S)

    def test_a_bad_response_leaves_the_keys_in_force(self) -> None:
        server = self.start_with(OLD)
        other = key_set(NEW)
        too_long = other.ljust(SET_BYTES_MAX + 1)
        for name, reply in {
            "an error": response(other, "500 Internal Server Error"),
            "a redirect": response(other, "302 Found", f"Location: http://{LOOPBACK}:{self.port}/moved"),
            "nothing": b"",
            "not HTTP": other,
            "cut short": response(other + b" ")[:-1],
            "too long": response(too_long),
            "too long in chunks": chunked(too_long),
            "too long without a length": b"HTTP/1.0 200 OK\r\n\r\n" + too_long,
            "long headers": response(other, header="Set-Cookie: " + "x" * 130_000),
            "HTML": response(b"<html>"),
            "PEM": response(public_pem(KEYS[NEW])),
            "deep JSON": response(b'{"keys":' + b"[" * 100_000),
            "other JSON": response(b'{"error":"try later"}'),
            "an empty object": response(b"{}"),
        }.items():
            with self.subTest(name):
                server.reply = reply
                self.fail_a_fetch()
                self.assertEqual(self.session(token(OLD)).status, 200)
        self.assertEqual({head[0] for head in server.requests}, {server.requests[0][0]}, "a redirect was followed")
        for kid, reply in (
            (NEW, chunked(other.ljust(SET_BYTES_MAX))),
            (THIRD, b"HTTP/1.0 200 OK\r\n\r\n" + key_set(THIRD)),
        ):
            server.reply = reply
            self.reload(lambda: f"ids={kid}" in self.broker.log_text())
            self.wait_for_status(token(kid), 200)

    def test_a_server_that_hangs_delays_no_client_and_no_stop(self) -> None:
        server = self.start_with(OLD)
        server.reply, server.hangs = response(key_set(NEW))[:-1], True
        self.reload(lambda: len(server.requests) == 2)
        self.assertEqual(request(self.broker, token(OLD), INBOX, "POST", "1").status, 201)
        wait_until(lambda: "no complete response" in self.broker.log_text(), 30, "a timeout", every_s=0.1)
        self.reload(lambda: len(server.requests) > 2)
        self.assertEqual(self.broker.terminate(), 0)

    def test_secret_private_and_weak_keys_of_a_set_are_skipped(self) -> None:
        weak = rsa.generate_private_key(65537, 1024)
        unusable = [
            {"kty": "oct", "alg": "HS256", "k": encoded(SECRET.encode())},
            json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(KEYS[OLD])),
            json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(weak.public_key())),
            {"kty": "RSA"},
            7,
        ]
        self.start_with(*unusable, NEW)
        self.assertEqual(self.session(token(NEW)).status, 200)
        for refused in (signed("HS256"), signed(OLD), jwt.encode(claims(), weak, OLD)):
            self.wait_for_status(refused, 401)
        self.assertIn("is a private key", self.broker.log_text())

    def test_the_certificate_of_the_server_is_verified(self) -> None:
        ours, other = (Authority(self.cluster.folder / name) for name in ("ours", "other"))
        server = self.serve(OLD)

        def present(files: tuple[str, str]) -> None:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*files)
            server.tls = context

        present(ours.issue("good"))
        self.start("--jwt-keys-url", self.url.replace("http:", "https:"), "--jwt-keys-ca", ours.certificate)
        wait_until(lambda: self.broker.metric("weir_jwt_keys_fetched_seconds"), 30, "the keys are fetched")
        for files in (ours.issue("named", "DNS:login.example"), ours.issue("old", ends_in_days=-0.5), other.issue("x")):
            present(files)
            self.fail_a_fetch()
        self.assertEqual(len(server.requests), 1)
        server.reply = response(key_set(NEW))
        ours.certificate.write_bytes(other.certificate.read_bytes())
        self.reload(lambda: f"ids={NEW}" in self.broker.log_text())

    def test_a_private_authority_is_not_trusted_by_default(self) -> None:
        server = self.serve(OLD)
        server.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        server.tls.load_cert_chain(*Authority(self.cluster.folder / "ca").issue("keys"))
        self.start("--jwt-keys-url", self.url.replace("http:", "https:"))
        wait_until(lambda: "cannot be fetched" in self.broker.log_text(), 30, "the fetch fails")
        self.assertIn("certificate", self.broker.log_text())
        self.assertEqual(server.requests, [])

    def test_unusable_settings_are_refused_with_the_reason(self) -> None:
        for flags, reason in [
            (["--jwt-keys-url", "http://login.example/jwks.json", *RULES], "https://"),
            (["--jwt-keys-url", "https://ann:pw@login.example/", *RULES], "without user"),
            (["--jwt-keys-url", "https://login.example/a\r\nb: c", *RULES], "must be a URL"),
            (["--jwt-keys-url", "login.example", *RULES], "must be a URL"),
            (["--jwt-keys-url", "", *RULES], "must be a URL"),
            (["--jwt-keys-url", self.url, "--jwt-issuer", "a"], "--jwt-audience"),
            (["--jwt-keys-url", self.url, "--jwt-audience", "a"], "--jwt-issuer"),
            (["--jwt-issuer", "https://login.example"], "--jwt-audience"),
            (["--jwt-issuer", "http://login.example", "--jwt-audience", "a"], "https://"),
            (
                [
                    "--jwt-keys-url",
                    self.url,
                    "--jwt-keys-ca",
                    Authority(self.cluster.folder / "ca").certificate,
                    *RULES,
                ],
                "https://",
            ),
            (["--jwt-keys-url", self.url, "--jwt-keys-refresh", "10ms", *RULES], "jwt-keys-refresh"),
        ]:
            with self.subTest(flags[:4]):
                done = subprocess.run([binary(), "config", "show", *flags], capture_output=True, text=True, check=False)
                self.assertEqual(done.returncode, 2)
                self.assertIn(reason, done.stderr)


class KeyFiles(KeysCase):
    def test_the_files_are_read_again_on_sighup_without_a_lost_stream(self) -> None:
        keys, secret = self.cluster.folder / "keys", self.cluster.folder / "secret"
        keys.write_bytes(public_pem(KEYS[OLD]))
        secret.write_text(SECRET)
        self.start("--jwt-keys-file", keys, "--jwt-secret-file", secret)
        with Stream(self.broker.http_port, f"{INBOX}?from=earliest&access_token={token(OLD)}", sse=True) as stream:
            keys.write_bytes(key_set(NEW)[:-1])
            self.reload(lambda: "nothing has changed" in self.broker.log_text())
            self.assertEqual([self.session(token(kid)).status for kid in (OLD, NEW)], [200, 401])

            keys.write_bytes(key_set(NEW, OLD))
            secret.write_text(new_secret())
            self.broker.process.send_signal(signal.SIGHUP)
            for sent, status in (
                (token(NEW), 200),
                (jwt.encode(claims(), secret.read_text()), 200),
                (token(OLD), 200),
                (signed("HS256"), 401),
            ):
                self.wait_for_status(sent, status)
            self.publish("later")
            self.assertEqual(stream.next_event()["data"], "later")

    def is_listening(self) -> bool:
        try:
            return self.broker.client.get("/healthz").status == 200
        except Unreachable:
            return False

    def test_an_empty_set_withdraws_the_keys_and_keeps_the_broker_closed(self) -> None:
        keys = self.cluster.folder / "keys"
        keys.write_bytes(key_set(OLD))
        self.broker.extra = ["--jwt-keys-file", str(keys), *RULES]
        self.broker.client.token = token(OLD)
        self.broker.start()
        self.cluster.wait_for_leader()
        keys.write_bytes(key_set())
        self.reload(lambda: self.session(token(OLD)).status == 401)
        self.assertEqual(self.broker.terminate(), 0)
        self.broker.start()
        wait_until(self.is_listening, 30, "the broker has restarted")
        self.assertEqual([self.session(sent).status for sent in (token(OLD), None)], [401, 401])

    def test_a_removed_key_is_refused_on_a_connection_that_has_used_it(self) -> None:
        keys = self.cluster.folder / "keys"
        keys.write_bytes(key_set(OLD))
        self.start("--jwt-keys-file", keys)
        client = self.broker.client
        client.token = token(OLD)
        self.assertEqual(client.get("/v1/session").status, 200)
        keys.write_bytes(key_set(NEW))
        self.reload(lambda: client.get("/v1/session").status == 401)


if __name__ == "__main__":
    unittest.main()
