#!/usr/bin/env python3
"""Whatever the bucket has lost, a restore is complete, or fails and names a way on that works."""

import re
import shutil
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from bucket_case import NO_CACHES, BucketCase, numbers_of
from cluster import ASK_ALL_EVERY_S, Broker, Cluster, wait_until
from commands import weir
from evicting import Noise, bucket_of, problem_of, wait_until_evicted, wait_until_safe
from manual import blocks
from s3_stand_in import StandIn


class LossCase(BucketCase):
    def setUp(self) -> None:
        self.server = self.enterContext(StandIn())

    def start_one(self, **settings: str | None) -> None:
        self.cluster = self.started(1, **NO_CACHES, **settings)
        self.node: Broker = self.cluster["n1"]
        self.cluster_id = self.node.status()["cluster_id"]
        wait_until_safe([self.node])

    def keys(self, kind: str) -> list[str]:
        return sorted(self.objects_of(self.cluster_id, f"{kind}/"))

    def pack_of(self, *noises: Noise) -> str:
        """Evicts a pack with five more events of each topic, and returns its key."""
        before = bucket_of(self.node)["evicted_bytes"]
        for noise in noises:
            noise.publish(self.node, 5)
        wait_until_evicted([self.node], before + sum(5 * noise.event_bytes for noise in noises))
        return self.keys("packs")[-1]

    def stop(self) -> None:
        wait_until_safe([self.node])
        self.node.kill()

    def flip_bit(self, key: str) -> None:
        content = self.server.read(key)
        self.server.write(key, content[:60] + bytes([content[60] ^ 1]) + content[61:])

    def try_restore(self, *words: str, code: int = 0) -> str:
        into = self.new_cluster(1)
        return self.restore(self.cluster_id, into, "--refer", *words, code=code)

    def served(self, *words: str) -> Broker:
        into: Cluster = self.new_cluster(1)
        self.restore(self.cluster_id, into, *words)
        return self.start(into)


class Restores(LossCase):
    def write_tails(self, count: int) -> list[str]:
        """One event in each. Returns their keys."""
        self.start_one(pack_after="1h")
        before = set(self.keys("log"))
        for number in range(count):
            time = self.node.client.publish("t", str(number)).json()["time"]
            wait_until_safe([self.node])
        self.assertIn(f"ends at {time}, at position {count}", self.try_restore())
        self.stop()
        return [key for key in self.keys("log") if key not in before]

    def test_a_hole_in_the_log_is_an_error_that_names_the_time_before_it(self) -> None:
        third = self.write_tails(5)[-3]
        for harm in (self.flip_bit, self.server.delete):
            harm(third)
            until = re.search(r"add --until (\S+)", self.try_restore(code=1))[1]
            self.assertIn(f"ends at {until}, at position 2", self.try_restore("--until", until))
            self.assertIn(f"--until {until}", self.try_restore("--until", "2100-01-01T00:00:00Z", code=1))

    def test_a_listing_may_have_any_order(self) -> None:
        self.server.fault("other_order")
        self.server.page_size(2)
        self.write_tails(8)
        for number in range(5):
            self.server.write(f"other-{number}/file", b"not of weir")
        said = weir("restore", "--from-bucket", *self.server.flags[1:], "--data", self.new_cluster(1)["n1"].data)
        self.assertIn("at position 8", said)

    def test_an_older_state_makes_up_for_any_object_of_the_newest(self) -> None:
        self.start_one()
        noise = Noise("noise")
        pack = self.pack_of(noise)
        self.store_state(self.cluster)
        self.stop()
        for key in (pack, self.keys("states")[-1], self.keys("manifests")[-1]):
            content = self.server.read(key)
            for harm in (self.flip_bit, self.server.delete):
                with self.subTest(key=key, harm=harm.__name__):
                    harm(key)
                    self.assertIn("at position 5", self.try_restore("--verify"))
            self.server.write(key, content)
        self.server.delete(pack)
        noise.check_served(self.served())

        # The newest state shows that the log went on.
        for key in self.keys("log")[2:]:
            self.server.delete(key)
        self.server.delete(self.keys("states")[-1])
        self.assertIn("add --until", self.try_restore(code=1))

    def keep_only_the_newest_state(self) -> None:
        self.store_state(self.cluster)
        self.stop()
        for key in sorted(self.keys("manifests"), key=lambda key: numbers_of(key)[::3])[:-1]:
            self.server.delete(key)

    def test_a_lost_pack_is_given_up_only_on_request(self) -> None:
        self.start_one()
        before, across, after = Noise("before"), Noise("across"), Noise("after")
        self.pack_of(before, across)
        lost = self.pack_of(across)
        self.pack_of(across, after)
        self.keep_only_the_newest_state()

        self.flip_bit(lost)
        self.assertIn(lost, self.try_restore("--verify", code=1))
        self.server.delete(lost)
        self.assertIn("add --give-up-packs, which loses 10 events of 1 topic: across", self.try_restore(code=1))
        node = self.served("--give-up-packs")
        for _ in ("as restored", "after a restart"):
            before.check_served(node)
            after.check_served(node)
            across.check_served(node, 10)
            self.assertEqual(problem_of(across.read_page(node, 7)), "gap")
            wait_until_safe([node])
            node.restart()
            wait_until(lambda: node.status() and node.client.get("/readyz").status == 200, 30, "ready", 0.05)

    def test_the_only_pack_can_be_given_up(self) -> None:
        self.start_one()
        noise = Noise("noise")
        lost = self.pack_of(noise)
        self.keep_only_the_newest_state()
        self.server.delete(lost)
        node = self.served("--give-up-packs")
        noise.publish(node, 5)
        wait_until_evicted([node], 5 * noise.event_bytes)
        noise.check_served(node, 5)


