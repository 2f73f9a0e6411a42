#!/usr/bin/env python3
"""Two users with JWTs, in Chromium, on a page of another origin, behind nginx: each sees only their own topics, over
EventSource and in a live table, through an expiring token and a killed leader."""

import json
import math
import secrets
import sys
import tempfile
import threading
import time
import unittest
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import quote, unquote

import jwt

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from api_case import Json  # noqa: E402  (the path comes first)
from broker_client import Answer, Unreachable  # noqa: E402
from browser import Browser  # noqa: E402
from cluster import LOOPBACK, TIME_FACTOR, wait_until  # noqa: E402
from nginx import IN_CHROMIUM, ProxiedCluster  # noqa: E402

CLIENT = Path(__file__).resolve().parents[2] / "clients/js"
USERS = ["ann@example.com", "太郎"]
# Each token expires during the test, again and again.
TOKEN_LIFE_S = 3 * TIME_FACTOR
PAGE = """<!doctype html><meta charset="utf-8"><script type="module">
import {connect} from "./weir.js";

async function signIn(server, user) {
  const login = async () => (await fetch(`/token/${user}`)).text();
  const eventsOf = (owner) => `${server}/v1/events/users/${encodeURIComponent(owner)}/**`;
  const seen = {heard: [], changes: [], errors: [], renewals: {source: 0, client: 0}};

  // An EventSource reconnects with the same URL, so a new token takes a new one.
  let cursor;
  async function listen() {
    const query = new URLSearchParams({from: cursor ? `after:${cursor}` : "state", access_token: await login()});
    const source = new EventSource(`${eventsOf(user)}?${query}`);
    source.onmessage = ({data, lastEventId}) => {
      cursor = lastEventId;
      seen.heard.push(JSON.parse(data));
    };
    source.addEventListener("problem", ({data}) => seen.renewals.source += JSON.parse(data).status === 401);
    source.onerror = () => {
      source.close();
      listen();
    };
  }
  await listen();

  let token;
  const weir = connect({servers: server, deadline: 60_000, token({rejected}) {
    seen.renewals.client += rejected;
    if (rejected || !token) token = login();
    return token;
  }});
  const table = weir.table(`users/${user}/**`, {onChange: (changes) => seen.changes.push(...changes)});
  table.closed.catch((error) => seen.errors.push(String(error)));
  await table.ready();

  async function trespass(owner) {
    const topic = `users/${owner}/notes`;
    const source = new EventSource(`${eventsOf(owner)}?from=state&access_token=${await login()}`);
    const opened = await new Promise((done) => source.onopen = source.onerror = () => done(source.readyState));
    const calls = [weir.table(topic).ready(), weir.getKey(topic, "k0"), weir.deleteKey(topic, "k0")];
    return [opened === EventSource.CLOSED, ...(await Promise.allSettled(calls)).map(({reason}) => reason?.code)];
  }
  const report = () => JSON.stringify({...seen, rows: [...table], isLive: table.isLive});
  (window.users ??= {})[user] = {weir, report, trespass};
}
window.signIn = signIn;
</script>"""


class Application(SimpleHTTPRequestHandler):
    """Serves the page, the client's files, and a token for any user."""

    secret = secrets.token_urlsafe(32)

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments, directory=CLIENT)

    def do_GET(self) -> None:  # noqa: N802  (the library's name)
        if self.path.endswith(".js"):
            return super().do_GET()
        claims = {"sub": unquote(self.path.removeprefix("/token/")), "exp": math.ceil(time.time() + TOKEN_LIFE_S)}
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write((PAGE if self.path == "/" else jwt.encode(claims, self.secret)).encode())

    def log_message(self, *_: object) -> None:
        pass


def rows_of(events: list[Json]) -> list[tuple[str, str, int, Any]]:
    return [(event["topic"], event["key"], event["position"], event["data"]) for event in events]


