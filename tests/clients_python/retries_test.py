#!/usr/bin/env python3
"""When the Python client repeats a request, when it does not, and to whom it shows its token."""

import json
import socket
import tempfile
import time
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import started  # noqa: F401  (it adds the folder of the next one)
import weir
from certificate import make_certificate
from faulty_server import FaultyServer, one_after_the_other


def lose(call):
    call.lose_answer()


def store(call):
    call.stored()


class Retries(unittest.TestCase):
    def server(self, *behaviours, **options):
        return self.enterContext(FaultyServer(one_after_the_other(*behaviours), **options))

    def client(self, *servers, **options):
        return self.enterContext(weir.Client([server.address for server in servers], **options))

    def test_a_lost_answer_makes_the_next_server_get_the_same_event(self):
        first, second = self.server(lose), self.server(store)
        published = self.client(first, second).publish("orders/new", {"sku": "A1"})
        bodies = [json.loads(server.asked()[0].body) for server in (first, second)]
        self.assertEqual(bodies[0], bodies[1])
        self.assertEqual(published.id, bodies[0]["publish"][0]["id"])
        self.assertEqual(len(published.id), 36)

    def test_a_response_to_another_request_ends_its_connection_and_is_no_result(self):
        def other_events(call):
            call.body = call.body.replace(b"orders/new", b"orders/old")
            call.stored()

        for wrong in (
            lambda call: call.stored(weir_request_id="another"),
            other_events,
            lambda call: call.answer(200, {"group": "billing"}),
        ):
            server = self.server(wrong, lambda call: call.stored(weir_request_id=call.headers["Weir-Request-Id"]))
            self.assertEqual(self.client(server).publish("orders/new", 1).topic, "orders/new")
            ids = {call.headers["Weir-Request-Id"] for call in server.asked()}
            self.assertEqual((len(ids), len(server.sockets)), (2, 2))

    def test_what_cannot_be_repeated_safely_is_sent_once(self):
        server = self.server(lose)
        with self.assertRaises(weir.WeirError) as caught:
            self.client(server).request("POST", "/v1/cluster/transfer")
        self.assertEqual((caught.exception.code, caught.exception.safe_to_retry), ("outcome-unknown", False))
        self.assertEqual(len(server.asked()), 1)

    def test_reads_and_what_the_caller_calls_repeatable_are_repeated(self):
        server = self.server(lose, lambda call: call.answer(200, {"topics": []}))
        client = self.client(server)
        self.assertEqual(client.request("GET", "/v1/topics").json(), {"topics": []})
        server.behaviour = one_after_the_other(lose, lambda call: call.answer(200, {}))
        client.request("PUT", "/v1/topics/a", {"dedup": "off"}, repeatable=True)
        self.assertEqual(len(server.asked()), 4)

    def test_after_a_lost_answer_only_ids_of_the_caller_are_safe_to_retry(self):
        client = self.client(self.server(lose), timeout=3)
        for event_id, safe in (("o-1", True), (None, False)):
            with self.assertRaises(weir.WeirError) as caught:
                client.publish("orders/new", 1, id=event_id)
            self.assertEqual((caught.exception.code, caught.exception.safe_to_retry), ("outcome-unknown", safe))

    def test_safe_to_retry_decides(self):
        for name, status in (("overloaded", 503), ("disk-full", 507), ("timeout", 408)):
            server = self.server(lambda call: call.problem(status, name, True), store)
            self.client(server).publish("orders/new", 1)
            self.assertEqual(len(server.asked()), 2, name)
        server = self.server(lambda call: call.problem(429, "quota", False), store)
        with self.assertRaises(weir.WeirError) as caught:
            self.client(server).publish("orders/new", 1)
        self.assertEqual((caught.exception.code, caught.exception.status), ("quota", 429))
        self.assertEqual(len(server.asked()), 1)

    def test_the_pause_that_a_server_asks_for_is_kept(self):
        for ask in (
            lambda call: call.answer(429, retry_after=1),
            lambda call: call.problem(503, "no-leader", True, retry_after_ms=1000),
        ):
            server = self.server(ask, store)
            self.client(server).publish("orders/new", 1)
            first, second = server.asked()
            self.assertGreaterEqual(second.at - first.at, 1)

    def test_a_pause_beyond_the_deadline_is_not_waited_for(self):
        began = time.monotonic()
        with self.assertRaises(weir.WeirError) as caught:
            self.client(self.server(lambda call: call.answer(429, retry_after=60))).publish("orders/new", 1)
        self.assertEqual((caught.exception.code, caught.exception.safe_to_retry), ("http-429", True))
        self.assertLess(time.monotonic() - began, 5)

    def test_no_try_begins_just_before_the_deadline(self):
        server = self.server(lambda call: call.problem(503, "no-leader", True, retry_after_ms=1750))
        with self.assertRaises(weir.WeirError) as caught:
            self.client(server, timeout=2).publish("orders/new", 1)
        self.assertEqual((caught.exception.code, len(server.asked())), ("no-leader", 1))

    def test_pauses_grow_and_the_deadline_ends_them(self):
        server = self.server(lambda call: call.problem(503, "overloaded", True))
        began = time.monotonic()
        with self.assertRaises(weir.WeirError) as caught:
            self.client(server, timeout=2).publish("orders/new", 1)
        self.assertEqual(caught.exception.code, "overloaded")
        self.assertLess(time.monotonic() - began, 4)
        times = [call.at for call in server.asked()]
        pauses = [later - earlier for earlier, later in zip(times, times[1:])]
        self.assertLess(len(pauses), 10, "2 s have room for a few pauses that double")
        self.assertGreater(pauses[-1], 2 * pauses[0])

    def test_a_draining_server_is_left_at_once(self):
        first = self.server(lambda call: call.problem(503, "draining", True, retry_after_ms=5000))
        second = self.server(store)
        began = time.monotonic()
        self.client(first, second).publish("orders/new", 1)
        self.assertLess(time.monotonic() - began, 4)

    def test_a_server_that_hangs_is_passed_over(self):
        first, second = self.server(lambda call: call.hang()), self.server(store)
        self.client(first, second).publish("orders/new", 1)
        self.assertEqual((len(first.asked()), len(second.asked())), (1, 1))

    def test_the_answer_that_was_cut_is_asked_for_again(self):
        def cut(call):
            call.begin_stream()
            call.send_piece(b'{"results"')
            call.lose_answer()

        server = self.server(cut, store)
        self.assertEqual(self.client(server).publish("orders/new", 1).offset, 0)

    def test_a_redirection_leads_to_a_member(self):
        leader = self.server(store)
        follower = self.server(lambda call: call.answer(307, location=leader.url + call.path))
        follower.members = [follower.address, leader.address]
        client = self.client(follower, token="weir_a_secret")
        client.publish("orders/new", 1)
        client.publish("orders/new", 2)
        self.assertEqual((len(follower.asked()), len(leader.asked())), (1, 2), "it stays with the leader")
        self.assertEqual(leader.calls[0].headers["Authorization"], "Bearer weir_a_secret")

    def test_a_path_is_kept_for_members_and_redirections_that_name_it_or_only_its_host(self):
        for prefix in ("/b/v1", ""):
            leader = self.server(store)
            follower = self.server(lambda call: call.answer(307, location=f"{leader.url}{prefix}/v1/batch"))
            follower.members = leader.members = [follower.url, leader.url + prefix]
            given = [SimpleNamespace(address=f"{follower.url}/a"), SimpleNamespace(address=f"{leader.url}/b/v1/")]
            client = self.client(*given[: 1 if prefix else 2])
            client.publish("orders/new", 1)
            paths = [call.path.partition("?")[0] for call in (*follower.calls, *leader.calls)]
            self.assertEqual(paths, ["/a/v1/cluster", "/a/v1/batch", "/b/v1/v1/cluster", "/b/v1/v1/batch"])
            self.assertEqual(len(client._session.members.all), 2)

    def test_nobody_but_members_is_asked(self):
        stranger = self.server(store)
        server = self.server(lambda call: call.answer(307, location=stranger.url + call.path))
        server.members = [server.address]
        with self.assertRaisesRegex(weir.WeirError, f"redirects to {stranger.url}, which is not a member"):
            self.client(server, token="weir_a_secret", timeout=3).publish("orders/new", 1)
        self.assertEqual(stranger.calls, [])

    def test_a_server_that_says_nothing_does_not_outlast_the_time_of_a_call(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            client = self.enterContext(weir.Client(f"127.0.0.1:{silent.getsockname()[1]}", timeout=0.2))
            waits = []
            settimeout = socket.socket.settimeout

            def note(sock, seconds):
                waits.append(seconds)
                settimeout(sock, seconds)

            with mock.patch.object(socket.socket, "settimeout", note), self.assertRaises(weir.WeirError):
                client.publish("orders/new", 1)
        self.assertLessEqual(max(waits), 0.2)

    def test_a_header_that_http_does_not_have_is_named_at_once(self):
        server = self.server(store)
        with self.assertRaises(ValueError):
            self.client(server).request("GET", "/v1/topics", headers={"Weir-Key": "\u2603"})
        self.assertEqual(server.asked(), [])

    def test_members_of_the_cluster_are_learned(self):
        other = self.server(store)
        first = self.server(lose)
        first.members = [first.address, other.address, "not an address", None]
        self.client(first).publish("orders/new", 1)
        self.assertEqual(len(other.asked()), 1)


class Encrypted(Retries):
    """The same with https, whose certificates a file names."""

    @classmethod
    def setUpClass(cls):
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.certificate, cls.authority = make_certificate(folder)

    def server(self, *behaviours, certificate=None):
        return super().server(*behaviours, certificate=certificate or self.certificate)

    def client(self, *servers, **options):
        return super().client(*servers, **{"ca_file": self.authority, **options})

    def test_a_token_for_https_is_not_shown_to_plain_servers(self):
        plain = self.enterContext(FaultyServer(store))
        server = self.server(lose, lambda call: call.answer(307, location=plain.url + call.path), store)
        server.members = [server.address, plain.address]
        self.client(server, token="weir_a_secret").publish("orders/new", 1)
        self.assertEqual(plain.calls, [])
        with self.assertRaisesRegex(ValueError, f"the token is for https, so it cannot be shown to {plain.url}"):
            self.client(server, plain, token="weir_a_secret")

    def test_a_server_with_an_unknown_certificate_gets_no_request(self):
        server = self.server(store)
        with self.assertRaisesRegex(weir.WeirError, "unreachable: .*certificate"):
            weir.Client(server.address, token="weir_a_secret", timeout=3).publish("orders/new", 1)
        self.assertEqual(server.calls, [])


if __name__ == "__main__":
    unittest.main()
