R"json({
  "Problem": {"type": "object", "required": ["type", "title", "status", "detail"], "properties": {
    "type": {"type": "string", "examples": ["urn:weir:problem:not-found"]},
    "title": {"type": "string"}, "status": {"type": "integer"}, "detail": {"type": "string"},
    "safe_to_retry": {"type": "boolean", "description": "Whether the same request can be sent again."},
    "retry_after_ms": {"type": "integer"},
    "reason": {"type": "string", "description": "Tells errors of one type apart.", "examples": ["burst-exceeded", "dedup-off", "invalid-value", "missing-value", "repeated-name", "latest-of-key", "needs-http-1.1", "needs-partition", "stale", "unknown-route", "unknown-op", "unknown-parameter", "unknown-member"]},
    "name": {"type": "string", "description": "The parameter or member that `reason` is about."},
    "control": {"const": "problem", "description": "In the last line of a stream."},
    "error": {"type": "string", "description": "401 and 403: the error code of RFC 6750, as in `WWW-Authenticate`."},
    "line": {"type": "integer", "description": "The line or array element that was refused, from 1."},
    "event": {"type": "integer", "description": "The element of `publish` that was refused, from 0."},
    "offset": {"type": "integer", "description": "`id-reuse`: the event that has the id."},
    "next": {"type": ["integer", "null"], "description": "`expectation-failed`: the topic's next offset."},
    "removed": {"type": "integer", "description": "How many topics a failed removal by pattern is known to have removed."},
    "key": {"type": "string", "description": "`latest-of-key`: the key, with its `topic`."}, "key_base64": {"$ref": "#/components/schemas/KeyBytes"},
    "burst": {"type": "integer", "description": "`burst-exceeded`: the most events that a request of this token may have."},
    "share_bytes": {"type": "integer", "description": "`quota`: how much this client may have in flight."},
    "earliest": {"type": ["string", "null"], "description": "`epoch-changed`: the cursor before the first event."},
    "cursor": {"type": "string", "description": "`gap`: the cursor that continues behind it."},
    "first": {"type": "integer", "description": "`gap`: the first offset that is left."},
    "missing": {"$ref": "#/components/schemas/Missing"}, "topic": {"type": "string"}, "partition": {"$ref": "#/components/schemas/Partition"}, "cause": {"$ref": "#/components/schemas/GapCause"}
  }},
  "Partition": {"type": "integer", "minimum": 0, "maximum": 999, "description": "The partition to which the offset belongs. Requests need it, and responses have it, if the topic has several."},
  "Created": {"type": ["string", "integer", "null"], "description": "The producer's time, as Kafka's clients set it. Milliseconds since 1970 where it is no time of the years 1970 to 9999."},
  "KeyBytes": {"type": ["string", "null"], "description": "In place of `key`, if the key is empty or not UTF-8."},
  "RawHeaders": {"type": ["array", "null"], "description": "All headers in their order, if `headers` cannot hold them.", "items": {"type": "object", "properties": {
    "name": {"type": "string"}, "name_base64": {"type": "string"}, "value": {"type": ["string", "null"]}, "value_base64": {"type": "string"}
  }}},
  "GapCause": {"enum": ["removals", "retention", "deleted", "compaction", "expired", "unknown"]},
  "Missing": {"type": "object", "description": "Offsets of one topic, or positions.", "properties": {
    "topic": {"type": "string"}, "partition": {"$ref": "#/components/schemas/Partition"}, "from": {"type": "integer"}, "to": {"type": "integer"}, "from_position": {"type": "integer"}, "to_position": {"type": "integer"}
  }},
  "Control": {"type": "object", "description": "A line between the events of a stream.", "required": ["control"], "properties": {
    "control": {"enum": ["caught-up", "gap", "goaway", "finished", "removed", "retracted"]}, "cursor": {"type": ["string", "null"]},
    "offsets": {"type": "array", "items": {"type": "integer"}}, "positions": {"type": "array", "items": {"type": "integer"}},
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
    "content_type": {"type": ["string", "null"]}, "data": {}, "data_base64": {"type": ["string", "null"], "description": "`null` is an empty payload."},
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
    "partition": {"$ref": "#/components/schemas/Partition"}, "next": {"type": ["integer", "null"]}, "cursor": {"type": ["string", "null"]}, "up_to_date": {"type": "boolean"},
    "stale": {"const": true, "description": "With `consistency=stale`: this node may lack acknowledged events."}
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
    "known": {"type": "array", "items": {"type": "object", "required": ["index", "event"], "properties": {
      "index": {"type": "integer"}, "event": {"enum": ["stored", "gone", "outlived", "repeated"]}, "position": {"type": "integer"}, "created": {"type": "string"}, "weir-mirrored-from": {"type": "string"}
    }}},
    "scheduled": {"type": "integer", "description": "New delayed events, if any. They are not counted in `stored`."},
    "stored": {"type": "integer"}, "duplicates": {"type": "integer"}, "refused": {"type": "integer"}, "cursor": {"type": ["string", "null"]}
  }},
  "RefusedEvent": {"type": "object", "description": "Only with `atomic=false`.", "required": ["problem"], "properties": {"problem": {"$ref": "#/components/schemas/Problem"}}},
  "FoundId": {"type": "object", "required": ["topic", "state", "id"], "properties": {
    "topic": {"type": "string"}, "state": {"enum": ["published", "claimed", "released", "scheduled", "cancelled", "replaced"]}, "id": {"type": "string"}, "source": {"type": "string"},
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
    "usage": {"type": "array", "items": {"type": "object", "required": ["tenant", "bytes", "topics"], "properties": {"tenant": {"type": ["string", "null"]}, "bytes": {"type": "integer"}, "topics": {"type": "integer"},
      "quota": {"$ref": "#/components/schemas/Quota", "description": "The tenant's own quota, if one replaces the pattern's."}}}}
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
    "assuming": {"type": "object", "writeOnly": true, "description": "Only in a dry run: the settings of patterns, which it takes as set."},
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
    "topic": {"type": "string"}, "partition": {"const": 0, "description": "If there are several: that of the two offsets."}, "first_offset": {"type": "integer"}, "next_offset": {"type": "integer"}, "events": {"type": "integer"},
    "closed": {"const": true}, "delayed": {"type": "integer", "description": "How many delayed events wait, if any."},
    "kafka_name": {"type": ["string", "null"], "description": "`null`: Kafka cannot spell the name."},
    "published": {"type": "integer", "description": "With several partitions: the sum of their next offsets."},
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
  "Capacity": {"type": "array", "description": "What the change would take of tables that have a limit, if anything.", "items": {"type": "object", "required": ["of", "needs", "used", "limit"], "properties": {
    "of": {"type": "string"}, "needs": {"type": "integer"}, "used": {"type": "integer"}, "limit": {"type": "integer"}
  }}},
  "Foreseen": {"type": "object", "required": ["dry_run", "before", "after"], "properties": {
    "dry_run": {"const": true}, "before": {"type": ["object", "null"], "description": "The settings now."}, "after": {"type": "object"},
    "capacity": {"$ref": "#/components/schemas/Capacity"},
    "passes": {"type": "object", "description": "Of a group: the `topic` and `offset` of an event that the added topics have before its place."},
    "drops": {"type": "object", "description": "Of a group: the same of an unfinished event that it would no longer read."}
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
    "patterns": {"type": "array", "items": {"type": "string"}, "description": "What the group reads, unless the claim has named that."},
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
    "phase": {"type": "string", "description": "With `all=true`: the member's own `phase`, such as `draining`."},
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
    "bucket_by": {"type": "string", "format": "date-time", "description": "With a bucket: when no current object of this cluster will have any of it, if the bucket works until then."},
    "bucket_keeps": {"type": "array", "items": {"enum": ["versions", "earlier-clusters"]}, "description": "Where it stays until somebody deletes it: in old versions of objects, or below the ids of the clusters that this one was restored or recovered from."},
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
    "before": {"type": ["object", "null"], "description": "Of a change: the settings now."}, "after": {"type": "object"},
    "capacity": {"$ref": "#/components/schemas/Capacity"},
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
    "warning": {"type": "string", "description": "In the response to PUT: a stored token has the same name, and stays valid."}
  }},
  "Token": {"type": "object", "required": ["name", "allow", "created", "expires"], "properties": {
    "rate": {"type": "string"}, "byte_rate": {"type": "string"},
    "name": {"type": "string"}, "allow": {"type": "array", "items": {"type": "string"}}, "created": {"type": "string"}, "expires": {"type": ["string", "null"]}, "in_url": {"const": true}, "token": {"type": "string"}
  }}
})json"
