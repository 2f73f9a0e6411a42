#!/usr/bin/env python3
"""Directories, backups and buckets of earlier releases serve what those releases served from them (FAULTS 40).

    released_levels_test.py                   the tests
    released_levels_test.py --store level N   prints testdata/level_N.tar.xz.b64: a directory and a backup
    released_levels_test.py --store bucket N  prints testdata/bucket_N.tar.xz.b64: a directory and its bucket

$WEIR_RELEASED_BINARY makes them: 4afec5e for level 5 (saved state 9), abd742a for 6 (10), afda9e1 for 7 (11),
a34a051 for 8 (12) and 21bedf2 for 9 (13). Only level_5 is of abd742a, which held that level. 4afec5e sends no
Content-MD5, so the stand-in must not ask for one while bucket_5 is made.

Everything is stored twice: under `packed/` in packs and a checkpoint, and under `logged/` only in the log behind them.
"""

import base64
import io
import json
import shutil
import subprocess
import sys
import tarfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import ApiCase
from cluster import Cluster, binary, wait_until
from confluent_kafka import Producer
from evicting import wait_until_evicted, wait_until_safe
from packing import PACK_SOON, obstruct_packing, wait_until_packed
from released_content import content_of
from releases import highest_level, released
from s3_stand_in import StandIn
from transacting import client_settings, open_transaction, stage, with_kafka

PARTS = ("packed", "logged")
TOPICS = ("orders", "paid", "prices", "answer", "tenants/acme", "sharded")
EVICT_AT_ONCE = ["--bucket-keep-local", "0s", "--bucket-tail-every", "200ms"]

FRAMED = "weir_log_framed_bytes_total"


def within(old, new):
    """`new` without the members that `old` lacks: later releases may add some."""
    if isinstance(old, dict) and isinstance(new, dict):
        return {name: within(old[name], new[name]) for name in old if name in new}
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        return list(map(within, old, new))
    return new


