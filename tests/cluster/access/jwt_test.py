#!/usr/bin/env python3
"""Signed tokens, as PyJWT, npm's jose and `weir token sign` make them: which are accepted, and what they allow."""

import base64
import hmac
import json
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from urllib.parse import quote

import jwt

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import Stream, Unreachable
from cluster import TIME_FACTOR, binary, wait_until
from cryptography.hazmat.primitives import serialization as pem
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from websocket_client import WebSocket

import npm  # noqa: E402
from signing import KEYS, SECRET, claims, public_pem, request, serving, signed

WITH_JOSE = """
import * as jose from "jose";
const [secret, claims] = process.argv.slice(1);
const sign = (header, key) => new jose.SignJWT(JSON.parse(claims)).setProtectedHeader(header).sign(key);
const made = {keys: [], tokens: {HS256: await sign({alg: "HS256"}, Buffer.from(secret))}};
for (const alg of ["RS256", "ES256", "EdDSA"]) {
  const {publicKey, privateKey} = await jose.generateKeyPair(alg);
  made.keys.push({...await jose.exportJWK(publicKey), kid: alg});
  made.tokens[alg] = await sign({alg, kid: alg}, privateKey);
  made.tokens[`${alg} with another kid`] = await sign({alg, kid: "other"}, privateKey);
}
made.keys.push({...made.keys[0], kid: "other", use: "enc"});
console.log(JSON.stringify(made));
"""


