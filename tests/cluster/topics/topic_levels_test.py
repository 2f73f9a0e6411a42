#!/usr/bin/env python3
"""GET /v1/topics?delimiter=/ lists one level of the topics, with totals of all that the token may see."""

import json
import random
import re
import sys
import unittest
from collections import Counter
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient
from cluster import Cluster

SEED = 35
# '-' and '.' sort before '/', and digits and letters after it.
NAMES = ["a", "a-", "a.b", "a0", "ab", "b"]
# More than the core lists in one turn.
WIDE = 2500


class Levels(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.admin = cls.cluster.brokers[0].client
        dice = random.Random(SEED)
        topics = ["/".join(dice.choices(NAMES, k=dice.randint(1, 3))) for _ in range(300)]
        cls.events = Counter(topics + [f"wide/{number}" for number in range(WIDE)] + ["wide/removed"])
        batch = {"publish": [{"topic": topic, "data": 12} for topic in cls.events.elements()]}
        assert cls.admin.request("POST", "/v1/batch", json.dumps(batch)).status == 201
        assert cls.admin.request("DELETE", "/v1/topics/wide/removed").status == 200
        del cls.events["wide/removed"]
        cls.cluster.show_token(cls.cluster.create_token("root", "admin"))

    def totals(self, topics):
        events = sum(self.events[topic] for topic in topics)
        return {"topics": len(topics), "events": events, "bytes": 2 * events, "published": events}

    def check(self, client, visible, prefix, limit):
        below = [topic for topic in self.events if topic.startswith(prefix) and re.fullmatch(visible, topic)]
        names = sorted({prefix + re.match("[^/]*/?", topic[len(prefix) :])[0] for topic in below})
        after = ""
        for first in range(0, max(1, len(names)), limit):
            page = client.get(f"/v1/topics?delimiter=/&prefix={prefix}&limit={limit}&after={after}").json()
            expected = names[first : first + limit]
            branches = [name for name in expected if name.endswith("/")]
            self.assertEqual([topic["topic"] for topic in page["topics"]], [n for n in expected if n not in branches])
            sums = [{"prefix": name, **self.totals([t for t in below if t.startswith(name)])} for name in branches]
            self.assertEqual(page["branches"], sums)
            self.assertEqual(page["total"], self.totals(below))
            after = page.get("next_after")
            self.assertEqual(after, expected[-1] if first + limit < len(names) else None)

    def test_every_page_of_a_level_has_the_true_totals(self):
        for prefix in ["", "a", "a/", "a/a", "a.b/b/", "nothing/"]:
            for limit in (1, 5, 1000):
                with self.subTest(prefix=prefix, limit=limit):
                    self.check(self.admin, ".*", prefix, limit)
        self.check(self.admin, ".*", "wide/", 1000)

    def test_only_what_the_token_may_see_is_counted(self):
        cases = {
            r"a/.*|[^/]+/b": ["sub:a/**", "pub:*/b"],
            r"wide/7|b/[^/]+": ["topic:wide/7", "sub:b/*"],
            "": ["metrics"],
        }
        for number, (visible, rights) in enumerate(cases.items()):
            client = BrokerClient(self.admin.port, token=self.cluster.create_token(f"t{number}", *rights))
            self.addCleanup(client.close)
            self.assertEqual(client.get("/v1/session").json(), {"name": f"t{number}", "allow": rights, "expires": None})
            for prefix in ["", "a/", "b/", "wide/"]:
                with self.subTest(rights=rights, prefix=prefix):
                    self.check(client, visible, prefix, 3)

    def test_a_level_has_a_limit_and_one_delimiter(self):
        self.assertEqual(len(self.admin.get("/v1/topics?delimiter=/&prefix=wide/").json()["topics"]), 1000)
        self.assertEqual(self.admin.get("/v1/topics?delimiter=.").status, 400)


if __name__ == "__main__":
    unittest.main(verbosity=2)
