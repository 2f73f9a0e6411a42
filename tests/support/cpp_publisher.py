"""Starts numbered_publisher.cpp, and reads its outcomes."""

import subprocess
from pathlib import Path

from cluster import binary, die_with_parent


def start_publisher(output, *arguments, topic="numbers"):
    program = Path(binary()).with_name("numbered_publisher")
    command = [program, topic, *map(str, arguments)]
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, preexec_fn=die_with_parent)


def outcomes_in(output):
    output.seek(0)
    return [(int(number), outcome) for number, outcome in map(str.split, output)]
