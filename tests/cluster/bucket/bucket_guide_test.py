#!/usr/bin/env python3
"""Does what docs/guides/bucket.md says, word for word. `systemctl` stops and starts the broker of this test."""

import json
import os
import re
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from bucket_case import AT_ONCE, NO_CACHES, BucketCase
from cluster import TIME_FACTOR, Cluster, binary, free_ports, wait_until
from evicting import Noise, bucket_of, problem_of, wait_until_safe
from manual import blocks, section
from s3_servers import REGION
from s3_stand_in import StandIn
from secrets_in_output import new_token

PAGE = "guides/bucket.md"
METHODS = {"s3:ListBucket": "LIST", "s3:GetObject": "GET", "s3:PutObject": "PUT", "s3:DeleteObject": "DELETE"}


def rights_of_policy() -> set[str]:
    (policy,) = blocks(PAGE, "Least rights", "json")
    return {action for statement in json.loads(policy)["Statement"] for action in statement["Action"]}


class Guide(BucketCase):
    def setUp(self) -> None:
        """The broker has run before, and gets its bucket from the page."""
        self.server = self.enterContext(StandIn())
        self.allow(rights_of_policy())
        self.cluster: Cluster = self.new_cluster(1)
        self.node, self.etc = self.cluster["n1"], self.cluster.folder / "etc"
        self.etc.mkdir()
        (self.cluster.folder / "weir").symlink_to(binary())
        token, settings = self.etc / "admin.token", self.etc / "weir.toml"
        token.touch(0o600)
        token.write_text(new_token("admin"))
        self.cluster.show_token(token.read_text())
        before = f'node = "n1"\ndata = "{self.node.data}"\nadmin_token_file = "{token}"\n'
        before += f'http.listen = "{self.node.http_address}"\nraft.listen = "{self.node.raft_address}"\n'
        settings.write_text(before)
        self.node.extra = ["--config", str(settings)]
        self.node.env = {f"WEIR_{name.upper()}": value for name, value in (AT_ONCE | NO_CACHES).items()}
        self.noise = Noise("noise")
        self.noise.publish(self.start(self.cluster), 20)

        (key,) = blocks(PAGE, "Set it up", "ini")
        (self.etc / "bucket.credentials").write_text(
            key.replace("KEY_ID", self.server.key_id).replace("SECRET", self.server.secret)
        )
        settings.write_text(before + self.here(*blocks(PAGE, "Set it up", "toml")))
        self.examined = self.type_in(*blocks(PAGE, "Set it up"), check=False)
        self.evicted(self.cluster, self.noise, 1)
        self.store_state(self.cluster)

    def allow(self, rights: set[str]) -> None:
        self.server.deny(*(method for right, method in METHODS.items() if right not in rights))

    def here(self, text: str) -> str:
        places = {
            "https://s3.example.com/events/production": self.server.url,
            "eu-west-1": REGION,
            "/var/lib/weir": self.node.data,
            "/var/tmp": self.cluster.folder,
            "/etc/weir": self.etc,
            "runuser -u weir -- ": "",
            "chown weir:": f"chown {os.getuid()}",
            **{f":{port}": f":{free}" for port, free in zip((7500, 7501), free_ports(2))},
        }
        return re.sub("|".join(map(re.escape, places)), lambda found: str(places[found[0]]), text)

    def run_here(self, script: str, check: bool = True) -> str:
        surroundings = {name: value for name, value in os.environ.items() if not name.startswith(("WEIR_", "AWS_"))}
        surroundings |= {"WEIR_SERVER": self.node.http_address, "WEIR_TOKEN_FILE": str(self.etc / "admin.token")}
        ran = subprocess.run(
            ["bash", "-e", "-o", "pipefail", "-c", self.here(script)],
            env={**surroundings, "PATH": f"{self.cluster.folder}:{os.environ['PATH']}"},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60 * TIME_FACTOR,
            check=False,
        )
        self.assertTrue(ran.returncode == 0 or not check, f"{script}\n{ran.stdout}{ran.stderr}")
        return ran.stdout + ran.stderr

    def type_in(self, block: str, check: bool = True) -> str:
        said = ""
        for line in block.replace("\\\n", "").strip().split("\n"):
            if not line.startswith("systemctl "):
                said += self.run_here(line, check)
                continue
            if self.node.running():
                self.assertEqual(self.node.terminate(), 0)
            if "start" in line:
                self.start(self.cluster)
        return said

    def test_the_policy_has_the_rights_that_are_needed_and_no_others(self) -> None:
        self.assertIn("list, write, read, copy and delete work", self.examined)
        self.assertNotIn("chmod", self.examined)
        self.noise.check_served(self.node)
        self.assertEqual(bucket_of(self.node)["failures"], 0)
        doctor = blocks(PAGE, "Set it up")[0].splitlines()[-1]
        for right in rights_of_policy():
            self.allow(rights_of_policy() - {right})
            self.assertIn(f"the right {right}", self.run_here(doctor, check=False))

    def test_the_drill_needs_only_to_read(self) -> None:
        wait_until_safe([self.node])
        self.node.kill()
        drill_rights = re.search(r"needs only `(\S+)` and `(\S+)`", section(PAGE, "Least rights"))
        self.allow(set(drill_rights.groups()))
        self.server.clear_requests()
        said = self.run_here("set -m\n" + blocks(PAGE, "Disaster drill")[0])
        self.assertIn("the restored log ends at", said)
        self.assertRegex(said, rf"noise +0 +{self.noise.count} ")
        self.assertIn(f", at position {self.noise.count}\n", said)
        self.assertFalse((self.cluster.folder / "drill").exists())
        requests = self.server.requests()
        self.assertLessEqual({one.method for one in requests}, {"LIST", "GET", "HEAD"})
        self.assertGreater(sum(one.bytes_sent for one in requests if "/packs/" in one.key), self.noise.total_bytes)

    def test_the_restored_cluster_does_not_need_the_old_prefix(self) -> None:
        wait_until_safe([self.node])
        old = self.node.status()["cluster_id"]
        self.type_in(*blocks(PAGE, "Restore from the bucket"))
        self.evicted(self.cluster, self.noise, 1)
        wait_until_safe([self.node])
        self.assertRegex(self.run_here(f"WEIR_CONFIG=/etc/weir/weir.toml {self.restore_line()}", False), old)
        for key in self.objects_of(old):
            self.server.delete(key)
        self.noise.check_served(self.node)
        self.type_in(*blocks(PAGE, "Restore from the bucket"))
        self.noise.check_served(self.node)

    def restore_line(self) -> str:
        return f"weir restore --from-bucket {self.server.url} --data /var/tmp/which"

    def test_a_lost_pack_is_given_up(self) -> None:
        key = min(self.objects_of(self.node.status()["cluster_id"], "packs/"))
        content = self.server.read(key)

        def lose() -> int:
            self.server.delete(key)
            self.assertEqual(problem_of(self.noise.read_page(self.node)), "bucket-unavailable")
            return int(wait_until(lambda: bucket_of(self.node)["bad_packs"], 30, "a bad pack")[0])

        lose()
        self.assertIn(key, self.node.log_text())
        self.server.write(key, content)
        self.noise.check_served(self.node)
        wait_until(lambda: not bucket_of(self.node)["bad_packs"], 60, "the object is back", 0.05)

        look, give_up = blocks(PAGE, "Bad objects")[0].replace("5210", str(lose())).splitlines()
        self.assertIn("noise", self.run_here(look, check=False))
        self.run_here(give_up)
        self.assertEqual(problem_of(self.noise.read_page(self.node)), "gap")


if __name__ == "__main__":
    unittest.main()
