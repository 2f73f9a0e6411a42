"""The brokers that weir is compared with: how each one is started on loopback and found ready."""

import json
import shutil
import socket
import subprocess
import tempfile
import urllib.request
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Self

from cluster import LOOPBACK, free_ports, spawn, wait_until

from .packages import environment, nats_server, program
from .plan import Failed

NODES = 3
STREAM = "BENCH"
READY_BOUND_S = 120
STOP_BOUND_S = 20
MAJORITY = "yes: disks of a majority"
WHILE_STORED = "while its event is stored"


class Servers:
    """The processes of one peer and their temporary directory. `root` has the unpacked packages."""

    def __init__(self, parent: Path, root: Path) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="weir-peer-", dir=parent))
        self.root = root
        self.processes: list[subprocess.Popen[bytes]] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            with suppress(subprocess.TimeoutExpired):
                process.wait(STOP_BOUND_S)
            process.kill()
            process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def begin_anew(self) -> None:
        self.__exit__()
        self.processes.clear()
        self.folder.mkdir()

    def start(self, name: str, command: Sequence[str | Path], env: Mapping[str, str] | None = None) -> None:
        log = self.folder / f"{name}.log"
        self.processes.append(spawn(command, log, {**environment(self.root), **(env or {})}, self.folder))

    def wait_for(self, ready: Callable[[], Any]) -> Any:
        """Returns the first true value of `ready`, which may raise OSError or ValueError while the servers start."""

        def found() -> Any:
            if any(process.poll() is not None for process in self.processes):
                raise Failed(f"a server has ended\n{self.logs()}")
            with suppress(OSError, ValueError):
                return ready()

        return wait_until(found, READY_BOUND_S, lambda: f"the servers are ready\n{self.logs()}", every_s=0.05)

    def logs(self) -> str:
        return "\n".join(f"{log.name}: {log.read_text(errors='replace')[-600:]}" for log in self.folder.glob("*.log"))


class Peer(ABC):
    peer: str  # for --peers and weir_peers
    name: str
    on_disk = MAJORITY  # when it acknowledges an event
    dedup: str  # how long it remembers an id

    @abstractmethod
    def start(self, servers: Servers) -> str:
        """Starts all its nodes, waits until they are ready, and returns the leader's address."""


class Nats(Peer):
    peer = "nats"
    dedup = "2 minutes"

    def __init__(self, sync_interval: str | None = None) -> None:
        self.settings = {"sync_interval": sync_interval} if sync_interval else {}
        flushing = f"sync_interval {sync_interval}" if sync_interval else "default flushing"
        self.name = f"NATS JetStream, R3, file storage, {flushing}"
        self.on_disk = MAJORITY if sync_interval == "always" else "no: flushed by a timer (2 minutes)"

    def start(self, servers: Servers) -> str:
        """Servers that dial each other at the same moment may lose a route for good. So they start one after the other,
        which makes that rare, and get a second try."""
        with suppress(AssertionError):
            return self.start_cluster(servers)
        servers.begin_anew()
        return self.start_cluster(servers)

    def start_cluster(self, servers: Servers) -> str:
        ports = free_ports(2 * NODES)
        clients, routes = ports[:NODES], ports[NODES:]
        for number, (client, route) in enumerate(zip(clients, routes)):
            config = {
                "listen": f"{LOOPBACK}:{client}",
                "server_name": f"n{number}",
                "jetstream": {"store_dir": str(servers.folder / f"n{number}"), **self.settings},
                "cluster": {
                    "name": "bench",
                    "listen": f"{LOOPBACK}:{route}",
                    "routes": [f"nats://{LOOPBACK}:{other}" for other in routes],
                },
            }
            path = servers.folder / f"n{number}.conf"
            path.write_text(json.dumps(config))
            servers.start(f"n{number}", [nats_server(), "-c", path])
            servers.wait_for(partial(accepts, client))
        stream = {
            "name": STREAM,
            "subjects": ["bench"],
            "num_replicas": NODES,
            "storage": "file",
            "retention": "limits",
            "duplicate_window": 120 * 10**9,
        }
        servers.wait_for(lambda: jetstream(clients[0], f"STREAM.CREATE.{STREAM}", stream).get("config"))
        leader = servers.wait_for(lambda: nats_leader(clients[0]))
        return f"{LOOPBACK}:{clients[int(leader[1:])]}"


