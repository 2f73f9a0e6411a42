#!/usr/bin/env python3
"""docs/recipes.md works. What is for a shell runs as it stands there. For other programs, this sends what
they would send to the URL on the page, and then all of it again. The requests follow the sources of Vector, Fluent Bit,
syslog-ng and Debezium Server, and GitHub's manual."""

import gzip
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import npm  # noqa: E402  (the path comes first)
from cluster import Cluster, binary, wait_until  # noqa: E402

PAGE = (Path(__file__).resolve().parents[2] / "docs/recipes.md").read_text()
ADDRESS = "localhost:7400"
IN_PROXY_TEST = {"nginx in front of a cluster", "A web page with live events"}
IN_MOVING_SUBSCRIBERS_TEST = {"HAProxy with health checks"}
SDK = "cloudevents@10.0.0"
WS = "ws@8.23.4"
# A second mode of the SDK, and how it reads what a broker returns.
READ = """
import { HTTP } from "cloudevents";
const headers = { Accept: "application/cloudevents-batch+json" };
const answer = await fetch("http://localhost:7400/v1/events/shop?limit=10", { headers });
const events = HTTP.toEvent({ headers: Object.fromEntries(answer.headers), body: await answer.text() });
console.log(JSON.stringify([events].flat()));
"""


def recipes():
    """{heading: text}"""
    return dict(re.findall(r"^## (.+)\n([\s\S]*?)(?=^## |\Z)", PAGE, re.M))


def blocks(heading, language):
    return re.findall(rf"```{language}\n(.*?)```", recipes()[heading], re.S)


def path_of(heading):
    """The path and query to which the program of this recipe sends."""
    return re.search(r"/v1/events/[^\s\"]+", recipes()[heading])[0]


