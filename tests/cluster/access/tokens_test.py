#!/usr/bin/env python3
"""Tokens hold on every node: requests without one are refused, a right ends where its pattern ends, a removed token
ends the streams that it opened, and a restart changes nothing. Logs, metrics and the list of processes show no token,
and the time of a refusal tells nothing (FAULTS 118)."""

import json
import math
import os
import random
import re
import secrets
import socket
import subprocess
import sys
import time
import unittest
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from broker_client import LOOPBACK, BrokerClient, Stream, Unreachable, bearer, status_of
from cluster import TIME_FACTOR, Cluster, binary, wait_until
from websocket_client import WebSocket

# How soon a removed token ends open streams.
END_S = 2


def known(broker, token):
    """Whether the broker accepts the token; None stands for no token."""
    with closing(BrokerClient(broker.http_port, token=token)) as client:
        answer = client.get("/v1/cluster")
    assert answer.status in (200, 401), repr(answer)
    return answer.status == 200


def lets_anybody_in(broker):
    """Whether somebody without a token can read or publish events. A broker that does not answer lets nobody in."""
    with closing(BrokerClient(broker.http_port)) as client:
        try:
            answers = [client.pull("sensors/a"), client.publish("sensors/a", "by anybody", timeout="20ms")]
        except Unreachable:
            return False
    return any(answer.status < 300 for answer in answers)


def command_lines():
    """The arguments of all processes, as `ps` shows them."""
    lines = []
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            lines.append(path.read_bytes().decode(errors="replace"))
        except OSError:  # the process has ended
            continue
    return "\n".join(lines)


def wait_for_end(read, removed_at):
    """Reads until the server ends the connection; returns how many seconds after the token was removed."""
    try:
        while True:
            read()
    except Unreachable:
        return time.monotonic() - removed_at


