#!/usr/bin/env python3
"""`weir certificate create`, and every certificate that the manual, the scripts and `weir dev` make: strict clients
accept them. $WEIR_BINARY names the binary."""

import os
import re
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/support")]

from cluster import binary, die_with_parent, wait_until  # noqa: E402
from dockerfile import run_script  # noqa: E402

PAGES = [*ROOT.glob("*.md"), *(page for top in ("docs", "clients", "packaging") for page in (ROOT / top).rglob("*.md"))]
PAGES = sorted(page for page in PAGES if "node_modules" not in page.parts)


def handshake(certificate, key, ca, host):
    """Connects in memory as Python does from 3.13 on. Raises ssl.SSLError if the client refuses."""
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(certificate, key)
    client = ssl.create_default_context(cafile=ca)
    client.verify_flags |= ssl.VERIFY_X509_STRICT
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = client.wrap_bio(down, up, server_hostname=host), server.wrap_bio(up, down, server_side=True)
    for end in ends:
        try:
            end.do_handshake()
        except ssl.SSLWantReadError:
            pass
    ends[0].do_handshake()


class Certificates(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-certificates-")))
        (self.folder / "bin").mkdir()
        (self.folder / "bin/weir").symlink_to(binary())
        self.environment = {**os.environ, "PATH": f"{self.folder / 'bin'}:{os.environ['PATH']}"}

    def shell(self, script, code=0):
        options = {"cwd": self.folder, "env": self.environment, "capture_output": True, "text": True, "timeout": 60}
        ran = subprocess.run(["sh", "-ec", script], check=False, **options)
        self.assertEqual(ran.returncode, code, f"{script}\n{ran.stdout}{ran.stderr}")
        return ran.stdout + ran.stderr

    def check(self, prefix, ca, *hosts):
        certificate, key = self.folder / f"{prefix}.pem", self.folder / f"{prefix}.key"
        for purpose in ("sslserver", "sslclient"):
            self.shell(f"openssl verify -x509_strict -purpose {purpose} -CAfile {ca} {certificate}")
        self.assertIn("CA:FALSE", self.shell(f"openssl x509 -noout -ext basicConstraints -in {certificate}"))
        self.assertEqual(key.stat().st_mode & 0o077, 0)
        for host in hosts:
            handshake(certificate, key, self.folder / ca, host)
        with self.assertRaises(ssl.SSLCertVerificationError):
            handshake(certificate, key, self.folder / ca, "other.example")

    def files(self):
        return {path.name: path.read_bytes() for path in self.folder.iterdir() if path.is_file()}

    def test_no_page_or_script_makes_certificates_in_another_way(self):
        scripts = [
            path for top in ("docker", "packaging", "docs") for path in (ROOT / top).rglob("*") if path.is_file()
        ]
        for path in {*PAGES, *scripts}:
            self.assertIsNone(re.search(rb"openssl (req|ca|x509 -req) ", path.read_bytes()), path)

    def test_those_of_the_manual(self):
        lines = [line for page in PAGES for line in re.findall(r"(?m)^weir certificate create .*", page.read_text())]
        self.assertGreaterEqual(len(lines), 3)
        for line in lines:
            with self.subTest(line):
                self.shell(f"rm -f ./*.pem ./*.key\n{line}")
                (prefix,) = {path.stem for path in self.folder.glob("*.pem") if not path.stem.endswith("ca")}
                (ca,) = self.folder.glob("*ca.pem")
                self.check(prefix, ca.name, line.split()[3])

    def test_that_of_compose(self):
        (self.folder / "etc").mkdir()
        run_script("credentials", self.folder, ("/etc/weir", "etc"))
        self.check("etc/weir", "etc/weir.pem", "localhost", "127.0.0.1", "n1", "n2", "n3")
        self.assertFalse((self.folder / "etc/ca.key").exists())

    def test_that_of_kubernetes_and_its_renewal(self):
        shutil.copy(ROOT / "packaging/kubernetes/credentials.sh", self.folder)
        namespace = "n" * 63
        self.shell(f"./credentials.sh {namespace}")
        hosts = ["weir-clients", f"weir-clients.{namespace}.svc", f"weir-4.weir.{namespace}.svc", "localhost"]
        self.check("weir", "ca.pem", *hosts)
        ignored = (ROOT / "packaging/kubernetes/.gitignore").read_text().split()
        self.assertEqual(self.files().keys() - ignored, {"credentials.sh"})
        self.shell(f"mv weir.pem first.pem; ./credentials.sh {namespace}")
        self.check("weir", "first.pem", *hosts)

    def test_those_of_weir_dev(self):
        line = [binary(), "dev", "--tls", "--dir", self.folder / "dev", "--port", "0"]
        environment = {**os.environ, "XDG_RUNTIME_DIR": str(self.folder)}
        with open(self.folder / "log", "wb") as log:
            dev = subprocess.Popen(line, env=environment, stdout=log, stderr=log, preexec_fn=die_with_parent)
        self.addCleanup(dev.wait, 60)
        self.addCleanup(dev.send_signal, signal.SIGTERM)
        wait_until((self.folder / "dev/credentials/ca.pem").exists, 30, (self.folder / "log").read_text)
        self.check("dev/credentials/n1", "dev/credentials/ca.pem", "localhost", "127.0.0.1", "::1")

    def test_a_renewal_keeps_the_ca_and_the_access_to_the_files(self):
        host = f"{'a' * 60}.example"  # too long for a common name
        self.shell(f"weir certificate create {host} && chmod 400 weir.key")
        if os.geteuid() == 0:
            os.chown(self.folder / "weir.key", 7400, 7400)
        before, access = self.files(), self.shell("stat -c '%a %u %g' weir.key")
        self.shell(f"weir certificate create --force {host} ::1")
        self.assertEqual(
            {name for name, content in self.files().items() if content != before[name]}, {"weir.pem", "weir.key"}
        )
        self.assertEqual(self.shell("stat -c '%a %u %g' weir.key"), access)
        self.check("weir", "ca.pem", host, "::1")

    def test_a_ca_of_another_origin_signs_for_no_longer_than_it_lasts(self):
        for kind in ("rsa:2048", "ed25519"):
            make = f"openssl req -x509 -newkey {kind} -nodes -days 2 -subj /CN=own -addext keyUsage=keyCertSign"
            self.shell(
                f"{make} -keyout own.key -out own.pem; weir certificate create --force --ca-prefix own a.example"
            )
            self.check("weir", "own.pem", "a.example")
            ends = {self.shell(f"openssl x509 -noout -enddate -in {name}.pem") for name in ("own", "weir")}
            self.assertEqual(len(ends), 1, ends)

    def test_a_mistake_changes_nothing(self):
        self.shell("weir certificate create a; cp ca.pem keyless.pem; cp ca.pem mixed.pem; cp weir.key mixed.key")
        self.shell("openssl x509 -in ca.pem -signkey ca.key -days 0 -out old.pem; cp ca.key old.key")
        before = self.files()
        for words, code, text in (
            ("a", 1, "exists already"),
            ("a --force --out ./ca", 1, "the files of the CA"),
            ("a --force --ca-prefix keyless", 1, "keyless.key: No such file"),
            ("a --force --ca-prefix mixed", 1, "does not fit"),
            ("a --force --ca-prefix old", 1, "the CA has expired"),
            ("a --out new --ca-prefix weir", 1, "not that of a CA"),
            ("a --out missing/new --ca-prefix new", 1, "No such file"),
            ("a --force --days 0", 2, "--days"),
            *((f"--force '{name}'", 2, "neither a host name") for name in ("a,DNS:b", "a:7400", "a..b", "*", "ä")),
        ):
            with self.subTest(words):
                self.assertIn(text, self.shell(f"weir certificate create {words}", code))
                self.assertEqual(self.files(), before)


if __name__ == "__main__":
    unittest.main(verbosity=2)
