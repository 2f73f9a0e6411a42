#!/usr/bin/env python3
"""Weaves deliberate mistakes into a copy of the product's sources, where each can be switched on (README.md).

    weave.py COPY           from the sources' root; writes the C++ files of FOLDERS, with TABLE's mistakes, to COPY
    weave.py COPY delivery  the same for DELIVERY_TABLE, and only the files that it names
"""

import json
import re
import sys
from pathlib import Path
from typing import NamedTuple

TABLE = "tests/sim/mutants/mistakes.diff"
DELIVERY_TABLE = "tests/broker/delivery_mistakes.diff"
FOLDERS = ("raft", "broker/core")
ROW = re.compile(
    r"#.*\n|\n"
    r"|(?P<name>\w+): (?P<what>.+)\n(?=@@ )"
    r"|@@ (?P<file>\S+)\n(?P<before>(?:  .*\n)*)(?=[-+])"
    r"(?P<right>(?:- .*\n)*)(?P<wrong>(?:\+ .*\n)*)(?P<after>(?:  .*\n)*)"
)
# What may be between two words or signs: neither the format nor comments matter.
GAP = r"(?:\s|//.*\n)*"


class Place(NamedTuple):
    """Where a mistake is made: between `before` and `after`, `right` becomes `wrong`. Each of them may be empty."""

    mistake: str
    line: int  # of the table
    file: str
    before: str
    right: str
    wrong: str
    after: str

    def spans(self, source: str) -> list[tuple[int, int]]:
        """Where in the source the right code is."""
        before, right, after = map(pattern_of, (self.before, self.right, self.after))
        whole = GAP.join(part for part in (before, f"({right})", after) if part)
        return [found.span(1) for found in re.finditer(whole, source)]

    def switch(self, right: str) -> str:
        """The right code as the source has it, and the wrong code if the mistake is switched on."""
        is_on = f'weir::sim::is_switched_on("{self.mistake}")'
        if (right or self.wrong).endswith((";", "}")):
            return f"if ({is_on}) {{ {self.wrong} }} else {{ {right} }} "
        return f"({is_on} ? ({self.wrong}) : ({right}))"


class Error(NamedTuple):
    line: int  # of the table
    text: str


def pattern_of(code: str) -> str:
    parts = re.findall(r"(\w+)|([^\w\s])", code)
    return GAP.join(rf"\b{word}\b" if word else re.escape(sign) for word, sign in parts)


def read(table: str) -> tuple[dict[str, str], list[Place], list[Error]]:
    """What each mistake is, by its name, and where they are made. Ends at the first line that cannot be read."""
    mistakes: dict[str, str] = {}
    places: list[Place] = []
    at = 0
    while at < len(table):
        line = table.count("\n", 0, at) + 1
        row = ROW.match(table, at)
        if not row or row["name"] in mistakes or (row["file"] and not mistakes):
            return mistakes, places, [Error(line, "neither a new `name: what is wrong` nor `@@ file` and one change")]
        if row["name"]:
            mistakes[row["name"]] = row["what"]
        elif row["file"]:
            code = (re.sub(r"(?m)^..", "", row[part]).strip() for part in ("before", "right", "wrong", "after"))
            places.append(Place(list(mistakes)[-1], line, row["file"], *code))
        at = row.end()
    return mistakes, places, []


def weave(places: list[Place], sources: dict[str, str]) -> tuple[dict[str, str], list[Error]]:
    """The sources with a switch in each place, and the places that do not fit."""
    changes: dict[str, list[tuple[int, int, Place]]] = {}
    errors = []
    for place in places:
        spans = place.spans(sources.get(place.file, ""))
        if len(spans) == 1:
            changes.setdefault(place.file, []).append((*spans[0], place))
        else:
            errors.append(Error(place.line, misfit(place, spans, sources)))
    woven = dict(sources)
    for file, found in changes.items():
        text = sources[file]
        free_to = len(text)
        for start, end, place in sorted(found, reverse=True):
            if end > free_to:
                errors.append(Error(place.line, f"{place.mistake}: another mistake changes this code of {file} too"))
            text = text[:start] + place.switch(text[start:end]) + text[end:]
            free_to = start
        woven[file] = '#include "tests/sim/mutants/woven.hpp"\n' + text
    return woven, errors


def misfit(place: Place, spans: list[tuple[int, int]], sources: dict[str, str]) -> str:
    """Why a place does not fit and, in a second line, what helps."""
    if spans:
        lines = ", ".join(str(sources[place.file].count("\n", 0, start) + 1) for start, _ in spans)
        hint = f"it is in lines {lines}: add a line that is before or after the right one"
    else:
        hint = f"most like it is {most_like(place, sources)}"
    return f"{place.mistake}: {place.file} has this code {len(spans)} times, not once\n  {hint}"


def most_like(place: Place, sources: dict[str, str]) -> str:
    """The line that shares most words with the place. Of equals: one of the same file, then the shortest."""
    wanted = set(re.findall(r"\w+", place.right or place.before or place.after))

    def likeness(row: tuple[str, int, str]) -> tuple[int, bool, int]:
        file, _, line = row
        return len(wanted.intersection(re.findall(r"\w+", line))), file == place.file, -len(line)

    lines = ((file, *row) for file, source in sources.items() for row in enumerate(source.splitlines(), 1))
    file, number, line = max(lines, key=likeness)
    return f"{file}:{number}: {line.strip()}"


def list_of(mistakes: dict[str, str]) -> str:
    """C++ that tells weir_mutants what there is."""
    rows = "".join(
        f"      {{.name = {json.dumps(name)}, .what = {json.dumps(what, ensure_ascii=False)}}},\n"
        for name, what in mistakes.items()
    )
    return f"""#include "tests/sim/mutants/mutants.hpp"

std::vector<weir::sim::MutantRow> weir::sim::woven_mistakes() {{
  return {{
{rows}  }};
}}
"""


def write_changed(copy: Path, files: dict[str, str]) -> None:
    """A file that stays as it is keeps its time, so that nothing is compiled anew for it."""
    for name, text in files.items():
        path = copy / name
        if not path.is_file() or path.read_text(encoding="utf-8") != text:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
    for path in copy.rglob("*.?pp"):
        if path.relative_to(copy).as_posix() not in files:
            path.unlink()


def copy_of(root: Path, table: str = TABLE) -> tuple[dict[str, str], list[Error]]:
    """The files of the copy, by their names, and what is wrong with the table."""
    mistakes, places, unread = read((root / table).read_text(encoding="utf-8"))
    if table == TABLE:
        paths = [path for folder in FOLDERS for path in sorted((root / folder).rglob("*.?pp"))]
    else:
        paths = [root / place.file for place in places]
    sources = {path.relative_to(root).as_posix(): path.read_text(encoding="utf-8") for path in paths}
    woven, misfits = weave(places, sources)
    return {**woven, "woven_mistakes.cpp": list_of(mistakes)}, sorted(unread + misfits)


def main(arguments: list[str]) -> int:
    if not arguments or arguments[1:] not in ([], ["delivery"]):
        print(__doc__)
        return 2
    table = DELIVERY_TABLE if arguments[1:] else TABLE
    files, errors = copy_of(Path(), table)
    for line, text in errors:
        print(f"{table}:{line}: error: {text}", file=sys.stderr)
    if not errors:
        write_changed(Path(arguments[0]), files)
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
