"""The settings and the state of a consumer group."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal, get_args
from urllib.parse import quote, urlencode

from weir.errors import WeirError
from weir.leases import Leases, change, group_request, names_group
from weir.session import Session, decoded
from weir.transport import Request
from weir.values import Name, Start, name_text, start_text

#: What a group keeps in order: the events of each key of a topic, or those of each topic.
Order = Literal["key", "topic"]
#: What an operator can do with an event that waits for its redelivery.
WaitingAction = Literal["retry", "dead-letter", "skip"]

# The limit of docs/api.md.
LANES_MAX = 1024


@dataclass(frozen=True)
class Replayed:
    """The totals of Group.replay()."""

    matched: int = 0  #: the dead letters of the group that the selection names
    replayed: int = 0  #: of these, the ones that the group gets again
    duplicates: int = 0  #: the ones that were replayed before, also by a request whose response was lost


def order_members(order: Order | None, lanes: int | None) -> dict[str, str | int]:
    """Returns those of the two that are given, or raises if they cannot be used."""
    if order not in (None, "key", "topic"):
        raise ValueError(f'order must be "key", "topic" or None, not {order!r}')
    if lanes is None:
        return {} if order is None else {"order": order}
    if order is None:
        raise ValueError("lanes needs an order")
    return {"order": order, "lanes": whole_number(lanes, "lanes", 1, LANES_MAX)}


def whole_number(value: int, argument: str, least: int, most: int | None = None) -> int:
    if value < least or (most is not None and value > most):
        bounds = f"at least {least}" if most is None else f"between {least} and {most}"
        raise ValueError(f"{argument} must be {bounds}, not {value}")
    return int(value)


class NamedGroup:
    """What a group has been set to, and where it continues."""

    def __init__(self, session: Session, leases: Leases, name: str) -> None:
        self.name = name
        self._session = session
        self._leases = leases
        # Claims do not name these topics again, so they never bring back a group that was removed.
        self._created_with: set[str] = set()
        self._ordering: Mapping[str, str | int] = {}  # its order and lanes, as far as a broker has confirmed them
        self._has_more_topics = False  # than its workers name, which was logged

    async def _put(self, members: Mapping[str, Any], **options: Any) -> str:
        """Returns the cursor after which the group continues."""
        return str((await change(self._session, group_request("PUT", self.name, "", members, **options)))["cursor"])

    async def _create(self, topics: Sequence[str], start: Start | None, order: Order | None, lanes: int | None) -> None:
        ordering = order_members(order, lanes)
        place = {} if start is None else {"cursor": start_text(start)}
        await self._put({"patterns": topics, **place, **ordering}, headers={"If-None-Match": "*"})
        self._confirm(topics, ordering)

    async def _set_topics(self, topics: Sequence[str], start: Start | None, *, skip: bool) -> None:
        place = {} if start is None else {"from": start_text(start)}
        await self._put({"patterns": topics, **place, **({"skip": True} if skip else {})})
        self._confirm(topics, {})

    async def _remove(self) -> None:
        path = f"/v1/groups/{quote(self.name, safe='')}"
        await self._session.call(Request("DELETE", path, repeatable=False, takes_timeout=True))

    def _confirm(self, topics: Sequence[str], ordering: Mapping[str, str | int]) -> None:
        self._created_with = set(topics)
        self._ordering = ordering or self._ordering

    def _is_confirmed(self, topics: Sequence[str], ordering: Mapping[str, str | int]) -> bool:
        return set(topics) == self._created_with and ordering.items() <= self._ordering.items()

    async def _seek(self, start: Start) -> str:
        if isinstance(start, int):
            raise TypeError("seek() takes a cursor or a time; seek_to() takes an offset")
        return await self._put({"cursor": start_text(start)}, repeatable=False)

    async def _seek_to(self, offset: int, topic: str | None, partition: int | None) -> str:
        named = {
            name: value for name, value in (("topic", topic or None), ("partition", partition)) if value is not None
        }
        return await self._put({"offset": offset, **named}, repeatable=False)

    async def _set_dead_letters(self, max_deliveries: int, topic: str | None) -> None:
        is_off = max_deliveries == 0 and not topic
        await self._put(
            {"max_deliveries": None if is_off else max_deliveries, "dead_letter": None if is_off else topic}
        )

    async def _set_order(self, order: Order | None, lanes: int | None) -> None:
        ordering = order_members(order, lanes)
        await self._put({"order": None, **ordering})
        self._ordering = ordering

    async def _info(self) -> dict[str, Any]:
        path = f"/v1/groups/{quote(self.name, safe='')}?consistency=linear"
        request = Request("GET", path, is_named_by=names_group(self.name))
        return decoded(await self._session.call(request), dict)

    async def _resolve_waiting(self, cursor: str, action: WaitingAction) -> None:
        if action not in get_args(WaitingAction):
            raise ValueError(f'action must be "retry", "dead-letter" or "skip", not {action!r}')
        members = {"cursor": cursor, "action": action}
        await change(self._session, group_request("POST", self.name, "waiting", members, repeatable=False))

    async def _replay(
        self,
        start: int | None,
        until: int | None,
        *,
        topic: str | None,
        key: Name | None,
        reason: str | None,
        dry_run: bool,
        partition: int | None,
    ) -> Replayed:
        texts = {"topic": topic, "key": key, "reason": reason, "dry_run": "true" if dry_run else None}
        query: dict[str, str | int] = {name: name_text(text, name) for name, text in texts.items() if text is not None}
        if start is not None:
            query["from"] = whole_number(start, "start", 0)
        if until is not None:
            query["until"] = whole_number(until, "until", 0)
        if partition is not None:
            query["partition"] = whole_number(partition, "partition", 0)
        totals = Replayed()
        while True:
            totals, rest = await self._replay_page(query, totals)
            if not rest:
                return totals
            # The end stays that of the first page: replayed events that die again must not prolong the replay.
            query |= rest

    async def _replay_page(self, query: Mapping[str, str | int], before: Replayed) -> tuple[Replayed, dict[str, int]]:
        """Returns the new totals, and the range of the dead letters that are left, if any."""

        def read(page: Any) -> tuple[Replayed, dict[str, int]]:
            totals = Replayed(**{name: count + page[name] for name, count in vars(before).items()})
            if page["next"] is None:
                return totals, {}
            if page["next"] <= query.get("from", -1):
                raise ValueError("the replay does not advance")
            return totals, {"from": page["next"], "until": page["until"]}

        path = f"/v1/groups/{quote(self.name, safe='')}/replay{'?' if query else ''}{urlencode(query, quote_via=quote)}"
        request = Request("POST", path, takes_timeout=True, is_named_by=names_group(self.name))
        try:
            return decoded(await self._session.call(request), read)
        except WeirError as error:
            if before.replayed:
                error.add_note(f"{before.replayed} dead letters were replayed before this. A retry skips them.")
            raise
