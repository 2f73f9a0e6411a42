#!/usr/bin/env python3
"""`weir apply` (docs/guides/deploying.md). WEIR_SEED replays the random files, and WEIR_APPLIED_TOPICS sets the size of
the large one."""

import hashlib
import json
import os
import pty
import random
import re
import subprocess
import sys
import threading
import time
import tomllib
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path[:0] = [str(ROOT / "tests/support"), str(ROOT / "clients/python")]
import weir  # noqa: E402  (the path comes first)
from cluster import LOOPBACK, TIME_FACTOR, Cluster, binary, free_ports, wait_until  # noqa: E402
from command_case import CommandCase  # noqa: E402
from secrets_in_output import new_token  # noqa: E402


def digest_of(token: str) -> str:
    return hashlib.sha256(token.encode()).hexdigest()


def toml_of(declared: dict) -> str:
    """Takes {(section, name): {member: value}}."""
    return "".join(
        f'[{section}."{name}"]\n' + "".join(f"{member} = {json.dumps(value)}\n" for member, value in members.items())
        for (section, name), members in declared.items()
    )


class ApplyCase(CommandCase):
    def apply(self, text: str, *flags: str, code: int = 0) -> tuple[str, str]:
        return self.run_weir(["apply", "-", *flags], code, text)

    def results(self, text: str, *flags: str) -> list[str]:
        return [json.loads(line)["result"] for line in self.apply(text, "-o", "json", *flags)[0].splitlines()]

    def printed(self) -> str:
        return self.weir("apply", "--print")

    def get(self, path: str) -> dict:
        response = self.broker.client.get(path)
        self.assertEqual(response.status, 200, repr(response))
        return response.json()

    def add_events(self, topic: str, count: int) -> None:
        for _ in range(count):
            self.assertEqual(self.broker.client.publish(topic, "1").status, 201)

    def pass_retention(self) -> None:
        """Waits until retention has acted on all that was set before."""
        self.apply("[topics.witness]\nretention.count = 1\n")
        self.add_events("witness", 2)
        wait_until(lambda: self.get("/v1/topics/witness")["events"] == 1, 30, "retention acts", 0.05)


