#!/usr/bin/env python3
"""What clients and operators see of the bucket: 503 and waiting streams in an outage, the status in each of its forms,
giving up a lost pack, and cursors after a restore."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import Answer, Stream, Unreachable
from bucket_case import NO_CACHES, BucketCase
from cluster import LOOPBACK, Broker, binary, wait_until
from commands import weir
from evicting import Noise, bucket_of, problem_of, wait_until_evicted, wait_until_safe
from mirroring import mirror_once, stored
from s3_stand_in import StandIn
from websocket_client import WebSocket

ROOT = Path(__file__).resolve().parents[3]
sys.path[:0] = [str(ROOT / "clients/python")]
import weir as python_client  # noqa: E402  (the path comes first)
from browser import Browser, serving  # noqa: E402

PAGE = """<!doctype html><title>weir</title><script type="module">
const broker = new URLSearchParams(location.search).get("broker");
window.heard = {};
for (const topic of ["quiet", "busy"]) {
  const said = (heard[topic] = []);
  const source = new EventSource(`http://${broker}/v1/events/${topic}?from=earliest`);
  source.onmessage = (message) => said.push(JSON.parse(message.data).data);
  source.addEventListener("problem", (message) => said.push(JSON.parse(message.data).status));
  source.onerror = () => source.readyState === EventSource.CLOSED && said.push("closed");
}
</script>"""
FOLLOWER_IN_JAVASCRIPT = f"""
import {{connect}} from "{(ROOT / "clients/js/weir.js").as_uri()}";
const weir = connect({{servers: [process.argv[1]]}});
for await (const event of weir.subscribe("quiet", {{from: "earliest"}})) console.log(event.cursor);
"""


class EdgeCase(BucketCase):
    def setUp(self) -> None:
        self.server = self.enterContext(StandIn())

    def new_browser(self) -> Any:
        return self.enterContext(Browser(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))))

    def publish(self, broker: Broker, topic: str, text: str) -> Any:
        response = broker.client.publish(topic, text)
        self.assertEqual(response.status, 201, response)
        return response.json()

    def check_unavailable(self, response: Answer) -> None:
        self.assertEqual((response.status, problem_of(response)), (503, "bucket-unavailable"), response)
        self.assertEqual((response.headers["retry-after"], response.json()["safe_to_retry"]), ("1", True))

    def stop_bucket(self, broker: Broker, noise: Noise) -> None:
        self.server.stop()
        self.check_unavailable(noise.read_page(broker))

    def doctor_on_bucket(self, broker: Broker) -> list[str]:
        line = [binary(), "doctor", "--server", broker.http_address, "-o", "json"]
        report = json.loads(subprocess.run(line, capture_output=True, timeout=60, cwd=broker.data.parent).stdout)
        return [f"{one['verdict']}: {one['text']}" for one in report["checks"] if one["check"] == "bucket"]


class Outage(EdgeCase):
    def test_requests_get_503_and_streams_wait(self) -> None:
        cluster = self.started(1, **NO_CACHES, limit_heartbeat_ms="200", pack_after=None)
        (broker,) = cluster
        self.ask(cluster, "PUT", "/v1/groups/dying", {"pattern": "jobs", "max_deliveries": 1, "dead_letter": "dead"})
        broker.client.publish("jobs", "x" * 1000, key="k")
        for _ in ("first delivery", "redelivery"):
            lease = self.ask(cluster, "POST", "/v1/groups/dying/claim?wait=20s")["lease"]
            self.ask(cluster, "POST", "/v1/groups/dying/nack", {"lease": lease})
        wait_until(lambda: broker.client.pull("dead").status == 200, 30, "the dead letter is stored")
        noise = Noise("noise")
        noise.publish(broker, 10)
        middle = self.publish(broker, "clock", "now")["time"]
        noise.publish(broker, 10)
        # One pack has all, because a time between two packs is found without their events.
        self.ask(cluster, "POST", "/v1/cluster/purge?timeout=9s")
        wait_until_evicted(cluster, noise.total_bytes)
        self.ask(cluster, "PUT", "/v1/groups/workers", {"pattern": "noise", "max_deliveries": 1, "dead_letter": "dead"})
        end = broker.client.request("HEAD", "/v1/events/noise").headers["weir-cursor"]
        self.stop_bucket(broker, noise)

        for method, path, body in (
            ("GET", "/v1/events/noise", None),
            ("GET", "/v1/events/noise?from=5&wait=10s", None),
            ("GET", "/v1/events/**?limit=5", None),
            ("GET", "/v1/events/noise?from=-3", None),
            ("GET", f"/v1/events/noise?until={end}", None),
            ("GET", "/v1/events/jobs?from=state", None),
            ("GET", "/v1/events/jobs?key=k&from=-1", None),
            ("GET", "/v1/keys/jobs?key=k", None),
            ("POST", "/v1/groups/workers/claim?claim_id=c", None),
            ("POST", "/v1/groups/dying/replay", None),
            ("PUT", "/v1/groups/at-offset", json.dumps({"pattern": "noise", "offset": 5})),
            ("PUT", "/v1/groups/at-time", json.dumps({"pattern": "noise", "cursor": middle})),
        ):
            with self.subTest(path):
                self.check_unavailable(broker.client.request(method, path, body))

        path = f"/v1/events/noise?follow=1&data=base64&from=earliest&until={end}"
        streams = [self.enterContext(Stream(broker.http_port, path, sse=sse)) for sse in (False, True)]
        socket = self.enterContext(WebSocket(broker.http_port))
        socket.send_json({"op": "sub", "sid": 1, "topic": "noise", "from": "earliest", "until": end, "data": "base64"})
        self.assertEqual(socket.next_json()["op"], "subscribed")
        for stream in streams:
            for _ in range(10):
                self.assertRegex(stream.line(), rb"^(|:|retry: .*|id: .*)$", "only heartbeats")
        self.publish(broker, "local", "new")
        socket.send_json({"op": "sub", "sid": 2, "topic": "local", "from": "latest"})
        self.assertEqual([socket.next_json()["sid"] for _ in ("subscribed", "caught-up")], [2, 2])

        self.server.start()
        for stream in streams:
            noise.check_stream(stream)
        for offset in range(noise.count):
            noise.check_event(socket.next_json(), offset)
        self.assertEqual(socket.next_json()["op"], "finished")
        claim = self.ask(cluster, "POST", "/v1/groups/workers/claim?claim_id=c")
        self.assertEqual(claim["events"][0]["offset"], 0)

    def test_a_lease_whose_events_cannot_be_read_is_given_back(self) -> None:
        cluster = self.new_cluster(3, **NO_CACHES, bucket_keep_local="1h")
        evicting = cluster["n3"]
        evicting.extra = self.flags(**NO_CACHES)
        self.start(cluster)
        cluster.make_leader(cluster["n1"])
        noise = Noise("noise")
        noise.publish(cluster["n1"], 20)
        wait_until_evicted([evicting], noise.total_bytes)
        self.stop_bucket(evicting, noise)
        path = "/v1/groups/g/claim?topic=noise&max=1&lease=1h"
        self.check_unavailable(evicting.client.request("POST", f"{path}&claim_id=c"))
        wait_until(lambda: not self.ask(cluster, "GET", "/v1/groups/g")["leases"], 30, "the lease has ended")
        claim = cluster["n1"].client.request("POST", f"{path}&wait=20s").json()
        self.assertEqual(claim["events"][0]["offset"], 0)

    def test_a_transfer_of_all_events_ends_as_incomplete(self) -> None:
        cluster = self.started(1, **NO_CACHES, limit_stalled_write_ms="1000")
        (broker,) = cluster
        noise = self.evicted(cluster, count=100)
        first = {key for key in self.server.objects() if "/packs/" in key}
        self.evicted(cluster, noise)
        for key in self.server.objects():
            if "/packs/" in key and key not in first:
                self.server.delete(key)
        with Stream(broker.http_port, "/v1/events/noise?data=base64") as stream:
            self.assertEqual(stream.status, 200)
            for offset in range(90):
                noise.check_event(stream.next_event(), offset)
            with self.assertRaisesRegex(Unreachable, "IncompleteRead|ended"):
                stream.take(30)
            self.assertEqual([said["type"] for _, said in stream.controls], ["urn:weir:problem:bucket-unavailable"])
        cut = subprocess.run(["curl", "-s", f"http://{broker.http_address}/v1/events/noise"], capture_output=True)
        self.assertEqual(cut.returncode, 18, "partial file")

    def test_readers_that_hang_in_the_bucket_do_not_hold_up_others(self) -> None:
        cluster = self.started(1, **NO_CACHES, net_threads="1")
        (broker,) = cluster
        noise = self.evicted(cluster)
        self.server.fault("hold_before", "GET", "/packs/")
        path = "/v1/events/noise?follow=1&from=earliest&data=base64"
        streams = [self.enterContext(Stream(broker.http_port, path)) for _ in range(6)]
        wait_until(self.server.held, 30, "a download hangs")
        self.publish(broker, "local", "new")
        self.assertEqual(json.loads(broker.client.pull("local").body)["data"], "new")
        self.assertEqual(bucket_of(broker)["failures"], 0, "it was served before the download timed out")
        self.server.heal()
        for stream in streams:
            noise.check_stream(stream)


class Status(EdgeCase):
    def test_status_metrics_and_commands_follow_an_outage(self) -> None:
        cluster = self.started(3, **NO_CACHES)
        noise = self.evicted(cluster)
        wait_until_safe(cluster.brokers)
        follower = cluster.follower()
        noise.check_served(follower)
        bucket, metrics = bucket_of(follower), follower.metrics()
        self.assertEqual((bucket["down"], bucket["trouble"], bucket["bad_packs"]), (False, None, []))
        self.assertGreaterEqual(min(bucket["evicted_bytes"], bucket["fetched_bytes"]), noise.total_bytes)
        for name in ("stored_packs", "waiting_packs", "waiting_bytes", "evicted_packs", "evicted_bytes", "cache_bytes"):
            self.assertEqual(metrics[f"weir_bucket_{name}"], bucket[name], name)
        for name in ("uploaded_bytes", "fetched_bytes", "failures", "repaired_objects", "deleted_objects", "sweeps"):
            self.assertGreaterEqual(metrics[f"weir_bucket_{name}_total"], bucket[name], name)
        members = follower.client.get("/v1/cluster?all=true").json()["members"]
        self.assertEqual(sorted("safe_age_ms" in member["bucket"] for member in members), [False, False, True])
        self.assertRegex(self.doctor_on_bucket(follower)[0], r"^ok: n\d has \d+ of \d+ packs .* would reach log entry")
        self.assertRegex(weir("purge", "--server", follower.http_address, "-o", "table"), r"let go of it by 20\d\d-")
        browser = self.new_browser()
        browser.open(f"http://{follower.http_address}/ui/#cluster")
        browser.wait_for_text("main", r"A restore from the bucket would reach log entry \d+.* works .*B in \d+ pack")

        self.stop_bucket(follower, noise)
        ready = follower.client.get("/readyz")
        self.assertEqual(ready.status, 200)
        self.assertIn("the bucket is down", " ".join(ready.json()["warnings"]))
        self.assertEqual(follower.metrics()["weir_bucket_down"], 1)
        complaint = f"{follower.name} cannot read evicted events: "
        self.assertIn(complaint, weir("cluster", "status", "--server", follower.http_address, "-o", "table"))
        self.assertIn(f"care: {complaint}", " ".join(self.doctor_on_bucket(follower)))
        browser.wait_for_text("main", "down: evicted events cannot be read")
        self.publish(follower, "local", "not safe")
        wait_until(lambda: any(bucket_of(one).get("safe_age_ms") for one in cluster), 30, "an entry is not safe")

        self.server.start()
        wait_until(lambda: not bucket_of(follower)["down"], 30, "the bucket is back")
        follower.extra = []
        follower.restart()
        wait_until(follower.status, 30, "it has started without a bucket")
        wait_until(lambda: "bucket" in follower.status(), 30, "it has counted its evicted packs")
        self.assertIn(f"care: {complaint}this node has evicted packs", " ".join(self.doctor_on_bucket(follower)))

    def test_a_lost_pack_is_given_up(self) -> None:
        cluster = self.started(1, **NO_CACHES)
        (broker,) = cluster
        noise = self.evicted(cluster)
        key = max((key for key in self.server.objects() if "/packs/" in key), key=self.server.objects().get)
        pack, lost = int(key.split("/")[-1].split("-")[0]), noise.count
        self.evicted(cluster, noise)

        def give_up(*words: str, code: int) -> str:
            return str(weir("give-up", pack, "--server", broker.http_address, "-o", "table", *words, code=code))

        self.assertIn("it is not lost", give_up("--yes", code=1))
        self.server.delete(key)
        self.check_unavailable(noise.read_page(broker))
        wait_until(lambda: bucket_of(broker)["bad_packs"] == [pack], 30, "the pack is reported")
        self.assertIn(f"no good object for pack {pack};", " ".join(self.doctor_on_bucket(broker)))
        self.assertIn(f"pack {pack} is missing or wrong", broker.client.get("/readyz").body.decode())
        path = f"/v1/cluster/packs/{pack}/give-up"
        for wrong, body in ((f"{path}?dry_run=maybe", None), (f"{path}?dryrun=1", None), (path, '{"dry_run":true}')):
            self.assertEqual(broker.client.request("POST", wrong, body).status, 400, wrong)
        self.assertEqual(broker.client.request("POST", "/v1/cluster/packs/-1/give-up").status, 400)
        self.assertIn(f"giving up pack {pack} loses {lost} events of 1 topic: noise", give_up(code=1))
        self.check_unavailable(noise.read_page(broker))

        with Stream(broker.http_port, "/v1/events/noise?follow=1&from=earliest&data=base64") as waiting:
            self.assertIn(f"gave up pack {pack} and {lost} events", give_up("--yes", code=0))
            noise.check_event(waiting.next_event(), lost)
            self.assertEqual([name for name, _ in waiting.controls], ["gap"])
        self.assertEqual(problem_of(noise.read_page(broker)), "gap")
        wait_until(lambda: bucket_of(broker)["bad_packs"] == [], 30, "the pack is no longer reported")


class Restores(EdgeCase):
    def restore_in_place(self, cluster: Any) -> None:
        """The bucket was stopped at the cut."""
        (broker,) = cluster
        cluster_id = broker.status()["cluster_id"]
        broker.kill()
        broker.wipe()
        self.server.start()
        self.restore(cluster_id, cluster)
        self.start(cluster)

    def cut(self, broker: Broker) -> None:
        wait_until_safe([broker])
        self.server.stop()

    def test_a_browser_resumes_unless_it_has_seen_what_is_lost(self) -> None:
        pages = self.enterContext(serving({"/": PAGE}))
        origin = f"http://{LOOPBACK}:{pages.server_port}"
        cluster = self.started(1, http_origins=origin)
        (broker,) = cluster
        self.publish(broker, "quiet", "before")
        self.publish(broker, "busy", "before")
        browser = self.new_browser()
        browser.open(f"{origin}/?broker={broker.http_address}")

        def hear(**wanted: list[Any]) -> None:
            script = "return window.heard"
            wait_until(lambda: browser.run(script) == wanted, 60, lambda: f"{wanted}: {browser.run(script)}", 0.05)

        hear(quiet=["before"], busy=["before"])
        self.cut(broker)
        self.publish(broker, "busy", "lost")
        hear(quiet=["before"], busy=["before", "lost"])
        self.restore_in_place(cluster)
        self.publish(broker, "quiet", "after")
        self.publish(broker, "busy", "after")
        hear(quiet=["before", "after"], busy=["before", "lost", 410, "closed"])

    def test_the_clients_and_the_mirror_continue(self) -> None:
        cluster, target = self.started(1), self.new_cluster(1)
        (broker,) = cluster
        target["n1"].extra = []
        self.start(target)
        before = self.publish(broker, "quiet", "before")["cursor"]
        followers = [
            self.follower(
                binary(), "sub", "quiet", "--from", "earliest", "-o", "ndjson", "--server", broker.http_address
            ),
            self.follower("node", "--input-type=module", "-e", FOLLOWER_IN_JAVASCRIPT, f"http://{broker.http_address}"),
        ]
        client = self.enterContext(python_client.Client(broker.http_address))
        events = iter(self.enterContext(client.subscribe("quiet", from_="earliest")))

        def check_all_get(cursor: str) -> None:
            self.assertEqual(next(events).cursor, cursor)
            for follower in followers:
                self.assertIn(cursor, follower.stdout.readline())

        check_all_get(before)
        self.assertEqual(mirror_once("quiet", cluster, target).returncode, 0)
        self.cut(broker)
        self.publish(broker, "busy", "lost")
        self.assertEqual(mirror_once("busy", cluster, target, "--name", "ahead").returncode, 0)
        self.restore_in_place(cluster)
        after = self.publish(broker, "quiet", "after")["cursor"]
        self.assertNotEqual(after.split(".")[0], before.split(".")[0])
        check_all_get(after)
        self.assertEqual(mirror_once("quiet", cluster, target).returncode, 0)
        self.assertEqual(len(stored(target, "quiet")), 2)
        ahead = mirror_once("busy", cluster, target, "--name", "ahead")
        self.assertEqual(ahead.returncode, 1)
        self.assertIn("that a restore has lost", ahead.stderr)

    def follower(self, *command: Any) -> Any:
        process = self.enterContext(
            subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        )
        self.addCleanup(process.kill)
        return process

    def test_each_place_that_takes_a_cursor(self) -> None:
        cluster = self.started(1)
        (broker,) = cluster
        for text in "abc":
            old = self.publish(broker, "jobs", text)["cursor"].split(".")[0]
        claim = self.ask(cluster, "POST", "/v1/groups/leased/claim?topic=jobs&max=1&lease=1h")
        tag = broker.client.request("HEAD", "/v1/events/jobs").headers["etag"]
        self.ask(cluster, "PUT", "/v1/groups/g", {"pattern": "jobs"})
        self.cut(broker)
        self.publish(broker, "jobs", "lost")
        self.restore_in_place(cluster)
        stale = broker.client.request("POST", "/v1/events/jobs", "d", {"If-Match": tag})
        self.assertEqual(problem_of(stale), "expectation-failed")
        new = self.publish(broker, "jobs", "d")["cursor"].split(".")[0]
        socket = self.enterContext(WebSocket(broker.http_port))

        def statuses(cursor: str) -> list[int]:
            commit = {"group": "g", "cursor": cursor}
            responses = [
                broker.client.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
                for method, path, body in (
                    ("GET", f"/v1/events/jobs?from=after:{cursor}", None),
                    ("PUT", "/v1/groups/g", {"cursor": cursor}),
                    ("POST", f"/v1/groups/g/commit?cursor={cursor}", None),
                    ("POST", "/v1/batch", {"commit": commit}),
                    ("POST", f"/v1/groups/other/claim?topic=jobs&from=after:{cursor}&max=1", None),
                )
            ]
            socket.send_json({"op": "commit", "rid": 1, **commit})
            socket.send_json({"op": "sub", "sid": 1, "topic": "none", "from": f"after:{cursor}", "credit": 0})
            frames = [socket.next_json(), socket.next_json()]
            if any(frame["op"] == "subscribed" for frame in frames):
                socket.send_json({"op": "unsub", "sid": 1})
            return [one.status for one in responses] + [frame.get("problem", {}).get("status", 200) for frame in frames]

        for cursor in (f"{old}.3", f"{old}.1~3", f"{old}.3_1"):
            self.assertLessEqual(set(statuses(cursor)), {200, 204}, cursor)
        for cursor in (f"{old}.4", f"{old}.1~4", f"{old}.4_1", f"{old}.s4_1", "eaaaaaaaa.1"):
            self.assertEqual(set(statuses(cursor)), {410}, cursor)
        page = broker.client.pull("jobs", f"after:{old}.1", until=f"{old}.3")
        self.assertEqual([json.loads(line)["data"] for line in page.body.splitlines()], ["b", "c"])
        self.assertEqual(page.headers["weir-cursor"], f"{new}.3")
        self.assertIn(f"only up to {old}.3;", broker.client.pull("jobs", until=f"{old}.4").json()["detail"])
        late = broker.client.request(
            "POST", f"/v1/groups/leased/commit?lease={claim['lease']}&cursor={claim['cursor']}"
        )
        self.assertEqual(problem_of(late), "lease-lost")

        self.cut(broker)
        self.restore_in_place(cluster)
        found = [broker.client.pull("jobs", f"after:{one}").status for one in (f"{old}.3", f"{old}.4", f"{new}.4")]
        self.assertEqual(found, [200, 410, 200], "after a second restore")

    def test_a_backup_that_refers_is_restored_with_the_bucket(self) -> None:
        cluster, drill = self.started(1), self.new_cluster(1, bucket_read_only="true")
        noise = self.evicted(cluster, count=100)
        self.evicted(cluster, noise, 100)
        file = cluster.folder / "small.backup"
        weir("backup", "--refer", file, "--server", cluster["n1"].http_address)
        self.assertLess(file.stat().st_size, noise.total_bytes)
        weir("restore", file, "--refer", "--data", drill["n1"].data, "--node", "n1", *self.server.flags)
        broker = self.start(drill)
        noise.check_served(broker)
        self.assertEqual((bucket_of(broker)["read_only"], "safe_index" in bucket_of(broker)), (True, False))
        self.assertEqual(self.objects_of(broker.status()["cluster_id"]), set())


if __name__ == "__main__":
    unittest.main()
