#!/usr/bin/env python3
"""The console's groups in Chromium: it says what holds a group up, and seeks and replays only after asking."""

import json
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from browser import Browser  # noqa: E402  (the path comes first)
from cluster import LOOPBACK, Cluster, free_ports, wait_until  # noqa: E402
from confluent_kafka import Consumer, TopicPartition  # noqa: E402
from transacting import BOUND_S, open_transaction, stage  # noqa: E402

MARKUP = "<img src=x>"
NOW, RECENT, OLD = (f"2026-12-19T18:{time}Z" for time in ("10:00", "09:30", "05:00"))
LEASE = {"events": 3, "deliveries": 0}
GROUP = {"unfinished": 3, "waiting": 0, "blocked": 0, "leases": [], "oldest": OLD, "last_commit": OLD}
# How a group differs from GROUP, and its state. Most of them take a minute to bring about.
STATES = [
    ({"unfinished": 0}, "caught up"),
    ({}, "stuck"),
    ({"last_commit": RECENT}, "moving"),
    ({"oldest": RECENT, "last_commit": None}, "pending"),
    ({"oldest": RECENT, "leases": [LEASE]}, "moving"),
    ({"leases": [LEASE]}, "slow"),
    ({"leases": [LEASE | {"deliveries": 4}]}, "stuck"),
    ({"waiting": 1, "last_commit": RECENT}, "retrying"),
    ({"dead": 1}, "stuck"),
]


