#!/usr/bin/env python3
"""What was removed leaves all files and new backups: at once with `weir purge`, and else within pack.erase_within."""

import json
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import Unreachable
from cluster import ASK_ALL_EVERY_S, Cluster, wait_until
from purging import SMALL_FILES, found_in, found_on, weir_purge

JSON = {"Content-Type": "application/json"}
ERASED = "is erased from this node's disk"


class Purge(unittest.TestCase):
    def start(self, count, *extra):
        self.cluster = Cluster(count, start=False)
        for broker in self.cluster:
            broker.extra = [*SMALL_FILES, *extra]
        self.enterContext(self.cluster)
        self.cluster.start_all()
        self.cluster.wait_for_leader()
        self.cluster.wait_for_level()

    def change(self, method, path, body=None):
        """Repeats the request until a leader has carried it out."""

        def done():
            answer = self.cluster.wait_for_leader().client.request(method, path, body and json.dumps(body), JSON)
            self.assertIn(answer.status, (200, 201, 503, 504), repr(answer))
            return answer.status < 300

        wait_until(done, 30, f"{method} {path}")

    def store(self, topic, name):
        """Stores an event and a claim. Returns their words, each with another first letter: ids share prefixes."""
        body, event_id, claim = words = [f"{kind}-{name}-7f3a" for kind in ("body", "id", "claim")]
        self.change("POST", f"/v1/events/{topic}?id={event_id}", {"text": body})
        # A pack has only a digest of a claimed id, but its owner in full.
        self.change("PUT", f"/v1/ids/{topic}?id={claim}&owner={claim}")
        return set(words)

    def purge(self, broker):
        """Purges until every member has said that it is done. One that has just started may not be connected yet."""
        ran = wait_until(lambda: (ran := weir_purge(broker)).returncode != 3 and ran, 30, "all members are reached")
        self.assertEqual(ran.returncode, 0, ran.stderr)
        return ran.stdout

    def wait_until_found(self, brokers, words, expected):
        for broker in brokers:
            wait_until(
                lambda broker=broker: found_on(broker, words) == expected,
                60,
                lambda broker=broker: f"{broker.name} has {expected}, not {found_on(broker, words)}",
                every_s=0.1,
            )

    def test_no_file_and_no_new_backup_holds_a_removed_topic(self):
        self.start(3)
        for topic in ("gone", "kept"):
            self.change("PUT", f"/v1/topics/{topic}", {"dedup": "forever"})
        gone = self.store("gone", "packed") | self.store("plain", "usual")
        kept = self.store("kept", "stays")
        self.assertIn("n1 n2 n3 erased what was removed up to log entry", self.purge(self.cluster.follower()))
        gone |= self.store("gone", "logged")
        self.wait_until_found(self.cluster, gone | kept, gone | kept)

        absent = self.cluster.follower()
        absent.kill()
        for topic in ("gone", "plain"):
            self.change("DELETE", f"/v1/topics/{topic}")
        present = self.cluster.others(absent)

        def purged():
            ran = weir_purge(self.cluster.follower(), "-o", "json")
            self.assertEqual(ran.returncode, 3, ran.stderr)
            self.assertIn(f"{absent.name} could not be reached", ran.stderr)
            return json.loads(ran.stdout)["erased"] == [broker.name for broker in present]

        wait_until(purged, 30, "the two that run have erased")
        for broker in present:
            self.assertEqual(found_on(broker, gone | kept), kept, broker.name)
        self.assertEqual(found_on(absent, gone), gone)

        absent.start()
        self.wait_until_found([absent], gone | kept, kept)
        self.purge(absent)
        for broker in self.cluster:
            backup = broker.client.get("/v1/backup")
            self.assertEqual((backup.status, found_in(backup.body, gone | kept)), (200, kept), broker.name)

        for broker in self.cluster:
            broker.restart()
        self.cluster.wait_for_leader()
        self.cluster.wait_for_position(4)
        for broker in self.cluster:
            self.assertEqual([event["id"] for event in broker.client.events("kept")], ["id-stays-7f3a"])
            self.assertEqual(broker.metric("weir_forever_ids"), 2)

    def test_the_reason_of_a_nack_goes_with_its_event(self):
        self.start(1)
        (broker,) = self.cluster
        reasons = {topic: f"{topic}-reason-7f3a" for topic in ("gone", "kept")}
        for topic, reason in reasons.items():
            self.store(topic, topic)
            lease = broker.client.request("POST", f"/v1/groups/of-{topic}/claim?topic={topic}&wait=10s").json()["lease"]
            self.change("POST", f"/v1/groups/of-{topic}/nack?lease={lease}&delay=1h&reason={reason}")
        self.purge(broker)
        self.assertEqual(found_on(broker, reasons.values()), set(reasons.values()))

        self.change("DELETE", "/v1/topics/gone")
        self.purge(broker)
        self.assertEqual(found_on(broker, reasons.values()), {reasons["kept"]})
        self.assertEqual(found_in(broker.client.get("/v1/backup").body, reasons.values()), {reasons["kept"]})
        self.assertEqual(broker.client.get("/v1/groups/of-gone").json()["oldest_waiting"][0]["reason"], "erased")

    def test_a_restart_does_not_erase_again(self):
        self.start(1)
        (broker,) = self.cluster
        self.change("PUT", "/v1/topics/kept", {"dedup": "forever"})
        self.store("kept", "stays")
        self.purge(broker)
        first_index = broker.metric("weir_raft_first_index")
        for restarts in (1, 2):
            broker.restart()
            wait_until(lambda count=restarts: broker.log_text().count(ERASED) > count, 30, "it has looked again")
            self.assertEqual(broker.metric("weir_raft_first_index"), first_index)

    def test_a_purge_outlives_its_leader(self):
        self.start(3)
        gone, kept = self.store("gone", "x"), self.store("kept", "stays")
        self.change("DELETE", "/v1/topics/gone")

        def begun():
            leader = self.cluster.wait_for_leader()
            answer = leader.client.request("POST", "/v1/cluster/purge?timeout=1ms")
            return answer.status == 200 and (leader, answer.json())

        leader, first = wait_until(begun, 30, "a purge has begun")
        self.assertIn(leader.name, first["pending"])
        leader.restart()

        def finished():
            try:
                answer = leader.client.request("POST", f"/v1/cluster/purge?timeout=5s&index={first['index']}")
            except Unreachable:
                return None
            return answer.status == 200 and len(answer.json()["erased"]) == 3 and answer.json()

        self.assertEqual(wait_until(finished, 60, "the purge has ended", ASK_ALL_EVERY_S)["index"], first["index"])
        for broker in self.cluster:
            self.assertEqual(found_on(broker, gone | kept), kept, broker.name)

    def test_an_idle_cluster_erases_by_itself(self):
        self.start(3, "--pack-erase-within", "1s")
        self.change("PUT", "/v1/topics/latest", {"retention": {"count": 1}})
        words = {"first-7f3a", "second-7f3a"}
        self.change("POST", "/v1/events/latest", {"text": "first-7f3a"})
        self.wait_until_found(self.cluster, words, {"first-7f3a"})
        self.change("POST", "/v1/events/latest", {"text": "second-7f3a"})
        self.wait_until_found(self.cluster, words, {"second-7f3a"})

    def test_a_log_of_which_nothing_is_retained(self):
        self.start(1)
        (broker,) = self.cluster
        self.purge(broker)
        self.change("POST", "/v1/events/gone", {"text": "only-7f3a"})
        self.change("DELETE", "/v1/topics/gone")
        self.assertEqual(found_on(broker, {"only-7f3a"}), {"only-7f3a"})
        hurried = weir_purge(broker, "--wait", "1ms")
        self.assertEqual(hurried.returncode, 4, hurried.stderr)
        self.assertIn("n1 did not finish in time", hurried.stderr)
        self.purge(broker)
        self.assertEqual(found_on(broker, {"only-7f3a"}), set())

    def test_refusals(self):
        self.start(1)
        (broker,) = self.cluster
        for query in ("index=x", "index=-1", "timeout=soon", "topic=a"):
            self.assertEqual(broker.client.request("POST", f"/v1/cluster/purge?{query}").status, 400, query)


if __name__ == "__main__":
    unittest.main()
