#!/usr/bin/env python3
"""docs/configuration.md is what the broker prints, and the other pages quote what the broker says."""

import os
import re
import subprocess
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BINARY = os.environ.get("WEIR_BINARY", str(ROOT / "build/release/weir"))
DOCS = ROOT / "docs"


def sources():
    """The broker's code, with string literals that stand on several lines put together."""
    text = "\n".join(path.read_text() for path in sorted((ROOT / "broker").rglob("*.[ch]pp")))
    return re.sub(r'"\s*\n\s*"', "", text)


def table(page):
    """The first cells of the page's tables."""
    return re.findall(r"^\| (`.*?) \| ", (DOCS / page).read_text(), re.M)


class Manual(unittest.TestCase):
    def test_the_configuration_page_is_what_the_broker_prints(self):
        printed = subprocess.run(
            [BINARY, "config", "reference"], capture_output=True, text=True, timeout=20, check=True
        )
        page = (ROOT / "docs/configuration.md").read_text()
        self.assertEqual(page, printed.stdout, "run: weir config reference > docs/configuration.md")

    def test_the_page_of_commands_is_made_from_their_help(self):
        made = subprocess.check_output([ROOT / "packaging/command_table.py", BINARY], text=True, timeout=120)
        self.assertIn("| `weir cluster verify", made)
        advice = "run: packaging/command_table.py build/release/weir > docs/reference/commands.md"
        self.assertEqual((DOCS / "reference/commands.md").read_text(), made, advice)

    def test_the_table_of_contents_lists_each_page_once(self):
        listed = re.findall(r"^ *- \[.+?\]\((\w[^)]*)\)", (DOCS / "README.md").read_text(), re.M)
        pages = [str(page.relative_to(DOCS)) for page in DOCS.rglob("*.md") if "examples" not in page.parts]
        self.assertCountEqual(["README.md", *listed], pages)

    def test_a_setting_is_a_main_one_or_marked_as_tuning(self):
        page = (DOCS / "configuration.md").read_text()
        table = page.split("\n## ")[1]
        self.assertLessEqual(table.count("\n| ["), 30, "the table is for the few that people need")
        main = set(re.findall(r"\[`([\w.]+)`\]", table))
        self.assertEqual(main, set(re.findall(r"^### `(.*)`\n\n(?!Tuning: )", page, re.M)))

    def test_help_lists_each_command_once_under_its_subject(self):
        said = subprocess.check_output([BINARY, "--help"], text=True, timeout=20)
        sections = re.findall(r"^Commands for (.*):\n((?:  .*\n)+)", said, re.M)
        groups = {subject: re.findall(r"^  ([a-z-]+)", rows, re.M) for subject, rows in sections}
        self.assertEqual(groups["other purposes"], ["completion", "version"], "give it a group in clients/cli/help.cpp")
        completion = subprocess.check_output([BINARY, "completion", "bash"], text=True, timeout=20)
        self.assertCountEqual(sum(groups.values(), []), re.search(r"\['weir'\]='(.*)'", completion)[1].split())

    def test_log_messages_are_those_of_the_broker(self):
        code = sources()
        messages = [
            message for cell in table("reference/log-messages.md") for message in re.findall(r"`([^`]+)`", cell)
        ]
        self.assertGreater(len(messages), 20)
        for message in messages:
            for part in re.split(r" ?… ?|=", message):
                self.assertIn(part, code, f"no broker says: {message}")

    def test_metrics_and_reasons_are_those_of_the_broker(self):
        code = sources()
        pages = "".join(page.read_text() for page in [DOCS / "operating.md", *DOCS.glob("guides/*.md")])
        for metric in set(re.findall(r"`(weir_\w+)`", pages)):
            self.assertIn(f'"{metric}"', code, f"there is no metric {metric}")
        reasons = {cell.strip("`") for cell in table("guides/monitoring.md") if re.fullmatch(r"`[a-z-]+`", cell)}
        self.assertEqual(reasons, set(re.findall(r'not_ready\w*\("([a-z-]+)"', code)))

    def test_each_limit_is_in_the_manual_with_its_bound_and_is_reported_somewhere(self):
        code = sources()
        rows = re.findall(r'\{Limit::(\w+),\s+"(\w+)",\s+"([^"]+)",\s+"([^"]+)"', code)
        page = (DOCS / "api/limits.md").read_text().partition("## When a limit is reached")[2]
        listed = re.findall(r"^\| `(\w+)` \| (.*?) \|", page, re.M)
        self.assertCountEqual([name for name, _ in listed], [name for _, name, *_ in rows])
        for value, name, bound, cause in rows:
            self.assertIn(f"| `{name}` | {dict(listed)[name]} | {cause} |", page)
            self.assertEqual(value, name)
            self.assertIn(bound, dict(listed)[name].replace("`", ""), name)
            self.assertGreater(len(re.findall(rf"Limit::{name}\b", code)), 1, f"nothing reports {name}")
            for setting in re.findall(r"[a-z]+\.[a-z_]+", bound):
                self.assertIn(f"### `{setting}`", (DOCS / "configuration.md").read_text())

    def test_the_page_says_what_each_alert_asks_of_people(self):
        alerts = re.findall(r"- alert: (\w+)", (ROOT / "docker/prometheus/alerts.yml").read_text())
        self.assertEqual([cell.strip("`") for cell in table("guides/monitoring.md") if "Weir" in cell], alerts)


if __name__ == "__main__":
    unittest.main(verbosity=2)
