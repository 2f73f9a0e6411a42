#!/usr/bin/env python3
"""Filters by keys and headers, in pages and subscriptions."""

import unittest
from urllib.parse import parse_qs, urlsplit

import started  # noqa: F401  (it adds the folders of the next two)
import both_clients
import weir
from publishers import BOUND_S

STATUSES = ["paid", "a+b: ü&", 7]
EVENTS = [weir.OutgoingEvent(n, key=f"k {n % 4}", headers={"status": STATUSES[n % 3]}) for n in range(12)]
# Each filter, and the events that pass it.
FILTERS = [
    ({"key": ["k 1"]}, [1, 5, 9]),
    ({"key": {"k 0", "k 3"}}, [0, 3, 4, 7, 8, 11]),
    ({"headers": {"Status": "a+b: ü&"}}, [1, 4, 7, 10]),
    ({"key": ("k 0", "k 1"), "headers": {"status": ["paid", 7]}}, [0, 5, 8, 9]),
    ({"headers": [("status", "paid"), ("status", 7)], "key": "k 2"}, [2, 6]),
    ({"headers": {"status": "paid", "other": "paid"}}, []),
]


class Filters:
    def test_a_broker_sends_what_passes(self):
        self.direct.publish_all(self.name, EVENTS)
        client = self.connect(self.broker.http_address, timeout=BOUND_S)
        for terms, expected in FILTERS:
            page = self.done(client.read(self.name, **terms))
            subscription = client.subscribe(self.name, from_="earliest", until="latest", **terms)
            followed = iter(lambda: self.first(subscription), None)
            self.assertEqual([[event.data for event in events] for events in (page.events, followed)], [expected] * 2)

    def test_a_resume_repeats_it_and_ends_at_an_older_broker(self):
        def behave(call):
            if "after" in call.path:
                return call.problem(400, "bad-request", False, detail="parameter 'key' occurs twice")
            call.begin_stream(weir_cursor="eaaaaaaaa.1")
            return call.lose_answer()

        self.proxy.behaviour = behave
        subscription = self.client.subscribe("t/*", key=iter(["a", ""]), headers={"s": 1})
        self.assertRaisesRegex(weir.WeirError, "^older-members", self.first, subscription)
        queries = [parse_qs(urlsplit(call.path).query, keep_blank_values=True) for call in self.proxy.asked()]
        self.assertEqual([query["key"] + query["header"] for query in queries], [["a", "", "s:1"]] * 2)

    def test_one_that_would_let_other_events_pass_is_refused(self):
        headers = [{"s": []}, {"s": None}, {"s": b"1"}, {"a:b": "c"}]
        for terms in ({"key": []}, {"key": ["a", None]}, *({"headers": one} for one in headers)):
            self.assertRaises((TypeError, ValueError), lambda: self.done(self.client.read("a", **terms)))
            self.assertRaises((TypeError, ValueError), self.client.subscribe, "a", **terms)
        self.assertEqual(self.proxy.asked(), [])


class FiltersOfThreads(Filters, both_clients.Blocking, unittest.TestCase):
    pass


class FiltersOfTasks(Filters, both_clients.Asyncio, unittest.TestCase):
    pass


if __name__ == "__main__":
    unittest.main()
