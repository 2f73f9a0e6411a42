"""A seeded commute: a program keeps 20 subscriptions and publishes, while its link and its login service misbehave.

Each language supplies a commuter, which is started as `COMMAND SERVER LOGIN` and runs until it is killed:

- It has one client of SERVER, whose calls and reconnects may take two minutes.
- Its token callback sends `POST LOGIN?refresh=R`, at first with R = `first`. A 200 has the text `JWT NEXT_R`. At any
  other status the callback throws. It neither retries nor locks: that is the client's job.
- It subscribes to each of `in/0` to `in/19` from the earliest event, and prints `TOPIC TEXT` for each event.
- It publishes each line of its input to `out`, as text and with its first word as the id, one after the other.
- If a subscription ends or a publish fails, it says why on stderr and exits.

commuter_in_python.py is one. A commuter that is no process, such as a page, has the methods of `Commuter`.
"""

import contextlib
import os
import random
import subprocess
import threading
import time

import secrets_in_output
from cluster import TIME_FACTOR, Cluster, wait_until
from commute_link import Link
from commute_login import Login
from programs import start

TOPICS = [f"in/{number}" for number in range(20)]
FAULTS = ("stall", "half_close", "offline", "bad_gateway")
SEED = int(os.environ.get("WEIR_COMMUTE_SEED", "1"))
# In each lap, every fault comes once. With more than one, faults last longer, and connections also die silently.
LAPS = int(os.environ.get("WEIR_COMMUTE_LAPS", "1"))
FAULT_S = (0.3, 1.0) if LAPS == 1 else (0.3, 8.0)
JWT_S = int(5 * TIME_FACTOR)
# Takes most of a second on the link.
LARGE_BYTES = 8_000
BOUND_S = 100


class Commuter:
    """The process of a commuter."""

    def __init__(self, *command):
        self.command = command
        self.lines = []

    def start(self, server, login):
        self.process = start([*self.command, server, login], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))

    def publish(self, text):
        print(text, file=self.process.stdin, flush=True)

    def heard(self):
        """`TOPIC TEXT` for each event so far."""
        return list(self.lines)

    def ended(self):
        """Why it has ended, if it has."""
        return None if self.process.poll() is None else f"exit code {self.process.returncode}"

    def stop(self):
        with self.process:
            self.process.kill()
            self.reader.join()


class Commute(contextlib.ExitStack):
    """A broker with a `link` in front of it and a `login` service beside it. `flags`: more for the broker."""

    def __init__(self, *flags):
        super().__init__()
        self.flags = flags
        self.random = random.Random(SEED)
        self.sent = {topic: [] for topic in TOPICS}
        self.published = []

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.cluster = stack.enter_context(Cluster(1, start=False))
            self.broker = self.cluster["n1"]
            secret, admin = secrets_in_output.new_secret(), secrets_in_output.new_token("admin")
            self.broker.give_secrets({"--jwt-secret-file": secret, "--admin-token-file": admin})
            self.link = stack.enter_context(Link(self.broker.http_port))
            self.login = stack.enter_context(Login(secret, "ann", JWT_S, SEED))
            self.broker.extra += ["--jwt-allow", "sub:in/*,pub:out", "--advertise-http", self.link.address, *self.flags]
            self.cluster.show_token(admin)
            self.cluster.start_all()
            self.cluster.wait_for_leader()
            self.push(stack.pop_all())
        return self

    def ride(self, commuter):
        """Takes the commuter through all faults and checks what it has heard and published. It then still runs."""
        print(f"WEIR_COMMUTE_SEED={SEED} WEIR_COMMUTE_LAPS={LAPS}", flush=True)
        self.commuter = commuter
        commuter.start(self.link.address, self.login.url)
        self.callback(commuter.stop)
        self.exchange()
        self.wait_for_all()
        faults = FAULTS if LAPS == 1 else (*FAULTS, "black_hole")
        for _ in range(LAPS):
            for fault in self.random.sample(faults, len(faults)):
                self.go_through(fault)
        self.wait(lambda: self.login.issued > 1 and self.login.failed, "a renewal, and a sign-in that fails")
        self.exchange()
        self.wait_for_all()

    def go_through(self, fault):
        """The fault begins while events travel both ways. The next one may begin before all have arrived."""
        self.exchange()
        self.wait(lambda: self.link.connections, "a connection")
        met, end = self.link.met[fault], time.monotonic() + self.random.uniform(*FAULT_S)
        with getattr(self.link, fault)():
            self.exchange()
            self.wait(lambda: self.link.met[fault] > met and time.monotonic() > end, f"the commuter meets {fault}")
        heard = len(self.commuter.heard())
        self.exchange()
        self.wait(lambda: len(self.commuter.heard()) > heard, f"an event after {fault}")

    def exchange(self):
        """Stores events for the commuter, at first in every topic, and has it publish one."""
        for topic in self.random.sample(TOPICS, 5) if self.published else TOPICS:
            self.sent[topic].append(text := self.text(len(self.sent[topic]), large=0.02))
            response = self.broker.client.request("POST", f"/v1/events/{topic}", text, {"Content-Type": "text/plain"})
            assert response.status == 201, response
        self.published.append(text := self.text(len(self.published), large=0.1))
        self.commuter.publish(text)

    def text(self, number, large):
        """`large`: the probability of a large one."""
        size = LARGE_BYTES if self.random.random() < large else 8
        return f"n{number} {self.random.randbytes(size // 2).hex()}"

    def wait(self, condition, what):
        def holds():
            assert not self.commuter.ended(), f"the commuter has ended: {self.commuter.ended()}"
            assert not self.login.misuses, self.login.misuses
            return condition()

        wait_until(holds, BOUND_S, what, every_s=0.05)

    def wait_for_all(self):
        def has_heard_all():
            heard = {topic: [] for topic in TOPICS}
            for line in self.commuter.heard():
                topic, _, text = line.partition(" ")
                heard[topic].append(text)
            return all([is_all(heard[topic], self.sent[topic], topic) for topic in TOPICS])

        def has_published_all():
            response = self.broker.client.get("/v1/events/out?missing=empty")
            return is_all([event["data"] for event in response.lines()], self.published, "out")

        self.wait(has_heard_all, "the commuter has every event")
        self.wait(has_published_all, "the broker has every event of the commuter")


def is_all(texts, wanted, topic):
    """Fails unless `texts` is a beginning of `wanted`."""
    assert texts == wanted[: len(texts)], f"{topic} is not once and in order: {[text[:12] for text in texts]}"
    return len(texts) == len(wanted)
