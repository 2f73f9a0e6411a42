"""A cluster whose nodes have the Kafka port open. Importing this module also makes those of tests/support
importable, so it comes first."""

import json
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/support")]

from authority import Authority, SecureClient  # noqa: E402
from cluster import LEADER_BOUND_S, LOOPBACK, Broker, Cluster, free_ports, wait_until  # noqa: E402
from secrets_in_output import new_token  # noqa: E402

KAFKA_LEVEL = 5


class KafkaCluster(Cluster):
    """`with KafkaCluster(3) as cluster:`. With `tls`, both ports for clients have a certificate from `authority`. With
    `tokens`, both need a token; the brokers' HTTP clients send the one in `admin`. `flags` are for every node."""

    def __init__(self, count: int = 3, tls: bool = False, tokens: bool = False, flags=(), **options) -> None:
        super().__init__(count, **options)
        self.authority = Authority(self.folder / "authority") if tls else None
        self.admin = new_token("admin") if tokens else None
        self.kafka_ports = {broker.name: free_ports(1)[0] for broker in self.brokers}
        shared = list(flags)
        if self.authority:
            certificate, key = self.authority.issue("broker")
            shared += ["--http-tls-cert", str(certificate), "--http-tls-key", str(key)]
        if self.admin:
            file = self.folder / "admin.token"
            file.touch(0o600)
            file.write_text(self.admin + "\n")
            shared += ["--admin-token-file", str(file)]
        for broker in self.brokers:
            broker.extra += ["--kafka", self.kafka_address(broker), *shared]
            if self.authority:
                broker.client = SecureClient(broker.http_port, self.authority)
        self.show_token(self.admin)

    def kafka_port(self, broker: Broker) -> int:
        return self.kafka_ports[broker.name]

    def kafka_address(self, broker: Broker) -> str:
        return f"{LOOPBACK}:{self.kafka_port(broker)}"

    @property
    def bootstrap(self) -> str:
        """The value of `bootstrap.servers`."""
        return ",".join(map(self.kafka_address, self.brokers))

    def wait_for_level(self) -> None:
        def raised() -> bool:
            return all(state and state["level"] >= KAFKA_LEVEL for state in map(Broker.status, self.running()))

        wait_until(raised, LEADER_BOUND_S, "the feature level of the Kafka port on every node", 0.03)

    def put_topic(self, topic: str, **settings) -> None:
        """Creates or configures a topic over HTTP, by its name in weir."""
        headers = {"Content-Type": "application/json"}
        response = self.wait_for_leader().client.request("PUT", f"/v1/topics/{topic}", json.dumps(settings), headers)
        assert response.status in (200, 201), repr(response)