class Recipes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.broker = cls.cluster.brokers[0]

    def shell(self, text):
        line = ["bash", "-c", text.replace(ADDRESS, self.broker.http_address)]
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
        return subprocess.Popen(line, cwd=self.folder, text=True, start_new_session=True, **pipes)

    def check_once(self, path, headers, body, expected):
        """Sends the request twice. `expected`: (id, payload) of each event; an id may be a pattern."""
        for status in (200 if "atomic=false" in path else 201, 200):
            answer = self.broker.client.request("POST", path, body, headers)
            self.assertEqual(answer.status, status, repr(answer))
        events = self.broker.client.events(path.partition("?")[0].removeprefix("/v1/events/"))
        self.assertEqual([event["data"] for event in events], [data for _, data in expected])
        for event, (event_id, _) in zip(events, expected):
            self.assertRegex(event["id"], f"^{event_id}$")
        return events

    def test_every_recipe_is_tested(self):
        for heading in recipes().keys() - IN_PROXY_TEST - IN_MOVING_SUBSCRIBERS_TEST:
            name = "test_" + re.sub(r"\W+", "_", heading.lower())
            self.assertTrue(hasattr(self, name), f"{heading}: there is no {name}")

    def test_syslog_ng(self):
        (header,) = re.findall(r'headers\("([^"]+)"\)', recipes()["syslog-ng"])
        name, _, value = header.partition(": ")
        headers = {
            "User-Agent": "syslog-ng 4.8.0/libcurl 8.5.0",
            "Accept": "*/*",
            "X-Syslog-Host": "web1",
            "X-Syslog-Program": "sshd",
            "X-Syslog-Facility": "auth",
            "X-Syslog-Level": "info",
            name: value,
        }
        events = [
            {"id": f"cf4e54a5@000000000000000{n}", "PROGRAM": "sshd", "MESSAGE": f"session {n}"} for n in (1, 2, 3)
        ]
        body = "\n".join(json.dumps(event) for event in [*events, {"id": "too-large", "MESSAGE": "x" * (1 << 20)}])
        self.check_once(path_of("syslog-ng"), headers, body, [(event["id"], event) for event in events])

    def test_vector(self):
        headers = {
            "Content-Type": "application/json",
            "Content-Encoding": "gzip",
            "User-Agent": "Vector/0.50.0 (x86_64-unknown-linux-gnu 9053198 2025-09-23)",
            "Accept-Encoding": "identity",
        }
        events = [{"host": "web1", "id": f"0199-{n}", "message": "a line", "source_type": "file"} for n in range(3)]
        body = "[" + ",".join(json.dumps(event) for event in events) + "]"
        expected = [(event["id"], event) for event in events]
        self.check_once(path_of("Vector"), headers, gzip.compress(body.encode()), expected)

    def test_fluent_bit(self):
        headers = {"Content-Type": "application/json", "Content-Encoding": "gzip", "User-Agent": "Fluent-Bit"}
        events = [{"date": 1766170000.5 + n, "log": "a line", "id": f"5a1c-{n}"} for n in range(4)]
        expected = [(event["id"], event) for event in events]
        path = path_of("Fluent Bit")
        self.check_once(path, headers, gzip.compress(json.dumps(events[:2]).encode()), expected[:2])
        # With `Format json_lines`, versions before 3.1 call lines application/json as well.
        lines = "".join(json.dumps(event) + "\n" for event in events)
        answer = self.broker.client.request("POST", path, gzip.compress(lines.encode()), headers)
        self.assertEqual((answer.json()["stored"], answer.json()["duplicates"]), (2, 2))
        self.assertEqual([event["id"] for event in self.broker.client.events("containers")], [i for i, _ in expected])

    def test_debezium_server(self):
        # Java's client offers HTTP/2 with each request that is not encrypted.
        headers = {
            "Connection": "Upgrade, HTTP2-Settings",
            "HTTP2-Settings": "AAEAAEAAAAIAAAABAAMAAABkAAQBAAAAAAUAAEAA",
            "Upgrade": "h2c",
            "User-Agent": "Java-http-client/21.0.4",
            "content-type": "application/cloudevents+json",
        }
        expected = []
        for row in (1, 2):
            event = {
                "id": "name:shop;file:binlog.000003;pos:1197",
                "source": "/debezium/mysql/shop",
                "specversion": "1.0",
                "type": "io.debezium.connector.mysql.DataChangeEvent",
                "time": "2026-12-19T18:41:57.197Z",
                "datacontenttype": "application/json",
                "iodebeziumop": "c",
                "iodebeziumtsms": "1766169717197",
                "iodebeziumrow": row,
                "data": {"before": None, "after": {"id": row, "text": "long" * 100}},
            }
            expected.append(("[0-9a-f]{64}", event["data"]))
            events = self.check_once(path_of("Debezium Server"), headers, json.dumps(event), expected)
        self.assertEqual(events[1]["source"], "/debezium/mysql/shop")
        self.assertEqual(events[1]["headers"]["ce-id"], "name:shop;file:binlog.000003;pos:1197")
        self.assertEqual(events[1]["headers"]["ce-iodebeziumrow"], "2")

    def test_github_webhooks(self):
        delivery = "72d3162e-cc78-11e3-81ab-4c9367dc0958"
        signature = "sha256=d57c68ca6f92289e6987922ff26938930f6e66a2d161ef06abdf1859230aa23c"
        headers = {
            "Accept": "*/*",
            "Content-Type": "application/json",
            "User-Agent": "GitHub-Hookshot/044aadd",
            "X-GitHub-Delivery": delivery,
            "X-GitHub-Event": "issues",
            "X-GitHub-Hook-ID": "292430182",
            "X-GitHub-Hook-Installation-Target-ID": "79929171",
            "X-GitHub-Hook-Installation-Target-Type": "repository",
            "X-Hub-Signature": "sha1=7d38cdd689735b008b3c702edd92eea23791c5f6",
            "X-Hub-Signature-256": signature,
        }
        event = {"action": "opened", "issue": {"number": 1347}}
        body = json.dumps(event)
        (stored,) = self.check_once(path_of("GitHub webhooks"), headers, body, [(delivery, event)])
        self.assertEqual(stored["headers"], {"x-github-event": "issues", "x-hub-signature-256": signature})

    def test_a_cloudevents_sdk(self):
        npm.install(self.folder, SDK)
        (binary,) = blocks("A CloudEvents SDK", "js")
        structured = binary.replace('shop"))', 'shop"), { mode: "structured" })')
        self.assertNotEqual(structured, binary)
        for number, text in enumerate((binary, binary, structured, READ)):
            script = Path(self.folder, f"{number}.mjs")
            script.write_text(text.replace(ADDRESS, self.broker.http_address))
            done = subprocess.run(["node", script], capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
        (stored,) = self.broker.client.events("shop")
        self.assertEqual((stored["id"], stored["source"], stored["data"]), ("o-1", "/shop", {"sku": "A1"}))
        self.assertEqual(stored["headers"]["ce-type"], "com.example.order")
        (read,) = json.loads(done.stdout)
        self.assertEqual((read["id"], read["type"], read["data"]), ("o-1", "com.example.order", {"sku": "A1"}))

    def test_a_worker_in_a_shell(self):
        self.broker.client.publish_lines("orders/new", [{"data": {"sku": f"A{n}"}} for n in range(25)])
        with self.shell(blocks("A worker in a shell", "sh")[0]) as worker:
            try:
                self.assertEqual([next(worker.stdout) for _ in range(25)], [f"billed A{n}\n" for n in range(25)])
                group = "/v1/groups/billing"
                wait_until(lambda: self.broker.client.get(group).json()["lag"] == 0, 20, "everything is committed")
            finally:
                os.killpg(worker.pid, signal.SIGKILL)

    def test_node_red(self):
        npm.install(self.folder, WS)
        flow = shutil.copy(Path(__file__).with_name("fixed_url_flow.mjs"), self.folder)
        cluster = self.enterContext(Cluster(1))
        (broker,) = cluster
        (create,) = (text.replace(ADDRESS, broker.http_address) for text in blocks("Node-RED", "sh"))
        url = re.search(r"`(ws://\S+)`", recipes()["Node-RED"])[1].replace(ADDRESS, broker.http_address)

        def start(*fatal):
            subprocess.run(["bash", "-c", create], capture_output=True, check=True)
            line = ["node", flow, url, *blocks("Node-RED", "js"), *fatal]
            process = self.enterContext(subprocess.Popen(line, stdout=subprocess.PIPE, text=True))
            self.addCleanup(process.kill)
            return process

        def handles(process, published, expected):
            broker.client.publish_lines("orders/new", [{"data": number} for number in published])
            wait_until(lambda: broker.client.get("/v1/groups/flow").json()["lag"] == 0, 30, "everything is committed")
            self.assertEqual([int(next(process.stdout)) for _ in expected], expected)

        first = start("3")
        handles(first, [1, 2], [1, 2])
        broker.client.publish_lines("orders/new", [{"data": 3}, {"data": 4}])
        self.assertEqual(first.communicate(timeout=60)[0], "3\n")
        handles(start(), [5], [3, 4, 5])
        broker.kill()
        broker.start()
        cluster.wait_for_leader()
        handles(start(), [6], [6])

    def test_a_copy_of_a_topic_in_another_cluster(self):
        (command,) = blocks("A copy of a topic in another cluster", "sh")
        command = command.replace("weir ", f"{binary()} ")
        events = [{"id": f"o-{n}", "key": "k", "headers": {"region": "eu"}, "data": "x" * 10_000} for n in range(1000)]
        with Cluster(1) as old, Cluster(1) as new:
            for half in (events[:500], events[500:]):
                old.brokers[0].client.publish_lines("orders/new", half)
            for place, cluster in {"old": old, "new": new}.items():
                command = command.replace(f"{place}.example:7400", cluster.brokers[0].http_address)
            for _ in range(2):
                done = subprocess.run(["bash", "-e", "-o", "pipefail", "-c", command], capture_output=True, check=False)
                self.assertEqual(done.returncode, 0, done.stderr)
            copied = new.brokers[0].client.events("orders/new")
        for event in copied:
            del event["headers"]["created"], event["headers"]["weir-mirrored-from"]
        self.assertEqual([{name: event[name] for name in events[0]} for event in copied], events)

    def test_sensors_as_with_mqtt(self):
        (commands,) = blocks("Sensors, as with MQTT", "sh")
        publish, last, follow = commands.strip().split("\n")
        with self.shell(publish) as done:
            self.assertEqual(json.load(done.stdout)["offset"], 0)
        with self.shell(last) as done:
            self.assertEqual(json.load(done.stdout)["data"], 21.5)
        with self.shell(follow) as running:
            try:
                self.assertEqual(json.loads(next(running.stdout))["data"], 21.5)
                self.broker.client.publish("sensors/hall/temperature", "19.0", content_type="application/json")
                self.broker.client.publish("sensors/hall/humidity", "40", content_type="application/json")
                self.broker.client.publish("sensors/cellar/temperature", "11", content_type="application/json")
                heard = [json.loads(line) for line in (next(running.stdout) for _ in range(3))]
                self.assertEqual([event["data"] for event in heard if "data" in event], [19.0, 11])
            finally:
                os.killpg(running.pid, signal.SIGKILL)


if __name__ == "__main__":
    unittest.main(verbosity=2)
