#!/usr/bin/env python3
"""Each row of the tables of the API's pages is shown by real requests. They are in api_rows.txt, which explains them.
All of them, and their responses, must also be as /openapi.json and /asyncapi.json describe."""

import contextlib
import json
import re
import shlex
import sys
import time
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path.insert(0, str(ROOT / "tests/support"))
from api_contract import Contract  # noqa: E402  (the path comes first)
from broker_client import Answer, BrokerClient, Stream, Unreachable, bearer, send_raw  # noqa: E402
from bucket_case import NO_CACHES, BucketCase  # noqa: E402
from cluster import TIME_FACTOR, Cluster, wait_until  # noqa: E402
from manual import api_pages  # noqa: E402
from s3_stand_in import StandIn  # noqa: E402
from transacting import open_transaction, with_kafka  # noqa: E402
from websocket_client import BINARY, CLOSE, PING, PONG, TEXT, Closed, WebSocket, frame  # noqa: E402

PAGE = "\n".join(api_pages())
METHODS = {"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "BREW"}
BOUND_S = 10
CONTRACTS = {}  # by the part of api_rows.txt that has run


def rows_of_the_page():
    """(heading, row) of each row of each table, but for the list of pages under the first heading, and for the names
    of limits, which manual_test.py compares with the broker's table."""
    for text in re.split(r"^#+ ", PAGE, flags=re.M)[2:]:
        if text.startswith("When a limit is reached\n"):
            continue
        for table in re.findall(r"(?:^\|.*\n)+", text, re.M):
            for row in table.splitlines()[2:]:
                yield text.partition("\n")[0], row


def parts():
    """{part: [(heading, beginning of the row, [(line number, step)])]}"""
    found = {}
    for number, line in enumerate((HERE / "api_rows.txt").read_text().splitlines(), 1):
        if line.startswith("# "):
            rows = found.setdefault(line[2:], [])
        elif line.startswith("## "):
            heading = line[3:]
        elif line.startswith("|"):
            rows.append((heading, line, []))
        elif line and found:
            rows[-1][2].append((number, line))
    return found


def repeated(match):
    """`{3*x#,}` is `x0,x1,x2,`."""
    count, text = int(match[1]), match[2]
    return "".join(text.replace("#", str(number)) for number in range(count)) if "#" in text else text * count


class Conversation:
    """Takes one step after the other. Answers give the values for `{name}` in what follows."""

    def __init__(self, cluster, **known):
        self.cluster = cluster
        self.broker = cluster.brokers[0]
        self.known = known
        self.contract = Contract(*(self.broker.client.get(f"/{name}api.json").json() for name in ("open", "async")))
        self.token = known.get("admin")
        self.asked = None
        self.answer = ""
        self.statuses = set()
        self.followed = None  # the path of the last Stream
        self.open = None  # a Stream or a WebSocket

    def close(self):
        if self.open:
            self.open.__exit__()
        self.open = None

    def filled(self, text):
        text = re.sub(r"\{(\d+)\*([^{}]*)\}", repeated, text)
        return re.sub(r"\{([a-z][\w-]*)\}", lambda name: str(self.known[name[1]]), text)

    def step(self, line):
        verb, _, rest = line.partition(" ")
        if verb in METHODS:
            self.asked = (verb, *self.request(rest))
            self.ask()
        elif verb.isdigit():
            self.check(line)
        elif verb == ">":
            self.contract.note_sent(self.filled(rest))
            self.open.send_bytes(frame(TEXT, self.filled(rest).encode()))
        elif verb == "<":
            self.hear(self.filled(rest))
        else:
            getattr(self, f"do_{verb}")(rest)

    def request(self, text):
        """The path, the body and the headers of a request that is written as for curl."""
        path, *words = map(self.filled, shlex.split(text))
        options = list(zip(words[::2], words[1::2], strict=True))
        assert all(name in ("-H", "-d") for name, _ in options), text
        headers = dict(value.split(": ", 1) for name, value in options if name == "-H")
        body = next((value.replace("\\n", "\n").encode() for name, value in options if name == "-d"), None)
        return path, body, bearer(self.token) | headers

    def ask(self):
        with contextlib.closing(BrokerClient(self.broker.http_port)) as client:
            answer = client.request(*self.asked)
        self.contract.check_exchange(*self.asked, answer)
        self.learn(answer.headers)
        if "json" in answer.headers.get("content-type", "") and answer.body:
            self.learn(json.loads(answer.body.partition(b"\n{")[0]))
        head = "".join(f"{name}: {value}\n" for name, value in answer.headers.items())
        self.statuses.add(answer.status)
        self.answer = f"{answer.status} {head}\n{answer.body.decode(errors='replace')}"

    def learn(self, members):
        if isinstance(members, dict):
            self.known |= {name: value for name, value in members.items() if isinstance(value, (str, int))}
            self.learn(next(iter(members.get("connections", [])), None))

    def agrees(self, expected):
        status, _, text = self.filled(expected).partition(" ")
        return self.answer.startswith(status) and has(self.answer, text)

    def check(self, expected):
        assert self.agrees(expected), f"the answer is {self.answer[:1500]}"

    def hear(self, wanted):
        """Waits for a line or message with this text."""
        heard = []
        end = time.monotonic() + BOUND_S * TIME_FACTOR
        while not (heard and has(heard[-1], wanted)):
            assert time.monotonic() < end, f"heard only {heard}"
            try:
                heard.append(self.next_message())
            except (Closed, OSError, Unreachable) as error:
                raise AssertionError(f"{error!r} after {heard}") from error

    def next_message(self):
        if isinstance(self.open, Stream):
            line = self.open.line()
            if self.open.response.getheader("Content-Type") == "application/x-ndjson":
                self.contract.check_line(self.followed, line)
            return line.decode()
        opcode, data = self.open.next_frame()
        if opcode == TEXT:
            self.contract.check_received(data)
        if opcode == PING:
            self.open.send_bytes(frame(PONG, data))
        if opcode == CLOSE:
            return f"closed {int.from_bytes(data[:2], 'big')}"
        return data.decode(errors="replace")

    def do_soon(self, expected):
        def agreed():
            if not self.agrees(expected):
                self.ask()
            return self.agrees(expected)

        wait_until(agreed, BOUND_S, lambda: f"the answer is {self.answer[:1500]}", 0.05)

    def do_times(self, text):
        count, step = text.split(" ", 1)
        for number in range(int(count)):
            self.step(step.replace("#", str(number)))

    def do_raw(self, line):
        """A request whose first line is this."""
        answer, _ = send_raw(self.broker.http_port, f"{line}\r\nHost: localhost\r\nConnection: close\r\n\r\n".encode())
        self.answer = answer.decode(errors="replace").removeprefix("HTTP/1.1 ")

    def do_FOLLOW(self, text):  # noqa: N802  (as the methods)
        self.close()
        path, _, headers = self.request(text)
        self.open = Stream(self.broker.http_port, path, headers=headers)
        assert self.open.status == 200, self.open.response.read()
        self.followed = path
        self.contract.check_exchange("GET", path, None, headers, Answer(200, self.open.response.getheaders(), b""))

    def do_WS(self, text):  # noqa: N802
        self.close()
        path, _, headers = self.request(text)
        self.open = WebSocket(self.broker.http_port, path, headers)
        assert self.open.status == 101, self.open.head
        self.contract.check_exchange("GET", path, None, headers, Answer(101, [], b""))

    def do_binary(self, text):
        self.open.send_bytes(frame(BINARY, text.encode()))

    def do_bytes(self, text):
        self.open.send_bytes(frame(TEXT, bytes.fromhex(text)))

    def do_closed(self, code):
        self.hear(f"closed {code}")

    def do_keep(self, text):
        """`keep NAME as OTHER`, for a value that a later answer has as well."""
        name, other = text.split(" as ")
        self.known[other] = self.known[name]

    def do_as(self, name):
        self.token = None if name == "nobody" else self.known[name]

    def do_on(self, role):
        """The next requests go to the leader or to a follower."""
        self.broker = self.cluster.wait_for_leader() if role == "leader" else self.cluster.follower()

    def do_others(self, fault):
        """Freezes, thaws, kills or starts all brokers but the one that is asked."""
        for broker in self.cluster.others(self.broker):
            getattr(broker, fault)()

    def do_add(self, name):
        """Starts a broker that is no member yet."""
        self.cluster.brokers.append(self.cluster.new_broker(name).start())

    def do_never(self, status):
        assert int(status) not in self.statuses, f"a request before this one got {status}"

    def do_end(self, name):
        """Stops a broker that is no member any more."""
        broker = self.cluster[name]
        broker.kill()
        self.cluster.brokers.remove(broker)

    def do_transaction(self, name):
        """A Kafka producer with this transactional id stages a record."""
        open_transaction(self.cluster, name, "staging", ["1"])

    def do_see(self, text):
        """Another test shows it."""
        file, name = text.split(" ")
        assert re.search(rf"(def |, ){name}\b", (ROOT / "tests" / file).read_text()), f"{file} has no {name}"


def has(text, wanted):
    """Whether this stands somewhere in the text. `…` is anything."""
    return re.search(re.escape(wanted).replace("…", r"[\s\S]*"), text) is not None


class Rows(unittest.TestCase):
    def check_part(self, part, conversation):
        self.addCleanup(conversation.close)
        CONTRACTS[part] = conversation.contract
        for heading, row, steps in parts()[part]:
            with self.subTest(heading=heading, row=row):
                self.assertTrue(steps, "nothing shows it")
                for number, step in steps:
                    try:
                        conversation.step(step)
                    except (AssertionError, KeyError, OSError, Closed, Unreachable) as error:
                        self.fail(f"api_rows.txt:{number}: {step[:200]}\n{error}")
                conversation.close()


class Page(unittest.TestCase):
    def test_each_row_of_the_page_is_here(self):
        told = [(heading, row) for rows in parts().values() for heading, row, _ in rows]
        for heading, row in rows_of_the_page():
            count = sum(heading == other and row.startswith(start) for other, start in told)
            self.assertEqual(count, 1, f"{heading}: api_rows.txt shows this {count} times: {row}")
        self.assertEqual(len(told), len(list(rows_of_the_page())), "api_rows.txt has rows that the page lacks")


class Open(Rows):
    def test_one_broker(self):
        with with_kafka(1, "--http-origins", "https://app.example") as cluster:
            self.check_part("One broker", Conversation(cluster))

    def test_three_brokers(self):
        with Cluster(3) as cluster:
            self.check_part("Three brokers", Conversation(cluster))


class WithBucket(Rows, BucketCase):
    def test_a_broker_whose_bucket_has_lost_a_pack(self):
        self.server = self.enterContext(StandIn())
        cluster = self.started(1, **NO_CACHES)
        self.evicted(cluster, count=20)
        (key,) = (key for key in self.server.objects() if "/packs/" in key)
        self.server.delete(key)
        pack = str(int(key.split("/")[-1].split("-")[0]))
        self.check_part("A broker whose bucket has lost a pack", Conversation(cluster, pack=pack))


class Protected(Rows):
    def test_a_broker_that_asks_for_tokens(self):
        with Cluster(1) as cluster:
            token = cluster.create_token("root", "admin")
            cluster.show_token(token)
            self.check_part("A broker that asks for tokens", Conversation(cluster, admin=token))


def tearDownModule():  # noqa: N802  (unittest's name)
    if CONTRACTS.keys() == parts().keys():
        unseen = set.intersection(*(contract.unseen() for contract in CONTRACTS.values()))
        assert not unseen, f"api_rows.txt has no successful example of {sorted(unseen)}"


if __name__ == "__main__":
    unittest.main(verbosity=2)
