#!/usr/bin/env python3
"""The closing handshake of a WebSocket, with Python's usual libraries, Node and Chromium
(docs/api/websocket.md#closing). They respond to pings between the events of a backlog, and some read ahead, so that
they see the end of TCP early."""

import asyncio
import base64
import contextlib
import functools
import itertools
import json
import os
import queue
import ssl
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import npm
import skips
from authority import Authority, SecureClient
from browser import Browser, serving
from cluster import LOOPBACK, TIME_FACTOR, Cluster, binary, wait_until
from websocket_client import BINARY, CLOSE, WebSocket, frame

try:
    import aiohttp
    import tornado.httpclient
    import tornado.websocket
    import websockets
except ImportError:
    aiohttp = None

BACKLOG = 200
# The number and size of the events. The buffers of the sockets hold a backlog, but most of a flood stays in the broker.
TOPICS = {"idle": (0, 0), "backlog": (BACKLOG, 2000), "flood": (4 * BACKLOG, 20_000)}
# Returns what a socket has received when it closes.
WATCH = """function watch(socket) {
  const messages = [];
  socket.onmessage = ({data}) => messages.push(JSON.stringify({op: JSON.parse(data).op}));
  return new Promise((resolve) => socket.onclose = ({code, wasClean}) =>
    resolve({messages, code, wasClean, deflate: socket.extensions !== ""}));
}"""
IN_NODE = f"""{WATCH}
const [WebSocket, {{readFileSync}}] = [require("ws"), require("node:fs")];
let socket, ended;
require("node:readline").createInterface({{input: process.stdin}}).on("line", async (line) => {{
  const [order, url, ca] = JSON.parse(line);
  if (order === "open") {{
    socket = new WebSocket(url, {{ca: ca && readFileSync(ca)}});
    ended = watch(socket);
    await new Promise((resolve) => socket.on("open", () => resolve(socket.pause())));
  }}
  if (order === "binary") socket.send(Buffer.from("x"));
  if (order === "close") socket.close(1000);
  if (order === "read") socket.resume();
  console.log(JSON.stringify(order === "read" ? await ended : null));
}});"""
# A page cannot pause a WebSocket, but it reads nothing during a synchronous request.
IN_CHROMIUM = f"""{WATCH}
const socket = new WebSocket(arguments[0]);
window.ended = watch(socket);
socket.onopen = () => {{
  for (let order; order !== "read";) {{
    const request = new XMLHttpRequest();
    request.open("GET", `/order?${{Math.random()}}`, false);
    request.send();
    order = request.responseText;
    if (order === "binary") socket.send(new Uint8Array(1));
    if (order === "close") socket.close(1000);
  }}
}};"""


class Aiohttp:
    async def open(self, stack, url, broker):
        session = await stack.enter_async_context(aiohttp.ClientSession())
        self.socket = await session.ws_connect(url, ssl=broker.context or False, compress=15 if broker.deflate else 0)

    async def receive(self):
        message = await self.socket.receive()
        return message.data if message.type == aiohttp.WSMsgType.TEXT else None

    async def send_binary(self):
        await self.socket.send_bytes(b"x")

    async def close(self):
        await self.socket.close()


class Websockets:
    async def open(self, stack, url, broker):
        connecting = websockets.connect(url, ssl=broker.context, compression="deflate" if broker.deflate else None)
        self.socket = await stack.enter_async_context(connecting)

    async def receive(self):
        with contextlib.suppress(websockets.ConnectionClosed):
            return await self.socket.recv()

    async def send_binary(self):
        await self.socket.send(b"x")

    async def close(self):
        await asyncio.gather(self.socket.close(), read_to_the_end(self))


class Tornado:
    async def open(self, stack, url, broker):
        request = tornado.httpclient.HTTPRequest(url, ssl_options=broker.context)
        self.socket = await tornado.websocket.websocket_connect(
            request, compression_options={} if broker.deflate else None
        )
        stack.callback(self.socket.close)

    async def receive(self):
        return await self.socket.read_message()

    async def send_binary(self):
        await self.socket.write_message(b"x", binary=True)

    async def close(self):
        self.socket.close(1000)
        await read_to_the_end(self)


class Script:
    """A WebSocket in JavaScript, which reads nothing until it gets the order."""

    async def open(self, stack, url, broker):
        self.deflate, self.socket = broker.deflate, None
        await self.connect(stack, url, broker)

    async def receive(self):
        if not self.socket:
            ended = await asyncio.to_thread(self.read)
            assert (ended["wasClean"], ended["deflate"]) == (True, self.deflate), {**ended, "messages": ...}
            self.socket = SimpleNamespace(close_code=ended["code"], messages=iter(ended["messages"]))
        return next(self.socket.messages, None)

    async def send_binary(self):
        self.order("binary")

    async def close(self):
        self.order("close")
        await read_to_the_end(self)


