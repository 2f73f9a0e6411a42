"""Finds secrets where others could read them (FAULTS 113). Every Cluster looks for them when it ends, so a test that
gives its brokers a token or a secret needs no line for that.

What tests make begins with MARK. Tokens that `weir` makes are known by their form, and other secrets by the flags that
name their files."""

import re
import secrets
from pathlib import Path

# Of characters that JSON, URLs and cookies leave alone. Payloads that nobody may see can carry it, too.
MARK = "ForNobodysEyes-"
SECRET_CHARACTERS = 43
# Names of metrics also begin with `weir_`, but they have no capitals.
TOKEN = re.compile(r"weir_[a-z0-9-]{1,32}_(?=[\w.~+/=-]*[A-Z])[\w.~+/=-]{32,}")
# --admin-token-file, --raft-secret-file, --http-tls-key, --raft-tls-key
FLAG_OF_A_SECRET = re.compile(r"--[a-z-]+-(token-file|secret-file|key)")
# Shorter lines of a file are no secrets.
LINE_CHARACTERS_MIN = 16


def new_secret() -> str:
    return (MARK + secrets.token_urlsafe(32))[:SECRET_CHARACTERS]


def new_token(name: str) -> str:
    return f"weir_{name}_{new_secret()}"


def in_file(path):
    """The lines of a file with a secret; of a PEM file, those between its marks."""
    try:
        lines = Path(path).read_text(errors="replace").split()
    except OSError:  # the test has removed it
        return set()
    return {line for line in lines if len(line) >= LINE_CHARACTERS_MIN and "-----" not in line}


def in_files_of(command):
    """What stands in the secret files that the flags of a command name."""
    named = [value for flag, value in zip(command, command[1:]) if FLAG_OF_A_SECRET.fullmatch(flag)]
    return set().union(*map(in_file, named))


def complaints(texts, known=()):
    """One line for each text, {place: text}, that shows a secret."""
    for place, text in texts.items():
        found = [secret for secret in (MARK, *known) if secret in text]
        if found or TOKEN.search(text):
            at = text.find(found[0]) if found else TOKEN.search(text).start()
            yield f"{place} shows a secret: …{text[max(0, at - 100) : at + 20]}…"
