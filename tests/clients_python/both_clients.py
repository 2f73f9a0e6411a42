"""The blocking client and that for asyncio behind one interface, with a proxy before a broker."""

import asyncio
import inspect
import json
import threading
from concurrent.futures import Future
from urllib.parse import parse_qsl, urlsplit

import started  # noqa: F401  (it adds the folders of the next two)
import weir
from cluster import Cluster
from faulty_server import FaultyServer
from publishers import BOUND_S, WithAsyncio

LEASE_S = 3600  # no lease expires during a test


def verb_of(call):
    return urlsplit(call.path).path.rsplit("/", 1)[1]


def query_of(call):
    return dict(parse_qsl(urlsplit(call.path).query))


class WithBroker:
    """A mixin. Each test has a `name` for its topic and group. `client` talks through `proxy`, `direct` does not."""

    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(Cluster(1)).brokers[0]

    def setUp(self):
        self.name = self._testMethodName[5:60]
        self.direct = self.enterContext(weir.Client(self.broker.http_address, timeout=BOUND_S))
        self.proxy = self.enterContext(FaultyServer(self.forward))
        self.client = self.connect(self.proxy.address, timeout=BOUND_S)
        self.group = self.client.group(self.name)

    def forward(self, call):
        call.forward(self.broker.http_port)

    def lose_first(self, verb, then=lambda: None):
        """The broker carries out the first request with this last part of its path, but its response is lost."""
        left = [verb]

        def behave(call):
            if verb_of(call) not in left:
                return self.forward(call)
            left.clear()
            del call.headers["Weir-Call-Id"]  # as if the retry reached another member
            call.forward(self.broker.http_port, answer=False)
            return then()

        self.proxy.behaviour = behave

    def asked(self, verb):
        return [call for call in self.proxy.asked() if verb_of(call) == verb]

    def nack_counts(self):
        return [json.loads(call.body).get("count", "true") for call in self.asked("nack")]

    def stored(self, topic):
        return [event["data"] for event in self.broker.client.events(topic)]

    def work(self, handler, **options):
        """Runs the group until it has nothing to do, unless `wait` says otherwise."""
        return self.start(handler, **({"wait": 0, "lease": LEASE_S} | options)).result(BOUND_S)


class Blocking(WithBroker):
    def connect(self, server, **options):
        return self.enterContext(weir.Client(server, **options))

    def done(self, result):
        return result

    def within(self, batch, fill):
        with batch:
            fill(batch)
        return batch.results

    def first(self, claims):
        return next(claims, None)

    def start(self, handler, **options):
        future = Future()

        def run():
            try:
                future.set_result(self.group.run(handler, self.name, **options))
            except BaseException as error:
                future.set_exception(error)

        threading.Thread(target=run, daemon=True).start()
        return future


class Asyncio(WithBroker):
    def connect(self, server, **options):
        self.loop = self.enterContext(WithAsyncio(server, **options))
        return self.loop.client

    def done(self, result):
        assert inspect.iscoroutine(result), result
        return self.loop.run(result).result(BOUND_S)

    def within(self, batch, fill):
        async def store():
            async with batch:
                fill(batch)
            return batch.results

        return self.done(store())

    def first(self, claims):
        async def take():
            return await anext(claims, None)

        return self.done(take())

    def start(self, handler, **options):
        """The handlers of the tests block, so each runs on a thread while its task awaits it."""
        run = self.group.run(lambda *arguments: asyncio.to_thread(handler, *arguments), self.name, **options)
        return self.loop.run(run)
