#!/usr/bin/env python3
"""With `lines=data`, each row of a table is one event, however the table was saved."""

import csv
import io
import itertools
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster

ROWS = [["id", "address"], ["1", "Main Street 1\nSpringfield"], ["2", 'the "Elms",\r\n\r\nrear; left'], ["3", ""]]


class Rows(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.client = cls.cluster.brokers[0].client

    def post(self, topic, body, content_type):
        return self.client.publish(topic, body, content_type=content_type, lines="data")

    def stored(self, topic):
        return [event["data"] for event in self.client.events(topic)]

    def test_rows_stay_whole(self):
        forms = itertools.product(",;\t", ("\n", "\r\n", "\r"), ("utf-8", "utf-8-sig"))
        for number, (separator, line_end, encoding) in enumerate(forms):
            text = io.StringIO(newline="")
            csv.writer(text, delimiter=separator, lineterminator=line_end, quoting=csv.QUOTE_ALL).writerows(ROWS)
            self.post(f"table{number}", text.getvalue().encode(encoding), "text/csv; charset=utf-8")
            rows = [list(csv.reader([row], delimiter=separator)) for row in self.stored(f"table{number}")]
            self.assertEqual(rows, [[row] for row in ROWS], (separator, line_end, encoding))

    def test_carriage_returns_end_the_lines_of_a_text_without_line_feeds(self):
        self.post("text", b'say "a\rb\r', "text/plain")
        self.post("text", b"10%\r20%\n", "text/plain")
        self.post("text", b"1\r2\r", "application/x-ndjson")
        self.assertEqual(self.stored("text"), ['say "a', "b", "10%\r20%", 1, 2])

    def test_what_cannot_be_split_is_refused_with_its_cause(self):
        for body, cause in (
            (b'1,"a\nb"\n2,"c\n3,d\n', "line 3: a cell begins with a quote that is never closed"),
            ("1,a\r\n2,b\r\n".encode("utf-16"), "iconv -f UTF-16"),
        ):
            response = self.post("refused", body, "text/csv")
            self.assertEqual(response.status, 400)
            self.assertIn(cause, response.json()["detail"])
        self.assertEqual(self.client.pull("refused").status, 404)


if __name__ == "__main__":
    unittest.main()
