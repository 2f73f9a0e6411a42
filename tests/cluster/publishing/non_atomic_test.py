#!/usr/bin/env python3
"""With atomic=false each event of a request succeeds or fails by itself (docs/api/publishing.md#non-atomic-batches).
Requests go to a follower of one cluster, in which publishing creates no topics."""

import collections
import json
import random
import sys
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient
from cluster import TIME_FACTOR, Cluster, wait_until

EVENT_BYTES = 2000
BATCH_EVENTS = 3000
LIMITS = ["--limit-event-bytes", str(EVENT_BYTES), "--limit-batch-events", str(BATCH_EVENTS)]
TIMEOUT = f"timeout={int(20 * TIME_FACTOR)}s"
JSON = {"Content-Type": "application/json"}
LINES = {"Content-Type": "application/x-ndjson"}


def kinds(response):
    """Returns what became of each event: stored, duplicate, or the name of its problem."""
    assert response.status == 200, repr(response)
    return [
        one["problem"]["type"].rpartition(":")[2] if "problem" in one else "duplicate" if one["duplicate"] else "stored"
        for one in response.json()["results"]
    ]


def batch(client, events, query=TIMEOUT):
    return client.request("POST", f"/v1/batch?atomic=false&{query}", json.dumps({"publish": events}), JSON, 90)


