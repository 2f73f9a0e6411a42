#!/usr/bin/env python3
"""`weir push` to an endpoint on loopback that fails, hangs and asks for pauses (docs/guides/push.md)."""

import collections
import json
import random
import ssl
import subprocess
import sys
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from authority import Authority
from cluster import LOOPBACK, TIME_FACTOR, Cluster, binary, spawn, wait_until
from forgetting import wait_until_forgotten
from secrets_in_output import MARK, new_secret

from push_endpoint import BOUND_S, Endpoint, OK, Pushing, Request, Response, SECRETS, SEED

TRACE = {"traceparent": "00-1-2-01", "tracestate": "shop=1"}


class OneBroker(Pushing):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(1))

    def test_payloads_keep_their_bytes_and_headers_stay_text(self) -> None:
        odd = {"id": "a.b é\r\nX: y", "key": "k\r\n", "headers": {"authorization": "mine", "note": "é"}}
        self.publish([{"data_base64": "/wANCg==", "content_type": "image/png", **odd}, {"data": 1}, {"data": 1}])
        endpoint = self.serve(lambda _: (500, {}) if len(endpoint.requests) == 2 else OK)
        self.push(endpoint.url + "?with=hints", "--concurrency", "1")
        self.wait_until_finished()
        first, *others = endpoint.requests
        self.assertEqual((first.path, first.body), ("/hook?with=hints", b"\xff\0\r\n"))
        self.assertEqual((first.id, first.headers["content-type"]), ("a.b%20%C3%A9%0D%0AX:%20y", "image/png"))
        self.assertEqual(first.headers["weir-h-authorization"], "mine")
        self.assertFalse({"x", "authorization", "webhook-signature"} & first.headers.keys())
        self.assertRegex(first.headers["webhook-id"], r"^msg_[0-9a-f]{32}$")
        self.assertEqual(sorted(collections.Counter(request.id for request in others).values()), [1, 2])

    def test_a_payload_with_half_an_emoji_is_pushed_in_each_format(self) -> None:
        payload = {"\udc00": "thanks \ud83d"}
        self.publish([{"data": payload}])
        plain, cloud = self.serve(lambda _: OK), self.serve(lambda _: OK)
        self.push(plain.url)
        self.wait_until_finished()
        self.assertEqual(plain.requests[0].body, json.dumps(payload).encode())
        self.name += "-ce"
        self.publish([{"data": payload}])
        self.push(cloud.url, "--format", "cloudevents")
        self.wait_until_finished()
        self.assertEqual(json.loads(cloud.requests[0].body)["data"], payload)

    def test_events_with_one_id_have_different_idempotency_keys(self) -> None:
        self.publish([{"id": "1", "source": source, "data": 1} for source in "ab"])
        endpoint = self.serve(lambda _: OK)
        self.push(endpoint.url)
        self.wait_until_finished()
        keys = {request.headers["idempotency-key"] for request in endpoint.requests}
        self.assertEqual(keys, {request.headers["webhook-id"] for request in endpoint.requests})
        self.assertEqual((len(keys), {request.id for request in endpoint.requests}), (2, {"1"}))

    def test_the_trace_of_an_event_goes_with_it(self) -> None:
        self.publish([{"data": 1, "headers": TRACE}])
        endpoint = self.serve(lambda _: OK)
        self.push(endpoint.url)
        self.wait_until_finished()
        self.assertEqual({name: endpoint.requests[0].headers[name] for name in TRACE}, TRACE)
        self.assertNotIn("weir-h-tracestate", endpoint.requests[0].headers)

    def test_cloud_events_are_those_that_a_read_returns(self) -> None:
        client = self.cluster.brokers[0].client
        own = {"specversion": "1.0", "id": "c", "source": "/s", "type": "t", "time": "2020-01-02T03:04:05+01:00"}
        for more in (
            {"count": 7, "urgent": True, "data": {"a": 1}, "datacontenttype": "application/json"},
            {"id": "d"},
        ):
            client.publish(self.name, json.dumps({**own, **more}), content_type="application/cloudevents+json")
        self.publish([{"id": "1", "key": "k", "data": [1], "headers": {"ce-time": "now", "ce-weirtopic": "forged"}}])
        self.publish([{"id": "2", "data": "é", "content_type": "text/plain", "headers": TRACE}])
        self.publish([{"id": "3", "data_base64": "/w==", "content_type": "image/png"}])
        endpoint = self.serve(lambda _: OK)
        self.push(endpoint.url, "--format", "cloudevents", "--concurrency", "1")
        self.wait_until_finished()
        read = client.get(f"/v1/events/{self.name}", headers={"Accept": "application/cloudevents-batch+json"}).json()
        self.assertEqual(len(read), 5)
        self.assertEqual([json.loads(request.body) for request in endpoint.requests], read)

    def test_retry_after_pauses_all_requests(self) -> None:
        self.publish([{"data": 1}, {"data": 2}])
        endpoint = self.serve(lambda _: (429, {"Retry-After": "1"}) if len(endpoint.requests) == 1 else OK)
        self.push(endpoint.url, "--concurrency", "1")
        self.wait_until_finished()
        refused, following, _ = endpoint.requests
        self.assertGreaterEqual(following.time - refused.time, 1)

    def test_a_slow_request_keeps_its_lease_and_a_stop_commits_it(self) -> None:
        self.publish([{"data": number} for number in range(5)])
        released = threading.Event()
        endpoint = self.serve(lambda request: OK if request.body != b"1" or released.wait(BOUND_S) else None)
        process = self.push(endpoint.url, "--prefetch", "5", "--lease", "3s", "--concurrency", "1")
        self.wait(lambda: len(endpoint.requests) == 2, "the second request")
        process.terminate()
        (before,) = self.group()["leases"]
        self.wait(lambda: self.group()["leases"][0]["expires"] > before["expires"], "a renewal")
        released.set()
        self.assertEqual(process.wait(BOUND_S), 0)
        rest = self.cluster.brokers[0].client.request("POST", f"/v1/groups/{self.name}/claim").json()
        left = [event["data"] for event in rest["events"]]
        self.assertEqual((rest["deliveries"], left), (0, list(range(len(endpoint.requests), 5))))

    def test_410_ends_it_and_keeps_the_event(self) -> None:
        self.publish([{"data": 1}])
        self.assertEqual(self.push(self.serve(lambda _: (410, {})).url).wait(BOUND_S), 1)
        self.assertEqual((self.group()["lag"], self.group()["leases"]), (1, []))

    def test_https_needs_a_trusted_ca(self) -> None:
        files = self.cluster.folder
        subprocess.run([binary(), "certificate", "create", LOOPBACK], cwd=files, capture_output=True, check=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(files / "weir.pem", files / "weir.key")
        endpoint = self.serve(lambda _: OK, tls)
        self.publish([{"data": 1}])
        distrusting = self.push(endpoint.url)
        self.wait(lambda: "--endpoint-ca FILE" in self.log.read_text(), "the certificate is refused")
        distrusting.terminate()
        self.assertEqual((distrusting.wait(BOUND_S), endpoint.requests), (0, []))
        self.push(endpoint.url, "--endpoint-ca", files / "ca.pem")
        self.wait_until_finished()

    def test_the_head_of_a_2xx_acknowledges(self) -> None:
        authority = Authority(self.cluster.folder / "heads")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*authority.issue("endpoint"))
        responses = [
            b"HTTP/1.1 200 OK\r\n" + b"Transfer-Encoding: chunked\r\n" * 2 + b"\r\n0\r\n\r\n",
            b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
            b"HTTP/1.1 200\r\nContent-Length: 0\r\n\r\n",
            b"HTTP/1.1 100\n\nHTTP/1.1 204 No Content\nServer: bare line feeds\n\n",
            b"\r\nHTTP/2  200 OK\r\nno header\r\nA Name : \x01\r\nContent-Length: some\r\n\r\n",
            b"HTTP/1.1 200 OK\r\nSet-Cookie: " + b"x" * 70_000 + b"\r\n\r\n",
            b"HTTP/1.0 200 OK\r\n\r\n",
            b"HTTP/1.1 200 OK\r\n\r\nthanks",
            b"HTTP/1.1 202 Accepted\r\nTransfer-Encoding: chunked\r\n\r\n",
            b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nno chunk\r\n",
            b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nshort",
            b"HTTP/1.1 200 OK\r\nContent-Length: 999999999999\r\n\r\n" + bytes(200_000),
            b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nTrailing: " + b"x" * 70_000 + b"\r\n\r\n",
        ]
        self.publish([{"data": number} for number in range(len(responses))])
        endpoint = self.serve(lambda request: responses[int(request.body)], tls)
        self.push(endpoint.url, "--endpoint-ca", authority.certificate, "--request-timeout", "1h", "--concurrency", "2")
        self.wait_until_finished()
        self.assertCountEqual([int(request.body) for request in endpoint.requests], range(len(responses)))

    def test_events_with_a_reused_id_have_their_own_webhook_id(self) -> None:
        client = self.cluster.brokers[0].client
        self.assertLess(client.request("PUT", f"/v1/topics/{self.name}", '{"dedup":"1s"}').status, 300)
        for _ in range(2):
            wait_until(lambda: client.publish_lines(self.name, [{"id": "a", "data": 1}]).status == 201, 30, "new", 0.1)
        endpoint = self.serve(lambda _: (500, {}) if len(endpoint.requests) <= 4 else OK)
        self.push(endpoint.url, "--max-deliveries", "1", "--dead-letter", f"{self.name}-dead")
        self.wait_until_finished()
        self.assertIn("; 2 replayed", self.weir("group", "replay", self.name).stdout)
        self.wait(lambda: len(endpoint.accepted()) == 2, "the replayed events")
        ids = collections.Counter(request.headers["webhook-id"] for request in endpoint.requests)
        self.assertEqual((list(ids.values()), {request.id for request in endpoint.requests}), ([3, 3], {"a"}))

    def test_equal_events_of_a_reused_name_have_their_own_webhook_id(self) -> None:
        self.cluster = self.enterContext(Cluster(1))
        broker = self.cluster.brokers[0]
        broker.extra += ["--expire-remember", "1s"]
        broker.restart()
        endpoint = self.serve(lambda _: (500, {}) if len(endpoint.requests) == 1 else OK)
        self.push(endpoint.url)
        for count in (1, 2):
            self.assertEqual(self.weir("topic", "create", self.name, "--expire", "1h").returncode, 0)
            self.publish([{"data": "done", "last": True}])
            self.wait(lambda: len(endpoint.accepted()) == count, "the event")
            if count == 1:
                self.wait_until_finished()
                self.weir("topic", "set", self.name, "--expire", "1s")
                wait_until_forgotten(broker, self.name)
        headers = [request.headers for request in endpoint.requests]
        self.assertEqual({(each["weir-offset"], each["weir-last"]) for each in headers}, {("0", "true")})
        self.assertEqual(list(collections.Counter(each["webhook-id"] for each in headers).values()), [2, 1])

    def test_a_cloud_event_has_only_its_own_marks(self) -> None:
        self.publish(
            [{"data": 1, "key": "k", "ttl": "1h", "headers": {"ce-weirlast": "true"}}, {"data": 2, "last": True}]
        )
        endpoint = self.serve(lambda _: OK)
        self.push(endpoint.url, "--format", "cloudevents", "--concurrency", "1")
        self.wait_until_finished()
        events = [json.loads(request.body) for request in endpoint.requests]
        self.assertEqual([(each.get("weirttl"), each.get("weirlast")) for each in events], [("1h", None), (None, True)])

    def test_headers_come_from_a_file_that_may_change(self) -> None:
        file, (old, new) = self.cluster.folder / "headers", (f"Bearer {new_secret()}" for _ in range(2))
        file.write_bytes(f'# shop\r\nAuthorization: {old}\r\n\r\nX-Tag:"a: b" \r\nuser-agent: mine'.encode("utf-8-sig"))
        endpoint = self.serve(lambda _: OK)
        self.push(endpoint.url, "--headers-file", file)
        for count, following in enumerate([f"Authorization {new}", f"Authorization: {new}", ""], 1):
            self.publish([{"data": count}])
            self.wait(lambda: len(endpoint.requests) == count, "the request")
            file.write_text(following)
        self.assertEqual([request.headers["authorization"] for request in endpoint.requests], [old, old, new])
        self.assertEqual([endpoint.requests[0].headers[name] for name in ("x-tag", "user-agent")], ['"a: b"', "mine"])
        self.assertIn("line 1 must be NAME: VALUE; the previous headers stay", self.log.read_text())
        self.assertNotIn(MARK, self.log.read_text())

    def test_a_bad_file_of_headers_is_refused_and_not_shown(self) -> None:
        url, file = self.serve(lambda _: OK).url, self.cluster.folder / "bad-headers"
        own = [f"{name}: {MARK}" for name in ("Content-Length", "HOST", "webhook-id", "Weir-Topic")]
        for text in ["", MARK, f"{MARK}:", f"a b: {MARK}", f"a: {MARK}\rb: c", f"a: {MARK}é", *own]:
            file.write_text(text)
            done = self.weir("push", self.name, url, "--group", self.name, "--headers-file", file)
            self.assertEqual((done.returncode, "--headers-file" in done.stderr, MARK in done.stderr), (2, True, False))

    def test_libraries_take_any_payload_as_a_cloud_event(self) -> None:
        self.publish([{"data": "text", "content_type": "text/plain"}, {"data_base64": "/w=="}, {"data_base64": ""}])
        secret = self.cluster.folder / "any-secret"
        secret.write_text("\n".join(SECRETS[:2]))
        endpoint = self.serve(lambda request: OK if "cloudevents" in request.headers["content-type"] else (400, {}))
        bare = self.push(endpoint.url, "--secret-file", secret)
        self.wait(lambda: "--format cloudevents" in self.log.read_text(), "the advice")
        bare.terminate()
        self.assertEqual((bare.wait(BOUND_S), self.log.read_text().count("--format cloudevents")), (0, 1))
        self.push(endpoint.url, "--secret-file", secret, "--format", "cloudevents")
        self.wait_until_finished()
        self.check_signatures(endpoint.accepted())

    def test_bad_input_creates_no_group(self) -> None:
        url = self.serve(lambda _: OK).url
        missing = self.cluster.folder / "missing"
        for words in (["hook"], [url, "--secret-file", missing], [url, "--lease", "13h"], [url, "--dead-letter", "d"]):
            self.assertEqual(self.weir("push", self.name, *words, "--group", self.name).returncode, 2, words)
        self.assertEqual(self.group()["status"], 404)

    def test_dead_letters_are_replayed_with_the_same_key(self) -> None:
        self.publish([{"data": 1}])
        endpoint = self.serve(lambda _: (500, {}) if len(endpoint.requests) <= 2 else OK)
        self.push(endpoint.url, "--max-deliveries", "1", "--dead-letter", f"{self.name}-dead")
        self.wait_until_finished()
        self.assertIn("0 matched", self.weir("group", "replay", self.name, "--reason", "404").stdout)
        self.assertIn("1 matched", self.weir("group", "replay", self.name, "--dry-run").stdout)
        self.assertIn("; 1 replayed", self.weir("group", "replay", self.name, "--reason", "HTTP 500").stdout)
        self.wait(endpoint.accepted, "the replayed event")
        self.assertEqual([request.id for request in endpoint.requests], [endpoint.requests[0].id] * 3)

    def test_delayed_events_arrive_unless_cancelled(self) -> None:
        self.assertIn("- scheduled a for ", self.weir("pub", self.name, "1", "--id", "a", "--delay", "1h").stdout)
        self.assertIn("- scheduled a for ", self.weir("id", self.name, "a").stdout)
        self.assertIn("- cancelled a for ", self.weir("id", self.name, "a", "--cancel").stdout)
        self.assertEqual(self.weir("id", self.name, "a", "--cancel").returncode, 1)
        self.assertEqual(self.weir("pub", self.name, "2", "--id", "a", "--at", "2020-01-01").returncode, 0)
        endpoint = self.serve(lambda _: OK)
        self.push(endpoint.url)
        self.wait(endpoint.accepted, "the event that is due")
        self.assertEqual([request.body for request in endpoint.requests], [b"2"])

    def test_lines_are_delayed_unless_they_name_their_own_time(self) -> None:
        file = self.cluster.folder / "lines"
        file.write_text('{"data":1}\n{"data":2,"deliver_at":"2020-01-01T00:00:00Z"}\n')
        words = ["pub", self.name, "--from-file", str(file), "--lines", "--delay", "1h"]
        for options in ([], ["--content-type", "application/x-ndjson"]):
            self.assertEqual(self.weir(*words, *options).stdout.count(" - scheduled "), 2, options)
        endpoint = self.serve(lambda _: OK)
        self.push(endpoint.url, "--concurrency", "1")
        self.wait(endpoint.accepted, "the event that is due")
        self.assertEqual(endpoint.requests[0].body, b"2")

    def test_a_failing_event_holds_up_its_key_and_the_group_says_why(self) -> None:
        self.publish([{"id": "bad", "key": "a", "data": 1}, {"key": "a", "data": 2}, {"key": "b", "data": 3}])
        endpoint = self.serve(lambda request: (500, {"Retry-After": "3600"}) if request.id == "bad" else OK)
        self.push(endpoint.url, "--order", "key")
        self.wait(lambda: [self.group().get(name) for name in ("unfinished", "waiting")] == [2, 1], "the other key")
        self.assertCountEqual([request.body for request in endpoint.requests], [b"1", b"3"])
        self.assertRegex(self.weir("group", "info", self.name).stdout, r"(?s)held up: 1 .* bad +a .* HTTP 500\n")
        self.assertIn("leased or waiting", self.weir("group", "set", self.name, "--order", "topic").stderr)

    def test_requests_are_in_flight_together(self) -> None:
        self.publish([{"data": number} for number in range(8)])
        together = threading.Barrier(4, timeout=BOUND_S * TIME_FACTOR)

        def respond(_: Request) -> Response:
            together.wait()
            return OK

        endpoint = self.serve(respond)
        self.push(endpoint.url, "--concurrency", "4", "--request-timeout", "1h")
        self.wait_until_finished()
        self.assertCountEqual([int(request.body) for request in endpoint.requests], range(8))


