"""What is published and what is read, as values."""

import base64
from binascii import a2b_base64
from collections.abc import Mapping, Sequence
from dataclasses import MISSING, dataclass, field, fields
from datetime import datetime, timedelta
from typing import Any, TypeVar

from weir.traces import trace_of
from weir.values import Delay, Key, Moment, Name, from_json, key_of, timedelta_of

T = TypeVar("T")

JSON = "application/json"
TEXT = "text/plain"
BYTES = "application/octet-stream"

#: A header as Kafka's clients have them: a name, and a value or None.
RawHeader = tuple[bytes, bytes | None]


def filled(kind: type[T], values: dict[str, Any]) -> T:
    """Makes a frozen dataclass from all its fields. Its __init__ would take a slow detour for each."""
    made = object.__new__(kind)
    object.__setattr__(made, "__dict__", values)
    return made


def defaults_of(kind: type[Any]) -> dict[str, Any]:
    """For filled(): all fields of a dataclass, with None for those that have no constant default."""
    return {one.name: None if one.default is MISSING else one.default for one in fields(kind)}


def media_type(content_type: str) -> str:
    return content_type.split(";", 1)[0].strip().lower()


def is_json(content_type: str) -> bool:
    media = media_type(content_type)
    return media == JSON or media.endswith("+json")


@dataclass(frozen=True)
class OutgoingEvent:
    """An event for publish_all() that has more than data. Most fields are the arguments of Client.publish().

    Example::

        client.publish_all("orders/new", [weir.OutgoingEvent(order, id=order["id"]) for order in orders])
    """

    data: Any
    id: Name | None = None
    source: Name | None = None
    key: Name | None = None
    headers: Mapping[str, Name] | None = None
    content_type: str | None = None
    delay: Delay | None = None
    deliver_at: Moment | None = None
    tombstone: bool = False  #: the event deletes its key; `data` is None
    created: Moment | int | None = None  #: the producer's time, as Kafka's clients see it; an int is ms since 1970
    key_bytes: bytes | None = None  #: in place of `key`: any bytes, also none
    raw_headers: Sequence[RawHeader] | None = None  #: stored in this order, before `headers`
    replace: bool = False
    ttl: Delay | None = None
    last: bool = False


def tombstone_of(key: Key, event_id: Name | None, source: Name | None, *, last: bool = False) -> OutgoingEvent:
    given = key_of(key)
    if isinstance(given, bytes):
        return OutgoingEvent(None, event_id, source, tombstone=True, key_bytes=given, last=last)
    return OutgoingEvent(None, event_id, source, given, tombstone=True, last=last)


@dataclass(frozen=True)
class Published:
    """Where an event is stored. If it is a `duplicate`, that is the place of the original, or None for each part of it
    if retention has removed the original. An event that is `scheduled` has no place yet, and no `time`."""

    topic: str
    offset: int | None
    position: int | None
    cursor: str | None
    id: str
    time: datetime | None
    duplicate: bool
    deliver_at: datetime | None = None  #: when a scheduled event is due; for a duplicate, when the original is
    partition: int = 0  #: to which the offset belongs

    @property
    def scheduled(self) -> bool:
        """Whether the event is stored for delivery at `deliver_at`. Until then, Client.cancel() can cancel it."""
        return self.deliver_at is not None

    @classmethod
    def from_json(cls, result: Mapping[str, Any]) -> "Published":
        """Reads an element of `results` in the response of POST /v1/batch."""
        if "state" in result and result["state"] == "scheduled":
            deliver_at = datetime.fromisoformat(result["deliver_at"])
            return cls(result["topic"], None, None, None, result["id"], None, result["duplicate"], deliver_at)
        values = {
            "topic": result["topic"],
            "offset": result["offset"],
            "position": result["position"],
            "cursor": result["cursor"],
            "id": result["id"],
            "time": result["time"] and datetime.fromisoformat(result["time"]),
            "duplicate": result["duplicate"],
            "deliver_at": None,
            "partition": result.get("partition", 0),
        }
        return filled(cls, values)


@dataclass(frozen=True)
class BatchPart:
    """An event's place in the atomic batch that stored it. A reader does not get the batch's duplicates, or its events
    of other topics. So a batch also ends at an event of another or no batch, and when the reader has caught up."""

    id: str
    index: int  #: from 0
    size: int

    @property
    def remaining(self) -> int:
        """How many events of the batch follow at most."""
        return self.size - 1 - self.index


