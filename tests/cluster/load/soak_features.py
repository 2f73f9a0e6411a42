"""The clients of the soak test, one for each feature. Each acts at a slow pace while faults are injected, and then
checks that feature's guarantee. A broken one is an AssertionError."""

import collections
import itertools
import json
import logging
import random
import secrets
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from commands import weir
from cluster import TIME_FACTOR, Cluster, binary, wait_until
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from history import Client
from purging import found_on

BOUND_S = 90
PATIENCE_S = 3 * TIME_FACTOR
JSON = {"Content-Type": "application/json"}


def check_same(name, items, other_name, others):
    differences = [pair for pair in itertools.zip_longest(items, others) if pair[0] != pair[1]]
    assert not differences, f"{len(differences)} times, ({name}, {other_name}) differ: {differences[:5]}"


class Feature(Client):
    """It finishes each act, so that at the end the outcome of every write is known."""

    pace_s = 0.25

    def __init__(self, soak):
        super().__init__(soak.ports, soak.history, self.pace_s)
        self.soak = soak
        self.dice = random.Random(f"{soak.seed} {type(self).__name__} {len(soak.features)}")
        self.finishing = threading.Event()
        self.counts = collections.Counter()
        self.attempts = 0  # of the last call

    def run(self):
        try:
            while not self.finishing.wait(self.pace_s):
                self.act()
        except Exception as error:
            self.surprises.append(f"{type(self).__name__}: {error!r}")

    def finish(self):
        self.finishing.set()
        self.join(BOUND_S * TIME_FACTOR)
        assert not self.is_alive(), f"{type(self).__name__} does not come to an end"
        assert not self.surprises, self.surprises

    def call(self, method, path, body=None, headers=JSON, expect=(200, 201)):
        """Retries on the next member, so the request must be idempotent."""
        self.attempts = 0

        def attempt(client):
            self.attempts += 1
            return client.request(method, path, None if body is None else json.dumps(body), headers, PATIENCE_S)

        response = self.ask(attempt)
        assert response.status in expect, f"{method} {path}: {response!r}"
        return response

    def read_all(self, topic):
        events, start = [], "earliest"
        while True:
            page = self.call("GET", f"/v1/events/{topic}?from={start}&limit=1000&consistency=linear")
            if not page.lines():
                return events
            events += page.lines()
            start = f"after:{page.headers['weir-cursor']}"

    def check(self):
        """The cluster is calm, and every client has finished."""


class Duplicates(Feature):
    """An old event is a duplicate at its offset, whether its id is in the log, in a pack or in an evicted one."""

    pace_s = 0.5

    def act(self):
        writer = self.dice.choice(self.soak.writers)
        if not writer.ack_times:
            return
        event_id = f"{writer.prefix}-{self.dice.randrange(len(writer.ack_times))}"
        result = self.ask(
            lambda client: client.publish(writer.topic, f"body of {event_id}", event_id, patience_s=PATIENCE_S)
        )
        assert (result.status, result.json().get("offset")) == (200, self.history.writes[event_id].offset), repr(result)
        self.counts["duplicates"] += 1


class Keys(Feature):
    """Each key has its latest value, and a deleted one never comes back, through compaction."""

    topic = "soak/keys"
    keys = [f"k{number}" for number in range(12)]

    def __init__(self, soak):
        super().__init__(soak)
        self.call("PUT", f"/v1/topics/{self.topic}", {"compact": True, "partitions": 3})
        self.values = {}
        self.numbers = itertools.count()

    def act(self):
        key, number = self.dice.choice(self.keys), next(self.numbers)
        if self.dice.random() < 0.3:
            self.call("DELETE", f"/v1/keys/{self.topic}?key={key}&id={number}")
            self.values.pop(key, None)
            self.counts["tombstones"] += 1
        else:
            self.call("POST", f"/v1/events/{self.topic}?key={key}&id={number}", number)
            self.values[key] = number
        key = self.dice.choice(self.keys)
        found = self.call("GET", f"/v1/keys/{self.topic}?key={key}&consistency=linear", expect=(200, 404))
        assert found.json().get("data") == self.values.get(key), f"{key} is not {self.values.get(key)}: {found!r}"

    def check(self):
        for broker in self.soak.cluster:
            state = broker.client.get(f"/v1/events/{self.topic}?from=state&consistency=linear")
            assert {event["key"]: event["data"] for event in state.lines()} == self.values, repr(state)


