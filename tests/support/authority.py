"""A certificate authority for a test, and a client that trusts it."""

import http.client
import ssl
import subprocess
from datetime import datetime, timedelta, timezone

from broker_client import LOOPBACK, BrokerClient
from cluster import TIME_FACTOR

ISSUED = """
[ca]
default_ca = here
[here]
database = {folder}/index
new_certs_dir = {folder}
rand_serial = yes
unique_subject = no
default_md = sha256
policy = names
[names]
commonName = supplied
"""


def openssl(*words, **options):
    """Runs openssl; returns its exit code and what it says."""
    line = ["openssl", *map(str, words)]
    ran = subprocess.run(line, capture_output=True, text=True, timeout=20 * TIME_FACTOR, check=False, **options)
    return ran.returncode, ran.stdout + ran.stderr


class Authority:
    """An authority that `openssl` makes in a new folder."""

    def __init__(self, folder):
        self.folder = folder
        folder.mkdir()
        (folder / "index").touch()
        (folder / "settings").write_text(ISSUED.format(folder=folder))
        self.certificate = folder / "ca.pem"
        self.key = folder / "ca.key"
        usage = ["-addext", "keyUsage=critical,keyCertSign"]  # Python requires it from 3.13 on
        self.make_key(self.key, "-x509", "-days", "9", "-subj", "/CN=tests", *usage, "-out", self.certificate)

    def make_key(self, file, *words):
        new = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", file]
        code, said = openssl("req", *new, *words)
        assert code == 0, said

    def issue(self, name, alternatives=f"IP:{LOOPBACK},DNS:localhost", begins_in_days=-1, ends_in_days=9):
        """Returns the files of a new certificate and its key."""
        certificate, key, request, extensions = (
            self.folder / f"{name}.{end}" for end in ("pem", "key", "request", "extensions")
        )
        self.make_key(key, "-subj", f"/CN={name}", "-out", request)
        extensions.write_text(f"basicConstraints=CA:FALSE\nsubjectAltName={alternatives}\n")
        begin, end = (
            f"{datetime.now(timezone.utc) + timedelta(days=days):%Y%m%d%H%M%SZ}"
            for days in (begins_in_days, ends_in_days)
        )
        signed = ["-cert", self.certificate, "-keyfile", self.key, "-startdate", begin, "-enddate", end]
        files = ["-in", request, "-out", certificate, "-extfile", extensions, "-config", self.folder / "settings"]
        code, said = openssl("ca", "-batch", "-notext", *signed, *files)
        assert code == 0, said
        return certificate, key


class SecureClient(BrokerClient):
    """Speaks HTTPS, and trusts one authority."""

    def __init__(self, port, authority):
        super().__init__(port)
        self.context = ssl.create_default_context(cafile=authority.certificate)

    def connect(self, timeout):
        connection = http.client.HTTPSConnection(self.host, self.port, timeout=timeout, context=self.context)
        connection.connect()
        return connection
