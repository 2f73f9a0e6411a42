#!/usr/bin/env python3
"""Prints a log for README.md's table: what $WEIR_RELEASED_BINARY makes of colliding requests. Usage: record.py SEED"""

import base64
import json
import random
import struct
import sys
from collections import Counter
from pathlib import Path
from urllib.parse import urlencode

import zstandard

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import wait_until
from releases import released
from transacting import BOUND_S, open_transaction, with_kafka

ROUNDS, REQUESTS = 16, 120
TOPICS = ("plain", "sharded", "state", "tenants/acme/a", "tenants/acme/b", "tenants/zeta/a", "letters")
PATTERNS = {
    "tenants/*/**": {"quota": {"bytes": "6KiB", "topics": 2, "tenant": 2}, "retention": {"count": 12}},
    "tenants/acme/**": {"quota": {"bytes": "1MiB"}},
    "answers/*/*": {"expire": "1s"},
}
GROUPS = {
    "once": {"pattern": "plain", "max_deliveries": 1, "dead_letter": "letters"},
    "keyed": {"pattern": "tenants/**", "max_deliveries": 2, "dead_letter": "letters", "order": "key"},
    "mourner": {"pattern": "letters", "max_deliveries": 1, "dead_letter": "ashes"},
    "ann": {"pattern": "answers/ann/*"},
}
HEAD, ENTRIES = 1, 4


class Workload:
    def __init__(self, client, seed):
        self.client = client
        self.dice = random.Random(seed)
        self.statuses = Counter()

    def ask(self, method, path, body=None, **query):
        text = None if body is None else json.dumps(body)
        response = self.client.request(
            method, f"/v1/{path}?{urlencode(query)}", text, {"Content-Type": "application/json"}
        )
        self.statuses[method, path.partition("/")[0], response.status] += 1
        return response

    def some(self, **options):
        return {name: value for name, value in options.items() if self.dice.random() < 0.3}

    def id(self):
        return f"id-{self.dice.randrange(60)}"

    def key(self):
        return self.dice.choice("abc")

    def declare(self):
        topics = {"sharded": {"partitions": 3}, "state": {"compact": True}}
        for name, settings in (PATTERNS | topics).items():
            self.ask("PUT", f"topics/{name}", settings)
        for name, settings in GROUPS.items():
            self.ask("PUT", f"groups/{name}", settings)

    def event(self):
        headers = {"note": "n" * self.dice.choice((5, 1500))}
        event = {"topic": self.dice.choice(TOPICS[:-1]), "data": self.dice.randrange(2), "key": self.key()}
        return event | self.some(id=self.id(), source="shop", headers=headers)

    def publish(self):
        self.ask("POST", "batch", {"publish": [self.event() for _ in range(self.dice.randint(1, 4))]})

    def publish_later(self):
        options = self.dice.choice(({"delay": "50ms"}, {"delay": "1h", "replace": 1}, {"ttl": "1s"}))
        self.ask("POST", f"events/{self.dice.choice(TOPICS[:4])}", 1, key=self.key(), id=self.id(), **options)

    def publish_if_unchanged(self):
        """Without a partition, also where the topic has several."""
        topic = self.dice.choice(("plain", "sharded"))
        shown = self.ask("GET", f"topics/{topic}").json()
        ends = [each["next_offset"] for each in shown.get("partitions") or [shown] if "next_offset" in each]
        self.ask("POST", f"events/{topic}", 1, key=self.key(), expect=(ends or [0])[0])

    def answer(self):
        topic = f"answers/{self.dice.choice(('ann', 'bob'))}/{self.dice.randrange(40)}"
        self.ask("POST", f"events/{topic}", "word", **self.some(last=1, id=self.id()))

    def work(self):
        group = f"groups/{self.dice.choice(list(GROUPS))}"
        response = self.ask("POST", f"{group}/claim", max=self.dice.choice((1, 5)), lease="1s")
        if response.status != 200:
            return
        claim, chance = response.json(), self.dice.random()
        if chance < 0.5:
            self.ask("POST", f"{group}/nack", lease=claim["lease"], reason="no")
        elif chance < 0.9:
            self.ask("POST", f"{group}/commit", lease=claim["lease"], cursor=claim["cursor"])

    def remove(self):
        selector = self.dice.choice(({"key": self.key()}, {"offset": self.dice.randrange(200)}, {"source": "shop"}))
        self.ask("DELETE", f"events/{self.dice.choice(TOPICS)}", **selector)

    def change(self):
        topic = self.dice.choice(TOPICS)
        settings = self.some(dedup=self.dice.choice(("forever", "1s", "off")), retention={"bytes": 20})
        requests = (
            ("PATCH", f"topics/{topic}", settings),
            ("DELETE", f"topics/{self.dice.choice(TOPICS[3:6])}"),
            ("PUT", f"ids/{topic}"),
            ("POST", f"groups/{self.dice.choice(list(GROUPS))}/replay"),
        )
        method, path, *body = self.dice.choice(requests)
        self.ask(method, path, *body, **({"id": self.id()} if path.startswith("ids") else {}))

    def step(self):
        steps = {self.publish: 8, self.work: 10, self.answer: 2, self.change: 2}
        steps |= dict.fromkeys((self.publish_later, self.publish_if_unchanged, self.remove), 1)
        self.dice.choices(list(steps), list(steps.values()))[0]()

    def let_a_topic_expire(self):
        self.ask("POST", f"events/{(topic := f'answers/eve/{self.dice.getrandbits(30)}')}", "word")
        wait_until(lambda: self.client.get(f"/v1/topics/{topic}").status == 404, BOUND_S, "a topic expires", 0.1)


def backup_of(client):
    """Returns its entries as (term, command, data), and the digest after the last (wire/README.md#backup)."""
    rest, entries, digest = client.get("/v1/backup").body[8:], [], 0
    while rest:
        size, kind = struct.unpack_from("<II", rest)
        payload, rest = rest[16 : 16 + size], rest[16 + size :]
        if kind == HEAD:
            (digest,) = struct.unpack("<Q", payload[-8:])
        while kind == ENTRIES and payload:
            index, term, command, _, size = struct.unpack_from("<QQQQI", payload)
            assert index == len(entries) + 1, "the log has lost its beginning"
            entries.append((term, command, payload[36 : 36 + size]))
            payload = payload[36 + size :]
    return entries, digest


def record(seed):
    cluster = with_kafka(1, "--expire-remember", "1s")
    (broker,) = cluster
    broker.weir = released()
    with cluster:
        workload, digests = Workload(broker.client, seed), {}
        workload.declare()
        for number in range(ROUNDS):
            for _ in range(REQUESTS):
                workload.step()
            producer = open_transaction(cluster, "shop", "tenants.acme.a", ["x", "y"])
            (producer.abort_transaction if number % 3 == 0 else producer.commit_transaction)(BOUND_S)
            workload.let_a_topic_expire()
            entries, digest = backup_of(broker.client)
            digests[len(entries)] = digest
    print(*sorted(workload.statuses.items()), sep="\n", file=sys.stderr)
    return b"".join(
        struct.pack("<QBI", term, command, len(data)) + data + struct.pack("<Q", digests.get(index, 0))
        for index, (term, command, data) in enumerate(entries, 1)
    )


if __name__ == "__main__":
    sys.stdout.buffer.write(base64.encodebytes(zstandard.compress(record(int(sys.argv[1])), 19)))
