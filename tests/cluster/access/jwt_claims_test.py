#!/usr/bin/env python3
"""Signed tokens: the settings that check their claims, and the rights that come from claims."""

import base64
import sys
import time
import unittest
from pathlib import Path

import jwt

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import Stream
from cluster import wait_until
from signing import KEYS, SECRET, claims, public_pem, request, serving, signed
from users import broker_for_users, signed_in
from websocket_client import WebSocket

RIGHTS_MAX = 512
SETTINGS = {
    "audience": "web app",
    "allow": "sub:t/{app.tenant},sub:u/{https://x.example/app.tenant},sub:g/{groups}/{kinds},sub:m/{email|base64url}",
    "require": "sub",
    "types": "JWT,at+jwt",
    "leeway": "1m",
    "token-bytes": "12KiB",
}


class Claims(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        flags = [f"--jwt-{name}={value}" for name, value in SETTINGS.items()]
        cls.broker = cls.enterClassContext(serving(public_pem(KEYS["EdDSA"]), *flags))

    def session(self, token):
        return request(self.broker, token, "/v1/session")

    def rights(self, beginning, **changes):
        return [right for right in self.session(signed(**changes)).json()["allow"] if right.startswith(beginning)]

    def withheld(self, **changes):
        return {one["right"]: one["why"] for one in self.session(signed(**changes)).json()["withheld"]}

    def test_the_client_counts_only_without_an_audience(self):
        for changes, status in [
            ({"aud": "web app"}, 200),
            ({"aud": "web"}, 401),
            ({"aud": None, "client_id": "weir"}, 200),
            ({"aud": None, "azp": "web app"}, 200),
            ({"aud": None, "client_id": "shop", "azp": "weir"}, 401),
            ({"aud": "shop", "client_id": "weir", "azp": "weir"}, 401),
            ({"aud": [], "azp": "weir"}, 401),
            ({"aud": ""}, 401),
        ]:
            self.assertEqual(self.session(signed(**changes)).status, status, changes)

    def test_tokens_for_other_purposes_are_refused(self):
        def typed(name):
            return jwt.encode(claims(), SECRET, headers={"typ": name})

        for accepted in (None, "at+jwt", "application/AT+JWT"):
            self.assertEqual(self.session(typed(accepted)).status, 200, accepted)
        for token, reason in [
            (signed(sub=None, role="anon"), "needs the claim sub"),
            (signed(sub=""), "needs the claim sub"),
            (typed("secevent+jwt"), "'secevent+jwt'"),
            (typed("logout+jwt"), "logout token"),
            (signed(events={"http://schemas.openid.net/event/backchannel-logout": {}}), "logout token"),
        ]:
            answer = self.session(token)
            self.assertEqual(answer.status, 401, reason)
            self.assertIn(reason, answer.json()["detail"])

    def test_the_leeway_applies_at_both_ends(self):
        for name, offset_s, status in (("exp", -10, 200), ("exp", -61, 401), ("nbf", 59, 200), ("nbf", 120, 401)):
            self.assertEqual(self.session(signed(**{name: time.time() + offset_s})).status, status, (name, offset_s))

    def test_a_claim_may_be_inside_an_object(self):
        self.assertEqual(self.rights("sub:t/", app={"tenant": "acme"}), ["sub:t/acme"])
        self.assertEqual(self.rights("sub:t/", app={"tenant": "acme"}, **{"app.tenant": "own"}), ["sub:t/own"])
        self.assertEqual(self.rights("sub:u/", **{"https://x.example/app": {"tenant": 7}}), ["sub:u/7"])
        for value in ({"tenant": "*"}, {"tenant": {"id": "a"}}, {}, "tenant", [{"tenant": "a"}]):
            self.assertEqual(self.rights("sub:t/", app=value), [], value)

    def test_a_list_gives_a_right_for_each_element_that_is_a_level(self):
        groups = ["red", "*", "**", "/staff/eu", "", ["blue"], None, 7]
        expected = ["sub:g/red/a", "sub:g/red/b", "sub:g/7/a", "sub:g/7/b"]
        self.assertEqual(self.rights("sub:g/", groups=groups, kinds=["a", "b"]), expected)
        self.assertEqual(self.rights("sub:users/", sub=["ann", "bob"]), [])

    def test_any_value_can_be_encoded_as_a_level(self):
        for value in ("ann+news@example.com", "a/b", "**", "???>>>"):
            level = base64.urlsafe_b64encode(value.encode()).decode().rstrip("=")
            self.assertEqual(self.rights("sub:m/", email=value), [f"sub:m/{level}"])

    def test_a_withheld_right_is_explained(self):
        withheld = self.withheld(sub="a+b", weir_allow=["sub:secrets"])
        self.assertEqual(withheld["sub:users/{sub}/**"], "'a+b' in sub is not valid as a level")
        self.assertEqual(withheld["group:{team}"], "the token has no value for team")
        self.assertEqual(withheld["sub:secrets"], "jwt.allow_max does not cover it")
        answer = request(self.broker, signed(sub="a+b"), "/v1/events/users/a/inbox", "POST", "1")
        self.assertEqual(answer.status, 403)
        self.assertIn("pub:users/{sub}/** was withheld: 'a+b'", answer.json()["detail"])

    def test_rights_are_bounded_and_the_bound_is_reported(self):
        rooms = [f"sub:rooms/{number}" for number in range(100)]
        self.assertEqual(self.rights("sub:rooms/", weir_allow=rooms), rooms)
        many = {"groups": list(range(900)), "kinds": list(range(900)), "weir_allow": rooms[:1]}
        self.assertEqual(len(self.rights("", **many)), RIGHTS_MAX)
        withheld = self.withheld(**many)
        self.assertEqual({withheld["sub:g/{groups}/{kinds}"], withheld[rooms[0]]}, {"the token has too many rights"})

    def test_a_browser_can_subscribe_with_the_longest_token(self):
        token, too_long = (signed(filler="a" * size) for size in (9000, 9200))
        self.assertGreater(len(token), 12_000)
        self.assertEqual(request(self.broker, token, "/v1/events/users/ann/long", "POST", "1").status, 201)
        path = "/v1/events/users/ann/long?from=earliest"
        with Stream(self.broker.http_port, f"{path}&access_token={token}", sse=True) as stream:
            self.assertEqual(stream.next_event()["topic"], "users/ann/long")
        with WebSocket(self.broker.http_port, path) as socket:
            socket.send_json({"op": "auth", "rid": 1, "token": token})
            self.assertEqual(socket.next_op("event")["topic"], "users/ann/long")
        with WebSocket(self.broker.http_port) as socket:
            socket.send_json({"op": "auth", "rid": 1, "token": too_long})
            self.assertIn("jwt.token_bytes", str(socket.next_op("error")))
        self.assertEqual(request(self.broker, None, f"{path}&access_token={signed()}&key={'k' * 4096}").status, 414)
        self.assertEqual(request(self.broker, None, f"{path}&access_token={token}{token}").status, 431)


class WithoutAnAudience(unittest.TestCase):
    def test_a_token_that_names_one_is_refused(self):
        with broker_for_users() as broker:
            for named, status in ({}, 200), ({"azp": "shop"}, 200), ({"aud": "shop"}, 401), ({"aud": []}, 401):
                with signed_in(broker, sub="ann", **named) as user:
                    response = user.get("/v1/session")
                self.assertEqual(response.status, status, named)
                self.assertEqual(b"jwt.audience" in response.body, status == 401, response)
            wait_until(lambda: "jwt.audience" in broker.log_text(), 30, "the log names the setting")


if __name__ == "__main__":
    unittest.main()
