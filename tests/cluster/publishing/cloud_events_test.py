#!/usr/bin/env python3
"""CloudEvents 1.0.2 in both directions, in every mode."""

import base64
import json
import random
import sys
import unittest
from pathlib import Path
from urllib.parse import quote

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster
from websocket_client import WebSocket

STRUCTURED = {"Content-Type": "application/cloudevents+json"}
BATCH = {"Content-Type": "application/cloudevents-batch+json"}
SUBPROTOCOL = {"Sec-WebSocket-Protocol": "cloudevents.json"}
MINIMAL = {"specversion": "1.0", "id": "1", "source": "/s", "type": "t"}

JSON_TYPES = ("application/json", "application/ld+json; charset=utf-8", "text/json", "Model/JSON")
OTHER_TYPES = (
    "text/plain",
    "text/csv; header=present",
    "application/xml",
    "application/octet-stream",
    "application/x-ndjson",
    "application/x-www-form-urlencoded",
    "multipart/form-data; boundary=x",
)
SOURCES = ("/a/b", "#part", "urn:x:1", "https://u@[::1]:8/a%20b?c=d#e", "mailto:a@example.com", "1-555", "//h")
TIMES = (
    "2024-02-29T23:59:59Z",
    "2026-01-01t00:00:00.123456789z",
    "2016-12-31T15:59:60-08:00",
    "0001-01-01T00:00:00+23:59",
)


def random_string(dice, shortest=1):
    return "".join(
        dice.choices(("a", "7", " ", '"', "\\", "%", "%41", ",", "=", "ä", "€", "😀"), k=dice.randint(shortest, 6))
    )


def random_value(dice):
    return dice.choice((True, False, 0, -(2**31), 2**31 - 1, "true", "5", random_string(dice, 0)))


def random_data(dice):
    """Returns the members that describe the data."""
    document = dice.choice(({"a": [1.5, None]}, [], None, False, 12, "12", "", random_string(dice)))
    as_bytes = dice.choice((b"", b"text\n", b"\xff\0"))
    return dice.choice(
        (
            {},
            {"datacontenttype": dice.choice(JSON_TYPES + OTHER_TYPES)},
            {"datacontenttype": dice.choice(JSON_TYPES), "data": document},
            {"datacontenttype": dice.choice(JSON_TYPES), "data_base64": encoded(json.dumps(document).encode())},
            {"datacontenttype": dice.choice(OTHER_TYPES), "data": dice.choice(("", "<a/>\n<b/>", "ä=1"))},
            {"datacontenttype": dice.choice(OTHER_TYPES), "data_base64": encoded(as_bytes)},
            {"data_base64": encoded(as_bytes)},
        )
    )


def random_event(seed):
    dice = random.Random(seed)
    event = {"specversion": "1.0", "id": f"{seed}:{random_string(dice)}", "type": random_string(dice)}
    event |= {"source": dice.choice(SOURCES), "time": dice.choice(TIMES), **random_data(dice)}
    optional = {"subject": random_string(dice), "dataschema": "https://example.com/s.json#v1"}
    optional |= {name: random_value(dice) for name in ("partitionkey", "a", "ab", "0", "op", "sid", "datas")}
    return event | dict(dice.sample(sorted(optional.items()), dice.randrange(len(optional))))


def encoded(data):
    return base64.b64encode(data).decode()


def as_sent(event):
    """Text, so that true differs from 1."""
    return json.dumps({name: value for name, value in event.items() if not name.startswith("weir")}, sort_keys=True)


def in_binary_mode(event):
    """Returns the attributes as strings, and the data as bytes."""
    attributes = {name: value if isinstance(value, str) else json.dumps(value) for name, value in event.items()}
    attributes = {name: text for name, text in attributes.items() if name not in ("data", "data_base64")}
    attributes = {name: text for name, text in attributes.items() if not name.startswith("weir")}
    if "data" not in event:
        return attributes, base64.b64decode(event.get("data_base64", ""))
    is_json = event["datacontenttype"] in JSON_TYPES
    return attributes, (json.dumps(event["data"]) if is_json else event["data"]).encode()


