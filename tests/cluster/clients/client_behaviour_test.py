#!/usr/bin/env python3
"""The clients in C++, JavaScript and Python, blocking and asyncio, follow every rule of client_behaviour.toml.
In C++, the rules about publishing run through a Client, and again through a BatchPublisher.

    client_behaviour_test.py            all rules with all clients
    client_behaviour_test.py -k Cpp     one client; -k tokens: one area; -k Waiting: the rules that take seconds

A step is a method of Scene, or else a command for the client's driver (driver_in_python.py lists them). Its result
must have what the step `gives`, and no error unless it gives one. Each rule has a topic and a group called $name.
"""

import re
import sys
import tomllib
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster, free_ports
from programs import FOLDER, Driver, drivers

import secrets_in_output
import skips  # noqa: E402
from scene import Scene
from socket_proxy import SocketScene

RULES = tomllib.loads((FOLDER / "client_behaviour.toml").read_text())["rule"]
# Rules of the other areas publish only to set a scene.
PUBLISHING_AREAS = ("values", "errors", "retries", "links", "rates", "order", "tokens", "topics", "events", "clusters")
NOT_FOR_BATCH_PUBLISHER = {
    "the URL of a server has a path": "an upgrade is never redirected",
    "a read follows a write of any client, and goes to a follower": "it does not read",
    "a read accepts stale data": "it does not read",
    "a request gets a 401": "that ends its connection, so only events with ids are retried: cpp_publisher_test.py",
    "the machine at an address joins another cluster": "that ends its connection",
    "the response to a DELETE is lost": "it sends none",
    "a delayed event has `replace`": "it refuses delays",
}
# These run again with the transports that JavaScript does not choose by itself in Node.
TRANSPORT_AREAS = ("filters", "keys")


def applies(rule, client):
    if client == "js-other":
        return rule["area"] in TRANSPORT_AREAS
    if client == "queue":
        publishes = any(step["do"] in ("publish", "publish_all") for step in rule["steps"])
        if rule["area"] not in PUBLISHING_AREAS or not publishes or rule["when"] in NOT_FOR_BATCH_PUBLISHER:
            return False
    names = {"python": ("python", "blocking"), "asyncio": ("python",), "queue": ("cpp",)}.get(client, (client,))
    return rule.get("except", {}).keys().isdisjoint(names)


def commands():
    found = drivers()
    other = {"js-other": (*found["js"], "other")} if "js" in found else {}
    return found | other | {"queue": (*found["cpp"], "queue")}


def scene_for(client, test, name):
    return (SocketScene if client == "queue" else Scene)(test, name)


class Rules:
    """Has a subclass for each client, which gets a test for each rule that applies to it."""

    client = ""

    def __init_subclass__(cls):
        super().__init_subclass__()
        for number, rule in enumerate(RULES):
            if applies(rule, cls.client) and "broker" not in rule:
                name = re.sub(r"\W+", "_", f"test {rule['area']} {rule['when']}")
                setattr(cls, name, lambda self, number=number: self.follow(number))

    @classmethod
    def setUpClass(cls):
        if cls.client.startswith("js"):
            skips.node(cls.__name__)
        cls.cluster = cls.enterClassContext(Cluster(1, start=False))
        cls.cluster["n1"].extra += ["--expire-remember", "1s"]
        cls.cluster.start_all()
        cls.cluster.wait_for_leader()
        cls.cluster.show_token(cls.cluster.create_token("ops", "admin"))
        (cls.unused_port,) = free_ports(1)
        cls.driver = Driver(commands()[cls.client])
        cls.addClassCleanup(cls.driver.kill)

    def follow(self, number):
        self.driver.restart_if_busy()
        scene = scene_for(self.client, self, f"rule{number}")
        for step in RULES[number]["steps"]:
            scene.run(step)


class Cpp(Rules, unittest.TestCase):
    client = "cpp"


class CppBatchPublisher(Rules, unittest.TestCase):
    client = "queue"


class JavaScript(Rules, unittest.TestCase):
    client = "js"


class JavaScriptByOtherTransports(Rules, unittest.TestCase):
    client = "js-other"


class Python(Rules, unittest.TestCase):
    client = "python"


class Asyncio(Rules, unittest.TestCase):
    client = "asyncio"


class Stage:
    """A broker and a driver for one rule and one client. To a Scene, it is the test."""

    def __init__(self, test, rule, client):
        self.test, self.rule = test, rule
        self.cluster = self.enterContext(Cluster(1, start=False))
        self.jwt_secret, admin = secrets_in_output.new_secret(), secrets_in_output.new_token("admin")
        self.cluster["n1"].give_secrets({"--jwt-secret-file": self.jwt_secret, "--admin-token-file": admin})
        self.cluster["n1"].extra += ["--jwt-allow", "pub:**", *self.rule["broker"]]
        self.cluster.show_token(admin)
        self.cluster.start_all()
        (self.unused_port,) = free_ports(1)
        self.driver = Driver(commands()[client])
        self.addCleanup(self.driver.kill)
        self.cluster.wait_for_leader()
        self.scene = scene_for(client, self, "rule")

    def __getattr__(self, name):
        return getattr(self.test, name)

    def follow(self):
        for step in self.rule["steps"]:
            self.scene.run(step)


class Waiting(unittest.TestCase):
    def test_the_rules_that_take_seconds_hold_for_all_clients(self):
        stages = {}
        for client in commands():
            for rule in RULES:
                if "broker" in rule and applies(rule, client):
                    stages[client, rule["when"]] = Stage(self, rule, client)
        with ThreadPoolExecutor(len(stages)) as threads:
            outcomes = {name: threads.submit(stage.follow) for name, stage in stages.items()}
        for name, outcome in outcomes.items():
            with self.subTest(name):
                outcome.result()


if __name__ == "__main__":
    unittest.main()