class SignedIn(unittest.TestCase):
    def setUp(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        (folder / "jwt.secret").touch(mode=0o600)
        (folder / "jwt.secret").write_text(Application.secret)
        application = self.enterContext(ThreadingHTTPServer((LOOPBACK, 0), Application))
        threading.Thread(target=application.serve_forever, daemon=True).start()
        self.addCleanup(application.shutdown)
        origin = f"http://app.example:{application.server_port}"
        flags = ["--http-origins", origin, "--jwt-secret-file", str(folder / "jwt.secret")]
        flags += ["--jwt-allow", "sub:users/{sub}/**", "--jwt-allow", "pub:users/{sub}/notes"]
        self.cluster = self.enterContext(ProxiedCluster(*flags))
        self.admin = self.cluster.client(self.cluster.admin)
        self.addCleanup(self.admin.close)
        self.browser = self.enterContext(Browser(folder, flags=[*IN_CHROMIUM, "--ignore-certificate-errors"]))
        self.browser.open(origin)
        self.rounds = 0

    def send(self, method: str, path: str, body: str | None = None) -> Answer:
        """Retries as a client does."""

        def answered() -> Answer | None:
            try:
                answer = self.admin.request(method, path, body, {"Content-Type": "application/json"})
            except Unreachable:
                return None
            return answer if answer.status < 500 else None

        answer = wait_until(answered, 30, f"{method} {path}", every_s=0.05)
        self.assertLess(answer.status, 300, answer)
        return answer

    def write(self) -> None:
        """For each user: the application sets two keys and deletes one."""
        self.rounds += 1
        for user in USERS:
            topic, number = quote(f"users/{user}/inbox"), self.rounds
            for key in (number, number + 1):
                self.send("POST", f"/v1/events/{topic}?key=k{key % 5}&id={number}-{key}", json.dumps([user, number]))
            self.send("DELETE", f"/v1/keys/{topic}?key=k{(number - 1) % 5}&id={number}")

    def write_in_the_page(self) -> None:
        for user in USERS:
            call = f'publish("users/{user}/notes", {self.rounds}, {{key: "k0"}})'
            self.browser.evaluate(f'users["{user}"].weir.{call}')

    def seen_by(self, user: str) -> Json:
        seen = json.loads(self.browser.evaluate(f'users["{user}"].report()'))
        self.assertEqual(seen["errors"], [])
        return seen

    def read(self, user: str, start: str) -> list[Json]:
        return self.send("GET", f"/v1/events/users/{quote(user)}/**?from={start}&consistency=linear").lines()

    def check(self, user: str) -> None:
        """The table equals the broker's state. The EventSource got the first state and then every event, once."""
        state = rows_of(self.read(user, "state"))
        first = [event["position"] for event in self.first_state[user]]
        log = first + [event["position"] for event in self.read(user, f"after:{self.start}")]

        def is_current() -> bool:
            seen = self.seen_by(user)
            return seen["isLive"] and rows_of(seen["rows"]) == state and [e["position"] for e in seen["heard"]] == log

        wait_until(is_current, 60, lambda: f"{state} and {log} in {self.seen_by(user)}", every_s=0.05)
        seen = self.seen_by(user)
        topics = {one["topic"] for one in seen["heard"] + seen["changes"]}
        self.assertEqual(topics, {f"users/{user}/inbox", f"users/{user}/notes"})
        self.assertEqual(len(seen["changes"]), len(log))

    def write_until_all_tokens_are_renewed(self) -> None:
        before = {user: self.seen_by(user)["renewals"] for user in USERS}

        def are_renewed() -> bool:
            self.write()
            now = {user: self.seen_by(user)["renewals"] for user in USERS}
            return all(now[user][reader] > count for user in USERS for reader, count in before[user].items())

        wait_until(are_renewed, 60, "every reader has met the end of its token", every_s=0.2)

    def test_each_user_sees_their_own_state_and_nothing_else(self) -> None:
        self.send("PUT", "/v1/topics/users/**", '{"compact":true}')
        self.write()
        self.write()
        self.first_state = {user: self.read(user, "state") for user in USERS}
        self.start = self.send("POST", "/v1/events/start?id=1", "0").json()["cursor"]
        self.cluster.wait_for_position(self.cluster.wait_for_leader().status()["position"])
        for user in USERS:
            self.browser.evaluate(f'signIn("{self.cluster.url}", "{user}")')
            wait_until(lambda: len(self.seen_by(user)["heard"]) == 2, 60, "the EventSource has the state", every_s=0.05)

        for disturb in (lambda: None, lambda: self.cluster.wait_for_leader().kill()):
            disturb()
            self.write_in_the_page()
            self.write_until_all_tokens_are_renewed()
            for user, other in (USERS, USERS[::-1]):
                refusals = self.browser.evaluate(f'users["{user}"].trespass("{other}")')
                self.assertEqual(refusals, [True, "forbidden", "forbidden", "forbidden"])
                self.check(user)
        for broker in self.cluster:
            self.assertNotIn("eyJ", broker.log_text(), "a token is in the log")


if __name__ == "__main__":
    unittest.main(verbosity=2)
