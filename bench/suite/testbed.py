"""The tests' cluster under the load of `weir bench`, and what its runs and processes cost."""

import http.client
import json
import os
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from broker_client import Answer, BrokerClient
from cluster import LOOPBACK, Broker, Cluster
from secrets_in_output import new_secret, new_token

from .plan import Failed, Figures, Run, Trial

MIB = 1 << 20
RATE, CPU, P50, P99 = "events/s", "cpu s/M", "p50 ms", "p99 ms"
# Beyond the time that a run measures: for publishing what it reads, and for the last responses.
EXTRA_BOUND_S = 120
# The longest that `weir bench` runs.
FILL_BOUND_S = 3600
# All events stay in the log, so a long fill never waits for the packer.
NO_PACKS = {"WEIR_PACK_AFTER": "365d", "WEIR_PACK_LOG_BYTES": "1024GiB"}
# They would aim `weir bench` at the user's own cluster, or send its token.
CLIENT_VARIABLES = ("WEIR_SERVER", "WEIR_CA", "WEIR_TOKEN", "WEIR_TOKEN_FILE")


def generate(trial: Trial, command: Sequence[object], seconds: float) -> Run:
    """Runs a load generator to its end, and returns what it prints."""
    words = list(map(str, command))
    bound_s = seconds + trial.options.warm_up + EXTRA_BOUND_S
    done = subprocess.run(words, env=client_environment(), capture_output=True, text=True, timeout=bound_s, check=False)
    if done.returncode != 0:
        raise Failed(f"{' '.join(words)}: {done.stderr}")
    run: Run = json.loads(done.stdout)
    trial.runs.append(run)
    return run


def client_environment() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if name not in CLIENT_VARIABLES}


def figures_of(run: Run) -> Figures:
    """Where there are readers, rate, cost and latency are those of deliveries. Fails if the rate means nothing."""
    totals, has_readers = run["totals"], run.get("readers", 0) > 0
    count = run["delivered" if has_readers else "acknowledged"]
    if totals["refused"] or totals["unanswered"]:
        raise Failed(f"{totals['refused']} events refused, {totals['unanswered']} unanswered: {run['problems']}")
    if run["duplicates"] and not run.get("repeats"):
        raise Failed(f"{run['duplicates']} duplicates of events that were sent once")
    if not count:
        raise Failed("no event was counted while it was measured")
    if not run["nodes"] or not all("cpu_s" in node for node in run["nodes"]):
        raise Failed("the processor time of a node is unknown")
    figures = {
        RATE: run["deliveries_per_s" if has_readers else "events_per_s"],
        CPU: sum(node["cpu_s"] for node in run["nodes"]) * 1e6 / count,
    }
    latency = run["delivery_us" if has_readers else "publish_us"]
    return figures | ({P50: latency["p50"] / 1000, P99: latency["p99"] / 1000} if latency["p50"] else {})


def quantile(values: Sequence[float], share: float) -> float:
    if not values:
        raise Failed("no request was timed; measure for longer")
    return sorted(values)[int((len(values) - 1) * share)]


def memory_bytes(broker: Broker) -> int:
    """RssAnon: what the process holds, without the page cache."""
    lines = Path(f"/proc/{broker.process.pid}/status").read_text().splitlines()
    return next((int(line.split()[1]) << 10 for line in lines if line.startswith("RssAnon:")), 0)


def disk_bytes(paths: Iterable[Path]) -> int:
    """What these occupy. A running broker may have renamed or removed some since they were listed."""
    blocks = 0
    for path in paths:
        with suppress(FileNotFoundError):
            blocks += path.stat().st_blocks
    return blocks * 512


