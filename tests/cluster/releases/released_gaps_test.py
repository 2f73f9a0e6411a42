#!/usr/bin/env python3
"""Groups and cursors from below feature level 6, which do not know when they began, miss no loss after an upgrade.
They are made by $WEIR_RELEASED_BINARY (tests/README.md)."""

import json
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster, binary, wait_until
from releases import highest_level, released_before_level_9


class Upgrade(unittest.TestCase):
    def ask(self, status, method, path, body=None):
        response = self.broker.client.request(method, path, body and json.dumps(body))
        self.assertEqual(response.status, status, repr(response))
        return response

    def positions_after(self, cursor):
        """Reads page by page. Each gap is the position at which it ends, negated."""
        found = []
        while True:
            page = self.broker.client.get(f"/v1/events/s/**?limit=1&from=after:{cursor}")
            if page.status == 410:
                found.append(-page.json()["missing"]["to_position"])
                cursor = page.json()["cursor"]
            elif events := page.lines():
                found.append(events[0]["position"])
                cursor = page.headers["weir-cursor"]
            else:
                return found

    def test_those_of_the_release(self):
        self.check_upgrade(released_before_level_9(), "--hold-level", "5")

    def check_upgrade(self, weir, *flags):
        cluster = Cluster(1, weir=weir)
        self.broker = cluster["n1"]
        self.broker.extra = list(flags)
        self.enterContext(cluster)
        for topic in ("s/a", "s/a", "s/late", "s/early", "s/a"):
            self.assertEqual(self.broker.client.publish(topic, "x").status, 201)
        self.ask(200, "DELETE", "/v1/topics/s/early")
        self.ask(201, "PUT", "/v1/groups/g", {"pattern": "s/**"})
        plain = self.ask(200, "GET", "/v1/events/s/**?limit=1").headers["weir-cursor"]
        behind_gap = self.ask(410, "GET", f"/v1/events/s/**?limit=1&from=after:{plain}").json()["cursor"]
        self.assertEqual([cursor.partition(".")[2] for cursor in (plain, behind_gap)], ["1", "1~4"])

        self.assertEqual(self.broker.terminate(), 0)
        self.broker.weir, self.broker.extra = binary(), []
        self.broker.start()
        level = highest_level(binary())
        wait_until(lambda: (self.broker.status() or {}).get("level") == level, 20, "it is at the new level")
        self.assertEqual(self.positions_after(plain), [-4, 2, 3, 5])
        self.assertEqual(self.positions_after(behind_gap), [2, 3, 5])
        self.assertNotIn("gap", self.ask(200, "POST", "/v1/groups/g/claim?max=1").json())

        self.ask(200, "DELETE", "/v1/topics/s/late")
        self.assertEqual(self.positions_after(behind_gap), [-3, 2, 5])
        self.assertEqual(self.ask(200, "POST", "/v1/groups/g/claim").json()["gap"]["topic"], "s/late")


if __name__ == "__main__":
    unittest.main(verbosity=2)
