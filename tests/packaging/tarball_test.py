#!/usr/bin/env python3
"""The tarball: its binary needs only glibc, and the libraries that are linked into it work and have their licences.
$WEIR_BUILD is a build directory in which everything is built."""

import gzip
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from package_tools import BUILD, ROOT, run

sys.path.append(str(ROOT / "tests/support"))

from cluster import Cluster  # noqa: E402

GLIBC = r"(libc|libm|ld-linux-[\w-]+)\.so\.\d"
LICENSED = (
    "boost cli11 flatbuffers fmt jemalloc lmdb pugixml snappy spdlog ssl stdc++ tomlplusplus utf8proc xxhash zlib zstd"
).split()


def needed(binary):
    return re.findall(r"^ +NEEDED +(\S+)", run("objdump", "--private-headers", binary), re.M)


class Tarball(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="weir-tarball-")))
        run("cpack", "--config", BUILD / "CPackConfig.cmake", "-G", "TGZ", "-B", cls.folder)
        (tarball,) = cls.folder.glob("weir-*.tar.gz")
        cls.prefix = cls.folder / "prefix"
        cls.prefix.mkdir()
        run("tar", "-xf", tarball, "-C", cls.prefix, "--strip-components=1")
        cls.weir = cls.prefix / "bin/weir"

    def test_binary_needs_only_glibc(self):
        self.assertIn("libc.so.6", needed(self.weir))
        for library in needed(self.weir):
            self.assertRegex(library, f"^{GLIBC}$")

    def test_other_installations_keep_the_systems_openssl(self):
        run("cmake", "--install", BUILD, "--prefix", self.folder / "installed")
        self.assertIn("libssl.so.3", needed(self.folder / "installed/bin/weir"))

    def test_has_what_a_service_needs(self):
        for name in ("share/weir/prepare.sh", "share/weir/weir.toml", "lib/systemd/system/weir.service"):
            self.assertTrue((self.prefix / name).is_file(), name)

    def test_has_the_licences_of_its_libraries(self):
        licences = self.prefix / "share/doc/weir/licences"
        for library in LICENSED:
            (licence,) = licences.glob(f"*{library}*")
            text = licence.read_text()
            self.assertIn("Copyright", text, library)
            for name in re.findall(r"/usr/share/(common-licenses/[\w.-]*\w)", text):
                self.assertTrue((licences / name).is_file(), f"{licence.name} refers to {name}")

    def test_allocator_is_jemalloc(self):
        environment = {**os.environ, "MALLOC_CONF": "stats_print:true"}
        ran = subprocess.run([self.weir, "version"], env=environment, capture_output=True, text=True, timeout=60)
        self.assertGreater(int(re.search(r"^Allocated: (\d+)", ran.stderr, re.M)[1]), 0)

    def test_broker_stores_a_compressed_event(self):
        with Cluster(1, weir=str(self.weir)) as cluster:
            client = cluster["n1"].client
            headers = {"Content-Type": "text/plain", "Content-Encoding": "gzip"}
            self.assertEqual(client.request("POST", "/v1/events/orders", gzip.compress(b"first"), headers).status, 201)
            self.assertEqual([event["data"] for event in client.events("orders")], ["first"])

    def test_openssl_makes_a_certificate(self):
        run(self.weir, "certificate", "create", "localhost", cwd=self.folder)
        self.assertEqual(run("openssl", "verify", "-CAfile", "ca.pem", "weir.pem", cwd=self.folder), "weir.pem: OK\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
