"""Measurements by other programs, which print their own reports."""

import os
import subprocess
import sys
import tempfile
from argparse import ArgumentParser, Namespace
from functools import partial

from .packages import ROOT
from .plan import Benchmark, Rows, Step, Table, Trial

# With their arguments; `.` is a new directory on the disk.
STORAGE_PROGRAMS = {"storage_bench": "./append", "retention_bench": "./retention", "ids_bench": "100000000"}


def report(command: list[str], trial: Trial) -> Rows:
    print(f"{trial.weir}, {trial.rows[0]}:", flush=True)
    with tempfile.TemporaryDirectory(prefix="weir-bench-", dir=trial.options.dir) as directory:
        env = {**os.environ, "WEIR_BINARY": str(trial.weir), "TMPDIR": directory, "PYTHONDONTWRITEBYTECODE": "1"}
        subprocess.run(command, cwd=directory, env=env, check=True)
    return []


def failover(options: Namespace) -> list[Table]:
    command = [sys.executable, str(ROOT / "tests/cluster/members/leader_kill_test.py"), "--figures", str(options.kills)]
    return [Table("failover", "failover", [Step(["kill -9 of the leader"], partial(report, command))])]


def storage(_: Namespace) -> list[Table]:
    def measure(trial: Trial) -> Rows:
        (name,) = trial.rows
        return report([str(trial.weir.parent / name), STORAGE_PROGRAMS[name]], trial)

    return [Table("disk", "disk", [Step([name], measure) for name in STORAGE_PROGRAMS])]


def failover_options(parser: ArgumentParser) -> None:
    parser.add_argument("--kills", type=int, default=20, help="how often the leader is killed")


FAILOVER = Benchmark("failover", "the time without a leader after kill -9", failover, failover_options, rounds=1)
STORAGE = Benchmark("storage", "the log and its ids, without a broker", storage, rounds=1, needs=list(STORAGE_PROGRAMS))
