#!/usr/bin/env python3
"""Mocks of identity providers: their algorithms, the forms of their keys, discovery, and each set-up of the security
guide."""

import base64
import datetime
import json
import sys
import threading
import time
import unittest
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import jwt

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import LOOPBACK
from cluster import wait_until
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives import serialization as pem
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from signing import KEYS, SECRET, claims, public_pem
from key_server import KeysCase, encoded, jwk
from manual import blocks

RSA = KEYS["RS256"]
CONFIGURATION = "/.well-known/openid-configuration"
USER = "6f1c2a9e-0b7d-4c55-9a31-2e8f4d7b1c60"


def certificate(key, form=pem.Encoding.PEM):
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "signing")])
    begin, end = datetime.datetime(2020, 1, 1), datetime.datetime(2040, 1, 1)
    return (
        x509.CertificateBuilder(name, name, key.public_key(), 1, begin, end)
        .sign(key, hashes.SHA256())
        .public_bytes(form)
    )


def curve_jwk(key, sign=b""):
    point, size = key.public_key().public_numbers(), (key.curve.key_size + 7) // 8
    x, y = (encoded(sign + number.to_bytes(size, "big")) for number in (point.x, point.y))
    return {"kty": "EC", "crv": f"P-{key.curve.key_size}", "x": x, "y": y}


CHAIN = [base64.b64encode(certificate(RSA, pem.Encoding.DER)).decode()]
RSA_JWK = {**jwk("RS256"), "kid": "k1", "use": "sig"}
NAMED_JWK = {**RSA_JWK, "alg": "RS256"}


