#!/usr/bin/env python3
"""`weir sub` as a service: it is stopped, its reader stalls or leaves, its token is replaced, its group removed."""

import itertools
import json
import signal
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import secrets_in_output
from cluster import Cluster, binary, wait_until
from stream_cutter import PLACES, WAYS, Cut, Cutter

JSON = {"Content-Type": "application/json"}
PADDING = "x" * 3000  # 100 such events do not fit into a pipe


class Sub(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, start=False))
        broker = cls.cluster["n1"]
        admin = cls.cluster.folder / "admin.token"
        admin.write_text(secrets_in_output.new_token("admin"))
        admin.chmod(0o600)
        broker.extra = [*broker.extra, "--admin-token-file", str(admin)]
        cls.cluster.show_token(admin.read_text())
        cls.cluster.start_all()
        cls.cluster.wait_for_leader()
        cls.cluster.wait_for_level()
        cls.client = broker.client
        cls.admin = admin

    def sub(self, topic, *words, token_file=None, server=None):
        command = [binary(), "sub", topic, "-o", "raw", "--server", server or f"127.0.0.1:{self.client.port}", *words]
        process = self.enterContext(
            subprocess.Popen(
                [*command, "--token-file", token_file or self.admin],
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
                preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
            )
        )
        self.addCleanup(process.kill)
        return process

    def stalled_member(self, name):
        """A member of the group `name` that holds 100 events and cannot print them all."""
        self.client.publish_lines(name, [{"data": f"{n} {PADDING}", "content_type": "text/plain"} for n in range(100)])
        process = self.sub(name, "--group", name)
        wait_until(lambda: self.client.get(f"/v1/groups/{name}").json().get("leases"), 30, "it has claimed")
        return process

    def unfinished(self, group):
        claim = self.client.request("POST", f"/v1/groups/{group}/claim?max=100").json()
        self.assertEqual(claim["deliveries"], 0)
        return [event["offset"] for event in claim["events"]]

    def test_a_signal_commits_what_was_printed_and_gives_back_the_rest(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            process = self.stalled_member(number.name)
            process.send_signal(number)
            self.assertEqual(process.wait(30), 0, process.stderr.read())
            printed = [int(line.split()[0]) for line in process.stdout]
            self.assertEqual(printed + self.unfinished(number.name), list(range(100)))

    def test_a_reader_that_leaves_ends_it_without_a_lease(self):
        process = self.stalled_member("left")
        process.stdout.close()
        self.assertEqual(process.wait(30), -signal.SIGPIPE)
        self.assertEqual(self.unfinished("left")[-1], 99)

    def test_it_names_a_deleted_topic_and_does_not_recreate_a_removed_group(self):
        self.client.publish("doomed", "0")
        self.client.request("PUT", "/v1/groups/brief", json.dumps({"pattern": "doomed"}), JSON)
        self.client.request("DELETE", "/v1/topics/doomed")
        process = self.sub("doomed", "--group", "brief")
        self.assertIn("topic 'doomed' were deleted", process.stderr.readline())
        self.client.request("DELETE", "/v1/groups/brief")
        self.assertEqual(process.wait(30), 1)
        self.assertEqual(self.client.get("/v1/groups/brief").status, 404)

    def test_until_ends_it_after_all_events_wherever_it_is_cut(self):
        self.client.publish_lines("cut", [{"data": number} for number in range(3)])
        with Cutter(self.client.port) as cutter:
            for place, way in itertools.product(PLACES, WAYS):
                cutter.plan(cut := Cut(place, way, b"finished"))
                process = self.sub("cut", "--from", "earliest", "--until", "latest", server=cutter.address)
                self.assertEqual((process.communicate(timeout=30)[0], process.returncode), ("0\n1\n2\n", 0), cut)
                self.assertIn(cut, cutter.done)

    def test_it_resumes_with_the_token_that_replaced_its_own(self):
        self.cluster.create_token("first", "admin")
        file = self.cluster.folder / "rotating.token"
        for topic, words in (("plain", ["--from", "earliest"]), ("shared", ["--group", "shared"])):
            rights = (f"sub:{topic}", "group:shared")
            file.write_text(self.cluster.create_token(f"old-{topic}", *rights))
            process = self.sub(topic, *words, token_file=file)
            self.client.publish(topic, "before")
            self.assertEqual(process.stdout.readline(), "before\n")
            file.write_text(self.cluster.create_token(f"new-{topic}", *rights))
            self.assertEqual(self.client.request("DELETE", f"/v1/tokens/old-{topic}").status, 204)
            self.client.publish(topic, "after")
            self.assertEqual(process.stdout.readline(), "after\n")


if __name__ == "__main__":
    unittest.main()
