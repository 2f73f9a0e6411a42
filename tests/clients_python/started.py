"""What the tests of the Python client share: where its package and the brokers' tools lie."""

import os
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PACKAGE = ROOT / "clients/python"
sys.path[:0] = [str(PACKAGE), str(ROOT / "tests/support")]
# A test names its servers itself.
for name in ("WEIR_SERVER", "WEIR_TOKEN", "WEIR_TOKEN_FILE", "WEIR_CA"):
    os.environ.pop(name, None)
