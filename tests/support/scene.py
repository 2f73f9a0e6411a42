"""Plays a rule of client_behaviour.toml with one client."""

import base64
import itertools
import json
import re
import signal
import string
import threading
import time
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import jwt
from cluster import LOOPBACK, TIME_FACTOR, Cluster, wait_until
from forgetting import wait_until_forgotten
from secrets_in_output import new_secret
from stream_cutter import PLACES, WAYS, Cut, Cutter

from faulty_server import FaultyServer, one_after_the_other  # noqa: E402  (the path comes first)

BOUND_S = 20
# Encoding 65,537 events takes a client seconds of processor time, and far longer on a busy machine.
BULK_BOUND_S = 120
# Longer than the 6 s for which a client's first try may be silent.
SLOW_S = 6.5
# Scenes run on several threads, and only one at a time may reserve ports.
PORTS = threading.Lock()
# The members of a result that a step describes with a regular expression.
PATTERNS = ("error", "detail", "gap", "gaps", "cursor", "dead-letter-reason")


def has(result, wanted, name=""):
    if isinstance(wanted, dict):
        return isinstance(result, dict) and all(has(result.get(key), part, key) for key, part in wanted.items())
    if isinstance(wanted, list):
        is_as_long = isinstance(result, list) and len(result) == len(wanted)
        return is_as_long and all(has(one, part, name) for one, part in zip(result, wanted))
    if name in PATTERNS:
        return isinstance(result, str) and re.fullmatch(wanted, result, re.S) is not None
    return result == wanted


class Proxy(FaultyServer):
    """Passes requests on to the broker: the first ones with `faults`, the others with the fault `always`. It echoes
    no request id. It serves nothing outside of `path`, about which the
    broker's list of members says nothing."""

    def __init__(self, broker, faults, always, path):
        super().__init__(self.serve)
        self.lead_to(broker)
        self.faults, self.always = list(faults), always
        self.path, self.admin = path, broker.client.token
        self.token = ""  # of the last request
        self.connections = []  # of each request
        self.problems = set()  # the types of the broker's errors

    def lead_to(self, broker):
        self.status, self.port = broker.status(), broker.http_port
        self.status["members"][0]["http"] = self.address

    def cluster(self):
        return self.status

    def serve(self, call):
        self.connections.append(call.client_address)
        self.token = call.headers.get("Authorization", "").removeprefix("Bearer ")
        fault = self.faults.pop(0) if self.faults else self.always
        is_inside, call.path = call.path.startswith(f"{self.path}/v1/"), call.path.removeprefix(self.path)
        if not is_inside:
            call.answer(404)
        elif fault == "lag" and call.command == "GET" and "consistency=linear" not in call.path:
            call.problem(404, "not-found", False)
        elif fault in ("overloaded", "no-leader"):
            call.problem(503, fault, True, retry_after_ms=1)
        elif fault == "stale" and "consistency=stale" not in call.path:
            call.problem(503, "behind", True, reason="stale", retry_after_ms=60_000)
        elif fault in ("quota", "rate-limited"):
            problem = {"type": f"urn:weir:problem:{fault}", "status": 429, "safe_to_retry": True, "retry_after_ms": 1}
            call.answer(429, problem, retry_after=0)
        elif fault == "unauthenticated":
            call.problem(401, fault, False)
        elif fault == "bad-gateway":
            call.answer(502)
        elif fault in ("redirect", "redirect-to-host"):
            call.answer(307, location=f"{self.url}{self.path if fault == 'redirect' else ''}{call.path}")
        elif fault == "dribble":
            self.dribble(call)
        elif fault == "lose":
            call.forward(self.port, answer=False)
        elif fault == "lose-and-forget":
            del call.headers["Weir-Call-Id"]
            call.forward(self.port, answer=False)
        else:
            self.pass_on(call, fault)

    def dribble(self, call):
        with call.broker(self.port) as response:
            text = response.read()
        call.begin_stream(content_type="application/json")
        for byte in text:
            call.hang(SLOW_S / len(text))
            call.send_piece(bytes([byte]))
        call.send_piece(b"")

    def pass_on(self, call, fault):
        if fault == "late":
            call.hang(SLOW_S)
        if fault == "authorize":
            call.headers.replace_header("Authorization", f"Bearer {self.admin}")
        if fault == "trace":
            call.headers["traceparent"] = f"00-{'9' * 32}-{'9' * 16}-01"
        with call.broker(self.port) as response:
            text = response.read()
        headers = {"weir_request_id": "another"} if fault == "other-request-id" else {}
        if cursor := response.headers["Weir-Cursor"]:
            headers["weir_cursor"] = cursor
        if fault == "stale":
            headers["weir_stale"] = "true"
        if fault == "other-event":
            text = re.sub(rb'"(topic|id)":"', rb"\g<0>other-", text)
        body = json.loads(text or "null")
        if response.status >= 400:
            self.problems.add(body["type"].rpartition(":")[2])
        if fault == "reword" and response.status >= 400:
            body["detail"] = "in other words"
        call.answer(response.status, body, **headers)


