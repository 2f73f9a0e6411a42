#!/usr/bin/env python3
"""The client commands against real brokers: their messages without a quorum, and several members of a group."""

import json
import re
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Cluster, binary, wait_until

TOPIC = "orders/new"
EVENTS = 300


def weir(cluster, *words, timeout=30):
    servers = ",".join(broker.http_address for broker in cluster)
    return subprocess.run(
        [binary(), *words, "--server", servers],
        capture_output=True,
        text=True,
        timeout=timeout * TIME_FACTOR,
        check=False,
    )


class WithoutAQuorum(unittest.TestCase):
    def test_pub_ends_as_soon_as_it_is_sure_and_names_who_is_away(self):
        with Cluster(3) as cluster:
            self.assertEqual(weir(cluster, "pub", TOPIC, "before").returncode, 0)
            left = cluster.follower()
            away = cluster.others(left)
            for broker in away:
                broker.kill()

            def timed(words):
                began = time.monotonic()
                return weir(cluster, *words), time.monotonic() - began

            commands = (["pub", TOPIC, "x"], ["pub", TOPIC, "x", "--id", "i"], ["topic", "rm", TOPIC])
            with ThreadPoolExecutor() as at_once:
                results = list(at_once.map(timed, commands))
            for words, (ran, took) in zip(commands, results):
                self.assertEqual(ran.returncode, 3, f"{words}: {ran.stderr}")
                self.assertLess(took, 8 * TIME_FACTOR, "a broker waits 5 s for a leader")
                for broker in away:
                    self.assertRegex(ran.stderr, rf"{left.name} has not reached .*{broker.name} for \d+\.\d s")
            said = weir(cluster, "cluster", "status").stdout
            self.assertRegex(said, rf"\n{left.name}: {left.name} has not reached .*; cannot reach {away[0].name}: ")
            self.assertRegex(said, rf"\n{away[0].name}: .*Connection refused")
            impatient = weir(cluster, "pub", TOPIC, "x", "--timeout", "1s")
            self.assertEqual(impatient.returncode, 3, impatient.stderr)
            away[0].start()
            cluster.wait_for_leader([left, away[0]])
            self.assertEqual(weir(cluster, "pub", TOPIC, "after").returncode, 0)
            self.assertEqual([event["data"] for event in left.client.events(TOPIC)], ["before", "after"])


class Forming(unittest.TestCase):
    def test_cluster_status_says_whom_a_node_waits_for(self):
        with Cluster(3, start=False) as cluster:
            cluster["n1"].start()
            away = r"; cannot reach n2: Connection refused; cannot reach n3: Connection refused"
            wanted = re.compile(rf"\nn1 .*\nn1: waits for n2, n3{away}\n")
            wait_until(
                lambda: wanted.search(weir(cluster, "cluster", "status").stdout), 20, "it says whom it waits for"
            )


class Group(unittest.TestCase):
    def start(self, cluster, name):
        servers = ",".join(broker.http_address for broker in cluster)
        output = open(cluster.folder / name, "wb")
        self.addCleanup(output.close)
        command = [binary(), "sub", "orders/**", "--group", "printer", "-o", "raw", "--server", servers]
        process = subprocess.Popen(command, stdout=output)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def test_each_event_is_printed_by_one_of_them_and_a_killed_one_is_followed(self):
        with Cluster(3) as cluster:
            client = cluster.follower().client
            printers = [self.start(cluster, f"out{number}") for number in range(3)]

            def printed():
                lines = [(cluster.folder / f"out{number}").read_text().split() for number in range(3)]
                return [sorted(map(int, one)) for one in lines]

            def publish(first, count):
                answer = client.publish_lines(TOPIC, [{"data": number} for number in range(first, first + count)])
                self.assertEqual(answer.status, 201, repr(answer))

            for first in range(0, EVENTS, 10):
                publish(first, 10)
            wait_until(lambda: sum(map(len, printed())) >= EVENTS, 30, lambda: f"all are printed: {printed()}")
            self.assertEqual(sorted(sum(printed(), [])), list(range(EVENTS)), "each once")
            wait_until(lambda: client.get("/v1/groups/printer").json()["lag"] == 0, 20, "all is committed")
            printers[0].kill()
            publish(EVENTS, 10)
            new = set(range(EVENTS, EVENTS + 10))
            wait_until(lambda: new <= set(printed()[1] + printed()[2]), 30, "the others go on")

    def test_what_reading_prints_can_be_published_again(self):
        with Cluster(1) as cluster:
            broker = cluster.brokers[0]
            lines = "".join(json.dumps({"id": f"i-{n}", "data": {"n": n}}) + "\n" for n in range(2500))
            for stored, duplicates in ((2500, 0), (0, 2500)):
                ran = subprocess.run(
                    [binary(), "pub", "copy", "--lines", "-q", "--content-type", "application/x-ndjson", "--server"]
                    + [broker.http_address],
                    input=lines,
                    capture_output=True,
                    text=True,
                    timeout=30 * TIME_FACTOR,
                    check=False,
                )
                self.assertEqual(ran.returncode, 0, ran.stderr)
                self.assertIn(f"{stored} stored, {duplicates} duplicates", ran.stderr)


if __name__ == "__main__":
    unittest.main()
