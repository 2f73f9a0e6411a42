#!/usr/bin/env python3
"""Leaving out a setting or a parameter deletes nothing (docs/api/topics.md)."""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import ApiCase
from cluster import Cluster, wait_until
from mirroring import mirror_once

KEEP_ONE = ["--retention-count", "1"]
EXEMPT = {"retention": {"count": "off"}}


def start(cluster, *flags):
    cluster["n1"].extra = list(flags)
    cluster.start_all()
    return cluster.wait_for_leader()


class Omissions(ApiCase):
    flags = KEEP_ONE

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, start=False))
        cls.broker = start(cls.cluster, *cls.flags)

    def put(self, status, name, settings, **query):
        return self.ask(status, "PUT", f"/v1/topics/{name}", settings, **query)

    def count(self, topic):
        return self.ask(200, "GET", f"/v1/topics/{topic}")["events"]

    def test_a_put_resets_what_keeps_events_or_ids_only_with_null(self):
        for number, (name, own, reset) in enumerate(
            [
                ("retention.count", EXEMPT, {"retention": {"count": None}}),
                ("retention.count", EXEMPT, {"retention": None}),
                ("dedup", {"dedup": "1h"}, {"dedup": None}),
                ("compact", {"compact": True}, {"compact": None}),
            ]
        ):
            for topic in f"{self.topic}/{number}", f"{self.topic}/{number}/*":
                before = self.put(201, topic, own)["settings"]
                for query in {}, {"dry_run": "true"}:
                    self.assertIn(f"without {name},", self.put(409, topic, {"status": 200}, **query)["detail"])
                self.assertEqual(self.ask(200, "GET", f"/v1/topics/{topic}")["settings"], before)
                self.assertNotEqual(self.put(200, topic, reset)["settings"], before)

    def test_a_put_still_replaces_what_keeps_nothing_longer(self):
        self.put(201, self.topic, {"retention": {"age": "1h"}, "dedup": "off", "status": 200})
        unset = {"retention": {"age": None, "bytes": None, "count": None}, "dedup": None}
        self.assertEqual(self.put(200, self.topic, {})["settings"], unset)

    def test_compact_ends_the_inheritance_of_retention(self):
        self.put(201, "keys/**", {"retention": {"count": 2}})
        self.put(201, "keys/all/*", {"compact": True})
        self.put(201, "keys/both/*", {"compact": True, "retention": {"count": 3}})
        self.put(201, "keys/own", {"compact": True})
        self.put(201, "keys/kafka", {"compact": True, "kafka_configs": {"cleanup.policy": "compact,delete"}})
        limits = {"keys/all/t": "off", "keys/own": "off", "keys/both/t": 3, "keys/kafka": 2, "keys/plain": 2}
        for topic, limit in limits.items():
            self.publish(["a", "b", "c", "d"], topic)
            self.assertEqual(self.ask(200, "GET", f"/v1/topics/{topic}")["in_force"]["retention"]["count"], limit)
        kept = [4 if limit == "off" else limit for limit in limits.values()]
        wait_until(lambda: [self.count(topic) for topic in limits] == kept, 30, "retention takes only the others")
        self.assertEqual(self.ask(200, "PATCH", "/v1/topics/keys/own", {"compact": False}, dry_run=1)["events"], 2)

    def test_a_deleted_key_is_no_longer_than_a_published_one(self):
        self.ask(201, "PUT", "/v1/topics/long")
        self.ask(201, "DELETE", "/v1/keys/long", key="k" * 1024)
        self.refused(400, "bad-request", "DELETE", "/v1/keys/long", key="k" * 1025)

    def test_no_removal_has_a_default_for_what_it_removes(self):
        self.put(201, "closed", EXEMPT)
        self.publish([1, 2], "closed")
        self.ask(201, "POST", "/v1/events/closed", 3, last=1)
        for query in {}, {"key": ""}:
            self.refused(400, "bad-request", "DELETE", "/v1/keys/closed", **query)
        self.assertEqual([event["data"] for event in self.stored("closed")], [1, 2, 3])
        self.put(201, "parted", EXEMPT | {"partitions": 2})
        self.ask(201, "POST", "/v1/batch", {"publish": [{"topic": "parted", "to_partition": 0, "data": 1}]})
        self.refused(400, "bad-request", "DELETE", "/v1/events/parted", offset=0)
        self.assertEqual(self.ask(200, "DELETE", "/v1/events/parted", offset=0, partition=0)["removed"], 1)

    def test_a_standby_resets_what_its_source_has_reset(self):
        target = self.enterContext(Cluster(1, start=False))
        standby = start(target, *self.flags).client
        both = {"compact": True, "kafka_configs": {"cleanup.policy": "compact,delete"}}
        reset = {"retention": None, "dedup": None, "compact": None, "kafka_configs": None}
        for status, settings in (201, {"compact": True}), (200, reset), (200, both | EXEMPT), (200, reset):
            expected = self.put(status, "copied", settings)["settings"]
            mirrored = mirror_once("copied", self.cluster, target, "--standby")
            self.assertEqual(mirrored.returncode, 0, mirrored.stderr)
            self.assertEqual(standby.get("/v1/topics/copied").json()["settings"], expected)


if __name__ == "__main__":
    unittest.main()