def jetstream(port: int, call: str, body: Mapping[str, object] | None) -> Any:
    """Makes one call of the JetStream API; returns the answer, or {} if nobody answers."""
    payload = json.dumps(body) if body else ""
    with socket.create_connection((LOOPBACK, port), timeout=5) as connection:
        connection.settimeout(5)
        request = f"PUB $JS.API.{call} _INBOX.c {len(payload)}\r\n{payload}\r\n"
        connection.sendall(f'CONNECT {{"verbose":false}}\r\nSUB _INBOX.c 1\r\n{request}'.encode())
        stream = connection.makefile("rb")
        while line := stream.readline():
            if line.startswith(b"MSG "):
                return json.loads(stream.read(int(line.split()[-1])))
            if line.startswith(b"-ERR"):
                raise ValueError(line.decode())
    return {}


def nats_leader(port: int) -> str | None:
    cluster = jetstream(port, f"STREAM.INFO.{STREAM}", None).get("cluster", {})
    replicas = cluster.get("replicas", [])
    ready = len(replicas) == NODES - 1 and all(one.get("current") for one in replicas)
    return cluster.get("leader") if ready else None


class Redis(Peer):
    peer = "redis"
    dedup = "2 minutes (Lua: SET NX EX, XADD)"

    def __init__(self, appendfsync: str) -> None:
        self.appendfsync = appendfsync
        self.name = f"Redis Streams, one node, appendfsync {appendfsync}"
        self.on_disk = "yes: the one disk" if appendfsync == "always" else "no: flushed every second"

    def start(self, servers: Servers) -> str:
        (port,) = free_ports(1)
        command = [
            program(servers.root, "redis-server"), "--bind", LOOPBACK, "--port", str(port),
            "--dir", str(servers.folder), "--appendonly", "yes",
            "--appendfsync", self.appendfsync, "--save", "", "--daemonize", "no",
        ]  # fmt: skip
        servers.start("redis", command)
        servers.wait_for(lambda: redis_answers(port))
        return f"{LOOPBACK}:{port}"


def redis_answers(port: int) -> bool:
    with socket.create_connection((LOOPBACK, port), timeout=5) as connection:
        connection.sendall(b"PING\r\n")
        return connection.recv(64).startswith(b"+PONG")


class Etcd(Peer):
    peer = "etcd"
    name = "etcd, 3 members, one key per event"
    dedup = WHILE_STORED

    def start(self, servers: Servers) -> str:
        ports = free_ports(2 * NODES)
        clients = [f"http://{LOOPBACK}:{port}" for port in ports[:NODES]]
        members = [f"http://{LOOPBACK}:{port}" for port in ports[NODES:]]
        cluster = ",".join(f"n{number}={url}" for number, url in enumerate(members))
        for number, (client, member) in enumerate(zip(clients, members)):
            command = [
                program(servers.root, "etcd"), "--name", f"n{number}", "--data-dir", str(servers.folder / f"n{number}"),
                "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", member,
                "--initial-advertise-peer-urls", member, "--initial-cluster", cluster,
                "--initial-cluster-state", "new", "--log-level", "error",
            ]  # fmt: skip
            servers.start(f"n{number}", command)
        return str(servers.wait_for(lambda: etcd_leader(clients))).removeprefix("http://")


def etcd_leader(clients: Sequence[str]) -> str | None:
    """Returns the leader's address once all members agree on it."""
    asked = [urllib.request.Request(f"{url}/v3/maintenance/status", data=b"{}") for url in clients]
    states = []
    for request in asked:
        with urllib.request.urlopen(request, timeout=5) as answer:
            states.append(json.load(answer))
    leaders = {state.get("leader") for state in states}
    if len(leaders) != 1 or None in leaders:
        return None
    return next(url for url, state in zip(clients, states) if state["header"]["member_id"] == state["leader"])


def accepts(port: int) -> bool:
    with socket.create_connection((LOOPBACK, port), timeout=5):
        return True


PEERS = (Nats(), Nats("always"), Redis("always"), Redis("everysec"), Etcd())
