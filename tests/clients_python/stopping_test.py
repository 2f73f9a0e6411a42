#!/usr/bin/env python3
"""A worker of the Python client that stops finishes its events or gives them back. No lease stays behind."""

import asyncio
import contextlib
import json
import signal
import subprocess
import sys
import threading
import unittest

from started import PACKAGE
import weir
import weir.aio
from cluster import TIME_FACTOR, Cluster, wait_until
from faulty_server import FaultyServer

BOUND_S = 30 * TIME_FACTOR
LEASE_S = 3600  # no lease expires during a test

# Says that it is at work, and goes on when its input ends. It polls, as Python leaves a signal waiting that arrives
# just before a system call blocks.
PROGRAM = """
import select, signal, sys, weir
server, name, how = sys.argv[1:]
client = weir.Client(server)
signal.signal(signal.SIGINT, signal.default_int_handler)
signal.signal(signal.SIGTERM, lambda *_: sys.exit() if how == "exit" else client.close())
if how == "subscribe":
    for event in client.subscribe(name, from_=-1):
        print(flush=True)
for claim in client.group(name).claims(name, lease=3600):
    print(flush=True)
    while not select.select([sys.stdin], [], [], 0.05)[0]:
        pass
    claim.commit()
"""


class WithProxy(unittest.IsolatedAsyncioTestCase):
    """Each test has a topic of three events and a group, both called `name`. The client talks through a proxy."""

    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Cluster(1)).brokers[0]

    def setUp(self):
        self.name = self._testMethodName[5:60]
        self.direct = self.enterContext(weir.Client(self.broker.http_address))
        self.direct.publish_all(self.name, range(3))
        self.proxy = self.enterContext(FaultyServer(self.forward))

    def forward(self, call):
        call.forward(self.broker.http_port)

    def client(self, **options):
        return self.enterContext(weir.Client(self.proxy.address, **options))

    def claims(self, client, **options):
        return client.group(self.name).claims(self.name, lease=LEASE_S, **options)

    def nacks(self):
        return [json.loads(call.body) for call in self.proxy.asked() if "/nack" in call.path]

    def assert_finished(self):
        self.assertEqual(self.direct.request("GET", f"/v1/groups/{self.name}").json()["lag"], 0)

    def assert_given_back(self, count="false"):
        self.assertEqual(self.nacks()[0].get("count"), count)
        claim = next(self.direct.group(self.name).claims(wait=BOUND_S))
        self.assertEqual(claim.events[0].data, 0)

    def hold_claims(self):
        """Makes the proxy hold back the response to a claim. Returns the events for: it has one; it may pass it on."""
        arrived, proceed = threading.Event(), threading.Event()
        self.addCleanup(proceed.set)

        def hold(call):
            if "/claim" not in call.path:
                return self.forward(call)
            with call.broker(self.broker.http_port) as response:
                body = json.loads(response.read())
            arrived.set()
            proceed.wait(BOUND_S)
            return call.answer(200, body)

        self.proxy.behaviour = hold
        return arrived, proceed