def by_hand(header, secret):
    """For what libraries refuse to make."""

    def encoded(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    message = b".".join(encoded(json.dumps(part).encode()) for part in (header, claims()))
    return (message + b"." + encoded(hmac.digest(secret, message, "sha256") if secret else b"")).decode()


class SignedTokens(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        keys = b"".join(public_pem(key) for key in KEYS.values())
        cls.broker = cls.enterClassContext(serving(keys.replace(b"\n", b"\r\n")))

    def rights(self, token):
        answer = request(self.broker, token, "/v1/session")
        self.assertEqual(answer.status, 200, answer)
        return answer.json()["allow"]

    def publish(self, user, text):
        answer = request(self.broker, signed(sub=user), f"/v1/events/users/{quote(user)}/inbox", "POST", text)
        self.assertEqual(answer.status, 201, answer)

    def test_each_algorithm_reaches_the_topics_of_its_subject_alone(self):
        for algorithm in ("HS256", *KEYS):
            with self.subTest(algorithm):
                token = signed(algorithm)
                self.assertEqual(request(self.broker, token, "/v1/events/users/ann/a", "POST", "1").status, 201)
                self.assertEqual(request(self.broker, token, "/v1/events/users/ann/**").status, 200)
                for path in ("/v1/events/users/bob/a", "/v1/events/users/*/a", "/v1/tokens", "/metrics"):
                    self.assertEqual(request(self.broker, token, path).status, 403, path)

    def test_keys_close_the_broker(self):
        self.assertEqual(request(self.broker, None, "/v1/events/users/ann/a").status, 401)
        self.assertEqual(request(self.broker, None, "/v1/tokens/ops", "PUT", '{"allow":["admin"]}').status, 401)

    def test_invalid_tokens_are_refused_with_the_reason(self):
        now = int(time.time())
        refused = [
            (signed(exp=now - 1), "expired"),
            (signed(exp=0), "expired"),
            (signed(exp=None), "exp"),
            (signed(exp=now * 1000), "in seconds"),
            (signed(nbf=now + 600), "not valid yet"),
            (signed(iss="https://login.example/"), "'https://login.example/', not 'https://login.example'"),
            (signed(iss=None), "issuer"),
            (signed(aud="shop"), "audience: its aud is 'shop'"),
            (signed(aud=None), "audience"),
            (signed(sub="a" * 256), "subject"),
            (signed(filler="a" * 7000), "longer"),
            (by_hand({"alg": "none"}, None), "algorithm 'none'"),
            (by_hand({"alg": "HS256"}, None), "not signed"),
            (by_hand({"alg": "HS256"}, public_pem(KEYS["RS256"])), "not signed"),
            (by_hand({"alg": "RS256"}, SECRET.encode()), "not signed"),
            (by_hand({"alg": "HS256", "crit": ["x"], "x": 1}, SECRET.encode()), "critical"),
        ]
        stranger = ec.generate_private_key(ec.SECP384R1())
        refused.append((jwt.encode(claims(), stranger, "ES384", {"kid": "k"}), "no key for ES384 with the id 'k'"))
        refused.append((jwt.encode(claims(iss="a\nb"), stranger, "ES384"), "another issuer, 'a?b'"))
        for algorithm in ("HS256", *KEYS):
            message = signed(algorithm, sub="bob").rpartition(".")[0]
            refused.append((message + "." + signed(algorithm).rpartition(".")[2], "not signed"))
        for number, (token, reason) in enumerate(refused):
            with self.subTest(number=number, reason=reason):
                answer = request(self.broker, token, "/v1/session")
                self.assertEqual((answer.status, answer.json()["error"]), (401, "invalid_token"))
                self.assertIn(reason, answer.json()["detail"])
                self.assertNotIn("weir_NAME_SECRET", answer.json()["detail"])

    def test_a_claim_is_one_level_or_gives_no_right(self):
        patterns = ("*", "**", "+", "#", "a/b", "a*", "a,sub:**", "ann+news@example.com", "\uff0a", "a\uff0fb")
        for value in (*patterns, "", "..", "$sys", "{team}", "a\r\nb", "a\0", "\u202ea", "a" * 250, ["*"], True, None):
            with self.subTest(value):
                self.assertEqual(self.rights(signed(sub=value, team=value)), [])
        self.assertEqual(self.rights(signed(sub=7, team="red")), ["sub:users/7/**", "pub:users/7/**", "group:red"])

    def test_a_subject_may_be_an_address_or_in_any_script(self):
        users = ("ann@example.com", "Ann@example.com", "auth0|5f7c", "urn:a=b,c", "Zoë", "Zoe", "анна", "山田", "علي")
        wait_until(
            lambda: request(self.broker, signed(sub="é"), "/v1/events/users/%C3%A9/a", "POST", "1").status == 201,
            30,
            "feature level 5",
        )
        for user, other in zip(users, users[1:] + users[:1]):
            with self.subTest(user):
                token = signed(sub=user, team=user)
                session = request(self.broker, token, "/v1/session").json()
                self.assertEqual(session["name"], f"jwt:{user}")
                self.assertEqual(session["allow"][:2], [f"sub:users/{user}/**", f"pub:users/{user}/**"])
                self.assertEqual(f"group:{user}" in session["allow"], user == "Zoe")
                self.publish(user, "hello")
                (event,) = request(self.broker, token, f"/v1/events/users/{quote(user)}/**?from=earliest").lines()
                self.assertEqual((event["topic"], event["data"]), (f"users/{user}/inbox", "hello"))
                self.assertEqual(request(self.broker, token, f"/v1/events/users/{quote(other)}/**").status, 403)

    def test_a_token_gives_itself_rights_only_within_the_bound(self):
        asked = ["admin", "metrics", "sub:**", "sub:*/1", "pub:rooms/1", "sub:rooms/1/*", "nonsense", 3]
        self.assertEqual(self.rights(signed(sub=None, weir_allow=asked)), ["sub:rooms/1/*"])

    def test_a_token_can_be_in_the_url_or_a_password(self):
        for query in ("access_token={}", "access_token={}&limit=1", "limit=1&access_token={}&from=earliest"):
            for user, status in (("ann", 200), ("bob", 403)):
                path = "/v1/events/users/ann/**?" + query.format(quote(signed(sub=user)))
                self.assertEqual(request(self.broker, None, path).status, status, query)
        basic = {"Authorization": "Basic " + base64.b64encode(f"x:{signed()}".encode()).decode()}
        self.assertEqual(request(self.broker, None, "/v1/session", headers=basic).json()["name"], "jwt:ann")
        with WebSocket(self.broker.http_port, f"/v1/ws?access_token={signed(aud='shop')}") as socket:
            self.assertEqual(socket.status, 401)

    def test_a_stream_ends_with_its_token_and_a_websocket_renews(self):
        token = signed(sub="cy", exp=time.time() + 5 * TIME_FACTOR)
        port = self.broker.http_port
        with (
            Stream(port, f"/v1/events/users/cy/**?access_token={token}", sse=True) as stream,
            WebSocket(port, f"/v1/events/users/cy/**?access_token={token}") as socket,
        ):
            socket.next_op("subscribed")
            socket.send_json({"op": "auth", "rid": 1, "token": signed(sub="cy")})
            socket.next_op("ack")
            self.assertIn("expired", self.problem_at_end(stream))
            self.publish("cy", "later")
            self.assertEqual(socket.next_op("event")["data"], "later")

    def problem_at_end(self, stream):
        messages = []
        with self.assertRaises(Unreachable):
            while True:
                messages.append(stream.next_message())
        self.assertEqual(messages[-1][0], "problem")
        return messages[-1][1]

    def test_the_command_signs_a_token(self):
        line = [binary(), "token", "sign", "ann", "--secret-file", self.broker.data.parent / "secret"]
        line += ["--issuer", "https://login.example", "--audience", "weir", "--allow", "sub:rooms/1"]
        for bad in ("[]", "{", '{"exp":1}'):
            self.assertEqual(subprocess.run([*line, "--claims", bad], capture_output=True).returncode, 1, bad)
        line += ["--claims", '{"team":["red"]}']
        token = subprocess.run(line, capture_output=True, text=True, check=True).stdout.strip()
        self.assertEqual(jwt.decode(token, SECRET, ["HS256"], audience="weir")["sub"], "ann")
        self.assertEqual(self.rights(token), ["sub:users/ann/**", "pub:users/ann/**", "group:red", "sub:rooms/1"])


class Keys(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_tokens_and_a_key_set_of_jose_work(self):
        npm.install(self.folder, "jose@6")
        line = ["node", "--input-type=module", "-e", WITH_JOSE, "--", SECRET, json.dumps(claims())]
        made = json.loads(subprocess.run(line, cwd=self.folder, capture_output=True, check=True).stdout)
        with serving(json.dumps({"keys": made["keys"]}).encode()) as broker:
            for name, token in made["tokens"].items():
                self.assertEqual(request(broker, token, "/v1/session").status, 401 if "kid" in name else 200, name)

    def test_unusable_settings_are_refused_with_the_reason(self):
        private = KEYS["ES256"].private_bytes(pem.Encoding.PEM, pem.PrivateFormat.PKCS8, pem.NoEncryption())
        secret, public = SECRET.encode(), public_pem(KEYS["RS256"])
        for flag, content, more, reason in [
            ("--jwt-secret-file", b"short", [], "32 bytes"),
            ("--jwt-secret-file", public_pem(KEYS["RS256"]), [], "not a secret"),
            ("--jwt-keys-file", private, [], "private key"),
            ("--jwt-keys-file", public_pem(rsa.generate_private_key(65537, 1024)), [], "2,048 bits"),
            ("--jwt-keys-file", b'{"keys":[{"kty":"RSA"}]}', [], "damaged"),
            ("--jwt-keys-file", public_pem(KEYS["RS256"]) + private, [], "private key"),
            ("--jwt-keys-file", public_pem(KEYS["EdDSA"]) * 33, [], "more than 32"),
            ("--jwt-keys-file", b"", [], "neither PEM nor"),
            ("--jwt-keys-file", b'{"keys":[],}', [], "nor valid JSON: syntax error"),
            ("--jwt-keys-file", b"".join(public.splitlines()[1:-1]), [], "lacks -----BEGIN PUBLIC KEY-----"),
            ("--jwt-keys-file", public.replace(b"\n", b"\\n"), [], "real line breaks"),
            ("--jwt-keys-file", public.replace(b"PUBLIC KEY", b"RSA PUBLIC KEY"), [], "damaged"),
            ("--jwt-secret-file", secret, ["--jwt-allow", "sub:{|base64url}"], "name a claim"),
            ("--jwt-secret-file", secret, ["--jwt-require", "role="], "CLAIM=VALUE"),
            ("--jwt-secret-file", secret, ["--jwt-require", ","], "empty"),
            ("--jwt-secret-file", secret, ["--jwt-leeway", "1h"], "jwt-leeway"),
            ("--jwt-secret-file", secret, ["--jwt-token-bytes", "1MiB"], "jwt-token-bytes"),
            ("--jwt-require", b"", [], "need a key"),
            ("--jwt-secret-file", secret, ["--jwt-allow", "admin"], "never an admin"),
            ("--jwt-secret-file", secret, ["--jwt-allow", "sub:u-{sub}"], "whole level"),
            ("--jwt-secret-file", secret, ["--jwt-allow", "sub:team:{sub}"], "whole level"),
            ("--jwt-secret-file", secret, ["--jwt-allow", "group:{sub}*"], "whole level"),
            ("--jwt-issuer", b"", [], "need a key"),
        ]:
            with self.subTest(reason):
                (self.folder / "file").write_bytes(content)
                line = [binary(), "config", "show", flag, self.folder / "file", *more]
                done = subprocess.run(line, capture_output=True, text=True, check=False)
                self.assertEqual(done.returncode, 2)
                self.assertIn(reason, done.stderr)


if __name__ == "__main__":
    unittest.main()
