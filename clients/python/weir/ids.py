"""Calls about one id: its lookup, a claim without an event, and the cancellation of a delayed event."""

import uuid
from dataclasses import dataclass
from datetime import datetime
from typing import Any
from urllib.parse import quote, urlencode

from weir.errors import WeirError, is_absence
from weir.session import Session, decoded
from weir.transport import Request
from weir.tries import Tries
from weir.values import Delay, Name, delay_text, name_text


@dataclass(frozen=True)
class IdInfo:
    """What a topic knows about an id."""

    state: str  #: "published", "scheduled", "replaced" or "claimed"
    offset: int | None  #: of its event
    partition: int
    deliver_at: datetime | None  #: of its delayed event
    owner: str | None  #: of its claim
    expires: datetime | None  #: when the lease of its claim ends
    is_own: bool  #: of claim_id(): the claim is the caller's

    @classmethod
    def from_json(cls, info: Any, caller: str | None = None) -> "IdInfo":
        """Reads a response of /v1/ids. `caller` is the owner that has asked."""
        due, end = (info.get(name) and datetime.fromisoformat(info[name]) for name in ("deliver_at", "expires"))
        state, owner = info["state"], info.get("owner")
        is_own = state == "claimed" and caller is not None and owner == caller
        return cls(state, info.get("offset"), info.get("partition", 0), due, owner, end, is_own)


def id_request(method: str, topic: str, event_id: Name, **others: Name | None) -> Request:
    query = {"id": name_text(event_id, "id")}
    if not query["id"]:
        raise ValueError("id is empty")
    for name, value in others.items():
        if value is not None and (text := name_text(value, name)):
            query[name] = text
    return Request(
        method,
        f"/v1/ids/{quote(topic)}?{urlencode(query, quote_via=quote)}",
        takes_timeout=True,
        is_named_by=lambda response: (response["topic"], response["id"]) == (topic, query["id"]),
    )


async def find_id(session: Session, topic: str, event_id: Name, source: Name | None) -> IdInfo | None:
    try:
        request = id_request("GET", topic, event_id, source=source, consistency="linear")
        return decoded(await session.call(request), IdInfo.from_json)
    except WeirError as error:
        if is_absence(error):
            return None
        raise


async def claim_id(
    session: Session, topic: str, event_id: Name, source: Name | None, owner: Name | None, lease: Delay | None
) -> IdInfo:
    """Every claim has an owner, by which a retry recognises its first try."""
    caller = ("" if owner is None else name_text(owner, "owner")) or uuid.uuid4().hex
    span = None if lease is None else delay_text(lease, "lease")
    answer = await session.call(id_request("PUT", topic, event_id, source=source, owner=caller, lease=span))
    return decoded(answer, lambda info: IdInfo.from_json(info, caller))


async def release_id(session: Session, topic: str, event_id: Name, source: Name | None, owner: Name) -> None:
    await session.call(id_request("DELETE", topic, event_id, source=source, owner=owner))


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
