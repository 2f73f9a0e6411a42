#!/usr/bin/env python3
"""Pages with order=desc, and from=-N with until (docs/api/reading.md#reading-backwards). WEIR_SEED draws others."""

import os
import random
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster, wait_until
from command_case import CommandCase

SEED = int(os.environ.get("WEIR_SEED", "1"))


def data(events):
    return [event["data"] for event in events]


class Paging(CommandCase):
    def page(self, pattern=None, **query):
        response = self.request("GET", f"/v1/events/{pattern or self.topic}", **query)
        self.assertEqual(response.status, 200, f"{query}: {response!r}")
        return response

    def read(self, start, pattern=None, **query):
        return self.page(pattern, **{"from": start}, **query).lines()

    def backward(self, pattern=None, start="latest", between=lambda: None, **query):
        events = []
        for _ in range(1000):
            page = self.page(pattern, order="desc", **{"from": start}, **query)
            if not page.body:
                return events
            events += page.lines()
            start = "before:" + page.headers["weir-cursor"]
            between()
        self.fail("the pages do not end")


class OneBroker(Paging):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()

    def write_mixed_history(self, dice):
        settings = {
            "plain": {},
            "compact": {"compact": True},
            "short": {"retention": {"count": 20}},
            "parts": {"partitions": 3},
        }
        topics = [f"{self.topic}/{name}" for name in settings]
        for topic, own in zip(topics, settings.values()):
            self.ask(201, "PUT", f"/v1/topics/{topic}", own)
        for batch in range(30):
            events = [
                {"topic": dice.choice(topics), "key": dice.choice("abcde"), "data": [batch, n]}
                for n in range(dice.randint(5, 30))
            ]
            self.ask(201, "POST", "/v1/batch", {"publish": events})
            if batch == 20:
                wait_until(lambda: self.ask(200, "GET", f"/v1/topics/{topics[2]}")["first_offset"], 30, "retention")
                self.run_weir(["purge"], 0)
                # Nothing more goes while both directions are compared.
                for topic in topics[1:3]:
                    self.ask(200, "PUT", f"/v1/topics/{topic}", {})
        self.assertGreater(self.read("earliest", topics[1])[0]["offset"], 0, "compaction has left holes")
        return topics

    def test_pages_backward_are_the_pages_forward_reversed(self):
        dice = random.Random(SEED)
        for pattern in [*self.write_mixed_history(dice), f"{self.topic}/*"]:
            for only in ({}, {"key": dice.choice("abcde")}):
                with self.subTest(seed=SEED, pattern=pattern, **only):
                    forward = self.read("earliest", pattern, **only)
                    size = {"limit": dice.randint(1, 40), "max_bytes": dice.choice([30, 10_000])}
                    events = self.backward(pattern, **size, **only, prefer="full-cursors")[::-1]
                    self.assertEqual(data(events), data(forward))
                    for at in dice.sample(range(len(events)), min(4, len(events))):
                        self.check_around(pattern, events, at, dice.randint(1, 50), only)

    def check_around(self, pattern, events, at, count, only):
        event = events[at]
        older = self.read(f"before:{event['cursor']}", pattern, order="desc", **only)
        newer = self.read(f"after:{event['cursor']}", pattern, **only)
        self.assertEqual(data([*older[::-1], event, *newer]), data(events))
        last = self.read(-count, pattern, until=event["cursor"], **only)
        self.assertEqual(data(last), data(events[: at + 1][-count:]))
        bounds = [(event["time"], only, [one for one in events if one["time"] <= event["time"]])]
        if "*" not in pattern:
            own = [one for one in events[: at + 1] if one.get("partition") == event.get("partition")]
            bounds.append((event["offset"], {**only, "partition": event.get("partition", 0)}, own))
        for bound, query, expected in bounds:
            self.assertEqual(data(self.read(bound, pattern, order="desc", **query)), data(expected[::-1]), bound)
            self.assertEqual(data(self.read(-count, pattern, until=bound, **query)), data(expected[-count:]), bound)

    def test_a_bound_that_has_yet_to_come_counts_from_the_end(self):
        self.publish(range(5))
        for bound in (99, "2999-01-01T00:00:00Z"):
            self.assertEqual(data(self.read(-2, until=bound)), [3, 4])
            self.assertEqual(data(self.read(bound, order="desc", limit=2)), [4, 3])
        self.assertEqual(self.read("2001-01-01T00:00:00Z", order="desc"), [])

    def test_no_page_is_empty_before_a_rare_key(self):
        self.publish(["rare"])
        for _ in range(14):
            self.publish([0] * 5000)
        self.assertEqual(data(self.read("latest", order="desc", key="r")), ["rare"])
        self.assertEqual(self.read("latest", order="desc", key="none"), [])

    def test_what_has_no_meaning_backward_is_refused(self):
        self.publish([1])
        path, cursor = f"/v1/events/{self.topic}", self.page().headers["weir-cursor"]
        starts = ["earliest", "state", "-3", f"after:{cursor}", "before:", "group:g"]
        for query in [{"follow": 1}, {"wait": "1s"}, {"until": 0}, *({"from": start} for start in starts)]:
            self.refused(400, "bad-request", "GET", path, order="desc", **query)
        self.refused(400, "bad-request", "GET", path, order="down")
        self.refused(400, "bad-request", "GET", path, order="desc", lastEventId=cursor)
        self.refused(400, "bad-request", "GET", path + "/*", order="desc", **{"from": 0})
        self.assertIn("order=desc", self.ask(400, "GET", path, **{"from": f"before:{cursor}"})["detail"])
        self.refused(410, "epoch-changed", "GET", path, order="desc", **{"from": "before:e22qpnbaw.2"})
        self.refused(404, "not-found", "GET", path + "/none", order="desc")

    def test_the_command_prints_page_after_page(self):
        self.publish(range(2500))
        command = ["sub", self.topic, "--order", "desc"]
        self.assertEqual(data(self.weir_json(*command)), list(range(2499, -1, -1)))
        self.assertEqual(data(self.weir_json(*command, "--from", "1999", "--count", "1001")), [*range(1999, 998, -1)])
        self.assertEqual(self.weir("sub", self.topic, "--from=-2", "--until", "7", "-o", "raw"), "6\n7\n")
        self.weir_error(*command, "--group", "g", code=2)


class ThreeBrokers(Paging):
    def test_scrolling_back_outlives_the_leader_while_events_arrive(self):
        self.cluster = self.enterContext(Cluster(3))
        self.broker = self.cluster.wait_for_leader()
        self.cluster.wait_for_level()
        events = [{"topic": f"room/{n % 100}", "id": str(n), "data": n} for n in range(2000)]
        self.ask(201, "POST", "/v1/batch", {"publish": events})
        self.run_weir(["purge"], 0)
        pages = iter(range(1000))

        def go_elsewhere():
            page = next(pages)
            if page == 5:
                self.cluster.wait_for_leader().kill()
            self.broker = self.cluster.running()[page % 2]
            self.assertLess(self.request("POST", "/v1/events/room/1", "new", id=f"new-{page}").status, 300)

        self.assertEqual(data(self.backward("room/*", between=go_elsewhere, limit=150)), list(range(1999, -1, -1)))


if __name__ == "__main__":
    unittest.main()
