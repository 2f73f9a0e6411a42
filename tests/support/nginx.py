"""Debian's nginx in front of three brokers, both configured by the text of docs/recipes.md. Only addresses, files and
secrets are replaced."""

import re
import shlex
import socket
import ssl
import subprocess
from http.client import HTTPSConnection

import manual
import secrets_in_output
from broker_client import BrokerClient
from cluster import LOOPBACK, Cluster, die_with_parent, free_ports, wait_until
from unpacked import programs_of

RECIPE = "nginx in front of a cluster"
# Chromium finds these names on loopback, and no others.
IN_CHROMIUM = [f"--host-resolver-rules=MAP *.example {LOOPBACK}, MAP * ~NOTFOUND, EXCLUDE {LOOPBACK}"]
TEMPORARY = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")


def replaced(text, old, new):
    assert old in text, f"the recipe has no {old}"
    return text.replace(old, new)


class ProxyClient(BrokerClient):
    def __init__(self, port, certificate, token):
        super().__init__(port, token=token)
        self.context = ssl.create_default_context(cafile=certificate)

    def connect(self, timeout):
        connection = HTTPSConnection("events.example", self.port, timeout=timeout)
        connection.sock = self.tls_socket(timeout)
        return connection

    def tls_socket(self, timeout=30):
        plain = socket.create_connection((LOOPBACK, self.port), timeout)
        return self.context.wrap_socket(plain, server_hostname="events.example")


class Nginx:
    """One process, with its files in `folder`."""

    def __init__(self, folder):
        (self.program,) = programs_of("nginx", "usr/sbin/nginx")
        self.folder, self.process = folder, None

    def start(self, text):
        """Starts it anew. `text`: what its http block has."""
        self.stop()
        paths = "".join(f"{kind}_temp_path {self.folder}/{kind};" for kind in TEMPORARY)
        config, log, pid = (self.folder / f"nginx.{suffix}" for suffix in ("conf", "log", "pid"))
        around = f"daemon off; master_process off; pid {pid}; events {{}}"
        config.write_text(f"{around} http {{ access_log off; {paths}\n{text}}}")
        pid.unlink(missing_ok=True)  # written once it listens
        self.process = subprocess.Popen([self.program, "-e", log, "-c", config], preexec_fn=die_with_parent)
        wait_until(lambda: self.process.poll() is not None or pid.exists(), 20, "nginx listens")
        assert self.process.poll() is None, log.read_text()

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()


class ProxiedCluster(Cluster):
    """`url` is the proxy's, and `admin` the token of the admin. `flags`: more for each broker."""

    def __init__(self, *flags):
        super().__init__(3)
        self.port = free_ports(1)[0]
        self.url = f"https://events.example:{self.port}"
        self.nginx = Nginx(self.folder)
        self.admin = secrets_in_output.new_token("admin")
        self.show_token(self.admin)
        for name, secret in {"admin.token": self.admin, "members.secret": secrets_in_output.new_secret()}.items():
            (self.folder / name).touch(mode=0o600)
            (self.folder / name).write_text(secret)
        command = manual.blocks("recipes.md", RECIPE)[0].replace("\\\n", "")
        command = replaced(replaced(command, "/etc/weir", str(self.folder)), "https://events.example", self.url)
        for broker in self:
            broker.extra = [*shlex.split(re.sub(r"--(node|http|peers) \S+", "", command))[2:], *flags]
        line = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout events.key -out events.pem"
        names = ["-subj", "/CN=events.example", "-addext", "subjectAltName=DNS:events.example"]
        subprocess.run(["openssl", *line.split(), *names], cwd=self.folder, check=True, capture_output=True)

    def __enter__(self):
        super().__enter__()
        try:
            self.start_nginx()
        except BaseException as error:
            self.__exit__(type(error), error, None)
            raise
        return self

    def __exit__(self, *failure):
        self.nginx.stop()
        super().__exit__(*failure)

    def start_nginx(self, location=""):
        """`location`: more for the server block."""
        text = manual.blocks("recipes.md", RECIPE, "nginx")[0]
        text = replaced(text, "  location / {", location + "  location / {")
        text = replaced(text, "listen 443", f"listen {LOOPBACK}:{self.port}")
        text = replaced(text, "/etc/nginx", str(self.folder))
        for number, broker in enumerate(self, 1):
            text = replaced(text, f"10.0.0.{number}:7400", broker.http_address)
        self.nginx.start(text)

    def client(self, token=None):
        """One that goes through the proxy."""
        return ProxyClient(self.port, self.folder / "events.pem", token)
