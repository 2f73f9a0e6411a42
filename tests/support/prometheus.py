"""A real Prometheus that watches brokers of a test, with docker/prometheus/."""

import json
import math
import re
import shutil
import subprocess
import urllib.parse
import urllib.request
from pathlib import Path

from cluster import LOOPBACK, die_with_parent, free_ports, wait_until
from unpacked import programs_of

DOCKER = Path(__file__).resolve().parents[2] / "docker"
SCRAPE = "500ms"


def replaced(text, *pairs):
    """Each pattern must be there: otherwise something else would be tested than what people use."""
    for pattern, replacement in pairs:
        text, count = re.subn(pattern, lambda _, new=replacement: new, text)
        assert count > 0, f"there is no {pattern}"
    return text


class Prometheus:
    """Scrapes `targets` with the token in `token_file`, and asks for the alerts twice a second. What takes minutes in
    docker/prometheus/ takes as many seconds here. With `ca_file` it speaks HTTPS; with `user` it runs as that one."""

    def __init__(self, folder, targets, token_file, ca_file=None, user=None):
        self.program, self.promtool = programs_of("prometheus", "usr/bin/prometheus", "usr/bin/promtool")
        self.folder = folder / "prometheus"
        self.folder.mkdir()
        self.user = user
        if user:
            shutil.chown(self.folder, user)
        scheme = (
            (r"ca_file: [^ ]+", f"ca_file: {ca_file}")
            if ca_file
            else (r"scheme: https\n.*ca_file.*\n", "scheme: http\n")
        )
        config = replaced(
            (DOCKER / "prometheus/prometheus.yml").read_text(),
            (r"\b15s", SCRAPE),
            scheme,
            (r"credentials_file: [^ ]+", f"credentials_file: {token_file}"),
            (r"targets: \[.*?\]", f"targets: {json.dumps(targets)}"),
        )
        rules = (DOCKER / "prometheus/alerts.yml").read_text()
        rules = re.sub(r"\[(\d+)m\]", r"[\1s]", re.sub(r"for: \w+", "for: 1s", rules))
        (self.folder / "prometheus.yml").write_text(config)
        (self.folder / "alerts.yml").write_text(rules)
        self.port = free_ports(1)[0]
        self.process = None

    def check(self):
        """What promtool says of the files."""
        done = subprocess.run(
            [self.promtool, "check", "config", self.folder / "prometheus.yml"],
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr

    def __enter__(self):
        line = [self.program, f"--config.file={self.folder}/prometheus.yml", f"--storage.tsdb.path={self.folder}/data"]
        line += [f"--web.listen-address={LOOPBACK}:{self.port}", "--log.level=warn"]
        account = {"user": self.user, "group": "nogroup", "extra_groups": []} if self.user else {}
        # By its descriptor, because another user may be unable to enter the directory of the build.
        with open(self.folder / "log", "wb") as log, open(self.program, "rb") as program:
            started = {"executable": f"/proc/self/fd/{program.fileno()}", "pass_fds": [program.fileno()], **account}
            self.process = subprocess.Popen(line, stdout=log, stderr=log, preexec_fn=die_with_parent, **started)
        wait_until(self.is_ready, 30, lambda: (self.folder / "log").read_text(), every_s=0.1)
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def get(self, path):
        with urllib.request.urlopen(f"http://{LOOPBACK}:{self.port}{path}", timeout=10) as answer:
            return answer.read()

    def is_ready(self):
        try:
            return b"Ready" in self.get("/-/ready")
        except OSError:
            return False

    def query(self, expression):
        """[(labels, value)], without what is not a number."""
        answer = json.loads(self.get(f"/api/v1/query?{urllib.parse.urlencode({'query': expression})}"))
        found = [(one["metric"], float(one["value"][1])) for one in answer["data"]["result"]]
        return [(labels, value) for labels, value in found if not math.isnan(value)]

    def firing(self):
        """{name of the alert: the instances it is about}"""
        alerts = {}
        for labels, _ in self.query('ALERTS{alertstate="firing"}'):
            alerts.setdefault(labels["alertname"], set()).add(labels.get("instance"))
        return alerts
