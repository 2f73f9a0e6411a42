#!/usr/bin/env python3
"""Topic names in any script go as text through every transport, command, metric and view. Names with other characters
are refused everywhere."""

import contextlib
import json
import re
import subprocess
import sys
import tempfile
import unicodedata
import unittest
from collections.abc import Iterable
from pathlib import Path
from urllib.parse import quote, unquote, urlencode

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from api_case import WAIT, Json
from broker_client import Answer, BrokerClient, Stream
from cluster import TIME_FACTOR, Cluster, binary, spawn, wait_until
from command_case import CommandCase
from cpp_publisher import outcomes_in, start_publisher
from mirroring import check_equal, mirror_once, stored
from packing import read_websocket
from push_endpoint import OK, Endpoint
from websocket_client import WebSocket

from browser import Browser  # noqa: E402  (the path comes first)

# The last one has a level of 249 bytes, and 255 bytes with the level that each test puts before it.
NAMES = [
    "users/ann@example.com",
    "auth0|123",
    "a=b,c:d",
    "注文/新規",
    "طلبات/جديد",
    "हिन्दी/आदेश",
    "𠮷田/\U0001e900\U0001e923",
    "語" * 83,
]
BAD_NAMES = {
    "emoji": "a/😀",
    "line break": "a\nb",
    "escape": "a\x1b[31m",
    "C1 control": "a\x85b",
    "bidi override": "a\u202eb",
    "bidi mark": "a\u061cb",
    "noncharacter": "a\uffff",
    "zero width space": "a\u200bb",
    "no-break space": "a\xa0b",
    "space": "a b",
    "quote": 'a"b',
    "markup": "<b>",
    "percent": "a%41",
    "reserved": "$a",
    "250 bytes": "語" * 83 + "x",
    "256 bytes": "語" * 83 + "/123456",
}
NOT_UTF8 = [b"a\xff", b"a\xc0\xaf", b"a\xed\xa0\x80", b"a\xe8\xaa"]
BAD_GROUPS = ["注文", "ann@example.com", "a|b", "a,b"]
NDJSON = "application/x-ndjson"
CLOUD_EVENT = "application/cloudevents+json"


def path_of(route: str, topic: str | bytes) -> str:
    return f"/v1/{route}/{quote(topic)}"


def cloud_event(**more: str) -> Json:
    return {"specversion": "1.0", "id": "c", "source": "/s", "type": "t", **more}


def columns_of(text: str) -> int:
    """Its width in a terminal."""
    shown = (letter for letter in text if unicodedata.category(letter) != "Mn")
    return sum(2 if unicodedata.east_asian_width(letter) == "W" else 1 for letter in shown)


class NamesCase(CommandCase):
    """Each test has the names under a level of its own, and an event with the id `first` and the key `k` in each."""

    count = 0

    @classmethod
    def setUpClass(cls) -> None:
        cls.start_broker()

    def setUp(self) -> None:
        super().setUp()
        NamesCase.count += 1
        self.top = f"t{NamesCase.count:04}"
        self.pattern = f"{self.top}/**"
        self.names = [f"{self.top}/{name}" for name in NAMES]
        self.client = self.broker.client
        events = [{"topic": name, "id": "first", "key": "k", "data": 1} for name in self.names]
        response = self.client.request(
            "POST", "/v1/batch", json.dumps({"publish": events}, ensure_ascii=False).encode()
        )
        self.assertEqual(response.status, 201, response)
        self.assert_names(response.json()["results"])

    def assert_names(self, objects: Iterable[Json], member: str = "topic") -> None:
        self.assertEqual(sorted(one[member] for one in objects), sorted(self.names))

    def read(self, name: str, accept: str) -> Answer:
        response = self.client.get(path_of("events", name) + "?limit=1", headers={"Accept": accept})
        self.assertEqual(response.status, 200, response)
        return response

    def socket_for(self, protocol: str, path: str) -> WebSocket:
        headers = {"Sec-WebSocket-Protocol": protocol}
        return self.enterContext(WebSocket(self.broker.http_port, path, headers, 60 * TIME_FACTOR))


