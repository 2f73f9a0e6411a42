#!/usr/bin/env python3
"""weir.aio keeps the promises of weir.Client. What both share is tested there; here are the transport and tasks."""

import asyncio
import contextlib
import json
import tempfile
import time
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import started  # noqa: F401  (it adds the folders of the next five)
import weir
import weir.aio
from certificate import make_certificate
from cluster import TIME_FACTOR, Cluster, wait_until
from faulty_server import FaultyServer, one_after_the_other
from weir.asynchronous import REQUESTS_MAX
from weir.session import REDIRECTIONS_MAX

TASKS = 20
EVENTS = 30


def lose(call):
    call.lose_answer()


def store(call):
    call.stored()


class Transport(unittest.IsolatedAsyncioTestCase):
    def server(self, *behaviours, **options):
        return self.enterContext(FaultyServer(one_after_the_other(*behaviours), **options))

    async def client(self, *servers, **options):
        return await self.enterAsyncContext(weir.aio.Client([server.address for server in servers], **options))

    async def test_a_lost_answer_makes_the_next_server_get_the_same_event(self):
        first, second = self.server(lose), self.server(store)
        client = await self.client(first, second)
        published = await client.publish("orders/new", {"sku": "A1"})
        bodies = [json.loads(server.asked()[0].body) for server in (first, second)]
        self.assertEqual(bodies[0], bodies[1])
        self.assertEqual(published.id, bodies[0]["publish"][0]["id"])

    async def test_a_server_that_is_gone_is_passed_over(self):
        with FaultyServer(store) as gone:
            pass
        client = await self.client(gone, self.server(store))
        await client.request("POST", "/v1/batch", {"publish": []})  # not repeatable, so it must not have been sent
        await client.publish_all("orders/new", ["x" * 1_000_000] * 3)

    async def test_what_cannot_be_repeated_safely_is_sent_once(self):
        server = self.server(lose)
        client = await self.client(server)
        with self.assertRaisesRegex(weir.WeirError, "outcome-unknown"):
            await client.request("POST", "/v1/cluster/transfer")
        self.assertEqual(len(server.asked()), 1)

    async def test_redirections_lead_to_members_only(self):
        leader, stranger = self.server(store), self.server(store)
        follower = self.server(
            lambda call: call.answer(307, location=stranger.url + call.path),
            lambda call: call.answer(307, location=leader.url + call.path),
        )
        follower.members = [leader.address]
        client = await self.client(follower, token="weir_a_secret")
        await client.publish("orders/new", 1)
        self.assertEqual(stranger.calls, [])
        self.assertEqual(leader.asked()[0].headers["Authorization"], "Bearer weir_a_secret")

    async def test_the_leader_is_asked_however_often_a_request_was_redirected(self):
        leader = self.server(*[lose] * REDIRECTIONS_MAX, store)
        follower = self.server(lambda call: call.answer(307, location=leader.url + call.path))
        client = await self.client(follower, leader, timeout=20 * TIME_FACTOR)
        await client.publish("orders/new", 1)
        self.assertEqual(len(leader.asked()), REDIRECTIONS_MAX + 1)

    async def test_certificates_are_checked(self):
        certificate, authority = make_certificate(Path(self.enterContext(tempfile.TemporaryDirectory())))
        server = self.server(store, certificate=certificate)
        client = await self.client(server, ca_file=authority)
        await client.publish("orders/new", 1)
        asked = len(server.calls)
        client = await self.client(server, timeout=3)
        with self.assertRaisesRegex(weir.WeirError, "unreachable: .*certificate"):
            await client.publish("orders/new", 1)
        self.assertEqual(len(server.calls), asked)

    async def test_a_response_to_another_request_ends_its_connection(self):
        server = self.server(lambda call: call.stored(weir_request_id="another"), store)
        await (await self.client(server)).publish("orders/new", 1)
        self.assertEqual((len(server.asked()), len(server.sockets)), (2, 2))

    async def test_connections_are_bounded_and_waiting_for_one_is_no_failure(self):
        used = set()  # not server.sockets: on a busy machine, the client gives up some connects and tries again

        def note_and_store(call):
            used.add(call.connection)
            store(call)

        server = self.server(note_and_store)
        client = await self.client(server, timeout=100)
        # Each response takes a second by this clock, so the last request waits much longer than its timeout.
        clock = SimpleNamespace(monotonic=lambda: time.monotonic() + len(server.calls))
        with mock.patch("weir.asynchronous.time", clock):
            await asyncio.gather(*(client.request("POST", "/v1/batch", {"publish": []}) for _ in range(300)))
        self.assertLessEqual(len(used), REQUESTS_MAX)

    async def test_requests_do_not_queue_for_ever_behind_a_dead_server(self):
        server = self.server(lambda call: call.hang())
        client = await self.client(server, timeout=0.5)
        errors = await asyncio.gather(
            *(client.request("GET", "/v1/topics") for _ in range(10 * REQUESTS_MAX)), return_exceptions=True
        )
        self.assertLessEqual(len(server.asked()), 3 * REQUESTS_MAX)
        self.assertEqual((errors[-1].code, errors[-1].safe_to_retry), ("unreachable", True))

    async def test_a_connection_that_times_out_does_not_cancel_the_caller(self):
        async def hang(*_, **__):
            await asyncio.Event().wait()

        client = await self.client(self.server(store), timeout=0.5)
        with mock.patch.object(asyncio.get_running_loop(), "create_connection", hang):
            with mock.patch("weir.tries.CONNECT_S", 0.02), self.assertRaisesRegex(weir.WeirError, "^unreachable"):
                await client.request("GET", "/v1/topics")
        self.assertEqual(asyncio.current_task().cancelling(), 0)

    async def test_a_task_that_cleans_up_after_its_cancellation_gets_pauses_and_timeouts(self):
        server = self.server(lambda call: call.problem(503, "overloaded", True), lambda call: call.hang())
        client = await self.client(server, timeout=1)
        asyncio.current_task().cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(0)
        with self.assertRaises(weir.WeirError):
            await client.request("GET", "/v1/topics")

    async def test_leaving_a_loop_closes_its_connection(self):
        ended = []

        def stream(call):
            call.begin_stream()
            call.send_piece(b'{"control":"caught-up","cursor":"eaaaaaaaa.1"}\n')
            ended.append(call.rfile.read())

        client = await self.client(self.server(stream))
        async for _ in client.subscribe("a").notices():
            break
        await asyncio.to_thread(wait_until, lambda: ended, 10, "the server sees the end of the connection")

    async def test_a_closed_client_says_so(self):
        client = await self.client(self.server(store))
        await client.close()
        with self.assertRaisesRegex(weir.WeirError, "closed: the client is closed"):
            await client.publish("orders/new", 1)


