#!/usr/bin/env python3
"""A Kafka transaction appears wholly or never, also when its log loses its end, or its disk is full."""

import shutil
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from api_case import ApiCase
from commands import weir
from broker_client import payload
from cluster import wait_until
from confluent_kafka import KafkaException
from small_disk import MIB, SmallDisk
from transacting import BOUND_S, open_transaction, stage, with_kafka


class LostEnd(ApiCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.enterContext(with_kafka(1, "--segment-bytes", str(4 * MIB)))
        (self.broker,) = self.cluster
        self.copy = self.cluster.folder / "copy"
        self.producer = open_transaction(self.cluster, "app", self.topic, ["debit"])

    def back_up(self):
        weir("backup", self.copy, "--server", self.broker.http_address)

    def restore(self):
        self.broker.kill()
        self.broker.wipe()
        return weir("restore", self.copy, "--data", self.broker.data, "--node", "n1")

    def check_is_fenced(self, *committed):
        self.broker.start()
        with self.assertRaisesRegex(KafkaException, "FENCED"):
            self.producer.commit_transaction(BOUND_S)
        self.assertEqual(self.ask(200, "GET", "/v1/transactions")["transactions"], [])
        open_transaction(self.cluster, "app", self.topic, ["anew"]).commit_transaction(BOUND_S)
        wait_until(lambda: len(self.stored()) > len(committed), 30, "it is published", 0.05)
        self.assertEqual(list(map(payload, self.stored())), [*committed, b"anew"])

    def test_half_a_transaction_is_not_committed_after_a_restore(self):
        self.back_up()
        stage(self.producer, self.topic, ["credit"])
        said = self.restore()
        self.check_is_fenced()
        self.assertIn("aborts their open transactions (1)", said)

    def test_the_commit_of_a_lost_transaction_is_not_taken_for_a_retry(self):
        self.producer.commit_transaction(BOUND_S)
        self.back_up()
        self.producer.begin_transaction()
        stage(self.producer, self.topic, ["lost"])
        self.restore()
        self.check_is_fenced(b"debit")

    def test_half_a_transaction_is_not_committed_after_a_recovery(self):
        self.broker.kill()
        shutil.copytree(self.broker.data, self.copy)
        self.broker.start()
        stage(self.producer, self.topic, ["credit"])
        self.broker.kill()
        self.broker.data = self.copy
        weir("recover", "--data", self.copy, "--yes")
        self.check_is_fenced()


class FullDisk(ApiCase):
    def test_a_decided_transaction_waits_for_room_through_a_restart(self):
        self.cluster = with_kafka(1, "--segment-bytes", str(4 * MIB))
        (self.broker,) = self.cluster
        disk = SmallDisk(self.cluster.folder / "disk", 56 * MIB)
        self.addCleanup(disk.close)
        if not disk.mounted:
            skips.skip(disk.why_not)
        self.broker.data, self.broker.prefix = disk.at / "n1", disk.prefix
        self.enterContext(self.cluster)
        kept, aborted = (open_transaction(self.cluster, name, self.topic, [name] * 2) for name in ("kept", "aborted"))
        disk.fill_all_but(2 * MIB)
        wait_until(lambda: self.broker.client.request("POST", "/v1/events/other", "1").status == 507, 30, "it is full")

        aborted.abort_transaction(BOUND_S)
        kept.commit_transaction(BOUND_S)
        self.assert_has(self.ask(200, "GET", "/v1/transaction", id="kept"), state="publishing", records=2)
        self.refused(409, "conflict", "DELETE", "/v1/transaction", id="kept")
        self.broker.restart()
        disk.free()
        self.assertEqual(list(map(payload, wait_until(self.stored, 60, "it is published", 0.05))), [b"kept"] * 2)


if __name__ == "__main__":
    unittest.main()
