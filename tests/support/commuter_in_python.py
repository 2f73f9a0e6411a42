#!/usr/bin/env python3
"""The commuter of commute.py: `commuter_in_python.py [asyncio] SERVER LOGIN`."""

import asyncio
import os
import sys
import threading
import traceback
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "clients/python"))

import weir

*KIND, SERVER, LOGIN = sys.argv[1:]
TOPICS = [f"in/{number}" for number in range(20)]
PATIENCE = {"timeout": 120, "reconnect": 120}
refresh_token = "first"


def sign_in():
    global refresh_token
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with without_proxy.open(f"{LOGIN}?refresh={refresh_token}", data=b"") as response:
        token, refresh_token = response.read().decode().split()
    return token


def with_threads():
    client, output = weir.Client(SERVER, token=sign_in, **PATIENCE), threading.Lock()

    def follow(topic):
        try:
            for event in client.subscribe(topic, from_="earliest"):
                with output:
                    print(topic, event.data, flush=True)
            raise EOFError(f"the subscription to {topic} has ended")
        except Exception:
            traceback.print_exc()
            os._exit(1)

    for topic in TOPICS:
        threading.Thread(target=follow, args=(topic,), daemon=True).start()
    for line in map(str.strip, sys.stdin):
        client.publish("out", line, id=line.split()[0])


async def with_tasks():
    import weir.aio

    client = weir.aio.Client(SERVER, token=lambda: asyncio.to_thread(sign_in), **PATIENCE)

    async def follow(topic):
        async for event in client.subscribe(topic, from_="earliest"):
            print(topic, event.data, flush=True)
        raise EOFError(f"the subscription to {topic} has ended")

    async def publish():
        lines = asyncio.StreamReader()
        await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
        while line := (await lines.readline()).decode().strip():
            await client.publish("out", line, id=line.split()[0])

    await asyncio.gather(publish(), *map(follow, TOPICS))


if __name__ == "__main__":
    asyncio.run(with_tasks()) if KIND == ["asyncio"] else with_threads()