class Link(FaultyServer):
    """Passes on the streams of a broker, each up to `bytes_max`."""

    def __init__(self, broker, bytes_max):
        super().__init__(self.pass_on)
        self.broker, self.bytes_max = broker, bytes_max

    def lead_to(self, broker):
        """Cuts all connections. New ones lead to `broker`, or nowhere."""
        self.broker = broker
        self.cut()

    def pass_on(self, call):
        call.lose_answer()
        if not (broker := self.broker):
            return
        with call.broker(broker.http_port) as response:
            if response.status != 200:
                call.answer(response.status, json.load(response), connection="close")
                return
            call.begin_stream(weir_cursor=response.headers["Weir-Cursor"])
            left = self.bytes_max
            while left > 0 and (piece := response.read1(min(left, 65536))):
                call.send_piece(piece)
                left -= len(piece)


def line_of(brief):
    """A line of a stream: "caught-up", "gap", "goaway", "retracted", or an event with the position `at` and its own
    members."""
    if brief == "goaway":
        return {"control": brief, "to": None}
    if brief == "retracted":
        return {"control": brief, "topic": "a", "offsets": [1], "positions": [1], "cursor": "eaaaaaaaa.9~r1"}
    if brief == "caught-up":
        return {"control": brief, "cursor": "eaaaaaaaa.9"}
    if brief == "gap":
        return {"control": brief, "missing": {"from_position": 2, "to_position": 2}, "resume": "eaaaaaaaa.2"}
    place = {"topic": "a", "offset": brief["at"], "position": brief["at"], "cursor": f"eaaaaaaaa.{brief['at']}"}
    payload = {"content_type": "text/plain", "data_base64": base64.b64encode(brief.get("text", "x").encode()).decode()}
    return place | {"id": None, "time": "2026-12-19T18:41:57.197Z"} | payload | brief


def scripted(response):
    """The behaviour of a FaultyServer: "lose", a list of lines for a stream that only "goaway" ends, or a body."""

    def behave(call):
        if response == "lose":
            call.lose_answer()
        elif isinstance(response, list):
            call.begin_stream(**({"weir_node": "n1"} if response == ["goaway"] else {}))
            call.send_piece("".join(json.dumps(line_of(brief)) + "\n" for brief in response).encode())
            if response[-1:] == ["goaway"]:
                call.send_piece(b"")
            else:
                call.hang(BOUND_S * TIME_FACTOR)
        else:
            call.answer(response.get("status", 200), response)

    return behave


