#!/usr/bin/env python3
"""Does what docker/Dockerfile says where there is no container engine: each step runs in a Debian 12 that has nothing
else, as root. Then a broker runs as in a container. The first stage compiles weir, which takes long;
$WEIR_BINARY may name a binary that takes its place. $WEIR_BARE_DEBIAN is where that Debian is kept."""

import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/support")]

import skips  # noqa: E402
from cluster import wait_until  # noqa: E402
from dockerfile import of_kind, instructions, variables_of_the_image  # noqa: E402

DEBIAN = Path(os.environ.get("WEIR_BARE_DEBIAN", ROOT / "build/bare-debian")).resolve()
# Names the folder of the stages. Only this test sees what is mounted there, so the folder can be removed in the end.
INSIDE = "WEIR_TEST_STAGES"
BOUND_S = 3 * 3600


def run(*words):
    words = [str(word) for word in words]
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=BOUND_S, check=False)
    assert done.returncode == 0, f"{shlex.join(words)}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout


class Stage:
    """The files of one stage: the Debian, and what the steps change."""

    def __init__(self, folder):
        self.root = folder / "root"
        for name in ("root", "changes", "work"):
            (folder / name).mkdir(parents=True)
        layers = f"lowerdir={DEBIAN},upperdir={folder}/changes,workdir={folder}/work"
        run("mount", "-t", "overlay", "stage", "-o", layers, self.root)
        run("mount", "--rbind", "/dev", self.root / "dev")
        run("mount", "-t", "proc", "proc", self.root / "proc")
        shutil.copy("/etc/resolv.conf", self.root / "etc/resolv.conf")
        self.current = "/"

    def place(self, path):
        return self.root / os.path.join(self.current, path).lstrip("/")

    def command(self, *words, user="root", variables=()):
        surroundings = [f"{name}={value}" for name, value in dict(variables).items()]
        path = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        enter = ["chroot", f"--userspec={user}", self.root, "env", "-i", f"--chdir={self.current}", path]
        return [str(word) for word in (*enter, *surroundings, *words)]

    def copy(self, sources, target):
        """As COPY does: of a folder, what is in it."""
        place = self.place(target)
        if target.endswith("/") or len(sources) > 1:
            place.mkdir(parents=True, exist_ok=True)
        place.parent.mkdir(parents=True, exist_ok=True)
        for source in sources:
            run("cp", "-rT" if source.is_dir() else "-r", source, place)


def build(stages, binary):
    """Does all steps. With a binary, the first stage is what it would have made."""
    for number, word, rest in instructions():
        if number == 0 and binary:
            continue
        stage = stages[number]
        if word == "WORKDIR":
            stage.current = rest
            stage.place(rest).mkdir(parents=True, exist_ok=True)
        elif word == "RUN":
            run(*stage.command("sh", "-c", rest))
        elif word == "COPY":
            *sources, target = rest.split()
            if sources[0] == "--from=build":
                made = binary or stages[0].place(sources[1])
                stage.copy([made], target)
            elif sources[0].startswith("--from="):  # a program of another image: this machine's takes its place
                stage.copy([Path(skips.program(Path(sources[1]).name))], target)
            else:
                stage.copy([ROOT / source for source in sources], target)


@skips.unless(os.environ.get(INSIDE), "only root can mount the stages")
class Image(unittest.TestCase):
    def setUp(self):
        run("env", "WEIR_DEBIAN_VERSION=12", ROOT / "packaging/debian_root.sh", DEBIAN)
        folder = Path(os.environ[INSIDE])
        self.stages = [Stage(folder / str(number)) for number, _ in enumerate(of_kind("FROM"))]
        binary = os.environ.get("WEIR_BINARY")
        build(self.stages, binary and Path(binary).resolve())

    def in_container(self, *words):
        """As `docker run weir` and `docker exec` start something."""
        return self.stages[-1].command(*words, user=of_kind("USER")[0], variables=variables_of_the_image())

    def test_steps_make_an_image_that_serves(self):
        authorities = run(*self.in_container("cat", "/etc/ssl/certs/ca-certificates.crt"))
        self.assertGreater(authorities.count("BEGIN CERTIFICATE"), 100)
        entry = json.loads(of_kind("ENTRYPOINT")[0])
        alone = subprocess.run(
            self.in_container(*entry, *json.loads(of_kind("CMD")[0])),
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        self.assertEqual(alone.returncode, 2, alone.stderr)
        self.assertRegex(alone.stderr, r"\A[^\n]*--insecure[^\n]*\n\Z")

        # As process 1, a program gets only those signals that it asks for. Its network has nothing but loopback.
        first = "unshare --net --pid --fork --kill-child sh -c".split()
        first += ['ip link set lo up; exec "$@"', "sh"]
        log = self.stages[-1].root / "tmp/log"
        with open(log, "wb") as output:
            line = [*first, *self.in_container(*entry, "serve", "--insecure")]
            container = subprocess.Popen(line, stdout=output, stderr=output)
        self.addCleanup(container.wait)
        self.addCleanup(container.kill)
        children = Path(f"/proc/{container.pid}/task/{container.pid}/children")
        broker = wait_until(lambda: children.read_text().strip(), 30, "there is a process 1")

        def exec_exits_with(*words):
            line = ["nsenter", "--net", "-t", broker, "--", *self.in_container(*words)]
            return subprocess.run(line, capture_output=True, timeout=60, check=False).returncode

        health = of_kind("HEALTHCHECK")[0]
        check = json.loads(health[health.index("[") :])
        wait_until(lambda: exec_exits_with(*check) == 0, 30, log.read_text, every_s=0.2)
        self.assertEqual(exec_exits_with("weir", "pub", "orders/new", "x"), 0)
        os.kill(int(broker), signal.Signals[of_kind("STOPSIGNAL")[0]])
        self.assertEqual(container.wait(30), 0, log.read_text())


if __name__ == "__main__":
    if os.geteuid() == 0 and INSIDE not in os.environ:
        with tempfile.TemporaryDirectory(prefix="weir-image-") as stages:
            line = ["unshare", "--mount", sys.executable, *sys.argv]
            sys.exit(subprocess.run(line, env={**os.environ, INSIDE: stages}, check=False).returncode)
    unittest.main(verbosity=2)
