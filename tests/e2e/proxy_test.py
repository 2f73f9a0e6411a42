#!/usr/bin/env python3
"""The nginx of docs/recipes.md in front of three brokers: for programs, for the console and for a public page."""

import base64
import json
import os
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import manual  # noqa: E402  (the path comes first)
from broker_client import Unreachable  # noqa: E402  (the path comes first)
from browser import Browser, serving  # noqa: E402  (the path comes first)
from cluster import wait_until  # noqa: E402
from nginx import IN_CHROMIUM, RECIPE, ProxiedCluster, replaced  # noqa: E402

JSON = {"Content-Type": "application/json"}
PUBLIC_PAGE = "A web page with live events"
# Browsers open six connections to a host.
STREAMS = 8
# A sanitized leader needs longer for the largest batch than followers wait by default.
SLOW_ELECTIONS = ("--election-timeout-min-ms", "1500", "--election-timeout-max-ms", "3000")


class BehindNginx(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.pages = {}
        cls.app = f"http://app.example:{cls.enterClassContext(serving(cls.pages)).server_port}"
        command = replaced(manual.blocks("recipes.md", PUBLIC_PAGE)[0], "https://app.example", cls.app)
        (serve, _, create) = (line.split() for line in command.splitlines())
        cls.cluster = cls.enterClassContext(ProxiedCluster(*serve[serve.index("--http-origins") :], *SLOW_ELECTIONS))
        cls.cluster.create_token("ops", "admin")
        cls.page_token = cls.cluster.create_token("page", create[-1].strip("'"))
        location = manual.blocks("recipes.md", PUBLIC_PAGE, "nginx")[0]
        under_a_path = manual.blocks("recipes.md", RECIPE, "nginx")[1]
        cls.cluster.start_nginx(replaced(location, "weir_page_SECRET", cls.page_token) + under_a_path)
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        cls.browser = cls.enterClassContext(Browser(folder, flags=[*IN_CHROMIUM, "--ignore-certificate-errors"]))

    def setUp(self):
        self.cluster.start_all()
        self.leader = self.cluster.wait_for_leader()
        self.admin = self.cluster.client(self.cluster.admin)
        self.addCleanup(self.admin.close)
        self.addCleanup(self.browser.open, "about:blank")

    def publish(self, topic, number):
        """Retries with the same id, as a client does."""

        def stored():
            try:
                return self.admin.publish(topic, str(number), number, "application/json").status in (200, 201)
            except Unreachable:
                return False

        wait_until(stored, 30, f"event {number} is stored", every_s=0.05)

    def test_strangers_get_only_the_public_topics(self):
        stranger = self.cluster.client()
        self.addCleanup(stranger.close)
        for line in ["GET /v1/backup", "DELETE /v1/topics/a", "PUT /v1/tokens/mine", "GET /v1/events/news/**"]:
            self.assertEqual(stranger.request(*line.split()).status, 401, line)
        self.assertEqual(stranger.get("/news?limit=1").status, 200)
        self.assertEqual(stranger.request("POST", "/news", "1").status, 403)
        self.assertIn(stranger.get("/news?topic=orders/new&limit=1").status, (400, 403))

    def test_the_largest_batch_passes(self):
        event = {"data_base64": base64.b64encode(os.urandom(1 << 20)).decode()}
        self.assertEqual(self.admin.publish_lines("large", [event] * 8).status, 201)

    def test_headers_of_events_pass(self):
        self.admin.request("POST", "/v1/events/headers", "1", {"Weir-H-Trace_Id": "7"})
        self.assertEqual(self.admin.pull("headers", wait="30s").lines()[0]["headers"], {"trace_id": "7"})

    def test_a_websocket_passes(self):
        self.browser.open(f"{self.cluster.url}/healthz")
        operations = [{"op": "auth", "rid": 1, "token": self.cluster.admin}]
        said = self.browser.evaluate(
            f"""new Promise((done) => {{
              const socket = new WebSocket("wss://" + location.host + "/v1/ws");
              socket.onopen = () => {json.dumps(operations)}.forEach((one) => socket.send(JSON.stringify(one)));
              socket.onmessage = ({{data}}) => JSON.parse(data).rid === 1 && done(JSON.parse(data).op);
              socket.onclose = () => done("closed");
            }})"""
        )
        self.assertEqual(said, "ack")

    def test_calls_about_members_reach_the_leader_from_any_node(self):
        answer = self.cluster.follower().client.request("POST", "/v1/cluster/verify")
        self.assertEqual((answer.status, answer.json().get("differ")), (200, []))

    def test_many_streams_of_a_page_miss_nothing_when_the_leader_is_killed(self):
        page = replaced(manual.blocks("recipes.md", PUBLIC_PAGE, "html")[0], "https://events.example", self.cluster.url)
        self.pages.update({"/page": page, "/": '<iframe src="/page"></iframe>' * STREAMS})
        self.publish("news/today", 0)
        self.browser.open(self.app + "/")

        def shown():
            items = "[...frame.contentDocument.querySelectorAll('li')].map((item) => Number(item.textContent))"
            return self.browser.run(f"return [...document.querySelectorAll('iframe')].map((frame) => {items})")

        wait_until(lambda: shown() == [[0]] * STREAMS, 30, shown, every_s=0.05)
        self.leader.kill()
        for number in range(1, 6):
            self.publish("news/today", number)
        wait_until(lambda: shown() == [[5, 4, 3, 2, 1, 0]] * STREAMS, 60, shown, every_s=0.05)

    def test_the_console_shows_all_members_and_the_loss_of_the_leader(self):
        self.browser.open(f"{self.cluster.url}/ui/#cluster")
        self.browser.log_in(self.cluster.admin)
        self.browser.wait_for_text("#state", f"3 of 3 nodes · {self.leader.name} leads")
        self.browser.wait_for_text(".members tbody", r"^(?!.*(unknown|away))(.*on disk up to){3}")
        self.leader.kill()
        self.browser.wait_for_text("#state", f"2 of 3 nodes · (?!{self.leader.name})n. leads")
        self.browser.wait_for_text(".members tbody", f"{self.leader.name} away")
        self.leader.start()
        self.browser.wait_for_text("#state", "3 of 3 nodes")
        self.browser.run("location.hash = 'live'")
        self.browser.wait_for_text(".since", "after .* without a leader")

    def test_the_console_under_a_path_asks_for_nothing_outside_of_it(self):
        self.publish("under/a/path", 7)
        self.browser.open(f"{self.cluster.url}/weir/#topics/under/a/path")
        self.browser.log_in(self.cluster.admin)
        self.browser.wait_for_text("#state", "3 of 3 nodes")
        self.publish("under/a/path", 424242)
        self.browser.wait_for_text("main", "424242")
        # A stream is listed once it has ended.
        self.browser.run("location.hash = 'cluster'")

        def asked():
            return self.browser.run("return performance.getEntriesByType('resource').map(({name}) => name)")

        wait_until(lambda: any("/v1/events" in url for url in asked()), 30, asked, every_s=0.05)
        outside = [url for url in asked() if not url.startswith(f"{self.cluster.url}/weir/")]
        self.assertEqual([url for url in outside if not url.endswith("/favicon.ico")], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
