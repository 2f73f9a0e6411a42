#!/usr/bin/env python3
"""The commands for keys, compaction, defaults of patterns, webhook settings and tokens in URLs, with a real broker."""

import json
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient
from cluster import Cluster, binary, spawn, wait_until
from command_case import CommandCase
from mirroring import check_equal, mirror_once, stored
from push_endpoint import OK, Endpoint

TOMBSTONE = "application/vnd.weir.tombstone"


class Compacted(CommandCase):
    """Each test has a compacted topic with the offsets 1 (a), 3 (b) and 5 (the tombstone of c)."""

    options: tuple[str, ...] = ()

    @classmethod
    def setUpClass(cls) -> None:
        cls.start_broker(*cls.options)

    def setUp(self) -> None:
        super().setUp()
        self.weir("topic", "create", self.topic, "--compact")
        self.publish(["a0", "a1", "b2", "b3", "c4"])
        self.cursor_of_c = self.ask(200, "GET", f"/v1/keys/{self.topic}", key="c")["cursor"]
        self.assertEqual(self.weir("key", "rm", self.topic, "c"), f"{self.topic} 5 deleted c\n")
        self.run_weir(["purge"], 0)

    def sub(self, *words: str) -> list[str]:
        return self.weir("sub", self.topic, *words).replace(f"{self.topic} ", "").splitlines()


