"""A private network namespace for a test, in which it can remove addresses and cut links."""

import os
import shutil
import subprocess
import sys

import skips
from cluster import die_with_parent

INSIDE = "WEIR_TEST_NETWORK"


def ip(*words, prefix=()):
    subprocess.run([*prefix, "ip", *words], check=True)


def is_inside():
    return INSIDE in os.environ


@skips.guarded
def needs_network(name):
    """Decorates a test of a file that calls enter_network()."""
    if not is_inside():
        skips.program("ip", name)
        skips.skip("no network namespace can be made here", name)


def enter_network():
    """Restarts this program in a network namespace of its own. Returns inside it, or if that is not allowed."""
    if is_inside() or not shutil.which("unshare") or not shutil.which("ip"):
        return
    for way in (["unshare", "--net"], ["unshare", "--user", "--map-root-user", "--net"]):
        if subprocess.run([*way, "ip", "link", "set", "lo", "up"], capture_output=True, check=False).returncode == 0:
            line = f'ip link set lo up && exec {sys.executable} "$0" "$@"'
            os.execvpe(way[0], [*way, "sh", "-c", line, *sys.argv], {**os.environ, INSIDE: "1"})


class Island:
    """A network namespace for one broker with two links: one to its clients, one to the other members. Start the broker
    with `prefix`."""

    CLIENTS = "10.67.1"
    MEMBERS = "10.67.2"

    def __enter__(self):
        line = ["unshare", "--net", "sh", "-c", "ip link set lo up && echo ready && exec sleep infinity"]
        self.holder = subprocess.Popen(line, stdout=subprocess.PIPE, preexec_fn=die_with_parent)
        assert self.holder.stdout.readline() == b"ready\n", "no network namespace within this one"
        pid = str(self.holder.pid)
        self.prefix = ["nsenter", "-t", pid, "--net", "--"]
        for name, network in {"clients": self.CLIENTS, "members": self.MEMBERS}.items():
            ip("link", "add", name, "type", "veth", "peer", "name", name, "netns", pid)
            for end, prefix in ((1, ()), (2, self.prefix)):
                ip("addr", "add", f"{network}.{end}/30", "dev", name, prefix=prefix)
                ip("link", "set", name, "up", prefix=prefix)
        return self

    def __exit__(self, *_):
        # The kernel frees a namespace some time after its last process, and the next island needs these names.
        for name in ("clients", "members"):
            ip("link", "delete", name)
        self.holder.kill()
        self.holder.wait()
        self.holder.stdout.close()

    def cut(self):
        """Cuts the link to the other members without notice."""
        ip("link", "set", "members", "down", prefix=self.prefix)

    def mend(self):
        ip("link", "set", "members", "up", prefix=self.prefix)