class RunningNodes(LossCase):
    def test_an_object_in_an_archive_class_affects_only_its_own_events(self) -> None:
        self.start_one()
        old, new = Noise("old"), Noise("new")
        archived = self.pack_of(old)
        self.pack_of(new)
        self.server.fault("archived", key_contains=archived)
        for _ in range(3):
            self.assertEqual(problem_of(old.read_page(self.node)), "bucket-unavailable")
            self.assertEqual(new.read_page(self.node).status, 200)
        wait_until(lambda: bucket_of(self.node)["bad_packs"] == numbers_of(archived)[:1], 30, "it is reported", 0.05)
        self.assertFalse(bucket_of(self.node)["down"])

    def test_nothing_is_safe_in_a_bucket_that_does_not_exist(self) -> None:
        self.start_one()
        self.server.fault("no_bucket")
        wait_until(lambda: bucket_of(self.node)["down"], 30, "it has noticed", 0.05)
        self.assertEqual(bucket_of(self.node)["safe_index"], 0)

    def test_a_node_without_its_bucket_says_so(self) -> None:
        self.start_one()
        self.pack_of(Noise("noise"))
        self.store_state(self.cluster)  # without a checkpoint, the start would build the pack again from the log
        self.node.extra = []
        self.node.restart()
        wait_until(lambda: "bucket" in (self.node.status() or {}), 30, "it has counted its evicted packs", 0.05)
        self.cluster.wait_for_leader()
        self.assertIn(b"bucket.url is not set", self.node.client.get("/readyz").body)
        self.assertEqual(self.node.metric("weir_bucket_down"), 1)
        self.ask(self.cluster, "DELETE", "/v1/topics/noise")
        self.assertEqual(self.ask(self.cluster, "POST", "/v1/cluster/purge?timeout=9s")["unreachable"], ["the bucket"])

    def test_a_single_node_fetches_a_pack_whose_file_is_missing(self) -> None:
        self.start_one()
        noise = Noise("noise")
        self.pack_of(noise)
        self.store_state(self.cluster)
        self.stop()
        (file,) = self.node.data.rglob("pack-*.wpk")
        file.unlink()
        noise.check_served(self.start(self.cluster))

    def test_no_state_after_a_recovery_needs_the_old_prefix(self) -> None:
        self.start_one()
        noise = Noise("noise")
        self.pack_of(noise)
        self.store_state(self.cluster)
        self.stop()
        old = self.objects_of(self.cluster_id)
        weir("recover", "--data", self.node.data, "--yes")
        self.server.fault("hold_before", "COPY")
        self.cluster_id = self.start(self.cluster).status()["cluster_id"]
        for number in range(3):
            self.node.client.publish("t", str(number))
            wait_until(lambda n=number: len(self.keys("log")) > n, 30, "a tail", ASK_ALL_EVERY_S)
        self.assertEqual((self.keys("manifests"), bucket_of(self.node)["safe_index"]), ([], 0))
        self.server.heal()
        self.stop()
        for key in old:
            self.server.delete(key)
        noise.check_served(self.served())

    def test_only_a_recovery_lets_an_earlier_copy_of_the_disk_write_again(self) -> None:
        self.start_one(pack_after="1h")
        self.stop()
        earlier = shutil.copytree(self.node.data, self.cluster.folder / "earlier")
        self.start(self.cluster)
        for number in range(5):
            self.node.client.publish("t", str(number))
        self.stop()
        shutil.rmtree(self.node.data)
        earlier.rename(self.node.data)
        self.start(self.cluster)
        wait_until(lambda: "weir recover" in str(bucket_of(self.node)["trouble"]), 30, "it has noticed", 0.05)
        self.node.kill()
        weir("recover", "--data", self.node.data, "--yes")
        wait_until_safe([self.start(self.cluster)])
        self.assertIsNone(bucket_of(self.node)["trouble"])

    def test_a_cluster_moves_to_another_bucket_as_the_guide_says(self) -> None:
        self.start_one()
        noise = Noise("noise")
        self.pack_of(noise)
        old, new = self.server, self.enterContext(StandIn())
        copies = [
            line for line in blocks("guides/bucket.md", "Move to another bucket")[0].splitlines() if "copy" in line
        ]
        self.assertEqual([line.count("/packs") for line in copies], [2, 2])

        def copy_packs() -> None:
            for key in old.objects():
                if "/packs/" in key:
                    new.write(key, old.read(key))

        copy_packs()
        self.pack_of(noise)
        self.server = new
        self.node.extra = self.flags(**NO_CACHES)
        self.node.kill()
        self.start(self.cluster)
        wait_until(lambda: bucket_of(self.node)["bad_packs"], 30, "the later pack is missed", 0.05)
        wait_until(lambda: "safe_index" in bucket_of(self.node), 30, "the node leads", 0.05)
        self.assertEqual(bucket_of(self.node)["safe_index"], 0)
        copy_packs()
        old.stop()
        noise.check_served(self.node)
        self.stop()
        noise.check_served(self.served("--verify"))


if __name__ == "__main__":
    unittest.main()