class Groups(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        cls.cluster = cls.enterClassContext(Cluster(1, start=False))
        cls.kafka = f"{LOOPBACK}:{free_ports(1)[0]}"
        cls.cluster["n1"].extra += ["--kafka", cls.kafka]
        cls.cluster.start_all()
        cls.cluster.wait_for_leader()
        cls.admin = cls.cluster.create_token("root", "admin")
        cls.cluster.show_token(cls.admin)
        cls.worker = cls.cluster.create_token("worker", "group:mail*")
        cls.broker = cls.cluster.brokers[0]
        cls.browser = cls.enterClassContext(Browser(folder))

    def enter(self, token: str, view: str) -> None:
        self.browser.open(f"http://{self.broker.http_address}/ui/#{view}")
        self.browser.log_in(token)
        self.browser.wait_for_text("#state", "leads term")
        self.browser.complaints()  # the 401 before the login

    def tearDown(self) -> None:
        complaints = self.browser.complaints()
        self.browser.run("sessionStorage.clear()")
        self.browser.open("about:blank")
        self.assertEqual(complaints, [])

    def send(self, method: str, path: str, value: object = None) -> dict:
        answer = self.broker.client.request(method, path, value and json.dumps(value))
        self.assertLess(answer.status, 300, answer)
        return answer.json()

    def fail_one(self, group: str, **nack: str) -> None:
        claim = self.send("POST", f"/v1/groups/{group}/claim?max=1&wait=20s")
        self.send("POST", f"/v1/groups/{group}/nack", {"lease": claim["lease"], **nack})

    def test_each_state_is_told_apart(self) -> None:
        self.enter(self.admin, "groups")
        groups = json.dumps([GROUP | differences for differences, _ in STATES])
        state = f"(group) => progressOf(group, Date.parse('{NOW}')).state"
        found = self.browser.evaluate(f"import('./progress.js').then(({{progressOf}}) => {groups}.map({state}))")
        self.assertEqual(found, [state for _, state in STATES])

    def test_a_kafka_group_whose_records_wait_is_not_shown_as_healthy(self) -> None:
        self.enter(self.admin, "groups")
        stable = {"state": "Stable", "member_count": 1, "lag": 5}
        groups = json.dumps([stable | {"waiting_since": since} for since in (None, NOW, "2020-01-01T00:00:00.000Z")])
        tone = f"(group) => kafkaProgressOf(group, Date.parse('{NOW}')).tone"
        found = self.browser.evaluate(f"import('./progress.js').then(({{kafkaProgressOf}}) => {groups}.map({tone}))")
        self.assertEqual(found, ["good", "good", "bad"])

    def test_a_failing_event_is_shown_as_text_and_skipped_by_a_seek(self) -> None:
        events = [{"topic": "orders", "key": MARKUP, "id": f"{MARKUP}{number}", "data": 1} for number in range(3)]
        self.send("POST", "/v1/batch", {"publish": [*events, {"topic": "later", "delay": "1h", "data": 1}]})
        self.send("PUT", "/v1/groups/shop", {"pattern": "orders", "order": "key"})
        self.fail_one("shop", delay="2h", reason=f"no {MARKUP}")
        self.enter(self.admin, "groups")
        self.browser.wait_for_text("table.groups", f"shop retrying 1 event waiting .*, 2 blocked; .* no {MARKUP} ")
        self.browser.wait_for_text(".scheduled", ": 1 event.$")
        self.browser.press("table.groups a", "shop")
        row = rf"^orders, offset 0 {MARKUP}0 {MARKUP} .* no {MARKUP} 0 in 1 h 5\d min \d+ 2 events Retry now Skip…$"
        self.browser.wait_for_text(".waiting tbody", row)
        self.assertEqual(self.browser.run("return document.images.length"), 0)
        self.browser.fill("[name=to]", "3")
        self.browser.press("button", "Seek")
        self.browser.wait_for_text("dialog", r"^Move shop to offset 3\?")
        self.assertEqual(self.send("GET", "/v1/groups/shop")["unfinished"], 3)
        self.browser.press("dialog button", "Move shop")
        self.browser.wait_for_text("table.groups", "shop caught up ")

    def test_waiting_events_are_skipped_dead_lettered_and_retried(self) -> None:
        self.cluster.wait_for_level()
        self.send("POST", "/v1/batch", {"publish": [{"topic": "post", "data": number} for number in range(3)]})
        self.send("PUT", "/v1/groups/mailman", {"pattern": "post", "max_deliveries": 9, "dead_letter": "returned"})
        lease = self.send("POST", "/v1/groups/mailman/claim")["lease"]
        self.send("POST", "/v1/groups/mailman/nack", {"lease": lease, "delay": "1h"})
        self.enter(self.worker, "groups/mailman")
        for offset, verb, button in [(0, "Skip", "Cancel"), (0, "Skip", "Skip"), (1, "Dead-letter", "Dead-letter")]:
            self.browser.wait_for_text(".waiting tbody", f"^post, offset {offset} ")
            self.browser.press(".waiting button", verb)
            self.browser.wait_for_text("dialog", rf"^{verb} post, offset {offset}\?")
            self.browser.press("dialog button", button)
            self.browser.wait_for_text("dialog", "^$")
        self.browser.wait_for_text(".waiting tbody", "^post, offset 2 ")
        self.browser.press(".waiting button", "Retry now")
        self.browser.wait_for_text(".resolved", "^post, offset 2 is due now")
        self.assertEqual([event["data"] for event in self.send("POST", "/v1/groups/mailman/claim")["events"]], [2])
        self.assertEqual([event["data"] for event in self.broker.client.events("returned")], [1])

    def test_one_of_many_groups_is_found_by_name(self) -> None:
        for number in range(101):
            self.send("PUT", f"/v1/groups/tenant.{number}", {"pattern": "nothing"})
            self.addCleanup(self.send, "DELETE", f"/v1/groups/tenant.{number}")
        self.enter(self.admin, "groups")
        self.browser.wait_for_text("[aria-label=Groups]", r" 100 of 10\d groups")
        self.browser.fill("[aria-label='Find by name']", ".99")
        self.browser.wait_for_text("table.groups tbody", "^tenant.99 caught up")

    def test_a_worker_replays_the_dead_letters_that_it_has_counted(self) -> None:
        self.send("PUT", "/v1/groups/mailer", {"pattern": "mails/*", "max_deliveries": 1, "dead_letter": "bounced"})
        for reason in ("full & more", "unknown"):
            self.send("POST", "/v1/events/mails/new", reason)
            self.fail_one("mailer", reason=reason)
            self.fail_one("mailer", reason=reason)
        wait_until(lambda: self.send("GET", "/v1/groups/mailer")["unfinished"] == 0, 30, "two dead letters")
        self.enter(self.worker, "groups/mailer")
        self.browser.wait_for_text(".chosen-group", "in bounced again.* Continue at Seek…$")
        for reason, question, button, outcome in [
            ("", "2 dead letters", "Cancel", "^$"),
            ("l & m", "1 dead letter", "Replay", r"^Replayed 1 event\.$"),
            ("", "1 dead letter", "Replay", r"^Replayed 1 event\. Skipped 1, "),
        ]:
            self.browser.fill("[name=reason]", reason)
            self.browser.press("main button", "Replay")
            self.browser.wait_for_text("dialog", rf"^Replay {question}\?")
            self.browser.press("dialog button", button)
            self.browser.wait_for_text("dialog", "^$")
            self.browser.wait_for_text(".replay-form .answer", outcome)
        self.browser.press("main button", "Replay")
        self.browser.wait_for_text(".replay-form .answer", "^All dead letters that match were replayed before")
        claim = self.send("POST", "/v1/groups/mailer/claim")
        self.assertEqual([event["data"] for event in claim["events"]], ["full & more", "unknown"])

    def test_a_kafka_group_shows_its_lags_and_a_topic_its_partitions(self) -> None:
        self.cluster.wait_for_level()
        self.send("PUT", "/v1/topics/clicks", {"partitions": 3})
        self.send("POST", "/v1/batch", {"publish": [{"topic": "clicks", "key": key, "data": 1} for key in "aaab"]})
        name = f"spark/{MARKUP} 100%"
        login = {"sasl.mechanism": "PLAIN", "sasl.username": "root", "sasl.password": self.admin}
        group = {"group.id": name, "enable.auto.commit": False}
        consumer = Consumer({"bootstrap.servers": self.kafka, "security.protocol": "SASL_PLAINTEXT", **group, **login})
        self.addCleanup(consumer.close)
        consumer.commit(offsets=[TopicPartition("clicks", 1, 1), TopicPartition("clicks", 2, 0)], asynchronous=False)
        self.enter(self.admin, "groups")
        self.browser.wait_for_text("table.groups", f"{name} Empty Kafka group with 0 members .*3 events")
        self.browser.press("table.groups a", name)
        self.browser.wait_for_text(".chosen-group", f"Offsets of {name} No member.* clicks 1 1 2 clicks 2 0 1$")
        consumer.subscribe(["clicks"])
        wait_until(lambda: (consumer.poll(0.1), consumer.assignment())[1], 30, "the consumer has joined")
        self.browser.wait_for_text(".chosen-group", "1 member.* clicks 1 1 2 clicks 2 0 1 clicks 0 none 0$")
        self.browser.run("location.hash = 'topics/clicks'")
        self.browser.wait_for_text("[aria-label=Events]", "4 events in 3 partitions.* clicks 2:0 .* clicks 1:2 ")

    def test_only_the_transaction_that_was_shown_is_aborted(self) -> None:
        self.cluster.wait_for_level()
        name = f"job/../{MARKUP} 100%&"
        producer = open_transaction(self.cluster, name, "results", ["one"])
        open_transaction(self.cluster, "other", "results", ["one"])
        self.enter(self.cluster.create_token("jobs", "txn:job*"), "groups")
        self.browser.wait_for_text(".transactions tbody", rf"^{name} open \d+ \w+ 15 min 1 record, \d+ bytes Abort…$")
        self.browser.press(".transactions button", "Abort")
        self.browser.wait_for_text("dialog", rf"^Abort the transaction of {name}\?")
        producer.commit_transaction(BOUND_S)
        producer.begin_transaction()
        stage(producer, "results", ["two", "three"])
        self.browser.wait_for_text(".transactions tbody", " 2 records")
        self.browser.press("dialog button", "Abort")
        self.browser.wait_for_text(".aborted", "^Abort failed")
        self.assertEqual(["409" in one for one in self.browser.complaints()], [True])
        self.browser.press(".transactions button", "Abort")
        self.browser.press("dialog button", "Abort")
        self.browser.wait_for_text("[aria-label=Transactions]", f"No transaction is open. .* {name} was aborted.$")
        self.assertEqual(self.browser.run("return document.images.length"), 0)
        self.assertEqual([one["id"] for one in self.send("GET", "/v1/transactions")["transactions"]], ["other"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
