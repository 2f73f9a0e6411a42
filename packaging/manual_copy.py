#!/usr/bin/env python3
"""Copies the manual for installation, with links that work there: `manual_copy.py SOURCE TARGET`.

The pages of docs/ lie directly in TARGET, beside the changelog. Other pages that they link to lie in TARGET/source. A
link to code or to a directory becomes its text and its path in the source.
"""

import os
import re
import shutil
import sys
from pathlib import Path

# Code is matched too, because a link inside it is none.
LINK = re.compile(r"```.*?```|`[^`\n]*`|(!?)\[((?:[^][]|\[[^][]*\])*)\]\((?![a-z]+:)([^)#\s]+)(#[^)\s]*)?\)", re.S)


def place_of(name: Path) -> Path:
    """Where a file of the source lies in the copy."""
    if name.parts[0] == "docs":
        return name.relative_to("docs")
    return name if name == Path("CHANGELOG.md") else "source" / name


def relinked(source: Path, page: Path, wanted: list[Path]) -> str:
    """Returns the text of a page, and adds the files that it links to."""

    def replace(link: re.Match[str]) -> str:
        mark, text, path, anchor = link.groups()
        if path is None:
            return link[0]
        name = Path(os.path.normpath(page.parent / path))
        if not (source / name).is_file() or not (name.suffix == ".md" or name.parts[0] == "docs" or mark):
            return f"{text} (`{name}` in weir's source)"
        wanted.append(name)
        return f"{mark}[{text}]({os.path.relpath(place_of(name), place_of(page).parent)}{anchor or ''})"

    return LINK.sub(replace, (source / page).read_text(encoding="utf-8"))


def copy(source: Path, target: Path) -> None:
    shutil.rmtree(target, ignore_errors=True)
    wanted = [Path("CHANGELOG.md"), *(page.relative_to(source) for page in (source / "docs").rglob("*.md"))]
    while wanted:
        name = wanted.pop()
        file = target / place_of(name)
        if file.exists():
            continue
        file.parent.mkdir(parents=True, exist_ok=True)
        if name.suffix == ".md":
            file.write_text(relinked(source, name, wanted), encoding="utf-8")
        else:
            shutil.copyfile(source / name, file)


if __name__ == "__main__":
    copy(Path(sys.argv[1]), Path(sys.argv[2]))
