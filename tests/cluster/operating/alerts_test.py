#!/usr/bin/env python3
"""Prometheus watches three brokers with what docker/ has: every query of the dashboard returns data, and every alert
fires when it should, and only then."""

import http.server
import json
import re
import socket
import sys
import threading
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient, Unreachable
from cluster import LOOPBACK, Cluster, free_ports, wait_until
from prometheus import DOCKER, Prometheus
from s3_stand_in import StandIn

CONNECTIONS = 20
# More events than a group finishes while the test waits for an alert.
BURST = 250
# The machine that runs this test may really have such a disk. By these metrics, the alerts know it.
OF_THE_MACHINE = {"WeirDiskSlow": "weir_disk_flush_seconds_bucket", "WeirDiskFilling": "weir_disk_free_bytes"}
SLOW_FLUSH = re.compile(r'(weir_disk_flush_seconds_bucket\{le="(?:0\.5|1\.0|5\.0|\+Inf).*) (\d+)')

# What a broker would say in a state that takes long to bring about: (metric, value).
STATES = {
    "WeirDataDiffers": ("weir_digest_dispute", lambda: 1),
    "WeirDiskFailing": ("weir_disk_failing", lambda: 1),
    "WeirDiskFilling": ("weir_disk_free_bytes", lambda: 1),
    "WeirPackingBehind": ("weir_log_unpacked_bytes", lambda: 10**15),
    "WeirCoreBusy": ("weir_core_busy_ratio", lambda: 0.9),
    "WeirPackDamaged": ("weir_packs_damaged", lambda: 1),
    "WeirPacksDiffer": ("weir_packs_differing_total", lambda: 1),
    "WeirBucketDown": ("weir_bucket_down", lambda: 1),
    "WeirBucketBadObject": ("weir_bucket_bad_packs", lambda: 1),
    "WeirBucketUploadsStuck": ("weir_bucket_waiting_packs", lambda: 1),
    "WeirBucketArchiveBehind": ("weir_bucket_safe_age_seconds", lambda: 3600),
    "WeirErasureLate": ("weir_erasure_waiting_seconds", lambda: 10**9),
    "WeirScheduledOverdue": ("weir_scheduled_overdue_seconds", lambda: 600),
    "WeirTransactionOld": ("weir_transactions_oldest_age_seconds", lambda: 3600),
    "WeirMemoryShort": ("weir_memory_bytes", lambda: 10**15),
    "WeirCertificateEnds": ("weir_tls_certificate_expires_seconds", lambda: int(time.time()) + 86_400),
    "WeirMemberCertificateEnds": ("weir_tls_member_certificate_expires_seconds", lambda: int(time.time()) + 86_400),
    "WeirKafkaGroupStuck": ("weir_kafka_group_waiting_seconds", lambda: 3600),
    "WeirKeyServerFails": ("weir_jwt_key_server_trouble", lambda: 1),
    "WeirClockWrong": ("weir_clock_seconds", lambda: time.time() - 60),
    "WeirClockJumped": ("weir_clock_jump_seconds", lambda: 86_400),
    "WeirLogTimeAhead": ("weir_log_time_ahead_seconds", lambda: 3600),
    "WeirUpgradeUnfinished": ("weir_cluster_level", lambda: 1),
}


class Double:
    """Says what a broker says, but for the metrics of the states that it is in, and nothing about the real disk."""

    def __init__(self, broker, token):
        self.client = BrokerClient(broker.http_port, token=token)
        self.states = set()
        self.scrapes = 0
        port = free_ports(1)[0]
        self.address = f"{LOOPBACK}:{port}"
        double = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                page = double.page().encode()
                self.send_response(200)
                self.send_header("Content-Type", "text/plain; version=0.0.4")
                self.send_header("Content-Length", str(len(page)))
                self.end_headers()
                self.wfile.write(page)

            def log_message(self, *_):
                pass

        self.server = http.server.HTTPServer((LOOPBACK, port), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self):
        self.server.shutdown()
        self.server.server_close()

    def page(self):
        page = self.client.get("/metrics").body.decode()
        self.scrapes += 1
        for name in (OF_THE_MACHINE[alert] for alert in OF_THE_MACHINE.keys() - self.states):
            page = re.sub(rf"^{name}\b.*\n", "", page, flags=re.M)
        for state in self.states & STATES.keys():
            name, value = STATES[state]
            line = f"{name} {value()}"
            page, count = re.subn(rf"^{name} .*$", line, page, flags=re.M)
            if count == 0:  # a broker without encryption has no certificate
                page += f"{line}\n"
        if "WeirDiskSlow" in self.states:
            page = SLOW_FLUSH.sub(lambda found: f"{found[1]} {int(found[2]) + 100 * self.scrapes}", page)
        return page


