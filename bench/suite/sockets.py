"""Raw connections for asyncio, where one process plays thousands of clients."""

import asyncio
import base64
import json
import os

from cluster import LOOPBACK
from websocket_client import TEXT, frame

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


def request(line: str, *headers: str) -> bytes:
    return "\r\n".join([f"{line} HTTP/1.1", f"Host: {LOOPBACK}", *headers, "", ""]).encode()


def message(**members: object) -> bytes:
    return frame(TEXT, json.dumps(members).encode())


async def open_websocket(port: int) -> Connection:
    reader, writer = await asyncio.open_connection(LOOPBACK, port)
    key = f"Sec-WebSocket-Key: {base64.b64encode(os.urandom(16)).decode()}"
    writer.write(request("GET /v1/ws", "Upgrade: websocket", "Connection: Upgrade", key, "Sec-WebSocket-Version: 13"))
    head = await reader.readuntil(b"\r\n\r\n")
    if not head.startswith(b"HTTP/1.1 101 "):
        raise ConnectionError(f"a WebSocket was refused: {head[:200]!r}")
    return reader, writer