class Files(ApplyCase):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()
        cls.cluster.show_token(cls.cluster.create_token("ops", "admin"))

    def test_each_setting_is_set_printed_and_reset(self):
        text = f"""
            [topics."all/één"]
            retention = {{ age = "168h", bytes = "1GiB", count = 1_000 }}
            dedup = "forever"
            compact = false
            expire = "off"
            copied_ids = "keep"
            lines = "data"
            id_from = ["header:X-A", "json:/b"]
            keep = "x-a, x-b"
            id_reuse = "duplicate"
            status = 200
            body = "verbatim"
            query = "ignore"
            id_join = "escaped"
            partitions = 3
            kafka_configs.min.compaction.lag.ms = 60000
            [topics."all/+/x"]
            quota = {{ bytes = "1MiB", tenant = 2 }}
            [groups.all]
            pattern = "all/**"
            from = 2020-01-01T00:00:00Z
            order = "key"
            lanes = 7
            [tokens.all]
            allow = ["sub:all/**", "metrics"]
            expires = 2090-01-01T00:00:00+01:00
            in_url = true
            rate = "5/s"
            byte_rate = "1KiB/s"
            digest = "{digest_of(new_token("all"))}"
        """
        before = self.printed()
        dry = self.apply(text, "--dry-run", "--create-tokens")
        self.assertEqual(self.printed(), before)
        self.assertEqual(self.apply(text, "--create-tokens"), (dry[0].replace(" would be ", " "), dry[1]))
        self.assertEqual(dry[0].splitlines()[:2], ["topic all/één would be created", "topic all/*/x would be created"])
        self.assertEqual(self.results(text), ["unchanged"] * 4)
        self.assertEqual(set(self.results(self.printed())), {"unchanged"})
        self.assertEqual(len(tomllib.loads(self.printed())["topics"]["all/één"]), 15)

        bare = "\n".join(re.findall(r"(?m)^ *((?:\[|pattern|order|allow|digest).*)", text))
        output, _ = self.apply(bare, "--yes")
        self.assertIn("group all changed lanes: 7 -> 256\n", output)
        printed = tomllib.loads(self.printed())
        self.assertEqual(printed["topics"]["all/één"], {"partitions": 3})
        self.assertEqual(printed["topics"]["all/*/x"], {})
        self.assertEqual(printed["tokens"]["all"], {"allow": ["sub:all/**", "metrics"]})

    def test_a_bad_file_names_its_line_and_changes_nothing(self):
        token = new_token("leaked")
        before = self.printed()
        for line, wrong in [
            (3, "[topic.a]"),
            (3, "[topics.a.b]"),
            (3, '[topics."a//b"]'),
            (3, "[topics.first]"),
            (4, '[topics."a/*"]\n[topics."a/+"]'),
            (4, "[topics.a]\nretention.agee = 1"),
            (4, "[topics.a]\ncompact = 'yes'"),
            (4, "[topics.a]\ndedup = “1h”"),
            (5, "[topics.a]\ncompact = true\ndedup = 'soon'"),
            (4, "[topics.'a/*']\npartitions = 2"),
            (3, "[groups.a]"),
            (5, "[groups.a]\npatterns = ['a']\ncursor = 'latest'"),
            (5, "[groups.a]\npatterns = ['a']\nmax_deliveries = '5'"),
            (5, "[groups.a]\npatterns = ['a']\norder = 'time'"),
            (4, "[groups.a]\npatterns = ['**/a']"),
            (3, "[tokens.a]\nallow = ['metrics']"),
            (4, f"[tokens.a]\nallow = ['all']\ndigest = '{'1' * 64}'"),
            (5, "[tokens.a]\nallow = ['metrics']\nexpires = '90d'"),
            (5, f"[tokens.a]\nallow = ['metrics']\ndigest = '{token}'"),
            (5, f"[tokens.a]\nallow = ['metrics']\nexpires = 2001-01-01\ndigest = '{'1' * 64}'"),
            (5, "[groups.a]\npatterns = ['a']\nmax_deliveries = 5"),
            (4, "[topics.a]\ncopied_ids = 'yes'"),
            (4, "[topics.a]\nlines = 'json'"),
            (4, "[topics.'a/*']\nquota = {}"),
            (4, "[topics.a]\n" + "a." * 100_000 + "a = 1"),
            (4, "[topics.a]\na = " + "{a=" * 200 + "1" + "}" * 200),
            (3, f"[tokens.{token}]\nallow = ['metrics']"),
        ]:
            output, message = self.apply(f"[topics.first]\ndedup = '1h'\n{wrong}\n", "--create-tokens", code=2)
            self.assertRegex(output + message, rf"\Aweir: standard input line {line}: ", wrong)
            self.assertNotIn(token[-20:], message)
            self.assertNotRegex(message, "null|duration such as 12h", "a file can have neither")
        self.assertEqual(self.printed(), before)

    def test_what_the_cluster_would_refuse_changes_nothing(self):
        self.apply("[topics.three]\npartitions = 3")
        before = self.printed()
        admin = digest_of(self.broker.client.token)
        for wrong, why in [
            ("[topics.three]\npartitions = 2", "never falls"),
            ("[topics.three]\nexpire = '1h'", "cannot both expire"),
            ("[groups.a]\npattern = 'a'\nmax_deliveries = 1\ndead_letter = 'a'", "dead letters"),
            (f"[tokens.revoked]\nallow = ['metrics']\ndigest = '{'1' * 64}'", "needs --create-tokens"),
            (f"[tokens.ops]\nallow = ['admin']\ndigest = '{'1' * 64}'", "another secret"),
            (f"[tokens.ops]\nallow = ['metrics']\ndigest = '{admin}'", "must store an admin"),
        ]:
            self.assertIn(why, self.apply(f"[topics.first]\ndedup = '1h'\n{wrong}", "--yes", code=1)[1])
        self.assertEqual(self.printed(), before)

    def test_files_as_editors_save_them(self):
        text = '# Köln\n[topics."saved/a"]\t\ndedup = "1h" # why\n\n[groups.saved]\npatterns = [\n  "saved/a",\n]'
        self.apply(text)
        for saved in "\ufeff" + text, text.replace("\n", "\r\n") + "\r\n", text.replace('"', "'") + "\n\n":
            self.assertEqual(self.results(saved), ["unchanged"] * 2)
        output, message = self.apply("\n")
        self.assertEqual((output, message.splitlines()[0]), ("", "weir: the file declares nothing"))
        file = self.cluster.folder / "wide.toml"
        file.write_text(text, encoding="utf-16")
        self.assertIn("UTF-8", self.weir_error("apply", str(file), code=2))

    def test_changes_that_are_harmless_alone_need_consent_together(self):
        self.apply("[topics.'both/a']\nretention.count = 100")
        self.add_events("both/a", 3)
        text = "[topics.'both/*']\nretention.count = 1\n[topics.'both/a']\n"
        self.assertIn("topic both/a: deletes 2 events", self.apply(text, code=1)[1])
        # The reverse: alone, the pattern would delete them.
        self.apply("[topics.'both/a']")
        self.assertNotIn("deletes", self.apply(f"{text}retention.count = 3")[1])
        self.pass_retention()
        self.assertEqual(self.get("/v1/topics/both/a")["events"], 3)

    def test_a_topic_gets_partitions_as_its_pattern_stops_expiring(self):
        self.apply("[topics.'ending/*']\nexpire = '1h'\n[topics.'ending/a']")
        text = "[topics.'ending/a']\npartitions = 2\nretention.age = '1d'\n[topics.'ending/*']"
        self.assertEqual(self.results(text, "--yes") + self.results(text), ["changed"] * 2 + ["unchanged"] * 2)

    def test_two_machines_apply_one_file_at_once(self):
        declared = {("topics", f"twice/{n}"): {"dedup": "1h"} for n in range(40)}
        declared["groups", "twice"] = {"patterns": ["twice/*"], "from": "latest"}
        declared["tokens", "twice"] = {"allow": ["metrics"], "digest": digest_of(new_token("twice"))}
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda _: self.apply(toml_of(declared), "--create-tokens"), range(2)))
        self.assertEqual(set(self.results(toml_of(declared))), {"unchanged"})

    def test_a_kafka_config_that_keeps_history_is_lowered_only_with_consent(self):
        table = "[topics.lagged]\ncompact = true\n"
        lag, tombstones = "kafka_configs.min.compaction.lag.ms = ", "kafka_configs.delete.retention.ms = "
        kept = f"{table}{lag}604800000\n{tombstones}604800000\n"
        self.apply(kept)
        for lower, name in [
            (f"{table}{tombstones}604800000", "min.compaction.lag.ms"),
            (f"{table}{tombstones}604800000\n{lag}1000", "min.compaction.lag.ms"),
            (f"{table}{lag}604800000", "delete.retention.ms"),
        ]:
            self.assertRegex(self.apply(lower, code=1)[1], f"(?s)topic lagged: a lower {name}.*needs --yes")
        self.assertEqual(self.results(kept), ["unchanged"])
        longer = kept.replace("604800000", "704800000") + "kafka_configs.max.message.bytes = 1000"
        self.assertEqual(self.results(longer) + self.results(table, "--yes"), ["changed"] * 2)

    def test_more_partitions_need_consent(self):
        self.apply("[topics.spread]\npartitions = 2")
        self.assertRegex(self.apply("[topics.spread]\npartitions = 3", code=1)[1], "(?s)sends keys to other.*--yes")
        self.assertEqual(
            self.results("[topics.spread]") + self.results("[topics.spread]\npartitions = 2"), ["unchanged"] * 2
        )
        self.assertEqual(self.results("[topics.spread]\npartitions = 3", "--yes"), ["changed"])

    def test_a_check_fails_while_the_cluster_differs(self):
        text = "[topics.drift]\ndedup = '1h'"
        self.assertEqual(self.apply(text, "--check", code=1)[0], "topic drift would be created\n")
        self.apply(text)
        self.assertEqual(self.apply(text, "--check")[0], "topic drift unchanged\n")
        self.weir("topic", "set", "drift", "--dedup", "30m")
        self.assertEqual(self.apply(text, "--check", code=1)[0], "topic drift would be changed dedup: 30m -> 1h\n")
        self.assertIs(json.loads(self.apply(text, "--dry-run", "-o", "json")[0])["dry_run"], True)
        self.assertEqual(self.get("/v1/topics/drift")["settings"]["dedup"], "30m")

    def test_tokens_and_groups_that_have_left_the_file_are_named(self):
        text = "[groups.left]\npattern = 'a'\n[tokens.left]\nallow = ['metrics']\n"
        text += f"digest = '{digest_of(new_token('left'))}'"
        self.assertNotIn("left", self.apply(text, "--create-tokens")[1])
        self.assertRegex(self.apply("[topics.a]")[1], r"groups are not in the file.* left\b.*\n.*tokens .* left\b")

    def test_a_token_is_made_offline(self):
        made = json.loads(self.weir("token", "generate", "offline", "-o", "json"))
        self.assertEqual(made["digest"], digest_of(made["token"]))
        self.assertNotIn("offline", self.printed())


