#!/usr/bin/env python3
"""Several consumers of librdkafka in one group: who gets which partitions, and who is disturbed by a change."""

import unittest

from kafka_cluster import KafkaCluster

from cluster import wait_until
from kafka_clients import BOUND_S, Librdkafka

PARTITIONS = set(range(6))


class Member:
    def __init__(self, client: Librdkafka, topic: str, **settings) -> None:
        self.consumer = client.consumer(topic, heartbeat_interval_ms=100, **settings)
        self.held: set[int] = set()
        self.revoked: list[int] = []
        self.values: list[str] = []
        self.consumer.subscribe([topic], on_assign=self.assigned, on_revoke=self.lose, on_lost=self.lose)

    def assigned(self, _, places: list) -> None:
        self.held |= {place.partition for place in places}

    def lose(self, _, places: list) -> None:
        self.revoked += [place.partition for place in places]
        self.held -= set(self.revoked[len(self.revoked) - len(places) :])

    def poll(self) -> None:
        for message in self.consumer.consume(100, 0.02):
            assert not message.error(), message.error()
            self.values.append(message.value().decode())


class Groups(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = Librdkafka(cls.enterClassContext(KafkaCluster(3)))

    def setUp(self):
        self.topic = self.id().rpartition(".")[2]
        self.client.create(self.topic, len(PARTITIONS))
        self.members: list[Member] = []
        self.sent: list[str] = []
        self.read_by_former_members: list[str] = []
        self.addCleanup(lambda: [member.consumer.close() for member in self.members])

    def join(self, **settings) -> Member:
        self.members.append(Member(self.client, self.topic, **settings))
        return self.members[-1]

    def leave(self, member: Member) -> None:
        self.members.remove(member)
        member.consumer.close()
        self.read_by_former_members += member.values

    def poll_until(self, condition, what: str) -> None:
        def holds() -> bool:
            for member in self.members:
                member.poll()
            held = [partition for member in self.members for partition in member.held]
            self.assertEqual(len(held), len(set(held)), "a partition has two owners")
            return condition()

        wait_until(holds, BOUND_S, lambda: f"{what}: {[(each.held, each.values) for each in self.members]}")

    def settle(self) -> None:
        """Waits for equal shares, and checks that a record for each partition is read once."""
        share = len(PARTITIONS) // len(self.members)
        self.poll_until(lambda: all(len(member.held) == share for member in self.members), "equal shares")
        records = [{"partition": number, "value": str(len(self.sent) + number)} for number in PARTITIONS]
        self.client.send(self.topic, records)
        self.sent += [record["value"] for record in records]

        def read() -> list[str]:
            return self.read_by_former_members + [value for member in self.members for value in member.values]

        self.poll_until(lambda: set(read()) == set(self.sent), "all is read")
        self.assertCountEqual(read(), self.sent)

    def test_eager_members_share_the_partitions(self):
        first = self.join()
        self.settle()
        self.join()
        self.settle()
        self.assertEqual(set(first.revoked), PARTITIONS)
        self.leave(first)
        self.settle()

    def test_a_cooperative_member_gives_up_only_what_moves(self):
        first = self.join(partition_assignment_strategy="cooperative-sticky")
        self.settle()
        first.consumer.commit(asynchronous=False)  # librdkafka does not commit while it rejoins
        second = self.join(partition_assignment_strategy="cooperative-sticky")
        self.settle()
        self.assertCountEqual(first.revoked, second.held)
        self.leave(second)
        self.settle()
        self.assertEqual(len(first.revoked), 3)

    def test_a_static_member_returns_without_a_rebalance(self):
        members = {name: self.join(group_instance_id=name, session_timeout_ms=120_000) for name in "ab"}
        self.settle()
        # One of the two is the group's leader.
        for name, other in "ab", "ba":
            held, revoked = set(members[name].held), list(members[other].revoked)
            self.leave(members[name])
            members[name] = self.join(group_instance_id=name, session_timeout_ms=120_000)
            self.settle()
            self.assertEqual((members[name].held, members[other].revoked), (held, revoked))


if __name__ == "__main__":
    unittest.main(verbosity=2)
