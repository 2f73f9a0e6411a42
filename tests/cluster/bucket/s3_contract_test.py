#!/usr/bin/env python3
"""The S3 client keeps the contract of storage::ObjectStore: against the stand-in, and with `make s3` against real
servers."""

import os
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from s3_driven import BadObject, BucketDown, Client, NoBucket
from s3_servers import BUCKET, PREFIX, write_credentials
from s3_stand_in import open_bucket_server
from secrets_in_output import new_secret

MIB = 1 << 20


class Contract(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.server = cls.enterClassContext(open_bucket_server())

    def setUp(self) -> None:
        self.own = self._testMethodName
        self.client = self.enterContext(Client(self.server, f"{self.server.url}/{self.own}"))

    def test_ranges_are_exact(self) -> None:
        data = os.urandom(20 * MIB + 3)
        self.client.put("pack", data)
        self.assertEqual(self.server.objects()[f"{self.own}/pack"], len(data))
        self.assertEqual(self.client.size_of("pack"), len(data))
        for offset, size in ((0, 1), (0, len(data)), (3 * MIB + 1, 4 * MIB), (len(data) - 1, 1)):
            self.assertTrue(self.client.get("pack", offset, size) == data[offset : offset + size], (offset, size))

    def test_an_object_that_is_missing_or_too_short_is_bad(self) -> None:
        self.client.put("short", b"12345")
        self.client.put("empty", b"")
        self.assertEqual(self.client.size_of("empty"), 0)
        for key, offset, size in (("none", 0, 1), ("short", 0, 6), ("short", 4, 2), ("short", 5, 1), ("empty", 0, 1)):
            with self.subTest(key=key, offset=offset), self.assertRaisesRegex(BadObject, key):
                self.client.get(key, offset, size)
        self.assertRaises(BadObject, self.client.size_of, "none")
        self.assertRaises(BadObject, self.client.copy, "none", "copy")

    def test_objects_are_replaced_copied_and_removed(self) -> None:
        data = os.urandom(5 * MIB)
        self.client.put("a", b"old")
        self.client.put("a", data)
        self.client.copy("a", "b/c")
        for _ in range(2):
            self.client.remove("a")
        self.assertEqual(self.client.pages(), [[("b/c", len(data))]])
        self.assertTrue(self.client.get("b/c", 0, len(data)) == data)

    def test_keys_may_hold_any_text(self) -> None:
        keys = sorted(["a b", "a+b", "a&b<c>", "a\"b'", "a%20b", "a=b?c#d", "ü€", "a~*$@:,;"], key=str.encode)
        for key in keys:
            self.client.put(key, key.encode())
        self.assertEqual(self.client.keys(), keys)
        for number, key in enumerate(keys):
            with self.subTest(key=key):
                self.assertEqual(self.client.keys(after=key), keys[number + 1 :])
                self.assertEqual(self.client.keys(prefix=key), [key])
                self.client.copy(key, "0")
                self.assertEqual(self.client.get("0", 0, len(key.encode())), key.encode())

    def test_a_long_list_comes_in_pages(self) -> None:
        keys = [f"c/{folder}/{number:04}" for folder in ("packs", "states", "tail") for number in range(350)]
        for first in range(0, len(keys), 14):
            for call in [self.client.begin_put(key, b"x") for key in keys[first : first + 14]]:
                self.client.result(call)
        self.assertGreater(len(self.client.pages()), 1)
        self.assertEqual(self.client.keys(), keys)
        self.assertEqual(self.client.keys("c/states/"), keys[350:700])
        self.assertEqual(self.client.keys("c/states/", "c/states/0100"), keys[451:700])
        self.assertEqual(self.client.keys("c/", "c/states/01"), keys[450:])
        self.assertEqual(self.client.keys("c/tail/", "c/packs/0001"), keys[700:])
        self.assertEqual(self.client.pages("d/"), [[]])

    def test_the_prefix_is_optional(self) -> None:
        self.client.put("a", b"1")
        with Client(self.server, self.server.url.removesuffix(PREFIX)) as whole:
            self.assertIn(f"{PREFIX}/{self.own}/a", whole.keys())

    def test_sixteen_threads_get_their_own_bytes(self) -> None:
        data = os.urandom(16 * MIB)
        self.client.put("pack", data)
        for _ in range(2):
            calls = [self.client.begin_get("pack", part * MIB, MIB) for part in range(16)]
            self.assertTrue(b"".join(map(self.client.bytes_of, calls)) == data)

    def assert_down(self, client: Client, text: str, kind: type[BucketDown] = BucketDown) -> None:
        for call in (["size", "a"], ["get", "a", 0, 1, client.new_file()], ["list", "", ""], ["remove", "a"]):
            with self.subTest(call=call[0]), self.assertRaisesRegex(kind, text):
                client.call(*call)

    def test_a_missing_bucket_is_no_missing_object(self) -> None:
        with Client(self.server, self.server.url.replace(BUCKET, "no-such-bucket")) as client:
            self.assert_down(client, "NoSuchBucket.*create the bucket", NoBucket)

    def test_a_wrong_key_is_no_missing_object(self) -> None:
        file, key_id, secret = self.server.credentials_file, self.server.key_id, self.server.secret
        self.addCleanup(write_credentials, file, key_id, secret)
        self.client.put("a", b"1")
        for wrong in ((key_id, new_secret()), (key_id + "00", secret)):
            write_credentials(file, *wrong)
            self.assert_down(self.client, "status 403")
            self.assertRaisesRegex(BucketDown, "status 403", self.client.put, "b", bytes(8 * MIB))

    def test_the_client_outlasts_a_restart_of_the_server(self) -> None:
        self.client.put("a", b"1")
        self.server.stop()
        try:
            self.assertRaisesRegex(BucketDown, "cannot connect: Connection refused", self.client.get, "a", 0, 1)
        finally:
            self.server.start()
        self.assertEqual(self.client.get("a", 0, 1), b"1")


if __name__ == "__main__":
    unittest.main()
