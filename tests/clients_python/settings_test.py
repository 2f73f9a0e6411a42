#!/usr/bin/env python3
"""The Python client finds servers, tokens and certificates where the commands of weir find them."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import started  # noqa: F401  (it adds the folders of the next two)
from cluster import binary, free_ports, wait_until
from weir.addresses import parse_addresses
from weir.settings import Settings

TOKEN = "weir_ops_0123456789abcdef0123456789abcdef"


class Where(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {"TMPDIR": str(self.folder)}

    def settings(self, server=None, token=None, token_file=None, ca_file=None, **environment):
        return Settings(server, token, token_file, ca_file, self.environment | environment)

    def file(self, content):
        path = self.folder / "token"
        path.write_bytes(content)
        return str(path)

    def test_addresses_are_read_as_people_paste_them(self):
        for text, expected in (
            ("localhost:7400,localhost:7402", ["localhost:7400", "localhost:7402"]),
            (" http://a:1/ ; b:2\nhttps://[::1]:3,, ", ["a:1", "b:2", "https://[::1]:3"]),
            (["a:1", "b:2", "a:1"], ["a:1", "b:2"]),
            ("https://a HTTPS://[::1]/ http://b", ["https://a:443", "https://[::1]:443", "b:80"]),
            ("https://a/weir/ http://a:1/x%20y/v1", ["https://a:443/weir", "a:1/x%20y/v1"]),
        ):
            self.assertEqual([str(server) for server in parse_addresses(text)], expected)
        for text in (
            "localhost",
            "a:0",
            "https://a:0",
            "https://a:",
            "a:65536",
            "::1:7400",
            "ftp://a:1",
            "a:1/path",
            "http://a/../b",
            "http://a//b",
            "http://a/b?c",
            "user@a:1",
            ",",
        ):
            with self.assertRaisesRegex(ValueError, "HOST:PORT", msg=text):
                parse_addresses(text)

    def test_what_is_given_counts_before_the_environment(self):
        self.assertEqual(str(self.settings(WEIR_SERVER="  ").servers[0]), "127.0.0.1:7400")
        self.assertEqual(str(self.settings(WEIR_SERVER="b:2").servers[0]), "b:2")
        self.assertEqual(str(self.settings("a:1", WEIR_SERVER="b:2").servers[0]), "a:1")

    def test_a_token_comes_from_an_argument_a_variable_or_a_file(self):
        path = self.file(f"\ufeff {TOKEN}\r\n".encode())
        self.assertEqual(self.settings().token, "")
        self.assertEqual(self.settings(token=TOKEN, WEIR_TOKEN="weir_b_other").token, TOKEN)
        self.assertEqual(self.settings(token_file=path, WEIR_TOKEN="weir_b_other").token, TOKEN)
        self.assertEqual(self.settings(WEIR_TOKEN="weir_b_other", WEIR_TOKEN_FILE=path).token, "weir_b_other")
        self.assertEqual(self.settings(WEIR_TOKEN=" ", WEIR_TOKEN_FILE=path).token, TOKEN)

    def test_a_file_holds_the_longest_jwt(self):
        token = "eyJ".ljust(8192, "a")
        self.assertEqual(self.settings(token_file=self.file(f"{token}\n".encode())).token, token)

    def test_quotes_and_invisible_characters_are_refused(self):
        for pasted, advice in (("'{}'", "quotes"), ('"{}"', "quotes"), ("\u200b{}", "U.200B"), ("{}\u00a0", "U.00A0")):
            for name, text in (("server", "a:1"), ("WEIR_SERVER", "a:1"), ("token", TOKEN), ("WEIR_TOKEN", TOKEN)):
                with self.assertRaisesRegex(ValueError, advice) as caught:
                    self.settings(**{name: pasted.format(text)})
                self.assertNotIn(TOKEN, str(caught.exception))

    def test_no_error_shows_a_token(self):
        for content in (
            f"{TOKEN} {TOKEN}".encode(),
            TOKEN.encode("utf-16"),
            TOKEN.encode() * 2000,
            b"\xff" + TOKEN.encode(),
        ):
            with self.assertRaises(ValueError) as caught:
                self.settings(token_file=self.file(content))
            self.assertNotIn(TOKEN, str(caught.exception))
            self.assertIn(str(self.folder / "token"), str(caught.exception))
        for options in ({"token": f"{TOKEN}\n{TOKEN}"}, {"WEIR_TOKEN": f"{TOKEN} x"}):
            with self.assertRaises(ValueError) as caught:
                self.settings(**options)
            self.assertNotIn(TOKEN, str(caught.exception))
        with self.assertRaisesRegex(ValueError, "No such file"):
            self.settings(WEIR_TOKEN_FILE=str(self.folder / "missing"))
        with self.assertRaisesRegex(ValueError, "^WEIR_TOKEN_FILE: <hidden: may be a secret>: No such file"):
            self.settings(WEIR_TOKEN_FILE=TOKEN)

    def test_a_file_without_certificates_is_reported_at_once(self):
        path = self.file(b"no certificate")
        for options in ({"ca_file": path}, {"WEIR_CA": path}, {"ca_file": str(self.folder / "missing")}):
            with self.assertRaisesRegex(ValueError, "has no certificates"):
                self.settings(**options)

    def test_a_running_weir_dev_is_found(self):
        ports = free_ports(2)
        command = [binary(), "dev", "--nodes", "1", "--port", str(ports[0]), "--raft-port", str(ports[1])]
        process = subprocess.Popen(
            command, env=os.environ | self.environment | {"XDG_RUNTIME_DIR": ""}, stdout=subprocess.DEVNULL
        )
        try:
            wait_until(lambda: str(self.settings().servers[0]) == f"127.0.0.1:{ports[0]}", 20, "weir dev is found")
        finally:
            process.terminate()
            process.wait(20)
        self.assertEqual(str(self.settings().servers[0]), "127.0.0.1:7400")

    def test_a_folder_that_others_can_open_is_not_trusted(self):
        folder = self.folder / f"weir-{os.geteuid()}"
        folder.mkdir()
        folder.chmod(0o755)
        with self.assertRaisesRegex(ValueError, f"{folder} belongs to another user or is open to others"):
            self.settings()


if __name__ == "__main__":
    unittest.main()
