R"json({
"securitySchemes": {"token": {"type": "http", "scheme": "bearer", "description": "A token that an admin has created: weir_NAME_SECRET. Or a JWT, which can also be sent as `?access_token=`. Either can be the password of Basic authentication."}},
"responses": {
  "problem": {"description": "An error (RFC 9457).", "headers": {"Weir-Request-Id": {"$ref": "#/components/headers/Weir-Request-Id"}, "Weir-Node": {"$ref": "#/components/headers/Weir-Node"}, "Retry-After": {"$ref": "#/components/headers/Retry-After"}}, "content": {"application/problem+json": {"schema": {"$ref": "#/components/schemas/Problem"}}}},
  "unauthenticated": {"description": "The request has no valid token.", "headers": {"Weir-Request-Id": {"$ref": "#/components/headers/Weir-Request-Id"}, "Weir-Node": {"$ref": "#/components/headers/Weir-Node"}, "WWW-Authenticate": {"$ref": "#/components/headers/WWW-Authenticate"}}, "content": {"application/problem+json": {"schema": {"$ref": "#/components/schemas/Problem"}}}},
  "quota": {"description": "With `Retry-After`: this client has more in flight than its quota or exceeds its rate, and nothing was stored. Without it: a pattern's quota is used up, or there are too many groups, leases, waiting events, scheduled events, tokens or the like.", "headers": {"Weir-Request-Id": {"$ref": "#/components/headers/Weir-Request-Id"}, "Weir-Node": {"$ref": "#/components/headers/Weir-Node"}, "Retry-After": {"$ref": "#/components/headers/Retry-After"}}, "content": {"application/problem+json": {"schema": {"$ref": "#/components/schemas/Problem"}}}},
  "redirect": {"description": "With `Prefer: redirect`, on a follower: the leader's address.", "headers": {"Weir-Request-Id": {"$ref": "#/components/headers/Weir-Request-Id"}, "Weir-Node": {"$ref": "#/components/headers/Weir-Node"}, "Location": {"$ref": "#/components/headers/Location"}}}
},
"headers": {
  "Weir-Request-Id": {"description": "The request's own, if it has one.", "schema": {"type": "string"}},
  "Weir-Node": {"description": "The responding node and the leader that it knows: `n1; leader=n2; term=3`.", "schema": {"type": "string"}},
  "Weir-Durability": {"description": "`quorum-disk`: fsynced on a majority. `quorum-memory`: on a majority, but some voter does not fsync, or uses a tmpfs. `none`: published with `ack=none`.", "schema": {"type": "string"}},
  "Weir-Offset": {"description": "The offset of a single event.", "schema": {"type": "string"}},
  "Weir-Partition": {"description": "The partition of a single event, unless it is 0. Of a stream: the one partition among several that it reads.", "schema": {"type": "string"}},
  "Weir-Created": {"description": "With `application/octet-stream`: the event's `created`.", "schema": {"type": "string"}},
  "Weir-Duplicate": {"description": "`true` for a duplicate.", "schema": {"type": "string"}},
  "Weir-Cursor": {"description": "Where the next read continues: `from=after:CURSOR`.", "schema": {"type": "string"}},
  "Weir-Next": {"description": "The offset at which a read of a single topic continues, unless it spans partitions.", "schema": {"type": "string"}},
  "Weir-First": {"description": "The topic's first retained offset.", "schema": {"type": "string"}},
  "Weir-Closed": {"description": "`true`: the topic is closed.", "schema": {"type": "string"}},
  "Weir-Last": {"description": "With `application/octet-stream`: `true` if the event has closed its topic.", "schema": {"type": "string"}},
  "Weir-Ttl": {"description": "With `application/octet-stream`: the event's `ttl`.", "schema": {"type": "string"}},
  "Weir-Batch": {"description": "With `application/octet-stream`: the event's atomic batch, as `ID INDEX SIZE`.", "schema": {"type": "string"}},
  "Weir-Epoch": {"description": "The epoch of this log's cursors.", "schema": {"type": "string"}},
  "Preference-Applied": {"description": "`finished`: the stream will say when it is complete.", "schema": {"type": "string"}},
  "Weir-Applied": {"description": "The last position that this node has applied.", "schema": {"type": "string"}},
  "Weir-Position": {"description": "With `application/octet-stream`: the event's position.", "schema": {"type": "string"}},
  "Weir-Time": {"description": "With `application/octet-stream`: when the event was stored.", "schema": {"type": "string"}},
  "Weir-Topic": {"description": "With `application/octet-stream`: the event's topic.", "schema": {"type": "string"}},
  "Weir-Id": {"description": "With `application/octet-stream`: the event's id, if it is printable ASCII.", "schema": {"type": "string"}},
  "Weir-Key": {"description": "With `application/octet-stream`: the event's key, if it is printable ASCII.", "schema": {"type": "string"}},
  "Weir-Content-Type": {"description": "With `application/octet-stream`: the event's content type.", "schema": {"type": "string"}},
  "ETag": {"description": "The tag for `If-Match` or `If-None-Match`.", "schema": {"type": "string"}},
  "Location": {"description": "Where to send the request instead.", "schema": {"type": "string"}},
  "Retry-After": {"description": "After how many seconds to retry.", "schema": {"type": "string"}},
  "WWW-Authenticate": {"description": "The bearer challenge of RFC 6750.", "schema": {"type": "string"}}
},
"parameters": {
  "topic": {"name": "topic", "in": "path", "required": true, "description": "Levels separated by `/`, which may be written as %2F. Reading also takes patterns: `*` is one level, `**` the rest.", "schema": {"type": "string"}, "example": "orders/new"},
  "topics": {"name": "topic", "in": "query", "required": true, "description": "Topics and patterns.", "schema": {"type": "array", "items": {"type": "string"}}, "example": ["orders/new"]},
  "group": {"name": "group", "in": "path", "required": true, "schema": {"type": "string"}, "example": "billing"},
  "node": {"name": "node", "in": "path", "required": true, "schema": {"type": "string"}, "example": "n4"},
  "pack": {"name": "pack", "in": "path", "required": true, "description": "A number from `bucket.bad_packs` of GET /v1/cluster.", "schema": {"type": "integer", "minimum": 0}, "example": 7},
  "token": {"name": "name", "in": "path", "required": true, "description": "1 to 32 of a-z, 0-9 and '-'.", "schema": {"type": "string"}, "example": "ops"},
  "schema_file": {"name": "file", "in": "path", "required": true, "schema": {"enum": ["client.fbs", "entry.fbs"]}, "example": "client.fbs"},
  "console_file": {"name": "file", "in": "path", "required": true, "schema": {"type": "string"}, "example": "style.css"},
  "id": {"name": "id", "in": "query", "description": "The event's id: a repeat stores nothing twice.", "schema": {"type": "string"}, "example": "o-3"},
  "wanted_id": {"name": "id", "in": "query", "required": true, "schema": {"type": "string"}, "example": "o-1"},
  "new_id": {"name": "id", "in": "query", "required": true, "schema": {"type": "string"}, "example": "o-4"},
  "free_id": {"name": "id", "in": "query", "required": true, "schema": {"type": "string"}, "example": "o-5"},
  "owner": {"name": "owner", "in": "query", "description": "Who claims the id. Only this owner can renew the claim or release it.", "schema": {"type": "string"}, "example": "worker-1"},
  "same_owner": {"name": "owner", "in": "query", "description": "Who claimed the id. Without it, the request cancels a delayed event.", "schema": {"type": "string"}, "example": "worker-1"},
  "claim_lease": {"name": "lease", "in": "query", "description": "How long the claim lasts. Without it, the claim is for good.", "schema": {"type": "string"}, "example": "30s"},
  "idempotency_key": {"name": "Idempotency-Key", "in": "header", "description": "The same as `id`; for a batch, an id of the whole request.", "schema": {"type": "string"}, "example": "\"k-1\""},
  "request_id": {"name": "Weir-Request-Id", "in": "header", "description": "1 to 64 visible ASCII characters, which the response repeats.", "schema": {"type": "string"}, "example": "r-1"},
  "prefer": {"name": "Prefer", "in": "header", "description": "`redirect`: a follower responds with 307 instead of forwarding the request to the leader. `own-traces`: the request's `traceparent` and `tracestate` are not stored with its events.", "schema": {"type": "string"}, "example": "redirect"},
  "accept_of_read": {"name": "Accept", "in": "header", "required": true, "description": "The format. Required here so that generated clients send it: without it, the response is ndjson, which no JSON parser reads. `follow` needs ndjson, server-sent events or text.", "schema": {"type": "string", "default": "application/json"}, "example": "application/json"},
  "prefer_of_read": {"name": "Prefer", "in": "header", "description": "`finished`: a stream of ndjson that reaches `limit` or `until` ends with the line `finished`. `full-cursors`: the cursors of events remember which removals need no gap.", "schema": {"type": "string"}, "example": "finished"},
  "prefer_query": {"name": "prefer", "in": "query", "description": "The same as `Prefer: full-cursors`, for clients that cannot send headers.", "schema": {"enum": ["full-cursors"]}, "example": "full-cursors"},
  "min_cursor": {"name": "Weir-Min-Cursor", "in": "header", "description": "Read your own writes: wait until this node has applied the write with this cursor.", "schema": {"type": "string"}, "example": "eaaaaaaaa.0"},
  "id_header": {"name": "Weir-Id", "in": "header", "description": "The same as `Idempotency-Key`, without quotes.", "schema": {"type": "string"}, "example": "k-2"},
  "key_header": {"name": "Weir-Key", "in": "header", "description": "The same as `key`.", "schema": {"type": "string"}, "example": "A1"},
  "trace_header": {"name": "Weir-Trace", "in": "header", "description": "The same as `trace`.", "schema": {"enum": ["1"]}, "example": "1"},
  "if_match": {"name": "If-Match", "in": "header", "description": "Only if the topic has had no event since a HEAD request returned this ETag.", "schema": {"type": "string"}, "example": "\"e22qpnbaw-0\""},
  "expect_header": {"name": "Weir-Expect", "in": "header", "description": "The same as `expect`.", "schema": {"type": "integer"}, "example": 0},
  "delay_header": {"name": "Weir-Delay", "in": "header", "description": "The same as `delay`.", "schema": {"type": "string"}, "example": "10m"},
  "if_changed": {"name": "If-None-Match", "in": "header", "description": "The ETag of a cached copy.", "schema": {"type": "string"}, "example": "\"0\""},
  "last_event_id": {"name": "Last-Event-ID", "in": "header", "description": "Where server-sent events resume. It overrides `from`.", "schema": {"type": "string"}, "example": "e22qpnbaw.1"},
  "last_event_id_query": {"name": "lastEventId", "in": "query", "description": "The same as `Last-Event-ID`.", "schema": {"type": "string"}, "example": "e22qpnbaw.1"},
  "ws_topic": {"name": "topic", "in": "query", "description": "A topic or pattern to subscribe to. With `cloudevents.json`: the topic of events that name none.", "schema": {"type": "string"}, "example": "shop"},
  "held_lease": {"name": "lease", "in": "query", "description": "Instead of the body's member.", "schema": {"type": "string"}, "example": "L1"},
  "done_cursor": {"name": "cursor", "in": "query", "description": "Instead of the body's member.", "schema": {"type": "string"}, "example": "e22qpnbaw.1"},
  "renew_for": {"name": "for", "in": "query", "description": "Instead of the body's member.", "schema": {"type": "string"}, "example": "1m"},
  "nack_delay": {"name": "delay", "in": "query", "description": "Instead of the body's member.", "schema": {"type": "string"}, "example": "5s"},
  "nack_reason": {"name": "reason", "in": "query", "description": "Instead of the body's member.", "schema": {"type": "string"}, "example": "out of stock"},
  "nack_count": {"name": "count", "in": "query", "description": "Instead of the body's member.", "schema": {"type": "boolean"}, "example": false},
  "source": {"name": "source", "in": "query", "description": "The source that the id belongs to.", "schema": {"type": "string"}, "example": "shop"},
  "key": {"name": "key", "in": "query", "description": "The event's key.", "schema": {"type": "string"}, "example": "A1"},
  "only_key": {"name": "key", "in": "query", "description": "Return only events with one of these keys.", "schema": {"type": "array", "items": {"type": "string"}, "maxItems": 64}, "example": ["A7"]},
  "only_header": {"name": "header", "in": "query", "description": "Each is `NAME:VALUE`. Return only events that have one of the values of each name.", "schema": {"type": "array", "items": {"type": "string"}, "maxItems": 16}, "example": ["status:failed"]},
  "expect": {"name": "expect", "in": "query", "description": "Store the event only if this is the topic's next offset.", "schema": {"type": "integer"}, "example": 0},
  "expected_partition": {"name": "partition", "in": "query", "description": "With `expect`: the partition whose next offset it is.", "schema": {"type": "integer", "minimum": 0, "default": 0}, "example": 0},
  "partition": {"name": "partition", "in": "query", "description": "Read only this partition of a single topic. An offset without it is one of partition 0.", "schema": {"type": "integer", "minimum": 0}, "example": 0},
  "last": {"name": "last", "in": "query", "description": "The last event of the request closes its topic.", "schema": {"type": "boolean"}, "example": false},
  "ttl": {"name": "ttl", "in": "query", "description": "Delete the key after this long, unless it gets another event. An event's own `ttl` overrides it.", "schema": {"type": "string"}, "example": "1h"},
  "replace": {"name": "replace", "in": "query", "description": "A delayed event replaces the one that waits with its topic, source and key.", "schema": {"type": "boolean"}, "example": true},
  "delay": {"name": "delay", "in": "query", "description": "Deliver after this long, at most 366 days. An event's own `delay` or `deliver_at` overrides it.", "schema": {"type": "string"}, "example": "10m"},
  "deliver_at": {"name": "deliver_at", "in": "query", "description": "Instead of `delay`: deliver at this time, or at once if it is past.", "schema": {"type": "string", "format": "date-time"}, "example": "2025-01-01T09:00:00Z"},
  "ack": {"name": "ack", "in": "query", "description": "`none`: do not wait for the outcome.", "schema": {"enum": ["quorum", "none"]}, "example": "none"},
  "timeout": {"name": "timeout", "in": "query", "description": "How long to wait for a leader and the outcome.", "schema": {"type": "string"}, "example": "5s"},
  "trace": {"name": "trace", "in": "query", "description": "Let those who watch the consensus follow this event.", "schema": {"enum": ["1"]}, "example": "1"},
  "atomic": {"name": "atomic", "in": "query", "description": "With `false`, a refused event does not refuse the others of its request: the response has a result or a problem for each.", "schema": {"type": "boolean", "default": true}, "example": true},
  "lines": {"name": "lines", "in": "query", "description": "Each line, or each element of an array, is the payload of an event (`data`), or an event in weir's own form (`events`).", "schema": {"enum": ["data", "events"]}, "example": "data"},
  "id_from": {"name": "id_from", "in": "query", "description": "Where the id stands: `header:NAME` or `json:/PATH`.", "schema": {"type": "array", "items": {"type": "string"}}, "example": ["json:/sku"]},
  "keep": {"name": "keep", "in": "query", "description": "Request headers to store with the event, separated by commas.", "schema": {"type": "string"}, "example": "x-request-id,user-agent"},
  "from": {"name": "from", "in": "query", "description": "`earliest`, `latest`, `state` (the latest event of each key), an offset, `-10` (the last ten), a time, `after:CURSOR` or `group:NAME`. With `order=desc`: `latest`, an offset, a time or `before:CURSOR`.", "schema": {"type": "string"}, "example": "earliest"},
  "current_key": {"name": "key", "in": "query", "description": "Without it: the events that have no key.", "schema": {"type": "string"}, "example": "A7"},
  "copy": {"name": "copy", "in": "query", "description": "For standbys: no id refuses the events. `new` skips duplicates, and `all` stores them too.", "schema": {"enum": ["all", "new"]}, "example": "new"},
  "id_join": {"name": "id_join", "in": "query", "description": "`escaped`: the values of several `id_from` are joined without ambiguity.", "schema": {"enum": ["escaped", "plain"]}, "example": "escaped"},
  "id_reuse": {"name": "id_reuse", "in": "query", "description": "`duplicate`: an id that is stored with other content is a duplicate, and not 422.", "schema": {"enum": ["duplicate", "refuse"]}, "example": "duplicate"},
  "status": {"name": "status", "in": "query", "description": "`200`: respond with that in place of 201 and 202.", "schema": {"enum": ["200", "exact"]}, "example": "200"},
  "body": {"name": "body", "in": "query", "description": "`verbatim`: a form keeps its content type.", "schema": {"enum": ["verbatim", "guess"]}, "example": "verbatim"},
  "until": {"name": "until", "in": "query", "description": "The last offset, cursor or time to return, or `last`: the event that closes the topic.", "schema": {"type": "string"}, "example": "0"},
  "page_order": {"name": "order", "in": "query", "description": "`desc`: one page with the newest event first. An empty one is the beginning.", "schema": {"enum": ["asc", "desc"]}, "example": "asc"},
  "limit": {"name": "limit", "in": "query", "schema": {"type": "integer", "minimum": 1}, "example": 10},
  "max_bytes": {"name": "max_bytes", "in": "query", "schema": {"type": "integer"}, "example": 65536},
  "wait": {"name": "wait", "in": "query", "description": "If there is no event yet, wait this long for one.", "schema": {"type": "string"}, "example": "100ms"},
  "follow": {"name": "follow", "in": "query", "description": "Keep the response open and stream new events.", "schema": {"enum": ["1"]}, "example": "1"},
  "data": {"name": "data", "in": "query", "description": "Return every payload as base64.", "schema": {"enum": ["base64"]}, "example": "base64"},
  "consistency": {"name": "consistency", "in": "query", "description": "`linear`: include everything that was acknowledged before.", "schema": {"enum": ["committed", "linear"]}, "example": "linear"},
  "missing": {"name": "missing", "in": "query", "description": "What a page of a topic that does not exist is: 404, or empty.", "schema": {"enum": ["error", "empty"], "default": "error"}, "example": "empty"},
  "min_position": {"name": "min_position", "in": "query", "description": "Wait until this node has this position.", "schema": {"type": "integer"}, "example": 1},
  "prefix": {"name": "prefix", "in": "query", "schema": {"type": "string"}, "example": "orders/"},
  "delimiter": {"name": "delimiter", "in": "query", "description": "List one level: topics further down are summed up in `branches`.", "schema": {"enum": ["/"]}, "example": "/"},
  "all_members": {"name": "all", "in": "query", "description": "Ask the other members for their own figures.", "schema": {"type": "boolean"}, "example": true},
  "topics_limit": {"name": "limit", "in": "query", "schema": {"type": "integer", "minimum": 1, "maximum": 10000}, "example": 100},
  "standby_after": {"name": "after", "in": "query", "description": "`next_after` of the page before.", "schema": {"type": "string"}, "example": "e22qpnbaw.9.4"},
  "pattern": {"name": "pattern", "in": "path", "required": true, "description": "A pattern that has a quota.", "schema": {"type": "string"}, "example": "tenants/*/**"},
  "tenant": {"name": "tenant", "in": "query", "description": "Only this tenant's row.", "schema": {"type": "string"}, "example": "acme"},
  "usage_from": {"name": "from", "in": "query", "description": "`next` of the page before.", "schema": {"type": "string"}, "example": "acme"},
  "match": {"name": "match", "in": "query", "required": true, "description": "The pattern of the topics to remove.", "schema": {"type": "string"}, "example": "jobs/**"},
  "removal_offset": {"name": "offset", "in": "query", "description": "Remove the event at this offset.", "schema": {"type": "integer", "minimum": 0}, "example": 0},
  "removal_partition": {"name": "partition", "in": "query", "description": "With `offset`: its partition.", "schema": {"type": "integer", "minimum": 0, "default": 0}, "example": 0},
  "removal_key": {"name": "key", "in": "query", "description": "Remove the events of this key, oldest first: up to 1,000 of the next 100,000 events.", "schema": {"type": "string", "minLength": 1}, "example": "ann"},
  "removal_after": {"name": "after", "in": "query", "description": "With `key`: `next` of the step before.", "schema": {"type": "string"}, "example": "e22qpnbaw.0.1"},
  "removal_dry_run": {"name": "dry_run", "in": "query", "description": "Count the events and remove none.", "schema": {"type": "boolean", "default": false}, "example": true},
  "match_after": {"name": "after", "in": "query", "description": "`next` of the step before.", "schema": {"type": "string"}, "example": "jobs/17"},
  "topic_copy": {"name": "copy", "in": "query", "description": "For standbys, with an admin's token: create the topic whatever quotas say.", "schema": {"type": "boolean"}, "example": false},
  "topic_dry_run": {"name": "dry_run", "in": "query", "description": "Change nothing, and respond with a DryRun: what would be deleted.", "schema": {"type": "boolean"}, "example": false},
  "page_limit": {"name": "limit", "in": "query", "schema": {"type": "integer", "minimum": 1, "maximum": 1000}, "example": 100},
  "principal": {"name": "principal", "in": "query", "description": "A token's name, or `jwt:` and a subject.", "schema": {"type": "string"}, "example": "jwt:ann"},
  "receives_topic": {"name": "topic", "in": "query", "description": "Only those that would get this topic's events.", "schema": {"type": "string"}, "example": "orders"},
  "connections_sort": {"name": "sort", "in": "query", "description": "By id, or the greatest first.", "schema": {"enum": ["id", "events", "events_in", "events_out", "bytes", "bytes_in", "bytes_out", "behind"]}, "example": "behind"},
  "connections_after": {"name": "after", "in": "query", "description": "`next` of the page before.", "schema": {"type": "string"}, "example": "0.n1-1798761600000042"},
  "all_connections": {"name": "all", "in": "query", "description": "Ask every member.", "schema": {"type": "boolean"}, "example": true},
  "connection": {"name": "connection", "in": "path", "required": true, "description": "Its `id` in the list.", "schema": {"type": "string"}, "example": "n1-1798761600000042"},
  "subject": {"name": "subject", "in": "query", "required": true, "description": "The claim `sub` of the user's JWTs.", "schema": {"type": "string"}, "example": "ann"},
  "revoked_subject": {"name": "subject", "in": "query", "description": "Only this one.", "schema": {"type": "string"}, "example": "ann"},
  "revocations_from": {"name": "from", "in": "query", "description": "`next` of the page before.", "schema": {"type": "string"}, "example": "0"},
  "delayed_after": {"name": "after", "in": "query", "description": "`next` of the page before.", "schema": {"type": "string"}, "example": "4"},
  "transactions_from": {"name": "from", "in": "query", "description": "`next` of the page before.", "schema": {"type": "string"}, "example": "YmlsbGluZy0x"},
  "transactions_limit": {"name": "limit", "in": "query", "schema": {"type": "integer", "minimum": 1, "maximum": 1000}, "example": 100},
  "transactional_id": {"name": "id", "in": "query", "required": true, "description": "The producer's `transactional.id`. The token needs `txn:` for it.", "schema": {"type": "string"}, "example": "billing-1"},
  "transaction_number": {"name": "number", "in": "query", "description": "Only the transaction with this number. Without it, or with 0, whichever is open.", "schema": {"type": "string"}, "example": "0"},
  "topics_after": {"name": "after", "in": "query", "description": "`next_after` of the page before.", "schema": {"type": "string"}, "example": "invoices"},
  "if_none_match": {"name": "If-None-Match", "in": "header", "description": "Never change what exists. For events, the same as `expect=0`.", "schema": {"enum": ["*"]}, "example": "*"},
  "claim_topic": {"name": "topic", "in": "query", "description": "Creates the group with these topics and patterns if it does not exist.", "schema": {"type": "array", "items": {"type": "string"}}, "example": ["orders/**"]},
  "max": {"name": "max", "in": "query", "schema": {"type": "integer", "minimum": 1, "maximum": 1000}, "example": 10},
  "lease": {"name": "lease", "in": "query", "description": "How long the events are this worker's.", "schema": {"type": "string"}, "example": "30s"},
  "order": {"name": "order", "in": "query", "description": "With `topic`: the order of the group. A group that exists with another order is a conflict.", "schema": {"enum": ["key", "topic"]}, "example": "key"},
  "lanes": {"name": "lanes", "in": "query", "description": "With `order`: the number of lanes, each of which has at most one lease.", "schema": {"type": "integer", "minimum": 1, "maximum": 1024}, "example": 256},
  "claim_id": {"name": "claim_id", "in": "query", "description": "Makes the claim idempotent: while its lease is held, a retry returns the same lease. 1 to 128 bytes, unique in the group.", "schema": {"type": "string"}, "example": "c-1"},
  "next": {"name": "next", "in": "query", "description": "After the commit, claim up to this many events without waiting.", "schema": {"type": "integer", "minimum": 1, "maximum": 1000}, "example": 10},
  "next_lease": {"name": "next_lease", "in": "query", "description": "With `next`: how long that lease lasts; `30s` by default.", "schema": {"type": "string"}, "example": "30s"},
  "replay_from": {"name": "from", "in": "query", "description": "The offset in the dead-letter topic at which to begin.", "schema": {"type": "integer", "minimum": 0}, "example": 0},
  "replay_until": {"name": "until", "in": "query", "description": "The offset in the dead-letter topic before which to stop.", "schema": {"type": "integer", "minimum": 0}, "example": 100},
  "replay_partition": {"name": "partition", "in": "query", "description": "Only this partition of the dead-letter topic. Without it, `from` and `until` of a topic with several are positions.", "schema": {"type": "integer", "minimum": 0}, "example": 0},
  "replay_topic": {"name": "topic", "in": "query", "description": "Only events whose original topic matches this pattern.", "schema": {"type": "string"}, "example": "orders/**"},
  "replay_key": {"name": "key", "in": "query", "description": "Only events with this key.", "schema": {"type": "string"}, "example": "A1"},
  "replay_reason": {"name": "reason", "in": "query", "description": "Only events whose reason contains this text.", "schema": {"type": "string"}, "example": "out of stock"},
  "dry_run": {"name": "dry_run", "in": "query", "description": "Count the matching dead letters and replay none.", "schema": {"type": "boolean", "default": false}, "example": true},
  "purge_timeout": {"name": "timeout", "in": "query", "description": "How long to wait for the members: at most `60s`, which is the default.", "schema": {"type": "string"}, "example": "5s"},
  "purge_index": {"name": "index", "in": "query", "description": "Keep waiting for the purge that returned this index.", "schema": {"type": "integer", "minimum": 0}, "example": 1},
  "remove_force": {"name": "force", "in": "query", "description": "Even if the members that can be reached would be no quorum.", "schema": {"type": "boolean", "default": false}, "example": false},
  "give_up_dry_run": {"name": "dry_run", "in": "query", "description": "Only report what would be lost.", "schema": {"type": "boolean", "default": false}, "example": true},
  "refer": {"name": "refer", "in": "query", "description": "Leave out the events that are only in the bucket.", "schema": {"type": "boolean"}, "example": false},
  "log_from": {"name": "from", "in": "query", "description": "A log index.", "schema": {"type": "integer"}, "example": 1},
  "log_limit": {"name": "limit", "in": "query", "schema": {"type": "integer", "minimum": 1, "maximum": 1000}, "example": 10},
  "since": {"name": "since", "in": "query", "description": "Begin with what happened since this time, or this long ago.", "schema": {"type": "string"}, "example": "10m"},
  "whole_cluster": {"name": "cluster", "in": "query", "description": "Include what the other members do.", "schema": {"type": "boolean"}, "example": true},
  "fine": {"name": "fine", "in": "query", "description": "Include what happens all the time.", "schema": {"type": "boolean"}, "example": false}
},
"schemas": {
  "Problem": {"type": "object", "required": ["type", "title", "status", "detail"], "properties": {
    "type": {"type": "string", "examples": ["urn:weir:problem:not-found"]},
    "title": {"type": "string"}, "status": {"type": "integer"}, "detail": {"type": "string"},
    "safe_to_retry": {"type": "boolean", "description": "Whether the same request can be sent again."},
    "retry_after_ms": {"type": "integer"},
    "reason": {"type": "string", "description": "Tells errors of one type apart.", "examples": ["burst-exceeded", "dedup-off", "latest-of-key", "unknown-route", "unknown-op", "unknown-parameter", "unknown-member"]},
    "name": {"type": "string", "description": "The parameter or member that is unknown."},
    "control": {"const": "problem", "description": "In the last line of a stream."},
    "error": {"type": "string", "description": "401 and 403: the error code of RFC 6750, as in `WWW-Authenticate`."},
    "line": {"type": "integer", "description": "The line or array element that was refused, from 1."},
    "event": {"type": "integer", "description": "The element of `publish` that was refused, from 0."},
    "offset": {"type": "integer", "description": "`id-reuse`: the event that has the id."},
    "next": {"type": ["integer", "null"], "description": "`expectation-failed`: the topic's next offset."},
    "removed": {"type": "integer", "description": "How many topics a failed removal by pattern is known to have removed."},
    "burst": {"type": "integer", "description": "`burst-exceeded`: the most events that a request of this token may have."},
    "share_bytes": {"type": "integer", "description": "`quota`: how much this client may have in flight."},
    "earliest": {"type": ["string", "null"], "description": "`epoch-changed`: the cursor before the first event."},
    "cursor": {"type": "string", "description": "`gap`: the cursor that continues behind it."},
    "first": {"type": "integer", "description": "`gap`: the first offset that is left."},
    "missing": {"$ref": "#/components/schemas/Missing"}, "topic": {"type": "string"}, "partition": {"$ref": "#/components/schemas/Partition"}, "cause": {"$ref": "#/components/schemas/GapCause"}
  }},
  "Partition": {"type": "integer", "minimum": 0, "maximum": 999, "description": "The partition to which the offset belongs. Responses leave out 0."},
  "Created": {"type": ["string", "integer", "null"], "description": "The producer's time, as Kafka's clients set it. Milliseconds since 1970 where it is no time of the years 1970 to 9999."},
  "KeyBytes": {"type": ["string", "null"], "description": "In place of `key`, if the key is empty or not UTF-8."},
  "RawHeaders": {"type": ["array", "null"], "description": "All headers in their order, if `headers` cannot hold them.", "items": {"type": "object", "properties": {
    "name": {"type": "string"}, "name_base64": {"type": "string"}, "value": {"type": ["string", "null"]}, "value_base64": {"type": "string"}
  }}},
  "GapCause": {"enum": ["retention", "deleted", "compaction", "expired", "unknown"]},
  "Missing": {"type": "object", "description": "Offsets of one topic, or positions.", "properties": {
    "topic": {"type": "string"}, "partition": {"$ref": "#/components/schemas/Partition"}, "from": {"type": "integer"}, "to": {"type": "integer"}, "from_position": {"type": "integer"}, "to_position": {"type": "integer"}
  }},
  "Control": {"type": "object", "description": "A line between the events of a stream.", "required": ["control"], "properties": {
    "control": {"enum": ["caught-up", "gap", "goaway", "finished", "removed"]}, "cursor": {"type": ["string", "null"]},
    "stale": {"const": true, "description": "`caught-up`: this node may lack the latest events."},
    "to": {"type": ["string", "null"], "description": "`goaway`: the node on which to resume."},
    "missing": {"$ref": "#/components/schemas/Missing"}, "first": {"type": "integer"}, "topic": {"type": "string"}, "partition": {"$ref": "#/components/schemas/Partition"}, "cause": {"$ref": "#/components/schemas/GapCause"},
    "detail": {"type": "string"}, "resume": {"type": "string", "description": "`gap`: the cursor that continues behind it."}
  }},
  "NewEvent": {"type": "object", "description": "Either `data`, `data_base64` or `tombstone`.", "properties": {
    "tombstone": {"type": ["boolean", "null"], "description": "The event deletes its key, and has no data."},
    "id": {"type": ["string", "null"]}, "source": {"type": ["string", "null"]}, "key": {"type": ["string", "null"]},
    "headers": {"type": ["object", "null"], "additionalProperties": {"type": "string"}},
    "created": {"$ref": "#/components/schemas/Created"}, "key_base64": {"$ref": "#/components/schemas/KeyBytes"}, "raw_headers": {"$ref": "#/components/schemas/RawHeaders"},
    "content_type": {"type": ["string", "null"]}, "data": {}, "data_base64": {"type": "string"},
    "delay": {"type": "string", "description": "Deliver after this long, at most 366 days."}, "deliver_at": {"type": "string", "description": "Instead of `delay`: deliver at this time (RFC 3339)."},
    "last": {"type": ["boolean", "null"], "description": "The event closes its topic."}, "ttl": {"type": ["string", "null"], "description": "Delete the key after this long, unless it gets another event."},
    "replace": {"type": ["boolean", "null"], "description": "A delayed event replaces the one that waits with its topic, source and key."},
    "topic": {"type": "string", "description": "Ignored where the URL names the topic."},
    "to_partition": {"type": ["integer", "null"], "description": "Only in an atomic batch: store the event in this partition, whatever its key."},
    "offset": {"description": "Ignored, like the next five: a read's output is valid input."}, "partition": {}, "position": {}, "cursor": {}, "time": {}, "batch": {}
  }},
  "Event": {"type": "object", "required": ["topic", "offset", "position", "id", "time"], "properties": {
    "topic": {"type": "string"}, "partition": {"$ref": "#/components/schemas/Partition"}, "offset": {"type": "integer"}, "position": {"type": "integer"}, "cursor": {"type": "string"},
    "id": {"type": ["string", "null"]}, "time": {"type": "string", "format": "date-time"},
    "source": {"type": "string"}, "key": {"type": "string"}, "headers": {"type": "object", "additionalProperties": {"type": "string"}},
    "created": {"$ref": "#/components/schemas/Created"}, "key_base64": {"$ref": "#/components/schemas/KeyBytes"}, "raw_headers": {"$ref": "#/components/schemas/RawHeaders"},
    "last": {"const": true}, "ttl": {"type": "string"}, "batch": {"$ref": "#/components/schemas/BatchMark"},
    "tombstone": {"const": true}, "content_type": {"type": "string"}, "data": {}, "data_base64": {"type": "string"}
  }},
  "BatchMark": {"type": "object", "description": "The event's place in its atomic batch.", "required": ["id", "index", "size"], "properties": {"id": {"type": "string"}, "index": {"type": "integer"}, "size": {"type": "integer"}}},
  "DelayedPage": {"type": "object", "required": ["count", "events"], "properties": {
    "count": {"type": "integer", "description": "All that wait for the topic."}, "next": {"type": "string"},
    "events": {"type": "array", "items": {"type": "object", "required": ["topic", "id", "due"], "properties": {
      "topic": {"type": "string"}, "id": {"type": ["string", "null"]}, "due": {"type": "string", "format": "date-time"}, "ttl": {"type": "string"},
      "source": {"type": "string"}, "key": {"type": "string"}, "headers": {"type": "object", "additionalProperties": {"type": "string"}},
      "created": {"$ref": "#/components/schemas/Created"}, "key_base64": {"$ref": "#/components/schemas/KeyBytes"}, "raw_headers": {"$ref": "#/components/schemas/RawHeaders"},
      "tombstone": {"const": true}, "content_type": {"type": "string"}, "data": {}, "data_base64": {"type": "string"}
    }}}
  }},
  "Page": {"type": "object", "required": ["events", "next", "cursor", "up_to_date"], "properties": {
    "events": {"type": "array", "items": {"$ref": "#/components/schemas/Event"}},
    "next": {"type": ["integer", "null"]}, "cursor": {"type": ["string", "null"]}, "up_to_date": {"type": "boolean"}
  }},
  "CloudEvent": {"type": "object", "required": ["specversion", "id", "source", "type"], "additionalProperties": true, "properties": {
    "specversion": {"const": "1.0"}, "id": {"type": "string"}, "source": {"type": "string"}, "type": {"type": "string"},
    "time": {"type": "string", "format": "date-time"}, "subject": {"type": "string"}, "datacontenttype": {"type": "string"},
    "dataschema": {"type": "string"}, "partitionkey": {"type": ["string", "integer", "boolean"]}, "data": {}, "data_base64": {"type": "string"},
    "weirlast": {"type": "boolean"}, "weirttl": {"type": "string"}, "weirbatch": {"type": "string"}, "weirbatchindex": {"type": "integer"}, "weirbatchsize": {"type": "integer"},
    "weirtopic": {"type": "string"}, "weirpartition": {"type": "string"}, "weiroffset": {"type": "string"}, "weircursor": {"type": "string"}
  }},
  "Published": {"oneOf": [{"$ref": "#/components/schemas/PublishedEvent"}, {"$ref": "#/components/schemas/Scheduled"}, {"$ref": "#/components/schemas/PublishedBatch"}]},
  "PublishedEvent": {"type": "object", "required": ["topic", "offset", "position", "cursor", "id", "time", "duplicate"], "properties": {
    "topic": {"type": "string"}, "partition": {"$ref": "#/components/schemas/Partition"}, "offset": {"type": ["integer", "null"]}, "position": {"type": ["integer", "null"]}, "cursor": {"type": ["string", "null"]},
    "id": {"type": ["string", "null"]}, "time": {"type": ["string", "null"]}, "duplicate": {"type": "boolean"}
  }},
  "Scheduled": {"type": "object", "description": "A delayed event that waits for its time. It has no offset yet.", "required": ["topic", "state", "deliver_at", "id", "duplicate"], "properties": {
    "topic": {"type": "string"}, "state": {"const": "scheduled"}, "deliver_at": {"type": "string", "format": "date-time"}, "id": {"type": ["string", "null"]}, "duplicate": {"type": "boolean"}
  }},
  "PublishedBatch": {"type": "object", "required": ["topic", "results", "stored", "duplicates", "cursor"], "properties": {
    "topic": {"type": "string"},
    "results": {"type": "array", "items": {"oneOf": [{"type": "object", "required": ["offset", "position", "id", "duplicate"], "properties": {
      "partition": {"$ref": "#/components/schemas/Partition"}, "offset": {"type": "integer"}, "position": {"type": "integer"}, "id": {"type": ["string", "null"]}, "duplicate": {"type": "boolean"}
    }}, {"type": "object", "required": ["state", "deliver_at", "id", "duplicate"], "properties": {
      "state": {"const": "scheduled"}, "deliver_at": {"type": "string", "format": "date-time"}, "id": {"type": ["string", "null"]}, "duplicate": {"type": "boolean"}
    }}, {"$ref": "#/components/schemas/RefusedEvent"}]}},
    "scheduled": {"type": "integer", "description": "New delayed events, if any. They are not counted in `stored`."},
    "stored": {"type": "integer"}, "duplicates": {"type": "integer"}, "refused": {"type": "integer"}, "cursor": {"type": ["string", "null"]}
  }},
  "RefusedEvent": {"type": "object", "description": "Only with `atomic=false`.", "required": ["problem"], "properties": {"problem": {"$ref": "#/components/schemas/Problem"}}},
  "FoundId": {"type": "object", "required": ["topic", "state", "id"], "properties": {
    "topic": {"type": "string"}, "state": {"enum": ["published", "claimed", "released", "scheduled", "cancelled"]}, "id": {"type": "string"}, "source": {"type": "string"},
    "partition": {"$ref": "#/components/schemas/Partition"}, "offset": {"type": "integer"}, "position": {"type": "integer"}, "cursor": {"type": "string"}, "time": {"type": "string"},
    "owner": {"type": "string"}, "expires": {"type": "string", "description": "When the claim ends."},
    "deliver_at": {"type": "string", "description": "Instead of `time`, for an event that is scheduled or cancelled."}
  }},
  "BatchEvents": {"type": "array", "items": {"allOf": [{"$ref": "#/components/schemas/NewEvent"}, {"type": "object", "required": ["topic"]}]}},
  "BatchCommit": {"type": "object", "required": ["group", "cursor"], "properties": {"group": {"type": "string"}, "lease": {"type": "string"}, "cursor": {"type": "string"}}},
  "BatchCommits": {"description": "One commit, or an array with one for each group.", "oneOf": [{"$ref": "#/components/schemas/BatchCommit"}, {"type": "array", "items": {"$ref": "#/components/schemas/BatchCommit"}}]},
  "BatchExpectations": {"type": "object", "description": "The next offset, by topic.", "additionalProperties": {"type": "object", "required": ["next"], "properties": {"partition": {"$ref": "#/components/schemas/Partition"}, "next": {"type": "integer"}}}},
  "StandbyPage": {"type": "object", "required": ["reset", "up_to_date", "position", "time_ms", "listed_to", "next_after", "changed", "ended", "waiting"], "properties": {
    "reset": {"type": "boolean"}, "up_to_date": {"type": "boolean"}, "position": {"type": "integer"}, "time_ms": {"type": "integer"}, "listed_to": {"type": "integer"}, "tombstones_to": {"type": "integer"}, "next_after": {"type": "string"},
    "changed": {"type": "array", "items": {"type": "string"}},
    "ended": {"type": "array", "items": {"type": "object", "required": ["due_ms", "number"], "properties": {"due_ms": {"type": "integer"}, "number": {"type": "integer"}}}},
    "waiting": {"type": "array", "items": {"type": "object", "required": ["due_ms", "number", "event"], "properties": {"due_ms": {"type": "integer"}, "number": {"type": "integer"}, "event": {"$ref": "#/components/schemas/NewEvent"}}}}
  }},
  "Batch": {"type": "object", "properties": {
    "publish": {"$ref": "#/components/schemas/BatchEvents"}, "commit": {"$ref": "#/components/schemas/BatchCommits"}, "expect": {"$ref": "#/components/schemas/BatchExpectations"}
  }},
  "BatchResult": {"type": "object", "required": ["results", "stored", "duplicates"], "properties": {
    "results": {"type": "array", "items": {"oneOf": [{"$ref": "#/components/schemas/PublishedEvent"}, {"$ref": "#/components/schemas/Scheduled"}, {"$ref": "#/components/schemas/RefusedEvent"}]}},
    "scheduled": {"type": "integer", "description": "New delayed events, if any. They are not counted in `stored`."}, "next": {"$ref": "#/components/schemas/NextClaim"},
    "stored": {"type": "integer"}, "duplicates": {"type": "integer"}, "refused": {"type": "integer"}, "cursor": {"type": ["string", "null"]}, "committed": {"type": ["string", "array"]}
  }},
  "Quota": {"type": ["object", "null"], "description": "Only for a pattern: limits for all its topics together. It is replaced as a whole, and stays if a PUT omits it.", "properties": {
    "bytes": {"type": ["string", "integer", "null"]}, "topics": {"type": ["string", "integer", "null"]},
    "tenant": {"type": ["string", "integer", "null"], "description": "The number of a `*` level, from 1. The limits hold for each of its values."}
  }},
  "Usage": {"type": "object", "required": ["pattern", "quota", "usage"], "properties": {
    "pattern": {"type": "string"}, "quota": {"$ref": "#/components/schemas/Quota"}, "next": {"type": "string"},
    "usage": {"type": "array", "items": {"type": "object", "required": ["tenant", "bytes", "topics"], "properties": {"tenant": {"type": ["string", "null"]}, "bytes": {"type": "integer"}, "topics": {"type": "integer"}}}}
  }},
  "Transaction": {"type": "object", "required": ["state"], "properties": {
    "id": {"type": "string"}, "id_base64": {"type": "string", "description": "Instead of an `id` that is not UTF-8."},
    "state": {"enum": ["empty", "open", "publishing", "committed", "aborted"]}, "producer_id": {"type": "integer"}, "epoch": {"type": "integer"}, "timeout_ms": {"type": "integer"},
    "number": {"type": "string", "description": "Like the next four, only while it is open or publishing."}, "begun": {"type": "string", "format": "date-time"}, "age_ms": {"type": "integer"},
    "records": {"type": "integer", "description": "Staged, and not published yet."}, "bytes": {"type": "integer"},
    "partitions": {"type": "array", "description": "Not in a list.", "items": {"type": "object", "required": ["topic", "partition"], "properties": {"topic": {"type": "string"}, "partition": {"type": "integer"}}}},
    "groups": {"type": "array", "description": "Those for which it has offsets. Not in a list.", "items": {"type": "string"}}
  }},
  "TransactionPage": {"type": "object", "required": ["transactions"], "properties": {"transactions": {"type": "array", "items": {"$ref": "#/components/schemas/Transaction"}}, "next": {"type": "string"}}},
  "TopicSettings": {"type": "object", "properties": {
    "retention": {"type": ["object", "null"], "properties": {"age": {"type": ["string", "null"]}, "bytes": {"type": ["string", "integer", "null"]}, "count": {"type": ["string", "integer", "null"]}}},
    "dedup": {"type": ["string", "null"], "description": "`retained`, a duration, `forever` or `off`."},
    "compact": {"type": ["boolean", "null"], "description": "Remove events once a later one has their key."},
    "partitions": {"type": ["integer", "string", "null"], "description": "1 to 1,000. It never falls, and stays if a PUT omits it. Shown if it is not 1."},
    "expire": {"type": ["string", "null"], "description": "Remove the topic once it has had no event for this long, or `off`. It stays if a PUT omits it."}, "quota": {"$ref": "#/components/schemas/Quota"},
    "copied_ids": {"enum": ["keep", "ignore", null], "description": "Whether an id counts that a Kafka client has copied from a fetched record. It stays if a PUT omits it."},
    "kafka_configs": {"type": ["object", "null"], "additionalProperties": {"type": ["string", "integer"]}, "description": "Kafka's configs of compaction, timestamps and sizes. They stay if a PUT omits them."},
    "lines": {"enum": ["data", "events", null], "description": "How requests are read that do not say it themselves, like all that follow."},
    "id_join": {"enum": ["escaped", "plain", null]},
    "id_reuse": {"enum": ["duplicate", "refuse", null]}, "status": {"enum": [200, "200", "exact", null]},
    "body": {"enum": ["verbatim", "guess", null]}, "query": {"enum": ["ignore", "check", null]},
    "id_from": {"type": ["string", "array", "null"], "items": {"type": "string"}},
    "keep": {"type": ["string", "array", "null"], "items": {"type": "string"}}
  }},
  "Topic": {"type": "object", "required": ["topic", "first_offset", "next_offset", "events", "settings"], "properties": {
    "topic": {"type": "string"}, "first_offset": {"type": "integer"}, "next_offset": {"type": "integer"}, "events": {"type": "integer"},
    "closed": {"const": true}, "delayed": {"type": "integer", "description": "How many delayed events wait, if any."},
    "kafka_name": {"type": ["string", "null"], "description": "`null`: Kafka cannot spell the name."},
    "published": {"type": "integer", "description": "With several partitions: the sum of their next offsets. The two offsets above are those of partition 0."},
    "partitions": {"type": "array", "description": "If there are several. Not in a list of topics.", "items": {"type": "object", "properties": {
      "partition": {"type": "integer"}, "first_offset": {"type": "integer"}, "next_offset": {"type": "integer"}, "events": {"type": "integer"}, "bytes": {"type": "integer"}
    }}},
    "last_time": {"type": ["string", "null"]}, "bytes": {"type": "integer"}, "settings": {"$ref": "#/components/schemas/TopicSettings"}, "in_force": {"$ref": "#/components/schemas/TopicSettings"}
  }},
  "Defaults": {"type": "object", "required": ["pattern", "settings"], "properties": {"pattern": {"type": "string"}, "settings": {"$ref": "#/components/schemas/TopicSettings"}}},
  "TopicOrDefaults": {"oneOf": [{"$ref": "#/components/schemas/Topic"}, {"$ref": "#/components/schemas/Defaults"}]},
  "Topics": {"type": "object", "required": ["topics"], "properties": {"topics": {"type": "array", "items": {"$ref": "#/components/schemas/Topic"}}, "next_after": {"type": ["string", "null"]},
    "branches": {"type": "array", "items": {"$ref": "#/components/schemas/TopicTotals"}}, "total": {"$ref": "#/components/schemas/TopicTotals"}}},
  "TopicTotals": {"type": "object", "required": ["topics", "events", "bytes", "published"], "properties": {
    "prefix": {"type": "string"}, "topics": {"type": "integer"}, "events": {"type": "integer"}, "bytes": {"type": "integer"}, "published": {"type": "integer"}
  }},
  "GroupSettings": {"type": "object", "properties": {
    "pattern": {"type": "string"}, "patterns": {"type": "array", "items": {"type": "string"}},
    "cursor": {"type": "string", "description": "`earliest`, `latest`, a cursor or a time. It cancels all leases."},
    "offset": {"type": "integer", "description": "The event at which to continue. It cancels all leases."},
    "topic": {"type": "string", "description": "The topic of `offset`, if the group has several."}, "partition": {"$ref": "#/components/schemas/Partition"},
    "max_deliveries": {"type": ["integer", "null"], "description": "After so many redeliveries, an event becomes a dead letter. Needs `dead_letter`."},
    "dead_letter": {"type": ["string", "null"], "description": "The dead-letter topic. `null` in both members removes the limit."},
    "order": {"enum": ["key", "topic", null], "description": "Events with the same topic and key, or with the same topic, go to one worker at a time, in order."},
    "lanes": {"type": "integer", "minimum": 1, "maximum": 1024, "description": "With `order`: how many leases there can be at a time; 256 by default."}
  }},
  "Group": {"type": "object", "required": ["group", "patterns", "cursor", "generation", "lag", "leases"], "properties": {
    "group": {"type": "string"}, "patterns": {"type": "array", "items": {"type": "string"}}, "cursor": {"type": "string"},
    "generation": {"type": "integer"}, "lag": {"type": "integer", "description": "The events after `cursor`, finished or not."},
    "kind": {"const": "kafka", "description": "A group of Kafka's clients. It has an empty `cursor`, no leases, and the next eight members."},
    "group_base64": {"type": "string", "description": "The name, if it is not UTF-8."}, "state": {"type": "string"}, "protocol": {"type": ["string", "null"]}, "member_count": {"type": "integer"},
    "members": {"type": "array", "description": "Empty in a list of groups, like `offsets`, `uncommitted` and `patterns`.", "items": {"type": "object", "properties": {
      "id": {"type": "string"}, "instance_id": {"type": ["string", "null"]}, "client_id": {"type": "string"}, "client_host": {"type": "string"}
    }}},
    "offsets": {"type": "array", "items": {"type": "object", "properties": {"topic": {"type": "string"}, "partition": {"type": "integer"}, "offset": {"type": "integer"}, "lag": {"type": "integer"}}}},
    "uncommitted": {"type": "array", "description": "Assigned partitions without a committed offset.", "items": {"type": "object", "properties": {"topic": {"type": "string"}, "partition": {"type": "integer"}, "lag": {"type": "integer"}}}},
    "waiting_since": {"type": ["string", "null"], "description": "Since then, some partition has had a lag and no commit that moved its offset."},
    "order": {"enum": ["key", "topic", null]}, "lanes": {"type": ["integer", "null"]},
    "unfinished": {"type": "integer", "description": "The events that are left to do."},
    "waiting": {"type": "integer", "description": "Events that were given back or whose lease expired, without `dead`."},
    "blocked": {"type": "integer", "description": "Events that are queued in lanes behind a waiting or dead event."},
    "last_commit": {"type": ["string", "null"]},
    "oldest_waiting": {"type": "array", "maxItems": 10, "items": {"$ref": "#/components/schemas/WaitingEvents"}},
    "oldest": {"type": ["string", "null"], "description": "The time of the first event after `cursor`."},
    "max_deliveries": {"type": ["integer", "null"]}, "dead_letter": {"type": ["string", "null"]},
    "dead": {"type": "integer", "description": "How many events wait to be written to the dead-letter topic."},
    "leases": {"type": "array", "items": {"type": "object", "required": ["lease", "from", "to", "expires", "deliveries"], "properties": {
      "lease": {"type": "string"}, "from": {"type": "string"}, "to": {"type": "string"}, "expires": {"type": "string"}, "deliveries": {"type": "integer"}, "events": {"type": "integer"}
    }}}
  }},
  "WaitingEvents": {"type": "object", "description": "A range of events that wait for redelivery.", "required": ["cursor", "events", "deliveries", "reason", "due", "lane", "blocked"], "properties": {
    "first_cursor": {"type": "string"},
    "cursor": {"type": "string", "description": "Of the last event."}, "events": {"type": "integer"}, "deliveries": {"type": "integer"},
    "reason": {"type": "string", "description": "`lease expired`, `given back` or the reason of the nack."},
    "due": {"type": ["string", "null"], "description": "`null`: on its way to the dead-letter topic."},
    "lane": {"type": ["integer", "null"]}, "blocked": {"type": "integer"},
    "topic": {"type": "string", "description": "Of the first event, like the next four. They are left out in the list of groups, and if the event is gone."},
    "offset": {"type": "integer"}, "id": {"type": ["string", "null"]}, "key": {"type": ["string", "null"]}, "time": {"type": "string"},
    "partition": {"$ref": "#/components/schemas/Partition"}, "key_base64": {"type": "string"}
  }},
  "Replayed": {"type": "object", "required": ["group", "dead_letter", "matched", "replayed", "duplicates", "next", "until"], "properties": {
    "group": {"type": "string"}, "dead_letter": {"type": "string"}, "matched": {"type": "integer"}, "replayed": {"type": "integer"},
    "duplicates": {"type": "integer", "description": "Dead letters that were replayed before."},
    "next": {"type": ["integer", "null"], "description": "Unless it is `null`, repeat the request with this `from` and the same `until`."}, "until": {"type": "integer"}
  }},
  "GroupChanged": {"type": "object", "required": ["group", "cursor", "generation"], "properties": {
    "group": {"type": "string"}, "committed": {"type": "string"}, "cursor": {"type": "string"}, "generation": {"type": "integer"}, "removed": {"type": "boolean"},
    "kind": {"const": "kafka"}, "group_base64": {"type": "string"},
    "lease": {"type": "string"}, "expires": {"type": "string"}, "next": {"$ref": "#/components/schemas/NextClaim"}
  }},
  "NextClaim": {"description": "With `next`: the claim after the commit. `null` if there is nothing to hand out, or if the claim failed.", "oneOf": [{"$ref": "#/components/schemas/Claim"}, {"type": "null"}]},
  "Claim": {"type": "object", "required": ["group", "lease", "generation", "expires", "deliveries", "events", "cursor"], "properties": {
    "group": {"type": "string"}, "lease": {"type": "string"}, "generation": {"type": "integer"}, "expires": {"type": "string"},
    "deliveries": {"type": "integer", "description": "How often these events were redelivered: 0 on the first delivery."},
    "gap": {"type": "object", "description": "Events that were removed before the group got to them.", "properties": {
      "from_position": {"type": "integer"}, "to_position": {"type": "integer"}, "topic": {"type": "string"}, "partition": {"$ref": "#/components/schemas/Partition"}, "cause": {"$ref": "#/components/schemas/GapCause"}, "detail": {"type": "string"}
    }},
    "events": {"type": "array", "items": {"$ref": "#/components/schemas/Event"}}, "cursor": {"type": "string"}
  }},
  "Cluster": {"type": "object", "required": ["node", "role", "term", "leader", "epoch", "commit_index", "applied_index", "position", "members"], "properties": {
    "node": {"type": "string"}, "role": {"type": "string"}, "term": {"type": "integer"}, "leader": {"type": ["string", "null"]}, "epoch": {"type": ["string", "null"]},
    "commit_index": {"type": "integer"}, "applied_index": {"type": "integer"}, "position": {"type": "integer"},
    "cluster_id": {"type": ["string", "null"]}, "phase": {"type": "string"}, "why": {"type": "string", "description": "Why the node is not running, has no leader, or is behind."},
    "last_index": {"type": "integer"}, "compared_index": {"type": "integer"},
    "level": {"type": "integer", "description": "The feature level in force."}, "level_known": {"type": "integer"},
    "level_held_back": {"type": "array", "items": {"type": "object", "properties": {"node": {"type": "string"}, "why": {"type": "string"}}}},
    "throttle_bytes_per_s": {"type": "integer", "description": "While packing is behind: what publishers may send to this node."},
    "throttled_by": {"type": "string", "description": "The member whose backlog sets that limit."},
    "cluster_warnings": {"type": "array", "items": {"type": "string"}, "description": "Nodes of other clusters that this node is in contact with."},
    "setting_warnings": {"type": "array", "items": {"type": "string"}, "description": "Settings that differ between members, or do not fit the cluster."},
    "durability": {"type": "string", "description": "What an acknowledgement promises, as in Weir-Durability."},
    "durability_warnings": {"type": "array", "items": {"type": "string"}, "description": "The voters that would lose acknowledged events in a power cut, and why."},
    "writes_refused": {"type": "string"}, "disk": {"type": "string"}, "bucket": {"$ref": "#/components/schemas/Bucket"},
    "members": {"type": "array", "items": {"$ref": "#/components/schemas/Member"}}
  }},
  "Member": {"type": "object", "description": "`null` where the responding node does not know.", "required": ["node"], "properties": {
    "node": {"type": "string"}, "role": {"type": ["string", "null"]}, "term": {"type": ["integer", "null"]},
    "last_index": {"type": ["integer", "null"]}, "commit_index": {"type": ["integer", "null"]}, "applied_index": {"type": ["integer", "null"]}, "match_index": {"type": ["integer", "null"]},
    "healthy": {"type": ["boolean", "null"]}, "connected": {"type": ["boolean", "null"]}, "why": {"type": "string"}, "http": {"type": ["string", "null"]}, "raft": {"type": ["string", "null"]},
    "kafka": {"type": "string", "description": "The address for Kafka's clients, if the member has one and is connected."},
    "fsync_p99_us": {"type": ["integer", "null"]}, "disk_bytes": {"type": ["integer", "null"]}, "packs": {"type": ["integer", "null"]}, "pack_bytes": {"type": ["integer", "null"]}, "uptime_ms": {"type": ["integer", "null"]},
    "bucket": {"description": "With `all=true`: what the member reports of its bucket, if it has one.", "$ref": "#/components/schemas/Bucket"}
  }},
  "Bucket": {"type": "object", "description": "What a node knows of its bucket. Counters begin at its start.", "required": ["read_only", "down", "trouble", "bad_packs"], "properties": {
    "read_only": {"type": "boolean"}, "down": {"type": "boolean", "description": "Evicted events cannot be read."},
    "trouble": {"type": ["string", "null"], "description": "Why the bucket is down, or an upload or a deletion has failed."},
    "bad_packs": {"type": "array", "items": {"type": "integer"}, "description": "Up to 16 packs whose object is missing or wrong."},
    "stored_packs": {"type": "integer"}, "waiting_packs": {"type": "integer"}, "waiting_bytes": {"type": "integer"},
    "evicted_packs": {"type": "integer"}, "evicted_bytes": {"type": "integer"}, "cache_bytes": {"type": "integer"},
    "uploaded_bytes": {"type": "integer"}, "fetched_bytes": {"type": "integer"}, "failures": {"type": "integer"},
    "repaired_objects": {"type": "integer"}, "deleted_objects": {"type": "integer"}, "sweeps": {"type": "integer"},
    "safe_index": {"type": "integer", "description": "On the leader: the log index that a restore from the bucket would reach."},
    "safe_age_ms": {"type": "integer", "description": "On the leader: the age of that entry; 0 if all entries are safe."}
  }},
  "GivenUp": {"type": "object", "required": ["pack", "topics", "events", "some_topics", "dry_run"], "properties": {
    "pack": {"type": "integer"}, "topics": {"type": "integer"}, "dry_run": {"type": "boolean"},
    "events": {"type": "integer", "description": "Those of the pack, and all older ones of its topics."},
    "some_topics": {"type": "array", "items": {"type": "string"}, "description": "The first 16."}
  }},
  "Verified": {"type": "object", "required": ["digest", "agree", "differ", "unreachable"], "properties": {
    "index": {"type": "integer"}, "position": {"type": "integer"}, "digest": {"type": "string"},
    "agree": {"type": "array", "items": {"type": "string"}}, "differ": {"type": "array", "items": {"type": "string"}}, "unreachable": {"type": "array", "items": {"type": "string"}}
  }},
  "Purged": {"type": "object", "required": ["index", "erased", "pending", "unreachable"], "properties": {
    "index": {"type": "integer"},
    "bucket_by": {"type": "string", "format": "date-time", "description": "With a bucket: when it will hold none of it, if it works until then."},
    "erased": {"type": "array", "items": {"type": "string"}}, "pending": {"type": "array", "items": {"type": "string"}}, "unreachable": {"type": "array", "items": {"type": "string"}}
  }},
  "RaftLog": {"type": "object", "required": ["node", "entries"], "properties": {
    "node": {"type": "string"}, "first": {"type": "integer"}, "last": {"type": "integer"}, "commit_index": {"type": "integer"}, "applied_index": {"type": "integer"},
    "entries": {"type": "array", "items": {"type": "object", "properties": {
      "index": {"type": "integer"}, "term": {"type": "integer"}, "command": {"type": "string"}, "detail": {"type": "string"}, "bytes": {"type": "integer"}, "time": {"type": ["string", "null"]},
      "state": {"type": "string"}, "event_count": {"type": "integer"},
      "events": {"type": "array", "items": {"type": "object", "properties": {"topic": {"type": "string"}, "partition": {"$ref": "#/components/schemas/Partition"}, "offset": {"type": ["integer", "null"]}, "id": {"type": ["string", "null"]}, "duplicate": {"type": "boolean"}}}}
    }}}
  }},
  "Ready": {"type": "object", "description": "Without a token, it has only `ready`.", "required": ["ready"], "properties": {
    "ready": {"const": true}, "node": {"type": "string"}, "role": {"type": "string"}, "leader": {"type": "string"}, "term": {"type": "integer"},
    "disk": {"type": "string"}, "warnings": {"type": "array", "items": {"type": "string"}}
  }},
  "TopicRemoved": {"type": "object", "required": ["removed"], "properties": {"topic": {"type": "string"}, "pattern": {"type": "string"}, "removed": {"enum": [true, "defaults"], "description": "`true` for a topic. A pattern loses only its defaults."}, "topics_removed": {"const": 0}, "next_offset": {"type": "integer"}}},
  "DryRun": {"type": "object", "required": ["dry_run", "topics", "events", "losses"], "properties": {
    "dry_run": {"const": true}, "topics": {"type": "integer"}, "events": {"type": "integer"},
    "not_counted": {"type": "array", "description": "Further effects, if there are any.", "items": {"type": "object", "properties": {"effect": {"type": "string"}, "detail": {"type": "string"}}}},
    "losses": {"type": "array", "description": "Of the first 100 topics.", "items": {"type": "object", "properties": {"topic": {"type": "string"}, "events": {"type": "integer"}, "of": {"type": "integer"}, "removed": {"type": "boolean"}}}}
  }},
  "Connections": {"type": "object", "required": ["connections", "total"], "properties": {
    "connections": {"type": "array", "items": {"$ref": "#/components/schemas/Connection"}}, "total": {"type": "integer"}, "next": {"type": "string"},
    "overhead": {"type": "integer", "description": "Those of `total` that have an `agent`, and neither events nor subscriptions. Absent if there are none."},
    "unreachable": {"type": "array", "description": "With `all`: the members that did not respond.", "items": {"type": "string"}}
  }},
  "Connection": {"type": "object", "required": ["id", "node", "protocol", "address", "principal", "since", "subscriptions"], "properties": {
    "id": {"type": "string"}, "node": {"type": "string"}, "protocol": {"enum": ["http", "websocket", "kafka"]}, "address": {"type": "string"}, "principal": {"type": ["string", "null"]}, "since": {"type": "string"},
    "events_in": {"type": "integer"}, "events_out": {"type": "integer"}, "bytes_in": {"type": "integer"}, "bytes_out": {"type": "integer"}, "queued_bytes": {"type": "integer"}, "behind": {"type": "integer"},
    "subscription_count": {"type": "integer"}, "cursor": {"type": "string"},
    "agent": {"type": "string", "description": "`console` or `member`, if the last request says that it is from one."},
    "subscriptions": {"type": "array", "description": "At most 64, the most behind first.", "items": {"type": "object", "properties": {"topics": {"type": "array", "items": {"type": "string"}}, "partition": {"type": "integer"}, "behind": {"type": "integer"}}}}
  }},
  "Revocation": {"type": "object", "required": ["subject", "issued_before", "until", "ban"], "properties": {
    "subject": {"type": "string"}, "issued_before": {"type": "string"}, "until": {"type": "string"}, "ban": {"type": "boolean"}, "banned_until": {"type": "string"},
    "warning": {"type": "string", "description": "In the response to PUT: the subject looks like the name of somebody else."}
  }},
  "Token": {"type": "object", "required": ["name", "allow", "created", "expires"], "properties": {
    "rate": {"type": "string"}, "byte_rate": {"type": "string"},
    "name": {"type": "string"}, "allow": {"type": "array", "items": {"type": "string"}}, "created": {"type": "string"}, "expires": {"type": ["string", "null"]}, "in_url": {"const": true}, "token": {"type": "string"}
  }}
}
})json"
