"""A test case with the source and the target of a mirror."""

import json
import unittest

from cluster import TIME_FACTOR, Cluster
from mirroring import Mirror, check_equal, mirror_once, stored

BOUND_S = 60 * TIME_FACTOR


def numbered(first, count):
    """Without ids, so that deduplication cannot hide a second copy."""
    return [{"data": number} for number in range(first, first + count)]


def client(cluster):
    return cluster.brokers[0].client


class TwoClusters(unittest.TestCase):
    def setUp(self):
        self.source = self.enterContext(Cluster(1))
        self.target = self.enterContext(Cluster(1))

    def publish(self, topic, events, cluster=None):
        response = client(cluster or self.source).publish_lines(topic, events)
        self.assertEqual(response.status, 201, response)

    def set_topic(self, cluster, topic, settings):
        response = client(cluster).request("PUT", f"/v1/topics/{topic}", json.dumps(settings))
        self.assertIn(response.status, (200, 201), response)

    def restart(self, cluster, *flags):
        cluster.brokers[0].extra = list(flags)
        cluster.brokers[0].restart()
        cluster.wait_for_leader()

    def start(self, pattern, *options, source=None, target=None):
        return Mirror(self, self.source.folder, pattern, source or self.source, target or self.target, *options)

    def once(self, pattern, *options):
        """Returns the last report."""
        done = mirror_once(pattern, self.source, self.target, *options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout.splitlines()[-1])

    def fails(self, code, text, *arguments):
        done = mirror_once(*arguments)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(text, done.stderr)
        return done.stderr

    def check_copy(self, pattern="**"):
        check_equal(stored(self.source, pattern), stored(self.target))
