#!/usr/bin/env python3
"""Ids, groups and retention work on packed events as they do on the log; removed events give their disk back; and a
broker that cannot pack slows its publishers (docs/design/packs.md)."""

import base64
import json
import random
import subprocess
import sys
import unittest
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import LOOPBACK, TIME_FACTOR, Cluster, binary, wait_until
from packing import LEFT_OVER, PACK_SOON, obstruct_packing, wait_until_packed
from releases import released_before_level_9

KIB = 1 << 10
SEGMENT_BYTES = 256 * KIB


class PackedBroker(unittest.TestCase):
    def start(self, *extra, segment_bytes=SEGMENT_BYTES, weir=None):
        self.cluster = self.enterContext(Cluster(1, start=False, weir=weir))
        self.broker = self.cluster["n1"]
        self.broker.extra = ["--segment-bytes", str(segment_bytes), *extra]
        self.client = self.broker.client
        self.noise = random.Random(1)
        self.restart()

    def restart(self):
        self.broker.restart()
        self.cluster.wait_for_leader()
        self.cluster.wait_for_level()
        wait_until(lambda: self.client.get("/readyz").status == 200, 30, "it is ready")

    def ask(self, method, path, body=None, status=200, **headers):
        headers = {"Content-Type": "application/json", **{name.replace("_", "-"): v for name, v in headers.items()}}
        answer = self.client.request(method, path, None if body is None else json.dumps(body), headers)
        self.assertEqual(answer.status, status, f"{method} {path}: {answer!r}")
        return answer.json() if answer.body else None

    def blob(self, topic, size=20 * KIB):
        """An event that cannot be compressed."""
        return {"topic": topic, "data_base64": base64.b64encode(self.noise.randbytes(size)).decode()}

    def offsets(self, topic):
        return [event["offset"] for event in self.client.events(topic)]

    def weir(self, *words):
        command = [binary(), *words, "--server", self.broker.http_address]
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout


class Ids(PackedBroker):
    def test_duplicates_claims_and_batch_keys_are_recognised_in_packs(self):
        self.start(*PACK_SOON)
        self.ask("PUT", "/v1/topics/paid", {"dedup": "forever"}, 201)
        paths = [f"/v1/events/{topic}?id=o-1&key=k{source}" for topic in ("a", "paid") for source in ("", "&source=s")]
        stored = {path: self.ask("POST", path, {"n": 1}, 201) for path in paths}
        batch = {"publish": [{"topic": "a", "data": 1}, {"topic": "b", "data": 2}]}
        results = self.ask("POST", "/v1/batch", batch, 201, Idempotency_Key='"b-1"')["results"]
        claims = {
            name: self.ask("PUT", f"/v1/ids/a?id={name}&owner=w", None, 201) for name in ("kept", "early", "late")
        }
        self.ask("DELETE", "/v1/ids/a?id=early&owner=w")
        self.ask("POST", "/v1/events/b", 3, 201)
        wait_until_packed([self.broker])
        self.ask("DELETE", "/v1/ids/a?id=late&owner=other", None, 409)
        self.ask("DELETE", "/v1/ids/a?id=late&owner=w")
        self.ask("POST", "/v1/events/b", 3, 201)
        wait_until_packed([self.broker])

        for _ in range(2):
            for path, first in stored.items():
                self.assertEqual(self.ask("POST", path, {"n": 1}), {**first, "duplicate": True})
                self.assertEqual(self.ask("POST", path, {"n": 2}, 422)["offset"], first["offset"])
                self.ask("POST", path.replace("key=k", "key=other"), {"n": 1}, 422)
                found = self.ask("GET", path.replace("events", "ids").replace("&key=k", ""))
                self.assertEqual((found["offset"], found["time"]), (first["offset"], first["time"]))
            again = self.ask("POST", "/v1/batch", batch, Idempotency_Key='"b-1"')["results"]
            self.assertEqual(again, [{**result, "duplicate": True} for result in results])
            self.ask("POST", "/v1/batch", {"publish": batch["publish"][:1]}, 422, Idempotency_Key='"b-1"')
            self.assertEqual(self.ask("PUT", "/v1/ids/a?id=kept&owner=other"), claims["kept"])
            self.ask("POST", "/v1/events/a?id=kept", 1, 409)
            for unknown in ("early", "late", "o-2"):
                self.ask("GET", f"/v1/ids/a?id={unknown}", None, 404)
            self.restart()
        for freed in ("early", "late"):
            self.ask("POST", f"/v1/events/a?id={freed}", 1, 201)
        self.assertIn(self.client.request("DELETE", "/v1/topics/a").status, (200, 204))
        self.ask("POST", paths[0], {"n": 2}, 201)

    def test_a_longer_window_brings_no_id_back(self):
        self.start()
        self.ask("PUT", "/v1/topics/a", {"dedup": "1s"}, 201)
        for name in ("log", "pack"):
            self.ask("POST", f"/v1/events/a?id={name}", 1, 201)

        def is_forgotten():
            self.ask("POST", "/v1/events/clock", 1, 201)  # log time moves only with entries
            return self.client.find_id("a", "pack").status == 404

        wait_until(is_forgotten, 20, "the window has passed", every_s=0.1)
        self.ask("PATCH", "/v1/topics/a", {"dedup": "1h"})
        self.assertEqual(self.ask("POST", "/v1/events/a?id=log", 2, 201)["offset"], 2)
        self.broker.extra += PACK_SOON
        self.restart()
        wait_until_packed([self.broker])
        self.assertEqual(self.ask("POST", "/v1/events/a?id=log", 2)["offset"], 2)
        self.assertEqual(self.ask("POST", "/v1/events/a?id=pack", 2, 201)["offset"], 3)


