#!/usr/bin/env python3
"""A cluster keeps more than its disks hold, and is restored from the bucket. These tests inject no faults into the
bucket, so `make s3` runs them against real servers too."""

import itertools
import json
import re
import sys
import time
import unittest
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from api_case import seconds_of
from broker_client import Stream, bearer
from bucket_case import BucketCase
from cluster import Broker, Cluster, wait_until
from commands import digest, weir
from evicting import ELECTION, Noise, bucket_of, packs_on_disk, problem_of, wait_until_evicted, wait_until_safe
from s3_stand_in import open_bucket_server
from small_disk import MIB, SmallDisk
from workload import Publisher

DISK_BYTES = 24 * MIB
TAIL_EVERY_S = 0.2


def cursor_of(broker: Broker, topic: str, offset: int) -> str:
    page = broker.client.pull(topic, offset, limit=1)
    assert page.status == 200, repr(page)
    return str(page.headers["weir-cursor"])


class Bucket(BucketCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.server = cls.enterClassContext(open_bucket_server())

    def setUp(self) -> None:
        self.server.start()

    def check_refused(self, broker: Broker, topic: str, cursor: str) -> None:
        response = broker.client.pull(topic, f"after:{cursor}")
        self.assertEqual((response.status, problem_of(response)), (410, "epoch-changed"), repr(response))

    def check_has_own_objects(self, cluster: Cluster) -> None:
        """Ends the cluster."""
        cluster_id = cluster["n1"].status()["cluster_id"]

        def has_own() -> bool:
            self.start(cluster)
            wait_until_evicted(cluster, 1)
            self.kill_all(cluster)
            keys = {pack.key for broker in cluster for pack in packs_on_disk(broker)} - {None}
            return bool(keys) and keys <= self.objects_of(cluster_id, "packs/")

        wait_until(has_own, 60, "all evicted files name objects of their own cluster", every_s=0.5)

    def test_a_cluster_keeps_more_than_its_disks_hold_also_after_an_outage(self) -> None:
        cluster = self.new_cluster(
            3, segment_bytes=None, pack_after=None, pack_merge=None, bucket_keep_local=None, bucket_tail_every=None
        )
        for broker in cluster:
            disk = SmallDisk(cluster.folder / f"disk-{broker.name}", DISK_BYTES)
            self.addCleanup(disk.close)
            if not disk.mounted:
                skips.skip(disk.why_not)
            broker.data, broker.prefix = disk.at / broker.name, disk.prefix
        first = self.start(cluster)
        noise = Noise("noise", 50_000)

        def is_full() -> bool:
            problem = problem_of(noise.send(first, range(noise.count, noise.count + 4)))
            self.assertIn(problem, ("", "disk-full", "overloaded", *ELECTION))
            noise.count += 0 if problem else 4
            return problem == "disk-full"

        self.server.stop()
        wait_until(is_full, 60, "the disks fill up during an outage")
        self.server.start()
        while noise.total_bytes < 3 * DISK_BYTES:
            noise.publish(first, 4, also_after=("overloaded", "disk-full"))
        # A member that has fallen behind on its full disk may first have to resync.
        cluster.wait_for_position(noise.count, bound_s=120)
        for broker in cluster:
            noise.check_served(broker)
            self.assertGreater(bucket_of(broker)["fetched_bytes"], noise.total_bytes - DISK_BYTES)

    def test_duplicates_and_a_new_member_need_no_bucket(self) -> None:
        cluster = self.started(3, segment_bytes="256KiB")
        noise = Noise("noise")
        for _ in range(20):
            noise.publish(cluster["n1"], 10)
        wait_until_evicted(cluster, noise.total_bytes)
        self.ask(cluster, "POST", "/v1/cluster/purge?timeout=9s")  # no log file has the events any more
        self.server.stop()
        for broker in cluster:
            broker.restart()
        self.start(cluster)
        added = self.add_member(cluster, "n4")
        wait_until(lambda: added.metric("weir_packed_events") >= noise.count, 60, "n4 has the packs", every_s=0.05)
        self.assertLess(added.metric("weir_disk_pack_bytes"), noise.total_bytes / 20)
        cluster.make_leader(added)
        for broker in cluster:
            noise.check_duplicates(broker, (0, noise.count // 2, noise.count - 1))
            self.assertEqual(problem_of(noise.read_page(broker)), "bucket-unavailable")
        self.check_members_agree(cluster)
        self.server.start()
        noise.check_served(added)

    def test_a_cluster_whose_directories_are_deleted_under_load_is_restored(self) -> None:
        old = self.started(3, pack_merge=None)
        noise = self.evicted(old)
        self.ask(old, "PUT", "/v1/groups/workers", {"pattern": noise.topic})
        claim = self.ask(old, "POST", "/v1/groups/workers/claim?max=5&lease=1h&wait=9s&claim_id=first")
        self.ask(old, "POST", f"/v1/groups/workers/commit?lease={claim['lease']}&cursor={claim['cursor']}")
        early = cursor_of(old["n1"], noise.topic, 2)
        cluster_id = old["n1"].status()["cluster_id"]
        token = old.create_token("ops", "admin")
        old.show_token(token)
        load = Publisher([broker.http_port for broker in old], "load")
        for client in load.clients:
            client.token = token
        wait_until(lambda: all(broker.client.get("/v1/tokens").status == 200 for broker in old), 20, "the token")
        load.start()
        self.addCleanup(load.stopping.set)
        self.store_state(old)
        noise.publish(old["n1"], 20)
        for broker in old:  # under load, some pack is always being built or uploaded
            wait_until(lambda: bucket_of(broker)["evicted_bytes"] >= noise.total_bytes, 60, "an eviction", 0.05)
        wait_until(lambda: load.acked, 20, "load")
        safe = len(load.acked)
        old.wait_for_position(max(position for _, position in list(load.acked.values())))
        wait_until_safe(old.brokers)

        self.server.stop()
        cut_at = time.monotonic()
        self.ask(old, "POST", "/v1/events/late?id=1", "only on the disks")
        late = self.ask(old, "POST", "/v1/events/late?id=1", "only on the disks")["cursor"]
        self.kill_all(old)
        load.stop()
        for broker in old:
            broker.wipe()
        self.server.start()

        self.token = token
        new = self.restored(cluster_id)
        (node,) = new
        wait_until(lambda: node.client.get("/readyz").status == 200, 30, "the restored node is ready")
        self.assertEqual(node.client.get("/v1/topics", headers=bearer("weir_no_such")).status, 401)
        kept = [(event["id"], (event["offset"], event["position"])) for event in node.client.events("load")]
        self.assertEqual(kept, list(load.acked.items())[: len(kept)])
        self.assertGreaterEqual(len(kept), safe)
        self.assertGreaterEqual(len(kept), sum(at < cut_at - TAIL_EVERY_S - 10 for at in load.ack_times))
        noise.check_duplicates(node, (0, noise.count - 1))
        claim = self.ask(new, "POST", "/v1/groups/workers/claim?max=1&wait=9s&claim_id=second&data=base64")
        noise.check_event(claim["events"][0], 5)

        headers = {"Last-Event-ID": early, **bearer(token)}
        with Stream(node.http_port, f"/v1/events/{noise.topic}?data=base64", sse=True, headers=headers) as browser:
            noise.check_stream(browser, 3)
        self.check_refused(node, "**", late)
        while node.status()["position"] <= int(late.rpartition(".")[2]):
            self.ask(new, "POST", "/v1/batch", {"publish": [{"topic": "after", "data": 1}] * 1000})
        self.check_refused(node, "**", late)

        for name in ("n2", "n3"):
            self.add_member(new, name)
        self.check_members_agree(new)
        for broker in new:
            noise.check_served(broker)
        self.check_has_own_objects(new)

    def test_a_restore_has_the_digest_of_the_cluster(self) -> None:
        old = self.started(1)
        noise = self.evicted(old)
        self.store_state(old)
        noise.publish(old["n1"], 1)
        cluster_id = old["n1"].status()["cluster_id"]
        attempts = itertools.count()

        def of_one_entry() -> tuple[str, str] | None:
            path = old.folder / f"{next(attempts)}.backup"
            taken = json.loads(weir("backup", path, "--refer", "--server", old["n1"].http_address, "-o", "json"))
            wait_until_safe(old.brokers)
            said = self.restore(cluster_id, self.new_cluster(1), "--refer")
            is_same = re.search(rf"(?m)^before: .* entry {taken['index']} of", said)
            return (digest(said, "before"), taken["digest"]) if is_same else None

        restored, taken = wait_until(of_one_entry, 60, "a restore and a backup of one entry")
        self.assertEqual(restored, taken)

    def test_a_restore_until_a_time_leaves_out_what_came_later(self) -> None:
        old = self.started(1)
        noise = self.evicted(old)
        self.store_state(old)
        good = self.ask(old, "POST", "/v1/events/notes?id=good", "good")
        wait_until(lambda: time.time() > seconds_of(good["time"]) + 0.01, 5, "a later time")
        bad = self.ask(old, "POST", "/v1/events/notes?id=bad", "bad")
        self.assertGreater(bad["time"], good["time"])
        self.ask(old, "DELETE", f"/v1/topics/{noise.topic}")
        self.store_state(old)
        cluster_id = old["n1"].status()["cluster_id"]

        new = self.new_cluster(1)
        self.assertIn("goes back only to", self.restore(cluster_id, new, "--until", "2020-01-01T00:00:00Z", code=2))
        (node,) = self.restored(cluster_id, "--until", good["time"])
        noise.check_served(node)
        self.assertEqual([event["id"] for event in node.client.events("notes")], ["good"])
        self.assertEqual(node.client.pull("notes", f"after:{good['cursor']}").status, 200)
        self.check_refused(node, "notes", bad["cursor"])

    def backed_up(self, *words: str) -> tuple[Cluster, Noise, Any]:
        old = self.started(1, segment_bytes="256KiB")
        noise = self.evicted(old, self.evicted(old, count=10), count=10)
        self.ask(old, "POST", "/v1/cluster/purge?timeout=9s")
        path = old.folder / "all.backup"
        weir("backup", path, "--server", old["n1"].http_address, *words)
        return old, noise, path

    def test_a_whole_backup_needs_no_bucket(self) -> None:
        old, noise, path = self.backed_up()
        self.kill_all(old)
        new = self.new_cluster(1)
        new["n1"].extra = []
        weir("restore", path, "--data", new["n1"].data, "--node", "n1")
        node = self.start(new)
        noise.check_served(node)
        noise.check_duplicates(node, [0])

    def test_a_backup_that_refers_to_the_bucket_is_small_and_needs_it(self) -> None:
        old, noise, path = self.backed_up("--refer")
        self.assertLess(path.stat().st_size, noise.total_bytes / 4)
        new = self.new_cluster(1)
        restore = ["restore", path, "--data", new["n1"].data, "--node", "n1"]
        self.assertIn("give --bucket-url", weir(*restore, code=2))
        weir(*restore, *self.server.flags)
        noise.check_served(self.start(new))
        self.check_has_own_objects(new)

    def test_a_drill_writes_nothing(self) -> None:
        old = self.started(1)
        noise = self.evicted(old)
        self.store_state(old)
        cluster_id = old["n1"].status()["cluster_id"]
        self.kill_all(old)
        before = self.objects_of(cluster_id, "packs/")
        (node,) = self.restored(cluster_id, "--refer", bucket_read_only="true", bucket_delete_after="0s")
        packed = noise.count + 20
        noise.publish(node, 20)
        wait_until(lambda: node.metric("weir_packed_events") >= packed, 30, "the drill's own events are packed")
        noise.check_served(node)
        self.assertEqual(self.objects_of(node.status()["cluster_id"]), set())
        self.assertEqual(self.objects_of(cluster_id, "packs/"), before)

    def test_a_recovered_node_takes_copies_of_its_own(self) -> None:
        cluster = self.started(3)
        noise = self.evicted(cluster)
        node = cluster["n1"]
        cursor = cursor_of(node, noise.topic, 2)  # the pack's checkpoint shows that it is committed
        self.kill_all(cluster)
        weir("recover", "--data", node.data, "--yes")
        cluster.brokers[:] = [node]
        cluster.introduce_all()
        self.start(cluster)
        noise.check_served(node)
        noise.check_event(node.client.pull(noise.topic, f"after:{cursor}", data="base64").lines()[0], 3)
        self.check_has_own_objects(cluster)


if __name__ == "__main__":
    unittest.main()
