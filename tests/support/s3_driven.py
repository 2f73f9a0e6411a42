"""The broker's S3 client, as an object for tests. It runs in the program s3_driver, which lies beside $WEIR_BINARY."""

import itertools
import re
import subprocess
import tempfile
from pathlib import Path
from typing import Any, Self

from cluster import TIME_FACTOR, binary
from s3_servers import REGION


class BucketDown(Exception):
    pass


class NoBucket(BucketDown):
    pass


class BadObject(Exception):
    pass


class Client:
    """For the server's bucket, unless `url`, `region` or `ca` say otherwise. No error may show its credentials.
    `named` may have `credentials_file`, `proxy` and AWS's variables."""

    def __init__(self, server: Any, url: str = "", region: str = REGION, ca: Path | str = "", **named: str) -> None:
        self.server = server
        file = named.pop("credentials_file", server.credentials_file)
        self.command = [Path(binary()).with_name("s3_driver"), url or server.url, file, region, ca]
        self.command += [f"{name}={value}" for name, value in named.items()]
        self.numbers = itertools.count()
        self.results: dict[int, list[str]] = {}

    def __enter__(self) -> Self:
        self.directory = tempfile.TemporaryDirectory(prefix="weir-s3-client-")
        self.process: Any = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        return self

    def __exit__(self, *_: object) -> None:
        self.process.communicate(timeout=20 * TIME_FACTOR)
        self.directory.cleanup()
        assert self.process.returncode == 0, self.process.returncode

    def new_file(self) -> Path:
        return Path(self.directory.name) / str(next(self.numbers))

    def begin(self, *words: object) -> int:
        """Starts a call, whose number result() takes."""
        number = next(self.numbers)
        print(number, *words, sep="\t", file=self.process.stdin, flush=True)
        return number

    def result(self, number: int) -> list[str]:
        while number not in self.results:
            line = self.process.stdout.readline()
            assert line, "s3_driver has ended"
            assert self.server.key_id not in line and self.server.secret not in line, line
            done, *fields = line.removesuffix("\n").split("\t")
            self.results[int(done)] = fields
        outcome, *fields = self.results.pop(number)
        if outcome != "ok":
            raise {"bad_object": BadObject, "bucket_down": BucketDown, "no_bucket": NoBucket}[outcome](*fields)
        return fields

    def call(self, *words: object) -> list[str]:
        return self.result(self.begin(*words))

    def begin_put(self, key: str, data: bytes) -> int:
        (file := self.new_file()).write_bytes(data)
        return self.begin("put", key, file)

    def begin_get(self, key: str, offset: int, size: int) -> int:
        return self.begin("get", key, offset, size, self.new_file())

    def bytes_of(self, number: int) -> bytes:
        return Path(self.result(number)[0]).read_bytes()

    def put(self, key: str, data: bytes) -> None:
        self.result(self.begin_put(key, data))

    def get(self, key: str, offset: int, size: int) -> bytes:
        return self.bytes_of(self.begin_get(key, offset, size))

    def size_of(self, key: str) -> int:
        return int(self.call("size", key)[0])

    def remove(self, key: str) -> None:
        self.call("remove", key)

    def copy(self, source: str, target: str) -> None:
        self.call("copy", source, target)

    def pages(self, prefix: str = "", after: str = "") -> list[list[tuple[str, int]]]:
        """Lists to the end, as the broker does."""
        pages = []
        while True:
            more, *fields = self.call("list", prefix, after)
            pages.append(list(zip(fields[::2], map(int, fields[1::2]))))
            if more == "end":
                return pages
            after = pages[-1][-1][0]

    def keys(self, prefix: str = "", after: str = "") -> list[str]:
        return [key for page in self.pages(prefix, after) for key, _ in page]

    def peak_memory(self) -> int:
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) << 10
