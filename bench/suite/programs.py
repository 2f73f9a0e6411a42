"""Measurements by other programs. Those of the storage print their own reports."""

import os
import re
import subprocess
import sys
import tempfile
from argparse import ArgumentParser, Namespace

from .packages import ROOT
from .plan import Benchmark, Figures, Rows, Step, Table, Trial, single

KILL = "kill -9 of the leader"
# With their arguments; `.` is a new directory on the disk.
STORAGE_PROGRAMS = {"storage_bench": "./append", "retention_bench": "./retention", "ids_bench": "100000000"}


def run(command: list[str], trial: Trial, stdout: int | None = None) -> str:
    with tempfile.TemporaryDirectory(prefix="weir-bench-", dir=trial.options.dir) as directory:
        env = {**os.environ, "WEIR_BINARY": str(trial.weir), "TMPDIR": directory, "PYTHONDONTWRITEBYTECODE": "1"}
        return subprocess.run(command, cwd=directory, env=env, stdout=stdout, text=True, check=True).stdout


def kill_leaders(trial: Trial) -> Figures:
    test = ROOT / "tests/cluster/members/leader_kill_test.py"
    said = run([sys.executable, str(test), "--figures", str(trial.options.kills)], trial, subprocess.PIPE)
    return {
        f"{name}, {kind} ms": int(ms)
        for name, rest in re.findall(r"^(.+): (median .*)$", said, re.MULTILINE)
        for kind, ms in re.findall(r"(\w+) (\d+) ms", rest)
    }


def failover(_: Namespace) -> list[Table]:
    return [Table("failover", "failover", [single(KILL, kill_leaders)], upright=True)]


def storage(_: Namespace) -> list[Table]:
    def measure(trial: Trial) -> Rows:
        (name,) = trial.rows
        print(f"{trial.weir}, {name}:", flush=True)
        run([str(trial.weir.parent / name), STORAGE_PROGRAMS[name]], trial)
        return []

    return [Table("disk", "disk", [Step([name], measure) for name in STORAGE_PROGRAMS])]


def failover_options(parser: ArgumentParser) -> None:
    parser.add_argument("--kills", type=int, default=20, help="how often the leader is killed")


FAILOVER = Benchmark("failover", "the time without a leader after kill -9", failover, failover_options, rounds=1)
STORAGE = Benchmark("storage", "the log and its ids, without a broker", storage, rounds=1, needs=list(STORAGE_PROGRAMS))
