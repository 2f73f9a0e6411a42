#!/usr/bin/env python3
"""A cluster of the last release is upgraded node by node while it is used (FAULTS 40).

Needs $WEIR_RELEASED_BINARY, the `weir` of that release; `make upgrade` builds it.
"""

import json
import subprocess
import sys
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from broker_client import BrokerClient, Unreachable
from cluster import TIME_FACTOR, Cluster, binary, wait_until
from packing import PACK_SOON, wait_until_packed
from releases import highest_level, needs_release, released
from secrets_in_output import new_token
from upgrading import level_of, level_of_the_release, replace
from workload import Publisher, Subscriber, check_stored_once, publish_numbered

TOPIC = "orders/new"


class Mixture(threading.Thread):
    """Uses all other kinds of log entries: batches with keys, claims, groups, settings, removals, retention. The
    answers do not matter here, because members compare the results."""

    def __init__(self, ports):
        super().__init__(daemon=True)
        self.clients = [BrokerClient(port) for port in ports]
        self.stopping = threading.Event()
        self.done = 0

    def ask(self, method, path, body=None):
        client = self.clients[self.done % len(self.clients)]
        data = None if body is None else json.dumps(body).encode()
        try:
            client.request(method, path, data, {"Content-Type": "application/json"}, 3 * TIME_FACTOR)
        except Unreachable:
            pass

    def run(self):
        self.ask("PUT", "/v1/topics/kept", {"dedup": "forever", "retention": {"count": 20}})
        self.ask("PUT", "/v1/topics/*", {"quota": {"bytes": "1GiB"}})
        while not self.stopping.wait(0.005):
            n = self.done
            self.done += 1
            self.ask("POST", f"/v1/events/kept?id=k-{n // 2}&key=k", {"n": n // 2})
            self.ask("POST", f"/v1/events/short-{n % 3}?id=s-{n}", "x" * 200)
            self.ask("PUT", f"/v1/ids/kept?id=c-{n // 2}")
            events = [{"topic": f"batch-{n % 5}", "id": f"b-{n}", "data": n}, {"topic": "batch", "data": n}]
            self.ask("POST", "/v1/batch", {"publish": events})
            if n % 10 == 0:
                self.ask("POST", "/v1/groups/workers/claim?topic=short-1&max=5&lease=1s")
                self.ask("PUT", f"/v1/topics/short-{n % 3}", {"retention": {"count": 10 + n % 7}})
                self.ask("DELETE", f"/v1/topics/batch-{n % 5}")

    def stop(self):
        self.stopping.set()
        self.join(30 * TIME_FACTOR)
        assert not self.is_alive(), "the mixture does not come to an end"
        for client in self.clients:
            client.close()


@needs_release
class Upgrade(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        assert highest_level(released()) <= highest_level(binary()), "the release is newer than this build"
        if highest_level(released()) < 8:
            skips.skip("members of that release are not upgraded one by one (stopped_upgrade_test.py)")

    def cluster_of_the_release(self):
        cluster = Cluster(3, start=False)
        for broker in cluster:
            broker.weir = released()
            broker.extra = ["--digest-every-entries", "16"]
        return cluster

    def under_writes(self, cluster, steps):
        ports = [broker.http_port for broker in cluster]
        publishers = [Publisher(ports[n:] + ports[:n], TOPIC, f"p{n}") for n in range(3)]
        helpers = [*publishers, Mixture(ports), Subscriber(ports, TOPIC)]
        for helper in helpers:
            helper.start()
        wait_until(lambda: all(len(publisher.acked) > 5 for publisher in publishers), 20, "events are stored")
        steps(publishers[0])
        for helper in helpers:
            helper.stop()
        everybody = publishers[0]
        for publisher in publishers[1:]:
            everybody.acked.update(publisher.acked)
        check_stored_once(self, cluster, TOPIC, everybody)
        cluster.check_nobody_fell_over()
        leader = cluster.wait_for_leader()
        verified = leader.client.request("POST", "/v1/cluster/verify?timeout=10s").json()
        self.assertEqual(sorted(verified["agree"]), ["n1", "n2", "n3"], verified)

    def publish_order(self, cluster, number):
        """Publishes an event whose id is encoded as in an HTML form: order+N."""
        return cluster.wait_for_leader().client.publish("forms", f"order {number}", f"order {number}")

    def upgrade(self, order):
        with self.cluster_of_the_release() as cluster:
            cluster.start_all()
            level = level_of_the_release(cluster)
            self.assertEqual(self.publish_order(cluster, 1).json()["id"], "order 1")

            def steps(publisher):
                for broker in order(cluster):
                    self.assertEqual(level_of(cluster), level, "no member has upgraded alone")
                    broker.env = {"WEIR_PACK_AFTER": "1s"}  # unlike the flag, this does not stop the release
                    replace(cluster, broker, binary(), publisher)
                wait_until(lambda: level_of(cluster) == highest_level(binary()), 20, "all members are at the new level")
                acked = len(publisher.acked)
                for broker in cluster:
                    wait_until(lambda: broker.metric("weir_packed_events") > 3 * acked, 60, "it packs under load", 0.1)

            self.under_writes(cluster, steps)
            wait_until_packed(cluster)
            self.assertEqual(self.publish_order(cluster, 1).status, 200, "it is still the id that was stored")
            self.assertEqual(self.publish_order(cluster, 2).json()["id"], "order 2")
            if highest_level(binary()) > level:
                self.check_an_older_node_stays_out(cluster)

    def check_an_older_node_stays_out(self, cluster):
        broker = cluster.follower()
        broker.terminate()
        broker.weir = released()
        broker.start()
        others = cluster.others(broker)
        wait_until(
            lambda: any(f"'{broker.name}' runs an older weir" in other.log_text() for other in others)
            or "upgrade this node" in broker.log_text()
            or "run a newer weir" in broker.log_text(),
            20,
            "somebody says that it is too old",
        )
        broker.stopped_by_us = True
        cluster.wait_for_leader(among=others)
        if broker.running():
            broker.kill()
        broker.weir = binary()
        broker.start()
        cluster.wait_for_leader()

    def test_the_leader_first(self):
        def order(cluster):
            for _ in range(3):
                yield next(b for b in [cluster.wait_for_leader(), *cluster] if b.weir == released())

        self.upgrade(order)

    def test_the_leader_last(self):
        def order(cluster):
            for _ in range(3):
                leader = cluster.wait_for_leader()
                yield next(b for b in [*cluster.others(leader), leader] if b.weir == released())

        self.upgrade(order)

    def test_the_way_back_stays_open_while_the_level_is_held(self):
        with self.cluster_of_the_release() as cluster:
            cluster.start_all()
            level = level_of_the_release(cluster)

            def steps(publisher):
                for broker in cluster:
                    broker.extra += ["--hold-level", str(level)]
                    replace(cluster, broker, binary(), publisher)
                leader = cluster.wait_for_leader()
                held_back = json.dumps(leader.status().get("level_held_back"))
                self.assertEqual("cluster.hold_level" in held_back, highest_level(binary()) > level, held_back)
                self.assertEqual(level_of(cluster), level)
                for broker in cluster:
                    broker.extra = broker.extra[:2]
                    replace(cluster, broker, released(), publisher)
                self.assertEqual(level_of(cluster), level)

            self.under_writes(cluster, steps)

    def test_the_key_of_a_batch_with_a_token_holds_on_members_of_both_releases(self):
        with Cluster(3, start=False) as cluster:
            admin = new_token("admin")
            for broker in cluster:
                broker.give_secrets({"--admin-token-file": admin})
                broker.extra += ["--digest-every-entries", "2"]
            cluster.show_token(admin)
            cluster["n1"].weir = released()
            cluster.start_all()
            level_of_the_release(cluster)

            def send(broker, key):
                body = json.dumps({"publish": [{"topic": topic, "data": key} for topic in ("orders", "stock")]})
                headers = {"Content-Type": "application/json", "Idempotency-Key": key}
                return broker.client.request("POST", "/v1/batch", body, headers).status

            for leader in (cluster["n1"], cluster["n2"]):
                cluster.make_leader(leader)
                for first in cluster:
                    key = f"{leader.name}-{first.name}"
                    self.assertEqual([send(broker, key) for broker in (first, *cluster)], [201, 200, 200, 200], key)
            verified = leader.client.request("POST", "/v1/cluster/verify?timeout=10s").json()
            self.assertEqual(sorted(verified["agree"]), ["n1", "n2", "n3"], verified)
            self.assertEqual(len(leader.client.events("orders")), 6)
            cluster.check_nobody_fell_over()

    def test_snapshots_pass_between_the_releases_in_both_directions(self):
        for sender, receiver in ((binary(), released()), (released(), binary())):
            with self.subTest(sender=sender), Cluster(3, start=False, weir=sender) as cluster:
                away, *present = cluster
                away.weir = receiver
                for broker in cluster:
                    broker.extra = ["--segment-bytes", "256KiB"]
                    broker.env = {"WEIR_PACK_AFTER": "1s"}
                cluster.start_all()
                level_of_the_release(cluster)
                away.kill()
                client = cluster.wait_for_leader(present).client
                self.assertEqual(client.request("PUT", "/v1/topics/busy", '{"retention":{"count":1}}').status, 201)

                def has_trimmed():
                    cluster.wait_for_leader(present).client.publish_lines("busy", [{"data": "x" * 30_000}])
                    return all(broker.metric("weir_raft_first_index") > 20 for broker in present)

                wait_until(has_trimmed, 60, "the others have trimmed the log", 0.02)
                leader = cluster.wait_for_leader(present)
                publish_numbered(leader, TOPIC, "x" * 400, 0, 10, 100)
                wait_until(lambda: leader.metric("weir_packed_events") >= 1000, 60, "they have packed", 0.1)
                away.start()
                cluster.wait_for_position(leader.status()["position"])
                self.assertGreater(away.metric("weir_snapshots_installed_total"), 0)
                self.assertTrue(away.client.read_all(TOPIC) == leader.client.read_all(TOPIC), "other events")
                cluster.check_nobody_fell_over()

    def test_a_backup_of_the_release_reads_the_same_once_it_is_packed(self):
        with Cluster(1, start=False, weir=released()) as old, Cluster(1, start=False) as new:
            old["n1"].extra = ["--segment-bytes", "256KiB"]
            old.start_all()
            publish_numbered(old.wait_for_leader(), TOPIC, "x" * 400, 0, 20, 100)
            backup = old.folder / "all.backup"
            for command in (
                [released(), "backup", backup, "--server", old["n1"].http_address],
                [binary(), "restore", backup, "--data", new["n1"].data, "--node", "n1"],
            ):
                subprocess.run(command, check=True, capture_output=True)
            new["n1"].extra = PACK_SOON
            new.start_all()
            wait_until_packed(new)
            self.assertTrue(new["n1"].client.read_all(TOPIC) == old["n1"].client.read_all(TOPIC), "other events")
            self.assertEqual(new["n1"].client.publish_lines(TOPIC, [{"id": "id-7", "data": "x" * 400}]).status, 200)

    def test_the_release_finds_what_a_killed_node_had_in_its_journal(self):
        with Cluster(1, start=False) as cluster:
            (broker,) = cluster
            broker.extra = ["--hold-level", str(highest_level(released()))]
            cluster.start_all()
            for number in range(30):
                self.assertEqual(self.publish_order(cluster, number).status, 201)
            broker.kill()
            broker.weir, broker.extra = released(), []
            broker.start()
            for number in range(30):
                self.assertEqual(self.publish_order(cluster, number).status, 200, "it is stored already")
            segments = list(broker.data.glob("gen-*/segment-*.mdb"))
            self.assertEqual(len(segments), 1, "it has read the journal, and needs no new file")


if __name__ == "__main__":
    unittest.main()
