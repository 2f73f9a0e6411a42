#!/usr/bin/env python3
"""A running cluster begins to encrypt what its members say, and exchanges its secret, while it is used (FAULTS 89)."""

import socket
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import Unreachable
from cluster import LOOPBACK, TIME_FACTOR, Cluster, binary, wait_until
from workload import Publisher, Subscriber, check_stored_once

TOPIC = "orders/new"
ACKS_BETWEEN = 20


def new_secret(path):
    """Has `weir` write a secret; returns its line."""
    ran = subprocess.run(
        [binary(), "secret", "create", str(path)], capture_output=True, text=True, timeout=30 * TIME_FACTOR, check=False
    )
    assert ran.returncode == 0, ran.stderr
    secret = path.read_text()
    assert secret.strip() not in ran.stdout + ran.stderr, "the secret is shown"
    return secret


def secret_flags(broker, *secrets, rule="require"):
    """Gives a broker its own file with these secrets; returns the flags for it."""
    path = broker.data.with_suffix(".secret")
    path.write_text("".join(secrets))
    path.chmod(0o600)
    return ["--raft-secret-file", str(path), "--raft-tls", rule]


def wait_until_it_says(broker, text):
    """`text` in /readyz, where monitoring looks."""

    def says():
        try:
            return text in broker.client.get("/readyz").body.decode()
        except Unreachable:
            return False

    wait_until(says, 20, f"{broker.name} says '{text}'")


class Secret(unittest.TestCase):
    def restart_each(self, cluster, publisher, flags_of):
        """Restarts the members one at a time with the flags that `flags_of` gives. Events must be stored after each."""
        for broker in cluster:
            self.assertEqual(broker.terminate(), 0, f"{broker.name} ended badly")
            broker.extra = flags_of(broker)
            broker.start()
            cluster.wait_for_leader()
            acked = len(publisher.acked)
            wait_until(lambda: len(publisher.acked) > acked + ACKS_BETWEEN, 30, "publishing goes on")

    def test_nothing_is_lost_while_members_begin_to_prove_themselves_and_exchange_the_secret(self):
        with Cluster(3) as cluster:
            old = new_secret(cluster.folder / "old")
            new = new_secret(cluster.folder / "new")
            ports = [broker.http_port for broker in cluster]
            publisher, subscriber = Publisher(ports, TOPIC), Subscriber(ports, TOPIC)
            publisher.start()
            subscriber.start()
            self.restart_each(cluster, publisher, lambda broker: secret_flags(broker, old, rule="accept"))
            self.restart_each(cluster, publisher, lambda broker: secret_flags(broker, old))
            self.restart_each(cluster, publisher, lambda broker: secret_flags(broker, old, new))
            self.restart_each(cluster, publisher, lambda broker: secret_flags(broker, new))
            publisher.stop()
            subscriber.stop()
            check_stored_once(self, cluster, TOPIC, publisher)
            cluster.check_nobody_fell_over()
            for secret in (old, new):
                for broker in cluster:
                    self.assertNotIn(secret.strip(), broker.log_text())

    def test_who_lacks_the_secret_is_not_heard(self):
        with Cluster(3, start=False) as cluster:
            old = new_secret(cluster.folder / "old")
            new = new_secret(cluster.folder / "new")
            for broker in cluster:
                broker.extra = secret_flags(broker, old)
            cluster.start_all()
            cluster.wait_for_leader()
            left_out = cluster.follower()
            others = cluster.others(left_out)
            for flags, reason in (
                ([], "it shows no proof that it is a member"),
                (secret_flags(left_out, new), f"{left_out.name} has another secret"),
            ):
                left_out.kill()
                left_out.extra = flags
                left_out.start()
                wait_until(lambda: any(reason in other.log_text() for other in others), 20, reason)
                wait_until_it_says(left_out, f"cannot reach {others[0].name}: ")
                self.assertEqual(cluster.wait_for_leader(others).client.publish(TOPIC, "x").status, 201)
            with socket.create_connection((LOOPBACK, others[0].raft_port), timeout=20 * TIME_FACTOR) as stranger:
                stranger.sendall(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
                try:
                    self.assertEqual(stranger.recv(100), b"", "nothing is answered")
                except ConnectionResetError:
                    pass
            left_out.kill()
            left_out.extra = secret_flags(left_out, old)
            left_out.start()
            cluster.wait_for_leader()

    def test_a_node_that_forms_a_cluster_says_who_has_another_secret(self):
        with Cluster(3, start=False) as cluster:
            for broker in cluster:
                broker.extra = secret_flags(broker, new_secret(cluster.folder / f"secret of {broker.name}"))
                broker.start()
            wait_until_it_says(cluster["n1"], "cannot reach n2: it has another secret")


if __name__ == "__main__":
    unittest.main()
