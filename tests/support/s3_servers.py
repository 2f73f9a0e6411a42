"""Real S3 servers for tests: Garage and SeaweedFS, each as a single node with all its ports on loopback and without
telemetry. Their programs are in $WEIR_S3_BIN or on the PATH; `make s3` installs them."""

import hashlib
import http.client
import json
import os
import secrets
import shutil
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any, Self
from urllib.parse import quote, urlencode
from xml.etree import ElementTree

import s3_signing
from cluster import LOOPBACK, free_ports, spawn, wait_until
from secrets_in_output import new_secret

BUCKET = "weir-tests"
PREFIX = "some/prefix"
REGION = "us-east-1"
START_BOUND_S = 90
POLL_EVERY_S = 0.1


def write_credentials(file: Path, key_id: str, secret: str, session_token: str = "") -> None:
    lines = ["[default]", f"aws_access_key_id = {key_id}", f"aws_secret_access_key = {secret}"]
    lines += [f"aws_session_token = {session_token}"] if session_token else []
    file.touch(0o600)
    file.write_text("\n".join(lines) + "\n")


def program(name: str) -> str:
    path = shutil.which(name, path=os.environ.get("WEIR_S3_BIN"))
    assert path, f"{name} is not installed; `make s3` installs it, and WEIR_S3_BIN names its directory"
    return os.path.abspath(path)


