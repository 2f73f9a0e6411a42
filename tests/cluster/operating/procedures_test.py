#!/usr/bin/env python3
"""Does what docs/guides/backup.md, members.md and disks.md say, word for word, about backups every night, the restore
drill, a lost disk, a snapshot, a lost majority, two clusters and erasure. `systemctl` stops and starts the brokers."""

import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import TIME_FACTOR, Cluster, binary, free_ports, wait_until
from manual import blocks

TOPIC = "orders/new"


class Procedures(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        self.token = self.cluster.create_token("admin", "admin")
        self.cluster.show_token(self.token)
        self.etc = self.cluster.folder / "etc"
        self.etc.mkdir()
        (self.etc / "admin.token").write_text(self.token)
        (self.etc / "admin.token").chmod(0o600)
        self.backups = self.cluster.folder / "backups"
        self.backups.mkdir()
        (self.cluster.folder / "weir").symlink_to(binary())
        for number in range(20):
            self.publish(number)

    def publish(self, number):
        leader = self.cluster.wait_for_leader()
        self.assertIn(leader.client.publish(TOPIC, str(number), f"id-{number}").status, (200, 201))

    def here(self, text, broker):
        """The page's places are those of this test."""
        places = {
            "/var/lib/weir": broker.data,
            "/var/backups/weir": self.backups,
            "/var/tmp": self.cluster.folder,
            "/etc/weir": self.etc,
            "export WEIR_CA=/etc/weir/ca.pem ": "export ",  # these brokers are not encrypted
            "runuser -u weir -- ": "",  # they run as the user of this test
        }
        for place in sorted(places, key=len, reverse=True):
            text = text.replace(place, str(places[place]))
        return re.sub(r"WEIR_SERVER=\S+", f"WEIR_SERVER={broker.http_address}", text)

    def run_here(self, script, broker, check=True):
        surroundings = {name: value for name, value in os.environ.items() if not name.startswith("WEIR_")}
        surroundings["WEIR_SERVER"] = self.cluster.running()[0].http_address if self.cluster.running() else ""
        surroundings["WEIR_TOKEN_FILE"] = str(self.etc / "admin.token")
        ran = subprocess.run(
            ["bash", "-e", "-o", "pipefail", "-c", self.here(script, broker)],
            env={**surroundings, "PATH": f"{self.cluster.folder}:{os.environ['PATH']}"},
            cwd=self.cluster.folder,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60 * TIME_FACTOR,
            check=False,
        )
        if check:
            self.assertEqual(ran.returncode, 0, f"{script}\n{ran.stdout}{ran.stderr}")
        return ran.stdout + ran.stderr

    def type_on(self, broker, block, check=True):
        """Types the lines on the machine of `broker`; returns what they say."""
        said = ""
        for line in block.strip().split("\n"):
            if line == "systemctl stop weir":
                if broker.running():
                    self.assertEqual(broker.terminate(), 0)
            elif line == "systemctl start weir":
                broker.start()
            else:
                said += self.run_here(line, broker, check)
        return said

    def agree(self):
        """What `weir cluster verify` says, once all three members agree."""
        verify = "weir cluster verify --timeout 2"
        return wait_until(
            lambda: re.search(r"^n1 n2 n3 agree .*", self.run_here(verify, self.cluster["n1"], check=False), re.M),
            40,
            lambda: self.run_here(verify, self.cluster["n1"], check=False),
            every_s=0.2,
        )

    def test_a_lost_disk_is_filled_again(self):
        (block,) = blocks("guides/members.md", "A member lost its disk")
        lost = self.cluster.follower()
        self.type_on(lost, block)
        self.agree()
        self.assertEqual(len(lost.client.events(TOPIC)), 20)

    def test_a_person_is_forgotten(self):
        remove, purge = blocks("guides/disks.md", "Forget a person")
        self.cluster.wait_for_level()
        leader = self.cluster.wait_for_leader()
        self.run_here("weir topic create profiles --compact", leader)
        for topic, key in (("customers/erika", "a"), ("orders", "erika"), ("orders", "max"), ("profiles", "erika")):
            self.run_here(f"weir pub {topic} private --key {key}", leader)
        self.type_on(leader, remove)
        wait_until(lambda: "n1 n2 n3 erased" in self.type_on(leader, purge, check=False), 60, "all have erased")
        left = [
            event for event in leader.client.get("/v1/events/**?consistency=linear").lines() if event["topic"] != TOPIC
        ]
        self.assertEqual(
            [(event["key"], event.get("tombstone")) for event in left], [("max", None), ("erika", True)], left
        )

    def test_readers_of_a_single_node_notice_that_it_went_back_to_a_snapshot(self):
        (block,) = blocks("guides/members.md", "A single node returns to a snapshot")
        single = self.enterContext(Cluster(1))
        broker, snapshot = single.wait_for_leader(), single.folder / "snapshot"

        def publish(*texts):
            single.wait_for_leader()
            for text in texts:
                response = broker.client.publish(TOPIC, text)
                self.assertEqual(response.status, 201)
            return response.json()["cursor"]

        publish("kept")
        broker.kill()  # a snapshot has what a crash leaves
        shutil.copytree(broker.data, snapshot)
        broker.start()
        cursor = publish("lost")
        broker.kill()
        broker.wipe()
        snapshot.rename(broker.data)
        self.type_on(broker, block)
        publish("in its place", "next")
        response = broker.client.pull(TOPIC, f"after:{cursor}")
        self.assertEqual((response.status, response.json()["type"]), (410, "urn:weir:problem:epoch-changed"))
        self.assertEqual([event["data"] for event in broker.client.events(TOPIC)], ["kept", "in its place", "next"])

    def test_a_cluster_goes_on_after_a_lost_majority(self):
        look, recover, start, empty, add = blocks("guides/members.md", "Lost majority")
        kept = self.cluster["n1"]
        self.cluster.wait_for_position(20)
        others = self.cluster.others(kept)
        others[0].kill()  # the other one lives on in the old cluster, which has no leader
        self.assertIn("--yes", self.type_on(kept, look, check=False))
        self.type_on(kept, recover)
        all_peers = kept.peers
        kept.peers = f"n1={kept.raft_address}"
        self.type_on(kept, start)
        self.cluster.wait_for_leader([kept])
        wait_until(lambda: "cluster_warnings" in kept.status(), 20, "the old member calls", every_s=0.05)
        wait_until(lambda: "writes_refused" not in kept.status(), 20, "it is no reason to refuse", every_s=0.05)
        for broker in others:
            self.type_on(broker, empty)
        self.type_on(kept, add)
        self.agree()
        kept.peers = all_peers
        kept.restart()
        self.publish(20)
        self.cluster.wait_for_position(21)
        self.assertEqual(len(kept.client.events(TOPIC)), 21)

    def test_two_clusters_become_one(self):
        save, empty, add = blocks("guides/members.md", "Two clusters")
        self.cluster.wait_for_position(20)
        kept, *others = self.cluster
        for broker in self.cluster:
            broker.kill()
        for broker in (kept, others[0]):
            self.run_here("weir recover --data /var/lib/weir --yes", broker)
        self.cluster.start_all()
        for broker in (kept, others[0]):
            wait_until(lambda: "writes_refused" in (broker.status() or {}), 20, f"{broker.name} refuses", every_s=0.05)
            wait_until(lambda: broker.metric("weir_raft_applied_index") > 20, 20, f"{broker.name} has read its log")
        self.type_on(others[0], save.replace("https://10.0.0.2:7400", others[0].http_address))
        for broker in others:
            self.type_on(broker, empty)
        self.type_on(kept, add)
        self.agree()
        self.publish(20)

    def test_a_backup_becomes_a_cluster_on_a_machine_of_the_old_one(self):
        _, restore = blocks("guides/backup.md", "Backup and restore")
        self.run_here("weir backup all.backup", self.cluster["n2"])
        restored = self.cluster["n1"]
        for broker in self.cluster.others(restored):
            broker.kill()
        restored.peers = f"n1={restored.raft_address}"
        self.type_on(restored, restore)
        self.cluster.wait_for_leader([restored])
        self.assertEqual(len(restored.client.events(TOPIC)), 20)

    def test_backups_rotate_and_the_latest_can_be_restored(self):
        script, timer = blocks("guides/backup.md", "Every night")
        self.assertIn("head -n -14", script)
        rotating = script.replace("-14", "-2").replace("%H%M%S", "%H%M%S.%N")
        for _ in range(3):
            self.run_here(rotating, self.cluster["n2"])
        self.assertEqual(len(list(self.backups.glob("*.backup"))), 2)
        self.assertEqual(len(list(self.backups.iterdir())), 2)
        with self.subTest("the units"):
            self.check_units(timer)

        (drill,) = blocks("guides/backup.md", "Restore drill")
        for port, free in zip(("7500", "7501"), free_ports(2)):
            self.assertIn(f":{port}", drill)
            drill = drill.replace(f":{port}", f":{free}")
        said = self.run_here("set -m\n" + drill, self.cluster["n2"])
        self.assertRegex(said, rf"{TOPIC} +0 +20 ")
        self.assertIn("drill is at 20: ", said)
        self.assertFalse((self.cluster.folder / "drill").exists())

    def check_units(self, block):
        skips.program("systemd-analyze")
        units = self.cluster.folder / "units"
        units.mkdir()
        for name, text in re.findall(r"/etc/systemd/system/(\S+) <<'END'\n(.*?)END\n", block, re.S):
            (units / name).write_text(text.replace("/usr/local/sbin/weir-backup", "/bin/true"))
        files = sorted(str(path) for path in units.iterdir())
        self.assertEqual(len(files), 2)
        done = subprocess.run(
            ["systemd-analyze", "verify", "--man=no", *files], capture_output=True, text=True, timeout=60, check=False
        )
        complaints = [line for line in done.stderr.splitlines() if "weir-backup" in line]
        self.assertEqual(complaints, [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
