"""Machines with a bare Debian, on which systemd runs and nothing else. systemd-nspawn boots them, and they forget
everything when they end. They reach each other at most: apt takes the packages that `prepare` has fetched for them."""

import os
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/support"))

from cluster import die_with_parent  # noqa: E402
from network import ip  # noqa: E402

DEBIAN = Path(os.environ.get("WEIR_DEBIAN", ROOT / "build/debian")).resolve()
BOUND_S = 600
# What is on a machine after the smallest installation, and a user of weir relies on.
PRESENT = ["systemd-sysv", "dbus"]
# systemd keeps its state in /run, where that of this machine may be.
BOOT = 'mount -t tmpfs run /run && exec systemd-nspawn "$@"'


def run(*words, **options):
    words = [str(word) for word in words]
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900, **options)
    assert done.returncode == 0, f"{' '.join(words)}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout


def prepare(packages, *wanted):
    """Makes the Debian that all machines begin with, and fetches what these files of packages depend on, and the other
    packages that are wanted."""
    run(ROOT / "packaging/debian_root.sh", DEBIAN, *PRESENT)
    shutil.copy("/etc/resolv.conf", DEBIAN / "etc/resolv.conf")
    copies = [Path(shutil.copy(package, DEBIAN / "tmp")) for package in packages]
    fetch = ["chroot", DEBIAN, "apt-get", "install", "-y", "--download-only", "-o", "APT::Sandbox::User=root"]
    try:
        for copy in copies:
            run(*fetch, f"/tmp/{copy.name}", *wanted)
    finally:
        for copy in copies:
            copy.unlink()


def cgroups():
    """Where systemd can keep its groups of processes."""
    for line in Path("/proc/self/mountinfo").read_text().splitlines():
        if " - cgroup2 " in line:
            return Path(line.split(" ")[4])
    raise AssertionError("this machine has no cgroup2, which systemd needs")


class Machine:
    """One machine. With a bridge, it has an address in that network. `files` is a folder that it sees as /media."""

    def __init__(self, name, files, bridge=None, address=None):
        self.name = name
        self.folder = Path(tempfile.mkdtemp(prefix=f"weir-machine-{name}-"))
        self.cgroup = cgroups() / self.folder.name
        self.cgroup.mkdir()
        network = f"--network-bridge={bridge}" if bridge else "--private-network"
        line = ["unshare", "--mount", "sh", "-c", BOOT, "sh", "--quiet", f"--directory={DEBIAN}", "--volatile=overlay"]
        line += ["--boot", "--notify-ready=yes", "--register=no", "--keep-unit", "--resolv-conf=off"]
        line += [f"--machine={name}", f"--bind-ro={files}:/media", network]
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as told, open(self.folder / "console", "wb") as console:
            told.bind(str(self.folder / "notify"))
            told.settimeout(BOUND_S)
            surroundings = {"PATH": os.environ["PATH"], "NOTIFY_SOCKET": str(self.folder / "notify")}
            self.process = subprocess.Popen(
                line,
                env={**surroundings, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"},
                stdin=subprocess.DEVNULL,
                stdout=console,
                stderr=console,
                preexec_fn=self.enter_cgroup,
            )
            self.wait_until_booted(told)
        if address:
            ip("addr", "add", address, "dev", "host0", prefix=self.inside("net"))
            ip("link", "set", "host0", "up", prefix=self.inside("net"))

    def enter_cgroup(self):
        die_with_parent()
        (self.cgroup / "cgroup.procs").write_text(str(os.getpid()))

    def wait_until_booted(self, told):
        lines = []
        while "READY=1" not in lines:
            lines += told.recv(4096).decode().split("\n")
            assert "STOPPING=1" not in lines, (self.folder / "console").read_text(errors="replace")
        self.first_process = next(line.split("=")[1] for line in lines if line.startswith("X_NSPAWN_LEADER_PID="))

    def inside(self, *namespaces):
        return ["nsenter", "-t", self.first_process, *(f"--{name}" for name in namespaces), "--"]

    def run(self, script, check=True, answers="", **variables):
        """Types a script as root, in /root. Returns what it prints, or without `check`, its exit code and that."""
        surroundings = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "DEBIAN_FRONTEND": "noninteractive"}
        ran = subprocess.run(
            [*self.inside("all"), "sh", "-c", f"cd /root\n{script}"],
            env={**surroundings, **variables},
            input=answers,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=BOUND_S,
            check=False,
        )
        assert not check or ran.returncode == 0, f"{script}\n{ran.stdout[-3000:]}"
        return ran.stdout if check else (ran.returncode, ran.stdout)

    def stop(self):
        self.process.terminate()
        try:
            self.process.wait(BOUND_S)
        finally:
            self.process.kill()
            run("find", self.cgroup, "-depth", "-type", "d", "-exec", "rmdir", "{}", ";")
            shutil.rmtree(self.folder)
