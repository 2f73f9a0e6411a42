#!/usr/bin/env python3
"""docs/reference/metrics.md lists the metrics that a broker serves, with their types and labels."""

import re
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from broker_client import Unreachable  # noqa: E402  (the path comes first)
from cluster import Cluster, free_ports, wait_until  # noqa: E402
from manual import DOCS  # noqa: E402
from s3_stand_in import StandIn  # noqa: E402
from secrets_in_output import new_token  # noqa: E402
from authority import Authority, SecureClient  # noqa: E402

ROWS = [
    (name, labels, meaning)
    for names, meaning in re.findall(r"^\| (`.*?) \| (.*) \|$", (DOCS / "reference/metrics.md").read_text(), re.M)
    for name, labels in re.findall(r"`(\w+)(?:\{(.*?)\})?`", names)
]


def type_of(name, meaning):
    """By the page's own rule."""
    return "counter" if name.endswith("_total") else "histogram" if meaning.startswith("histogram of ") else "gauge"


def is_ready(broker):
    assert broker.running(), "the broker has exited"
    try:
        return broker.client.get("/readyz").status == 200
    except Unreachable:
        return False


def scrape():
    """/metrics of a broker that has what some metrics depend on: certificates, a key server, a bucket, a topic and a
    group."""
    with StandIn() as bucket, Cluster(1, start=False) as cluster:
        (broker,) = cluster
        authority = Authority(cluster.folder / "ca")
        certificate, key = authority.issue(broker.name, f"DNS:{broker.name},IP:127.0.0.1")
        broker.extra = ["--http-tls-cert", str(certificate), "--http-tls-key", str(key)]
        broker.extra += ["--raft-tls-cert", str(certificate), "--raft-tls-key", str(key)]
        broker.extra += ["--raft-tls-ca", str(authority.certificate)]
        client = broker.client = SecureClient(broker.client.port, authority)
        client.token = new_token("admin")
        (cluster.folder / "admin").write_text(client.token)
        broker.extra += [
            "--admin-token-file",
            str(cluster.folder / "admin"),
            "--jwt-issuer",
            "a",
            "--jwt-audience",
            "b",
        ]
        broker.extra += ["--jwt-keys-url", f"http://127.0.0.1:{free_ports(1)[0]}/"]
        broker.extra += bucket.flags
        broker.start()
        wait_until(lambda: is_ready(broker), 30, "the broker is ready", every_s=0.05)
        client.publish("orders/new", "one", "o-1")
        client.request("PUT", "/v1/groups/billing", '{"pattern":"orders/new"}')
        wait_until(lambda: b"weir_bucket_safe_index" in client.get("/metrics").body, 30, "it archives", every_s=0.05)
        return client.get("/metrics").body.decode()


class Metrics(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.served = scrape()

    def test_the_page_has_each_metric_once_with_its_type(self):
        served = re.findall(r"^# TYPE (\w+) (\w+)$", self.served, re.M)
        self.assertCountEqual([(name, type_of(name, meaning)) for name, _, meaning in ROWS], served)

    def test_the_page_has_the_labels_of_each_series(self):
        listed = {name: set(filter(None, labels.split(","))) for name, labels, _ in ROWS}
        series = re.findall(r"^(\w+)(\{.*\})? \S+$", self.served, re.M)
        self.assertGreater(len(series), len(listed))
        for name, labels in series:
            family = name if name in listed else re.sub(r"_(bucket|sum|count)$", "", name)
            self.assertEqual(set(re.findall(r'(\w+)="', labels)) - {"le"}, listed.get(family), name)


if __name__ == "__main__":
    unittest.main(verbosity=2)
