"""A consume-transform-produce loop with librdkafka, for transaction_faults_test.py, whose class Worker describes what
it prints and reads. Arguments: SERVERS NAME TRANSACTION_TIMEOUT_MS SESSION_TIMEOUT_MS INPUT OUTPUT..."""

import itertools
import os
import sys
import uuid

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition, libversion

RECORDS_MAX = 100


def say(*words):
    print(*words, flush=True)


def may_continue(step, transaction):
    say(step, transaction)
    return input() == "continue"


def retried(call, *arguments):
    while True:
        try:
            return call(*arguments)
        except KafkaException as exception:
            if not exception.args[0].retriable():
                raise


class Loop:
    def __init__(self, servers, name, transaction_ms, session_ms, source, *targets):
        self.source, self.targets = source, targets
        self.records, self.membership = [], None
        shared = {"bootstrap.servers": servers, "reconnect.backoff.ms": 20, "reconnect.backoff.max.ms": 200}
        own = {"transactional.id": name, "transaction.timeout.ms": transaction_ms}
        if libversion()[1] >= 0x020A0000:  # the guide's "Stalls in transactions"
            own["connections.max.idle.ms"] = 2000
        self.producer = Producer(shared | own)
        retried(self.producer.init_transactions)
        group = {"group.id": "workers", "group.instance.id": name, "session.timeout.ms": session_ms}
        group |= {"heartbeat.interval.ms": 200, "enable.auto.commit": False, "auto.offset.reset": "earliest"}
        self.consumer = Consumer(shared | group)
        self.consumer.subscribe([source], on_assign=self.note_assignment, on_revoke=lambda *_: self.records.clear())

    def note_assignment(self, consumer, partitions):
        # Taken now, because librdkafka clears it in the background when it loses the partitions.
        self.membership = consumer.consumer_group_metadata()
        say("assigned", len(partitions))

    def consume(self):
        self.records.clear()
        while len(self.records) < RECORDS_MAX:
            record = self.consumer.poll(0 if self.records else 1)
            if record is None:
                if self.records:
                    return
            elif record.error():
                raise KafkaException(record.error())
            else:
                self.records.append(record)

    def commit(self, transaction):
        """Returns False if the test wants an abort."""
        for record, target in itertools.product(self.records, self.targets):
            self.producer.produce(target, f"{record.value().decode()} {transaction}", record.key())
        self.producer.flush()
        if not may_continue("produced", transaction):
            return False
        ends = {record.partition(): record.offset() + 1 for record in self.records}
        offsets = [TopicPartition(self.source, *each) for each in ends.items()]
        retried(self.producer.send_offsets_to_transaction, offsets, self.membership)
        if not may_continue("offsets", transaction):
            return False
        retried(self.producer.commit_transaction)
        return True

    def transact(self, transaction):
        self.producer.begin_transaction()
        reason = "ordered"
        try:
            if self.commit(transaction):
                return say("committed", transaction)
        except KafkaException as exception:
            if not exception.args[0].txn_requires_abort():
                raise
            reason = exception.args[0].name()
        retried(self.producer.abort_transaction)
        say("aborted", transaction, reason)
        for start in {record.partition(): record.offset() for record in reversed(self.records)}.items():
            self.consumer.seek(TopicPartition(self.source, *start))


def main():
    try:
        loop = Loop(*sys.argv[1:])
        while True:
            loop.consume()
            loop.transact(uuid.uuid4())
    except KafkaException as exception:
        say("failed", exception)
        os._exit(1)  # closing the clients would wait for the brokers


if __name__ == "__main__":
    main()
