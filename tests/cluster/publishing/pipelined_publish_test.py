#!/usr/bin/env python3
"""Single events that a WebSocket pipelines share bundles (docs/design/publishing.md#merging-single-events). Clients
cannot tell: each event gets its own response, and the log has them in the order in which they were sent."""

import random
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import bearer
from cluster import TIME_FACTOR, Cluster, wait_until
from pipelining import outcome, pipeline, pub
from websocket_client import WebSocket


class Pipelined(unittest.TestCase):
    def setUp(self):
        cluster = Cluster(3, start=False)
        for broker in cluster:
            broker.env["WEIR_LIMIT_PUBLISH_TIMEOUT_MS"] = f"{int(10 * TIME_FACTOR)}s"
        cluster.start_now = True
        self.cluster = self.enterContext(cluster)

    def connect(self, broker, token=None):
        return self.enterContext(WebSocket(broker.http_port, headers=bearer(token), timeout=60 * TIME_FACTOR))

    def test_a_burst_takes_few_requests(self):
        follower = self.cluster.follower()
        leader = self.cluster.wait_for_leader()
        ws = self.connect(follower)

        def thaw_when_read(size):
            wait_until(lambda: follower.metric("weir_http_received_bytes_total") > size, 20, "the burst is read", 0.02)
            leader.thaw()

        leader.freeze()  # so that the writes are in flight together, however fast the machine is
        responses = pipeline(ws, [pub("t", str(n), n) for n in range(3000)], thaw_when_read)
        self.assertEqual(sorted(response["offset"] for response in responses), list(range(3000)))
        self.assertLess(follower.metric("weir_requests_forwarded_total"), 1500)

    def test_refused_events_and_other_writes_keep_their_place(self):
        self.cluster.show_token(self.cluster.create_token("admin", "admin"))
        token = self.cluster.create_token("writer", "pub:t/*")
        for seed, broker in enumerate(self.cluster):
            dice, topic = random.Random(seed), f"t/{seed}"
            self.assertEqual(broker.client.request("PUT", f"/v1/ids/{topic}?id=claimed").status, 201)
            log, messages, expected = [0], [pub(topic, "0", 0)], [(0, False)]
            for n in range(1, 4000):
                stored = (len(log), False)
                message, result = [
                    (pub(topic, "0", 0), (0, True)),
                    (pub(topic, "0", "other"), "id-reuse"),
                    (pub(topic, "claimed", n), "id-claimed"),
                    (pub("forbidden", str(n), n), "forbidden"),
                    (pub(topic, str(n), n, expect=0), "expectation-failed"),
                    (pub(topic, str(n), n, expect=len(log)), stored),
                    (pub(topic, None, n), stored),
                    (pub(topic, str(n), n, headers={"large": "x" * 5000}), stored),
                    ({"op": "batch", "publish": [{"topic": topic, "data": n}]}, stored),
                    (pub(topic, str(n), n), stored),
                ][min(dice.randrange(1000), 9)]
                messages.append(message)
                expected.append(result)
                log += [n] if result is stored else []
            self.assertEqual(list(map(outcome, pipeline(self.connect(broker, token), messages))), expected)
            self.assertEqual([event["data"] for event in broker.client.events(topic, consistency="linear")], log)


class Unconfirmed(unittest.TestCase):
    def test_every_event_gets_a_true_response_without_a_majority(self):
        cluster = Cluster(3, start=False)
        for broker in cluster:
            broker.env["WEIR_LIMIT_PUBLISH_TIMEOUT_MS"] = "200ms"
        cluster.start_now = True
        with cluster:
            leader = cluster.wait_for_leader()
            with WebSocket(leader.http_port) as ws:
                for follower in cluster.others(leader):
                    follower.freeze()
                responses = pipeline(ws, [pub("t", str(n) if n < 1000 else None, n) for n in range(1500)])
            for follower in cluster.others(leader):
                follower.thaw()
            client = cluster.wait_for_leader().client
            self.assertIn(client.publish("t", "end", "end", timeout="20s").status, (200, 201))
            stored = {event["data"] for event in client.events("t")}
        for n, problem in enumerate(response["problem"] for response in responses):
            if problem["status"] == 504:
                self.assertEqual(problem["safe_to_retry"], n < 1000)
            else:
                self.assertEqual((problem["status"], n in stored), (503, False))


if __name__ == "__main__":
    unittest.main()
