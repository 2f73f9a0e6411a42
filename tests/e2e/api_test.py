#!/usr/bin/env python3
"""docs/api.md names the routes that the broker has, and the examples under docs/api/ work as written."""

import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from cluster import Cluster  # noqa: E402  (the path comes first)
from manual import api_pages, section  # noqa: E402
from route_list import routes_of_the_broker

PAGE = "\n".join(api_pages())
ADDRESS = "localhost:7400"
EPOCH = re.search(r"\be[a-z2-7]{8}(?=\.\d)", PAGE).group()


def routes_of_the_page():
    """(methods, path) of each row of the table."""
    return re.findall(r"^\| ([A-Z, ]+) \| `([^`]+)` \|", section("api.md", "Routes"), re.M)


def examples():
    """(commands, the answer that the page shows) of each block with curl."""
    for commands, answer in re.findall(r"```sh\n(.*?)```(?:\n\n```(?:text|json)\n(.*?)```)?", PAGE, re.S):
        if "curl" in commands:
            yield commands, answer


def agrees(shown, actual):
    """`…` stands for anything. Times differ, and what depends on how many entries and elections the log has seen."""

    def steady(text):
        text = re.sub(r"\d{4}-\d\d-\d\dT[\d:.]+Z", "<time>", text)
        return re.sub(r'"(digest|index|term)":"?\w+"?', r"<\1>", text).strip()

    return re.fullmatch(re.escape(steady(shown)).replace("…", r"[\s\S]*"), steady(actual)) is not None


class Api(unittest.TestCase):
    def test_the_page_has_the_routes_of_the_broker(self):
        rows = routes_of_the_page()
        shown = {re.sub(r"\{\w+\}", "{}", path): set(methods.split(", ")) for methods, path in rows}
        self.assertEqual(shown, routes_of_the_broker())
        known = [
            re.sub(r"\\\{(\w+)\\\}", lambda name: ".+" if name[1] in ("topic", "pattern") else "[^/]+", re.escape(path))
            for _, path in rows
        ]
        for path in re.findall(r"/v1/[^\s`'\"?)]*", PAGE):
            self.assertTrue(any(re.fullmatch(pattern, path) for pattern in known), f"{path} is no route")

    def test_the_examples_work_as_written(self):
        with Cluster(1) as cluster, tempfile.TemporaryDirectory() as folder:
            cluster.wait_for_leader()
            broker = cluster.brokers[0]
            epoch = broker.status()["epoch"]
            for commands, shown in examples():
                script = commands.replace(ADDRESS, broker.http_address).replace(EPOCH, epoch)
                line = ["bash", "-e", "-o", "pipefail", "-c", script]
                done = subprocess.run(line, cwd=folder, capture_output=True, text=True, timeout=60, check=False)
                self.assertEqual(done.returncode, 0, f"{script}\n{done.stderr}")
                answer = done.stdout.replace(epoch, EPOCH)
                self.assertTrue(agrees(shown, answer), f"{commands}\nanswers\n{answer}\nthe page says\n{shown}")


class Agreement(unittest.TestCase):
    def test_a_changed_word_is_noticed_and_a_changed_time_is_not(self):
        self.assertTrue(
            agrees('201\n…\n{"time":"2026-12-19T18:41:57.197Z"}', '201\nA: b\n\n{"time":"2027-01-01T00:00:00.000Z"}\n')
        )
        self.assertFalse(agrees("201\n…\n{}", "200\nA: b\n{}"))

    def test_the_page_has_examples_with_answers(self):
        self.assertGreaterEqual(sum(bool(answer) for _, answer in examples()), 10)


if __name__ == "__main__":
    unittest.main(verbosity=2)