class OwnBroker(ApplyCase):
    def start(self, *options: str) -> None:
        self.cluster = self.enterContext(Cluster(1, start=False))
        self.broker = self.cluster["n1"]
        self.broker.extra = [*self.broker.extra, *options]
        self.cluster.start_all()
        self.cluster.wait_for_leader()
        self.cluster.wait_for_level()


class Lockouts(OwnBroker):
    def setUp(self):
        self.start()
        self.admin = new_token("ops")

    def declare(self, *tokens: tuple[str, str, str], code: int = 0) -> str:
        """Takes the name, the right and the text of each."""
        declared = {("tokens", name): {"allow": [right], "digest": digest_of(text)} for name, right, text in tokens}
        return self.apply(toml_of(declared), "--create-tokens", code=code)[1]

    def test_the_first_admin_must_be_shown_to_work(self):
        self.assertIn("run this with the token", self.declare(("ops", "admin", self.admin), code=1))
        self.cluster.show_token(self.admin)
        self.assertIn("another name", self.declare(("admin", "admin", self.admin), code=1))
        self.assertIn("line break", self.declare(("ops", "admin", self.admin + "\n"), code=1))
        self.assertIn("run this with the token", self.declare(("ops", "admin", new_token("ops")), code=1))
        self.assertEqual(self.get("/v1/tokens")["tokens"], [])
        self.declare(("ops", "admin", self.admin))
        self.assertEqual(self.get("/v1/session")["name"], "ops")

    def test_a_token_cannot_be_renamed(self):
        self.cluster.show_token(self.admin)
        worker = new_token("worker")
        both = ("worker", "metrics", worker), ("billing", "metrics", worker)
        self.assertIn("digest of another token", self.declare(("ops", "admin", self.admin), *both, code=2))
        self.declare(("ops", "admin", self.admin), both[0])
        self.assertIn("cannot be renamed", self.declare(both[1], code=1))
        self.assertEqual([token["name"] for token in self.get("/v1/tokens")["tokens"]], ["ops", "worker"])

    def test_an_admin_is_replaced_with_the_token_of_the_new_one(self):
        self.cluster.show_token(self.admin)
        heir = new_token("heir")
        self.declare(("ops", "admin", self.admin))
        handover = ("ops", "metrics", self.admin), ("heir", "admin", heir)
        self.assertIn("an admin that stays", self.declare(*handover, code=1))
        self.declare(handover[1])
        self.cluster.show_token(heir)
        self.declare(*handover)


