#!/usr/bin/env python3
"""A client that npm's openapi-typescript generates from /openapi.json publishes and reads, and its types hold."""

import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "support"))
import npm  # noqa: E402  (the path comes first)
import skips  # noqa: E402
from cluster import Cluster  # noqa: E402  (the path comes first)

PACKAGES = ["openapi-fetch@0.17.0", "openapi-typescript@7.13.0", "typescript@5.9.3"]
COMPILE = "node_modules/.bin/tsc --strict --skipLibCheck --target es2022 --module nodenext generated_client.ts"
PRINTS = """\
0 false
1 false
1 true
0 o-1 {"sku":"o-1"}
1 o-2 {"sku":"o-2"}
422 urn:weir:problem:id-reuse false
"""


@skips.needs_node
class GeneratedClient(unittest.TestCase):
    def run_here(self, command):
        done = subprocess.run(
            command.split(), cwd=self.folder, capture_output=True, text=True, timeout=100, check=False
        )
        self.assertEqual(done.returncode, 0, f"{command}\n{done.stdout}{done.stderr}")
        return done.stdout

    def test_publishes_and_reads(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "package.json").write_text('{"type": "module"}')
        shutil.copy(HERE / "generated_client.ts", self.folder)
        npm.install(self.folder, *PACKAGES)
        with Cluster(1) as cluster:
            address = f"http://{cluster.brokers[0].http_address}"
            self.run_here(f"node_modules/.bin/openapi-typescript {address}/openapi.json -o weir.d.ts")
            self.run_here(COMPILE)
            self.assertEqual(self.run_here(f"node generated_client.js {address}"), PRINTS)


if __name__ == "__main__":
    unittest.main(verbosity=2)
