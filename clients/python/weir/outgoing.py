"""Events on their way to the broker. They are encoded when they are handed over, so later changes do not reach them."""

import base64
import copy
import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from weir.arguments import Parameters
from weir.errors import WeirError
from weir.event_ids import new_id
from weir.events import BYTES, JSON, TEXT, OutgoingEvent, charset, is_json, media_type
from weir.traces import with_active_trace
from weir.values import delay_text, moment_text, name_text, quoted, text_bytes, to_json

# The limits of docs/api/limits.md. A broker's settings can lower them, but not raise them.
EVENT_BYTES_MAX = 1024 * 1024
BATCH_BYTES_MAX = 8 * 1024 * 1024
BATCH_EVENTS_MAX = 65_536

ascii_json = json.JSONEncoder(check_circular=False, separators=(",", ":")).encode
# Shared, as an empty set for each queued call would be work for the garbage collector.
NO_TOPICS: frozenset[str] = frozenset()
EVENT_FIELDS = Parameters(OutgoingEvent)


def encode(data: Any, content_type: str | None) -> tuple[bytes, str]:
    """Returns the bytes of a payload and their type. Bytes and text stay as they are; anything else becomes JSON."""
    if isinstance(data, (bytes, bytearray, memoryview)):
        return bytes(data), content_type or BYTES
    if isinstance(data, str):
        content_type = content_type or TEXT
        return text_bytes(data, "utf-8" if is_json(content_type) else charset(content_type), "data"), content_type
    if isinstance(data, OutgoingEvent):
        raise TypeError("only publish_all() takes an OutgoingEvent; pass its data, id and key to publish()")
    if content_type and not is_json(content_type):
        raise ValueError(f"{type(data).__name__} is sent as JSON, not as {content_type}; give text or bytes for that")
    return to_json(data), content_type or JSON


@dataclass(slots=True)
class Encoded:
    topic: str
    id: str
    is_id_generated: bool
    size: int  #: of the payload
    json: bytes  #: an element of `publish` in POST /v1/batch
    key: object = None  #: as it was given


def encode_event(topic: str, event: OutgoingEvent) -> Encoded:
    if event.tombstone and event.data not in (None, b""):
        raise ValueError("a tombstone has no data; pass None")
    payload, content_type = (b"", "") if event.tombstone else encode(event.data, event.content_type)
    if len(payload) > EVENT_BYTES_MAX:
        raise too_large(f"the payload has {len(payload)} bytes, and an event holds at most {EVENT_BYTES_MAX}")
    event_id = new_id() if event.id is None else name_text(event.id, "id")
    if not event_id:
        raise ValueError("id is empty; leave it out to have one generated")
    head = f'"topic":{ascii_json(topic)},"id":{ascii_json(event_id)}'
    for name, value in (("source", event.source), ("key", event.key)):
        if value is not None and (text := name_text(value, name)):
            head += f',"{name}":{ascii_json(text)}'
    if headers := headers_of(event):
        head += f',"headers":{ascii_json(headers)}'
    head += schedule_member(event) + mark_members(event) + record_members(event)
    key = event.key_bytes or event.key
    if event.tombstone:
        return Encoded(topic, event_id, event.id is None, 0, b'{%b,"tombstone":true}' % head.encode(), key)
    head += f',"content_type":{ascii_json(content_type)}'
    is_own_json = not isinstance(event.data, (str, bytes, bytearray, memoryview))
    data = b'"data":' + payload if is_own_json else payload_member(payload, content_type)
    return Encoded(topic, event_id, event.id is None, len(payload), b"{%b,%b}" % (head.encode(), data), key)


def headers_of(event: OutgoingEvent) -> dict[str, str]:
    headers = {}
    if event.headers is not None:
        for name, value in dict(event.headers).items():
            headers[name_text(name, "a header's name")] = name_text(value, f"headers[{name!r}]")
    # Raw headers are those of a record that is copied as it is.
    return headers if event.raw_headers else with_active_trace(headers)


def schedule_member(event: OutgoingEvent) -> str:
    """Returns the member that delays the event, after a comma; nothing for an ordinary event."""
    if event.deliver_at is None:
        return "" if event.delay is None else f',"delay":"{delay_text(event.delay)}"'
    if event.delay is not None:
        raise ValueError("an event takes delay or deliver_at, not both")
    return f',"deliver_at":{ascii_json(moment_text(event.deliver_at))}'


def mark_members(event: OutgoingEvent) -> str:
    """Returns `replace`, `ttl` and `last`, each after a comma. The broker checks that they fit the event."""
    members = ',"replace":true' if event.replace else ""
    if event.ttl is not None:
        members += f',"ttl":"{delay_text(event.ttl, "ttl")}"'
    return members + ',"last":true' if event.last else members


def record_members(event: OutgoingEvent) -> str:
    """Returns the members that only a Kafka record needs, each after a comma."""
    members = ""
    if isinstance(event.created, int):
        members += f',"created":"{event.created:d}"'
    elif isinstance(event.created, datetime) and event.created.utcoffset() is not None:
        members += f',"created":"{event.created.astimezone(UTC).isoformat()}"'
    elif isinstance(event.created, str):
        members += f',"created":{ascii_json(event.created)}'
    elif event.created is not None:
        raise TypeError("created must be a datetime with a time zone, RFC 3339 text, or ms since 1970")
    if event.key_bytes is not None:
        members += f',"key_base64":"{base64_text(event.key_bytes)}"'
    if event.raw_headers:
        members += f',"raw_headers":{ascii_json([raw_header(*header) for header in event.raw_headers])}'
    return members


