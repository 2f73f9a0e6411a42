#!/usr/bin/env python3
"""Topics and keys that end, the bounds of batches, and events that a group gives up, with a real broker."""

import json
import unittest
from datetime import timedelta

import started  # noqa: F401  (it adds the folders of the next two)
import both_clients
import weir
from cluster import Cluster, wait_until
from faulty_server import one_after_the_other
from publishers import BOUND_S, Gate, outcomes
from table_rows import values_of


class Endings:
    @classmethod
    def setUpClass(cls):
        cluster = Cluster(1)
        cluster["n1"].extra = ["--expire-remember", "1s"]
        cls.broker = cls.enterClassContext(cluster)["n1"]
        cluster.wait_for_level()

    def setUp(self):
        super().setUp()
        self.client = self.connect(self.broker.http_address, timeout=BOUND_S)

    def publish(self, data, **options):
        return self.done(self.client.publish(self.name, data, **options))

    def rest(self, events):
        return [event.data for event in iter(lambda: self.first(events), None)]

    def next_of(self, notices, kind):
        return next(one for one in iter(lambda: self.first(notices), None) if isinstance(one, kind))

    def test_every_way_to_publish_takes_last_ttl_and_replace(self):
        queued = self.queue()
        ways = [
            lambda topic, data, **more: self.done(self.client.publish(topic, data, **more)),
            lambda topic, data, **more: self.done(self.client.publish_all(topic, [weir.OutgoingEvent(data, **more)])),
            lambda topic, data, **more: self.within(self.client.batch(), lambda b: b.publish(topic, data, **more)),
            lambda topic, data, **more: queued(topic, data, **more).result(BOUND_S),
        ]
        for number, publish in enumerate(ways):
            topic = f"{self.name}/{number}"
            for data in ("old", "new"):
                publish(topic, data, key="k", delay=3600, replace=True)
            waiting = self.direct.request("GET", f"/v1/delayed/{topic}").json()["events"]
            self.assertEqual([event["data"] for event in waiting], ["new"])
            publish(topic, 1, key="k", ttl=3690.5)
            self.assertFalse(self.done(self.client.read(topic)).is_closed)
            publish(topic, 2, last=True)
            page = self.done(self.client.read(topic))
            marks = [(event.ttl, event.last, event.headers) for event in page.events]
            self.assertEqual(marks, [(timedelta(seconds=3690.5), False, {}), (None, True, {})])
            self.assertTrue(page.is_closed)

    def test_marks_that_do_not_fit_store_nothing(self):
        self.assertRaisesRegex(TypeError, "ttl must be seconds", self.publish, 1, key="k", ttl="30s")
        self.assertRaisesRegex(ValueError, "ttl must be", self.publish, 1, key="k", ttl=-1)
        self.assertRaisesRegex(TypeError, "True or False", self.publish, 1, last="no")
        for marks in ({"ttl": 1}, {"ttl": 0, "key": "k"}, {"replace": True, "key": "k"}, {"last": True, "delay": 1}):
            self.assertRaisesRegex(weir.WeirError, next(iter(marks)), self.publish, 1, **marks)
        self.assertEqual(self.publish(1).offset, 0)

    def test_a_lost_response_to_the_last_event_is_no_error(self):
        self.lose_first("batch")
        self.client = self.connect(self.proxy.address, timeout=BOUND_S)
        self.assertTrue(self.publish(1, last=True).duplicate)
        self.assertRaisesRegex(weir.WeirError, "^topic-closed", self.publish, 2)
        self.assertEqual(len(self.asked("batch")), 3)

    def test_only_the_queued_events_behind_the_last_one_fail(self):
        gate = Gate(self.forward)
        self.proxy.behaviour = one_after_the_other(gate, self.forward)
        self.client = self.connect(self.proxy.address, timeout=BOUND_S)
        publish = self.queue()
        futures = [publish(self.name, 0)]
        with gate:
            futures += [publish(self.name, number, last=number == 2) for number in (1, 2, 3)]
            futures.append(publish(f"{self.name}/other", 4))
        self.assertEqual(outcomes(futures), [0, 1, 2, "topic-closed", 0])

    def test_a_subscription_of_one_topic_ends_with_it(self):
        self.publish(1, key="a")
        events = self.client.subscribe(self.name, from_="earliest")
        self.assertEqual(self.first(events).data, 1)
        self.publish(2, last=True)
        self.assertEqual(self.rest(events), [2])
        for start, expected in (("latest", []), (f"after:{events.cursor}", []), (-1, [2]), (0, [1, 2]), (2, [])):
            self.assertEqual(self.rest(self.client.subscribe(self.name, from_=start)), expected, start)
        self.assertEqual(self.rest(self.client.subscribe(self.name, from_="earliest", key="a")), [1])

    def test_a_subscription_of_more_topics_continues(self):
        one, other = f"{self.name}/a", f"{self.name}/b"
        self.direct.publish(one, 1, last=True)
        self.direct.publish(other, 2)
        for topics in ([one, other], [f"{self.name}/*"]):
            events = self.client.subscribe(*topics, from_="earliest")
            self.assertEqual([self.first(events).data, self.first(events).data], [1, 2])

    def test_an_expired_name_is_read_again_from_offset_0(self):
        cursor = self.publish("old").cursor
        self.publish("unread")
        notices = self.client.subscribe(self.name, from_=1).notices()
        self.next_of(notices, weir.CaughtUp)
        self.direct.request("PATCH", f"/v1/topics/{self.name}", {"expire": "1s"})
        self.assertEqual(self.next_of(notices, weir.Removed), weir.Removed(self.name, "expired"))

        def begins_again():
            return self.broker.client.request("POST", f"/v1/events/{self.name}?expect=0", json.dumps("new")).status

        wait_until(lambda: begins_again() == 201, 60, "the name is forgotten", every_s=0.1)
        late = self.client.subscribe(self.name, from_=f"after:{cursor}")
        with self.assertRaises(weir.GapError) as caught:
            self.first(late)
        self.assertEqual(caught.exception.cause, "expired")
        for event in (self.next_of(notices, weir.Event), self.first(late)):
            self.assertEqual((event.offset, event.data), (0, "new"))

    def test_a_table_keeps_its_rows_and_ends_with_its_topic(self):
        self.publish(1, key="a")
        before = self.open(self.client.table(self.name))
        self.publish(2, key="b", last=True)
        for table in (before, self.open(self.client.table(self.name))):
            self.done(table.wait())
            self.assertEqual((values_of(table), table.is_live), ({"a": 1, "b": 2}, False))

    def test_a_table_loses_the_rows_of_a_removed_topic(self):
        self.publish(1, key="a")
        table = self.open(self.client.table(self.name))
        self.direct.request("DELETE", f"/v1/topics/{self.name}")
        wait_until(lambda: not table and table.is_live, 60, "the table is empty")
        self.publish(2, key="b")
        wait_until(lambda: values_of(table) == {"b": 2}, 60, "the table follows the new topic")

    def test_a_key_leaves_a_table_after_its_ttl(self):
        changes = []
        self.open(self.client.table(self.name, on_change=changes.extend))
        self.publish("here", key="ann", ttl=timedelta(seconds=1))
        wait_until(lambda: len(changes) == 2, 60, "the key comes and goes")
        self.assertEqual([change.event and change.event.data for change in changes], ["here", None])

    def test_events_name_their_atomic_batch(self):
        self.publish(0)
        self.within(self.client.batch(), lambda batch: [batch.publish(self.name, number) for number in (1, 2)])
        self.done(self.client.publish_all(self.name, [3, 4]))
        alone, *parts = (event.batch for event in self.done(self.client.read(self.name)).events)
        self.assertIsNone(alone)
        self.assertEqual([(part.index, part.size, part.remaining) for part in parts], [(0, 2, 1), (1, 2, 0)] * 2)
        self.assertEqual([part.id == parts[0].id for part in parts], [True, True, False, False])

    def test_a_waiting_event_is_skipped_buried_or_retried(self):
        self.direct.publish_all(self.name, ["skip", "dead-letter", "retry"])
        group, worker = self.client.group(self.name), self.direct.group(self.name)
        worker.create(self.name)
        worker.set_dead_letters(5, f"{self.name}/dead")
        claims = worker.claims(self.name, max=1, lease=both_clients.LEASE_S, wait=BOUND_S)
        for action in ("skip", "dead-letter", "retry"):
            next(claims).nack(3600)
            cursor = self.done(group.info())["oldest_waiting"][-1]["first_cursor"]
            self.done(group.resolve_waiting(cursor, action))
        claim = next(claims)
        claim.commit()
        self.assertEqual([event.data for event in claim], ["retry"])
        self.assertEqual(next(self.direct.subscribe(f"{self.name}/dead", from_="earliest")).data, "dead-letter")
        self.assertRaisesRegex(weir.WeirError, "^conflict", lambda: self.done(group.resolve_waiting(cursor, "skip")))
        self.assertRaisesRegex(ValueError, "action must be", lambda: self.done(group.resolve_waiting(cursor, "drop")))


class EndingsOfThreads(Endings, both_clients.Blocking, unittest.TestCase):
    def queue(self):
        return self.enterContext(self.client.producer()).publish

    def open(self, table):
        return self.enterContext(table)


class EndingsOfTasks(Endings, both_clients.Asyncio, unittest.TestCase):
    def queue(self):
        return self.loop.publish

    def open(self, table):
        self.done(table.__aenter__())
        self.addCleanup(lambda: self.done(table.__aexit__()))
        return table


if __name__ == "__main__":
    unittest.main()
