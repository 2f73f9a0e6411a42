"""Rows of a table, and a server that streams them."""

import json
from collections.abc import Callable
from typing import Any

import started  # noqa: F401  (it adds the folders of the next two)
from faulty_server import Call
from publishers import BOUND_S
from weir.rows import Rows


def values_of(table: Rows) -> dict[str, Any]:
    return {key: event.data for (_, key), event in table.items()}


def row(position: int, key: str) -> dict[str, Any]:
    place = {"topic": "a", "offset": position, "position": position, "cursor": f"eaaaaaaaa.{position}"}
    return place | {"key": key, "id": None, "time": "2026-12-19T18:41:57.197Z", "data_base64": ""}


def streaming(*lines: dict[str, Any]) -> Callable[[Call], None]:
    def behave(call: Call) -> None:
        call.begin_stream()
        call.send_piece("".join(json.dumps(line) + "\n" for line in lines).encode())
        call.hang(BOUND_S)

    return behave
