#!/usr/bin/env python3
"""A token callback is called by one caller at a time, before its JWT expires, and again if it raises."""

import asyncio
import base64
import contextvars
import json
import math
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from unittest import mock

import started  # noqa: F401  (it adds the folders of the imports below)
import weir
import weir.aio
from cluster import wait_until
from faulty_server import FaultyServer
from publishers import BOUND_S
from weir.renewal import life_of

HOUR_S = 3600
USER = contextvars.ContextVar("user")


def jwt(name, **claims):
    return f"{name}.{base64.urlsafe_b64encode(json.dumps(claims).encode()).rstrip(b'=').decode()}.signature"


class WithServer:
    """It takes every token whose name is not in `rejected`. The time of day is `now`."""

    def setUp(self):
        self.rejected, self.now = set(), 1_000_000
        self.server = self.enterContext(FaultyServer(self.authorize))
        clock = SimpleNamespace(time=lambda: self.now, monotonic=time.monotonic)
        for module in ("renewal", "session"):
            self.enterContext(mock.patch(f"weir.{module}.time", clock))

    def authorize(self, call):
        is_valid = self.name_in(call) not in self.rejected
        return call.answer(200, {}) if is_valid else call.problem(401, "unauthenticated", False)

    def name_in(self, call):
        return call.headers["Authorization"].removeprefix("Bearer ").partition(".")[0]

    def sent(self):
        return [self.name_in(call) for call in self.server.asked()]

    def for_hours(self, name, hours):
        return jwt(name, exp=self.now + hours * HOUR_S)


class Threads(WithServer, unittest.TestCase):
    def connect(self, results, **options):
        self.callback = mock.Mock(side_effect=results)
        options = {"timeout": BOUND_S, **options}
        self.client = self.enterContext(weir.Client(self.server.address, token=lambda: self.callback(), **options))

    def get(self, **options):
        return self.client.request("GET", "/v1/topics", **options).status

    def test_callers_that_are_rejected_together_share_one_renewal(self):
        def renew():
            wait_until(lambda: self.sent().count("a") == 11, BOUND_S, "each caller has sent the old token")
            return "b"

        self.connect(["a"])
        self.get()
        self.rejected, self.callback.side_effect = {"a"}, renew
        with ThreadPoolExecutor(10) as threads:
            self.assertEqual(list(threads.map(lambda _: self.get(), range(10))), [200] * 10)
        self.assertEqual(self.callback.call_count, 2)

    def test_a_jwt_is_renewed_before_it_expires(self):
        self.connect([self.for_hours("a", 1), self.for_hours("b", 2)])
        for seconds in (0, HOUR_S - 61, 2, 1):
            self.now += seconds
            self.get()
        self.assertEqual(self.sent(), ["a", "a", "b", "b"])

    def test_an_early_renewal_that_brings_nothing_new_keeps_the_token_and_is_not_repeated_at_once(self):
        self.enterContext(mock.patch("weir.renewal.PAUSE_MIN_S", HOUR_S))
        for result in (lambda: first, lambda: None, lambda: 1 / 0):
            self.connect([first := self.for_hours("a", 1)])
            self.get()
            self.now, self.callback.side_effect = self.now + HOUR_S - 30, result
            self.assertEqual(([self.get(), self.get()], self.callback.call_count), ([200, 200], 2))

    def test_the_token_of_the_current_user_does_not_become_that_of_all(self):
        self.connect(lambda: USER.get(), token_retry=0)
        self.addCleanup(USER.reset, USER.set("ann"))
        self.assertRaises(LookupError, self.get)
        self.assertEqual(self.server.calls, [])

    def test_a_callback_that_raises_is_retried(self):
        self.rejected = {"a"}
        self.connect([OSError("restarting"), "a", OSError("restarting"), "b"])
        self.assertEqual((self.get(), self.sent()), (200, ["a", "b"]))

    def test_its_exception_is_raised_after_token_retry_or_by_the_deadline(self):
        for options in ({"token_retry": 0.3}, {"timeout": 0.3}):
            self.connect(OSError("no vault"), **options)
            self.assertRaisesRegex(OSError, "no vault", self.get)
            self.assertLess(self.callback.call_count, 6, "it pauses")
            self.assertRaisesRegex(OSError, "no vault", next, self.client.subscribe("a"))
        self.assertRaisesRegex(ValueError, "token_retry", self.connect, [], token_retry=-1)

    def test_the_rejected_token_or_none_ends_a_call_at_once(self):
        self.rejected = {"a"}
        for second, error in (("a", weir.WeirError), (None, TypeError)):
            self.connect(["a", second])
            self.assertRaises(error, self.get)
            self.assertEqual(self.callback.call_count, 2)

    def test_a_new_token_that_expires_on_its_way_is_replaced_too(self):
        def stall(call):
            self.now += HOUR_S * (self.name_in(call) == "b")
            self.authorize(call)

        self.rejected, self.server.behaviour = {"a", "b"}, stall
        self.connect(["a", self.for_hours("b", 1), "c"])
        self.assertEqual((self.get(), self.sent()), (200, ["a", "b", "c"]))

    def test_a_call_that_waits_for_the_renewal_of_another_ends_by_its_deadline(self):
        entered, released = threading.Event(), threading.Event()
        self.connect(lambda: (entered.set(), released.wait(BOUND_S), "a")[-1])
        with ThreadPoolExecutor(1) as threads:
            first = threads.submit(self.get)
            entered.wait(BOUND_S)
            self.assertRaisesRegex(weir.WeirError, "^unreachable: .*token callback", self.get, timeout=0.1)
            released.set()
        self.assertEqual((first.result(), self.callback.call_count), (200, 1))

    def test_a_subscription_that_is_closed_while_the_callback_fails_just_ends(self):
        self.connect(lambda: (subscription.close(), 1 / 0))
        subscription = self.client.subscribe("a")
        self.assertEqual(list(subscription), [])


