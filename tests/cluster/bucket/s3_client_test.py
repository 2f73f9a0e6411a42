#!/usr/bin/env python3
"""The S3 client against a server that fails, and over TLS."""

import os
import sys
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import LOOPBACK, TIME_FACTOR, wait_until
from s3_driven import BadObject, BucketDown, Client
from s3_stand_in import StandIn
from secrets_in_output import MARK, new_secret

MIB = 1 << 20
DATA = os.urandom(MIB)
ATTEMPTS = 6


class Case(unittest.TestCase):
    tls = False

    def setUp(self) -> None:
        self.server = self.enterContext(StandIn(tls=self.tls))
        self.client = self.enterContext(Client(self.server, ca=self.server.ca_file or ""))
        self.server.write("pack", DATA)

    def take_methods(self) -> list[str]:
        methods = [request.method for request in self.server.requests()]
        self.server.clear_requests()
        return methods


class Faults(Case):
    def test_each_request_is_retried_while_the_server_fails(self) -> None:
        calls = {
            "PUT": lambda: self.client.put("new", DATA),
            "GET": lambda: self.assertEqual(self.client.get("new", 5, 9), DATA[5:14]),
            "HEAD": lambda: self.assertEqual(self.client.size_of("new"), MIB),
            "COPY": lambda: self.client.copy("new", "copy"),
            "LIST": lambda: self.assertEqual(self.client.keys(), ["copy", "new", "pack"]),
            "DELETE": lambda: self.client.remove("new"),
        }
        for kind in ("slow_down", "error_500"):
            for method, call in calls.items():
                self.server.fault(kind, times=2)
                call()
                self.assertEqual(self.take_methods(), [method] * 3)

    def test_retries_end(self) -> None:
        self.server.fault("slow_down")
        self.assertRaisesRegex(BucketDown, "GET http://.*/pack: status 503 SlowDown", self.client.get, "pack", 0, 1)
        self.assertEqual(self.take_methods(), ["GET"] * ATTEMPTS)

    def test_what_a_retry_cannot_mend_is_not_retried(self) -> None:
        self.assertRaises(BadObject, self.client.get, "none", 0, 1)
        self.assertRaises(BadObject, self.client.get, "pack", MIB - 1, 2)
        self.server.deny("GET", "PUT")
        self.assertRaisesRegex(BucketDown, "403 AccessDenied", self.client.get, "pack", 0, 1)
        self.assertRaisesRegex(BucketDown, "403 AccessDenied", self.client.put, "large", bytes(16 * MIB))
        self.assertEqual(self.take_methods(), ["GET"] * 3 + ["PUT"])

    def test_a_404_that_names_no_key_is_no_missing_object(self) -> None:
        self.server.fault("bare_404")
        self.assertRaises(BucketDown, self.client.get, "pack", 0, 1)
        self.assertRaises(BucketDown, self.client.size_of, "pack")
        self.assertRaises(BucketDown, self.client.remove, "pack")

    def test_a_body_that_is_cut_is_never_returned(self) -> None:
        for method in ("GET", "LIST", "PUT", "COPY"):
            self.server.fault("cut_body", method, times=2)
        self.client.put("new", DATA)
        self.client.copy("new", "copy")
        self.assertTrue(self.client.get("copy", 0, MIB) == DATA)
        self.assertEqual(self.client.keys(), ["copy", "new", "pack"])
        self.server.fault("cut_body")
        self.assertRaisesRegex(BucketDown, "incomplete", self.client.get, "pack", 0, MIB)

    def test_chunked_responses_are_read(self) -> None:
        self.server.fault("chunked")
        self.client.copy("pack", "copy")
        self.assertEqual(self.client.keys(), ["copy", "pack"])
        self.assertTrue(self.client.get("pack", 3, 500_000) == DATA[3:500_003])
        self.assertRaises(BadObject, self.client.get, "pack", MIB - 1, 2)
        self.assertEqual(self.server.connections(), 1)
        self.server.fault("ignore_range")
        self.server.fault("cut_body", times=1)
        self.assertTrue(self.client.get("pack", 700_000, 100_000) == DATA[700_000:800_000])

    def test_a_server_that_ignores_the_range_costs_no_memory(self) -> None:
        self.server.write("large", bytes(96 * MIB) + DATA)
        self.assertEqual(self.client.get("pack", 0, 1), DATA[:1])
        before = self.client.peak_memory()
        self.server.fault("ignore_range")
        self.assertEqual(self.client.get("large", 96 * MIB + 7, 1000), DATA[7:1007])
        self.assertEqual(self.client.get("pack", 0, 1000), DATA[:1000])
        self.assertRaises(BadObject, self.client.get, "pack", MIB - 1, 2)
        self.assertLess(self.client.peak_memory() - before, 32 * MIB)

    def test_another_range_is_never_returned(self) -> None:
        self.server.fault("wrong_range")
        self.assertRaisesRegex(BucketDown, "requested range", self.client.get, "pack", 10, 10)

    def test_an_error_inside_the_200_of_a_copy_is_an_error(self) -> None:
        self.server.fault("error_in_200", times=ATTEMPTS + 1)
        self.assertRaisesRegex(BucketDown, "InternalError", self.client.copy, "pack", "copy")
        self.client.copy("pack", "copy")
        self.assertTrue(self.server.read("copy") == DATA)

    def test_empty_pages_are_followed_but_not_forever(self) -> None:
        for key in "abcd":
            self.server.write(key, b"")
        self.server.page_size(2)
        self.server.fault("empty_page", times=3)
        self.server.fault("empty_page", every=2)
        self.assertEqual(self.client.pages(), [[("a", 0), ("b", 0)], [("c", 0), ("d", 0)], [("pack", MIB)]])
        self.server.fault("empty_page")
        self.assertRaisesRegex(BucketDown, "returns none", self.client.keys)

    def test_a_redirect_is_named_and_not_followed(self) -> None:
        self.server.fault("redirect")
        with self.assertRaisesRegex(BucketDown, f"region eu-north-1.*no redirect.*localhost:{self.server.port}"):
            self.client.get("pack", 0, 1)
        self.assertEqual(self.take_methods(), ["GET"])

    def test_a_wrong_region_and_a_wrong_clock_are_named(self) -> None:
        with Client(self.server, region="eu-west-3") as client:
            self.assertRaisesRegex(BucketDown, "region us-east-1, not eu-west-3; set bucket.region", client.keys)
        self.server.set_clock(3600)
        self.assertRaisesRegex(BucketDown, "clock is 60 min behind the server's", self.client.size_of, "pack")

    def test_a_new_key_is_used_at_once_and_never_shown(self) -> None:
        self.client.keys()
        self.server.change_key(session_token=new_secret())
        self.assertEqual(self.client.keys(), ["pack"])
        self.server.change_key()
        self.server.credentials_file.write_text("")
        with self.assertRaisesRegex(BucketDown, r"No such key: \*\*\*.*previous access key.*has no access key"):
            self.client.keys()
        self.server.change_key(session_token=new_secret())
        self.server.call("configure", {"session_token": "another"})
        with self.assertRaisesRegex(BucketDown, "InvalidToken") as raised:
            self.client.keys()
        self.assertNotIn(MARK, str(raised.exception))


