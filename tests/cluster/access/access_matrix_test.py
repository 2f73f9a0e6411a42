#!/usr/bin/env python3
"""Who gets which answer: each route, WebSocket frame and command of `weir`, asked by everybody
(docs/api/access.md#rights; FAULTS 104-107, 109, 112-114, 116, 117, 119). One broker serves all tests."""

import base64
import contextlib
import io
import json
import os
import re
import subprocess
import sys
import time
import unittest
from pathlib import Path
from urllib.parse import quote

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import BrokerClient, Stream, bearer, send_raw, status_of
from cluster import TIME_FACTOR, Cluster, binary, wait_until
from peer_frames import FORWARD, HELLO, RAFT, frame
from secrets_in_output import MARK, new_token
from websocket_client import WebSocket

ROOT = Path(__file__).resolve().parents[3]
from route_list import routes_of_the_broker  # noqa: E402  (the path comes first)

# The columns of the tables, and what the token of each caller allows. Of those without rights, nobody sends no token,
# wrong sends one with another secret, and removed one that was an admin's.
CALLERS = {
    "nobody": [],
    "wrong": [],
    "removed": [],
    "elsewhere": ["pub:elsewhere/**"],
    "reader": ["sub:orders/*"],
    "worker": ["group:billing-*"],
    "admin": ["admin"],
    "oneself": ["pub-self:orders/*"],
}

