"""The one place that checks the types of a call's arguments: against its annotations, before anything is sent. Python
itself refuses the names that a call does not have."""

import enum
import functools
import inspect
import numbers
import types
import typing
import uuid
from collections.abc import Callable, Coroutine, Iterable, Mapping
from datetime import timedelta
from typing import Any, Literal, TypeVar, cast

F = TypeVar("F", bound=Callable[..., Any])

# A program calls a function with few combinations of types. Each is checked once, as that costs a third of a publish.
SHAPES_MAX = 256
# What passes for a class beside its instances.
ALSO: Mapping[object, tuple[type, ...]] = {
    Any: (object,),
    Literal: (str,),
    bool: (int, type(None)),  # as rows of SQLite and the options of argparse have it
    int: (numbers.Integral,),
    float: (int, numbers.Real),
    uuid.UUID: (enum.Enum,),
    Mapping: (Iterable,),  # pairs
    bytes: (bytearray, memoryview),
}
# Each is an instance of a class, such as int or Iterable, that does not mean it.
ONLY_BY_NAME = (bool, str, bytes)
WORDS: Mapping[object, str] = {bool: "True or False", type(None): "None", Literal: "a str", Callable: "a function"}
# For the parameters whose wrong type has a likely cause.
ADVICE = {
    "handler": "; run() takes the handler first, a function of a claim and a batch, and then the topics",
    "events": "; publish_all() takes a list of events, and publish() stores one",
    "stop": "; pass an Event of threading or asyncio",
}


class Kind:
    """The values that an annotation admits. It does not look into containers."""

    def __init__(self, annotation: Any) -> None:
        is_union = typing.get_origin(annotation) in (typing.Union, types.UnionType)
        options = typing.get_args(annotation) if is_union else (annotation,)
        self._named = [typing.get_origin(one) or one for one in options]
        classes = [one for one in self._named if one not in (Any, Literal)]
        self._classes = (*classes, *(other for one in self._named for other in ALSO.get(one, ())))
        self._is_any = object in self._classes

    def check(self, name: str, value: object) -> None:
        if self._is_any or type(value) in self._classes:
            return
        is_excluded = any(isinstance(value, one) and one not in self._classes for one in ONLY_BY_NAME)
        if is_excluded or not isinstance(value, self._classes):
            raise TypeError(f"{name} must be {self._text()}, not {type(value).__name__}{ADVICE.get(name, '')}")

    def _text(self) -> str:
        if self._named[:2] == [float, timedelta]:
            return "seconds or a timedelta"
        return " or ".join(dict.fromkeys(WORDS.get(one) or with_article(one.__name__) for one in self._named))


def with_article(name: str) -> str:
    return f"an {name}" if name[0] in "aeioAEIO" else f"a {name}"


class Parameters:
    """The kinds of a function's parameters."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self._by_place: list[tuple[str, Kind]] = []
        self._by_name: dict[str, Kind] = {}
        self._rest: list[tuple[str, Kind]] = []  # *topics
        self._passed: set[tuple[object, ...]] = set()
        for name, parameter in inspect.signature(function).parameters.items():
            kind = Kind(Any if name == "self" else parameter.annotation)
            if parameter.kind is parameter.VAR_POSITIONAL:
                self._rest.append((f"each of the {name}", kind))
                continue
            self._by_name[name] = kind
            if parameter.kind is not parameter.KEYWORD_ONLY:
                self._by_place.append((name, kind))

    def check(self, placed: tuple[object, ...], named: Mapping[str, object]) -> None:
        shape = (*map(type, placed), *named, *map(type, named.values()))
        if shape in self._passed:
            return
        for (name, kind), value in zip(self._by_place + self._rest * len(placed), placed):
            kind.check(name, value)
        for name, value in named.items():
            if name in self._by_name:
                self._by_name[name].check(name, value)
        if len(self._passed) < SHAPES_MAX:
            self._passed.add(shape)


def checked(function: F) -> F:
    """Makes a public method raise TypeError for an argument that its annotations do not admit."""
    parameters = Parameters(function)

    @functools.wraps(function)
    def call(*placed: Any, **named: Any) -> Any:
        parameters.check(placed, named)
        return function(*placed, **named)

    @functools.wraps(function)
    async def call_async(*placed: Any, **named: Any) -> Any:
        parameters.check(placed, named)
        return await function(*placed, **named)

    @functools.wraps(function)
    def call_for_coroutine(*placed: Any, **named: Any) -> Any:
        try:
            parameters.check(placed, named)
        except TypeError as error:
            return raising(error)
        return function(*placed, **named)

    if inspect.iscoroutinefunction(function):
        return cast(F, call_async)
    returns_coroutine = typing.get_origin(function.__annotations__.get("return")) is Coroutine
    return cast(F, call_for_coroutine if returns_coroutine else call)


async def raising(error: Exception) -> Any:
    """Under gather(), a call must fail alone, so it raises where its result is awaited."""
    raise error