class Delays(Feature):
    """A delayed event is delivered exactly once and never early, unless it was cancelled."""

    topic = "soak/delayed"

    def __init__(self, soak):
        super().__init__(soak)
        self.call("PUT", f"/v1/topics/{self.topic}")
        self.due = {}  # by id; empty if only a retry was acknowledged, after the delivery
        self.numbers = itertools.count()

    def act(self):
        event_id = str(next(self.numbers))
        path = f"/v1/events/{self.topic}?id={event_id}&delay={self.dice.randint(100, 5000)}ms"
        self.due[event_id] = self.call("POST", path, "later", expect=(200, 202)).json().get("deliver_at", "")
        self.counts["delayed"] += 1
        # Cancelling frees the id, so an earlier attempt that is still on its way would schedule the event again.
        if self.attempts == 1 and self.dice.random() < 0.2:
            if self.call("DELETE", f"/v1/ids/{self.topic}?id={event_id}", expect=(200, 409)).status == 200:
                del self.due[event_id]

    def check(self):
        wait_until(lambda: len(self.read_all(self.topic)) >= len(self.due), BOUND_S, "all are delivered", 0.5)
        events = self.read_all(self.topic)
        assert sorted(event["id"] for event in events) == sorted(self.due), "other events than the due ones"
        early = [event for event in events if event["time"] < self.due[event["id"]]]
        assert not early, f"delivered early: {early}"


class Orders(Feature):
    """Workers of an ordered group store the result of each event exactly once, in the order of its key."""

    topic, results = "soak/orders", "soak/results"

    def __init__(self, soak):
        super().__init__(soak)
        for topic in (self.topic, self.results):
            self.call("PUT", f"/v1/topics/{topic}")
        self.call("PUT", "/v1/groups/soak", {"pattern": self.topic, "order": "key", "lanes": 4})
        self.sent = collections.defaultdict(list)

    def act(self):
        key, number = f"k{self.dice.randrange(8)}", self.counts["orders"]
        self.call("POST", f"/v1/events/{self.topic}?key={key}&id={number}", number)
        self.sent[key].append(number)
        self.counts["orders"] += 1

    def check(self):
        worker = Worker(self.soak)

        def is_done():
            while worker.act():
                pass
            return len(self.read_all(self.results)) >= self.counts["orders"]

        wait_until(is_done, BOUND_S, "each order has a result", 0.3)
        done = collections.defaultdict(list)
        for event in self.read_all(self.results):
            done[event["key"]].append(event["data"])
        assert done == self.sent, "results are missing, doubled or out of order"


class Worker(Feature):
    """Sometimes it gives its events back, or lets the lease expire."""

    pace_s = 0.4

    def act(self):
        """Returns whether there were events."""
        path = f"/v1/groups/soak/claim?max=5&lease=2s&claim_id={secrets.token_hex(8)}"
        response = self.call("POST", path, expect=(200, 204))
        if response.status == 204:
            return False
        claim, choice = response.json(), self.dice.random()
        assert not claim.get("gap"), claim
        if choice < 0.1:
            self.call("POST", "/v1/groups/soak/nack", {"lease": claim["lease"]}, expect=(200, 409))
        elif choice > 0.15:
            batch = {
                "publish": [{"topic": Orders.results, "key": e["key"], "data": e["data"]} for e in claim["events"]],
                "commit": {"group": "soak", "lease": claim["lease"], "cursor": claim["cursor"]},
            }
            self.call("POST", "/v1/batch", batch, {**JSON, "Idempotency-Key": f'"{claim["lease"]}"'}, (200, 201, 409))
        return True


