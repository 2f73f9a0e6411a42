#!/usr/bin/env python3
"""Live tables: with real brokers through cuts, compaction, a new epoch and a killed leader; and how they end."""

import asyncio
import contextlib
import json
import math
import socket
import unittest
from collections.abc import Callable
from typing import Any

import started  # noqa: F401  (it adds the folders of the next two)
import both_clients
import weir
from cluster import Broker, Cluster, wait_until
from faulty_server import Call, FaultyServer, one_after_the_other
from publishers import BOUND_S
from weir.rows import Rows
from table_rows import row, streaming, values_of

CAUGHT_UP = {"control": "caught-up", "cursor": "eaaaaaaaa.9"}
GAP = {"control": "gap", "missing": {"from_position": 2, "to_position": 2}, "cursor": "eaaaaaaaa.2"}


def keyed(**values: Any) -> list[weir.OutgoingEvent]:
    return [weir.OutgoingEvent(data, key=key) for key, data in values.items()]


class Link(FaultyServer):
    """Passes on the streams of a broker, each up to `bytes_max`."""

    def __init__(self, broker: Broker) -> None:
        super().__init__(self.pass_on)
        self.broker = broker
        self.bytes_max = math.inf

    def to(self, broker: Broker | None) -> None:
        """Cuts all connections. New ones lead to `broker`, or nowhere."""
        self.broker = broker
        for connection in self.sockets.copy():
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def pass_on(self, call: Call) -> None:
        call.lose_answer()
        if not (broker := self.broker):
            return
        with call.broker(broker.http_port) as response:
            if response.status != 200:
                call.answer(response.status, json.load(response), connection="close")
                return
            call.begin_stream(weir_cursor=response.headers["Weir-Cursor"])
            left = self.bytes_max
            while left > 0 and (piece := response.read1(min(left, 65536))):
                call.send_piece(piece)
                left -= len(piece)


