#!/usr/bin/env python3
"""read(), with a real broker."""

import unittest

import started  # noqa: F401  (it adds the folders of the next two)
import both_clients
import weir
from publishers import BOUND_S


def data_of(page):
    return [event.data for event in page.events]


class Pages:
    def setUp(self):
        super().setUp()
        self.client = self.connect(self.broker.http_address, timeout=BOUND_S)
        for number in range(5):
            self.done(self.client.publish(self.name, number, key=number % 2))

    def read(self, *others, **options):
        return self.done(self.client.read(self.name, *others, **options))

    def test_next_continues_in_both_directions(self):
        for order, expected in (("asc", [[0, 1, 2], [3, 4]]), ("desc", [[4, 3, 2], [1, 0]])):
            first = self.read("none/*", order=order, limit=3, linear=True)
            second = self.read("none/*", order=order, limit=3, from_=first.next)
            self.assertEqual([data_of(first), data_of(second)], expected)
            self.assertEqual([first.is_last, second.is_last], [False, True])

    def test_a_reader_turns_around_at_any_event(self):
        cursor = self.read(from_=3).events[0].cursor
        self.assertEqual(data_of(self.read(order="desc", key=0, from_=f"before:{cursor}")), [2, 0])
        self.assertEqual(data_of(self.read(order="desc", from_=0, partition=0)), [0])

    def test_a_page_is_empty_where_nothing_is_stored_yet(self):
        self.assertEqual(self.read(from_="2200-01-01"), weir.Page([], "2200-01-01", True))
        self.assertEqual(self.done(self.client.read("none", order="desc")).events, [])

    def test_a_page_has_the_offset_to_expect_also_of_a_topic_that_was_removed(self):
        def append(expect):
            return self.done(self.client.publish(self.name, "decided", expect=expect)).offset

        self.assertRaises(weir.ExpectationFailedError, append, self.read(limit=1).next_offset)
        self.assertEqual(append(self.read().next_offset), 5)
        self.direct.request("DELETE", f"/v1/topics/{self.name}")
        self.assertRaises(weir.ExpectationFailedError, append, 0)
        self.assertEqual(append(self.read(linear=True).next_offset), 6)

    def test_a_page_without_such_an_offset_lets_no_write_go_without_its_condition(self):
        for page in (self.read("none"), self.read(order="desc"), self.read(from_="2200-01-01")):
            self.assertRaisesRegex(ValueError, "no next_offset", getattr, page, "next_offset")

    def test_an_unknown_order_is_refused(self):
        self.assertRaisesRegex(ValueError, "order must be", self.read, order="down")


class PagesOfThreads(Pages, both_clients.Blocking, unittest.TestCase):
    pass


class PagesOfTasks(Pages, both_clients.Asyncio, unittest.TestCase):
    pass


if __name__ == "__main__":
    unittest.main()
