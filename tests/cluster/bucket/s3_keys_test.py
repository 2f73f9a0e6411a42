#!/usr/bin/env python3
"""Temporary access keys for the bucket, from a web identity and from a command (docs/guides/bucket.md)."""

import os
import sys
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from cluster import Cluster, wait_until
from s3_driven import BucketDown, Client
from s3_key_issuer import KeyIssuer
from s3_stand_in import StandIn
from secrets_in_output import MARK

DATA = os.urandom(4096)
READERS = 8


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.server = self.enterContext(StandIn())
        self.server.write("pack", DATA)
        self.issuer = self.enterContext(KeyIssuer(self.server))

    def running(self, command: str) -> Client:
        self.server.credentials_file.write_text(f"[profile weir]\ncredential_process = {command}\n")
        return Client(self.server)

    def read_together(self, client: Client) -> None:
        for offset, call in [(offset, client.begin_get("pack", offset, 100)) for offset in range(READERS)]:
            self.assertEqual(client.bytes_of(call), DATA[offset : offset + 100])

    def failure_of(self, client: Client) -> str:
        with self.assertRaises(BucketDown) as raised:
            client.get("pack", 0, 1)
        self.assertNotIn(MARK, str(raised.exception))
        return str(raised.exception)


class WebIdentity(Case):
    REFUSAL = "web identity at .* status 400 InvalidIdentityToken"

    def client(self) -> Client:
        return self.enterContext(Client(self.server, credentials_file="", **self.issuer.variables))

    def test_no_read_fails_while_keys_expire(self) -> None:
        self.issuer.lifetime_s = 3
        self.server.delay(100)
        client, began = self.client(), time.monotonic()
        wait_until(lambda: self.read_together(client) or self.issuer.expired_count() >= 3, 60, "three keys expire")
        self.read_together(client)
        self.assertLessEqual(len(self.issuer.keys), 1 + time.monotonic() - began, "at most one renewal a second")

    def test_a_key_is_renewed_without_a_request(self) -> None:
        self.issuer.lifetime_s = 2
        self.client().get("pack", 0, 1)
        wait_until(lambda: len(self.issuer.keys) >= 2, 30, "a second key")

    def test_all_requests_share_one_renewal_of_a_withdrawn_key(self) -> None:
        client = self.client()
        self.read_together(client)
        self.assertEqual(len(self.issuer.keys), 1)
        for count, call in enumerate([lambda: self.read_together(client), lambda: client.size_of("pack")], 2):
            self.issuer.rotate_token()
            self.issuer.withdraw_all()
            call()
            self.assertEqual(len(self.issuer.keys), count)

    def test_a_refusal_is_named_and_outlasted(self) -> None:
        client = self.client()
        self.issuer.is_refusing = True
        self.assertRegex(self.failure_of(client), f"no access key yet: {self.REFUSAL}")
        self.assertEqual(self.server.requests(), [])
        self.issuer.is_refusing = False
        self.read_together(client)
        self.issuer.is_refusing = True
        self.issuer.withdraw_all()
        self.assertRegex(self.failure_of(client), f"ExpiredToken.*{self.REFUSAL}")
        self.issuer.is_refusing = False
        self.read_together(client)


class CredentialProcess(WebIdentity):
    REFUSAL = "credential_process has failed: it exits with 22"

    def client(self) -> Client:
        return self.enterContext(self.running(self.issuer.command))


class ContainerCredentials(WebIdentity):
    REFUSAL = "container credentials at .* status 403"

    def client(self) -> Client:
        agent = {**self.issuer.variables, "AWS_WEB_IDENTITY_TOKEN_FILE": ""}
        agent["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = self.issuer.url + "agent"
        agent["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = str(self.issuer.token_file)
        return self.enterContext(Client(self.server, credentials_file="", **agent))


class Renewals(Case):
    def client(self) -> Client:
        return self.enterContext(Client(self.server, credentials_file="", **self.issuer.variables))

    def test_a_busy_token_service_fails_no_request(self) -> None:
        self.issuer.busy_count = 2
        self.assertEqual(self.client().get("pack", 0, 9), DATA[:9])

    def test_a_key_that_is_denied_is_replaced(self) -> None:
        client = self.client()
        client.get("pack", 0, 1)
        self.server.deny("GET")
        self.assertIn("AccessDenied", self.failure_of(client))
        wait_until(lambda: len(self.issuer.keys) == 2, 30, "a second key", every_s=0.1)

    def test_a_broker_says_that_they_fail_while_its_key_holds(self) -> None:
        self.issuer.lifetime_s = 8
        with Cluster(1, start=False) as cluster:
            broker = cluster["n1"]
            flags = list(self.server.flags)
            del flags[(at := flags.index("--bucket-credentials-file")) : at + 2]
            broker.extra, broker.env = flags, self.issuer.variables
            cluster.start_all()
            cluster.wait_for_leader()
            wait_until(lambda: self.issuer.keys, 30, "a key")

            def is_shown() -> bool:
                return b"cannot be renewed: web identity" in broker.client.get("/readyz").body

            self.issuer.is_refusing = True
            wait_until(is_shown, 30, "/readyz warns", every_s=0.1)
            wait_until(lambda: "of the bucket cannot be renewed" in broker.log_text(), 30, "the log warns")
            self.issuer.is_refusing = False
            wait_until(lambda: not is_shown(), 40, "/readyz no longer warns", every_s=0.1)


class BadCommands(Case):
    def test_the_error_says_what_is_wrong_and_shows_no_output(self) -> None:
        key = f'"Version": 1, "AccessKeyId": "a", "SecretAccessKey": "{MARK}"'
        for command, why in {
            f"echo {MARK}; echo {MARK} >&2; exit 3": "exits with 3",
            "kill -TERM $$": "signal 15",
            f"yes {MARK}": "larger than 64 KiB",
            f"echo {MARK}": "no JSON object",
            """echo '{"Version": 2}'""": "no JSON object",
            """echo '{"Version": 1}'""": "lacks AccessKeyId",
            f"""echo '{{{key}, "Expiration": "soon"}}'""": "Expiration",
            f"""echo '{{{key}, "Expiration": 7}}'""": "Expiration",
            f"""printf %s '{{{key}, "SessionToken": "a\\r\\nb: c"}}'""": "without blanks",
        }.items():
            with self.subTest(command), self.running(command) as client:
                self.assertIn(why, self.failure_of(client))
        self.assertEqual(self.server.requests(), [])

    def test_one_that_hangs_ends_with_the_client(self) -> None:
        pipe, pid = self.server.folder / "pipe", self.server.folder / "pid"
        os.mkfifo(pipe)
        pid.touch()
        with self.running(f"echo $$ >{pid}; read line <{pipe}") as client:
            call = client.begin_get("pack", 0, 1)
            shell = Path("/proc") / wait_until(pid.read_text, 30, "the command runs").strip()
            client.call("close")
            self.assertRaisesRegex(BucketDown, "the client is closed", client.result, call)
        self.assertFalse(shell.exists())


if __name__ == "__main__":
    unittest.main()
