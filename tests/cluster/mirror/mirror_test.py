#!/usr/bin/env python3
"""`weir mirror` between single brokers: what it copies, where it stops, and what it says."""

import base64
import json
import subprocess
import sys
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import manual
from cluster import Cluster, binary, wait_until
from mirroring import CHECKPOINTS, Relay, check_equal, mirror_once, servers, stored
from releases import released
from two_clusters import BOUND_S, TwoClusters, client, numbered


class Copying(TwoClusters):
    def test_copies_keep_every_byte_and_the_order_across_topics(self):
        odd = [
            {"id": 'a "quoted" \\ id', "source": "/shop", "key": "Größe\n", "headers": {"x": '"\\'}, "data": {"a": 1}},
            {"data_base64": base64.b64encode(b' {\r\n"n": 1.0E400 }\n').decode(), "content_type": "application/json"},
            {"data_base64": base64.b64encode(bytes(range(256))).decode()},
            {"data": "", "content_type": "text/plain; charset=latin1"},
            {"data": None, "headers": {"created": "by the publisher"}},
        ]
        for event in odd:
            for topic in ("shop/a", "other", "shop/b/c"):
                self.publish(topic, [event])
        cloud_event = {"specversion": "1.0", "id": "1", "source": "/s", "type": "t", "rank": 7}
        response = client(self.source).publish("shop/a", json.dumps(cloud_event), None, "application/cloudevents+json")
        self.assertEqual(response.status, 201)
        self.publish("other", numbered(0, 1))
        self.assertEqual(self.once("shop/**")["copied"], 11)
        self.check_copy("shop/**")
        original, copy = stored(self.source)[0], stored(self.target)[0]
        added = {"created": original["time"], "weir-mirrored-from": original["cursor"].split(".")[0]}
        self.assertEqual(copy["headers"], {**original["headers"], **added})

    def test_events_at_the_limits_of_headers_pass_several_mirrors(self):
        many = {f"h{number}": "" for number in range(64)}
        raw = [{"name": "A", "value": None}] * 64
        full = [{"headers": many}, {"headers": {"h": "x" * 16383}}, {"headers": {"created": "x" * 16377}}]
        self.publish("jobs", [{**event, "data": 1} for event in full])
        self.publish("records", [{"raw_headers": raw, "data": 1}])
        third = self.enterContext(Cluster(1))
        self.once("**")
        self.assertEqual(mirror_once("**", self.target, third).returncode, 0)
        check_equal(stored(self.source, "jobs"), stored(third, "jobs"))
        self.assertEqual(stored(third, "records")[0]["raw_headers"][:64], raw)

    def test_events_keep_their_partitions_where_both_sides_have_as_many(self):
        for topic, counts in {"same": (3, 3), "more": (1, 3)}.items():
            for cluster, count in zip((self.source, self.target), counts):
                self.set_topic(cluster, topic, {"partitions": count})
        for event in numbered(0, 6):
            self.publish("same", [event])
        self.publish("more", [{"key": key, "data": 1} for key in "fab"])
        self.once("*")
        check_equal(stored(self.source, "same"), stored(self.target, "same"))
        self.assertEqual([event.get("partition", 0) for event in stored(self.target, "more")], [0, 1, 2])

    def test_a_second_run_copies_only_what_is_new(self):
        self.assertEqual(self.once("jobs")["copied"], 0)
        for total in (3000, 6000):
            self.publish("jobs", numbered(total - 3000, 3000))
            self.assertEqual([self.once("jobs")["copied"] for _ in range(2)], [total, total])
        self.check_copy()

    def test_brokers_of_the_last_release_serve_as_source_and_target(self):
        self.source, self.target = (self.enterContext(Cluster(1, weir=released())) for _ in range(2))
        self.assertEqual(self.once("jobs")["copied"], 0)
        self.publish("jobs", numbered(0, 10))
        self.assertEqual([self.once("jobs")["copied"] for _ in range(2)], [10, 10])
        self.check_copy()

    def test_a_mirror_that_starts_at_the_end_remembers_where_that_was(self):
        self.publish("jobs", numbered(0, 5))
        self.once("jobs", "--start", "latest")
        self.publish("jobs", numbered(5, 2))
        self.once("jobs", "--start", "latest")
        check_equal(stored(self.source)[5:], stored(self.target))

    def test_a_start_in_the_future_stores_no_checkpoint(self):
        self.publish("jobs", numbered(0, 5))
        self.assertIsNone(self.once("jobs", "--start", "2999-01-01")["cursor"])
        self.assertEqual(self.target.brokers[0].status()["position"], 0)

    def test_the_default_retention_of_the_target_spares_the_checkpoint(self):
        self.publish("jobs", numbered(0, 5))
        self.restart(self.target, "--retention-age", "1s")
        self.once("jobs")
        get = client(self.target).get  # a read of the events would end with 410 if they were removed during it
        wait_until(lambda: not get("/v1/topics/jobs").json().get("events"), 60, "retention removes them", every_s=0.1)
        self.assertEqual(self.once("jobs")["copied"], 5)
        self.assertEqual(stored(self.target), [])

    def test_requests_shrink_to_the_limits_of_the_target(self):
        self.restart(self.target, "--limit-batch-events", "10")
        self.publish("jobs", numbered(0, 100))
        self.once("jobs")
        self.check_copy()

    def test_ids_that_the_target_has_are_counted_as_duplicates(self):
        events = [{"id": str(number), "data": number} for number in range(4)]
        self.publish("jobs", events)
        self.publish("jobs", events[:3], self.target)
        self.assertEqual(self.once("jobs")["duplicates"], 3)
        self.assertEqual([event["id"] for event in stored(self.target)], ["0", "1", "2", "3"])

    def test_a_ring_brings_no_event_back_and_comes_to_rest(self):
        ring = [self.source, self.target, self.enterContext(Cluster(1))]
        mirrors = [self.start("**", source=ring[number - 1], target=ring[number]) for number in range(3)]
        for number, cluster in enumerate(ring):
            self.publish(f"from/{number}", numbered(0, 10), cluster)
        for mirror in mirrors:
            mirror.wait_until_copied(20)

        def is_at_rest():
            before = [cluster.brokers[0].status()["position"] for cluster in ring]
            for mirror in mirrors:
                mirror.wait_for(lambda report: report["lag_ms"] == 0, "it is idle")
            return before == [cluster.brokers[0].status()["position"] for cluster in ring]

        wait_until(is_at_rest, 30, "no checkpoint causes another")
        for number, origin in enumerate(ring):
            for cluster in ring:
                check_equal(stored(origin, f"from/{number}"), stored(cluster, f"from/{number}"))

    def test_the_lag_grows_while_either_side_is_down(self):
        mirror = self.start("jobs")
        mirror.wait_until_copied(0)
        self.source.brokers[0].kill()
        mirror.wait_for(lambda report: report["lag_ms"] > 1500, "the source is missed")
        self.restart(self.source)
        mirror.wait_for(lambda report: report["lag_ms"] == 0, "it is idle")
        mirror.kill()

        mirror = self.start("jobs", "--timeout", "2")
        mirror.wait_until_copied(0)
        self.target.brokers[0].kill()
        self.publish("jobs", numbered(0, 5))
        mirror.wait_for(lambda report: report["lag_ms"] > 1500 and report["copied"] == 0, "the target is missed")
        self.restart(self.target)
        mirror.wait_until_copied(5)
        mirror.wait_for(lambda report: report["lag_ms"] == 0, "it is idle")
        self.check_copy()