class OneBroker(unittest.IsolatedAsyncioTestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Cluster(1)).brokers[0]

    async def asyncSetUp(self):
        self.client = await self.enterAsyncContext(weir.aio.Client(self.broker.http_address))

    async def test_a_stream_that_is_cut_anywhere_loses_and_doubles_nothing(self):
        await self.client.publish_all("cut", range(30))

        def cut_after(size):
            def behaviour(call):
                call.begin_stream()
                call.relay(self.broker.http_port, size)

            return behaviour

        behaviour = one_after_the_other(*map(cut_after, [*range(1, 1500, 97), 1_000_000]))
        server = self.enterContext(FaultyServer(behaviour))
        async with weir.aio.Client(server.address) as client:
            async with client.subscribe("cut", from_="earliest") as events:
                self.assertEqual([(await anext(events)).offset for _ in range(30)], list(range(30)))
                self.assertTrue(events.cursor)

    async def test_a_cancelled_wait_loses_no_event(self):
        async with self.client.subscribe("waits") as events:
            for number in range(5):
                with self.assertRaises(TimeoutError):
                    await asyncio.wait_for(anext(events), 0.01)
                await self.client.publish("waits", number)
                self.assertEqual((await anext(events)).data, number)

    async def test_closing_the_client_ends_the_loops_of_other_tasks(self):
        client = weir.aio.Client(self.broker.http_address)
        begun = asyncio.Event()

        async def read():
            async for _ in client.subscribe("closed", from_="earliest"):
                begun.set()

        async def work():
            async for claim in client.group("closed").claims("closed"):
                try:
                    await claim.commit()
                except weir.WeirError as error:
                    self.assertEqual(error.code, "closed")

        loops = asyncio.gather(read(), work())
        await self.client.publish("closed", 1)
        await begun.wait()
        await client.close()
        await asyncio.wait_for(loops, 10)

    async def test_a_lease_is_renewed_during_work(self):
        await self.client.publish("long", 1)
        # A long lease that is renewed often: no pause of the machine lets it expire.
        with mock.patch("weir.groups.RENEWALS", 600):
            async for claim in self.client.group("long").claims("long", lease=600):
                await asyncio.to_thread(
                    wait_until, lambda claim=claim, until=claim.expires: claim.expires > until, 60, "a renewal"
                )
                await claim.nack()
                break
        async for claim in self.client.group("long").claims(wait=20):
            self.assertEqual(claim.deliveries, 1)
            break


class UnderLoad(unittest.IsolatedAsyncioTestCase):
    async def test_killed_leaders_lose_and_double_nothing(self):
        cluster = self.enterContext(Cluster(3))
        client = await self.enterAsyncContext(weir.aio.Client(cluster.brokers[0].http_address, timeout=30))
        await client.publish("between", 0)  # the client learns the other members

        async def write(task):
            return [(await client.publish(f"load/{task}", number)).offset for number in range(EVENTS)]

        async def read():
            async with client.subscribe("load/*", from_="earliest") as events:
                return [await anext(events) for _ in range(TASKS * EVENTS)]

        async def kill():
            for _ in range(2):
                leader = await asyncio.to_thread(cluster.wait_for_leader)
                leader.kill()
                await client.publish("between", 1)
                leader.start()

        events, _, *offsets = await asyncio.gather(read(), kill(), *map(write, range(TASKS)))
        self.assertEqual(offsets, [list(range(EVENTS))] * TASKS)
        for task in range(TASKS):
            self.assertEqual([one.data for one in events if one.topic == f"load/{task}"], list(range(EVENTS)))


if __name__ == "__main__":
    unittest.main()