def raw_header(name: bytes, value: bytes | None) -> Mapping[str, str | None]:
    if value is None:
        return {"name_base64": base64_text(name), "value": None}
    return {"name_base64": base64_text(name), "value_base64": base64_text(value)}


def base64_text(data: bytes) -> str:
    return base64.b64encode(data).decode()


def payload_member(payload: bytes, content_type: str) -> bytes:
    """Returns the shorter of the two forms, if both keep every byte."""
    in_base64 = b'"data_base64":"%b"' % base64.b64encode(payload)
    try:
        text = payload.decode()
        if is_json(content_type):
            json.loads(text, parse_constant=int)  # int() refuses NaN and Infinity
            return b'"data":' + payload if payload == payload.strip() else in_base64
    except (ValueError, RecursionError):
        return in_base64  # if it claims to be JSON, the broker says what is wrong with it
    if "json" in media_type(content_type):
        return in_base64  # a broker that takes this type for JSON would store the quotes
    return min(b'"data":' + quoted(text).encode(), in_base64, key=len)


class Outgoing:
    """The events of one atomic request, within the limits of a batch."""

    __slots__ = ("events", "size", "encoded_size", "expect", "closes")

    def __init__(self) -> None:
        self.events: list[Encoded] = []
        self.size = 0  #: of all payloads
        self.encoded_size = 0  #: of the events in the body
        self.expect: dict[str, tuple[int, int | None]] = {}  #: the next offset, and its partition
        self.closes = NO_TOPICS  #: the topics whose last event is among them

    @classmethod
    def one(cls, topic: str, event: OutgoingEvent, expect: int | None, partition: int | None = None) -> "Outgoing":
        outgoing = cls()
        outgoing.add(topic, event)
        if expect is not None:
            outgoing.expect[topic] = expect, partition
        elif partition is not None:
            raise ValueError("partition goes with expect; an event's own partition follows from its key")
        return outgoing

    @classmethod
    def all(cls, topic: str, events: Iterable[Any]) -> "Outgoing":
        if isinstance(events, (bytearray, memoryview, Mapping)):
            raise TypeError("publish_all() takes a list of events; publish() stores one")
        outgoing = cls()
        for index, event in enumerate(events):
            try:
                if isinstance(event, OutgoingEvent):
                    EVENT_FIELDS.check((), vars(event))
                outgoing.add(topic, event if isinstance(event, OutgoingEvent) else OutgoingEvent(event))
            except (TypeError, ValueError, WeirError) as error:
                error.add_note(f"This is the event at index {index}. Nothing was stored.")
                raise
        return outgoing

    def add(self, topic: str, event: OutgoingEvent) -> None:
        """Encodes an event and adds it. After an exception, nothing has changed."""
        encoded = encode_event(topic, event)
        if len(self.events) == BATCH_EVENTS_MAX:
            raise too_large(f"a batch holds at most {BATCH_EVENTS_MAX} events")
        if self.size + encoded.size > BATCH_BYTES_MAX:
            raise too_large(f"the payloads of a batch have at most {BATCH_BYTES_MAX} bytes together")
        self.events.append(encoded)
        self.size += encoded.size
        self.encoded_size += len(encoded.json)
        if event.last:
            self.closes |= {topic}

    def extend(self, other: "Outgoing") -> None:
        self.events += other.events
        self.size += other.size
        self.encoded_size += other.encoded_size
        self.expect |= other.expect
        if other.closes:
            self.closes |= other.closes

    def body(self, commit: Mapping[str, str] | None) -> bytes:
        members = [b'"publish":[%b]' % b",".join(event.json for event in self.events)]
        if commit:
            members.append(b'"commit":' + json.dumps(commit).encode())
        if self.expect:
            expect = {
                topic: {"next": offset} | ({} if partition is None else {"partition": partition})
                for topic, (offset, partition) in self.expect.items()
            }
            members.append(b'"expect":' + json.dumps(expect).encode())
        return b"{%b}" % b",".join(members)

    def is_named_by(self, response: Any) -> bool:
        """Whether a response of POST /v1/batch is about these events. A refusal does not name its event."""
        results = response["results"]
        return len(results) == len(self.events) and all(
            "problem" in result or (result["topic"], result["id"]) == (event.topic, event.id)
            for result, event in zip(results, self.events)
        )

    def own_error(self, error: WeirError) -> WeirError:
        """Returns a copy of the error of a request with these events, with what it means for them."""
        own = copy.copy(error)
        own.__cause__ = error.__cause__
        # The caller can repeat the ids that it gave, not those that were made here.
        if error.code == "outcome-unknown" and any(event.is_id_generated for event in self.events):
            own.safe_to_retry = False
        if error.status == 413 and (size := len(self.body(None))) > BATCH_BYTES_MAX:
            own.detail += (
                f"; the payloads have {self.size} bytes, but with ids, headers and base64 for binary data the"
                f" request has {size}"
            )
        return own


def too_large(detail: str) -> WeirError:
    return WeirError("too-large", f"{detail}; nothing was sent", status=413)