class Keys(Compacted):
    def test_a_key_is_read_until_it_is_deleted(self) -> None:
        self.assertEqual(self.weir("key", "get", self.topic, "b"), f'{self.topic} 3 b "b3"\n')
        self.weir_error("key", "get", self.topic, "c")
        self.weir_error("key", "rm", self.topic, "", code=2)
        removals = [self.weir_json("key", "rm", self.topic, "b", "--id", "d-1")[0] for _ in range(2)]
        self.assertEqual([(one["offset"], one["duplicate"]) for one in removals], [(6, False), (6, True)])
        self.weir_error("key", "get", self.topic, "b")

    def test_event_rm_removes_by_offset_and_by_key_and_spares_the_latest_of_a_compacted_key(self) -> None:
        self.assertIn("latest", self.weir_error("event", "rm", self.topic, "3"))
        lines = "".join(json.dumps({"key": "ann" if n % 600 else "bob", "data": n}) + "\n" for n in range(1203))
        self.weir("pub", "chat", "--content-type", "application/x-ndjson", stdin=lines)
        self.assertEqual(
            self.weir("event", "rm", "chat", "--key", "ann", "--dry-run"), "chat: would remove 1200 events\n"
        )
        self.assertEqual(self.weir("event", "rm", "chat", "--key", "ann"), "chat: removed 1200 events\n")
        self.assertEqual([self.weir_json("event", "rm", "chat", "600")[0]["removed"] for _ in range(2)], [1, 0])
        self.assertIn("has removed it", self.weir_error("get", "chat", "600"))
        self.assertEqual(self.weir("sub", "chat", "--from", "0", "--until", "latest", "-o", "raw"), "0\n1200\n")

    def test_sub_and_get_print_what_passes_a_filter(self) -> None:
        events = [
            {"key": f"k {n % 4}", "headers": {"status": ["paid", "a+b: ü", "7"][n % 3]}, "data": n} for n in range(12)
        ]
        self.broker.client.publish_lines("payments", events)
        terms = ["--key", "k 0", "--key", "k 1", "--header", "Status:a+b: ü", "--header", "status:7", "-o", "raw"]
        for verb, *words in (["sub", "--from", "earliest", "--until", "latest"], ["get", "--count", "9"]):
            self.assertEqual(self.weir(verb, "payments", *words, *terms).split(), ["1", "4", "5", "8"])
        self.assertEqual(self.weir("sub", "payments", "--order", "desc", *terms).split(), ["8", "5", "4", "1"])

    def test_a_delete_creates_no_topic(self) -> None:
        self.assertIn("topic 'profils' not found", self.weir_error("key", "rm", "profils", "erika"))
        self.refused(404, "not-found", "DELETE", "/v1/keys/profils", key="erika", id="d-1")
        self.refused(404, "not-found", "GET", "/v1/topics/profils")

    def test_a_key_may_be_the_name_of_a_command(self) -> None:
        self.weir("pub", "key", "key", "--key", "rm")
        self.assertEqual(self.weir("key", "get", "key", "rm"), "key 0 rm key\n")

    def test_raw_output_has_the_published_bytes(self) -> None:
        text = '{\n  "n": 1.0\r\n}\n'
        self.weir("pub", self.topic, text, "--key", "k &=ü")
        self.weir("pub", self.topic, "no key")
        self.assertEqual(self.weir("key", "get", self.topic, "k &=ü", "-o", "raw"), text)
        self.assertEqual(self.weir("key", "get", self.topic, "-o", "raw"), "no key")

    def test_sub_passes_holes_and_shows_tombstones(self) -> None:
        self.assertEqual(self.sub("--from", "earliest", "--count", "3"), ['1 - "a1"', '3 - "b3"', "5 - (deleted: c)"])
        self.assertEqual(self.sub("--group", self.group, "--count", "3"), ['1 - "a1"', '3 - "b3"', "5 - (deleted: c)"])

    def test_sub_prints_the_state_and_resumes_with_the_changes_after_a_restart(self) -> None:
        log = self.cluster.folder / "sub.log"
        sub = spawn([binary(), "sub", self.topic, "--from", "state", "--count", "3"], log, self.environment())
        self.addCleanup(sub.wait)
        self.addCleanup(sub.kill)
        wait_until(lambda: '"b3"' in log.read_text(), 60, log.read_text)
        self.broker.restart()
        self.weir("key", "rm", self.topic, "a", "--id", "d-1", "--timeout", "60")
        wait_until(lambda: sub.poll() is not None, 60, log.read_text)
        events = [line.partition(" ")[2] for line in log.read_text().splitlines() if line.startswith(self.topic)]
        self.assertEqual((sub.returncode, events), (0, ['1 a "a1"', '3 b "b3"', "6 a (deleted: a)"]))
        self.assertNotIn("gap", log.read_text())

    def test_get_says_that_an_offset_was_compacted(self) -> None:
        for form in ("table", "raw"):
            said = self.weir_error("get", self.topic, "2", "-o", form)
            self.assertEqual(said, f"weir: {self.topic} has no event 2; 'weir event rm' or compaction has removed it\n")
            self.assertIn("its next offset is 6", self.weir_error("get", self.topic, "6", "-o", form))
        self.assertEqual(self.weir("get", self.topic, "1", "-o", "raw"), '"a1"')
        self.assertEqual(self.weir("get", self.topic, "5"), f"{self.topic} 5 - (deleted: c)\n")

    def test_printed_tombstones_can_be_published_again(self) -> None:
        lines = self.weir("sub", self.topic, "--from", "earliest", "--count", "3", "-o", "ndjson")
        self.run_weir(["pub", "copy", "--lines", "--content-type", "application/x-ndjson"], 0, lines)
        self.assert_has(self.stored("copy")[2], key="c", tombstone=True)

    def test_a_mirror_copies_tombstones_and_passes_holes(self) -> None:
        target = self.enterContext(Cluster(1))
        for key in ("a", None):
            ran = mirror_once(self.topic, self.cluster, target)
            self.assertEqual((ran.returncode, ran.stderr), (0, ""))
            check_equal(stored(self.cluster, self.topic), stored(target))
            if key:
                self.weir("key", "rm", self.topic, key)
        self.assertEqual([event.get("tombstone") for event in stored(target)], [None, None, True, True])

    def test_a_mirror_from_the_state_copies_the_live_keys_and_then_changes(self) -> None:
        target = self.enterContext(Cluster(1))
        self.publish(["a6"])
        for expected in ([("b", None), ("a", None)], [("b", None), ("a", None), ("b", True)]):
            ran = mirror_once(self.topic, self.cluster, target, "--start", "state")
            self.assertEqual((ran.returncode, ran.stderr), (0, ""))
            self.assertEqual([(event["key"], event.get("tombstone")) for event in stored(target)], expected)
            self.weir("key", "rm", self.topic, "b")

    def test_sub_resumes_in_the_middle_of_the_state(self) -> None:
        self.publish(["d6", "d7"])
        [first] = self.weir_json("sub", self.topic, "--from", "state", "--count", "1")
        self.assertRegex(first["cursor"], r"\.s\d+_\d+$")
        self.assertEqual(self.sub("--from", f"after:{first['cursor']}", "--count", "2"), ['3 - "b3"', '7 - "d7"'])

    def test_push_sends_a_tombstone_as_its_type_without_a_body(self) -> None:
        endpoint = self.enterContext(Endpoint(lambda _: OK, None))
        self.addCleanup(endpoint.shutdown)
        log = self.cluster.folder / "push.log"
        push = spawn([binary(), "push", self.topic, endpoint.url, "--group", self.group], log, self.environment())
        self.addCleanup(push.wait)
        self.addCleanup(push.kill)
        wait_until(lambda: len(endpoint.accepted()) >= 3, 60, log.read_text)
        sent = {one.headers["weir-key"]: (one.headers["content-type"], one.body) for one in endpoint.accepted()}
        self.assertEqual((sorted(sent), sent["c"]), (["a", "b", "c"], (TOMBSTONE, b"")))


