"""Runs `weir dev --playground` for a test."""

import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from broker_client import BrokerClient
from cluster import binary, die_with_parent, wait_until

START_S = 30


class Dev:
    """`with Dev("--nodes", "3") as dev:` runs a `weir dev --playground` in folders of its own."""

    def __init__(self, *options):
        self.folder = Path(tempfile.mkdtemp(prefix="weir-test-"))
        for name in ("run", "tmp"):
            (self.folder / name).mkdir(mode=0o700)
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("WEIR_")}
        self.environment = {
            **inherited,
            "XDG_RUNTIME_DIR": str(self.folder / "run"),
            "TMPDIR": str(self.folder / "tmp"),
        }
        self.output = self.folder / "output.txt"
        self.line = [binary(), "dev", "--playground", "--port", "0", "--dir", str(self.folder / "data"), *options]
        self.process = None

    def __enter__(self):
        with open(self.output, "wb") as out:
            self.process = subprocess.Popen(
                self.line,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=subprocess.STDOUT,
                preexec_fn=die_with_parent,
            )
        try:
            wait_until(self.is_up, START_S, lambda: f"the cluster is up: {self.output.read_text()}", every_s=0.05)
        except BaseException:
            self.__exit__(None, None, None)
            raise
        self.ports = {node["node"]: int(node["http"].rsplit(":", 1)[1]) for node in self.nodes()}
        return self

    def __exit__(self, kind, *_):
        self.process.kill()
        self.process.wait()
        if kind is not None:
            for log in sorted((self.folder / "data").glob("*.log")):
                print(f"--- {log.name}, last lines", *log.read_text(errors="replace").splitlines()[-40:], sep="\n")
        shutil.rmtree(self.folder, ignore_errors=True)

    def is_up(self):
        assert self.process.poll() is None, f"it ended: {self.output.read_text()}"
        return "Ctrl-C stops" in self.output.read_text()

    def nodes(self):
        return json.loads((self.folder / "run" / "weir" / "dev").read_text())["nodes"]

    def client(self, node):
        return BrokerClient(self.ports[node])

    def token(self):
        return (self.folder / "data" / "credentials" / "admin.token").read_text().strip()
