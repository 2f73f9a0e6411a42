#!/usr/bin/env python3
"""aiokafka and @platformatic/kafka do what the others do in clients_test.py. `make kafka` runs this:
$WEIR_AIOKAFKA_PYTHON names a Python that has aiokafka."""

import json
import os
import shutil
import tempfile
import unittest
from functools import cache
from pathlib import Path

import client_cases
import npm
from kafka_clients import Client, Pairs, run

HERE = Path(__file__).resolve().parent


class Scripted(Client):
    """A client in a process of its own, which reads an order as JSON."""

    def command(self) -> list:
        raise NotImplementedError

    def call(self, action: str, *arguments):
        return json.loads(run(self.command(), json.dumps({**vars(self), "action": action, "args": arguments})))

    def create(self, topic: str, partitions: int) -> None:
        self.call("create", topic, partitions)

    def write(self, topic: str, pairs: Pairs) -> None:
        self.call("write", topic, pairs)


class AioKafka(Scripted):
    def command(self) -> list:
        return [os.environ["WEIR_AIOKAFKA_PYTHON"], HERE / "aiokafka_client.py"]

    def read(self, topic: str, group: str, count: int) -> Pairs:
        return list(map(tuple, self.call("read", topic, group, count)))


@cache
def platformatic_script() -> str:
    directory = tempfile.mkdtemp(prefix="weir-test-")
    unittest.addModuleCleanup(shutil.rmtree, directory)
    npm.install(directory, "--prefix", directory, "@platformatic/kafka@2.20.0")
    return shutil.copy(HERE / "platformatic_client.mjs", directory)


class Platformatic(Scripted):
    def command(self) -> list:
        return ["node", platformatic_script()]

    def read(self, topic: str, group: str, count: int) -> Pairs:
        return [(key, value) for _, key, value in self.call("consume", [topic], group, count)]


class Defaults(client_cases.WithDefaults):
    def test_aiokafka(self):
        self.check_application(AioKafka(self.cluster), "aiokafka")

    def test_platformatic(self):
        self.check_application(Platformatic(self.cluster), "platformatic")

    def test_platformatic_tells_two_topics_apart(self):
        """It knows the topics of a fetch only by their ids."""
        client, topics = Platformatic(self.cluster), ["apples", "pears"]
        for topic in topics:
            client.create(topic, 1)
            client.write(topic, [(str(n), topic) for n in range(5)])
        expected = [[topic, str(n), topic] for topic in topics for n in range(5)]
        self.assertCountEqual(client.call("consume", topics, "fruit", len(expected)), expected)


class TlsAndSasl(client_cases.WithTlsAndSasl):
    def test_aiokafka(self):
        self.check_application(AioKafka(self.cluster, self.token), "aiokafka")

    def test_platformatic(self):
        self.check_application(Platformatic(self.cluster, self.token), "platformatic")


if __name__ == "__main__":
    unittest.main(verbosity=2)
