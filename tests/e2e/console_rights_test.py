#!/usr/bin/env python3
"""The console in Chromium, with tokens: it offers what a token may do, and what it says of many topics is true."""

import json
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from broker_client import BrokerClient  # noqa: E402  (the path comes first)
from browser import Browser  # noqa: E402  (the path comes first)
from cluster import LOOPBACK, Cluster, free_ports, wait_until  # noqa: E402
from dev_cluster import Dev  # noqa: E402

ACCOUNTS = 1200
# What a token has, what is wanted, and the parts of that which it may read.
PATTERNS = [
    ("**", "a/*", ["a/*"]),
    ("a/**", "**", ["a/**"]),
    ("a/**", "a", []),
    ("*/b", "a/**", ["a/b"]),
    ("a/+/c", "*/b/#", ["a/b/c"]),
    ("a/*", "a/b/c", []),
    ("a/b", "a/c", []),
]


class WithTokens(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.broker = cls.cluster.follower()
        events = [{"topic": f"accounts/a{number:04}", "data": 1} for number in range(ACCOUNTS)]
        events += [{"topic": "orders/new", "key": "customer-7", "data": 2}, {"topic": "audit/log", "data": 3}]
        assert cls.broker.client.request("POST", "/v1/batch", json.dumps({"publish": events})).status == 201
        cls.admin = cls.cluster.create_token("root", "admin")
        cls.cluster.show_token(cls.admin)
        cls.reader = cls.cluster.create_token("reader", "sub:orders/**", "sub:audit/*")
        cls.cluster.wait_for_position(len(events))
        cls.browser = cls.enterClassContext(Browser(folder))

    def enter(self, token, view="", address=None):
        self.browser.open(f"http://{address or self.broker.http_address}/ui/#{view}")
        self.browser.log_in(token)
        self.browser.wait_for_text("#state", "leads term")
        self.browser.complaints()  # the 401 before the login

    def tearDown(self):
        self.browser.run("sessionStorage.clear()")
        self.browser.open("about:blank")

    def texts(self, selector):
        visible = "[...document.querySelectorAll(arguments[0])].filter((one) => one.offsetParent)"
        return self.browser.run(f"return {visible}.map((one) => one.textContent)", selector)

    def test_only_who_may_change_a_topic_is_offered_to_remove_its_events(self):
        for token, is_offered in ((self.reader, False), (self.admin, True)):
            self.browser.open("about:blank")
            self.enter(token, "topics/orders/new")
            self.browser.press("#events button", "")
            self.assertEqual("Remove" in self.browser.wait_for_text("dialog.event", "customer-7"), is_offered)
            self.browser.run("sessionStorage.clear()")

    def test_chromium_has_no_hint_for_the_login_form(self):
        self.browser.open(f"http://{self.broker.http_address}/ui/")
        self.browser.wait_for_text("#login-form", "Token")
        # Chromium inspects forms some time after a change. The hint for this one shows that it has done so.
        bad_form = "<form><input name=user autocomplete=username><input type=password></form>"
        self.browser.run("document.body.insertAdjacentHTML('beforeend', arguments[0])", bad_form)
        hints = []

        def has_inspected():
            hints.extend(text for text in self.browser.complaints() if "[DOM]" in text)
            return any("autocomplete attributes" in hint for hint in hints)

        wait_until(has_inspected, 30, lambda: f"Chromium has inspected the forms: {hints}", 0.1)
        self.assertEqual([hint for hint in hints if "autocomplete attributes" not in hint], [])

    def test_each_level_of_the_topics_has_its_true_totals(self):
        self.enter(self.admin)
        top = r"all topics 1,202 topics 1,202 .*accounts/ 1,200 topics 1,200 .*audit/ 1 topic 1 .*orders/ 1 topic 1 "
        self.browser.wait_for_text(".level", top)
        self.browser.press(".level a", "accounts/")
        self.browser.wait_for_text(".level", r"all here 1,200 topics .* a0000 .* a0099 1 1 byte$")
        self.browser.press("button", "Next")
        self.browser.wait_for_text(".level", r"all here 1,200 topics 1,200 \S+ KiB a0100 ")
        self.browser.fill(".topics input[type=search]", "a11")
        self.browser.wait_for_text(".level", r"all that match 100 topics 100 100 bytes a1100 ")
        self.assertEqual(self.browser.complaints(), [])

    def test_a_reader_is_offered_only_what_it_may_do(self):
        self.enter(self.reader)
        self.browser.wait_for_text(".level", "all topics 2 topics 2 ")
        self.browser.wait_for_text("#events", "audit/log .* orders/new 0 customer-7 2")
        self.assertEqual(self.texts("nav a"), ["Topics", "Cluster"])
        self.assertNotIn("Publish", self.texts("main button"))
        self.browser.press("nav a", "Cluster")
        self.browser.wait_for_text(".members tbody", r"^(?!.*(unknown|away))(.*on disk up to [1-9]){3}")
        self.browser.wait_for_text("#state", "3 of 3 nodes")
        self.assertEqual(self.texts("main button"), [])
        self.assertEqual(self.browser.complaints(), [])

    def test_a_reader_sees_that_a_member_is_down(self):
        self.enter(self.reader, "cluster")
        other = next(broker for broker in self.cluster.others(self.broker, self.cluster.wait_for_leader()))
        other.kill()
        self.addCleanup(self.cluster.wait_for_leader)
        self.addCleanup(other.start)
        self.browser.wait_for_text("#state", "2 of 3 nodes")
        self.browser.wait_for_text(".members tbody", f"{other.name} away.* unknown unknown unknown")

    def test_the_page_knows_which_part_of_a_pattern_a_token_covers(self):
        self.enter(self.reader)
        within = "new Rights({allow: ['sub:' + granted]}).within('sub', wanted)"
        script = (
            f"import('./rights.js').then(({{Rights}}) => {json.dumps(PATTERNS)}.map(([granted, wanted]) => {within}))"
        )
        self.assertEqual(self.browser.evaluate(script), [parts for _, _, parts in PATTERNS])

    def test_an_admin_creates_and_removes_a_token(self):
        self.enter(self.admin, "tokens")
        self.browser.wait_for_text(".tokens tbody", r"reader sub:orders/\*\* sub:audit/\* .* root \(this login\) admin")
        self.browser.fill("[name=name]", "billing")
        self.browser.fill("[name=allow]", "metrics, sub:a,b,group:billing")
        self.browser.run("const create = document.querySelector('.stacked button'); create.click(); create.click()")
        client = BrokerClient(
            self.broker.http_port, token=self.browser.wait_for_text(".answer .open", "^weir_billing_")
        )
        self.addCleanup(client.close)
        self.assertEqual(client.get("/v1/session").json()["allow"], ["metrics", "sub:a,b", "group:billing"])
        self.browser.wait_for_text(".answer.bad", "^$")
        self.browser.press("[aria-label='Remove billing']", "Remove")
        self.browser.press("dialog button", "Remove billing")
        self.browser.wait_for_text(".tokens tbody", "^reader")
        self.assertEqual(client.get("/v1/session").status, 401)

    def test_a_login_lasts_through_a_reload_and_reaches_other_tabs(self):
        self.enter(self.reader, "cluster")
        self.browser.ask("POST", f"{self.browser.session}/refresh", {})
        self.browser.wait_for_text("#rights", "^reader: ")
        first = self.browser.new_tab()
        self.browser.open(f"http://{self.broker.http_address}/ui/")
        self.browser.wait_for_text("#rights", "^reader: ")
        self.browser.press("#logout", "Log out")
        self.browser.wait_for_text("main", "asks for a token")
        self.browser.close_tab(first)
        self.browser.wait_for_text("main", "asks for a token")

    def test_a_login_ends_with_its_token_and_says_why(self):
        self.enter(self.cluster.create_token("brief", "metrics"))
        self.broker.client.request("DELETE", "/v1/tokens/brief")
        self.browser.wait_for_text("#login-state", "^Logged out: the token is wrong or was removed.$")
        ended = self.broker.client.request("PUT", "/v1/tokens/short", '{"allow":["metrics"],"expires":"1s"}').json()
        self.addCleanup(self.broker.client.request, "DELETE", "/v1/tokens/short")
        client = BrokerClient(self.broker.http_port, token=ended["token"])
        self.addCleanup(client.close)
        wait_until(lambda: client.get("/v1/session").status == 401, 30, "the token's end", every_s=0.05)
        self.browser.log_in(ended["token"])
        self.browser.wait_for_text("#login-state", f"^Not logged in: the token expired at {ended['expires']}.$")

    def test_members_that_cannot_be_watched_are_not_taken_for_down(self):
        with Cluster(3, start=False) as cluster:
            for broker, closed in zip(cluster, free_ports(3)):
                broker.extra = ["--advertise-http", f"{LOOPBACK}:{closed}"]
            cluster.start_all()
            self.browser.open(f"http://{cluster.follower().http_address}/ui/#live")
            self.browser.wait_for_text(".live", "(The messages of n. are not shown.*){2}")
            self.browser.wait_for_text("#state", "3 of 3 nodes · n. leads")
            self.browser.press("nav a", "Cluster")
            self.browser.wait_for_text(".members tbody", r"^(?!.*(away|up to 0)).* leader \S+ unknown unknown")

    def test_the_playground_appears_with_the_login(self):
        with Dev("--nodes", "1", "--tokens") as dev:
            self.enter(dev.token(), address=dev.nodes()[0]["http"])
            wait_until(lambda: "Playground" in self.texts("nav a"), 30, "the link to the playground")


if __name__ == "__main__":
    unittest.main(verbosity=2)
