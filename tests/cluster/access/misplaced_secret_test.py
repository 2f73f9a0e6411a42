#!/usr/bin/env python3
"""A secret that is given in place of a name, or of its file's name, is printed nowhere (FAULTS 113)."""

import json
import os
import re
import socket
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Cluster, binary, free_ports, wait_until
from manual import DOCS
from secrets_in_output import MARK, new_secret, new_token
from users import broker_for_users, signed_in, weir
from websocket_client import WebSocket

HIDDEN = "<hidden: may be a secret>"
KEY = f"-----BEGIN PRIVATE KEY-----\n{new_secret()}/{new_secret()}\n-----END PRIVATE KEY-----"
SETTING_OF_A_FILE = r"`(WEIR_\w+(?:_FILE|_KEY|_CERT|_CA))`[^#]*?Values:\s+A\s+(?:PEM\s+|text\s+|JWK.*?)?file"


class MisplacedSecret(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1, start=False))
        self.broker = self.cluster["n1"]
        self.nobody = f"127.0.0.1:{free_ports(1)[0]}"
        self.weir("certificate", "create", "n1", "127.0.0.1", "--out", "n1", hides=False)

    def weir(self, *words, hides=True, **variables):
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("WEIR_", "AWS_"))}
        ran = subprocess.run(
            [binary(), *words],
            env=inherited | {"WEIR_SERVER": self.nobody} | variables,
            cwd=self.cluster.folder,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=30 * TIME_FACTOR,
            check=False,
        )
        self.assertNotIn(MARK, ran.stdout)
        self.assertEqual(HIDDEN in ran.stdout, hides, ran.stdout)

    def neighbours_of(self, variable):
        """The settings without which this one is refused before anybody looks at its file."""
        bucket = {"WEIR_BUCKET_URL": f"https://{self.nobody}/b"}
        return {
            "HTTP_TLS": {"WEIR_HTTP_TLS_CERT": "n1.pem", "WEIR_HTTP_TLS_KEY": "n1.key"},
            "RAFT_TLS": {"WEIR_RAFT_TLS_CERT": "n1.pem", "WEIR_RAFT_TLS_KEY": "n1.key", "WEIR_RAFT_TLS_CA": "ca.pem"},
            "JWT_KEYS": {"WEIR_JWT_KEYS_URL": f"https://{self.nobody}/keys"},
            "BUCKET_C": bucket | {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key"},
        }.get(variable.removeprefix("WEIR_")[:8], {})

    def test_in_a_setting(self):
        variables = re.findall(SETTING_OF_A_FILE, (DOCS / "configuration.md").read_text())
        self.assertGreaterEqual(len(variables), 12)
        self.broker.data.mkdir()
        place = {"WEIR_DATA": str(self.broker.data), "WEIR_HTTP": self.broker.http_address}
        place["WEIR_RAFT"] = self.broker.raft_address
        for variable in variables:
            with self.subTest(variable):
                settings = place | self.neighbours_of(variable) | {variable: KEY}
                self.weir("config", "show", **settings)
                self.weir("serve", **settings)
                self.weir("doctor", "--bundle", variable, "--timeout", "1ms", **settings)
                self.assertNotIn(MARK, (self.cluster.folder / variable).read_text())

    def test_in_a_variable_of_aws(self):
        bucket = {"WEIR_BUCKET_URL": f"https://{self.nobody}/b", "AWS_ROLE_ARN": "role"}
        for variable in ("AWS_SHARED_CREDENTIALS_FILE", "AWS_WEB_IDENTITY_TOKEN_FILE"):
            with self.subTest(variable):
                self.weir(*self.broker.command()[1:-2], **bucket, **{variable: new_secret()})

    def test_in_a_command(self):
        token = new_token("admin")
        push = ["push", "t", f"http://{self.nobody}/", "--group", "g"]
        mirror = ["mirror", "t", "--name", "m", "--from", self.nobody, "--to", self.broker.http_address]
        port = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        self.weir("topic", "ls", WEIR_TOKEN_FILE=token)
        for words in (
            ["topic", "ls", "--token-file", token],
            ["topic", "ls", "--token", token],
            ["topic", "ls", f"--token={token}"],
            ["topic", "ls", "--server", f"https://127.0.0.1:{port}", "--ca", KEY],
            ["config", "show", "--http-tls-key", *KEY.split()],
            ["config", "show", "--config", token],
            ["token", "sign", "ann", "--secret-file", new_secret()],
            [*push, "--secret-file", f"whsec_{new_secret()}"],
            [*push, "--headers-file", f"Authorization: Bearer {token}"],
            [*mirror, "--from-token-file", token],
            [*mirror, "--to-token-file", token],
        ):
            with self.subTest(words[:-1]):
                self.weir(*words)


class SecretAsName(unittest.TestCase):
    def setUp(self):
        self.broker = self.enterContext(broker_for_users())
        with signed_in(self.broker, sub="ann") as user:
            self.secrets = [new_token("ops"), user.token]

    def assert_not_logged(self):
        self.broker.client.request("PUT", "/v1/topics/last", "{}")
        wait_until(lambda: "/v1/topics/last" in self.broker.log_text(), 30, "the log is written")
        for secret in self.secrets:
            self.assertNotIn(secret[-32:], self.broker.log_text())

    def test_a_command_refuses_it_before_it_sends_it(self):
        for secret in self.secrets:
            for words in (
                ["token", "rm", secret],
                ["revocation", "add", secret, "--for", "1h"],
                ["revocation", "rm", f"jwt:{secret}"],
                ["topic", "create", secret],
                ["connection", "ls", "--principal", secret],
            ):
                ran = weir(self.broker.client, *words)
                self.assertEqual(ran.returncode, 2, ran.stderr)
                self.assertIn("this is a token, not a name", ran.stderr)
                self.assertNotIn(secret[-32:], ran.stderr)
        self.assertIn("a token's name is", weir(self.broker.client, "token", "rm", new_secret()).stderr)
        self.assertNotIn("refused a client", self.broker.log_text())

    def test_the_broker_neither_stores_nor_logs_it(self):
        ask = self.broker.client.request
        self.assertEqual(ask("DELETE", f"/v1/tokens/{self.secrets[0][-43:]}").status, 400)
        for secret in self.secrets:
            self.assertEqual(ask("PUT", f"/v1/revocations?subject={secret}", '{"for":"1h"}').status, 400)
            self.assertEqual(ask("PUT", f"/v1/groups/{secret}", '{"pattern":"t"}').status, 400)
            self.assertEqual(ask("PUT", f"/v1/topics/{secret}?dry_run=true", "{}").status, 400)
            self.assertEqual(ask("POST", f"/v1/events/{secret}", "1").status, 400)
            self.assertEqual(ask("DELETE", f"/v1/tokens/{secret}").status, 400)
            self.assertEqual(ask("DELETE", f"/v1/topics/{secret}").status, 404)
        self.assertEqual(ask("GET", "/v1/revocations").json()["revocations"], [])
        self.assertEqual(ask("PUT", "/v1/revocations?subject=eyal.cohen@example.com", '{"for":"1h"}').status, 201)
        self.assert_not_logged()

    def test_it_is_not_stored_from_a_body_or_a_message_either(self):
        client = self.broker.client
        websocket = self.enterContext(WebSocket(client.port, headers={"Authorization": f"Bearer {client.token}"}))
        for secret in self.secrets:
            for method, path, body in (
                ("POST", "/v1/batch", {"publish": [{"topic": "t", "data": 1}, {"topic": secret, "data": 1}]}),
                ("POST", "/v1/batch", {"publish": [{"topic": secret, "data": 1, "delay": "1h"}]}),
                ("POST", "/v1/batch?atomic=false", {"publish": [{"topic": secret, "data": 1}]}),
                ("PUT", "/v1/groups/g", {"pattern": secret}),
                ("PUT", "/v1/groups/g", {"pattern": "t", "max_deliveries": 1, "dead_letter": secret}),
            ):
                self.assertEqual(client.request(method, path, json.dumps(body)).status, 400, (path, list(body)))
            for message in ({"op": "pub", "topic": secret, "data": 1}, {"op": "claim", "group": "g", "topic": secret}):
                websocket.send_json({"rid": 1, **message})
                self.assertEqual(websocket.next_json()["problem"]["status"], 400, message["op"])
        self.assertEqual(client.get("/v1/topics").json()["topics"], [])
        self.assertEqual(client.get("/v1/groups").json()["groups"], [])
        self.assert_not_logged()


if __name__ == "__main__":
    unittest.main()
