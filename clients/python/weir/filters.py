"""Which events a read, a subscription or a removal selects, and how current a read is. The broker filters."""

import enum
from collections.abc import Callable, Iterable, Mapping
from typing import TypeVar

from weir.named_group import whole_number
from weir.values import Key, Name, key_of, name_text

T = TypeVar("T")

#: One value, or several of which an event must have one.
OneOf = Name | Iterable[Name]
OneOfKeys = Key | Iterable[Key]
Terms = list[tuple[str, str | bytes]]


def filter_query(key: OneOfKeys | None, headers: Mapping[str, OneOf] | None, source: OneOf | None = None) -> Terms:
    """Returns the parameters `key`, `source` and `header`. The key "" is no filter, unless it is in a list."""
    query: Terms = [] if key is None or key == "" else [("key", one) for one in terms_of(key, "key", key_of)]
    if source is not None:
        query += [("source", text) for text in terms_of(source, "source", name_text)]
    for given, values in headers.items() if isinstance(headers, Mapping) else headers or ():
        name = name_text(given, "a header's name")
        if ":" in name:  # the broker would take the rest of the name for a part of the value
            raise ValueError(f"{name!r} is not a header name")
        query += [("header", f"{name}:{text}") for text in terms_of(values, f"headers[{name!r}]", name_text)]
    return query


def terms_of(given: object, argument: str, convert: Callable[[object, str], T]) -> list[T]:
    if isinstance(given, (str, bytes, bytearray, memoryview, enum.Enum)) or not isinstance(given, Iterable):
        return [convert(given, argument)]
    terms = [convert(one, f"each of {argument}") for one in given]
    if not terms:  # without a parameter, all events would pass
        raise ValueError(f"{argument} must have at least one value")
    return terms


def consistency_query(min_position: int | None, *, linear: bool, stale: bool) -> Terms:
    if linear and stale:
        raise ValueError("a read is linear or stale, not both")
    query: Terms = [("consistency", "stale" if stale else "linear")]  # the default is named, because 0.5.0 has another
    if min_position is not None:
        query.append(("min_position", str(whole_number(min_position, "min_position", 0))))
    return query
