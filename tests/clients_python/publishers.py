"""A producer and the asyncio client behind one interface, so that a test runs with both; and servers for them."""

import asyncio
import json
import threading
from concurrent.futures import wait

import started  # noqa: F401  (it adds the folders of the next three)
import weir
import weir.aio
from cluster import TIME_FACTOR

BOUND_S = 60 * TIME_FACTOR


class WithProducer:
    def __init__(self, servers, **options):
        self.client = weir.Client(servers, **options)
        self.producer = self.client.producer()
        self.publish = self.producer.publish

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.client.__exit__(*error)

    def wait_until_queued(self):
        """publish() has queued its event when it returns."""


class WithAsyncio:
    """Runs an event loop on a thread. publish() returns a future for threads."""

    def __init__(self, servers, **options):
        self.client = weir.aio.Client(servers, **options)
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.run(self.client.close()).result(BOUND_S)
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()

    def run(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop)

    def publish(self, *arguments, **options):
        return self.run(self.client.publish(*arguments, **options))

    def wait_until_queued(self):
        self.run(asyncio.sleep(0)).result(BOUND_S)


def outcomes(futures):
    """Returns the offset or the error code of each."""
    assert not wait(futures, BOUND_S).not_done, "calls hang"
    return [error.code if (error := future.exception()) else future.result().offset for future in futures]


def store(call):
    call.stored()


def lose(call):
    call.lose_answer()


def data_in(server):
    """Returns the payloads of each request."""
    return [[event["data"] for event in json.loads(call.body)["publish"]] for call in server.asked()]


class Gate:
    """A behaviour that holds its request until the end of the `with` block."""

    def __init__(self, behaviour):
        self.behaviour = behaviour
        self.reached, self.opened = threading.Event(), threading.Event()

    def __call__(self, call):
        self.reached.set()
        self.opened.wait(BOUND_S)
        self.behaviour(call)

    def __enter__(self):
        assert self.reached.wait(BOUND_S), "no request arrives"

    def __exit__(self, *_):
        self.opened.set()
