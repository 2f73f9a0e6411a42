#!/usr/bin/env python3
"""Groups that 92a7117 has stored resume where they were, also in a rolling upgrade (FAULTS 40).

    released_groups_test.py            the tests; the rolling upgrade needs $WEIR_RELEASED_BINARY (tests/README.md)
    released_groups_test.py --store    prints testdata/released_groups.tar.xz.b64, made by $WEIR_RELEASED_BINARY
"""

import base64
import collections
import io
import sys
import tarfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import programs
import skips
from api_case import ApiCase, Json, data_of
from cluster import Broker, Cluster, binary, wait_until
from released_content import content_of
from releases import highest_level, released
from upgrading import level_of, level_of_the_release, replace
from workload import Publisher


class Groups(ApiCase):
    def store_group(self, name: str, span: str) -> Json:
        """Leaves a range in every state. `span` is the length of the lease that is held, whose claim is returned."""
        self.group = self.topic = name
        self.create(max_deliveries=2, dead_letter=f"{name}-dead")
        self.publish(range(14))
        done, dying, failed = (self.claim(max=count) for count in (2, 1, 1))
        held = self.claim(max=2, lease=span)
        finished, nacked, partial = (self.claim(max=2) for _ in range(3))
        self.commit(done)
        self.commit(finished)
        for _ in range(2):
            self.nack(dying, reason="poison")
            dying = self.claim()
        self.nack(dying, reason="poison")
        wait_until(lambda: self.stored(f"{name}-dead"), 30, "the dead letter is stored")
        self.nack(failed)
        self.nack(self.claim(), reason="no price")
        self.nack(nacked, reason="busy")
        self.commit({**partial, "cursor": partial["events"][0]["cursor"]})
        self.nack(partial)
        return held

    def check_group_resumes(self, name: str) -> None:
        """All but the held lease."""
        self.group = self.topic = name
        (letter,) = self.stored(f"{name}-dead")
        self.assert_has(letter, id=f"{name}/{name}/2", data=2)
        self.assert_has(self.shown(), order=None, max_deliveries=2, dead_letter=f"{name}-dead", lag=11, unfinished=8)
        waiting = {
            one["offset"]: (one["events"], one["deliveries"], one["reason"]) for one in self.shown()["oldest_waiting"]
        }
        self.assertEqual([waiting[n] for n in (3, 8, 11)], [(1, 1, "no price"), (2, 0, "busy"), (1, 0, "given back")])

    def check_rest(self, *redelivered: int) -> None:
        claims = [(data_of(claim), claim["deliveries"]) for claim in self.drain()]
        self.assertEqual(claims, [([3], 2), *(([number], 1) for number in redelivered), ([12, 13], 0)])
        self.assert_has(self.shown(), lag=0, unfinished=0, waiting=0, leases=[])
        self.assert_has(self.ask(200, "POST", self.path("replay")), replayed=1)
        self.assert_has(self.claim()["events"][0], topic=self.topic, offset=2, data=2)

    def print_test_data(self) -> None:
        """One group is in a checkpoint, the other only in the log behind it. Their held leases soon expire."""
        cluster = Cluster(1, start=False, weir=released())
        (self.broker,) = cluster
        self.broker.extra, cluster.start_now = ["--segment-bytes", "256KiB"], True
        with cluster:
            self.store_group("saved", "3s")
            self.publish(["x" * 100_000], "noise")
            wait_until(lambda: self.broker.metric("weir_checkpoints_saved_total"), 30, "a checkpoint is saved")
            self.store_group("logged", "3s")
            self.assertEqual(self.broker.terminate(), 0)
            with tarfile.open(fileobj=(packed := io.BytesIO()), mode="w:xz") as archive:
                archive.add(self.broker.data, ".")
        sys.stdout.buffer.write(base64.encodebytes(packed.getvalue()))


class Stored(Groups):
    def test_they_resume_where_they_were(self) -> None:
        cluster = Cluster(1, start=False)
        (self.broker,) = cluster
        with tarfile.open(fileobj=io.BytesIO(content_of("released_groups.tar.xz.b64"))) as archive:
            archive.extractall(self.broker.data)
        self.enterContext(cluster)
        self.broker.start()
        wait_until(lambda: level_of(cluster) == highest_level(binary()), 20, "it is at the new level")
        self.check_group_resumes("saved")
        self.check_rest(4, 5, 8, 9, 11)
        # Now from a checkpoint of this release.
        self.assertEqual(self.ask(200, "POST", "/v1/cluster/purge")["pending"], [])
        self.broker.restart()
        cluster.wait_for_leader()
        self.check_group_resumes("logged")
        self.check_rest(4, 5, 8, 9, 11)


class RollingUpgrade(Groups):
    def program(self, client: str, broker: Broker) -> programs.Program:
        program = programs.clients()[client](broker.http_address)
        self.addCleanup(program.kill)
        return program

    def wait_until_finished(self) -> None:
        wait_until(lambda: self.shown()["lag"] == 0, 60, lambda: f"the group is done: {self.shown()}", 0.05)

    def test_a_rolling_upgrade_with_workers(self) -> None:
        cluster = self.enterContext(Cluster(3, weir=released()))
        self.broker = cluster.wait_for_leader()
        if level_of_the_release(cluster) < 8:
            skips.skip("members of that release are not upgraded one by one")
        held = self.store_group("idle", "1h")
        self.group, self.topic = "busy", "orders"
        self.create()
        clients = programs.clients().keys() - {"cpp"}
        workers = [self.program(client, broker) for client in clients for broker in cluster.brokers[:2]]
        for worker in workers:
            worker.work(self.topic, self.group, "results", 3000)
        publisher = Publisher([broker.http_port for broker in cluster], self.topic)
        publisher.start()
        self.addCleanup(publisher.stop)

        def wait_for_results() -> None:
            before = len(self.stored("results"))
            wait_until(lambda: len(self.stored("results")) > before + 20, 60, "the workers store results", 0.1)

        wait_for_results()
        for broker in (*cluster.others(self.broker)[:1], self.broker, *cluster.others(self.broker)[1:]):
            replace(cluster, broker, binary(), publisher)
            wait_for_results()
        wait_until(lambda: level_of(cluster) == highest_level(binary()), 20, "all members are at the new level")
        wait_for_results()
        publisher.stop()
        orders = [f"orders {event['offset']} {event['id']} {event['data']}" for event in self.stored()]
        self.wait_until_finished()
        self.assertEqual(
            collections.Counter(event["data"] for event in self.stored("results")), collections.Counter(orders)
        )
        self.assertEqual([worker.ended() for worker in workers], [None] * len(workers))
        self.check_group_resumes("idle")
        self.commit(held)
        self.check_rest(8, 9, 11)
        self.check_members_agree(3)


if __name__ == "__main__":
    if sys.argv[1:] == ["--store"]:
        Groups().print_test_data()
    else:
        unittest.main()