class Tokens(unittest.TestCase):
    def setUp(self):
        cluster = Cluster(3, start=False)
        for broker in cluster:
            broker.extra = ["--log-level", "debug"]
        self.cluster = cluster
        self.addCleanup(cluster.__exit__, None, None, None)
        cluster.start_all()
        cluster.wait_for_leader()
        self.made = []  # no text may contain any of them

    def create(self, name, *allow):
        """Creates a token and waits until every node knows it."""
        token = self.cluster.create_token(name, *allow)
        self.assertRegex(token, rf"^weir_{name}_[A-Za-z0-9_-]{{43}}$")
        self.made.append(token)
        self.wait_until_known(token)
        return token

    def wait_until_known(self, token):
        def is_known():
            # A node without any token lets everybody in.
            return all(known(broker, token) and not known(broker, None) for broker in self.cluster)

        wait_until(is_known, 20, "every node knows the token")

    def create_admin(self):
        admin = self.create("root", "admin")
        self.cluster.show_token(admin)
        return admin

    def weir(self, *words, **variables):
        """Runs a command; returns its exit code, stdout and stderr."""
        environment = {name: value for name, value in os.environ.items() if not name.startswith("WEIR_")}
        server = {"WEIR_SERVER": self.cluster.follower().http_address}
        ran = subprocess.run(
            [binary(), *words],
            env={**environment, **server, **variables},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60 * TIME_FACTOR,
            check=False,
        )
        return ran.returncode, ran.stdout, ran.stderr

    def check_nobody_can_read_them(self):
        texts = {"the processes": command_lines()}
        for broker in self.cluster:
            texts[f"the log of {broker.name}"] = broker.log_text()
            metrics = broker.client.get("/metrics")
            self.assertEqual(metrics.status, 200, repr(metrics))
            texts[f"the metrics of {broker.name}"] = metrics.body.decode()
        self.assertGreater(len(self.made), 1)
        for place, text in texts.items():
            self.assertIn("weir", text, place)
            for token in self.made:
                self.assertFalse(token.split("_", 2)[2] in text, f"{place} shows a token")

    def test_rights_hold_on_every_node_and_after_a_restart(self):  # FAULTS 111
        self.create_admin()
        publisher = self.create("sensors", "pub:sensors/**")
        wrong = f"weir_sensors_{secrets.token_urlsafe(32)}"
        self.made.append(wrong)

        def check_each_node():
            for number, broker in enumerate(self.cluster):
                for token in (None, wrong):
                    with closing(BrokerClient(broker.http_port, token=token)) as client:
                        refused = client.publish("sensors/a", "x")
                    self.assertEqual((refused.status, "www-authenticate" in refused.headers), (401, True))
                with closing(BrokerClient(broker.http_port, token=publisher)) as client:
                    stored = client.publish("sensors/a", "x", f"id-{number}")
                    self.assertIn(stored.status, (200, 201), f"{broker.name}: {stored!r}")
                    for answer in (client.publish("orders", "x"), client.pull("sensors/a"), client.get("/v1/tokens")):
                        self.assertEqual(answer.status, 403, f"{broker.name}: {answer!r}")
            self.assertEqual(len(self.cluster.wait_for_leader().client.events("sensors/a")), 3)

        def agreed():
            # A node that has not read its log to the end does not know yet that there are tokens.
            for broker in self.cluster:
                self.assertFalse(lets_anybody_in(broker), f"{broker.name} lets anybody in while it starts")
            return self.cluster.agreed_leader()

        check_each_node()
        for broker in self.cluster:
            broker.kill()
        self.cluster.start_all()
        wait_until(agreed, 30, "one leader that all know")
        check_each_node()
        self.check_nobody_can_read_them()

    def test_a_removed_token_ends_what_was_opened_with_it_on_each_node(self):
        admin = self.create_admin()
        reader = self.create("reader", "sub:**")
        client = self.cluster.follower().client
        self.assertEqual(client.publish("orders", "first").status, 201)
        path = "/v1/events/orders?from=earliest&follow=1"
        readings = []
        for broker in self.cluster:
            wait_until(lambda broker=broker: broker.client.pull("orders").status == 200, 20, "the topic is there")
            stream = self.enterContext(Stream(broker.http_port, path, headers=bearer(reader)))
            self.assertEqual((stream.status, stream.next_event()["data"]), (200, "first"))
            socket = self.enterContext(WebSocket(broker.http_port, headers=bearer(reader)))
            socket.send_json({"op": "sub", "sid": 1, "topic": "orders", "from": "earliest", "credit": 10})
            self.assertEqual(socket.next_op("event")["data"], "first")
            readings.append((broker.name, stream, socket))
        stays = self.enterContext(Stream(self.cluster.brokers[0].http_port, path, headers=bearer(admin)))
        stays.next_event()

        removed = client.request("DELETE", "/v1/tokens/reader")
        removed_at = time.monotonic()
        self.assertEqual(removed.status, 204, repr(removed))
        for name, stream, socket in readings:
            self.assertLess(wait_for_end(stream.line, removed_at), END_S * TIME_FACTOR, f"a stream of {name}")
            socket.close_code()
            self.assertLess(time.monotonic() - removed_at, END_S * TIME_FACTOR, f"a WebSocket of {name}")
        self.assertFalse(any(known(broker, reader) for broker in self.cluster))
        self.assertEqual(client.publish("orders", "second").status, 201)
        self.assertEqual(stays.next_event()["data"], "second", "other tokens are not touched")

    def test_the_command_line_creates_shows_and_removes(self):
        file = self.cluster.folder / "root.token"
        wait_until(
            lambda: self.weir("token", "create", "root", "--allow", "admin", "--out", str(file))[0] == 0,
            30,
            "the first token is created",
        )
        self.assertEqual(file.stat().st_mode & 0o777, 0o600)
        admin = file.read_text().strip()
        self.made.append(admin)
        self.wait_until_known(admin)
        self.cluster.show_token(admin)
        self.cluster.wait_for_leader()

        code, _, said = self.weir("pub", "sensors/a", "x")
        self.assertEqual(code, 1, said)
        self.assertIn("--token-file FILE", said)
        words = ["token", "create", "sensors", "--allow", "pub:sensors/**", "--expires", "90d"]
        code, out, said = self.weir(*words, "--token-file", str(file))
        self.assertEqual((code, said), (0, ""))
        self.assertRegex(out, re.compile(r"\Aweir_sensors_[A-Za-z0-9_-]{43}\n\Z"))
        publisher = out.strip()
        self.made.append(publisher)
        self.wait_until_known(publisher)
        self.assertEqual(self.weir("pub", "sensors/a", "x", WEIR_TOKEN=publisher)[0], 0)
        self.assertEqual(self.weir("pub", "orders", "x", WEIR_TOKEN=publisher)[0], 1)

        as_admin = {"WEIR_TOKEN_FILE": str(file)}
        code, out, said = self.weir("token", "ls", **as_admin)
        self.assertEqual(code, 0, said)
        self.assertRegex(out, r"\nroot +\S+ +never +admin\n")
        self.assertRegex(out, r"\nsensors +\S+ +20\S+ +pub:sensors/\*\*\n")
        self.assertEqual(self.weir("cluster", "status", **as_admin)[0], 0)
        code, out, said = self.weir("bench", "pub", "--events", "100", "--warm-up", "0", "--json", **as_admin)
        self.assertEqual((code, json.loads(out or "{}").get("acknowledged")), (0, 100), said)

        reading = subprocess.Popen(
            [binary(), "sub", "sensors/**", "--from", "earliest", "--token-file", str(file)],
            env={**os.environ, "WEIR_SERVER": self.cluster.brokers[0].http_address},
            stdout=subprocess.PIPE,
        )
        try:
            self.assertIn(b"sensors/a 0", reading.stdout.readline())
            self.check_nobody_can_read_them()
        finally:
            reading.kill()
            reading.communicate()

        self.assertEqual(self.weir("token", "rm", "sensors", **as_admin), (0, "sensors removed\n", ""))
        self.assertEqual(self.weir("token", "rm", "sensors", **as_admin)[0], 1)
        self.assertEqual(self.weir("token", "rm", "root", **as_admin)[0], 1, "the last admin stays")
        self.assertEqual(self.weir("token", "ls", **as_admin)[0], 0)

    def test_a_file_of_the_brokers_lets_an_admin_in_who_lost_the_token(self):
        self.create_admin()
        rescue = f"weir_rescue_{secrets.token_urlsafe(32)}"
        self.made.append(rescue)
        file = self.cluster.folder / "admin.token"
        file.write_text(rescue + "\n")
        for broker in self.cluster:
            broker.kill()
            broker.extra = [*broker.extra, "--admin-token-file", str(file)]
        self.cluster.show_token(rescue)
        self.cluster.start_all()
        self.cluster.wait_for_leader()
        for broker in self.cluster:
            self.assertEqual(broker.client.get("/v1/tokens").status, 200, broker.name)
        self.create("second", "admin")
        self.check_nobody_can_read_them()