class Limits(OwnBroker):
    def assert_too_many(self, declared: dict, words: str) -> None:
        before = self.printed(), self.get("/v1/topics")["topics"]
        for flags in ["--dry-run"], []:
            self.assertIn(words, self.apply(toml_of(declared), "--create-tokens", *flags, code=1)[1])
        self.assertEqual((self.printed(), self.get("/v1/topics")["topics"]), before)

    def test_a_file_that_exceeds_a_table_changes_nothing(self):
        self.start()
        self.apply("[topics.'first/*']\nlines = 'data'")
        patterns = {("topics", f"p{n}/*"): {"dedup": "1h"} for n in range(256)}
        self.assert_too_many(patterns, "256 more patterns with defaults, but 1 of at most 256 are in use")
        self.assert_too_many({("topics", f"s{n}"): {"lines": "data"} for n in range(1025)}, "settings for senders")
        self.assert_too_many({("groups", f"acme.{n}"): {"pattern": "a"} for n in range(1025)}, "begin with 'acme.'")
        patterns.popitem()
        self.assertEqual(self.results(toml_of(patterns)), ["created"] * 255)

    def test_a_dry_run_says_what_it_needs_of_the_tables_that_take_long_to_fill(self):
        self.start()
        self.cluster.show_token(self.cluster.create_token("ops", "admin"))
        for path, body, expected in [
            ("tokens/new", {"allow": ["metrics"]}, ("tokens", 1, 10_000)),
            ("groups/new", {"pattern": "a"}, ("groups", 0, 10_000)),
            ("topics/new", {"kafka_configs": {"max.message.bytes": 9}}, ("bytes of Kafka's configs", 0, 16 << 20)),
        ]:
            (use,) = self.broker.client.request("PUT", f"/v1/{path}?dry_run=1", json.dumps(body)).json()["capacity"]
            self.assertEqual((use["of"], use["used"], use["limit"]), expected)
            self.assertGreater(use["needs"], 0)

    def test_a_file_that_exceeds_a_quota_of_topics_changes_nothing(self):
        self.start()
        self.add_events("t/ann/old", 1)
        quota = "[topics.'t/*/**']\nquota = { topics = 2, tenant = 2 }\n"
        fitting = "[topics.'t/ann/a']\n[topics.'t/bob/a']\n[topics.'t/bob/b']\n"
        message = self.apply(f"{quota}{fitting}[topics.'t/ann/b']", code=1)[1]
        self.assertIn("2 more topics in the quota of t/ann/**, but 1 of at most 2", message)
        self.assertEqual(self.results(quota + fitting), ["created"] * 4)
        self.assert_too_many({("topics", "t/bob/c"): {}, ("topics", "other"): {}}, "quota of t/bob/**")