# Whatever is called `there` exists. What a caller may not do is also tried with `ghost`, which does not exist, and must
# be refused in the same words.
ROUTES = """
                                               nobody  wrong  removed  elsewhere  reader  worker  admin  oneself
POST   /v1/events/orders/there                 401     401    401      403        403     403     201    201
POST   /v1/events/orders/there?delay=1h        401     401    401      403        403     403     202    202
GET    /v1/events/orders/there?limit=1         401     401    401      403        200     403     200    403
HEAD   /v1/events/orders/there                 401     401    401      403        200     403     200    403
GET    /v1/events?topic=orders/there&limit=1   401     401    401      403        200     403     200    403
HEAD   /v1/events?topic=orders/there           401     401    401      403        200     403     200    403
DELETE /v1/events/orders/there?key=none        401     401    401      403        403     403     200    403
DELETE /v1/keys/orders/there?key=k             401     401    401      403        403     403     201    403
GET    /v1/keys/orders/there                   401     401    401      403        200     403     200    403
GET    /v1/standby/orders/there                401     401    401      403        200     403     200    403
GET    /v1/defaults                            401     401    401      200        200     200     200    200
HEAD   /v1/defaults                            401     401    401      200        200     200     200    200
PUT    /v1/topics/there/*                      401     401    401      403        403     403     201    403
GET    /v1/ids/orders/there?id=first           401     401    401      403        200     403     200    403
PUT    /v1/ids/orders/there?id=claimed         401     401    401      403        403     403     201    403
DELETE /v1/ids/orders/there?id=free&owner=w    401     401    401      403        403     403     200    403
DELETE /v1/ids/orders/there?id=free            401     401    401      403        403     403     200    200
POST   /v1/batch                               401     401    401      403        403     403     201    201
POST   /v1/batch?delay=1h                      401     401    401      403        403     403     202    202
POST   /v1/batch?atomic=false                  401     401    401      200        200     200     200    200
POST   /v1/events/orders/there?atomic=false    401     401    401      403        403     403     201    201
GET    /v1/topics                              401     401    401      200        200     200     200    200
HEAD   /v1/topics                              401     401    401      200        200     200     200    200
GET    /v1/topics/orders/there                 401     401    401      403        200     403     200    403
HEAD   /v1/topics/orders/there                 401     401    401      403        200     403     200    403
PUT    /v1/topics/orders/there                 401     401    401      403        403     403     200    403
PATCH  /v1/topics/orders/there                 401     401    401      403        403     403     200    403
DELETE /v1/topics/orders/there                 401     401    401      403        403     403     200    403
DELETE /v1/topics?match=orders/there           401     401    401      403        403     403     200    403
GET    /v1/delayed/orders/there                401     401    401      403        200     403     200    403
GET    /v1/usage/orders/there                  401     401    401      403        404     403     404    403
GET    /v1/transactions                        401     401    401      200        200     200     200    200
GET    /v1/transaction?id=billing-there        401     401    401      403        403     403     404    403
DELETE /v1/transaction?id=billing-there        401     401    401      403        403     403     404    403
GET    /v1/groups                              401     401    401      200        200     200     200    200
HEAD   /v1/groups                              401     401    401      200        200     200     200    200
GET    /v1/groups/billing-there                401     401    401      403        403     200     200    403
HEAD   /v1/groups/billing-there                401     401    401      403        403     200     200    403
PUT    /v1/groups/billing-there                401     401    401      403        403     403     200    403
POST   /v1/groups/billing-there/claim          401     401    401      403        403     200     200    403
POST   /v1/groups/billing-there/commit         401     401    401      403        403     200     200    403
POST   /v1/groups/billing-there/renew          401     401    401      403        403     409     409    403
POST   /v1/groups/billing-there/nack           401     401    401      403        403     409     409    403
POST   /v1/groups/billing-there/replay         401     401    401      403        403     409     409    403
POST   /v1/groups/billing-there/waiting        401     401    401      403        403     409     409    403
DELETE /v1/groups/billing-there                401     401    401      403        403     200     200    403
GET    /v1/cluster                             401     401    401      200        200     200     200    200
HEAD   /v1/cluster                             401     401    401      200        200     200     200    200
POST   /v1/cluster/members                     401     401    401      403        403     403     503    403
DELETE /v1/cluster/members/there               401     401    401      403        403     403     404    403
POST   /v1/cluster/transfer                    401     401    401      403        403     403     202    403
POST   /v1/cluster/verify                      401     401    401      403        403     403     200    403
POST   /v1/cluster/purge?timeout=1ms            401     401    401      403        403     403     200    403
POST   /v1/cluster/packs/7/give-up             401     401    401      403        403     403     409    403
POST   /v1/cluster/drain                       401     401    401      403        403     403     409    403
DELETE /v1/cluster/drain                       401     401    401      403        403     403     200    403
GET    /v1/raft/log                            401     401    401      403        403     403     200    403
HEAD   /v1/raft/log                            401     401    401      403        403     403     200    403
GET    /v1/raft/watch?since=?                  401     401    401      403        403     403     400    403
GET    /v1/backup                              401     401    401      403        403     403     200    403
GET    /v1/tokens                              401     401    401      403        403     403     200    403
HEAD   /v1/tokens                              401     401    401      403        403     403     200    403
PUT    /v1/tokens/there                        401     401    401      403        403     403     200    403
DELETE /v1/tokens/there                        401     401    401      403        403     403     204    403
GET    /v1/revocations                         401     401    401      403        403     403     200    403
PUT    /v1/revocations?subject=there           401     401    401      403        403     403     201    403
DELETE /v1/revocations?subject=there           401     401    401      403        403     403     204    403
GET    /v1/connections                         401     401    401      403        403     403     200    403
DELETE /v1/connections/there-7                 401     401    401      403        403     403     404    403
GET    /v1/session                             401     401    401      200        200     200     200    200
POST   /v1/session                             401     401    401      204        204     204     204    204
DELETE /v1/session                             204     204    204      204        204     204     204    204
GET    /v1/ws                                  426     426    426      426        426     426     426    426
GET    /v1/schema/client.fbs                   200     200    200      200        200     200     200    200
HEAD   /v1/schema/client.fbs                   200     200    200      200        200     200     200    200
GET    /openapi.json                           200     200    200      200        200     200     200    200
HEAD   /openapi.json                           200     200    200      200        200     200     200    200
GET    /asyncapi.json                          200     200    200      200        200     200     200    200
HEAD   /asyncapi.json                          200     200    200      200        200     200     200    200
GET    /readyz                                 200     401    401      403        403     403     200    403
HEAD   /readyz                                 200     401    401      403        403     403     200    403
GET    /metrics                                401     401    401      403        403     403     200    403
HEAD   /metrics                                401     401    401      403        403     403     200    403
GET    /healthz                                200     200    200      200        200     200     200    200
HEAD   /healthz                                200     200    200      200        200     200     200    200
GET    /                                       302     302    302      302        302     302     302    302
HEAD   /                                       302     302    302      302        302     302     302    302
GET    /ui/                                    200     200    200      200        200     200     200    200
HEAD   /ui/                                    200     200    200      200        200     200     200    200
GET    /ui/playground.json                     401     401    401      200        200     200     200    200
HEAD   /ui/playground.json                     401     401    401      200        200     200     200    200
"""
BODIES = {
    "POST /v1/events/orders/there": MARK,
    "POST /v1/events/orders/there?delay=1h": MARK,
    "POST /v1/batch": '{"publish":[{"topic":"orders/there","data":1}]}',
    "POST /v1/batch?delay=1h": '{"publish":[{"topic":"orders/there","data":1}]}',
    "POST /v1/batch?atomic=false": '{"publish":[{"topic":"orders/there","data":1}]}',
    "PATCH /v1/topics/orders/there": '{"dedup":"retained"}',
    "PUT /v1/groups/billing-there": '{"pattern":"orders/there"}',
    "POST /v1/groups/billing-there/commit": '{"cursor":"CURSOR"}',
    "POST /v1/groups/billing-there/renew": '{"lease":"L9999"}',
    "POST /v1/groups/billing-there/nack": '{"lease":"L9999"}',
    "POST /v1/groups/billing-there/waiting": '{"cursor":"CURSOR","action":"skip"}',
    "POST /v1/cluster/members": '{"node":"there"}',
    "PUT /v1/revocations?subject=there": '{"for":"1h"}',
    "PUT /v1/tokens/there": json.dumps({"allow": ["metrics"], "digest": "1" * 64}),
}