class Groups(PackedBroker):
    def test_groups_start_lag_and_give_up_in_packs(self):
        self.start(*PACK_SOON)
        for n in range(20):
            self.ask("POST", f"/v1/events/jobs/{n % 2}?id=j-{n}&key=k", {"n": n}, 201, Weir_H_Trace=f"t{n}")
            self.ask("POST", "/v1/batch", {"publish": [self.blob("other")]}, 201)
        events = self.client.get("/v1/events/jobs/*").lines()
        wait_until_packed([self.broker])
        self.ask("POST", "/v1/events/jobs/0", {"n": 20}, 201)

        time = events[12]["time"]
        first = next(n for n, event in enumerate(events) if event["time"] == time)
        settings = {"pattern": "jobs/*", "cursor": time, "max_deliveries": 1, "dead_letter": "dead"}
        self.ask("PUT", "/v1/groups/g", settings, 201)
        group = self.ask("GET", "/v1/groups/g")
        self.assertEqual((group["lag"], group["oldest"]), (21 - first, time))

        for _ in range(2):
            claim = self.ask("POST", "/v1/groups/g/claim?max=1&lease=1h&wait=20s")
            self.assertEqual(claim["events"], [events[first]])
            self.ask("POST", f"/v1/groups/g/nack?lease={claim['lease']}&reason=broken")
        (letter,) = wait_until(lambda: self.client.pull("dead", missing="empty").lines(), 20, "a dead letter")
        self.assertEqual((letter["data"], letter["key"]), ({"n": first}, "k"))
        self.assertEqual((letter["headers"]["trace"], letter["headers"]["dead-letter-id"]), (f"t{first}", f"j-{first}"))

        self.restart()
        done = []
        while len(done) < 20 - first:
            claim = self.ask("POST", "/v1/groups/g/claim?max=3&lease=1h&wait=20s")
            done += [event["data"]["n"] for event in claim["events"]]
            self.ask("POST", "/v1/groups/g/commit", {name: claim[name] for name in ("lease", "cursor")})
        self.assertEqual(done, list(range(first + 1, 21)))
        wait_until(lambda: self.ask("GET", "/v1/groups/g")["lag"] == 0, 20, "no lag")

        self.ask("PUT", "/v1/groups/g", {"offset": 2, "topic": "jobs/1"})
        self.assertEqual(self.ask("POST", "/v1/groups/g/claim?max=1")["events"], [events[5]])


