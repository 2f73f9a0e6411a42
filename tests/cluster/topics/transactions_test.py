#!/usr/bin/env python3
"""What operators do with Kafka's transactions: routes, `weir txn` and metrics; purges, restarts and restores."""

import base64
import json
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from api_case import ApiCase, Json
from commands import weir
from broker_client import BrokerClient, payload
from cluster import wait_until
from command_case import CommandCase
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from purging import SMALL_FILES, found_in, found_on, weir_purge
from transacting import BOUND_S, TIMEOUT_MS, client_settings, open_transaction, stage, with_kafka

ONE, ALL = "/v1/transaction", "/v1/transactions"


class Operating(CommandCase):
    def setUp(self) -> None:
        super().setUp()
        self.cluster = self.enterContext(with_kafka(1))
        (self.broker,) = self.cluster

    def begin(self, name: str) -> Producer:
        return open_transaction(self.cluster, name, self.topic, ["one", "two"])

    def listed(self) -> list[Json]:
        return self.ask(200, "GET", ALL)["transactions"]

    def metrics(self) -> dict[str, float]:
        return {name.removeprefix("weir_transactions_"): value for name, value in self.broker.metrics().items()}

    def test_a_transaction_is_shown_until_it_commits(self) -> None:
        producer = self.begin("billing-1")
        consumer = Consumer(client_settings(self.cluster) | {"group.id": "billing"})
        self.addCleanup(consumer.close)
        offsets = [TopicPartition(self.topic, 0, 0)]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), BOUND_S)
        (row,) = self.listed()
        self.assert_has(row, id="billing-1", state="open", records=2, timeout_ms=TIMEOUT_MS, partitions="missing")
        shown = self.ask(200, "GET", ONE, id="billing-1")
        self.assert_has(shown, partitions=[{"topic": self.topic, "partition": 0}], groups=["billing"])
        line = rf"\nbilling-1 +open +{row['number']} +\w+ +15m +2 .*\n"
        self.assertRegex(self.weir("txn", "ls"), line + "$")
        self.assertRegex(self.weir("txn", "show", "billing-1"), rf"{line}.*\n{self.topic} +0\n.* group billing\n$")
        self.assert_has(self.weir_json("txn", "show", "billing-1")[0], begun=row["begun"])
        self.assertEqual(len(json.loads(self.weir("txn", "ls", "-o", "json"))["transactions"]), 1)
        self.assert_has(self.metrics(), open=1, publishing=0, staged_bytes=row["bytes"], weir_transactional_ids=1)
        age_s = self.metrics()["oldest_age_seconds"]
        wait_until(lambda: self.metrics()["oldest_age_seconds"] > age_s, 30, "it ages on an idle broker", 0.05)

        producer.commit_transaction(BOUND_S)
        wait_until(lambda: not self.listed(), 30, "it is published")
        self.assertRegex(self.weir("txn", "show", "billing-1"), r"\nbilling-1 +committed +- +- +15m +- +- ")
        self.assert_has(self.metrics(), open=0, staged_bytes=0, oldest_age_seconds=0, committed_total=1)
        self.refused(409, "conflict", "DELETE", ONE, id="billing-1")

    def test_an_abort_fences_and_spares_a_later_transaction(self) -> None:
        producer = self.begin("a")
        (first,) = self.listed()
        producer.commit_transaction(BOUND_S)
        producer.begin_transaction()
        stage(producer, self.topic, ["three"])
        self.refused(409, "conflict", "DELETE", ONE, id="a", number=first["number"])
        self.weir_error("txn", "abort", "a", "--number", first["number"])
        (second,) = self.listed()
        said = self.weir("txn", "abort", "a", "--number", second["number"])
        self.assertEqual(said, "a aborted; its producer is fenced\n")
        self.assert_has(self.ask(200, "GET", ONE, id="a"), state="aborted", epoch=second["epoch"] + 1)
        with self.assertRaisesRegex(KafkaException, "FENCED"):
            producer.commit_transaction(BOUND_S)
        self.assertEqual(list(map(payload, self.stored())), [b"one", b"two"])
        self.assert_has(self.metrics(), open=0, aborted_total=1)

    def test_odd_ids_stay_text(self) -> None:
        names = sorted(["..", "a/b/", "a+b c&id=%41#?", '"\\\n\x1b[2J\u202e', "日" * 85])
        for name in names:
            self.begin(name)
        self.assertEqual([row["id"] for row in self.weir_json("txn", "ls")], names)
        self.assertIn(r"\n\x1b[2J\u{202e} ".lower(), self.weir("txn", "ls").lower())
        page = {"next": ""}
        for name in names:
            page = self.ask(200, "GET", ALL, limit=1, **{"from": page["next"]})
            self.assertEqual([row["id"] for row in page["transactions"]], [name])
        self.assertNotIn("next", page)
        for name in names:
            self.assert_has(self.ask(200, "GET", ONE, id=name), id=name)
            said = self.weir("txn", "abort", name) + self.weir_error("txn", "abort", name)
            self.assertNotIn("\x1b", said)
        self.assertEqual(self.listed(), [])

    @skips.needs("kcat")
    def test_an_id_need_not_be_utf8(self) -> None:
        name, servers = b"a\xff", client_settings(self.cluster)["bootstrap.servers"]
        line = ["kcat", "-F", "/dev/null", "-P", "-b", servers, "-t", self.topic, b"-Xtransactional.id=" + name]
        subprocess.run([*line, "-m", str(BOUND_S)], input=b"one\n", capture_output=True, timeout=BOUND_S, check=True)
        self.assert_has(self.ask(200, "GET", ONE, id=name), id="missing", id_base64=base64.b64encode(name).decode())
        self.assertIn("\na\\xff ", self.run_weir(["txn", "show", name], 0)[0].lower())

    def test_bad_requests_are_refused(self) -> None:
        for method in ("GET", "DELETE"):
            self.refused(404, "not-found", method, ONE, id=b"unknown\xff")
            for query in ("", "id=", "id=a%00", "id=" + "a" * 256, "id=a&number=x", f"id=a&number={1 << 62}"):
                self.ask(400, method, f"{ONE}?{query}")
        for query in ("limit=0", "limit=1001", "from=!", "id=a"):
            self.ask(400, "GET", f"{ALL}?{query}")
        self.weir_error("txn", "abort", "", code=2)

    def test_a_token_sees_and_aborts_only_its_own(self) -> None:
        for name in ("a", "mine-1", "mine-2", "z"):
            self.begin(name)
        self.cluster.show_token(self.cluster.create_token("root", "admin"))
        client = BrokerClient(self.broker.http_port, token=self.cluster.create_token("mine", "txn:mine-*"))
        self.addCleanup(client.close)
        page = client.get(f"{ALL}?limit=2").json()
        self.assertEqual(([row["id"] for row in page["transactions"]], page.get("next")), (["mine-1", "mine-2"], None))
        for method in ("GET", "DELETE"):
            self.assertEqual(
                [client.request(method, f"{ONE}?id={name}").status for name in ("z", "mine-1")], [403, 200]
            )


