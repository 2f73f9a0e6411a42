#!/usr/bin/env python3
"""The page of the chat example, in Chromium, on the commute of support/commute.py. Its client also keeps that commute's
20 subscriptions. $WEIR_COMMUTE_SEED and $WEIR_COMMUTE_LAPS are as for cluster/clients/commute_test.py."""

import re
import sys
import tempfile
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import manual  # noqa: E402  (the path comes first)
from browser import Browser  # noqa: E402
from cluster import LOOPBACK, wait_until  # noqa: E402
from commute import BOUND_S, TOPICS, Commute  # noqa: E402
from commute_login import FIRST_REFRESH_TOKEN  # noqa: E402

EXAMPLES = manual.DOCS / "examples"
CLIENT = Path(__file__).resolve().parents[2] / "clients/js"
# Stands in for weir.js, so that the test gets the page's client.
SPY = """import {connect as real} from "./client.js";
export const connect = (options) => window.weir = real(options);"""
FOLLOW = """Object.assign(window, {heard: [], errors: []});
for (const topic of arguments[0]) {
  (async () => {
    for await (const {data} of weir.subscribe(topic, {from: "earliest"})) heard.push(`${topic} ${data}`);
    throw new Error(`the subscription to ${topic} has ended`);
  })().catch((error) => errors.push(String(error)));
}"""
PUBLISH = """const [text, id] = arguments;
weir.publish("out", text, {id, contentType: "text/plain"}).catch((error) => errors.push(String(error)));
const form = document.querySelector("#send");
form.text.value = id;
form.requestSubmit();"""


class Application(BaseHTTPRequestHandler):
    """In place of the example's server. It keeps the user's refresh token."""

    def do_GET(self):  # noqa: N802  (the library's name)
        if script := re.fullmatch(r"/weir-client/(\w+\.js)", self.path):
            self.respond(200, "text/javascript", SPY if script[1] == "weir.js" else (CLIENT / script[1]).read_text())
        elif self.path == "/servers.js":
            self.respond(200, "text/javascript", f'export const servers = "{self.server.brokers}";')
        else:
            self.respond(200, "text/html", (EXAMPLES / "chat/index.html").read_text())

    def do_POST(self):  # noqa: N802
        self.rfile.read(int(self.headers["Content-Length"]))
        status, text = self.server.login.sign_in(self.server.refresh_token)
        if status == 200:
            text, self.server.refresh_token = text.split()
        self.respond(status, "text/plain", text)

    def respond(self, status, content_type, text):
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


class Page:
    """A commuter. With each event that it publishes, its user sends a message."""

    def __init__(self, browser, site, url):
        self.browser, self.site, self.url = browser, site, url
        self.messages = []

    def start(self, server, _):
        self.site.brokers = server
        self.browser.open(self.url)

        def signs_in():
            self.browser.fill("[name=user]", "ann")
            self.browser.fill("[name=password]", "ann")
            self.browser.press("button", "Sign in")
            wait_until(lambda: self.browser.run("return !!window.weir") or self.alert(), 30, "a sign-in", every_s=0.05)
            return not self.alert()

        wait_until(signs_in, 30, self.alert)
        self.browser.run(FOLLOW, TOPICS)

    def alert(self):
        return self.browser.run("return document.querySelector('[role=alert]').textContent")

    def publish(self, text):
        assert not self.alert(), self.alert()  # sending clears it
        self.messages.append(f"ann {text.split()[0]}")
        self.browser.run(PUBLISH, text, text.split()[0])

    def heard(self):
        return self.browser.run("return heard")

    def ended(self):
        return self.browser.run("return errors.join() + document.querySelector('[role=alert]').textContent")

    def shown(self):
        return self.browser.run("return Array.from(document.querySelectorAll('section p'), (p) => p.textContent)")

    def stop(self):
        self.browser.open("about:blank")


class ChatOnACommute(unittest.TestCase):
    def test_the_page_misses_nothing_and_ends_on_one_websocket(self):
        site = self.enterContext(ThreadingHTTPServer((LOOPBACK, 0), Application))
        threading.Thread(target=site.serve_forever, daemon=True).start()
        self.addCleanup(site.shutdown)
        url = f"http://{LOOPBACK}:{site.server_port}"
        folder = self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        browser = self.enterContext(Browser(folder))
        rights = re.search(r"WEIR_JWT_ALLOW='(.+)'", (EXAMPLES / "run").read_text())[1]
        with Commute("--http-origins", url, "--jwt-allow", rights) as commute:
            site.login, site.refresh_token = commute.login, FIRST_REFRESH_TOKEN
            commute.ride(page := Page(browser, site, url))
            wait_until(lambda: page.shown() == page.messages, BOUND_S, page.shown, every_s=0.05)
            commute.wait(lambda: commute.link.websockets() == 1, "one WebSocket")
            commute.wait(lambda: browser.run("return weir.state") == "live", "the page is live")
            browser.wait_for_text("#online", "^Online: ann$")


if __name__ == "__main__":
    unittest.main(verbosity=2)