class Fencing(TwoClusters):
    def test_a_batch_whose_response_is_lost_is_stored_once(self):
        responses = []

        def lose_every_other(forward):
            responses.append(forward())
            return responses[-1] if len(responses) % 2 == 0 else None

        mirror = self.start("jobs", target=Relay(self, self.target.brokers[0], lose_every_other).address)
        for total in (5, 10, 15):
            self.publish("jobs", numbered(total - 5, 5))
            mirror.wait_until_copied(total)
        self.assertIn(412, [response.status for response in responses])
        self.check_copy()

    def test_the_last_batch_of_a_killed_mirror_may_overtake_its_successor(self):
        self.once("jobs")
        self.publish("jobs", numbered(0, 5))
        held = []
        holding = Relay(self, self.target.brokers[0], held.append)
        killed = self.start("jobs", target=holding.address)
        wait_until(lambda: held, 30, "the first mirror sends its batch")
        killed.kill()
        late = []

        def after_the_late_one(forward):
            late.append(held[0]().status)
            return forward()

        successor = self.start("jobs", target=Relay(self, self.target.brokers[0], after_the_late_one).address)
        self.publish("jobs", numbered(5, 5))
        successor.wait_until_copied(10)
        self.assertEqual(late[0], 201)
        self.check_copy()

    def test_of_two_mirrors_one_stops(self):
        mirrors = [self.start("jobs") for _ in range(2)]
        published = []

        def stopped():
            published.append(self.publish("jobs", numbered(len(published), 1)))
            return [mirror for mirror in mirrors if mirror.process.poll() is not None]

        (loser,) = wait_until(stopped, 60, "a mirror stops", every_s=0.02)
        self.assertEqual(loser.process.returncode, 1)
        self.assertIn("another process runs the mirror 'default'", loser.text())
        mirrors.remove(loser)
        mirrors[0].wait_until_copied(len(published))
        self.check_copy()

    def test_two_new_mirrors_cannot_both_begin(self):
        self.publish("jobs", numbered(0, 5))
        waits, may_go = threading.Event(), threading.Event()

        def second(forward):
            waits.set()
            may_go.wait(BOUND_S)
            return forward()

        slow = self.start("jobs", target=Relay(self, self.target.brokers[0], second).address)
        self.assertTrue(waits.wait(BOUND_S))
        self.once("jobs")
        may_go.set()
        slow.wait_until_copied(5)
        self.check_copy()

    def test_a_restored_target_gets_again_what_it_has_lost(self):
        broker, backup = self.target.brokers[0], self.target.folder / "all.backup"
        self.publish("jobs", numbered(0, 5))
        self.once("jobs")
        backup.write_bytes(broker.client.get("/v1/backup").body)
        mirror = self.start("jobs")
        self.publish("jobs", numbered(5, 5))
        mirror.wait_until_copied(10)
        broker.kill()
        broker.wipe()
        restore = [binary(), "restore", backup, "--data", broker.data, "--node", broker.name]
        subprocess.run(restore, check=True, capture_output=True)
        self.restart(self.target)
        self.publish("jobs", numbered(10, 5))
        mirror.wait_until_copied(15)
        self.check_copy()


