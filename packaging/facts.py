"""What a weir binary says about itself: its commands, by `--help`, and its settings, by `weir config reference`."""

import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

# The width of the column with names in the help texts.
NAMES_WIDTH = 30


@dataclass
class Entry:
    """An option, an argument or a subcommand, and the lines about it. `spec` is as in the help: `--limit UINT`."""

    spec: str
    lines: list[str]


@dataclass
class Command:
    """`path` is what is typed after `weir`. `sections` are those of the help: Positionals, Options, Subcommands, and in
    `weir serve` one for each kind of setting."""

    path: str
    about: str
    usage: str
    sections: dict[str, list[Entry]]
    footer: str

    def entries(self, section: str) -> list[Entry]:
        return self.sections.get(section, [])


@dataclass
class Setting:
    """One setting. Texts are Markdown."""

    section: str
    key: str
    help: str
    flag: str = ""
    variables: list[str] = field(default_factory=list)
    preset: str = ""
    values: str = ""
    advice: str = ""

    @property
    def default(self) -> str | None:
        """The default as it can be written in the file; None if it differs from node to node."""
        found = re.fullmatch(r"`([^`]+)`", self.preset)
        is_a_value = found and not re.fullmatch(r"[a-z]+\.[a-z_]+", found[1])  # not the name of another setting
        return found[1] if found and is_a_value else None


def ask(binary: Path, *words: str) -> str:
    done = subprocess.run([binary, *words], capture_output=True, text=True, timeout=60, check=True)
    return done.stdout


def parse_help(path: str, text: str) -> Command:
    about, _, rest = text.partition("\nUsage: ")
    usage, _, rest = rest.partition("\n")
    command = Command(path, about.removeprefix("weir: ").strip(), usage.strip(), {}, "")
    section: list[Entry] = []
    for line in rest.split("\n"):
        if line.startswith(" " * NAMES_WIDTH) and section:
            section[-1].lines.append(line.strip())
        elif line.startswith("  "):
            spec, _, about = line.strip().partition("  ")
            section.append(Entry(spec, [about.strip()] if about.strip() else []))
        elif line.endswith(":") and "." not in line:
            # `weir --help` lists its commands under several headings.
            heading = "Subcommands" if line.startswith("Commands for ") else line.removesuffix(":")
            section = command.sections.setdefault(heading, [])
        elif line:
            command.footer += line + "\n"
    return command


def commands(binary: Path, path: str = "") -> Iterator[Command]:
    """The command of this path and all below it, in the order of the help."""
    command = parse_help(path, ask(binary, *path.split(), "--help"))
    yield command
    for entry in command.entries("Subcommands"):
        yield from commands(binary, f"{path} {entry.spec}".strip())


def settings(binary: Path) -> list[Setting]:
    found = []
    page = ask(binary, "config", "reference")
    for section in page.split("\n## ")[1:]:
        title, *parts = section.split("\n### ")
        for part in parts:
            key, about, summary, *advice = map(joined, part.strip().split("\n\n"))
            names, preset, values = re.split(r"\. (?:Default|Values): ", summary.removesuffix("."))
            flag, *variables = re.findall(r"`([^`]+)`", names)
            found.append(
                Setting(
                    section=title.split("\n")[0],
                    key=key.strip("`"),
                    help=about,
                    flag=flag,
                    variables=variables,
                    preset=preset,
                    values=values,
                    advice=" ".join(advice),
                )
            )
    return found


def section_text(binary: Path, title: str) -> str:
    """One section of the settings' reference, as Markdown."""
    return ask(binary, "config", "reference").split(f"\n## {title}\n")[1].split("\n## ")[0].strip()


def joined(paragraph: str) -> str:
    return " ".join(paragraph.split())