class Documents(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.asked.append(self.path)
        body = json.dumps(self.server.documents.get(self.path)).encode()
        self.send_response(200 if self.path in self.server.documents else 404)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class ProviderCase(KeysCase):
    def setUp(self):
        super().setUp()
        self.server = self.enterContext(ThreadingHTTPServer((LOOPBACK, 0), Documents))
        self.server.documents, self.server.asked = {}, []
        self.base = f"http://{LOOPBACK}:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(self.server.shutdown)

    def start_with_settings(self, text):
        (self.cluster.folder / "weir.toml").write_text(text)
        self.start("--config", self.cluster.folder / "weir.toml", rules=())


class Guide(ProviderCase):
    def local(self, text):
        """Each provider's host becomes a path on the mock."""
        return text.replace("https://", self.base + "/")

    def set_up(self, provider, issuer, keys_url, keys, more_settings=""):
        def path(url):
            return url.removeprefix("https:/")

        self.issuer = issuer
        self.server.documents = {
            path(issuer).rstrip("/") + CONFIGURATION: {"issuer": self.local(issuer), "jwks_uri": self.local(keys_url)},
            path(keys_url): {"keys": keys},
        }
        (settings,) = blocks("guides/security.md", provider, "toml")
        self.start_with_settings(self.local(settings) + more_settings)

    def token(self, own, key=RSA, algorithm="RS256"):
        now = int(time.time())
        usual = {"iss": self.issuer, "sub": USER, "iat": now, "exp": now + 600}
        sent = {name: value for name, value in {**usual, **own}.items() if value is not None}
        return jwt.encode(json.loads(self.local(json.dumps(sent))), key, algorithm, {"kid": "k1"})

    def assert_rights(self, token, *topics):
        self.wait_for_status(token, 200)
        self.assertEqual(self.session(token).json()["allow"], [f"sub:{topic}/**" for topic in topics])
        self.assertEqual(self.warnings(), "")

    def assert_refused(self, token, reason):
        answer = self.session(token)
        self.assertEqual(answer.status, 401, answer)
        self.assertIn(reason, answer.json()["detail"])

    def test_auth0(self):
        issuer = "https://TENANT.auth0.com/"
        self.set_up("Auth0", issuer, issuer + ".well-known/jwks.json", [{**NAMED_JWK, "x5c": CHAIN}])
        access = {"sub": "auth0|5f7c", "aud": ["API_IDENTIFIER", issuer + "userinfo"], "azp": "spa", "scope": "openid"}
        self.assert_rights(self.token(access), "users/auth0|5f7c")
        self.assert_refused(self.token({"aud": "spa"}), "audience")

    def test_keycloak(self):
        issuer = "https://KEYCLOAK_HOST/realms/REALM"
        keys = [{**RSA_JWK, "kid": "k0", "use": "enc", "alg": "RSA-OAEP"}, {**NAMED_JWK, "x5c": CHAIN}]
        self.set_up("Keycloak", issuer, issuer + "/protocol/openid-connect/certs", keys)
        access = {"typ": "Bearer", "aud": ["weir", "account"], "azp": "spa", "realm_access": {"roles": ["a", "b"]}}
        self.assert_rights(self.token(access), f"users/{USER}", "roles/a", "roles/b")
        self.assert_refused(self.token({**access, "aud": "account"}), "'account'")
        self.assert_refused(self.token({**access, "typ": "ID"}), "typ=Bearer")

    def test_entra(self):
        tenant = "https://login.microsoftonline.com/TENANT_ID"
        keys = [{**RSA_JWK, "x5t": "k1", "x5c": CHAIN, "issuer": tenant + "/v2.0"}]
        self.set_up("Entra", tenant + "/v2.0", tenant + "/discovery/v2.0/keys", keys)
        groups = [str(uuid.uuid4()) for _ in range(200)]
        access = {"aud": "APPLICATION_ID", "sub": "pairwise", "oid": USER, "groups": groups, "aio": "a" * 500}
        self.assert_rights(self.token(access), f"users/{USER}", *(f"groups/{group}" for group in groups))
        self.assert_refused(self.token({**access, "iss": "https://sts.windows.net/TENANT_ID/"}), "sts.windows.net")

    def test_cognito(self):
        issuer = "https://cognito-idp.REGION.amazonaws.com/USER_POOL_ID"
        self.set_up("Cognito", issuer, issuer + "/.well-known/jwks.json", [NAMED_JWK])
        access = {"client_id": "APP_CLIENT_ID", "token_use": "access", "cognito:groups": ["staff"]}
        self.assert_rights(self.token(access), f"users/{USER}", "groups/staff")
        self.assert_refused(self.token({**access, "client_id": "other"}), "client_id is 'other'")
        self.assert_refused(self.token({"aud": "APP_CLIENT_ID", "token_use": "id"}), "token_use=access")

    def test_clerk(self):
        issuer = "https://FRONTEND_API_HOST"
        self.set_up("Clerk", issuer, issuer + "/.well-known/jwks.json", [NAMED_JWK])
        session = {"sub": "user_2x", "sid": "sess_2y", "v": 2, "o": {"id": "org_2z", "rol": "admin"}}
        for origin in ("https://APP_HOST", "http://localhost:3000"):
            self.assert_rights(self.token({**session, "azp": origin}), "users/user_2x", "orgs/org_2z")
        self.assert_refused(self.token({**session, "azp": "https://OTHER_HOST"}), "OTHER_HOST")

    def check_supabase(self, keys, key, algorithm, more_settings=""):
        issuer = "https://PROJECT_REF.supabase.co/auth/v1"
        self.set_up("Supabase", issuer, issuer + "/.well-known/jwks.json", keys, more_settings)
        access = {"aud": "authenticated", "is_anonymous": False, "app_metadata": {"tenant": "acme"}}
        self.assert_rights(self.token(access, key, algorithm), f"users/{USER}", "tenants/acme")
        self.assert_refused(self.token({**access, "is_anonymous": True}, key, algorithm), "is_anonymous=false")

    def test_supabase(self):
        published = {**curve_jwk(KEYS["ES256"]), "kid": "k1", "alg": "ES256", "key_ops": ["verify"], "ext": True}
        self.check_supabase([published], KEYS["ES256"], "ES256")

    def test_supabase_with_its_shared_secret(self):
        secret = self.cluster.folder / "secret"
        secret.write_text(SECRET)
        self.check_supabase([], SECRET, "HS256", f'jwt.secret_file = "{secret}"\n')
        self.assert_refused(self.token({"iss": "supabase", "sub": None, "role": "anon"}, SECRET, "HS256"), "issuer")
        self.assertEqual(self.server.asked, [], "with a file, there is no discovery")

    def test_firebase(self):
        keys_url = "https://www.googleapis.com/service_accounts/v1/jwk/securetoken@system.gserviceaccount.com"
        self.set_up("Firebase", "https://securetoken.google.com/PROJECT_ID", keys_url, [NAMED_JWK])
        self.assert_rights(self.token({"aud": "PROJECT_ID", "user_id": USER}), f"users/{USER}")
        self.assert_refused(self.token({"iss": "https://securetoken.google.com/other", "aud": "other"}), "issuer")


class Discovery(ProviderCase):
    def test_a_configuration_that_does_not_fit_is_reported_and_not_followed(self):
        self.server.documents["/keys"] = {"keys": [NAMED_JWK]}
        self.start_with_settings(f'jwt.issuer = "{self.base}"\njwt.audience = "weir"\n')
        good = {"issuer": self.base, "jwks_uri": self.base + "/keys"}
        for changes, reason in [
            ({"issuer": self.base + "/"}, f"the issuer '{self.base}/', but jwt.issuer is '{self.base}'"),
            ({"jwks_uri": good["jwks_uri"].replace("//", "//ann:hush@")}, "without user"),
            ({"jwks_uri": self.base + "/keys\r\nA: b"}, "not a JWK Set"),
            ({"jwks_uri": self.base + "/gone"}, "/gone: "),
            ({"jwks_uri": self.base + CONFIGURATION}, "but the OpenID configuration"),
        ]:
            self.server.documents[CONFIGURATION] = {**good, **changes}
            self.reload(lambda: reason in self.warnings())
        self.assertNotIn("/keys", self.server.asked)
        self.assertNotIn("hush", self.broker.log_text())
        self.server.documents[CONFIGURATION] = good
        self.reload(lambda: not self.warnings())
        self.wait_for_status(jwt.encode(claims(iss=self.base), RSA, "RS256"), 200)


class KeyForms(ProviderCase):
    def status(self, key, algorithm, kid=None):
        return self.session(jwt.encode(claims(), key, algorithm, {"kid": kid} if kid else None)).status

    def test_a_key_verifies_the_algorithm_that_it_names_or_those_of_its_type(self):
        curves = {"ES384": ec.generate_private_key(ec.SECP384R1()), "ES512": ec.generate_private_key(ec.SECP521R1())}
        of_rsa = [family + bits for family in ("RS", "PS") for bits in ("256", "384", "512")]
        keys = [{**RSA_JWK, "kid": name, "alg": name} for name in of_rsa] + [{**RSA_JWK, "kid": "any"}]
        keys += [{**curve_jwk(key), "kid": name} for name, key in curves.items()]
        keys += [{**RSA_JWK, "kid": "confused", "alg": "HS256"}]
        (self.cluster.folder / "keys").write_text(json.dumps({"keys": keys}))
        (self.cluster.folder / "secret").write_text(SECRET)
        self.start("--jwt-keys-file", self.cluster.folder / "keys", "--jwt-secret-file", self.cluster.folder / "secret")
        for algorithm in of_rsa:
            for kid in (*of_rsa, "any", "confused"):
                self.assertEqual(self.status(RSA, algorithm, kid), 200 if kid in (algorithm, "any") else 401, kid)
        for algorithm, key in curves.items():
            self.assertEqual(self.status(key, algorithm), 200, algorithm)
            self.assertEqual(self.status(ec.generate_private_key(key.curve), algorithm), 401, algorithm)
        self.assertEqual(self.status(curves["ES384"], "ES512"), 401, "another digest")
        for algorithm in ("HS256", "HS384", "HS512"):
            self.assertEqual((self.status(SECRET, algorithm), self.status(SECRET + "x", algorithm)), (200, 401))

    def test_sets_are_read_as_providers_serve_them(self):
        self.start("--jwt-keys-url", self.base + "/keys")
        modulus = RSA.public_key().public_numbers().n.to_bytes(257, "big")
        # Of these, 43 is the first whose point has a coordinate that begins with a zero byte.
        short = ec.derive_private_key(43, ec.SECP256R1())
        trimmed = {**curve_jwk(short), "y": encoded(short.public_key().public_numbers().y.to_bytes(31, "big"))}
        others = [{**jwk("EdDSA"), "kid": str(number)} for number in range(100)]
        for kid, document, key in [
            ("base64", {"keys": [{**RSA_JWK, "kid": "base64", "n": base64.b64encode(modulus).decode()}]}, RSA),
            ("chain", {"keys": [{"kty": "RSA", "kid": "chain", "x5c": CHAIN}]}, RSA),
            ("many", {"keys": [*others, {**RSA_JWK, "kid": "many"}]}, RSA),
            ("alone", {**RSA_JWK, "kid": "alone"}, RSA),
            ("google", {"google": certificate(RSA).decode()}, RSA),
            ("trimmed", {"keys": [{**trimmed, "kid": "trimmed"}]}, short),
            ("signed", {"keys": [{**curve_jwk(short, sign=b"\0"), "kid": "signed"}]}, short),
        ]:
            with self.subTest(kid):
                self.server.documents["/keys"] = document
                self.reload(lambda: self.status(key, "RS256" if key is RSA else "ES256", kid) == 200)

    def test_files_are_read_as_providers_show_them(self):
        file, text = self.cluster.folder / "keys", public_pem(RSA)
        file.write_bytes(public_pem(rsa.generate_private_key(65537, 1024)) + text)
        self.start("--jwt-keys-file", file)
        self.assertEqual(self.status(RSA, "RS256"), 200)
        wait_until(lambda: "it is skipped" in self.broker.log_text(), 30, "a warning about the weak key")
        for name, content in {
            "PKCS #1": RSA.public_key().public_bytes(pem.Encoding.PEM, pem.PublicFormat.PKCS1),
            "parameters": b"-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n" + text,
            "certificates by id": json.dumps({"k1": certificate(RSA).decode()}).encode(),
        }.items():
            with self.subTest(name):
                file.write_bytes(public_pem(KEYS["EdDSA"]))
                self.reload(lambda: self.status(RSA, "RS256") == 401)
                file.write_bytes(content)
                self.reload(lambda: self.status(RSA, "RS256") == 200)


if __name__ == "__main__":
    unittest.main()