# The status of the problem that the broker answers, or the code with which it then closes the connection. 401: there is
# no connection. 404: this connection has no subscription 1.
FRAMES = """
         nobody  wrong  removed  elsewhere  reader  worker  admin  oneself
sub      1008    401    401      403        ok      403     ok     403
credit   1008    401    401      404        404     404     404    404
unsub    1008    401    401      404        404     404     404    404
pub      1008    401    401      403        403     403     ok     ok
batch    1008    401    401      403        403     403     ok     ok
claim    1008    401    401      403        403     ok      ok     403
commit   1008    401    401      403        403     ok      ok     403
renew    1008    401    401      403        403     409     409    403
nack     1008    401    401      403        403     409     409    403
ping     1008    401    401      ok         ok      ok      ok     ok
auth     ok      401    401      ok         ok      ok      ok     ok
"""
MESSAGES = {
    "sub": {"sid": 1, "topic": "orders/there"},
    "credit": {"sid": 1, "n": 1},
    "unsub": {"sid": 1},
    "ping": {"rid": 1},
    "pub": {"rid": 1, "topic": "orders/there", "data": MARK},
    "batch": {"rid": 1, "publish": [{"topic": "orders/there", "data": MARK}]},
    "claim": {"rid": 1, "group": "billing-there"},
    "commit": {"rid": 1, "group": "billing-there", "cursor": "CURSOR"},
    "renew": {"rid": 1, "group": "billing-there", "lease": "L9999"},
    "nack": {"rid": 1, "group": "billing-there", "lease": "L9999"},
    "auth": {"rid": 1, "token": "TOKEN"},
}

# 401 and 403 are what a command says of its token; otherwise this is its exit code.
COMMANDS = """
                                                  nobody  wrong  removed  elsewhere  reader  worker  admin  oneself
pub orders/there x                                401     401    401      403        403     403     0      0
sub orders/there --from earliest --count 1        401     401    401      403        0       403     0      403
get orders/there OFFSET                           401     401    401      403        0       403     0      403
id orders/there first                             401     401    401      403        0       403     0      403
id orders/there free --cancel                     401     401    401      403        403     403     1      1
pub orders/there x --delay 1h                     401     401    401      403        403     403     0      0
key rm orders/there k                             401     401    401      403        403     403     0      403
key get orders/there k                            401     401    401      403        1       403     1      403
event rm orders/there --key none                  401     401    401      403        403     403     0      403
topic defaults                                    401     401    401      0          0       0       0      0
topic create there/** --compact                   401     401    401      403        403     403     0      403
topic ls                                          401     401    401      0          0       0       0      0
topic create orders/there                         401     401    401      403        403     403     0      403
topic info orders/there                           401     401    401      403        0       403     0      403
topic set orders/there --dedup retained           401     401    401      403        403     403     0      403
topic usage orders/there                          401     401    401      403        1       403     1      403
topic delayed orders/there                        401     401    401      403        0       403     0      403
topic rm orders/there                             401     401    401      403        403     403     0      403
group ls                                          401     401    401      0          0       0       0      0
group info billing-there                          401     401    401      403        403     0       0      403
group seek billing-there earliest                 401     401    401      403        403     0       0      403
group set billing-there --no-dead-letter          401     401    401      403        403     0       0      403
group replay billing-there                        401     401    401      403        403     1       1      403
group retry billing-there CURSOR                  401     401    401      403        403     1       1      403
group dead-letter billing-there CURSOR            401     401    401      403        403     1       1      403
group skip billing-there CURSOR                   401     401    401      403        403     1       1      403
group rm billing-there                            401     401    401      403        403     0       0      403
txn ls                                            401     401    401      0          0       0       0      0
txn show billing-there                            401     401    401      403        403     403     1      403
txn abort billing-there                           401     401    401      403        403     403     1      403
cluster status                                    401     401    401      0          0       0       0      0
cluster add there --timeout 0.1                   401     401    401      403        403     403     1      403
cluster promote there                             401     401    401      403        403     403     1      403
cluster remove there                              401     401    401      403        403     403     1      403
cluster transfer --timeout 0.1                    401     401    401      403        403     403     1      403
cluster drain --end                               401     401    401      403        403     403     0      403
cluster verify                                    401     401    401      403        403     403     0      403
purge                                             401     401    401      403        403     403     0      403
give-up 7                                         401     401    401      403        403     403     1      403
raft log                                          401     401    401      403        403     403     0      403
raft watch --since never                          401     401    401      403        403     403     1      403
backup -                                          401     401    401      403        403     403     0      403
apply --print                                     401     401    401      0          0       0       0      0
token ls                                          401     401    401      403        403     403     0      403
token create there --allow metrics                401     401    401      403        403     403     1      403
token create there --allow metrics --in-url       401     401    401      403        403     403     1      403
token rm there                                    401     401    401      403        403     403     0      403
revocation add there --for 1h                     401     401    401      403        403     403     0      403
revocation ls                                     401     401    401      403        403     403     0      403
revocation rm there                               401     401    401      403        403     403     0      403
connection ls                                     401     401    401      403        403     403     0      403
connection close there-7                          401     401    401      403        403     403     1      403
bench pub --events 1 --warm-up 0                  401     401    401      403        403     403     0      403
bench sub --events 1                              401     401    401      403        403     403     0      403
bench group --events 1 --workers 1                401     401    401      403        403     403     0      403
bench e2e --events 1 --warm-up 0                  401     401    401      403        403     403     0      403
bench fanout --events 1 --warm-up 0 --readers 1   401     401    401      403        403     403     0      403
"""
# These ask no broker, need no token (health), or say themselves what a token lacks (doctor).
LOCAL_COMMANDS = {"serve", "restore", "recover", "storage check", "storage dump", "config show", "config reference"}
LOCAL_COMMANDS |= {"secret create", "certificate create", "dev kill", "version", "doctor", "health", "completion"}
LOCAL_COMMANDS |= {"token generate", "token sign"}
# It needs two clusters, with a token for each: mirror_test.py checks its rights.
TESTED_ELSEWHERE = {"mirror"}
# It runs until it is stopped: push_test.py checks its rights.
TESTED_ELSEWHERE |= {"push"}


