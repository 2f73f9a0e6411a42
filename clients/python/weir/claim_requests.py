"""The requests that bring a worker its leases: claims, and commits that ask for the next claim."""

import uuid
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote, urlencode

from weir.errors import WeirError
from weir.events import Gap, Published
from weir.leases import names_group
from weir.named_group import NamedGroup, Order, order_members, whole_number
from weir.outgoing import Outgoing
from weir.session import decoded
from weir.transport import ANSWER_S, Answer, Request
from weir.tries import Tries
from weir.values import Start, duration, start_text

# How long one request waits for events, and so how long an idle worker takes to stop. A claim request is never cut
# off: the broker may have leased events to it, which nobody could give back.
WAIT_S = 1.0
# How long a worker that stops looks for the lease of a lost response. Enough for an election.
RECOVER_S = 2.0

#: The body of a claim's response.
Granted = Mapping[str, Any]
Query = list[tuple[str, str | int]]


@dataclass(frozen=True)
class ClaimOptions:
    """The arguments of Group.claims()."""

    topics: Sequence[str]
    count: int
    lease_s: float
    wait_s: float | None
    start: Start | None
    renew_for_s: float
    delay_s: float
    on_gap: Callable[[Gap], object] | None
    order: Order | None = None
    lanes: int | None = None
    prefetch: bool = False
    max_bytes: int | None = None


class ClaimRequests:
    """Sends them for one worker, one at a time. All carry the same claim id until a response brings a lease, so the
    next request picks up the lease of a response that was lost."""

    def __init__(self, group: NamedGroup, options: ClaimOptions) -> None:
        self._group = group
        self._leases = group._leases
        self._options = options
        self._start: Query = [] if options.start is None else [("from", start_text(options.start))]
        self._payloads: Query = [("data", "base64")]
        if options.max_bytes is not None:
            self._payloads.append(("max_bytes", whole_number(options.max_bytes, "max_bytes", 1)))
        self._ordering = order_members(options.order, options.lanes)
        if self._ordering and not options.topics:
            raise ValueError("order needs the topics of the group; without it, claims follow the group's own order")
        self._claim_id = ""  # drawn by the first request, because forked processes may inherit an unused loop
        self._is_in_doubt = False  # whether the broker may hold a lease for this id

    async def claim(self, wait_s: float, is_wanted: Callable[[], bool]) -> Granted | None:
        options, group, session = self._options, self._group, self._leases.session
        query = self._claim_query()
        # A request that names topics does not wait: meanwhile it would create the group again if somebody removed it.
        names_topics = bool(options.topics) and not group._is_confirmed(options.topics, self._ordering)
        if names_topics:
            query += [*(("topic", topic) for topic in options.topics), *self._start, *self._ordering.items()]
        elif wait_s >= 0.001:
            query.append(("wait", duration(wait_s)))
        timeout_s = session.reconnect_s + WAIT_S + ANSWER_S
        answer = await self._send_claim([*query, self._id_parameter()], timeout_s, is_wanted)
        if names_topics:
            group._confirm(options.topics, self._ordering)
        return self._noted(granted_in(answer))

    async def commit(
        self, outgoing: Outgoing, progress: Mapping[str, str], key: str
    ) -> tuple[list[Published], Granted | None]:
        """Stores the batch. Returns its results, and the next claim if the broker had one."""
        options, session = self._options, self._leases.session
        query: Query = [("next", options.count), ("next_lease", duration(options.lease_s)), *self._payloads]
        try:
            answer = await session.send_batch(outgoing, progress, key, query=urlencode([*query, self._id_parameter()]))
        except BaseException as error:
            # A retry may get lease-lost although its first try was carried out.
            self._is_in_doubt |= not isinstance(error, WeirError) or error.code in ("outcome-unknown", "lease-lost")
            raise
        return session.results_of(answer), self._noted(decoded(answer, lambda response: dict(response).get("next")))

    async def recover(self) -> Granted | None:
        """For a worker that stops: returns the lease that a lost response may have had. Never waits for events."""
        is_in_doubt, self._is_in_doubt = self._is_in_doubt, False
        if not is_in_doubt:
            return None
        query = [*self._claim_query(), self._id_parameter()]
        try:
            return granted_in(await self._send_claim(query, RECOVER_S, lambda: True))
        finally:
            self._is_in_doubt = False

    def _claim_query(self) -> Query:
        return [("max", self._options.count), ("lease", duration(self._options.lease_s)), *self._payloads]

    def _id_parameter(self) -> tuple[str, str]:
        self._claim_id = self._claim_id or uuid.uuid4().hex
        return "claim_id", self._claim_id

    async def _send_claim(self, query: Query, timeout_s: float, is_wanted: Callable[[], bool]) -> Answer:
        session, name = self._leases.session, self._group.name
        request = Request(
            "POST",
            f"/v1/groups/{quote(name, safe='')}/claim?{urlencode(query)}",
            answer_s=WAIT_S + ANSWER_S,
            takes_timeout=True,
            waits=True,
            is_named_by=names_group(name),
            is_wanted=is_wanted,
        )
        tries = Tries(session.members, request, timeout_s)
        try:
            return await session.exchange(request, tries)
        except BaseException as error:
            self._is_in_doubt |= tries.may_be_done or not isinstance(error, Exception)  # such as a cancelled task
            raise

    def _noted(self, granted: Granted | None) -> Granted | None:
        self._is_in_doubt = False
        if granted is not None:
            self._claim_id = ""
        return granted


def granted_in(answer: Answer) -> Granted | None:
    return None if answer.status == 204 else decoded(answer, lambda response: dict[str, Any](response))
