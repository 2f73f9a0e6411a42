#!/usr/bin/env python3
"""Delayed events wait through kills, packing, snapshots and backups, and are then delivered once. A purge erases those
that were cancelled."""

import contextlib
import sys
import time
import unittest
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import ApiCase, time_at
from cluster import Broker, Cluster, wait_until
from commands import weir
from purging import SMALL_FILES, found_in, found_on

EVENTS = 60
CANCELLED = range(0, EVENTS, 10)
KEPT = [number for number in range(EVENTS) if number not in CANCELLED]
# What a test does while the events wait must end before they are due. If the machine is too busy, it starts over.
WAITS_S = (2, 8, 32, 128)


def body(number: int) -> str:
    return f"body-{number:03}-7f3a"


class Storage(ApiCase):
    def start(self, count: int, *extra: str) -> Cluster:
        cluster = Cluster(count, start=False)
        for broker in cluster:
            broker.extra = [*SMALL_FILES, *extra]
        cluster.start_now = True
        return self.started.enter_context(cluster)

    def schedule(self, due_s: float) -> None:
        """The last to be published is the first to be due."""
        events = [
            {
                "topic": self.topic,
                "id": f"r-{n}",
                "key": "k",
                "data": body(n),
                "deliver_at": time_at(due_s + (EVENTS - n) / 500),
            }
            for n in range(EVENTS)
        ]
        self.results = self.ask(202, "POST", "/v1/batch", {"publish": events})["results"]
        for number in CANCELLED:
            self.request("DELETE", f"/v1/ids/{self.topic}", id=f"r-{number}")

    def check(self, count: int, meanwhile: Callable[[Cluster], list[Broker]], *extra: str) -> None:
        """`meanwhile` runs while the events wait, and returns the brokers that must then serve them."""
        for wait_s in WAITS_S:
            with contextlib.ExitStack() as self.started:
                cluster = self.start(count, *extra)
                self.broker = cluster.wait_for_leader()
                self.ask(201, "PUT", f"/v1/topics/{self.topic}", {"retention": {"count": "off", "bytes": "off"}})
                self.due_s = time.time() + wait_s * (2 if count > 1 else 1)
                self.schedule(self.due_s)
                brokers = meanwhile(cluster)
                if time.time() < self.due_s:
                    for self.broker in brokers:
                        self.check_delivery(wait_s)
                    return
        self.fail("the events were due too early every time")

    def check_delivery(self, wait_s: float) -> None:
        def is_done() -> bool:
            found = self.request("GET", f"/v1/ids/{self.topic}", id=f"r-{KEPT[0]}")
            return found.json().get("state") == "published"

        wait_until(is_done, 2 * wait_s + 30, f"{self.broker.name} has the last event", 0.1)
        events = self.stored()
        self.assertEqual(
            [(one["id"], one["key"], one["data"]) for one in events], [(f"r-{n}", "k", body(n)) for n in KEPT[::-1]]
        )
        for event, number in zip(events, KEPT[::-1]):
            self.assertGreaterEqual(event["time"], self.results[number]["deliver_at"])
        self.assertEqual(self.broker.metric("weir_scheduled_events"), 0)
        self.assertEqual(self.broker.metric("weir_scheduled_payload_bytes"), 0)

    def purge(self) -> None:
        """Also packs the log and drops it."""
        last = self.broker.metric("weir_raft_last_index")
        self.assert_has(self.ask(200, "POST", "/v1/cluster/purge"), pending=[], unreachable=[])
        self.assertGreater(self.broker.metric("weir_raft_first_index"), last)

    def check_ids(self) -> None:
        path = f"/v1/events/{self.topic}"
        self.assert_has(self.ask(200, "POST", path, body(1), id="r-1", key="k"), duplicate=True)
        self.refused(422, "id-reuse", "POST", path, body(2), id="r-1", key="k")

    def test_the_next_leader_delivers(self) -> None:
        def meanwhile(cluster: Cluster) -> list[Broker]:
            self.broker.kill()
            return cluster.running()

        self.check(3, meanwhile)

    def test_what_fell_due_while_the_broker_was_down_is_delivered(self) -> None:
        with contextlib.ExitStack() as self.started:
            (self.broker,) = self.start(1)
            due_s = time.time() + 0.3
            self.ask(202, "POST", f"/v1/events/{self.topic}", 1, deliver_at=time_at(due_s))
            self.broker.kill()
            wait_until(lambda: time.time() > due_s, 10, "it is due", 0.05)
            for _ in range(2):
                self.broker.restart()
                self.assertEqual(self.ask(200, "GET", f"/v1/events/{self.topic}", wait="9s", **{"from": 0})["data"], 1)
            self.assertEqual((len(self.stored()), self.broker.metric("weir_scheduled_events")), (1, 0))

    def test_a_purge_erases_what_was_cancelled_and_the_rest_comes_from_packs(self) -> None:
        def meanwhile(_: Cluster) -> list[Broker]:
            self.ask(202, "POST", "/v1/events/removed", body(999), delay="1h")
            words = {body(number) for number in (*range(EVENTS), 999)}
            self.assertEqual(found_on(self.broker, words), words)
            # 404: an election has hidden the outcome of the first attempt.
            self.assertIn(self.request("DELETE", "/v1/topics/removed").status, (200, 404))
            self.purge()
            found = [found_on(self.broker, words), found_in(self.broker.client.get("/v1/backup").body, words)]
            if time.time() < self.due_s:
                self.assertEqual(found, [set(map(body, KEPT))] * 2)
            self.broker.restart()
            self.check_ids()
            return [self.broker]

        self.check(1, meanwhile)

    def test_a_purge_erases_what_was_cancelled_after_packing_or_delivered_and_removed(self) -> None:
        with contextlib.ExitStack() as self.started:
            (self.broker,) = self.start(1)
            for number, delay in enumerate(("1h", "1h", "0s")):
                self.ask(202, "POST", f"/v1/events/t{number}", body(number), id="id-7f3a" * (number + 1), delay=delay)
            self.ask(200, "GET", "/v1/events/t2", wait="9s", **{"from": 0})
            self.purge()
            self.assert_has(self.ask(200, "DELETE", "/v1/ids/t1", id="id-7f3a" * 2), state="cancelled")
            self.ask(200, "DELETE", "/v1/topics/t2")
            self.purge()
            self.assertEqual(found_on(self.broker, {*map(body, range(3)), "id-7f3a" * 2}), {body(0)})

    def test_the_retention_of_the_broker_spares_them(self) -> None:
        def meanwhile(_: Cluster) -> list[Broker]:
            for _ in range(8):
                self.publish(["x" * 100_000 + str(number) for number in range(2)], "noise")
                self.ask(202, "POST", "/v1/events/noise", 1, delay="1h")
            self.ask(200, "DELETE", "/v1/topics/noise")
            self.purge()
            self.broker.restart()
            return [self.broker]

        self.check(1, meanwhile, "--retention-count", "1", "--retention-bytes", "1KiB")

    def test_a_member_that_joined_by_snapshot_delivers(self) -> None:
        def meanwhile(cluster: Cluster) -> list[Broker]:
            self.purge()
            added = cluster.new_broker("n2")
            added.extra = self.broker.extra
            cluster.brokers.append(added.start())
            wait_until(added.status, 20, "n2 responds")
            weir("cluster", "add", "n2", "--server", self.broker.http_address, "--timeout", "30")
            self.assertEqual(added.metric("weir_snapshots_installed_total"), 1)
            cluster.make_leader(added)
            self.check_ids()
            self.check_members_agree(2)
            return [added, self.broker]

        self.check(1, meanwhile)

    def test_a_restored_backup_delivers(self) -> None:
        def meanwhile(cluster: Cluster) -> list[Broker]:
            restored = []
            for kind in ("log", "packs"):
                if kind == "packs":
                    self.purge()
                weir("backup", cluster.folder / kind, "--server", self.broker.http_address)
                (node,) = self.started.enter_context(Cluster(1, start=False))
                weir("restore", cluster.folder / kind, "--data", node.data, "--node", "n1")
                restored.append(node.start())
            return restored

        self.check(1, meanwhile)


if __name__ == "__main__":
    unittest.main()
