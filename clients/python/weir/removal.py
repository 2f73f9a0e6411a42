"""Removing stored events, in as many requests as that takes."""

import base64
from collections.abc import Mapping, Sequence
from typing import Any
from urllib.parse import quote, urlencode

from weir.errors import WeirError
from weir.filters import OneOf, OneOfKeys, Terms, filter_query
from weir.named_group import whole_number
from weir.session import Session, decoded
from weir.transport import Request
from weir.tries import Tries


class RemovedEvents(int):
    """What remove_events() returns: the number of events, with more about them."""

    copies: int = 0  #: their dead letters and replays, and the delayed events that the filters match
    current: Sequence[tuple[str, str | bytes]] = ()  #: the topics and keys whose latest event `keep_current` has kept


class Removal:
    """One call of remove_events(): its checked arguments, and how far it has come."""

    def __init__(
        self, topic: str, offset: int | None, partition: int | None, terms: Terms, *, dry_run: bool, keep_current: bool
    ) -> None:
        self._topic = topic
        self._is_dry_run = dry_run
        self._count = self._copies = 0
        self._current: list[tuple[str, str | bytes]] = []
        self._after = ""
        self._has_lost_response = False  # another member does not count what that request has removed
        self._query: Terms = [
            (name, "true") for name, is_set in (("dry_run", dry_run), ("keep_current", keep_current)) if is_set
        ]
        #: The topic and each key that it names.
        self.keys = {(topic, value) for name, value in terms if name == "key"}
        if offset is not None and not terms:
            self._query.append(("offset", str(whole_number(offset, "offset", 0))))
            if partition is not None:
                self._query.append(("partition", str(whole_number(partition, "partition", 0))))
        elif terms and offset is None and partition is None and not any(map(is_empty, terms)):
            self._query += terms
        else:
            raise ValueError(
                "pass either an offset, perhaps with its partition, or a key, a source or headers, none of them empty"
            )

    async def run(self, session: Session) -> RemovedEvents:
        try:
            while await self._step(session):
                pass
        except WeirError as error:
            if self._count and not self._is_dry_run:
                error.add_note(f"{self._count} events were removed before this. A retry is safe.")
            raise
        if self._has_lost_response and not self._is_dry_run:
            detail = "the removal has finished, but a response with its count was lost"
            raise WeirError("outcome-unknown", detail, safe_to_retry=True)
        removed = RemovedEvents(self._count)
        removed.copies, removed.current = self._copies, list(dict.fromkeys(self._current))
        return removed

    async def _step(self, session: Session) -> bool:
        request = self._request()
        async with session.transport.permit(request, session.timeout_s) as left_s:
            tries = Tries(session.members, request, left_s)
            answer = await session.exchange(request, tries)
        self._has_lost_response |= tries.may_be_done
        return decoded(answer, self._advance)

    def _request(self) -> Request:
        query = [*self._query, ("after", self._after)] if self._after else self._query
        return Request(
            "DELETE",
            f"/v1/events/{quote(self._topic)}?{urlencode(query, quote_via=quote)}",
            takes_timeout=True,
            is_named_by=lambda response: bool(response["topic"] == self._topic),
        )

    def _advance(self, response: Any) -> bool:
        """Returns whether another request must follow."""
        self._count += response["removed"]
        self._copies += response.get("copies", 0)
        for row in response.get("current", ()):
            key = base64.b64decode(row["key_base64"]) if "key_base64" in row else row.get("key", "")
            self._current.append((row["topic"], key))
        if response.get("next") is None:
            return False
        if str(response["next"]) == self._after and (
            self._is_dry_run or not response["removed"] + response.get("copies", 0)
        ):
            raise ValueError("the removal does not advance")
        self._after = str(response["next"])
        return True


def is_empty(term: tuple[str, str | bytes]) -> bool:
    name, value = term
    return not (str(value).partition(":")[2] if name == "header" else value)


def removal_terms(key: OneOfKeys | None, headers: Mapping[str, OneOf] | None, source: OneOf | None) -> Terms:
    """An empty key must be refused: as no filter, it would let the others select more."""
    return filter_query([""] if key == "" else key, headers, source)
