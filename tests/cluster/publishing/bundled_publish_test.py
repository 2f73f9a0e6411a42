#!/usr/bin/env python3
"""The single events of many connections, over HTTP and WebSocket, share bundles while leaders change
(docs/design/publishing.md#merging-single-events). Each gets the result that it would get alone, in order."""

import json
import os
import random
import sys
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient, bearer
from cluster import TIME_FACTOR, Cluster, wait_until
from pipelining import outcome, pipeline, pub
from websocket_client import WebSocket

SEED = int(os.environ.get("WEIR_SEED", 1))
JSON = {"Content-Type": "application/json"}
STORED, DUPLICATE = "stored", "duplicate"
# After a lost hand-over, only an event with an id is retried, and a refusal of the retry proves nothing.
UNKNOWN = "outcome-unknown"


class Publisher:
    """One connection with a topic of its own. It knows what each of its events would get alone."""

    def __init__(self, name, broker, token, is_trusted, count):
        self.topic, self.broker, self.token = f"own/{name}", broker, token
        dice = random.Random(f"{SEED} {name}")
        self.events, self.expected = [], []
        for n in range(count):
            data = f"{name} {n}"
            event, result = [
                (pub("known", "first", "first"), DUPLICATE),
                (pub("known", "first", data), "id-reuse"),
                (pub("known", "claimed", data), "id-claimed"),
                (pub("closed", data, data), "topic-closed"),
                (pub("full/a", data, data.ljust(200)), "quota-exceeded"),
                (pub("guarded", "first", "first"), DUPLICATE if is_trusted else "forbidden"),
                (pub(self.topic, data, data, expect=10**9), "expectation-failed"),
                (pub(self.topic, None, data), STORED),
                (pub(self.topic, data, data), STORED),
            ][min(dice.randrange(dice.choice([16, count])), 8)]
            self.events.append(event)
            self.expected.append(result)

    def over_websocket(self):
        with WebSocket(self.broker.http_port, headers=bearer(self.token), timeout=60 * TIME_FACTOR) as ws:
            return [outcome(response) for response in pipeline(ws, self.events)]

    def over_http(self):
        with closing(BrokerClient(self.broker.http_port, token=self.token)) as client:
            return [self.post(client, event) for event in self.events]

    @staticmethod
    def post(client, event):
        query = {"expect": event["expect"]} if "expect" in event else {}
        response = client.publish(
            event["topic"], json.dumps(event["data"]), event["id"], "application/json", 90, **query
        )
        body = response.json()
        return (body["offset"], body["duplicate"]) if response.status < 300 else body["type"].rpartition(":")[2]


class Bundled(unittest.TestCase):
    def setUp(self):
        cluster = Cluster(3, start=False)
        for broker in cluster:
            broker.env["WEIR_LIMIT_PUBLISH_TIMEOUT_MS"] = "60s"
        cluster.start_now = True
        self.cluster = self.enterContext(cluster)
        cluster.show_token(cluster.create_token("admin", "admin"))
        others = ["pub:own/*", "pub:known", "pub:closed", "pub:full/*"]
        self.tokens = {False: cluster.create_token("writer", *others), True: cluster.create_token("trusted", "pub:**")}
        client = cluster.wait_for_leader().client
        for method, path, body in [
            ("POST", "/v1/events/known?id=first", "first"),
            ("POST", "/v1/events/guarded?id=first", "first"),
            ("POST", "/v1/events/closed?last=true", "last"),
            ("PUT", "/v1/topics/full/*", {"quota": {"bytes": 64}}),
        ]:
            response = client.request(method, path, json.dumps(body), JSON)
            self.assertEqual(response.status, 201, response)
        self.assertEqual(client.request("PUT", "/v1/ids/known?id=claimed").status, 201)
        cluster.wait_for_position(3)

    def test_each_event_gets_its_own_result_while_leaders_change(self):
        seen = Counter()
        for number, change in enumerate([None, self.transfer, self.kill, self.transfer]):
            with self.subTest(seed=SEED, round=number):
                seen += self.run_round(number, change)
        self.assertEqual(len(seen.keys() - {UNKNOWN}), 8, seen)
        self.assertLess(seen[UNKNOWN], seen.total() / 4, seen)

    def transfer(self, leader):
        self.cluster.make_leader(self.cluster.others(leader)[0])

    def kill(self, leader):
        leader.kill()
        self.cluster.wait_for_leader()
        leader.start()

    def run_round(self, number, change):
        leader = self.cluster.wait_for_leader()
        position = leader.status()["position"]
        brokers = self.cluster.others(leader) if change == self.kill else list(self.cluster)
        with ThreadPoolExecutor(8 * len(brokers)) as pool:
            running = []
            for broker in brokers:
                for n in range(8):
                    send, count = (Publisher.over_websocket, 600) if n < 2 else (Publisher.over_http, 25)
                    is_trusted = n % 2 == 0
                    publisher = Publisher(
                        f"{number}-{broker.name}-{n}", broker, self.tokens[is_trusted], is_trusted, count
                    )
                    running.append((publisher, send))
            results = [pool.submit(send, publisher) for publisher, send in running]
            if change:
                wait_until(lambda: leader.status()["position"] > position, 20, "the first events are stored")
                change(leader)
        client = self.cluster.wait_for_leader().client
        seen = Counter()
        for (publisher, _), result in zip(running, results):
            stored = client.events(publisher.topic, consistency="linear")
            seen.update(self.check(publisher, result.result(), stored, is_calm=change is None))
        return seen

    def check(self, publisher, results, stored, is_calm):
        """Yields the kind of each result."""
        offsets = {event["data"]: event["offset"] for event in stored}
        self.assertEqual(len(offsets), len(stored), "an event is stored twice")
        self.assertFalse([event for event in stored if "batch" in event])
        in_order = []
        for event, expected, result in zip(publisher.events, publisher.expected, results, strict=True):
            kind = result if isinstance(result, str) else DUPLICATE if result[1] else STORED
            is_retried = expected in (STORED, DUPLICATE) and event["id"] is not None
            self.assertIn(kind, [expected] if is_calm or is_retried else [expected, UNKNOWN], event)
            if expected == STORED:
                offset = offsets.pop(event["data"], None)
                self.assertTrue(kind == UNKNOWN or result[0] == offset, (event, result, offset))
                # One without an id stays with the former leader until that has refused it.
                in_order += [offset] if is_calm or is_retried else []
            yield kind
        self.assertEqual(offsets, {}, "refused events are stored")
        self.assertEqual(in_order, sorted(in_order))


if __name__ == "__main__":
    unittest.main()
