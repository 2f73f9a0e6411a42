#!/usr/bin/env python3
"""Requests that are small to send and would be large to refuse, or to pass on (docs/api/limits.md)."""

import re
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import TIME_FACTOR, Cluster
from manual import DOCS

JSON = {"Content-Type": "application/json"}
COUNT = 1_300_000


def peak_mib(broker):
    return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{broker.process.pid}/status").read_text())[1]) >> 10


class Oversized(unittest.TestCase):
    def test_elements_and_members_are_not_all_listed(self):
        elements, members = "[" + "0," * 3 * COUNT + "0]", "{" + '"a":0,' * COUNT + '"a":0}'
        with Cluster(1) as cluster:
            broker = cluster["n1"]
            broker.client.request("POST", "/v1/events/t?lines=data", " " * len(members) + "[", JSON)
            before = peak_mib(broker)
            for path, body in [
                ("/v1/events/t?lines=data", elements),
                ("/v1/events/t?lines=data&atomic=false", elements),
                ("/v1/batch", f'{{"publish":{elements}}}'),
                ("/v1/batch?atomic=false", f'{{"publish":{elements}}}'),
                ("/v1/batch", f'{{"publish":[{members}]}}'),
                ("/v1/batch", f'{{"expect":{members}}}'),
                ("/v1/batch", members),
            ]:
                with self.subTest(path=path, body=body[:20]):
                    self.assertIn(broker.client.request("POST", path, body, JSON, timeout=120).status, (400, 413))
            if TIME_FACTOR > 1:
                skips.note("memory is not checked, because a sanitizer keeps what is freed")
            else:
                self.assertLess(peak_mib(broker) - before, 90)

    def test_a_content_type_may_be_as_long_as_the_manual_says(self):
        most = int(re.search(r"\| a content type[^|]*\| (\d+) bytes", (DOCS / "api/limits.md").read_text())[1])
        with Cluster(1) as cluster:
            client = cluster.wait_for_leader().client
            for size in (most, most + 1):
                kind = "text/plain; note=".ljust(size, "x")
                batch = f'{{"publish":[{{"topic":"t","data":"x","content_type":"{kind}"}}]}}'
                for response in (
                    client.request("POST", "/v1/events/t", "x", {"Content-Type": kind}),
                    client.request("POST", "/v1/batch", batch, JSON),
                ):
                    self.assertEqual(response.status < 300, size == most, repr(response))
                    self.assertEqual(f"up to {most} bytes".encode() in response.body, size > most)

    def test_only_the_first_refusals_repeat_a_setting(self):
        with Cluster(1) as cluster:
            path = "/v1/events/t?lines=data&atomic=false&id_from=json:/" + "a" * 1000
            response = cluster["n1"].client.request(
                "POST", path, "{}\n" * 3000, {"Content-Type": "application/x-ndjson"}
            )
            self.assertEqual(response.body.count(b'"problem"'), 3000)
            self.assertEqual(response.body.count(b"see the first 1000 refusals"), 2000)

    def test_a_header_that_no_member_could_be_sent_ends_no_process(self):
        with Cluster(3, start=False) as cluster:
            for broker in cluster:
                broker.extra = ["--limit-header-bytes", "128KiB"]
            cluster.start_all()
            follower = cluster.follower()
            for name in ("Authorization", "X-Filler"):
                for asked in ("GET /v1/cluster?all=1", "GET /v1/connections?all=1", "POST /v1/cluster/verify"):
                    response = follower.client.request(*asked.split(), None, {name: "Bearer " + "a" * 70_000})
                    self.assertEqual(response.status, 200, (name, asked, response))


if __name__ == "__main__":
    unittest.main()
