#!/usr/bin/env python3
"""transaction_scenarios.py with the clients that Debian and npm have. `make kafka` repeats it with newer ones."""

import shutil
import unittest

from kafka_clients import kafkajs_directory
from transaction_scenarios import HERE, Scenarios, in_python


class Librdkafka(Scenarios, unittest.TestCase):
    def command(self):
        return in_python("confluent")


class KafkaJs(Scenarios, unittest.TestCase):
    def command(self):
        return ["node", shutil.copy(HERE / "transactor.mjs", kafkajs_directory().name), "kafkajs"]


if __name__ == "__main__":
    unittest.main(verbosity=2)
