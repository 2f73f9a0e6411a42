#!/usr/bin/env python3
"""A producer outlasts a broker whose packing is behind: it is slowed down, then told to retry, and loses nothing."""

import unittest
from concurrent.futures import ThreadPoolExecutor

import kafka_cluster

from cluster import wait_until
from kafka_clients import Librdkafka
from packing import obstruct_packing

SHORT_LOG = ["--segment-bytes", "256KiB", "--pack-log-bytes", "256KiB"]
RECORDS, RECORD_BYTES = 60, 64 << 10


class PackingIsBehind(unittest.TestCase):
    def test_an_idempotent_producer_stores_everything_once_and_in_order(self):
        cluster = self.enterContext(kafka_cluster.KafkaCluster(1, flags=SHORT_LOG))
        (broker,) = cluster
        cluster.put_topic("t", partitions=1)
        wait_until(lambda: broker.metric("weir_log_unpacked_bytes_max") > 0, 20, "the log has a bound")
        obstacle = obstruct_packing(broker.data)
        producer = Librdkafka(cluster)
        offsets = []

        def produce():
            while obstacle.exists():
                records = [{"value": b"x" * RECORD_BYTES}] * RECORDS
                reports = producer.send("t", records, enable_idempotence=True, batch_size=2 * RECORD_BYTES)
                self.assertEqual([report.error() for report in reports], [None] * RECORDS)
                offsets.extend(report.offset() for report in reports)

        with ThreadPoolExecutor(1) as pool:
            producing = pool.submit(produce)
            try:
                wait_until(lambda: broker.metric("weir_throttle_refused_total") > 0, 30, "the bound", every_s=0.05)
            finally:
                obstacle.rmdir()
            producing.result()
        self.assertEqual(offsets, list(range(len(offsets))))


if __name__ == "__main__":
    unittest.main(verbosity=2)
