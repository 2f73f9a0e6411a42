#!/usr/bin/env python3
"""The current state of keys, compaction, and defaults for patterns."""

import json
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import Stream
from cluster import Cluster, wait_until
from purging import found_on, weir_purge

JSON = {"Content-Type": "application/json"}
SOON = ["--pack-after", "1s", "--segment-bytes", "256KiB"]


def pairs(events):
    return [(event.get("key"), event.get("data")) for event in events]


class State(unittest.TestCase):
    def start(self, count, *extra):
        self.cluster = Cluster(count, start=False)
        for broker in self.cluster:
            broker.extra = list(extra)
        self.enterContext(self.cluster)
        self.cluster.start_all()
        self.client = self.cluster.wait_for_leader().client
        self.cluster.wait_for_level()

    def change(self, method, path, body=None):
        """Repeats the request until a leader has carried it out."""

        def done():
            client = self.cluster.wait_for_leader().client
            answer = client.request(method, path, None if body is None else json.dumps(body), JSON)
            self.assertIn(answer.status, (200, 201, 503, 504), repr(answer))
            return answer.status < 300 and answer

        return wait_until(done, 30, f"{method} {path}")

    def put(self, topic, *rows):
        """A value of None deletes the key."""
        events = [
            {"topic": topic, "key": key, **({"tombstone": True} if value is None else {"data": value})}
            for key, value in rows
        ]
        return self.change("POST", "/v1/batch", {"publish": events}).json()

    def wait_until_left(self, topic, rows):
        def left():
            return pairs(self.client.get(f"/v1/events/{topic}").lines())

        wait_until(lambda: left() == rows, 90, lambda: f"{rows} are left, not {left()}", every_s=0.1)

    def test_a_stream_loads_the_state_and_then_follows(self):
        self.start(1)
        self.put("rooms/a", ("x", 1), ("y", 1), ("x", 2), ("z", 1), ("y", None))
        self.put("rooms/b", ("x", 7))
        self.change("POST", "/v1/events/rooms/b", "old")
        self.change("POST", "/v1/events/rooms/b", "new")
        for sse in (True, False):
            with Stream(self.client.port, "/v1/events/rooms/*?from=state&follow=1", sse) as stream:
                self.assertEqual(
                    pairs(stream.until_control("caught-up")), [("x", 2), ("z", 1), ("x", 7), (None, "new")]
                )
                self.put("rooms/a", ("n", 1), ("n", None))
                stored, deleted = stream.take(2)
                self.assertEqual((stored["data"], deleted["tombstone"], deleted["data_base64"]), (1, True, ""))
                self.assertEqual(stream.controls, [])

    def test_a_reader_that_is_cut_off_goes_on_at_another_node(self):
        self.start(3)
        self.put("t", *[(f"k{number % 10}", number) for number in range(30)])
        first, second, third = self.cluster
        self.cluster.wait_for_position(30)
        with Stream(first.http_port, "/v1/events/t?from=state", sse=True) as stream:
            table = dict(pairs(stream.take(3)))
            cursor = stream.last_id
        first.kill()
        self.put("t", ("k0", None), ("k5", 100), ("k9", None))
        self.cluster.wait_for_position(33, [second, third])
        expected = {f"k{number}": 20 + number for number in range(1, 9)} | {"k5": 100}

        with Stream(second.http_port, "/v1/events/t?from=state", True, {"Last-Event-ID": cursor}) as stream:
            streamed = stream.until_control("caught-up")
        paged = []
        while lines := (page := third.client.pull("t", f"after:{cursor}", limit=2)).lines():
            paged += lines
            cursor = page.headers["weir-cursor"]
        for events in (streamed, paged):
            self.assertGreater(events[0]["offset"], 22)
            rows = table | dict(pairs(events))
            self.assertEqual({key: value for key, value in rows.items() if value is not None}, expected)

    def test_the_last_events_of_a_key(self):
        self.start(1)
        self.put("t", ("a", 1), ("a", 2), ("a", 3), *[("b", number) for number in range(500)])
        self.assertEqual(pairs(self.client.get("/v1/events/t?key=a&from=-2").lines()), [("a", 2), ("a", 3)])
        self.assertEqual(self.client.get("/v1/keys/t?key=a").json()["data"], 3)
        self.assertEqual(self.client.get("/v1/events/t?key=a&from=-100001").status, 400)
        self.assertEqual(self.client.get("/v1/events/t?from=state&until=3").status, 400)

    def test_a_tombstone_stays_until_all_members_would_drop_it(self):
        def shorten(broker):
            broker.terminate()
            broker.extra = [*SOON, "--compact-tombstones", "1ms"]
            broker.start()
            self.cluster.make_leader(first)

        self.start(3, *SOON)
        first, *others = self.cluster
        shorten(first)
        self.client = first.client
        self.change("PUT", "/v1/topics/t", {"compact": True})
        self.put("t", ("a", 1), ("a", None))
        for value in range(2):
            self.put("t", *[("b", "old")] * 9, ("b", value))
            self.wait_until_left("t", [("a", None), ("b", value)])
        for broker in (*others, first):  # a leader keeps to the waits that it has begun
            shorten(broker)
        self.wait_until_left("t", [("b", 1)])

    def test_holes_are_no_gap_but_a_missed_tombstone_is(self):
        self.start(1, *SOON, "--compact-tombstones", "1s")
        self.change("PUT", "/v1/topics/t", {"compact": True})
        self.change("PUT", "/v1/groups/early", {"pattern": "t"})
        self.put("plain/a", ("a", 1), ("a", 2))
        self.put("t", ("a", 1), ("b", 1), ("b", 2), ("b", 3), ("c", 1))
        self.wait_until_left("t", [("a", 1), ("b", 3), ("c", 1)])
        page = self.client.pull("t", 1)
        self.assertEqual((page.status, [event["offset"] for event in page.lines()]), (200, [3, 4]))
        claim = self.change("POST", "/v1/groups/early/claim?max=10").json()
        self.assertEqual(([event["offset"] for event in claim["events"]], claim.get("gap")), ([0, 3, 4], None))

        before = self.client.pull("t").headers["weir-cursor"]
        self.put("t", ("a", None), ("d", 1))
        self.wait_until_left("t", [("b", 3), ("c", 1), ("d", 1)])
        self.assertIn("_", self.client.pull("*", limit=1).headers["weir-cursor"])
        self.assertNotIn("_", self.client.pull("plain/*", limit=1).headers["weir-cursor"], "for released clients")
        for start, causes in ((f"after:{before}", ["compaction"]), ("earliest", []), ("state", [])):
            with Stream(self.client.port, f"/v1/events/t?from={start}", sse=True) as stream:
                while stream.next_event()["key"] != "d":
                    pass
                self.assertEqual([data["cause"] for name, data in stream.controls if name == "gap"], causes, start)

    def test_a_purge_leaves_the_latest_events_and_no_value_of_a_deleted_key(self):
        self.start(3, "--segment-bytes", "256KiB")
        self.change("PUT", "/v1/topics/users/*", {"compact": True, "dedup": "forever"})
        words = {"first-7f3a", "second-7f3a", "older-7f3a", "kept-7f3a"}

        def purge():
            ran = wait_until(lambda: (ran := weir_purge(self.cluster.follower())).returncode != 3 and ran, 30, "purge")
            self.assertEqual(ran.returncode, 0, ran.stderr)

        self.change("POST", "/v1/events/users/profiles?key=ann&id=1", "first-7f3a")
        self.change("POST", "/v1/events/users/profiles?key=bo&id=2", "older-7f3a")
        purge()
        self.change("POST", "/v1/events/users/profiles?key=ann&id=3", "second-7f3a")
        self.change("POST", "/v1/events/users/profiles?key=bo&id=4", "kept-7f3a")
        self.change("DELETE", "/v1/keys/users/profiles?key=ann&id=5")
        self.cluster.wait_for_position(5)
        self.assertEqual([found_on(broker, words) for broker in self.cluster], [words] * 3)
        purge()
        self.assertEqual([found_on(broker, words) for broker in self.cluster], [{"kept-7f3a"}] * 3)

        for broker in self.cluster:
            broker.restart()
        self.assertTrue(self.change("POST", "/v1/events/users/profiles?key=ann&id=1", "first-7f3a").json()["duplicate"])
        self.cluster.wait_for_position(5)
        for broker in self.cluster:
            state = broker.client.get("/v1/events/users/profiles?from=state").lines()
            self.assertEqual(pairs(state), [("bo", "kept-7f3a")])
            self.assertEqual(broker.client.get("/v1/keys/users/profiles?key=ann").status, 404)

    def test_a_purge_erases_a_deleted_key_from_the_partition_that_it_has_left(self):
        self.start(1, "--segment-bytes", "256KiB", "--compact-tombstones", "1s")
        keys = [f"user{number}" for number in range(6)]
        self.change("PUT", "/v1/topics/users", {"compact": True})
        self.put("users", *((key, "moved-7f3a") for key in keys))
        self.change("PATCH", "/v1/topics/users", {"partitions": 3})
        for key in keys:
            self.change("DELETE", f"/v1/keys/users?key={key}")
        self.change("POST", "/v1/cluster/purge")
        self.wait_until_left("users", [])
        self.assertEqual(found_on(self.cluster["n1"], {"moved-7f3a"}), set())

    def test_a_compacted_topic_retains_ids_if_it_says_so(self):
        self.start(1)
        retained = {"dedup": "retained"}
        self.assertEqual(self.change("PUT", "/v1/topics/t", {"compact": True}).json()["in_force"]["dedup"], "1h")
        self.assertEqual(self.change("PUT", "/v1/topics/plain", retained).json()["in_force"]["dedup"], "retained")
        self.assertEqual(self.change("PATCH", "/v1/topics/t", retained).json()["in_force"]["dedup"], "retained")

    def test_a_state_that_does_not_fit_is_refused(self):
        self.start(1, "--compact-key-bytes", "1MiB")
        self.change("PUT", "/v1/topics/large", {"compact": True})
        for batch in range(10):
            self.put("large", *[(f"{batch}-{number}", number) for number in range(1000)])
        self.put("small", ("a", 1))
        refused = self.client.get("/v1/events/large?from=state")
        self.assertEqual((refused.status, refused.json()["type"]), (507, "urn:weir:problem:too-many-keys"))
        self.assertEqual(self.client.get("/v1/keys/large?key=0-7").json()["data"], 7)
        self.assertEqual(pairs(self.client.get("/v1/events/small?from=state").lines()), [("a", 1)])

    def test_defaults_reach_every_node_and_outlive_a_restart(self):
        self.start(3)
        self.change("PUT", "/v1/topics/hooks/**", {"status": 200, "id_from": "json:/id", "retention": {"count": 9}})
        for restarted in (False, True):
            for broker in self.cluster:
                listed = wait_until(lambda: broker.client.get("/v1/defaults").json().get("defaults"), 30, "defaults")
                self.assertEqual([row["pattern"] for row in listed], ["hooks/**"])
                answer = broker.client.request("POST", f"/v1/events/hooks/{broker.name}", '{"id":"e1"}', JSON)
                self.assertEqual((answer.status, answer.json()["duplicate"]), (200, restarted), repr(answer))
            topic = self.change("GET", "/v1/topics/hooks/n1").json()
            self.assertEqual([topic[part]["retention"]["count"] for part in ("settings", "in_force")], [None, 9])
            for broker in [] if restarted else self.cluster:
                broker.restart()
            self.cluster.wait_for_leader()

    def test_slack_gets_its_challenge_back(self):
        self.start(1)
        body = json.dumps({"type": "url_verification", "token": "t", "challenge": 'c"<1>'})
        answer = self.client.request("POST", "/v1/events/slack", body, JSON | {"X-Slack-Signature": "v0=0"})
        self.assertEqual((answer.status, answer.json()), (200, {"challenge": 'c"<1>'}))
        self.assertEqual(self.client.get("/v1/topics/slack").status, 404)
        self.assertEqual(self.client.request("POST", "/v1/events/slack", body, JSON).status, 201, "from anybody else")

    def test_a_sender_that_may_publish_can_check_its_url(self):
        self.start(1)
        admin = self.client.token = self.cluster.create_token("root", "admin")
        token = self.change("PUT", "/v1/tokens/hook", {"allow": ["pub:hooks"], "in_url": True}).json()["token"]
        self.client.token = None
        url = f"/v1/events/hooks?status=200&access_token={token}"
        checks = {
            "Graph": ("POST", "&validationToken=Validation%3a+Request-Id%3a+7", b"Validation: Request-Id: 7"),
            "Meta": ("GET", "&hub.mode=subscribe&hub.challenge=1158&hub.verify_token=x&hub_challenge=1158", b"1158"),
            "Mailchimp": ("GET", "", b""),
            "markup": ("GET", "&hub.challenge=%3Cscript%3E", b"<script>"),
        }
        for sender, (method, query, body) in checks.items():
            with self.subTest(sender):
                answer = self.client.request(method, url + query, None, {"Accept": "text/html,*/*"})
                self.assertEqual((answer.status, answer.body), (200, body))
                self.assertEqual(answer.headers["content-type"], "text/plain; charset=utf-8")
                self.assertEqual(answer.headers["x-content-type-options"], "nosniff")
                self.assertEqual(self.client.request(method, url.replace("hooks", "other") + query).status, 403)
                self.assertEqual(self.client.request(method, "/v1/events/hooks?status=200" + query).status, 401)
        for challenge in ("a%0d%0ab", "%zz", "a" * 1025):
            self.assertEqual(self.client.get(f"{url}&hub.challenge={challenge}").status, 400, challenge)
        self.assertEqual(self.client.request("POST", url + "&validationToken=a", "1", JSON).status, 400, "an event")
        self.assertEqual(self.client.get(f"/v1/events/hooks?access_token={token}").status, 403, "a read")
        self.client.token = admin
        self.assertEqual(self.client.get("/v1/topics/hooks").status, 404)

    def test_a_stored_token_is_taken_from_a_url_only_if_it_was_made_for_that(self):
        self.start(1)
        self.client.token = self.cluster.create_token("root", "admin")
        tokens = {
            name: self.change("PUT", f"/v1/tokens/{name}", {"allow": ["pub:hooks"], "in_url": in_url}).json()["token"]
            for name, in_url in (("hook", True), ("plain", False))
        }
        self.change("PUT", "/v1/topics/hooks", {"query": "ignore"})
        self.client.token = None
        for name, topic, status in (("hook", "hooks", 201), ("hook", "other", 403), ("plain", "hooks", 401)):
            answer = self.client.request("POST", f"/v1/events/{topic}?access_token={tokens[name]}&try=1", "1", JSON)
            self.assertEqual(answer.status, status, (name, topic, answer))
        for token in tokens.values():
            self.assertNotIn(token, self.cluster["n1"].log_text())

    def test_a_key_of_a_closed_topic_is_erased_without_an_event(self):
        self.start(1)
        self.change("PUT", "/v1/topics/chat", {"compact": True})
        events = [{"key": "bob", "data": "stays"}, {"key": "ann-lee", "data": "a secret", "last": True}]
        self.client.publish_lines("chat", events)
        self.assertEqual(self.client.request("DELETE", "/v1/keys/chat?key=ann-lee&expect=2").status, 409)
        self.assertEqual(self.change("DELETE", "/v1/keys/chat?key=ann-lee").json(), {"topic": "chat", "erased": True})
        self.assertEqual(self.client.get("/v1/keys/chat?key=ann-lee").status, 404)
        self.assertEqual(weir_purge(self.cluster["n1"]).returncode, 0)
        self.assertEqual(found_on(self.cluster["n1"], ["ann-lee", "a secret", "stays"]), {"stays"})
        topic = self.client.get("/v1/topics/chat").json()
        self.assertEqual((topic["closed"], topic["next_offset"]), (True, 2))
        self.assertEqual(pairs(self.client.events("chat")), [("bob", "stays")])

    def test_a_long_search_for_a_key_finds_its_events(self):
        self.start(1)
        for number in range(3):
            self.client.publish_lines("log", [{"key": "rare", "data": number}])
            for _ in range(4):
                self.assertEqual(self.client.publish_lines("log", [{"data": 0}] * 10_000).status, 201)
        found = self.client.get("/v1/events/log?key=rare&from=-3").lines()
        self.assertEqual(pairs(found), [("rare", number) for number in range(3)])
        self.assertEqual(self.client.get("/v1/keys/log?key=none").status, 404)


if __name__ == "__main__":
    unittest.main()
