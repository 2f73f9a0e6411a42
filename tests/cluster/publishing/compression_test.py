#!/usr/bin/env python3
"""Compressed request bodies and compressed WebSocket messages (FAULTS 97)."""

import functools
import json
import random
import re
import struct
import sys
import unittest
import zlib
from pathlib import Path

import snappy
import zstandard

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import payload
from cluster import Cluster
from obsolete_zstd import obsolete_frames
from websocket_client import BINARY, CONTINUATION, PING, PONG, TEXT, WebSocket, frame

EVENT_BYTES_MAX = 1 << 20
COMPRESSED = 4  # the first reserved bit of a frame
FLUSH_MARK = b"\0\0\xff\xff"


def pieces_of(plain, dice):
    cuts = sorted(dice.randint(0, len(plain)) for _ in range(dice.randrange(4)))
    return [plain[begin:end] for begin, end in zip([0, *cuts], [*cuts, len(plain)])]


def with_zlib(pieces, dice, wbits):
    packer = zlib.compressobj(dice.randrange(10), wbits=wbits)
    flushes = (zlib.Z_NO_FLUSH, zlib.Z_PARTIAL_FLUSH, zlib.Z_SYNC_FLUSH, zlib.Z_FULL_FLUSH)
    return b"".join(packer.compress(piece) + packer.flush(dice.choice(flushes)) for piece in pieces) + packer.flush()


def with_zstd(pieces, level, window_log=0):
    # Small tables keep the highest levels quick, and do not show in the format.
    settings = zstandard.ZstdCompressionParameters.from_level(
        level, hash_log=12, chain_log=12, search_log=1, **({"window_log": window_log} if window_log else {})
    )
    packer = zstandard.ZstdCompressor(compression_params=settings).compressobj()
    blocks = [packer.compress(piece) + packer.flush(zstandard.COMPRESSOBJ_FLUSH_BLOCK) for piece in pieces]
    return b"".join(blocks) + packer.flush()


def crc32c_of_byte(value):
    for _ in range(8):
        value = value >> 1 ^ (value & 1) * 0x82F63B78
    return value


CRC32C = [crc32c_of_byte(value) for value in range(256)]


@functools.cache
def snappy_chunk(data):
    """The framing of Debian 12's python3-snappy does not work with its Python."""
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC32C[(crc ^ byte) & 0xFF] ^ crc >> 8
    crc ^= 0xFFFFFFFF
    content = struct.pack("<I", ((crc >> 15 | crc << 17) + 0xA282EAD8) & 0xFFFFFFFF) + snappy.compress(data)
    return struct.pack("<I", len(content) << 8) + content


def with_snappy_frames(pieces):
    chunks = [snappy_chunk(piece[at : at + 65536]) for piece in pieces for at in range(0, len(piece), 65536)]
    return b"\xff\x06\0\0sNaPpY" + b"".join(chunks)


CODINGS = (
    ("gzip", lambda pieces, dice: with_zlib(pieces, dice, 31)),
    ("X-Gzip", lambda pieces, dice: b"".join(with_zlib([piece], dice, 31) for piece in pieces)),
    ("deflate", lambda pieces, dice: with_zlib(pieces, dice, dice.randint(9, 15))),
    ("identity, deflate", lambda pieces, dice: with_zlib(pieces, dice, -15)),
    ("zstd", lambda pieces, dice: with_zstd(pieces, dice.randint(-5, 22))),
    ("snappy", lambda pieces, dice: snappy.compress(b"".join(pieces))),
    ("snappy", lambda pieces, dice: with_snappy_frames(pieces)),
    ("x-snappy-framed", lambda pieces, dice: with_snappy_frames(pieces)),
)


def body_of(size, dice):
    words = [dice.randbytes(dice.randint(1, 200)) for _ in range(dice.choice((3, 300)))]
    body = bytearray()
    while len(body) < size:
        body += dice.choice(words)
    return bytes(body[:size])


