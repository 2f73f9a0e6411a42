#!/usr/bin/env python3
"""weir.service: how much of the machine it gives to the broker, that this is enough, and that systemd hears how the
broker is. $WEIR_BINARY names the binary."""

import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/support"))
import skips  # noqa: E402  (the path comes first)

BINARY = os.environ.get("WEIR_BINARY", str(ROOT / "build/release/weir"))
UNIT = ROOT / "packaging/weir.service"
EXPOSURE_MAX = 2.0
BOUND_S = 30
has_systemd = skips.needs("systemd-analyze")


def analyze(*words):
    done = subprocess.run(["systemd-analyze", *words], capture_output=True, text=True, timeout=60, check=True)
    return done.stdout


def setting(name):
    return re.search(rf"^{name}=(.*)$", UNIT.read_text(), re.M)[1]


def calls_of(group):
    """The system calls of a group such as @system-service, and of the groups in it."""
    calls = set()
    for word in re.findall(r"^ +([@\w-]+)$", analyze("syscall-filter", "--no-pager", group), re.M):
        calls |= calls_of(word) if word.startswith("@") else {word}
    return calls


def allowed_calls():
    """What the lines SystemCallFilter= leave over."""
    allowed = set()
    for line in re.findall(r"^SystemCallFilter=(.+)$", UNIT.read_text(), re.M):
        calls = set().union(*(calls_of(group) for group in line.lstrip("~").split()))
        allowed = allowed - calls if line.startswith("~") else allowed | calls
    return allowed


class Broker:
    """`weir serve` as systemd starts it, with the test as the service manager."""

    def __init__(self, folder, *tracer):
        self.is_traced = bool(tracer)
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(str(folder / "notify"))
        self.socket.settimeout(BOUND_S)
        manager = {"NOTIFY_SOCKET": str(folder / "notify"), "WATCHDOG_USEC": "300000"}
        line = [*tracer, BINARY, "serve", "--data", folder / "data", "--http", "127.0.0.1:0", "--raft", "127.0.0.1:0"]
        with open(folder / "log", "wb") as log:
            self.process = subprocess.Popen(line, env={**os.environ, **manager}, stdout=log, stderr=log)

    def hear(self, wanted):
        """Everything that the broker says, up to the message that is wanted."""
        heard = []
        while wanted not in heard:
            heard.append(self.socket.recv(4096).decode())
        return heard

    def stop(self):
        """Stops the broker. If it is traced, the tracer then ends by itself, with the same exit code."""
        process = self.process.pid
        traced = Path(f"/proc/{process}/task/{process}/children").read_text().split() if self.is_traced else []
        os.kill(int(traced[0]) if traced else process, signal.SIGTERM)

    def close(self):
        self.process.kill()
        self.process.wait()
        self.socket.close()


