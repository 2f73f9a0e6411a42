"""The latest event of one key."""

from urllib.parse import quote, urlencode

from weir.errors import WeirError
from weir.events import Event
from weir.session import Session, decoded
from weir.transport import Request
from weir.values import Name, name_text


def key_request(topic: str, key: Name, *, linear: bool) -> Request:
    query = {"data": "base64"}
    if text := name_text(key, "key"):
        query["key"] = text
    if linear:
        query["consistency"] = "linear"
    return Request(
        "GET",
        f"/v1/keys/{quote(topic)}?{urlencode(query, quote_via=quote)}",
        takes_timeout=linear,
        is_named_by=lambda response: (response["topic"], response.get("key", "")) == (topic, text),
    )


async def latest_event(session: Session, request: Request) -> Event | None:
    try:
        return decoded(await session.call(request), Event.from_json)
    except WeirError as error:
        # A wrong path in the server's address is not-found too.
        if error.code != "not-found" or error.problem.get("reason") == "unknown-route":
            raise
        return None
