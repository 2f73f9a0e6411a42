#!/usr/bin/env python3
"""What a cluster no longer needs leaves the bucket, also after kill -9, and nothing else does."""

import sys
import unittest
from datetime import UTC, datetime, timedelta
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from bucket_case import BucketCase, numbers_of
from cluster import ASK_ALL_EVERY_S, Cluster, wait_until
from evicting import Noise, bucket_of, packs_on_disk, wait_until_evicted, wait_until_safe
from purging import found_in
from s3_stand_in import StandIn

# These tests hold many elections, and none may fail them.
QUICK_ELECTIONS = {"election_timeout_min_ms": "300", "election_timeout_max_ms": "600"}
UPLOAD_STEPS = (("hold_before", "PUT"), ("hold_after", "PUT"), ("hold_after", "GET"), ("hold_after", "HEAD"))


class Sweep(BucketCase):
    def setUp(self) -> None:
        self.server = self.enterContext(StandIn())

    def kill_at(self, cluster: Cluster, kind: str, method: str, key_contains: str) -> None:
        """Starts the stopped cluster, and kills all of it during its first such request."""
        self.server.fault(kind, method, key_contains)
        cluster.start_all()
        wait_until(self.server.held, 60, f"{method} of {key_contains}", ASK_ALL_EVERY_S)
        self.kill_all(cluster)
        self.server.release(drop=True)
        self.server.heal()

    def stop_with_a_last_state(self, cluster: Cluster, cluster_id: str) -> str:
        """Returns the key of its manifest."""

        def newest() -> str | None:
            key = max(self.objects_of(cluster_id, "manifests/"), key=lambda key: numbers_of(key)[::3])
            return key if numbers_of(key)[0] >= applied else None

        applied = max(broker.status()["applied_index"] for broker in cluster)
        wait_until(newest, 60, "a state with all entries", ASK_ALL_EVERY_S)
        self.kill_all(cluster)
        self.server.stop()  # ends the requests of the killed brokers
        self.server.start()
        return str(newest())

    def test_one_sweep_leaves_the_right_objects_after_kills_in_every_step(self) -> None:
        settings = {**QUICK_ELECTIONS, "bucket_delete_after": "0s", "segment_bytes": "4MiB"}
        self.server.page_size(7)
        self.server.deny("DELETE")
        cluster = self.started(3, **settings)
        cluster_id = cluster["n1"].status()["cluster_id"]
        noise = Noise("noise")

        # The others finish what a leader has begun.
        for kind, method in UPLOAD_STEPS[:3]:
            self.server.fault(kind, method, "/packs/", times=1)
            noise.publish(self.start(cluster), 10)
            wait_until(self.server.held, 60, f"{method} of a pack", ASK_ALL_EVERY_S)
            cluster.wait_for_leader().kill()
            self.server.heal()
            wait_until_evicted(cluster.running(), noise.total_bytes)
        self.server.fault("hold_before", "PUT", "/packs/")
        noise.publish(self.start(cluster), 10)
        wait_until_evicted(cluster, noise.total_bytes - 10 * noise.event_bytes, waiting=1)
        self.kill_all(cluster)
        self.server.release(drop=True)
        self.server.heal()
        for kind, method in UPLOAD_STEPS:
            self.kill_at(cluster, kind, method, "/packs/")
        self.start(cluster)
        wait_until_evicted(cluster, noise.total_bytes)
        self.kill_all(cluster)
        self.assertEqual(len(packs_on_disk(cluster["n1"])), 4)

        for broker in cluster:
            broker.extra = self.flags(**settings, pack_merge="true")
        self.kill_at(cluster, "hold_after", "GET", "/packs/")
        self.kill_at(cluster, "hold_before", "PUT", "/packs/")
        self.kill_at(cluster, "hold_after", "PUT", "/packs/")
        merged = max(self.objects_of(cluster_id, "packs/")).partition("-00")[0]
        for kind, method in UPLOAD_STEPS[2:]:
            self.kill_at(cluster, kind, method, merged)
        for kind in ("log", "states", "manifests"):
            self.kill_at(cluster, "hold_after", "PUT", f"/{kind}/")
        self.start(cluster)
        wait_until_evicted(cluster, noise.total_bytes)
        self.check_members_agree(cluster)
        self.store_state(cluster)
        manifest = self.stop_with_a_last_state(cluster, cluster_id)

        (pack,) = {pack for broker in cluster for pack in packs_on_disk(broker)}
        strangers = {"notes", f"{cluster_id}/packs/notes", pack.key.replace(cluster_id, "another")}
        for key in strangers:
            self.server.write(key, b"not this cluster's")
        index, nonce = numbers_of(manifest)[:2]
        parts = self.objects_of(cluster_id, "states/")
        later = {key for key in parts | self.objects_of(cluster_id, "log/") if numbers_of(key)[0] > index}
        later |= {key for key in parts if numbers_of(key)[:2] == [index, nonce]}
        # Without its manifest, another state of the same entry looks like one that is on its way.
        either_way = {key for key in parts - later if numbers_of(key)[0] == index}
        self.assertGreater(len(self.objects_of(cluster_id, "packs/")), 10)

        self.server.deny("PUT")
        self.kill_at(cluster, "hold_before", "DELETE", "/manifests/")
        for kind in ("manifests", "states", "log", "packs"):
            self.kill_at(cluster, "hold_after", "DELETE", f"/{kind}/")
        self.start(cluster)
        wait_until(lambda: any(bucket_of(broker)["sweeps"] for broker in cluster), 60, "a sweep", ASK_ALL_EVERY_S)
        self.assertEqual(set(self.server.objects()) - either_way, {pack.key, manifest, *later, *strangers})
        for broker in cluster:
            noise.check_served(broker)

        self.server.deny()
        self.kill_all(cluster)
        noise.check_served(self.restored(cluster_id)["n1"])

    def found_in_bucket(self, words: set[str]) -> set[str]:
        while True:
            try:
                return {word for key in self.server.objects() for word in found_in(self.server.read(key), words)}
            except AssertionError as error:  # it was deleted meanwhile
                self.assertIn("NoSuchKey", str(error))

    def test_objects_stay_as_long_as_any_member_would_keep_them(self) -> None:
        cluster = self.new_cluster(3, bucket_delete_after="7d")
        hasty = cluster["n1"]
        hasty.extra = self.flags(bucket_delete_after="1s")
        self.start(cluster)
        cluster.make_leader(hasty)
        gone_by = datetime.fromisoformat(hasty.client.request("POST", "/v1/cluster/purge").json()["bucket_by"])
        self.assertGreater(gone_by, datetime.now(UTC) + timedelta(days=6))

    def test_a_purge_reaches_the_bucket(self) -> None:
        cluster = self.started(3, bucket_delete_after="1s")
        words = {}
        for topic in ("gone", "kept"):
            body, event_id = words[topic] = (f"body-of-{topic}-7f3a", f"id-of-{topic}-7f3a")
            self.ask(cluster, "PUT", f"/v1/topics/{topic}", {"dedup": "forever"})
            self.ask(cluster, "POST", f"/v1/events/{topic}?id={event_id}", body)
        noise = self.evicted(cluster)
        self.ask(cluster, "POST", "/v1/events/gone?id=2", "only-in-the-log-7f3a")
        wait_until_safe(cluster.brokers)
        everything = {*words["gone"], *words["kept"], "only-in-the-log-7f3a"}
        wait_until(lambda: self.found_in_bucket(everything) == everything, 30, "all is in the bucket", 0.1)

        self.ask(cluster, "DELETE", "/v1/topics/gone")
        self.assertIn("bucket_by", self.ask(cluster, "POST", "/v1/cluster/purge?timeout=9s"))
        wait_until(
            lambda: self.found_in_bucket(everything) == set(words["kept"]),
            60,
            lambda: f"the bucket has {self.found_in_bucket(everything)}",
            every_s=0.1,
        )
        cluster_id = cluster["n1"].status()["cluster_id"]
        self.kill_all(cluster)
        (node,) = self.restored(cluster_id)
        noise.check_served(node)
        self.assertEqual([event["data"] for event in node.client.events("kept")], [words["kept"][0]])

    def test_a_member_that_returns_after_a_sweep_catches_up(self) -> None:
        cluster = self.started(3, bucket_delete_after="0s", segment_bytes="4MiB", pack_merge="true")
        noise = self.evicted(cluster, count=10)
        cluster_id = cluster["n1"].status()["cluster_id"]
        first = self.objects_of(cluster_id, "packs/")
        absent = cluster["n3"]
        absent.kill()
        for _ in range(3):
            self.evicted(cluster, noise, 10)
        wait_until(lambda: not first & set(self.server.objects()), 60, "the merged packs are deleted", 0.1)
        self.start(cluster)
        noise.check_served(absent)
        wait_until_evicted(cluster, noise.total_bytes)
        self.check_members_agree(cluster)
        self.assertEqual(absent.metric("weir_snapshots_installed_total"), 0)


if __name__ == "__main__":
    unittest.main()
