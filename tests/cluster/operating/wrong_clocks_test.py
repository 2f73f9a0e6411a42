#!/usr/bin/env python3
"""Machines that boot with a wrong clock: tokens, writes, and a lead of log time (docs/design/state.md#clock-jumps). The
simulator checks what they delete."""

import json
import sys
import time
import unittest
from datetime import datetime
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from broker_client import Unreachable, payload
from cluster import TIME_FACTOR, Cluster, wait_until
from doctor_command import weir
from mirroring import mirror_once
from secrets_in_output import new_token
from signing import RULES, SECRET, request, signed
from wrong_clock import clocks_of

DAY = 86400
YEAR = 365 * DAY


def in_1970():
    return 100 - int(time.time())


def seconds_of(text):
    return datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


def readiness(broker):
    try:
        return broker.client.get("/readyz").body.decode()
    except Unreachable:
        return ""


def take_signed_tokens(cluster):
    admin = new_token("admin")
    for broker in cluster:
        broker.give_secrets({"--admin-token-file": admin, "--jwt-secret-file": SECRET})
        broker.extra += RULES
        broker.client.token = admin


def status_with(broker, **claims):
    return request(broker, signed(**claims), "/v1/session").status


@skips.unless(TIME_FACTOR == 1, "a sanitizer must be the first library of its process")
@skips.needs("cc")
class WrongClocks(unittest.TestCase):
    def test_a_follower_checks_and_revokes_tokens_by_the_clusters_time(self):  # FAULTS 122
        cluster = self.enterContext(Cluster(3, start=False))
        clocks = clocks_of(cluster)
        take_signed_tokens(cluster)
        cluster.start_all()
        cluster.wait_for_leader()
        cluster.wait_for_level()
        follower = cluster.follower()
        for number, error in enumerate((-DAY, DAY, in_1970())):
            with self.subTest(error=error):
                clocks[follower].put_ahead(error)
                follower.restart()
                cluster.wait_for_leader()
                body = json.dumps({"for": "12h", "ban": True})
                answer = follower.client.request("PUT", f"/v1/revocations?subject=spammer{number}", body)
                self.assertEqual(answer.status, 201, repr(answer))
                self.assertAlmostEqual(seconds_of(answer.json()["issued_before"]), time.time(), delta=600)
                self.assertEqual(status_with(follower, exp=int(time.time()) + 3600), 200)
                self.assertEqual(status_with(follower, exp=int(time.time()) - 3600), 401)
                for banned in range(number + 1):
                    self.assertEqual(status_with(follower, sub=f"spammer{banned}"), 401)

    def test_a_lone_node_in_1970_takes_no_event_and_no_signed_token_until_its_clock_is_set(self):
        cluster = self.enterContext(Cluster(1, start=False))
        ((broker, clock),) = clocks_of(cluster).items()
        take_signed_tokens(cluster)
        clock.put_ahead(in_1970())
        broker.start()
        wait_until(lambda: "until the clock is set" in readiness(broker), 30, "/readyz names the cause")
        self.assertEqual(broker.client.request("POST", "/v1/events/t", "1").status, 503)
        self.assertEqual(status_with(broker, exp=int(time.time()) - 3600), 503)
        self.assertEqual(broker.metric("weir_digest_dispute"), 0)
        clock.put_ahead(0)
        wait_until(lambda: broker.client.get("/readyz").status == 200, 30, "it is ready once its clock is set")
        self.assertEqual(broker.client.publish("t", "1").status, 201)
        self.assertEqual(status_with(broker), 200)

    def test_a_lead_of_log_time_is_named_and_a_mirror_ends_it(self):
        old = self.enterContext(Cluster(1, start=False))
        ((broker, clock),) = clocks_of(old).items()
        clock.put_ahead(YEAR)
        old.start_all()
        old.wait_for_leader()
        broker.client.publish("t", "early")
        clock.put_ahead(0)
        wait_until(lambda: "log time is ahead" in readiness(broker), 30, "/readyz names the lead")
        self.assertAlmostEqual(broker.metric("weir_log_time_ahead_seconds"), YEAR, delta=600)
        self.assertIn("finds log time ahead", weir("doctor", "--server", broker.http_address).stdout)

        new = self.enterContext(Cluster(1))
        mirrored = mirror_once("**", old, new, "--standby")
        self.assertEqual(mirrored.returncode, 0, mirrored.stderr)
        target = new.wait_for_leader()
        (event,) = target.client.events("t")
        self.assertEqual(payload(event), b"early")
        self.assertAlmostEqual(seconds_of(event["time"]), time.time(), delta=600)
        self.assertEqual(target.metric("weir_log_time_ahead_seconds"), 0)


if __name__ == "__main__":
    unittest.main()
