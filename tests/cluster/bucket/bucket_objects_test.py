#!/usr/bin/env python3
"""Each object of a small bucket in turn is removed, and then damaged. A restore is complete, or fails and names a way
on that works; only the loss of the newest log object cannot be seen. A node that has the data replaces what is missing.

`make s3` runs this against real servers. With WEIR_ALL_OBJECTS=1, it also tries a bucket with older states.
"""

import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from bucket_case import BucketCase
from cluster import TIME_FACTOR, binary, wait_until
from evicting import Noise, bucket_of, problem_of, wait_until_safe
from s3_stand_in import open_bucket_server

# By bucket.delete_after.
KEPT_FOR = ("0s", "1d") if os.environ.get("WEIR_ALL_OBJECTS") else ("0s",)
LOCAL = {"bucket_keep_local": None, "pack_after": None}
EVENTS = 3  # of a topic in each pack and each tail


def position_in(said):
    return int(re.search(r"the restored log ends at \S+ at position (\d+)", said)[1])


class EveryObject(BucketCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(open_bucket_server())

    def fill_bucket(self, delete_after):
        """Three packs, a state that leaves them out, and the tails of three more batches. The node is left stopped."""
        self.cluster = self.started(1, bucket_delete_after=delete_after, **LOCAL)
        self.node = self.cluster["n1"]
        self.cluster_id = self.node.status()["cluster_id"]
        self.topics = first, across, last = [Noise(name, 2000) for name in ("first", "across", "last")]
        for topics in ((first, across), (across,), (across, last)):
            for noise in topics:
                noise.publish(self.node, EVENTS)
            self.store_state(self.cluster)
        wait_until(lambda: bucket_of(self.node)["stored_packs"] == 3, 60, "each pack has a copy", 0.05)
        self.store_state(self.cluster)
        wait_until_safe([self.node])
        if delete_after == "0s":
            wait_until(lambda: len(self.objects_of(self.cluster_id, "manifests/")) == 1, 60, "a sweep", 0.05)
        self.node.kill()
        self.node.extra = self.flags(**LOCAL)
        self.start(self.cluster)
        for _ in range(3):
            last.publish(self.node, EVENTS)
            wait_until_safe([self.node])
        self.node.kill()
        self.position = sum(noise.count for noise in self.topics)
        self.objects = {key: self.server.read(key) for key in sorted(self.objects_of(self.cluster_id))}
        self.digest = self.digest_in(self.must_restore())

    def try_restore(self, *words):
        """Returns the exit code and the output. The data is in `self.into`."""
        self.into = self.cluster.folder / "restored"
        shutil.rmtree(self.into, ignore_errors=True)
        line = [binary(), "restore", "--from-bucket", *self.server.flags[1:], "--cluster", self.cluster_id]
        line += ["--data", str(self.into), "--node", "n1", "--verify", "--refer", *words]
        ran = subprocess.run(line, capture_output=True, text=True, timeout=60 * TIME_FACTOR, check=False)
        return ran.returncode, ran.stdout + ran.stderr

    def must_restore(self, *words):
        code, said = self.try_restore(*words)
        self.assertEqual(code, 0, said)
        return said

    @staticmethod
    def digest_in(said):
        return re.search(r"before: .* digest (\w+)", said)[1]

    def check_served(self, is_whole_to):
        """The restored node has each topic up to that position, from where a gap ends. Returns how many it lacks."""
        cluster = self.new_cluster(1, bucket_read_only="true", **LOCAL)
        cluster["n1"].data = self.into
        node = self.start(cluster)
        cluster.wait_for_position(is_whole_to)
        lacking = served = 0
        for noise in self.topics:
            topic = node.client.get(f"/v1/topics/{noise.topic}").json()
            first, end = topic.get("first_offset", 0), topic.get("next_offset", 0)
            if first > 0:
                self.assertEqual(problem_of(noise.read_page(node, 0)), "gap")
            if end > first:
                self.assertEqual(len(noise.read_page(node, first).lines()), end - first)
            lacking, served = lacking + first, served + end - first
        self.assertEqual(lacking + served, is_whole_to)
        node.kill()
        return lacking

    def follow_advice(self, key, said):
        """Takes the way on that the failed restore has named, and returns its name."""
        error = said.splitlines()[-1]
        if until := re.search(r"add --until (\S+)", error):
            self.assertEqual(self.check_served(position_in(self.must_restore("--until", until[1]))), 0)
            return "--until"
        if loss := re.search(r"add --give-up-packs, which loses (\d+) events", error):
            self.assertIn(key, error)
            self.must_restore("--give-up-packs")
            self.assertEqual(self.check_served(self.position), int(loss[1]))
            return "--give-up-packs"
        self.assertIn("put the object back", error)
        self.server.write(key, self.objects[key])
        self.assertEqual(self.digest_in(self.must_restore()), self.digest)
        return "put back"

    def outcome(self, key, harm):
        harm(key)
        code, said = self.try_restore()
        if code != 0:
            self.assertFalse((self.into / "CURRENT").exists(), "a node would start with it")
            return self.follow_advice(key, said)
        if self.digest_in(said) == self.digest:
            return "complete"
        newest_tail = max(each for each in self.objects if "/log/" in each)
        self.assertEqual((key, harm), (newest_tail, self.remove), said)
        self.assertEqual(self.check_served(position_in(said)), 0)
        return "shorter"

    def remove(self, key):
        self.server.delete(key)

    def damage(self, key):
        content = bytearray(self.objects[key])
        content[len(content) // 2] ^= 1
        self.server.write(key, bytes(content))

    def test_a_restore_is_complete_or_names_a_way_on_that_works(self):
        outcomes = set()
        for delete_after in KEPT_FOR:
            self.fill_bucket(delete_after)
            for key, content in self.objects.items():
                for harm in (self.remove, self.damage):
                    with self.subTest(key=key, harm=harm.__name__):
                        outcomes.add(outcome := self.outcome(key, harm))
                        print(f"{key}: {harm.__name__}: {outcome}", flush=True)
                    self.server.write(key, content)
        self.assertLessEqual({"--until", "--give-up-packs", "put back", "shorter"}, outcomes)

    def test_a_node_replaces_each_object_that_is_missing(self):
        """A new leader begins with an audit and a sweep."""
        for delete_after in KEPT_FOR:
            self.fill_bucket(delete_after)
            stopped = shutil.copytree(self.node.data, self.cluster.folder / "stopped")
            for key, content in self.objects.items():
                with self.subTest(key=key):
                    self.server.delete(key)
                    self.start(self.cluster)
                    self.cluster.wait_for_position(self.position)
                    wait_until_safe([self.node])
                    wait_until(lambda: not bucket_of(self.node)["bad_packs"], 30, "the pack is repaired", 0.05)
                    self.node.kill()
                    said = self.must_restore()
                    self.assertEqual((position_in(said), "warning" in said), (self.position, False), said)
                self.node.kill()
                self.node.wipe()
                shutil.copytree(stopped, self.node.data)
                for newer in self.objects_of(self.cluster_id) - self.objects.keys():
                    self.server.delete(newer)
                self.server.write(key, content)


if __name__ == "__main__":
    unittest.main(verbosity=2)
