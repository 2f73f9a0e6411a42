"""Python values as the broker takes them: converted without loss, or refused with the path of the value."""

import dataclasses
import enum
import json
import math
import re
import uuid
from collections.abc import Iterable, Mapping
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Any

#: An id, a source, a key or the value of a header. Numbers and UUIDs are stored as their text.
Name = str | int | uuid.UUID
#: Bytes stand for a key that is not UTF-8.
Key = Name | bytes
#: Where to start reading: "earliest", "latest", "state", a cursor, an offset, a point in time, or a time ago.
Start = str | int | datetime | date | timedelta
#: How long an event waits before it is delivered, or its key lives: seconds, or a timedelta.
Delay = float | timedelta
#: When an event is delivered: an aware datetime, or RFC 3339 text.
Moment = datetime | str

UNITS_MS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}
DURATION = re.compile(r"(\d+)(ms|s|m|h|d)")

quoted = json.JSONEncoder(ensure_ascii=False).encode
# Several times as fast as json_text(), with the same result for the values that it takes.
plain_json = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode
leading_json = json.JSONDecoder().raw_decode
# A key that may not have been a string. plain_json() does not notice if another key has the same text.
CONVERTED_KEY = re.compile(r'"(?:[-0-9][-+.e0-9]*|true|false|null)":')


class Unfit(Exception):
    """A value that JSON cannot hold. `steps` leads from it up to the payload."""

    def __init__(self, kind: type[Exception], why: str) -> None:
        super().__init__(why)
        self.kind = kind
        self.steps: list[str] = []


def to_json(data: Any) -> bytes:
    """Returns compact JSON. Raises TypeError or ValueError with a path such as data['items'][2]."""
    try:
        text = plain_json(data)
        if not CONVERTED_KEY.search(text):
            return text.encode()
    except (TypeError, ValueError, RecursionError):
        pass  # json_text() converts more types, and says where a value is unfit
    try:
        return json_text(data, set()).encode()
    except Unfit as unfit:
        raise unfit.kind(f"data{''.join(reversed(unfit.steps))} {unfit}") from None
    except RecursionError:
        raise ValueError("data is nested too deeply") from None


def from_json(raw: bytes) -> Any:
    """As json.loads(), which spends more time on guessing the encoding and on blanks than on a small value."""
    try:
        text = raw.decode()
        value, end = leading_json(text)
        if end == len(text):
            return value
    except ValueError:
        pass
    return json.loads(raw)


def json_text(value: Any, parents: set[int]) -> str:
    if isinstance(value, str):
        return json_string(value)
    if value is None or isinstance(value, (int, float, Decimal)):
        return json_scalar(value)
    if isinstance(value, enum.Enum):
        return json_text(value.value, parents)
    if isinstance(value, uuid.UUID):
        return f'"{value}"'
    if isinstance(value, (date, time)):
        return json_string(value.isoformat())
    if id(value) in parents:
        raise Unfit(ValueError, "contains itself")
    parents.add(id(value))
    text = json_container(value, parents)
    parents.remove(id(value))
    return text


def json_string(value: str) -> str:
    if not value.isascii():
        try:
            value.encode()
        except UnicodeEncodeError:
            raise Unfit(ValueError, "has a lone surrogate, which UTF-8 cannot encode") from None
    return quoted(value)


def json_scalar(value: int | float | Decimal | None) -> str:
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int):
        return int.__repr__(value)
    if isinstance(value, float) and math.isfinite(value):
        return float.__repr__(value)
    if isinstance(value, Decimal) and value.is_finite():
        return str(value)
    raise Unfit(ValueError, f"is {value}, which JSON cannot express")