class CloudEvents(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.broker = cls.cluster.brokers[0]
        cls.client = cls.broker.client

    def structured(self, topic, event):
        return self.client.request("POST", f"/v1/events/{topic}", json.dumps(event), STRUCTURED)

    def binary(self, topic, attributes, data):
        headers = {f"ce-{name}": quote(text) for name, text in attributes.items() if name != "datacontenttype"}
        if "datacontenttype" in attributes:
            headers["Content-Type"] = attributes["datacontenttype"]
        return self.client.request("POST", f"/v1/events/{topic}", data, headers)

    def read(self, topic):
        response = self.client.get(f"/v1/events/{topic}?limit=1000", headers={"Accept": BATCH["Content-Type"]})
        return response.json() if response.status == 200 else []

    def check_equal(self, got, events):
        self.assertEqual(len(got), len(events))
        for one, event in zip(got, events):
            self.assertEqual(as_sent(one), as_sent(event))

    def test_any_valid_event_comes_back_with_equal_attributes_and_types(self):
        events = [random_event(seed) for seed in range(600)]
        for event in events[:50]:
            self.assertEqual(self.structured("any", event).status, 201, event)
        response = self.client.request("POST", "/v1/events/any", json.dumps(events[50:500]), BATCH)
        self.assertEqual(response.status, 201, response)
        with WebSocket(self.broker.http_port, "/v1/ws?topic=any", SUBPROTOCOL) as ws:
            for event in events[500:]:
                ws.send_json(event)
                self.assertEqual(ws.next_json()["type"], "weir.ack", event)
        self.check_equal(self.read("any"), events)
        with WebSocket(self.broker.http_port, "/v1/events/any?from=earliest", SUBPROTOCOL) as ws:
            self.check_equal([ws.next_json() for _ in events], events)
        lines = self.client.read_all("any")
        copied = self.client.request("POST", "/v1/events/copy", lines, {"Content-Type": "application/x-ndjson"})
        self.assertEqual(copied.status, 201, copied)
        self.check_equal(self.read("copy"), events)

    def test_any_valid_event_in_binary_mode_is_one_event(self):
        self.client.request("PUT", "/v1/topics/binary", json.dumps({"lines": "data"}))
        sent = [in_binary_mode(random_event(seed)) for seed in range(250)]
        # Data of no declared type gets the type that its bytes suggest.
        sent = [(attributes, data) for attributes, data in sent if "datacontenttype" in attributes or not data]
        for attributes, data in sent:
            self.assertEqual(self.binary("binary", attributes, data).status, 201, (attributes, data))
        self.assertEqual(self.binary("binary", *sent[0]).status, 200)
        got = self.read("binary")
        self.assertEqual([in_binary_mode(event) for event in got], sent)
        self.assertEqual([bool({"data", "data_base64"} & set(event)) for event in got], [bool(d) for _, d in sent])

    def test_an_empty_batch_is_accepted_and_creates_no_topic(self):
        response = self.client.request("POST", "/v1/events/empty", "[]", BATCH)
        self.assertEqual((response.status, response.json()["results"]), (200, []))
        self.assertEqual(self.client.request("POST", "/v1/events/empty?expect=3", "[]", BATCH).status, 400)
        self.assertEqual(self.client.pull("empty").status, 404)

    def test_a_quoted_header_value_is_unquoted_once(self):
        headers = {f"ce-{name}": value for name, value in MINIMAL.items()}
        headers |= {"ce-id": '"1"', "ce-a": r'"x \"y\" %41"', "ce-b": "%22z%22", "ce-c": '"a" or "b"'}
        self.assertEqual(self.client.request("POST", "/v1/events/quoted", "{}", headers).status, 201)
        (event,) = self.read("quoted")
        self.assertEqual([event[name] for name in ("id", "a", "b", "c")], ["1", 'x "y" A', '"z"', '"a" or "b"'])

    def test_an_invalid_attribute_is_refused_by_its_name(self):
        times = ("2026-13-01T00:00:00Z", "2025-02-29T00:00:00Z", "2026-01-01T24:00:00Z", "2026-01-01T12:00:60Z")
        times += ("2026-01-01T00:00:00+25:00", "2026-01-01T00:00:00+05", "2026-01-01T00:00Z", "")
        texts = [("time", time) for time in times] + [("subject", ""), ("type", "")]
        texts += [("dataschema", ""), ("dataschema", "/relative")]
        others = [("datacontenttype", ""), ("datacontenttype", "xyz"), ("id", 25), ("type", True), ("ratio", 1.5)]
        for name, value in texts + others:
            responses = [self.structured("invalid", MINIMAL | {name: value})]
            if (name, value) in texts:
                responses.append(self.binary("invalid", MINIMAL | {name: value}, b"x"))
            for response in responses:
                self.assertEqual(response.status, 400, (name, value))
                self.assertIn(f"'{name}'", response.json()["detail"])
        self.assertEqual(self.read("invalid"), [])

    def test_readers_get_valid_events_whatever_was_stored(self):
        headers = {"ce-time": "2026-13-45T25:61:61Z", "ce-type": "", "ce-subject": "", "ce-dataschema": "no uri"}
        headers |= {"ce-n": '1,"x":2', "ce-b": "yes", "ce-tab": "a\tb\uffff", "weir-ce-types": "n=integer,b=boolean"}
        line = {"id": "a\nb", "source": "till 7/ä", "headers": headers, "content_type": "text/json", "data": "{"}
        self.assertEqual(self.client.publish_lines("native", [line]).status, 201)
        (event,) = self.read("native")
        self.assertEqual(event.pop("time"), self.client.events("native")[0]["time"])
        expected = {"specversion": "1.0", "id": "a%0Ab", "source": "till%207/%C3%A4", "type": "weir.event"}
        expected |= {"n": '1,"x":2', "b": "yes", "tab": "a%09b%EF%BF%BF", "datacontenttype": "text/json", "data": "{"}
        self.check_equal([event], [expected])

    def test_a_retry_matches_what_earlier_releases_stored(self):
        for number, (members, stored) in enumerate(
            (
                ({"count": 5, "big": 2**40, "data": 1}, {"data": 1}),
                ({"datacontenttype": "application/json"}, {"data_base64": ""}),
                ({"datacontenttype": "text/json", "data": "a"}, {"content_type": "text/json", "data": "a"}),
                ({"datacontenttype": "text/plain", "data_base64": "YQ=="}, {"content_type": "text/plain", "data": "a"}),
                ({"partitionkey": 7, "source": "my shop", "data": 1}, {"key": "7", "source": "my shop", "data": 1}),
            )
        ):
            self.client.publish_lines("retry", [{"id": str(number), "source": "/s", **stored}])
            self.assertEqual(self.structured("retry", MINIMAL | {"id": str(number)} | members).status, 200, members)


if __name__ == "__main__":
    unittest.main()
