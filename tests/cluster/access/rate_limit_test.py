#!/usr/bin/env python3
"""The rates of signed and stored tokens (docs/api/access.md#rate-limits). Debts of many minutes keep most tests
independent of the machine's speed; rate_limiter_test.cpp has the arithmetic."""

import json
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient, bearer
from cluster import wait_until
from users import LINES, WAYS, broker_for_users, signed_in, weir
from websocket_client import WebSocket

RATE = 20
FLAGS = ["--jwt-allow", "pub-self:room/**,pub:open/**,sub:**", "--net-threads", "3"]
FLAGS += ["--jwt-rate", f"{RATE}/s", "--jwt-byte-rate", "1MiB/s"]


class RateLimits(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(broker_for_users(*FLAGS))
        cls.admin = cls.broker.client

    def user(self, name):
        return self.enterContext(signed_in(self.broker, sub=name))

    def put_token(self, name, **members):
        return self.admin.request("PUT", f"/v1/tokens/{name}", json.dumps({"allow": ["pub:**"], **members}))

    def test_a_large_batch_leaves_a_debt_on_every_connection_and_way_of_its_subject(self):
        self.assertEqual(self.user("ann").publish_lines("room/large", [{"data": 1}] * 1000 * RATE).status, 201)
        refused = self.user("ann").publish("room/debt", "x")
        self.assertEqual((refused.status, refused.json()["type"]), (429, "urn:weir:problem:rate-limited"))
        self.assertIn(int(refused.headers["retry-after"]), range(800, 1001))
        for name, send in WAYS.items():
            self.assertEqual([send(self.user("ann"), topic, {}) for topic in ("room/debt", "open/a")], [429] * 2, name)
        self.assertEqual(self.admin.request("PUT", "/v1/topics/room/debt").status, 201)
        for path in ("/v1/keys/room/debt?key=jwt:ann", "/v1/ids/room/debt?id=1"):
            self.assertEqual(self.user("ann").request("DELETE", path).status, 429, path)
        self.assertEqual(self.user("bob").publish("room/debt", "x").status, 201)
        self.assertEqual([event["source"] for event in self.user("ann").events("room/debt")], ["jwt:bob"])

    def test_a_client_that_ignores_refusals_gets_its_rate_and_few_responses(self):
        def flood(user, size):
            statuses = []
            while statuses.count(201) * size < RATE:
                statuses.append(user.publish_lines("room/flood", [{"data": 1}] * size).status)
            return statuses

        for size in (1, 10):
            began = time.monotonic()
            with ThreadPoolExecutor(3) as pool:
                statuses = sum(pool.map(flood, [self.user(f"eve{size}") for _ in range(3)], [size] * 3), [])
            self.assertGreaterEqual(time.monotonic() - began, 2, "one second's worth is the burst")
            self.assertLessEqual(set(statuses), {201, 429})
            self.assertLess(statuses.count(429), 1000)

    def test_events_that_are_merged_on_a_websocket_count(self):
        token, count = self.put_token("pipe", rate="300/s").json()["token"], 500
        began = time.monotonic()
        with WebSocket(self.broker.http_port, headers=bearer(token)) as socket:
            for n in range(count):
                socket.send_json({"op": "pub", "rid": n, "topic": "merged", "data": n})
            statuses = [socket.next_json().get("problem", {}).get("status") for _ in range(count)]
        self.assertTrue(300 <= statuses.count(None) <= 300 * (1 + time.monotonic() - began))
        self.assertEqual(len(self.admin.events("merged")), count - statuses.count(429))

    def test_a_non_atomic_batch_is_charged_once_however_often_it_is_checked(self):
        self.assertEqual(self.admin.publish_lines("open/each", [{"id": n, "data": 0} for n in "12"]).status, 201)
        body = "\n".join(json.dumps({"id": str(n), "data": 1}) for n in range(200 * RATE))
        answer = self.user("carl").request("POST", "/v1/events/open/each?atomic=false", body, LINES)
        self.assertEqual([n for n, result in enumerate(answer.json()["results"]) if "problem" in result], [1, 2])
        self.assertIn(int(self.user("carl").publish("open/each", "x").headers["retry-after"]), range(50, 201))

    def test_a_stored_token_keeps_its_rates_through_a_restart(self):
        rates = ["--rate", "5000/s", "--byte-rate", "1KiB/s"]
        token = weir(self.admin, "token", "create", "slow", "--allow", "pub:**", *rates).stdout.strip()
        self.broker.terminate()
        self.broker.start()
        wait_until(self.broker.status, 30, "the broker is back")
        self.assertIn("pub:** (rate 5000/s) (byte_rate 1KiB/s)", weir(self.admin, "token", "ls").stdout)
        with closing(BrokerClient(self.broker.http_port, token=token)) as slow:
            self.assertEqual([slow.publish("bytes", "x" * size).status for size in (500_000, 1)], [201, 429])

    def test_a_session_shows_its_rates(self):
        session = self.user("dora").get("/v1/session").json()
        self.assertEqual((session["rate"], session["byte_rate"]), ("20/s", "1MiB/s"))

    def test_the_same_digest_changes_the_rate(self):
        responses = [self.put_token("same", digest="1" * 64, rate=rate) for rate in ("1/s", "1/s", "2/s", None)]
        shown = [(response.status, response.json().get("rate")) for response in responses]
        self.assertEqual(shown, [(201, "1/s"), (200, "1/s"), (200, "2/s"), (200, None)])

    def test_what_is_no_rate_is_refused(self):
        for member in ("rate", "byte_rate"):
            for value in (200, "200", "0/s", "-1/s", "200/m", "/s", "", True, "9" * 30 + "/s"):
                self.assertIn(f"{member} must be", self.put_token("bad", **{member: value}).json()["detail"], value)
        for value, words in {"20": "such as 20/s", "20/s": "need a key"}.items():
            self.assertIn(words, weir(self.admin, "config", "show", "--jwt-rate", value).stderr)


if __name__ == "__main__":
    unittest.main()
