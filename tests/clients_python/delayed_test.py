#!/usr/bin/env python3
"""The Python client schedules events wherever it publishes, and cancels them."""

import asyncio
import unittest
from datetime import UTC, datetime, timedelta, timezone

import started  # noqa: F401  (it adds the folders of the next two)
import weir
from both_clients import Asyncio, Blocking
from faulty_server import one_after_the_other
from publishers import BOUND_S, Gate, WithAsyncio, WithProducer, outcomes

HOUR = timedelta(hours=1)


class Delayed:
    def publish(self, data, **options):
        return self.done(self.client.publish(self.name, data, **options))

    def cancel(self, event_id, **options):
        return self.done(self.client.cancel(self.name, event_id, **options))

    def test_an_event_is_delivered_when_it_is_due(self):
        scheduled = self.publish("later", id="a", delay=0.2)
        self.assertEqual(scheduled, weir.Published(self.name, None, None, None, "a", None, False, scheduled.deliver_at))
        event = next(self.direct.subscribe(self.name, from_="earliest"))
        self.assertEqual((scheduled.scheduled, event.data), (True, "later"))
        self.assertGreaterEqual(event.time, scheduled.deliver_at)
        again = self.publish("later", id="a", delay=0.2)
        self.assertEqual((again.duplicate, again.scheduled, again.offset, self.cancel("a")), (True, False, 0, False))

    def test_a_time_is_rounded_up_in_any_zone(self):
        due = datetime.now(UTC).replace(microsecond=0) + HOUR
        eastern = due.astimezone(timezone(timedelta(hours=5, minutes=30)))
        for given in (due, eastern, eastern.isoformat(), due - timedelta(microseconds=999)):
            self.assertEqual(self.publish(1, deliver_at=given).deliver_at, due)

    def test_a_lost_response_schedules_once(self):
        self.lose_first("batch")
        published = self.publish(1, delay=timedelta(days=365))
        self.assertEqual((published.scheduled, published.duplicate), (True, True))

    def test_a_cancelled_id_is_free_again(self):
        event_id = "a b+c&d"
        self.publish("first", id=event_id, source=7, delay=HOUR)
        self.assertEqual(
            [self.cancel(event_id), *(self.cancel(event_id, source=7) for _ in "12")], [False, True, False]
        )
        self.assertEqual(self.publish("second", id=event_id, source=7).offset, 0)

    def test_a_cancellation_that_cannot_tell_says_so(self):
        self.publish(1, id="a", delay=HOUR)
        self.lose_first(self.name)
        with self.assertRaisesRegex(weir.WeirError, "^outcome-unknown: no event with this id is scheduled now"):
            self.cancel("a")

    def test_a_topic_that_ignores_ids_cannot_cancel(self):
        self.direct.request("PUT", f"/v1/topics/{self.name}", {"dedup": "off"})
        self.publish(1, id="a", delay=HOUR)
        with self.assertRaisesRegex(weir.WeirError, "^conflict: "):
            self.cancel("a")

    def test_batches_mix_delayed_and_ordinary_events(self):
        def fill(batch):
            batch.publish(self.name, 3, deliver_at=datetime.now(UTC) + HOUR)
            batch.publish(self.name, 4)

        results = self.done(self.client.publish_all(self.name, [weir.OutgoingEvent(1, delay=HOUR), 2]))
        results += self.within(self.client.batch(), fill)
        self.assertEqual(
            [(one.scheduled, one.offset) for one in results], [(True, None), (False, 0), (True, None), (False, 1)]
        )

    def test_a_worker_schedules_with_its_commit(self):
        self.direct.publish_all(self.name, range(2))
        self.work(lambda claim, batch: batch.publish("reminders", 1, id=claim.events[0].id, delay=HOUR), max=1)
        ids = [event["id"] for event in self.broker.client.events(self.name)]
        self.assertEqual([self.direct.cancel("reminders", event_id) for event_id in ids], [True, True])
        self.assertEqual(self.done(self.group.info())["unfinished"], 0)

    def test_bad_arguments_send_nothing(self):
        for kind, options in [
            (ValueError, {"delay": -1}),
            (ValueError, {"delay": float("nan")}),
            (ValueError, {"delay": float("inf")}),
            (TypeError, {"delay": "10m"}),
            (TypeError, {"delay": True}),
            (ValueError, {"deliver_at": datetime.now()}),
            (ValueError, {"deliver_at": datetime.max.replace(tzinfo=UTC)}),
            (TypeError, {"deliver_at": 1_800_000_000}),
            (ValueError, {"delay": 0, "deliver_at": datetime.now(UTC)}),
        ]:
            with self.subTest(options), self.assertRaises(kind):
                self.publish(1, **options)
        with self.assertRaises(ValueError):
            self.cancel("")
        self.assertEqual(self.proxy.calls, [])

    def test_in_a_shared_request_each_call_has_its_own_outcome(self):
        self.proxy.behaviour = one_after_the_other(gate := Gate(self.forward), self.forward)
        publisher = self.enterContext(self.publisher(self.proxy.address, timeout=BOUND_S))
        futures = [publisher.publish(self.name, 0)]
        with gate:
            schedules = [{"delay": HOUR}, {"deliver_at": "soon"}, {"delay": timedelta(days=400)}, {}]
            futures += [publisher.publish(self.name, 1, **schedule) for schedule in schedules]
            publisher.wait_until_queued()
        self.assertEqual(outcomes(futures), [0, None, "bad-request", "bad-request", 1])
        self.assertEqual((futures[1].result().scheduled, len(self.proxy.asked())), (True, 2))


class Threads(Delayed, Blocking, unittest.TestCase):
    publisher = WithProducer


class Tasks(Delayed, Asyncio, unittest.TestCase):
    publisher = WithAsyncio

    def test_a_cancellation_does_not_overtake_its_publish(self):
        async def both():
            publish = self.client.publish(self.name, 1, id="a", delay=HOUR)
            return await asyncio.gather(publish, self.client.cancel(self.name, "a"))

        self.assertIs(self.done(both())[1], True)


if __name__ == "__main__":
    unittest.main()