class OtherBrokers(OwnBroker):
    def test_a_printed_file_has_every_topic_if_publishing_creates_none(self):
        self.start("--topics-auto-create", "false")
        self.apply("[topics.bare]")
        self.assertEqual(self.printed(), "[topics.bare]\n")

    def test_commands_say_which_topic_a_name_of_kafka_means(self):
        self.start("--kafka", f"{LOOPBACK}:{free_ports(1)[0]}")
        told = "Kafka's orders.new is orders/new here"
        self.assertIn(told, self.run_weir(["get", "orders.new", "0"], 1)[1])
        for text in [
            '[topics."orders.new"]',
            '[groups.a]\npatterns = ["orders.new"]',
            '[groups.a]\npattern = "a"\nmax_deliveries = 2\ndead_letter = "orders.new"',
        ]:
            self.assertIn(told, self.apply(text, "--dry-run")[1])
        for words in "topic create orders.new", "event rm orders.new --key k", "pub orders.new 1":
            self.assertIn(told, self.run_weir(words.split(), 0)[1])
        self.weir("pub", "orders.new", "2")
        self.weir("pub", "orders/new", "1")
        self.assertIn(told, self.run_weir(["topic", "info", "orders.new"], 0)[1], "both exist now")

    def test_dots_are_not_remarked_on_without_a_kafka_port(self):
        self.start()
        self.weir("topic", "create", "example.com")


class Large(ApplyCase):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()

    def requests(self) -> float:
        return sum(
            value for name, value in self.broker.metrics().items() if name.startswith("weir_http_requests_total")
        )

    def test_a_topic_costs_two_requests_and_a_terminal_shows_the_progress(self):
        count = int(os.environ.get("WEIR_APPLIED_TOPICS", "500"))
        file = self.cluster.folder / "large.toml"
        settings = {"retention.age": "7d", "retention.count": 1000}
        file.write_text(toml_of({("topics", f"large/{n}"): settings for n in range(count)}))
        terminal, its_end = pty.openpty()
        self.addCleanup(os.close, terminal)
        before, began = self.requests(), time.monotonic()
        with open(self.cluster.folder / "output", "w+") as output:
            command = subprocess.Popen([binary(), "apply", file], env=self.environment(), stdout=output, stderr=its_end)
            os.close(its_end)
            shown = b""
            with self.assertRaises(OSError):  # the end of a terminal's input
                while True:
                    shown += os.read(terminal, 65536)
            self.assertEqual(command.wait(), 0, shown[-500:])
            output.seek(0)
            self.assertEqual(output.read().count(" created\n"), count)
        print(f"{count} topics in {time.monotonic() - began:.1f} s", file=sys.stderr)
        self.assertRegex(shown.decode(), rf"checking \d+ of {count}.*applying \d+ of {count}")
        # Each connection also asks for the members.
        self.assertIn(self.requests() - before - 2 * count, range(100))