# Paths that look open, or like none, and mean /v1/tokens to whoever cleans them up (FAULTS 105).
AROUND = r"""
/./v1/tokens //v1/tokens /v1//tokens /v1/tokens/ /v1/tokens;a=b /V1/TOKENS /v1/%74okens /v1%2ftokens v1/tokens
/healthz/../v1/tokens /healthz/%2e%2e/v1/tokens /healthz%2f..%2fv1/tokens /healthz;/v1/tokens /healthz/ /healthz%00
/ui/../v1/tokens /ui/..%2fv1/tokens http://localhost/v1/tokens http://localhost/healthz/../v1/tokens
"""

# After these, something is no longer there, or no longer free.
TAKING = re.compile(r"DELETE|POST .*/claim|claim$|\w+ rm ")


def rows(table):
    """(what is asked, {caller: the expected answer}) of each row."""
    heading, *lines = table.strip().split("\n")
    assert heading.split() == list(CALLERS), heading
    for line in lines:
        words = line.split()
        yield " ".join(words[: -len(CALLERS)]), dict(zip(CALLERS, words[-len(CALLERS) :]))


def known_frames():
    """The values of `op` that the broker takes."""
    return set(re.findall(r'^    \{"([a-z]+)",', (ROOT / "broker/http/websocket/ws_message.cpp").read_text(), re.M))


def known_commands(*parents):
    """All commands of `weir` that have none below them, as it lists them itself."""
    said = subprocess.run(
        [binary(), *parents, "--help"], capture_output=True, text=True, timeout=20, check=False
    ).stdout
    lists = re.findall(r"^(?:Subcommands|Commands for .*):\n((?:  .*\n)+)", said, re.M)
    below = re.findall(r"^  ([a-z]+) ", "".join(lists), re.M)
    return set().union(*(known_commands(*parents, name) for name in below)) if below else {" ".join(parents)}