class Transports(NamesCase):
    def test_http_formats(self) -> None:
        for name in self.names:
            with self.subTest(name=name):
                self.assert_has(self.ask(201, "POST", path_of("events", name), 2), topic=name, offset=1)
                self.assertEqual(self.client.publish_lines(quote(name), [{"data": 3}]).json()["topic"], name)
                self.assertIn(f'"topic":"{name}"'.encode(), self.read(name, NDJSON).body)
                self.assertEqual(self.read(name, "application/json").json()["events"][0]["topic"], name)
                self.assertEqual(self.read(name, "text/plain").body, b"1\n")
                header = self.read(name, "application/octet-stream").headers["weir-topic"]
                self.assertEqual((header.isascii(), unquote(header)), (True, name))
                self.assertEqual(self.client.request("HEAD", path_of("events", name)).status, 200)
        self.assert_names(self.client.get(f"/v1/events?{urlencode({'topic': self.names}, True)}&key=k").lines())

    def test_punctuation_needs_no_encoding_in_a_path(self) -> None:
        for name in self.names[:3]:
            self.assertEqual(self.client.get(f"/v1/events/{name}").lines()[0]["topic"], name)

    def test_names_are_compared_by_their_bytes(self) -> None:
        for name in ("caf\u00e9", "cafe\u0301", "CAF\u00c9"):
            self.assert_has(self.ask(201, "POST", path_of("events", name), 1), topic=name, offset=0)

    def test_streams_and_patterns(self) -> None:
        for sse in (False, True):
            for start in ("earliest", "state"):
                path = f"{path_of('events', self.pattern)}?from={start}&follow=1"
                with Stream(self.broker.http_port, path, sse) as stream:
                    self.assert_names(stream.until_control("caught-up"))
        self.assertEqual(self.client.get(path_of("events", "*/注文/**")).lines()[-1]["topic"], self.names[3])

    def test_json_websocket(self) -> None:
        socket = self.socket()
        for name in self.names:
            self.assert_has(self.exchange(socket, "pub", topic=name, data=2), offset=1)
        socket.send_json({"op": "sub", "sid": 1, "topic": self.names, "from": "earliest", "key": "k"})
        self.assert_names(socket.events(len(NAMES)))

    def test_binary_websocket(self) -> None:
        for name in self.names:
            [event] = read_websocket(self.broker, path_of("events", name) + "?from=earliest", "weir.bin.v1")
            self.assertIn(name.encode(), event)

    def test_binary_publishing_of_the_cpp_client(self) -> None:
        for name in self.names:
            with tempfile.TemporaryFile("w+") as output:
                publisher = start_publisher(output, 1, 1, 60_000, self.broker.http_address, topic=name)
                self.addCleanup(publisher.kill)
                publisher.communicate(timeout=90)
                self.assertEqual(outcomes_in(output)[0], (1, "1"), name)
            self.assert_has(self.stored(quote(name))[1], topic=name, data=1)

    def test_cloud_events(self) -> None:
        writer = self.socket_for("cloudevents.json", "/v1/ws")
        for name in self.names:
            event = self.read(name, CLOUD_EVENT).json()
            self.assertEqual((event["weirtopic"], unquote(event["source"])), (name, f"/v1/events/{name}"))
            self.assertRegex(event["source"], r"^[A-Za-z0-9%/._~@:=,-]+$", "a source is a URI reference")
            body, headers = json.dumps(cloud_event()), {"Content-Type": CLOUD_EVENT}
            self.assertEqual(self.client.request("POST", path_of("events", name), body, headers).json()["topic"], name)
            writer.send_json(cloud_event(id="w", weirtopic=name))
            self.assert_has(writer.next_json()["data"], offset=2)
        reader = self.socket_for("cloudevents.json", path_of("events", self.pattern) + "?from=earliest")
        self.assert_names((reader.next_json() for _ in NAMES), "weirtopic")

    def test_batches_with_expectations(self) -> None:
        batch = {"publish": [{"topic": name, "data": 2} for name in self.names]}
        expecting = {**batch, "expect": {name: {"next": 1} for name in self.names}}
        self.assert_names(self.ask(201, "POST", "/v1/batch", expecting)["results"])
        self.refused(412, "expectation-failed", "POST", "/v1/batch", expecting)
        self.assert_names(self.ask(200, "POST", "/v1/batch", batch, atomic="false")["results"])

    def test_ids_and_keys(self) -> None:
        for name in self.names:
            self.assert_has(self.ask(200, "GET", path_of("ids", name), id="first"), topic=name, offset=0)
            self.assert_has(self.ask(201, "PUT", path_of("ids", name), id="lock"), topic=name, state="claimed")
            self.assert_has(self.ask(200, "GET", path_of("keys", name), key="k"), topic=name, offset=0)
            self.assert_has(self.ask(201, "DELETE", path_of("keys", name), key="k"), topic=name, offset=1)

    def test_delayed_events(self) -> None:
        for name in self.names:
            self.assert_has(self.ask(202, "POST", path_of("events", name), 2, delay="1h", id="never"), topic=name)
            self.assert_has(self.ask(200, "DELETE", path_of("ids", name), id="never"), topic=name, state="cancelled")
            self.ask(202, "POST", path_of("events", name), 3, delay="0s")
        for name in self.names:
            self.assert_has(self.ask(200, "GET", path_of("events", name), wait=WAIT, **{"from": 1}), topic=name, data=3)

    def test_groups_dead_letters_and_replay(self) -> None:
        dead = "死/" + "語" * 83
        self.ask(201, "PUT", self.path(), {"patterns": self.names, "max_deliveries": 1, "dead_letter": dead})
        self.assert_has(self.shown(), dead_letter=dead)
        self.assertCountEqual(self.shown()["patterns"], self.names)
        claim = self.claim(topic=self.names)
        self.assert_names(claim["events"])
        self.nack(claim)
        for _ in NAMES:
            self.nack(self.claim())
        wait_until(lambda: len(self.stored(quote(dead))) == len(NAMES), 30, self.shown, every_s=0.05)
        self.assert_names((letter["headers"] for letter in self.stored(quote(dead))), "dead-letter-topic")
        for name in self.names:
            self.assert_has(self.ask(200, "POST", self.path("replay"), topic=name), replayed=1)
        self.assert_names(event for claim in self.drain() for event in claim["events"])

    def test_listings_and_settings(self) -> None:
        listed, after = [], self.top
        for _ in NAMES:
            listed += self.ask(200, "GET", "/v1/topics", prefix=self.top, limit=1, after=after)["topics"]
            after = listed[-1]["topic"]
        self.assert_names(listed)
        branches = self.ask(200, "GET", "/v1/topics", prefix=f"{self.top}/", delimiter="/")["branches"]
        self.assertIn(f"{self.top}/注文/", [branch["prefix"] for branch in branches])
        pattern = f"{self.top}/注文/*"
        self.assertEqual(self.request("PUT", path_of("topics", pattern), {"dedup": "2h"}).json()["pattern"], pattern)
        self.assert_has(self.ask(200, "GET", path_of("topics", self.names[3]))["in_force"], dedup="2h")
        self.assert_names(self.ask(200, "DELETE", path_of("topics", name)) for name in self.names)


