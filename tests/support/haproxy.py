"""Debian's HAProxy in front of three brokers, configured by the text of docs/recipes.md."""

import contextlib
import socket

import manual
from cluster import LOOPBACK, free_ports, spawn, wait_until
from nginx import replaced
from unpacked import libraries_of, programs_of


@contextlib.contextmanager
def haproxy(cluster):
    """Yields its address."""
    (program,), (port,) = programs_of("haproxy", "usr/sbin/haproxy"), free_ports(1)
    text = manual.blocks("recipes.md", "HAProxy with health checks", "haproxy")[0]
    text = replaced(text, "bind 10.0.0.10:7400", f"bind {LOOPBACK}:{port}")
    for number, broker in enumerate(cluster, 1):
        text = replaced(text, f"10.0.0.{number}:7400", broker.http_address)
    config, log = cluster.folder / "haproxy.cfg", cluster.folder / "haproxy.log"
    config.write_text(text)

    def listens():
        assert process.poll() is None, log.read_text()
        with socket.socket() as probe:
            return probe.connect_ex((LOOPBACK, port)) == 0

    with spawn([program, "-db", "-f", config], log, {"LD_LIBRARY_PATH": libraries_of("haproxy")}) as process:
        try:
            wait_until(listens, 20, "HAProxy listens", 0.05)
            yield f"{LOOPBACK}:{port}"
        finally:
            process.kill()
