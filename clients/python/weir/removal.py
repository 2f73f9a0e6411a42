"""Removing stored events, in as many requests as that takes."""

from typing import Any
from urllib.parse import quote, urlencode

from weir.errors import WeirError
from weir.named_group import whole_number
from weir.session import Session, decoded
from weir.transport import Request
from weir.values import Name, name_text


class Removal:
    """One call of remove_events(): its checked arguments, and how far it has come."""

    def __init__(
        self, topic: str, offset: int | None, partition: int | None, key: Name | None, *, dry_run: bool
    ) -> None:
        self._topic = topic
        self._count = 0
        self._query = {"dry_run": "true"} if dry_run else {}
        if offset is not None and key is None:
            self._query["offset"] = str(whole_number(offset, "offset", 0))
            if partition is not None:
                self._query["partition"] = str(whole_number(partition, "partition", 0))
        elif key is not None and offset is None and partition is None and (text := name_text(key, "key")):
            self._query["key"] = text
        else:
            raise ValueError("pass either an offset, perhaps with its partition, or a key that is not empty")

    async def run(self, session: Session) -> int:
        try:
            while decoded(await session.call(self._request()), self._advance):
                pass
        except WeirError as error:
            if self._count and "dry_run" not in self._query:
                error.add_note(f"{self._count} events were removed before this. A retry is safe.")
            raise
        return self._count

    def _request(self) -> Request:
        return Request(
            "DELETE",
            f"/v1/events/{quote(self._topic)}?{urlencode(self._query, quote_via=quote)}",
            takes_timeout=True,
            is_named_by=lambda response: bool(response["topic"] == self._topic),
        )

    def _advance(self, response: Any) -> bool:
        """Returns whether another request must follow."""
        self._count += response["removed"]
        if response.get("next") is None:
            return False
        if str(response["next"]) == self._query.get("after"):
            raise ValueError("the removal does not advance")
        self._query["after"] = str(response["next"])
        return True
