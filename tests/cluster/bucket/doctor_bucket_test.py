#!/usr/bin/env python3
"""`weir doctor` tries the bucket, and names the right that is missing."""

import json
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import LOOPBACK, free_ports
from doctor_command import weir
from s3_servers import REGION
from s3_stand_in import StandIn, open_bucket_server


class Case(unittest.TestCase):
    def run_weir(self, server: Any, *words: str, more: str = "") -> str:
        """No broker runs on the port in the settings."""
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder) / "weir.toml"
            file.write_text(
                f'data = "{folder}"\nhttp.listen = "{LOOPBACK}:{free_ports(1)[0]}"\n'
                f'raft.listen = "{LOOPBACK}:{free_ports(1)[0]}"\n'
                f'[bucket]\nurl = "{server.url}"\nregion = "{REGION}"\n'
                f'credentials_file = "{server.credentials_file}"\n{more}'
            )
            ran = weir(*words, "--config", file, "-o", "json")
        for secret in (server.key_id, server.secret):
            self.assertNotIn(secret, ran.stdout + ran.stderr)
        return ran.stdout

    def examine(self, server: Any, more: str = "") -> dict[str, str]:
        checks = json.loads(self.run_weir(server, "doctor", "--timeout", "0.1", more=more))["checks"]
        return {one["check"]: f"{one['verdict']}: {one['text']}" for one in checks}


class AnyServer(Case):
    def test_a_bucket_that_works_is_left_empty(self) -> None:
        with open_bucket_server() as server:
            found = self.examine(server)["bucket access"]
            self.assertEqual(found, f"ok: {server.url}: list, write, read, copy and delete work")
            self.assertEqual(server.objects(), {})
            self.assertIn(server.url, self.run_weir(server, "config", "show"))


class Faults(Case):
    def setUp(self) -> None:
        self.server = self.enterContext(StandIn())

    def test_a_missing_right_is_named(self) -> None:
        rights = {"LIST": "ListBucket", "GET": "GetObject", "PUT": "PutObject", "DELETE": "DeleteObject"}
        for method, right in rights.items():
            self.assertEqual(self.server.objects(), {})
            self.server.deny(method)
            self.assertRegex(self.examine(self.server)["bucket access"], f"^care: cannot .* the right s3:{right}$")
        self.assertEqual({key.split("/")[0] for key in self.server.objects()}, {"doctor"})

    def test_a_read_only_broker_only_reads(self) -> None:
        self.server.write("pack", b"12")
        self.assertRegex(self.examine(self.server, "read_only = true")["bucket access"], "^ok: ")
        self.assertEqual([request[:2] for request in self.server.requests()], [("LIST", ""), ("GET", "pack")])

    def test_a_server_that_loses_or_changes_bytes_is_found(self) -> None:
        for kind, text in (("store_nothing", "cannot read back .*NoSuchKey"), ("flip_bit", "other bytes")):
            self.server.fault(kind)
            self.assertRegex(self.examine(self.server)["bucket access"], f"^care: .*{text}")
            self.assertEqual(self.server.objects(), {})
            self.server.heal()

    def test_a_stopped_server_and_a_bad_file_are_named(self) -> None:
        self.server.stop()
        self.assertRegex(self.examine(self.server)["bucket access"], "^care: .*Connection refused$")
        self.server.credentials_file.write_text("")
        self.server.credentials_file.chmod(0o644)
        found = self.examine(self.server)
        self.assertRegex(found["bucket access"], "^care: bucket.credentials_file: .* has no access key")
        self.assertRegex(found["secrets"], "^care: .*chmod 600")


if __name__ == "__main__":
    unittest.main()
