"""Real brokers for tests and benchmarks. Starts `weir serve` processes on free loopback ports, injects faults, and
waits for conditions. $WEIR_BINARY names the binary, unless the caller does. All files are in one temporary folder,
which is removed with the `with` block."""

import ctypes
import hashlib
import itertools
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Self

import secrets_in_output
from broker_client import BrokerClient, Unreachable

# Sanitizer builds are slower; CMake sets by how much. Bounds matter only for failing tests: a passing one never waits
# for them.
TIME_FACTOR = float(os.environ.get("WEIR_TIME_FACTOR", "1"))
LEADER_BOUND_S = 15
# How often all brokers are asked for a state that lasts. Asking more often takes the processor from the other tests.
ASK_ALL_EVERY_S = 0.03
# Below Linux's range for outgoing connections, so that no client socket can take a port between two starts.
PORTS = range(20_000, 32_000)
PORTS_AT_ONCE = 100
LOOPBACK = "127.0.0.1"
BROKEN = re.compile(r"AddressSanitizer|ThreadSanitizer|LeakSanitizer|runtime error:|WEIR_CHECK|terminate called")


def binary():
    path = os.environ.get("WEIR_BINARY", "")
    if not os.access(path, os.X_OK):
        sys.exit("set WEIR_BINARY to the weir binary, e.g. WEIR_BINARY=build/release/weir")
    return os.path.abspath(path)


def wait_until(condition: Callable[[], Any], bound_s: float, what: object, every_s: float = 0.005) -> Any:
    """Polls until `condition()` is truthy and returns that value. Fails after bound_s with `what`, or with what it
    returns."""
    end = time.monotonic() + bound_s * TIME_FACTOR
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > end:
            raise AssertionError(f"not within {bound_s * TIME_FACTOR:g} s: {what() if callable(what) else what}")
        time.sleep(every_s)


def is_free(port):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((LOOPBACK, port))
        except OSError:
            return False
    return True


def ports_of_this_process():
    """Yields ports that no other test gets, even while their broker is stopped. A process owns the ports after each one
    that it has bound, until it ends."""
    owned = []
    firsts = PORTS[::PORTS_AT_ONCE]
    for first in random.sample(firsts, len(firsts)):
        owned.append(socket.socket())
        try:
            owned[-1].bind((LOOPBACK, first))
        except OSError:  # another test owns them
            owned.pop().close()
            continue
        yield from filter(is_free, range(first + 1, first + PORTS_AT_ONCE))


def free_ports(count: int, ports=ports_of_this_process()) -> list[int]:
    """Returns ports on which nobody listens. Never returns a port twice in one process."""
    found = list(itertools.islice(ports, count))
    assert len(found) == count, "all ports for tests are in use"
    return found


def die_with_parent() -> None:
    """Kills a broker when its test is killed (PR_SET_PDEATHSIG = 1)."""
    ctypes.CDLL(None).prctl(1, signal.SIGKILL)


def spawn(command, log: Path, env=None, cwd=None) -> subprocess.Popen[bytes]:
    """Starts a server that appends its output to `log` and cannot outlive this process. `env` adds variables."""
    with open(log, "ab") as output:
        return subprocess.Popen(
            command,
            cwd=cwd,
            env={**os.environ, **(env or {})},
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            preexec_fn=die_with_parent,
        )