class Retention(PackedBroker):
    def wait_for_packs_below(self, size):
        def on_disk():
            try:
                return sum(path.stat().st_size for path in self.broker.data.glob("gen-*/pack-*.wpk"))
            except FileNotFoundError:  # it was just removed
                return size

        wait_until(lambda: on_disk() < size, 60, lambda: f"packs of less than {size}, not {on_disk()}", every_s=0.05)

    def test_retention_and_removal_reach_into_packs_and_give_the_disk_back(self):
        self.start(*PACK_SOON)
        topics = ("count", "bytes", "age", "removed")
        for n in range(40):
            events = [*map(self.blob, topics), {"topic": "kept", "id": f"k-{n}", "data": n}]
            self.ask("POST", "/v1/batch", {"publish": events}, 201)
        wait_until_packed([self.broker])
        self.assertEqual(self.broker.metric("weir_packed_events"), 200)
        self.assertGreater(self.broker.metric("weir_disk_pack_bytes"), 160 * 20 * KIB)
        self.assertEqual(self.ask("GET", "/v1/topics/bytes")["bytes"], 40 * 20 * KIB)
        tails = {
            topic: self.client.read_all(topic, start) for topic, start in (("count", 37), ("bytes", 38), ("kept", 0))
        }

        self.ask("PATCH", "/v1/topics/count", {"retention": {"count": 3}})
        self.ask("PATCH", "/v1/topics/bytes", {"retention": {"bytes": "50KiB"}})
        self.ask("PATCH", "/v1/topics/age", {"retention": {"age": "1s"}})
        self.assertIn(self.client.request("DELETE", "/v1/topics/removed").status, (200, 204))
        expected = {"count": (37, 60 * KIB), "bytes": (38, 40 * KIB), "age": (40, 0), "kept": (0, 70)}

        def left():
            return {t["topic"]: (t["first_offset"], t["bytes"]) for t in self.ask("GET", "/v1/topics")["topics"]}

        wait_until(lambda: left() == expected, 30, left, every_s=0.05)
        self.wait_for_packs_below(LEFT_OVER + 300 * KIB)
        wait_until(lambda: self.broker.metric("weir_disk_log_bytes") < 1600 * KIB, 30, "the packed log is freed")
        self.restart()
        self.assertEqual({topic: self.client.read_all(topic) for topic in tails}, tails)
        self.assertEqual(self.ask("GET", "/v1/events/count?from=5", None, 410)["cause"], "retention")
        self.assertEqual(self.ask("POST", "/v1/events/kept?id=k-7", 7)["offset"], 7)
        self.assertEqual(self.ask("POST", "/v1/events/removed", 1, 201)["offset"], 40)
        self.assertEqual(self.offsets("removed"), [40])

        self.ask("POST", "/v1/batch", {"publish": [self.blob("kept") for _ in range(60)]}, 201)
        wait_until_packed([self.broker])
        for topic in (*topics, "kept"):
            self.assertIn(self.client.request("DELETE", f"/v1/topics/{topic}").status, (200, 204))
        self.wait_for_packs_below(LEFT_OVER)