def cpu_seconds(broker: Broker) -> float:
    """User and system time of all threads so far."""
    fields = Path(f"/proc/{broker.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def ask(client: BrokerClient, method: str, path: str, body: object = None) -> Answer:
    """Sends a request, with a body of JSON, that must succeed."""
    response = client.request(method, path, None if body is None else json.dumps(body), timeout=EXTRA_BOUND_S)
    if response.status >= 300:
        raise Failed(f"{method} {path}: {response!r}")
    return response


@contextmanager
def meanwhile(action: Callable[[], object], every_s: float) -> Iterator[list[float]]:
    """Calls `action` again and again in a thread. Yields the milliseconds of each call; raises what ended it."""
    took_ms: list[float] = []
    errors: list[Exception] = []
    ended = threading.Event()

    def repeat() -> None:
        try:
            while not ended.wait(every_s):
                began = time.monotonic()
                action()
                took_ms.append((time.monotonic() - began) * 1000)
        except Exception as error:
            errors.append(error)

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield took_ms
    finally:
        ended.set()
        thread.join()
    if errors:
        raise errors[0]


def self_signed(folder: Path) -> tuple[Path, Path]:
    """Writes a certificate for loopback and its key, and returns their paths."""
    cert, key = folder / "cert.pem", folder / "key.pem"
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=weir"
    command += f" -addext subjectAltName=IP:{LOOPBACK} -addext basicConstraints=critical,CA:FALSE"
    subprocess.run([*command.split(), "-keyout", key, "-out", cert], capture_output=True, check=True)
    return cert, key


class TlsClient(BrokerClient):
    def __init__(self, port: int, token: str, certificate: Path) -> None:
        super().__init__(port, token=token)
        self.context = ssl.create_default_context(cafile=certificate)

    def connect(self, timeout: float) -> http.client.HTTPConnection:
        connection = http.client.HTTPSConnection(self.host, self.port, timeout=timeout, context=self.context)
        connection.connect()
        return connection


class Testbed(Cluster):
    """`with Testbed(trial) as bed:` starts new brokers of the trial's binary."""

    def __init__(self, trial: Trial, nodes: int = 3, env: Mapping[str, str] | None = None) -> None:
        super().__init__(nodes, weir=str(trial.weir), parent=trial.options.dir)
        self.trial = trial
        self.connect = ["--server", ",".join(broker.http_address for broker in self)]
        for broker in self:
            broker.env.update(env or {})

    def protected(self) -> "Testbed":
        """Before the start: all connections, also those between members, use TLS, and clients send a token."""
        cert, key = self_signed(self.folder)
        secret, admin = self.folder / "secret", self.folder / "admin.token"
        token = new_token("admin")
        for path, text in ((secret, new_secret()), (admin, token)):
            path.touch(mode=0o600)
            path.write_text(text)
        for broker in self:
            broker.extra += ["--http-tls-cert", str(cert), "--http-tls-key", str(key)]
            broker.extra += ["--raft-secret-file", str(secret), "--admin-token-file", str(admin)]
            broker.client = TlsClient(broker.http_port, token, cert)
        servers = ",".join(f"https://{broker.http_address}" for broker in self)
        self.connect = ["--server", servers, "--ca", str(cert), "--token-file", str(admin)]
        return self

    def command(self, load: str) -> list[str]:
        """The load comes from --weir also for the brokers of --against, so both get the same events."""
        return [str(self.trial.options.weir), "bench", *load.split(), "--json", *self.connect]

    def run(self, load: str, seconds: float | None = None, warm_up: float | None = None) -> Run:
        """`load` has the arguments of `weir bench`. The times default to the options."""
        options = self.trial.options
        seconds = options.seconds if seconds is None else seconds
        if load.startswith("sub "):  # it ends when it has read everything
            times = f"--seconds {EXTRA_BOUND_S}"
        else:
            times = f"--seconds {seconds} --warm-up {options.warm_up if warm_up is None else warm_up}"
        return generate(self.trial, self.command(f"{load} {times}"), seconds)

    def measure(self, load: str) -> Figures:
        return figures_of(self.run(load))

    def fill(self, events: int, load: str = "--protocol bin --batch 1000 --in-flight 64000") -> Run:
        run = self.run(f"pub {load} --events {events}", FILL_BOUND_S, 0)
        if run["totals"]["stored"] != events:
            raise Failed(f"{events} events were to be stored: {run['totals']}")
        return run

    def term(self) -> int:
        return int(self.wait_for_leader().status()["term"])

    def memory_mib(self) -> float:
        """Of the largest broker."""
        return max(map(memory_bytes, self)) / MIB
