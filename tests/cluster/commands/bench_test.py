#!/usr/bin/env python3
"""`weir bench` against a real cluster: its output, and that the events which it counts as acknowledged are stored."""

import contextlib
import json
import lzma
import os
import pty
import random
import re
import shlex
import signal
import socket
import socketserver
import subprocess
import sys
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import LOOPBACK, Cluster, TIME_FACTOR, binary, wait_until

# A bound for a bench that hangs, not for its speed.
BENCH_BOUND_S = 60
BENCH_ENVIRONMENT = {name: value for name, value in os.environ.items() if name != "WEIR_SERVER"}
MIB = 1 << 20


@contextlib.contextmanager
def running_bench(cluster, *arguments, server=None, stderr=subprocess.PIPE):
    servers = server or ",".join(broker.http_address for broker in cluster)
    with subprocess.Popen(
        [binary(), "bench", *map(str, arguments), "--server", servers],
        env=BENCH_ENVIRONMENT,
        stdout=subprocess.PIPE,
        stderr=stderr,
        text=True,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # a shell ignores it for background jobs
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def result_of(process):
    out, words = process.communicate(timeout=BENCH_BOUND_S * TIME_FACTOR)
    return process.returncode, out, words


def bench(cluster, *arguments, server=None):
    """Runs `weir bench` to its end; returns (exit code, stdout, stderr)."""
    with running_bench(cluster, *arguments, server=server) as process:
        return result_of(process)


def bench_json(test, cluster, *arguments, server=None):
    code, out, words = bench(cluster, *arguments, "--json", server=server)
    test.assertEqual(code, 0, words)
    return json.loads(out)


def count_of(broker, topic):
    response = broker.client.request("GET", f"/v1/topics/{topic}")
    return response.json()["next_offset"] if response.status == 200 else 0


class Relay(socketserver.BaseRequestHandler):
    """A proxy's connection, which counts the bytes that it passes on."""

    def handle(self):
        with socket.create_connection((LOOPBACK, self.server.broker_port)) as broker:
            responses = threading.Thread(target=self.copy, args=(broker, self.request, self.server.down))
            responses.start()
            self.copy(self.request, broker, self.server.up)
            responses.join()

    @staticmethod
    def copy(source, sink, sizes):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                sizes.append(len(data))
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


@contextlib.contextmanager
def proxy_for(broker):
    with socketserver.ThreadingTCPServer((LOOPBACK, 0), Relay) as proxy:
        proxy.broker_port, proxy.up, proxy.down = broker.http_port, [], []
        threading.Thread(target=proxy.serve_forever, args=(0.01,)).start()
        try:
            yield proxy
        finally:
            proxy.shutdown()


class Bench(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3).__enter__()
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        cls.leader = cls.cluster.wait_for_leader()

    def check_stored(self, topic, stored):
        """The topic holds as many events as were counted, all different, with offsets without holes."""
        events = self.leader.client.events(topic)
        self.assertEqual(len(events), stored)
        self.assertEqual([event["offset"] for event in events], list(range(stored)))
        self.assertEqual(len({event["id"] for event in events}), stored)

    def test_what_is_counted_as_stored_is_stored_over_every_protocol(self):
        for protocol, batch in PROTOCOLS:
            with self.subTest(protocol):
                topic = f"bench/pub-{protocol}"
                figures = bench_json(
                    self, self.cluster, "pub", "--protocol", protocol, "--batch", str(batch), "--topic", topic,
                    "--events", "2000", "--warm-up", "0", "--clients", "4", "--dup", "10%", "--seconds", "30",
                )  # fmt: skip
                totals = figures["totals"]
                self.assertEqual(totals["sent"], 2000)
                self.assertEqual((totals["refused"], totals["unanswered"]), (0, 0), figures["problems"])
                self.assertEqual(totals["stored"] + totals["duplicates"], 2000)
                self.assertEqual(totals["duplicates"], 200)
                self.assertEqual(figures["acknowledged"], 2000)
                self.check_stored(topic, totals["stored"])
                self.check_costs(figures)

    def test_json_is_varied_and_has_random_ids_over_every_protocol(self):
        for protocol, batch in PROTOCOLS:
            with self.subTest(protocol):
                topic = f"bench/json-{protocol}"
                totals = bench_json(
                    self, self.cluster, "e2e", "--protocol", protocol, "--batch", str(batch), "--topic", topic,
                    "--events", "500", "--warm-up", "0", "--rate", "0", "--clients", "4", "--dup", "10%",
                    "--data", "json", "--seconds", "30",
                )["totals"]  # fmt: skip
                self.assertEqual([totals[name] for name in ("stored", "duplicates", "delivered")], [450, 50, 450])
                self.check_stored(topic, 450)
                events = self.leader.client.events(topic)
                sizes = [len(json.dumps(event["data"], separators=(",", ":"))) for event in events]
                self.assertAlmostEqual(sum(sizes) / len(sizes), 200, delta=10)
                self.assertGreater(len(set(sizes)), 40)
                self.assertGreater(len({event["data"]["customer"] for event in events}), 400)
                self.assertGreater(len({event["id"][:4] for event in events}), 400)

    def test_the_lines_of_a_file_are_sent_in_turn_with_keys_and_headers_over_every_protocol(self):
        file = self.cluster.folder / "payloads"
        file.write_bytes('\ufeff{"n": 1.0}\r\n\r\nsaid "Köln"\t\\\r\n[2]'.encode())
        payloads = [(None, {"n": 1.0}), ("text/plain", 'said "Köln"\t\\'), (None, [2])]
        own = ["--file", file, "--keys", 2, "-H", "Tenant: a", "--header", 'trace:"b": c']
        for protocol, batch in PROTOCOLS:
            with self.subTest(protocol):
                topic = f"bench/file-{protocol}"
                load = ["pub", "--protocol", protocol, "--batch", batch, "--topic", topic, "--events", 6, *own]
                for _ in range(2):
                    figures = bench_json(self, self.cluster, *load)
                self.assertEqual([figures[name] for name in ("data", "keys", "headers")], ["file", 2, 2])
                self.check_stored(topic, 12)
                events = self.leader.client.events(topic)
                self.assertEqual([(event.get("content_type"), event["data"]) for event in events], payloads * 4)
                self.assertEqual([event["key"] for event in events], ["key-0", "key-1"] * 6)
                self.assertEqual([event["headers"] for event in events], [{"tenant": "a", "trace": '"b": c'}] * 12)

    def test_a_file_that_is_not_one_payload_on_each_line_is_not_sent_in_fragments(self):
        orders = [{"order": number, "items": [1, 2]} for number in range(3)]
        file = self.cluster.folder / "orders"
        for number, text in enumerate([json.dumps(orders), json.dumps(orders, indent=2)]):
            file.write_text(text)
            load = ["--protocol", "ndjson", "--topic", f"bench/array-{number}", "--events", 3, "--file", file]
            bench_json(self, self.cluster, "pub", *load)
            events = self.leader.client.events(f"bench/array-{number}")
            self.assertEqual([event["data"] for event in events], orders)
        for text, expected, advice in [
            ("\n".join(json.dumps(order, indent=2) for order in orders), 2, "jq -c ."),
            (json.dumps(orders, indent=2)[:-20], 2, "jq -c ."),
            ("\n".join(map(json.dumps, events)), 2, "jq -c .data"),
            ("My orders\n" + "\n".join(map(json.dumps, orders)), 0, "1 of 4 lines are not JSON"),
        ]:
            file.write_text(text)
            code, _, words = bench(self.cluster, "pub", "--events", 1, "--file", file)
            self.assertEqual(code, expected, words)
            self.assertIn(advice, words)

    def test_a_file_gives_the_same_payloads_to_the_bench_the_command_and_the_broker(self):
        file = self.cluster.folder / "rows.csv"
        file.write_bytes('\ufeffa,"two\nlines"\n \n\ufeffb,c\n'.encode())
        bench_json(self, self.cluster, "pub", "--topic", "rows/bench", "--events", 2, "--file", file)
        command = [binary(), "pub", "rows/pub", "--lines", "--from-file", file, "--server", self.leader.http_address]
        subprocess.run(command, env=BENCH_ENVIRONMENT, capture_output=True, check=True)
        self.leader.client.request(
            "POST", "/v1/events/rows/http?lines=data", file.read_bytes(), {"Content-Type": "text/csv"}
        )
        for way in "bench", "pub", "http":
            self.assertEqual(
                [event["data"] for event in self.leader.client.events(f"rows/{way}")], ['a,"two\nlines"', "b,c"], way
            )

    def test_the_lines_of_a_file_are_timed_to_their_readers_over_every_protocol(self):
        file = self.cluster.folder / "timed"
        file.write_text('{"id":"own"}\nsaid "id":"1"\n')
        for (protocol, batch), work in zip(PROTOCOLS, ["e2e", "fanout"] * 2, strict=True):
            with self.subTest(protocol):
                topic = f"bench/timed-{protocol}"
                load = ["--protocol", protocol, "--batch", batch, "--topic", topic, "--events", 6, "--readers", 2]
                figures = bench_json(self, self.cluster, work, *load, "--file", file)
                self.assertEqual(figures["totals"]["delivered"], 12)
                self.assertTrue(0 < figures["delivery_us"]["max"] < BENCH_BOUND_S * TIME_FACTOR * 1e6, figures)
                payloads = [event["data"] for event in self.leader.client.events(topic)]
                self.assertEqual(payloads, [{"id": "own"}, 'said "id":"1"'] * 3)

    def test_workers_finish_every_event_once_and_leave_no_group(self):
        figures = bench_json(self, self.cluster, "group", "--events", 205, "--workers", 3, "--seconds", 3600)
        self.assertEqual([figures[name] for name in ("finished", "redelivered", "workers", "max")], [205, 0, 3, 10])
        self.assertGreaterEqual(figures["commit_us"]["count"], 21)
        self.check_stored(figures["topic"], 205)
        self.assertEqual(self.leader.client.get("/v1/groups").json()["groups"], [])
        code, out, words = bench(self.cluster, "group", "--events", 5, "--max", 1, "--seconds", 3600)
        self.assertEqual(code, 0, words)
        self.assertRegex(out, r"8 workers, claims of 1\n.*\nfinished +5 .* redelivered 0\ncommit ms +p50 ")

    def check_costs(self, figures):
        self.assertEqual(figures["durability"], "quorum-disk")
        self.assertEqual([node["leads"] for node in figures["nodes"]].count(True), 1)
        for node in figures["nodes"]:
            self.assertGreater(node["cpu_s"], 0, node)
        percentiles = figures["publish_us"]
        in_order = [percentiles[name] for name in ("p50", "p90", "p99", "p99.9", "max")]
        self.assertEqual(in_order, sorted(in_order))
        self.assertGreater(in_order[0], 0)

    def test_lines_for_people_name_what_was_measured(self):
        code, out, words = bench(self.cluster, "pub", "--seconds", "1", "--warm-up", "0.1", "--rate", "500")
        self.assertEqual(code, 0, words)
        self.assertEqual(words, "", "no live line without a terminal")
        self.assertRegex(
            out,
            re.compile(
                r"\Aweir bench pub: ws, 128 B, 1 per request, ids, 1 publishing, open loop at 500 events/s\n"
                r"[\d.]+ s after 0\.1 s of warm-up; topic bench/[0-9a-f]{8}; 3 nodes, leader n\d \([\d.:]+\); "
                r"durability quorum-disk\n"
                r"acknowledged +\d+ +[\d.]+/s +\d+\.\d MB/s  duplicates 0\n"
                r"publish ms +p50 [\d.]+  p90 [\d.]+  p99 [\d.]+  p99\.9 [\d.]+  max [\d.]+ ms\n"
                r"in all +sent \d+, stored \d+, duplicates 0, refused 0, unanswered 0\n"
                r"cpu s/M +(n\d\*? [\d.]+  ){3}all [\d.]+  this program [\d.]+\n"
                r"disk +(n\d\*? \d+ flushes/s \(\d+ events each\) *){3}\n"
                r"(missed .*\n)?"
                r"clean up +weir topic rm --match 'bench/\*\*' --server '[\d.:,]+'\n\Z"
            ),
        )

    def test_readers_get_every_event(self):
        for protocol, _ in PROTOCOLS:
            if protocol == "http":
                continue
            with self.subTest(protocol):
                read = bench_json(
                    self, self.cluster, "sub", "--protocol", protocol, "--events", "3000", "--readers", "2"
                )
                self.assertEqual(read["totals"]["delivered"], 6000)
                self.assertEqual(read["totals"]["undelivered"], 0)
                seen = bench_json(
                    self, self.cluster, "e2e", "--protocol", protocol, "--seconds", "2", "--warm-up", "0",
                    "--rate", "400", "--readers", "3",
                )  # fmt: skip
                self.assertEqual(seen["totals"]["delivered"], 3 * seen["totals"]["stored"])
                self.assertGreater(seen["delivery_us"]["count"], 0)

    def test_requests_go_to_as_many_topics_as_asked_for(self):
        figures = bench_json(
            self, self.cluster, "pub", "--protocol", "bin", "--batch", "10", "--topic", "bench/spread", "--topics", "5",
            "--events", "1000", "--warm-up", "0",
        )  # fmt: skip
        self.assertEqual((figures["totals"]["stored"], figures["topics"]), (1000, 5))
        for number in range(5):
            self.assertEqual(len(self.leader.client.events(f"bench/spread/{number}")), 200)

    def test_what_is_stored_already_can_be_read(self):
        topic = "bench/stored"
        for number in range(10):
            self.assertEqual(self.leader.client.publish_lines(topic, [{"data": f"{number}"}] * 100).status, 201)
        read = bench_json(
            self, self.cluster, "sub", "--protocol", "bin", "--stored", "--topic", topic, "--events", "1000"
        )
        self.assertEqual(read["totals"]["delivered"], 1000)
        self.assertEqual(len(self.leader.client.events(topic)), 1000)

    def test_a_proxy_carries_all_events(self):
        for protocol, _ in PROTOCOLS:
            with self.subTest(protocol), proxy_for(self.cluster.follower()) as proxy:
                server = f"{LOOPBACK}:{proxy.server_address[1]}"
                load = ["e2e", "--protocol", protocol, "--events", 20, "--payload", 10000]
                figures = bench_json(self, self.cluster, *load, server=server)
                self.assertEqual((figures["delivered"], figures["proxy"]), (20, server))
                self.assertGreater(min(sum(proxy.up), sum(proxy.down)), 20 * 10000)
                self.assertEqual([node for node in figures["nodes"] if "cpu_s" in node], [])

    def test_a_member_under_another_name_is_no_proxy(self):
        server = f"localhost:{self.cluster.follower().http_port}"
        self.assertIsNone(bench_json(self, self.cluster, "pub", "--events", 10, server=server)["proxy"])

    def test_what_cannot_be_measured_is_refused(self):
        for arguments in (
            ["pub", "--protocol", "ws", "--batch", "2"],
            ["pub", "--dup", "100%"],
            ["pub", "--dup", "10%", "--no-ids"],
            ["pub", "--payload", "3"],
            ["pub", "--payload", "100", "--data", "json"],
            ["pub", "--dup", "10%", "--topics", "2"],
            ["sub", "--stored"],
            ["pub", "--protocol", "bin", "--batch", "9", "--payload", "1048576"],
            ["pub", "--clients", "10000", "--payload", "1048576"],
            ["pub", "--rate", "nan"],
            ["pub", "--rate", "1e-30"],
            ["pub", "--dup", "nan"],
            ["pub", "--events", "-1"],
            ["pub", "--topic", "t" * 256],
            ["pub", "--file", self.cluster.folder / "absent"],
            ["pub", "--file", self.cluster.folder],
            ["pub", "--file", __file__, "--payload", "100"],
            ["e2e", "--file", __file__, "--no-ids"],
            ["pub", "--header", "no colon"],
            ["pub", "--header", "a: b\r\nHost: c"],
            ["pub", "--header", "a: b", "--header", "A: c"],
            ["sub", "--stored", "--topic", "t", "--keys", "2"],
        ):
            code, out, words = bench(self.cluster, *arguments)
            self.assertEqual((code, out), (2, ""), (arguments, words))


class Options(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1).__enter__()
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        cls.broker = cls.cluster.wait_for_leader()

    def test_few_events_are_all_measured(self):
        for more, of_warm_up in (([], False), (["--warm-up", 60], True)):
            figures = bench_json(self, self.cluster, "pub", "--events", 1000, *more)
            self.assertEqual((figures["acknowledged"], figures["publish_us"]["count"]), (1000, 1000))
            self.assertEqual(figures["of_warm_up"], of_warm_up)
            self.assertEqual(figures["nodes"][0]["events_stored"], 1000)

    def test_the_largest_payloads_are_published_and_read(self):
        for protocol, _ in PROTOCOLS:
            data = ["--payload", 800000, "--data", "json"] if protocol == "http" else ["--payload", MIB]
            for load, delivered in ((["sub", "--events", 9], 9), (["fanout", "--events", 1, "--readers", 3], 3)):
                with self.subTest(protocol=protocol, load=load):
                    figures = bench_json(self, self.cluster, *load, *data, "--protocol", protocol, "--seconds", 50)
                    self.assertEqual(figures["delivered"], delivered)

    def test_a_stored_topic_is_read_to_its_end_and_its_payloads_are_weighed(self):
        self.assertEqual(self.broker.client.publish_lines("numbers", [{"data": [10, 20]}] * 30).status, 201)
        for protocol in ("ndjson", "ws", "bin"):
            load = ["sub", "--stored", "--topic", "numbers", "--protocol", protocol, "--seconds", 3600]
            figures = bench_json(self, self.cluster, *load)
            self.assertEqual(figures["delivered"], 30)
            self.assertIn(figures["payload"], (len("[10,20]"), len("[10, 20]")))
        code, _, words = bench(self.cluster, *load, "--events", 31)
        self.assertEqual(code, 1)
        self.assertIn("only 30 events could be read", words)

    def test_commands_that_read_put_no_filler_among_other_events(self):
        def next_offsets():
            return {row["topic"]: row["next_offset"] for row in self.broker.client.get("/v1/topics").json()["topics"]}

        bench_json(self, self.cluster, "pub", "--topic", "mixed", "--events", 200)
        for topic, payload in (("orders", "{}"), ("hashes", "5e" * 32), ("mixed", "real"), ("emptied", "gone")):
            self.assertEqual(self.broker.client.publish(topic, payload, "1").status, 201)
        self.broker.client.request("PATCH", "/v1/topics/emptied", '{"retention":{"age":"1s"}}')
        wait_until(lambda: not self.broker.client.get("/v1/topics/emptied").json()["events"], 30, "retention runs")
        before = next_offsets()
        for work, topic in zip(
            ("e2e", "fanout", "sub", "sub", "sub"), ("orders", "orders", "hashes", "mixed", "emptied")
        ):
            code, out, words = bench(self.cluster, work, "--topic", topic, "--events", 5)
            self.assertEqual((code, out), (1, ""), (work, topic, words))
            self.assertIn("is used for other events", words)
        advice = shlex.split(bench(self.cluster, "sub", "--topic", "orders")[2].rpartition(": weir ")[2])
        read = subprocess.run([binary(), *advice], env=BENCH_ENVIRONMENT, capture_output=True, text=True, check=True)
        self.assertRegex(read.stdout, r"\ndelivered +1 ")
        self.assertNotIn("clean up", read.stdout)
        self.assertEqual(next_offsets(), before)
        bench_json(self, self.cluster, "e2e", "--topic", "orders", "--events", 5, "--force")
        self.assertEqual(next_offsets(), before | {"orders": 6})

    def test_a_topic_that_is_new_or_has_only_filler_may_be_named_again(self):
        self.assertEqual(self.broker.client.request("PUT", "/v1/topics/scratch", "{}").status, 201)
        for protocol, data in (("ws", "text"), ("bin", "json"), ("http", "text"), ("ndjson", "json")):
            load = ["e2e", "--topic", "scratch", "--events", 3, "--protocol", protocol, "--data", data]
            self.assertEqual(bench_json(self, self.cluster, *load)["delivered"], 3)

    def test_payloads_pack_about_as_real_ones_do(self):
        for size in (128, 1024):
            topic = f"packed/{size}"
            load = ["--protocol", "bin", "--batch", 100, "--payload", size, "--events", MIB // 4 // size]
            bench_json(self, self.cluster, "pub", *load, "--topic", topic)
            block = "".join(event["data"] for event in self.broker.client.events(topic)).encode()
            self.assertAlmostEqual(len(block) / len(lzma.compress(block)), 6, delta=3)

    def test_a_rate_that_is_missed_is_explained(self):
        code, out, words = bench(self.cluster, "pub", "--protocol", "ndjson", "--rate", 1e6, "--seconds", 2)
        self.assertEqual(code, 0, words)
        self.assertIn("one request at a time on each connection", out)
        self.assertRegex(out, r"\nmissed +\d % of --rate was reached: .*(--clients or --batch|larger batches)")

    def test_times_and_sizes_take_units(self):
        load = ["pub", "--events", 5, "--seconds", "1m", "--warm-up", "0s", "--payload", "1KiB"]
        figures = bench_json(self, self.cluster, *load)
        self.assertEqual((figures["payload"], figures["acknowledged"]), (1024, 5))

    def test_a_run_without_figures_says_why(self):
        for arguments, why in (
            (["pub", "--topic", "a/**", "--seconds", 3600], "--topic must be a valid name"),
            (["pub", "--rate", 0.001, "--events", 2, "--warm-up", 1, "--seconds", 0.1], "raise --seconds or --rate"),
            (["sub", "--stored", "--topic", "absent"], "only 0 events"),
        ):
            code, out, words = bench(self.cluster, *arguments)
            self.assertEqual((code, out), (1, ""), words)
            self.assertIn(why, words)

    def test_a_terminal_shows_progress_and_ctrl_c_prints_figures_and_the_way_to_clean_up(self):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        with running_bench(self.cluster, "pub", "--rate", 50, "--warm-up", 600, stderr=theirs) as process:
            os.close(theirs)
            shown = b""
            while not re.search(rb"warming up .* events/s  p50", shown):
                shown += os.read(ours, 4096)
            process.send_signal(signal.SIGINT)
            code, out, _ = result_of(process)
        self.assertEqual(code, 0)
        self.assertRegex(out, r"all within the warm-up, interrupted; .*\nacknowledged +[1-9]")
        topic = re.search(r"topic (bench/\w+)", out)[1]
        self.assertGreater(count_of(self.broker, topic), 0)
        command = shlex.split(re.search(r"clean up +weir (.*)", out)[1])
        subprocess.run([binary(), *command], env=BENCH_ENVIRONMENT, check=True, capture_output=True)
        self.assertEqual(self.broker.client.request("GET", f"/v1/topics/{topic}").status, 404)

    def test_any_options_give_true_figures_or_name_the_one_that_is_wrong(self):
        seed = int(os.environ.get("WEIR_SEED", "1"))
        dice, measured = random.Random(seed), 0
        for number in range(40):
            topic = f"drawn/{number}"
            work, options = drawn_options(dice)
            arguments = [word for pair in options.items() for word in pair if word is not None]
            with self.subTest(seed=seed, work=work, options=options):
                code, out, words = bench(self.cluster, work, *arguments, "--topic", topic, "--seconds", 50, "--json")
                if code != 0:
                    self.assertEqual((code, out), (2, ""), words)
                    self.assertTrue(any(name in words for name in options), words)
                    continue
                measured += 1
                self.check_figures(json.loads(out), options, topic)
        self.assertGreater(measured, 10)

    def check_figures(self, figures, options, topic):
        events, totals = options["--events"], figures["totals"]
        topics = [topic] if figures["topics"] == 1 else [f"{topic}/{n}" for n in range(figures["topics"])]
        stored = sum(count_of(self.broker, name) for name in topics)
        self.assertEqual(figures["delivered"], stored * figures["readers"])
        self.assertEqual((totals["refused"], totals["unanswered"], totals["undelivered"]), (0, 0, 0))
        if figures["bench"] == "sub":
            self.assertEqual(stored, events)
            return
        self.assertEqual((totals["stored"], totals["duplicates"]), (stored, events - stored))
        self.assertEqual(figures["acknowledged"], events)
        self.assertAlmostEqual(figures["events_per_s"] * figures["seconds"] / events, 1, delta=0.1)
        self.assertGreater(figures["publish_us"]["p50"], 0)
        self.assertEqual(figures["delivery_us"]["count"], figures["delivered"])


def drawn_options(dice):
    """Returns a command and its options; a flag has the value None."""
    work = dice.choice(["pub", "sub", "e2e", "fanout"])
    choices = {"--protocol": [name for name, _ in PROTOCOLS], "--payload": [16, 160, 5000], "--data": ["text", "json"]}
    choices |= {"--keys": [1, 7], "--header": ["data: {}"]}
    if work != "sub":
        choices |= {"--batch": [1, 7, 65536], "--clients": [1, 3], "--in-flight": [1, 10, 10_000_000]}
        choices |= {"--rate": [0, 2000, 1e8], "--warm-up": [0, 50], "--dup": ["0%", "30%", "99%"], "--no-ids": [None]}
    choices |= {"--topics": [1, 4]} if work == "pub" else {"--readers": [1, 5]}
    options = {name: dice.choice(values) for name, values in choices.items() if dice.random() < 0.5}
    return work, options | {"--events": dice.choice([1, 2, 13, 50])}


class Failover(unittest.TestCase):
    def test_it_runs_through_changes_of_leader_and_reports_the_pause(self):
        with Cluster(3) as cluster, contextlib.ExitStack() as stack:
            leader = cluster.wait_for_leader()
            load = ["e2e", "--rate", 40, "--seconds", 3600, "--warm-up", 0, "--json"]
            benches = {
                protocol: stack.enter_context(
                    running_bench(cluster, *load, "--protocol", protocol, "--topic", protocol)
                )
                for protocol, _ in PROTOCOLS
            }
            self.wait_for_more(leader, benches)
            leader.terminate()
            self.wait_for_more(cluster.wait_for_leader(cluster.others(leader)), benches)
            leader.start()
            leader = cluster.wait_for_leader()
            leader.kill()
            leader = cluster.wait_for_leader(cluster.others(leader))
            self.wait_for_more(leader, benches)
            for topic, process in benches.items():
                process.send_signal(signal.SIGINT)
                code, out, words = result_of(process)
                self.assertEqual(code, 0, words)
                figures, stored = json.loads(out), count_of(leader, topic)
                totals = figures["totals"]
                self.assertGreaterEqual(figures["leader_changes"], 2)
                self.assertGreater(figures["pause_us"], 100_000, "the election after the kill")
                self.assertEqual(totals["sent"], totals["stored"] + totals["refused"] + totals["unanswered"])
                counts = [totals["stored"], totals["delivered"], stored, totals["stored"] + totals["unanswered"]]
                self.assertEqual(counts, sorted(counts), topic)

    def wait_for_more(self, broker, topics):
        wanted = {topic: count_of(broker, topic) + 10 for topic in topics}
        wait_until(
            lambda: all(count_of(broker, topic) >= count for topic, count in wanted.items()),
            BENCH_BOUND_S,
            "every bench publishes",
            every_s=0.1,
        )


PROTOCOLS = (("http", 1), ("ndjson", 100), ("ws", 1), ("bin", 100))


if __name__ == "__main__":
    unittest.main()
