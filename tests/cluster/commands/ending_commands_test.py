#!/usr/bin/env python3
"""Topics and keys that end, quotas and pages: in the commands, and in the C++ client's BatchPublisher."""

import subprocess
import sys
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, Cluster, binary, wait_until
from command_case import CommandCase
from programs import Driver, drivers


class Commands(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()

    def start(self, *words):
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        process = self.enterContext(subprocess.Popen([binary(), *words], env=self.environment(), text=True, **pipes))
        self.addCleanup(process.kill)
        watchdog = threading.Timer(60 * TIME_FACTOR, process.kill)
        watchdog.start()
        self.addCleanup(watchdog.cancel)
        return process

    def closing(self):
        return [(event["data"], event.get("last", False)) for event in self.stored()]

    def test_sub_outlives_a_removal_and_ends_with_its_topic(self):
        self.weir("pub", self.topic, "a")
        sub = self.start("sub", self.topic, "--from", "earliest", "-o", "raw")
        self.assertEqual(sub.stdout.readline(), "a\n")
        self.weir("topic", "rm", self.topic)
        self.assertIn("was removed (deleted)", sub.stderr.readline())
        self.weir("pub", self.topic, "b", "--last")
        self.assertEqual((sub.stdout.read(), sub.wait()), ("b\n", 0))
        self.assertIn("closed", self.weir_error("pub", self.topic, "c"))
        self.assertIn("closed: ", self.weir("topic", "info", self.topic))

    def test_of_lines_that_come_slowly_the_last_one_closes(self):
        pub = self.start("pub", self.topic, "--lines", "--last")
        for count, lines in enumerate(("a\nb\n", "c\n"), 1):
            print(lines, end="", file=pub.stdin, flush=True)
            wait_until(lambda: len(self.stored()) == count, 30, "all lines but the latest")
        pub.stdin.close()
        self.assertEqual(pub.wait(), 0)
        self.assertEqual(self.closing(), [("a", False), ("b", False), ("c", True)])

    def test_lines_that_fill_their_batches_close_once(self):
        words = ("pub", self.topic, "--lines", "--last", "-q", "--id-template", "{line}")
        self.assertIn("2000 stored", self.run_weir(words, 0, "x\n" * 2000)[1])
        self.assertIn("2000 duplicates", self.run_weir(words, 0, "x\n" * 2000)[1])
        self.assertEqual(self.closing(), [("x", False)] * 1999 + [("x", True)])

    def test_broken_or_empty_input_closes_nothing(self):
        words = ("pub", self.topic, "--lines", "--last")
        self.assertIn("no line", self.weir_error(*words))
        self.run_weir([*words, "--content-type", "text/csv"], 1, 'a\n"open\n')
        self.assertEqual(self.closing(), [("a", False)])

    def test_a_key_ends_after_its_ttl(self):
        whole = ("--lines", "--content-type", "application/x-ndjson")
        self.weir("pub", self.topic, *whole, "--ttl", "1h", stdin='{"key":"bob","data":1}\n')
        self.weir("pub", self.topic, "here", "--key", "ann", "--ttl", "50ms")
        events = self.weir_json("sub", self.topic, "--from", "0", "--count", "3")
        self.assertEqual([event.get("ttl") for event in events], ["1h", "50ms", None])
        self.assert_has(events[2], key="ann", tombstone=True)

    def test_delayed_events_are_replaced_counted_and_listed(self):
        for text in "ab":
            self.weir("pub", self.topic, text, "--key", "k", "--delay", "1h", "--replace")
        self.assertRegex(self.weir("topic", "delayed", self.topic), r"\A\S+Z - k b\n\Z")
        numbers = [str(number) for number in range(250)]
        self.run_weir(("pub", self.topic, "--lines", "--delay", "2h"), 0, "\n".join(numbers))
        self.assertEqual([event["data"] for event in self.weir_json("topic", "delayed", self.topic)], ["b", *numbers])
        self.assertEqual(len(self.weir_json("topic", "delayed", self.topic, "--count", "101")), 101)
        self.assertIn("delayed events: 251", self.weir("topic", "info", self.topic))

    def test_get_pages_in_both_directions(self):
        self.publish(["a0", "b1", "a2", "b3", "a4"])

        def page(*words):
            output, messages = self.run_weir(("get", self.topic, *words), 0)
            return [int(line.split()[1]) for line in output.splitlines()], messages.split()[2:]

        for order, first, second in (("desc", [4, 3, 2], [1, 0]), ("asc", [0, 1, 2], [3, 4])):
            offsets, resume = page("--order", order, "--count", "3")
            self.assertEqual((offsets, page("--order", order, "--count", "3", *resume)), (first, (second, [])))
        self.assertEqual(page("--order", "desc")[0], [4])
        self.assertEqual(page("3", "--order", "desc", "--key", "a", "--count", "9")[0], [2, 0])

    def test_ascending_order_goes_with_a_group_and_an_end(self):
        self.publish([7])
        for words in (("--from", "0", "--until", "0"), ("--group", self.group, "--count", "1")):
            self.assertEqual(self.weir("sub", self.topic, "--order", "asc", "-o", "raw", *words), "7\n")
            self.weir_error("sub", self.topic, "--order", "desc", *words, code=2)

    def test_a_quota_is_set_shown_and_removed(self):
        pattern = "shops/*/**"
        self.weir("topic", "create", pattern, "--quota", "bytes=1KiB,topics=1,tenant=2")
        shown = self.weir("topic", "set", pattern, "--expire", "1h")
        self.assertRegex(shown, r"(?s)expire +1h.*quota.bytes +1024.*quota.topics +1.*quota.tenant +2")
        for tenant in ("ann", "bo"):
            self.weir("pub", f"shops/{tenant}/1", tenant)
        self.assertIn("Quota exceeded", self.weir_error("pub", "shops/ann/2", "x"))
        rows = [line.split() for line in self.weir("topic", "usage", pattern).splitlines()[1:]]
        self.assertEqual(rows, [["ann", "13", "1024", "1", "1"], ["bo", "12", "1024", "1", "1"]], "with text/plain")
        self.weir("topic", "create", "shops/bo/**", "--quota", "bytes=2KiB")
        used = {"tenant": "bo", "bytes": 12, "topics": 1, "quota": {"bytes": 2048, "topics": None}}
        self.assertEqual(self.weir_json("topic", "usage", pattern, "--tenant", "bo"), [used])
        self.weir("topic", "set", pattern, "--quota", "off")
        self.weir("pub", "shops/ann/2", "x")
        self.assertIn("no quota", self.weir_error("topic", "usage", pattern))

    def test_only_match_removes_the_topics_of_a_pattern(self):
        names = ["many/kept/1", *(f"many/{number}" for number in range(1200))]
        self.ask(201, "POST", "/v1/batch", {"publish": [{"topic": name, "data": 1} for name in names]})
        for verb in ("create", "rm", "create"):
            self.weir("topic", verb, "many/*")
        self.assertEqual(self.run_weir(("topic", "rm", "--match", "many/*"), 0)[0], "1200 topics removed\n")
        self.assertEqual(
            [row["topic"] for row in self.ask(200, "GET", "/v1/topics", prefix="many/")["topics"]], names[:1]
        )
        self.weir("topic", "info", "many/*")

    def test_bad_options_are_refused_before_anything_is_sent(self):
        before = self.broker.status()["position"]
        quotas = ("", "1GiB", "tenant=1", "topics=0", "topics=1,topics=2", "bytes=much", "events=1")
        for words in (
            *(("pub", "t", "x", "--key", "k", "--ttl", ttl) for ttl in ("", "0s", "30", "400d")),
            *(("pub", "t", "x", "--last", option, "1s") for option in ("--ttl", "--delay")),
            *(("topic", "create", "t/*", "--quota", quota) for quota in quotas),
            ("topic", "rm", "--match", "t"),
            ("get", "t"),
            ("get", "t", "--count", "0"),
            ("get", "t", "1", "--from", "2"),
        ):
            with self.subTest(words):
                self.weir_error(*words, code=2)
        self.assertEqual(self.broker.status()["position"], before)

    def queue(self, broker, events, timeout_s=30, **options):
        driver = Driver(drivers()["cpp"])
        self.addCleanup(driver.kill)
        connect = {"do": "connect", "server": broker.http_address, "timeout_ms": int(timeout_s * 1000 * TIME_FACTOR)}
        for command in ({**connect, **options}, {"do": "queue", "topic": self.topic, "events": events}):
            driver.send(command)
            result = driver.receive(60 * TIME_FACTOR)
        return result.get("error") or [outcome.get("error") for outcome in result["outcomes"]]

    def test_a_batch_publisher_sends_marks(self):
        for bad in ({"replace": True}, {"ttl_ms": 0}):
            self.assertEqual(self.queue(self.broker, [{"key": "k", **bad}]), "bad-argument")
        forged = {"text": "a", "key": "k", "ttl_ms": 3_600_000, "headers": {"$:weir-last": ""}}
        outcomes = self.queue(self.broker, [forged, {"text": "b", "last": True}, {"text": "c"}])
        self.assertEqual(outcomes, [None, None, "topic-closed"])
        self.assertEqual((self.closing(), self.stored()[0]["ttl"]), ([("a", False), ("b", True)], "1h"))

    def test_a_batch_publisher_waits_for_its_rate(self):
        cluster = self.enterContext(Cluster(1))
        broker = cluster["n1"]
        cluster.show_token(cluster.create_token("ops", "admin"))
        self.broker = broker
        token = self.run_weir(("token", "create", "slow", "--allow", "pub:**", "--rate", "10/s"), 0)[0].strip()
        for _ in range(2):
            self.assertEqual(self.queue(broker, [{"text": "x"}] * 10, token=token), [None] * 10)
        self.assertEqual(len(self.stored()), 20)


if __name__ == "__main__":
    unittest.main()