class Stopping(TwoClusters):
    def lose_events(self):
        self.publish("shop/short", numbered(0, 8))
        self.publish("shop/short", numbered(8, 2))
        self.set_topic(self.source, "shop/short", {"retention": {"count": 2}})
        get = client(self.source).get
        wait_until(lambda: get("/v1/topics/shop/short").json()["events"] == 2, 30, "retention runs", every_s=0.1)

    def test_it_stops_at_a_gap_unless_told_to_skip_it(self):
        self.once("shop/**")
        self.publish("shop/long", numbered(0, 3))
        self.lose_events()
        for _ in range(2):
            self.assertIn("shop/short", self.fails(1, "--skip-gaps", "shop/**", self.source, self.target))
        self.assertEqual(stored(self.target, "shop/short"), [])
        self.once("shop/**", "--skip-gaps")
        self.once("shop/**")
        self.check_copy()

    def test_events_removed_before_its_first_start_are_no_gap(self):
        self.publish("shop/long", numbered(0, 3))
        self.lose_events()
        self.once("shop/**")
        self.check_copy()

    def test_they_are_none_either_if_its_first_copy_is_interrupted(self):
        self.restart(self.target, "--limit-event-bytes", "1KiB")
        self.publish("shop/long", [{"data": 1}, {"data": "x" * 2000}, {"data": 3}])
        self.lose_events()
        self.fails(1, "offset 1 of shop/long", "shop/**", self.source, self.target)
        self.restart(self.target)
        self.once("shop/**")
        self.check_copy()

    def test_it_reports_what_was_removed_while_its_first_copy_was_interrupted(self):
        self.restart(self.target, "--limit-event-bytes", "1KiB")
        self.publish("shop/long", [{"data": 1}, {"data": "x" * 2000}])
        self.publish("shop/doomed", numbered(0, 1))
        self.lose_events()
        self.fails(1, "offset 1 of shop/long", "shop/**", self.source, self.target)
        self.restart(self.target)
        self.assertEqual(client(self.source).request("DELETE", "/v1/topics/shop/doomed").status, 200)
        self.assertIn("shop/doomed", self.fails(1, "--skip-gaps", "shop/**", self.source, self.target))

    def test_it_stops_exactly_before_an_event_that_the_target_refuses(self):
        self.publish("jobs", [{"id": "70", "data": "of another writer"}], self.target)
        self.publish("jobs", [{"id": str(number), "data": number} for number in range(100)])
        said = self.fails(1, "offset 70 of jobs", "jobs", self.source, self.target)
        self.assertIn("another writer", said)
        check_equal(stored(self.source)[:70], stored(self.target)[1:])
        self.set_topic(self.target, "jobs", {"dedup": "off"})
        self.once("jobs")
        check_equal(stored(self.source), stored(self.target)[1:])

    def test_the_manual_s_way_past_a_refused_event(self):
        self.restart(self.target, "--limit-event-bytes", "1KiB")
        self.publish("orders/new", [{"data": 1}, {"data": "x" * 2000}, {"data": 3}])
        said = self.fails(1, "offset 1 of orders/new", "orders/**", self.source, self.target)
        cursor = said.split("(cursor ")[1].split(")")[0]
        (script,) = manual.blocks("guides/mirror.md", "Reset a mirror")
        script = script.replace("a.example:7400", servers(self.source)).replace("b.example:7400", servers(self.target))
        script = script.replace("CURSOR", cursor).replace("weir ", f"{binary()} ").rstrip() + " --once"
        done = subprocess.run(["bash", "-ec", script], capture_output=True, timeout=BOUND_S, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        check_equal(stored(self.source)[::2], stored(self.target))

    def test_a_name_belongs_to_one_pattern_of_one_source(self):
        self.publish("jobs", numbered(0, 1))
        self.once("jobs")
        self.fails(1, "the mirror 'default' copies jobs", "**", self.source, self.target)
        other = self.enterContext(Cluster(1))
        self.publish("jobs", numbered(1, 1), other)
        self.fails(1, "in another cluster", "jobs", other, self.target)
        self.assertEqual(mirror_once("jobs", other, self.target, "--name", "other").returncode, 0)
        check_equal(stored(self.source) + stored(other), stored(self.target))
        self.publish(CHECKPOINTS + "taken", numbered(0, 1), self.target)
        self.fails(1, "not a mirror's checkpoint", "jobs", self.source, self.target, "--name", "taken")

    def test_bad_input_changes_nothing(self):
        self.publish("jobs", numbered(0, 1))
        both = (self.source, self.target)
        self.fails(2, "the same cluster", "jobs", self.source, f"localhost:{self.source.brokers[0].http_port}")
        self.fails(2, "--name", "jobs", *both, "--name", "a/*")
        self.fails(2, "--to", "jobs", self.source, "")
        self.fails(2, "--to-token-file", "jobs", *both, "--to-token-file", self.source.folder / "missing")
        self.fails(1, "source: ", "jobs/**/x", *both)
        self.fails(1, "source: ", "jobs", *both, "--start", "yesteryear")
        self.assertEqual([cluster.brokers[0].status()["position"] for cluster in both], [1, 0])
        self.target.brokers[0].kill()
        self.fails(3, "target: ", "jobs", *both, "--timeout", "200ms")


class Security(TwoClusters):
    def test_each_side_has_its_own_token_with_the_rights_that_the_manual_lists(self):
        self.publish("orders/new", numbered(0, 3))
        sides = {"a": self.source, "b": self.target}
        (script,) = manual.blocks("guides/mirror.md", "Tokens and TLS")
        for name, cluster in sides.items():
            admin = cluster.create_token("ops", "admin")
            cluster.show_token(admin)
            (self.source.folder / f"{name}-admin.token").write_text(admin)
            script = script.replace(f"https://{name}.example:7400", servers(cluster))
        self.fails(1, "--from-token-file", "orders/**", self.source, self.target)
        script = script.replace("weir ", f"{binary()} ").rstrip() + " --once"
        done = subprocess.run(["bash", "-ec", script], cwd=self.source.folder, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.check_copy()

    def test_each_right_is_needed(self):
        self.publish("jobs", numbered(0, 3))
        rights = {"source": ["sub:jobs"], "target": ["pub:jobs"]}
        rights["target"] += [f"{verb}:{CHECKPOINTS}default" for verb in ("sub", "topic", "pub")]
        sides = {"source": (self.source, "--from-token-file"), "target": (self.target, "--to-token-file")}
        for cluster, _ in sides.values():
            cluster.show_token(cluster.create_token("ops", "admin"))
        for number, (lacking, right) in enumerate((side, right) for side in rights for right in rights[side]):
            options = []
            for side, (cluster, flag) in sides.items():
                allowed = ["metrics", *(each for each in rights[side] if each != right)]
                (cluster.folder / "token").write_text(cluster.create_token(f"mirror-{number}", *allowed))
                options += [flag, cluster.folder / "token"]
            with self.subTest(right):
                self.assertIn(right, self.fails(1, f"{lacking}: ", "jobs", self.source, self.target, *options))
                self.assertEqual(stored(self.target), [])

    def test_each_side_has_its_own_ca(self):
        self.publish("jobs", numbered(0, 3))
        addresses, cas = [], []
        for cluster in (self.source, self.target):
            subprocess.run(
                [binary(), "certificate", "create", "127.0.0.1"], cwd=cluster.folder, check=True, capture_output=True
            )
            broker = cluster.brokers[0]
            pem, key = (str(cluster.folder / f"weir.{ending}") for ending in ("pem", "key"))
            broker.extra = ["--http-tls-cert", pem, "--http-tls-key", key]
            broker.restart()
            addresses.append(f"https://{broker.http_address}")
            cas.append(cluster.folder / "ca.pem")
        patient = ("jobs", *addresses, "--timeout", str(BOUND_S))
        self.fails(2, "target: ", *patient, "--from-ca", cas[0], "--to-ca", cas[0])
        done = mirror_once(*patient, "--from-ca", cas[0], "--to-ca", cas[1])
        self.assertEqual(done.returncode, 0, done.stderr)
        for cluster in (self.source, self.target):
            self.restart(cluster)
        self.check_copy()


if __name__ == "__main__":
    unittest.main()
