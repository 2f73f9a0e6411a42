#!/usr/bin/env python3
"""packaging/kubernetes/: its manifests are what Kubernetes takes, and its scripts make a cluster that grows.
$WEIR_BINARY names the binary."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from pods import KUBERNETES, Pods, may_make_networks

import npm
import skips
from cluster import wait_until

HERE = Path(__file__).resolve().parent
BINARY = Path(os.environ.get("WEIR_BINARY", HERE.parents[1] / "build/release/weir")).resolve()
PACKAGES = ["kubernetes-models@5", "yaml@2"]
BOUND_S = 60


def run(*words, **options):
    return subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=170, **options)


class Kubernetes(unittest.TestCase):
    def setUp(self):
        self.folder = Path(tempfile.mkdtemp(prefix="weir-kubernetes-"))
        self.addCleanup(shutil.rmtree, self.folder)

    def test_manifests_are_valid(self):
        npm.install(self.folder, *PACKAGES)
        shutil.copy(HERE / "manifests.mjs", self.folder)
        files = [KUBERNETES / "services.yaml", KUBERNETES / "brokers.yaml"]
        done = run("node", "manifests.mjs", *files, cwd=self.folder)
        self.assertEqual(done.returncode, 0, done.stderr)
        found = ["Service weir-clients", "Service weir", "StatefulSet weir", "PodDisruptionBudget weir"]
        self.assertEqual(done.stdout.splitlines(), found)
        done = run(skips.program("tsc"), "--noEmit", "--strict", "--skipLibCheck", "manifests.ts", cwd=self.folder)
        self.assertEqual(done.returncode, 0, done.stdout)

    @skips.needs("ip")
    @skips.unless(may_make_networks(), "this machine lets a test have no network of its own")
    def test_three_brokers_grow_to_five(self):
        pods = Pods(BINARY, self.folder, 5)
        self.addCleanup(pods.close)
        for number in range(3):
            pods.start(number)
        wait_until(lambda: "leader" in pods.members().values(), BOUND_S, pods.logs, every_s=0.2)
        self.assertEqual(sorted(pods.members()), ["weir-0", "weir-1", "weir-2"])
        for number in (3, 4):
            pods.start(number)

        def are_members():
            roles = pods.members()  # only the leader knows who follows it
            return len(roles) == 5 and "learner" not in roles.values()

        wait_until(are_members, BOUND_S, pods.logs, every_s=0.2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
