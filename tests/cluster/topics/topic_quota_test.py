#!/usr/bin/env python3
"""Quotas, their usage, and the removal of topics by pattern (docs/api/topics.md)."""

import json
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import ApiCase
from broker_client import bearer
from cluster import Cluster, wait_until
from pipelining import outcome, pipeline, pub

# With its quotes and its content type, it counts 100 bytes.
HUNDRED = "x" * (98 - len("application/json"))


class Quotas(ApiCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.broker = cls.cluster.follower()

    def limit(self, pattern, **quota):
        return self.ask(201, "PUT", f"/v1/topics/{pattern}", {"quota": quota})

    def post(self, status, topic, **query):
        return self.ask(status, "POST", f"/v1/events/{topic}", HUNDRED, **query)

    def usage(self, pattern, **query):
        return [tuple(row.values()) for row in self.ask(200, "GET", f"/v1/usage/{pattern}", **query)["usage"]]

    def test_a_full_tenant_can_only_retry_and_remove(self):
        self.limit("b/*/**", bytes=201, tenant=2)
        self.post(201, "b/ann/1", id="a")
        self.post(202, "b/ann/2", delay="1h")
        problem = self.refused(429, "quota-exceeded", "POST", "/v1/events/b/ann/1", HUNDRED)
        self.assert_has(problem, safe_to_retry=False, retry_after_ms="missing")
        self.assertRegex(problem["detail"], "ann")
        self.post(200, "b/ann/1", id="a")
        self.ask(201, "DELETE", "/v1/keys/b/ann/1", key="k")
        events = [{"topic": f"b/{name}/1", "id": "a", "data": HUNDRED} for name in ("ann", "bob")]
        response = self.ask(200, "POST", "/v1/batch", {"publish": events}, atomic="false")
        self.assert_has(response, stored=1, duplicates=1, refused=0)
        tombstone = len("k" + "application/vnd.weir.tombstone")
        self.assertEqual(self.usage("b/*/**"), [("ann", 201 + tombstone, 2), ("bob", 101, 1)])
        self.ask(200, "DELETE", "/v1/topics/b/ann/2")
        self.ask(201, "POST", "/v1/events/b/ann/1", "x" * 10)

    def test_keys_ids_and_headers_count(self):
        self.limit("k/*", bytes=1000)
        event = {"topic": "k/1", "data_base64": "", "id": "i" * 200, "key": "k" * 200, "headers": {"h": "h" * 199}}
        self.ask(201, "POST", "/v1/batch", {"publish": [event]})
        self.assertEqual(self.usage("k/*"), [(None, 600 + len("application/octet-stream"), 1)])
        self.refused(429, "quota-exceeded", "POST", "/v1/batch", {"publish": [event | {"id": "j" * 200}]})

    def test_a_plan_replaces_the_quota_of_its_tenant_and_shows_in_the_usage(self):
        self.limit("p/*/**", bytes=100, tenant=2)
        for tenant in "acme", "new":
            self.limit(f"p/{tenant}/**", bytes=200)
        for status, tenant in (201, "bob"), (429, "bob"), (201, "acme"), (201, "acme"), (429, "acme"):
            self.post(status, f"p/{tenant}/log")
        self.assertEqual(self.usage("p/*/**"), [("acme", 200, 1, {"bytes": 200}), ("bob", 100, 1)])
        self.assertEqual(self.usage("p/*/**", tenant="new"), [("new", 0, 0, {"bytes": 200})])
        listed = [row["pattern"] for row in self.ask(200, "GET", "/v1/defaults")["defaults"]]
        self.assertEqual([one for one in listed if one.startswith("p/")], ["p/acme/**", "p/new/**", "p/*/**"])
        self.check_members_agree(3)

    def test_topics_from_before_the_quota_count(self):
        self.post(201, "n/1")
        self.limit("n/*", topics=1, bytes="1MiB")
        wait_until(lambda: all(one.client.get("/v1/usage/n/*").status == 200 for one in self.cluster), 30, "counted")
        self.post(429, "n/2")
        self.refused(429, "quota-exceeded", "PUT", "/v1/topics/n/2")
        self.post(201, "n/1")
        self.assertEqual(self.usage("n/*"), [(None, len(HUNDRED) + 2 + 100, 1)], "of the first, only its payload")
        self.ask(400, "GET", "/v1/usage/n/*", tenant="1")

    def test_a_quota_stays_unless_it_is_named(self):
        self.assertEqual(self.limit("s/*", bytes="1KiB")["settings"]["quota"], {"bytes": 1024})
        for wrong in {}, 5, {"tenant": 2}, {"bytes": "lots"}, {"topics": 0}, {"events": 1}, {"topics": 1, "tenant": 1}:
            self.ask(400, "PATCH", "/v1/topics/s/*", {"quota": wrong})
        self.ask(400, "PUT", "/v1/topics/s/one", {"quota": {"topics": 1}})
        self.assertEqual(self.ask(200, "PUT", "/v1/topics/s/*", {"dedup": "1h"})["settings"]["quota"], {"bytes": 1024})
        self.ask(200, "PATCH", "/v1/topics/s/*", {"quota": None})
        self.assert_has(self.ask(200, "GET", "/v1/topics/s/*")["settings"], dedup="1h", quota="missing")
        self.ask(404, "GET", "/v1/usage/s/*")

    def test_usage_comes_in_pages_or_for_one_tenant(self):
        self.limit("u/*", topics=1, bytes="1MiB", tenant=2)
        for tenant in "ace":
            self.post(201, f"u/{tenant}")
        first = self.ask(200, "GET", "/v1/usage/u/*", limit=2)
        self.assertEqual(self.usage("u/*", **{"from": first["next"]}), [("e", 100, 1)])
        self.assertEqual(self.usage("u/*", tenant="c") + self.usage("u/*", tenant="b"), [("c", 100, 1), ("b", 0, 0)])
        for wrong in "tenant=*", "tenant=a/b", "tenant=", "tenant=a&from=a", "limit=0":
            self.ask(400, "GET", f"/v1/usage/u/*?{wrong}")

    def test_a_non_atomic_batch_loses_only_what_exceeds_a_quota(self):
        self.limit("each/*", bytes=300, tenant=2)
        self.limit("few/*", topics=2)
        topics = [f"each/{n % 8}" for n in range(80)] + [f"few/{n}" for n in range(50)] + ["few/0", "each/z", "free"]
        events = [{"topic": topic, "data": HUNDRED} for topic in topics]
        results = self.ask(200, "POST", "/v1/batch", {"publish": events}, atomic="false", timeout="30s")["results"]
        self.assertEqual([n for n, one in enumerate(results) if "offset" in one], [*range(24), 80, 81, 130, 131, 132])
        self.assertEqual({one["problem"]["title"] for one in results if "problem" in one}, {"Quota exceeded"})

    def test_pipelined_events_of_others_pass(self):
        self.limit("piped/*", bytes=300 * 103)
        messages = [pub("piped/a" if n % 2 else "unlimited", f"{n:03}", HUNDRED) for n in range(1000)]
        outcomes = [outcome(response) for response in pipeline(self.socket(), messages)]
        self.assertEqual(outcomes[::2], [(n, False) for n in range(500)])
        self.assertEqual(outcomes.count("quota-exceeded"), 200)

    def test_matching_topics_are_removed_in_steps_that_share_entries(self):
        names = [f"m/{n}/{leaf}" for n in range(2100) for leaf in ("log", "kept")]
        self.ask(201, "POST", "/v1/batch", {"publish": [{"topic": name, "data": 1} for name in names]})
        before = self.ask(200, "POST", "/v1/cluster/verify")["index"]
        steps = [self.ask(200, "DELETE", "/v1/topics", match="m/*/log")]
        while "next" in steps[-1]:
            steps.append(self.ask(200, "DELETE", "/v1/topics", match="m/*/log", after=steps[-1]["next"]))
        self.assertEqual([step["removed"] for step in steps], [1000, 1000, 100])
        for wrong in "", "?match=", "?match=m/**/log", "?prefix=m":
            self.ask(400, "DELETE", f"/v1/topics{wrong}")
        self.assertEqual(self.ask(200, "DELETE", "/v1/topics", match="m/1"), {"removed": 0})
        left = self.ask(200, "GET", "/v1/topics", prefix="m/")["topics"]
        self.assertEqual({one["topic"] for one in left}, set(names[1::2]))
        self.assertLess(self.ask(200, "POST", "/v1/cluster/verify")["index"] - before, 1000)
        self.check_members_agree(3)


class Rights(unittest.TestCase):
    def test_a_tenant_sees_and_removes_its_own_and_only_an_admin_sets_quotas(self):
        cluster = self.enterContext(Cluster(1))
        admin = cluster.create_token("root", "admin")
        cluster.show_token(admin)
        ann, manager = cluster.create_token("ann", "topic:t/ann/**"), cluster.create_token("manager", "topic:t/**")
        quota = {"quota": {"topics": 5, "tenant": 2}}
        for status, token, method, path, body in (
            (403, manager, "PUT", "topics/t/*/**", quota),
            (201, admin, "PUT", "topics/t/*/**", quota),
            (200, manager, "PUT", "topics/t/*/**", quota | {"dedup": "1h"}),
            (403, manager, "PATCH", "topics/t/*/**", {"quota": None}),
            (403, manager, "DELETE", "topics/t/*/**", None),
            (200, manager, "GET", "usage/t/*/**", None),
            (200, ann, "GET", "usage/t/*/**?tenant=ann", None),
            (403, ann, "GET", "usage/t/*/**?tenant=bob", None),
            (403, ann, "GET", "usage/t/*/**", None),
            (403, ann, "GET", "usage/none/*", None),
            (403, ann, "GET", "delayed/t/ann/a", None),
            (403, ann, "DELETE", "topics?match=t/**", None),
            (200, ann, "DELETE", "topics?match=t/ann/**", None),
            (200, admin, "DELETE", "topics/t/*/**", None),
        ):
            response = cluster.brokers[0].client.request(
                method, f"/v1/{path}", body and json.dumps(body), bearer(token)
            )
            self.assertEqual(response.status, status, (method, path, response))


if __name__ == "__main__":
    unittest.main(verbosity=2)
