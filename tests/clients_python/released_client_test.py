#!/usr/bin/env python3
"""The client of release 92a7117, from Git's history, with a broker that has keys, compaction and wide names."""

import importlib
import io
import itertools
import subprocess
import sys
import tarfile
import tempfile
import unittest
from typing import Any
from urllib.parse import quote

import started
import skips
from cluster import TIME_FACTOR, Cluster, wait_until

TOPIC = "shop/ann@example.com/日本語/a|b=c,d:e"
STATE = [("y", 1), ("x", 2), ("w", 2)]


def pairs_of(events: list[Any]) -> list[tuple[str, Any]]:
    return [(event.key, event.data) for event in events]


class ReleasedClient(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        command = ["git", "-C", started.ROOT, "archive", "92a7117:clients/python"]
        try:
            content = subprocess.run(command, capture_output=True, check=True).stdout
        except (OSError, subprocess.CalledProcessError):
            skips.skip("this checkout lacks the history of 92a7117")
        directory = cls.enterClassContext(tempfile.TemporaryDirectory())
        with tarfile.open(fileobj=io.BytesIO(content)) as archive:
            archive.extractall(directory)
        sys.path.insert(0, directory)
        cls.weir = importlib.import_module("weir")
        assert cls.weir.__file__.startswith(directory), cls.weir.__file__

    def setUp(self) -> None:
        cluster = Cluster(1)
        cluster["n1"].extra = ["--compact-tombstones", "1s"]
        self.broker = self.enterContext(cluster)["n1"]
        self.client = self.enterContext(self.weir.Client(self.broker.http_address, timeout=60 * TIME_FACTOR))
        for key, data in [("x", 1), ("y", 1), ("x", 2), ("z", 1), ("w", 1), ("w", 2)]:
            self.client.publish(TOPIC, data, key=key)
        self.client.request("DELETE", f"/v1/keys/{quote(TOPIC)}?key=z")

    def read(self, pattern: str, start: str) -> list[Any]:
        """Returns everything before `CaughtUp`, which includes gaps."""
        with self.client.subscribe(pattern, from_=start) as subscription:
            notices = subscription.notices()
            return list(itertools.takewhile(lambda notice: not isinstance(notice, self.weir.CaughtUp), notices))

    def check_resumes(self, pattern: str, start: str) -> None:
        events = self.read(pattern, start)
        self.assertEqual((pairs_of(events), events[0].topic), (STATE, TOPIC))
        for count, event in enumerate(events, 1):
            self.assertEqual(pairs_of(self.read(pattern, f"after:{event.cursor}")), STATE[count:])

    def test_it_reads_a_tombstone_as_an_event_without_bytes(self) -> None:
        claim = next(self.client.group("readers").claims(TOPIC, wait=0))
        for events in (self.read(TOPIC, "earliest"), list(claim)):
            self.assertEqual(pairs_of(events)[-1], ("z", b""))
        claim.commit()

    def test_it_resumes_at_each_cursor_and_holes_are_no_gap(self) -> None:
        def is_compacted() -> bool:
            self.client.request("POST", "/v1/cluster/purge")
            return len(self.read(TOPIC, "earliest")) == len(STATE)

        self.check_resumes(TOPIC, "state")
        self.client.request("PATCH", f"/v1/topics/{quote(TOPIC)}", {"compact": True})
        wait_until(is_compacted, 60, "the replaced events and the tombstone are gone", every_s=0.1)
        for pattern in (TOPIC, "shop/**"):
            self.check_resumes(pattern, "earliest")


if __name__ == "__main__":
    unittest.main()
