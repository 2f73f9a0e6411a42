#!/usr/bin/env python3
"""An operator finds and publishes an event in the console, in Chromium."""

import json
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from browser import Browser  # noqa: E402  (the path comes first)
from cluster import binary, spawn, wait_until  # noqa: E402
from command_case import CommandCase  # noqa: E402

SHOWN = "return [...document.querySelectorAll('#events .data')].map((cell) => Number(cell.textContent))"


class Finding(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        cls.browser = cls.enterClassContext(Browser(folder))

    def open(self, view):
        self.browser.open("about:blank")
        self.browser.open(f"http://{self.broker.http_address}/ui/#{view}")

    def store(self, events):
        self.ask(201, "POST", "/v1/batch", {"publish": [{"topic": self.topic, **event} for event in events]})

    def find(self, label, text):
        self.browser.fill(f"[aria-label='{label}']", text)
        self.browser.press(".seek button", "Go")

    def shows(self, newest, oldest, step=1):
        expected = list(range(newest, oldest - 1, -step))
        wait_until(lambda: self.browser.run(SHOWN) == expected, 30, lambda: str(self.browser.run(SHOWN)), every_s=0.05)

    def test_a_topic_is_followed_through_its_removal_to_its_end(self):
        self.ask(201, "PUT", f"/v1/topics/{self.topic}", {"expire": "2h"})
        self.store([{"data": 1, "key": "k", "ttl": "1h"}, {"data": 2, "delay": "1h"}])
        self.open(f"topics/{self.topic}")
        self.browser.wait_for_text("[aria-label=Events]", "for later: 1 event.* expires after 2h .* time to live: 1h")
        self.ask(200, "DELETE", f"/v1/topics/{self.topic}")
        self.browser.wait_for_text("#events", f"^{self.topic} was deleted")
        self.store([{"data": 3, "last": True}])
        self.browser.wait_for_text("[aria-label=Events]", "Closed: .* no more events follow.* 3 last event")

    def test_only_weir_dev_opens_on_raft(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        places = {"XDG_RUNTIME_DIR": str(folder), "TMPDIR": str(folder)}
        dev = spawn([binary(), "dev", "--nodes", "1", "--port", "0"], folder / "log", places)
        self.addCleanup(dev.wait)
        self.addCleanup(dev.terminate)
        printed = (folder / "log").read_text
        self.browser.open(wait_until(lambda: re.search(r"^console (\S+/ui/)$", printed(), re.M), 30, printed, 0.05)[1])
        self.browser.wait_for_text("nav [aria-current]", "^Raft$")
        self.open("")
        self.browser.wait_for_text("nav [aria-current]", "^Topics$")

    def test_pages_turn_both_ways_from_an_offset(self):
        self.publish(range(3000))
        self.open(f"topics/{self.topic}")
        self.shows(2999, 2980)
        self.browser.press(".seek button", "Older")
        self.shows(2979, 2930)
        self.find("From", "2,468")
        self.shows(2468, 2419)
        self.browser.press(".seek button", "Newer")
        self.shows(2518, 2469)
        self.find("From", "2001-01-01T00:00:00Z")
        self.shows(49, 0)
        self.browser.press(".seek button", "Older")
        self.browser.wait_for_text(".tail [role=status]", "no older events")
        self.find("From", "5000")
        self.browser.wait_for_text(".tail [role=status]", "no event at offset 5,000")
        self.find("From", "-1")
        self.shows(2999, 2999)
        self.publish([3000])
        self.shows(3000, 2999)

    def test_ids_and_keys_are_found_in_any_partition(self):
        self.ask(201, "PUT", f"/v1/topics/{self.topic}", {"partitions": 3})
        self.store({"id": f"a+{n}&", "source": "/shop", "key": f"k {n % 10}", "data": n} for n in range(100))
        self.open(f"topics/{self.topic}")
        self.find("Find by key", "k 7")
        self.shows(97, 7, 10)
        self.browser.fill("[aria-label='Find by key']", "")
        self.browser.fill("[aria-label='Find by source']", "/shop")
        for number in range(40, 46):
            self.find("Find by id", f"a+{number}&")
            self.browser.wait_for_text("#events .found .value", f"^{number}$")
        self.find("Find by id", "unknown")
        self.browser.wait_for_text(".tail .bad", "id")

    def test_keys_and_headers_filter_the_last_events_new_ones_and_older_pages(self):
        def payment(n):
            return {"key": f"k {n % 4}", "headers": {"status": "a+b" if n % 3 == 0 else "paid"}, "data": n}

        self.store(map(payment, range(300)))
        self.open(f"topics/{self.topic}")
        self.browser.press("[aria-label='Add a key']", "+")
        self.browser.fill("[aria-label='Find by key']", "k 0")
        self.browser.fill("[aria-label='Find by key']:nth-of-type(2)", "k 2")
        self.find("Find by header", "status: a+b")
        self.shows(294, 180, 6)
        self.store(map(payment, range(300, 307)))
        self.shows(306, 180, 6)
        self.browser.press(".seek button", "Older")
        self.shows(174, 0, 6)
        self.find("Find by header", "status:new")
        self.browser.wait_for_text(".tail .read", "^0 read")
        self.store([{"key": "k 2", "headers": {"status": "new"}, "data": 400}])
        self.shows(400, 400)

    def test_a_search_and_its_open_event_outlast_a_reload_and_come_back_with_back(self):
        self.store({"key": f"k&{n % 2}", "source": f"/s{n % 3}", "data": n} for n in range(420))
        self.open(f"topics/{self.topic}")
        self.browser.fill("[aria-label='Find by source']", "/s0")
        self.find("Find by key", "k&0")
        self.shows(414, 300, 6)
        self.browser.press(".seek button", "Older")
        self.shows(294, 0, 6)
        self.browser.press("#events .data", "288")
        self.browser.wait_for_text("dialog h2", f"^{self.topic} 288$")
        self.browser.command("Page.reload")
        self.browser.wait_for_text("dialog h2", f"^{self.topic} 288$")
        self.shows(294, 0, 6)
        self.browser.run("history.back()")
        self.browser.wait_for_text("dialog", "^$")
        self.browser.run("history.back()")
        self.shows(414, 300, 6)
        self.browser.fill("[aria-label='Find by key']", "k&1")
        self.browser.press(".seek button", "Older")
        self.shows(297, 3, 6)
        self.find("Find by key", "none")
        self.browser.wait_for_text(".tail [role=status]", "^No event with this key and source")
        self.open("topics/100%")
        self.browser.wait_for_text("[aria-label=Events] h2", "^100%$")

    def test_an_id_shows_all_its_events_whatever_was_shown_before(self):
        self.ask(201, "PUT", f"/v1/topics/{self.topic}", {"partitions": 3})
        self.store({"id": "x" if n % 30 == 0 else str(n), "source": f"/s{n}", "data": n} for n in range(61))
        self.store([{"id": "gone", "to_partition": 0, "data": -1}])
        place = self.ask(200, "GET", f"/v1/ids/{self.topic}", id="gone")["offset"]
        self.ask(200, "DELETE", f"/v1/events/{self.topic}", partition=0, offset=place)
        self.open(f"topics/{self.topic}")
        self.find("Find by id", "x")
        self.browser.wait_for_text(".tail [role=status]", "^3 events with this id")
        self.assertEqual(sorted(self.browser.run(SHOWN)), [0, 30, 60])
        self.find("Find by id", "gone")
        self.browser.wait_for_text(".tail [role=status]", "with this id, at offset 0:.* was removed")
        self.browser.fill("[aria-label='Find by id']", "")
        self.find("From", "1")
        self.browser.wait_for_text(".tail [role=status]", "has several partitions")
        self.find("From", "1:0")
        self.browser.wait_for_text(".tail [role=status]", "Only partition 1 is shown")

    def test_what_a_filter_selects_is_removed_with_its_copies(self):
        self.store({"source": ("ann", "bob")[n % 2], "data": n} for n in range(6))
        self.create(max_deliveries=1, dead_letter=f"{self.topic}-dead")
        for _ in range(2):
            self.nack(self.claim(max=1), delay="1ms")
        wait_until(lambda: self.broker.client.pull(f"{self.topic}-dead").status == 200, 30, "the dead letter")
        self.open(f"topics/{self.topic}")
        self.find("Find by source", "ann")
        self.shows(4, 0, 2)
        self.browser.run(
            """const once = window.fetch;  // as a browser resends after a lost response
            window.fetch = (url, how) =>
                how?.method === "DELETE" ? once(url, how).then(() => once(url, how)) : once(url, how);"""
        )
        self.browser.press(".seek button", "Remove matches")
        self.browser.wait_for_text("dialog", r"^Remove 3 events and 1 copy\?.* source “ann”")
        self.browser.press("dialog button", "Remove")
        self.browser.wait_for_text(".removal", r"^Removed 3 events and 1 copy\.$")
        self.shows(0, 1)
        self.assertEqual([event["data"] for event in self.broker.client.events(self.topic)], [1, 3, 5])
        self.assertEqual(self.broker.client.events(f"{self.topic}-dead"), [])

    def test_an_event_that_another_client_removes_leaves_a_stream_and_a_page(self):
        self.publish(range(4))
        for query, newest in (("", 3), ("?from=2", 2)):
            self.open(f"topics/{self.topic}{query}")
            self.shows(newest, 0)
            self.browser.press("#events .data", str(newest))
            self.ask(200, "DELETE", f"/v1/events/{self.topic}", offset=newest)
            self.shows(newest - 1, 0)
            self.browser.wait_for_text("dialog", "^$")

    def test_publish_twice_stores_once_and_only_in_the_topic_that_is_named(self):
        self.open(f"topics/{self.topic}")
        for data, outcome in (("1", "^Stored as .* 0,"), (None, "^Known"), ("2", "^Stored as .* 1,")):
            if data:
                self.browser.fill(".publish [name=data]", data)
            self.browser.press(".publish button", "Publish")
            self.browser.wait_for_text(".answer.good", outcome)
        self.browser.fill(".publish [name=topic]", f"a/../{self.topic}")
        self.browser.press(".publish button", "Publish")
        self.browser.wait_for_text(".answer.bad", "^Not stored: A topic has no level")
        self.assertEqual(len(self.stored()), 2)

    def remove(self, offset, answer="Remove"):
        row = (
            "[...document.querySelectorAll('#events [data-name=offset]')].find((one) => one.innerText === arguments[0])"
        )
        wait_until(
            lambda: self.browser.run(f"const cell = {row}; cell?.click(); return Boolean(cell)", offset), 30, offset
        )
        self.browser.press("dialog.event button", "Remove")
        self.browser.press("dialog form button", answer)

    def test_an_event_is_removed_after_a_question(self):
        self.publish(range(3))
        self.open(f"topics/{self.topic}")
        # A busy browser is late with the event at which a closed dialog leaves the page.
        self.browser.run("HTMLDialogElement.prototype.remove = () => {}")
        self.remove("0", "Cancel")
        self.browser.press("dialog.event button", "Close")
        self.assertFalse(self.browser.run("return document.querySelector('dialog.event').checkVisibility()"))
        self.remove("1")
        self.browser.wait_for_text("#events", f"{self.topic} 1 was removed")
        self.shows(2, 0, 2)
        self.assertEqual([event["data"] for event in self.broker.client.events(self.topic)], [0, 2])

    def test_a_refused_removal_says_why_and_keeps_the_row(self):
        self.ask(201, "PUT", f"/v1/topics/{self.topic}", {"compact": True})
        self.store([{"key": "k", "data": 7}])
        self.open(f"topics/{self.topic}")
        self.remove("0")
        self.browser.wait_for_text("dialog.event .bad", "^The removal failed: .*latest")
        self.shows(7, 7)

    def test_a_row_of_an_earlier_topic_does_not_remove_the_event_that_has_its_offset_now(self):
        self.publish([1])
        (event,) = self.broker.client.events(self.topic)
        self.open("topics")
        script = f"""Promise.all([import("./event_removal.js"), import("./weir.js")]).then(([page, {{Weir}}]) => {{
            const removed = page.removeEvent(new Weir(), {json.dumps({**event, "position": event["position"] - 1})});
            document.querySelector("dialog").close("yes");
            return removed;
        }})"""
        self.assertTrue(self.browser.evaluate(script))
        self.assertEqual(self.broker.client.events(self.topic), [event])

    def test_a_stopped_search_asks_for_no_more_pages(self):
        self.open("topics")
        script = """import("./search.js").then(async ({Search}) => {
            let pages = 0;
            const request = async () => {
                if (++pages === 3) search.stop();
                const page = {events: [], cursor: "e.1", up_to_date: pages === 100};
                return {text: JSON.stringify(page), headers: new Headers()};
            };
            const search = new Search({request}, ["a"], {key: ["rare"]});
            await search.turn("earliest");
            return pages;
        })"""
        self.assertEqual(self.browser.evaluate(script), 3)

    def test_a_waiting_event_links_to_its_payload(self):
        self.store([{"data": "poison", "headers": {"region": "<b>eu</b>"}}, *({"data": n} for n in range(300))])
        self.create()
        self.nack(self.claim(max=1), delay="1h")
        self.open(f"groups/{self.group}")
        self.browser.press(".waiting a", self.topic)
        self.browser.wait_for_text("#events .found", 'poison headers: {"region":"<b>eu</b>"}')

    def test_a_dead_letter_shows_its_reason(self):
        self.publish([1])
        self.create(max_deliveries=1, dead_letter="dead")
        for _ in range(2):
            self.nack(self.claim(), delay="1ms", reason="no <i>price</i>")
        self.open("topics/dead")
        self.browser.wait_for_text("#events .bad", "^dead letter: no <i>price</i>$")

    def test_the_form_and_its_command_publish_a_key_and_headers(self):
        self.open(f"topics/{self.topic}")
        self.browser.press(".publish button", "Publish")  # there is no sample to store
        for name, text in {"id": "", "key": "a+b ü", "data": "@it's", "headers": "region eu"}.items():
            self.browser.fill(f".publish [name={name}]", text)
        self.browser.press(".publish button", "Publish")
        self.browser.wait_for_text(".answer.bad", "“region eu” is no header")
        self.browser.fill(".publish [name=headers]", "City: 東京\n\nlink : http://a/'b'\n")
        self.browser.press(".publish button", "Publish")
        self.browser.wait_for_text(".answer.good", "^Stored as .* 0,")
        self.browser.run("navigator.clipboard.writeText = async (text) => { window.copied = text; }")
        self.browser.press(".publish button", "Copy as curl")
        subprocess.run(self.browser.run("return window.copied"), shell=True, check=True, capture_output=True)
        expected = ("a+b ü", "@it's", {"city": "東京", "link": "http://a/'b'"})
        self.assertEqual([(one["key"], one["data"], one["headers"]) for one in self.stored()], [expected] * 2)


if __name__ == "__main__":
    unittest.main()
