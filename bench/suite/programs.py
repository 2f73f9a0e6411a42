"""The time without a leader, which a test of the cluster measures."""

import os
import re
import subprocess
import sys
import tempfile
from argparse import ArgumentParser, Namespace

from .packages import ROOT
from .plan import Benchmark, Figures, Table, Trial, single

KILL = "kill -9 of the leader"


def run(command: list[str], trial: Trial) -> str:
    with tempfile.TemporaryDirectory(prefix="weir-bench-", dir=trial.options.dir) as directory:
        env = {**os.environ, "WEIR_BINARY": str(trial.weir), "TMPDIR": directory, "PYTHONDONTWRITEBYTECODE": "1"}
        return subprocess.run(command, cwd=directory, env=env, stdout=subprocess.PIPE, text=True, check=True).stdout


def kill_leaders(trial: Trial) -> Figures:
    test = ROOT / "tests/cluster/members/leader_kill_test.py"
    said = run([sys.executable, str(test), "--figures", str(trial.options.kills)], trial)
    return {
        f"{name}, {kind} ms": int(ms)
        for name, rest in re.findall(r"^(.+): (median .*)$", said, re.MULTILINE)
        for kind, ms in re.findall(r"(\w+) (\d+) ms", rest)
    }


def failover(_: Namespace) -> list[Table]:
    return [Table("failover", "failover", [single(KILL, kill_leaders)], upright=True)]


def failover_options(parser: ArgumentParser) -> None:
    parser.add_argument("--kills", type=int, default=20, help="how often the leader is killed")


FAILOVER = Benchmark("failover", "the time without a leader after kill -9", failover, failover_options, rounds=1)