class Commands(NamesCase):
    def test_each_command_takes_and_prints_a_name(self) -> None:
        for name in self.names:
            with self.subTest(name=name):
                self.assertIn(f"{name} 1 stored", self.weir("pub", name, "x"))
                self.assertEqual(self.weir("get", name, "0"), f"{name} 0 first 1\n")
                self.assertEqual(self.weir("sub", name, "--from", "0", "--count", "1"), f"{name} 0 first 1\n")
                self.assertIn(f"{name} 0 stored first", self.weir("id", name, "first"))
                self.assertEqual(self.weir("key", "get", name, "k"), f"{name} 0 k 1\n")
                self.assertEqual(self.weir("key", "rm", name, "k"), f"{name} 2 deleted k\n")
                self.assertIn(f"{name}/2", self.weir("raft", "log", "--limit", "5"))
                self.assertIn(f"\n{name} ", self.weir("topic", "set", name, "--compact"))
                self.assertIn(f"{name} removed", self.weir("topic", "rm", name))

    def test_lines_and_delayed_events(self) -> None:
        for name in self.names:
            self.run_weir(["pub", name, "--lines"], 0, "a\nb\n")
            self.assertEqual(self.weir("get", name, "2"), f"{name} 2 - b\n")
            self.assertIn(name, self.weir("pub", name, "x", "--id", "later", "--delay", "1h"))
            self.assertIn(name, self.weir("id", name, "later", "--cancel"))

    def test_topics_and_defaults(self) -> None:
        for name in self.names:
            self.assertIn(f"\n{name} ", self.weir("topic", "info", name))
            pattern = name.replace(self.top, "*")
            self.assertIn(f"\n{pattern} ", self.weir("topic", "create", pattern, "--dedup", "3h"))
            self.assertIn(f"\n{pattern} ", self.weir("topic", "defaults"))
            self.assertRegex(self.weir("topic", "info", name), "dedup +3h +default")
            self.assertIn(f" {pattern} ", self.weir("topic", "rm", pattern))

    def test_backup_and_restore(self) -> None:
        target = self.enterContext(Cluster(1, start=False))
        backup = str(target.folder / "all.backup")
        self.run_weir(["backup", backup], 0)
        self.run_weir(["restore", backup, "--data", str(target["n1"].data), "--node", "n1"], 0)
        target.start_all()
        self.assert_names(stored(target, self.pattern))

    def test_a_comma_does_not_split_the_topic_of_a_group(self) -> None:
        name = self.names[2]
        self.assertEqual(self.weir("sub", name, "--group", self.group, "--count", "1"), f"{name} 0 first 1\n")
        self.weir("group", "set", self.group, "--max-deliveries", "3", "--dead-letter", "死,済")
        self.weir("group", "seek", self.group, "0", "--topic", name)
        self.assert_has(self.shown(), patterns=[name], dead_letter="死,済", lag=1)
        self.assertIn(name, self.weir("group", "ls"))
        self.assertIn("死,済", self.weir("group", "info", self.group))

    def test_a_table_is_aligned_in_a_terminal(self) -> None:
        rows = [row for row in self.weir("topic", "ls").splitlines() if row.startswith(self.top)]
        widths = {row.split()[0]: columns_of(row) for row in rows}
        self.assertCountEqual(widths, self.names)
        [width] = {widths[name] for name in self.names[:-1]}
        self.assertLess(width, 120, "the longest name widens only its own row")

    def test_bash_completes_a_name(self) -> None:
        script = """source <("$WEIR" completion bash)
            weir() { "$WEIR" "${@/#1/60}"; }  # a busy machine may need more than --timeout 1
            COMP_LINE="weir get $1" COMP_POINT=$((9 + ${#1}))
            _weir weir "$2"
            echo "${COMPREPLY[*]}"
        """
        top = self.top
        # What is typed, the part of it that bash replaces, and with what.
        for typed, part, offered in (
            (f"{top}/注", f"{top}/注", f"{top}/注文/新規"),
            (f"{top}/auth", f"{top}/auth", f"{top}/auth0\\|123"),
            (f"'{top}/auth0|", f"{top}/auth0|", f"{top}/auth0|123"),
            (f"{top}/a=b,", "b,", "b,c:d"),
            (f"{top}/users/ann@e", "@e", "@example.com"),
        ):
            environment = {**self.environment(), "WEIR": binary()}
            output = subprocess.check_output(["bash", "-c", script, "bash", typed, part], env=environment, timeout=120)
            self.assertEqual(output.decode(), f"{offered}\n")

    def test_mirror(self) -> None:
        target = self.enterContext(Cluster(1))
        ran = mirror_once(self.pattern, self.cluster, target)
        self.assertEqual((ran.returncode, ran.stderr), (0, ""))
        check_equal(stored(self.cluster, self.pattern), stored(target))
        target["n1"].restart()
        self.assert_names(stored(target))

    def test_push(self) -> None:
        endpoint = self.enterContext(Endpoint(lambda _: OK, None))
        self.addCleanup(endpoint.shutdown)
        log = self.cluster.folder / "push.log"
        push = spawn([binary(), "push", self.pattern, endpoint.url, "--group", self.group], log, self.environment())
        self.addCleanup(push.wait)
        self.addCleanup(push.kill)
        wait_until(lambda: len(endpoint.accepted()) >= len(NAMES), 60, log.read_text)
        headers = {request.headers["weir-topic"] for request in endpoint.accepted()}
        self.assertTrue(all(map(str.isascii, headers)), headers)
        self.assertCountEqual(map(unquote, headers), self.names)