def rules():
    return set(re.findall(r"- alert: (\w+)", (DOCKER / "prometheus/alerts.yml").read_text()))


def questions():
    """The queries of the dashboard, by the titles of their panels."""
    dashboard = json.loads((DOCKER / "grafana/weir.json").read_text())
    for panel in dashboard["panels"]:
        for target in panel["targets"]:
            yield panel["title"], target["expr"].replace("$__rate_interval", "5s")


class Alerts(unittest.TestCase):
    def setUp(self):
        bucket = self.enterContext(StandIn())
        self.cluster = self.enterContext(Cluster(3, start=False))
        for broker in self.cluster:
            broker.extra = ["--limit-connections", str(CONNECTIONS), *bucket.flags]
        self.cluster.start_all()
        self.cluster.wait_for_leader()
        admin = self.cluster.create_token("admin", "admin")
        self.cluster.show_token(admin)
        token_file = self.cluster.folder / "prometheus.token"
        token_file.write_text(self.cluster.create_token("prometheus", "metrics"))
        self.double = Double(self.cluster["n1"], admin)
        self.addCleanup(self.double.close)
        targets = [broker.http_address for broker in self.cluster] + [self.double.address]
        self.prometheus = Prometheus(self.cluster.folder, targets, token_file)
        self.prometheus.check()
        self.enterContext(self.prometheus)
        self.seen = set()

    def firing(self):
        """The alerts that fire, without those that are about this machine."""
        alerts = self.prometheus.firing()
        return {name for name, about in alerts.items() if name not in OF_THE_MACHINE or self.double.address in about}

    def wait_for_alerts(self, *names, also=()):
        """Until these alerts fire. Those in `also` may."""
        wait_until(lambda: self.firing() >= set(names), 40, lambda: f"{names}, not {self.firing()}", every_s=0.2)
        self.assertLessEqual(self.firing(), {*names, *also})
        self.seen |= set(names)

    def wait_for_silence(self):
        wait_until(lambda: not self.firing(), 40, lambda: f"silence, not {self.firing()}", every_s=0.2)

    def publish(self, **query):
        broker = self.cluster.running()[0]
        return broker.client.publish("orders/new", "x", **query).status

    def test_every_question_is_answered_and_every_alert_fires(self):
        self.check_double()
        self.answer_questions()
        self.assertEqual(self.firing(), set(), "all is well")
        self.double.states = STATES.keys() | {"WeirDiskSlow"}
        self.wait_for_alerts(*self.double.states)
        self.double.states = set()
        self.wait_for_silence()
        self.hold_up_a_group()
        self.refuse_connections()
        self.wait_for_silence()
        self.change_leaders()
        self.wait_for_silence()
        self.drain_one()
        self.leave_one_behind()
        self.lose_the_majority()
        self.assertEqual(self.seen, rules(), "each rule was tried")

    def check_double(self):
        """What it changes are metrics of real brokers. For those of certificates, key servers and Kafka's groups, the
        tests of these make sure."""
        self.cluster.wait_for_level()
        page = self.cluster.wait_for_leader().client.get("/metrics").body.decode()
        for alert, (name, _) in STATES.items():
            if not alert.endswith(("CertificateEnds", "KeyServerFails", "KafkaGroupStuck")):
                self.assertRegex(page, rf"(?m)^{name} ")

    def answer_questions(self):
        asked = dict.fromkeys(title for title, _ in questions())
        self.assertGreater(len(asked), 5)
        idle = self.cluster.wait_for_leader().client.request("PUT", "/v1/groups/idle", '{"pattern":"nothing"}')
        self.assertEqual(idle.status, 201)
        for title, query in questions():
            self.answer(title, query)
        topics = {
            labels["topic"]: value for labels, value in self.prometheus.query("max by (topic) (weir_topic_bytes)")
        }
        self.assertGreater(topics["orders/new"], 0)

    def answer(self, title, query):
        def is_answered():
            self.assertEqual(self.publish(), 201)  # rates need something to count
            return self.prometheus.query(query)

        wait_until(is_answered, 20, f"{title} {query}", every_s=0.05)

    def hold_up_a_group(self):
        """One group waits for an event that has failed. Meanwhile another works through the same burst, and is fine."""
        client = self.cluster.wait_for_leader().client
        for _ in range(BURST):
            self.assertEqual(client.publish("jobs", "x").status, 201)
        loaded = (self.prometheus.folder / "alerts.yml").read_text()
        expression = re.search(r"- alert: WeirGroupStuck\n +expr: (.*)", loaded)[1]

        def settle_one(group, verb, **members):
            claim = client.request("POST", f"/v1/groups/{group}/claim?topic=jobs&max=1").json()
            body = json.dumps({"lease": claim["lease"], **(members or {"cursor": claim["cursor"]})})
            self.assertEqual(client.request("POST", f"/v1/groups/{group}/{verb}", body).status, 200)

        def stuck_groups():
            settle_one("busy", "commit")
            return {labels["group"] for labels, _ in self.prometheus.query(expression)}

        settle_one("busy", "commit")
        settle_one("stuck", "nack", delay="1h")
        wait_until(lambda: stuck_groups() == {"stuck"}, 40, "only one group is stuck", every_s=0.2)
        client.request("DELETE", "/v1/groups/busy")
        self.wait_for_alerts("WeirGroupStuck")
        alerts = json.loads(self.prometheus.get("/api/v1/alerts"))["data"]["alerts"]
        (told,) = (alert["annotations"] for alert in alerts if alert["labels"].get("group") == "stuck")
        counts = f"Unfinished: {BURST}. Waiting for redelivery: 1. Blocked behind them: 0."
        self.assertIn(f"{counts} The console at /ui/#groups/stuck ", told["description"])
        self.assertEqual(client.request("PUT", "/v1/groups/stuck", '{"cursor":"latest"}').status, 200)
        self.wait_for_silence()

    def refuse_connections(self):
        broker = self.cluster["n2"]
        with_all = [socket.create_connection((LOOPBACK, broker.http_port)) for _ in range(CONNECTIONS)]
        try:
            refused = []

            def ask():
                client = BrokerClient(broker.http_port)  # an admin would be served
                try:
                    refused.append(client.get("/v1/topics", timeout=5).status)
                except Unreachable:
                    pass  # closed without an answer
                finally:
                    client.close()
                return "WeirRefusesConnections" in self.firing()

            wait_until(ask, 30, lambda: f"refusals are seen: {refused}", every_s=0.1)
            self.wait_for_alerts("WeirRefusesConnections")
        finally:
            for connection in with_all:
                connection.close()

    def change_leaders(self):
        for name in ("n1", "n2", "n3") * 3:
            self.cluster.make_leader(self.cluster[name])
        self.wait_for_alerts("WeirLeaderChanges", also=["WeirNotReady"])

    def drain_one(self):
        """Planned work pages nobody."""
        drained = self.cluster["n2"].client
        self.assertEqual(drained.request("POST", "/v1/cluster/drain").status, 200)
        self.wait_for_alerts("WeirLeftDrained", also=["WeirLeaderChanges"])
        self.assertEqual(drained.request("DELETE", "/v1/cluster/drain").status, 200)
        self.wait_for_silence()

    def leave_one_behind(self):
        leader = self.cluster.wait_for_leader()
        late = next(broker for broker in self.cluster if broker not in (leader, self.cluster["n1"]))
        late.freeze()
        for _ in range(1100):
            self.assertEqual(leader.client.publish("orders/new", "x").status, 201)
        self.wait_for_alerts("WeirMemberBehind", "WeirDown")
        late.thaw()
        self.wait_for_silence()

    def lose_the_majority(self):
        """n1 stays, because its double asks it."""
        for name in ("n2", "n3"):
            self.cluster[name].kill()

        def refused():
            self.assertIn(self.publish(timeout="10ms"), (503, 504))
            return "WeirRefusesWrites" in self.firing()

        wait_until(
            lambda: refused() and "WeirStale" in self.firing(),
            40,
            lambda: f"refused publishes are seen: {self.firing()}",
            every_s=0.02,
        )
        self.wait_for_alerts("WeirNotReady", "WeirStale", "WeirDown", "WeirRefusesWrites", also=["WeirLeaderChanges"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