class Timing(unittest.TestCase):
    """Nobody learns from the time that a refusal takes what its text does not tell."""

    TRIES = int(100_000 / TIME_FACTOR)
    BOUND_S = 25  # for each comparison; a machine that is busy gets fewer tries done
    DRAWS = 6

    def setUp(self):
        cluster = self.cluster = self.enterContext(Cluster(1))
        self.broker = cluster.brokers[0]
        cluster.show_token(cluster.create_token("admin", "admin"))
        self.token = cluster.create_token("reader", "sub:elsewhere")
        self.assertEqual(self.broker.client.publish("orders/there", "x").status, 201)
        self.connection = self.enterContext(socket.create_connection((LOOPBACK, self.broker.http_port), timeout=30))
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def ask(self, token, topic="orders/there", more=""):
        lines = [f"GET /v1/events/{topic} HTTP/1.1", "Host: localhost", f"Authorization: Bearer {token}", f"X: {more}"]
        return "\r\n".join([*lines, "", ""]).encode()

    def time_of(self, request, status):
        began = time.perf_counter_ns()
        self.connection.sendall(request)
        answer = self.connection.recv(1 << 16)
        took = time.perf_counter_ns() - began
        self.assertEqual(status_of(answer), status, answer)
        return took

    def slower(self, status, one, other, pairs):
        """1 if `other` takes longer than `one` more often than chance would have it, -1 if it takes less, else 0. Which
        of the two comes first is drawn for each pair."""
        longer = tried = 0
        end = time.monotonic() + self.BOUND_S
        while tried < pairs and time.monotonic() < end:
            tried += 1
            times = {}
            for request in random.sample((one, other), 2):
                times[request] = self.time_of(request, status)
            longer += (times[other] > times[one]) + (times[other] == times[one]) / 2
        excess = longer / tried - 0.5
        return math.copysign(1, excess) if abs(excess) > 5 * 0.5 / math.sqrt(tried) else 0

    def differs(self, status, draw, pairs):
        """Any two texts may differ by nanoseconds, through their own letters and addresses. What the broker knows shows
        in each pair of requests that `draw` makes, and always in the same direction."""
        first = self.slower(status, *draw(), pairs)
        return first != 0 and all(self.slower(status, *draw(), pairs) == first for _ in range(self.DRAWS - 1))

    def with_and_without_topic(self):
        there, ghost = (f"orders/{secrets.token_hex(4)}" for _ in range(2))
        self.assertEqual(self.broker.client.publish(there, "x").status, 201)
        return self.ask(self.token, there), self.ask(self.token, ghost)

    def with_and_without_name(self):
        known, unknown = (secrets.token_hex(4) for _ in range(2))
        self.cluster.create_token(known, "sub:elsewhere")
        wrong = secrets.token_urlsafe(32)
        return self.ask(f"weir_{known}_{wrong}"), self.ask(f"weir_{unknown}_{wrong}")

    def wrong_at_either_end(self):
        token = self.cluster.create_token(secrets.token_hex(4), "sub:elsewhere")
        for at in (len(token) - 43, len(token) - 1):
            letter = next(each for each in secrets.token_urlsafe(32) if each != token[at])
            yield self.ask(token[:at] + letter + token[at + 1 :])

    def test_refusals_take_as_long_whatever_the_reason(self):  # FAULTS 118
        compared = {
            "a topic that exists": (403, self.with_and_without_topic),
            "the name of a token": (401, self.with_and_without_name),
            "the beginning of a token": (401, self.wrong_at_either_end),
        }
        for what, (status, draw) in compared.items():
            self.assertEqual(*map(len, draw()), what)
            self.assertFalse(self.differs(status, draw, self.TRIES // (2 * len(compared))), what)
        unequal = self.ask(self.token), self.ask(self.token, more="x" * 12_000)
        if not self.differs(403, lambda: unequal, 2_000):
            skips.skip("the machine is too busy: not even the time for a long header can be told")

    def test_a_difference_below_the_noise_is_noticed(self):
        noise = random.Random(1)
        self.time_of = lambda request, _: request + noise.gauss(0, 2)
        self.assertTrue(self.differs(403, lambda: (50, 51), 2_000))


if __name__ == "__main__":
    unittest.main()
