#!/usr/bin/env python3
"""transaction_scenarios.py with the clients that `make kafka` installs: see more_clients.py and java_client.py."""

import os
import shutil
import unittest
from pathlib import Path

from more_clients import platformatic_script
from transaction_scenarios import HERE, Scenarios, in_python


class KafkaPython(Scenarios, unittest.TestCase):
    def command(self):
        return in_python("kafka-python")

    def test_a_reconnect_at_each_step(self):
        """It drops a request that finds the connection to its coordinator closed, so a new producer takes over."""
        kept = []
        for place in range(4):
            steps = ["begin", f"send a{place}", f"offset {place}", f"send b{place}", "commit"]
            producer = self.start()
            producer.do(*steps[: place + 1])
            self.cluster.cut_connections()
            if not all(producer.attempt(step, 2)[0] == "ok" for step in steps[place + 1 :]):
                producer.process.kill()
                producer = self.start()
                if len(self.cluster.wait_for_leader().client.events(self.name)) == len(kept):
                    producer.do(*steps)
            kept += [f"a{place}", f"b{place}"]
        self.expect(kept, 3)


class AioKafka(Scenarios, unittest.TestCase):
    def command(self):
        return in_python("aiokafka", os.environ["WEIR_AIOKAFKA_PYTHON"])


class Platformatic(Scenarios, unittest.TestCase):
    def command(self, kind="platformatic"):
        script = shutil.copy(HERE / "transactor.mjs", Path(platformatic_script()).parent)
        return ["node", script, kind]

    def successor(self):
        return self.command("platformatic-successor")


class Java(Scenarios, unittest.TestCase):
    def command(self):
        return [os.environ["WEIR_JAVA"], "-XX:TieredStopAtLevel=1", "JavaTransactor"]


if __name__ == "__main__":
    unittest.main(verbosity=2)
