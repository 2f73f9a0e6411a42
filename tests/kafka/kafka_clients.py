"""Real Kafka clients behind one small interface. Each has its default settings, except that a new group starts at the
earliest offset. A record is a pair of key and value, both text."""

import json
import shutil
import subprocess
import tempfile
import unittest
from contextlib import closing
from functools import cache
from pathlib import Path

from kafka_cluster import KafkaCluster

import confluent_kafka
import confluent_kafka.admin
import kafka
import kafka.admin
import npm
import skips
from cluster import TIME_FACTOR, wait_until

try:
    from kafka.sasl.oauth import AbstractTokenProvider
except ImportError:  # before kafka-python 2.1
    from kafka.oauth.abstract import AbstractTokenProvider

BOUND_S = 30
PATIENCE_S = BOUND_S * TIME_FACTOR
Pairs = list[tuple[str, str]]


class ClientFailed(Exception):
    """With what the client said."""


def run(command: list, text: str = "", **options) -> str:
    ran = subprocess.run(command, input=text, capture_output=True, text=True, timeout=2 * PATIENCE_S, **options)
    if ran.returncode != 0:
        raise ClientFailed(ran.stderr)
    return ran.stdout


def as_lines(pairs: Pairs) -> str:
    return "".join(f"{key}:{value}\n" for key, value in pairs)


def from_lines(text: str) -> Pairs:
    return [tuple(line.split(":", 1)) for line in text.splitlines()]


def results(futures: dict) -> list:
    """Waits for what librdkafka's admin client has begun."""
    return [future.result(PATIENCE_S) for future in futures.values()]


class Client:
    """With a `token`, it uses TLS and SASL."""

    def __init__(self, cluster: KafkaCluster, token: str | None = None, mechanism: str = "PLAIN") -> None:
        self.servers = cluster.bootstrap
        self.ca = str(cluster.authority.certificate) if cluster.authority else None
        self.token = token
        self.mechanism = mechanism


class Librdkafka(Client):
    def settings(self, **more) -> dict:
        """An underscore in a name stands for a dot."""
        settings = {"bootstrap.servers": self.servers}
        if self.token:
            settings |= {"security.protocol": "SASL_SSL", "ssl.ca.location": self.ca, "sasl.mechanism": self.mechanism}
        if self.token and self.mechanism == "PLAIN":
            settings |= {"sasl.username": "weir", "sasl.password": self.token}
        elif self.token:
            settings["oauth_cb"] = lambda _: (self.token, float(2**32))
        return settings | {name.replace("_", "."): value for name, value in more.items()}

    def admin(self) -> confluent_kafka.admin.AdminClient:
        admin = confluent_kafka.admin.AdminClient(self.settings())
        admin.poll(0)  # calls oauth_cb
        return admin

    def consumer(self, group: str, **more) -> confluent_kafka.Consumer:
        return confluent_kafka.Consumer(self.settings(group_id=group, auto_offset_reset="earliest", **more))

    def create(self, topic: str, partitions: int, **configs: str) -> None:
        configs = {name.replace("_", "."): value for name, value in configs.items()}
        admin = self.admin()
        results(admin.create_topics([confluent_kafka.admin.NewTopic(topic, partitions, 3, config=configs)]))

    def send(self, topic: str, records: list[dict], **more) -> list[confluent_kafka.Message]:
        """Each record has the arguments of `produce`. Returns the delivery reports."""
        producer = confluent_kafka.Producer(self.settings(**more))
        producer.poll(0)
        producer.list_topics(topic, timeout=PATIENCE_S)  # or it looks for a new topic only once a second
        reports = [None] * len(records)
        for number, record in enumerate(records):
            producer.produce(topic, **record, on_delivery=lambda _, report, n=number: reports.__setitem__(n, report))
        assert producer.flush(PATIENCE_S) == 0, "records were not delivered"
        return reports

    def write(self, topic: str, pairs: Pairs) -> None:
        for report in self.send(topic, [{"key": key, "value": value} for key, value in pairs]):
            if report.error():
                raise ClientFailed(report.error())

    def read(self, topic: str, group: str, count: int) -> Pairs:
        with closing(self.consumer(group)) as consumer:
            consumer.subscribe([topic])
            return [(each.key().decode(), each.value().decode()) for each in take(consumer, count)]

    def fetch(self, topic: str, partition: int = 0, start: int = confluent_kafka.OFFSET_BEGINNING) -> list:
        """Returns the messages up to the end of the partition, checksums verified."""
        strict = {"enable_partition_eof": True, "enable_auto_commit": False, "check_crcs": True}
        settings = self.settings(group_id="unused", auto_offset_reset="error", fetch_wait_max_ms=10, **strict)
        with closing(confluent_kafka.Consumer(settings)) as consumer:
            consumer.assign([confluent_kafka.TopicPartition(topic, partition, start)])
            messages = []
            while (message := consumer.poll(PATIENCE_S)) is not None and not message.error():
                messages.append(message)
            assert message is not None, f"the end of {topic} was not reached"
            assert message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF, message.error()
            return messages

    def transact(self, topic: str, aborted: Pairs, committed: Pairs) -> None:
        """Aborts one transaction whose records the broker has, and commits the next."""
        producer = confluent_kafka.Producer(self.settings(transactional_id=topic))
        producer.init_transactions(PATIENCE_S)
        for pairs, end in (aborted, producer.abort_transaction), (committed, producer.commit_transaction):
            producer.begin_transaction()
            for key, value in pairs:
                producer.produce(topic, value, key)
            assert producer.flush(PATIENCE_S) == 0, "records were not delivered"
            end(PATIENCE_S)