@dataclass(frozen=True)
class Event:
    """An event as it was stored. `raw` has the exact bytes that were published, `data` what they mean."""

    topic: str
    offset: int
    position: int
    cursor: str  #: everything up to and including this event; read on with from_="after:" + cursor
    id: str | None
    time: datetime
    raw: bytes
    content_type: str = BYTES
    source: str | None = None
    key: str | None = None
    headers: Mapping[str, str] = field(default_factory=dict)
    tombstone: bool = False  #: the event deletes its key, and `raw` is empty
    partition: int = 0  #: to which the offset belongs
    created: datetime | int | None = None  #: the producer's time; ms since 1970 if that is no time
    key_bytes: bytes | None = None  #: in place of `key`, if the key is empty or not UTF-8
    raw_headers: Sequence[RawHeader] | None = None  #: all headers, if `headers` cannot hold them
    last: bool = False  #: the event has closed its topic
    ttl: timedelta | None = None  #: its key is deleted after this time, unless a later event has that key
    batch: BatchPart | None = None  #: if it was stored atomically with others
    is_stale: bool = False  #: of get_key(): its member may lack a later event

    @property
    def data(self) -> Any:
        """Parsed JSON, text, or bytes, as `content_type` says."""
        # Not functools.cached_property: in Python 3.11 it takes a lock, which a fork could copy while it is held.
        if "_data" not in self.__dict__:
            self.__dict__["_data"] = self._decode()
        return self.__dict__["_data"]

    @property
    def trace(self) -> dict[str, str]:
        """Its W3C trace context, if any: an event that is published with `headers=event.trace` continues the trace."""
        return trace_of(self.headers)

    def copy(self) -> OutgoingEvent:
        """Returns an event for publish_all() with the same bytes, id, key, headers and marks."""
        return OutgoingEvent(
            None if self.tombstone else self.raw,
            self.id,
            self.source,
            self.key,
            None if self.raw_headers else self.headers,
            None if self.tombstone else self.content_type,
            tombstone=self.tombstone,
            created=self.created,
            key_bytes=self.key_bytes,
            raw_headers=self.raw_headers,
            ttl=self.ttl,
            last=self.last,
        )

    def _decode(self) -> Any:
        if self.content_type == JSON or is_json(self.content_type):
            return from_json(self.raw)
        if media_type(self.content_type).startswith("text/"):
            try:
                return self.raw.decode(charset(self.content_type))
            except (UnicodeDecodeError, LookupError):
                return self.raw
        return self.raw

    @classmethod
    def from_json(cls, line: Mapping[str, Any]) -> "Event":
        """Reads an event that was asked for with data=base64."""
        values = {
            **EVENT_DEFAULTS,
            "topic": line["topic"],
            "offset": line["offset"],
            "position": line["position"],
            "cursor": line.get("cursor", ""),
            "id": line["id"],
            "time": datetime.fromisoformat(line["time"]),
            "raw": a2b_base64(line["data_base64"]),
            "headers": {},
        }
        for name in ("content_type", "source", "key", "headers", "tombstone", "partition", "last"):
            if name in line:
                values[name] = line[name]
        if ttl := line.get("ttl"):
            values["ttl"] = timedelta_of(ttl)
        if batch := line.get("batch"):
            values["batch"] = BatchPart(batch["id"], batch["index"], batch["size"])
        if created := line.get("created"):
            values["created"] = datetime.fromisoformat(created) if "T" in created else int(created)
        if "key_base64" in line:
            values["key_bytes"] = base64.b64decode(line["key_base64"])
        if raw := line.get("raw_headers"):
            values["raw_headers"] = [(bytes_in(one, "name") or b"", bytes_in(one, "value")) for one in raw]
        return filled(cls, values)


EVENT_DEFAULTS = defaults_of(Event)


def bytes_in(header: Mapping[str, Any], name: str) -> bytes | None:
    if f"{name}_base64" in header:
        return base64.b64decode(header[f"{name}_base64"])
    return None if header[name] is None else str(header[name]).encode()


def charset(content_type: str) -> str:
    for parameter in content_type.split(";")[1:]:
        name, _, value = parameter.partition("=")
        if name.strip().lower() == "charset":
            return value.strip(" \"'")
    return "utf-8"


@dataclass(frozen=True)
class Gap:
    """Events were removed before they were read. `missing` names them: a topic and its offsets `from` and `to`, or
    `from_position` and `to_position`."""

    missing: Mapping[str, Any]
    cursor: str = ""  #: where a subscription resumes
    cause: str = "unknown"  #: or "retention", "compaction", "deleted", "expired", or "removals": notices are missing
    detail: str = ""  #: all of it in a sentence

    @classmethod
    def from_json(cls, gap: Mapping[str, Any], missing: Mapping[str, Any], cursor: str = "") -> "Gap":
        """Reads the gap of a stream or a claim."""
        known = cls({name: value for name, value in missing.items() if name not in ("cause", "detail")})
        detail = gap.get("detail") or f"{known} were removed by retention or with their topic"
        return cls(known.missing, cursor, gap.get("cause", "unknown"), detail)

    @property
    def missed(self) -> int | None:
        """How many events are missing; None if only their positions are known, which other topics share."""
        return self.missing["to"] - self.missing["from"] + 1 if "to" in self.missing else None

    def __str__(self) -> str:
        if "to" in self.missing:
            partition = f" partition {self.missing['partition']}" if "partition" in self.missing else ""
            return f"{self.missing['topic']}{partition} offsets {self.missing['from']}-{self.missing['to']}"
        return f"positions {self.missing.get('from_position')}-{self.missing.get('to_position')}"


@dataclass(frozen=True)
class Removed:
    """The only topic of a subscription was removed, or with `removals` any of its topics. The subscription continues:
    if the name is used again, its events follow, and their offsets may begin at 0."""

    topic: str
    cause: str  #: "deleted" or "expired"
    cursor: str = field(default="", compare=False)


@dataclass(frozen=True)
class Retracted:
    """These events were removed. The notice may come twice, or name events that were never delivered."""

    topic: str
    offsets: Sequence[int]
    positions: Sequence[int]
    partition: int = 0
    cursor: str = ""


@dataclass(frozen=True)
class CaughtUp:
    """Everything stored so far has been delivered."""

    cursor: str
    is_stale: bool = False  #: only what its member has, which may lack events


@dataclass(frozen=True)
class Lost:
    """The connection was lost. The subscription looks for another server by itself."""

    why: str


@dataclass(frozen=True)
class Resumed:
    """The subscription is connected again and continues after `cursor`."""

    cursor: str
    server: str


Notice = Event | Gap | Removed | Retracted | CaughtUp | Lost | Resumed