class Service(unittest.TestCase):
    def start(self, *tracer):
        folder = Path(tempfile.mkdtemp(prefix="weir-service-"))
        self.addCleanup(shutil.rmtree, folder)
        broker = Broker(folder, *tracer)
        self.addCleanup(broker.close)
        return broker

    @has_systemd
    def test_exposure_is_low(self):
        for unit in (UNIT, UNIT.with_name("weir-push@.service")):
            report = analyze("security", "--offline=yes", "--no-pager", str(unit))
            exposure = float(re.search(r"Overall exposure level .*: ([\d.]+)", report)[1])
            self.assertLessEqual(exposure, EXPOSURE_MAX, report)

    @has_systemd
    def test_the_boot_does_not_wait_for_the_broker(self):
        units = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-units-")))
        units.chmod(0o755)
        shutil.copy(UNIT, units)
        (units / "usual.service").write_text("[Service]\nExecStart=/bin/true\n")
        wants = units / f"{setting('WantedBy')}.wants"
        wants.mkdir()
        for name in ("weir.service", "usual.service"):
            (wants / name).symlink_to(units / name)
        # Computes the boot and prints it, but starts nothing. It refuses to run as root.
        line = ["/lib/systemd/systemd", "--test", "--system", "--no-pager", f"--unit={setting('WantedBy')}"]
        environment = {"SYSTEMD_UNIT_PATH": f"{units}:", "LC_ALL": "C"}  # in UTF-8 its arrows are other characters
        options = {"env": environment, "user": "nobody" if os.geteuid() == 0 else None}
        plan = subprocess.run(line, capture_output=True, text=True, timeout=60, check=True, **options).stdout

        def related(unit, relation):
            return re.findall(rf"\t{relation}: (\S+)", plan.split(f"-> Unit {unit}:")[1].split("\t-> ")[0])

        self.assertIn("weir.service -> start", plan)
        self.assertEqual(sorted(related("usual.service", "Before")), ["multi-user.target", "shutdown.target"])
        self.assertEqual(related("weir.service", "Before"), ["shutdown.target"])
        for relation in ("After", "Requires", "Conflicts"):
            self.assertLessEqual(set(related("usual.service", relation)), set(related("weir.service", relation)))

    def test_a_busy_port_is_tried_again_without_a_limit(self):
        self.assertEqual((setting("Restart"), setting("StartLimitIntervalSec")), ("on-failure", "0"))
        data = self.enterContext(tempfile.TemporaryDirectory(prefix="weir-service-"))
        busy = f"127.0.0.1:{self.enterContext(socket.create_server(('127.0.0.1', 0))).getsockname()[1]}"
        for http, raft in ((busy, "127.0.0.1:0"), ("127.0.0.1:0", busy)):
            line = [BINARY, "serve", "--data", data, "--http", http, "--raft", raft]
            done = subprocess.run(line, capture_output=True, text=True, timeout=BOUND_S, check=False)
            self.assertIn(busy, done.stderr)
            self.assertEqual(done.returncode, 1)
        self.assertEqual(setting("RestartPreventExitStatus"), "2")

    def test_an_address_that_is_not_there_yet_is_tried_again(self):
        alone = ["unshare", "--user", "--map-root-user", "--net"]
        if subprocess.run([*alone, "true"], capture_output=True, check=False).returncode != 0:
            skips.skip("no network namespace can be made here")
        data = self.enterContext(tempfile.TemporaryDirectory(prefix="weir-service-"))
        with_loopback = [*alone, "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
        for flags in (["--http", "10.0.0.1:7400"], ["--http", "10.0.0.1:0"], ["--raft", "10.0.0.1:7401"]):
            line = [*with_loopback, BINARY, "serve", "--data", data, "--insecure", *flags]
            done = subprocess.run(line, capture_output=True, text=True, timeout=BOUND_S, check=False)
            self.assertIn("Cannot assign requested address", done.stderr)
            self.assertEqual(done.returncode, 1)

    def test_a_reload_needs_only_the_shell(self):
        with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
            line = shlex.split(setting("ExecReload").replace("${MAINPID}", str(process.pid)))
            self.assertEqual(line[0], "/bin/sh")
            subprocess.run(line, env={"PATH": "/nonexistent"}, timeout=BOUND_S, check=True)
            self.assertEqual(process.wait(BOUND_S), -signal.SIGHUP)

    def test_systemd_hears_how_the_broker_is(self):
        broker = self.start()
        self.assertNotIn("STOPPING=1", broker.hear("READY=1"))
        broker.hear("WATCHDOG=1")
        broker.stop()
        broker.hear("STOPPING=1")
        self.assertEqual(broker.process.wait(BOUND_S), 0)

    @has_systemd
    @skips.needs("strace")
    def test_broker_needs_no_call_that_is_filtered(self):
        folder = Path(tempfile.mkdtemp(prefix="weir-calls-"))
        self.addCleanup(shutil.rmtree, folder)
        broker = self.start("strace", "-f", "-qq", "-c", "-U", "name", "-o", folder / "calls")
        broker.hear("READY=1")
        broker.stop()
        self.assertEqual(broker.process.wait(BOUND_S), 0)
        used = set((folder / "calls").read_text().split()) - {"total", "syscall"}
        self.assertIn("sendto", used)
        self.assertEqual(sorted(call for call in used - allowed_calls() if re.match("[a-z]", call)), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