class Scene:
    """The steps that are carried out beside the client."""

    proxy_class = Proxy

    def __init__(self, test, name):
        self.test, self.name, self.topic = test, name, name
        self.cluster, self.driver = test.cluster, test.driver
        self.broker = self.cluster.brokers[0]
        self.file = self.cluster.folder / f"{name}.token"
        self.tokens, self.jwts, self.mark, self.other = [], [], "", None
        self.connect()

    def run(self, step):
        names = {"name": self.name, "file": self.file, "nobody": f"{LOOPBACK}:{self.test.unused_port}"}
        names |= {"broker": self.broker.http_address, "topic": self.topic, "mark": self.mark}
        names["other"] = self.other and self.other.http_address
        step = json.loads(string.Template(json.dumps(step)).substitute(names).replace('"null"', "null"))
        verb, wanted = step.pop("do"), step.pop("gives", {})
        if verb == "until":
            wait_until(lambda: has(self.http(**step), wanted), BOUND_S, lambda: f"{wanted}: {self.http(**step)}", 0.02)
            return
        result = (getattr(self, verb)(**step) if hasattr(self, verb) else self.command(verb, **step)) or {}
        self.test.assertTrue(has(result, wanted), f"{verb} {step} gives {str(result)[:500]}, not {wanted}")
        self.test.assertEqual("error" in result, "error" in wanted, f"{verb} {step} gives {str(result)[:500]}")

    def command(self, verb, in_background=False, **arguments):
        self.driver.send({"do": verb, "topic": self.topic, "group": self.name, **arguments})
        return None if in_background else self.result(BULK_BOUND_S if "times" in arguments else BOUND_S)

    def result(self, bound_s=BOUND_S):
        """Of the command that runs in the background."""
        result = self.driver.receive(bound_s * TIME_FACTOR)
        if "bytes" in result:
            result["text"] = base64.b64decode(result["bytes"]).decode(errors="replace")
        return result

    def connect(self, server=None, timeout_ms=BOUND_S * 1000, **token):
        """Replaces the client. Without other instructions, it talks to the broker as an admin."""
        options = {"timeout_ms": int(timeout_ms * TIME_FACTOR), **(token or {"token": self.broker.client.token})}
        return self.command("connect", server=server or self.broker.http_address, http_only=bool(server), **options)

    def proxy(self, faults=(), always=None, path="", also=(), **options):
        """Replaces the client by one that talks to a Proxy, and `also` knows these servers."""
        self.server = self.test.enterContext(self.proxy_class(self.broker, faults, always, path))
        return self.connect(",".join([self.server.url + path if path else self.server.address, *also]), **options)

    def switch_proxy(self, cuts=False):
        """Lets the proxy lead to $other from now on."""
        self.server.lead_to(self.other)
        if cuts:
            self.server.cut()

    def without_other(self, step):
        """Runs a step while $other is paused: on a busy machine, it could be the first cluster to respond."""
        self.other.freeze()
        try:
            self.run(step)
        finally:
            self.other.thaw()

    def no_sooner(self, seconds, step):
        began = time.monotonic()
        self.run(step)
        self.test.assertGreaterEqual(time.monotonic() - began, seconds)

    def silence_proxy(self):
        """Lets the proxy close each connection without a response."""
        self.server.is_silent = True

    def until_refused(self, problem):
        """Waits until the proxy has passed on this error."""
        wait_until(lambda: problem in self.server.problems, BOUND_S, f"a request gets {problem}", 0.02)

    def call_ids(self):
        """The Weir-Call-Id of each request, numbered by their first use."""
        ids = [call.headers["Weir-Call-Id"] for call in self.server.asked()]
        return {"numbers": [one and list(dict.fromkeys(ids)).index(one) for one in ids]}

    def min_positions(self):
        """The position in the Weir-Min-Cursor of each read, counted from 1 at the topic's first event; 0: none."""
        before = self.broker.client.get(f"/v1/events/{self.topic}").lines()[0]["position"] - 1
        cursors = [call.headers["Weir-Min-Cursor"] for call in self.server.asked() if "consistency=" in call.path]
        return {"values": [int(cursor.partition(".")[2]) - before if cursor else 0 for cursor in cursors]}

    def use_topic(self, name):
        """Makes it $topic, which is that of all further commands."""
        self.topic = name

    def script(self, responses):
        """Replaces the client by one whose requests get these responses in turn; further ones get the last."""
        self.server = self.test.enterContext(FaultyServer(one_after_the_other(*map(scripted, responses))))
        return self.connect(self.server.address)

    def asked(self, parameter):
        """The `values` of a parameter in the requests so far."""
        queries = [parse_qs(urlsplit(call.path).query) for call in self.server.asked()]
        return {"values": [query.get(parameter, ["none"])[0] for query in queries]}

    def link(self, bytes_max=2**40):
        """Replaces the client by one that reads through a Link."""
        self.server = self.test.enterContext(Link(self.broker, bytes_max))
        return self.connect(self.server.address)

    def cut_link(self):
        self.server.lead_to(None)

    def mend_link(self):
        self.server.lead_to(self.broker)

    def replace_cluster(self):
        """Further steps go to a new cluster, or to $other. So does the link, once it is mended."""
        if not self.other:
            self.other_cluster()
        self.broker = self.other

    def other_cluster(self):
        """Starts $other, a cluster that knows the same token."""
        with PORTS:
            cluster = self.test.enterContext(Cluster(1, start=False))
        cluster["n1"].give_secrets({"--admin-token-file": self.broker.client.token})
        cluster.show_token(self.broker.client.token)
        cluster.start_all()
        self.other = cluster.wait_for_leader()

    def put(self, rows, topic=None, times=1):
        """Publishes without the client. A row is KEY=TEXT, or KEY for a tombstone; {n} counts the `times`."""
        publish = []
        for key, is_set, text in (row.format(n=n).partition("=") for n in range(times) for row in rows):
            value = {"data": text, "content_type": "text/plain"} if is_set else {"tombstone": True}
            publish.append({"topic": topic or self.topic, **({"key": key} if key else {}), **value})
        return self.http("/v1/batch", "POST", {"publish": publish})

    def set_mark(self):
        """Makes the cursor of the latest event $mark."""
        self.mark = self.broker.client.get(f"/v1/events/{self.topic}?from=latest&limit=1").headers["weir-cursor"]

    def purge_until(self, step):
        """Purges until the result of the client's command has what it `gives`."""
        step = dict(step)
        verb, wanted = step.pop("do"), step.pop("gives")

        def is_purged():
            self.http("/v1/cluster/purge", "POST")
            return has(self.command(verb, **step) if verb != "http" else self.http(**step), wanted)

        wait_until(is_purged, 3 * BOUND_S, f"a purge after which {verb} gives {wanted}", 0.1)

    def filter(self, **terms):
        """Reads a page and a subscription, which must agree."""
        page, stream = (self.command("read", **terms, **way) for way in ({"as_page": True}, {"until": "latest"}))
        self.test.assertEqual(*([result.get("texts"), result.get("error")] for result in (page, stream)))
        return page

    def fail_claims(self, reason):
        """Gives back one event after the other, until all are dead letters."""

        def are_dead():
            for text in self.command("claim", max=1)["texts"]:
                self.run({"do": "nack", "reason": reason.format(text=text)})
            return self.command("info")["unfinished"] == 0

        wait_until(are_dead, BOUND_S, "all events are dead letters", 0.02)

    def resume_everywhere(self, **options):
        """Reads, and then again after each of the cursors."""
        whole = self.command("read", **options)
        for count, cursor in enumerate(whole["cursors"], 1):
            rest = self.command("read", **options | {"from": f"after:{cursor}"})
            self.test.assertEqual(rest["texts"], whole["texts"][count:])
        return whole

    def requests(self):
        """How many requests the proxy has got, and on which connections, numbered by their first use."""
        distinct = list(dict.fromkeys(self.server.connections))
        return {
            "count": len(self.server.connections),
            "connections": list(map(distinct.index, self.server.connections)),
        }

    def last_token(self):
        """Which of the JWTs the proxy has got last."""
        return {"number": self.jwts.index(self.server.token)}

    def fewer_callbacks(self, than):
        self.test.assertLess(self.command("callbacks")["count"], than)

    def fewer_requests(self, than):
        self.test.assertLess(len(self.server.connections), than)

    def more_requests(self, than):
        self.test.assertGreater(len(self.server.asked()), than)

    def cut_everywhere(self, command, each_gives, end, ways=WAYS, closes=False):
        """Carries out the command once for each place and way in which its stream can be cut. `end` is in the message
        that ends the read."""
        with Cutter(self.broker.http_port, closes) as cutter:
            self.connect(cutter.address)
            for place, way in itertools.product(PLACES, ways):
                cutter.plan(cut := Cut(place, way, end.encode()))
                with self.test.subTest(place=place, way=way):
                    self.run({**command, "gives": each_gives})
                    self.test.assertTrue(cut in cutter.done, "the stream was not cut")

    def traces(self):
        """The distinct `traceparent` headers of the topic's events."""
        events = self.broker.client.get(f"/v1/events/{self.name}").lines()
        return {"traces": sorted({event.get("headers", {}).get("traceparent", "none") for event in events})}

    def http(self, path, method="GET", body=None):
        response = self.broker.client.request(method, path, json.dumps(body) if isinstance(body, dict) else body)
        members = json.loads(response.body or "{}")
        return members if response.status < 300 else {"error": members}

    def forgotten(self):
        wait_until_forgotten(self.broker, self.name)

    def stored(self, texts, topic=None, in_any_order=False):
        response = self.broker.client.get(f"/v1/events/{topic or self.name}?data=base64")
        events = [] if response.status == 404 else response.lines()
        found = [base64.b64decode(event["data_base64"]).decode() for event in events]
        (self.test.assertCountEqual if in_any_order else self.test.assertEqual)(found, texts)

    def new_token(self, allow="admin"):
        """Creates a token and puts it into $file."""
        self.tokens.append(f"{self.name}-{len(self.tokens)}")
        self.write_file(self.cluster.create_token(self.tokens[-1], allow))

    def new_jwt(self, seconds=3600):
        """Puts one into $file. Only a rule with `broker` has a broker that accepts it."""
        self.expires = int(time.time() + seconds * TIME_FACTOR)
        self.jwts.append(jwt.encode({"sub": "ann", "exp": self.expires}, self.test.jwt_secret, "HS256"))
        self.write_file(self.jwts[-1])

    def rotate_key(self):
        """Replaces the broker's secret, and the JWT in $file before that takes effect."""
        broker = self.cluster["n1"]
        self.test.jwt_secret = new_secret()
        Path(broker.extra[broker.extra.index("--jwt-secret-file") + 1]).write_text(self.test.jwt_secret)
        self.new_jwt()
        broker.process.send_signal(signal.SIGHUP)

    def jwt_ends(self):
        """Waits for the last moments of the latest JWT."""
        wait_until(lambda: time.time() > self.expires - 0.1, BOUND_S, "the JWT is about to expire", 0.02)

    def write_file(self, token):
        new = self.file.with_suffix(".new")
        new.write_text(token + "\n")
        new.replace(self.file)

    def empty_file(self):
        self.file.write_text("")

    def revoke(self, token):
        return self.http(f"/v1/tokens/{self.tokens[token]}", "DELETE")
