#!/usr/bin/env python3
"""The right `pub-self:` on every way to publish, and tenants' groups (docs/api/access.md#publishing-as-oneself)."""

import json
import sys
import unittest
from pathlib import Path
from urllib.parse import urlencode

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient
from cluster import wait_until
from users import LINES, WAYS, broker_for_users, outcome, signed_in, weir
from websocket_client import WebSocket

TOMBSTONE = "application/vnd.weir.tombstone"


ALLOWED = [{}, {"source": "jwt:bob"}, {"key": "jwt:bob"}, {"key": "jwt:bob/tab", "ttl": "1h"}, {"delay": "1ms"}]
FOREIGN = [{"source": source} for source in ("jwt:ann", "bob", "jwt:bob/x", "token:bob")]
FOREIGN += [{"key": key} for key in ("jwt:ann", "jwt:bobby", "jwt:bo", "x/jwt:bob")]


class PublishingAsOneself(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        rights = "pub-self:room/**,sub:room/**,pub:room/open/**,group:{tenant}.*,group:{team}"
        cls.broker = cls.enterClassContext(
            broker_for_users("--jwt-allow", rights, "--jwt-allow-max", "pub-self:more/**")
        )
        cls.admin = cls.broker.client
        cls.ann, cls.bob = (cls.enterClassContext(signed_in(cls.broker, sub=name)) for name in ("ann", "bob"))

    def sources(self, topic):
        return [event.get("source") for event in self.admin.events(topic)]

    def test_every_way_to_publish_sets_the_source(self):
        for name, send in WAYS.items():
            with self.subTest(way=name):
                topic = f"room/own/{name}"
                self.assertEqual([send(self.bob, topic, fields) for fields in ALLOWED], ["ok"] * len(ALLOWED))
                wait_until(lambda: len(self.sources(topic)) == len(ALLOWED), 20, "the delayed event")
                self.assertEqual(set(self.sources(topic)), {"jwt:bob"})

    def test_no_way_to_publish_takes_a_foreign_source_or_key_or_closes(self):
        for name, send in WAYS.items():
            for fields in [*FOREIGN, *({**one, "delay": "1ms"} for one in FOREIGN), {"last": True}]:
                with self.subTest(way=name, fields=fields):
                    self.assertEqual(send(self.bob, "room/foreign", fields), 403)
            self.assertEqual(send(self.bob, "elsewhere", {}), 403, name)
        self.assertEqual(self.admin.get("/v1/topics/room/foreign").status, 404)

    def test_the_key_of_a_batch_belongs_to_its_principal_and_its_topics(self):
        def batch(client, topic):
            body = json.dumps({"publish": [{"topic": f"room/open/{topic}", "data": 1}]})
            return client.request("POST", "/v1/batch", body, {"Idempotency-Key": "order-1001"}).status

        self.assertEqual([batch(self.ann, "north"), batch(self.bob, "south")], [201, 201])
        self.assertEqual([batch(self.ann, "north"), batch(self.bob, "south"), batch(self.admin, "south")], [200] * 3)
        with signed_in(self.broker, sub="ann", jti="renewed") as renewed:
            self.assertEqual(batch(renewed, "east"), 422)

    def test_a_compacted_topic_requires_a_key_even_before_it_exists(self):
        for name in ("room/table", "room/tables/*"):
            self.assertEqual(self.admin.request("PUT", f"/v1/topics/{name}", '{"compact":true}').status, 201)
        for name, send in WAYS.items():
            for topic in ("room/table", f"room/tables/{name}"):
                outcomes = [send(self.bob, topic, fields) for fields in ({}, {"delay": "1h"}, {"key": "jwt:bob"})]
                self.assertEqual(outcomes, [403, 403, "ok"], (name, topic))

    def test_only_own_keys_can_be_deleted(self):
        self.assertEqual(self.admin.request("PUT", "/v1/topics/room/keys").status, 201)
        for query, status in {"?key=jwt:ann": 403, "": 403, "?key=jwt:bob/1": 201}.items():
            self.assertEqual(self.bob.request("DELETE", f"/v1/keys/room/keys{query}").status, status, query)
        self.assertEqual(self.bob.publish("room/keys", "", content_type=TOMBSTONE, key="jwt:ann").status, 403)
        self.assertEqual(self.sources("room/keys"), ["jwt:bob"])

    def test_neither_a_cloud_event_nor_a_header_names_another_source(self):
        for source, expected in {"jwt:ann": 403, "jwt:bob": "ok"}.items():
            event = {"specversion": "1.0", "id": "1", "type": "t", "source": source}
            structured = self.bob.publish("room/cloud", json.dumps(event), content_type="application/cloudevents+json")
            headers = {f"ce-{name}": value for name, value in event.items()}
            in_headers = self.bob.request("POST", "/v1/events/room/cloud/headers", "1", headers)
            for_kafka = WAYS["lines"](self.bob, "room/cloud", {"headers": {"weir-source": source}})
            self.assertEqual([outcome(structured), outcome(in_headers), for_kafka], [expected] * 3)

    def test_pipelined_events_keep_their_order_and_the_source_of_their_time(self):
        count = 400  # enough for those of other callers to be merged
        with WebSocket(self.broker.http_port) as socket:
            for user, source in ((self.ann, "jwt:ann"), (self.bob, "jwt:bob")):
                socket.send_json({"op": "auth", "rid": count, "token": user.token})
                for n in range(count):
                    key = {"key": source} if n < 300 or n % 2 == 0 else {}
                    socket.send_json({"op": "pub", "rid": n, "topic": "room/pipe", "data": n, **key})
            self.assertEqual({socket.next_json()["op"] for _ in range(2 * count + 2)}, {"ack"})
        stored = [(event["source"], event["data"]) for event in self.admin.events("room/pipe")]
        self.assertEqual(stored, [(source, n) for source in ("jwt:ann", "jwt:bob") for n in range(count)])

    def test_ids_and_batch_keys_are_scoped_to_the_source(self):
        for status in (201, 200):
            for offset, user in enumerate((self.ann, self.bob, self.admin)):
                self.assertEqual(user.publish("room/ids", str(offset), "same").status, status)
                self.assertEqual(user.find_id("room/ids", "same").json()["offset"], offset)
                body = json.dumps({"publish": [{"topic": "room/batches", "data": offset}] * 2})
                self.assertEqual(user.request("POST", "/v1/batch", body, {"Idempotency-Key": "k" * 256}).status, status)
        self.assertEqual(self.bob.get("/v1/ids/room/ids?id=same&source=").json()["offset"], 2)
        self.assertEqual(self.bob.publish("room/ids", "guess", "same", source="jwt:ann", ack="none").status, 403)

    def test_a_non_atomic_batch_finds_conflicts_among_own_ids_only(self):
        for user, event_id in ((self.ann, "a"), (self.bob, "b"), (self.bob, "c")):
            self.assertEqual(user.publish("room/each", "before", event_id).status, 201)
        events = [{"id": name} for name in "abc"] + [{"id": "a", "source": s} for s in ("jwt:bob", "jwt:ann")]
        body = "\n".join(json.dumps({**event, "data": n}) for n, event in enumerate(events))
        results = self.bob.request("POST", "/v1/events/room/each?atomic=false", body, LINES).json()["results"]
        self.assertEqual([result.get("problem", {}).get("status") for result in results], [None, 422, 422, 422, 403])

    def test_only_own_delayed_events_are_replaced_or_cancelled(self):
        def cancel(**query):
            return self.bob.request("DELETE", f"/v1/ids/room/later?{urlencode(query)}")

        self.assertEqual(self.ann.publish("room/later", "x", "2", delay="1h").status, 202)
        for user, name in ((self.admin, "0"), (self.bob, "1"), (self.bob, "2")):
            self.assertEqual(user.publish("room/later", "x", name, delay="1h", key="jwt:bob", replace=1).status, 202)
        self.assertEqual([cancel(id="2", source="jwt:ann").status, cancel(id="0", source="").status], [403, 403])
        self.assertEqual([cancel(id=name).json()["state"] for name in "012"], ["released", "released", "cancelled"])
        for user, name in ((self.admin, "0"), (self.ann, "2")):
            self.assertEqual(user.find_id("room/later", name).json()["state"], "scheduled")

    def test_pub_decides_where_a_token_has_both_and_a_batch_keeps_its_conditions(self):
        events = [{"topic": "room/open/a", "source": "any", "key": "k"}, {"topic": "room/open/a"}, {"topic": "room/b"}]
        body = json.dumps({"publish": [{**event, "data": 1} for event in events], "expect": {"room/b": {"next": 0}}})
        self.assertEqual([self.bob.request("POST", "/v1/batch", body).status for _ in range(2)], [201, 412])
        self.assertEqual((self.sources("room/open/a"), self.sources("room/b")), (["any", None], ["jwt:bob"]))

    def test_no_subject_is_spelt_like_a_key_of_another(self):
        for subject, source in {"bob/tab": "jwt:bob%2Ftab", "bob%2Ftab": "jwt:bob%252Ftab", "山田": "jwt:山田"}.items():
            with signed_in(self.broker, sub=subject) as user:
                self.assertEqual(user.get("/v1/session").json()["source"], source)
                self.assertEqual(user.publish("room/names", "x", key="jwt:bob/tab").status, 403)
                self.assertEqual(user.publish("room/names", "x", key=source).status, 201)
                self.assertEqual(self.sources("room/names")[-1], source)

    def test_a_token_needs_a_subject_and_cannot_widen_the_right(self):
        with signed_in(self.broker) as nameless:
            self.assertIn("no value for sub", nameless.publish("room/nameless", "x").json()["detail"])
        with signed_in(self.broker, sub="eve", weir_allow=["pub:more/a", "pub-self:more/b"]) as eve:
            self.assertEqual([eve.publish(topic, "x").status for topic in ("more/a", "more/b")], [403, 201])

    def test_a_stored_token_publishes_by_its_name(self):
        token = weir(self.admin, "token", "create", "door", "--allow", "pub-self:doors").stdout.strip()
        published = weir(BrokerClient(self.broker.http_port, token=token), "pub", "doors", "open")
        self.assertEqual(self.sources("doors"), ["token:door"], published.stderr)

    def test_a_dead_letter_topic_needs_pub(self):
        with signed_in(self.broker, sub="ann", tenant="t") as user:
            for topic, status in {"room/dead": 403, "room/open/dead": 201}.items():
                body = json.dumps({"pattern": "room/work", "max_deliveries": 3, "dead_letter": topic})
                answer = user.request("PUT", "/v1/groups/t.work", body)
                self.assertEqual(answer.status, status, answer)

    def test_no_tenant_reaches_the_groups_of_another(self):
        with signed_in(self.broker, tenant="acme") as acme:
            for group, status in {"acme.eu.mail": 201, "acme2.mail": 403, "acme": 403}.items():
                self.assertEqual(acme.request("PUT", f"/v1/groups/{group}", '{"pattern":"room/a"}').status, status)
        others = [{"tenant": tenant} for tenant in ("acme.eu", "acme.", "acm", "acme*", "*", "", ["x", "acme.eu"])]
        for claims in [*others, {"team": "acme.eu.mail"}]:
            with self.subTest(claims=claims), signed_in(self.broker, **claims) as other:
                self.assertEqual(other.get("/v1/groups/acme.eu.mail").status, 403)
                self.assertEqual(other.get("/v1/groups").json()["groups"], [])


if __name__ == "__main__":
    unittest.main()
