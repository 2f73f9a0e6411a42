#!/usr/bin/env python3
"""producer_faults_test.py with Java's client, whose producers are idempotent by default. `make kafka` runs this like
java_client.py. An argument is the number of faults."""

import os
import subprocess
import tempfile
import threading

import producer_faults as faults


class JavaProducers(faults.Producers):
    def __init__(self, cluster):
        super().__init__()
        self.settings = tempfile.NamedTemporaryFile("w")
        for name, value in {"bootstrap.servers": cluster.bootstrap, **faults.EAGER}.items():
            print(f"{name}={value}", file=self.settings, flush=True)
        java = [os.environ["WEIR_JAVA"], "-XX:TieredStopAtLevel=1", "JavaClient", self.settings.name]
        words = ["rounds", faults.TOPIC, str(len(faults.PRODUCERS)), str(len(faults.PARTITIONS))]
        self.process = subprocess.Popen([*java, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            if line[0].isdigit():
                partition, offset, value = line.rstrip("\n").split(" ", 2)
                self.acknowledged.append((int(partition), int(offset), value))
            else:
                self.errors.append(line)
        self.errors.append("the program has ended")

    def send_round(self):
        print(self.rounds, file=self.process.stdin, flush=True)
        self.rounds += 1

    def poll(self):
        """The reader does that."""

    def close(self):
        self.process.kill()
        self.reader.join()
        with self.process, self.settings:
            pass


class JavaFaults(faults.ProducerFaults):
    new_producers = JavaProducers


if __name__ == "__main__":
    faults.main(JavaFaults)
