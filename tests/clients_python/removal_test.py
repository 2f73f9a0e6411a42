#!/usr/bin/env python3
"""remove_events(), with a real broker behind a proxy."""

import unittest

import started  # noqa: F401  (it adds the folders of the next two)
import both_clients
import weir


class Removal:
    def remove(self, **options):
        return self.done(self.client.remove_events(self.name, **options))

    def fill(self):
        """1,200 events of the key "a +", and three of the key 0."""
        self.direct.publish_all(self.name, [weir.OutgoingEvent(n, key="a +" if n % 600 else 0) for n in range(1203)])

    def test_events_go_by_offset_and_by_key(self):
        self.fill()
        self.assertEqual([self.remove(key="a +", dry_run=True), self.remove(key="a +")], [1200, 1200])
        self.assertEqual([self.remove(offset=0, partition=0), self.remove(offset=0)], [1, 0])
        self.assertEqual(self.stored(self.name), [600, 1200])
        self.assertEqual(self.remove(key=0), 2)

    def test_a_lost_response_is_retried_and_not_counted(self):
        self.fill()
        self.lose_first(self.name)
        self.assertEqual(self.remove(key="a +"), 200)
        self.assertEqual(self.stored(self.name), [0, 600, 1200])

    def test_an_error_says_how_many_events_are_gone(self):
        def behave(call):
            after = both_clients.query_of(call).get("after")
            if after == "y":
                return call.problem(429, "quota", False)
            return call.answer(200, {"topic": self.name, "removed": 0 if after else 7, "next": "y" if after else "x"})

        self.proxy.behaviour = behave
        with self.assertRaisesRegex(weir.WeirError, "^quota") as raised:
            self.remove(key="k")
        self.assertIn("7 events were removed", raised.exception.__notes__[0])

    def test_no_count_is_made_up(self):
        for body in ({}, {"removed": 0, "next": "x"}):
            self.proxy.behaviour = lambda call: call.answer(200, {"topic": self.name, **body})
            self.assertRaisesRegex(weir.WeirError, "^bad-answer", self.remove, key="k")

    def test_anything_but_one_selector_is_refused(self):
        for options in ({}, {"key": ""}, {"offset": 0, "key": "k"}, {"key": "k", "partition": 1}, {"offset": -1}):
            self.assertRaises(ValueError, self.remove, **options)
        self.assertEqual(self.proxy.asked(), [])


class RemovalOfThreads(Removal, both_clients.Blocking, unittest.TestCase):
    pass


class RemovalOfTasks(Removal, both_clients.Asyncio, unittest.TestCase):
    pass


if __name__ == "__main__":
    unittest.main()
