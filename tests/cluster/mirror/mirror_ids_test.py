#!/usr/bin/env python3
"""A plain mirror whose target knows the ids of its events (docs/guides/mirror.md#known-ids)."""

import itertools
import json
import os
import random
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster, binary, wait_until
from mirroring import CHECKPOINTS, Relay, mirror_once
from two_clusters import BOUND_S, TwoClusters, client


def with_ids(names, **members):
    return [{"id": name, "data": name, **members} for name in names]


class KnownIds(TwoClusters):
    def delete(self, cluster, path):
        response = client(cluster).request("DELETE", "/v1/" + path)
        self.assertEqual(response.status, 200, response)

    def data(self, cluster, topic):
        return [event["data"] for event in client(cluster).events(topic)]

    def keep_one(self, topic, **settings):
        self.set_topic(self.target, topic, {"retention": {"count": 1}, **settings})
        get = client(self.target).get
        wait_until(lambda: get(f"/v1/topics/{topic}").json()["events"] == 1, BOUND_S, "retention", every_s=0.1)
        self.set_topic(self.target, topic, {"retention": {"count": None}, **settings})

    def test_the_target_has_each_event_once_while_ids_are_reused_and_the_mirror_is_killed_and_reset(self):
        seed = int(os.environ.get("WEIR_SEED", 1))
        draw, sent = random.Random(seed), []
        for _ in range(12):
            self.set_topic(self.source, "jobs", {"dedup": draw.choice(["off", "1ms", None])})
            mirror = self.start("jobs")
            for _ in range(4):
                event = {"id": draw.choice("abcd"), "data": draw.randrange(2)}
                response = client(self.source).publish_lines("jobs", [event])
                sent += [[event["id"], event["data"]]] if response.status == 201 else []
                self.pass_a_millisecond()
            mirror.kill()
            if draw.random() < 0.4 and client(self.target).get(f"/v1/topics/{CHECKPOINTS}default").status == 200:
                self.delete(self.target, f"topics/{CHECKPOINTS}default")
            self.once("jobs")
            copies = [[event["id"], event["data"]] for event in client(self.target).events("jobs")]
            self.assertEqual(copies, sent, f"WEIR_SEED={seed}")
            if draw.random() < 0.5:
                self.delete(self.source, "topics/jobs")

    def pass_a_millisecond(self):
        """After a reset, only their times tell two events with one id apart."""
        times = (client(self.source).publish("clock", "tick").json()["time"] for _ in itertools.count())
        first = next(times)
        wait_until(lambda: next(times) > first, BOUND_S, "log time passes", every_s=0.001)

    def test_a_second_route_stores_nothing_twice_and_brings_back_nothing_that_was_erased(self):
        self.once("jobs")
        self.once("jobs", "--name", "second")
        self.publish("jobs", with_ids("abc"))
        self.once("jobs")
        self.delete(self.target, "events/jobs?offset=1")
        said = self.fails(1, "--restore", "jobs", self.source, self.target, "--name", "second")
        self.assertIn("offset 1 of jobs", said)
        self.publish("jobs", with_ids("d"))
        mirror = self.start("jobs", "--name", "second")
        wait_until(lambda: len(self.data(self.target, "jobs")) == 3, BOUND_S, mirror.text, every_s=0.05)
        self.assertEqual(mirror.wait_until_copied(3)["copied"], 3)
        self.assertEqual(self.data(self.target, "jobs"), list("acd"))

    def test_an_id_that_has_only_outlived_retention_is_stored_again_unless_its_window_was_set(self):
        for topic in ("default", "window"):
            for cluster in (self.source, self.target):
                self.publish(topic, with_ids("ab"), cluster)
        self.keep_one("default")
        self.keep_one("window", dedup="1h")
        self.once("default")
        self.assertEqual(self.data(self.target, "default"), list("ba"))
        self.fails(1, "--restore", "window", self.source, self.target, "--name", "window")
        self.once("window", "--name", "window", "--restore")
        self.assertEqual(self.data(self.target, "window"), list("ba"))

    def test_a_rescue_brings_back_removed_events_but_replaces_no_later_value(self):
        self.publish("users", with_ids("ab", key="ann") + with_ids("c", key="bob") + with_ids("d"), self.target)
        backup = self.target.folder / "all.backup"
        backup.write_bytes(client(self.target).get("/v1/backup").body)
        for key in ("ann", "bob"):
            self.delete(self.target, f"events/users?key={key}")
        self.publish("users", with_ids("e", key="bob"), self.target)
        broker = self.source.brokers[0]
        broker.kill()
        broker.wipe()
        restore = [binary(), "restore", backup, "--data", broker.data, "--node", broker.name]
        subprocess.run(restore, check=True, capture_output=True)
        self.restart(self.source)
        report = self.once("users", "--restore")
        self.assertEqual([report[name] for name in ("copied", "duplicates", "skipped")], [3, 1, 1])
        self.assertEqual(self.data(self.target, "users"), list("deab"))

    def test_a_token_that_only_publishes_works_until_an_id_is_stored_again(self):
        self.target.show_token(self.target.create_token("ops", "admin"))
        token = self.target.folder / "token"
        rights = [f"{verb}:{CHECKPOINTS}default" for verb in ("pub", "sub", "topic")]
        token.write_text(self.target.create_token("mirror", "pub:jobs", *rights))
        self.publish("jobs", with_ids("a"), self.target)
        self.publish("jobs", with_ids("ab"))

        def lose_success(forward):
            response = forward()
            return None if response.status == 201 else response

        self.fails(
            0,
            "",
            "jobs",
            self.source,
            Relay(self, self.target.brokers[0], lose_success).address,
            "--to-token-file",
            token,
        )
        self.delete(self.source, "topics/jobs")
        self.publish("jobs", with_ids("cb"))
        self.fails(1, "needs topic:jobs", "jobs", self.source, self.target, "--to-token-file", token)
        self.assertEqual(self.data(self.target, "jobs"), list("abc"))
        batch = json.dumps({"publish": [{"topic": "other", "id": "a", "data": 1}]})
        self.target.show_token(token.read_text())
        self.assertEqual(client(self.target).request("POST", "/v1/batch?if_known=report", batch).status, 403)

    def test_it_keeps_to_its_target_when_a_listed_address_is_another_cluster_s(self):
        other, self.target = self.target, self.enterContext(Cluster(3))
        first = self.target.follower()
        mirror = self.start("jobs", target=f"{first.http_address},{other.brokers[0].http_address}")
        self.publish("jobs", with_ids("a"))
        mirror.wait_until_copied(1)
        first.kill()
        self.publish("jobs", with_ids("b"))
        mirror.wait_until_copied(2)
        self.check_copy()
        self.assertEqual(other.brokers[0].status()["position"], 0)

    def test_a_restart_does_not_begin_anew_in_another_cluster_at_a_listed_address(self):
        other = self.enterContext(Cluster(1))
        both = f"{other.brokers[0].http_address},{self.target.brokers[0].http_address}"
        self.once("jobs")
        self.publish("jobs", with_ids("a"))
        self.fails(0, "", "jobs", self.source, both)
        self.check_copy()
        self.target.brokers[0].kill()
        done = mirror_once("jobs", self.source, both, "--timeout", "2")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("this mirror's checkpoint", done.stderr)
        self.assertEqual(other.brokers[0].status()["position"], 0)

    def test_a_standby_takes_no_settings_from_another_source(self):
        self.publish("jobs", with_ids("ab"))
        self.once("jobs", "--standby")
        other = self.enterContext(Cluster(1))
        self.set_topic(other, "jobs", {"retention": {"count": 1}})
        self.fails(1, "in another cluster", "jobs", other, self.target, "--standby")
        self.assertIsNone(client(self.target).get("/v1/topics/jobs").json()["settings"]["retention"]["count"])


if __name__ == "__main__":
    unittest.main()
