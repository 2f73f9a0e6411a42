"""The servers of `bench/run live`: one process each, on loopback, with default settings but for limits."""

import json
import platform
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from cluster import LOOPBACK, Broker, free_ports

from . import packages
from .packages import PEERS
from .peers import Servers, accepts, jetstream
from .plan import Failed, Trial
from .testbed import Testbed, TlsClient, self_signed

WEIR, FLOOR, NATS, JETSTREAM, NCHAN, BUN = SYSTEMS = ("weir", "floor", "nats", "jetstream", "nchan", "bun")
# The first level of the topics that are measured, and of those of everybody else.
MEASURED, OTHER = "u", "other"
# Above what any row opens.
CONNECTIONS_MAX, SUBSCRIPTIONS_MAX = 17_500, 128  # weir leaves a tenth of the connections to other addresses

BUN_PACKAGE = f"@oven/bun-linux-{platform.machine().replace('x86_64', 'x64')}@1.5.0"
NO_TELEMETRY = {"DO_NOT_TRACK": "1", "BUN_ENABLE_CRASH_REPORTING": "0"}
# It speaks the floor's protocol.
BUN_SCRIPT = """const server = Bun.serve({
  hostname: "%(host)s", port: %(port)d, %(tls)s
  fetch(request, server) { server.upgrade(request); },
  websocket: {message(socket, text) {
    const end = text.indexOf(" ", 2), topic = text.slice(2, end);
    if (text[0] === "P") server.publish(topic, text.slice(end + 1));
    else { socket.subscribe(topic); socket.send("ok"); }
  }},
});"""
NGINX_CONFIG = """load_module %(module)s;
daemon off; master_process off; pid nginx.pid; error_log stderr error;
events { worker_connections %(connections)d; }
http {
  access_log off; keepalive_requests 100000000; keepalive_timeout 1h; nchan_shared_memory_size 1g;
  client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
  server {
    listen %(host)s:%(port)d backlog=4096 %(tls)s;
    location ~ ^/sub/(.+)$ {
      nchan_subscriber websocket; nchan_subscriber_first_message newest;
      nchan_channel_id $1; nchan_channel_id_split_delimiter ",";
    }
    location ~ ^/pub/(.+)$ { nchan_publisher http; nchan_channel_id $1; nchan_message_buffer_length 1000; }
  }
}"""
# Nchan insists on a directory of an installed nginx. It gets one that no other process sees, which takes root.
OWN_VAR_LIB = ["unshare", "-m", "sh", "-c", 'mount -t tmpfs none /var/lib && mkdir /var/lib/nginx && exec "$@"', "-"]


@dataclass(frozen=True)
class Server:
    system: str
    pid: int
    port: int
    has_tls: bool = False

    @classmethod
    def of(cls, broker: Broker, has_tls: bool = False) -> "Server":
        return cls(WEIR, broker.process.pid, broker.http_port, has_tls)


def live_bench(trial: Trial) -> Path:
    """It is that of --weir, also for the brokers of --against."""
    program: Path = trial.options.weir.with_name("live_bench")
    if not program.is_file():
        raise Failed(f"{program} is missing; `make bench BENCH=live` builds it")
    return program


def brokers(trial: Trial, nodes: int = 1, env: Mapping[str, str] | None = None) -> Testbed:
    limits = {"WEIR_LIMIT_CONNECTIONS": str(CONNECTIONS_MAX), "WEIR_LIMIT_SUBSCRIPTIONS": str(SUBSCRIPTIONS_MAX)}
    return Testbed(trial, nodes, {**limits, **(env or {})})


@contextmanager
def running(trial: Trial, system: str, has_tls: bool = False) -> Iterator[Server]:
    """Starts a new server. A peer is fetched when it is first needed."""
    if system == WEIR:
        bed = brokers(trial)
        (broker,) = bed
        if has_tls:
            cert, key = self_signed(bed.folder)
            broker.extra += ["--http-tls-cert", str(cert), "--http-tls-key", str(key)]
            broker.client = TlsClient(broker.http_port, "", cert)
        with bed:
            yield Server.of(broker, has_tls)
        return
    with Servers(trial.options.dir, PEERS / "live" / "root") as servers:
        if has_tls:
            self_signed(servers.folder)
        (port,) = free_ports(1)
        if system == FLOOR:
            servers.start(system, [live_bench(trial), "floor", str(port)])
        elif system == BUN:
            start_bun(trial, servers, port, has_tls)
        elif system == NCHAN:
            start_nchan(trial, servers, port, has_tls)
        else:
            start_nats(trial, servers, port, has_tls, system)
        servers.wait_for(lambda: accepts(port))
        yield Server(system, servers.processes[0].pid, port, has_tls)


def unpacked(name: str) -> str:
    return packages.program(packages.unpack(PEERS / "live", "live"), name)


def note_version(trial: Trial, program: str | Path) -> None:
    said = subprocess.run([program, "-v"], env=NO_TELEMETRY, capture_output=True, text=True, check=True)
    trial.runs.append({"version": (said.stdout + said.stderr).strip()})


def start_bun(trial: Trial, servers: Servers, port: int, has_tls: bool) -> None:
    bun = packages.from_npm(PEERS, BUN_PACKAGE) / "bin" / "bun"
    note_version(trial, bun)
    tls = 'tls: {cert: Bun.file("cert.pem"), key: Bun.file("key.pem")},' if has_tls else ""
    script = BUN_SCRIPT % {"host": LOOPBACK, "port": port, "tls": tls}
    servers.start(BUN, [bun, "--no-install", "-e", script], {**NO_TELEMETRY, "HOME": str(servers.folder)})


def start_nchan(trial: Trial, servers: Servers, port: int, has_tls: bool) -> None:
    nginx = unpacked("nginx")
    note_version(trial, nginx)
    tls = "ssl; ssl_protocols TLSv1.3; ssl_certificate cert.pem; ssl_certificate_key key.pem" if has_tls else ""
    module = servers.root / "usr/lib/nginx/modules/ngx_nchan_module.so"
    values = {"module": module, "connections": CONNECTIONS_MAX, "host": LOOPBACK, "port": port, "tls": tls}
    (servers.folder / "nginx.conf").write_text(NGINX_CONFIG % values)
    servers.start(NCHAN, [*OWN_VAR_LIB, nginx, "-p", servers.folder, "-c", "nginx.conf", "-e", "stderr"])


def start_nats(trial: Trial, servers: Servers, port: int, has_tls: bool, system: str) -> None:
    nats = trial.options.nats or packages.nats_server()
    note_version(trial, nats)
    (api_port,) = free_ports(1)
    websocket = {"listen": f"{LOOPBACK}:{port}", "handshake_timeout": "30s", "no_tls": not has_tls}
    if has_tls:
        websocket["tls"] = {"cert_file": "cert.pem", "key_file": "key.pem", "timeout": 30}
    config = {"listen": f"{LOOPBACK}:{api_port}", "websocket": websocket}
    if system == JETSTREAM:
        config["jetstream"] = {"store_dir": str(servers.folder)}
    (servers.folder / "nats.conf").write_text(json.dumps(config))
    servers.start(system, [nats, "-c", "nats.conf"])
    if system == JETSTREAM:
        stream = {"name": "S", "subjects": [f"{MEASURED}.>", f"{OTHER}.>"], "storage": "file"}
        servers.wait_for(lambda: jetstream(api_port, "STREAM.CREATE.S", stream).get("config"))
