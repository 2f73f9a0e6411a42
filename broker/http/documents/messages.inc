R"json({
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