class RandomFiles(ApplyCase):
    TOPICS = ["r/a/x", "r/a/y", "r/b/x", "r/c"]
    PATTERNS = ["r/**", "r/a/*", "r/*/x"]
    TOPIC_SETTINGS = {
        "retention.count": [2, 3, 1000, "off"],
        "retention.age": ["1d", "30d"],
        "dedup": ["1h", "2d", "forever"],
        "compact": [False],
        "lines": ["data"],
    }

    @classmethod
    def setUpClass(cls):
        cls.start_broker()
        cls.cluster.show_token(cls.cluster.create_token("ops", "admin"))
        cls.digests = {name: digest_of(new_token(name)) for name in ("t1", "t2")}

    def draw_file(self, dice: random.Random) -> dict:
        def some(choices):
            return {name: dice.choice(values) for name, values in choices.items() if dice.random() < 0.35}

        declared = {("topics", name): some(self.TOPIC_SETTINGS) for name in self.TOPICS + self.PATTERNS}
        for name in "g1", "g2":
            declared["groups", name] = {
                "patterns": dice.sample(self.TOPICS + self.PATTERNS, dice.randint(1, 2)),
                **some({"from": ["earliest", "latest"]}),
                **dice.choice([{}, {"order": "key", "lanes": dice.choice([4, 256])}]),
                **dice.choice([{}, {"max_deliveries": dice.randint(1, 3), "dead_letter": "dead"}]),
            }
        for name, digest in self.digests.items():
            rights = dice.sample(["sub:r/**", "pub:r/c", "group:g1", "metrics"], dice.randint(1, 3))
            others = some({"rate": ["5/s", "9/s"], "expires": ["2090-01-01T00:00:00.000Z"]})
            declared["tokens", name] = {"allow": rights, "digest": digest, **others}
        return dict(dice.sample(list(declared.items()), dice.randint(1, 6)))

    def settings(self) -> dict:
        """What --print says, in the form of draw_file(), with sorted lists."""
        found = {}
        for section, things in tomllib.loads(self.printed()).items():
            for name, members in things.items():
                members |= {f"retention.{limit}": value for limit, value in members.pop("retention", {}).items()}
                found[section, name] = {
                    key: sorted(one) if isinstance(one, list) else one for key, one in members.items()
                }
        return found

    def limits_and_events(self) -> dict:
        topics = self.get("/v1/topics?prefix=r/")["topics"]
        return {row["topic"]: (row["in_force"]["retention"]["count"], row["events"]) for row in topics}

    def places(self) -> dict:
        return {row["group"]: (row["cursor"], row["unfinished"]) for row in self.get("/v1/groups")["groups"]}

    def use(self, dice: random.Random) -> None:
        """Publishes up to the limits, so that retention has nothing to do, and lets the groups work a little."""
        known = self.limits_and_events()
        for topic in dice.sample(list(known), min(len(known), 2)):
            limit, events = known[topic]
            self.add_events(topic, min(2, (1000 if limit == "off" else limit) - events))
        for group in self.places():
            claim = self.broker.client.request("POST", f"/v1/groups/{group}/claim?max=1000")
            while claim.status == 200:
                done = "lease={lease}&cursor={cursor}".format(**claim.json())
                self.broker.client.request("POST", f"/v1/groups/{group}/commit?{done}")
                claim = self.broker.client.request("POST", f"/v1/groups/{group}/claim?max=1000")
        for topic, (limit, events) in self.limits_and_events().items():
            self.add_events(topic, int((limit == "off" or events < limit) and dice.random() < 0.3))

    def is_within_limits(self) -> bool:
        return all(limit == "off" or events <= limit for limit, events in self.limits_and_events().values())

    def test_one_file_after_another(self):
        seed = int(os.environ.get("WEIR_SEED", "1"))
        dice = random.Random(seed)
        stopped = 0
        for number in range(40):
            declared = self.draw_file(dice)
            text = toml_of(declared)
            story = f"WEIR_SEED={seed}, file {number}:\n{text}"
            settings, events, places = self.settings(), self.limits_and_events(), self.places()
            line = [binary(), "apply", "-", "--create-tokens"]
            ran = subprocess.run(line, env=self.environment(), input=text, capture_output=True, text=True, check=False)
            # Without --yes, whatever it has done:
            self.assertTrue(self.is_within_limits(), story)
            for topic, (_, count) in events.items():
                self.assertEqual(self.limits_and_events()[topic][1], count, story)
            for group, (cursor, unfinished) in places.items():
                self.assertEqual(self.places()[group][0], cursor, story)
                self.assertGreaterEqual(self.places()[group][1], unfinished, story)
            if ran.returncode != 0:
                stopped += 1
                self.assertEqual((ran.returncode, ran.stdout, self.settings()), (1, "", settings), story + ran.stderr)
                self.assertIn("needs --yes", ran.stderr, story)
                self.apply(text, "--create-tokens", "--yes")
                wait_until(self.is_within_limits, 30, story, 0.05)
            for (section, name), members in declared.items():
                shown = {key: one for key, one in members.items() if key not in ("from", "digest")}
                settings[section, name] = {
                    key: sorted(one) if isinstance(one, list) else one for key, one in shown.items()
                }
                if not members and "*" not in name:
                    del settings[section, name]
            self.assertEqual(self.settings(), settings, story)
            self.assertEqual(set(self.results(text) + self.results(self.printed())), {"unchanged"}, story)
            self.use(dice)
        self.assertIn(stopped, range(3, 38), "both ways are taken")


