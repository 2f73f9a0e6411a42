"""Cancelling a delayed event."""

from urllib.parse import quote, urlencode

from weir.errors import WeirError
from weir.session import Session, decoded
from weir.transport import Request
from weir.tries import Tries
from weir.values import Name, name_text


def cancel_request(topic: str, event_id: Name, source: Name | None) -> Request:
    query = {"id": name_text(event_id, "id")}
    if not query["id"]:
        raise ValueError("id is empty")
    if source is not None and (text := name_text(source, "source")):
        query["source"] = text
    return Request(
        "DELETE",
        f"/v1/ids/{quote(topic)}?{urlencode(query, quote_via=quote)}",
        takes_timeout=True,
        is_named_by=lambda response: (response["topic"], response["id"]) == (topic, query["id"]),
    )


async def cancel_event(session: Session, request: Request, timeout_s: float | None = None) -> bool:
    """Returns whether the request has cancelled an event."""
    async with session.transport.permit(request, timeout_s or session.timeout_s) as left_s:
        tries = Tries(session.members, request, left_s)
        try:
            answer = await session.exchange(request, tries)
        except WeirError as error:
            if is_delivered(error):
                return False
            raise
    if decoded(answer, lambda response: str(response["state"])) == "cancelled":
        return True
    if tries.may_be_done:
        detail = "no event with this id is scheduled now, but a request whose response was lost may have cancelled one"
        raise WeirError("outcome-unknown", detail, safe_to_retry=True)
    return False


def is_delivered(error: WeirError) -> bool:
    """A topic that ignores ids gets a conflict too, and its event is still to come."""
    return error.code == "conflict" and error.problem.get("reason") != "dedup-off"
