#!/usr/bin/env python3
"""A file as people save it gives the same result as a clean one, or a message that names the cause."""

import json
import subprocess
import sys
import unittest
from pathlib import Path

import jwt

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Cluster, binary, wait_until
from key_server import jwk, key_set
from secrets_in_output import MARK, new_secret, new_token
from signing import KEYS, RULES, claims, public_pem, request, signed

HARMLESS = {
    "clean": lambda text: text.encode(),
    "Notepad": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "no last line break": lambda text: text.rstrip("\n").encode(),
    "blanks and empty lines": lambda text: ("\n" + text.replace("\n", " \t\n") + "\n\n").encode(),
}
NOT_UTF8 = "is not UTF-8 text; save it as UTF-8, or convert it, as in: iconv -f UTF-16 -t UTF-8"
ENCODINGS = ("utf-16", "utf-16-le", "utf-16-be", "utf-32")


def wrapped(text):
    """What env files and web pages make of a secret, and the cause that the message must name."""
    yield f'"{text.strip()}"\n'.encode(), "quotes"
    yield f"{text.strip()}\u00a0\n".encode(), "invisible character"


class SavedFiles(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1, start=False))
        self.broker = self.cluster["n1"]
        self.file = self.cluster.folder / "saved"
        self.file.touch(mode=0o600)

    def weir(self, *words):
        line = [binary(), *map(str, words)]
        return subprocess.run(line, capture_output=True, text=True, timeout=30 * TIME_FACTOR, check=False)

    def check(self, text, works, words, refused=()):
        """`works` is called for each harmless form of the file. The command `words` must refuse the others."""
        for name, save in HARMLESS.items():
            with self.subTest(name):
                self.file.write_bytes(save(text))
                works()
        for content, cause in [*((text.encode(encoding), NOT_UTF8) for encoding in ENCODINGS), *refused]:
            with self.subTest(cause):
                self.file.write_bytes(content)
                done = self.weir(*words)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(cause, done.stderr)
                self.assertNotIn(MARK, done.stdout + done.stderr)

    def check_sign_in(self, flag, text, token, rules=()):
        """The broker must accept `token` because of the file."""

        def works():
            self.broker.extra = [flag, str(self.file), *rules]
            self.broker.client.token = token
            self.broker.start()
            try:
                wait_until(self.broker.status, 30 * TIME_FACTOR, "the broker accepts the token")
                self.assertEqual(request(self.broker, token, "/v1/session").status, 200)
                self.assertEqual(request(self.broker, None, "/v1/topics").status, 401)
            finally:
                self.broker.kill()

        self.check(text, works, ["config", "show", flag, self.file, *rules], wrapped(text) if "{" not in text else ())

    def test_settings(self):
        text = '# Müller\n[retention]\nage = "36h"\ncount = 1000\n'
        words = ["config", "show", "--config", self.file, "-o", "json"]

        def works():
            shown = json.loads(self.weir(*words).stdout)
            self.assertEqual([shown[f"retention.{name}"]["value"] for name in ("age", "count")], ["36h", "1000"])

        refused = [(text.encode("cp1252"), "byte 3 " + NOT_UTF8)]
        refused.append((text.replace("1000", "1.000").encode(), "line 4: retention.count must be text, a whole number"))
        refused.append((text.replace("36h", "36\u00a0h").encode(), "not '36<U+00A0>h'"))
        self.check(text, works, words, refused)

    def test_admin_token(self):
        token = new_token("admin")
        self.check_sign_in("--admin-token-file", token + "\n", token)

    def test_secret_of_jwts(self):
        secret = new_secret()
        self.check_sign_in("--jwt-secret-file", secret + "\n", jwt.encode(claims(), secret, "HS256"), RULES)

    def test_keys_in_pem(self):
        text = (public_pem(KEYS["EdDSA"]) + public_pem(KEYS["RS256"])).decode()
        self.check_sign_in("--jwt-keys-file", text, signed("RS256"), RULES)

    def test_key_set(self):
        text = json.dumps(json.loads(key_set(jwk("RS256"))), indent=2) + "\n"
        self.check_sign_in("--jwt-keys-file", text, signed("RS256"), RULES)

    def test_secret_that_signs(self):
        secret = new_secret()
        words = ["token", "sign", "ann", "--secret-file", self.file]

        def works():
            self.assertEqual(jwt.decode(self.weir(*words).stdout.strip(), secret, ["HS256"])["sub"], "ann")

        self.check(secret + "\n", works, words, wrapped(secret))

    def test_token_of_a_command(self):
        token = self.broker.client.token = new_token("admin")
        self.broker.give_secrets({"--admin-token-file": token})
        self.broker.start()
        self.cluster.wait_for_leader()
        words = ["topic", "ls", "--server", self.broker.http_address, "--token-file", self.file]
        self.check(token + "\n", lambda: self.assertEqual(self.weir(*words).returncode, 0), words, wrapped(token))

    def test_lines_of_json(self):
        self.broker.start()
        self.cluster.wait_for_leader()
        payloads = [{"name": "Müller"}, ""]
        text = "".join(json.dumps({"data": data}, ensure_ascii=False) + "\n" for data in payloads)
        words = ["pub", "saved", "--server", self.broker.http_address, "--lines", "--from-file", self.file]
        words += ["--content-type", "application/x-ndjson"]

        def post(body):
            return self.broker.client.publish("saved", body, content_type="application/x-ndjson")

        def works():
            self.assertEqual(self.weir(*words).returncode, 0)
            self.assertEqual(post(self.file.read_bytes()).status, 201)

        refused = [(text.encode("cp1252"), NOT_UTF8), (text.replace(" ", "\u00a0").encode(), "byte 8 ('<U+00A0>")]
        self.check(text, works, words, refused)
        for encoding in (*ENCODINGS, "cp1252"):
            self.assertIn(NOT_UTF8, post(text.encode(encoding)).json()["detail"])
        stored = [event["data"] for event in self.broker.client.events("saved")]
        self.assertEqual(stored, payloads * 2 * len(HARMLESS))


if __name__ == "__main__":
    unittest.main()
