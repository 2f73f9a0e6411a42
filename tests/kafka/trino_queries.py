#!/usr/bin/env python3
"""Trino queries topics. It turns a condition on `_timestamp` into seeks by time and reads only between them, so a wrong
seek or a wrong kind of timestamp loses rows. `make kafka` runs this: $WEIR_JAVA names `java`, and $WEIR_TRINO the
directory of Trino's server."""

import os
import time
import unittest
from datetime import datetime, timezone
from pathlib import Path

from kafka_cluster import KafkaCluster

from broker_client import BrokerClient
from cluster import LOOPBACK, free_ports, spawn, wait_until
from kafka_clients import Librdkafka

START_BOUND_S = 180
QUERY_BOUND_S = 120
LONG_AGO_MS = 1_000_000_000_000


class Trino:
    """`with Trino(cluster, topics) as trino:` starts a server on loopback that has a table for each topic."""

    def __init__(self, cluster: KafkaCluster, topics: list[str]) -> None:
        self.installed = Path(os.environ["WEIR_TRINO"])
        self.topics = topics
        self.directory = cluster.folder / "trino"
        self.log = cluster.folder / "trino.log"
        (port,) = free_ports(1)
        self.client = BrokerClient(port)
        (self.directory / "etc/catalog").mkdir(parents=True)
        (self.directory / "plugin").mkdir()
        (self.directory / "plugin/kafka").symlink_to(self.installed / "plugin/kafka")
        server = {
            "node.environment": "test",
            "node.bind-ip": LOOPBACK,  # the default is all addresses, without authentication
            "node.internal-address": LOOPBACK,
            "http-server.http.port": port,
            "http-server.log.enabled": "false",
            "discovery.uri": f"http://{LOOPBACK}:{port}",
        }
        catalog = {"connector.name": "kafka", "kafka.nodes": cluster.bootstrap, "kafka.table-names": ",".join(topics)}
        for file, settings in ("etc/config.properties", server), ("etc/catalog/weir.properties", catalog):
            (self.directory / file).write_text("".join(f"{name}={value}\n" for name, value in settings.items()))

    def __enter__(self) -> "Trino":
        command = [os.environ["WEIR_JAVA"], "-Xmx768m", "-XX:TieredStopAtLevel=1", "-Duser.timezone=UTC"]
        command += ["-Dconfig=etc/config.properties", "-cp", f"{self.installed}/lib/*", "io.trino.server.TrinoServer"]
        self.process = spawn(command, self.log, cwd=self.directory)
        wait_until(self.has_started, START_BOUND_S, self.log.read_text, 0.2)
        wait_until(self.has_a_worker, START_BOUND_S, "Trino has discovered itself", 0.2)
        return self

    def __exit__(self, *_) -> None:
        self.client.close()
        self.process.kill()
        self.process.wait()

    def has_started(self) -> bool:
        assert self.process.poll() is None, self.log.read_text()
        return "SERVER STARTED" in self.log.read_text()

    def has_a_worker(self) -> bool:
        try:
            return bool(self.query(f"SELECT count(*) FROM {self.topics[0]}"))
        except AssertionError as error:
            if "No nodes available" not in str(error):
                raise
            return False

    def query(self, statement: str) -> list[list]:
        headers = {"X-Trino-User": "test", "X-Trino-Catalog": "weir", "X-Trino-Schema": "default"}
        page = self.client.request("POST", "/v1/statement", statement, headers, timeout=QUERY_BOUND_S).json()
        rows = []

        def is_complete() -> bool:
            nonlocal page
            page = self.client.request("GET", page["nextUri"], None, headers, timeout=QUERY_BOUND_S).json()
            assert "error" not in page, page["error"]["message"]
            rows.extend(page.get("data", []))
            return "nextUri" not in page

        wait_until(is_complete, QUERY_BOUND_S, statement)
        return rows


def literal(milliseconds: int) -> str:
    moment = datetime.fromtimestamp(milliseconds // 1000, timezone.utc)
    return f"TIMESTAMP '{moment:%Y-%m-%d %H:%M:%S}.{milliseconds % 1000:03}'"


def next_millisecond() -> int:
    """Returns a time after that of every record so far, and not after that of any later one."""
    moment = time.time_ns() // 1_000_000 + 10
    wait_until(lambda: time.time_ns() // 1_000_000 > moment + 10, 5, "the clock to advance")
    return moment


class Queries(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cluster = cls.enterClassContext(KafkaCluster(3))
        cls.kafka = Librdkafka(cluster)
        cls.kafka.create("appended", 3, message_timestamp_type="LogAppendTime")
        cls.kafka.create("created", 3)
        cls.trino = cls.enterClassContext(Trino(cluster, ["appended", "created"]))

    def write(self, topic: str, timestamps: dict[str, int]) -> None:
        records = [{"key": value, "value": value, "timestamp": moment} for value, moment in timestamps.items()]
        self.assertEqual([report.error() for report in self.kafka.send(topic, records)], [None] * len(records))

    def between(self, topic: str, start: int, end: int) -> list[str]:
        condition = f"_timestamp >= {literal(start)} AND _timestamp < {literal(end)}"
        return [value for (value,) in self.trino.query(f"SELECT _message FROM {topic} WHERE {condition}")]

    def test_a_range_of_log_append_times(self):
        starts = {}
        for part in "before", "within", "after":
            starts[part] = next_millisecond()
            self.write("appended", {f"{part} {n}": LONG_AGO_MS for n in range(100)})
        found = self.between("appended", starts["within"], starts["after"])
        self.assertCountEqual(found, [f"within {n}" for n in range(100)])
        self.assertEqual(self.trino.query("SELECT count(*) FROM appended"), [[300]])

    def test_a_range_of_create_times_that_are_out_of_order(self):
        seconds = [n * 37 % 300 for n in range(300)]
        self.write("created", {str(second): LONG_AGO_MS + 1000 * second for second in seconds})
        found = self.between("created", LONG_AGO_MS + 100_000, LONG_AGO_MS + 200_000)
        self.assertCountEqual(found, map(str, range(100, 200)))


if __name__ == "__main__":
    unittest.main(verbosity=2)