class RealServer:
    def __init__(self) -> None:
        self.directory = tempfile.TemporaryDirectory(prefix="weir-s3-")
        self.folder = Path(self.directory.name)
        self.log = self.folder / "server.log"
        (self.port,) = free_ports(1)
        self.url = f"http://{LOOPBACK}:{self.port}/{BUCKET}/{PREFIX}"
        # Garage accepts only keys of this form.
        self.key_id, self.secret = f"GK{secrets.token_hex(12)}", secrets.token_hex(32)
        self.credentials_file = self.folder / "credentials"
        self.flags = ["--bucket-url", self.url, "--bucket-credentials-file", str(self.credentials_file)]
        self.flags += ["--bucket-region", REGION]
        self.command: list[str] = []
        self.process: Any = None

    def configure(self) -> None:
        """Writes the server's settings, and sets `command`."""
        raise NotImplementedError

    def create_bucket(self) -> None:
        raise NotImplementedError

    def __enter__(self) -> Self:
        write_credentials(self.credentials_file, self.key_id, self.secret)
        try:
            self.configure()
            self.process = spawn(self.command, self.log, cwd=self.folder)
            self.create_bucket()
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        self.directory.cleanup()

    def wait_for(self, condition: Any) -> None:
        wait_until(condition, START_BOUND_S, lambda: self.log.read_text()[-3000:], POLL_EVERY_S)

    def start(self) -> None:
        """Returns once the server stores objects."""
        self.process = self.process or spawn(self.command, self.log, cwd=self.folder)
        # A new SeaweedFS takes one object at once, and the next only when it has waited 15 s for more volume servers.
        for _ in range(3):
            self.wait_for(lambda: self.request("PUT", f"/{BUCKET}/ready", bytes(10_000)) is not None)

    def stop(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def request(self, method: str, target: str, body: bytes = b"") -> bytes | None:
        """Returns the body of a response with the status 200 or 204, and otherwise None."""
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        digest = hashlib.sha256(body).hexdigest()
        headers = {"host": f"{LOOPBACK}:{self.port}", "x-amz-content-sha256": digest, "x-amz-date": now}
        headers["authorization"] = (
            f"{s3_signing.ALGORITHM} Credential={self.key_id}/{now[:8]}/{REGION}/s3/aws4_request,"
            f"SignedHeaders={';'.join(headers)},"
            f"Signature={s3_signing.signature(self.secret, REGION, method, target, headers)}"
        )
        connection = http.client.HTTPConnection(LOOPBACK, self.port, timeout=30)
        try:
            connection.request(method, target, body, headers)
            response = connection.getresponse()
            return response.read() if response.status in (200, 204) else None
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()

    def ask_for_object(self, method: str, key: str, body: bytes = b"") -> bytes:
        response = self.request(method, f"/{BUCKET}/{PREFIX}/{quote(key)}", body)
        assert response is not None, f"{method} {key} fails: {self.log.read_text()[-3000:]}"
        return response

    def read(self, key: str) -> bytes:
        return self.ask_for_object("GET", key)

    def write(self, key: str, data: bytes) -> None:
        self.ask_for_object("PUT", key, data)

    def delete(self, key: str) -> None:
        self.ask_for_object("DELETE", key)

    def objects(self) -> dict[str, int]:
        """Returns the sizes by key, relative to the prefix. The server must be running."""
        query = {"list-type": "2", "prefix": f"{PREFIX}/"}
        sizes = {}
        while True:
            body = self.request("GET", f"/{BUCKET}?{urlencode(query, quote_via=quote)}")
            assert body, f"the server lists nothing: {self.log.read_text()[-3000:]}"
            page = ElementTree.fromstring(body)
            for one in page.iterfind("{*}Contents"):
                sizes[one.findtext("{*}Key", "").removeprefix(f"{PREFIX}/")] = int(one.findtext("{*}Size", ""))
            if page.findtext("{*}IsTruncated") != "true":
                return sizes
            query["continuation-token"] = page.findtext("{*}NextContinuationToken", "")


class Garage(RealServer):
    """It opens only the ports that its file names, and reports to nobody unless the file says so."""

    def configure(self) -> None:
        (rpc,) = free_ports(1)
        settings = self.folder / "garage.toml"
        settings.write_text(
            f'metadata_dir = "{self.folder}/meta"\ndata_dir = "{self.folder}/data"\n'
            'db_engine = "sqlite"\nreplication_factor = 1\ncompression_level = "none"\n'
            f'rpc_bind_addr = "{LOOPBACK}:{rpc}"\nrpc_public_addr = "{LOOPBACK}:{rpc}"\n'
            f'rpc_secret = "{secrets.token_hex(32)}"\n'
            f'[s3_api]\ns3_region = "{REGION}"\napi_bind_addr = "{LOOPBACK}:{self.port}"\n'
        )
        self.garage = [program("garage"), "--config", str(settings)]
        self.command = [*self.garage, "server"]

    def administer(self, *words: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        ran = subprocess.run([*self.garage, *words], capture_output=True, text=True, timeout=60, check=False)
        assert ran.returncode == 0 or not check, ran.stderr
        return ran

    def create_bucket(self) -> None:
        self.wait_for(lambda: self.administer("status", check=False).returncode == 0)
        node = self.administer("node", "id", "--quiet").stdout.partition("@")[0]
        self.administer("layout", "assign", "--zone", "here", "--capacity", "10G", node)
        self.administer("layout", "apply", "--version", "1")
        self.administer("bucket", "create", BUCKET)
        self.administer("key", "import", "--yes", "-n", "tests", self.key_id, self.secret)
        self.administer("bucket", "allow", "--read", "--write", BUCKET, "--key", self.key_id)


class SeaweedFs(RealServer):
    """By default it listens on the machine's address, and takes each gRPC port 10000 above its HTTP port."""

    def __init__(self) -> None:
        super().__init__()
        self.secret = new_secret()
        self.ports = free_ports(7)

    def configure(self) -> None:
        key = {"accessKey": self.key_id, "secretKey": self.secret}
        identity = {"name": "tests", "credentials": [key], "actions": ["Admin", "Read", "Write", "List"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
        names = [f"{part}.port{kind}" for part in ("master", "volume", "filer") for kind in ("", ".grpc")]
        options = {
            **dict(zip([*names, "s3.port.grpc"], self.ports)),
            "s3.port": self.port,
            "s3.port.iceberg": 0,
            "ip": LOOPBACK,
            "ip.bind": LOOPBACK,
            "master.telemetry": "false",
            "master.peers": "none",
            "master.volumeSizeLimitMB": 1024,
            "volume.max": 32,
            "dir": self.folder,
            "s3.config": self.folder / "s3.json",
            "filer.localSocket": self.folder / "filer.sock",
            "s3.localSocket": self.folder / "s3.sock",
        }
        self.command = [program("weed"), "server", "-s3", *(f"-{name}={value}" for name, value in options.items())]

    def create_bucket(self) -> None:
        self.wait_for(lambda: self.request("PUT", f"/{BUCKET}") is not None)

    def stop(self) -> None:
        super().stop()
        # No option moves these Unix sockets.
        for port in self.ports:
            for socket in Path("/tmp").glob(f"seaweedfs-*-grpc-{port}.sock"):
                socket.unlink()


SERVERS: dict[str, type[RealServer]] = {"garage": Garage, "seaweedfs": SeaweedFs}
