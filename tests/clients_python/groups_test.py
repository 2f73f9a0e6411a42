#!/usr/bin/env python3
"""Workers of the Python client finish each event once: results and progress are stored together, or not at all."""

import json
import threading
import unittest
from collections import Counter
from types import SimpleNamespace
from unittest import mock

import started  # noqa: F401  (it adds the folders of the next three)
import weir
from cluster import Cluster, wait_until
from faulty_server import FaultyServer, one_after_the_other
from weir.blocking import complete
from weir.claim_requests import ClaimOptions
from weir.groups import Claimer

ORDERS = 150


class OneBroker(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Cluster(1)).brokers[0]

    def setUp(self):
        self.client = self.enterContext(weir.Client(self.broker.http_address))

    def claim(self, group, *topics, **options):
        return next(self.client.group(group).claims(*topics, **options))

    def count(self, topic):
        answer = self.broker.client.request("HEAD", f"/v1/events/{topic}")
        return 0 if answer.status == 404 else int(answer.headers["weir-next"])

    def progress(self, group):
        return self.client.request("GET", f"/v1/groups/{group}").json()["cursor"]

    def test_a_batch_stores_results_and_progress_together(self):
        self.client.publish_all("a/orders", range(5))
        for claim in self.client.group("a").claims("a/orders", max=3, wait=0):
            with claim.batch() as batch:
                for event in claim:
                    batch.publish("a/invoices", {"of": event.data})
            self.assertEqual(len(batch.results), len(claim))
            self.assertEqual(self.progress("a"), claim.cursor)
        self.assertEqual(self.count("a/invoices"), 5)

    def test_after_an_exception_the_events_come_again_one_at_a_time(self):
        self.client.publish_all("b/orders", range(2))
        claim = self.claim("b", "b/orders")
        with self.assertRaises(ZeroDivisionError), claim.batch() as batch:
            batch.publish("b/invoices", 1)
            batch.publish("b/invoices", 1 // 0)
        self.assertEqual(self.count("b/invoices"), 0)
        again = self.claim("b", wait=20)
        self.assertEqual(([event.data for event in again], again.deliveries), ([0], 1))
        again.nack(delay=60, reason="it is broken \udcff")
        with self.assertRaises(weir.LeaseLostError) as caught:
            again.renew()
        self.assertFalse(caught.exception.safe_to_retry)

    def test_a_lease_is_renewed_during_work_but_not_for_ever(self):
        self.client.publish("i/orders", 1)
        # A long lease that is renewed often: no pause of the machine lets it expire.
        with mock.patch("weir.groups.RENEWALS", 600):
            for claim in self.client.group("i").claims("i/orders", lease=600):
                for _ in range(2):
                    wait_until(lambda claim=claim, until=claim.expires: claim.expires > until, 60, "a renewal")
                claim.commit()
                break
        self.client.publish("i/orders", 2)
        for claim in self.client.group("i").claims(lease=0.2, renew_for=0):
            other = self.claim("i", wait=20)
            with self.assertRaises(weir.LeaseLostError):
                claim.commit()
            break
        other.commit()

    def test_claims_wait_for_events(self):
        claims = self.client.group("e").claims("e/orders")
        publisher = threading.Timer(0.2, self.client.publish, ("e/orders", "late"))
        publisher.start()
        self.assertEqual([event.data for event in next(claims)], ["late"])
        publisher.join()

    def test_closing_the_client_ends_the_loop_of_a_worker(self):
        client = weir.Client(self.broker.http_address)
        worker = threading.Thread(target=lambda: list(client.group("g").claims("g/orders")), daemon=True)
        worker.start()
        wait_until(lambda: self.broker.client.get("/v1/groups/g").status == 200, 20, "the worker has begun")
        client.close()
        worker.join(10)
        self.assertFalse(worker.is_alive())


class Gap(unittest.TestCase):
    def test_a_claim_that_has_only_a_gap_is_reported_and_finished(self):
        def answer(call):
            if "/claim" not in call.path:
                return call.stored()
            place = {"group": "g", "lease": "L1", "generation": 1, "cursor": "eaaaaaaaa.9", "events": []}
            gap = {"from_position": 1, "to_position": 9}
            return call.answer(200, {**place, "gap": gap, "expires": "2026-12-19T18:41:57.197Z"})

        server = self.enterContext(FaultyServer(answer))
        group = self.enterContext(weir.Client(server.address)).group("g")
        gaps = []
        with self.assertNoLogs("weir"):
            next(group.claims("a", on_gap=gaps.append)).commit()
        with self.assertLogs("weir", "WARNING") as logged:
            claim = next(group.claims("a"))
        claim.commit()
        self.assertIn("group g missed events: positions 1-9", logged.output[0])
        self.assertEqual(gaps, [claim.gap])
        self.assertEqual(str(claim.gap), "positions 1-9")
        self.assertEqual(json.loads(server.asked()[-1].body)["commit"]["cursor"], claim.cursor)


class Failures(unittest.TestCase):
    def claim(self, *answers):
        """Returns the server, which gives these answers after the claim, and the claim."""

        def give(call):
            place = {"group": "g", "lease": "L1", "generation": 1, "cursor": "eaaaaaaaa.9", "events": []}
            call.answer(200, {**place, "expires": "2026-12-19T18:41:57.197Z"})

        server = self.enterContext(FaultyServer(one_after_the_other(give, *answers)))
        return server, next(self.enterContext(weir.Client(server.address)).group("g").claims("a"))

    def test_events_whose_results_cannot_be_expressed_are_given_back(self):
        server, claim = self.claim(lambda call: call.answer(200, {"cursor": "eaaaaaaaa.9"}))
        with self.assertRaises(TypeError), claim.batch() as batch:
            batch.publish("results", object())
        self.assertIn("/nack", server.asked()[-1].path)
        self.assertRegex(json.loads(server.asked()[-1].body)["reason"], "^TypeError: ")

    def test_after_a_lost_commit_no_event_is_said_to_come_again_without_need(self):
        server, claim = self.claim(
            lambda call: call.problem(504, "outcome-unknown", True, retry_after_ms=600_000),
            lambda call: call.problem(409, "lease-lost", False),
        )
        with self.assertRaisesRegex(weir.WeirError, "^outcome-unknown: ") as caught:
            claim.commit()
        self.assertIn("/nack", server.asked()[-1].path)
        self.assertEqual(getattr(caught.exception, "__notes__", []), [])

    def test_a_renewal_that_hangs_leaves_time_for_the_next_before_the_lease_ends(self):
        now = 0.0
        renewed = []

        async def pause(seconds):
            nonlocal now
            now += seconds
            return now >= 30

        async def hang(_, timeout_s):
            nonlocal now
            renewed.append(now)
            now += timeout_s
            raise weir.WeirError("unreachable", "it hangs")

        options = ClaimOptions((), 10, 30.0, None, None, 600.0, 1.0, None)
        claimer = Claimer(SimpleNamespace(_leases=None), None, options)
        claimer._held, claimer._renew_until = (
            SimpleNamespace(_renew=hang, _lease=SimpleNamespace(is_settled=False)),
            600,
        )
        with mock.patch("weir.groups.time", SimpleNamespace(monotonic=lambda: now)):
            complete(claimer.keep(pause))
        self.assertEqual(renewed, [10, 20])


class Worker(threading.Thread):
    def __init__(self, client):
        super().__init__(daemon=True)
        self.client = client
        self.error = None
        self.start()

    def run(self):
        try:
            for claim in self.client.group("billing").claims("orders", max=7, lease=2):
                try:
                    with claim.batch() as batch:
                        for event in claim:
                            batch.publish("invoices", event.data)
                except weir.LeaseLostError:
                    continue
        except weir.WeirError as error:
            self.error = error


class UnderLoad(unittest.TestCase):
    def test_each_order_gets_one_invoice_though_leaders_die(self):
        cluster = self.enterContext(Cluster(3))
        client = self.enterContext(weir.Client([broker.http_address for broker in cluster], timeout=30))
        client.publish("orders", 0)
        workers = [Worker(client) for _ in range(3)]
        for number in range(1, ORDERS):
            client.publish("orders", number)
            if number in (ORDERS // 3, 2 * ORDERS // 3):
                leader = cluster.wait_for_leader()
                leader.kill()
                client.publish("between", number)
                leader.start()
        invoices = client.subscribe("invoices", from_="earliest")
        found = Counter(next(invoices).data for _ in range(ORDERS))
        self.assertEqual(found, Counter(range(ORDERS)))
        end = client.request("HEAD", "/v1/events/invoices?consistency=linear").headers["weir-next"]
        self.assertEqual((int(end), [worker.error for worker in workers]), (ORDERS, [None] * 3))


if __name__ == "__main__":
    unittest.main()
