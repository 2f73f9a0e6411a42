#!/usr/bin/env python3
"""What packaging/make_texts.py makes of a binary's help: settings that the broker takes, pages that man can show, and
completion that bash can run. $WEIR_BINARY names the binary."""

import gzip
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BINARY = Path(os.environ.get("WEIR_BINARY", ROOT / "build/release/weir")).resolve()


def run(*words, **options):
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=60, **options)
    if done.returncode != 0:
        raise AssertionError(f"{words}: {done.stderr[-2000:]}")
    return done


class Texts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(tempfile.mkdtemp(prefix="weir-texts-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        run(sys.executable, ROOT / "packaging/make_texts.py", BINARY, cls.folder)

    def settings(self, *words):
        """Key and value of each setting in force."""
        return dict(line.split()[:2] for line in run(BINARY, "config", "show", *words).stdout.splitlines())

    def test_settings_file_names_every_setting(self):
        keys = re.findall(r"^#?([a-z][a-z._]*) = ", (self.folder / "weir.toml").read_text(), re.M)
        self.assertEqual(keys, list(self.settings()))

    def test_settings_in_the_file_are_the_defaults(self):
        text = (self.folder / "weir.toml").read_text()
        text = re.sub(r"^(?=[a-z])", "#", text, flags=re.M)  # what only the service has
        text, count = re.subn(r'^#(?=[a-z][a-z._]* = (?!""))', "", text, flags=re.M)
        self.assertGreater(count, 30)
        for name in ("admin_token_file", "data", "raft.secret_file"):
            text = re.sub(rf"^(?={re.escape(name)} =)", "#", text, flags=re.M)
        (self.folder / "all.toml").write_text(text)
        self.assertEqual(self.settings("--config", self.folder / "all.toml"), self.settings())

    def test_manual_has_every_command_and_setting(self):
        pages = {}
        for name in ("weir.1", "weir.toml.5"):
            page = gzip.decompress((self.folder / f"{name}.gz").read_bytes()).decode()
            # As man calls it: tables first, lines of 120 characters, no escape codes.
            shown = run("groff", "-t", "-man", "-ww", "-Kutf8", "-Tutf8", "-P-cbou", "-rLL=120n", input=page)
            self.assertEqual(shown.stderr, "")
            pages[name] = shown.stdout
        for command in ("weir serve", "weir pub", "weir cluster add", "weir token create"):
            self.assertIn(f"\n   {command} [OPTIONS]", pages["weir.1"])
        for key in self.settings():
            self.assertRegex(pages["weir.toml.5"], rf"(?m)^ +{re.escape(key)}\b")

    def complete(self, line, topic="demo/hello"):
        """What bash offers behind `line`. The broker, if one is asked, has this topic."""
        script = """
            source "$1"
            weir() { echo '{"topic":"'"$topic"'","asked":"'"$*"'"}'; }
            topic=$3
            COMP_LINE=$2 COMP_POINT=${#2}
            _weir
            echo "${COMPREPLY[*]}"
        """
        return run("bash", "-c", script, "bash", self.folder / "weir.bash", line, topic).stdout.split()

    def test_bash_completes_commands_options_and_topics(self):
        self.assertEqual(self.complete("weir ser"), ["serve"])
        self.assertIn("transfer", self.complete("weir cluster "))
        self.assertEqual(self.complete("weir pub --from-f"), ["--from-file"])
        self.assertEqual(self.complete("weir sub a --output n"), ["ndjson"])
        self.assertEqual(self.complete("weir serve --if-damaged "), ["rejoin", "stop"])
        self.assertEqual(self.complete("weir sub --server 127.0.0.1:7400 d"), ["demo/hello"])
        self.assertEqual(self.complete("weir topic create "), [])
        self.assertEqual(self.complete("weir key "), ["get", "rm"])
        self.assertEqual(self.complete("weir key get d"), ["demo/hello"])
        self.assertEqual(self.complete("weir topic set a --com"), ["--compact"])
        self.assertEqual(self.complete("weir restore "), [])

    def test_a_completed_name_stays_text(self):
        for name in ("b$(echo${IFS}ran)", "b`id`;id&", "b'c", "b c|d", "b*"):
            offered = " ".join(self.complete("weir group info b", name))
            self.assertEqual(run("bash", "-c", f"printf '<%s>' {offered}").stdout, f"<{name}>")
        for quote in "'\"":
            self.assertEqual(self.complete(f"weir group info {quote}b", "b'$(id)"), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
