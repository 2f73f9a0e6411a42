#!/usr/bin/env python3
"""Events alone fill a small disk, with default settings. The first refusal is 507, and the disk is named. Whatever
frees space makes room, so that events are accepted again without a restart (FAULTS 42)."""

import json
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import wait_until
from small_disk_case import SmallDiskCase


class SmallDisks(SmallDiskCase):
    def test_a_tmpfs_of_20_mib_is_filled_and_emptied(self):
        self.fill_and_empty("tmpfs", 1)

    def test_age_empties_a_full_disk_also_after_a_restart(self):
        broker = self.start("tmpfs")
        self.fill(broker, "a")
        broker.extra = ["--retention-age", "1s"]
        broker.restart()
        self.cluster.wait_for_leader()
        self.wait_until_it_takes_events(broker, "a")

    def test_workers_go_on_while_no_events_are_taken(self):
        broker = self.start("tmpfs")
        self.fill(broker, "a")
        client = broker.client
        made = client.request("PUT", "/v1/groups/g", b'{"pattern":"a"}')
        self.assertIn(made.status, (200, 201), repr(made))
        for _ in range(3):
            claim = client.request("POST", "/v1/groups/g/claim?max=5&lease=60s")
            self.assertEqual((claim.status, len(claim.json()["events"])), (200, 5), repr(claim))
            done = {name: claim.json()[name] for name in ("lease", "cursor")}
            answer = client.request("POST", "/v1/groups/g/commit", json.dumps(done).encode())
            self.assertEqual(answer.status, 200, repr(answer))

    def is_ready(self, broker):
        """A busy machine may hold an election. A member that was ready has no other reason not to be."""
        ready = broker.client.get("/readyz")
        if ready.status != 200:
            self.assertEqual(ready.json()["type"], "urn:weir:problem:no-leader", repr(ready))
        return ready.status == 200

    def test_three_members_fill_together_and_are_emptied_together(self):
        leader = self.start("tmpfs", members=3)
        for broker in self.cluster:
            wait_until(lambda: broker.client.get("/readyz").status == 200, 30, f"{broker.name} is ready")
        self.fill(leader, "a")
        self.cluster.wait_for_leader()
        for broker in self.cluster:
            wait_until(lambda: self.is_ready(broker), 30, f"{broker.name} is ready, though its disk is full")
        someone = self.cluster.follower()
        self.assertIn(someone.client.request("DELETE", "/v1/topics/a").status, (200, 204))
        for broker in self.cluster:
            self.wait_until_it_takes_events(broker, "b")
        self.cluster.check_nobody_fell_over()


if __name__ == "__main__":
    unittest.main(verbosity=2)
