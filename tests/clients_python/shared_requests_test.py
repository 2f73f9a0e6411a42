#!/usr/bin/env python3
"""Publishes that are in flight together share requests, and each keeps its own outcome: with a producer and asyncio."""

import asyncio
import json
import unittest
from collections import deque
from types import SimpleNamespace
from unittest import mock

import started  # noqa: F401  (it adds the folders of the imports below)
import weir
import weir.aio
from cluster import Cluster
from faulty_server import FaultyServer, one_after_the_other
from publishers import BOUND_S, Gate, WithAsyncio, WithProducer, data_in, lose, outcomes, store
from weir.outgoing import Outgoing
from weir.publish_queue import Call, PublishQueue, Reply


def give_up(call):
    """Leaves the outcome open, and no time for a retry."""
    call.problem(504, "outcome-unknown", True, retry_after_ms=10**9)


class Rules:
    """The tests for each `kind` of publisher."""

    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(1, start=False))
        cls.broker = cluster.brokers[0]
        cls.broker.extra = ["--limit-batch-events", "200"]
        cluster.start_all()
        cluster.wait_for_leader()
        cluster.wait_for_level()

    def forward(self, call):
        call.forward(self.broker.http_port)

    def together(self, calls, *behaviours, **options):
        """Makes the calls while a request is in flight. The behaviours get the requests that follow it."""
        gate = Gate(store)
        self.server = self.enterContext(FaultyServer(one_after_the_other(gate, *behaviours)))
        self.publisher = self.enterContext(self.kind(self.server.address, **{"timeout": BOUND_S, **options}))
        self.publisher.publish("first", "first")
        with gate:
            futures = calls(self.publisher.publish)
            self.publisher.wait_until_queued()
        return futures

    def stored(self, topic):
        return [event["data"] for event in self.broker.client.events(topic)]

    def test_a_lone_call_is_sent_at_once_and_those_made_meanwhile_share_a_request(self):
        futures = self.together(lambda publish: [publish("shared", number) for number in range(100)], self.forward)
        self.assertEqual(outcomes(futures), list(range(100)))
        self.assertEqual(data_in(self.server)[:2], [["first"], list(range(100))])
        self.assertEqual(["atomic=false" in call.path for call in self.server.asked()[:2]], [False, True])
        self.assertLessEqual(len(self.server.asked()), 3, "one more if the broker lacks atomic=false")

    def test_a_refused_event_fails_only_its_call(self):
        def calls(publish):
            return [
                publish("some", 0, id="a"),
                publish("no topic", 1),
                publish("some", 2, id="a"),
                publish("some", 3),
                publish("some", "{", content_type="application/json"),
                publish("some", 0, id="a"),
                publish("some", json.loads("[" * 200 + "]" * 200)),
                publish("some", 7),
            ]

        futures = self.together(calls, self.forward)
        self.assertEqual(outcomes(futures), [0, "bad-request", "id-reuse", 1, "bad-request", 0, "bad-request", 2])
        self.assertEqual((futures[2].exception().status, futures[2].exception().safe_to_retry), (422, False))
        self.assertEqual([futures[index].result().duplicate for index in (0, 5)], [False, True])
        self.assertEqual(self.stored("some"), [0, 3, 7])

    def test_an_expectation_sees_the_calls_before_it(self):
        wanted = [("x", None), ("x", 1), ("y", 0), ("x", 1), ("z", 5), ("y", None), ("x", 2)]
        futures = self.together(
            lambda publish: [publish(f"expect/{topic}", 1, expect=offset) for topic, offset in wanted], self.forward
        )
        self.assertEqual(outcomes(futures), [0, 1, 0, "expectation-failed", "expectation-failed", 1, 2])
        self.assertEqual(futures[3].exception().next, 2)

    def test_an_event_is_stored_alike_alone_and_with_others(self):
        events = [
            {"data": bytes(range(256)), "key": 0},
            {"data": "Grüße\r\n", "content_type": "text/plain; charset=latin-1", "headers": {"A": 1}},
            {"data": ' {"a": 1.0}\n', "content_type": "application/json", "source": "s"},
            {"data": b""},
        ]
        outcomes(self.together(lambda publish: [publish("alike/shared", **event) for event in events], self.forward))
        for event in events:
            self.publisher.publish("alike/alone", **event).result(BOUND_S)
        names = ("data_base64", "content_type", "key", "source", "headers")
        shared, alone = (
            [[event.get(name) for name in names] for event in self.broker.client.events(topic, data="base64")]
            for topic in ("alike/shared", "alike/alone")
        )
        self.assertEqual((len(shared), shared), (len(events), alone))

    def test_equal_ids_are_no_duplicates_where_dedup_is_off(self):
        with weir.Client(self.broker.http_address) as client:
            client.request("PUT", "/v1/topics/off", {"dedup": "off"}, repeatable=True)
        futures = self.together(lambda publish: [publish("off", data, id="same") for data in (1, 1, 2)], self.forward)
        self.assertEqual(outcomes(futures), [0, 1, 2])

    def test_batches_shrink_to_what_the_broker_takes(self):
        futures = self.together(lambda publish: [publish("small", number) for number in range(700)], self.forward)
        self.assertEqual(outcomes(futures), list(range(700)))
        self.assertLess(len(self.server.asked()), 20)

    def test_large_events_do_not_add_up_to_a_request_that_is_too_large(self):
        futures = self.together(lambda publish: [publish("large", "x" * 900_000) for _ in range(15)], store)
        self.assertEqual(outcomes(futures), [0] * 15)
        self.assertLess(max(len(call.body) for call in self.server.asked()), 2**20)

    def test_a_lost_response_doubles_nothing(self):
        def calls(publish):
            return [publish("no topic" if number == 2 else "lost", number) for number in range(5)]

        futures = self.together(calls, lambda call: call.forward(self.broker.http_port, answer=False), self.forward)
        self.assertEqual(outcomes(futures), [0, 1, "bad-request", 2, 3])
        self.assertEqual(self.stored("lost"), [0, 1, 3, 4])

    def test_a_lost_response_is_remembered_when_the_batch_is_sent_in_another_form(self):
        futures = self.together(
            lambda publish: [publish("a", 1, id="given"), publish("a", 2)],
            lose,
            lambda call: call.problem(400, "bad-request", False),
            lambda call: call.problem(503, "no-leader", True, retry_after_ms=10**9),
        )
        self.assertEqual(outcomes(futures), ["outcome-unknown"] * 2)
        self.assertEqual([future.exception().safe_to_retry for future in futures], [True, False])

    def test_a_rejected_token_fails_the_batch_without_splitting_it(self):
        futures = self.together(
            lambda publish: [publish("a", number) for number in range(9)],
            lambda call: call.problem(401, "unauthenticated", False),
        )
        self.assertEqual((outcomes(futures), len(self.server.asked())), (["unauthenticated"] * 9, 2))

    def test_a_response_with_too_few_results_is_no_success(self):
        def too_few(call):
            call.answer(200, {"results": []}, weir_request_id=call.headers["Weir-Request-Id"])

        futures = self.together(lambda publish: [publish("a", 1), publish("a", 2)], too_few)
        self.assertEqual(outcomes(futures), ["bad-answer"] * 2)

    def test_a_call_that_is_cancelled_in_the_queue_is_not_sent(self):
        gate = Gate(store)
        server = self.enterContext(FaultyServer(one_after_the_other(gate, store)))
        publisher = self.enterContext(self.kind(server.address, timeout=BOUND_S))
        publisher.publish("a", 0)
        with gate:
            kept, cancelled, last = [publisher.publish("a", number) for number in (1, 2, 3)]
            publisher.wait_until_queued()
            self.assertTrue(cancelled.cancel())
            publisher.wait_until_queued()
        self.assertEqual((outcomes([kept, last]), data_in(server)), ([0, 0], [[0], [1, 3]]))

    def test_calls_whose_time_ran_out_in_the_queue_are_not_sent(self):
        gate = Gate(give_up)
        server = self.enterContext(FaultyServer(gate))
        clock = SimpleNamespace(monotonic=lambda: BOUND_S * gate.opened.is_set())
        self.enterContext(mock.patch(self.clock, clock))
        publisher = self.enterContext(self.kind(server.address, timeout=BOUND_S))
        futures = [publisher.publish("a", 0)]
        with gate:
            futures += [publisher.publish("a", number) for number in (1, 2)]
            publisher.wait_until_queued()
        self.assertEqual(outcomes(futures), ["outcome-unknown", "unreachable", "unreachable"])
        self.assertEqual((futures[1].exception().safe_to_retry, data_in(server)), (True, [[0]]))

    def test_the_batch_after_a_failure_begins_with_another_server(self):
        servers = [self.enterContext(FaultyServer(behaviour)) for behaviour in (give_up, store)]
        publisher = self.enterContext(self.kind([server.address for server in servers], timeout=BOUND_S))
        self.assertEqual([outcomes([publisher.publish("a", number)]) for number in (1, 2)], [["outcome-unknown"], [0]])

    def test_a_token_callback_that_is_not_retried_fails_its_calls_and_not_later_ones(self):
        server = self.enterContext(FaultyServer(store))
        token = mock.Mock(side_effect=[OSError("no vault"), "weir_a_secret"])
        publisher = self.enterContext(self.kind(server.address, token=lambda: token(), token_retry=0))
        self.assertRaisesRegex(OSError, "no vault", publisher.publish("a", 1).result, BOUND_S)
        self.assertEqual(outcomes([publisher.publish("a", 2)]), [0])


class Producer(Rules, unittest.TestCase):
    kind, clock = WithProducer, "weir.producer.time"


class Asyncio(Rules, unittest.TestCase):
    kind, clock = WithAsyncio, "weir.aio_publisher.time"

    def test_lists_stay_atomic_among_single_events(self):
        def calls(publish):
            def publish_all(*events):
                return self.publisher.run(self.publisher.client.publish_all("lists", events))

            reused = weir.OutgoingEvent(4, id="taken")
            return [publish("lists", 0, id="taken"), publish_all(1, 2), publish_all(3, reused), publish("lists", 5)]

        _, good, bad, last = self.together(calls, self.forward)
        self.assertEqual([one.offset for one in good.result(BOUND_S)], [1, 2])
        self.assertEqual((outcomes([bad, last]), self.stored("lists")), (["id-reuse", 3], [0, 1, 2, 5]))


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
