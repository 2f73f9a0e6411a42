"""The latest event of one key."""

import dataclasses
from urllib.parse import quote, urlencode

from weir.errors import WeirError, is_absence
from weir.events import Event
from weir.filters import Terms
from weir.session import Session, decoded
from weir.transport import Request
from weir.values import Key, key_of


def key_request(topic: str, key: Key, consistency: Terms) -> Request:
    given = key_of(key)
    query: Terms = [("data", "base64"), *([("key", given)] if given else []), *consistency]
    text = given if isinstance(given, str) else ""
    return Request(
        "GET",
        f"/v1/keys/{quote(topic)}?{urlencode(query, quote_via=quote)}",
        takes_timeout=("consistency", "linear") in consistency,
        is_named_by=lambda response: (response["topic"], response.get("key", "")) == (topic, text),
    )


async def latest_event(session: Session, request: Request) -> Event | None:
    try:
        answer = await session.call(request)
    except WeirError as error:
        if is_absence(error):
            return None
        raise
    event = decoded(answer, Event.from_json)
    session.members.newest.note(event.cursor)
    return dataclasses.replace(event, is_stale=True) if answer.headers.get("weir-stale") == "true" else event
