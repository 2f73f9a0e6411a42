"""Pipelines publishes on one WebSocket."""

import json
import threading

from websocket_client import TEXT, frame


def pipeline(ws, messages, meanwhile=lambda size: None):
    """Sends all messages at once, and returns the response to each."""
    data = b"".join(frame(TEXT, json.dumps({"rid": rid, **message}).encode()) for rid, message in enumerate(messages))
    sender = threading.Thread(target=ws.send_bytes, args=(data,))
    sender.start()
    meanwhile(len(data))
    responses = {response["rid"]: response for response in (ws.next_json() for _ in messages)}
    sender.join()
    return [responses[rid] for rid in range(len(messages))]


def outcome(response):
    if response["op"] == "error":
        return response["problem"]["type"].rpartition(":")[2]
    result = response.get("results", [response])[0]
    return result["offset"], result["duplicate"]


def pub(topic, event_id, data, **members):
    return {"op": "pub", "topic": topic, "id": event_id, "data": data, **members}
