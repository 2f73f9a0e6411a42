"""A publisher and a subscriber that never give up, as threads, and checks of what they saw."""

import threading
import time

from broker_client import BrokerClient, Stream, Unreachable
from cluster import TIME_FACTOR, wait_until


class Publisher(threading.Thread):
    """Publishes numbered events with ids, one at a time. Repeats each on the next node until one accepts it, as
    docs/concepts.md#durability allows after a 504. `acked` maps id to (offset, position)."""

    def __init__(self, ports, topic, prefix="e") -> None:
        super().__init__(daemon=True)
        self.clients = [BrokerClient(port) for port in ports]
        self.topic = topic
        self.prefix = prefix
        self.acked = {}
        self.ack_times = []
        self.surprises = []
        self.stopping = threading.Event()

    def run(self):
        number = node = 0
        while not self.stopping.is_set():
            event_id = f"{self.prefix}-{number}"
            try:
                client = self.clients[node % len(self.clients)]
                answer = client.publish(self.topic, f"body of {event_id}", event_id, patience_s=3 * TIME_FACTOR)
            except Unreachable:
                node += 1
                continue
            if answer.status in (200, 201):
                result = answer.json()
                self.acked[event_id] = (result["offset"], result["position"])
                self.ack_times.append(time.monotonic())
                number += 1
            elif answer.status == 504 or (answer.status == 503 and "retry-after" in answer.headers):
                node += 1
            else:
                self.surprises.append(repr(answer))
                return

    def stop(self) -> None:
        self.stopping.set()
        self.join(30 * TIME_FACTOR)
        assert not self.is_alive(), "the publisher does not come to an end"
        assert not self.surprises, self.surprises
        for client in self.clients:
            client.close()

    def longest_gap_ms(self, since, until):
        times = [moment for moment in self.ack_times if since - 1 <= moment <= until]
        return max((b - a for a, b in zip(times, times[1:])), default=0) * 1000


class Subscriber(threading.Thread):
    """Follows a topic by SSE. When its node dies, it continues on the next one with the last cursor it saw."""

    def __init__(self, ports, topic):
        super().__init__(daemon=True)
        self.ports = ports
        self.path = f"/v1/events/{topic}"
        self.events = []
        self.resumes = 0
        self.surprises = []
        self.stopping = threading.Event()
        self.stream = None

    def run(self):
        node, cursor = 0, None
        while not self.stopping.is_set():
            start = f"after:{cursor}" if cursor else "earliest"
            try:
                port = self.ports[node % len(self.ports)]
                with Stream(port, f"{self.path}?from={start}", sse=True, timeout=1 * TIME_FACTOR) as self.stream:
                    if self.stream.status != 200:
                        raise Unreachable(f"status {self.stream.status}")
                    self.resumes += 1
                    while not self.stopping.is_set():
                        self.events.append(self.stream.next_event())
                        cursor = self.stream.last_id
            except Unreachable:
                node += 1
                self.stopping.wait(0.01)
            for name, data in self.stream.controls if self.stream else []:
                if name == "gap":
                    self.surprises.append(f"gap: {data}")

    def stop(self):
        self.stopping.set()
        self.join(10 * TIME_FACTOR)
        assert not self.is_alive(), "the subscriber does not come to an end"
        assert not self.surprises, self.surprises


def check_stored_once(case, cluster, topic, publisher):
    """Checks that no acknowledged event is lost or stored twice, and that all nodes serve identical bytes. Returns the
    events."""
    last = max(position for _, position in publisher.acked.values())
    cluster.wait_for_position(last)
    served = {broker.name: broker.client.read_all(topic) for broker in cluster}
    case.assertEqual(len(set(served.values())), 1, "the nodes do not serve identical bytes")
    events = cluster.brokers[0].client.events(topic)
    ids = [event["id"] for event in events]
    case.assertEqual(len(ids), len(set(ids)), "an event is stored twice")
    case.assertEqual([event["offset"] for event in events], list(range(len(events))), "offsets have holes")
    stored = {event["id"]: (event["offset"], event["position"]) for event in events}
    for event_id, place in publisher.acked.items():
        case.assertEqual(stored.get(event_id), place, f"{event_id} was acknowledged at {place}")
    return events


def publish_new(broker, topic, events):
    """All must be stored as new. A busy machine may hold an election, after which the retry may be a duplicate."""
    outcomes = [(201, len(events))]

    def is_stored():
        answer = broker.client.publish_lines(topic, events)
        problem = answer.json().get("type", "").removeprefix("urn:weir:problem:")
        if problem == "outcome-unknown":
            outcomes.append((200, 0))
        elif problem != "no-leader":
            assert (answer.status, answer.json().get("stored")) in outcomes, repr(answer)
        return not problem

    wait_until(is_stored, 60, f"{broker.name} stores events", 0.05)


def publish_numbered(broker, topic, body, first, batches, batch):
    """Publishes events from id-`first` on, in `batches` of `batch` events. All must be stored as new. Returns the next
    number."""
    for _ in range(batches):
        publish_new(broker, topic, [{"id": f"id-{first + n}", "data": body} for n in range(batch)])
        first += batch
    return first