def take(consumer: confluent_kafka.Consumer, count: int) -> list[confluent_kafka.Message]:
    messages = []

    def has_all() -> bool:
        for message in consumer.consume(count - len(messages), 0.05):
            if message.error():
                raise ClientFailed(message.error())
            messages.append(message)
        return len(messages) == count

    wait_until(has_all, BOUND_S, lambda: f"{count} messages, not {len(messages)}")
    return messages


class Kcat(Client):
    def kcat(self, *words: str, text: str = "") -> str:
        settings = Librdkafka.settings(self)
        with tempfile.NamedTemporaryFile("w") as file:
            file.write("".join(f"{name}={value}\n" for name, value in settings.items()))
            file.flush()
            return run(["kcat", "-F", file.name, "-b", self.servers, *words], text)

    def create(self, topic: str, partitions: int) -> None:
        """kcat has no command for that: its first record creates the topic, with one partition."""

    def write(self, topic: str, pairs: Pairs) -> None:
        self.kcat("-P", "-t", topic, "-K", ":", text=as_lines(pairs))

    def read(self, topic: str, group: str, count: int) -> Pairs:
        return from_lines(self.kcat("-G", group, "-X", "auto.offset.reset=earliest", f"-c{count}", "-K", ":", topic))

    def transact(self, topic: str, aborted: Pairs, committed: Pairs) -> None:
        """kcat has no command to abort, so it only commits."""
        self.kcat("-P", "-t", topic, "-K", ":", "-X", f"transactional.id={topic}", text=as_lines(committed))


class FixedToken(AbstractTokenProvider):
    def __init__(self, token: str) -> None:
        self.text = token

    def token(self) -> str:
        return self.text


class KafkaPython(Client):
    def settings(self) -> dict:
        settings = {"bootstrap_servers": self.servers.split(",")}
        if self.token:
            settings |= {"security_protocol": "SASL_SSL", "ssl_cafile": self.ca, "sasl_mechanism": self.mechanism}
        if self.token and self.mechanism == "PLAIN":
            settings |= {"sasl_plain_username": "weir", "sasl_plain_password": self.token}
        elif self.token:
            settings["sasl_oauth_token_provider"] = FixedToken(self.token)
        return settings

    def admin(self) -> closing:
        return closing(kafka.KafkaAdminClient(**self.settings()))

    def consumer(self, *topics: str, **more) -> closing:
        more |= {"auto_offset_reset": "earliest", "consumer_timeout_ms": 1000 * PATIENCE_S}
        return closing(kafka.KafkaConsumer(*topics, **self.settings(), **more))

    def create(self, topic: str, partitions: int) -> None:
        with self.admin() as admin:
            admin.create_topics([kafka.admin.NewTopic(topic, partitions, 3)])

    def send(self, topic: str, records: list[dict], **more) -> list:
        """Each record has the arguments of `send`. Returns where they were stored."""
        with closing(kafka.KafkaProducer(**self.settings(), **more)) as producer:
            sent = [producer.send(topic, **record) for record in records]
            producer.flush(PATIENCE_S)
            return [each.get(PATIENCE_S) for each in sent]

    def write(self, topic: str, pairs: Pairs) -> None:
        self.send(topic, [{"key": key.encode(), "value": value.encode()} for key, value in pairs])

    def read(self, topic: str, group: str, count: int) -> Pairs:
        with self.consumer(topic, group_id=group) as consumer:
            return [(each.key.decode(), each.value.decode()) for _, each in zip(range(count), consumer)]

    def transact(self, topic: str, aborted: Pairs, committed: Pairs) -> None:
        if "transactional_id" not in kafka.KafkaProducer.DEFAULT_CONFIG:
            skips.skip(f"kafka-python {kafka.__version__} has no transactions (make kafka)")
        with closing(kafka.KafkaProducer(**self.settings(), transactional_id=topic)) as producer:
            producer.init_transactions()
            for pairs, end in (aborted, producer.abort_transaction), (committed, producer.commit_transaction):
                producer.begin_transaction()
                for key, value in pairs:
                    producer.send(topic, value.encode(), key.encode())
                producer.flush(PATIENCE_S)
                end()


@cache
def kafkajs_directory() -> tempfile.TemporaryDirectory:
    directory = tempfile.TemporaryDirectory(prefix="weir-test-")
    unittest.addModuleCleanup(directory.cleanup)
    npm.install(directory.name, "--prefix", directory.name, "kafkajs@2.2.4")
    shutil.copy(Path(__file__).with_name("kafkajs_client.mjs"), directory.name)
    return directory


class KafkaJs(Client):
    def call(self, action: str, *arguments):
        """Runs a function of kafkajs_client.mjs."""
        order = json.dumps({**vars(self), "action": action, "args": arguments})
        return json.loads(run(["node", "kafkajs_client.mjs"], order, cwd=kafkajs_directory().name))

    def admin(self, *calls: tuple) -> list:
        """Each call is the name of a method and its arguments. Returns their results."""
        return self.call("admin", *calls)

    def create(self, topic: str, partitions: int) -> None:
        assert self.admin(("createTopics", {"topics": [{"topic": topic, "numPartitions": partitions}]})) == [True]

    def write(self, topic: str, pairs: Pairs) -> None:
        self.call("write", topic, pairs)

    def read(self, topic: str, group: str, count: int) -> Pairs:
        return list(map(tuple, self.call("read", topic, group, count)))

    def transact(self, topic: str, aborted: Pairs, committed: Pairs) -> None:
        self.call("transact", topic, aborted, committed)