class Bodies(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.client = cls.cluster.brokers[0].client

    def post(self, topic, body, coding, content_type="application/octet-stream"):
        headers = {"Content-Type": content_type, "Content-Encoding": coding}
        return self.client.request("POST", f"/v1/events/{topic}", body, headers)

    def test_any_compressed_body_is_stored_as_its_plain_form(self):
        sent = []
        for seed in range(160):
            dice = random.Random(seed)
            near_a_buffer_end = 65536 * dice.randint(1, 2) - dice.randint(-4, 260)
            sent.append(body_of(dice.choice((dice.randint(1, 3000), near_a_buffer_end)), dice))
            coding, compress = CODINGS[seed % len(CODINGS)]
            response = self.post("any", compress(pieces_of(sent[-1], dice), dice), coding)
            self.assertEqual(response.status, 201, f"seed {seed}: {response!r}")
        stored = [payload(event) for event in self.client.events("any")]
        self.assertEqual([seed for seed, plain in enumerate(sent) if stored[seed] != plain], [])

    def test_the_limit_applies_to_the_plain_form(self):
        dice = random.Random(1)
        noise = dice.randbytes(EVENT_BYTES_MAX)
        for coding, compress in CODINGS:
            self.assertEqual(self.post("limit", compress([noise], dice), coding).status, 201, coding)
            response = self.post("limit", compress([bytes(EVENT_BYTES_MAX + 1)], dice), coding)
            self.assertEqual(response.status, 413, coding)
            self.assertIn(f"expands to more than {EVENT_BYTES_MAX}", response.json()["detail"])

    def test_a_batch_may_be_compressed(self):
        response = self.post("batch", with_zstd([b'{"data":1}\n{"da', b'ta":2}\n'], 3), "zstd", "application/x-ndjson")
        self.assertEqual(response.json()["stored"], 2)

    def test_a_damaged_body_stores_nothing(self):
        dice = random.Random(1)
        for coding, compress in CODINGS:
            for body in (compress([b"some text"], dice)[:-1], b'{"not": "compressed"}'):
                response = self.post("damaged", body, coding)
                self.assertEqual(response.status, 400, coding)
                self.assertIn("but the body is", response.json()["detail"])
        response = self.post("damaged", with_zstd([b"x"], 1, window_log=28), "zstd")
        self.assertEqual(response.status, 413)
        self.assertIn("window of more than 128 MiB", response.json()["detail"])
        self.assertEqual(self.client.pull("damaged").status, 404)

    def test_no_frame_may_be_in_an_obsolete_format_of_zstd(self):
        current, skippable = with_zstd([b"new"], 3), struct.pack("<II", 0x184D2A50, 1) + b"x"
        for version, obsolete in obsolete_frames(b"old").items():
            for before in (b"", current, skippable, current + skippable + current):
                with self.subTest(version, before=before):
                    self.assertEqual(self.post("frames", before + obsolete, "zstd").status, 400)
        self.assertEqual(self.post("frames", skippable + current + skippable + current, "zstd").status, 201)
        self.assertEqual([payload(event) for event in self.client.events("frames")], [b"newnew"])

    def test_other_codings_are_told_what_is_supported(self):
        for coding in ("br", "gzip, gzip"):
            response = self.post("other", b"x", coding)
            self.assertEqual(response.status, 415)
            self.assertEqual(response.headers["accept-encoding"], "gzip, deflate, zstd, snappy")


def publish_message(topic, data):
    return json.dumps({"op": "pub", "rid": 1, "topic": topic, "data": data}).encode()


def with_sync_flush(message, level=6):
    packer = zlib.compressobj(level, wbits=-15)
    return (packer.compress(message) + packer.flush(zlib.Z_SYNC_FLUSH)).removesuffix(FLUSH_MARK)


def with_final_block(message, **options):
    packer = zlib.compressobj(wbits=-15, **options)
    return packer.compress(message) + packer.flush()


def with_blocks_after_a_final_one(message):
    first, second = message[: len(message) // 2], message[len(message) // 2 :]
    return with_final_block(first) + with_final_block(second, zdict=first) + b"\0"


class Messages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, start=False))
        (cls.broker,) = cls.cluster
        cls.broker.extra += ["--websocket-deflate", "true"]
        cls.cluster.start_all()
        cls.cluster.wait_for_leader()

    def connect(self, offers="permessage-deflate; server_max_window_bits=8"):
        """With this offer, the broker's own messages are not compressed."""
        return WebSocket(self.broker.http_port, headers={"Sec-WebSocket-Extensions": offers})

    def test_the_first_valid_offer_is_accepted_with_no_larger_window(self):
        for offers, bits in (
            ("permessage-deflate", "unnamed"),
            ("permessage-deflate; client_max_window_bits; server_no_context_takeover", "unnamed"),
            ("permessage-deflate; server_max_window_bits=15", 12),
            ("permessage-deflate; server_max_window_bits=8; client_max_window_bits=8", 8),
            ('permessage-deflate; server_max_window_bits="10"', 10),
            ("other; a=1, permessage-deflate; unknown, permessage-deflate; server_max_window_bits=9", 9),
            ("permessage-deflate; server_max_window_bits=7", None),
            ("permessage-deflate; server_max_window_bits=09", None),
            ("permessage-deflate; server_max_window_bits", None),
            ("permessage-deflate; client_max_window_bits=16", None),
            ("permessage-deflate; client_no_context_takeover=1", None),
            ("permessage-deflate; client_no_context_takeover; client_no_context_takeover", None),
        ):
            with self.connect(offers) as ws:
                self.assertEqual(ws.status, 101, offers)
                agreed = re.search(rb"permessage-deflate;(?:.*server_max_window_bits=(\d+))?", ws.head)
                self.assertEqual(agreed and (int(agreed[1]) if agreed[1] else "unnamed"), bits, offers)

    def test_any_way_to_compress_and_fragment_a_message_is_read(self):
        ways = (
            with_sync_flush,
            lambda message: with_sync_flush(message, level=0),
            lambda message: with_final_block(message) + b"\0",  # RFC 7692 §7.2.3.4
            with_final_block,
            with_blocks_after_a_final_one,
            None,
        )
        sent = []
        with self.connect() as ws:
            for seed in range(120):
                dice = random.Random(seed)
                sent.append(body_of(dice.choice((1, 100, 980, 40000)) + dice.randrange(9), dice).hex() + "é")
                compress = ways[seed % len(ways)]
                message = publish_message("ways", sent[-1])
                first, *others = pieces_of(compress(message) if compress else message, dice)
                frames = frame(TEXT, first, fin=not others, rsv=COMPRESSED if compress else 0)
                for number, piece in enumerate(others, 1):
                    frames += frame(PONG, b"\xc1") + frame(CONTINUATION, piece, fin=number == len(others))
                ws.send_bytes(frames)
            for _ in sent:
                ws.next_op("ack")
        self.assertTrue([event["data"] for event in self.broker.client.events("ways")] == sent)

    def test_a_bad_message_closes_the_connection_and_stores_nothing(self):
        good = with_sync_flush(publish_message("never", "x" * 100))
        for data, code in (
            (frame(TEXT, b"\xff\xff\xff", rsv=COMPRESSED), 1007),
            (frame(TEXT, with_sync_flush(publish_message("never", 1), level=0)[:-9], rsv=COMPRESSED), 1007),
            (frame(TEXT, with_sync_flush(b"\xc0\xaf"), rsv=COMPRESSED), 1007),
            (frame(TEXT, with_sync_flush(b" " * 13 * EVENT_BYTES_MAX), rsv=COMPRESSED), 1009),
            (frame(BINARY, good, rsv=COMPRESSED), 1003),
            (frame(TEXT, good, rsv=COMPRESSED | 1), 1002),
            (frame(PING, b"", rsv=COMPRESSED), 1002),
            (frame(TEXT, good[:3], fin=False, rsv=COMPRESSED) + frame(CONTINUATION, good[3:], rsv=COMPRESSED), 1002),
        ):
            with self.connect() as ws:
                ws.send_bytes(data)
                self.assertEqual(ws.close_code(), code, data[:2])
        self.assertEqual(self.broker.client.pull("never").status, 404)


if __name__ == "__main__":
    unittest.main()