class Operators(PackedBroker):
    def test_a_backup_outlasts_the_packing_of_what_it_has_yet_to_send(self):
        self.start(*PACK_SOON, segment_bytes=4096 * KIB)
        # More than the sockets hold, so that the broker waits inside the snapshot.
        for _ in range(4):
            self.ask("POST", "/v1/batch", {"publish": [self.blob("a", 1024 * KIB) for _ in range(3)]}, 201)
        wait_until_packed([self.broker])
        self.ask("POST", "/v1/events/tail", 1, 201)
        connection = self.enterContext(closing(HTTPConnection(LOOPBACK, self.broker.http_port, 30 * TIME_FACTOR)))
        connection.request("GET", "/v1/backup")
        backup = connection.getresponse()
        last_index = self.broker.status()["last_index"]

        for _ in range(3):
            self.ask("POST", "/v1/batch", {"publish": [self.blob("b", 1024 * KIB) for _ in range(3)]}, 201)
            wait_until_packed([self.broker])
        command = [binary(), "restore", "-", "--data", self.cluster.folder / "restored", "--node", "n1"]
        said = subprocess.run(command, input=backup.read(), capture_output=True, check=True).stdout
        self.assertIn(b" 13 events ", said)
        wait_until(lambda: self.broker.metric("weir_raft_first_index") > last_index, 30, "the log is let go")

    def test_packs_are_shown(self):
        self.start(*PACK_SOON)
        self.ask("POST", "/v1/events/a", 1, 201)
        wait_until_packed([self.broker])
        (pack,) = self.broker.data.glob("gen-*/pack-*.wpk")
        size = pack.stat().st_size
        metrics = self.broker.metrics()
        for name in ("weir_packs", "weir_packed_events", "weir_packs_built_total"):
            self.assertEqual(metrics[name], 1, name)
        self.assertEqual((metrics["weir_disk_pack_bytes"], metrics["weir_pack_written_bytes_total"]), (size, size))
        self.assertEqual(metrics["weir_erasure_waiting_seconds"], 0)
        (member,) = self.broker.status()["members"]
        self.assertEqual((member["packs"], member["pack_bytes"]), (1, size))
        self.assertGreater(member["disk_bytes"], size)
        log = self.weir("raft", "log")
        self.assertRegex(log, r"PACK +cut to \d+ ")
        self.assertNotIn("a/dup", log)
        self.assertIn("packing keeps up", self.weir("doctor"))
        self.assertIn(self.client.request("DELETE", "/v1/topics/a").status, (200, 204))
        wait_until(lambda: self.broker.metrics()["weir_erasure_waiting_seconds"] > 0, 20, "a removal waits")

    def fill_log(self, size):
        """Publishes this much, or until it is refused. Returns the last response."""
        for _ in range(size // (64 * KIB)):
            answer = self.client.publish("a", self.noise.randbytes(64 * KIB), content_type="application/octet-stream")
            if answer.status != 201:
                break
        return answer

    def fill_until_refused(self):
        answer = wait_until(lambda: (last := self.fill_log(64 * KIB)).status != 201 and last, 30, "a refusal", 0.02)
        problem = answer.json()
        self.assertEqual((answer.status, problem["type"]), (503, "urn:weir:problem:overloaded"), problem)
        self.assertTrue(problem["safe_to_retry"])
        self.assertIn("packing is behind", problem["detail"])

    def test_a_broker_that_cannot_pack_refuses_events_and_nothing_else(self):
        self.start("--pack-log-bytes", str(SEGMENT_BYTES))
        wait_until(lambda: self.broker.metric("weir_log_unpacked_bytes_max") == 5 * SEGMENT_BYTES, 20, "the bound")
        self.ask("POST", "/v1/events/b", 1, 201)
        obstacle = obstruct_packing(self.broker.data)
        self.fill_until_refused()
        self.assertGreater(self.broker.metric("weir_log_unpacked_bytes"), 5 * SEGMENT_BYTES)
        wait_until(lambda: self.broker.metric("weir_packs_pending") > 0, 20, "a pack is ordered")
        self.assertIn("of log to pack", self.weir("doctor"))
        trouble = wait_until(lambda: self.ask("GET", "/readyz").get("disk"), 30, "the failures show in its health")
        self.assertRegex(trouble, "packing keeps failing.*pack.new")
        self.assertEqual(self.broker.metric("weir_disk_failing"), 1)
        stored = self.offsets("a")
        claim = self.ask("POST", "/v1/groups/g/claim?topic=b")
        self.ask("POST", "/v1/groups/g/commit", {name: claim[name] for name in ("lease", "cursor")})
        self.assertIn(self.client.request("DELETE", "/v1/topics/b").status, (200, 204))

        obstacle.rmdir()
        wait_until(lambda: self.fill_log(64 * KIB).status == 201, 60, "events are taken again", every_s=0.05)
        self.assertEqual(self.offsets("a"), [*stored, len(stored)])
        self.assertNotIn("disk", self.ask("GET", "/readyz"))

    def test_one_write_beyond_the_bound_of_the_log_is_packed_without_another(self):
        self.start("--pack-log-bytes", str(SEGMENT_BYTES))
        wait_until(lambda: self.broker.metric("weir_log_unpacked_bytes_max") == 5 * SEGMENT_BYTES, 20, "the bound")
        events = [{"data": "x" * SEGMENT_BYTES}] * 8
        self.assertEqual(self.client.publish_lines("a", events).status, 201)
        wait_until(lambda: self.broker.metric("weir_packed_events") == len(events), 20, "they are packed")
        wait_until(lambda: self.client.publish("a", "x").status == 201, 20, "events are taken", every_s=0.05)

    def test_a_long_log_from_below_the_level_of_packs_does_not_stop_publishers(self):
        self.start("--pack-log-bytes", str(SEGMENT_BYTES), "--hold-level", "4", weir=released_before_level_9())
        self.assertEqual(self.fill_log(8 * SEGMENT_BYTES).status, 201)
        self.assertEqual(self.broker.metric("weir_log_unpacked_bytes_max"), 0)
        del self.broker.extra[-2:]
        self.broker.weir = binary()
        self.restart()
        wait_until(lambda: self.broker.metric("weir_log_unpacked_bytes_max") > 0, 20, "there is a bound")
        self.assertEqual(self.fill_log(SEGMENT_BYTES).status, 201)
        wait_until(lambda: self.broker.metric("weir_log_unpacked_bytes_max") == 5 * SEGMENT_BYTES, 60, "it has shrunk")


if __name__ == "__main__":
    unittest.main()
