"""The process behind `StandIn` (s3_stand_in.py): a small S3 server on loopback. Each line of its standard input calls
a method of `Bucket`, and each line of its output is a result, both as JSON. It ends with its input."""

import base64
import contextlib
import hashlib
import hmac
import itertools
import json
import os
import re
import socket
import ssl
import sys
import threading
import time
from dataclasses import dataclass
from datetime import datetime
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, BinaryIO
from urllib.parse import unquote
from xml.sax.saxutils import escape

import s3_signing

CHUNK_BYTES = 1 << 20
SKEW_MAX_S = 900
HOLD_MAX_S = 600
ALL = {"GET", "HEAD", "PUT", "DELETE", "LIST", "COPY"}
# The requests that each fault applies to, unless a test names one method.
FAULTS = {
    "flip_bit": {"GET"},
    "cut_body": {"GET", "LIST"},
    "archived": {"GET", "COPY"},
    "ignore_range": {"GET"},
    "wrong_range": {"GET"},
    "other_object": {"GET"},
    "chunked": {"GET", "LIST", "COPY"},
    "store_nothing": {"PUT", "COPY"},
    "error_in_200": {"COPY"},
    "empty_page": {"LIST"},
    "other_order": {"LIST"},
    "no_bucket": ALL,
    **dict.fromkeys(["slow_down", "error_500", "redirect", "bare_404", "silence", "hold_before", "hold_after"], ALL),
}
# As in AWS's policies: HEAD needs the right to read, and a copy those to read and to write.
RIGHTS = {"HEAD": {"HEAD", "GET"}, "COPY": {"COPY", "GET", "PUT"}}
AUTHORIZATION = re.compile(
    s3_signing.ALGORITHM
    + r" Credential=([^/]+)/(\d{8})/([^/]+)/s3/aws4_request, ?SignedHeaders=(\S+), ?Signature=(\w+)"
)


class Refusal(Exception):
    def __init__(self, status: int, code: str, message: str = "", **more: str) -> None:
        self.status = status
        self.fields = {"Code": code, "Message": message or code, **more}


@dataclass
class Fault:
    kind: str
    methods: set[str]
    key_contains: str
    times: int | None
    every: int
    seen: int = 0

    def strikes(self, method: str, key: str) -> bool:
        if method not in self.methods or self.key_contains not in key or self.times == 0:
            return False
        self.seen += 1
        if self.seen % self.every:
            return False
        self.times = self.times and self.times - 1
        return True


def element(name: str, fields: dict[str, Any], inner: str = "") -> str:
    texts = {field: escape(str(value), {'"': "&quot;", "'": "&#39;"}) for field, value in fields.items()}
    return f"<{name}>" + "".join(f"<{field}>{text}</{field}>" for field, text in texts.items()) + f"{inner}</{name}>"


def hang_up(connection: socket.socket) -> None:
    with contextlib.suppress(OSError):
        socket.socket.shutdown(connection, socket.SHUT_RDWR)


class Bucket:
    """All state. It outlives stop(). Keys are whole here, and relative to the prefix in what tests see."""

    def __init__(self, settings: dict[str, Any]) -> None:
        self.settings = {"delay_ms": 0, "page_size": 1000, "denied": [], "clock_s": 0, "versions": False, **settings}
        self.lock = threading.RLock()
        self.files: dict[str, Path] = {}
        self.numbers = itertools.count()
        self.faults: list[Fault] = []
        self.log: list[dict[str, Any]] = []
        self.holds: list[tuple[dict[str, Any], threading.Event]] = []
        self.open_connections: set[socket.socket] = set()
        self.accepted = 0
        self.server: Server | None = None

    def new_file(self) -> Path:
        return Path(self.settings["folder"]) / str(next(self.numbers))

    def store(self, key: str, file: Path | None) -> None:
        with self.lock:
            old = self.files.pop(key, None)
            if file:
                self.files[key] = file
        if old:
            old.unlink()

    def linked(self, key: str) -> Path:
        """Another name for an object's file, which never changes."""
        with self.lock:
            if key not in self.files:
                raise Refusal(404, "NoSuchKey", "The specified key does not exist.")
            os.link(self.files[key], link := self.new_file())
            return link

    def sizes(self) -> dict[str, int]:
        with self.lock:
            return {key: self.files[key].stat().st_size for key in sorted(self.files, key=str.encode)}

    def hold(self, request: dict[str, Any]) -> None:
        hold = (request, threading.Event())
        with self.lock:
            self.holds.append(hold)
        if not hold[1].wait(HOLD_MAX_S) or request.pop("is_dropped", False):
            raise ConnectionAbortedError

    def configure(self, settings: dict[str, Any]) -> None:
        self.settings.update(settings)

    def start(self) -> None:
        if not self.server:
            self.server = Server(self)
            threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def stop(self) -> None:
        if self.server:
            self.server.shutdown()
            self.server.server_close()
            self.server = None
        with self.lock:
            for connection in self.open_connections:
                hang_up(connection)
        self.release(True)

    def objects(self) -> dict[str, int]:
        prefix = self.settings["prefix"]
        return {key.removeprefix(prefix): size for key, size in self.sizes().items() if key.startswith(prefix)}

    def export(self, key: str) -> str:
        return str(self.linked(self.settings["prefix"] + key))

    def adopt(self, key: str, file: str | None) -> None:
        self.store(self.settings["prefix"] + key, Path(file) if file else None)

    def requests(self) -> list[dict[str, Any]]:
        with self.lock:
            return [dict(request) for request in self.log]

    def clear_requests(self) -> None:
        with self.lock:
            self.log = []

    def connections(self) -> int:
        return self.accepted

    def fault(self, kind: str, method: str | None, key_contains: str, times: int | None, every: int) -> None:
        if kind not in FAULTS or method not in {None, *ALL}:
            raise ValueError(f"no fault {kind} for {method}")
        with self.lock:
            self.faults.append(Fault(kind, {method} if method else FAULTS[kind], key_contains, times, every))

    def heal(self) -> None:
        with self.lock:
            self.faults = []
        self.release(False)

    def held(self) -> list[dict[str, Any]]:
        with self.lock:
            return [dict(request) for request, _ in self.holds]

    def release(self, drop: bool) -> None:
        with self.lock:
            holds, self.holds = self.holds, []
            for request, event in holds:
                request["is_dropped"] = drop
                event.set()


