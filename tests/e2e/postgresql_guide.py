#!/usr/bin/env python3
"""Runs docs/examples/outbox with the real PostgreSQL, and kills its programs at the worst moments. `make sql` runs
it."""

import os
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import psycopg

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from api_case import ApiCase  # noqa: E402  (the path comes first)
from cluster import Cluster, binary, wait_until  # noqa: E402
from manual import DOCS, blocks  # noqa: E402

EXAMPLE = DOCS / "examples/outbox"
RELAY, PROJECT = "relay.py", "project.py"
# PostgreSQL refuses to run as root. In a user namespace it has another number, and can still reach its files.
NOT_AS_ROOT = ["unshare", "--map-user=1"] if os.getuid() == 0 else []


class Bank(ApiCase):
    def setUp(self):
        self.topic = "entries"
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-"))
        self.cluster = self.enterContext(Cluster(3))
        self.broker = self.cluster.wait_for_leader()
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("PG")} | {
            "PGHOST": self.folder,
            "PGUSER": "postgres",
            "PGDATA": f"{self.folder}/data",
            "PYTHONPATH": str(DOCS.parent / "clients/python"),
            "WEIR_SERVER": ",".join(broker.http_address for broker in self.cluster),
        }
        self.assertEqual(self.spawn(*NOT_AS_ROOT, "initdb", "--no-sync", "-A", "trust", "-U", "postgres").wait(), 0)
        self.spawn(*NOT_AS_ROOT, "postgres", "-h", "", "-k", self.folder, stop=signal.SIGINT)
        wait_until(lambda: self.spawn("pg_isready").wait() == 0, 60, "PostgreSQL is up", every_s=0.1)
        self.assertEqual(self.spawn("psql", "-Xv", "ON_ERROR_STOP=1", "-f", EXAMPLE / "schema.sql").wait(), 0)
        self.db = self.connect()

    def spawn(self, *command, stop=signal.SIGKILL):
        process = subprocess.Popen(command, env=self.environment, stdout=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.send_signal, stop)
        return process

    def start(self, step):
        return self.spawn(sys.executable, EXAMPLE / step)

    def connect(self):
        place = {"host": self.folder, "port": 5432, "user": "postgres", "dbname": "postgres"}
        return self.enterContext(psycopg.connect(**place, autocommit=True))

    def wait_for(self, condition):
        wait_until(lambda: self.db.execute(f"SELECT {condition}").fetchone()[0], 60, condition, every_s=0.05)

    def save(self, amounts):
        for cents in amounts:
            self.db.execute("CALL transfer('cash', 'savings', %s)", [cents])

    def check_once(self, amounts):
        self.wait_for("count(*) = 0 FROM outbox")
        events = self.stored()
        self.assertEqual([event["data"] for event in events], [n for cents in (950, *amounts) for n in (-cents, cents)])
        self.wait_for(f"next LIKE '%.{events[-1]['position']}' FROM progress")
        totals = self.db.execute("SELECT * FROM totals ORDER BY 1").fetchall()
        cash = ("cash", 1 + len(amounts), -950 - sum(amounts))
        self.assertEqual(totals, [cash, ("rent", 1, 950), ("savings", len(amounts), sum(amounts))])

    def test_a_program_that_dies_before_it_notes_its_progress_repeats_nothing(self):
        self.save([1, 2])
        for step, table in ((RELAY, "outbox"), (PROJECT, "progress")):
            blocker = self.connect()
            with blocker.transaction():
                blocker.execute(f"LOCK TABLE {table} IN SHARE MODE")
                program = self.start(step)
                self.wait_for(f"count(*) FROM pg_locks WHERE NOT granted AND relation = '{table}'::regclass")
                program.kill()
                program.wait()
        self.assertEqual(len(self.stored()), 6)
        self.wait_for("count(*) = 3 FROM outbox")
        self.save([3])
        self.start(RELAY)
        self.start(PROJECT)
        self.check_once([1, 2, 3])

    def test_two_of_each_go_through_kills_of_the_leader(self):
        for step in (RELAY, PROJECT) * 2:
            self.start(step)
        for first in (0, 100, 200):
            self.save(range(first, first + 50))
            self.wait_for(f"sum(entries) > {2 * (first + 1)} FROM totals")
            leader = self.cluster.wait_for_leader()
            leader.kill()
            self.save(range(first + 50, first + 100))
            leader.start()
        self.check_once(range(300))

    def test_a_late_commit_is_relayed_and_a_rollback_is_not(self):
        self.start(RELAY)
        self.start(PROJECT)
        slow = self.connect()
        with slow.transaction():
            slow.execute("CALL transfer('cash', 'savings', 0)")
            self.db.execute("INSERT INTO outbox (topic, events) VALUES ('other', '[[null, 1]]')")
            self.wait_for("count(*) = 0 FROM outbox")
        with self.db.transaction(force_rollback=True):
            self.save([5])
        self.check_once([0])

    def test_a_page_that_ends_inside_a_transfer_shows_no_half_of_it(self):
        self.db.execute("CREATE TABLE sums (cents bigint)")
        self.db.execute("CREATE RULE note AS ON UPDATE TO progress DO INSERT INTO sums SELECT sum(cents) FROM totals")
        # One event alone, so that the first page of 1,000 ends with a debit.
        self.db.execute("""INSERT INTO outbox (topic, events) VALUES ('entries', '[["cash", 0]]')""")
        with self.db.transaction():
            self.save([1] * 700)
        self.start(RELAY)
        self.wait_for("count(*) = 0 FROM outbox")
        self.cluster.wait_for_position(1403)
        self.start(PROJECT)
        self.wait_for("sum(entries) = 1403 FROM totals")
        self.assertEqual(self.db.execute("SELECT * FROM sums").fetchall(), [(0,), (0,)])

    def test_one_command_runs_it_with_its_own_database_and_brokers(self):
        (command,) = blocks("guides/integrations.md", "PostgreSQL")
        output = Path(self.folder, "output")
        options = {"cwd": DOCS.parent, "stdin": subprocess.PIPE, "stdout": self.enterContext(output.open("w"))}
        with subprocess.Popen(command.split(), env=self.environment | {"WEIR_BINARY": binary()}, **options) as example:

            def shows(row):
                os.write(example.stdin.fileno(), b"SELECT account || '=' || cents FROM totals;\n")
                return row in output.read_text()

            os.write(example.stdin.fileno(), b"CALL transfer('cash', 'savings', 100);\n")
            wait_until(lambda: shows("cash=-1050"), 60, output.read_text, every_s=0.2)
        self.assertEqual(example.returncode, 0)
        self.assertEqual(self.broker.client.get("/v1/events/**").lines(), [])
        self.assertIsNone(self.db.execute("SELECT 1 FROM pg_database WHERE datname LIKE 'weir%'").fetchone())

    def test_an_unknown_account_is_refused_and_changes_nothing(self):
        for accounts in (["cash", "nobody"], ["nobody", "cash"]):
            with self.assertRaisesRegex(psycopg.errors.RaiseException, "unknown account: nobody"):
                self.db.execute("CALL transfer(%s, %s, 5)", accounts)
        left = self.db.execute("SELECT sum(cents), (SELECT count(*) FROM outbox) FROM accounts").fetchone()
        self.assertEqual(left, (100000, 1))


if __name__ == "__main__":
    unittest.main(verbosity=2)
