#!/usr/bin/env python3
"""The names that weir prints for users and tokens work in its commands, or lead to a warning."""

import json
import sys
import time
import unittest
from pathlib import Path

import jwt

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import bearer
from cluster import Cluster, wait_until
from command_case import CommandCase
from secrets_in_output import new_token
from signing import RULES, SECRET, request, signed
from websocket_client import WebSocket


class NamedUsers(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, start=False))
        cls.broker = cls.cluster["n1"]
        cls.broker.client.token = new_token("admin")
        cls.broker.give_secrets({"--admin-token-file": cls.broker.client.token, "--jwt-secret-file": SECRET})
        cls.secret_file = cls.broker.extra[-1]
        cls.broker.extra += RULES
        cls.cluster.start_all()
        cls.cluster.wait_for_leader()
        cls.cluster.wait_for_level()

    def status_with(self, token):
        return request(self.broker, token, "/v1/session").status

    def sign(self, user, *more):
        rules = ["--issuer", "https://login.example", "--audience", "weir"]
        return self.weir("token", "sign", user, "--secret-file", self.secret_file, *rules, *more).strip()

    def test_a_user_is_banned_and_let_in_again_by_the_name_in_the_list(self):
        token = signed(sub="bob")
        with WebSocket(self.broker.http_port, headers=bearer(token)):
            (listed,) = {row["principal"] for row in self.weir_json("connection", "ls")} - {"admin"}
            self.assertIn(
                "the user of this name is 'jwt:bob'", self.run_weir(["connection", "ls", "--principal", "bob"], 0)[1]
            )
        self.assertIn(f"weir revocation add '{listed}'", self.weir_error("token", "rm", listed))
        self.assertRegex(self.weir("revocation", "add", listed, "--for", "1h", "--ban"), r"\nbob ")
        self.assertEqual(self.status_with(token), 401)
        self.assertEqual(self.weir("revocation", "rm", listed), "bob is no longer revoked\n")
        self.assertEqual(self.status_with(token), 200)

    def test_the_api_takes_a_subject_as_it_is_and_warns_if_it_looks_like_a_principal(self):
        revoked = self.broker.client.request("PUT", "/v1/revocations?subject=jwt:eve", '{"for":"1h"}').json()
        self.assertIn("leave out jwt:", revoked["warning"])
        self.assertEqual([self.status_with(signed(sub=user)) for user in ("eve", "jwt:eve")], [200, 401])
        self.assertEqual(self.weir("revocation", "rm", "jwt:eve"), "jwt:eve is no longer revoked\n")

    def test_banning_the_name_of_a_token_warns_that_the_token_stays(self):
        self.cluster.create_token("ops", "admin")
        _, warning = self.run_weir(["revocation", "add", "ops", "--for", "1h", "--ban"], 0)
        self.assertIn("weir token rm ops", warning)

    def test_a_token_that_the_command_signs_after_a_sign_out_is_accepted(self):
        before = self.sign("ann")
        self.weir("revocation", "add", "ann", "--for", "1h")
        signed_out = int(time.time())
        wait_until(lambda: time.time() > signed_out + 1.1, 5, "the next second, as iat counts whole ones")
        self.assertEqual([self.status_with(token) for token in (before, self.sign("ann"))], [401, 200])
        dated = self.sign("ann", "--claims", json.dumps({"iat": 7}))
        self.assertEqual(jwt.decode(dated, SECRET, ["HS256"], audience="weir")["iat"], 7)


if __name__ == "__main__":
    unittest.main()