class KafkaProducer(Feature):
    """An idempotent librdkafka producer: each partition has each record once, in order, at its acknowledged offset."""

    topic, partitions = "soak-kafka", range(3)
    batches_in_flight = 3
    settings = {
        "reconnect.backoff.ms": 50,
        "reconnect.backoff.max.ms": 500,
        "topic.metadata.refresh.interval.ms": 1000,  # members come and go
        "logger": logging.Logger("librdkafka", logging.CRITICAL + 1),
    }

    def __init__(self, soak):
        super().__init__(soak)
        self.call("PUT", f"/v1/topics/{self.topic}", {"partitions": len(self.partitions)})
        self.sent = {partition: [] for partition in self.partitions}
        self.acknowledged = {partition: [] for partition in self.partitions}
        own = {"enable.idempotence": True, "message.timeout.ms": 0, "error_cb": self.note_error}
        own["batch.num.messages"] = 1
        self.producer = Producer({**self.settings, **own, "bootstrap.servers": soak.kafka_addresses()})

    def note_error(self, error):
        if error.fatal():
            self.surprises.append(f"Kafka: {error}")

    def note_delivery(self, error, message):
        if error:
            self.surprises.append(f"Kafka: {error}")
        else:
            self.acknowledged[message.partition()].append((message.offset(), message.value()))
            self.counts["Kafka records"] += 1

    def act(self):
        """No record waits behind batches in flight. At a change of the leader, librdkafka may let it overtake one that
        has just failed, and then gives up (docs/guides/kafka-compatibility.md#librdkafka-in-a-failover)."""
        self.producer.poll(0)
        for partition, values in self.sent.items():
            if len(self.acknowledged[partition]) < len(values):
                continue
            for _ in range(self.batches_in_flight):
                values.append(b"%d %d" % (partition, len(values)))
                self.producer.produce(self.topic, values[-1], partition=partition, on_delivery=self.note_delivery)

    def check(self):
        assert self.producer.flush(BOUND_S * TIME_FACTOR) == 0, "records are not acknowledged"
        assert not self.surprises, self.surprises
        own = {"group.id": "unused", "enable.partition.eof": True, "enable.auto.commit": False}
        consumer = Consumer({**self.settings, **own, "bootstrap.servers": self.soak.kafka_addresses()})
        consumer.assign([TopicPartition(self.topic, partition, OFFSET_BEGINNING) for partition in self.partitions])
        stored, ended = {partition: [] for partition in self.partitions}, set()

        def has_all():
            for message in consumer.consume(10_000, 0.2):
                if not message.error():
                    stored[message.partition()].append((message.offset(), message.value()))
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    ended.add(message.partition())
            return len(ended) == len(self.partitions)

        wait_until(has_all, BOUND_S, "a consumer reads all partitions")
        consumer.close()
        for partition, values in self.sent.items():
            check_same("stored", stored[partition], "sent", list(enumerate(values)))
            # librdkafka has no offset for a batch that has timed out, and that the success of a later one confirms.
            reports = enumerate(self.acknowledged[partition])
            told = [(number if offset is None else offset, value) for number, (offset, value) in reports]
            check_same("stored", stored[partition], "acknowledged", told)


class Retention(Feature):
    """A reader that lags gets each event or a gap, and no gap for what is retained. The ids outlive their events."""

    topic, kept = "soak/retained", 10

    def __init__(self, soak):
        super().__init__(soak)
        self.call("PUT", f"/v1/topics/{self.topic}", {"retention": {"count": self.kept}, "dedup": "forever"})
        self.count = self.read_to = 0
        self.start_at = "earliest"

    def publish(self, number):
        result = self.call("POST", f"/v1/events/{self.topic}?id={number}", number)
        assert result.json()["offset"] == number, repr(result)

    def act(self):
        self.publish(self.count)
        self.count += 1
        if self.count == 1 or self.dice.random() < 0.06:
            self.publish(self.dice.randrange(self.count))
            self.catch_up()

    def catch_up(self):
        has_gap = False
        while self.read_to < self.count:
            path = f"/v1/events/{self.topic}?from={self.start_at}&limit=1000&consistency=linear"
            page = self.call("GET", path, expect=(200, 410))
            if page.status == 410:
                assert self.count - self.read_to > self.kept, f"a gap at {self.read_to} of {self.count}: {page!r}"
                has_gap, self.start_at = True, f"after:{page.json()['cursor']}"
                self.counts["gaps"] += 1
                continue
            offsets = [event["offset"] for event in page.lines()]
            first = offsets[0] if has_gap else self.read_to
            assert offsets == list(range(first, self.count)), f"from {self.read_to} of {self.count}: {offsets}"
            assert not has_gap or self.read_to < first <= self.count - self.kept, f"a wrong gap to {first}"
            self.read_to, self.start_at = self.count, f"after:{page.headers['weir-cursor']}"

    def check(self):
        self.catch_up()

        def is_enforced():
            events = self.call("GET", f"/v1/topics/{self.topic}").json()["events"]
            return events == min(self.kept, self.count)

        wait_until(is_enforced, BOUND_S, "retention is enforced", 0.2)


