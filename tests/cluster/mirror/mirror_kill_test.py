#!/usr/bin/env python3
"""`weir mirror` between two clusters of three, under load, while it and both leaders are killed again and again."""

import base64
import itertools
import random
import sys
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient, Unreachable
from cluster import TIME_FACTOR, Cluster
from mirroring import Mirror, check_equal, stored

KILLS = 20
SEED = 1
MIB = 1 << 20
TOPICS = 3
# Events by which the load may lead. Otherwise each round would be longer than the last on a slow machine.
AHEAD_MAX = 5000 // TIME_FACTOR


class Load(threading.Thread):
    """Publishes small events, most without ids, and one of 1 MiB when asked. A failed request is not retried: whatever
    the source has stored is what the target must have."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.clients = [BrokerClient(broker.http_port) for broker in cluster]
        self.ended = threading.Event()
        self.wants_large = threading.Event()
        self.published = self.copied = 0

    def run(self):
        noise = random.Random(SEED)
        for request in itertools.count():
            if self.ended.wait(0.01):
                break
            if self.published > self.copied + AHEAD_MAX:
                continue
            events = [{"key": f"k{number}", "data": [request, number]} for number in range(10)]
            events[0]["id"] = str(request)
            is_large = self.wants_large.is_set()
            if is_large:
                events.insert(5, {"data_base64": base64.b64encode(noise.randbytes(MIB)).decode()})
            try:
                response = noise.choice(self.clients).publish_lines(f"orders/{request % TOPICS}", events)
                self.published += len(events) if response.status == 201 else 0
                if is_large and response.status == 201:
                    self.wants_large.clear()
            except Unreachable:
                pass
        for client in self.clients:
            client.close()

    def end(self):
        self.ended.set()
        self.join()


class Kills(unittest.TestCase):
    def test_the_target_equals_the_source(self):
        source, target = self.enterContext(Cluster(3)), self.enterContext(Cluster(3))
        load = Load(source)
        load.start()
        self.addCleanup(load.end)

        def copies_more(mirror):
            load.wants_large.set()
            load.copied = mirror.wait_until_copied(load.copied + 30)["copied"]

        mirror = Mirror(self, source.folder, "orders/*", source, target)
        for _ in range(KILLS):
            copies_more(mirror)
            leaders = [source.wait_for_leader(), target.wait_for_leader()]
            for leader in leaders:
                leader.kill()
            for leader in leaders:
                leader.start()
            source.wait_for_leader()
            target.wait_for_leader()
            copies_more(mirror)
            mirror.kill()
            mirror = Mirror(self, source.folder, "orders/*", source, target, "--timeout", "1m")
        load.end()
        originals = stored(source)
        mirror.wait_until_copied(len(originals))
        check_equal(originals, stored(target))
        self.assertGreaterEqual(sum(len(event["data_base64"]) > MIB for event in originals), KILLS // 2)


if __name__ == "__main__":
    unittest.main()
