#!/usr/bin/env python3
"""`weir mirror` with topics that close and expire, keys with a time to live, and quotas."""

import json
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import binary, wait_until
from forgetting import wait_until_forgotten
from mirroring import CHECKPOINTS, Relay, mirror_once, servers, stored
from two_clusters import BOUND_S, TwoClusters, client, numbered

CLOSING = [{"data": "a"}, {"data": "b", "last": True}]


class Endings(TwoClusters):
    def at_target(self, name):
        return client(self.target).get(f"/v1/topics/{name}").json()

    def remove(self, cluster, name):
        self.assertEqual(client(cluster).request("DELETE", f"/v1/topics/{name}").status, 200)

    def forget(self, topic):
        self.set_topic(self.source, topic, {"expire": "1s"})
        wait_until_forgotten(self.source.brokers[0], topic)

    def test_only_the_source_ends_keys(self):
        self.publish("online", [{"key": "ann", "ttl": "10ms", "data": 1}])
        wait_until(lambda: len(stored(self.source)) == 2, 60, "the tombstone")
        self.once("online")
        self.check_copy()
        self.assertNotIn("ttl", stored(self.target)[0])

    def test_a_closing_batch_whose_response_is_lost_is_stored_once(self):
        self.publish("job", CLOSING)
        responses = []

        def lose_success(forward):
            responses.append(forward())
            return None if responses[-1].status == 201 else responses[-1]

        done = mirror_once("job", self.source, Relay(self, self.target.brokers[0], lose_success).address)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.check_copy()
        self.assertTrue(self.at_target("job")["closed"])

    def test_a_plain_mirror_removes_no_closed_topic(self):
        self.publish("job", CLOSING)
        self.once("job")
        self.remove(self.source, "job")
        self.publish("job", numbered(0, 2))
        self.fails(1, "remove the topic at the target", "job", self.source, self.target)
        self.assertEqual([event["data"] for event in client(self.target).events("job")], ["a", "b"])
        self.remove(self.target, "job")
        self.once("job")
        self.check_copy()

    def test_a_standby_follows_a_closed_name_that_is_used_again(self):
        mirror = self.start("job", "--standby")
        self.publish("job", CLOSING)
        mirror.wait_until_copied(2)
        self.remove(self.source, "job")
        self.set_topic(self.source, "job", {"expire": "2h"})
        self.publish("job", numbered(0, 3))
        mirror.wait_until_copied(5)
        self.check_copy()
        self.assertEqual(self.at_target("job")["settings"]["expire"], "2h")

    def test_a_standby_keeps_a_closed_topic_whose_events_the_source_has(self):
        self.publish("job", numbered(0, 1))
        self.once("job", "--standby")
        self.publish("job", CLOSING, self.target)
        self.publish("job", numbered(1, 1))
        self.fails(1, "closed", "job", self.source, self.target, "--standby")
        self.assertEqual(len(stored(self.target)), 3)

    def test_a_standby_copies_expiry_and_quotas_but_spares_its_own_topics(self):
        for settings in ({"expire": "1h", "quota": {"topics": 50}}, {"expire": None, "quota": None, "dedup": "1h"}):
            self.set_topic(self.source, "**", settings)
            self.once("**", "--standby")
            self.assertEqual({name: self.at_target("**")["settings"].get(name) for name in settings}, settings)
        for own in ("default", "default/held"):
            self.assertEqual(self.at_target(CHECKPOINTS + own)["settings"]["expire"], "off")

    def test_a_standby_that_is_no_admin_names_the_quota_that_it_leaves_out(self):
        self.target.show_token(self.target.create_token("ops", "admin"))
        token = self.target.folder / "token"
        token.write_text(self.target.create_token("standby", "pub:**", "sub:**", "topic:**"))
        self.set_topic(self.source, "jobs/*", {"expire": "1h", "quota": {"topics": 50}})
        words = ("**", self.source, self.target, "--standby", "--to-token-file", token)
        self.fails(0, "the quota of jobs/* was not copied", *words)
        self.assertEqual(self.at_target("jobs/*")["settings"]["expire"], "1h")
        self.set_topic(self.target, "jobs/*", {"quota": {"topics": 7}})
        self.remove(self.source, "jobs/*")
        self.fails(0, "the quota of jobs/* was not copied", *words)
        self.assertIsNone(self.at_target("jobs/*")["settings"].get("expire"))

    def test_it_waits_for_a_quota_of_the_target(self):
        self.set_topic(self.target, "jobs/*", {"quota": {"topics": 1}})
        for topic in ("jobs/1", "jobs/2"):
            self.publish(topic, numbered(0, 1))
        mirror = self.start("jobs/*")
        wait_until(lambda: "Quota exceeded" in mirror.text(), 60, mirror.text)
        self.remove(self.target, "jobs/1")
        mirror.wait_until_copied(2)
        self.check_copy("jobs/2")

    def test_a_forgotten_topic_stops_it_only_if_events_were_not_copied(self):
        self.restart(self.source, "--expire-remember", "1s")
        self.set_topic(self.source, "jobs/**", {"expire": "1h"})
        for topic in ("jobs/mine/1", "jobs/other"):
            self.publish(topic, numbered(0, 2))
            self.once("jobs/mine/*")
        self.set_topic(self.source, "jobs/**", {"expire": "1s"})
        for topic in ("jobs/mine/1", "jobs/other"):
            wait_until_forgotten(self.source.brokers[0], topic)
        self.set_topic(self.source, "jobs/**", {"expire": "1h"})
        self.publish("jobs/mine/1", numbered(2, 1))
        self.once("jobs/mine/*")
        self.assertEqual([event["data"] for event in client(self.target).events("jobs/mine/1")], [0, 1, 2])
        self.publish("jobs/mine/2", numbered(0, 1))
        self.forget("jobs/mine/2")
        self.fails(1, "expired", "jobs/mine/*", self.source, self.target)

    def test_forgotten_neighbours_do_not_stop_an_idle_mirror(self):
        self.restart(self.source, "--expire-remember", "2s")
        self.set_topic(self.source, "jobs/**", {"expire": "1s"})
        self.set_topic(self.source, "jobs/mine/1", {"expire": "off"})
        mirror = self.start("jobs/mine/*")
        mirror.wait_until_copied(0)
        self.publish("jobs/other", numbered(0, 1))
        wait_until_forgotten(self.source.brokers[0], "jobs/other")
        for _ in range(2):
            mirror.wait_for(lambda report: report["lag_ms"] == 0, "it is idle")
        self.publish("jobs/mine/1", numbered(0, 1))
        self.assertEqual(mirror.wait_until_copied(1)["copied"], 1)

    def test_a_promotion_keeps_times_to_live_and_passes_over_a_closed_topic(self):
        for topic in ("closed", "open"):
            client(self.source).publish_lines(topic, [{"key": "k", "delay": "1h", "ttl": "2h", "data": 1}])
        self.once("*", "--standby")
        self.publish("closed", CLOSING, self.target)
        line = [binary(), "mirror", "--promote", "--to", servers(self.target), "-o", "json"]
        done = subprocess.run(line, capture_output=True, timeout=BOUND_S, check=False)
        self.assertEqual(json.loads(done.stdout or "null"), {"released": 1, "duplicates": 0, "refused": 1}, done)
        self.assertEqual(client(self.target).get("/v1/delayed/open").json()["events"][0]["ttl"], "2h")


if __name__ == "__main__":
    unittest.main()