class Purges(Feature):
    """No file of a member that says it has erased holds a removed event."""

    pace_s = 15

    def act(self, must_finish=False):
        secret = secrets.token_hex(16)
        path = f"soak/erased/{secrets.token_hex(4)}"
        self.call("POST", f"/v1/events/{path}?id=1", secret)
        may_come_again = self.attempts > 1
        self.call("DELETE", f"/v1/topics/{path}", expect=(200, 404))
        purged = self.call("POST", "/v1/cluster/purge?timeout=2s").json()
        end = time.monotonic() + (BOUND_S * TIME_FACTOR if must_finish else 10)
        while (purged["pending"] or purged["unreachable"]) and time.monotonic() < end:
            self.stopping.wait(0.2)
            purged = self.call("POST", f"/v1/cluster/purge?timeout=2s&index={purged['index']}").json()
        assert not must_finish or len(purged["erased"]) == len(self.soak.cluster.brokers), purged
        for broker in list(self.soak.cluster):
            if broker.name in purged["erased"] and not may_come_again:
                assert not found_on(broker, [secret]), f"{broker.name} has erased, and still has the event"
                self.counts["erasures"] += 1

    def check(self):
        self.act(must_finish=True)


class Backups(Feature):
    """A backup that succeeds has every event that was acknowledged before it began."""

    pace_s = 20
    restored_max = 3

    def __init__(self, soak):
        super().__init__(soak)
        self.taken = []  # the file, and when it began

    def act(self):
        """A fault may cut it off."""
        file, began = self.soak.cluster.folder / f"{len(self.taken)}.backup", time.monotonic()
        server = self.dice.choice(list(self.soak.cluster)).http_address
        line = [binary(), "backup", str(file), "--server", server, "--timeout", str(10 * TIME_FACTOR)]
        ran = subprocess.run(line, capture_output=True, timeout=BOUND_S * TIME_FACTOR, check=False)
        if ran.returncode == 0:
            self.taken.append((file, began))
            self.counts["backups"] += 1
        return ran.returncode == 0

    def check(self):
        wait_until(self.act, BOUND_S, "a backup of the calm cluster", 0.5)
        for file, began in self.dice.sample(self.taken, min(len(self.taken), self.restored_max)):
            check_restore(self.soak, began, file)


def check_restore(soak, began, *source, flags=()):
    """Restores and starts a node, which must have every write that was acknowledged before `began`."""
    with Cluster(1, start=False) as cluster:
        node = cluster["n1"]
        weir("restore", *source, "--data", node.data, "--node", node.name)
        node.extra = list(flags)
        cluster.start_all()
        cluster.wait_for_leader()
        events = node.client.events(soak.writers[0].topic, consistency="linear")
    stored = {event["id"]: event["offset"] for event in events}
    for event_id, write in soak.history.writes.items():
        if write.ended is not None and write.ended < began:
            assert stored.get(event_id) == write.offset, f"{event_id} is not restored from {source[0]}"


FEATURES = (Duplicates, Keys, Delays, Orders, Worker, Worker, KafkaProducer, Retention, Purges, Backups)
