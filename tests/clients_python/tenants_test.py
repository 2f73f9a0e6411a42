#!/usr/bin/env python3
"""The client under a rate, a quota and the right pub-self."""

import unittest

import started  # noqa: F401  (it adds the folders of the next two)
import weir
from cluster import Cluster
from faulty_server import FaultyServer, one_after_the_other
from publishers import BOUND_S, Gate, WithAsyncio, WithProducer, data_in, outcomes, store


class Tenants(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(1))
        cluster.wait_for_level()
        cls.broker = cluster["n1"]
        token = cluster.create_token("ops", "admin")
        cluster.show_token(token)
        cls.admin = cls.enterClassContext(weir.Client(cls.broker.http_address, token=token, timeout=BOUND_S))

    def connect(self, kind, name, right, **limits):
        token = self.admin.request("PUT", f"/v1/tokens/{name}", {"allow": [right], **limits}).json()["token"]
        self.proxy = self.enterContext(FaultyServer(lambda call: call.forward(self.broker.http_port)))
        return self.enterContext(kind(self.proxy.address, token=token, timeout=BOUND_S))

    def test_a_rate_limit_holds_up_the_queue_at_the_same_server(self):
        for kind in (WithProducer, WithAsyncio):
            gate = Gate(lambda call: call.problem(429, "rate-limited", True, retry_after_ms=200))
            server = self.enterContext(FaultyServer(one_after_the_other(gate, store)))
            other = self.enterContext(FaultyServer(store))
            publisher = self.enterContext(kind([server.address, other.address], timeout=BOUND_S))
            futures = [publisher.publish("a", 0)]
            with gate:
                futures += [publisher.publish("a", number) for number in (1, 2)]
                publisher.wait_until_queued()
            self.assertEqual(outcomes(futures), [0, 0, 0])
            self.assertEqual((data_in(server), other.asked()), ([[0], [0], [1, 2]], []))
            self.assertGreaterEqual(server.asked()[1].at - server.asked()[0].at, 0.2)

    def test_events_over_the_rate_are_stored_in_order(self):
        for kind, name in ((WithProducer, "threads"), (WithAsyncio, "tasks")):
            publisher = self.connect(kind, name, f"pub:{name}", rate="100/s")
            for numbers in (range(110), range(110, 120)):
                self.assertEqual(outcomes([publisher.publish(name, number) for number in numbers]), list(numbers))

    def test_a_debt_that_outlasts_the_timeout_fails_at_once(self):
        client = self.connect(weir.Client, "debtor", "pub:debts", rate="1/s")
        client.publish_all("debts", range(5000))
        with self.assertRaisesRegex(weir.WeirError, "^rate-limited") as caught:
            client.publish("debts", 1)
        self.assertEqual((caught.exception.safe_to_retry, len(self.proxy.asked())), (True, 2))

    def test_a_quota_is_not_retried_and_fails_only_its_own_calls(self):
        self.admin.request("PUT", "/v1/topics/shops/*/*", {"quota": {"topics": 1, "tenant": 2}})
        for kind, name in ((WithProducer, "one"), (WithAsyncio, "two")):
            publisher = self.connect(kind, name, "pub:shops/**")
            results = [outcomes([publisher.publish(f"shops/{name}/{topic}", 1)]) for topic in "ab"]
            self.assertEqual((results, len(self.proxy.asked())), ([[0], ["quota-exceeded"]], 2))
            futures = [publisher.publish(f"shops/{name}/{topic}", 1) for topic in "aaba"]
            self.assertEqual(outcomes(futures), [1, 2, "quota-exceeded", 3])

    def test_every_write_works_as_oneself(self):
        client = self.connect(weir.Client, "ann", "pub-self:chat")
        client.publish("chat", 1, key="token:ann", ttl=3600)
        client.publish_all("chat", [2, 3])
        with client.batch() as batch:
            batch.publish("chat", 4)
        client.delete_key("chat", "token:ann/tab")
        client.publish("chat", 5, id="later", key="token:ann", delay=3600, replace=True)
        self.assertTrue(client.cancel("chat", "later"))
        self.assertEqual([event.source for event in self.admin.read("chat").events], ["token:ann"] * 5)

    def test_only_the_calls_that_exceed_pub_self_fail(self):
        for kind, name in ((WithProducer, "bob"), (WithAsyncio, "eve")):
            publisher = self.connect(kind, name, f"pub-self:{name}")
            calls = ({}, {"source": "token:ann"}, {"key": "token:ann"}, {"last": True}, {})
            futures = [publisher.publish(name, 1, **options) for options in calls]
            self.assertEqual(outcomes(futures), [0, "forbidden", "forbidden", "forbidden", 1])


if __name__ == "__main__":
    unittest.main()
