#!/usr/bin/env python3
"""A standby whose source removes events and topics, and uses their names again."""

import json
import os
import random
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import binary, wait_until
from mirroring import CHECKPOINTS, Relay, servers, stored
from purging import found_on, weir_purge
from two_clusters import BOUND_S, TwoClusters, client, numbered

LASTING = [f"t/{tenant}/{name}" for tenant in "ab" for name in range(3)]
# Each cluster removes their events by itself, so they are not compared.
FLEETING = {"short": {"retention": {"count": 1}}, "idle": {"expire": "1s"}}
SETTINGS = [
    {"dedup": None, "compact": None},
    {"partitions": 2},
    {"partitions": 3, "compact": True},
    {"expire": "1h"},
    {"dedup": "forever"},
    {"dedup": "off"},
    {"dedup": "10ms"},
    {"id_from": "json:/id"},
]


def by_topic(cluster):
    topics = {name: [] for name in LASTING}
    path = "/v1/events/t/**?data=base64&consistency=linear"
    responses = (client(cluster).get(path) for _ in range(20))
    response = next(each for each in responses if each.status != 410)  # the mirror may remove a topic meanwhile
    assert response.status in (200, 404), response
    for event in response.lines() if response.status == 200 else []:
        event.setdefault("partition", 0)  # a standby's topic keeps the partitions of one that its source has removed
        topics[event["topic"]].append([event.get(name) for name in ("id", "key", "partition", "data_base64")])
    return topics


