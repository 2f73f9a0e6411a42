#!/usr/bin/env python3
"""A request that its client has given up joins no later transaction, and a healthy client is never taken for such a
one (docs/design/kafka.md#late-requests). A request that is sent on a connection that the producer has left is
what a relay has delayed."""

import socket
import unittest

import wire
from cluster import wait_until
from transaction_case import TransactionCase
from wire import CONCURRENT, LOADING, NOT_ENOUGH_REPLICAS, errors, one_partition


class LateRequests(TransactionCase):
    def test_a_late_batch_does_not_join_the_next_transaction(self):
        producer, stalled = self.begun(b"a"), self.connect()
        self.succeed(producer.abort(), producer.add())
        for sequence in 1, 2:
            late = producer.batch(b"late", sequence=sequence)
            self.assertEqual(producer.produce(late, via=stalled), NOT_ENOUGH_REPLICAS)
        self.succeed(producer.send(b"b"), producer.commit())
        self.assertEqual(self.values(), [b"b"])

    def test_nor_does_one_on_the_connection_that_the_batches_took_before(self):
        producer, left = self.producer(), self.connect()
        self.succeed(producer.add(), producer.send(b"a", via=left), producer.abort(), producer.add())
        self.succeed(producer.send(b"b", via=self.connect()))
        self.assertEqual(producer.produce(producer.batch(b"late", sequence=2), via=left), NOT_ENOUGH_REPLICAS)
        self.succeed(producer.commit())
        self.assertEqual(self.values(), [b"b"])

    def test_a_late_decision_does_not_end_the_next_transaction(self):
        producer = self.begun(b"a")
        used, unused = producer.client, self.connect()
        producer.client = self.connect()
        self.succeed(producer.commit(), producer.add(), producer.send(b"half"))
        self.assertEqual([producer.commit(via=used), producer.abort(via=unused)], [LOADING] * 2)
        self.assertEqual((producer.described()["state"], self.values()), ("Ongoing", [b"a"]))

    def test_a_late_addition_opens_no_transaction(self):
        producer, left = self.begun(b"a"), self.connect()
        self.succeed(producer.commit())
        self.assertEqual([producer.add(via=left), producer.described()["state"]], [CONCURRENT, "CompleteCommit"])

    def test_late_offsets_do_not_replace_newer_ones(self):
        producer, left = self.producer(), self.connect()
        self.succeed(producer.add_group(), producer.send_offset(1, via=left), producer.abort(), producer.add_group())
        self.succeed(producer.send_offset(3, via=self.connect()))
        self.assertEqual(producer.send_offset(2, via=left), LOADING)
        self.succeed(producer.commit())
        self.assertEqual(self.client.committed(self.name, self.topic), 3)

    def test_nor_does_a_late_commit_outside_of_a_transaction(self):
        left, newer = self.connect(), self.connect()
        self.succeed(left.commit(self.name, self.topic, 1), newer.commit(self.name, self.topic, 3))
        self.assertEqual(left.commit(self.name, self.topic, 2), wire.NOT_COORDINATOR)
        self.assertEqual(self.client.committed(self.name, self.topic), 3)

    def test_a_retry_proves_that_a_request_is_wanted(self):
        producer, unused = self.begun(b"a"), self.connect()
        self.succeed(producer.commit(), producer.add())
        self.assertEqual([producer.abort(via=unused), producer.abort(via=unused)], [LOADING, 0])


class HealthyClients(TransactionCase):
    def test_each_request_succeeds_on_a_new_connection(self):
        producer = self.begun(b"aborted")
        self.succeed(producer.abort())
        for request in producer.add, lambda: producer.send(b"a"), producer.add_group, lambda: producer.send_offset(3):
            producer.client = self.connect()
            self.succeed(request())
        self.succeed(producer.commit(via=self.connect()))
        self.assertEqual((self.values(), self.client.committed(self.name, self.topic)), ([b"a"], 3))

    def test_batches_and_offsets_have_connections_that_see_no_abort(self):
        producer, batches, offsets = self.producer(), self.connect(), self.connect()
        self.succeed(producer.add(), producer.abort())
        for number, end in enumerate([producer.abort, producer.abort, producer.commit]):
            self.succeed(producer.add(), producer.send(b"%d" % number, via=batches))
            self.succeed(producer.add_group(), producer.send_offset(number, via=offsets), end())
        self.assertEqual((self.values(), self.client.committed(self.name, self.topic)), ([b"2"], 2))


class ThreeNodes(TransactionCase):
    NODES = 3

    def test_an_election_sends_the_client_to_a_connection_that_it_has(self):
        successor = self.cluster.follower()
        producer, idle = self.begun(b"a"), self.connect(broker=successor)
        self.succeed(producer.commit(), producer.add(), producer.send(b"b"))
        self.cluster.make_leader(successor)
        self.succeed(producer.commit(via=idle), producer.add(via=idle), producer.send(b"c"))
        self.cluster.make_leader(self.leader)
        self.succeed(producer.commit())
        self.assertEqual(self.values(), [b"a", b"b", b"c"])

    def test_what_has_waited_at_a_paused_node_is_late(self):
        paused, producer = self.cluster.follower(), self.producer()
        batches = self.connect(broker=paused)
        self.succeed(producer.add())
        wait_until(lambda: producer.send(b"a", via=batches) == 0, 30, "the follower takes a batch")
        paused.freeze()
        self.addCleanup(paused.thaw)
        late = one_partition(self.topic, records=producer.batch(b"late", sequence=1))
        batches.send(wire.request("Produce", transaction=self.name, topics=late))
        batches.socket.shutdown(socket.SHUT_WR)
        self.succeed(producer.abort(), producer.add())
        paused.thaw()
        self.assertEqual(errors(wire.response(batches.frame(), "Produce")), {NOT_ENOUGH_REPLICAS})
        self.succeed(producer.commit())
        self.assertEqual(self.values(), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