class Deployment(ApplyCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        self.broker = self.cluster.follower()
        self.cluster.show_token(self.cluster.create_token("ops", "admin"))
        self.token = new_token("billing")
        self.servers = ",".join(broker.http_address for broker in self.cluster)
        self.stop = threading.Event()
        self.pool = self.enterContext(ThreadPoolExecutor(8))
        self.addCleanup(self.stop.set)

    def environment(self):
        return {**super().environment(), "WEIR_SERVER": self.servers}

    def release(self, topics: list[str], limit: int) -> str:
        group = {"patterns": topics, "from": "latest", "max_deliveries": limit, "dead_letter": "dead"}
        token = {"allow": ["group:billing", *(f"sub:{topic}" for topic in topics)], "digest": digest_of(self.token)}
        return toml_of({("groups", "billing"): group, ("tokens", "billing"): token})

    def start_worker(self, *topics: str):
        seen = []

        def work():
            with weir.Client(self.servers, token=self.token) as client:
                handle = lambda claim, _: seen.extend(event.data for event in claim)  # noqa: E731
                client.group("billing").run(handle, *topics, stop=self.stop, lease=2, wait=0.5)

        return seen, self.pool.submit(work)

    def start_command(self, name: str, *words: str):
        output = self.cluster.folder / name
        env = {**self.environment(), "WEIR_TOKEN": self.token}
        with open(output, "w") as file:
            process = subprocess.Popen(
                [binary(), *words, "-o", "ndjson"], env=env, stdout=file, stderr=subprocess.DEVNULL
            )
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return lambda: [json.loads(line)["data"] for line in output.read_text().split("\n")[:-1]], process

    def test_nobody_ends_and_nothing_is_skipped_although_the_leader_dies(self):
        self.apply(self.release(["orders"], 5), "--create-tokens")
        admin = self.enterContext(weir.Client(self.servers, token=self.broker.client.token, timeout=60 * TIME_FACTOR))
        published = []

        def publish(topic, count):
            for _ in range(count):
                published.append(f"{topic}-{len(published)}")
                admin.publish(topic, published[-1], id=published[-1])

        old, old_worker = self.start_worker("orders")
        old_command, command = self.start_command("worker", "sub", "orders", "--group", "billing")
        subscribed, subscriber = self.start_command("subscriber", "sub", "orders", "--from", "earliest")
        wait_until(lambda: publish("orders", 5) or (old and old_command() and subscribed()), 60, "all run", 0.05)

        leader = self.cluster.wait_for_leader()
        self.broker = self.cluster.others(leader)[0]
        deployment = self.pool.submit(self.apply, self.release(["orders", "refunds"], 8), "--timeout", "60")
        publish("orders", 3)
        leader.kill()
        publish("orders", 10)
        deployment.result()
        for _ in range(10):
            publish("refunds", 1)
            publish("orders", 1)

        new, new_worker = self.start_worker("refunds", "orders")
        wait_until(lambda: {*old, *old_command(), *new} == set(published), 60, "every event is handled", 0.05)
        orders = [value for value in published if value.startswith("orders")]
        wait_until(lambda: subscribed() == orders, 60, "the subscriber has all orders", 0.05)
        self.assertLessEqual({*old, *old_command()}, set(orders))
        self.assertEqual(
            [old_worker.done(), new_worker.done(), command.poll(), subscriber.poll()], [False, False, None, None]
        )
        self.assertEqual(self.get("/v1/groups/billing")["max_deliveries"], 8)


if __name__ == "__main__":
    unittest.main(verbosity=2)
