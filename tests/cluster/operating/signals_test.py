#!/usr/bin/env python3
"""How signals affect a broker, even before its store is open, and which exit code follows (FAULTS 78)."""

import os
import pty
import re
import signal
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from broker_client import Unreachable
from cluster import TIME_FACTOR, Cluster, wait_until
from small_disk import SmallDisk

TOPIC = "orders/new"
STOP_BOUND_S = 10


def opens_its_store(broker):
    """Makes a broker's store take forever to open: the broker has locked the folder, and reads from a pipe to which
    nobody writes."""
    broker.data.mkdir()
    os.mkfifo(broker.data / "CURRENT")
    broker.start()
    broker.stopped_by_us = True
    lock = broker.data / "LOCK"
    wait_until(lambda: lock.exists() and lock.read_text(), 20, "it has taken its folder")


class Signals(unittest.TestCase):
    def end_of(self, broker, number):
        broker.stopped_by_us = True
        broker.process.send_signal(number)
        return broker.process.wait(STOP_BOUND_S * TIME_FACTOR)

    def goes_on_after(self, broker, number, said):
        broker.process.send_signal(number)
        if said:
            wait_until(lambda: f"signal={number:d}" in broker.log_text(), 20, f"a word about {number.name}")
        self.assertEqual(broker.client.publish(TOPIC, number.name).status, 201)

    def test_those_of_log_rotation_and_service_managers_change_nothing(self):
        with Cluster(1) as cluster:
            broker = cluster.brokers[0]
            for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2, signal.SIGHUP):
                self.goes_on_after(broker, number, said=True)
            self.assertEqual(self.end_of(broker, signal.SIGQUIT), 0)
            self.assertIn("told to stop", broker.log_text())

    def test_a_changed_configuration_is_read_on_sighup(self):
        with Cluster(1, start=False) as cluster:
            broker = cluster.brokers[0]
            file = cluster.folder / "weir.toml"
            file.write_text("[limits]\nevent_bytes = 64\n")
            broker.extra = ["--config", str(file)]
            broker.start()
            cluster.wait_for_leader()
            large = "x" * 100

            def change(text, said):
                before = len(broker.log_text())
                file.write_text(text)
                broker.process.send_signal(signal.SIGHUP)
                wait_until(lambda: said in broker.log_text()[before:], 20, f"a word about {text!r}")

            self.assertEqual(broker.client.publish(TOPIC, large).status, 413)
            change("[limits]\nevent_bytes = 1000\nevent_byte = 1\n", "nothing has changed")
            self.assertEqual(broker.client.publish(TOPIC, large).status, 413)
            change("[limits]\nevent_bytes = 1000\n", "a setting has changed")
            wait_until(lambda: broker.client.publish(TOPIC, large).status == 201, 20, "larger events are taken")
            change("[limits]\nevent_bytes = 1000\n[raft]\ntick_ms = 11\n", "needs a restart")
            self.assertEqual(broker.terminate(), 0)

    def test_a_closed_terminal_stops_it_unless_nohup_says_otherwise(self):
        for prefix, stops in ([], True), (["nohup"], False):
            with self.subTest(prefix=prefix), Cluster(1, start=False) as cluster:
                broker = cluster.brokers[0]
                ours, theirs = pty.openpty()
                broker.prefix = prefix
                with open(broker.log, "ab") as log:
                    broker.process = subprocess.Popen(broker.command(), stdin=theirs, stdout=log, stderr=log)
                broker.stopped_by_us = True
                cluster.wait_for_leader()
                if stops:
                    self.assertEqual(self.end_of(broker, signal.SIGHUP), 0)
                else:
                    self.goes_on_after(broker, signal.SIGHUP, said=False)
                os.close(ours)
                os.close(theirs)

    def test_a_stop_while_the_store_opens_is_heard(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            with self.subTest(signal=number.name), Cluster(1, start=False) as cluster:
                broker = cluster.brokers[0]
                opens_its_store(broker)
                self.assertEqual(self.end_of(broker, number), 0)
                self.assertIn("told to stop", broker.log_text())

    def end_of_process_1(self, broker, number):
        isolated = ["unshare", "--user", "--map-root-user", "--pid", "--fork", "--kill-child"]
        if subprocess.run([*isolated, "true"], capture_output=True, check=False).returncode != 0:
            skips.skip("this machine gives no process namespaces")
        broker.prefix = isolated + broker.prefix
        opens_its_store(broker)
        first = subprocess.run(["pgrep", "-P", str(broker.process.pid)], capture_output=True, text=True, check=True)
        os.kill(int(first.stdout), number)
        return broker.process.wait(STOP_BOUND_S * TIME_FACTOR)

    def test_also_by_process_1_of_a_container(self):
        with Cluster(1, start=False) as cluster:
            self.assertEqual(self.end_of_process_1(cluster["n1"], signal.SIGTERM), 0)

    def test_a_crash_ends_process_1_even_if_nobody_takes_the_report(self):
        with Cluster(2, start=False) as cluster:
            heard, unheard = cluster
            self.assertEqual(self.end_of_process_1(heard, signal.SIGABRT), 128 + signal.SIGABRT)
            self.assertIn("crashed with SIGABRT", heard.log_text())
            pipe = cluster.folder / "full"
            os.mkfifo(pipe)
            with open(os.open(pipe, os.O_RDWR | os.O_NONBLOCK), "wb", buffering=0) as full:
                while full.write(bytes(4096)):
                    pass
                unheard.prefix = ["sh", "-c", 'exec "$@" 2>"$0"', str(pipe)]
                self.assertEqual(self.end_of_process_1(unheard, signal.SIGABRT), 128 + signal.SIGALRM)

    @skips.unless(TIME_FACTOR == 1, "a sanitizer has threads and signal stacks of its own")
    def test_every_thread_has_a_stack_on_which_to_report_an_overflow(self):
        with Cluster(1, start=False) as cluster:
            broker, trace = cluster["n1"], cluster.folder / "trace"
            broker.prefix = [skips.program("strace"), "-Df", "-e", "trace=sigaltstack", "-o", str(trace)]
            cluster.start_all()
            cluster.wait_for_leader()

            def without():
                threads = set(os.listdir(f"/proc/{broker.process.pid}/task"))
                return threads - set(re.findall(r"(?m)^(\d+) +sigaltstack\(\{ss_sp=0x", trace.read_text()))

            wait_until(lambda: not without(), 20, lambda: f"the threads {without()} have one")

    def test_a_folder_that_cannot_be_one_is_a_mistake_of_the_call(self):
        with Cluster(1, start=False) as cluster:
            broker = cluster.brokers[0]
            broker.data.write_text("a file")
            broker.start()
            broker.stopped_by_us = True
            self.assertEqual(broker.process.wait(STOP_BOUND_S * TIME_FACTOR), 2)
            with self.assertRaises(Unreachable):
                broker.client.get("/healthz")

    def test_a_disk_without_room_for_a_start_is_not(self):
        with Cluster(1, start=False) as cluster:
            broker = cluster.brokers[0]
            disk = SmallDisk(cluster.folder / "disk", 64 << 10)
            self.addCleanup(disk.close)
            if not disk.mounted:
                skips.skip(disk.why_not)
            broker.data, broker.prefix = disk.at / "data", disk.prefix
            broker.start()
            broker.stopped_by_us = True
            self.assertEqual(broker.process.wait(STOP_BOUND_S * TIME_FACTOR), 1)
            self.assertIn("No space left", broker.log_text())


if __name__ == "__main__":
    unittest.main()