class Rights(NamesCase):
    def test_a_right_covers_its_name_and_no_part_of_it(self) -> None:
        self.cluster.show_token(self.cluster.create_token("admin", "admin"))
        for number, name in enumerate(self.names):
            rights = [f"pub:{name}", f"sub:{name}"]
            token = self.weir("token", "create", f"t{number}", *(f"--allow={right}" for right in rights)).strip()
            with contextlib.closing(BrokerClient(self.broker.http_port, token=token)) as client:
                self.assertCountEqual(client.get("/v1/session").json()["allow"], rights)
                self.assertEqual(client.publish(quote(name), "x").status, 201)
                self.assertEqual([one["topic"] for one in client.get("/v1/topics").json()["topics"]], [name])
                for other in (name[:-1], self.names[number - 1], f"{self.top}/a=b"):
                    self.assertEqual(client.pull(quote(other)).status, 403, other)
            self.assertIn(" ".join(rights), self.weir("token", "ls"))


class Metrics(NamesCase):
    def test_labels_are_the_names(self) -> None:
        wanted = {f'weir_topic_events_total{{topic="{name}"}}' for name in self.names}
        wait_until(lambda: wanted <= set(self.broker.metrics()), 30, "a series for each topic", every_s=0.2)


class Logs(NamesCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.start_broker("--log-format", "json")

    def test_a_change_is_a_line_of_ascii_that_has_the_names(self) -> None:
        for name in self.names:
            self.weir("topic", "set", name, "--compact")
            self.weir("sub", name, "--group", f"g{self.names.index(name)}", "--count", "1")
            self.weir("group", "set", f"g{self.names.index(name)}", "--max-deliveries", "2", "--dead-letter", name[1:])

        def changes() -> list[Json]:
            lines = [json.loads(line) for line in re.findall("^({.*}) *\n", self.broker.log_text(), re.M)]
            return [line for line in lines if "request" in line]

        wait_until(lambda: self.names[-1][1:] in changes()[-1]["body"], 30, self.broker.log_text)
        self.assertTrue(self.broker.log_text().isascii())
        for name in self.names:
            request = f"PATCH {path_of('topics', name)}"
            self.assertIn(request, [line["request"] for line in changes()])
            self.assertIn(f'"{name[1:]}"', "".join(line["body"] for line in changes()))


class LongLevel(CommandCase):
    def test_it_widens_no_view_of_the_console(self) -> None:
        self.start_broker()
        self.topic, dead = "x" * 249, "y" * 249
        self.publish([1])
        self.create(max_deliveries=5, dead_letter=dead)
        self.nack(self.claim(), delay="1h")
        browser = self.enterContext(Browser(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))))
        for view, text in ((f"topics/{self.topic}", "1 read"), (f"groups/{self.group}", f"{self.topic}, offset 0")):
            browser.open(f"http://{self.broker.http_address}/ui/#{view}")
            browser.wait_for_text("main", text)
            for width in (1280, 400):
                browser.look(width, 700)
                self.assertLessEqual(browser.run("return document.documentElement.scrollWidth"), width, view)