class Threads(WithProxy):
    def test_an_interrupt_in_a_batch_gives_back_at_once(self):
        with self.assertRaises(KeyboardInterrupt), next(self.claims(self.client())).batch():
            raise KeyboardInterrupt
        self.assert_given_back()

    def test_the_end_of_the_block_gives_back_what_a_live_loop_holds(self):
        with self.assertRaises(SystemExit), self.client() as client:
            loop = self.claims(client)
            next(loop)
            sys.exit()
        self.assert_given_back()

    def test_a_crash_counts_as_a_delivery(self):
        with self.assertRaises(ZeroDivisionError), self.client() as client:
            for _ in self.claims(client):
                1 // 0
        self.assertRegex(self.nacks()[0]["reason"], "^ZeroDivisionError")
        self.assert_given_back(count=None)

    def test_close_in_a_handler_lets_it_finish(self):
        client = self.client()
        for claim in self.claims(client):
            with claim.batch() as batch:
                client.close()
                batch.publish("results", 1)
        self.assertEqual((len(batch.results), self.nacks()), (1, []))
        self.assert_finished()

    def test_what_a_handler_leaves_after_close_is_given_back(self):
        client = self.client()
        for claim in self.claims(client):
            client.close()
        self.assert_given_back()

    def test_the_end_of_the_block_waits_for_other_threads_but_not_for_ever(self):
        client = self.client(timeout=TIME_FACTOR)
        loop = self.claims(client)
        worker = threading.Thread(target=next, args=(loop,))
        with client:
            worker.start()
            worker.join()
        self.assert_given_back()

    def test_a_claim_that_arrives_after_close_is_given_back(self):
        arrived, proceed = self.hold_claims()
        client = self.client()
        seen = []
        threads = [threading.Thread(target=work) for work in (lambda: seen.extend(self.claims(client)), client.close)]
        threads[0].start()
        arrived.wait(BOUND_S)
        threads[1].start()
        wait_until(lambda: client._leases.is_closing, 10, "close() has begun")
        proceed.set()
        for thread in threads:
            thread.join()
        self.assertEqual(seen, [])
        self.assert_given_back()


class Signals(WithProxy):
    def signal(self, number, how, server=None):
        """Sends a signal to a program at work, and returns its exit code."""
        command = [sys.executable, "-c", PROGRAM, server or self.proxy.address, self.name, how]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        with subprocess.Popen(command, cwd=PACKAGE, **pipes) as process:
            try:
                process.stdout.readline()
                process.send_signal(number)
                if how == "close":
                    process.stdin.close()
                return process.wait(BOUND_S)
            finally:
                process.kill()

    def test_ctrl_c_gives_back_even_without_a_with_block(self):
        self.assertEqual(self.signal(signal.SIGINT, "exit"), -signal.SIGINT)
        self.assert_given_back()

    def test_exit_on_sigterm_gives_back(self):
        self.assertEqual(self.signal(signal.SIGTERM, "exit"), 0)
        self.assert_given_back()

    def test_close_on_sigterm_finishes(self):
        self.assertEqual(self.signal(signal.SIGTERM, "close"), 0)
        self.assert_finished()

    def test_close_on_sigterm_ends_a_subscription(self):
        self.assertEqual(self.signal(signal.SIGTERM, "subscribe", self.broker.http_address), 0)


class Tasks(WithProxy):
    async def test_a_cancelled_batch_gives_back_at_once(self):
        async def work():
            async for claim in self.claims(client):
                async with claim.batch():
                    asyncio.current_task().cancel()
                    await asyncio.Event().wait()

        async with weir.aio.Client(self.proxy.address) as client:
            await asyncio.wait([asyncio.create_task(work())])
            self.assert_given_back()

    async def test_a_claim_that_arrives_after_cancellation_is_given_back(self):
        arrived, proceed = self.hold_claims()
        async with weir.aio.Client(self.proxy.address) as client:
            task = asyncio.ensure_future(anext(self.claims(client)))
            await asyncio.to_thread(arrived.wait, BOUND_S)
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await task
            proceed.set()
        self.assert_given_back()

    async def test_close_after_break_gives_back(self):
        client = weir.aio.Client(self.proxy.address)
        async for _ in self.claims(client):
            break
        await client.close()
        self.assert_given_back()

    async def test_the_end_of_the_block_lets_other_tasks_finish(self):
        working = asyncio.Event()

        async def work():
            async for claim in self.claims(client):
                working.set()
                async for _ in client.subscribe("nothing"):  # until the client is closed
                    pass
                await claim.commit()

        async with weir.aio.Client(self.proxy.address, timeout=BOUND_S) as client:
            task = asyncio.create_task(work())
            await working.wait()
        self.assert_finished()
        await task


if __name__ == "__main__":
    unittest.main()
