#!/usr/bin/env python3
"""Every operation of /openapi.json and /asyncapi.json keeps the rules of docs/api.md#inputs: it gets an unknown name,
and for each of its inputs a wrong type, `null` and a repetition, by each way that it can be called."""

import json
import sys
import unittest
from pathlib import Path
from urllib.parse import urlencode

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from cluster import Cluster  # noqa: E402  (the path comes first)
from websocket_client import TEXT, WebSocket, frame  # noqa: E402

# Their inputs include a secret, so they repeat no unknown member.
DISCREET = {"token_put", "session_begin", "auth"}
# A value that none of the types admits, by the first one that the schema has.
WRONG = {"string": [[]], "integer": [[]], "boolean": [[]], "array": 1.5, "object": 1.5}


def json_text(pairs):
    """An object in which a name may occur twice."""
    return "{" + ",".join(f"{json.dumps(name)}:{json.dumps(value)}" for name, value in pairs) + "}"


def in_url(value):
    return str(value).lower() if isinstance(value, bool) else value


def without(pairs, name):
    return [pair for pair in pairs if pair[0] != name]


class Inputs(unittest.TestCase):
    def setUp(self):
        self.broker = self.enterContext(Cluster(1)).wait_for_leader()
        self.client = self.broker.client
        self.openapi, self.asyncapi = (self.client.get(f"/{name}api.json").json() for name in ("open", "async"))
        # What the examples name exists, so that a request that slipped through would change it.
        self.client.publish("orders/new", b"1")
        self.client.request("PUT", "/v1/groups/billing", b'{"pattern":"orders/**","from":"earliest"}')
        self.epoch = self.client.get("/v1/cluster").json()["epoch"]
        self.refusals = 0

    def state(self):
        node = self.client.get("/v1/cluster").json()
        lists = [
            self.client.get(f"/v1/{name}").body for name in ("topics", "groups", "defaults", "tokens", "revocations")
        ]
        return node["position"], node["phase"], len(node["members"]), lists

    def resolved(self, schema):
        while "$ref" in schema:
            schema = self.openapi["components"]["schemas"][schema["$ref"].rpartition("/")[2]]
        return self.resolved(schema["oneOf"][0]) if "oneOf" in schema else schema

    def types(self, schema):
        listed = self.resolved(schema).get("type", "string")
        return [listed] if isinstance(listed, str) else listed

    def operations(self):
        """Each with `send(parameters, body)`, its parameters in the query, and the examples of the required ones."""
        for template, item in self.openapi["paths"].items():
            for method in item.keys() - {"parameters"}:
                operation = item[method]
                described = item.get("parameters", []) + operation["parameters"]
                path = template.format(**{one["name"]: one["example"] for one in described if one["in"] == "path"})

                def send(parameters, body=None, method=method, path=path):
                    query = urlencode([(name, in_url(value)) for name, value in parameters], doseq=True)
                    body = body and body.replace("e22qpnbaw", self.epoch).encode()
                    answer = self.client.request(method.upper(), f"{path}?{query}", body)
                    if answer.status < 400:
                        return {}
                    return answer.json() if answer.body else {"status": answer.status, "is_head": True}

                in_query = [one for one in described if one["in"] == "query"]
                yield operation, send, in_query, [
                    (one["name"], one["example"]) for one in in_query if one.get("required")
                ]

    def bodies(self):
        """(name, send(members), schema, example) of each JSON body that is no payload."""
        for operation, send, _, required in self.operations():
            content = operation.get("requestBody", {}).get("content", {}).get("application/json", {})
            if schema := self.resolved(content.get("schema", {})):

                def send_members(members, send=send, required=required):
                    return send(required, json_text(members))

                yield operation["operationId"], send_members, schema, list(content["example"].items())

    def messages(self):
        """The same of each message of a client."""
        for reference in self.asyncapi["operations"]["websocket_from_client"]["messages"]:
            name = reference["$ref"].rpartition("/")[2]
            message = self.asyncapi["components"]["messages"][name]
            if name != "cloudevent":
                yield name, self.send_message, message["payload"], list(message["examples"][0]["payload"].items())

    def send_message(self, members):
        """The problem, if the message is refused before the ping that follows it is acknowledged."""
        with WebSocket(self.broker.http_port) as socket:
            socket.send_bytes(frame(TEXT, json_text(members).replace("e22qpnbaw", self.epoch).encode()))
            socket.send_json({"op": "ping", "rid": 999})
            return socket.next_op("error", "ack", "subscribed").get("problem", {})

    def check_refused(self, problem, reason, name):
        self.refusals += 1
        self.assertEqual(problem.get("status"), 400, problem)
        if "is_head" not in problem:
            self.assertEqual((problem.get("reason"), problem.get("name")), (reason, name), problem)

    def check_parameter(self, send, required, parameter):
        name, schema = parameter["name"], parameter["schema"]
        others = without(required, name)
        if schema["type"] != "array":
            self.check_refused(send([*others, *[(name, parameter["example"])] * 2]), "repeated-name", name)
        if schema["type"] in ("integer", "boolean") or schema.keys() & {"enum", "x-form"}:
            for wrong in ("wrong", "null"):  # a query has no null
                self.check_refused(send([*others, (name, wrong)]), "invalid-value", name)
        if parameter.get("required"):
            self.check_refused(send(others), "missing-value", name)

    def test_a_query_that_breaks_a_rule_is_refused_and_changes_nothing(self):
        before = self.state()
        for operation, send, parameters, required in self.operations():
            with self.subTest(operation["operationId"]):
                problem = send([*required, ("colour", "red")])
                if operation.get("x-unknown-parameters") == "ignored":
                    self.assertEqual(problem, send(required))
                    continue
                self.check_refused(problem, "unknown-parameter", "colour")
            for parameter in parameters:
                with self.subTest(operation["operationId"], name=parameter["name"]):
                    self.check_parameter(send, required, parameter)
        self.assertGreater(self.refusals, 500)
        self.assertEqual(self.state(), before)

    def test_the_url_of_a_websocket_keeps_the_same_rules(self):
        for path in ("/v1/ws", "/v1/events"):

            def send(parameters, path=path):
                query = urlencode([(name, in_url(value)) for name, value in parameters], doseq=True)
                with WebSocket(self.broker.http_port, f"{path}?{query}") as socket:
                    return socket.next_op("error", "subscribed").get("problem", {})

            for parameter in self.openapi["paths"]["/v1/ws"]["get"]["parameters"]:
                if parameter["in"] == "query":
                    with self.subTest(path, name=parameter["name"]):
                        self.check_parameter(send, [("topic", "orders/new")], parameter)
            unknown = send([("topic", "orders/new"), ("colour", "red")])
            self.assertEqual(unknown.get("reason"), None if path == "/v1/ws" else "unknown-parameter")

    def test_members_that_break_a_rule_are_refused_and_change_nothing(self):
        before = self.state()
        of_event = self.openapi["components"]["schemas"]["NewEvent"]["properties"]
        for operation, send, schema, example in [*self.bodies(), *self.messages()]:
            with self.subTest(operation):
                unknown = None if operation in DISCREET else "colour"
                self.check_refused(send([*example, ("colour", "red")]), "unknown-member", unknown)
            for name, described in schema["properties"].items():
                others = without(example, name)
                with self.subTest(operation, name=name):
                    self.check_refused(send([*others, (name, 1), (name, 1)]), "repeated-name", name)
                    if operation == "pub" and described == of_event.get(name):
                        continue  # an event is checked as a whole
                    self.check_refused(send([*others, (name, WRONG[self.types(described)[0]])]), "invalid-value", name)
                    if name in schema.get("required", []):
                        self.check_refused(send([*others, (name, None)]), "missing-value", name)
        self.assertGreater(self.refusals, 300)
        self.assertEqual(self.state(), before)

    def test_null_means_absent_unless_the_schema_has_it(self):
        for operation, send, schema, example in [*self.messages(), *self.bodies()]:
            if operation == "token_put":
                example = [("allow", ["sub:a"])]  # no first token, so that none is needed afterwards
            for name, described in schema["properties"].items():
                if "null" not in self.types(described) and None not in described.get("enum", []) and name != "data":
                    with self.subTest(operation, name=name):
                        absent, null = send(without(example, name)), send([*without(example, name), (name, None)])
                        self.assertEqual(*((one.get("status") == 400 and one["detail"]) for one in (absent, null)))


if __name__ == "__main__":
    unittest.main(verbosity=2)