class Tables:
    @classmethod
    def setUpClass(cls) -> None:
        cluster = Cluster(1)
        cluster["n1"].extra = ["--compact-tombstones", "1s"]
        cls.broker = cls.enterClassContext(cluster)["n1"]

    def setUp(self) -> None:
        super().setUp()
        self.link = self.enterContext(Link(self.broker))
        self.calls, self.live = [], []

    def watch(self, server: str, *topics: str) -> Rows:
        """Opens a table. `calls` gets each call of on_change, as (key, before, after); `live` those of on_live."""

        def note(changes: list[weir.Change]) -> None:
            self.calls.append([(c.key, c.previous and c.previous.data, c.event and c.event.data) for c in changes])

        client = self.connect(server, timeout=BOUND_S, reconnect=BOUND_S)
        return self.open(client.table(*topics, on_change=note, on_live=self.live.append))

    def wait(self, condition: Callable[[], bool]) -> None:
        wait_until(condition, 60, lambda: f"after the calls {self.calls} and {self.live}")

    def test_it_loads_the_state_then_follows_changes_and_tombstones(self) -> None:
        one, other = f"{self.name}/日本", f"{self.name}/b"
        self.direct.publish_all(one, keyed(a=0, gone=0) + keyed(a=1))
        self.direct.delete_key(one, "gone")
        self.direct.publish(other, 2, key="a")
        table = self.watch(self.broker.http_address, f"{self.name}/*")
        self.assertEqual((table[one, "a"].data, table[other, "a"].data, len(table), table.is_live), (1, 2, 2, True))
        snapshot = table.items()
        self.direct.delete_key(other, "unknown")
        self.direct.publish(one, 3, key="a")
        self.direct.delete_key(other, "a")
        self.direct.publish(other, 4)
        self.wait(lambda: len(self.calls) == 4)
        loaded = [("a", None, 1), ("a", None, 2)]
        self.assertEqual(self.calls, [loaded, [("a", 1, 3)], [("a", 2, None)], [("", None, 4)]])
        self.assertEqual([event.data for _, event in snapshot], [1, 2])
        self.close(table)
        self.done(table.wait())
        self.assertEqual((table[other, ""].data, table.get((other, "a")), self.live), (4, None, [True, False]))

    def test_a_topic_that_does_not_exist_yet_is_empty(self) -> None:
        table = self.watch(self.broker.http_address, self.name)
        self.assertEqual(self.calls, [[]])
        self.direct.publish(self.name, 1, key=7)
        self.wait(lambda: (self.name, 7) in table)

    def test_a_load_that_is_cut_again_and_again_appears_whole(self) -> None:
        values = {f"k{number}": number for number in range(60)}
        self.direct.publish_all(self.name, keyed(**values) * 2)
        self.link.bytes_max = 2000
        table = self.watch(self.link.address, self.name)
        self.assertEqual((values_of(table), len(self.calls)), (values, 1))
        self.assertGreater(len(self.link.asked()), 3)

    def test_it_resumes_and_reloads_after_a_gap_of_compaction(self) -> None:
        self.direct.request("PUT", f"/v1/topics/{self.name}", {"compact": True}, repeatable=True)
        self.direct.publish_all(self.name, keyed(same=1, changed=1, gone=1))
        table = self.watch(self.link.address, self.name)
        self.link.to(None)
        cursor = self.direct.publish(self.name, 2, key="changed").cursor
        self.link.to(self.broker)
        self.wait(lambda: len(self.live) == 3)
        self.assertEqual(self.calls[1:], [[("changed", 1, 2)]])

        def has_gap() -> bool:
            self.direct.request("POST", "/v1/cluster/purge")
            return self.broker.client.pull(self.name, f"after:{cursor}").status == 410

        self.link.to(None)
        self.direct.delete_key(self.name, "gone")
        self.direct.publish_all(self.name, keyed(changed=3, added=1))
        wait_until(has_gap, 60, "the tombstone is removed", every_s=0.1)
        self.assertEqual((table.is_live, values_of(table)), (False, {"same": 1, "changed": 2, "gone": 1}))
        self.link.to(self.broker)
        self.wait(lambda: len(self.live) == 5)
        self.assertEqual(self.calls[2:], [[("gone", 1, None), ("changed", 2, 3), ("added", None, 1)]])
        self.assertEqual(values_of(table), {"same": 1, "changed": 3, "added": 1})

    def test_it_reloads_in_another_epoch_where_positions_mean_other_events(self) -> None:
        first, second = (self.enterContext(Cluster(1))["n1"] for _ in range(2))
        first.client.publish_lines("a", [{"key": key, "data": "old"} for key in ("kept", "gone")])
        second.client.publish_lines("a", [{"key": "kept", "data": "new"}])
        self.link.to(first)
        self.watch(self.link.address, "a")
        self.link.to(second)
        self.wait(lambda: len(self.calls) == 2)
        self.assertEqual(self.calls[1], [("gone", "old", None), ("kept", "old", "new")])

    def test_it_equals_the_writes_when_the_leader_is_killed(self) -> None:
        cluster = self.enterContext(Cluster(3))
        leader, model = cluster.wait_for_leader(), {}
        table = self.watch(leader.http_address, "a")
        writer = self.enterContext(weir.Client(leader.http_address, timeout=BOUND_S))
        for number in range(60):
            key = f"k{number % 7}"
            if number % 5 == 0:
                writer.delete_key("a", key)
                model.pop(key, None)
            else:
                writer.publish("a", number, key=key)
                model[key] = number
            if number == 30:
                leader.kill()
        self.wait(lambda: values_of(table) == model)

    def test_a_reload_that_meets_a_gap_starts_again_unseen(self) -> None:
        streams = [[row(1, "old"), CAUGHT_UP, GAP, row(3, "after")], [row(4, "half"), GAP], [row(5, "new"), CAUGHT_UP]]
        self.proxy.behaviour = one_after_the_other(*(streaming(*lines) for lines in streams))
        self.watch(self.proxy.address, "a")
        self.wait(lambda: len(self.calls) == 2)
        self.assertEqual(self.calls, [[("old", None, b"")], [("old", b"", None), ("new", None, b"")]])
        self.assertEqual([both_clients.query_of(call)["from"] for call in self.proxy.asked()], ["state"] * 3)

    def test_a_reload_tells_events_apart_that_have_the_same_position_and_time(self) -> None:
        others = [{}, {"data_base64": "AQ=="}, {"id": "x"}, {"headers": {"h": "v"}}, {"content_type": "image/png"}]
        rows = [row(number, f"k{number}") for number in range(1, 6)]
        changed = [each | other for each, other in zip(rows, others)]
        self.proxy.behaviour = one_after_the_other(streaming(*rows, CAUGHT_UP, GAP), streaming(*changed, CAUGHT_UP))
        self.watch(self.proxy.address, "a")
        self.wait(lambda: len(self.live) == 3)
        self.assertEqual([key for call in self.calls[1:] for key, _, _ in call], ["k2", "k3", "k4", "k5"])

    def test_it_cannot_be_read_before_it_is_loaded(self) -> None:
        self.proxy.behaviour = lambda call: call.problem(403, "forbidden", False)
        table = self.client.table("a")
        self.assertRaisesRegex(weir.WeirError, "^forbidden", self.open, table)
        self.assertRaisesRegex(RuntimeError, "not loaded", len, table)

    def test_after_a_failure_every_read_raises(self) -> None:
        problem = {"control": "problem", "type": "urn:weir:problem:forbidden", "status": 403}
        self.proxy.behaviour = streaming(CAUGHT_UP, problem)
        with self.assertLogs("weir", "ERROR"), self.assertRaisesRegex(weir.WeirError, "^forbidden"):
            table = self.open(self.client.table("a"))
            self.done(table.wait())
        self.assertRaisesRegex(weir.WeirError, "^forbidden", table.get, ("a", "k"))
        self.assertFalse(table.is_live)

    def test_an_error_of_a_callback_stops_it(self) -> None:
        self.proxy.behaviour = streaming(CAUGHT_UP, row(10, "k"))
        with self.assertLogs("weir", "ERROR"), self.assertRaises(ZeroDivisionError):
            self.done(self.open(self.client.table("a", on_change=lambda changes: changes and 1 / 0)).wait())

    def test_closing_the_client_ends_it(self) -> None:
        self.proxy.behaviour = streaming(CAUGHT_UP)
        table = self.open(self.client.table("a"))
        self.done(self.client.close())
        self.done(table.wait())
        self.assertEqual((len(table), table.is_live), (0, False))


class TablesOfThreads(Tables, both_clients.Blocking, unittest.TestCase):
    def open(self, table: Rows) -> Rows:
        return self.enterContext(table)

    def close(self, table: Rows) -> None:
        table.close()


class TablesOfTasks(Tables, both_clients.Asyncio, unittest.TestCase):
    def open(self, table: Rows) -> Rows:
        self.done(table.__aenter__())
        self.addCleanup(lambda loop=self.loop: loop.run(table.__aexit__()).result(BOUND_S))
        return table

    def close(self, table: Rows) -> None:
        self.loop.loop.call_soon_threadsafe(table.close)

    def test_callbacks_may_be_async(self) -> None:
        async def note(changes: list[weir.Change]) -> None:
            self.calls.append(await asyncio.to_thread(len, changes))

        self.proxy.behaviour = streaming(row(1, "a"), row(2, "b"), CAUGHT_UP, row(10, "c"))
        self.open(self.client.table("a", on_change=note))
        self.wait(lambda: self.calls == [2, 1])


if __name__ == "__main__":
    unittest.main()