class AccessMatrix(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, start=False))
        cls.broker = cls.cluster.brokers[0]
        cls.broker.extra = ["--log-level", "debug"]
        cls.cluster.start_all()
        cls.cluster.wait_for_leader()
        cls.tokens = {"nobody": None, "wrong": new_token("admin"), "admin": cls.cluster.create_token("admin", "admin")}
        cls.cluster.show_token(cls.tokens["admin"])
        cls.tokens["removed"] = cls.cluster.create_token("removed", "admin")
        assert cls.broker.client.request("DELETE", "/v1/tokens/removed").status == 204
        for name in ("elsewhere", "reader", "worker", "oneself"):
            cls.tokens[name] = cls.cluster.create_token(name, *CALLERS[name])
        cls.clients = {name: BrokerClient(cls.broker.http_port, token=token) for name, token in cls.tokens.items()}
        cls.addClassCleanup(lambda: [client.close() for client in cls.clients.values()])

    def setUp(self):
        self.make_everything()

    def make_everything(self):
        """Makes whatever is called `there`. Nobody holds a lease of the group."""
        admin = self.clients["admin"]
        stored = admin.publish("orders/there", MARK, "first")
        group = admin.request("PUT", "/v1/groups/billing-there", '{"pattern":"orders/there","cursor":"earliest"}')
        token = admin.request("PUT", "/v1/tokens/there", BODIES["PUT /v1/tokens/there"])
        for answer in (stored, group, token):
            self.assertIn(answer.status, (200, 201), repr(answer))
        self.offset, self.cursor = stored.json()["offset"], stored.json()["cursor"]

    def text(self, template, name="there"):
        """Puts into a cell of a table what differs from run to run, and perhaps another name for `there`."""
        values = {"there": name, "OFFSET": self.offset, "CURSOR": self.cursor, "TOKEN": self.tokens["reader"]}
        return re.sub("|".join(values), lambda word: str(values[word[0]]), template)

    def check(self, table, ask, tries_ghost=True):
        """`ask(caller, asked, name)` returns the answer as the table has it, and all that the caller sees of it."""
        for asked, expected in rows(table):
            for caller, answer in expected.items():
                with self.subTest(asked=asked, caller=caller):
                    actual, seen = ask(caller, asked, "there")
                    self.assertEqual(actual, answer, seen)
                    if answer in ("401", "403", "1008") and tries_ghost:
                        status, seen_of_ghost = ask(caller, asked, "ghost")
                        self.assertEqual((status, seen_of_ghost.replace("ghost", "there")), (actual, seen))
                    elif TAKING.match(asked):
                        self.make_everything()

    def test_routes(self):  # FAULTS 107, 116
        def ask(caller, asked, name):
            method, path = asked.split()
            body = self.text(BODIES.get(f"{method} {path}", ""), name)
            answer = self.clients[caller].request(method, self.text(path, name), body or None)
            headers = {name: value for name, value in answer.headers.items() if name != "date"}
            return str(answer.status), f"{headers} {answer.body[:1000].decode(errors='replace')}"

        self.check(ROUTES, ask)

    def test_each_event_of_a_non_atomic_batch_needs_its_own_right(self):  # FAULTS 107, 116
        used = {"id": "first", "data": "other"}
        events = [{"topic": topic, **used} for topic in ("orders/there", "elsewhere/batch", "orders/ghost")]
        response = self.clients["elsewhere"].request("POST", "/v1/batch?atomic=false", json.dumps({"publish": events}))
        there, allowed, ghost = response.json()["results"]
        self.assertEqual((there["problem"]["status"], allowed["offset"]), (403, 0))
        self.assertEqual(str(ghost).replace("ghost", "there"), str(there))
        self.assertEqual(self.clients["admin"].get("/v1/topics/orders/ghost").status, 404)

    def test_a_delayed_event_needs_the_right_to_publish_to_be_scheduled_or_cancelled(self):  # FAULTS 107
        mine, theirs = "elsewhere/later", "orders/there"
        client = self.clients["elsewhere"]
        self.assertEqual(self.clients["admin"].publish(theirs, "x", "later", delay="1h").status, 202)
        events = [{"topic": topic, "id": "later", "data": 1, "delay": "1h"} for topic in (mine, theirs)]
        body = json.dumps({"publish": events})
        self.assertEqual(client.request("POST", "/v1/batch", body).status, 403)
        allowed, refused = client.request("POST", "/v1/batch?atomic=false", body).json()["results"]
        self.assertEqual((allowed["state"], allowed["duplicate"]), ("scheduled", False))
        self.assertEqual(refused["problem"]["status"], 403)
        with WebSocket(self.broker.http_port, headers=bearer(self.tokens["elsewhere"])) as socket:
            socket.send_json({"op": "pub", "rid": 1, **events[1]})
            self.assertEqual(socket.next_json()["problem"]["status"], 403)
        for caller in ("elsewhere", "reader", "worker"):
            self.assertEqual(self.clients[caller].request("DELETE", f"/v1/ids/{theirs}?id=later").status, 403)
        self.assertEqual(self.clients["reader"].find_id(theirs, "later").json()["state"], "scheduled")
        self.assertEqual(client.request("DELETE", f"/v1/ids/{mine}?id=later").json()["state"], "cancelled")

    def test_a_claim_frame_that_names_topics_needs_the_right_to_read_them(self):  # FAULTS 107
        with WebSocket(self.broker.http_port, headers=bearer(self.tokens["worker"])) as socket:
            socket.send_json({"op": "claim", "rid": 1, "group": "billing-new", "topic": "orders/there"})
            self.assertEqual(socket.next_json()["problem"]["status"], 403)
        self.assertEqual(self.clients["admin"].get("/v1/groups/billing-new").status, 404)

    def test_frames(self):  # FAULTS 106, 107
        def ask(caller, op, name):
            with WebSocket(self.broker.http_port, headers=bearer(self.tokens[caller])) as socket:
                if socket.status != 101:
                    return str(socket.status), ""
                socket.send_json(json.loads(self.text(json.dumps({"op": op, **MESSAGES[op]}), name)))
                answer = socket.next_json()
                if answer["op"] != "error":
                    return "ok", str(answer)
                status = answer["problem"]["status"]
                return str(socket.close_code() if status == 401 else status), str(answer)

        self.check(FRAMES, ask)

    def test_commands(self):  # FAULTS 107, 116
        surroundings = {name: value for name, value in os.environ.items() if not name.startswith("WEIR_")}
        surroundings["WEIR_SERVER"] = self.broker.http_address

        def ask(caller, asked, name):
            token = {"WEIR_TOKEN": self.tokens[caller]} if self.tokens[caller] else {}
            ran = subprocess.run(
                [binary(), *self.text(asked, name).split()],
                env={**surroundings, **token},
                stdin=subprocess.DEVNULL,
                capture_output=True,
                timeout=60 * TIME_FACTOR,
                check=False,
            )
            said = ran.stderr.decode()
            self.assertFalse(any(shown in said for shown in token.values()), "an error shows the token (FAULTS 113)")
            refusals = {"401": "show a valid token", "403": "does not allow|only as itself"}
            for status, words in refusals.items():
                if re.search(words, said):
                    self.assertEqual(ran.returncode, 1, said)
                    return status, said
            return str(ran.returncode), said

        self.check(COMMANDS, ask, tries_ghost=False)  # test_routes does

    def test_the_tables_have_a_row_for_everything(self):
        asked = {asked.partition("?")[0] for asked, _ in rows(ROUTES)}
        for path, methods in routes_of_the_broker().items():
            pattern = re.escape(path).replace(r"\{\}", ".*")
            for method in methods:
                self.assertTrue(any(re.fullmatch(f"{method} {pattern}", row) for row in asked), f"{method} {path}")
        self.assertEqual({op for op, _ in rows(FRAMES)}, known_frames())
        commands = [f"{asked} " for asked, _ in rows(COMMANDS)]
        for command in known_commands() - LOCAL_COMMANDS - TESTED_ELSEWHERE:
            self.assertTrue(any(row.startswith(f"{command} ") for row in commands), f"weir {command}")

    def test_a_token_is_the_password_of_basic_authentication(self):
        for name, token in self.tokens.items():
            basic = base64.b64encode(f"anybody:{token}".encode()).decode()
            as_password, as_bearer = (
                self.clients["nobody"].get("/v1/tokens", headers={"Authorization": value}).status
                for value in (f"Basic {basic}", f"Bearer {token}")
            )
            self.assertEqual(as_password, as_bearer, name)
            self.assertEqual(as_password == 200, name == "admin", name)

    def test_what_is_almost_a_token_is_none(self):  # FAULTS 104
        token = self.tokens["admin"]
        secret = token.removeprefix("weir_admin_")
        basic = base64.b64encode(f"admin:{token[:-1]}".encode()).decode()
        almost = [token[:-1], f"{token}A", token.upper(), token.swapcase(), f"weir_root_{secret}", secret, "", "weir_"]
        almost += [f"{token} {token}", f"{token}, Bearer {token}", f'"{token}"']
        for value in ["", "Bearer", token, f"Basic {basic}", f"Token {token}", *(f"Bearer {text}" for text in almost)]:
            answer = self.clients["nobody"].get("/v1/tokens", headers={"Authorization": value})
            self.assertEqual(answer.status, 401, value)
            self.assertNotIn(secret[:20], repr((answer.headers, answer.body)), "errors repeat no secret (FAULTS 113)")
        header = f"Authorization: Bearer {token}"
        for line in (f"{header}\0", f"Authorization: Bearer x\r\n{header}", f"{header}\r\n{header}"):
            self.check_nothing_is_told(f"GET /v1/tokens HTTP/1.1\r\nHost: localhost\r\n{line}\r\n\r\n")
        for query in (f"token={token}", f"access_token={token}"):
            self.check_nothing_is_told(f"GET /v1/tokens?{query} HTTP/1.1\r\nHost: localhost\r\n\r\n")

    def test_no_spelling_of_a_path_leads_around_the_tokens(self):  # FAULTS 105
        for path in AROUND.split():
            self.check_nothing_is_told(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n")

    def check_nothing_is_told(self, request):
        answer, _ = send_raw(
            self.broker.http_port, request.replace("\r\n\r\n", "\r\nConnection: close\r\n\r\n").encode()
        )
        self.assertIn(status_of(answer), (400, 401, 404), request)
        self.assertNotIn(b'"tokens"', answer, request)

    def test_a_peer_finds_no_peer_at_the_port_of_clients(self):  # FAULTS 109
        for kind in (HELLO, RAFT, FORWARD):
            answer, closed = send_raw(self.broker.http_port, frame(kind, b"x" * 64))
            self.assertEqual((status_of(answer), closed), (400, True), answer)

    def test_a_captured_publish_changes_nothing_when_it_is_sent_again(self):  # FAULTS 112
        lines = ["POST /v1/events/orders/there?id=captured HTTP/1.1", "Host: localhost", "Content-Length: 1"]
        lines += [f"Authorization: Bearer {self.tokens['admin']}", "Connection: close", "", "1"]
        answers = [send_raw(self.broker.http_port, "\r\n".join(lines).encode())[0] for _ in range(3)]
        self.assertEqual([status_of(answer) for answer in answers], [201, 200, 200])

    def test_a_right_ends_where_its_pattern_ends(self):  # FAULTS 107
        self.assertEqual(self.clients["admin"].publish("b/there", "x").status, 201)
        token = self.cluster.create_token("narrow", "pub:a", "sub:b/*")
        with contextlib.closing(BrokerClient(self.broker.http_port, token=token)) as client:
            self.assertEqual(client.publish("a", "x").status, 201)
            for topic in ("ab", "A", "a/b", "b", "b/there"):
                self.assertEqual(client.publish(topic, "x").status, 403, topic)
            for status, patterns in {200: "b/there b/* b/%2B", 403: "a b bb/a b/** b/a/c */there **"}.items():
                for pattern in patterns.split():
                    self.assertEqual(client.get(f"/v1/events?topic={pattern}&limit=1").status, status, pattern)
            both = client.get("/v1/events?topic=b/there&topic=orders/there&limit=1")
            self.assertEqual(both.status, 403, "one of two topics is not allowed")

    def test_a_websocket_without_a_token_hears_nothing_and_soon_ends(self):  # FAULTS 106
        path = "/v1/events/orders/there?from=earliest"
        too_long = {"op": "auth", "token": "x" * 4096}
        for first in (None, too_long, {"op": "ping"}):
            with self.subTest(first=first), WebSocket(self.broker.http_port, path) as socket:
                if first:
                    socket.send_json(first)
                began = time.monotonic()
                self.assertEqual(socket.next_json()["problem"]["status"], 401)
                self.assertEqual(socket.close_code(), 1008)
                self.assertLess(time.monotonic() - began, 10 * TIME_FACTOR)

    def test_what_is_open_ends_with_its_token(self):  # FAULTS 117
        body = json.dumps({"allow": ["sub:orders/*"], "expires": "2s"})
        made = self.clients["admin"].request("PUT", "/v1/tokens/short", body)
        headers = bearer(made.json()["token"])
        path = "/v1/events/orders/there?from=earliest&follow=1"
        with Stream(self.broker.http_port, path, headers=headers) as stream:
            with WebSocket(self.broker.http_port, headers=headers) as socket:
                self.assertEqual(stream.next_event()["data"], MARK)
                ending = next(data for name, data in iter(stream.next_message, None) if name != "caught-up")
                problems = [ending, socket.next_json()["problem"]]
                self.assertEqual(socket.close_code(), 1008)
        with WebSocket(self.broker.http_port) as socket:
            socket.send_json({"op": "auth", "token": made.json()["token"]})
            problems.append(socket.next_json()["problem"])
        refused = self.clients["nobody"].get("/v1/topics", headers=headers)
        expires = made.json()["expires"]
        for problem in [*problems, refused.json()]:
            self.assertEqual((problem["status"], problem["error"], problem["expired"]), (401, "invalid_token", expires))
        challenge = f'Bearer realm="weir", error="invalid_token", error_description="the token expired at {expires}"'
        self.assertEqual(refused.headers["www-authenticate"], challenge)
        guessed = self.clients["nobody"].get("/v1/topics", headers=bearer(new_token("short")))
        self.assertEqual(guessed.body, self.clients["wrong"].get("/v1/topics").body, "only its owner learns of its end")

    def test_a_refusal_says_what_is_wrong_with_the_token(self):
        errors = {"nobody": None, "wrong": "invalid_token", "removed": "invalid_token", "reader": "insufficient_scope"}
        for caller, error in errors.items():
            refused = self.clients[caller].get("/v1/tokens")
            challenge = 'Bearer realm="weir"' + (f', error="{error}"' if error else "")
            self.assertEqual((refused.headers["www-authenticate"], refused.json().get("error")), (challenge, error))
        with WebSocket(self.broker.http_port, headers=bearer(self.tokens["wrong"])) as socket:
            self.assertIn(b'error="invalid_token"', socket.head)

    def test_nobody_makes_the_metrics_grow(self):  # FAULTS 119
        def names():
            text = self.clients["admin"].get("/metrics").body.decode()
            series = (line.rpartition(" ")[0] for line in text.splitlines() if not line.startswith("#"))
            # The busiest topics change, and their number must not.
            return sorted(re.sub(r'^(weir_topic_\w+)\{topic="[^"]*"\}$', r"\1", one) for one in series)

        def count_everything(word):
            publish = [{"topic": f"{word}/{number}", "data": 1} for number in range(200)]
            self.assertEqual(
                self.clients["admin"].request("POST", "/v1/batch", json.dumps({"publish": publish})).status, 201
            )
            for caller, client in self.clients.items():
                for path in (f"/v1/events/{word}", f"/{word}", f"/v1/{word}", f"/v1/groups/{word}"):
                    client.get(path, headers={"User-Agent": word, "Origin": f"http://{word}"})

        for word in ("first", "second"):
            count_everything(word)
            before = names()
        count_everything("third")
        self.assertEqual(names(), before)

    def test_nobody_writes_lines_into_the_log(self):  # FAULTS 114
        admin = self.clients["admin"]
        self.assertEqual(admin.request("PATCH", "/v1/topics/orders/there", '{"dedup":\r\n"retained"\n}').status, 200)
        for path in ("/v1/topics/a%0aforged", "/v1/topics/a%1b%5b31m", "/a%0d%0aforged"):
            self.assertIn(admin.request("PUT", path).status, (400, 404))
        for event_id in ("a\r\nforged", "\x1b[31m"):
            headers = {"User-Agent": "x\x1b[31m", "Content-Type": "text/plain"}
            admin.request("POST", f"/v1/events/orders/there?id={quote(event_id)}", "x", headers)
        wait_until(lambda: "PATCH /v1/topics/orders/there" in self.broker.log_text(), 10, "the change is in the log")
        self.assertNotRegex(self.broker.log_text(), r'(?m)^(forged|"retained"|\}|\r)|\x1b')


class Digest(unittest.TestCase):
    def test_one_that_no_token_has_is_refused(self):
        """In the log, a digest of zeros stands for none. An entry with one would stop every member for good."""
        with Cluster(1) as cluster:
            cluster.show_token(cluster.create_token("admin", "admin"))
            broker = cluster.brokers[0]
            body = json.dumps({"allow": ["metrics"], "digest": "0" * 64})
            answer = broker.client.request("PUT", "/v1/tokens/nobody", body)
            self.assertEqual(answer.status, 400, repr(answer))
            broker.restart()
            cluster.wait_for_leader()


class Canary(unittest.TestCase):
    def test_a_secret_in_a_log_fails_the_test(self):  # FAULTS 113
        def say(cluster, text):
            cluster.brokers[0].log.write_text(f"info msg=started\ninfo msg={text}\n")

        own = "a-secret-that-only-the-brokers-know"
        made_by_weir = "weir_ops_kJ3vR8wPq1zX5nT7bY2mC4dF6gH9sL0aEuIoWxQpVtN"
        for said in (MARK, own, made_by_weir, new_token("ops"), None):
            with self.subTest(said=said):
                cluster = Cluster(1, start=False)
                file = cluster.folder / "members.secret"
                file.write_text(f"{own}\n")
                cluster.brokers[0].extra = ["--raft-secret-file", str(file)]
                say(cluster, said or "weir_http_connections_refused_total weir_NAME_SECRET")
                with contextlib.redirect_stderr(io.StringIO()):
                    if said:
                        self.assertRaisesRegex(
                            AssertionError, "the log of n1 shows", cluster.__exit__, None, None, None
                        )
                    else:
                        cluster.__exit__(None, None, None)


if __name__ == "__main__":
    unittest.main()
