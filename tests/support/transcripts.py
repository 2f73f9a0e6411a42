"""Compares a command's output with what the manual shows."""

import re

# What differs from run to run, on both sides of the comparison.
UNSTABLE = [
    (r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z", "<time>"),
    (r"\b\d\d:\d\d:\d\d\b", "<clock>"),
    (r"\b\d+(\.\d+)? ms\b", "<ms>"),
    (r"\be[a-z2-7]{8}\.\d+\b", "<cursor>"),
    (r" +", " "),
]


def stable(line):
    for pattern, word in UNSTABLE:
        line = re.sub(pattern, word, line)
    return line.strip()


def matches(expected, actual):
    """Line by line; `…` in a line stands for anything, a line `…` for any lines."""
    pattern = ""
    for number, line in enumerate(expected):
        if line.strip() == "…":
            pattern += r"(?:\n[\s\S]*)?" if number else r"[\s\S]*"
        else:
            pattern += (r"\n" if number else "") + re.escape(stable(line)).replace("…", ".*")
    return re.fullmatch(pattern, "\n".join(stable(line) for line in actual.strip().split("\n"))) is not None
