#!/usr/bin/env python3
"""What releases have stored opens without any loss, and reads the same once it is packed (FAULTS 40).

testdata/released_folder.tar.xz.b64 is of c56838a. It has topics with settings, one that was removed, events behind
retention, ids that are kept forever, claims, a group with a lease, a batch with a key, checkpoints, and entries behind
the last of them. testdata/released.backup.xz.b64 is the backup that this release took of it.
testdata/hollow* are a directory and a backup of 92a7117, with four files that it has rewritten.
"""

import hashlib
import io
import json
import subprocess
import sys
import tarfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster, binary, wait_until
from packing import PACK_SOON, wait_until_packed
from released_content import content_of

# What that release itself prints for the folder: `weir recover --data DIR`.
SAID = (
    "entry 116 of term 2, position 98, 14 events (1000124 bytes) in 7 topics, 17 ids, 7 ids forever, "
    "digest acd15b42186bb4ca"
)
OFFSETS = {
    "invoices": (0, 1),
    "noise": (79, 80),
    "orders/0": (0, 3),
    "orders/1": (0, 1),
    "orders/2": (0, 1),
    "paid": (4, 6),
    "readings": (0, 5),
}
# The SHA-256 of what 92a7117 itself serves from the directory with hollow entries begins so.
SERVED = {"orders": "e342bd54af164b62", "invoices": "6a16656758e3aa44", "noise": "6df6f40e421469a0"}


class OneBroker(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1, start=False)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.broker = self.cluster.brokers[0]

    def extract(self, name):
        with tarfile.open(fileobj=io.BytesIO(content_of(name))) as archive:
            archive.extractall(self.broker.data)

    def restore(self, name):
        command = [binary(), "restore", "-", "--data", self.broker.data, "--node", "n1"]
        return subprocess.run(command, input=content_of(name), capture_output=True, check=True).stdout.decode()

    def start(self, position):
        self.broker.restart()
        self.cluster.wait_for_leader()
        self.cluster.wait_for_position(position)

    def pack(self, position):
        """Has the broker pack all events, before and after a restart."""
        self.broker.extra += PACK_SOON
        self.start(position)
        wait_until_packed([self.broker])
        self.start(position)
        wait_until_packed([self.broker])

    def ask(self, method, path, body, status, **headers):
        headers = {
            "Content-Type": "application/json",
            **{name.replace("_", "-"): text for name, text in headers.items()},
        }
        answer = self.broker.client.request(method, path, json.dumps(body), headers)
        self.assertEqual(answer.status, status, f"{method} {path}: {answer!r}")
        return answer.json()


class FirstRelease(OneBroker):
    def setUp(self):
        super().setUp()
        self.extract("released_folder.tar.xz.b64")

    def test_it_comes_to_what_that_release_made_of_it(self):
        command = [binary(), "recover", "--data", self.broker.data]
        said = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertIn(SAID, said.stdout + said.stderr)

    def test_everything_in_it_is_there(self):
        self.start(98)
        self.check_everything()

    def test_everything_in_it_is_there_once_it_is_packed(self):
        self.start(98)
        served = {topic: self.broker.client.read_all(topic) for topic in OFFSETS}
        self.pack(98)
        self.assertTrue({topic: self.broker.client.read_all(topic) for topic in OFFSETS} == served)
        self.check_everything()

    def test_its_backup_reads_the_same_once_it_is_packed(self):
        self.start(98)
        served = {topic: self.broker.client.read_all(topic) for topic in OFFSETS}
        self.broker.kill()
        self.broker.wipe()
        self.assertIn("digest f6ab0a9413856727", self.restore("released.backup.xz.b64"))
        self.pack(98)
        self.assertTrue({topic: self.broker.client.read_all(topic) for topic in OFFSETS} == served)
        self.assertEqual(self.ask("POST", "/v1/events/paid?id=p-0&key=k0", {"n": 0}, 200)["offset"], 0)

    def check_everything(self):
        wait_until(lambda: self.broker.status()["level"] > 1, 10, "alone, it goes on to the newest level")
        topics = self.broker.client.get("/v1/topics").json()["topics"]
        self.assertEqual({t["topic"]: (t["first_offset"], t["next_offset"]) for t in topics}, OFFSETS)
        self.assertEqual(
            [event["data"] for event in self.broker.client.events("orders/0")], [{"order": n} for n in (0, 3, 4)]
        )
        self.assertEqual([event["data"] for event in self.broker.client.events("paid")], [{"n": 4}, {"n": 5}])

        for n in range(6):
            known = self.ask("POST", f"/v1/events/paid?id=p-{n}&key=k{n}", {"n": n}, 200)
            self.assertEqual((known["offset"], known["duplicate"]), (n, True), "ids outlive their events")
        self.ask("POST", "/v1/events/paid?id=p-0", {"n": 7}, 422)
        # It was claimed for 12 hours, which are over. That counts only after the grace of this start.
        self.ask("PUT", "/v1/ids/readings?id=claimed", None, 200)
        self.ask("POST", "/v1/events/readings?id=claimed", 1, 409)
        batch = {
            "publish": [{"topic": "invoices", "id": "i-1", "data": {"n": 1}}],
            "commit": {"group": "workers", "lease": "L1", "cursor": self.cursor(13)},
        }
        self.ask("POST", "/v1/batch", batch, 200, Idempotency_Key='"batch-1"')
        group = self.broker.client.get("/v1/groups/workers").json()
        self.assertEqual(group["cursor"], self.cursor(13))
        self.assertEqual(self.ask("POST", "/v1/events/gone", 2, 201)["offset"], 1, "a removed topic keeps its count")

    def cursor(self, position):
        return f"{self.broker.status()['epoch']}.{position}"


class HollowEntries(OneBroker):
    def check_everything(self):
        client = self.broker.client
        served = {topic: hashlib.sha256(client.read_all(topic)).hexdigest()[:16] for topic in SERVED}
        self.assertEqual(served, SERVED)
        for n in range(10):
            self.assertEqual(self.ask("POST", f"/v1/events/orders?id=o-{n}&key=k", {"order": n}, 200)["offset"], n)
        self.ask("POST", "/v1/events/orders?id=o-0&key=k", {"order": 1}, 422)
        self.ask("POST", "/v1/events/orders?id=claimed", 1, 409)
        batch = {"publish": [{"topic": "invoices", "data": 1}, {"topic": "noise", "data": 2}]}
        self.assertEqual(self.ask("POST", "/v1/batch", batch, 200, Idempotency_Key='"b-1"')["duplicates"], 2)
        self.assertEqual([client.find_id("noise", f"n-{n}").status for n in (0, 57, 58)], [404, 404, 200])
        self.assertEqual(client.get("/v1/groups/workers").json()["lag"], 10)

    def check_before_and_after_packing(self):
        self.start(73)
        self.check_everything()
        self.pack(73)
        self.check_everything()
        self.assertEqual(self.broker.metric("weir_packed_events"), 13)

    def test_a_directory(self):
        self.extract("hollow_folder.tar.xz.b64")
        dumped = subprocess.run(
            [binary(), "storage", "dump", "--data", self.broker.data], capture_output=True, check=True
        )
        self.assertIn(b"HOLLOW", dumped.stdout)
        self.check_before_and_after_packing()

    def test_a_backup(self):
        self.assertIn("digest 68deecfd664ac861", self.restore("hollow.backup.xz.b64"))
        self.check_before_and_after_packing()


if __name__ == "__main__":
    unittest.main()
