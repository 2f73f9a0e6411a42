"""A relay before each Kafka port of a cluster, which can cut connections."""

import socket
import socketserver
import threading
from contextlib import suppress

from kafka_cluster import KafkaCluster

from cluster import LOOPBACK, free_ports, wait_until


class Passage(socketserver.BaseRequestHandler):
    def handle(self):
        self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with suppress(OSError), socket.create_connection((LOOPBACK, self.server.target)) as self.node:
            self.node.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.server.passages.add(self)
            threading.Thread(target=self.pass_responses, daemon=True).start()
            while data := self.request.recv(1 << 16):
                self.node.sendall(data)
            self.node.shutdown(socket.SHUT_RDWR)
        self.server.passages.discard(self)

    def pass_responses(self):
        with suppress(OSError):
            while data := self.node.recv(1 << 16):
                self.request.sendall(data)
        with suppress(OSError):
            self.request.shutdown(socket.SHUT_WR)


class Gate(socketserver.ThreadingTCPServer):
    daemon_threads = True
    allow_reuse_address = True
    request_queue_size = 64

    def __init__(self, target):
        super().__init__((LOOPBACK, free_ports(1)[0]), Passage)
        self.target, self.passages = target, set()


class GatedCluster(KafkaCluster):
    """Its clients reach each node only through a gate."""

    def __init__(self, count, **options):
        super().__init__(count, **options)
        self.gates = [Gate(self.kafka_port(broker)) for broker in self.brokers]
        for broker, address in zip(self.brokers, self.bootstrap.split(",")):
            broker.extra += ["--advertise-kafka", address]
        for gate in self.gates:
            threading.Thread(target=gate.serve_forever, daemon=True).start()

    def __exit__(self, *failure):
        for gate in self.gates:
            gate.shutdown()
            gate.server_close()
        return super().__exit__(*failure)

    @property
    def bootstrap(self):
        return ",".join(f"{LOOPBACK}:{gate.server_address[1]}" for gate in self.gates)

    def cut_connections(self):
        """Returns once the clients have noticed it."""
        cut = [(gate, passage) for gate in self.gates for passage in list(gate.passages)]
        for _, passage in cut:
            with suppress(OSError):
                passage.node.shutdown(socket.SHUT_RDWR)
        wait_until(lambda: not any(each in gate.passages for gate, each in cut), 30, "the clients close their sides")
