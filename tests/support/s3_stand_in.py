"""An S3 server for tests, which checks signatures and payload hashes, and injects faults. It listens on loopback, in a
process of its own (s3_stand_in_server.py).

    with StandIn() as bucket:
        broker.extra += bucket.flags
        bucket.fault("slow_down", method="PUT", times=3)

Keys are relative to the prefix in `url`. Methods are GET, HEAD, PUT and DELETE, and also LIST and COPY, which count
neither as GET nor as PUT."""

import json
import os
import secrets
import subprocess
import sys
import tempfile
import threading
from pathlib import Path
from typing import Any, NamedTuple, Self

from cluster import LOOPBACK, free_ports
from s3_servers import BUCKET, PREFIX, REGION, SERVERS, RealServer, write_credentials
from secrets_in_output import new_secret


class Request(NamedTuple):
    method: str
    key: str  # of a LIST, its prefix; of a COPY, its target
    range: tuple[int, int] | None  # the first and the last byte that it asked for
    bytes_sent: int  # the size of the response's body


def as_requests(records: list[dict[str, Any]]) -> list[Request]:
    return [
        Request(one["method"], one["key"], one["range"] and tuple(one["range"]), one["bytes_sent"]) for one in records
    ]


class StandIn:
    """`tls=True` serves HTTPS with a self-signed certificate, which `flags` names as the CA."""

    def __init__(self, tls: bool = False) -> None:
        self.directory = tempfile.TemporaryDirectory(prefix="weir-s3-")
        self.folder = Path(self.directory.name)
        (self.port,) = free_ports(1)
        self.url = f"{'https' if tls else 'http'}://{LOOPBACK}:{self.port}/{BUCKET}/{PREFIX}"
        self.credentials_file = self.folder / "credentials"
        self.ca_file = self.folder / "ca.pem" if tls else None
        self.flags = ["--bucket-url", self.url, "--bucket-credentials-file", str(self.credentials_file)]
        self.flags += ["--bucket-ca", str(self.ca_file)] if tls else []
        self.flags += ["--bucket-region", REGION]
        self.lock = threading.Lock()

    def __enter__(self) -> Self:
        (self.folder / "objects").mkdir()
        settings = {"folder": str(self.folder / "objects"), "port": self.port, "tls": self.make_certificate()}
        settings |= {"bucket": BUCKET, "prefix": f"{PREFIX}/", "region": REGION}
        command = [sys.executable, "-B", str(Path(__file__).with_name("s3_stand_in_server.py"))]
        self.process: Any = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        print(json.dumps(settings), file=self.process.stdin, flush=True)
        self.change_key()
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.communicate()
        self.directory.cleanup()

    def make_certificate(self) -> list[str] | None:
        if not self.ca_file:
            return None
        files = [str(self.ca_file), str(self.folder / "tls.key")]
        line = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=s3".split()
        line += ["-addext", f"subjectAltName=IP:{LOOPBACK}", "-out", files[0], "-keyout", files[1]]
        subprocess.run(line, check=True, capture_output=True, timeout=60)
        return files

    def call(self, *words: object) -> Any:
        with self.lock:
            print(json.dumps(words), file=self.process.stdin, flush=True)
            response = json.loads(self.process.stdout.readline())
        assert "error" not in response, f"{words}: {response['error']}"
        return response["result"]

    def start(self) -> None:
        self.call("start")

    def stop(self) -> None:
        """Refuses connections, and cuts those that exist. Objects, faults and the list of requests stay."""
        self.call("stop")

    def objects(self) -> dict[str, int]:
        """Returns the sizes by key."""
        return dict(self.call("objects"))

    def read(self, key: str) -> bytes:
        link = Path(self.call("export", key))
        try:
            return link.read_bytes()
        finally:
            link.unlink()

    def write(self, key: str, data: bytes) -> None:
        with tempfile.NamedTemporaryFile(dir=self.folder, delete=False) as file:
            file.write(data)
        self.call("adopt", key, file.name)

    def delete(self, key: str) -> None:
        self.call("adopt", key, None)

    def requests(self) -> list[Request]:
        """In the order of their arrival, also refused and held ones."""
        return as_requests(self.call("requests"))

    def clear_requests(self) -> None:
        self.call("clear_requests")

    def connections(self) -> int:
        """How many it has accepted so far."""
        return int(self.call("connections"))

    def delay(self, ms: float) -> None:
        """Adds this latency to each request."""
        self.call("configure", {"delay_ms": ms})

    def page_size(self, count: int) -> None:
        self.call("configure", {"page_size": count})

    def show_versions(self) -> None:
        """From now on, it says of each new object that it has a version."""
        self.call("configure", {"versions": True})

    def set_clock(self, ahead_s: int) -> None:
        self.call("configure", {"clock_s": ahead_s})

    def deny(self, *methods: str) -> None:
        """Refuses these methods with 403 from now on, and no others. Denying GET also denies HEAD and COPY, and denying
        PUT also COPY."""
        self.call("configure", {"denied": methods})

    def change_key(self, session_token: str = "") -> None:
        """Accepts only a new access key, and writes it to `credentials_file`."""
        self.key_id, self.secret = f"ID{secrets.token_hex(9).upper()}", new_secret()
        write_credentials(self.credentials_file, self.key_id, self.secret, session_token)
        self.call("configure", {"key_id": self.key_id, "secret": self.secret, "session_token": session_token})

    def fault(
        self, kind: str, method: str | None = None, key_contains: str = "", times: int | None = None, every: int = 1
    ) -> None:
        """Disturbs each `every`th matching request, `times` times or until heal(). Faults add up.

        flip_bit        in the middle of a GET's body; with method="PUT", in what is stored
        cut_body        closes the connection after half of a response; with method="PUT", during the upload
        ignore_range    responds with 200 and the whole object
        wrong_range     responds with a range that begins one byte late, and says so
        other_object    serves the bytes of another key
        chunked         responds without Content-Length
        store_nothing   confirms a PUT or COPY without storing it
        error_in_200    fails a COPY after the status 200
        empty_page      lists nothing, and says that there is more
        other_order     lists in a fixed order that is not alphabetical
        archived        refuses to read the object, as if it were in an archive class
        no_bucket       says that the bucket does not exist
        slow_down, error_500, redirect, bare_404: responds with 503, 500, 301, or a 404 that names no cause
        silence         never responds; release() and heal() close the connection
        hold_before, hold_after: waits before or after the request's effect, until release() or heal()
        """
        self.call("fault", kind, method, key_contains, times, every)

    def heal(self) -> None:
        """Ends all faults, and lets held requests continue. What delay(), page_size() and deny() have set stays."""
        self.call("heal")

    def held(self) -> list[Request]:
        return as_requests(self.call("held"))

    def release(self, drop: bool = False) -> None:
        """Lets the requests that are held now continue, even if their client has gone. With `drop`, they end where
        they are: one that was held before its effect has none."""
        self.call("release", drop)


def open_bucket_server() -> StandIn | RealServer:
    """For a `with` block: the stand-in, or the real server in $WEIR_S3_SERVER (`garage` or `seaweedfs`). A real one has
    only url, flags, credentials_file, objects(), read(), write(), delete(), stop() and start()."""
    name = os.environ.get("WEIR_S3_SERVER", "")
    assert not name or name in SERVERS, f"WEIR_S3_SERVER must be one of {', '.join(SERVERS)}"
    return SERVERS[name]() if name else StandIn()
