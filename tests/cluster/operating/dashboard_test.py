#!/usr/bin/env python3
"""The panels of the Grafana dashboard answer their titles, in a real Prometheus. That each of their queries returns
data is part of alerts_test.py."""

import itertools
import json
import socket
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import LOOPBACK, Cluster, wait_until
from prometheus import DOCKER, Prometheus
from websocket_client import WebSocket

PANELS = {panel["title"]: panel for panel in json.loads((DOCKER / "grafana/weir.json").read_text())["panels"]}
# More than the metrics name for their size.
LARGE_TOPICS = 25
CONNECTIONS = 20


class Dashboard(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(1, start=False))
        cls.broker = cluster["n1"]
        cls.broker.extra = ["--limit-connections", str(CONNECTIONS)]
        cluster.start_all()
        cluster.wait_for_leader()
        cluster.show_token(cluster.create_token("admin", "admin"))
        token_file = cluster.folder / "prometheus.token"
        token_file.write_text(cluster.create_token("prometheus", "metrics"))
        cls.prometheus = cls.enterClassContext(Prometheus(cluster.folder, [cls.broker.http_address], token_file))

    def lines(self, title):
        """{legend: value}, as the panel shows them now."""
        shown = {}
        for target in PANELS[title]["targets"]:
            for labels, value in self.prometheus.query(target["expr"].replace("$__rate_interval", "5s")):
                shown[target["legendFormat"].replace("{{", "{").replace("}}", "}").format(**labels)] = value
        return shown

    def wait_for_line(self, title, legend, load=lambda: None):
        def has_risen():
            load()
            lines = self.lines(title)
            return lines.get(legend, 0) > 0 and lines

        return wait_until(has_risen, 30, lambda: f"{legend} in {title} {self.lines(title)}", every_s=0.1)

    def test_a_small_topic_is_the_busiest_beside_large_idle_ones(self):
        for number in range(LARGE_TOPICS):
            self.broker.client.publish(f"archive/{number}", "x" * (10_000 - number))
        self.wait_for_line("Which topics are the largest?", "archive/0")
        busy = self.wait_for_line(
            "Which topics are the busiest?", "clicks", lambda: self.broker.client.publish("clicks", "1")
        )
        self.assertEqual([topic for topic in busy if topic.startswith("archive/")], [])
        self.assertNotIn("clicks", self.lines("Which topics are the largest?"))

    def test_retries_are_duplicates(self):
        title = "How many events are duplicates?"
        self.assertEqual(self.lines(title).get("duplicates", 0), 0)
        self.wait_for_line(title, "duplicates", lambda: self.broker.client.publish("orders", "1", "o-1"))

    def test_a_websocket_is_a_connection(self):
        with WebSocket(self.broker.http_port):
            lines = self.wait_for_line("How many connections are open?", "WebSockets")
        self.assertEqual(lines["WebSockets"], 1)
        self.assertGreater(lines[f"all on {self.broker.http_address}"], 1)

    def test_refused_requests_and_connections_are_seen(self):
        title = "What is refused?"
        self.wait_for_line(title, "HTTP 4xx", lambda: self.broker.client.publish("orders", "1", expect="many"))
        self.wait_for_line(title, "publish requests", lambda: self.broker.client.publish("orders", "1", expect=99))
        address = (LOOPBACK, self.broker.http_port)
        for _ in range(CONNECTIONS):
            self.enterContext(socket.create_connection(address))
        self.wait_for_line(title, "connections", lambda: socket.create_connection(address).close())

    def test_a_state_is_that_of_one_moment(self):
        """Over a range, the last value of a member that has died would stay "yes"."""
        targets = [target for panel in PANELS.values() if panel["type"] == "stat" for target in panel["targets"]]
        self.assertEqual({target.get("instant") for target in targets}, {True})

    def test_no_panel_covers_another(self):
        def cells(x, y, w, h):
            return itertools.product(range(x, x + w), range(y, y + h))

        covered = [cell for panel in PANELS.values() for cell in cells(**panel["gridPos"])]
        self.assertEqual(len(covered), len(set(covered)))


if __name__ == "__main__":
    unittest.main(verbosity=2)