class RemovedTombstones(Compacted):
    options = ("--compact-tombstones", "1s")

    def test_only_who_needed_one_gets_a_gap(self) -> None:
        def is_removed() -> bool:
            self.ask(200, "POST", "/v1/cluster/purge")
            return len(self.stored()) == 2

        wait_until(is_removed, 60, "the tombstone is removed", every_s=0.2)
        self.assertIn("compaction has removed it", self.weir_error("get", self.topic, "5"))
        self.publish(["d6"])
        self.assertEqual(self.sub("--from", "earliest", "--count", "3"), ['1 - "a1"', '3 - "b3"', '6 - "d6"'])
        after = f"after:{self.cursor_of_c}"
        output, messages = self.run_weir(["sub", self.topic, "--from", after, "--count", "1"], 1)
        self.assertEqual(output, f'{self.topic} 6 - "d6"\n')
        self.assertRegex(messages, "^gap: .*(compact|tombstone)")
        ran = mirror_once(self.topic, self.cluster, self.enterContext(Cluster(1)), "--start", after)
        self.assertEqual(ran.returncode, 1, ran)
        self.assertIn("--skip-gaps", ran.stderr)


class Settings(CommandCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.start_broker()

    def rows(self, *words: str) -> list[str]:
        return [" ".join(line.split()) for line in self.weir("topic", *words).splitlines()]

    def test_a_pattern_has_defaults_and_removing_it_keeps_its_topics(self) -> None:
        self.weir("pub", "a/b", "x")
        self.assertEqual(self.rows("create", "a/**", "--compact"), ["PATTERN SETTING VALUE", "a/** compact true"])
        self.weir_error("topic", "create", "a/**", "--no-compact")
        both = ["PATTERN SETTING VALUE", "a/** retention.age 7d", "a/** compact true"]
        self.assertEqual(self.rows("set", "a/**", "--retention-age", "7d"), both)
        self.assertEqual((self.rows("info", "a/**"), self.rows("defaults")), (both, both))
        self.assertEqual([one["pattern"] for one in self.weir_json("topic", "defaults")], ["a/**"])
        self.assertLessEqual({"retention.age 7d default", "compact true default"}, set(self.rows("info", "a/b")))
        self.assertIn("compact false topic", self.rows("set", "a/b", "--no-compact"))
        self.assertIn("compact true default", self.rows("set", "a/b", "--compact=default"))
        self.assertEqual(
            self.rows("rm", "a/**"), ["the defaults of a/** are removed; its topics and their events stay"]
        )
        self.assertEqual(self.weir_json("topic", "defaults"), [])
        self.assertEqual(self.weir("get", "a/b", "0"), "a/b 0 - x\n")

    def test_webhook_settings_are_set_shown_and_reset(self) -> None:
        wanted = {
            "id_from": "form:sid",
            "id_reuse": "duplicate",
            "status": "200",
            "body": "verbatim",
            "query": "ignore",
        }
        options = {f"--{name.replace('_', '-')}": value for name, value in wanted.items()}
        shown = self.rows("create", "hooks", *(f"{option}={value}" for option, value in options.items()))
        self.assertEqual(shown[-5:], [f"{name} {value} topic" for name, value in wanted.items()])
        self.assertRegex(self.rows("set", "hooks", *(f"{option}=default" for option in options))[-1], "^dedup ")
        for option in ("--status=201", "--compact=maybe"):
            self.assertIn(option[2:].partition("=")[0], self.weir_error("topic", "set", "hooks", option))

    def test_pub_tells_a_duplicate_from_a_new_event_if_both_get_200(self) -> None:
        self.weir("topic", "create", "plain", "--status", "200")
        results = [self.weir_json("pub", "plain", "x", "--id", "1")[0] for _ in range(2)]
        self.assertEqual([one["duplicate"] for one in results], [False, True])


class Tokens(CommandCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.start_broker()
        cls.cluster.show_token(cls.cluster.create_token("admin", "admin"))

    def test_defaults_need_a_right_for_the_whole_pattern(self) -> None:
        self.weir("topic", "create", "secret/**", "--compact")
        file = str(self.cluster.folder / "shop.token")
        self.run_weir(["token", "create", "shop", "--allow", "topic:shop/*", "--out", file], 0)
        self.weir("topic", "create", "shop/*", "--compact", "--token-file", file)
        for pattern in ("shop/**", "*/*", "**", "secret/**"):
            for verb in (["create", "--compact"], ["set", "--compact"], ["info"], ["rm"]):
                self.assertIn("shop", self.weir_error("topic", *verb, pattern, "--token-file", file))
        listed = self.weir_json("topic", "defaults", "--token-file", file)
        self.assertEqual([one["pattern"] for one in listed], ["shop/*"])

    def test_only_a_token_that_is_made_for_it_is_accepted_in_a_url(self) -> None:
        anybody = BrokerClient(self.broker.http_port)
        self.addCleanup(anybody.close)
        for name, options, status in (("hook", ["--in-url"], 201), ("plain", [], 401)):
            token = json.loads(self.weir("token", "create", name, "--allow", "pub:hooks", "-o", "json", *options))
            self.assertEqual(anybody.publish("hooks", "x", access_token=token["token"]).status, status)
        self.assertRegex(self.weir("token", "ls"), r"\nhook .* pub:hooks \(also in URLs\)\nplain .* pub:hooks\n")


if __name__ == "__main__":
    unittest.main()
