#!/usr/bin/env python3
"""The closing handshake of a WebSocket, with Python's usual libraries (docs/api/websocket.md#closing). They respond to
pings between the events of a backlog, and some read ahead, so that they see the end of TCP early."""

import asyncio
import contextlib
import functools
import itertools
import json
import os
import ssl
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import skips
from authority import Authority, SecureClient
from cluster import TIME_FACTOR, Cluster, binary, wait_until

try:
    import aiohttp
    import tornado.httpclient
    import tornado.websocket
    import websockets
except ImportError:
    aiohttp = None

BACKLOG = 200


class Aiohttp:
    async def open(self, stack, url, context, deflate):
        session = await stack.enter_async_context(aiohttp.ClientSession())
        self.socket = await session.ws_connect(url, ssl=context or False, compress=15 if deflate else 0)

    async def receive(self):
        message = await self.socket.receive()
        return message.data if message.type == aiohttp.WSMsgType.TEXT else None

    async def send_binary(self):
        await self.socket.send_bytes(b"x")

    async def close(self):
        await self.socket.close()


class Websockets:
    async def open(self, stack, url, context, deflate):
        connecting = websockets.connect(url, ssl=context, compression="deflate" if deflate else None)
        self.socket = await stack.enter_async_context(connecting)

    async def receive(self):
        with contextlib.suppress(websockets.ConnectionClosed):
            return await self.socket.recv()

    async def send_binary(self):
        await self.socket.send(b"x")

    async def close(self):
        await asyncio.gather(self.socket.close(), read_to_the_end(self))


class Tornado:
    async def open(self, stack, url, context, deflate):
        request = tornado.httpclient.HTTPRequest(url, ssl_options=context)
        self.socket = await tornado.websocket.websocket_connect(request, compression_options={} if deflate else None)
        stack.callback(self.socket.close)

    async def receive(self):
        return await self.socket.read_message()

    async def send_binary(self):
        await self.socket.write_message(b"x", binary=True)

    async def close(self):
        self.socket.close(1000)
        await read_to_the_end(self)


async def read_to_the_end(client):
    """Returns the number of events."""
    count = 0
    while text := await client.receive():
        count += json.loads(text)["op"] == "event"
        await asyncio.sleep(0)  # lets the library read ahead
    return count


def until_listed(broker, condition):
    def websockets_listed():
        rows = broker.client.get("/v1/connections").json()["connections"]
        return [row for row in rows if row["protocol"] == "websocket"]

    wait_until(lambda: condition(websockets_listed()), 20, websockets_listed)


def has_no_subscription(rows):
    return not any(row["subscriptions"] for row in rows)


class Closing(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if not aiohttp:
            skips.missing("aiohttp, tornado or websockets is not installed", cls.__name__)
        cls.brokers = [cls.start(is_encrypted) for is_encrypted in (False, True)]

    @classmethod
    def start(cls, is_encrypted):
        cluster = cls.enterClassContext(Cluster(1, start=False))
        (broker,) = cluster
        broker.extra = ["--websocket-deflate", "true"]
        broker.cluster, broker.context, broker.trust = cluster, None, []
        if is_encrypted:
            authority = Authority(cluster.folder / "authority")
            certificate, key = map(str, authority.issue(broker.name))
            broker.extra += ["--http-tls-cert", certificate, "--http-tls-key", key]
            broker.client = SecureClient(broker.http_port, authority)
            broker.context = ssl.create_default_context(cafile=authority.certificate)
            broker.trust = ["--ca", authority.certificate]
        cluster.start_all()
        cluster.wait_for_leader()
        events = [{"data": os.urandom(1000).hex()} for _ in range(BACKLOG)]
        assert broker.client.publish_lines("backlog", events).status == 201
        return broker

    def each_way(self, scene):
        """Plays `scene` once the broker has sent all events, of which the program has read none."""

        async def play(library, broker, deflate, count):
            until = functools.partial(asyncio.to_thread, until_listed, broker)
            scheme = "wss" if broker.context else "ws"
            url = f"{scheme}://{broker.http_address}/v1/events/backlog?from={'earliest' if count else 'latest'}"
            client = library()
            await until(lambda rows: not rows)
            async with contextlib.AsyncExitStack() as stack:
                await client.open(stack, url, broker.context, deflate)
                await until(lambda rows: rows and rows[0]["subscriptions"] and rows[0]["events_out"] == count)
                await scene(client, count, lambda: until(has_no_subscription))

        for way in itertools.product((Aiohttp, Websockets, Tornado), self.brokers, (False, True), (0, BACKLOG)):
            library, broker, deflate, count = way
            with self.subTest(library.__name__, tls=bool(broker.context), deflate=deflate, backlog=count):
                asyncio.run(asyncio.wait_for(play(*way), 60 * TIME_FACTOR))

    def test_when_the_broker_closes_the_client_gets_every_event_and_the_code(self):
        async def scene(client, count, broker_has_closed):
            await client.send_binary()
            await broker_has_closed()
            self.assertEqual((await read_to_the_end(client), client.socket.close_code), (count, 1003))

        self.each_way(scene)

    def test_when_the_client_closes_it_gets_its_code_back(self):
        async def scene(client, _count, _broker_has_closed):
            await client.close()
            self.assertEqual(client.socket.close_code, 1000)

        self.each_way(scene)

    def test_weir_sub_prints_its_backlog_and_then_why_the_broker_has_closed(self):
        for is_encrypted in (False, True):
            broker = self.start(is_encrypted)
            broker.cluster.show_token(broker.cluster.create_token("admin", "admin"))
            token = broker.cluster.create_token("reader", "sub:**")
            server = f"{'https' if is_encrypted else 'http'}://{broker.http_address}"
            line = [binary(), "sub", "backlog", "--from", "earliest", "--server", server, *broker.trust]
            pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
            sub = self.enterContext(subprocess.Popen(line, env={**os.environ, "WEIR_TOKEN": token}, **pipes))
            self.addCleanup(sub.kill)
            until_listed(broker, lambda rows: rows and rows[0]["events_out"] == BACKLOG)
            self.assertLess(broker.client.request("DELETE", "/v1/tokens/reader").status, 300)
            until_listed(broker, has_no_subscription)
            printed, complaint = sub.communicate(timeout=30 * TIME_FACTOR)
            self.assertEqual(len(printed.splitlines()), BACKLOG)
            self.assertIn(b"token", complaint)


if __name__ == "__main__":
    unittest.main()
