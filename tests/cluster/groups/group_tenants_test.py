#!/usr/bin/env python3
"""The groups of many tenants, and groups on topics that close and expire."""

import json
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import Json, data_of
from cluster import wait_until
from command_case import CommandCase


class Tenants(CommandCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.start_broker()

    def put(self, name: str) -> int:
        return self.broker.client.request("PUT", f"/v1/groups/{name}", json.dumps({"pattern": "t"})).status

    def test_no_tenant_takes_all_groups(self) -> None:
        def create(number: int) -> None:
            self.ask(201, "PUT", f"/v1/groups/ann.{number}.x", {"pattern": "t"})

        with ThreadPoolExecutor(16) as pool:
            list(pool.map(create, range(1024)))
        names = ("ann.more", "ann.7.x", "ann", "ann-b.1", "anna.1")
        self.assertEqual([self.put(name) for name in names], [429, 200, 201, 201, 201])
        self.ask(200, "DELETE", "/v1/groups/ann.7.x")
        self.assertEqual(self.put("ann.more"), 201)

    def test_a_claim_names_the_topic_that_has_expired(self) -> None:
        self.create()
        self.publish([1])
        self.ask(200, "PUT", f"/v1/topics/{self.topic}", {"expire": "1s"})
        wait_until(lambda: self.request("GET", f"/v1/topics/{self.topic}").status == 404, 30, "it expires", 0.05)
        (claim,) = self.drain()
        self.assert_has(claim["gap"], topic=self.topic, cause="expired")


class EndingTopics(CommandCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.start_broker("--expire-remember", "1s")

    def setUp(self) -> None:
        super().setUp()
        self.dead = f"{self.group}-dead"
        self.topic += "/1"
        self.create(max_deliveries=1, dead_letter=self.dead)

    def fail_next(self) -> list[Json]:
        """Returns all dead letters."""
        for _ in range(2):
            self.nack(self.claim(max=1))
        wait_until(lambda: self.shown()["dead"] == 0, 30, "the dead letter is stored", 0.02)
        return self.stored(self.dead)

    def forget(self) -> None:
        start = self.shown()["cursor"].split(".")[0] + ".0"
        self.ask(200, "PUT", f"/v1/topics/{self.topic}", {"expire": "1s"})
        path = f"/v1/events/{self.group}/*?from=after:{start}"
        wait_until(lambda: b"names are forgotten" in self.request("GET", path).body, 30, "it is forgotten", 0.05)

    def test_copies_have_no_marks(self) -> None:
        events = [{"key": "k", "ttl": "1h", "data": 1}, {"last": True, "data": 2}]
        self.ask(201, "POST", "/v1/batch", {"publish": [{"topic": self.topic, **event} for event in events]})
        self.fail_next()
        letters = self.fail_next()
        forged = {"topic": self.dead, "data": 3, "last": True, "headers": letters[0]["headers"]}
        self.ask(201, "POST", "/v1/batch", {"publish": [forged]})
        self.assert_has(self.ask(200, "POST", self.path("replay")), replayed=3)
        copies = letters + self.claim()["events"]
        self.assertEqual([copy.keys() & {"last", "ttl", "batch"} for copy in copies], [set()] * 5)

    def test_each_life_of_a_name_has_its_own_dead_letter(self) -> None:
        self.publish([1])
        self.fail_next()
        self.forget()
        self.assert_nothing_to_claim()
        self.publish([1])
        self.assertEqual([letter["headers"]["dead-letter-offset"] for letter in self.fail_next()], ["0", "0"])

    def test_only_groups_that_missed_events_get_a_gap(self) -> None:
        self.ask(201, "PUT", "/v1/groups/ordered", {"pattern": self.topic, "order": "key"})
        self.ask(201, "PUT", "/v1/groups/unrelated", {"pattern": "other/**"})
        self.publish([1])
        self.forget()
        self.publish([2])
        self.ask(201, "PUT", "/v1/groups/later", {"pattern": self.topic})
        lost = ({"expired"}, [2])
        expected = {self.group: lost, "ordered": lost, "later": (set(), [2]), "unrelated": (set(), [])}
        for group, outcome in expected.items():
            self.group = group
            claims = self.drain()
            causes = {claim["gap"]["cause"] for claim in claims if "gap" in claim}
            self.assertEqual((causes, [value for claim in claims for value in data_of(claim)]), outcome, group)


if __name__ == "__main__":
    unittest.main(verbosity=2)
