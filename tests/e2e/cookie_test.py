#!/usr/bin/env python3
"""Chromium sends the cookie of a session for pages on other ports and on sibling hosts. It must not count for them."""

import json
import re
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import secrets_in_output  # noqa: E402  (the path comes first)
from browser import Browser, serving  # noqa: E402  (the path comes first)
from cluster import LOOPBACK, Cluster, wait_until  # noqa: E402
from nginx import IN_CHROMIUM  # noqa: E402

# Each way in which a page can use the broker without a token. Returns whether its two streams got an event.
ATTEMPTS = """(async (broker, referrerPolicy) => {
  const blind = {mode: "no-cors", credentials: "include"};
  await fetch(`${broker}/v1/events/payroll?limit=1`, {...blind, referrerPolicy});
  await fetch(`${broker}/v1/events/forged`, {...blind, method: "POST", body: "1"});
  const source = new EventSource(`${broker}/v1/events/payroll?from=earliest`, {withCredentials: true});
  const bySource = await new Promise((done) => {
    source.onmessage = () => done(true);
    source.onerror = () => done(false);
  });
  source.close();
  const socket = new WebSocket(`${broker.replace("http", "ws")}/v1/ws`);
  socket.onopen = () => socket.send(JSON.stringify({op: "sub", sid: 1, topic: "payroll", from: "earliest"}));
  const bySocket = await new Promise((done) => {
    socket.onmessage = ({data}) => JSON.parse(data).op === "event" && done(true);
    socket.onclose = () => done(false);
  });
  socket.close();
  return [bySource, bySocket];
})"""


class Cookie(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(serving({"/": "<title>another page</title>"}))
        port = cls.server.server_port
        cluster = cls.enterClassContext(Cluster(1, start=False))
        (cls.broker,) = cluster.brokers
        cls.token = secrets_in_output.new_token("admin")
        cluster.show_token(cls.token)
        token_file = cluster.folder / "admin.token"
        token_file.touch(mode=0o600)
        token_file.write_text(cls.token)
        origins = f"http://*.site.example:{port},http://{LOOPBACK}:{port}"
        cls.broker.extra = ["--behind-proxy", "--admin-token-file", str(token_file), "--http-origins", origins]
        cluster.start_all()
        cluster.wait_for_leader()
        cls.broker.client.publish("payroll", "1")
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        cls.browser = cls.enterClassContext(Browser(folder, flags=IN_CHROMIUM))

    def setUp(self):
        self.browser.command("Network.clearBrowserCookies")
        self.server.cookies.clear()

    def responses(self):
        """{(route, status): count} for reads, publishes, and requests that are refused before they reach a route."""
        text = self.broker.client.get("/metrics").body.decode()
        found = re.findall(r'_requests_total\{route="(read|publish|none)",status="(\w+)"\} (\d+)', text)
        return {(route, status): int(count) for route, status, count in found}

    def begin_session(self, host):
        broker = f"http://{host}:{self.broker.http_port}"
        self.browser.open(f"{broker}/healthz")
        begin = f"fetch('/v1/session', {{method: 'POST', headers: {{Authorization: 'Bearer {self.token}'}}}})"
        self.assertEqual(self.browser.evaluate(f"{begin}.then((response) => response.status)"), 204)
        return broker

    def attempt(self, broker, policy="strict-origin-when-cross-origin"):
        return self.browser.evaluate(f"{ATTEMPTS}({json.dumps(broker)}, {json.dumps(policy)})")

    def check_refused(self, broker_host, page_host):
        broker = self.begin_session(broker_host)
        self.browser.open(f"http://{page_host}:{self.server.server_port}/")
        for policy in ("unsafe-url", "no-referrer"):
            before = self.responses()
            self.assertEqual(self.attempt(broker, policy), [False, False])
            more = {key: count - before.get(key, 0) for key, count in self.responses().items()}
            self.assertEqual({key: n for key, n in more.items() if n}, {("none", "4xx"): 3})
        with_token = f"fetch('{broker}/v1/topics', {{headers: {{Authorization: 'Bearer {self.token}'}}}})"
        self.assertEqual(self.browser.evaluate(f"{with_token}.then((response) => response.status)"), 200)

    def test_counts_for_the_own_origin(self):
        # Chromium sends Sec-Fetch-Site to loopback addresses, and not to plain hosts.
        for host in (LOOPBACK, "events.site.example"):
            self.assertEqual(self.attempt(self.begin_session(host)), [True, True], host)

    def test_does_not_count_for_another_port(self):
        for host in (LOOPBACK, "events.site.example"):
            self.check_refused(host, host)
        self.assertIn(f"weir_session={self.token}", self.server.cookies, "which is why the console has no cookie")

    def test_does_not_count_for_a_sibling_host(self):
        self.check_refused("events.site.example", "app.site.example")

    def test_the_console_leaves_nothing_that_another_port_gets(self):
        self.browser.open(f"http://events.site.example:{self.broker.http_port}/ui/#topics")
        self.browser.log_in(self.token)
        self.browser.wait_for_text("#events", "payroll")
        self.browser.open(f"http://events.site.example:{self.server.server_port}/")
        wait_until(lambda: self.server.cookies, 30, "the request for the other page")
        self.assertEqual(set(self.server.cookies), {""})
        self.assertEqual(self.browser.run("return sessionStorage.length + localStorage.length"), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
