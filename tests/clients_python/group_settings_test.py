#!/usr/bin/env python3
"""The Python client sets the order of a group, shows what holds it up, and replays its dead letters."""

import unittest

import started  # noqa: F401  (it adds the folders of the next three)
import weir
from both_clients import LEASE_S, Asyncio, Blocking, query_of
from cluster import wait_until
from faulty_server import one_after_the_other
from publishers import BOUND_S


class Settings:
    def ordering(self):
        info = self.done(self.group.info())
        return info["order"], info["lanes"]

    def test_the_order_is_set_and_changed(self):
        self.done(self.group.create(self.name, order="key"))
        self.assertEqual(self.ordering(), ("key", 256))
        with self.assertRaisesRegex(weir.WeirError, "^conflict: "):
            self.done(self.group.create(self.name, order="topic"))
        self.done(self.group.set_order("topic", lanes=4))
        self.assertEqual(self.ordering(), ("topic", 4))
        self.done(self.group.set_order(None))
        self.assertEqual(self.ordering(), (None, None))

    def test_a_claim_checks_the_order_of_a_group_that_it_knows(self):
        self.done(self.group.create(self.name))
        with self.assertRaisesRegex(weir.WeirError, "^conflict: "):
            self.first(self.group.claims(self.name, order="key", wait=0))
        self.done(self.group.set_order("key", lanes=2))
        self.assertIsNone(self.first(self.group.claims(self.name, order="key", wait=0)))
        self.assertNotIn("topic", query_of(self.asked("claim")[-1]), "it could bring back a removed group")

    def test_info_shows_what_holds_up_a_lane(self):
        self.direct.publish_all(self.name, [weir.OutgoingEvent(number, key="k") for number in range(3)])
        claim = self.first(self.group.claims(self.name, order="key", lanes=2, max=1, lease=LEASE_S))
        with self.assertRaisesRegex(weir.WeirError, "^conflict: "):
            self.done(self.group.set_order(None))
        self.done(claim.nack(delay=LEASE_S, reason="no stock"))
        self.assertIsNone(self.first(self.group.claims(wait=0)))
        info = self.done(self.group.info())
        self.assertEqual([info[name] for name in ("lanes", "unfinished", "waiting", "blocked")], [2, 3, 1, 2])
        self.assertEqual([(one["key"], one["reason"]) for one in info["oldest_waiting"]], [("k", "no stock")])

    def test_dead_letters_are_replayed_once(self):
        def fail(claim, _):
            raise ValueError(f"a+b & {claim.events[0].data}")

        def replay(**selection):
            return self.done(self.group.replay(**selection))

        self.direct.publish_all(self.name, [weir.OutgoingEvent(number, key=number) for number in range(3)])
        self.done(self.group.create(self.name))
        self.done(self.group.set_dead_letters(1, f"{self.name}/dead"))
        self.work(fail, max=1, delay=0, on_error=lambda *_: None)
        wait_until(lambda: self.direct.group(self.name).info()["unfinished"] == 0, BOUND_S, "three dead letters", 0.05)
        self.assertEqual(replay(dry_run=True), weir.Replayed(3, 0, 0))
        self.assertEqual(replay(start=1, until=2, dry_run=True).matched, 1)
        self.assertEqual(replay(topic="other/**").matched, 0)
        self.assertEqual(replay(reason="a+b & 2"), weir.Replayed(1, 1, 0))
        self.assertEqual(replay(key=0), weir.Replayed(1, 1, 0))
        self.assertEqual(replay(), weir.Replayed(3, 1, 2))
        handled = []
        self.work(lambda claim, _: handled.extend((event.topic, event.offset, event.data) for event in claim))
        self.assertEqual(handled, [(self.name, number, number) for number in (2, 0, 1)])

    def page(self, following):
        counts = {"matched": 5, "replayed": 3, "duplicates": 2}
        return lambda call: call.answer(200, {"group": self.name, **counts, "next": following, "until": 2500})

    def test_a_replay_pages_up_to_the_end_that_it_saw_first(self):
        self.proxy.behaviour = one_after_the_other(self.page(1000), self.page(2000), self.page(None))
        self.assertEqual(self.done(self.group.replay(key="k")), weir.Replayed(15, 9, 6))
        asked = [[query_of(call).get(name) for name in ("from", "until", "key")] for call in self.asked("replay")]
        self.assertEqual(asked, [[None, None, "k"], ["1000", "2500", "k"], ["2000", "2500", "k"]])

    def test_a_replay_that_does_not_advance_fails_and_says_what_it_did(self):
        self.proxy.behaviour = self.page(1000)
        with self.assertRaisesRegex(weir.WeirError, "^bad-answer: ") as caught:
            self.done(self.group.replay())
        self.assertRegex(caught.exception.__notes__[0], "^3 dead letters were replayed")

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
        self.assertEqual(self.proxy.calls, [])


class Threads(Settings, Blocking, unittest.TestCase):
    pass


class Tasks(Settings, Asyncio, unittest.TestCase):
    pass


if __name__ == "__main__":
    unittest.main()
