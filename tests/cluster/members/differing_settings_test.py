#!/usr/bin/env python3
"""Changes the retention node by node, as docs/guides/upgrading.md says."""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster, wait_until
from commands import weir

SHORT = ["--retention-count", "2"]


def kept(broker, topic):
    return broker.client.get(f"/v1/topics/{topic}").json()["events"]


def warnings_of(broker):
    return " ".join(broker.client.get("/readyz").json().get("warnings", []))


def publish_five(broker, topic):
    for number in range(5):
        assert broker.client.publish(topic, str(number), f"id-{number}").status in (200, 201)


def restart_with(cluster, broker, flags):
    broker.terminate()
    broker.extra = flags
    broker.start()
    cluster.wait_for_leader()


class DifferingSettings(unittest.TestCase):
    def test_a_shorter_retention_is_named_and_deletes_nothing_until_all_members_have_it(self):
        cluster = self.enterContext(Cluster(3))
        odd, *others = cluster
        publish_five(odd, "history")
        restart_with(cluster, odd, SHORT)
        difference = "retention.count differs (n1 has 2, n2 has off, n3 has off)"
        for broker in cluster:
            wait_until(lambda: difference in warnings_of(broker), 20, f"{broker.name} warns", every_s=0.05)
        self.assertEqual(odd.metric("weir_setting_warnings"), 1)
        self.assertEqual(weir("doctor", "--server", odd.http_address, code=1).count(difference), 1)

        cluster.make_leader(odd)
        # A topic's own limit is not held back. It also shows that the new leader has been through all topics.
        weir("topic", "create", "own", "--retention-count", "1", "--server", odd.http_address)
        publish_five(odd, "own")
        wait_until(lambda: kept(odd, "own") == 1, 20, "retention has run", every_s=0.05)
        self.assertEqual(kept(odd, "history"), 5)

        for broker in others:
            restart_with(cluster, broker, SHORT)
        wait_until(lambda: kept(odd, "history") == 2, 20, "the new retention is in force", every_s=0.05)
        wait_until(lambda: "differs" not in warnings_of(odd), 20, "the warning is gone", every_s=0.05)


if __name__ == "__main__":
    unittest.main(verbosity=2)
