#!/usr/bin/env python3
"""Pages in Chromium: one of another origin that publishes and listens through a restart of its broker, and the console.
"""

import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from browser import Browser, serving  # noqa: E402  (the path comes first)
from cluster import LOOPBACK, Cluster, wait_until  # noqa: E402

# Publishes 0, 1, 2, … for ever, each until it is stored, and keeps what it hears.
PAGE = """<!doctype html><title>weir</title><script type="module">
const broker = new URLSearchParams(location.search).get("broker");
window.heard = { fetch: [], EventSource: [], WebSocket: [] };

const source = new EventSource(`http://${broker}/v1/events/page?from=earliest`);
source.onmessage = (message) => heard.EventSource.push(JSON.parse(message.data).data);

function listen(from) {
  const socket = new WebSocket(`ws://${broker}/v1/events/page?from=${from}`);
  socket.onmessage = (message) => {
    const said = JSON.parse(message.data);
    if (said.op !== "event") return;
    from = `after:${said.cursor}`;
    heard.WebSocket.push(said.data);
  };
  socket.onclose = () => setTimeout(() => listen(from), 100);
}
listen("earliest");

async function publish(number) {
  const headers = { "Content-Type": "application/json", "Weir-H-Page": "yes" };
  const request = { method: "POST", headers, body: JSON.stringify(number) };
  for (;;) {
    try {
      const answer = await fetch(`http://${broker}/v1/events/page?id=${number}`, request);
      if (answer.ok) return heard.fetch.push(Number(answer.headers.get("Weir-Offset")));
    } catch {
      // The broker restarts.
    }
    await new Promise((done) => setTimeout(done, 100));
  }
}
for (let number = 0; ; number++) await publish(number);
</script>"""


class InChromium(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        cls.browser = cls.enterClassContext(Browser(folder))

    def hear(self, least):
        """What each way heard, once every one of them heard that many events."""
        heard = {}

        def all_heard():
            heard.update(self.browser.run("return window.heard"))
            return all(len(numbers) >= least for numbers in heard.values())

        wait_until(all_heard, 60, lambda: f"{least} events in each of {heard}")
        return heard

    def test_a_page_of_another_origin_loses_and_repeats_nothing(self):
        with serving({"/": PAGE}) as server, Cluster(1, start=False) as cluster:
            origin = f"http://{LOOPBACK}:{server.server_port}"
            broker = cluster.brokers[0]
            broker.extra = ["--http-origins", origin]
            broker.start()
            cluster.wait_for_leader()
            self.browser.open(f"{origin}/?broker={broker.http_address}")
            before = self.hear(10)
            broker.kill()
            broker.start()
            for way, heard in self.hear(max(map(len, before.values())) + 10).items():
                self.assertEqual(heard, list(range(len(heard))), way)
            self.browser.open("about:blank")

    def test_the_console_shows_what_was_published(self):
        numbers = ['{"id":1610521604143693812}', '{"price":1.10}', '{"far":1e400}']
        with Cluster(1) as cluster:
            broker = cluster.brokers[0]
            for number in numbers:
                broker.client.publish("console", number.encode(), content_type="application/json")
            self.browser.open(f"http://{broker.http_address}/ui/#topics")
            tail = "return [...document.querySelectorAll('#events td:last-child')].map((cell) => cell.textContent)"
            wait_until(lambda: len(self.browser.run(tail)) == len(numbers), 30, "the events in the live tail")
            self.assertEqual(self.browser.run(tail), numbers[::-1])

            fill = "document.querySelector(`.publish [name=${arguments[0]}]`).value = arguments[1]"
            for name, value in {"topic": "form", "id": "crème brûlée", "data": "à la carte"}.items():
                self.browser.run(fill, name, value)
            self.browser.run("document.querySelector('.publish button').click()")
            wait_until(lambda: broker.client.pull("form").status == 200, 30, "the topic that the form makes")
            (event,) = broker.client.events("form")
            self.assertEqual((event["id"], event["data"]), ("crème brûlée", "à la carte"))

    def test_the_console_asks_for_a_token_and_goes_on_after_it(self):
        with Cluster(1) as cluster:
            broker = cluster.brokers[0]
            broker.client.publish("console", b"hidden")
            cluster.show_token(cluster.create_token("root", "admin"))
            self.browser.open(f"http://{broker.http_address}/ui/#topics")
            rows = "return document.querySelectorAll('#events tr').length"
            shown = "return Boolean(document.getElementById(arguments[0])?.offsetParent)"

            def log_in(token):
                self.browser.run("document.getElementById('token').value = arguments[0]", token)
                self.browser.run("document.querySelector('#login-form button').click()")

            wait_until(lambda: self.browser.run(shown, "login-form"), 30, "the login")
            self.assertFalse(self.browser.run(shown, "logout"))
            self.assertEqual(self.browser.run(rows), 0)
            log_in("weir_root_wrong")
            said = "return document.getElementById('login-state').textContent"
            wait_until(lambda: "does not know" in self.browser.run(said), 30, "the refusal")
            log_in(broker.client.token)
            wait_until(lambda: self.browser.run(rows) == 1, 30, "the event in the live tail")
            self.assertFalse(self.browser.run(shown, "login-form"))
            self.browser.run("document.getElementById('logout').click()")
            wait_until(lambda: self.browser.run(shown, "login-form"), 30, "the login again")
            self.assertEqual(self.browser.run(rows), 0)

    def test_the_console_works_where_cookies_are_blocked(self):
        # Chromium then refuses pages their storage too: each use of it throws.
        blocked = {"profile.default_content_setting_values.cookies": 2}
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder, Browser(folder, blocked) as browser:
            with Cluster(1) as cluster:
                broker = cluster.brokers[0]
                broker.client.publish("console", b"1", content_type="application/json")
                browser.open(f"http://{broker.http_address}/ui/")
                self.assertRaisesRegex(RuntimeError, "localStorage", browser.run, "localStorage.length")
                said = "return document.getElementById('state').textContent"
                wait_until(lambda: "n1 leads" in browser.run(said), 30, "the leader in the console")


if __name__ == "__main__":
    unittest.main(verbosity=2)
