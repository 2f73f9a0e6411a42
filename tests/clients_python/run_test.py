#!/usr/bin/env python3
"""Group.run() needs one round trip for each claim, handles several at once, and leaves no lease behind."""

import asyncio
import json
import random
import signal
import subprocess
import sys
import threading
import time
import unittest
from collections import Counter, defaultdict
from types import SimpleNamespace
from unittest import mock

from started import PACKAGE
import weir
from both_clients import LEASE_S, Asyncio, Blocking, query_of, verb_of
from cluster import TIME_FACTOR, wait_until
from publishers import BOUND_S

SEED = 38

# Its handlers say that they are at work, and never finish.
PROGRAM = """
import os, signal, sys, threading, weir
server, name, concurrency, timeout = sys.argv[1:]
signal.signal(signal.SIGINT, signal.default_int_handler)

def handle(claim, batch):
    os.write(1, b"\\n")
    while not threading.Event().wait(0.1):
        pass

try:
    group = weir.Client(server, timeout=float(timeout)).group(name)
    group.run(handle, name, max=1, lease=3600, concurrency=int(concurrency))
except KeyboardInterrupt:
    os._exit(7)  # without the handlers of atexit, which would give the events back
"""


def ignore(claim, batch):
    pass


class Run:
    def copy(self, claim, batch):
        for event in claim:
            batch.publish(f"{self.name}/out", event.data)

    def fill(self, count):
        self.direct.publish_all(self.name, range(count))

    def assert_left(self, unfinished):
        """No lease is held, and no delivery was counted."""
        info = self.direct.group(self.name).info()
        self.assertEqual((info["leases"], info["unfinished"]), ([], unfinished))
        self.assertNotIn("true", self.nack_counts())

    def test_each_claim_takes_one_round_trip(self):
        self.fill(20)
        self.work(self.copy, max=2)
        self.assertEqual(self.stored(f"{self.name}/out"), list(range(20)))
        self.assertEqual([verb_of(call) for call in self.proxy.asked()], ["claim", *["batch"] * 10, "claim"])
        ids = [query_of(call)["claim_id"] for call in self.proxy.asked()]
        self.assertEqual((len(set(ids)), ids[-1]), (11, ids[-2]), "an id is kept until it has brought a lease")

    def test_a_lost_claim_costs_no_lease(self):
        self.fill(4)
        self.lose_first("claim")
        self.work(self.copy, max=2)
        self.assertEqual(self.stored(f"{self.name}/out"), list(range(4)))
        self.assert_left(0)

    def test_a_lost_commit_costs_no_lease(self):
        self.fill(6)
        self.lose_first("batch")
        self.work(self.copy, max=2)
        self.assertEqual(self.stored(f"{self.name}/out"), list(range(6)))
        self.assert_left(0)

    def test_after_lease_lost_a_claim_picks_up_what_the_first_try_got(self):
        def refuse_retry(call):
            self.proxy.behaviour = self.forward
            call.problem(409, "lease-lost", False)

        self.fill(2)
        self.lose_first("batch", then=lambda: setattr(self.proxy, "behaviour", refuse_retry))
        errors = []
        self.work(self.copy, max=1, on_error=lambda error, _: errors.append(error.code))
        self.assertEqual((self.stored(f"{self.name}/out"), errors), ([0, 1], ["lease-lost"]))
        self.assert_left(0)

    def test_a_late_claim_that_has_lost_its_lease_is_not_handled(self):
        def lose_lease_on_the_way(call):
            self.proxy.behaviour = self.forward
            with call.broker(self.broker.http_port) as response:
                body = json.loads(response.read())
            self.direct.request("POST", f"/v1/groups/{self.name}/nack", {"lease": body["lease"]})
            clock.monotonic = lambda: time.monotonic() + LEASE_S / 2
            call.answer(200, body)

        self.fill(1)
        self.proxy.behaviour = lose_lease_on_the_way
        clock, deliveries = SimpleNamespace(monotonic=time.monotonic), []
        with mock.patch("weir.groups.time", clock), self.assertNoLogs("weir"):
            self.work(lambda claim, _: deliveries.append(claim.deliveries))
        self.assertEqual(deliveries, [1])
        self.assert_left(0)

    def test_a_stop_gives_back_the_lease_of_a_lost_claim(self):
        self.fill(2)
        stop = threading.Event()
        self.lose_first("claim", then=stop.set)
        self.work(self.copy, stop=stop)
        self.assert_left(2)

    def test_a_stop_gives_back_the_prefetched_claim(self):
        stop = threading.Event()

        def stop_during_commit(call):
            if verb_of(call) == "batch":
                stop.set()
            self.forward(call)

        self.fill(6)
        self.proxy.behaviour = stop_during_commit
        self.work(self.copy, max=2, stop=stop, wait=None)
        self.assertEqual(self.nack_counts(), ["false"])
        self.assert_left(4)
        again = next(self.direct.group(self.name).claims(max=2))
        self.assertEqual(([event.data for event in again], again.deliveries), ([2, 3], 0))

    def test_a_loop_prefetches_only_on_request_and_after_a_whole_claim(self):
        self.fill(6)
        plain = self.group.claims(self.name, max=2, lease=LEASE_S)
        self.done(self.first(plain).commit())
        loop = self.group.claims(self.name, max=2, lease=LEASE_S, prefetch=True)
        claim = self.first(loop)
        self.done(claim.commit(claim.events[0]))
        self.done(claim.commit())
        self.assertEqual([query_of(call).get("next") for call in self.asked("batch")], [None, None, "2"])
        self.done(self.client.close())
        self.assert_left(2)
        self.assertIsNone(self.first(loop))

    def test_claims_are_handled_at_once_and_each_is_renewed(self):
        def handle(claim, _):
            together.wait(BOUND_S)
            wait_until(lambda: claim.lease in renewed(), BOUND_S, "a renewal", 0.05)

        def renewed():
            return [json.loads(call.body)["lease"] for call in self.asked("renew")]

        self.fill(3)
        together = threading.Barrier(3)
        errors = []
        self.work(handle, max=1, concurrency=3, lease=4 * TIME_FACTOR, on_error=lambda error, _: errors.append(error))
        self.assertEqual(errors, [])
        self.assert_left(0)

    def test_keys_stay_in_order_through_failures(self):
        def handle(claim, batch):
            keys = {event.key for event in claim}
            with lock:
                overlaps.extend(keys & held)
                held.update(keys)
                is_failing = any([failing.pop(event.data, False) for event in claim])
            self.copy(claim, batch)
            with lock:
                held.difference_update(keys)
            if is_failing:
                raise ArithmeticError

        chance = random.Random(SEED)
        keys = [chance.randrange(12) for _ in range(60)]
        self.direct.publish_all(self.name, [weir.OutgoingEvent(number, key=key) for number, key in enumerate(keys)])
        lock, held, overlaps, errors = threading.Lock(), set(), [], []
        failing = dict.fromkeys(chance.sample(range(60), 5), True)
        options = {"order": "key", "lanes": 8, "max": 3, "delay": 0, "concurrency": 4}
        self.work(handle, on_error=lambda error, _: errors.append(type(error)), **options)
        results, by_key = self.stored(f"{self.name}/out"), defaultdict(list)
        for number in results:
            by_key[keys[number]].append(number)
        self.assertEqual((sorted(results), overlaps, set(errors)), (list(range(60)), [], {ArithmeticError}))
        self.assertEqual(by_key, {key: sorted(numbers) for key, numbers in by_key.items()})

    def test_a_failure_is_logged_and_counted(self):
        def handle(claim, batch):
            self.copy(claim, batch)
            deliveries.append(claim.deliveries)
            1 // claim.deliveries

        self.fill(1)
        deliveries = []
        with self.assertLogs("weir", "ERROR") as logged:
            self.work(handle, delay=0)
        self.assertIn("ZeroDivisionError", logged.output[0])
        self.assertEqual((deliveries, self.stored(f"{self.name}/out")), ([0, 1], [0]))

    def test_a_handler_may_give_its_claim_back_itself(self):
        self.fill(1)
        with self.assertNoLogs("weir"):
            self.work(lambda claim, _: self.done(claim.nack(delay=LEASE_S, reason="later")))
        self.assertEqual((self.asked("batch"), self.direct.group(self.name).info()["waiting"]), ([], 1))

    def test_a_fatal_error_lets_the_other_handlers_finish(self):
        def handle(claim, batch):
            together.wait(BOUND_S)
            if claim.events[0].data == 0:
                raise ArithmeticError
            is_raised.wait(BOUND_S)
            self.copy(claim, batch)

        def give_up(error, _):
            is_raised.set()
            raise error

        self.fill(3)
        together, is_raised = threading.Barrier(3), threading.Event()
        with self.assertRaises(ArithmeticError):
            self.work(handle, max=1, concurrency=3, wait=None, delay=LEASE_S, on_error=give_up)
        self.assertEqual(sorted(self.stored(f"{self.name}/out")), [1, 2])
        self.assertEqual(self.direct.group(self.name).info()["leases"], [])

    def test_a_removed_group_ends_all_workers(self):
        self.done(self.group.create(self.name))
        running = self.start(ignore, concurrency=3)
        wait_until(lambda: len(self.asked("claim")) >= 3, BOUND_S, "the workers wait")
        self.direct.request("DELETE", f"/v1/groups/{self.name}")
        with self.assertNoLogs("weir"), self.assertRaisesRegex(weir.WeirError, "^not-found: "):
            running.result(BOUND_S)

    def test_close_lets_all_handlers_finish(self):
        def handle(claim, batch):
            if together.wait(BOUND_S) == 0:
                self.done(self.client.close())
            together.wait(BOUND_S)
            self.copy(claim, batch)

        self.fill(5)
        together = threading.Barrier(3)
        self.work(handle, max=1, concurrency=3, wait=None)
        self.assertEqual(sorted(self.stored(f"{self.name}/out")), [0, 1, 2])
        self.assert_left(2)

    def test_an_exception_after_the_stop_is_not_counted(self):
        def handle(*_):
            stop.set()
            raise ConnectionError("the database was closed")

        self.fill(2)
        stop = threading.Event()
        self.work(handle, stop=stop, on_error=ignore)
        self.assert_left(2)

    def test_a_refused_claim_is_reported_and_retried(self):
        def refuse_once(call):
            self.proxy.behaviour = self.forward
            call.problem(429, "quota", False)

        self.fill(1)
        self.proxy.behaviour = refuse_once
        errors = []
        with mock.patch("weir.workers.PAUSE_MAX_S", 0):
            self.work(ignore, on_error=lambda error, claim: errors.append((error.code, claim)))
        self.assertEqual(errors, [("quota", None)])
        self.assert_left(0)

    def test_a_replay_that_fails_says_what_it_did(self):
        page = {"group": self.name, "matched": 5, "replayed": 3, "duplicates": 2, "next": 1000, "until": 2500}
        self.proxy.behaviour = lambda call: call.answer(200, page)
        with self.assertRaisesRegex(weir.WeirError, "^bad-answer: ") as caught:
            self.done(self.group.replay())
        self.assertRegex(caught.exception.__notes__[0], "^3 dead letters were replayed")

    def test_a_claim_with_a_known_order_cannot_bring_back_a_removed_group(self):
        self.done(self.group.create(self.name))
        self.done(self.group.set_order("key", lanes=2))
        self.assertIsNone(self.first(self.group.claims(self.name, order="key", wait=0)))
        self.assertNotIn("topic", query_of(self.asked("claim")[-1]))

    def test_bad_arguments_send_nothing(self):
        for kind, call in [
            (ValueError, lambda: self.group.create("a", order="KEY")),
            (ValueError, lambda: self.group.set_order(None, lanes=4)),
            (ValueError, lambda: self.group.set_order("key", lanes=1025)),
            (TypeError, lambda: self.group.set_order("key", lanes=True)),
            (ValueError, lambda: self.group.claims(order="key")),
            (ValueError, lambda: self.group.replay(start=-1)),
            (TypeError, lambda: self.group.replay(until="latest")),
        ]:
            with self.assertRaises(kind):
                self.done(call())
        for kind, options in [
            (ValueError, {"concurrency": 0}),
            (ValueError, {"concurrency": 1025}),
            (TypeError, {"concurrency": 2.0}),
            (ValueError, {"order": "keys"}),
            (ValueError, {"lanes": 4}),
            (TypeError, {"stop": True}),
            (TypeError, {"on_error": "log"}),
        ]:
            with self.subTest(options), self.assertRaises(kind):
                self.work(ignore, **options)
        with self.assertRaisesRegex(TypeError, "takes the handler first"):
            self.done(self.group.run(self.name, ignore))
        self.assertEqual(self.proxy.calls, [])


