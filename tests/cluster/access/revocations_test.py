#!/usr/bin/env python3
"""Signing a user out, banning one, and withdrawing a key (docs/api/access.md#revocations)."""

import json
import signal
import subprocess
import time
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from broker_client import Stream, Unreachable, bearer
from cluster import Cluster, binary, wait_until
from secrets_in_output import new_token
from signing import KEYS, RULES, SECRET, public_pem, request, serving, signed
from websocket_client import WebSocket

INBOX = "/v1/events/users/ann/inbox"


def status(broker, token):
    try:
        return request(broker, token, "/v1/session").status
    except Unreachable:
        return None


def subscribed(broker, token, user="ann"):
    socket = WebSocket(broker.http_port, headers=bearer(token))
    socket.send_json({"op": "sub", "sid": 1, "topic": f"users/{user}/inbox"})
    socket.next_op("caught-up")
    return socket


def last_words(socket):
    problem = socket.next_op("error")["problem"]
    return problem["detail"], socket.close_code()


class Revocations(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, start=False))
        self.admin = new_token("admin")
        for broker in self.cluster:
            self.prepare(broker)
        self.cluster.start_all()
        self.cluster.wait_for_leader()
        self.cluster.wait_for_level()
        self.cluster.create_token("ops", "admin")
        self.backend = self.cluster.create_token("backend", "revoke")

    def prepare(self, broker):
        broker.give_secrets({"--admin-token-file": self.admin, "--jwt-secret-file": SECRET})
        broker.extra += [*RULES, "--segment-bytes", "256KiB", "--pack-log-bytes", "256KiB"]
        broker.client.token = self.admin

    def revoke(self, subject="ann", method="PUT", **body):
        path = f"/v1/revocations?subject={subject}"
        return request(self.cluster.follower(), self.backend, path, method, json.dumps(body) if body else None)

    def wait_for(self, expected, token, brokers=None):
        for broker in brokers or self.cluster:
            wait_until(lambda: status(broker, token) == expected, 30, f"{expected} at {broker.name}")

    def test_signing_out_ends_the_users_connections_on_all_members_and_spares_later_tokens(self):
        old = signed(iat=int(time.time()) - 9)
        sockets = [self.enterContext(subscribed(broker, old)) for broker in self.cluster]
        other = self.enterContext(subscribed(self.cluster["n1"], signed(sub="bob"), "bob"))
        stream = self.enterContext(Stream(self.cluster["n2"].http_port, INBOX, sse=True, headers=bearer(old)))
        self.assertEqual(self.revoke(**{"for": "1h"}).status, 201)
        for socket in sockets:
            self.assertEqual(last_words(socket), ("the signed token is revoked", 1008))
        with self.assertRaises(Unreachable):
            for _ in range(9):
                stream.next_message()
        other.send_json({"op": "ping", "rid": 1})
        other.next_op("ack")
        later = signed(iat=int(time.time()) + 2)
        for token, expected in ((old, 401), (signed(), 401), (later, 200)):
            self.wait_for(expected, token)
        self.assertEqual(self.revoke(**{"for": "1h", "ban": True}).status, 200)
        self.wait_for(401, later)
        self.assertEqual([self.revoke(method="DELETE").status for _ in range(2)], [204, 404])
        self.wait_for(200, old)

    def test_a_ban_holds_after_a_restart_a_snapshot_and_a_restore(self):
        token, leader = signed(iat=int(time.time()) + 600), self.cluster.wait_for_leader()
        absent = self.cluster.follower()
        absent.kill()
        self.assertEqual(self.revoke(**{"for": "1h", "ban": True}).status, 201)

        def has_dropped_its_log():
            leader.client.publish_lines("filler", [{"data": "x" * 1000}] * 100)
            return leader.client.get("/v1/raft/log?limit=1").json()["first"] > applied + 1

        applied = leader.status()["applied_index"]
        wait_until(has_dropped_its_log, 120, "the ban is no longer in the log", every_s=0.05)
        absent.start()
        self.wait_for(401, token, [absent])
        self.assertGreater(absent.metric("weir_snapshots_installed_total"), 0)
        for broker in self.cluster:
            broker.restart()
        self.cluster.wait_for_leader()
        self.wait_for(401, token)

        backup = self.cluster.folder / "all.backup"
        backup.write_bytes(self.cluster.wait_for_leader().client.get("/v1/backup").body)
        with Cluster(1, start=False) as restored:
            broker = restored["n1"]
            subprocess.run([binary(), "restore", backup, "--data", broker.data, "--node", "n1"], check=True)
            self.prepare(broker)
            restored.start_all()
            restored.wait_for_leader()
            self.wait_for(401, token, [broker])
            self.assertEqual(status(broker, signed(sub="bob")), 200)

    def test_bad_requests_change_nothing_and_pages_have_all(self):
        for body in ({"ban": True}, {"for": "0s"}, {"for": 7}, {"for": "1h", "ban": "yes"}, {"for": "1h", "why": 1}):
            self.assertEqual(self.revoke(**body).status, 400, body)
        for subject in ("", "a" * 256):
            self.assertEqual(self.revoke(subject, **{"for": "1h"}).status, 400)
        self.assertEqual(request(self.cluster["n1"], self.backend, "/v1/tokens").status, 403)
        for number in range(7):
            self.revoke(f"u{number}", **{"for": "1h"})
        listed, page = [], {"next": "0"}
        while "next" in page:
            page = self.cluster["n1"].client.get(f"/v1/revocations?limit=3&from={page['next']}").json()
            listed += [row["subject"] for row in page["revocations"]]
        self.assertCountEqual(listed, [f"u{number}" for number in range(7)])