class Console(NamesCase):
    def test_names_are_listed_linked_followed_and_published_to(self) -> None:
        browser = self.enterContext(Browser(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))))
        page = f"http://{self.broker.http_address}/ui/"
        for name in self.names:
            level, _, last = name.rpartition("/")
            browser.open(f"{page}#topics/{quote(level)}/**")
            browser.press(".level a", last)
            browser.wait_for_text("[aria-label=Events] .note", "^Offsets 0 to 0")
            self.assertEqual(browser.run("return location.hash"), f"#topics/{quote(name)}")
            self.assertEqual(browser.wait_for_text("[aria-label=Events] h2", ""), name)
            browser.fill(".publish [name=data]", "1")
            browser.press(".publish button", "Publish")
            self.assertIn(f" {name} 1 try-", browser.wait_for_text("#events tr", " 1 try-"))
        self.ask(201, "PUT", self.path(), {"pattern": self.names[3], "max_deliveries": 1, "dead_letter": self.names[1]})
        browser.open(f"{page}#groups")
        browser.wait_for_text("table.groups", self.names[3])
        browser.press("table.groups a", "2 events in")
        browser.wait_for_text("[aria-label=Events] h2", r"/auth0\|123$")
        self.assertEqual(browser.run("return location.hash"), f"#topics/{quote(self.names[1])}")

        token = self.cluster.create_token("admin", "admin")
        self.cluster.show_token(token)
        browser.open(f"{page}#tokens")
        browser.log_in(token)
        browser.fill("[name=name]", "reader")
        browser.fill("[name=allow]", f"sub:{self.names[2]}, sub:{self.names[4]}")
        browser.press("form.stacked button", "Create")
        browser.wait_for_text(".tokens tbody", f"sub:{self.names[2]} sub:{self.names[4]}")
        self.assertEqual([text for text in browser.complaints() if "401" not in text], [])


