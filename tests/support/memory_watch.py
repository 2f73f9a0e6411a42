"""How much memory a broker takes."""

import re
import threading
from pathlib import Path

from broker_client import BrokerClient, Unreachable
from cluster import TIME_FACTOR


def anonymous_mib(broker):
    status = Path(f"/proc/{broker.process.pid}/status").read_text()
    return int(re.search(r"RssAnon:\s+(\d+)", status)[1]) / 1024


class Watch:
    """Samples a broker's memory and checks its health until the `with` block ends."""

    def __init__(self, broker):
        self.broker = broker
        self.most_mib = 0
        self.healthy = 0
        self.refused = []
        self.ended = threading.Event()
        self.threads = [threading.Thread(target=run) for run in (self.weigh, self.ask)]

    def weigh(self):
        while not self.ended.wait(0.02):
            self.most_mib = max(self.most_mib, anonymous_mib(self.broker))

    def ask(self):
        while not self.ended.wait(0.05):
            try:
                client = BrokerClient(self.broker.http_port)
                answer = client.get("/healthz", timeout=10 * TIME_FACTOR)
                client.close()
                self.healthy += answer.status == 200
                self.refused += [] if answer.status == 200 else [answer]
            except Unreachable as error:
                self.refused.append(error)

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        for thread in self.threads:
            thread.join()
