#!/usr/bin/env python3
"""The JavaScript and Python clients of earlier releases follow their release's rules with today's broker."""

import shutil
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from programs import FOLDER
from released_programs import Programs

TOPIC_ENDS = {
    "when": "its topic is closed, deleted, and expires",
    "steps": [
        {"do": "subscribe", "from": "earliest"},
        {"do": "http", "method": "POST", "path": "/v1/events/$name?last=1", "body": "closing"},
        {"do": "next", "gives": {"text": "closing"}},
        {"do": "http", "method": "DELETE", "path": "/v1/topics/$name"},
        {"do": "publish", "text": "again"},
        {"do": "next", "gives": {"text": "again"}},
        {"do": "http", "method": "PATCH", "path": "/v1/topics/$name", "body": {"expire": "1s"}},
        {"do": "until", "path": "/v1/topics/$name", "gives": {"error": {"status": 404}}},
        {"do": "publish", "text": "kept"},
        {"do": "next", "gives": {"text": "kept"}},
        {"do": "subscribe", "from": "1"},
        {"do": "next", "gives": {"gap": ".*expired.*"}},
        {"do": "next", "gives": {"text": "kept"}},
    ],
}


class ClientsOfLastRelease(Programs, unittest.TestCase):
    release = "abd742a"


class ClientsBeforeTopicsEnded(Programs, unittest.TestCase):
    release, more_rules, flags = "4afec5e", [TOPIC_ENDS], []

    def test_javascript_no_longer_takes_a_closed_connection_for_the_end(self):
        driver = shutil.copy(FOLDER / "driver_in_javascript.mjs", self.released / "todays_driver.mjs")
        read = {"command": {"do": "read", "until": "latest"}, "each_gives": {"texts": ["a", "b", "c"]}}
        steps = [
            {"do": "publish_all", "events": [{"text": text} for text in "abc"]},
            {"do": "cut_everywhere", "ways": ["closed", "reset"], "end": "0\r\n\r\n", **read},
        ]
        self.follow("cut", "js", (skips.node(), driver), [{"when": "its stream is cut", "steps": steps}])


if __name__ == "__main__":
    unittest.main()