def bodies(name: str) -> list[str]:
    return [f"{name}-{number:03}-7f3a" for number in range(20)]


class Storage(ApiCase):
    def start(self, count: int) -> None:
        """Opens the transaction that is to commit."""
        self.cluster = self.enterContext(with_kafka(count, *SMALL_FILES))
        self.broker = self.cluster.brokers[-1]
        self.producer = open_transaction(self.cluster, "kept", self.topic, bodies("first"))

    def purge(self) -> None:
        """Also packs the log and drops it."""
        done = weir_purge(self.broker)
        self.assertEqual(done.returncode, 0, done)

    def check_commit(self) -> None:
        self.assert_has(self.ask(200, "GET", ONE, id="kept"), state="open", records=40)
        self.assertEqual(self.stored(), [])
        stage(self.producer, self.topic, bodies("third"))
        self.producer.commit_transaction(BOUND_S)
        for self.broker in self.cluster:
            events = wait_until(self.stored, 30, "it is published", 0.05)
            self.assertEqual(
                [payload(one).decode() for one in events], bodies("first") + bodies("second") + bodies("third")
            )
        self.check_members_agree(len(self.cluster.brokers))

    def test_a_purge_erases_aborted_records_between_those_of_an_open_transaction(self) -> None:
        self.start(3)
        packed = open_transaction(self.cluster, "packed", self.topic, bodies("packed"))
        self.purge()
        open_transaction(self.cluster, "logged", self.topic, bodies("logged"))
        stage(self.producer, self.topic, bodies("second"))
        kept = {*bodies("first"), *bodies("second")}
        words = {*kept, *bodies("packed"), *bodies("logged")}
        wait_until(lambda: found_on(self.broker, words) == words, 30, "all are on disk", 0.1)
        packed.abort_transaction(BOUND_S)
        self.broker = self.cluster.follower()
        # 409: an election has hidden the outcome of the first attempt.
        self.assertIn(self.request("DELETE", ONE, id="logged").status, (200, 409))
        self.purge()
        self.assertEqual([found_on(broker, words) for broker in self.cluster], [kept] * 3)
        self.assertEqual(found_in(self.request("GET", "/v1/backup").body, words), kept)
        self.check_commit()

    def test_an_open_transaction_survives_a_kill_of_all_members(self) -> None:
        self.start(3)
        self.purge()
        stage(self.producer, self.topic, bodies("second"))
        for broker in self.cluster:
            broker.strike()
        for broker in self.cluster:
            broker.restart()
        self.check_commit()

    def test_an_open_transaction_survives_a_backup_and_a_restore(self) -> None:
        self.start(1)
        self.purge()
        stage(self.producer, self.topic, bodies("second"))
        backup = self.cluster.folder / "backup"
        weir("backup", backup, "--server", self.broker.http_address)
        self.broker.kill()
        self.broker.wipe()
        weir("restore", backup, "--data", self.broker.data, "--node", "n1", "--keep-transactions")
        self.broker.start()
        self.check_commit()


if __name__ == "__main__":
    unittest.main()
