"""A transactional producer for transaction_scenarios.py. Usage: transactor.py CLIENT SERVERS NAME TIMEOUT_MS

It reads one command a line, and prints `ok`, with the offsets after `send`, or `failed` and why. NAME is its
transactional id, its topic and its group.
"""

import asyncio
import sys
import threading

PATIENCE_S = 30


class Confluent:
    def __init__(self, servers, name, timeout_ms):
        import confluent_kafka

        self.library, self.name = confluent_kafka, name
        settings = {"bootstrap.servers": servers, "log_level": 0}
        self.group = confluent_kafka.Consumer({"group.id": name, "log_level": 0}).consumer_group_metadata()
        settings |= {"transactional.id": name, "transaction.timeout.ms": timeout_ms}
        self.producer = confluent_kafka.Producer(settings)
        self.begin = self.producer.begin_transaction

    def init(self):
        self.producer.list_topics(self.name, PATIENCE_S)
        self.producer.init_transactions(PATIENCE_S)

    def queue(self, *values, **options):
        for value in values:
            self.producer.produce(self.name, value, **options)

    def send(self, *values):
        reports = []
        self.queue(*values, on_delivery=lambda _, report: reports.append(report))
        assert self.producer.flush(PATIENCE_S) == 0
        assert not any(report.error() for report in reports), reports[0].error()
        return [-1 if report.offset() is None else report.offset() for report in reports]

    def offset(self, offset):
        offsets = [self.library.TopicPartition(self.name, 0, int(offset))]
        self.producer.send_offsets_to_transaction(offsets, self.group, PATIENCE_S)

    def commit(self):
        self.producer.commit_transaction(PATIENCE_S)

    def abort(self):
        self.producer.abort_transaction(PATIENCE_S)


class KafkaPython:
    def __init__(self, servers, name, timeout_ms):
        import kafka

        self.library, self.name = kafka, name
        self.producer = kafka.KafkaProducer(
            bootstrap_servers=servers.split(","), transactional_id=name, transaction_timeout_ms=timeout_ms
        )
        self.init, self.begin = self.producer.init_transactions, self.producer.begin_transaction
        self.commit = self.producer.commit_transaction

    def abort(self):
        self.producer.flush(PATIENCE_S)  # its sender fails for ever if a batch is in flight at an abort
        self.producer.abort_transaction()

    def send(self, *values):
        return [each.get(PATIENCE_S).offset for each in [self.producer.send(self.name, v.encode()) for v in values]]

    def queue(self, *values):
        for value in values:
            self.producer.send(self.name, value.encode())

    def offset(self, offset):
        offsets = {self.library.TopicPartition(self.name, 0): self.library.OffsetAndMetadata(int(offset), "", -1)}
        self.producer.send_offsets_to_transaction(offsets, self.name)


class AioKafka:
    def __init__(self, servers, name, timeout_ms):
        import aiokafka

        self.library, self.name, self.loop = aiokafka, name, asyncio.new_event_loop()
        self.settings = {"bootstrap_servers": servers, "transactional_id": name, "transaction_timeout_ms": timeout_ms}
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    async def init(self):
        self.producer = self.library.AIOKafkaProducer(**self.settings)
        self.begin = self.producer.begin_transaction
        self.commit, self.abort = self.producer.commit_transaction, self.producer.abort_transaction
        await self.producer.start()

    async def send(self, *values):
        sent = [await self.producer.send(self.name, value.encode()) for value in values]
        return [each.offset for each in await asyncio.gather(*sent)]

    async def queue(self, *values):
        for value in values:
            await self.producer.send(self.name, value.encode())

    async def offset(self, offset):
        offsets = {self.library.TopicPartition(self.name, 0): int(offset)}
        await self.producer.send_offsets_to_transaction(offsets, self.name)


def main(kind, servers, name, timeout_ms):
    client = {"confluent": Confluent, "kafka-python": KafkaPython, "aiokafka": AioKafka}[kind]
    client = client(servers, name, int(timeout_ms))
    for line in sys.stdin:
        command, *arguments = line.split()
        try:
            result = getattr(client, command)(*arguments)
            if asyncio.iscoroutine(result):
                result = asyncio.run_coroutine_threadsafe(result, client.loop).result(PATIENCE_S)
            print("ok", *(result if command == "send" else []), flush=True)
        except Exception as error:
            print("failed", " ".join(repr(error).split()), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