class Level9(ApiCase):
    maxDiff = None
    level = 9

    @property
    def topics(self):
        return (*TOPICS, "framed") if self.level >= 9 else TOPICS

    def publish_framed(self, part):
        events = [{"id": f"f-{n}", "key": f"k{n % 5}", "data": f"{n} of " + "many " * 40} for n in range(100)]
        return self.broker.client.publish_lines(f"{part}/framed", events)

    def store_frames(self, part):
        """Returns what keeps packing behind, as only then a batch is compressed before the log."""
        obstacle = obstruct_packing(self.broker.data)
        before = self.broker.metric(FRAMED)

        def frames():
            self.broker.client.publish("filler", "x" * 65536)
            return self.broker.metric(FRAMED) > before

        wait_until(frames, 30, "requests are framed", 0.05)
        before = self.broker.metric(FRAMED)
        self.publish_framed(part)
        self.assertGreater(self.broker.metric(FRAMED) - before, 19_000)
        return obstacle

    def batch(self, part, status):
        events = [{"topic": f"{part}/orders", "data": "first"}, {"topic": f"{part}/paid", "data": "second"}]
        headers = {"Content-Type": "application/json", "Idempotency-Key": f'"{part}"'}
        response = self.broker.client.request("POST", "/v1/batch", json.dumps({"publish": events}), headers)
        self.assertEqual(response.status, status, repr(response))

    def store_part(self, part):
        def publish(topic, data, status=201, **query):
            self.ask(status, "POST", f"/v1/events/{part}/{topic}", data, **query)

        self.ask(201, "PUT", f"/v1/topics/{part}/paid", {"dedup": "forever", "retention": {"count": 2}})
        self.ask(201, "PUT", f"/v1/topics/{part}/prices", {"compact": True})
        self.ask(201, "PUT", f"/v1/topics/{part}/sharded", {"partitions": 3})
        if self.level >= 6:
            self.request("PUT", f"/v1/topics/{part}/tenants/*", {"quota": {"bytes": "1MiB", "tenant": 3}})
        for number in range(6):
            publish("orders", {"order": number}, id=f"o-{number}", source="shop")
            publish("paid", number, id=f"p-{number}")
            publish("prices", number, key=f"k{number % 2}")
            publish("sharded", number, key=f"k{number}")
        self.batch(part, 201)
        self.ask(201, "DELETE", f"/v1/keys/{part}/prices", key="k0")
        if self.level >= 8:
            self.assertEqual(self.ask(200, "DELETE", f"/v1/events/{part}/orders", offset=4)["removed"], 1)
            self.assertEqual(self.ask(200, "DELETE", f"/v1/events/{part}/sharded", key="k1")["removed"], 1)
        publish("answer", "done", **({"last": 1} if self.level >= 6 else {}))
        publish("tenants/acme", "12345")
        publish("gone", 1)
        self.ask(200, "DELETE", f"/v1/topics/{part}/gone")
        self.ask(201, "PUT", f"/v1/ids/{part}/paid", id="claimed")
        self.group = part
        self.ask(201, "PUT", self.path(), {"pattern": f"{part}/orders", "order": "key"})
        self.commit(self.claim(max=2))
        if self.level >= 6:
            open_transaction(self.cluster, part, f"{part}-kafka", ["a", "b"]).commit_transaction(60)
        else:
            stage(Producer(client_settings(self.cluster) | {"enable.idempotence": True}), f"{part}-kafka", ["a", "b"])
        wait_until(lambda: self.ask(200, "GET", f"/v1/topics/{part}/paid")["events"] == 2, 30, "retention has struck")

    def store_delayed(self, part):
        self.ask(202, "POST", f"/v1/events/{part}/later", "due", id="d-1", delay="365d")

    def served(self):
        """Cursors name the epoch, which a restore changes. Compaction may or may not have removed replaced values."""
        found = {}
        for part in PARTS:
            for topic in (*(f"{part}/{name}" for name in self.topics), f"{part}-kafka"):
                events = self.broker.client.pull(topic, "state" if topic.endswith("prices") else "earliest").lines()
                shown = self.ask(200, "GET", f"/v1/topics/{topic}")
                found[topic] = {
                    "events": [{**event, "cursor": None} for event in events],
                    **{name: shown.get(name) for name in ("next_offset", "settings", "closed")},
                }
            found[f"group {part}"] = self.ask(200, "GET", f"/v1/groups/{part}")["lag"]
            if self.level < 6:
                continue
            usage = f"/v1/usage/{part}/tenants/*"
            wait_until(lambda: self.request("GET", usage).status == 200, 30, "the usage is counted")
            found[usage] = self.ask(200, "GET", usage)
        return found

    def print_test_data(self, bucket=None):
        flags = [] if highest_level(released()) == self.level else ["--hold-level", str(self.level)]
        flags += [*bucket.flags, *EVICT_AT_ONCE] if bucket else []
        flags += ["--pack-log-bytes", "2MiB"] if self.level >= 9 else []
        self.cluster = with_kafka(1, "--segment-bytes", "256KiB", *flags)
        (self.broker,) = self.cluster
        self.broker.weir = released()
        self.broker.extra += PACK_SOON
        with self.cluster:
            self.store_part("packed")
            if not bucket:
                self.store_delayed("packed")
            if self.level >= 9:
                self.store_frames("packed").rmdir()
            self.assertEqual(self.ask(200, "POST", "/v1/cluster/purge")["pending"], [])
            wait_until_packed([self.broker])
            if bucket:
                wait_until_evicted([self.broker], 1)
            del self.broker.extra[-len(PACK_SOON) :]
            self.broker.restart()
            self.cluster.wait_for_leader()
            obstacle = self.store_frames("logged") if self.level >= 9 else None
            self.store_part("logged")
            self.store_delayed("logged")
            if bucket:
                self.store_delayed("packed")  # only now, because it would have kept its pack on the disk
            kept = self.cluster.folder / "kept"
            kept.mkdir()
            (kept / "served.json").write_text(json.dumps(self.served()))
            if bucket:
                wait_until_safe([self.broker])
            else:
                backup = [released(), "backup", kept / "all.backup", "--server", self.broker.http_address]
                subprocess.run(backup, check=True, capture_output=True)
            self.assertEqual(self.broker.terminate(), 0)
            if obstacle:
                obstacle.rmdir()
            for key in bucket.objects() if bucket else ():
                (kept / "objects" / key).parent.mkdir(parents=True, exist_ok=True)
                (kept / "objects" / key).write_bytes(bucket.read(key))
            shutil.copytree(self.broker.data, kept / "data")
            with tarfile.open(fileobj=(packed := io.BytesIO()), mode="w:xz") as archive:
                archive.add(kept, ".")
        sys.stdout.buffer.write(base64.encodebytes(packed.getvalue()))

    def unpack(self, kind="level"):
        self.cluster = self.enterContext(Cluster(1, start=False))
        (self.broker,) = self.cluster
        with tarfile.open(fileobj=io.BytesIO(content_of(f"{kind}_{self.level}.tar.xz.b64"))) as archive:
            archive.extractall(kept := self.cluster.folder / "kept")
        self.expected = json.loads((kept / "served.json").read_text())
        return kept

    def unpack_bucket(self):
        bucket = self.enterContext(StandIn())
        kept = self.unpack("bucket")
        for file in filter(Path.is_file, (kept / "objects").rglob("*")):
            bucket.write(str(file.relative_to(kept / "objects")), file.read_bytes())
        self.broker.extra += bucket.flags
        return kept, bucket

    def check_everything(self):
        self.broker.restart()
        self.cluster.wait_for_leader()
        self.cluster.wait_for_level()
        self.assertEqual(within(self.expected, self.served()), self.expected)
        for part in PARTS:
            events = f"/v1/events/{part}"
            self.assertEqual(
                self.ask(200, "POST", f"{events}/orders", {"order": 3}, id="o-3", source="shop")["offset"], 3
            )
            self.assertEqual(self.ask(200, "POST", f"{events}/paid", 0, id="p-0")["offset"], 0, "ids outlive events")
            self.ask(422, "POST", f"{events}/paid", "other", id="p-1")
            self.ask(409, "POST", f"{events}/paid", 1, id="claimed")
            if self.level >= 6:
                self.ask(409, "POST", f"{events}/answer", "more")
            self.assertTrue(self.ask(200, "POST", f"{events}/later", "due", id="d-1")["duplicate"])
            self.batch(part, 200)
            if self.level >= 9:
                self.assertEqual(self.publish_framed(part).json()["stored"], 0)

    def check_before_and_after_a_purge(self):
        """A purge packs the log and saves the state in today's format."""
        self.check_everything()
        self.assertEqual(self.broker.status()["level"], highest_level(binary()))
        self.assertEqual(self.ask(200, "POST", "/v1/cluster/purge")["pending"], [])
        self.check_everything()
        for part in PARTS:
            self.assertEqual(self.ask(201, "POST", f"/v1/events/{part}/gone", 2)["offset"], 1, "its offsets continue")

    def test_a_directory(self):
        shutil.copytree(self.unpack() / "data", self.broker.data, dirs_exist_ok=True)
        self.check_before_and_after_a_purge()

    def test_a_backup(self):
        backup = self.unpack() / "all.backup"
        command = [binary(), "restore", backup, "--data", self.broker.data, "--node", "n1"]
        subprocess.run(command, check=True, capture_output=True)
        self.check_before_and_after_a_purge()

    def test_a_directory_whose_packs_are_in_its_bucket(self):
        kept, bucket = self.unpack_bucket()
        shutil.copytree(kept / "data", self.broker.data, dirs_exist_ok=True)
        self.check_before_and_after_a_purge()
        self.assertTrue(any(one.method == "GET" and "/packs/" in one.key for one in bucket.requests()))

    def test_a_bucket_alone(self):
        _, bucket = self.unpack_bucket()
        command = [binary(), "restore", "--from-bucket", *bucket.flags[1:], "--verify"]
        subprocess.run([*command, "--data", self.broker.data, "--node", "n1"], check=True, capture_output=True)
        self.check_before_and_after_a_purge()


class Level8(Level9):
    level = 8


class Level7(Level8):
    level = 7


class Level6(Level8):
    level = 6


class Level5(Level8):
    level = 5


if __name__ == "__main__":
    if sys.argv[1:2] == ["--store"]:
        with StandIn() as stand_in:
            globals()[f"Level{sys.argv[3]}"]().print_test_data(stand_in if sys.argv[2] == "bucket" else None)
    else:
        unittest.main()