class Node(Script):
    def __init__(self, process):
        self.process = process

    def order(self, *words):
        print(json.dumps(words), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    async def connect(self, stack, url, broker):
        self.order("open", url, *map(str, broker.trust[1:]))

    def read(self):
        return self.order("read")


class Orders(queue.Queue):
    """The pages of a server: /order waits for the next order."""

    def get(self, path, default):
        return super().get(timeout=60 * TIME_FACTOR) if path == "/order" else default


class Chromium(Script):
    def __init__(self, browser, orders):
        self.browser, self.order = browser, orders.put

    async def connect(self, stack, url, broker):
        # The driver may need the page once more after the script has returned.
        asyncio.get_running_loop().run_in_executor(None, self.browser.run, IN_CHROMIUM, url)

    def read(self):
        self.order("read")
        return self.browser.evaluate("ended")


async def read_to_the_end(client):
    """Returns the number of events."""
    count = 0
    while text := await client.receive():
        count += json.loads(text)["op"] == "event"
        await asyncio.sleep(0)  # lets the library read ahead
    return count


def until_listed(broker, condition):
    """Returns the rows of the WebSockets."""

    def websockets_listed():
        rows = broker.client.get("/v1/connections").json()["connections"]
        return [row for row in rows if row["protocol"] == "websocket"]

    return wait_until(lambda: condition(rows := websockets_listed()) and [rows], 20, websockets_listed)[0]


def has_no_subscription(rows):
    return not any(row["subscriptions"] for row in rows)


def has_sent(topic):
    """The condition that the broker has sent all that it can to a client that reads nothing."""
    if topic == "flood":
        return lambda rows: rows and rows[0]["queued_bytes"] > 512 << 10
    return lambda rows: rows and rows[0]["subscriptions"] and rows[0]["events_out"] == TOPICS[topic][0]


class Closing(unittest.TestCase):
    @classmethod
    def start(cls, is_encrypted, deflate, *options, topics=TOPICS):
        cluster = cls.enterClassContext(Cluster(1, start=False))
        (broker,) = cluster
        broker.extra = ["--websocket-deflate", str(deflate).lower(), *options]
        broker.cluster, broker.deflate, broker.context, broker.trust = cluster, deflate, None, []
        if is_encrypted:
            authority = Authority(cluster.folder / "authority")
            certificate, key = map(str, authority.issue(broker.name))
            broker.extra += ["--http-tls-cert", certificate, "--http-tls-key", key]
            broker.client = SecureClient(broker.http_port, authority)
            broker.context = ssl.create_default_context(cafile=authority.certificate)
            broker.trust = ["--ca", authority.certificate]
        cluster.start_all()
        cluster.wait_for_leader()
        for topic in topics:
            count, size = TOPICS[topic]
            events = [{"data": base64.b64encode(os.urandom(size * 3 // 4)).decode()}] * BACKLOG
            for _ in range(count // BACKLOG):
                assert broker.client.publish_lines(topic, events).status == 201
        return broker

    @classmethod
    def setUpClass(cls):
        cls.orders = Orders()
        cls.page = f"http://{LOOPBACK}:{cls.enterClassContext(serving(cls.orders)).server_port}"
        options = ["--http-origins", cls.page, "--limit-handshake-timeout-ms", "2m"]
        cls.brokers = [cls.start(*way, *options) for way in itertools.product((False, True), repeat=2)]

    def folder(self):
        return self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))

    async def play(self, client, broker, topic, closer):
        """One side closes once the broker has sent what it can, of which the program has read nothing."""
        until = functools.partial(asyncio.to_thread, until_listed, broker)
        await until(lambda rows: not rows)
        async with contextlib.AsyncExitStack() as stack:
            scheme = "wss" if broker.context else "ws"
            await client.open(stack, f"{scheme}://{broker.http_address}/v1/events/{topic}?from=earliest", broker)
            await until(has_sent(topic))
            if closer == "client":
                await client.close()
                return self.assertEqual(client.socket.close_code, 1000)
            await client.send_binary()
            rows = await until(has_no_subscription)
            # A library that reads ahead may have completed the handshake, but not through a flood.
            sent = rows[0]["events_out"] if topic == "flood" else TOPICS[topic][0]
            self.assertEqual((await read_to_the_end(client), client.socket.close_code), (sent, 1003))

    def check(self, client):
        """If the broker closes, the client gets each event that was sent. Either way, it gets the right code."""
        for broker, topic, closer in itertools.product(self.brokers, TOPICS, ("broker", "client")):
            with self.subTest(tls=bool(broker.context), deflate=broker.deflate, topic=topic, closer=closer):
                asyncio.run(asyncio.wait_for(self.play(client, broker, topic, closer), 60 * TIME_FACTOR))

    def test_libraries_of_python(self):
        if not aiohttp:
            skips.missing("aiohttp, tornado or websockets is not installed")
        for library in (Aiohttp, Websockets, Tornado):
            with self.subTest(library.__name__):
                self.check(library())

    def test_node(self):
        folder = self.folder()
        npm.install(folder, "ws@8.23.4")
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        process = self.enterContext(subprocess.Popen([skips.program("node"), "-e", IN_NODE], cwd=folder, **pipes))
        self.addCleanup(process.kill)
        self.check(Node(process))

    @skips.needs("chromedriver")
    def test_chromium(self):
        browser = self.enterContext(Browser(self.folder(), flags=["--ignore-certificate-errors"]))
        browser.open(self.page)
        self.check(Chromium(browser, self.orders))

    def test_a_peer_that_never_responds_is_disconnected(self):
        limits = ["--limit-handshake-timeout-ms", "100ms", "--limit-stalled-write-ms", "3s"]
        brokers = [self.start(*way, *limits) for way in ((False, True), (True, False))]
        for broker, topic, closing in itertools.product(brokers, TOPICS, (frame(BINARY, b"x"), frame(CLOSE))):
            offer = {"Sec-WebSocket-Extensions": "permessage-deflate"}
            socket = WebSocket(broker.http_port, f"/v1/events/{topic}?from=earliest", offer, context=broker.context)
            self.enterContext(socket)
            self.assertEqual(socket.status, 101)
            with contextlib.suppress(OSError):  # it may count as stalled already
                socket.send_bytes(closing)
        for broker in brokers:
            until_listed(broker, lambda rows: not rows)

    def test_weir_sub_prints_its_backlog_and_then_why_the_broker_has_closed(self):
        for is_encrypted in (False, True):
            broker = self.start(is_encrypted, True, topics=["backlog"])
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