def json_container(value: Any, parents: set[int]) -> str:
    if isinstance(value, (list, tuple)):
        return f"[{','.join([json_part(part, parents, '[{}]', index) for index, part in enumerate(value)])}]"
    if isinstance(value, Mapping):
        return json_object(value.items(), parents, "[{!r}]")
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        fields = [(field.name, getattr(value, field.name)) for field in dataclasses.fields(value)]
        return json_object(fields, parents, ".{}")
    raise Unfit(TypeError, f"is of type {type(value).__name__}, which JSON cannot express")


def json_object(items: Iterable[tuple[Any, Any]], parents: set[int], step: str) -> str:
    members: dict[str, str] = {}
    for key, value in items:
        name = json_part(key, parents, step, key)
        if name[0] in "[{":
            raise Unfit(TypeError, f"has a key of type {type(key).__name__}, which JSON cannot express")
        name = name if name[0] == '"' else f'"{name}"'
        if name in members:
            raise Unfit(ValueError, f"has two keys that both become {name}")
        members[name] = f"{name}:{json_part(value, parents, step, key)}"
    return f"{{{','.join(members.values())}}}"


def json_part(value: Any, parents: set[int], step: str, key: object) -> str:
    try:
        return json_text(value, parents)
    except Unfit as unfit:
        unfit.steps.append(step.format(key))
        raise


def name_text(value: object, argument: str) -> str:
    """Returns the text of a Name. `argument` names it in errors."""
    if type(value) is str and value.isascii():
        return value
    if isinstance(value, enum.Enum):
        value = value.value
    if isinstance(value, bool) or not isinstance(value, (str, int, uuid.UUID)):
        raise TypeError(f"{argument} must be a str, an int or a UUID, not {type(value).__name__}")
    text = value if isinstance(value, str) else str(value)
    text_bytes(text, "utf-8", argument)
    return text


def key_of(key: object, argument: str = "key") -> str | bytes:
    """Returns a Key as text, or as bytes if it is not UTF-8."""
    if not isinstance(key, (bytes, bytearray, memoryview)):
        return name_text(key, argument)
    try:
        return bytes(key).decode()
    except UnicodeDecodeError:
        return bytes(key)


def text_bytes(text: str, charset: str, argument: str) -> bytes:
    try:
        return text.encode(charset)
    except UnicodeEncodeError as error:
        raise ValueError(f"{argument} has {text[error.start]!r}, which {charset} cannot encode") from None
    except LookupError:
        raise ValueError(f"the charset {charset!r} is unknown; pass {argument} as bytes") from None


def start_text(start: Start) -> str:
    """Returns a Start as the API takes it. A naive datetime is local time, as everywhere in Python."""
    if isinstance(start, datetime):
        return start.astimezone(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    if isinstance(start, timedelta):
        if start < timedelta():
            raise ValueError("a timedelta means that long ago, so it cannot be negative")
        return duration(start.total_seconds())
    return str(start)


def duration(seconds: float) -> str:
    return f"{round(seconds * 1000)}ms"


def timedelta_of(text: str) -> timedelta:
    """Reads a duration that a broker has written, such as 1m30s."""
    return timedelta(milliseconds=sum(int(count) * UNITS_MS[unit] for count, unit in DURATION.findall(text)))


def delay_text(delay: Delay, argument: str = "delay") -> str:
    """Rounds up to the broker's milliseconds, so that no event is early."""
    seconds = delay.total_seconds() if isinstance(delay, timedelta) else delay
    if not 0 <= seconds <= timedelta.max.total_seconds():
        raise ValueError(f"{argument} must be between 0 seconds and 366 days, not {delay}")
    return f"{math.ceil(round(seconds * 1000, 3))}ms"


def moment_text(moment: Moment) -> str:
    """Rounds up as delay_text() does. The broker checks text."""
    if isinstance(moment, str):
        return moment
    if moment.utcoffset() is None:
        raise ValueError("deliver_at has no time zone; give it one, or call its astimezone() for local time")
    try:
        return start_text(moment.astimezone(UTC) + timedelta(microseconds=999))
    except OverflowError:
        raise ValueError(f"deliver_at is out of range: {moment}") from None
