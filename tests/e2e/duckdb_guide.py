#!/usr/bin/env python3
"""Follows docs/guides/integrations.md#duckdb with the real DuckDB. `make sql` runs it."""

import json
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from api_case import ApiCase  # noqa: E402  (the path comes first)
from cluster import Cluster  # noqa: E402
from manual import blocks  # noqa: E402

PAGE = "guides/integrations.md"
(LOAD,) = blocks(PAGE, "2. Load what is new")


class History(ApiCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-"))
        self.broker = self.enterContext(Cluster(1)).wait_for_leader()
        self.shell(*blocks(PAGE, "1. Publish orders"))
        self.shell(LOAD)

    def shell(self, script, fails=False):
        command = ["sh", "-ec", script.replace("localhost:7400", self.broker.http_address)]
        ran = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=120)
        self.assertEqual(ran.returncode != 0, fails, ran)
        return ran.stderr if fails else ran.stdout

    def loaded(self):
        rows = json.loads(self.shell("duckdb history.db -json 'FROM events ORDER BY position'"))
        return [(row["position"], row["data"], row["data_base64"]) for row in rows]

    def test_the_queries_print_what_the_page_says(self):
        for part in re.split(r"(?m)^\$ ", *blocks(PAGE, "3. Query", "console"))[1:]:
            command, *expected = part.splitlines()
            self.assertEqual(self.shell(command).splitlines(), expected)
        self.assertEqual(self.shell("""duckdb -list -noheader -c "SELECT count(*) FROM 'orders.parquet'" """), "3\n")

    def test_each_event_is_loaded_once(self):
        self.publish(({"cents": 2**62 + n, "item": "it's 東京"} for n in range(20_000)), "orders/asia")
        self.broker.client.publish("orders/raw", b"\xff\0", content_type="application/octet-stream")
        self.broker.kill()
        self.shell(LOAD, fails=True)
        self.broker.start()
        stored = self.request("GET", "/v1/events/orders/**").lines()
        self.assertEqual(len(stored), 20_004)
        for _ in range(2):
            self.shell(LOAD)
            self.assertTrue(
                self.loaded() == [(one["position"], one.get("data"), one.get("data_base64")) for one in stored]
            )

    def test_a_gap_stops_the_load(self):
        self.publish([1], "orders/gone")
        self.request("DELETE", "/v1/topics/orders/gone")
        self.assertIn("410", self.shell(LOAD, fails=True))
        # A transfer has a gap between its lines only if the removal overtakes it, so a stream stands in for one.
        self.publish([2], "orders/eu")
        self.assertIn("orders/gone", self.shell(LOAD.replace("&prefer", "&follow=1&limit=1&prefer"), fails=True))
        self.assertEqual(len(self.loaded()), 3)


if __name__ == "__main__":
    unittest.main(verbosity=2)
