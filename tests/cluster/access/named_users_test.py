#!/usr/bin/env python3
"""The names that weir prints for users and tokens work wherever it takes one."""

import json
import sys
import time
import unittest
from pathlib import Path
from urllib.parse import quote

import jwt

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import bearer
from cluster import Cluster, binary, wait_until
from command_case import CommandCase
from releases import released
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
        cls.broker.extra += [*RULES, "--jwt-allow", "pub-self:chat"]
        cls.cluster.start_all()
        cls.cluster.wait_for_leader()
        cls.cluster.wait_for_level()
        cls.cluster.create_token("first", "admin")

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
        self.assertEqual(self.weir("revocation", "rm", listed), "jwt:bob is no longer revoked\n")
        self.assertEqual(self.status_with(token), 200)

    def revocations(self, method, name):
        body = '{"for":"1h","ban":true}' if method == "PUT" else None
        return self.broker.client.request(method, "/v1/revocations?subject=" + quote(name, safe=""), body)

    def source_of(self, token):
        self.assertEqual(request(self.broker, token, "/v1/events/chat", "POST", "1").status, 201)
        return self.broker.client.events("chat")[-1]["source"]

    def test_the_source_of_an_event_finds_and_bans_its_author_and_nobody_else(self):
        tokens = {subject: signed(sub=subject) for subject in ("eve", "acme/eve", "acme%2Feve", "100%", "山田")}
        for subject, token in tokens.items():
            with self.subTest(subject):
                source = self.source_of(token)
                with WebSocket(self.broker.http_port, headers=bearer(token)):
                    listed = self.weir_json("connection", "ls", "--principal", source)
                self.assertEqual({row["principal"] for row in listed}, {source})
                self.assertEqual(self.revocations("PUT", source).status, 201)
                self.assertEqual([each for each in tokens if self.status_with(tokens[each]) == 401], [subject])
                (row,) = self.revocations("GET", source).json()["revocations"]
                self.assertEqual((row["subject"], self.revocations("DELETE", subject).status), (subject, 204))
                self.weir("revocation", "add", source, "--for", "1h", "--ban")
                self.assertEqual(self.status_with(token), 401)
                self.weir("revocation", "rm", source)
                self.assertEqual(self.status_with(token), 200)

    def test_a_subject_that_looks_like_a_name_is_refused(self):
        for subject in ("jwt:eve", "token:ops"):
            refused = request(self.broker, signed(sub=subject), "/v1/session")
            self.assertEqual(refused.status, 401)
            self.assertIn("begins with jwt: or token:", refused.json()["detail"])
        for name in ("jwt:", "jwt:jwt:eve", "token:ops"):
            self.assertEqual(self.revocations("PUT", name).status, 400, name)

    def test_a_token_is_found_and_removed_by_the_source_of_its_events(self):
        for name, remove in {
            "door": lambda source: self.weir("token", "rm", source),
            "gate": lambda source: self.broker.client.request("DELETE", f"/v1/tokens/{source}"),
        }.items():
            token = self.cluster.create_token(name, "pub-self:chat")
            source = self.source_of(token)
            with WebSocket(self.broker.http_port, headers=bearer(token)):
                listed = self.weir_json("connection", "ls", "--principal", source)
            self.assertEqual({row["principal"] for row in listed}, {name})
            self.assertIn("weir token rm", self.weir_error("revocation", "add", source, "--for", "1h"))
            remove(source)
            self.assertEqual(self.status_with(token), 401)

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


class StoredBans(unittest.TestCase):
    def test_those_of_the_last_release_keep_their_effect_and_are_lifted_as_they_are_listed(self):
        cluster = self.enterContext(Cluster(1, start=False, weir=released()))
        broker = cluster["n1"]
        broker.client.token = new_token("admin")
        broker.give_secrets({"--admin-token-file": broker.client.token, "--jwt-secret-file": SECRET})
        broker.extra += RULES
        cluster.start_all()
        cluster.wait_for_leader()
        cluster.wait_for_level()

        def change(method, subject, body=None):
            return broker.client.request(method, "/v1/revocations?subject=" + quote(subject, safe=""), body).status

        def banned():
            users = ("ann", "bob", "acme/carl", "acme%2Fcarl", "acme/dora", "acme%2Fdora")
            return [user for user in users if request(broker, signed(sub=user), "/v1/session").status == 401]

        for subject in ("ann", "jwt:bob", "acme/carl", "acme%2Fdora"):
            self.assertEqual(change("PUT", subject, '{"for":"1h","ban":true}'), 201)
        before = banned()
        self.assertLessEqual({"ann", "acme/carl", "acme%2Fdora"}, set(before))
        broker.weir = binary()
        broker.restart()
        cluster.wait_for_leader()
        listed = broker.client.get("/v1/revocations").json()["revocations"]
        self.assertEqual(banned(), before)
        self.assertEqual([change("DELETE", row["subject"]) for row in listed], [204] * 4)
        self.assertEqual(banned(), [])


if __name__ == "__main__":
    unittest.main()
