#!/usr/bin/env python3
"""What brokers and commands say when a voter does not fsync, or keeps its data in memory."""

import json
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import Cluster, wait_until
from commands import weir

MEMORY = "/dev/shm"
WRITES = [
    ("PUT", "/v1/topics/t", "{}"),
    ("PATCH", "/v1/topics/t", '{"dedup":"1h"}'),
    ("POST", "/v1/events/t?key=k", "1"),
    ("POST", "/v1/events/t?delay=1h", "1"),
    ("POST", "/v1/batch", '{"publish":[{"topic":"t","data":1}]}'),
    ("POST", "/v1/batch?atomic=false", '{"publish":[{"topic":"t","data":1}]}'),
    ("DELETE", "/v1/keys/t?key=k", None),
    ("PUT", "/v1/ids/t?id=a", None),
    ("PUT", "/v1/groups/g", '{"pattern":"t"}'),
    ("DELETE", "/v1/groups/g", None),
    ("DELETE", "/v1/topics/t", None),
    ("DELETE", "/v1/topics?match=none/**", None),
]


def is_tmpfs(path):
    return subprocess.run(["stat", "-f", "-c", "%T", path], capture_output=True, text=True).stdout == "tmpfs\n"


def claim_of(broker):
    return broker.client.request("POST", "/v1/events/claims", "1").headers.get("weir-durability")


def warnings_of(broker):
    return " ".join(broker.client.get("/readyz").json().get("warnings", []))


class Claims(unittest.TestCase):
    def wait_for_claim(self, brokers, claim):
        for broker in brokers:
            wait_until(lambda: claim_of(broker) == claim, 30, f"{broker.name} claims {claim}", every_s=0.05)

    def test_one_voter_without_fsync_weakens_the_claim_of_all_until_it_is_corrected(self):
        cluster = self.enterContext(Cluster(3, start=False))
        *others, odd = cluster
        odd.extra = ["--durability", "os"]
        cluster.start_all()
        cluster.wait_for_leader()
        self.wait_for_claim(cluster, "quorum-memory")
        warning = "a power cut loses acknowledged events on n3: disk.durability is os"
        for broker in cluster:
            wait_until(lambda: warning in warnings_of(broker), 30, f"{broker.name} is ready and warns")
            self.assertNotIn("setting_warnings", broker.status())
        server = ["--server", others[0].http_address]
        self.assertEqual(weir("doctor", *server, code=1).count(warning), 1)
        self.assertIn(warning, weir("cluster", "status", *server))
        measured = weir("bench", "pub", "--events", 10, *server)
        self.assertRegex(measured, rf"(?s)durability quorum-memory\n.* writes/s.*{warning}")
        self.assertNotIn("flushes", measured)

        odd.terminate()
        cluster.wait_for_leader(others)
        for broker in others:
            self.assertEqual(broker.status()["durability"], "quorum-memory", "another member may still reach it")
        odd.extra = []
        odd.start()
        self.wait_for_claim(cluster, "quorum-disk")
        self.assertEqual([warnings_of(broker).count("power cut") for broker in cluster], [0, 0, 0])

    @skips.unless(is_tmpfs(MEMORY), f"{MEMORY} is no tmpfs")
    def test_no_write_to_a_tmpfs_is_called_durable(self):
        cluster = self.enterContext(Cluster(1, parent=MEMORY))
        broker = cluster["n1"]
        for method, target, body in WRITES:
            response = broker.client.request(method, target, body, {"Content-Type": "application/json"})
            self.assertEqual(response.headers.get("weir-durability"), "quorum-memory", (method, target, response))
        self.assertNotIn("weir-durability", broker.client.request("POST", "/v1/events/claims?expect=9", "1").headers)
        self.assertIn("on n1: the data directory is in memory (tmpfs)", warnings_of(broker))
        self.assertIn("is in memory (tmpfs)", broker.log_text())

        settings = cluster.folder / "weir.toml"
        settings.write_text(f'data = "{cluster.folder}/not-yet"\n')
        report = weir("doctor", "--config", settings, "--server", broker.http_address, "-o", "json", code=1)
        in_memory = [one["check"] for one in json.loads(report)["checks"] if "(tmpfs)" in one["text"]]
        self.assertEqual(in_memory, ["flushes", "durability"])


if __name__ == "__main__":
    unittest.main()
