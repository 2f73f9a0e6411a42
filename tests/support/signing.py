"""Keys, claims and signed tokens, and a broker that accepts them."""

import secrets
import time
from contextlib import closing, contextmanager

import jwt
from broker_client import BrokerClient
from cluster import Cluster, wait_until
from cryptography.hazmat.primitives import serialization as pem
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa


SECRET = secrets.token_urlsafe(32)
KEYS = {
    "RS256": rsa.generate_private_key(65537, 2048),
    "ES256": ec.generate_private_key(ec.SECP256R1()),
    "EdDSA": ed25519.Ed25519PrivateKey.generate(),
}
RULES = ["--jwt-issuer", "https://login.example", "--jwt-audience", "weir"]
RULES += ["--jwt-allow", "sub:users/{sub}/**", "--jwt-allow", "pub:users/{sub}/**,group:{team}"]
RULES += ["--jwt-allow-max", "sub:rooms/**"]


def public_pem(key):
    return key.public_key().public_bytes(pem.Encoding.PEM, pem.PublicFormat.SubjectPublicKeyInfo)


def claims(**changes):
    """None leaves a claim out."""
    usual = {"sub": "ann", "iss": "https://login.example", "aud": ["shop", "weir"], "exp": int(time.time()) + 3600}
    return {name: value for name, value in {**usual, **changes}.items() if value is not None}


def signed(algorithm="HS256", **changes):
    return jwt.encode(claims(**changes), KEYS.get(algorithm, SECRET), algorithm)


def request(broker, token, path, method="GET", body=None, headers=None):
    with closing(BrokerClient(broker.http_port, token=token)) as client:
        return client.request(method, path, body, headers)


@contextmanager
def serving(keys, *flags):
    with Cluster(1, start=False) as cluster:
        broker = cluster["n1"]
        (cluster.folder / "secret").write_bytes(b"\xef\xbb\xbf" + SECRET.encode() + b"\r\n")
        (cluster.folder / "keys").write_bytes(keys)
        broker.extra = ["--jwt-secret-file", str(cluster.folder / "secret")]
        broker.extra += ["--jwt-keys-file", str(cluster.folder / "keys"), "--log-level", "debug", *RULES, *flags]
        broker.client.token = signed()
        cluster.start_all()
        wait_until(broker.status, 30, "the broker accepts a signed token")
        cluster.wait_for_leader()
        yield broker
        assert "eyJ" not in broker.log_text(), "a token is in the log"
