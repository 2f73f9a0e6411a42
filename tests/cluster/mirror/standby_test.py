#!/usr/bin/env python3
"""`weir mirror --standby` and `--promote`: what a standby has when its source is lost."""

import base64
import json
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import manual
from broker_client import Answer
from cluster import Cluster, binary, spawn, wait_until
from faulty_server import FaultyServer
from mirroring import Relay, check_equal, mirror_once, servers, stored
from two_clusters import BOUND_S, TwoClusters, client, numbered


def later(count, **members):
    return [{"data": number, "delay": "30d", **members} for number in range(count)]


def payloads(cluster, topic):
    return [json.loads(base64.b64decode(event["data_base64"])) for event in stored(cluster, topic)]


def waiting(cluster, pattern="**"):
    """The delayed events, as a publish would schedule them, in the order of their delivery."""
    rows, query = [], ""
    while True:
        page = client(cluster).get(f"/v1/standby/{pattern}{query}").json()
        rows += page["waiting"]
        query = "?after=" + page["next_after"]
        if page["up_to_date"]:
            return [row["event"] for row in sorted(rows, key=lambda row: (row["due_ms"], row["number"]))]


def settings(cluster, name):
    return client(cluster).get(f"/v1/topics/{name}").json().get("settings")


class StandbyCase(TwoClusters):
    def schedule(self, topic, events):
        response = client(self.source).publish_lines(topic, events)
        self.assertEqual(response.status, 202, response)

    def cancel(self, topic, event_id):
        response = client(self.source).request("DELETE", f"/v1/ids/{topic}?id={event_id}")
        self.assertEqual(response.json()["state"], "cancelled")

    def wait_for_events(self, cluster, topic, count):
        wait_until(lambda: len(stored(cluster, topic)) >= count, 60, f"{topic} has {count} events", every_s=0.1)

    def promotion(self, *options, target=None):
        return [binary(), "mirror", "--promote", "--to", target or servers(self.target), "-o", "json", *options]

    def promote(self, *options, code=0, target=None):
        line = self.promotion(*options, target=target)
        done = subprocess.run(line, capture_output=True, text=True, timeout=BOUND_S, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done


class Failover(StandbyCase):
    def test_the_drill(self):
        self.set_topic(self.source, "clicks", {"partitions": 2})
        self.set_topic(self.source, "prices", {"compact": True, "partitions": 3})
        keyed = [{"key": f"k{number % 10}", "data": number} for number in range(30)]
        self.publish("clicks", keyed)
        # Most of those keys are now in another partition than their hash says.
        self.set_topic(self.source, "clicks", {"partitions": 5})
        blob = base64.b64encode(bytes(range(256)) * 4096).decode()
        odd = {"source": "/s", "key": "k", "raw_headers": [{"name": "A", "value": None}], "data_base64": blob}
        self.schedule("reminders", [{"id": name, "data": 1, "delay": "30d"} for name in ("kept", "paid", "moved")])
        self.schedule("reminders", [{"id": "large", "delay": "40d", **odd}, *later(2, data="twin")])
        mirror = self.start("**", "--standby")
        mirror.wait_for(lambda report: report["held"] == 6 and report["copied"] == 30, "the first copy")

        for event in numbered(0, 7):
            self.publish("clicks", [event])
        self.publish("clicks", keyed)
        self.publish("prices", [*keyed, {"key": "k3", "tombstone": True}])
        self.cancel("reminders", "paid")
        self.cancel("reminders", "moved")
        self.schedule("reminders", [{"id": "moved", "data": 2, "delay": "50d"}])
        self.schedule("alarms", [{"data": "early", "delay": "1s"}, {"id": "a", "data": "early", "delay": "1s"}])
        self.wait_for_events(self.source, "alarms", 2)
        mirror.wait_for(lambda report: report["held"] == 5 and report["copied"] == 100, "the changes")
        self.schedule("alarms", [{"data": "late", "delay": "3s"}, {"data": "late", "delay": "3s"}])
        self.publish("last", numbered(0, 1))
        self.wait_for_events(self.target, "last", 1)
        originals = {topic: stored(self.source, topic) for topic in ("clicks", "prices")}
        reminders, state = waiting(self.source, "reminders"), client(self.source).get("/v1/events/prices?from=state")
        self.source.brokers[0].kill()

        self.assertEqual(waiting(self.target), [], "nothing is scheduled before the promotion")
        (script,) = manual.blocks("guides/mirror.md", "Failing over")
        script = script.replace("b.example:7400", servers(self.target)).replace("weir ", f"{binary()} ")
        subprocess.run(["bash", "-ec", script], capture_output=True, timeout=BOUND_S, check=True)
        self.assertEqual(json.loads(self.promote().stdout)["released"], 0)
        for topic, events in originals.items():
            check_equal(events, stored(self.target, topic))  # with their partitions
        self.assertEqual({event.get("partition", 0) for event in originals["clicks"]}, set(range(5)))
        check_equal(state.lines(), client(self.target).get("/v1/events/prices?from=state").lines())
        self.assertIs(settings(self.target, "prices")["compact"], True)
        self.wait_for_events(self.target, "alarms", 4)
        self.assertEqual(waiting(self.target), reminders)
        self.assertEqual([event["id"] for event in reminders], ["kept", None, None, "large", "moved"])
        self.assertEqual(payloads(self.target, "alarms"), ["early", "early", "late", "late"])

    def test_a_mirror_that_is_behind_holds_exactly_what_it_has_not_copied(self):
        self.set_topic(self.source, "alarms", {"dedup": "off"})
        twin, named = {"data": "twin"}, {"id": "a", "data": "a"}
        self.schedule("alarms", [{**event, "delay": "4s"} for event in (twin, named, {"data": "stop"}, twin, named)])
        self.once("alarms", "--standby")
        self.wait_for_events(self.source, "alarms", 5)

        def refuse_from_stop_on(forward):
            refuses = base64.b64encode(b'"stop"') in forward.body
            return Answer(400, {}, b"") if refuses else forward()

        relay = Relay(self, self.target.brokers[0], refuse_from_stop_on)
        # On a busy machine, the first run may have come so late that it has copied some.
        mirror_once("alarms", self.source, relay.address, "--standby")
        copied = len(stored(self.target))
        self.assertGreaterEqual(copied, 2)
        self.assertEqual(json.loads(self.promote().stdout)["released"], 5 - copied)
        self.wait_for_events(self.target, "alarms", 5)
        self.assertEqual(waiting(self.target), [])
        self.assertEqual(payloads(self.target, "alarms"), ["twin", "a", "stop", "twin", "a"])

    def test_a_promotion_that_is_killed_or_loses_responses_schedules_each_event_once(self):
        self.restart(self.target, "--limit-batch-events", "11")
        self.schedule("reminders", later(40))
        self.assertEqual(self.once("reminders", "--standby")["held"], 40)
        statuses = []

        def kill_at_the_second_release(forward):
            response = forward()
            statuses.append(response.status)
            if statuses.count(201) == 3:  # the first only stops the mirror
                killed.kill()
            return response

        relay = Relay(self, self.target.brokers[0], kill_at_the_second_release)
        killed = spawn(self.promotion(target=relay.address), self.target.folder / "promotion.log")
        self.assertEqual(killed.wait(BOUND_S), -9)
        self.assertIn(len(waiting(self.target)), range(1, 40))

        def lose_every_third(forward):
            response = forward()
            statuses.append(response.status)
            return None if len(statuses) % 3 == 0 else response

        self.promote(target=Relay(self, self.target.brokers[0], lose_every_third).address)
        self.assertEqual(waiting(self.target), waiting(self.source))

    def test_an_id_that_is_taken_holds_back_only_its_event(self):
        self.schedule("reminders", [{"id": name, "data": 1, "delay": "30d"} for name in "abcd"])
        self.once("reminders", "--standby")
        self.publish("reminders", [{"id": "b", "data": 2}, {"id": "c", "data": 1}], self.target)
        done = self.promote(code=1)
        self.assertEqual(json.loads(done.stdout), {"released": 3, "duplicates": 1, "refused": 1})
        self.assertIn('"b"', done.stderr)
        self.assertEqual([event["id"] for event in waiting(self.target)], ["a", "d"])

    def test_a_source_that_comes_back_changes_nothing_after_the_promotion(self):
        changes = (
            lambda name: self.set_topic(self.source, name, {"retention": {"count": 1}}),
            lambda name: self.publish(name, numbered(0, 1)),
            lambda name: self.schedule(name, later(1)),
        )
        for name, change in zip("abc", changes):
            mirror = self.start(name, "--standby", "--name", name)
            mirror.wait_for(lambda report: report["cursor"], "it has begun")
            self.promote("--name", name)
            position = self.target.brokers[0].status()["position"]
            change(name)
            self.assertEqual(mirror.process.wait(BOUND_S), 1)
            self.assertIn("was promoted", mirror.text())
            self.fails(1, "was promoted", name, self.source, self.target, "--standby", "--name", name)
            self.assertEqual(
                (settings(self.target, name), self.target.brokers[0].status()["position"]), (None, position)
            )


class Following(StandbyCase):
    def test_it_keeps_what_it_holds_when_an_empty_cluster_takes_the_source_s_place(self):
        self.schedule("jobs", later(2))
        self.publish("jobs", numbered(0, 1))
        mirror = self.start("jobs", "--standby")
        mirror.wait_for(lambda report: (report["copied"], report["held"]) == (1, 2), "all is copied")
        (broker,) = self.source
        broker.kill()
        broker.wipe()
        broker.start()
        self.assertEqual(mirror.process.wait(BOUND_S), 1, mirror.text())
        self.assertIn("in another cluster", mirror.text())
        self.promote()
        self.assertEqual(len(waiting(self.target, "jobs")), 2)

    def test_what_has_changed_while_the_mirror_was_down(self):
        self.schedule("shop/a", [{"id": str(number), "data": number, "delay": "30d"} for number in range(2500)])
        self.schedule("shop/removed", later(3))
        self.schedule("other", later(1))
        for name in ("shop/a", "shop/b", "shop/*/old", "other", "**"):
            self.set_topic(self.source, name, {"retention": {"age": "400d"}})
        self.assertEqual(self.once("shop/**", "--standby")["held"], 2503)
        self.assertEqual(settings(self.target, "shop/*/old"), settings(self.source, "shop/*/old"))
        self.assertEqual([settings(self.target, name) for name in ("other", "**")], [None, None])
        self.cancel("shop/a", "7")
        self.cancel("shop/a", "2400")
        self.schedule("shop/a", [{"id": "7", "data": "again", "delay": "1d"}])
        for name in ("shop/removed", "shop/*/old"):
            self.assertEqual(client(self.source).request("DELETE", f"/v1/topics/{name}").status, 200)
        self.set_topic(self.source, "shop/a", {"partitions": 2, "id_from": "json:/id", "dedup": "forever"})
        self.set_topic(self.source, "shop/b", {})
        self.assertEqual(self.once("shop/**", "--standby")["held"], 2499)
        for name in ("shop/a", "shop/b", "shop/*/old"):
            self.assertEqual(settings(self.target, name), settings(self.source, name))
        self.promote()
        self.assertEqual(waiting(self.target), waiting(self.source, "shop/**"))

    def test_it_follows_moved_envelopes_a_removed_topic_and_a_restart_of_the_source(self):
        self.schedule("a", [{"id": name, "data": 1, "delay": "30d"} for name in "xyz"])
        self.schedule("b", later(2))
        mirror = self.start("*", "--standby")
        mirror.wait_for(lambda report: report["held"] == 5, "all are held")
        self.cancel("a", "x")
        self.assertEqual(client(self.source).request("POST", "/v1/cluster/purge?timeout=60s", timeout=90).status, 200)
        self.assertEqual(client(self.source).request("DELETE", "/v1/topics/b").status, 200)
        mirror.wait_for(lambda report: report["held"] == 2, "three are dropped")
        self.restart(self.source)
        self.cancel("a", "y")
        mirror.wait_for(lambda report: report["held"] == 1 and report["lag_ms"] == 0, "another is dropped")
        self.promote()
        self.assertEqual([event["id"] for event in waiting(self.target)], ["z"])

    def test_settings_arrive_before_the_events_that_need_them(self):
        self.set_topic(self.target, "shop/wide", {"partitions": 9})
        mirror = self.start("shop/**", "--standby")
        mirror.wait_until_copied(0)
        for name in ("shop/*", "shop/a/b"):
            self.set_topic(self.source, name, {"dedup": "off"})
        self.set_topic(self.source, "shop/wide", {"partitions": 4})
        for topic in ("shop/a", "shop/a/b", "shop/wide"):
            self.publish(topic, [{"id": "same", "key": str(number), "data": number} for number in range(8)])
        mirror.wait_until_copied(24)
        self.check_copy()


class Refusals(StandbyCase):
    def test_a_cluster_below_level_9_is_refused_before_anything_changes(self):
        old = self.enterContext(FaultyServer(lambda call: call.answer(500)))
        old.cluster = lambda: client(self.source).get("/v1/cluster").json() | {"level": 8, "members": []}
        self.set_topic(self.source, "jobs", {"dedup": "off"})
        for side, clusters in {"source": (old.address, self.target), "target": (self.source, old.address)}.items():
            for role in ((), ("--standby",)):
                self.fails(1, f"{side}: a mirror needs feature level 9", "jobs", *clusters, "--timeout", "2", *role)
        self.assertEqual((old.asked(), client(self.target).get("/v1/topics").json()["topics"]), ([], []))

    def test_a_plain_mirror_may_become_a_standby_but_not_go_back(self):
        self.publish("jobs", numbered(0, 2))
        self.assertIn("no checkpoint of a standby", self.promote(code=1).stderr)
        self.once("jobs")
        self.assertIn("no checkpoint of a standby", self.promote(code=1).stderr)
        self.once("jobs", "--standby")
        self.fails(1, "needs --standby", "jobs", self.source, self.target)
        for options in (["jobs"], ["--from", servers(self.source)], ["--standby"]):
            self.assertIn("excludes", self.promote(*options, code=2).stderr)
        self.promote()
        self.check_copy()

    def test_the_rights_that_the_manual_lists_suffice(self):
        self.set_topic(self.source, "orders/*", {"dedup": "1h"})
        self.set_topic(self.source, "orders/new", {"partitions": 2})
        self.schedule("orders/new", later(2))
        script = "".join(manual.blocks("guides/mirror.md", "Tokens for a standby"))
        self.target.show_token(admin := self.target.create_token("ops", "admin"))
        (self.target.folder / "b-admin.token").write_text(admin)
        script = script.replace("https://b.example:7400", servers(self.target)).replace("weir ", f"{binary()} ")
        subprocess.run(["bash", "-ec", script], cwd=self.target.folder, capture_output=True, check=True)
        self.source.show_token(self.source.create_token("ops", "admin"))
        (self.target.folder / "a.token").write_text(self.source.create_token("mirror", "sub:orders/**"))
        tokens = [
            "--to-token-file",
            self.target.folder / "b.token",
            "--from-token-file",
            self.target.folder / "a.token",
        ]
        self.fails(1, "sub:**", "**", self.source, self.target, "--standby", *tokens)
        self.once("orders/**", "--standby", *tokens)
        self.promote(*tokens[:2])
        self.assertEqual(waiting(self.target), waiting(self.source))
        self.assertEqual(settings(self.target, "orders/*")["dedup"], "1h")


class ChosenPartitions(unittest.TestCase):
    def test_a_batch_through_a_follower_keeps_them_and_refuses_what_it_cannot_keep(self):
        cluster = self.enterContext(Cluster(3))
        follower = cluster.follower().client
        self.assertEqual(follower.request("PUT", "/v1/topics/t", '{"partitions":3}').status, 201)

        def batch(*events, query=""):
            body = {"publish": [{"topic": "t", "data": 1, **event} for event in events]}
            return follower.request("POST", "/v1/batch" + query, json.dumps(body))

        # The key "a" belongs into partition 1.
        events = [{"key": "a", "to_partition": 0}, {"key": "a", "partition": 2}, {"key": "a", "to_partition": 2}]
        self.assertEqual([result.get("partition", 0) for result in batch(*events).json()["results"]], [0, 1, 2])
        self.assertEqual(batch({}, {"to_partition": 3}).status, 404)
        self.assertEqual(batch({"topic": "missing", "to_partition": 1}).status, 404)
        for wrong in ({"to_partition": "1"}, {"to_partition": -1}, {"to_partition": 1, "delay": "1s"}):
            self.assertEqual(batch(wrong).status, 400)
        self.assertEqual(batch({"to_partition": 1}, query="?atomic=false").json()["refused"], 1)
        self.assertEqual(follower.publish_lines("t", [{"to_partition": 1, "data": 1}]).status, 400)
        self.assertEqual(len(stored(cluster)), 3)


if __name__ == "__main__":
    unittest.main()
