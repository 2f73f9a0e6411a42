"""Chromium without a window, driven by its `chromedriver`."""

import base64
import json
import re
import subprocess
import threading
from contextlib import contextmanager
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from cluster import LOOPBACK, wait_until

HERE = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-proxy-server"]
QUIET = ["--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"]
STARTED = re.compile(r"started successfully on port (\d+)")
ANSWER_SECONDS = 60


@contextmanager
def serving(pages):
    """Serves {path: html} on loopback. The server's `cookies` has the Cookie header of each request."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):  # noqa: N802  (the library's name)
            self.server.cookies.append(self.headers.get("Cookie", ""))
            self.send_response(200)
            self.send_header("Content-Type", "text/html; charset=utf-8")
            self.end_headers()
            self.wfile.write(pages.get(self.path.partition("?")[0], "").encode())

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer((LOOPBACK, 0), Handler) as server:
        server.cookies = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


class Browser:
    """A context manager; `folder` takes the browser's profile and log. `prefs`: Chromium's own settings."""

    def __init__(self, folder, prefs=None, flags=()):
        self.folder = Path(folder)
        self.prefs = prefs or {}
        self.flags = flags

    def start_driver(self):
        """Returns its port. It needs the same one for IPv4 and IPv6, and exits if only one of them is free."""
        line = ["chromedriver", "--port=0", f"--log-path={self.folder}/chromedriver.log"]
        said = []
        for _ in range(3):
            self.driver = subprocess.Popen(line, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            for text in iter(self.driver.stdout.readline, ""):
                if started := STARTED.search(text):
                    return int(started[1])
                said.append(text)
            self.driver.communicate()
        raise AssertionError(f"chromedriver does not start: {''.join(said)}")

    def __enter__(self):
        self.port = self.start_driver()
        options = {"binary": "/usr/bin/chromium", "args": [*HERE, *QUIET, f"--user-data-dir={self.folder}/profile"]}
        options["args"] += self.flags
        options["prefs"] = self.prefs
        always = {"goog:chromeOptions": options, "goog:loggingPrefs": {"browser": "ALL"}}
        wanted = {"capabilities": {"alwaysMatch": always}}
        self.session = "/session/" + self.ask("POST", "/session", wanted)["sessionId"]
        return self

    def __exit__(self, *_):
        try:
            self.ask("DELETE", self.session)
        finally:
            self.driver.terminate()
            self.driver.wait(20)
            self.driver.stdout.close()

    def ask(self, method, path, value=None):
        connection = HTTPConnection("127.0.0.1", self.port, timeout=ANSWER_SECONDS)
        try:
            connection.request(method, path, None if value is None else json.dumps(value))
            answer = connection.getresponse()
            found = json.loads(answer.read())["value"]
        finally:
            connection.close()
        if answer.status != 200:
            raise RuntimeError(f"{method} {path}: {found['error']}: {found['message']}")
        return found

    def open(self, url):
        self.ask("POST", f"{self.session}/url", {"url": url})

    def run(self, script, *arguments):
        """What the script returns; it runs in the open page."""
        return self.ask("POST", f"{self.session}/execute/sync", {"script": script, "args": arguments})

    def wait_for_text(self, selector, pattern):
        """Waits until the element's text, with single spaces, matches; returns the text."""
        text = ""

        def matches():
            nonlocal text
            text = " ".join(self.run("return document.querySelector(arguments[0])?.innerText ?? ''", selector).split())
            return re.search(pattern, text)

        wait_until(matches, 30, lambda: f"{pattern} in {selector}, which says: {text[:1000]}", every_s=0.05)
        return text

    def press(self, selector, text):
        """Clicks the first such element whose text begins so, once it is there. Nobody can click in a closed dialog."""
        script = """const found = [...document.querySelectorAll(arguments[0])]
            .filter((one) => !one.closest("dialog:not([open])"))
            .find((one) => one.textContent.startsWith(arguments[1]) && !one.disabled);
            found?.click();
            return Boolean(found);"""
        wait_until(lambda: self.run(script, selector, text), 30, f"{selector} with {text}", every_s=0.05)

    def fill(self, selector, value):
        script = """const input = document.querySelector(arguments[0]);
            return input && ((input.value = arguments[1]), input.dispatchEvent(new Event("input")));"""
        wait_until(lambda: self.run(script, selector, value), 30, selector, every_s=0.05)

    def log_in(self, token):
        """To the console."""
        self.fill("#token", token)
        self.press("#login-form button", "Log in")

    def new_tab(self):
        """Goes to a new tab; returns the one before."""
        before = self.ask("GET", f"{self.session}/window")
        self.ask("POST", f"{self.session}/window", self.ask("POST", f"{self.session}/window/new", {"type": "tab"}))
        return before

    def close_tab(self, next_tab):
        self.ask("DELETE", f"{self.session}/window")
        self.ask("POST", f"{self.session}/window", {"handle": next_tab})

    def complaints(self):
        """What pages have written to the console since the last call: errors of scripts, failed requests, …"""
        return [entry["message"] for entry in self.ask("POST", f"{self.session}/se/log", {"type": "browser"})]

    def command(self, name, **parameters):
        """One of the DevTools protocol."""
        return self.ask("POST", f"{self.session}/goog/cdp/execute", {"cmd": name, "params": parameters})

    def evaluate(self, expression):
        """Its value, awaited. Unlike run(), it takes a whole library as well."""
        done = self.command("Runtime.evaluate", expression=expression, awaitPromise=True, returnByValue=True)
        if "exceptionDetails" in done:
            raise RuntimeError(done["exceptionDetails"].get("exception", {}).get("description", "a script failed"))
        return done["result"].get("value")

    def look(self, width, height, scheme="light"):
        """Makes the window this large, and has the reader prefer this scheme."""
        size = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600}
        self.command("Emulation.setDeviceMetricsOverride", **size)
        preference = {"name": "prefers-color-scheme", "value": scheme}
        self.command("Emulation.setEmulatedMedia", features=[preference])

    def picture(self, path):
        """Writes the whole page to a PNG file."""
        shot = self.command("Page.captureScreenshot", captureBeyondViewport=True)
        Path(path).write_bytes(base64.b64decode(shot["data"]))
