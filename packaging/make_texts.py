#!/usr/bin/env python3
"""Writes what the packages say about weir: its settings file, two manual pages and the completion for bash.

    packaging/make_texts.py WEIR FOLDER     WEIR: the binary that the texts are about

All facts come from the binary's help and from its table of settings."""

import gzip
import sys
from pathlib import Path

from facts import ask, commands, section_text, settings
from manual import command_page, settings_page
from settings_file import settings_file


def main() -> int:
    if len(sys.argv) != 3:
        print(__doc__)
        return 2
    binary, folder = Path(sys.argv[1]).resolve(), Path(sys.argv[2])
    version = ask(binary, "version").strip()
    all_commands, all_settings = list(commands(binary)), settings(binary)
    values = section_text(binary, "How values are written")
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "weir.toml").write_text(settings_file(all_settings))
    (folder / "weir.bash").write_text(ask(binary, "completion", "bash"))
    # Manual pages are installed compressed. Without a time, the same text makes the same file.
    (folder / "weir.1.gz").write_bytes(gzip.compress(command_page(all_commands, version).encode(), mtime=0))
    (folder / "weir.toml.5.gz").write_bytes(
        gzip.compress(settings_page(all_settings, values, version).encode(), mtime=0)
    )
    return 0


if __name__ == "__main__":
    sys.exit(main())
