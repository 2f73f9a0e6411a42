#!/usr/bin/env python3
"""What the console shows of an event and claims of the broker, in Chromium. $WEIR_PICTURES is a directory for
screenshots."""

import json
import os
import re
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from broker_client import Stream  # noqa: E402  (the path comes first)
from browser import Browser  # noqa: E402
from cluster import wait_until  # noqa: E402
from command_case import CommandCase  # noqa: E402

README = (Path(__file__).resolve().parents[2] / "README.md").read_text()
SIZES = {"desk": (1366, 768), "phone": (390, 844)}
FIELDS = """return Object.fromEntries([...document.querySelectorAll("dialog dt")]
    .map((name) => [name.textContent, name.nextSibling.textContent]))"""
WIDTH = "return document.querySelector(arguments[0]).getBoundingClientRect().width"
# Replaces the responses to requests whose URL has arguments[0] with what the function in arguments[1] makes of them.
REWRITE = """const [part, real] = [arguments[0], (window.realFetch ??= window.fetch)];
    window.fetch = (url, options) => real(url, options).then(url.includes(part) ? %s : undefined);"""


class Console(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        cls.browser = cls.enterClassContext(Browser(folder))

    def setUp(self):
        super().setUp()
        self.browser.look(*SIZES["desk"])

    def open(self, view, host="127.0.0.1"):
        self.browser.open("about:blank")
        self.browser.open(f"http://{host}:{self.broker.http_port}/ui/#{view}")

    def store(self, events):
        self.ask(201, "POST", "/v1/batch", {"publish": [{"topic": self.topic, **event} for event in events]})

    def find(self, label, text):
        self.browser.fill(f"[aria-label='{label}']", text)
        self.browser.press(".seek button", "Go")

    def picture(self, name):
        if folder := os.environ.get("WEIR_PICTURES"):
            self.browser.picture(f"{folder}/{name}.png")

    def test_a_click_shows_the_whole_event(self):
        text = "<b>long</b> " * 100
        body = '{"n":1610521604143693812,"none":[ ],"odd":"{a, \\"b\\": c}","list":[1.10,{"text":"%s"}]}' % text
        headers = {"Content-Type": "application/json", "Weir-H-region": "eu"}
        path = f"/v1/events/{self.topic}?id=m-1&source=jwt:ann&key=room-7"
        stored = self.broker.client.request("POST", path, body, headers).json()
        for name, size in SIZES.items():
            self.browser.look(*size)
            self.open(f"topics/{self.topic}")
            self.browser.wait_for_text("#events tr", "m-1 room-7 jwt:ann .* characters")
            self.browser.press("#events .data", "{")
            fields = self.browser.run(FIELDS)
            self.assert_has(fields, id="m-1", source="jwt:ann", key="room-7", time=stored["time"], offset="0")
            self.assertEqual(json.loads(fields["headers"]), {"region": "eu"})
            self.assertEqual(json.loads(fields["data"], parse_float=str), json.loads(body, parse_float=str))
            self.assertIn('\n  "list": [\n    1.10,\n    {\n      "text": "<b>', fields["data"])
            self.assertTrue(
                self.browser.run("const d = document.querySelector('dialog'); return d.scrollWidth <= d.clientWidth")
            )
            self.picture(f"event-{name}")
            self.browser.press("dialog button", "Close")
            wait_until(lambda: not self.browser.run(FIELDS), 30, "the dialog closes")

    def test_payloads_get_the_width(self):
        names = {"topic": f"{self.topic}/eu-central/warehouse-17", "key": "customer-" + "7" * 40, "source": "/shop"}
        data = {"sku": "A-1", "note": "leave it with the neighbour, " * 5}
        self.store({**names, "id": f"0b9c2f6e-58d1-4c7a-9e35-{n:012}", "data": data} for n in range(6))
        for name, size in SIZES.items():
            self.browser.look(*size)
            self.open(f"topics/{self.topic}/**")
            self.browser.wait_for_text(".read", "^6 read")
            self.assertGreater(self.browser.run(WIDTH, "#events .value"), 0.9 * self.browser.run(WIDTH, ".tail"))
            self.assertLessEqual(self.browser.run("return document.documentElement.scrollWidth"), size[0])
            self.picture(f"topics-{name}")

    def type_keys(self, *keys):
        codes = {"Tab": "\ue004", "Enter": "\ue007", "Escape": "\ue00c", "Down": "\ue015"}
        actions = [{"type": kind, "value": codes[key]} for key in keys for kind in ("keyDown", "keyUp")]
        keyboard = {"type": "key", "id": "keyboard", "actions": actions}
        self.browser.ask("POST", f"{self.browser.session}/actions", {"actions": [keyboard]})

    def has_focus(self, selector):
        script = "return document.activeElement.matches(arguments[0])"
        wait_until(lambda: self.browser.run(script, selector), 30, f"the focus on {selector}", every_s=0.05)

    def test_the_keyboard_skips_to_the_view_and_passes_the_events_with_one_tab(self):
        self.open("cluster")
        self.browser.wait_for_text("nav [aria-current]", "^Cluster$")
        self.type_keys("Tab", "Enter")
        self.has_focus("main")
        self.assertEqual(self.browser.run("return location.hash"), "#cluster")
        self.store({"data": n} for n in range(3))
        self.open(f"topics/{self.topic}")
        self.browser.wait_for_text(".read", "^3 read")
        self.browser.run("document.querySelector('.tail .scrolls').focus()")
        self.type_keys("Down", "Down", "Enter")
        self.browser.wait_for_text("dialog h2", f"^{self.topic} 1$")
        self.type_keys("Escape")
        self.has_focus("#events tr:nth-child(2) button")
        self.type_keys("Tab")
        self.has_focus(".publish [name=topic]")

    def test_a_button_is_disabled_until_its_response_and_keeps_the_focus_when_it_is_redrawn(self):
        self.open("cluster")
        script = """import("./draw.js").then(async ({html, put}) => {
            const list = document.body.appendChild(html("div"));
            let [respond, calls] = [() => {}, 0];
            const onclick = () => new Promise((done) => ([respond, calls] = [done, calls + 1]));
            const draw = () => put(list, html("button", {"data-key": "row", onclick}));
            const state = () => [list.firstChild.disabled, list.firstChild === document.activeElement];
            draw();
            list.firstChild.focus();
            draw();
            const seen = [state()];
            list.firstChild.click();
            draw();
            list.firstChild.click();
            seen.push(state());
            respond();
            await new Promise((done) => setTimeout(done));
            return [...seen, state(), calls];
        })"""
        self.assertEqual(self.browser.evaluate(script), [[False, True], [True, False], [False, True], 1])

    def test_on_a_phone_a_new_event_arrives_on_the_screen_and_buttons_are_large(self):
        self.browser.look(*SIZES["phone"])
        self.store({"data": n} for n in range(20))
        self.open(f"topics/{self.topic}")
        self.browser.wait_for_text(".read", "^20 read")
        is_seen = """const {top, bottom} = document.querySelector("#events tr").getBoundingClientRect();
            return top >= 0 && bottom <= innerHeight"""
        self.assertTrue(self.browser.run(is_seen))
        self.browser.run("scrollTo(0, document.body.scrollHeight)")
        self.browser.fill(".publish [name=data]", "20")
        self.browser.press(".publish button", "Publish")
        self.browser.wait_for_text(".read", "^21 read")
        wait_until(lambda: self.browser.run(is_seen), 30, "the new event on the screen")
        heights = "return [...document.querySelectorAll('button')].map((one) => one.offsetHeight).filter(Boolean)"
        self.assertGreaterEqual(min(self.browser.run(heights)), 40)

    def test_the_card_of_the_bucket_says_what_a_restore_would_lose_and_what_is_wrong(self):
        self.open("cluster")
        self.browser.wait_for_text(".members", "n1 leader")
        self.assertTrue(self.browser.run("return document.querySelector('[aria-label=Bucket]').hidden"))
        well = {"read_only": False, "down": False, "trouble": None, "bad_packs": [], "cache_bytes": 0}
        well |= {"waiting_packs": 0, "waiting_bytes": 0, "evicted_packs": 2, "evicted_bytes": 2048}
        for bucket, words in [
            ({"safe_index": 1200, "safe_age_ms": 0}, "entry 1,200, the latest.* works .* 2 KiB in 2 packs nothing$"),
            ({"safe_index": 7, "safe_age_ms": 90_000}, "entry 7, and lose the last 1 min"),
            ({"safe_index": 0, "read_only": True}, "cannot be restored from the bucket yet.* read-only"),
            ({"down": True, "bad_packs": [3, 5], "trouble": "<b>403"}, "No member .* down: .* packs 3 and 5 <b>403"),
        ]:
            add = f"(cluster) => ((cluster.members[0].bucket = {json.dumps(well | bucket)}), Response.json(cluster))"
            self.browser.run(REWRITE % f"(real) => real.json().then({add})", "/v1/cluster")
            self.browser.wait_for_text("[aria-label=Bucket]", words)

    def test_the_card_of_a_kafka_group_shows_its_largest_lags_and_counts_the_rest(self):
        self.open("groups")
        script = """import("./cards/kafka.js").then(({kafkaCard}) => {
            const card = kafkaCard("g");
            const many = (length, each) => Array.from({length}, (_, n) => each(n));
            card.draw({
                members: many(12, (n) => ({client_id: "<i>" + n, client_host: "h"})),
                offsets: many(101, (n) => ({topic: "t", partition: n, offset: 1000, lag: n})),
                uncommitted: [{topic: "new", partition: 0, lag: 5000}],
            });
            const rows = [...card.element.querySelectorAll("tbody tr")];
            const cells = rows.map((row) => [...row.cells].map((cell) => cell.textContent).join(" "));
            return [card.element.querySelector(".note").textContent, cells.length, cells[0], cells[1], cells.at(-1)];
        })"""
        note, *rows = self.browser.evaluate(script)
        self.assertRegex(note, r"^12 members: <i>0 at h, .* 2 more\. The 100 largest lags of 102\.")
        self.assertEqual(rows, [100, "new 0 none 5,000", "t 100 1,000 100", "t 2 1,000 2"])

    def test_the_filters_of_other_views_are_in_the_address(self):
        self.open("clients")
        self.browser.fill("[name=principal]", "jwt:a&b")
        self.open(self.browser.run("return location.hash.slice(1)"))
        self.browser.wait_for_text("[aria-label=Connections]", "These are 0 of 0")
        self.assertEqual(self.browser.run("return document.querySelector('[name=principal]').value"), "jwt:a&b")
        self.open("timeline")
        self.browser.press("[aria-label=Length] button", "1 min")
        self.open(wait_until(lambda: self.browser.run("return /timeline.+/.exec(location.hash)?.[0]"), 30, "a query"))
        self.browser.wait_for_text("[aria-label=Length] [aria-pressed=true]", "^1 min$")

    def test_a_seek_takes_an_offset_as_the_console_writes_it(self):
        self.publish(range(1002))
        self.create()
        self.open(f"groups/{self.group}")
        self.browser.fill("[name=to]", "1,000")
        self.browser.press("main button", "Seek")
        self.browser.press("dialog button", "Move")
        self.browser.wait_for_text(".seek-form .answer", "^Moved")
        self.assertEqual([event["data"] for event in self.claim()["events"]], [1000, 1001])

    def test_an_id_is_found_without_its_source(self):
        self.store({"id": f"m-{n}", "source": f"jwt:user-{n}", "data": n} for n in range(1200))
        for view in (self.topic, "**"):
            self.open(f"topics/{view}")
            self.browser.wait_for_text("#events", "m-1199")
            for number in (1190, 7):  # one that is shown, and one beyond the first page of the search
                self.find("Find by id", f"m-{number}")
                self.browser.wait_for_text("#events .found", f"jwt:user-{number} {number}$")
            self.find("Find by id", "m-1200")
            self.browser.wait_for_text(".tail .bad", "^No stored event has this id")

    def test_an_old_id_is_looked_up_under_recent_sources_or_said_to_be_out_of_reach(self):
        self.store(
            [{"id": "first", "source": "/shop", "data": "wanted"}, {"id": "second", "source": "/gone", "data": 0}]
        )
        self.broker.client.publish_lines(self.topic, [{"data": 0}] * 20_000)
        self.store([{"id": "last", "source": "/shop", "data": 0}])
        self.open(f"topics/{self.topic}")
        self.find("Find by id", "first")
        self.browser.wait_for_text("#events .found", "wanted$")
        self.find("Find by id", "second")
        self.browser.wait_for_text(".tail .bad", "not among the latest 20,000 events. .* enter its source")
        self.find("Find by source", "/gone")
        self.browser.wait_for_text("#events .found", "second /gone")

    def test_from_takes_times_as_they_are_shown(self):
        self.browser.command("Emulation.setTimezoneOverride", timezoneId="Asia/Kolkata")
        self.addCleanup(self.browser.command, "Emulation.setTimezoneOverride", timezoneId="")
        times = set()

        def has_three_times():
            times.add(self.broker.client.publish(self.topic, "x").json()["time"])
            return len(times) == 3

        wait_until(has_three_times, 30, "events at three times")
        self.open(f"topics/{self.topic}")
        self.browser.wait_for_text(".read", f"^{min(20, len(self.stored()))} read")
        shown = "return [...document.querySelectorAll('#events .time')].map((time) => time.textContent)"
        before = self.browser.run(shown)
        self.find("From", before[0])
        self.browser.wait_for_text(".tail [role=status]", "^A page")
        self.assertEqual(self.browser.run(shown), [time for time in before if time == before[0]])
        self.find("From", "14:30")
        self.browser.wait_for_text(".tail [role=status]", "add the seconds: 14:30:00$")
        typed = ["2026-03-01 05:30:01.204", "2026-03-01 5:30", "2026-02-30 05:30", "25:00:00", "3:2,468"]
        read = self.browser.evaluate(f"import('./text.js').then(({{fromClock}}) => {json.dumps(typed)}.map(fromClock))")
        self.assertEqual(read, ["2026-03-01T00:00:01.204Z", "2026-03-01T00:00:00.000Z", *typed[2:]])

    def test_readmes_subscriber_runs_in_the_console_at_both_names(self):
        self.broker.client.request("POST", "/v1/events/greetings", '{"text":"hello"}')
        (code,) = [code for code in re.findall(r"```js\n(.*?)```", README, re.S) if "new WebSocket(" in code]
        for page in ("127.0.0.1", "localhost"):
            for target in ("localhost", "127.0.0.1"):
                with self.subTest(page=page, target=target):
                    self.open("cluster", page)
                    ours = code.replace("localhost:7400", f"{target}:{self.broker.http_port}")
                    printed = f"""new Promise((done) => {{
                        const console = {{log: (...words) => done(words.join(" "))}};
                        {ours}
                        socket.onerror = () => done("an error");
                    }})"""
                    self.assertEqual(self.browser.evaluate(printed), "0 hello")

    def test_the_policy_takes_nothing_but_a_port_from_host(self):
        policy = self.broker.client.get("/ui/", headers={"Host": "localhost:*"}).headers["content-security-policy"]
        self.assertIn("connect-src 'self';", policy)

    def test_no_legend_has_a_figure(self):
        self.open("timeline")
        self.assertNotRegex(self.browser.wait_for_text(".legend", "without a leader"), r"\d")

    def publish_in_the_form(self, rewrite):
        self.browser.run(REWRITE % rewrite, "/v1/events/")
        self.browser.fill(".publish [name=data]", "1")
        self.browser.press(".publish button", "Publish")

    def test_a_publish_claims_the_durability_of_its_response(self):
        self.open(f"topics/{self.topic}")
        for claim, words in {
            "quorum-disk": "on disk on a majority",
            "quorum-memory": "but a power cut can lose",
        }.items():
            self.publish_in_the_form("(real) => new Response(real.body, {headers: {'Weir-Durability': '%s'}})" % claim)
            self.browser.wait_for_text(".answer", rf"^Stored as \S+ \d, {words}")

    def test_the_state_is_not_good_while_the_node_reports_trouble(self):
        self.open("cluster")
        self.browser.wait_for_text("#state", "1 of 1 node")
        for trouble, tone in [
            ({}, "good"),
            ({"disk": "no space"}, "warn"),
            ({"throttled_by": "n7"}, "warn"),
            ({"setting_warnings": ["limits differ"]}, "warn"),
            ({"durability_warnings": ["n1 does not fsync"]}, "warn"),
            ({"writes_refused": "the data differs"}, "bad"),
        ]:
            # The test's own directory may be in memory.
            added = json.dumps({"durability_warnings": [], **trouble})
            self.browser.run(
                REWRITE % f"async (real) => Response.json({{...await real.json(), ...{added}}})", "/v1/cluster"
            )
            for words in trouble.values():
                self.browser.wait_for_text("#state", "".join(words))
            self.browser.wait_for_text(f"#state .{tone}", ".")

    def test_a_change_without_a_response_is_not_called_a_failure(self):
        self.open("clients")
        self.browser.run(REWRITE % "(real) => (options.method === 'PUT' ? Promise.reject(real) : real)", "/revocations")
        self.browser.fill("[name=subject]", "ann")
        self.browser.press("[aria-label=Revocations] button", "Ban")
        self.browser.press("dialog button", "Ban")
        self.browser.wait_for_text("[aria-label=Revocations] [role=status]", "may or may not have happened")

    def test_a_ban_of_a_listed_name_bans_that_user(self):
        self.open("clients")
        self.browser.fill("[name=subject]", "jwt:acme%2Fbob")
        self.browser.press("[aria-label=Revocations] button", "Ban")
        self.browser.press("dialog button", "Ban")
        self.browser.wait_for_text("[aria-label=Revocations] tbody", "^acme/bob .*banned")

    def test_only_what_is_durable_is_shown_on_disk(self):
        self.open("live")
        script = """import("./raft.js").then(({Raft}) => {
            const raft = new Raft();
            raft.take({control: "caught-up", node: "n1", last_index: 9, durable_index: 7, applied_index: 5});
            raft.takeCluster({members: [{node: "n1"}, {node: "n2", last_index: 9, match_index: null}]});
            return [...raft.nodes.values()].map(({last, disk}) => [last, disk]);
        })"""
        self.assertEqual(self.browser.evaluate(script), [[9, 7], [9, 0]])
        with Stream(self.broker.http_port, "/v1/raft/watch") as watch:
            state = next(message for name, message in iter(watch.next_message, None) if name == "caught-up")
        self.assertTrue(0 < state["durable_index"] <= state["last_index"], state)

    def test_counts_claim_no_more_than_is_known(self):
        self.ask(201, "PUT", f"/v1/topics/{self.topic}", {"compact": True, "partitions": 2})
        self.store({"key": "k", "data": n} for n in range(3))
        self.open(f"topics/{self.topic}")
        self.browser.wait_for_text("[aria-label=Events]", "At most 3 events in 2 partitions")
        self.browser.wait_for_text(".level [aria-current]", "≤ 3 ")
        self.browser.press("nav a", "Cluster")
        self.browser.press("button", "Compare now")
        self.browser.wait_for_text("[aria-label='Same data everywhere?']", "Only n1 has this data")


if __name__ == "__main__":
    unittest.main()
