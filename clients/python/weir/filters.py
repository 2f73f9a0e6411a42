"""Which events a read or a subscription asks for. The broker filters."""

import enum
from collections.abc import Iterable, Mapping

from weir.values import Name, name_text

#: One value, or several of which an event must have one.
OneOf = Name | Iterable[Name]


def filter_query(key: OneOf | None, headers: Mapping[str, OneOf] | None) -> list[tuple[str, str]]:
    """Returns the parameters `key` and `header`. The key "" is no filter, unless it is in a list."""
    query = [] if key is None or key == "" else [("key", text) for text in terms_of(key, "key")]
    for given, values in headers.items() if isinstance(headers, Mapping) else headers or ():
        name = name_text(given, "a header's name")
        if ":" in name:  # the broker would take the rest of the name for a part of the value
            raise ValueError(f"{name!r} is not a header name")
        query += [("header", f"{name}:{text}") for text in terms_of(values, f"headers[{name!r}]")]
    return query


def terms_of(given: object, argument: str) -> list[str]:
    if isinstance(given, (str, bytes, enum.Enum)) or not isinstance(given, Iterable):
        return [name_text(given, argument)]
    terms = [name_text(one, f"each of {argument}") for one in given]
    if not terms:  # without a parameter, all events would pass
        raise ValueError(f"{argument} must have at least one value")
    return terms