class Server(ThreadingHTTPServer):
    request_queue_size = 256
    block_on_close = False

    def __init__(self, bucket: Bucket) -> None:
        self.bucket = bucket
        self.tls = None
        if bucket.settings["tls"]:
            self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.tls.load_cert_chain(*bucket.settings["tls"])
        super().__init__(("127.0.0.1", bucket.settings["port"]), Handler)

    def get_request(self) -> tuple[socket.socket, Any]:
        connection, address = super().get_request()
        if self.tls:
            connection = self.tls.wrap_socket(connection, server_side=True, do_handshake_on_connect=False)
        with self.bucket.lock:
            self.bucket.open_connections.add(connection)
            self.bucket.accepted += 1
        return connection, address

    def close_request(self, request: Any) -> None:
        with self.bucket.lock:
            self.bucket.open_connections.discard(request)
        request.close()

    def handle_error(self, request: Any, client_address: Any) -> None:
        if not isinstance(sys.exception(), (ConnectionError, ssl.SSLError)):
            super().handle_error(request, client_address)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Server

    def serve(self) -> None:
        self.bucket = self.server.bucket
        self.settings = self.bucket.settings
        self.unread = int(self.headers.get("content-length", 0))
        path, _, query = self.path.partition("?")
        bucket_name, _, self.key = unquote(path)[1:].partition("/")
        self.query = s3_signing.parameters(query)
        method = "COPY" if "x-amz-copy-source" in self.headers else self.command
        method = "LIST" if method == "GET" and not self.key else method
        key = (self.key or self.query.get("prefix", "")).removeprefix(self.settings["prefix"])
        wanted = re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers.get("range", ""))
        self.range = (int(wanted[1]), int(wanted[2])) if wanted else None
        self.record = {"method": method, "key": key, "range": self.range, "bytes_sent": 0}
        with self.bucket.lock:
            self.bucket.log.append(self.record)
            self.faults = {fault.kind for fault in self.bucket.faults if fault.strikes(method, key)}
        threading.Event().wait(self.settings["delay_ms"] / 1000)
        try:
            self.authenticate()
            self.admit(method, bucket_name)
            getattr(self, f"serve_{method.lower()}")()
        except Refusal as refusal:
            # Like AWS, it does not wait for the body of an upload that it refuses.
            self.close_connection = self.close_connection or self.unread > 0
            self.send_document(element("Error", refusal.fields), refusal.status)

    do_GET = do_HEAD = do_PUT = do_DELETE = serve

    def authenticate(self) -> None:
        given = AUTHORIZATION.fullmatch(self.headers.get("authorization", ""))
        if not given:
            raise Refusal(403, "AccessDenied", "The request is not signed.")
        key_id, day, region, names, signature = given.groups()
        headers = {name: self.headers.get(name, "") for name in names.split(";")}
        needed = {"host", "x-amz-date", "x-amz-content-sha256"}
        needed |= {name.lower() for name in self.headers if name.lower().startswith("x-amz-")}
        if needed - headers.keys() or not headers["x-amz-date"].startswith(day):
            raise Refusal(403, "AccessDenied", "There were headers present in the request which were not signed")
        key = self.settings.get("temporary_keys", {}).get(key_id, self.settings)
        if key is self.settings and key_id != key["key_id"]:
            raise Refusal(403, "InvalidAccessKeyId", f"No such key: {key_id}")
        if headers.get("x-amz-security-token", "") != key["session_token"]:
            raise Refusal(400, "InvalidToken", f"Invalid token: {headers.get('x-amz-security-token')}")
        if "expires" in key and key["expires"] < time.time():
            raise Refusal(400, "ExpiredToken", "The provided token has expired.")
        if region != self.settings["region"]:
            raise Refusal(400, "AuthorizationHeaderMalformed", "The region is wrong", Region=self.settings["region"])
        expected = s3_signing.signature(key["secret"], region, self.command, self.path, headers)
        if not hmac.compare_digest(signature, expected):
            raise Refusal(403, "SignatureDoesNotMatch")
        signed_at = datetime.strptime(headers["x-amz-date"], "%Y%m%dT%H%M%S%z").timestamp()
        if abs(time.time() + self.settings["clock_s"] - signed_at) > SKEW_MAX_S:
            raise Refusal(403, "RequestTimeTooSkewed")

    def admit(self, method: str, bucket_name: str) -> None:
        if "silence" in self.faults:
            self.bucket.hold(self.record)
            raise ConnectionAbortedError
        if "slow_down" in self.faults:
            raise Refusal(503, "SlowDown", "Please reduce your request rate.")
        if "error_500" in self.faults:
            raise Refusal(500, "InternalError")
        if "bare_404" in self.faults:
            raise Refusal(404, "")
        if "redirect" in self.faults:
            raise Refusal(301, "PermanentRedirect", Endpoint=f"localhost:{self.settings['port']}", Region="eu-north-1")
        if "archived" in self.faults:
            raise Refusal(403, "InvalidObjectState", "The operation is not valid for the object's storage class")
        if bucket_name != self.settings["bucket"] or "no_bucket" in self.faults:
            raise Refusal(404, "NoSuchBucket", "The specified bucket does not exist")
        if RIGHTS.get(method, {method}) & set(self.settings["denied"]):
            raise Refusal(403, "AccessDenied", "Access Denied")
        if self.command == "PUT" and "content-length" not in self.headers:
            raise Refusal(411, "MissingContentLength")
        encryption = {name: value for name, value in self.headers.items() if "server-side-encryption" in name}
        if encryption != (self.settings.get("encryption", {}) if self.command == "PUT" else {}):
            raise Refusal(403, "AccessDenied", "The request asks for another encryption than the policy.")
        if method != "PUT":
            self.check_payload(hashlib.sha256().hexdigest())
            self.pause("hold_before")

    def check_payload(self, digest: str) -> None:
        if digest != self.headers["x-amz-content-sha256"]:
            raise Refusal(400, "XAmzContentSHA256Mismatch")

    def pause(self, kind: str) -> None:
        if kind in self.faults:
            self.bucket.hold(self.record)

    def receive(self, out: BinaryIO) -> None:
        digest, md5 = hashlib.sha256(), hashlib.md5()
        while self.unread:
            chunk = self.rfile.read(min(self.unread, CHUNK_BYTES))
            if not chunk or "cut_body" in self.faults:
                raise ConnectionAbortedError
            self.unread -= len(chunk)
            digest.update(chunk)
            md5.update(chunk)
            out.write(flipped(chunk) if "flip_bit" in self.faults and not out.tell() else chunk)
        self.check_payload(digest.hexdigest())
        if self.headers.get("content-md5") != base64.b64encode(md5.digest()).decode():
            raise Refusal(400, "InvalidRequest", "A bucket with Object Lock needs the right Content-MD5.")

    def keep(self, file: Path) -> None:
        if "store_nothing" in self.faults:
            file.unlink()
        else:
            self.bucket.store(self.key, file)

    def serve_put(self) -> None:
        file = self.bucket.new_file()
        try:
            with open(file, "wb") as out:
                self.receive(out)
            self.pause("hold_before")
        except (OSError, Refusal):
            file.unlink()
            raise
        self.keep(file)
        self.send_bytes(200, b"")

    def serve_copy(self) -> None:
        bucket_name, _, source = unquote(self.headers["x-amz-copy-source"]).removeprefix("/").partition("/")
        if bucket_name != self.settings["bucket"]:
            raise Refusal(404, "NoSuchBucket")
        if "error_in_200" in self.faults:
            raise Refusal(200, "InternalError", "We encountered an internal error. Please try again.")
        self.keep(self.bucket.linked(source))
        self.send_document(element("CopyObjectResult", {"ETag": '"0"'}))

    def serve_delete(self) -> None:
        self.bucket.store(self.key, None)
        self.send_head(204, {})

    def serve_list(self) -> None:
        if self.query.get("list-type") != "2":
            raise Refusal(501, "NotImplemented")
        token = self.query.get("continuation-token")
        after = base64.b64decode(token)[1:] if token else self.query.get("start-after", "").encode()
        prefix = self.query.get("prefix", "")

        def rank(key: bytes) -> bytes:
            return hashlib.sha256(key).digest() if key and "other_order" in self.faults else key

        found = [one for one in self.bucket.sizes().items() if one[0].startswith(prefix)]
        found = sorted((one for one in found if rank(one[0].encode()) > rank(after)), key=lambda o: rank(o[0].encode()))
        page = [] if "empty_page" in self.faults else found[: self.settings["page_size"]]
        fields = {"Prefix": prefix, "KeyCount": len(page), "IsTruncated": str(len(page) < len(found)).lower()}
        if len(page) < len(found):
            # The first byte makes the token begin with a `+`, which a client must encode.
            last = page[-1][0].encode() if page else after
            fields["NextContinuationToken"] = base64.b64encode(b"\xf8" + last).decode()
        contents = "".join(element("Contents", {"Key": key, "Size": size}) for key, size in page)
        self.send_document(element("ListBucketResult", fields, contents))

    def other_key(self) -> str:
        """Prefers an object that is long enough, and then one with a similar name."""
        sizes = self.bucket.sizes()
        needed = self.range[1] + 1 if self.range else 0
        others = [key for key in sizes if key != self.key] or [self.key]
        return max(others, key=lambda key: (sizes.get(key, 0) >= needed, len(os.path.commonprefix([key, self.key]))))

    def serve_get(self) -> None:
        link = self.bucket.linked(self.other_key() if "other_object" in self.faults else self.key)
        with open(link, "rb") as file:
            link.unlink()
            size = os.fstat(file.fileno()).st_size
            status, first, count, headers = 200, 0, size, {}
            if self.range and "ignore_range" not in self.faults:
                first = self.range[0] + ("wrong_range" in self.faults)
                if first >= size:
                    raise Refusal(416, "InvalidRange", "The requested range is not satisfiable")
                status, count = 206, min(self.range[1] + 1, size) - first
                headers = {"content-range": f"bytes {first}-{first + count - 1}/{size}"}
            if self.faults & {"flip_bit", "cut_body", "chunked"}:
                body = os.pread(file.fileno(), count, first)
                self.send_bytes(status, flipped(body) if "flip_bit" in self.faults else body, headers)
                return
            self.send_head(status, {**headers, "content-length": count}, count)
            if count and self.command == "GET":
                self.connection.sendfile(file, first, count)

    serve_head = serve_get

    def send_head(self, status: int, headers: dict[str, Any], body_bytes: int = 0) -> None:
        if self.settings["versions"] and self.command == "PUT":
            headers = {**headers, "x-amz-version-id": "v1"}
        self.pause("hold_after")
        self.record["bytes_sent"] = 0 if self.command == "HEAD" else body_bytes
        self.send_response_only(status)
        self.send_header("date", formatdate(time.time() + self.settings["clock_s"], usegmt=True))
        for name, value in {**headers, **({"connection": "close"} if self.close_connection else {})}.items():
            self.send_header(name, str(value))
        self.end_headers()

    def send_bytes(self, status: int, body: bytes, headers: dict[str, Any] | None = None) -> None:
        framing: dict[str, Any] = {"content-length": len(body)}
        if "chunked" in self.faults:
            framing = {"transfer-encoding": "chunked"}
            chunks = [body[at : at + 10_000] for at in range(0, len(body), 10_000)]
            body = b"".join(b"%x\r\n%b\r\n" % (len(chunk), chunk) for chunk in [*chunks, b""])
        body = body[: len(body) // 2] if "cut_body" in self.faults else body
        self.send_head(status, {**(headers or {}), **framing}, len(body))
        if self.command != "HEAD":
            self.wfile.write(body)
        self.close_connection = self.close_connection or "cut_body" in self.faults

    def send_document(self, xml: str, status: int = 200) -> None:
        body = f'<?xml version="1.0" encoding="UTF-8"?>\n{xml}'.encode()
        self.send_bytes(status, body, {"content-type": "application/xml"})


def flipped(data: bytes) -> bytes:
    middle = len(data) // 2
    return data and data[:middle] + bytes([data[middle] ^ 0x10]) + data[middle + 1 :]


def main() -> None:
    bucket = Bucket(json.loads(sys.stdin.readline()))
    for line in sys.stdin:
        name, *arguments = json.loads(line)
        try:
            print(json.dumps({"result": getattr(bucket, name)(*arguments)}), flush=True)
        except (OSError, ValueError, Refusal) as error:
            print(json.dumps({"error": repr(error)}), flush=True)


if __name__ == "__main__":
    main()
