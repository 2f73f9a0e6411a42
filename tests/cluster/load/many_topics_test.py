#!/usr/bin/env python3
"""With 20,000 quiet topics beside a busy one, requests for all topics are answered correctly. They neither make the
leader lose its leadership nor delay publishers' answers (FAULTS 72)."""

import json
import sys
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient
from cluster import TIME_FACTOR, Cluster, wait_until

JSON = {"Content-Type": "application/json"}
QUIET = 20_000
BATCH = 10_000
KEPT = 1_000


class Publisher(threading.Thread):
    """Publishes to one topic until it is told to stop. Each event must be acknowledged at the first try."""

    def __init__(self, client):
        super().__init__(daemon=True)
        self.client, self.stored, self.refused, self.stopping = client, 0, [], False
        self.start()

    def run(self):
        while not self.stopping:
            answer = self.client.request("POST", "/v1/events/hot", b"1", JSON)
            self.stored += answer.status == 201
            if answer.status != 201:
                self.refused.append(answer)

    def finish(self):
        self.stopping = True
        self.join()
        self.client.close()


class ManyTopics(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3, start=False)
        for broker in self.cluster:
            broker.extra = ["--retention-count", str(KEPT)]
            if TIME_FACTOR > 1:  # 10,000 new topics are one entry, which a build with a sanitizer applies slowly
                broker.extra += ["--election-timeout-min-ms", "1000", "--election-timeout-max-ms", "2000"]
        self.cluster.__enter__()
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.start_all()
        self.leader = self.cluster.wait_for_leader()
        for first in range(0, QUIET, BATCH):
            events = [{"topic": f"k/{i}", "data": i} for i in range(first, first + BATCH)]
            answer = self.leader.client.request("POST", "/v1/batch", json.dumps({"publish": events}), JSON, timeout=60)
            self.assertEqual(answer.status, 201, repr(answer))

    def ask(self, method, path, body=None, status=200):
        answer = self.leader.client.request(method, path, body, JSON, timeout=60)
        self.assertEqual(answer.status, status, repr(answer)[:500])
        return answer

    def data_of(self, answer):
        return [json.loads(line)["data"] for line in answer.body.splitlines() if b'"data"' in line]

    def test_are_asked_for_while_others_publish(self):
        term = self.leader.status()["term"]
        publisher = Publisher(BrokerClient(self.cluster.follower().http_port))
        for _ in range(3):
            self.assertEqual(
                self.data_of(self.ask("GET", "/v1/events/k/**?from=-10&limit=10")), list(range(QUIET - 10, QUIET))
            )
            listed = self.ask("GET", "/v1/topics?prefix=k/").json()["topics"]
            self.assertEqual(len(listed), QUIET)
        self.ask("PUT", "/v1/groups/g", b'{"pattern":"k/**","cursor":"earliest"}', status=201)
        self.assertEqual(self.ask("GET", "/v1/groups/g").json()["lag"], QUIET)
        for claimed in range(0, 50, 10):
            lease = self.ask("POST", "/v1/groups/g/claim?max=10&lease=60s").json()
            self.assertEqual([event["data"] for event in lease["events"]], list(range(claimed, claimed + 10)))
            self.ask("POST", f"/v1/groups/g/commit?lease={lease['lease']}&cursor={lease['cursor']}")
        for topic in range(100):
            self.ask("DELETE", f"/v1/topics/k/{topic}")

        def removed_some():
            return self.ask("GET", "/v1/topics/hot").json()["first_offset"] > 0

        wait_until(lambda: publisher.stored > KEPT + 100 or publisher.refused, 120, "more is published than is kept")
        wait_until(removed_some, 30, "retention comes by")
        publisher.finish()
        self.assertEqual(publisher.refused, [])
        self.assertEqual(self.leader.status()["term"], term, "nobody else has led")
        self.assertEqual(self.ask("POST", "/v1/cluster/verify").json()["differ"], [])


if __name__ == "__main__":
    unittest.main()
