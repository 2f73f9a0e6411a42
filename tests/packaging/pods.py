"""Broker pods of packaging/kubernetes/ without Kubernetes: start.sh runs as in a pod. Each has a data folder, an
address and a name of its own, in a network that nobody else is in."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/support")]

from cluster import die_with_parent  # noqa: E402

KUBERNETES = ROOT / "packaging/kubernetes"
DOMAIN = "weir.shop.svc"
NETWORK = """
set -e
ip link set lo up
for address in $(cut -d ' ' -f 1 "$0"); do ip addr add "$address/32" dev lo; done
mount --bind "$0" /etc/hosts
echo ready
exec sleep infinity
"""


def may_make_networks():
    probe = ["unshare", "--net", "--mount", "ip", "link", "set", "lo", "up"]
    return shutil.which("unshare") and shutil.which("ip") and subprocess.run(probe, capture_output=True).returncode == 0


class Pods:
    def __init__(self, binary, folder, count):
        self.folder = folder
        self.brokers = []
        self.addresses = [f"10.74.0.{10 + number}" for number in range(count)]
        (folder / "bin").mkdir()
        (folder / "bin/weir").symlink_to(binary)
        lines = [f"{address} weir-{number}.{DOMAIN}\n" for number, address in enumerate(self.addresses)]
        (folder / "hosts").write_text("".join(lines))
        line = ["unshare", "--net", "--mount", "sh", "-c", NETWORK, str(folder / "hosts")]
        self.network = subprocess.Popen(line, stdout=subprocess.PIPE, preexec_fn=die_with_parent)
        assert self.network.stdout.readline() == b"ready\n", "no network of the test's own"
        self.prefix = ["nsenter", "-t", str(self.network.pid), "--net", "--mount", "--"]
        self.environment = {
            "PATH": f"{folder / 'bin'}:{os.environ['PATH']}",
            "WEIR_SERVER": f"weir-0.{DOMAIN}:7400",
            "DOMAIN": DOMAIN,
            "WEIR_INSECURE": "true",
        }

    def start(self, number):
        own = {
            "NODE": f"weir-{number}",
            "WEIR_DATA": str(self.folder / f"data-{number}"),
            "WEIR_HTTP": f"{self.addresses[number]}:7400",
            "WEIR_RAFT": f"{self.addresses[number]}:7401",
        }
        with open(self.folder / f"log-{number}", "wb") as log:
            line = [*self.prefix, "sh", str(KUBERNETES / "start.sh")]
            self.brokers.append(
                subprocess.Popen(
                    line, env={**self.environment, **own}, stdout=log, stderr=log, preexec_fn=die_with_parent
                )
            )

    def members(self):
        """Roles by name; empty if nobody answers."""
        line = [*self.prefix, "weir", "cluster", "status", "--output", "ndjson", "--timeout", "1"]
        done = subprocess.run(line, env=self.environment, capture_output=True, text=True, timeout=20)
        members = [json.loads(row) for row in done.stdout.splitlines()]
        return {member["node"]: member["role"] for member in members}

    def logs(self):
        return "\n".join(Path(path).read_text()[-1500:] for path in sorted(self.folder.glob("log-*")))

    def close(self):
        for process in [*self.brokers, self.network]:
            process.kill()
            process.wait()
        self.network.stdout.close()
