#!/usr/bin/env python3
"""Publishes that are in flight together share requests, and each keeps its own outcome: with a producer and asyncio."""

import asyncio
import json
import unittest
from collections import deque

import started  # noqa: F401  (it adds the folders of the imports below)
import weir
import weir.aio
from faulty_server import FaultyServer, one_after_the_other
from publishers import BOUND_S, Gate, data_in, lose, store
from weir.outgoing import Outgoing
from weir.publish_queue import Call, PublishQueue, Reply
from shared_requests_cases import Asyncio, Producer  # noqa: F401  (unittest runs them)


class Tasks(unittest.IsolatedAsyncioTestCase):
    async def connect(self, *behaviours):
        self.server = self.enterContext(FaultyServer(one_after_the_other(*behaviours)))
        return await self.enterAsyncContext(weir.aio.Client(self.server.address, timeout=BOUND_S))

    async def in_flight(self, client, gate, count):
        tasks = [asyncio.create_task(client.publish("a", number)) for number in range(count)]
        await asyncio.to_thread(gate.__enter__)
        return tasks

    async def test_the_order_is_that_of_the_calls_and_not_that_of_the_tasks(self):
        client = await self.connect(store)
        calls = [client.publish("a", number) for number in range(50)]
        await asyncio.gather(*reversed(calls))
        self.assertEqual(data_in(self.server), [list(range(50))])

    async def test_tasks_that_publish_in_loops_stay_in_one_batch(self):
        client = await self.connect(store)

        async def publish():
            for number in range(5):
                await client.publish("a", number)

        await asyncio.gather(*(publish() for _ in range(64)))
        self.assertEqual(data_in(self.server), [[number] * 64 for number in range(5)])

    async def test_a_batch_does_not_overtake_earlier_calls(self):
        client = await self.connect(lambda call: call.problem(503, "overloaded", True), store)
        earlier = asyncio.create_task(client.publish("a", 1))
        async with client.batch() as batch:
            batch.publish("a", 2)
        self.assertEqual((earlier.done(), data_in(self.server)), (True, [[1], [1], [2]]))

    async def test_a_call_that_is_cancelled_in_flight_leaves_the_others_their_results(self):
        client = await self.connect(gate := Gate(store))
        first, *others = await self.in_flight(client, gate, 3)
        first.cancel()
        gate.opened.set()
        sent = json.loads(self.server.asked()[0].body)["publish"]
        self.assertEqual([one.id for one in await asyncio.gather(*others)], [event["id"] for event in sent[1:]])
        self.assertEqual(len(self.server.asked()), 1)

    async def test_a_retry_leaves_out_what_was_cancelled(self):
        client = await self.connect(gate := Gate(lose), store)
        first, second, third = await self.in_flight(client, gate, 3)
        second.cancel()
        gate.opened.set()
        await asyncio.gather(first, third)
        self.assertEqual(data_in(self.server), [[0, 1, 2], [0, 2]])

    async def test_a_task_can_publish_after_all_tasks_were_cancelled(self):
        client = await self.connect(gate := Gate(store), store)
        await self.in_flight(client, gate, 2)
        for task in asyncio.all_tasks() - {asyncio.current_task()}:
            task.cancel()
        await client.publish("a", "last words")
        gate.opened.set()
        self.assertEqual(data_in(self.server), [[0, 1], ["last words"]])

    async def test_closing_fails_the_waiting_calls_and_leaves_no_task(self):
        client = await self.connect(gate := Gate(store))
        tasks = [*await self.in_flight(client, gate, 2), asyncio.create_task(client.publish("a", "queued"))]
        await asyncio.sleep(0)
        await client.close()
        gate.opened.set()
        errors = await asyncio.gather(*tasks, return_exceptions=True)
        self.assertEqual([error.code for error in errors], ["closed"] * 3)
        self.assertEqual(asyncio.all_tasks(), {asyncio.current_task()})


class Timeouts(unittest.TestCase):
    """A call arrives every tenth of a second, and has ten seconds."""

    def run_queue(self, seconds_of, reply_to):
        """Returns the timeout of each request, and how long each call took with which outcome."""
        queue, now, timeouts, finished = PublishQueue(10.0), 0.0, [], []
        arrivals = deque(Call(n, Outgoing.one("a", weir.OutgoingEvent(n), None), None, n / 10) for n in range(600))
        while arrivals or queue:
            now = now if queue else max(now, arrivals[0].began)
            while arrivals and arrivals[0].began <= now:
                queue.add(arrivals.popleft())
            finished += [(now - call.began, outcome) for call, outcome in queue.finish_unsent(now)]
            if batch := queue.next_batch(now, lambda _: True):
                timeouts.append(batch.timeout_s)
                now += seconds_of(batch)
                finished += [(now - call.began, outcome) for call, outcome in queue.settle(batch, reply_to(batch), now)]
        self.assertEqual((len(finished), queue.size), (600, 0))
        return timeouts, finished

    def test_in_an_outage_no_call_is_late_and_every_request_has_time_to_succeed(self):
        failure = Reply(weir.WeirError("unreachable", "refused", safe_to_retry=True))
        timeouts, finished = self.run_queue(lambda batch: batch.timeout_s, lambda _: failure)
        self.assertGreaterEqual(min(timeouts), 2.5)
        self.assertEqual([seconds for seconds, _ in finished if not 7.499 < seconds < 10.001], [])

    def test_waiting_behind_slow_responses_is_no_failure(self):
        stored = weir.Published("a", 0, 1, "eaaaaaaaa.1", "id", None, False)
        timeouts, finished = self.run_queue(lambda _: 9.0, lambda batch: Reply([stored] * len(batch.calls)))
        self.assertEqual((set(timeouts), [outcome for _, outcome in finished]), ({10.0}, [[stored]] * 600))


if __name__ == "__main__":
    unittest.main()
