"""One page of stored events, in either direction."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal
from urllib.parse import quote, urlencode

from weir.events import Event
from weir.filters import Terms
from weir.named_group import whole_number
from weir.session import Session, decoded
from weir.transport import ANSWER_S, Request
from weir.values import Start, duration, start_text

PageOrder = Literal["asc", "desc"]
HEADERS = {"Accept": "application/json", "Prefer": "full-cursors"}


@dataclass(frozen=True)
class Page:
    """What read() returns."""

    events: list[Event]
    next: str  #: the `from_` of the next page in the same direction
    is_last: bool  #: no further event exists now in that direction
    is_closed: bool = False  #: its only topic is closed, and gets no new events
    _next_offset: int | None = field(default=None, repr=False, compare=False)
    is_stale: bool = False  #: its member may lack events, so `is_last` only means the end of that member's data

    @property
    def next_offset(self) -> int:
        """The offset after this page. If it `is_last`, that is the topic's next offset, for `expect`, even if all
        events were removed. Raises ValueError for "desc", several topics or partitions, and a time yet to come."""
        # As `expect`, None would mean a write without a condition.
        if self._next_offset is None:
            raise ValueError(
                "this page has no next_offset: read forward in a single topic and partition, not in the future"
            )
        return self._next_offset


class PageQuery:
    """The checked arguments of one read()."""

    def __init__(
        self,
        topics: Sequence[str],
        start: Start | None,
        order: PageOrder,
        limit: int,
        terms: Terms,
        partition: int | None,
        *,
        until: Start | None,
        max_bytes: int | None,
        wait_s: float,
    ) -> None:
        if not topics:
            raise ValueError("name at least one topic or pattern, such as orders/**")
        if order not in ("asc", "desc"):
            raise ValueError(f'order must be "asc" or "desc", not {order!r}')
        self._start = "" if start is None else start_text(start)
        self._side = "before" if order == "desc" else "after"
        query = {
            "topic": topics,
            "from": self._start,
            "order": order,
            "limit": str(whole_number(limit, "limit", 1)),
            "partition": "" if partition is None else str(whole_number(partition, "partition", 0)),
            "until": "" if until is None else start_text(until),
            "max_bytes": "" if max_bytes is None else str(whole_number(max_bytes, "max_bytes", 1)),
            "wait": duration(wait_s) if wait_s else "",
            "missing": "empty",
            "data": "base64",
        }
        parameters = [(name, value) for name, value in query.items() if value]
        text = urlencode([*parameters, *terms], doseq=True, quote_via=quote)
        self._wait_s = wait_s
        self._request = Request(
            "GET",
            f"/v1/events?{text}",
            headers=HEADERS,
            answer_s=ANSWER_S + wait_s,
            takes_timeout=("consistency", "linear") in terms,
            waits=wait_s > 0,
        )

    async def read(self, session: Session) -> Page:
        answer = await session.call(self._request, session.timeout_s + self._wait_s)
        if answer.status == 204:  # no event has come during the wait
            offset = answer.headers.get("weir-next")
            end = {"cursor": answer.headers.get("weir-cursor"), "next": offset and int(offset)}
            return self._page_of({**end, "events": [], "up_to_date": True}, answer.headers)
        return decoded(answer, lambda body: self._page_of(body, answer.headers))

    def _page_of(self, body: Any, headers: Mapping[str, str]) -> Page:
        # There is no cursor for a time that has yet to come.
        following = f"{self._side}:{body['cursor']}" if body["cursor"] else self._start
        events = [Event.from_json(event) for event in body["events"]]
        next_offset = body.get("next") if body["cursor"] else None
        is_closed, is_stale = (headers.get(name) == "true" for name in ("weir-closed", "weir-stale"))
        return Page(events, following, body["up_to_date"], is_closed, next_offset, is_stale)
