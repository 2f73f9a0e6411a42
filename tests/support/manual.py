"""Reads the pages under docs/, for tests that run or check what they say."""

import re
from pathlib import Path

DOCS = Path(__file__).resolve().parents[2] / "docs"


def api_pages():
    """The text of the API's overview, and then of each page that it lists, in that order."""
    overview = (DOCS / "api.md").read_text()
    listed = re.findall(r"(?m)^\| \[[^]]+\]\((api/\w+\.md)\) \|", overview)
    present = [f"api/{page.name}" for page in DOCS.glob("api/*.md")]
    assert sorted(listed) == sorted(present), "docs/api.md must list each page under docs/api/ once"
    return [overview, *((DOCS / page).read_text() for page in listed)]


def section(page, heading):
    """The text below a heading, up to the next heading of any level."""
    return re.split(r"\n##+ ", re.split(rf"(?m)^#+ {re.escape(heading)}\n", (DOCS / page).read_text())[1])[0]


def blocks(page, heading, kind="sh"):
    """The code blocks of this kind in a section, without the indentation that they have in a list."""
    found = re.findall(rf"(?m)^( *)```{kind}\n([\s\S]*?)^ *```", section(page, heading))
    return [re.sub(rf"(?m)^{indent}", "", code) for indent, code in found]
