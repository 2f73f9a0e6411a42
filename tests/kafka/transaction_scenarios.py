"""One table of scenarios for every client that docs/guides/kafka.md names for transactions. A test case inherits
`Scenarios`, and says how its client's transactor.py is started."""

import itertools
import select
import subprocess
import sys
from pathlib import Path

import wire
from cluster import TIME_FACTOR, wait_until
from gate import GatedCluster
from one_node import STEADY

HERE = Path(__file__).resolve().parent
NUMBERS = itertools.count()
MINUTE_MS = 60_000


def in_python(client, python=sys.executable):
    return [python, HERE / "transactor.py", client]


class Transactor:
    def __init__(self, command):
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self):
        return self

    def __exit__(self, *failure):
        self.process.kill()
        self.process.__exit__(*failure)

    def attempt(self, command, patience_s=90):
        print(command, file=self.process.stdin, flush=True)
        has_ended = select.select([self.process.stdout], [], [], patience_s * TIME_FACTOR)[0]
        return self.process.stdout.readline().split() if has_ended else ["hangs"]

    def do(self, *commands):
        """Returns the offsets of the last one."""
        for command in commands:
            result = self.attempt(command)
            assert result[:1] == ["ok"], f"{command}: {' '.join(result)}"
        return [int(offset) for offset in result[1:]]

    def fails(self, *commands):
        return any(self.attempt(command)[0] == "failed" for command in commands)


class Scenarios:
    def command(self):
        raise NotImplementedError

    def successor(self):
        """For a transactional id that another producer has had."""
        return self.command()

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(GatedCluster(3, flags=STEADY))

    def setUp(self):
        self.name = f"scenario{next(NUMBERS)}"
        self.cluster.put_topic(self.name)

    def start(self, command=None, timeout_ms=MINUTE_MS):
        arguments = [self.cluster.bootstrap, self.name, str(timeout_ms)]
        transactor = self.enterContext(Transactor([*(command or self.command()), *arguments]))
        transactor.do("init")
        return transactor

    def observer(self):
        return wire.Client(self.cluster.kafka_port(self.cluster.wait_for_leader()))

    def state(self):
        with self.observer() as client:
            return client.ask("DescribeTransactions", ids=[self.name])["transactions"][0]["state"]

    def expect(self, values, offset=-1):
        wait_until(lambda: self.state().startswith("Complete"), 30, "the transaction has ended")
        with self.observer() as client:
            stored = [value.decode() for value in client.values(self.name)]
            self.assertEqual((stored, client.committed(self.name, self.name)), (values, offset))

    def test_a_commit_stores_records_and_offsets(self):
        producer = self.start()
        self.assertEqual(producer.do("begin", "send a b c"), [0, 1, 2])
        self.assertEqual(producer.do("offset 7", "commit", "begin", "send d"), [3])
        producer.do("commit")
        self.expect(list("abcd"), 7)

    def test_a_hundred_aborts_store_nothing(self):
        producer = self.start()
        for number in range(100):
            work = [["queue x x x"], ["send x", "queue x"], ["send x", "offset 1"]][number % 3]
            producer.do("begin", *work, "abort")
        producer.do("begin", "send kept", "commit")
        self.expect(["kept"])

    def check_each_step(self, disturb):
        producer, kept = self.start(), []
        for place in range(5):
            kept += [f"a{place}", f"b{place}"]
            steps = [f"send a{place}", f"offset {place}", f"send b{place}", "commit", "begin", "send x", "abort"]
            disturbed = [0, 1, 2, 3, 6][place]
            producer.do("begin", *steps[:disturbed])
            disturb()
            producer.do(*steps[disturbed:])
        self.expect(kept, 4)

    def test_a_reconnect_at_each_step(self):
        self.check_each_step(self.cluster.cut_connections)

    def test_a_change_of_leader_at_each_step(self):
        self.check_each_step(lambda: self.cluster.make_leader(self.cluster.follower()))

    def test_a_timeout_aborts_and_fences(self):
        producer = self.start(timeout_ms=3000)
        producer.do("begin", "send late")
        wait_until(lambda: self.state() == "CompleteAbort", 30, "the timeout")
        self.assertTrue(producer.fails("commit"))
        self.expect([])

    def test_a_zombie_commits_nothing_ever_again(self):
        zombie = self.start()
        zombie.do("begin", "send old")
        successor = self.start(self.successor())
        successor.do("begin", "send new")
        self.assertTrue(zombie.fails("commit"))
        zombie.attempt("abort")
        self.assertTrue(zombie.fails("begin", "send again", "commit"))
        successor.do("commit")
        self.expect(["new"])

    def test_beside_another_writer_no_record_gets_an_offset(self):
        producer = self.start()
        with self.observer() as client:
            client.produce(self.name, wire.batch(b"plain"))
        self.assertLess(max(producer.do("begin", "send a b c")), 0)
        producer.do("commit")
        self.expect(["plain", "a", "b", "c"])

    def test_a_removed_topic_is_created_again(self):
        producer = self.start()
        producer.do("begin", "send a", "commit")
        self.expect(["a"])
        self.cluster.wait_for_leader().client.request("DELETE", f"/v1/topics/{self.name}")
        producer.do("begin", "send b", "commit")
        wait_until(lambda: self.state() == "CompleteCommit", 30, "it is published")
        events = self.cluster.wait_for_leader().client.pull(self.name).lines()
        self.assertEqual([event["data"] for event in events if "data" in event], ["b"])
