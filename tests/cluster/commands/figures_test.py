#!/usr/bin/env python3
"""Runs bench/run at sizes that only show that it works: its output is complete, and the processes that it started have
ended. The figures themselves are not tested."""

import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from cluster import LOOPBACK, TIME_FACTOR, binary, wait_until

RUN = Path(__file__).resolve().parents[3] / "bench" / "run"
BOUND_S = 120
SHORT = ["--rounds", "1", "--seconds", "0.5", "--warm-up", "0"]


def running_in(folder):
    """Returns the processes whose command line names `folder`."""
    found = []
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            found += [path.parent.name] if bytes(folder) in path.read_bytes() else []
        except OSError:
            continue  # gone
    return found


class Figures(unittest.TestCase):
    def setUp(self):
        # Next to the binary: the system's temporary folder may be in memory, where bench/run refuses to measure.
        temporary = tempfile.TemporaryDirectory(prefix="weir-figures-", dir=os.path.dirname(binary()))
        self.addCleanup(temporary.cleanup)
        self.out = Path(temporary.name).resolve()
        self.data = self.out / "data"
        self.data.mkdir()

    def command(self, name, *arguments):
        weir = os.path.relpath(binary())  # as people type it
        return [sys.executable, RUN, name, "--weir", weir, "--dir", self.data, "--out", self.out, *SHORT, *arguments]

    def finish(self, name, *arguments):
        command = self.command(name, *arguments)
        done = subprocess.run(command, capture_output=True, text=True, timeout=BOUND_S * TIME_FACTOR, check=False)
        self.check_nothing_is_left(done.stderr)
        return done

    def check_nothing_is_left(self, said):
        self.assertEqual((running_in(self.data), list(self.data.iterdir())), ([], []), said)

    def take(self, name, *arguments):
        """Returns what it printed, and the samples of the first binary as {table: {row: [figures]}}."""
        for longer in ([], ["--seconds", "2"], ["--seconds", "8"]):  # a busy machine may complete nothing in less
            done = self.finish(name, *arguments, *longer)
            if done.returncode == 0 or "raise --seconds" not in done.stderr:
                break
        self.assertEqual(done.returncode, 0, done.stderr)
        self.result = json.loads((self.out / f"{name}.json").read_text())
        tables = self.result["samples"]["weir"].items()
        return done.stdout, {table: {row: list(of.values()) for row, of in rows.items()} for table, rows in tables}

    def test_what_cannot_be_measured_is_named(self):
        for option, words in (("--dir", "is not a directory"), ("--against", "is missing"), ("--only", "matches none")):
            done = self.finish("standard", option, self.out / "nowhere")
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, rf"\Abench/run: .* {words}")

    def test_two_binaries_side_by_side(self):
        printed, _ = self.take(
            "standard", "--against", binary(), "--only", "one outstanding", "--only", "to 100 readers"
        )
        for row in ("WebSocket, one outstanding", "fan-out to 100 readers"):
            for figure in ("events/s", "cpu s/M", "p50 ms"):
                self.assertRegex(printed, rf"\| {row} +\| {figure} +(\| [\d,.]+ +){{3}}\|")
        self.assertEqual(len(self.result["runs"]), 4)

    def test_a_binary_that_fails_leaves_the_figures_of_the_other(self):
        done = self.finish("standard", "--against", "/bin/false", "--only", "one outstanding", "--seconds", "2")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, r"\| events/s +\| [\d,.]+ +\| +\| +\|(?s:.*)Failed.*false.*ended by itself")

    def test_sigterm_stops_the_brokers_and_removes_their_data(self):
        with subprocess.Popen(self.command("memory", "--seconds", "600"), stderr=subprocess.DEVNULL) as process:
            try:
                wait_until(lambda: len(list(self.data.glob("*/n?/*"))) >= 3, BOUND_S, "brokers run")
            finally:
                process.terminate()
        self.assertEqual(process.returncode, 128 + signal.SIGTERM)
        self.check_nothing_is_left("")

    def test_a_start(self):
        _, tables = self.take("start", "--events", "20000", "--starts", "1", "--again", "5000")
        for row in ("cold page cache", "warm page cache"):
            (one,) = tables["start"][row]
            self.assertGreater(one["until /readyz is 200, s"], 0)
            self.assertGreater(one["disk, B per event"], 0)
        self.assertEqual(tables["start"]["a tenth duplicates"][0]["duplicates"], 500)

    def test_memory(self):
        (one,) = self.take("memory")[1]["memory"]["idle"]
        self.assertGreater(one["a broker, MiB"], 0.5)
        self.assertGreater(one["a subscriber, KiB"], 0.1)

    def test_mixed(self):
        for rows in self.take("mixed", "--clients", "8", "--only", "disk", "--only", "between")[1].values():
            self.assertEqual([one["requests for an fsync"] > 0 for (one,) in rows.values()], [True, True])

    def test_removal(self):
        tables = self.take("removal", "--waiting", "2000", "--events", "1000", "--only", "waiting", "--only", "filter")[
            1
        ]
        self.assertGreater(tables["others"]["waiting"][0]["publishing, events/s"], 0)
        self.assertEqual(list(tables["filter"]), ["a read", "a removal"])

    def test_reads(self):
        row = "default, at the follower"
        tables = self.take("reads", "--only", row, "--streams", "20", "--seconds", str(TIME_FACTOR))[1]
        self.assertEqual(list(tables), ["idle", "flood", "distant", "storm"])
        self.assertGreater(tables["distant"][row][0]["p50 ms"], 40, "two round trips")
        self.assertGreater(tables["flood"][row][0]["reads/s, 64 readers"], 0)

    def test_a_rare_topic_fetches_only_its_own_blocks_from_the_bucket(self):
        ((one,),) = self.take("bucket", "--only", "rare", "--read-mib", "16", "--latency", "0")[1]["rare"].values()
        self.assertGreater(one["fetched"], 0)
        self.assertLessEqual(one["fetched"], 1.1 * one["own blocks, KiB"] + 1)

    def test_a_flood_is_drawn_over_time(self):
        brief = ["--seconds", str(3 * TIME_FACTOR), "--every", "0.1", "--window", "0.5"]
        (one,) = self.take("flood", "--only", "Kafka", *brief)[1]["protocols"]["Kafka"]
        self.assertGreater(one["last third, events/s"], 0)
        self.assertIn("Kafka: unpacked log, MiB", (self.out / "flood_protocols.svg").read_text())

    def test_a_run_that_reaches_no_steady_state_has_no_figures(self):
        done = self.finish("sustained", "--only", "binary batches", "--longest", "0.3", "--every", "0.1")
        self.assertEqual(done.returncode, 1)
        self.assertIn("no steady state within 0.3 s", done.stdout)

    def test_catch_up_reads(self):
        rows = self.take("sustained", "--only", "from the log", "--events", "20000")[1]["catch-up"]
        self.assertEqual(list(rows), ["from the log, native", "from the log, Kafka, ids", "from the log, Kafka"])

    def test_duplicates_of_old_ids(self):
        (samples,) = self.take("packs", "--only", "old ids", "--age", "1000")[1]["old ids"].values()
        self.assertGreater(samples[0]["events/s"], 0)

    def test_a_rare_topic_in_packs(self):
        (rounds,) = self.take("sustained", "--only", "a rare topic", "--rare-events", "3")[1]["catch-up"].values()
        self.assertGreater(min(rounds[0]["events/s"], rounds[0]["packs"]), 0)

    def test_catching_up(self):
        (one,) = self.take("rates", "--only", "catch-up, ndjson")[1]["work"]["catch-up, ndjson"]
        self.assertGreater(one["events/s"], 0)
        self.assertEqual(self.result["runs"][0]["delivered"], 500_000)

    def test_costs_of_tls_and_of_a_reader(self):
        only = ["--only", "TLS, one outstanding", "--only", "open loop"]
        _, tables = self.take("costs", *only, "--old-events", "20000", "--seconds", "1")
        self.assertEqual(list(tables["TLS, one outstanding"]), ["plain", "TLS and a token"])
        self.assertGreater(tables["old events, open loop"]["beside a reader of old events"][0]["old events read/s"], 0)

    def live(self, *arguments):
        small = ["--scale", "0.002", "--seconds", "0.1", "--timeout", str(30 * TIME_FACTOR)]
        return self.take("live", "--systems", "weir,floor", *small, *arguments)

    def test_live_delivery_beside_the_floor_another_row_and_another_binary(self):
        printed, _ = self.live("--only", "a3", "--only", "b2", "--only", "b3", "--only", "c3", "--against", binary())
        self.assertRegex(printed, r"\| a3, weir +\| p99 ms +\| the floor +(\| [\d,.]+ +){2}\|")
        self.assertRegex(printed, r"\| b3, weir +\| cpu µs +\| b2 +(\| [\d,.]+ +){2}\|")
        self.assertRegex(printed, r"\| c3, weir +\| seconds +\| --against +\| [\d,.]+ +\| +\|")
        self.assertEqual(list(self.result["samples"]["against"]["a3"]), ["weir"])
        resumed = [run["delivered"] for run in self.result["runs"] if run["command"].startswith("join")]
        self.assertEqual(resumed, [20 * 5] * 2)

    def test_live_delivery_with_filters_beside_that_without(self):
        printed, _ = self.live("--only", "g1", "--only", "g2", "--only", "g3", "--only", "g4")
        self.assertRegex(printed, r"\| g2, weir +\| cpu µs +\| g1 +\| [\d,.]+ +\|")
        self.assertRegex(printed, r"\| g4, weir +\| cpu µs +\| g3 +\| [\d,.]+ +\|")

    def test_live_memory_and_latency_beside_bulk(self):
        _, tables = self.live("--only", "d1", "--only", "a quarter", "--only", "f2", "--sustained", "400")
        self.assertIn("with TLS, KiB", tables["d1"]["weir"][0])
        self.assertGreater(tables["e1"]["beside a quarter"][0]["p99 ms"], 0)
        (many,) = tables["f2"]["weir"]
        self.assertEqual(many["subscriptions"], 2000)
        self.assertGreater(min(many["packs"], many["after packs, cpu µs"]), 0)

    def test_the_live_generator_answers_a_ping_within_an_event_and_notices_a_duplicate(self):
        event = b"@" + b"0" * 29
        with socket.create_server((LOOPBACK, 0)) as listener:
            listener.settimeout(BOUND_S)
            port = str(listener.getsockname()[1])
            command = [Path(binary()).with_name("live_bench"), "plain", port, port, "u", "hot", "1", "1"]
            generator = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
            self.addCleanup(generator.kill)
            generator.stdin.write(b"join %d\n" % BOUND_S)
            generator.stdin.flush()
            server = self.enterContext(listener.accept()[0])
        server.settimeout(BOUND_S)
        received = self.enterContext(server.makefile("rb"))
        while received.readline().strip():
            pass
        server.sendall(b"HTTP/1.1 101 \r\n\r\n" + b"\x01\x0a" + event[:10] + b"\x89\x02hi")
        self.assertEqual(received.read(18), b"\x81\x84\0\0\0\0S 0 " + b"\x8a\x82\0\0\0\0hi")
        server.sendall(b"\x80\x14" + event[10:] + b"\x81\x1e" + event + b"\x81\x02ok")
        counts = json.loads(generator.stdout.readline())
        self.assertEqual([counts[name] for name in ("delivered", "wrong", "errors", "unjoined")], [1, 1, 0, 0])

        server.sendall(b"\x89\x00")
        self.assertEqual(received.read(6), b"\x8a\x80\0\0\0\0", "also between commands")
        generator.stdin.close()
        self.assertEqual(generator.wait(BOUND_S), 0)

    @skips.needs_node
    def test_groups(self):
        _, tables = self.take("groups", "--only", "weir, 16", "--events", "2000", "--waiting", "300")
        plain, ordered, waiting = tables["groups"].values()
        for (one,) in (plain, ordered, waiting):
            self.assertGreater(one["events/s"], 0)
        self.assertEqual(waiting[0]["waiting events"], 300)

    def test_delays(self):
        small = ["--only", "faults", "--events", "2000", "--drain", "0.5", "--kills", "0"]
        for lead in ("4", "16", "64"):  # a busy machine needs longer to prepare
            done = self.finish("delays", *small, "--lead", lead)
            if "raise --lead" not in done.stderr:
                break
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, r"\| cancelled +\| 12 +\|(?s:.*)\| lateness, p99, ms +\| [\d,.]+ +\|")


if __name__ == "__main__":
    unittest.main()