class Threads(Run, Blocking, unittest.TestCase):
    def test_one_worker_runs_on_the_calling_thread(self):
        self.fill(1)
        threads = []
        self.group.run(lambda *_: threads.append(threading.current_thread()), self.name, wait=0)
        self.assertEqual(threads, [threading.current_thread()])

    def test_an_async_handler_finishes_nothing(self):
        async def handle(*_):
            pass

        self.fill(1)
        for handler in (handle, lambda *arguments: handle(*arguments)):
            with self.assertRaisesRegex(TypeError, "weir.aio"):
                self.work(handler)
        self.assert_left(1)

    def test_exit_in_a_handler_ends_all_workers(self):
        self.fill(1)
        with self.assertRaises(SystemExit):
            self.work(lambda *_: sys.exit(), concurrency=3, wait=None)
        self.assert_left(1)

    def test_ctrl_c_gives_back_what_handlers_do_not_finish(self):
        self.fill(3)
        for concurrency in (1, 3):
            arguments = [self.proxy.address, self.name, str(concurrency), str(TIME_FACTOR)]
            command = [sys.executable, "-c", PROGRAM, *arguments]
            with subprocess.Popen(command, cwd=PACKAGE, stdout=subprocess.PIPE) as process:
                try:
                    self.assertEqual(process.stdout.read(concurrency), b"\n" * concurrency)
                    process.send_signal(signal.SIGINT)
                    self.assertEqual(process.wait(BOUND_S), 7)
                finally:
                    process.kill()
            self.assert_left(3)