class Standby(TwoClusters):
    def send(self, method, path, body=None, cluster=None):
        return client(cluster or self.source).request(method, "/v1/" + path, None if body is None else json.dumps(body))

    def data_at_target(self, topic):
        return [event["data"] for event in client(self.target).events(topic)]

    def test_it_stores_an_id_as_often_as_the_source_has(self):
        self.publish("job", [{"id": "1", "data": "a"}, {"id": "2", "data": "b"}])
        self.once("job", "--standby")
        self.send("DELETE", "topics/job")
        self.publish("job", [{"id": "1", "data": "a"}, {"id": "2", "data": "c"}])
        self.assertEqual(self.once("job", "--standby")["duplicates"], 0)
        self.assertEqual(self.data_at_target("job"), list("abac"))

    def test_after_a_reset_it_skips_what_it_has_and_then_stores_everything(self):
        self.publish("job", [{"id": "1", "data": "a"}])
        self.once("job", "--standby")
        self.send("DELETE", f"topics/{CHECKPOINTS}default", cluster=self.target)
        self.assertEqual(self.once("job", "--standby")["duplicates"], 1)
        self.send("DELETE", "topics/job")
        self.publish("job", [{"id": "1", "data": "a"}])
        self.once("job", "--standby")
        self.assertEqual(self.data_at_target("job"), list("aa"))

    def test_it_passes_removed_events_but_not_a_removed_tombstone(self):
        self.restart(self.source, "--compact-tombstones", "1ms")
        self.set_topic(self.source, "state", {"compact": True})
        self.publish("state", [{"key": "k", "data": 1}])
        self.once("*", "--standby")
        self.publish("gone", numbered(0, 1))
        self.send("DELETE", "topics/gone")
        self.fails(0, "continuing without removed events", "*", self.source, self.target, "--standby")
        self.send("DELETE", "keys/state?key=k")

        def is_compacted():
            weir_purge(self.source.brokers[0])
            return not stored(self.source, "state")

        wait_until(is_compacted, BOUND_S, "the tombstone goes")
        self.publish("gone", numbered(0, 1))
        self.send("DELETE", "topics/gone")
        self.fails(1, "--skip-gaps", "*", self.source, self.target, "--standby")

    def test_a_removed_event_is_no_gap_and_one_that_was_copied_is_removed_at_the_target(self):
        self.publish("chat", [{"id": name, "key": name, "data": name} for name in "abcd"])
        for key in "bd":
            self.assertEqual(self.send("DELETE", f"events/chat?key={key}").json()["removed"], 1)
        self.assertEqual(self.once("chat", "--standby", "--removals")["copied"], 2)
        self.assertEqual(self.send("DELETE", "events/chat?key=a").json()["removed"], 1)
        self.once("chat", "--standby", "--removals")
        self.assertEqual(self.data_at_target("chat"), ["c"])

    def test_removals_that_it_has_missed_share_scans_of_the_target(self):
        self.publish("chat", numbered(0, 17))
        self.once("chat", "--standby", "--removals")
        for offset in range(16):
            self.send("DELETE", f"events/chat?offset={offset}")
        relay = Relay(self, self.target.brokers[0], lambda forward: forward())
        self.fails(0, "", "chat", self.source, relay.address, "--standby", "--removals")
        self.assertEqual(self.data_at_target("chat"), [16])
        self.assertLess(sum("after=" not in path for path in relay.deleted), 8)

    def test_a_removal_finds_copies_of_an_earlier_epoch_and_leaves_no_file_with_them(self):
        self.publish("chat", [{"key": "ann", "source": "s3cret", "data": "s3cret"}] * 20 + [{"data": "stays"}])
        self.once("chat", "--standby")
        broker, backup = self.source.brokers[0], self.source.folder / "all.backup"
        backup.write_bytes(broker.client.get("/v1/backup").body)
        broker.kill()
        broker.wipe()
        restore = [binary(), "restore", backup, "--data", broker.data, "--node", broker.name]
        subprocess.run(restore, check=True, capture_output=True)
        self.restart(self.source)
        self.publish("chat", [{"key": "ann", "data": "s3cret"}])
        mirror = self.start("chat", "--standby", "--removals")
        mirror.wait_until_copied(22)
        self.send("DELETE", "events/chat?key=ann")
        wait_until(lambda: self.data_at_target("chat") == ["stays"], BOUND_S, mirror.text, every_s=0.05)
        weir_purge(self.target.brokers[0])
        self.assertFalse(found_on(self.target.brokers[0], ["s3cret"]))

    def test_a_removed_value_goes_once_the_one_that_replaces_it_is_copied(self):
        self.set_topic(self.source, "state", {"compact": True})
        self.publish("state", [{"key": "k", "data": 0}])
        self.once("state", "--standby", "--removals")
        for number in (1, 2):
            self.publish("state", [{"key": "k", "data": number}])
            self.assertEqual(self.send("DELETE", f"events/state?offset={number - 1}").json()["removed"], 1)
        self.once("state", "--standby", "--removals")
        self.assertEqual(self.data_at_target("state"), [2])

    def test_a_key_that_is_erased_from_a_closed_compacted_topic_goes(self):
        self.set_topic(self.source, "state", {"compact": True})
        self.publish("state", [{"key": "a", "data": "s3cret"}, {"key": "b", "data": "stays", "last": True}])
        self.once("state", "--standby", "--removals")
        self.assertTrue(self.send("DELETE", "keys/state?key=a").json()["erased"])
        self.once("state", "--standby", "--removals")
        self.assertEqual(self.data_at_target("state"), ["stays"])

    def test_it_names_the_removal_of_a_copy_without_an_origin_and_continues(self):
        self.publish("chat", [{"data": "old"}])
        self.once("chat")
        self.send("DELETE", "events/chat?offset=0")
        self.publish("chat", [{"data": "new"}])
        self.fails(1, "removed offset 0 of chat", "chat", self.source, self.target, "--standby", "--removals")
        self.assertEqual(self.data_at_target("chat"), ["old", "new"])
        self.once("chat", "--standby", "--removals")

    def test_a_promotion_starts_each_ttl_again_once(self):
        timed = [{"id": key, "key": key, "ttl": "1h", "data": key} for key in "abc"]
        self.publish("online", [*timed, {"key": "b", "data": "stays"}, {"key": "c", "tombstone": True}])
        self.once("online", "--standby")
        line = [binary(), "mirror", "--promote", "--to", servers(self.target), "-o", "json"]
        reports = [json.loads(subprocess.run(line, capture_output=True, check=True).stdout) for _ in range(2)]
        self.assertEqual([report.get("renewed") for report in reports], [1, None])
        state = self.send("GET", "events/online?from=state", cluster=self.target).lines()
        self.assertEqual([(event["data"], event.get("ttl")) for event in state], [("stays", None), ("a", "1h")])

    def test_removals_spare_what_the_source_never_had(self):
        for topic in ("removed", "reused", "stays"):
            self.publish(topic, [{"data": "old"}])
        self.publish("own", [{"data": "old"}], self.target)
        self.once("*", "--standby", "--removals")
        for topic in ("removed", "reused"):
            self.send("DELETE", f"topics/{topic}")
        self.publish("reused", [{"data": "new"}])
        for _ in range(2):
            self.once("*", "--standby", "--removals")
            left = {topic: self.data_at_target(topic) for topic in ("reused", "stays", "own")}
            self.assertEqual(left, {"reused": ["new"], "stays": ["old"], "own": ["old"]})
            self.assertEqual(self.send("GET", "topics/removed", cluster=self.target).status, 404)

    def test_a_copy_needs_the_right_to_manage_its_topic_and_only_an_admin_passes_quotas(self):
        admin = self.target.create_token("ops", "admin")
        self.target.show_token(admin)
        self.set_topic(self.target, "*", {"quota": {"bytes": 64, "topics": 1}})
        tokens = [self.target.create_token("pub", "pub:*"), self.target.create_token("manage", "pub:*", "topic:*")]
        for token, status in zip([*tokens, admin], (403, 429, 201)):
            self.target.show_token(token)
            batch = {"publish": [{"topic": "t", "data": "large" * 20}]}
            self.assertEqual(self.send("POST", "batch?copy=all", batch, self.target).status, status)
        for token, status in ((tokens[1], 403), (admin, 201)):
            self.target.show_token(token)
            self.assertEqual(self.send("PUT", "topics/second", {}, self.target).status, 429)
            self.assertEqual(self.send("PUT", "topics/second?copy=true", {}, self.target).status, status)

    def act(self, draw):
        """Does what a tenant might. The source refuses much of it."""
        topic, key, kind = draw.choice(LASTING), draw.choice("xyz"), draw.randrange(100)
        if kind < 10:
            self.send("DELETE", f"topics/{topic}")
        elif kind < 25:
            self.send("PUT", f"topics/{topic}", draw.choice(SETTINGS))
        elif kind < 30:
            self.send("DELETE", f"keys/{topic}?key={key}")
        elif kind < 33:
            self.send("PUT", f"ids/{topic}?id={draw.randrange(4)}")
        elif kind < 40:
            name = draw.choice(list(FLEETING))
            self.send("PUT", f"topics/{name}", FLEETING[name])
            self.send("POST", f"events/{name}", 1)
        else:
            event = {"topic": topic, "key": key, "data": draw.randrange(2)}
            event |= draw.choice([{}, {"id": str(draw.randrange(4))}])
            marks = [{"last": True}, {"ttl": "10ms"}, {"delay": "10ms"}, {"headers": {"h": "h" * 1100}}]
            event |= draw.choice([{}] * 6 + marks + [{"to_partition": draw.randrange(3)}])
            self.send("POST", "batch", {"publish": [event]})

    def follow_a_run(self, is_copied, *options):
        seed = int(os.environ.get("WEIR_SEED", 1))
        draw = random.Random(seed)
        self.set_topic(self.source, "t/*/*", {"quota": {"topics": 2, "bytes": 400, "tenant": 2}})
        mirror = self.start("**", "--standby", *options)

        def report():
            remarks = [line for line in mirror.text().splitlines() if not line.startswith("{")]
            return f"WEIR_SEED={seed}: {remarks[-10:]}"

        def differences():
            self.assertIsNone(mirror.process.poll(), report())
            originals, copies = by_topic(self.source), by_topic(self.target)
            both = {topic: (originals[topic], copies[topic]) for topic in LASTING}
            return {topic: events for topic, events in both.items() if not is_copied(*events)}

        for _ in range(12):
            if is_down := draw.random() < 0.3:
                mirror.kill()
            for _ in range(50):
                self.act(draw)
            if is_down:
                mirror = self.start("**", "--standby", *options)

            wait_until(lambda: not differences(), BOUND_S, lambda: f"{differences()}, {report()}", every_s=0.05)

    def test_it_follows_a_seeded_run_of_all_features(self):
        self.follow_a_run(lambda originals, copies: originals == copies[len(copies) - len(originals) :])

    def test_with_removals_it_has_exactly_the_events_of_such_a_run(self):
        self.follow_a_run(lambda originals, copies: originals == copies, "--removals")


if __name__ == "__main__":
    unittest.main()
