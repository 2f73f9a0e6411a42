#!/usr/bin/env python3
"""`make run`'s example log: shows what it says, serves until Ctrl-C, leaves nothing behind."""

import os
import re
import select
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from dev_cluster import Dev

ROOT = Path(__file__).resolve().parents[2]
BINARY = os.environ.get("WEIR_BINARY", str(ROOT / "build/release/weir"))
STEPS = [
    r"sensors/temp 0 stored t-1 ",
    r"users/login 0 stored u-1 ",
    r'"id":"12345"',
    r"orders/new 0 stored o-1 ",
    r"alerts/cpu 0 stored a-1 ",
    r"sensors/temp 0 duplicate of \d\d:\d\d:\d\d t-1",
    r"exit code 1: refused",
    r"What the subscriber saw",
    r"sensors/temp.*\n.*users/login.*\n.*orders/new.*\n.*alerts/cpu",
    r"0 missed",  # the subscriber was at the leader that was killed
    r"The Raft log",
    r"CONFIG.*\n(.*\n)*.*SET .*sensors/temp.*\n(.*\n)*.*SET .*users/login.*\n(.*\n)*.*DEDUP.*12345.*\n(.*\n)*.*NOOP.*\n"
    r"(.*\n)*.*SET .*orders/new.*\n(.*\n)*.*SET .*alerts/cpu",
    r"bench pub --seconds 2 --server 127",
    r"Ctrl-C ends it",
]


def processes_of_session(session):
    """What still runs in a session that we started."""
    left = []
    for entry in Path("/proc").glob("[0-9]*"):
        try:
            fields = (entry / "stat").read_text().rpartition(")")[2].split()
        except OSError:
            continue
        if int(fields[3]) == session and fields[0] != "Z":
            left.append((entry / "cmdline").read_text(errors="replace").replace("\0", " "))
    return left


class ExampleLog(unittest.TestCase):
    def test_it_shows_every_step_and_ctrl_c_leaves_nothing_behind(self):
        with tempfile.TemporaryDirectory(prefix="weir-test-") as folder, socket.create_server(
            ("127.0.0.1", 0)
        ) as other:
            runtime, temporary = Path(folder, "runtime"), Path(folder, "tmp")
            runtime.mkdir(mode=0o700)
            temporary.mkdir()
            environment = {**os.environ, "XDG_RUNTIME_DIR": str(runtime), "TMPDIR": str(temporary)}
            # As in the shell of somebody who works with a real cluster.
            elsewhere = f"127.0.0.1:{other.getsockname()[1]}"
            environment |= {"WEIR_SERVER": elsewhere, "WEIR_TOKEN": "x", "WEIR_BUCKET_URL": f"http://{elsewhere}/real"}
            process = subprocess.Popen(
                [ROOT / "docs/example_log.sh", BINARY, "--port", "0"],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                env=environment,
                start_new_session=True,
            )
            output = ""
            try:
                for line in process.stdout:
                    output += line
                    if line.startswith("Ctrl-C ends it"):
                        break
                killed = re.search(r"--from earliest --server (\S+):(\d+) &", output)
                self.assertIsNotNone(killed, output)
                # README's commands go to the first broker, which may be the one that was killed.
                socket.create_connection((killed[1], int(killed[2]))).close()
                # What a terminal does: the signal goes to the whole foreground group.
                os.killpg(process.pid, signal.SIGINT)
                output += process.communicate(timeout=30)[0]
            finally:
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)
                    process.communicate()
            self.assertEqual(select.select([other], [], [], 0)[0], [], "it has called the other cluster")
            self.check_steps(output)
            self.assertIn(process.returncode, (0, 130), output)
            self.assertEqual(processes_of_session(process.pid), [], "left running")
            self.assertEqual([p.name for p in temporary.iterdir()], [], "left in the temporary folder")
            self.assertEqual([str(p) for p in runtime.rglob("*") if p.is_file()], [], "left in the runtime folder")

    def test_it_leaves_a_cluster_that_was_there_before_alone(self):
        with Dev("--nodes", "1") as dev:
            line = [ROOT / "docs/example_log.sh", BINARY, "--port", "0"]
            ran = subprocess.run(line, env=dev.environment, capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(ran.returncode, 1, ran)
            self.assertIn("another 'weir dev'", ran.stderr)
            self.assertNotIn("cluster status", ran.stdout)
            with closing(dev.client("n1")) as client:
                self.assertEqual(client.get("/v1/topics/sensors/temp").status, 404)

    def check_steps(self, output):
        place = 0
        for step in STEPS:
            match = re.compile(step).search(output, place)
            self.assertIsNotNone(match, f"/{step}/ is not in (or not after what came before it in):\n{output}")
            place = match.start()


if __name__ == "__main__":
    unittest.main(verbosity=2)