class BadNames(CommandCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.start_broker()

    def tearDown(self) -> None:
        self.assertEqual(self.ask(200, "GET", "/v1/topics")["topics"], [])
        self.assertEqual(self.ask(200, "GET", "/v1/groups")["groups"], [])

    def check_problem(self, problem: Json, about: str = "topic|pattern|level|name") -> None:
        self.assert_has(problem, status=400, type="urn:weir:problem:bad-request")
        self.assertRegex(problem["detail"], about)

    def test_in_urls(self) -> None:
        asked = [("POST", "events"), ("GET", "events"), ("PUT", "topics"), ("PUT", "ids"), ("DELETE", "keys")]
        for name in (*BAD_NAMES.values(), *NOT_UTF8):
            with self.subTest(name=name):
                for method, route in asked:
                    query = {"id": "i"} if route == "ids" else {}
                    self.check_problem(self.ask(400, method, path_of(route, name), **query))
                self.check_problem(self.ask(400, "POST", self.path("claim"), topic=name))

    def test_in_json(self) -> None:
        socket = self.socket()
        for why, name in BAD_NAMES.items():
            with self.subTest(why=why):
                self.check_problem(self.ask(400, "POST", "/v1/batch", {"publish": [{"topic": name, "data": 1}]}))
                self.check_problem(self.ask(400, "PUT", self.path(), {"pattern": name}))
                dead = {"pattern": "a", "max_deliveries": 1, "dead_letter": name}
                self.check_problem(self.ask(400, "PUT", self.path(), dead))
                self.check_problem(self.ask(400, "PUT", "/v1/tokens/t", {"allow": ["admin", f"sub:{name}"]}))
                self.check_problem(self.exchange(socket, "pub", "error", topic=name, data=1)["problem"])
                socket.send_json({"op": "sub", "sid": 1, "topic": name})
                self.check_problem(socket.next_json()["problem"])

    def test_in_commands_whose_messages_stay_one_harmless_line(self) -> None:
        for name in (*BAD_NAMES.values(), *NOT_UTF8):
            with self.subTest(name=name):
                published = self.weir_error("pub", name, "x")
                for message in (published, self.weir_error("sub", name, code=2 if name in NOT_UTF8 else 1)):
                    self.assertRegex(message, "^weir: .*(topic|pattern|level|name).*\n$")
                    self.assertNotRegex(message, "[\x1b\x85\u202e]")

    def test_groups_keep_their_narrow_names(self) -> None:
        for name in BAD_GROUPS:
            self.check_problem(self.ask(400, "PUT", path_of("groups", name), {"pattern": "a"}), "group")
            self.assertIn("group", self.weir_error("sub", "a", "--group", name))


if __name__ == "__main__":
    unittest.main()
