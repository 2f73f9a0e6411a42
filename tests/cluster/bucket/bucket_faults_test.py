#!/usr/bin/env python3
"""A bucket that stops, hangs, lies or loses objects costs no publish, no wrong byte and no member's data."""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from bucket_case import NO_CACHES, BucketCase
from cluster import ASK_ALL_EVERY_S, Broker, Cluster, wait_until
from commands import weir
from evicting import Noise, bucket_of, problem_of, wait_until_evicted, wait_until_safe
from s3_stand_in import StandIn


class Faults(BucketCase):
    def setUp(self) -> None:
        self.server = self.enterContext(StandIn())

    def pack_requests(self, method: str) -> list[str]:
        return [one.key for one in self.server.requests() if one.method == method and "/packs/" in one.key]

    def check_nobody_resynced(self, cluster: Cluster) -> None:
        for broker in cluster:
            for name in ("weir_snapshots_installed_total", "weir_packs_damaged", "weir_packs_repaired_total"):
                self.assertEqual(broker.metric(name), 0, f"{name} of {broker.name}")
            self.assertNotIn("damaged", broker.log_text())
        self.check_members_agree(cluster)

    def wait_until_readable(self, broker: Broker, noise: Noise) -> None:
        def is_read() -> bool:
            problem = problem_of(noise.read_page(broker))
            self.assertIn(problem, ("", "bucket-unavailable"))
            return not problem

        wait_until(is_read, 60, lambda: f"{broker.name} serves events: {bucket_of(broker)}", ASK_ALL_EVERY_S)

    def check_restorable(self, cluster: Cluster, noise: Noise, first: int = 0) -> None:
        """The state that names a lost object must soon have a successor."""
        cluster_id = cluster["n1"].status()["cluster_id"]
        said = [""]

        def is_restored() -> bool:
            try:
                noise.check_served(self.restored(cluster_id)["n1"], first)
            except AssertionError as error:
                said[0] = str(error)
                self.assertRegex(said[0], "^weir restore .*: exit 1")
                return False
            return True

        wait_until_safe(cluster.brokers)
        wait_until(is_restored, 30, lambda: f"a restore: {said[0]}", every_s=0.5)

    def test_an_outage_fails_no_publish_and_shows_no_gap(self) -> None:
        cluster = self.started(3, **NO_CACHES, pack_merge=None, segment_bytes="256KiB")
        noise = self.evicted(cluster)
        evicted = noise.count
        self.store_state(cluster)
        self.server.stop()
        waiting = [self.enterContext(noise.follow(broker)) for broker in cluster]
        live = self.enterContext(noise.follow(cluster["n2"], evicted))

        def has_backlog() -> bool:
            noise.publish(cluster.brokers[noise.count % 3], 1)
            noise.check_event(live.next_event(), noise.count - 1)
            return all(bucket["down"] and bucket["waiting_packs"] >= 3 for bucket in map(bucket_of, cluster))

        wait_until(has_backlog, 60, "packs wait for the bucket")
        for broker in cluster:
            self.assertEqual(problem_of(noise.read_page(broker)), "bucket-unavailable")
            noise.check_served(broker, evicted)
            ready = wait_until(lambda b=broker: (got := b.client.get("/readyz")).status == 200 and got, 30, "ready")
            self.assertIn(b"bucket", ready.body)

        self.server.start()
        for stream in waiting:
            noise.check_stream(stream)
        wait_until_evicted(cluster, noise.total_bytes)
        wait_until_safe(cluster.brokers)
        wait_until(lambda: not any(bucket_of(broker)["trouble"] for broker in cluster), 30, "no trouble")
        self.check_nobody_resynced(cluster)
        noise.check_served(self.restored(cluster["n1"].status()["cluster_id"])["n1"])

    def test_a_bucket_that_hangs_holds_up_only_readers_of_evicted_events(self) -> None:
        cluster = self.started(1, **NO_CACHES)
        node, noise = cluster["n1"], self.evicted(cluster)
        evicted = noise.count
        self.server.fault("silence")
        waiting = self.enterContext(noise.follow(node))
        noise.publish(node, 20)
        wait_until(lambda: any(one.method == "PUT" and "/packs/" in one.key for one in self.server.held()), 60, "PUT")
        noise.check_duplicates(node, (0, evicted))
        noise.check_served(node, evicted)
        self.server.heal()
        noise.check_stream(waiting)

    def test_wrong_responses_are_never_served(self) -> None:
        cluster = self.started(3, **NO_CACHES)
        noise = self.evicted(cluster, self.evicted(cluster))
        objects = self.objects_of(cluster["n1"].status()["cluster_id"], "packs/")
        for turn, kind in enumerate(("flip_bit", "cut_body", "other_object", "wrong_range", "slow_down")):
            broker = cluster.brokers[turn % 3]
            with self.subTest(kind):
                self.server.fault(kind, "GET", "/packs/")
                response = noise.read_page(broker)
                self.server.heal()
                self.assertEqual(problem_of(response), "bucket-unavailable")
                self.wait_until_readable(broker, noise)

                # A reader does not notice a single wrong response.
                self.server.clear_requests()
                self.server.fault(kind, "GET", "/packs/", times=1)
                self.assertEqual(noise.read_page(broker).status, 200)
                self.assertGreater(len(self.pack_requests("GET")), 1)
        self.server.fault("ignore_range")
        for broker in cluster:
            noise.check_served(broker, noise.count - 1)
            noise.check_served(broker)
        self.assertLessEqual(objects, set(self.server.objects()))
        self.check_nobody_resynced(cluster)

    def test_nothing_unverified_is_evicted_or_called_safe(self) -> None:
        cluster = self.started(3, **NO_CACHES)
        noise = self.evicted(cluster)
        for kind, method in (("store_nothing", "PUT"), ("flip_bit", "PUT"), ("flip_bit", "GET")):
            with self.subTest(f"{kind} {method}"):
                self.server.clear_requests()
                self.server.fault(kind, method)
                before, first = noise.total_bytes, noise.count
                noise.publish(cluster["n1"], 20)
                cluster.wait_for_position(noise.count)
                wait_until(lambda: len(set(self.pack_requests("PUT"))) >= 3, 60, "three uploads", ASK_ALL_EVERY_S)
                for broker in cluster:
                    self.assertLess(bucket_of(broker)["evicted_bytes"], before + noise.event_bytes)
                    noise.check_served(broker, first)
                leader = cluster.wait_for_leader().status()
                self.assertLess(leader["bucket"].get("safe_index", 0), leader["applied_index"])
                self.server.heal()
                wait_until_evicted(cluster, noise.total_bytes)
                wait_until_safe(cluster.brokers)

        self.store_state(cluster)
        self.server.page_size(2)
        self.server.fault("empty_page", every=5)
        self.server.fault("slow_down", every=7)
        self.server.fault("cut_body", "PUT", every=3)
        self.evicted(cluster, noise)
        wait_until_safe(cluster.brokers)
        self.check_nobody_resynced(cluster)
        cluster_id = cluster["n1"].status()["cluster_id"]
        for broker in cluster:
            noise.check_served(broker)
        self.kill_all(cluster)
        noise.check_served(self.restored(cluster_id)["n1"])

    def test_a_lost_or_changed_object_is_repaired_by_a_member_that_has_the_pack(self) -> None:
        cluster = self.new_cluster(3, **NO_CACHES)
        cluster["n3"].extra = self.flags(bucket_keep_local="1d")
        self.start(cluster)
        noise, evicting = Noise("noise"), cluster.others(cluster["n3"])
        noise.publish(cluster["n1"], 20)
        wait_until_evicted(evicting, noise.total_bytes)
        self.store_state(cluster)
        cluster_id = cluster["n1"].status()["cluster_id"]

        def change(key: str) -> None:
            content = self.server.read(key)
            self.server.write(key, content[:1000] + bytes([content[1000] ^ 1]) + content[1001:])

        for harm, reader in zip((self.server.delete, change), evicting):
            for key in self.objects_of(cluster_id, "packs/"):
                harm(key)
            self.wait_until_readable(reader, noise)
            for broker in cluster:
                noise.check_served(broker)
        self.assertGreaterEqual(sum(bucket_of(broker)["repaired_objects"] for broker in cluster), 2)
        wait_until(lambda: not any(bucket_of(broker)["bad_packs"] for broker in cluster), 60, "no bad pack")
        self.check_nobody_resynced(cluster)
        self.check_restorable(cluster, noise)

    def test_only_an_operator_turns_a_lost_object_into_a_gap(self) -> None:
        cluster = self.started(3, **NO_CACHES)
        noise = self.evicted(cluster)
        lost = noise.count
        keys = self.objects_of(cluster["n1"].status()["cluster_id"], "packs/")
        self.evicted(cluster, noise)
        self.store_state(cluster)
        for key in keys:
            self.server.delete(key)
        stream = self.enterContext(noise.follow(cluster["n2"]))
        for broker in cluster:
            self.assertEqual(problem_of(noise.read_page(broker)), "bucket-unavailable")
            (pack,) = wait_until(lambda b=broker: bucket_of(b)["bad_packs"], 30, "a bad pack", ASK_ALL_EVERY_S)
            noise.check_served(broker, lost)
            noise.check_duplicates(broker, [0])

        give_up = ["give-up", pack, "--server", cluster["n1"].http_address]
        self.assertIn("--yes", weir(*give_up, code=1))
        self.assertEqual(problem_of(noise.read_page(cluster["n1"])), "bucket-unavailable")
        weir(*give_up, "--yes")
        self.assertEqual(stream.next_message()[0], "gap")
        noise.check_stream(stream, lost)
        for broker in cluster:
            wait_until(lambda b=broker: problem_of(noise.read_page(b)) == "gap", 30, "a gap", ASK_ALL_EVERY_S)
            wait_until(lambda b=broker: not bucket_of(b)["bad_packs"], 60, "no bad pack", ASK_ALL_EVERY_S)
        self.check_nobody_resynced(cluster)
        self.check_restorable(cluster, noise, lost)


if __name__ == "__main__":
    unittest.main()