class Keys(unittest.TestCase):
    def test_withdrawing_one_ends_its_connections_and_no_others(self):
        with serving(public_pem(KEYS["ES256"]) + public_pem(KEYS["EdDSA"])) as broker:
            with subscribed(broker, signed("ES256")) as leaked, subscribed(broker, signed("EdDSA")) as kept:
                broker.log.with_name("keys").write_bytes(public_pem(KEYS["RS256"]) + public_pem(KEYS["EdDSA"]))
                broker.process.send_signal(signal.SIGHUP)
                self.assertEqual(
                    last_words(leaked), ("the key of the signed token was withdrawn; get a new token", 1008)
                )
                self.assertEqual(request(broker, signed("RS256"), INBOX, "POST", "1").status, 201)
                self.assertEqual(len(kept.events(1)), 1)


class AdminTokenFile(unittest.TestCase):
    def test_a_reload_replaces_the_token_and_ends_its_connections(self):
        cluster = self.enterContext(Cluster(1, start=False))
        broker, leaked, successor = cluster["n1"], new_token("admin"), new_token("admin")
        broker.give_secrets({"--admin-token-file": leaked})
        file, broker.client.token = Path(broker.extra[-1]), leaked
        cluster.start_all()
        cluster.wait_for_leader()
        socket = self.enterContext(subscribed(broker, leaked))
        stream = self.enterContext(Stream(broker.http_port, INBOX, sse=True, headers=bearer(leaked)))

        def reload(text, logged):
            file.write_text(text)
            broker.process.send_signal(signal.SIGHUP)
            wait_until(lambda: logged in broker.log_text(), 30, logged)

        reload(leaked, "reading the settings again")
        reload("no token", "nothing has changed")
        self.assertEqual(request(broker, leaked, INBOX, "POST", "1").status, 201)
        self.assertEqual(len(socket.events(1)), 1)

        reload(successor, "the admin token has changed")
        self.assertEqual(last_words(socket)[1], 1008)
        with self.assertRaises(Unreachable):
            for _ in range(9):
                stream.next_message()
        wait_until(lambda: [status(broker, leaked), status(broker, successor)] == [401, 200], 30, "the new token")
        self.assertNotIn("needs a restart", broker.log_text())


if __name__ == "__main__":
    unittest.main()
