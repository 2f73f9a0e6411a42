"""Tests with a fresh broker each (docs/guides/deploying.md). They need `weir` on the PATH."""

import contextlib
import re
import subprocess
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path

import weir

DECLARATIONS = Path(__file__).parents[1] / "pipeline/pipeline.toml"


@contextlib.contextmanager
def fresh_broker() -> Iterator[weir.Client]:
    """For pytest, replace the decorator by `pytest.fixture`."""
    with tempfile.TemporaryDirectory() as data:
        serve = ["weir", "serve", "--data", data, "--http", "127.0.0.1:0", "--raft", "127.0.0.1:0"]
        with subprocess.Popen(serve, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as broker:
            try:
                # Its first line names the ports that it has got.
                address = re.search(r" http (\S+)", broker.stdout.readline() if broker.stdout else "")
                assert address, "the broker has not started"
                apply = ["weir", "apply", str(DECLARATIONS), "--server", address[1]]
                subprocess.run(apply, stdout=subprocess.DEVNULL, check=True)
                with weir.Client(address[1]) as client:
                    yield client
            finally:
                broker.kill()


class Orders(unittest.TestCase):
    def setUp(self) -> None:
        self.client = self.enterContext(fresh_broker())

    def test_a_retry_is_a_duplicate(self) -> None:
        self.client.publish("pipeline/orders", {"item": "book"}, id="o-1")
        self.assertTrue(self.client.publish("pipeline/orders", {"item": "book"}, id="o-1").duplicate)

    def test_no_other_test_has_left_an_order(self) -> None:
        self.assertEqual(self.client.publish("pipeline/orders", {"item": "lamp"}, id="o-1").offset, 0)


if __name__ == "__main__":
    unittest.main()