class Tasks(Run, Asyncio, unittest.TestCase):
    def test_cancelling_gives_everything_back_and_leaves_no_task(self):
        async def handle(*_):
            await together.wait()
            await asyncio.Event().wait()

        async def cancel():
            before = asyncio.all_tasks()
            task = asyncio.create_task(self.group.run(handle, self.name, max=1, lease=LEASE_S, concurrency=4))
            await together.wait()
            task.cancel()
            await asyncio.wait([task])
            return task.cancelled(), asyncio.all_tasks() - before

        self.fill(3)
        together = asyncio.Barrier(4)
        self.assertEqual(self.done(cancel()), (True, set()))
        self.assert_left(3)

    def test_a_commit_that_times_out_hands_its_next_claim_over_once(self):
        def hold_commit(call):
            self.proxy.behaviour = self.forward
            with call.broker(self.broker.http_port) as response:
                body = json.loads(response.read())
            arrived.set()
            proceed.wait(BOUND_S)
            call.answer(200, body)

        async def work():
            async for claim in self.group.claims(self.name, max=1, lease=LEASE_S, wait=0, prefetch=True):
                seen[claim.events[0].data] += 1
                if len(seen) == 1:
                    self.proxy.behaviour = hold_commit
                commit = asyncio.create_task(claim.commit())
                if len(seen) == 1:
                    await asyncio.to_thread(arrived.wait, BOUND_S)
                    commit.cancel()
                await asyncio.wait([commit])
                proceed.set()

        self.fill(3)
        seen, arrived, proceed = Counter(), threading.Event(), threading.Event()
        self.done(work())
        self.assertEqual(seen, Counter(range(3)))
        self.assert_left(0)


if __name__ == "__main__":
    unittest.main()