class Broker:
    """One member: its ports, its data folder, and its process while it runs."""

    def __init__(self, name: str, folder: Path, peers="", weir=None):
        self.name = name
        self.http_host = self.raft_host = LOOPBACK
        self.http_port, self.raft_port = free_ports(2)
        self.data = folder / name
        self.log = folder / f"{name}.log"
        self.peers = peers
        self.extra = []
        self.prefix = []  # a command that replaces itself by the command after it
        self.env: dict[str, str] = {}  # in addition to that of this process
        self.weir = weir or binary()
        self.process: Any = None
        self.stopped_by_us = True
        self.client = BrokerClient(self.http_port)

    @property
    def raft_address(self):
        return f"{self.raft_host}:{self.raft_port}"

    @property
    def http_address(self) -> str:
        return f"{self.http_host}:{self.http_port}"

    def command(self):
        line = [*self.prefix, self.weir, "serve", "--data", str(self.data), "--node", self.name]
        line += ["--http", self.http_address, "--raft", self.raft_address, "--peers", self.peers]
        return line + self.extra

    def give_secrets(self, texts: dict[str, str]) -> None:
        """Takes {flag: text}. Writes each text to a private file, which that flag names."""
        for flag, text in texts.items():
            file = self.log.with_name(f"{self.name}{flag}")
            file.touch(mode=0o600)
            file.write_text(text)
            self.extra += [flag, str(file)]

    def start(self) -> Self:
        assert not self.running(), f"{self.name} runs already"
        self.process = spawn(self.command(), self.log, self.env)
        self.stopped_by_us = False
        return self

    def running(self):
        return self.process is not None and self.process.poll() is None

    def fell_over(self):
        return not self.stopped_by_us and not self.running()

    def strike(self) -> None:
        """Sends SIGKILL and returns at once."""
        self.stopped_by_us = True
        self.process.kill()

    def kill(self) -> None:
        """Sends SIGKILL and waits until the process has ended."""
        self.strike()
        self.process.wait()
        self.client.close()

    def freeze(self):
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    def terminate(self, bound_s: float = 10):
        """Sends SIGTERM; returns the exit code."""
        self.stopped_by_us = True
        self.process.terminate()
        code = self.process.wait(bound_s * TIME_FACTOR)
        self.client.close()
        return code

    def restart(self) -> Self:
        if self.running():
            self.kill()
        return self.start()

    def wipe(self) -> None:
        shutil.rmtree(self.data)

    def status(self) -> Any:
        """Returns GET /v1/cluster, or None if the broker does not answer."""
        try:
            answer = self.client.get("/v1/cluster", timeout=2 * TIME_FACTOR)
        except Unreachable:
            return None
        return answer.json() if answer.status == 200 else None

    def metrics(self) -> dict[str, float]:
        """Returns the values of /metrics by their names, which include their labels."""
        lines = [line.rpartition(" ") for line in self.client.get("/metrics").body.decode().splitlines()]
        return {name: float(value) for name, _, value in lines if re.match(r"[a-z_]", name)}

    def metric(self, name):
        """Returns the value of a metric as a whole number."""
        metrics = self.metrics()
        assert name in metrics, f"{self.name} shows no {name}"
        return int(metrics[name])

    def log_text(self) -> str:
        return self.log.read_text(errors="replace") if self.log.exists() else ""

    def shown(self):
        """Returns what others can read of a running broker besides its log, as {place: text}."""
        shown = {f"the command line of {self.name}": self.shown_command()}
        if self.client.token or secrets_in_output.in_files_of(self.command()):
            try:
                metrics = self.client.get("/metrics", timeout=2 * TIME_FACTOR).body
                shown[f"/metrics of {self.name}"] = metrics.decode(errors="replace")
            except Unreachable:  # it may hang, or wait for its first leader
                pass
        return shown

    def shown_command(self):
        return Path(f"/proc/{self.process.pid}/cmdline").read_bytes().decode(errors="replace").replace("\0", " ")


