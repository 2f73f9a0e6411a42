#!/usr/bin/env python3
"""The npm packages `eventsource` and `event-source-polyfill` read a topic through a restart of its broker, straight and
through a proxy that compresses, and get no more than they asked for. Skipped where npm's registry cannot be reached."""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import npm  # noqa: E402  (the path comes first)
from cluster import Cluster, wait_until  # noqa: E402  (the path comes first)

READERS = {"eventsource": "5.1.9", "event-source-polyfill": "1.0.31"}
PROXY_PARTS = {"compression": "1.8.2", "http-proxy": "1.18.1"}
# Express's compression in front of a broker, as front-end servers have it. Prints its address.
PROXY = """
const compress = require("compression")({ threshold: 0 });
const proxy = require("http-proxy").createProxyServer({ target: process.argv[2] });
proxy.on("error", (error, request, response) => response.destroy());
proxy.on("proxyRes", (answer, request, response) => answer.on("aborted", () => response.destroy()));
const server = require("http").createServer((request, response) => {
  compress(request, response, () => proxy.web(request, response));
});
server.listen(0, "127.0.0.1", () => console.log(`127.0.0.1:${server.address().port}`));
"""
# Prints a line of JSON for each event, and one when the source has given up for good.
READER = """
const [name, url] = process.argv.slice(2);
setInterval(() => {}, 60_000);  // eventsource lets Node end while it waits to reconnect
import(name).then((module) => {
  const Source = module.EventSource ?? module.default.EventSourcePolyfill;
  const source = new Source(url);
  const say = (value) => console.log(JSON.stringify(value));
  source.onmessage = (message) => say(JSON.parse(message.data).data);
  source.addEventListener("finished", () => say("finished"));
  source.onerror = () => {
    if (source.readyState !== 2) return;
    say("closed");
    process.exit(0);
  };
});
"""


class Reader:
    def __init__(self, folder, package, url):
        self.log = Path(folder) / "events"
        with open(self.log, "wb") as log:
            command = ["node", str(Path(folder) / "reader.cjs"), package, url]
            # The polyfill complains there about every connection that ends.
            self.process = subprocess.Popen(command, cwd=folder, stdout=log, stderr=subprocess.DEVNULL)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def said(self):
        return [json.loads(line) for line in self.log.read_text().splitlines(keepends=True) if line.endswith("\n")]


class EventSource(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        wanted = [f"{name}@{version}" for name, version in {**READERS, **PROXY_PARTS}.items()]
        npm.install(cls.folder, *wanted)
        (Path(cls.folder) / "reader.cjs").write_text(READER)
        (Path(cls.folder) / "proxy.cjs").write_text(PROXY)
        cls.cluster = cls.enterClassContext(Cluster(1))

    def publish(self, topic, first, count):
        events = [{"data": n} for n in range(first, first + count)]
        answer = self.cluster.brokers[0].client.publish_lines(topic, events)
        self.assertEqual(answer.status, 201, repr(answer))

    def expect(self, reader, expected):
        wait_until(lambda: len(reader.said()) >= len(expected), 30, f"{len(expected)} lines of {reader.log}")
        self.assertEqual(reader.said(), expected)

    def read_through_a_restart(self, address, topic, package):
        broker = self.cluster.brokers[0]
        self.publish(topic, 0, 5)
        with Reader(self.folder, package, f"http://{address}/v1/events/{topic}?from=earliest") as reader:
            self.expect(reader, list(range(5)))
            broker.kill()
            broker.start()
            self.cluster.wait_for_leader()
            self.publish(topic, 5, 5)
            self.expect(reader, list(range(10)))

    def test_a_restart_loses_and_repeats_nothing(self):
        for package in READERS:
            with self.subTest(package):
                self.read_through_a_restart(self.cluster.brokers[0].http_address, f"restart/{package}", package)

    def test_a_proxy_that_compresses_holds_nothing_back(self):
        broker = f"http://{self.cluster.brokers[0].http_address}"
        line = ["node", str(Path(self.folder) / "proxy.cjs"), broker]
        with subprocess.Popen(line, cwd=self.folder, stdout=subprocess.PIPE, text=True) as proxy:
            try:
                address = proxy.stdout.readline().strip()
                for package in READERS:
                    with self.subTest(package):
                        self.read_through_a_restart(address, f"proxy/{package}", package)
            finally:
                proxy.kill()

    def test_a_bounded_stream_ends(self):
        for package in READERS:
            with self.subTest(package):
                self.publish(f"bounded/{package}", 0, 5)
                address = self.cluster.brokers[0].http_address
                url = f"http://{address}/v1/events/bounded/{package}?from=earliest&limit=3"
                with Reader(self.folder, package, url) as reader:
                    # The polyfill takes the 204 for a failure and asks again, ever less often. No event is repeated.
                    given_up = ["closed"] if package == "eventsource" else []
                    self.expect(reader, [0, 1, 2, "finished", *given_up])


if __name__ == "__main__":
    unittest.main(verbosity=2)
