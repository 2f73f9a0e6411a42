#!/usr/bin/env python3
"""A read is current, or says that it is not: at a follower, and at the last member of a cluster."""

import shlex
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient, Stream
from cluster import Cluster, binary, spawn, wait_until
from manual import blocks

TOPIC = "orders/new"
READS = [f"events/{TOPIC}?", f"events/{TOPIC}?order=desc&", f"events/{TOPIC}?from=group:g&", f"keys/{TOPIC}?"]
READS += ["topics?", f"topics/{TOPIC}?", "topics?prefix=none&", "defaults?", f"delayed/{TOPIC}?"]
READS += [f"ids/{TOPIC}?id=a&", "groups?", "groups/g?", "tokens?", "revocations?", "transactions?", "backup?"]


class CurrentReads(unittest.TestCase):
    def test_a_follower_reads_what_it_has_acknowledged(self):
        with Cluster(3) as cluster:
            client = cluster.follower().client
            for number in range(200):
                self.assertIn(client.publish(TOPIC, str(number), str(number), key="k").status, (200, 201))
                if number % 2 == 0:
                    self.assertEqual(client.get(f"/v1/keys/{TOPIC}?key=k").json()["offset"], number)
                else:
                    self.assertEqual(client.get(f"/v1/topics/{TOPIC}").json()["next_offset"], number + 1)

    def check_refused(self, response):
        self.assertEqual(response.status, 503, repr(response))
        self.assertEqual((response.json()["reason"], response.json()["safe_to_retry"]), ("stale", True))

    def test_the_last_member_serves_its_data_only_as_stale(self):
        with Cluster(3, start=False) as cluster, ThreadPoolExecutor(1) as pool:
            for broker in cluster:
                broker.extra = ["--stale-after-ms", "3000"]
            cluster.start_all()
            last = cluster.follower()
            client, poller = last.client, BrokerClient(last.http_port)
            self.addCleanup(poller.close)
            self.assertIn(client.publish(TOPIC, "kept", "a").status, (200, 201))
            self.assertEqual(client.request("PUT", "/v1/groups/g", f'{{"pattern":"{TOPIC}"}}').status, 201)
            long_poll = pool.submit(poller.get, f"/v1/events/{TOPIC}?from=1&wait=5m", timeout=60)
            for broker in cluster.others(last):
                broker.kill()
            self.check_refused(long_poll.result())
            wait_until(lambda: last.status()["leader"] is None, 30, "it knows no leader")
            for path in READS:  # without a wait, or the client would give up
                self.check_refused(client.get(f"/v1/{path}timeout=60s"))
            self.assertEqual(client.request("HEAD", f"/v1/events/{TOPIC}").status, 503)
            for path in READS:
                response = client.get(f"/v1/{path}consistency=stale")
                self.assertEqual((response.status, response.headers.get("weir-stale")), (200, "true"), path)
            for path in ("events/none?", "topics/none?", f"keys/{TOPIC}?key=none&", f"ids/{TOPIC}?id=none&"):
                response = client.get(f"/v1/{path}consistency=stale")
                self.assertEqual((response.status, response.headers.get("weir-stale")), (404, "true"), path)
            page = client.get(f"/v1/events/{TOPIC}?consistency=stale", headers={"Accept": "application/json"}).json()
            self.assertEqual(([event["data"] for event in page["events"]], page["stale"]), (["kept"], True))
            with Stream(last.http_port, f"/v1/events/{TOPIC}?from=earliest&follow=1&consistency=stale") as stream:
                self.assertEqual(stream.next_event()["data"], "kept")
            self.follow_the_guide(cluster, last)

    def follow_the_guide(self, cluster, last):
        def run(*words):
            return subprocess.run([binary(), *words], cwd=cluster.folder, capture_output=True, text=True, check=False)

        server = ["--server", last.http_address]
        self.assertEqual(run("get", TOPIC, "1", "--timeout", "1", *server).returncode, 3, "not 1, for no such event")
        commands, for_a_copy = blocks("guides/backup.md", "The last member")
        others = [["key", "get", TOPIC, "--stale"], ["topic", "ls", "--stale"], ["group", "info", "g", "--stale"]]
        ran = [run(*words, *server) for words in [shlex.split(line)[1:] for line in commands.splitlines()] + others]
        for each in ran:
            self.assertEqual((each.returncode, "stale" in each.stderr), (0, True), each)
        self.assertEqual(ran[0].stdout, f"{TOPIC} 0 a kept\n")
        with Cluster(1, start=False) as restored:
            done = run("restore", "last.backup", "--data", str(restored["n1"].data), "--node", "n1")
            self.assertEqual(done.returncode, 0, done)
            restored.start_all()
            self.assertEqual([event["data"] for event in restored.wait_for_leader().client.events(TOPIC)], ["kept"])

        last.restart()
        wait_until(last.status, 30, "it has restarted")
        stale = f"/v1/events/{TOPIC}?consistency=stale&timeout=100ms"
        wait_until(lambda: b"weir recover" in last.client.get(stale).body, 30, "a refusal that names the way out")
        last.kill()
        (cluster.folder / "last.backup").unlink()
        with Cluster(1, start=False) as beside:
            copy = beside["n1"]
            copy.name = last.name
            places = {"/var/lib/weir": str(last.data), "copy": str(copy.data), "n1": last.name, "weir": binary()}
            places |= {"127.0.0.1:7500": copy.http_address, "127.0.0.1:7501": copy.raft_address}
            *before, serve = ([places.get(word, word) for word in line.split()] for line in for_a_copy.splitlines())
            for words in before:
                subprocess.run(words, capture_output=True, check=True)
            copy.process = spawn(serve, copy.log, copy.env)
            beside.wait_for_leader()
            ran = [run(*shlex.split(line)[1:], "--server", copy.http_address) for line in commands.splitlines()]
            self.assertEqual(([each.returncode for each in ran], ran[0].stdout), ([0, 0], f"{TOPIC} 0 a kept\n"), ran)


if __name__ == "__main__":
    unittest.main(verbosity=2)
