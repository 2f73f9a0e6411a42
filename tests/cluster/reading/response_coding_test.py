#!/usr/bin/env python3
"""Pages and transfers honour Accept-Encoding (docs/api/reading.md#compression)."""

import contextlib
import http.client
import random
import subprocess
import sys
import unittest
import zlib
from pathlib import Path

import zstandard

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, wait_until
from command_case import CommandCase

# Each stops after the first member or frame, as some clients do.
DECODERS = {"gzip": lambda: zlib.decompressobj(31), "zstd": lambda: zstandard.ZstdDecompressor().decompressobj()}
CODINGS_MAX = 16
ORDERS = 5000


class Compressed(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()
        lines = "".join(f'{{"key":"k{n}","data":{{"order":{n},"city":"Zürich"}}}}\n' for n in range(ORDERS))
        assert cls.broker.client.publish("orders", lines.encode(), content_type="application/x-ndjson").status == 201
        # More than sockets buffer, and it does not compress.
        for seed in range(24):
            noise = random.Random(seed).randbytes(1 << 20)
            assert cls.broker.client.publish("noise", noise, content_type="application/octet-stream").status == 201

    def get(self, target, coding, accept="*/*"):
        return self.broker.client.get(f"/v1/events/{target}", headers={"Accept-Encoding": coding, "Accept": accept})

    def coding_of(self, *request):
        return self.get(*request).headers.get("content-encoding")

    @contextlib.contextmanager
    def unread_transfer(self, coding):
        with contextlib.closing(self.broker.client.connect(60 * TIME_FACTOR)) as connection:
            connection.request("GET", "/v1/events/noise", headers={"Accept-Encoding": coding})
            with connection.getresponse() as response:
                self.assertEqual(response.getheader("content-encoding"), coding)
                yield response

    def test_each_kind_of_read_decodes_to_its_plain_bytes(self):
        targets = ["orders", "orders?limit=4000", "orders?order=desc", "orders?wait=1s", "noise?until=2"]
        for target in targets:
            for accept in ("application/x-ndjson", "application/json", "text/plain"):
                plain = self.get(target, "identity", accept)
                for coding, make_decoder in DECODERS.items():
                    with self.subTest(target=target, accept=accept, coding=coding):
                        response, decoder = self.get(target, coding, accept), make_decoder()
                        self.assertEqual((response.status, response.headers["content-encoding"]), (200, coding))
                        self.assertTrue(decoder.decompress(response.body) == plain.body)
                        self.assertEqual((decoder.eof, decoder.unused_data), (True, b""))
                        self.assertEqual(response.headers.get("weir-cursor"), plain.headers.get("weir-cursor"))
                        if target.startswith("orders"):
                            self.assertLess(len(response.body), len(plain.body) / 4)

    def test_the_weights_choose_the_coding(self):
        chosen = {
            "gzip, deflate, br, zstd": "zstd",
            "gzip,deflate": "gzip",
            "zstd;q=0.5, GZip ; q=0.8": "gzip",
            "zstd;q=0, gzip;q=0.001": "gzip",
            "gzip;q=0.5, identity": None,
            "gzip;q=0": None,
            "br, *": None,
            ";,": None,
        }
        self.assertEqual({header: self.coding_of("orders?limit=50", header) for header in chosen}, chosen)

    def test_short_pages_streams_and_exact_bytes_stay_plain(self):
        self.assertIsNone(self.coding_of("orders?limit=1", "gzip"))
        self.assertIsNone(self.coding_of("orders?from=0&follow=1&limit=500", "gzip"))
        self.assertIsNone(self.coding_of("orders?from=0&limit=500", "gzip", "text/event-stream"))
        self.assertIsNone(self.coding_of("noise?limit=1", "gzip", "application/octet-stream"))

    def test_curl_gets_every_event(self):
        command = ["curl", "-fsS", "--compressed", f"{self.broker.http_address}/v1/events/orders"]
        self.assertEqual(subprocess.check_output(command, timeout=60 * TIME_FACTOR).count(b"\n"), ORDERS)

    def test_readers_that_stall_hold_a_bounded_number_of_compressors(self):
        with contextlib.ExitStack() as readers:
            for _ in range(CODINGS_MAX):
                readers.enter_context(self.unread_transfer("zstd"))
            self.assertEqual(len(self.get("orders", "zstd").lines()), ORDERS)
        wait_until(lambda: self.coding_of("orders", "zstd"), 30, "a compressor is free again")

    def test_a_cut_transfer_is_incomplete(self):
        with self.unread_transfer("gzip") as response:
            self.broker.kill()
            self.assertRaises((http.client.IncompleteRead, ConnectionError), response.read)
        self.broker.start()
        self.cluster.wait_for_leader()


if __name__ == "__main__":
    unittest.main()
