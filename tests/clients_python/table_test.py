#!/usr/bin/env python3
"""Live tables through a killed leader, and how they end. client_behaviour.toml has the rest."""

import asyncio
import unittest
from collections.abc import Callable

import started  # noqa: F401  (it adds the folders of the next two)
import both_clients
import weir
from cluster import Cluster, wait_until
from publishers import BOUND_S
from weir.rows import Rows
from table_rows import row, streaming, values_of

CAUGHT_UP = {"control": "caught-up", "cursor": "eaaaaaaaa.9"}


class Tables:
    def wait(self, condition: Callable[[], bool]) -> None:
        wait_until(condition, 60, "the table has followed")

    def test_its_items_are_a_snapshot(self) -> None:
        self.direct.publish(self.name, 1, key=7)
        table = self.open(self.connect(self.broker.http_address, timeout=BOUND_S).table(self.name))
        snapshot = table.items()
        self.assertEqual(table[self.name, 7].data, 1)
        self.direct.delete_key(self.name, 7)
        self.wait(lambda: (self.name, 7) not in table)
        self.assertEqual([event.data for _, event in snapshot], [1])

    def test_it_equals_the_writes_when_the_leader_is_killed(self) -> None:
        cluster = self.enterContext(Cluster(3))
        leader, model = cluster.wait_for_leader(), {}
        table = self.open(self.connect(leader.http_address, timeout=BOUND_S, reconnect=BOUND_S).table("a"))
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


class TablesOfTasks(Tables, both_clients.Asyncio, unittest.TestCase):
    def open(self, table: Rows) -> Rows:
        self.done(table.__aenter__())
        self.addCleanup(lambda loop=self.loop: loop.run(table.__aexit__()).result(BOUND_S))
        return table

    def test_callbacks_may_be_async(self) -> None:
        calls = []

        async def note(changes: list[weir.Change]) -> None:
            calls.append(await asyncio.to_thread(len, changes))

        self.proxy.behaviour = streaming(row(1, "a"), row(2, "b"), CAUGHT_UP, row(10, "c"))
        self.open(self.client.table("a", on_change=note))
        self.wait(lambda: calls == [2, 1])


if __name__ == "__main__":
    unittest.main()