class NonAtomic(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = Cluster(3, start=False)
        for broker in cluster:
            # Fewer than a dry run sends at once.
            broker.extra = [*LIMITS, "--topics-auto-create=false", "--limit-pending-requests", "300"]
        cluster.start_now = True
        cls.cluster = cls.enterClassContext(cluster)
        cls.client = cls.cluster.follower().client

    def setUp(self):
        self.topic = self.create(self.id().rpartition(".")[2][:60])

    def create(self, topic, **settings):
        response = self.client.request("PUT", f"/v1/topics/{topic}", json.dumps(settings), JSON)
        self.assertEqual(response.status, 201, repr(response))
        return topic

    def event(self, event_id, data, **members):
        return {"topic": self.topic, "id": event_id, "data": data, **members}

    def stored(self, topic=None):
        return [event["data"] for event in self.client.events(topic or self.topic, consistency="linear")]

    def lines(self, body, query="", headers=LINES):
        return self.client.request("POST", f"/v1/events/{self.topic}?atomic=false{query}", body, headers)

    def entries(self):
        return self.cluster.wait_for_leader().metric("weir_raft_last_index")

    def test_each_event_gets_the_result_or_the_problem_of_a_single_publish(self):
        self.assertEqual(kinds(batch(self.client, [self.event("old", 0), self.event("used", 1)])), ["stored"] * 2)
        self.assertEqual(self.client.request("PUT", f"/v1/ids/{self.topic}?id=claimed").status, 201)
        cases = [
            (self.event("a", 2), "stored"),
            (self.event("old", 0), "duplicate"),
            (self.event("used", "other"), "id-reuse"),
            (self.event("claimed", 0), "id-claimed"),
            (self.event("b", 0, topic="no topic"), "bad-request"),
            (self.event("b", 0, topic="absent"), "not-found"),
            (self.event("b", "x" * EVENT_BYTES), "too-large"),
            (self.event("b", json.loads("[" * 70 + "]" * 70)), "bad-request"),
            (self.event("b", float("nan")), "bad-request"),
            (self.event("b", 0, key="\ud83d"), "bad-request"),
            (7, "bad-request"),
            (self.event("b", 3), "stored"),
            (self.event("a", 2), "duplicate"),
            (self.event("a", "other"), "id-reuse"),
            (self.event("a", 4, source="elsewhere"), "stored"),
            (self.event(None, 5), "stored"),
        ]
        response = batch(self.client, [event for event, _ in cases])
        self.assertEqual(kinds(response), [kind for _, kind in cases])
        self.assertEqual(self.stored(), [0, 1, 2, 3, 4, 5])
        body = response.json()
        results = body.pop("results")
        self.assertEqual(body, {"stored": 4, "duplicates": 2, "refused": 10, "cursor": results[-1]["cursor"]})
        self.assertEqual(results[1], self.client.publish(self.topic, "0", "old", "application/json").json())
        self.assertEqual([results[n]["problem"]["offset"] for n in (2, 13)], [1, 2])
        self.assertEqual([results[n]["problem"]["status"] for n in range(2, 7)], [422, 409, 400, 404, 413])
        self.assertFalse(any(one["problem"]["safe_to_retry"] for one in results if "problem" in one))

    def test_events_that_are_left_out_are_counted_and_logged_at_a_bounded_rate(self):
        with Cluster(1) as cluster:
            (broker,) = cluster
            path = "/v1/events/logs?atomic=false&lines=data&id_from=json:/id"
            self.assertEqual(kinds(broker.client.request("POST", path, '{"id":1}', LINES)), ["stored"])
            self.assertEqual(broker.metric("weir_events_refused_total"), 0)
            for _ in range(20):
                response = broker.client.request("POST", path, '{"id":1}\n{secret\n{"id":1,"n":2}', LINES)
                self.assertEqual(kinds(response), ["duplicate", "bad-request", "id-reuse"])
            self.assertEqual(kinds(batch(broker.client, [7])), ["bad-request"])
            self.assertEqual(broker.metric("weir_events_refused_total"), 41)
            broker.terminate()
            lines = [line for line in broker.log_text().splitlines() if "atomic=false" in line]
        self.assertIn(len(lines), range(5, 11))
        self.assertIn("refused=2 events=3 topic=logs problem=bad-request", lines[0])
        self.assertNotIn("secret", lines[0])

    def test_random_requests_end_like_their_events_sent_one_by_one(self):
        dice = random.Random(40)
        plain, off = self.topic, self.create(f"{self.topic}/off", dedup="off")
        twins = {plain: self.create(f"{plain}/twin"), off: self.create(f"{off}/twin", dedup="off"), "absent": "absent"}
        by_status = {201: "stored", 200: "duplicate", 404: "not-found", 422: "id-reuse"}
        for round_ in range(25):
            events = [
                self.event(f"{round_ // 3}-{dice.randrange(8)}", dice.randrange(2), topic=topic)
                for topic in dice.choices(list(twins), [10, 3, 1], k=dice.randint(1, 8))
            ]
            alone = [
                self.client.publish(twins[e["topic"]], str(e["data"]), e["id"], "application/json") for e in events
            ]
            response = batch(self.client, events)
            self.assertEqual(kinds(response), [by_status[one.status] for one in alone], events)
            offsets = [one.get("problem", one).get("offset") for one in response.json()["results"]]
            self.assertEqual(offsets, [one.json().get("offset") for one in alone], events)
        for topic in (plain, off):
            self.assertEqual(self.stored(topic), self.stored(twins[topic]))

    def test_a_request_takes_one_entry_and_few_more_however_many_events_are_refused(self):
        def cost(events):
            before = self.entries()
            return collections.Counter(kinds(batch(self.client, events))), self.entries() - before

        # The cluster writes entries of its own now and then.
        self.assertEqual(min(cost([self.event(f"{n}-{k}", 0) for k in range(50)])[1] for n in range(3)), 1)
        self.assertEqual(min(cost([self.event("0-0", 1), self.event(f"new-{n}", 0)])[1] for n in range(3)), 2)
        self.assertEqual(cost([self.event(f"many-{n}", 0) for n in range(BATCH_EVENTS)])[0], {"stored": BATCH_EVENTS})
        reused = [self.event(f"many-{n}", 1) for n in range(BATCH_EVENTS)]
        same_id = [self.event("same", n) for n in range(BATCH_EVENTS)]
        for events, refused in ((reused, BATCH_EVENTS), (same_id, BATCH_EVENTS - 1)):
            outcomes, entries = cost(events)
            self.assertEqual(outcomes["id-reuse"], refused)
            self.assertLess(entries, BATCH_EVENTS / 5)

    def test_clients_that_race_for_ids_get_each_once_and_in_their_own_order(self):
        responses = {}

        def publish(name):
            client = BrokerClient(self.client.port)
            for first in range(0, 400, 20):
                events = [self.event(str(n), [name, n]) for n in range(first + name, first + 20, 1 + name % 2)]
                while (response := batch(client, events)).status == 503:
                    pass
                responses[name, first] = (events, response)
            client.close()

        threads = [threading.Thread(target=publish, args=(name,)) for name in range(4)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        stored = self.stored()
        self.assertEqual(sorted(n for _, n in stored), list(range(400)))
        for name in range(4):
            mine = [responses[name, first] for first in range(0, 400, 20)]
            told = [e["data"] for events, one in mine for e, kind in zip(events, kinds(one)) if kind == "stored"]
            self.assertEqual(told, [data for data in stored if data[0] == name])

    def test_bad_lines_are_named_and_the_others_stored(self):
        body = '{"id":"a","data":1}\n\n{"id":\n{"id":"a","data":2}\n{"level":"info"}\n{"id":"b","data":3}\n'
        response = self.lines(body)
        self.assertEqual(kinds(response), ["stored", "bad-request", "id-reuse", "bad-request", "stored"])
        problems = [one["problem"] for one in response.json()["results"][1:4]]
        self.assertEqual([(one["line"], one["detail"][:7]) for one in problems], [(n, f"line {n}:") for n in (3, 4, 5)])
        self.assertEqual((response.json()["topic"], self.stored()), (self.topic, [1, 3]))

    def test_payloads_of_other_tools_fail_one_by_one(self):
        records = [
            '{"id":"a"}',
            '{"id":"b","x":1,"id":"c"}',
            '{"no":"id"}',
            f'{{"id":"{"c" * EVENT_BYTES}"}}',
            '{"id":"d"}',
        ]
        refused = ["bad-request", "bad-request", "too-large"]
        query = "&lines=data&id_from=json:/id"
        self.assertEqual(kinds(self.lines("\n".join(records), query)), ["stored", *refused, "stored"])
        self.assertEqual(kinds(self.lines(f"[{','.join(records)}]", query, JSON)), ["duplicate", *refused, "duplicate"])
        table = self.lines('1,2\n"3,4\n5,6\n', "&lines=data", {"Content-Type": "text/csv"})
        self.assertEqual(kinds(table), ["stored", "bad-request"])
        good = {"specversion": "1.0", "id": "c", "source": "/s", "type": "t", "data": 7}
        cloud = self.lines(json.dumps([{"id": "e"}, good]), "", {"Content-Type": "application/cloudevents-batch+json"})
        self.assertEqual(kinds(cloud), ["bad-request", "stored"])
        self.assertEqual(self.stored(), [{"id": "a"}, {"id": "d"}, "1,2", 7])

    def test_a_request_without_a_valid_event_is_answered_too(self):
        for response in (self.lines("{\n"), batch(self.client, [{}])):
            self.assertEqual((kinds(response), response.json()["cursor"]), (["bad-request"], None))

    def test_what_concerns_the_whole_request_refuses_it(self):
        events = [self.event("a", 1)]
        line = '{"data":1}'
        commit = {"group": "g", "cursor": "e22qpnbaw.1"}
        for status, path, body, headers in [
            (400, "batch?atomic=false", json.dumps({"publish": events, "commit": commit}), {}),
            (400, "batch?atomic=false", json.dumps({"publish": events, "expect": {self.topic: {"next": 0}}}), {}),
            (400, "batch?atomic=false", json.dumps({"publish": events}), {"Idempotency-Key": "k"}),
            (400, "batch?atomic=false", json.dumps({"publish": events})[:-1], {}),
            (400, "batch?atomic=false", '{"publish":[]}', {}),
            (400, "batch?atomic=perhaps", json.dumps({"publish": events}), {}),
            (400, "batch?atomic=true", json.dumps({"publish": [*events, {}]}), {}),
            (413, "batch?atomic=false", json.dumps({"publish": events + [{}] * BATCH_EVENTS}), {}),
            (400, f"events/{self.topic}?atomic=false&expect=0", line, LINES),
            (400, f"events/{self.topic}?atomic=false&ack=none", line, LINES),
            (400, f"events/{self.topic}?atomic=false", line, {**LINES, "Idempotency-Key": "k"}),
            (413, f"events/{self.topic}?atomic=false", line + "\n{" * BATCH_EVENTS, LINES),
            (404, "events/absent?atomic=false", line, LINES),
        ]:
            response = self.client.request("POST", f"/v1/{path}", body, headers)
            self.assertEqual(response.status, status, f"{path} {body[:100]}: {response!r}")
        self.assertEqual(self.stored(), [])


class RoomForOneRequest(unittest.TestCase):
    def setUp(self):
        cluster = Cluster(1, start=False)
        (self.broker,) = cluster
        self.broker.extra = ["--limit-pending-requests", "1"]
        cluster.start_now = True
        self.enterContext(cluster)
        self.assertEqual(self.broker.client.publish("t", "first", "used").status, 201)

    def refusals_for(self, expected):
        """Publishes events that end as `expected`, and returns how many of its own requests the node refused."""
        ids = [str(n) if kind == "stored" else "used" for n, kind in enumerate(expected)]
        events = [{"topic": "t", "id": event_id, "data": 0} for event_id in ids]
        self.assertEqual(kinds(batch(self.broker.client, events)), expected)
        return wait_until(lambda: self.broker.metric("weir_requests_refused_total"), 10, "the refusals are counted")

    def test_a_few_reused_ids_need_no_request_for_each_event(self):
        self.assertLessEqual(self.refusals_for((["stored"] * 1300 + ["id-reuse"]) * 3), 3)

    def test_a_dry_run_sends_little_more_than_the_node_takes(self):
        expected = ["stored", "id-reuse"] * 30
        self.assertLess(self.refusals_for(expected), 4 * len(expected))


class Failures(unittest.TestCase):
    def test_a_request_that_can_be_retried_fails_as_a_whole_and_keeps_its_order(self):
        with Cluster(3) as cluster:
            leader = cluster.wait_for_leader()
            self.assertEqual(leader.client.publish("t", "0", "used", "application/json").status, 201)
            events = [{"topic": "t", "id": event_id, "data": n} for n, event_id in enumerate(["a", "used", "", "b"], 1)]
            for follower in cluster.others(leader):
                follower.freeze()
            response = batch(leader.client, events, "timeout=100ms")
            self.assertIn(response.status, (503, 504), repr(response))
            self.assertTrue(response.json()["safe_to_retry"])
            for follower in cluster.others(leader):
                follower.thaw()
            response = batch(cluster.wait_for_leader().client, events)
            self.assertEqual(kinds(response), ["stored", "id-reuse", "bad-request", "stored"])
            self.assertEqual([event["data"] for event in leader.client.events("t", consistency="linear")], [0, 1, 4])

    def test_a_topic_without_capacity_for_ids_does_not_refuse_the_events_of_others(self):
        with Cluster(1) as cluster:
            client = cluster.brokers[0].client
            self.assertEqual(client.request("PUT", "/v1/topics/kept", '{"dedup":"forever"}').status, 201)
            self.assertEqual(kinds(batch(client, [{"topic": "kept", "id": "old", "data": 0}])), ["stored"])
            # The longest sources and ids use up the capacity soonest.
            path = f"/v1/events/kept?atomic=false&lines=data&id_from=json:/0&source={'s' * 1024}&{TIMEOUT}"
            for first in range(0, 400_000, 4000):
                lines = "\n".join(f'["{n:0256}"]' for n in range(first, first + 4000))
                if (response := client.request("POST", path, lines, LINES)).status != 200:
                    break
            self.assertEqual(response.status, 429, repr(response))
            new = [{"topic": "kept", "source": "s" * 1024, "id": f"n{n:0255}", "data": 0} for n in range(4000)]
            others = [{"topic": "kept", "id": "old", "data": 0}, {"topic": "kept", "data": 1}]
            others.append({"topic": "plain", "id": "a", "data": 2})
            self.assertEqual(kinds(batch(client, new + others)), ["quota"] * 4000 + ["duplicate", "stored", "stored"])


if __name__ == "__main__":
    unittest.main()
