"""Checks real requests, responses and WebSocket messages against a broker's /openapi.json and /asyncapi.json.

It is stricter than the documents: they allow members that a later release adds, but here every member of an object
with `properties` must be described."""

import copy
import json
import re
from urllib.parse import parse_qsl, urlsplit

from jsonschema import Draft202012Validator, RefResolver
from jsonschema.exceptions import best_match

# Headers of the API itself. Those of HTTP, and those that stand for a whole family, are not compared.
OWN_HEADER = re.compile(r"weir-(?!h-)|idempotency-key|if-match|if-none-match|last-event-id|etag|retry-after")
# These are answered before a route is chosen, or by no route.
STATUSES_OF_HTTP = {405, 408, 414, 417, 431, 501, 505}


def closed(node):
    """Forbids undescribed members throughout a document."""
    if isinstance(node, dict):
        if node.get("type") is not None and isinstance(node.get("properties"), dict):
            node.setdefault("additionalProperties", False)
        for child in node.values():
            closed(child)
    elif isinstance(node, list):
        for child in node:
            closed(child)
    return node


class Document:
    def __init__(self, document):
        self.root = closed(copy.deepcopy(document))
        self.resolver = RefResolver.from_schema(self.root)

    def resolved(self, node):
        return self.resolver.resolve(node["$ref"])[1] if "$ref" in node else node

    def check(self, value, schema, what):
        error = best_match(Draft202012Validator(schema, resolver=self.resolver).iter_errors(value))
        assert error is None, f"{what} is not as described, at {list(error.absolute_path)}: {error.message[:300]}"


def media_type(headers):
    return headers.get("content-type", "").partition(";")[0].strip().lower()


class Contract:
    def __init__(self, openapi, asyncapi):
        self.http = Document(openapi)
        self.ws = Document(asyncapi)
        self.undescribed = {}  # what was wrong with a client's message, by its rid or sid
        self.seen = set()  # operations that have succeeded, and messages

    def unseen(self):
        """The operations and messages of which there was no example."""
        items = self.http.root["paths"].values()
        operations = {one["operationId"] for item in items for name, one in item.items() if name != "parameters"}
        return (operations | {f"message {name}" for name in self.ws.root["components"]["messages"]}) - self.seen

    def find(self, method, path):
        """The operation with the parameters of its path, or None. The longest template that matches wins."""
        paths = self.http.root["paths"]
        matching = [template for template in paths if re.fullmatch(re.sub(r"\{\w+\}", ".*", template), path)]
        item = paths[max(matching, key=len)] if matching else {}
        operation = item.get(method.lower())
        return operation and operation | {"parameters": item.get("parameters", []) + operation.get("parameters", [])}

    def check_exchange(self, method, target, body, headers, response):
        """`response` has a status, headers in lower case, and a body, which is empty for a stream."""
        url = urlsplit(target)
        operation = self.find(method, url.path)
        if method == "OPTIONS" or response.status in STATUSES_OF_HTTP or (not operation and response.status >= 400):
            return
        assert operation, f"OpenAPI has no {method} {url.path}"
        name = operation["operationId"]
        if response.status < 400:
            self.check_request(operation, url.query, body, {key.lower(): value for key, value in headers.items()})
            self.seen.add(name)
        assert str(response.status) in operation["responses"], f"OpenAPI lacks the status {response.status} of {name}"
        assert response.status != 401 or operation["security"], f"OpenAPI says that {name} needs no token"
        described = self.http.resolved(operation["responses"][str(response.status)])
        known = {header.lower() for header in described.get("headers", {})}
        lacking = {header for header in response.headers if OWN_HEADER.match(header)} - known
        assert not lacking, f"OpenAPI lacks the headers {sorted(lacking)} of {name} {response.status}"
        if response.body:
            content = described.get("content", {})
            shown = media_type(response.headers)
            assert shown in content, f"OpenAPI lacks the type {shown} of {name} {response.status}"
            self.check_body(response.body, shown, content[shown], f"the response {response.status} of {name}")

    def check_request(self, operation, query, body, headers):
        name = operation["operationId"]
        parameters = [self.http.resolved(one) for one in operation["parameters"]]
        schemas = {(one["in"], one["name"].lower()): one["schema"] for one in parameters}
        sent = [("query", key.lower(), value) for key, value in parse_qsl(query, keep_blank_values=True)]
        sent += [("header", key, value) for key, value in headers.items() if OWN_HEADER.match(key)]
        for place, key, value in sent:
            assert (place, key) in schemas, f"OpenAPI lacks the {place} parameter {key} of {name}"
            schema = schemas[place, key].get("items", schemas[place, key])
            is_text = schema.get("type", "string") == "string"
            if schema.get("type") == "boolean":
                value = {"1": "true", "0": "false"}.get(value, value)
            self.http.check(value if is_text else json.loads(value), schema, f"the parameter {key} of {name}")
        if not body:
            assert not operation.get("requestBody", {}).get("required"), f"OpenAPI requires a body for {name}"
            return
        assert "requestBody" in operation, f"OpenAPI lacks the body of {name}"
        content = operation["requestBody"]["content"]
        # A route that takes only JSON does so whatever the type says.
        sent_type = next(iter(content)) if len(content) == 1 else media_type(headers)
        if sent_type in content and "content-encoding" not in headers and "lines=data" not in query:
            self.check_body(body, sent_type, content[sent_type], f"the request of {name}")

    def check_body(self, body, body_type, content, what):
        if body_type.endswith("json"):
            for text in filter(bytes.strip, body.splitlines()) if body_type.endswith("ndjson") else [body]:
                self.http.check(json.loads(text), content["schema"], what)

    def check_line(self, target, line):
        """A line of a stream of ndjson."""
        operation = self.find("GET", urlsplit(target).path)
        content = operation["responses"]["200"]["content"]["application/x-ndjson"]
        self.check_body(line, "application/x-ndjson", content, f"a line of {operation['operationId']}")

    def note_sent(self, text):
        """A client's message need be as described only if the broker accepts it."""
        try:
            message = json.loads(text)
            self.check_message("client", message)
        except AssertionError as error:
            self.undescribed[message.get("rid"), message.get("sid")] = error
        except (ValueError, KeyError, TypeError):
            pass  # not even a message

    def check_received(self, text):
        message = json.loads(text)
        self.check_message("broker", message)
        error = self.undescribed.pop((message.get("rid"), message.get("sid")), None)
        if error and message.get("op") in ("ack", "subscribed"):
            raise error

    def check_message(self, sender, message):
        """A message from the "client" or the "broker"."""
        references = self.ws.root["operations"][f"websocket_from_{sender}"]["messages"]
        name = "cloudevent" if "specversion" in message else message["op"]
        assert any(one["$ref"].endswith(f"/{name}") for one in references), f"AsyncAPI lacks {name} from the {sender}"
        self.ws.check(message, self.ws.root["components"]["messages"][name]["payload"], f"the message {name}")
        self.seen.add(f"message {name}")
