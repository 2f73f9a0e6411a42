#!/usr/bin/env python3
"""Follows docs/tutorial.md: its commands, its pages in Chromium and its programs, as written but on free ports."""

import base64
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from browser import Browser  # noqa: E402  (the path comes first)
from cluster import TIME_FACTOR, binary, free_ports, wait_until  # noqa: E402
from manual import DOCS, blocks  # noqa: E402
from transcripts import matches  # noqa: E402

(PREAMBLE,) = blocks("tutorial.md", "Tutorial: a live order board")


class Tutorial(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        self.shop = self.root / "build/shop"
        self.shop.mkdir(parents=True)
        (self.root / "build/release").mkdir()
        (self.root / "build/release/weir").symlink_to(Path(binary()).resolve())
        (self.root / "clients").symlink_to(DOCS.parent / "clients")
        self.example = self.root / "docs/examples/shop"
        self.environment = {**os.environ, "XDG_RUNTIME_DIR": str(self.root), "TMPDIR": str(self.root)}
        self.environment.pop("WEIR_SERVER", None)
        self.ports = {"8000": free_ports(1)[0]}

    def block(self, step, kind="sh"):
        (text,) = blocks("tutorial.md", step, kind)
        return self.here(text)

    def here(self, text):
        return re.sub(r"\b(7400|8000)\b", lambda port: str(self.ports[port[1]]), text)

    def terminal(self, command, **options):
        line = ["bash", "-ec", PREAMBLE + command]
        return subprocess.Popen(line, cwd=self.root, env=self.environment, stdin=subprocess.PIPE, **options)

    def output_of(self, command):
        """Returns None if the command fails."""
        with self.terminal(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as process:
            output, _ = process.communicate(timeout=60 * TIME_FACTOR)
        return output if process.returncode == 0 else None

    def start(self, command):
        """Returns the process of the last line, and a function that reads what it has printed."""
        *before, last = command.rstrip("& \n").splitlines()
        log = Path(tempfile.mkdtemp(dir=self.root)) / "output"
        with log.open("wb") as out:
            process = self.terminal("\n".join([*before, f"exec env {last}"]), stdout=out, stderr=out)
        self.addCleanup(process.stdin.close)
        self.addCleanup(process.wait, 30 * TIME_FACTOR)
        self.addCleanup(process.terminate)
        return process, log.read_text

    def wait(self, condition, what):
        return wait_until(condition, 60, what, every_s=0.05)

    def check_console(self, step):
        for part in re.split(r"^\$ ", self.block(step, "console"), flags=re.M)[1:]:
            command, *expected = part.splitlines()
            output = self.output_of(command)
            self.assertTrue(output is not None and matches(expected, output), f"$ {command}\n{output}")

    def expect_board(self, browser, *rows):
        def shown():
            return browser.run(
                """return [...document.querySelectorAll("li, tr")].map(({cells, textContent}) =>
                    cells ? `${cells[0].textContent}: ${cells[1].textContent}` : textContent)"""
            )

        self.wait(lambda: shown() == list(rows), lambda: f"the page shows {rows}, not {shown()}")

    def order(self, browser, drink):
        browser.fill("[name=drink]", drink)
        browser.press("button", "Order")

    def expect_prompt(self, worker, drink):
        _, printed = worker
        self.wait(lambda: f"Make one {drink}" in printed(), lambda: f"the worker asks for a {drink}:\n{printed()}")

    def make(self, worker, drink):
        self.expect_prompt(worker, drink)
        process, _ = worker
        os.write(process.stdin.fileno(), b"\n")

    def start_cluster(self, step):
        dev, printed = self.start(self.block(step).strip() + " --port 0")
        self.wait(lambda: "Ctrl-C" in printed() or dev.poll() is not None, lambda: f"weir dev is ready:\n{printed()}")
        self.assertIsNone(dev.poll(), printed())
        members = json.loads(self.as_admin("weir cluster status -o json"))["members"]
        self.ports["7400"] = next(member["http"] for member in members if member["node"] == "n1").split(":")[-1]
        # The harder case: the node that is killed is the one that the page uses.
        self.wait(self.n1_leads, "n1 leads")

    def as_admin(self, command):
        token = self.shop / "cluster/credentials/admin.token"
        return self.output_of(f"{command} --token-file {token}" if token.exists() else command)

    def n1_leads(self):
        self.as_admin("weir cluster transfer n1")
        return json.loads(self.as_admin("weir cluster status -o json") or "{}").get("leader") == "n1"

    def served_page(self):
        page = f"http://localhost:{self.ports['8000']}"
        self.wait(lambda: self.output_of(f"curl -f {page}"), "the page is served")
        return page

    def sign_in(self, name, password, browser=None):
        browser = browser or self.enterContext(Browser(tempfile.mkdtemp(dir=self.root)))
        browser.open(self.served_page())
        browser.wait_for_text("#login:not([hidden])", "Sign in")
        browser.fill("[name=user]", f"{name}@example.com")
        browser.fill("[name=password]", password)
        browser.press("button", "Sign in")
        return browser

    def test_every_order_is_served_once(self):
        self.start_cluster("1. Start a cluster")
        self.check_console("2. Publish an order")

        (self.shop / "index.html").write_text(self.block("3. Show the orders live", "html"))
        self.start(self.block("3. Show the orders live"))
        browser = self.enterContext(Browser(self.root))
        browser.open(self.served_page())
        self.expect_board(browser, "espresso: ordered")
        self.order(browser, "latte")
        self.expect_board(browser, "espresso: ordered", "latte: ordered")
        socket = self.block("3. Show the orders live", "js")
        browser.run("window.logged = ''; console.log = (line) => (logged += line);" + socket)
        self.wait(lambda: re.search("espresso.*latte", browser.run("return logged")), "the WebSocket has both orders")

        (self.shop / "barista.py").write_text(self.block("4. Add a worker", "python"))
        worker = self.start(self.block("4. Add a worker"))
        self.make(worker, "espresso")
        self.make(worker, "latte")
        self.expect_board(browser, "espresso: ready", "latte: ready")

        self.order(browser, "mocha")
        self.expect_prompt(worker, "mocha")
        worker[0].kill()
        worker = self.start(self.block("4. Add a worker"))
        self.make(worker, "mocha")
        self.expect_board(browser, "espresso: ready", "latte: ready", "mocha: ready")

        self.assertIsNotNone(self.output_of(self.block("6. Kill the leader")))
        self.order(browser, "tea")
        self.make(worker, "tea")
        self.expect_board(browser, "espresso: ready", "latte: ready", "mocha: ready", "tea: ready")
        self.check_console("6. Kill the leader")

    def test_customers_sign_in_and_see_only_their_own_orders(self):
        self.start_cluster("7. Require tokens")
        self.check_console("7. Require tokens")
        shutil.copytree(DOCS / "examples/shop", self.example)
        for name in ("login.py", "barista.py", "public/index.html"):
            text = self.here((self.example / name).read_text())
            # Tokens expire during the test.
            (self.example / name).write_text(text.replace("+ 300", f"+ {5 * TIME_FACTOR}"))
        self.start(self.block("8. Add a login service"))
        self.served_page()
        worker = self.start(self.block("9. Show each customer a live table"))

        ann = self.sign_in("ann", "bob")
        ann.wait_for_text("body", "Wrong address or password")
        self.assertIsNone(self.output_of(f"curl -f {self.served_page()}/jwt.secret"))
        ann, bob = self.sign_in("ann", "ann", ann), self.sign_in("bob", "bob")
        ann.wait_for_text("main", "Orders of ann@example.com")
        bob.wait_for_text("main", "Orders of bob@example.com")
        for browser, drink in [(ann, "latte"), (ann, "tea"), (bob, "mocha")]:
            self.order(browser, drink)
            browser.wait_for_text("table", f"{drink} ordered")
            self.make(worker, drink)
        self.expect_board(ann, "latte: ready", "tea: ready")
        ann.press("button", "Pick up")
        self.expect_board(ann, "tea: ready")
        self.expect_board(bob, "mocha: ready")

        sessions = "return performance.getEntriesByName(`${location.origin}/session`).length"
        self.wait(lambda: ann.run(sessions) > 1, "the page has renewed its token")
        self.check_console("10. Check the rights")
        token = bob.evaluate("fetch('/session').then((response) => response.json())")["token"]
        self.assertIn("iat", json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "==")))
        self.assertIsNotNone(self.output_of(self.block("10. Check the rights")))
        self.order(ann, "espresso")
        self.expect_board(ann, "tea: ready", "espresso: ordered")
        self.make(worker, "espresso")
        ann.open(self.served_page())
        self.expect_board(ann, "tea: ready", "espresso: ready")
        self.expect_board(bob, "mocha: ready")


if __name__ == "__main__":
    unittest.main(verbosity=2)