class Connections(Case):
    def fill_pool(self, calls: int) -> None:
        self.server.fault("hold_before")
        begun = [self.client.begin("size", "pack") for _ in range(calls)]
        wait_until(lambda: len(self.server.held()) == calls, 20, "all calls are in flight")
        self.server.heal()
        for call in begun:
            self.client.result(call)

    def test_one_connection_serves_calls_that_follow_each_other(self) -> None:
        self.client.put("new", DATA * 8)
        self.assertTrue(self.client.get("new", MIB, 4 * MIB) == DATA * 4)
        self.assertRaises(BadObject, self.client.size_of, "none")
        self.client.copy("new", "copy")
        self.client.remove("new")
        self.assertEqual(self.client.keys(), ["copy", "pack"])
        self.assertEqual(self.server.connections(), 1)

    def test_sixteen_idle_connections_are_kept(self) -> None:
        self.fill_pool(20)
        self.fill_pool(20)
        self.assertEqual(self.server.connections(), 24)

    def test_stale_connections_cost_no_retries(self) -> None:
        self.fill_pool(16)
        self.server.stop()
        self.server.start()
        self.server.fault("error_500", times=ATTEMPTS - 1)
        self.client.put("new", b"1")

    def test_closing_ends_calls_in_flight_and_later_ones(self) -> None:
        self.server.fault("silence")
        calls = [self.client.begin_get("pack", 0, 1), self.client.begin_put("new", bytes(16 * MIB))]
        wait_until(lambda: len(self.server.held()) == 2, 20, "both calls are in flight")
        self.client.call("close")
        for call in [*calls, self.client.begin("list", "", "")]:
            self.assertRaisesRegex(BucketDown, "the client is closed", self.client.result, call)
        self.assertCountEqual(self.take_methods(), ["GET", "PUT"])


class EncryptedConnections(Connections):
    tls = True

    def test_the_certificate_must_be_trusted_and_name_the_host(self) -> None:
        other_name = self.server.url.replace(LOOPBACK, "localhost")
        for url, ca, why in (("", "", "self.signed"), (other_name, self.server.ca_file, "hostname mismatch")):
            with Client(self.server, url, ca=ca) as client:
                self.assertRaisesRegex(BucketDown, f"certificate refused: {why}.*bucket.ca", client.keys)
        self.assertEqual(self.server.requests(), [])

    def test_a_cut_body_is_retried(self) -> None:
        self.server.fault("cut_body", times=2)
        self.assertTrue(self.client.get("pack", 0, MIB) == DATA)


class Silence(Case):
    def test_a_silent_server_is_given_up_after_one_attempt(self) -> None:
        self.server.fault("silence")
        began = time.monotonic()
        for call in (self.client.begin_get("pack", 0, 1), self.client.begin_put("new", bytes(16 * MIB))):
            self.assertRaisesRegex(BucketDown, "no response for 10 s", self.client.result, call)
        self.assertLess(time.monotonic() - began, 30 * TIME_FACTOR)
        self.assertCountEqual(self.take_methods(), ["GET", "PUT"])


if __name__ == "__main__":
    unittest.main()
