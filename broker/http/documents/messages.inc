R"json({
"client": {
  "sub": {"summary": "Subscribe to topics and patterns", "payload": {"type": "object", "required": ["op", "sid", "topic"], "properties": {
    "op": {"const": "sub"}, "rid": {"type": "integer"}, "sid": {"type": "integer", "description": "A number of your choice."}, "topic": {"type": ["string", "array"]},
    "partition": {"$ref": "#/components/schemas/Partition"}, "from": {"type": ["string", "integer"]}, "until": {"type": ["string", "integer"]}, "data": {"const": "base64"}, "removals": {"type": "boolean"},
    "consistency": {"enum": ["linear", "stale"], "description": "`stale`: start at once, with this node's replica."},
    "key": {"type": ["string", "array"], "description": "Only events with one of these keys."}, "header": {"type": ["string", "array"], "description": "Each is `NAME:VALUE`. Only events that have one of the values of each name."},
    "key_base64": {"type": ["string", "array"], "description": "Further keys, which need not be UTF-8."}, "source": {"type": ["string", "array"], "description": "Only events from one of these sources."},
    "limit": {"type": "integer"}, "credit": {"type": "integer", "description": "How many events may be sent before the next credit."}
  }}, "examples": [{"payload": {"op": "sub", "sid": 1, "topic": "orders/**", "from": "earliest", "credit": 256}}]},
  "credit": {"summary": "Allow more events", "payload": {"type": "object", "required": ["op", "sid", "n"], "properties": {
    "op": {"const": "credit"}, "sid": {"type": "integer"}, "n": {"type": "integer"}
  }}, "examples": [{"payload": {"op": "credit", "sid": 1, "n": 256}}]},
  "pub": {"summary": "Publish an event", "payload": {"type": "object", "required": ["op", "topic"], "properties": {
    "op": {"const": "pub"}, "rid": {"type": "integer", "description": "A number of your choice, which the answer repeats."}, "topic": {"type": "string"},
    "id": {"type": "string"}, "source": {"type": "string"}, "key": {"type": "string"}, "headers": {"type": "object"}, "content_type": {"type": "string"},
    "created": {"$ref": "#/components/schemas/Created"}, "key_base64": {"$ref": "#/components/schemas/KeyBytes"}, "raw_headers": {"$ref": "#/components/schemas/RawHeaders"},
    "last": {"type": "boolean"}, "ttl": {"type": "string"}, "replace": {"type": "boolean"},
    "hold": {"type": "boolean", "description": "The key does not expire while this connection lives. Needs `key`, and a `ttl` of at least 5 seconds."},
    "data": {}, "data_base64": {"type": "string"}, "partition": {"$ref": "#/components/schemas/Partition"}, "expect": {"type": "integer"}, "delay": {"type": "string"}, "deliver_at": {"type": "string"}
  }}, "examples": [{"payload": {"op": "pub", "rid": 9, "topic": "orders/new", "id": "w-1", "data": {"n": 1}}}]},
  "batch": {"summary": "Store events of several topics and commit groups, all or nothing", "payload": {"type": "object", "required": ["op"], "properties": {
    "op": {"const": "batch"}, "rid": {"type": "integer"}, "publish": {"$ref": "#/components/schemas/BatchEvents"},
    "commit": {"$ref": "#/components/schemas/BatchCommits"}, "expect": {"$ref": "#/components/schemas/BatchExpectations"}, "idempotency_key": {"type": "string"},
    "next": {"type": "integer", "description": "After the commit, claim up to this many events. The other four members belong to that claim."},
    "next_lease": {"type": "string"}, "claim_id": {"type": "string"}, "max_bytes": {"type": "integer"}, "data": {"const": "base64"}
  }}, "examples": [{"payload": {"op": "batch", "rid": 10, "publish": [{"topic": "invoices", "data": {"n": 1}}], "idempotency_key": "k"}}]},
  "claim": {"summary": "Claim events of a group", "payload": {"type": "object", "required": ["op", "group"], "properties": {
    "op": {"const": "claim"}, "rid": {"type": "integer"}, "group": {"type": "string"},
    "topic": {"type": ["string", "array"], "description": "Creates the group if it does not exist, with the next three members."},
    "from": {"type": ["string", "integer"]}, "order": {"enum": ["key", "topic"]}, "lanes": {"type": "integer"},
    "max": {"type": "integer"}, "max_bytes": {"type": "integer"}, "lease": {"type": "string"}, "wait": {"type": "string"}, "claim_id": {"type": "string"}, "data": {"const": "base64"}
  }}, "examples": [{"payload": {"op": "claim", "rid": 15, "group": "shipping", "topic": "orders/**", "order": "key", "max": 10, "claim_id": "c-2"}}]},
  "commit": {"summary": "Commit for a group", "payload": {"type": "object", "required": ["op", "group", "cursor"], "properties": {
    "op": {"const": "commit"}, "rid": {"type": "integer"}, "group": {"type": "string"}, "lease": {"type": "string"}, "cursor": {"type": "string"},
    "next": {"type": "integer", "description": "After the commit, claim up to this many events. The other four members belong to that claim."},
    "next_lease": {"type": "string"}, "claim_id": {"type": "string"}, "max_bytes": {"type": "integer"}, "data": {"const": "base64"}
  }}, "examples": [{"payload": {"op": "commit", "rid": 11, "group": "billing", "cursor": "e22qpnbaw.1"}}]},
  "renew": {"summary": "Keep a group's lease alive", "payload": {"type": "object", "required": ["op", "group", "lease"], "properties": {
    "op": {"const": "renew"}, "rid": {"type": "integer"}, "group": {"type": "string"}, "lease": {"type": "string"}, "for": {"type": "string"}
  }}, "examples": [{"payload": {"op": "renew", "rid": 13, "group": "billing", "lease": "L1", "for": "30s"}}]},
  "nack": {"summary": "Give the events of a lease back", "payload": {"type": "object", "required": ["op", "group", "lease"], "properties": {
    "op": {"const": "nack"}, "rid": {"type": "integer"}, "group": {"type": "string"}, "lease": {"type": "string"}, "delay": {"type": "string"}, "reason": {"type": "string"}, "count": {"type": "boolean", "default": true, "description": "false: the worker stops, and this delivery does not count."}
  }}, "examples": [{"payload": {"op": "nack", "rid": 14, "group": "billing", "lease": "L1", "delay": "5s", "reason": "no price"}}]},
  "unsub": {"summary": "End a subscription", "payload": {"type": "object", "required": ["op", "sid"], "properties": {
    "op": {"const": "unsub"}, "sid": {"type": "integer"}
  }}, "examples": [{"payload": {"op": "unsub", "sid": 1}}]},
  "ping": {"summary": "Ask for an ack, to see that the broker responds", "payload": {"type": "object", "required": ["op"], "properties": {
    "op": {"const": "ping"}, "rid": {"type": "integer"}
  }}, "examples": [{"payload": {"op": "ping", "rid": 16}}]},
  "auth": {"summary": "Go on with the rights of this token", "payload": {"type": "object", "required": ["op", "token"], "properties": {
    "op": {"const": "auth"}, "rid": {"type": "integer"}, "token": {"type": "string"}
  }}, "examples": [{"payload": {"op": "auth", "rid": 12, "token": "weir_ops_SECRET"}}]}
},
"broker": {
  "subscribed": {"summary": "The subscription is active", "payload": {"type": "object", "required": ["op", "sid", "cursor", "node"], "properties": {
    "op": {"const": "subscribed"}, "rid": {"type": "integer"}, "sid": {"type": "integer"}, "cursor": {"type": ["string", "null"]}, "node": {"type": "string"},
    "partition": {"type": "integer", "description": "If the `sub` has named one partition among several."}
  }}},
  "event": {"summary": "An event", "payload": {"type": "object", "required": ["op", "sid", "topic", "offset", "position", "cursor", "id", "time"], "properties": {
    "op": {"const": "event"}, "sid": {"type": "integer"}, "topic": {"type": "string"}, "offset": {"type": "integer"}, "position": {"type": "integer"},
    "cursor": {"type": "string"}, "id": {"type": ["string", "null"]}, "time": {"type": "string"}, "source": {"type": "string"}, "key": {"type": "string"},
    "partition": {"$ref": "#/components/schemas/Partition"}, "created": {"$ref": "#/components/schemas/Created"}, "key_base64": {"$ref": "#/components/schemas/KeyBytes"}, "raw_headers": {"$ref": "#/components/schemas/RawHeaders"},
    "last": {"const": true}, "ttl": {"type": "string"}, "batch": {"$ref": "#/components/schemas/BatchMark"},
    "headers": {"type": "object", "additionalProperties": {"type": "string"}}, "content_type": {"type": "string"}, "data": {}, "data_base64": {"type": "string"}
  }}},
  "caught-up": {"summary": "All existing events have been sent", "payload": {"type": "object", "required": ["op", "sid", "cursor"], "properties": {
    "op": {"const": "caught-up"}, "sid": {"type": "integer"}, "cursor": {"type": ["string", "null"]},
    "stale": {"const": true, "description": "This node may lack the latest events."}
  }}},
  "gap": {"summary": "Events were removed before they were sent", "payload": {"type": "object", "required": ["op", "sid", "missing", "topic", "cause", "detail", "resume"], "properties": {
    "op": {"const": "gap"}, "sid": {"type": "integer"}, "missing": {"$ref": "#/components/schemas/Missing"}, "first": {"type": "integer"},
    "topic": {"type": "string"}, "partition": {"$ref": "#/components/schemas/Partition"}, "cause": {"$ref": "#/components/schemas/GapCause"}, "detail": {"type": "string"},
    "resume": {"type": "string", "description": "The cursor that continues behind the gap."}
  }}},
  "finished": {"summary": "The subscription has reached its end", "payload": {"type": "object", "required": ["op", "sid", "cursor"], "properties": {
    "op": {"const": "finished"}, "sid": {"type": "integer"}, "cursor": {"type": ["string", "null"]}
  }}},
  "retracted": {"summary": "Events were removed, for a subscription with `removals`", "payload": {"type": "object", "required": ["op", "sid", "topic", "offsets", "positions", "cursor"], "properties": {
    "op": {"const": "retracted"}, "sid": {"type": "integer"}, "topic": {"type": "string"}, "partition": {"$ref": "#/components/schemas/Partition"},
    "offsets": {"type": "array", "items": {"type": "integer"}}, "positions": {"type": "array", "items": {"type": "integer"}}, "cursor": {"type": ["string", "null"]}
  }}},
  "removed": {"summary": "The subscription's one topic was removed, or with `removals` any of its topics", "payload": {"type": "object", "required": ["op", "sid", "topic", "cause"], "properties": {
    "op": {"const": "removed"}, "sid": {"type": "integer"}, "topic": {"type": "string"}, "cause": {"enum": ["deleted", "expired"]}, "cursor": {"type": ["string", "null"]}
  }}},
  "hold-lost": {"summary": "This connection no longer holds a key", "payload": {"type": "object", "required": ["op", "topic", "taken"], "properties": {
    "op": {"const": "hold-lost"}, "topic": {"type": "string"}, "key": {"type": "string"}, "key_base64": {"$ref": "#/components/schemas/KeyBytes"},
    "taken": {"type": "boolean", "description": "Another event with a `ttl` has the key."}
  }}},
  "goaway": {"summary": "This node stops serving: go on with another one", "payload": {"type": "object", "required": ["op", "to"], "properties": {
    "op": {"const": "goaway"}, "to": {"type": ["string", "null"]}, "cursors": {"type": "object", "description": "Where each subscription resumes, by `sid`.", "additionalProperties": {"type": ["string", "null"]}}
  }}},
  "ack": {"summary": "A request was carried out", "payload": {"type": "object", "required": ["op"], "properties": {
    "op": {"const": "ack"}, "rid": {"type": "integer"}, "partition": {"$ref": "#/components/schemas/Partition"}, "offset": {"type": "integer"}, "position": {"type": "integer"}, "cursor": {"type": ["string", "null"]}, "duplicate": {"type": "boolean"},
    "state": {"const": "scheduled", "description": "Of a delayed event, like the next one."}, "deliver_at": {"type": "string"},
    "results": {"type": "array", "description": "Of a batch, like the next three.", "items": {"oneOf": [{"$ref": "#/components/schemas/PublishedEvent"}, {"$ref": "#/components/schemas/Scheduled"}]}},
    "stored": {"type": "integer"}, "duplicates": {"type": "integer"}, "scheduled": {"type": "integer"},
    "claim": {"description": "Of a claim. `null` if there is nothing to hand out.", "oneOf": [{"$ref": "#/components/schemas/Claim"}, {"type": "null"}]}, "next": {"$ref": "#/components/schemas/NextClaim"},
    "committed": {"type": ["string", "array"]}, "expires": {"type": "string", "description": "Of a renewed lease."}
  }}},
  "error": {"summary": "A request or a subscription failed", "payload": {"type": "object", "required": ["op", "problem"], "properties": {
    "op": {"const": "error"}, "rid": {"type": "integer"}, "sid": {"type": "integer"}, "problem": {"$ref": "#/components/schemas/Problem"},
    "active": {"type": "boolean", "description": "With `sid`: whether a subscription with that sid continues."}
  }}}
},
"both": {
  "cloudevent": {"summary": "The only message of the subprotocol cloudevents.json", "contentType": "application/cloudevents+json", "payload": {"$ref": "#/components/schemas/CloudEvent"},
    "examples": [{"payload": {"specversion": "1.0", "id": "c-3", "source": "/shop", "type": "com.example.order", "weirtopic": "shop", "data": {"sku": "A1"}}}]}
}
})json"
