#!/usr/bin/env python3
"""Prints docs/reference/commands.md from the help of a binary. Usage: packaging/command_table.py WEIR"""

import re
import sys
from pathlib import Path

sys.dont_write_bytecode = True
from facts import Command, ask, commands

HEAD = """# Commands

This page is generated from the help. `weir COMMAND --help` and `man weir` explain each option, and [the command
line's page](../../clients/cli/README.md) has the details of input, output and exit codes.

Commands use the brokers in `--server`, else in `WEIR_SERVER`, else a running `weir dev`, else `127.0.0.1:7400`.
They send the token in the file `--token-file`, else `WEIR_TOKEN`, else the one in the file `WEIR_TOKEN_FILE`.
"""


def row(command: Command) -> str:
    usage = re.sub(r" \[OPTIONS\]| \[SUBCOMMAND\]", "", command.usage)
    about = " ".join(command.about.split()).replace("|", "\\|").replace("*", "\\*").replace("<", "\\<")
    return f"| `{usage}` | {about} |"


def page(binary: Path) -> str:
    root, *others = commands(binary)
    runnable = [command for command in others if not command.usage.endswith(" SUBCOMMAND")]
    lines = [HEAD, root.footer.strip()]
    for subject, listed in re.findall(r"^Commands for (.*):\n((?:  .*\n)+)", ask(binary, "--help"), re.M):
        names = re.findall(r"^  (\S+)", listed, re.M)
        lines += ["", f"## For {subject}", "", "| command | what it does |", "|---|---|"]
        lines += [row(command) for command in runnable if command.path.split()[0] in names]
    return "\n".join(lines)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print(page(Path(sys.argv[1]).resolve()))
