#!/usr/bin/env python3
"""curl's ways to send a file, and Apache's `ab`, through a restart of their broker."""

import json
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from cluster import Cluster  # noqa: E402  (the path comes first)

FILE = b'{"first": 1,\r\n "text": "caf\xc3\xa9"}\r\n'
CURL = ["curl", "-sS", "--retry", "60", "--retry-connrefused", "--retry-delay", "1", "-w", "\\n%{http_code}"]
AB_REQUESTS = 200


def run(line, **options):
    return subprocess.run(line, capture_output=True, timeout=120, check=False, **options)


class Curl(unittest.TestCase):
    def test_every_way_to_send_a_file_outlives_a_restart(self):
        with Cluster(1) as cluster, tempfile.TemporaryDirectory() as folder:
            broker = cluster.brokers[0]
            file = Path(folder) / "event.json"
            file.write_bytes(FILE)
            ways = {
                "d": ["-d", FILE.decode()],
                "data-binary": ["--data-binary", f"@{file}"],
                "T": ["-X", "POST", "-T", str(file)],
                "F": ["-F", f"file=@{file}"],
            }
            broker.kill()
            running = {
                way: subprocess.Popen(
                    [*CURL, *how, self.url(broker, way)], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
                )
                for way, how in ways.items()
            }
            broker.start()
            cluster.wait_for_leader()
            answers = {way: process.communicate(timeout=120)[0] for way, process in running.items()}
            refusal = answers.pop("F")
            self.assertRegex(refusal, r"(?s)--data-binary.*\n415$")
            for way, answer in answers.items():
                self.assertRegex(answer, r"\n201$", way)
                (event,) = broker.client.events(f"curl/{way}")
                self.assertEqual(event["data"], json.loads(FILE), way)

    def test_a_pipe_is_sent_in_chunks(self):
        with Cluster(1) as cluster:
            broker = cluster.brokers[0]
            done = run([*CURL, "-X", "POST", "-T", "-", self.url(broker, "pipe")], input=FILE)
            self.assertEqual(done.stdout[-3:], b"201", done)
            (event,) = broker.client.events("curl/pipe")
            self.assertEqual(event["data"], json.loads(FILE))

    def url(self, broker, way):
        return f"http://{broker.http_address}/v1/events/curl/{way}?id=1"


class ApacheBench(unittest.TestCase):
    def load(self, broker, query="", arguments=()):
        line = ["ab", "-q", "-k", "-n", str(AB_REQUESTS), "-c", "4", *arguments]
        done = run([*line, f"http://{broker.http_address}/v1/events/ab{query}"], text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        counts = dict(re.findall(r"^(\w[\w -]+): +(\d+)", done.stdout, re.MULTILINE))
        self.assertEqual(int(counts["Complete requests"]), AB_REQUESTS, done.stdout)
        self.assertNotIn("Non-2xx responses", counts, done.stdout)
        return counts

    def test_connections_are_kept_before_and_after_a_restart(self):
        with Cluster(1) as cluster, tempfile.TemporaryDirectory() as folder:
            broker = cluster.brokers[0]
            file = Path(folder) / "event"
            file.write_text("one event")
            for round_number in (1, 2):
                self.load(broker, arguments=["-p", str(file), "-T", "text/plain"])
                self.assertEqual(len(broker.client.events("ab")), round_number * AB_REQUESTS)
                self.assertEqual(int(self.load(broker, "?limit=1")["Keep-Alive requests"]), AB_REQUESTS)
                broker.restart()
                cluster.wait_for_leader()


if __name__ == "__main__":
    unittest.main(verbosity=2)
