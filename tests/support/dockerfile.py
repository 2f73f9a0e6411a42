"""Reads the Dockerfile, and runs its scripts."""

import os
import re
import subprocess
from pathlib import Path


ROOT = Path(__file__).resolve().parents[2]
DOCKERFILE = ROOT / "docker" / "Dockerfile"
COMPOSE = ROOT / "docker" / "compose.yaml"
BINARY = os.environ.get("WEIR_BINARY", str(ROOT / "build/release/weir"))


def instructions():
    """(stage, INSTRUCTION, arguments) of the Dockerfile, continued lines joined, comments dropped."""
    stage = -1
    text = "\n".join(line for line in DOCKERFILE.read_text().splitlines() if not line.lstrip().startswith("#"))
    for line in re.sub(r"\\\n", " ", text).splitlines():
        if line.strip():
            word, _, rest = line.strip().partition(" ")
            stage += word == "FROM"
            yield stage, word, rest.strip()


def of_kind(kind, stage=None):
    return [rest for at, word, rest in instructions() if word == kind and stage in (None, at)]


def variables_of_the_image():
    return dict(word.split("=", 1) for line in of_kind("ENV", 1) for word in line.split())


def script_of(service: str) -> str:
    section = COMPOSE.read_text().split(f"\n  {service}:\n")[1]
    return re.search(r"command:\n      - \|\n((?: {8}.*\n)+)", section)[1].replace("$$", "$")


def run_script(service, folder, *places, **variables):
    """Runs what a service of compose.yaml does when it starts. `places` are folders of the container, and those in
    `folder` that take their place."""
    script = script_of(service)
    for place, own in places:
        script = script.replace(place, str(folder / own))
    if not (folder / "weir").exists():
        (folder / "weir").symlink_to(os.path.abspath(BINARY))
    surroundings = {**os.environ, **variables, "PATH": f"{folder}:{os.environ['PATH']}"}
    line = ["bash", "-euo", "pipefail", "-c", script]
    ran = subprocess.run(line, env=surroundings, capture_output=True, text=True, timeout=60, check=False)
    assert ran.returncode == 0, ran.stderr
