"""Debian's tinyproxy on loopback. It asks for a password, and forwards only to loopback."""

import re
import socket
import tempfile
from pathlib import Path
from typing import Self

import skips
from cluster import LOOPBACK, free_ports, spawn, wait_until
from secrets_in_output import new_secret

# Without Listen, it would take connections on every interface.
SETTINGS = """
Listen {host}
Port {port}
Allow {host}
BasicAuth ann {password}
Filter "{folder}/hosts"
FilterDefaultDeny Yes
MaxClients 100
Timeout 600
LogLevel Connect
LogFile "{folder}/requests"
"""


class TinyProxy:
    """`setting` is for weir's options, and has the password; `url` lacks it."""

    def __enter__(self) -> Self:
        program = skips.program("tinyproxy")
        self.directory = tempfile.TemporaryDirectory(prefix="weir-proxy-")
        self.folder = folder = Path(self.directory.name)
        (self.port,) = free_ports(1)
        password = new_secret()
        self.url, self.setting = f"http://{LOOPBACK}:{self.port}", f"file:{folder}/url"
        (folder / "url").write_text(self.url.replace("//", f"//ann:{password.replace('-', '%2D', 1)}@") + "\n")
        (folder / "hosts").write_text(f"^{re.escape(LOOPBACK)}$\n")
        settings = SETTINGS.format(host=LOOPBACK, port=self.port, password=password, folder=folder)
        (folder / "settings").write_text(settings)
        self.process = spawn([program, "-d", "-c", folder / "settings"], folder / "output")
        wait_until(self.is_listening, 30, (folder / "output").read_text, every_s=0.02)
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        self.directory.cleanup()

    def is_listening(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((LOOPBACK, self.port)) == 0

    def requests(self) -> list[str]:
        """The method and the target of each."""
        return re.findall(r"Request \(file descriptor \d+\): (\S+ \S+)", (self.folder / "requests").read_text())