class Cluster:
    """`with Cluster(3) as cluster:` starts three brokers and waits until they serve every kind of request."""

    def __init__(self, count: int = 3, start=True, weir=None, parent=None):
        """`weir`: the binary; `parent`: where the temporary folder is made."""
        self.weir = weir
        self.folder = Path(tempfile.mkdtemp(prefix="weir-test-", dir=parent))
        self.brokers = [Broker(f"n{number}", self.folder, weir=weir) for number in range(1, count + 1)]
        self.introduce_all()
        self.start_now = start

    def __enter__(self) -> Self:
        if self.start_now:
            try:
                self.start_all()
                self.wait_for_leader()
                self.wait_for_level()
            except BaseException:
                self.__exit__(*sys.exc_info())
                raise
        return self

    def __exit__(self, kind, value, trace) -> None:
        shown = {}
        secrets = set()
        for broker in self.brokers:
            secrets |= secrets_in_output.in_files_of(broker.command())
            if broker.process is not None:
                if broker.running():
                    broker.thaw()
                if broker.running():  # sending a signal reaps a process that has just ended
                    shown.update(broker.shown())
                broker.kill()
        logs = {broker.name: broker.log_text() for broker in self.brokers}
        shutil.rmtree(self.folder, ignore_errors=True)
        shown.update({f"the log of {name}": text for name, text in logs.items()})
        complaints = list(secrets_in_output.complaints(shown, secrets))
        complaints += [f"the log of {name} reports a broken invariant" for name in logs if BROKEN.search(logs[name])]
        if isinstance(value, Exception) or complaints:
            for name, text in logs.items():
                print(f"--- log of {name}, last lines", *text.splitlines()[-60:], sep="\n", file=sys.stderr)
        if complaints and kind is None:
            raise AssertionError("\n".join(complaints))

    def __iter__(self) -> Iterator[Broker]:
        return iter(self.brokers)

    def __getitem__(self, name):
        return next(broker for broker in self.brokers if broker.name == name)

    def create_token(self, name, *allow):
        """Has a node create a token; returns its text. The other nodes know it a moment later."""
        client = self.running()[-1].client
        token = secrets_in_output.new_token(name)
        body = json.dumps({"allow": allow, "digest": hashlib.sha256(token.encode()).hexdigest()})
        answers = []

        def created():
            answers.append(client.request("PUT", f"/v1/tokens/{name}", body, {"Content-Type": "application/json"}))
            assert answers[-1].status in (200, 201, 503), repr(answers[-1])  # 503 until all members are at one level
            return answers[-1].status != 503

        wait_until(created, 20, lambda: f"the token {name} is created: {answers[-1]!r}", every_s=0.05)
        return token

    def show_token(self, token: str | None) -> None:
        """From now on, the clients of all brokers show `token`."""
        for broker in self.brokers:
            broker.client.token = token

    def introduce_all(self) -> None:
        peers = ",".join(f"{broker.name}={broker.raft_address}" for broker in self.brokers)
        for broker in self.brokers:
            broker.peers = peers

    def new_broker(self, name: str) -> Broker:
        """Returns another broker that knows the others. It is not started; the caller adds it to `brokers` if
        needed."""
        broker = Broker(name, self.folder, weir=self.weir)
        broker.peers = ",".join(f"{known.name}={known.raft_address}" for known in (*self.brokers, broker))
        return broker

    def start_all(self) -> None:
        for broker in self.brokers:
            if not broker.running():
                broker.start()

    def running(self):
        return [broker for broker in self.brokers if broker.running()]

    def others(self, *brokers: Broker) -> list[Broker]:
        return [broker for broker in self.brokers if broker not in brokers]

    def check_nobody_fell_over(self) -> None:
        for broker in self.brokers:
            assert not broker.fell_over(), f"{broker.name} ended by itself with {broker.process.returncode}"

    def agreed_leader(self, among=None):
        """Returns the leader that all of `among` name in one term, if it is one of them and reports the same."""
        among = among or self.running()
        self.check_nobody_fell_over()
        states = [broker.status() for broker in among]
        if not all(states) or len({(state["term"], state["leader"]) for state in states}) != 1:
            return None
        leads = [broker for broker, state in zip(among, states) if state["role"] == "leader"]
        return leads[0] if len(leads) == 1 and leads[0].name == states[0]["leader"] else None

    def wait_for_leader(self, among=None, bound_s=LEADER_BOUND_S) -> Broker:
        return wait_until(lambda: self.agreed_leader(among), bound_s, "one leader that all know", ASK_ALL_EVERY_S)

    def wait_for_level(self) -> None:
        """A new cluster takes what only this release knows once all members have said that they know it."""

        def raised():
            return all(state and state["level"] > 1 for state in map(Broker.status, self.running()))

        wait_until(raised, LEADER_BOUND_S, "the newest feature level on every node", ASK_ALL_EVERY_S)

    def make_leader(self, broker: Broker):
        """Has leadership handed over until `broker` leads."""

        def leads():
            leader = self.wait_for_leader()
            if leader is not broker:
                leader.client.request("POST", "/v1/cluster/transfer", json.dumps({"to": broker.name}))
            return leader is broker

        wait_until(leads, 20, f"{broker.name} leads")

    def wait_for_position(self, position: int, among: list[Broker] | None = None, bound_s: float = 60) -> None:
        """Waits until all of `among` have applied `position`."""

        def reached():
            self.check_nobody_fell_over()
            states = [broker.status() for broker in among or self.running()]
            return all(state and state["position"] >= position for state in states)

        wait_until(reached, bound_s, f"position {position} on every node", ASK_ALL_EVERY_S)

    def follower(self) -> Broker:
        leader = self.wait_for_leader()
        return next(broker for broker in self.running() if broker is not leader)
