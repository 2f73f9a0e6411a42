#!/usr/bin/env python3
"""Before and after an operator's slip: dry runs, the recipes of the backup guide, and the bundle for a bug report."""

import os
import subprocess
import time
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import LOOPBACK, Cluster, binary, free_ports, wait_until
from command_case import CommandCase
from manual import blocks
from secrets_in_output import MARK


class Slips(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()
        cls.cluster.show_token(cls.cluster.create_token("ops", "admin"))

    def fill(self, topic, count):
        events = [{"id": f"{topic}-{time.time_ns()}-{number}", "data": MARK} for number in range(count)]
        self.assertEqual(self.broker.client.publish_lines(topic, events).status, 201)

    def follow(self, heading):
        (script,) = blocks("guides/backup.md", heading)
        addresses = [self.broker.http_address, *(f"{LOOPBACK}:{port}" for port in free_ports(2))]
        for port, address in zip((7400, 7500, 7501), addresses):
            script = script.replace(f"127.0.0.1:{port}", address)
        environment = {**self.environment(), "PATH": f"{Path(binary()).parent}:{os.environ['PATH']}"}
        environment["WEIR_TOKEN_FILE"] = str(self.cluster.folder / "token")
        Path(environment["WEIR_TOKEN_FILE"]).write_text(environment.pop("WEIR_TOKEN"))
        script = "trap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n" + script
        done = subprocess.run(["bash", "-ec", script], cwd=self.cluster.folder, env=environment, capture_output=True)
        self.assertEqual(done.returncode, 0, done)

    def test_a_dry_run_counts_what_would_go_and_changes_nothing(self):
        self.fill("dry/a", 5)
        self.fill("dry/b", 3)
        before = self.weir("topic", "info", "dry/a"), self.weir("topic", "defaults")
        for words, topics, events in [
            ("rm dry/a", 1, 5),
            ("rm dry/* --match", 2, 8),
            ("set dry/a --retention-count 2", 1, 3),
            ("set dry/a --retention-age 1h", 0, 0),
        ]:
            (found,) = self.weir_json("topic", *words.split(), "--dry-run")
            self.assertEqual((found["topics"], found["events"]), (topics, events), words)
        found = self.broker.client.request("PUT", "/v1/topics/dry/*?dry_run=true", '{"retention":{"count":4}}').json()
        self.assertEqual(found["losses"], [{"topic": "dry/a", "events": 1, "of": 5, "removed": False}])
        self.assertEqual((self.weir("topic", "info", "dry/a"), self.weir("topic", "defaults")), before)
        self.assertIn("not found", self.weir_error("topic", "rm", "dry/none", "--dry-run"))

    def test_a_dry_run_says_that_it_has_not_counted_compaction(self):
        self.fill("table", 2)
        shown = self.weir("topic", "set", "table", "--compact", "--dry-run")
        self.assertIn("not counted: compaction deletes every event whose key has a later one", shown)

    def test_a_dry_run_in_a_body_that_is_not_read_is_refused(self):
        self.fill("kept", 2)
        for method, path, remedy in [
            ("DELETE", "/v1/topics/kept", "such as ?dry_run=true"),
            ("DELETE", "/v1/topics?match=kept", "such as ?dry_run=true"),
            ("POST", "/v1/cluster/purge", "takes no body"),
            ("DELETE", "/v1/tokens/none", "takes no body"),
        ]:
            for body in ('{"dry_run":true}', '{"dryRun":true}', "dry-run=1"):
                refused = self.broker.client.request(method, path, body)
                self.assertEqual(refused.status, 400, (path, body))
                self.assertIn(remedy, refused.json()["detail"], path)
        self.assertEqual(self.weir_json("topic", "rm", "kept", "--dry-run")[0]["events"], 2)
        self.assertEqual(self.broker.client.request("POST", "/v1/cluster/verify", "{}").status, 200)

    def test_a_dry_run_of_an_age_counts_only_the_older_events(self):
        def lost():
            return self.weir_json("topic", "set", "aged", "--retention-age", "3s", "--dry-run")[0]["events"]

        self.fill("aged", 4)
        wait_until(lambda: lost() == 4, 30, "the events are old", every_s=0.2)
        began = time.monotonic()
        self.fill("aged", 2)
        self.assertTrue(lost() == 4 or time.monotonic() - began > 3)
        self.assertIn("nothing was changed", self.weir("topic", "set", "aged", "--retention-age", "3s", "--dry-run"))

    def test_an_encrypted_backup_restores(self):
        self.fill("sealed", 1)
        self.follow("Encrypting a backup")
        self.assertNotIn(MARK.encode(), (self.cluster.folder / "all.backup.age").read_bytes())
        with Cluster(1, start=False) as restored:
            restored["n1"].data = self.cluster.folder / "restored"
            restored.show_token(self.broker.client.token)
            restored.start_all()
            self.assertEqual(len(restored.wait_for_leader().client.events("sealed")), 1)

    def test_one_topic_comes_back(self):
        self.fill("orders/new", 3)
        self.fill("orders/other", 1)
        ids = [event["id"] for event in self.broker.client.events("orders/new")]
        self.run_weir(["backup", str(self.cluster.folder / "all.backup")], 0)
        self.weir("topic", "rm", "orders/new")
        self.follow("Getting one topic back")
        self.assertEqual([event["id"] for event in self.broker.client.events("orders/new")], ids)
        self.assertEqual(len(self.broker.client.events("orders/other")), 1)

    def test_a_bundle_has_settings_and_members_but_no_secret_and_replaces_no_file(self):
        self.fill("bundled", 1)
        file, settings = self.cluster.folder / "report.txt", self.cluster.folder / "weir.toml"
        keys = f'keys_url = "https://{LOOPBACK}:1/keys?key={MARK}"\nissuer = "i"\naudience = "a"\nallow = "sub:a"'
        settings.write_text(f'data = "{self.broker.data}"\nhttp.listen = "{self.broker.http_address}"\n[jwt]\n{keys}\n')
        command = [binary(), "doctor", "--config", settings, "--bundle", file]
        said = subprocess.run(command, env=self.environment(), capture_output=True, text=True, check=False)
        self.assertIn("wrote", said.stderr)
        text = file.read_text()
        for part in ("===== findings", f"https://{LOOPBACK}:1/keys", '"role":"leader"', "weir_memory_bytes"):
            self.assertIn(part, text)
        self.assertFalse(MARK in text or self.broker.client.token in text)
        self.assertEqual(file.stat().st_mode & 0o777, 0o600)
        said = subprocess.run(command, env=self.environment(), capture_output=True, text=True, check=False)
        self.assertIn("File exists", said.stderr)
        self.assertEqual(file.read_text(), text)


if __name__ == "__main__":
    unittest.main()
