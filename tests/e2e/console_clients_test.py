#!/usr/bin/env python3
"""The console in Chromium, among many connections: finding who floods and who never reads, and banning the first.
$WEIR_CROWD is the number of the others, and $WEIR_PICTURE a file for a screenshot."""

import os
import resource
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from broker_client import bearer  # noqa: E402  (the path comes first)
from browser import Browser  # noqa: E402
from cluster import wait_until  # noqa: E402
from secrets_in_output import new_token  # noqa: E402
from signing import KEYS, public_pem, serving, signed  # noqa: E402
from websocket_client import WebSocket  # noqa: E402

CROWD = int(os.environ.get("WEIR_CROWD", 300))
FLOODER = '<img src=x onerror="alert(1)">\nlevel=error'
FIRST = '[aria-label="Connections"] tbody tr'


class Clients(unittest.TestCase):
    def connect(self, user, **subscription):
        socket = self.enterContext(WebSocket(self.broker.http_port, headers=bearer(signed(sub=user))))
        socket.send_json({"op": "sub", "sid": 1, **subscription})
        socket.next_op("caught-up")
        return socket

    def test_finding_and_banning(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        folder, admin = Path(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))), new_token(
            "ops"
        )
        (folder / "admin").touch(0o600)
        (folder / "admin").write_text(admin)
        flags = ["--admin-token-file", str(folder / "admin"), "--jwt-allow", "pub:hall/*,sub:hall/*"]
        flags += ["--limit-heartbeat-ms", "1d", "--limit-stalled-write-ms", "1d", "--limit-outbound-bytes", "64KiB"]
        self.broker = self.enterContext(serving(public_pem(KEYS["EdDSA"]), *flags))
        for number in range(CROWD):
            self.connect(f"user{number}", topic=f"users/user{number}/inbox")
        self.connect("sleeper", topic="hall/loud")
        flooder = self.connect(FLOODER, topic="hall/quiet")
        for rid in range(400):
            flooder.send_json({"op": "pub", "rid": rid, "topic": "hall/loud", "data": "x" * 20_000})
            flooder.next_op("ack")

        browser = self.enterContext(Browser(str(folder)))
        browser.look(1400, 900)
        browser.open(f"http://{self.broker.http_address}/ui/#clients")
        browser.log_in(admin)
        browser.wait_for_text(FIRST, r'^jwt:<img src=x onerror="alert\(1\)"> level=error .* 400 ·')
        browser.complaints()  # the 401 before the login
        if picture := os.environ.get("WEIR_PICTURE"):
            browser.picture(picture)
        browser.press(f"{FIRST}:first-child button", "Ban")
        browser.press("dialog button", "Ban")
        self.assertEqual(flooder.close_code(), 1008)
        browser.wait_for_text('[aria-label="Revocations"] tbody', "^<img .* banned")

        browser.fill('[name="sort"]', "behind")
        browser.press('[aria-label="Connections"] form button', "Refresh")
        browser.wait_for_text(FIRST, r"^jwt:sleeper .* [1-3]\d\d hall/loud")
        self.assertEqual(browser.run("return document.querySelectorAll('main img').length"), 0)
        self.assertEqual(browser.complaints(), [])
        wait_until(lambda: "onerror" in self.broker.log_text(), 30, "the log names the user")
        self.assertNotIn("\nlevel=error", self.broker.log_text())


if __name__ == "__main__":
    unittest.main()
