"""Gives a client that publishes over weir.bin.v1 the faults that scene.Proxy gives to HTTP requests."""

import contextlib
import json
import struct

from scene import SLOW_S, Proxy, Scene
from websocket_client import Closed, WebSocket, frame

CONTINUATION, TEXT, BINARY = 0, 1, 2
STATUSES = {"overloaded": 503, "no-leader": 503, "quota": 429, "rate-limited": 429, "unauthenticated": 401}


def read_message(stream):
    """Returns the frames of the client's next binary message, and the beginning of its payload. Skips pings."""
    frames, start = b"", b""
    while len(head := stream.read(2)) == 2:
        extended = stream.read({126: 2, 127: 8}.get(head[1] & 0x7F, 0))
        key = stream.read(4)
        payload = stream.read(int.from_bytes(extended, "big") if extended else head[1] & 0x7F)
        if head[0] & 0x0F in (CONTINUATION, BINARY):
            frames += head + extended + key + payload
            start = start or bytes(byte ^ key[i % 4] for i, byte in enumerate(payload[:256]))
            if head[0] & 0x80:
                return frames, start
    raise Closed()


def rid_at(message):
    """Where a Publish or an Ack has its rid (wire/client.fbs)."""

    def field(table, number):
        vtable = table - struct.unpack_from("<i", message, table)[0]
        return table + struct.unpack_from("<H", message, vtable + 4 + 2 * number)[0]

    def follow(at):
        return at + struct.unpack_from("<I", message, at)[0]

    return field(follow(field(follow(0), 1)), 0)


class SocketProxy(Proxy):
    """Each message counts as a request, and so does an upgrade that gets a 502."""

    def serve(self, call):
        if "Upgrade" not in call.headers or self.faults[:1] == ["bad-gateway"]:
            return super().serve(call)
        token = call.headers.get("Authorization", "").removeprefix("Bearer ")
        headers = {name: value for name, value in call.headers.items() if name.startswith("Sec-")}
        headers["Authorization"] = f"Bearer {self.admin if self.always == 'authorize' else token}"
        call.close_connection = True
        with WebSocket(self.port, call.path, headers) as broker, contextlib.suppress(Closed):
            call.wfile.write(broker.head + b"\r\n\r\n")
            while True:
                frames, start = read_message(call.rfile)
                self.connections.append(call.client_address)
                self.token = token
                call.wfile.write(self.respond(call, broker, frames, start))

    def respond(self, call, broker, frames, start):
        fault = self.faults.pop(0) if self.faults else self.always
        if status := STATUSES.get(fault):
            problem = {"type": f"urn:weir:problem:{fault}", "status": status, "retry_after_ms": 1}
            error = {"op": "error", "rid": struct.unpack_from("<Q", start, rid_at(start))[0], "problem": problem}
            return frame(TEXT, json.dumps(error).encode(), mask=False)
        if fault == "late":
            call.hang(SLOW_S)
        broker.send_bytes(frames)
        while (response := broker.next_frame())[0] not in (TEXT, BINARY):
            pass
        if fault == "lose":
            raise Closed()
        opcode, payload = response[0], bytearray(response[1])
        if fault in ("other-request-id", "other-event"):
            payload[rid_at(payload) + 4] ^= 1
        return frame(opcode, bytes(payload), mask=False)


class SocketScene(Scene):
    proxy_class = SocketProxy
