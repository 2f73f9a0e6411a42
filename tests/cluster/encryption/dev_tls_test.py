#!/usr/bin/env python3
"""`weir dev --tls --tokens` as somebody uses it who has nothing yet: the commands that it prints work as they are, also
after a restart, nobody gets in without the token or without TLS, and no output, log or process shows the token."""

import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import TIME_FACTOR, binary, die_with_parent, wait_until

START_S = 30


def processes():
    """The arguments of all processes, as `ps` shows them."""
    lines = []
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            lines.append(path.read_bytes().replace(b"\0", b" ").decode(errors="replace"))
        except OSError:  # the process has ended
            continue
    return "\n".join(lines)


class DevTls(unittest.TestCase):
    def setUp(self):
        self.folder = Path(tempfile.mkdtemp(prefix="weir-test-"))
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.data = self.folder / "data"
        for name in ("run", "tmp", "bin"):
            (self.folder / name).mkdir(mode=0o700)
        (self.folder / "bin" / "weir").symlink_to(binary())
        inherited = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith("WEIR_") and not name.lower().endswith("_proxy")
        }
        self.environment = {
            **inherited,
            "XDG_RUNTIME_DIR": str(self.folder / "run"),
            "TMPDIR": str(self.folder / "tmp"),
            "PATH": f"{self.folder / 'bin'}:{os.environ['PATH']}",
        }
        self.process = None
        self.said = []  # all that was printed, by anybody

    def start(self, *options):
        """Starts `weir dev` and returns what it prints until it is up."""
        output = self.folder / f"dev{len(self.said)}.txt"
        with open(output, "wb") as out:
            self.process = subprocess.Popen(
                ["weir", "dev", "--port", "0", "--dir", self.data, *options],
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=subprocess.STDOUT,
                preexec_fn=die_with_parent,
            )
        self.addCleanup(self.process.wait)
        self.addCleanup(self.process.kill)

        def is_up():
            self.assertIsNone(self.process.poll(), f"it ended: {output.read_text()}")
            return "Ctrl-C stops" in output.read_text()

        wait_until(is_up, START_S, lambda: f"the cluster is up: {output.read_text()}", every_s=0.05)
        self.said.append(output.read_text())
        return self.said[-1]

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        self.assertEqual(self.process.wait(START_S * TIME_FACTOR), 0)

    def shell(self, *lines):
        """Runs the lines in one shell, as if they were pasted; returns its exit code and all that it printed."""
        ran = subprocess.run(
            ["sh", "-ec", "\n".join(lines)],
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=60 * TIME_FACTOR,
            check=False,
        )
        self.said.append(ran.stdout)
        return ran.returncode, ran.stdout

    def printed_commands(self, text):
        """The commands in what `weir dev` printed: the lines that are set in after its last words on addresses."""
        commands = [line.strip() for line in text.split("in another terminal:\n")[1].splitlines() if line[:2] == "  "]
        self.assertEqual([command.split()[0] for command in commands], ["export", "curl", "weir"], text)
        return commands

    def check_commands_work(self, text, offset=0):
        code, printed = self.shell(*self.printed_commands(text))
        self.assertEqual(code, 0, printed)
        self.assertIn(f'"topic":"demo/hello","offset":{offset},', printed)
        self.assertIn(f"demo/hello {offset + 1} stored", printed)

    def check_nobody_can_read(self, token):
        texts = {"the processes": processes(), "what was printed": "\n".join(self.said)}
        for log in self.data.glob("*.log"):
            texts[log.name] = log.read_text(errors="replace")
        self.assertIn("n3.log", texts)
        secret = token.split("_", 2)[2]
        for name, text in texts.items():
            self.assertNotIn(secret, text, f"{name} shows the token")

    def test_its_commands_work_and_nobody_else_gets_in(self):
        printed = self.start("--tls", "--tokens")
        url = re.search(r"^console (https://127\.0\.0\.1:\d+)/ui/$", printed, re.M)[1]
        self.assertLess(printed.index(url), printed.index("export "), "the address comes first")
        self.check_commands_work(printed)
        files = self.data / "credentials"
        token = (files / "admin.token").read_text().strip()
        self.assertRegex(token, r"^weir_admin_[\w-]{43}$")

        code, said = self.shell("weir topic ls")
        self.assertEqual(code, 1, said)
        self.assertIn("--token-file FILE", said, "the authority is found, and a token is asked for")
        status = f"curl -s -o {self.folder}/body -w '%{{http_code}}' --cacert {files}/ca.pem {url}/v1/cluster"
        self.assertEqual(self.shell(status)[1], "401")
        self.assertEqual(self.shell(f"curl -s -H @{files}/curl.header {url}/v1/cluster")[0], 60, "unknown authority")
        code, said = self.shell(f"weir topic ls --token-file {files}/admin.token --server {url}")
        self.assertEqual(code, 2, said)
        self.assertIn("--ca FILE", said)

        code, said = self.shell("weir dev kill leader")
        self.assertEqual(code, 0, said)
        self.assertIn(" leads term ", said)
        self.check_nobody_can_read(token)
        self.stop()

        again = self.start("--tls", "--tokens")
        self.assertEqual((files / "admin.token").read_text().strip(), token, "credentials are kept")
        self.check_commands_work(again, offset=2)
        self.check_nobody_can_read(token)
        self.stop()

    def test_each_option_works_alone(self):
        for option, scheme in (("--tls", "https"), ("--tokens", "http")):
            with self.subTest(option):
                self.data = self.folder / scheme
                printed = self.start(option, "--nodes", "1")
                self.assertIn(f"console {scheme}://127.0.0.1:", printed)
                self.check_commands_work(printed)
                self.stop()


if __name__ == "__main__":
    unittest.main(verbosity=2)
