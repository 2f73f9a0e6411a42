#!/usr/bin/env python3
"""/openapi.json and /asyncapi.json: npm's validators accept them, each example in them works as described, and so does
a client that is made from them. Skipped where npm's registry cannot be reached."""

import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "support"))
import npm  # noqa: E402  (the path comes first)
from cluster import Cluster  # noqa: E402  (the path comes first)

PACKAGES = {
    "@asyncapi/specs": "6.11.1",
    "@seriousme/openapi-schema-validator": "2.12.0",
    "ajv": "8.21.0",
    "ajv-formats": "3.0.1",
    "axios": "1.23.0",
    "openapi-client-axios": "7.9.1",
    "ws": "8.23.4",
}


class Documents(unittest.TestCase):
    def test_what_they_say_is_true(self):
        wanted = [f"{name}@{version}" for name, version in PACKAGES.items()]
        with tempfile.TemporaryDirectory() as folder:
            npm.install(folder, *wanted)
            shutil.copy(HERE / "documents.mjs", folder)
            with Cluster(1) as cluster:
                line = ["node", "documents.mjs", cluster.brokers[0].http_address]
                done = subprocess.run(line, cwd=folder, capture_output=True, text=True, timeout=200, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
