"""A broker for signed-in users, and every way in which they publish."""

import json
import secrets
import subprocess
import time
from contextlib import closing, contextmanager

import jwt
from broker_client import BrokerClient, bearer
from cluster import TIME_FACTOR, Cluster, binary
from secrets_in_output import new_token
from websocket_client import WebSocket

SECRET = secrets.token_urlsafe(32)
LINES = {"Content-Type": "application/x-ndjson"}


@contextmanager
def broker_for_users(*flags):
    """A broker that accepts the tokens of `signed_in`. Its own client is an admin."""
    with Cluster(1, start=False) as cluster:
        broker, admin = cluster["n1"], new_token("admin")
        for flag, text in {"jwt-secret-file": SECRET, "admin-token-file": admin}.items():
            (cluster.folder / flag).write_text(text)
            broker.extra += [f"--{flag}", str(cluster.folder / flag)]
        broker.extra += flags
        cluster.show_token(admin)
        cluster.start_all()
        cluster.wait_for_leader()
        cluster.wait_for_level()
        cluster.create_token("first", "admin")
        yield broker


def signed_in(broker, **claims):
    return closing(BrokerClient(broker.http_port, token=jwt.encode({"exp": int(time.time()) + 3600, **claims}, SECRET)))


def weir(client, *words):
    settings = {"WEIR_SERVER": f"{client.host}:{client.port}", "WEIR_TOKEN": client.token}
    timeout = 60 * TIME_FACTOR
    return subprocess.run(
        [binary(), *words], env=settings, capture_output=True, text=True, timeout=timeout, check=False
    )


def outcome(answer):
    """The status of the problem, also of the first event of a non-atomic batch, or "ok"."""
    if answer.status >= 300:
        return answer.status
    return answer.json().get("results", [{}])[0].get("problem", {}).get("status", "ok")


def by_query(**more):
    return lambda client, topic, fields: outcome(client.publish(topic, "1", **more, **fields))


def by_lines(query):
    def send(client, topic, fields):
        return outcome(client.request("POST", f"/v1/events/{topic}{query}", json.dumps({"data": 1, **fields}), LINES))

    return send


def by_batch(query):
    def send(client, topic, fields):
        body = json.dumps({"publish": [{"topic": topic, "data": 1, **fields}]})
        return outcome(client.request("POST", f"/v1/batch{query}", body))

    return send


def by_frame(op):
    def send(client, topic, fields):
        event = {"topic": topic, "data": 1, **fields}
        with WebSocket(client.port, headers=bearer(client.token)) as socket:
            socket.send_json({"op": op, "rid": 1, **(event if op == "pub" else {"publish": [event]})})
            return socket.next_json().get("problem", {}).get("status", "ok")

    return send


# Each publishes one event with some fields, and returns its outcome. http_rights_test.cpp has binary messages.
WAYS = {
    "single": by_query(),
    "unacknowledged": by_query(ack="none"),
    "lines": by_lines(""),
    "each-line": by_lines("?atomic=false"),
    "batch": by_batch(""),
    "each-of-batch": by_batch("?atomic=false"),
    "frame": by_frame("pub"),
    "batch-frame": by_frame("batch"),
}