class Tasks(WithServer, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.results, self.calls = asyncio.Queue(), 0
        client = weir.aio.Client(self.server.address, token=self.callback, timeout=BOUND_S)
        self.client = await self.enterAsyncContext(client)

    async def callback(self):
        self.calls += 1
        return await self.results.get()

    async def get(self, **options):
        return (await self.client.request("GET", "/v1/topics", **options)).status

    async def test_the_token_of_the_current_user_does_not_become_that_of_all(self):
        USER.set("ann")
        async with weir.aio.Client(self.server.address, token=USER.get, token_retry=0, timeout=BOUND_S) as client:
            with self.assertRaises(LookupError):
                await client.publish("a", 1)
        self.assertEqual(self.server.calls, [])

    async def test_a_renewal_outlives_the_caller_that_began_it(self):
        with self.assertRaisesRegex(weir.WeirError, "^unreachable: .*token callback"):
            await self.get(timeout=0.1)
        self.results.put_nowait("a")
        self.assertEqual((await asyncio.gather(self.get(), self.get()), self.calls), ([200, 200], 1))

    async def test_an_early_renewal_holds_up_no_request(self):
        self.results.put_nowait(self.for_hours("a", 1))
        await self.get()
        self.now += HOUR_S - 30
        await self.get()
        self.results.put_nowait("b")
        await asyncio.sleep(0)
        await self.get()
        self.assertEqual((self.sent(), self.calls), (["a", "a", "b"], 2))

    async def test_a_callback_that_hangs_is_cancelled_and_called_again(self):
        with mock.patch("weir.renewal.CALL_S", 0.05):
            call = asyncio.create_task(self.get())
            await asyncio.to_thread(wait_until, lambda: self.calls > 1, BOUND_S, "a second call")
        self.results.put_nowait("a")
        self.assertEqual(await call, 200)


class Lives(unittest.TestCase):
    def test_a_wrong_clock_or_an_odd_token_causes_no_stream_of_renewals(self):
        for token, life_s in (
            (jwt("a", exp=1600), 600),
            (jwt("a", iat=700, exp=1600), 600),
            (jwt("a", iat=5000, exp=5900), 900),
            (jwt("a", iat=0, exp=900), 900),
            (jwt("a", exp=900), math.inf),
            (jwt("a", exp="soon"), math.inf),
            (jwt("a", exp=math.nan), math.inf),
            (jwt("a"), math.inf),
            ("a.W10.c", math.inf),
            ("weir_a_secret", math.inf),
        ):
            self.assertEqual(life_of(token, 1000), life_s, token)


if __name__ == "__main__":
    unittest.main()
