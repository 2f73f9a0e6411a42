#!/usr/bin/env python3
"""Only silence or the caller's deadline ends a try, tries get longer, and batches fit the link and the rate limit."""

import functools
import json
import unittest
from types import SimpleNamespace
from unittest import mock

import started  # noqa: F401  (it adds the folders of the imports below)
import weir
from cluster import TIME_FACTOR
from faulty_server import FaultyServer, one_after_the_other
from publishers import BOUND_S, Gate, WithAsyncio, WithProducer, data_in, outcomes, store
from weir.addresses import parse_addresses
from weir.blocking import complete
from weir.members import Members
from weir.outgoing import Outgoing
from weir.publish_queue import Call, PublishQueue, Reply
from weir.transport import PIECE_BYTES, Answer, NoAnswer, NotSent, Request
from weir.tries import Tries

SILENCE_S = 1.0 * TIME_FACTOR


def dribble(count):
    def behave(call):
        call.begin_stream()
        for _ in range(count):
            call.send_piece(b"x")
            call.hang(SILENCE_S / 10)
        call.send_piece(b"")

    return behave


class Transfers:
    def call(self, request, *behaviours, timeout=BOUND_S):
        self.server = self.enterContext(FaultyServer(one_after_the_other(*behaviours)))
        return self.run_with(lambda client: client._session.call(request, timeout))

    def test_a_response_that_flows_is_not_cut(self):
        answer = self.call(Request("GET", "/v1/topics", answer_s=SILENCE_S), dribble(13))
        self.assertEqual((answer.body, len(self.server.asked())), (b"x" * 13, 1))

    def test_a_response_that_flows_ends_by_the_deadline(self):
        with self.assertRaisesRegex(weir.WeirError, "^unreachable"):
            self.call(Request("GET", "/v1/topics"), dribble(300), timeout=0.3)

    def test_tries_get_longer_until_a_late_response_fits(self):
        def late(call):
            call.hang(0.3)
            call.answer(200, {})

        self.assertEqual(self.call(Request("POST", "/v1/batch", answer_s=0.1), late).status, 200)

    def test_a_body_in_pieces_arrives_whole_and_its_connection_is_used_again(self):
        body = bytes(range(251)) * (PIECE_BYTES // 100)
        self.call(request := Request("POST", "/v1/batch", body), lambda call: call.answer(200, {}))
        self.run_with(lambda client: client._session.call(request))
        self.assertEqual([call.body == body for call in self.server.asked()], [True, True])
        self.assertEqual(len(self.server.sockets), 1)


class Threads(Transfers, unittest.TestCase):
    client = None

    def run_with(self, work):
        self.client = self.client or self.enterContext(weir.Client(self.server.address))
        return complete(work(self.client))


class Tasks(Transfers, unittest.TestCase):
    loop = None

    def run_with(self, work):
        self.loop = self.loop or self.enterContext(WithAsyncio(self.server.address))
        return self.loop.run(work(self.loop.client)).result(BOUND_S)

    def test_close_ends_a_long_pause(self):
        self.server = self.enterContext(FaultyServer(store))
        self.loop = self.enterContext(WithAsyncio(self.server.address))
        pause = self.loop.run(self.loop.client._session.pause(3000))
        self.loop.wait_until_queued()
        self.run_with(lambda client: client.close())
        self.assertEqual(pause.exception(BOUND_S).code, "closed")


class SlowingLink(unittest.TestCase):
    def test_a_large_batch_that_times_out_is_sent_in_smaller_ones(self):
        def swallow_large(call):
            if len(call.body) < 20_000:
                stored.extend(event["id"] for event in json.loads(call.body)["publish"])
                store(call)
            else:
                call.rfile.read()

        self.enterContext(mock.patch("weir.sending.Request", functools.partial(Request, answer_s=SILENCE_S / 2)))
        for kind in (WithProducer, WithAsyncio):
            gate, stored = Gate(store), []
            server = self.enterContext(FaultyServer(one_after_the_other(gate, swallow_large)))
            publisher = self.enterContext(kind(server.address, timeout=BOUND_S))
            publisher.publish("a", "first")
            with gate:
                futures = [publisher.publish("a", "x" * 5000, id=number) for number in range(9)]
                publisher.wait_until_queued()
            self.assertEqual(outcomes(futures), [0] * 9)
            self.assertEqual(list(dict.fromkeys(stored)), [str(number) for number in range(9)])
            self.assertGreater(max(map(len, data_in(server))), 3, "batches have grown beyond what the link carries")


class Waits(unittest.TestCase):
    def setUp(self):
        self.tries = Tries(Members(parse_addresses("a:1,b:1")), Request("GET", "/v1/topics"), 1000)

    def after(self, note, failure):
        note(failure)
        self.tries.next()
        patience = self.tries.patience()
        return patience.connect_s, patience.silence_s

    def test_a_server_that_takes_no_connection_costs_the_next_one_nothing(self):
        waits = [self.after(self.tries.not_sent, NotSent("late", timed_out=True)) for _ in range(9)]
        self.assertEqual([connect_s for connect_s, _ in waits], [1, 2, 2, 4, 4, 8, 8, 8, 8])
        self.assertEqual(self.after(self.tries.refused, Answer(503, {}, b"")), (1, 6), "the link works")

    def test_only_a_timeout_makes_the_next_try_longer(self):
        failures = [NoAnswer("late", timed_out=True), NoAnswer("reset"), NoAnswer("late", timed_out=True)]
        self.assertEqual([self.after(self.tries.no_answer, one) for one in failures], [(1, 12), (1, 12), (1, 24)])


class Batches(unittest.TestCase):
    """A queue with a backlog, and a model of what serves it."""

    STORED = weir.Published("a", 0, 1, "eaaaaaaaa.1", "id", None, False)

    def drain(self, count, serve, size=1, has_token=True):
        """Returns how long each request took. `serve` gives that, and the reply."""
        queue, self.now, seconds, self.sizes = PublishQueue(10.0, has_token=has_token), 0.0, [], []
        for number in range(count):
            queue.add(Call(number, Outgoing.one("a", weir.OutgoingEvent("x" * size), None), None, 0.0))
        while batch := queue.next_batch(self.now, lambda _: True):
            took_s, reply = serve(batch)
            self.now += took_s
            seconds.append(took_s)
            self.sizes.append(len(batch.calls))
            for _, outcome in queue.settle(batch, reply, self.now):
                self.assertEqual(outcome, [self.STORED])
        return seconds

    def stored(self, batch, limited_s=0.0):
        return Reply([self.STORED] * len(batch.calls), limited_s=limited_s)

    def test_no_request_waits_for_the_debt_of_another_beyond_its_timeout(self):
        for rate in (1, 3, 20, 500):
            bucket = SimpleNamespace(allowance=rate, at=0.0)

            def serve(batch):
                allowance = min(bucket.allowance + (self.now - bucket.at) * rate, rate)
                wait_s = max(min(len(batch.calls), rate) - allowance, 0) / rate
                bucket.allowance, bucket.at = allowance + wait_s * rate - len(batch.calls), self.now + wait_s
                return wait_s + 0.01, self.stored(batch, wait_s)

            seconds = self.drain(20 * rate + 30, serve)
            self.assertLess(max(seconds), 8.1 if rate == 1 else 5, rate)
            self.assertGreater(bucket.allowance / rate, -4, "the next publish passes")

    def test_a_slow_link_gets_requests_that_fit_the_first_try(self):
        seconds = self.drain(500, lambda batch: (0.3 + batch.outgoing.encoded_size / 12_500, self.stored(batch)), 1000)
        self.assertLess(max(seconds), 6)

    def test_batches_start_small_again_after_a_pause(self):
        queue = PublishQueue(10.0)
        for now, first in ((0, 0), (1, 1000), (60, 2000)):
            for number in range(first, first + 300):
                queue.add(Call(number, Outgoing.one("a", weir.OutgoingEvent("x" * 1000), None), None, now))
            sizes = []
            while batch := queue.next_batch(now, lambda _: True):
                sizes.append(len(batch.calls))
                queue.settle(batch, self.stored(batch), now)
            self.assertEqual(sizes[0] < 16, now != 1, sizes)

    def test_batches_grow_to_their_limit_although_each_round_trip_is_long(self):
        self.drain(15_000, lambda batch: (1.5, self.stored(batch)))
        self.assertEqual(max(self.sizes), 4096)

    def test_a_capped_burst_is_exceeded_once(self):
        def serve(batch):
            problem = {"reason": "burst-exceeded", "burst": 5}
            refusal = Reply(weir.WeirError("too-large", "", status=413, problem=problem))
            return 0.01, refusal if len(batch.calls) > 5 else self.stored(batch)

        self.drain(30, serve)
        self.assertEqual(self.sizes, [8, 5, 5, 5, 5, 5, 5])


if __name__ == "__main__":
    unittest.main()