class Rights(Pushing):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(1))

    def test_it_needs_the_rights_that_the_manual_lists(self) -> None:
        self.cluster.show_token(self.cluster.create_token("ops", "admin"))
        self.publish([{"data": 1}])
        endpoint = self.serve(lambda _: OK)
        file = self.cluster.folder / "token"
        options = ["--max-deliveries", "3", "--dead-letter", "dead", "--token-file", str(file)]
        rights = [f"group:{self.name}", f"sub:{self.name}", "pub:dead"]
        for number, missing in enumerate(rights):
            file.write_text(self.cluster.create_token(f"less-{number}", *set(rights) - {missing}))
            self.assertEqual(self.push(endpoint.url, *options).wait(BOUND_S), 1, missing)
        self.assertEqual(endpoint.requests, [])
        file.write_text(self.cluster.create_token("all", *rights))
        self.push(endpoint.url, *options)
        self.wait_until_finished()
        self.assertNotIn("authorization", endpoint.requests[0].headers)


class Faults(Pushing):
    KEYS = 20
    EVENTS = 300
    POISON = {"e50", "e151"}

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(3))

    def test_it_keeps_to_its_cluster_when_the_next_address_is_another_s(self) -> None:
        (stranger,) = self.enterContext(Cluster(1))
        first, endpoint = self.cluster.follower(), self.serve(lambda _: OK)
        line = [binary(), "push", self.name, endpoint.url, "--group", self.name]
        process = spawn([*line, "--server", f"{first.http_address},{stranger.http_address}"], self.log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        self.publish([{"id": "a", "data": 1}])
        self.wait(endpoint.accepted, "the first event")
        first.kill()
        self.addCleanup(first.start)
        self.publish([{"id": "b", "data": 2}])
        self.wait(lambda: {request.id for request in endpoint.accepted()} == {"a", "b"}, "both events arrive")
        self.assertEqual(stranger.client.get("/v1/groups").json()["groups"], [])

    def faulty_endpoint(self) -> Endpoint:
        attempts: collections.Counter[str] = collections.Counter()
        faults: list[Response] = [(500, {}), (302, {"Location": "/elsewhere"}), (429, {}), None]

        def respond(request: Request) -> Response:
            attempts[request.id] += 1
            if request.id in self.POISON:
                return 422, {}
            if (request.id, attempts[request.id]) == ("e100", 1):
                return 503, {"Retry-After": "1"}
            draw = random.Random(f"{SEED} {request.id} {attempts[request.id]}")
            return draw.choice(faults) if attempts[request.id] <= 2 and draw.random() < 0.15 else OK

        return self.serve(respond)

    def test_every_event_arrives_in_order_or_is_a_dead_letter(self) -> None:
        self.publish([{"id": f"e{n}", "key": f"k{n % self.KEYS}", "data": {"n": n}} for n in range(self.EVENTS)])
        secret = self.cluster.folder / "secret"
        secret.write_bytes("\r\n".join(SECRETS[:2]).encode("utf-8-sig"))
        endpoint = self.faulty_endpoint()
        options = "--order key --prefetch 3 --lease 2s --request-timeout 500ms --max-backoff 100ms".split()
        options += ["--max-deliveries", "8", "--dead-letter", "dead", "--secret-file", str(secret)]
        process = self.push(endpoint.url, *options)
        for step, victim in enumerate(["push", "leader", "push", "leader"], 1):
            self.wait(lambda: len(endpoint.accepted()) >= 50 * step, f"progress before kill {step}")
            if victim == "leader":
                self.cluster.wait_for_leader().restart()
                self.cluster.wait_for_leader()
                continue
            self.assertIsNone(process.poll(), self.log.read_text())
            process.kill()
            process = self.push(endpoint.url, *options)
        self.wait_until_finished()
        process.terminate()
        self.assertEqual(process.wait(BOUND_S), 0)

        letters = [event["headers"] for event in self.cluster.wait_for_leader().client.events("dead")]
        self.assertCountEqual([letter["dead-letter-id"] for letter in letters], self.POISON)
        # As a receiver does, drop the duplicates.
        arrived = [int(name[1:]) for name in dict.fromkeys(request.id for request in endpoint.accepted())]
        for key in range(self.KEYS):
            expected = [n for n in range(key, self.EVENTS, self.KEYS) if f"e{n}" not in self.POISON]
            self.assertEqual([n for n in arrived if n % self.KEYS == key], expected)
        sent = [request.id for request in endpoint.requests]
        for name in self.POISON:
            # Its successor waits for its retries, though a kill can use one up without a request.
            self.assertGreaterEqual(sent[: sent.index(f"e{int(name[1:]) + self.KEYS}")].count(name), 2, name)
        self.assertLessEqual({None, 302, 429, 500, 503}, {request.status for request in endpoint.requests})
        with self.subTest("signatures"):
            self.check_signatures(endpoint.requests)


if __name__ == "__main__":
    unittest.main()
