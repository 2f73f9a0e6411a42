#!/usr/bin/env python3
"""JavaScript writes an emoji that was cut in half as a lone surrogate. Only a JSON payload may have one."""

import json
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster
from command_case import CommandCase
from mirroring import mirror_once, stored

CUT = "thanks \ud83d"
PAYLOADS = [CUT, {"\udc00": [CUT, "\ude00\ud83d\U0001f600\\ud83d"], "n": 1}]
JSON, LINES = "application/json", "application/x-ndjson"
CLOUD_EVENT = {"specversion": "1.0", "source": "/s", "type": "t"}


class LoneSurrogates(CommandCase):
    @classmethod
    def setUpClass(cls):
        cls.start_broker()

    def post(self, status, body, content_type, query=""):
        headers = {"Content-Type": content_type} if content_type else {}
        text = body if isinstance(body, str) else json.dumps(body)
        response = self.broker.client.request("POST", f"/v1/events/{self.topic}?{query}", text, headers)
        self.assertEqual(response.status, status, f"{text}: {response!r}")
        return response.json()

    def send(self):
        self.post(201, PAYLOADS, JSON, "lines=data")

    def test_each_way_to_publish_json_stores_them(self):
        socket = self.socket()
        for number, data in enumerate(PAYLOADS):
            self.post(201, json.dumps(data), JSON)
            self.post(201, {"data": data}, LINES)
            self.post(201, [data], JSON, "lines=data")
            self.post(201, json.dumps(data), LINES, "lines=data")
            self.post(201, {**CLOUD_EVENT, "id": f"a{number}", "data": data}, "application/cloudevents+json")
            self.post(201, [{**CLOUD_EVENT, "id": f"b{number}", "data": data}], "application/cloudevents-batch+json")
            self.ask(201, "POST", "/v1/batch", {"publish": [{"topic": self.topic, "data": data}]})
            self.exchange(socket, "pub", topic=self.topic, data=data)
        self.assertEqual([event["data"] for event in self.stored()], [data for data in PAYLOADS for _ in range(8)])

    def test_a_retry_is_a_duplicate_and_another_half_is_not(self):
        self.post(201, json.dumps([CUT]), JSON, "id=1")
        self.post(200, json.dumps([CUT], indent=0), JSON, "id=1")
        self.post(422, json.dumps(["thanks \ud83e"]), JSON, "id=1")

    def test_all_else_refuses_them_and_names_the_cause(self):
        for members in (
            {"id": CUT},
            {"key": CUT},
            {"source": CUT},
            {"headers": {"a": CUT}},
            {"headers": {"data": CUT}},
            {CUT: 1},
            {"content_type": "text/plain", "data": CUT},
        ):
            self.assertIn("surrogate", self.post(400, {"data": 1, **members}, LINES)["detail"], members)
        as_text = {**CLOUD_EVENT, "id": "1", "datacontenttype": "text/plain", "data": CUT}
        self.assertIn("surrogate", self.post(400, as_text, "application/cloudevents+json")["detail"])
        for broken in r'"\ud83d', r'"\ud83d\u12"', r'["\ud83d"', r'"\ud83d"\ud83d', r"[\ud83d]", r'1 "\ud83d"':
            self.post(400, broken, JSON)
        self.assertEqual(self.stored(), [])

    def test_without_a_type_they_are_text(self):
        text = json.dumps([CUT])
        for query in "", "lines=data":
            self.post(201, text, None, query)
        self.assertEqual([(one["content_type"], one["data"]) for one in self.stored()], [("text/plain", text)] * 2)

    def test_id_from_passes_them_but_takes_none(self):
        records = [{"\ud83d": CUT, "a\udc00": 1, "id": "1"}, {"id": CUT}, {"id": "2"}]
        response = self.post(200, records, JSON, "lines=data&id_from=json:/id&atomic=false")
        self.assertIn("surrogate", response["results"][1]["problem"]["detail"])
        self.assertEqual([(one["id"], one["data"]) for one in self.stored()], [("1", records[0]), ("2", records[2])])

    def test_readers_get_them_in_each_form(self):
        self.send()
        path = f"/v1/events/{self.topic}"
        cloud = self.broker.client.get(path, headers={"Accept": "application/cloudevents-batch+json"}).json()
        socket = self.socket()
        socket.send_json({"op": "sub", "sid": 1, "topic": self.topic, "from": 0})
        self.create()
        printed = self.weir_json("sub", self.topic, "--from", "0", "--until", "latest")
        for events in cloud, socket.events(2), self.claim()["events"], printed:
            self.assertEqual([event["data"] for event in events], PAYLOADS)
        self.assertIn(r"thanks \ud83d", self.weir("get", self.topic, "0"))
        raw = self.weir("sub", self.topic, "--from", "0", "--until", "latest", "-o", "raw")
        self.assertEqual([json.loads(line) for line in raw.splitlines()], PAYLOADS)

    def test_commands_publish_them(self):
        lines = "".join(json.dumps(data) + "\n" for data in PAYLOADS)
        self.run_weir(["pub", self.topic, "--lines", "--content-type", JSON], 0, lines)
        self.assertEqual([event["data"] for event in self.stored()], PAYLOADS)

    def test_a_mirror_and_a_standby_copy_them(self):
        self.send()
        originals = [(one["content_type"], one["data_base64"]) for one in stored(self.cluster, self.topic)]
        for options in [], ["--standby"]:
            with Cluster(1) as target:
                target.wait_for_level()
                done = mirror_once(self.topic, self.cluster, target, *options)
                self.assertEqual(done.returncode, 0, done)
                copies = [(one["content_type"], one["data_base64"]) for one in stored(target, self.topic)]
            self.assertEqual(copies, originals)


if __name__ == "__main__":
    unittest.main(verbosity=2)
