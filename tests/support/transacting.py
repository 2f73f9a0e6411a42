"""Opens Kafka transactions with librdkafka, for tests of what operators can do with them."""

from collections.abc import Iterable

from cluster import LOOPBACK, TIME_FACTOR, Cluster, free_ports
from confluent_kafka import Producer

BOUND_S = 60 * TIME_FACTOR
# No test lasts that long.
TIMEOUT_MS = 900_000


def with_kafka(count: int, *options: str) -> Cluster:
    """A cluster whose brokers have Kafka ports. `with` starts it."""
    cluster = Cluster(count)
    for broker, port in zip(cluster, free_ports(count)):
        broker.extra += ["--kafka", f"{LOOPBACK}:{port}", *options]
    return cluster


def client_settings(cluster: Cluster) -> dict[str, object]:
    """With the token that the cluster's HTTP clients send."""
    servers = ",".join(broker.extra[broker.extra.index("--kafka") + 1] for broker in cluster)
    settings = {"bootstrap.servers": servers, "reconnect.backoff.max.ms": 200, "log_level": 0}
    if token := cluster.brokers[0].client.token:
        settings |= {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN"}
        settings |= {"sasl.username": "any", "sasl.password": token}
    return settings


def stage(producer: Producer, topic: str, values: Iterable[str]) -> None:
    """Returns when the broker has acknowledged them."""
    errors = []
    for value in values:
        producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(BOUND_S) == 0 and not any(errors), errors


def open_transaction(cluster: Cluster, name: str, topic: str, values: Iterable[str]) -> Producer:
    producer = Producer(client_settings(cluster) | {"transactional.id": name, "transaction.timeout.ms": TIMEOUT_MS})
    producer.list_topics(topic, BOUND_S)  # or librdkafka would look the topic up a second later
    producer.init_transactions(BOUND_S)
    producer.begin_transaction()
    stage(producer, topic, values)
    return producer
