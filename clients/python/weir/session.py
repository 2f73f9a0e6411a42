"""What a client does, for blocking and asynchronous callers alike: transport.py says how."""

import dataclasses
import json
import math
from collections.abc import Callable, Iterable, Mapping
from typing import Any, TypeVar
from urllib.parse import quote

from weir.addresses import Address
from weir.errors import WeirError
from weir.events import OutgoingEvent, Published, encode
from weir.members import Members
from weir.settings import Settings
from weir.transport import ANSWER_S, CONNECT_S, Answer, NoAnswer, NotSent, Request, Response, Transport, whole
from weir.tries import WAY_BACK_S, Tries

T = TypeVar("T")

CLUSTER = Request("GET", "/v1/cluster")
# Members that redirect to each other show that an election is under way. After this many redirections, a request pauses
# as after a failure.
REDIRECTIONS_MAX = 4


class Session:
    """One client: its servers, its token, and the rules by which requests are repeated. Threads may share it."""

    def __init__(self, settings: Settings, transport: Transport, timeout_s: float, reconnect_s: float) -> None:
        self.members = Members(settings.servers)
        self.timeout_s = timeout_s
        self.reconnect_s = reconnect_s
        self.pause = transport.pause
        self._transport = transport
        self._token = settings.token

    async def open(self, request: Request, tries: Tries) -> Response:
        """Returns the first answer that is a success. Its body is still arriving."""
        redirections = 0
        while True:
            try:
                if self.members.should_learn_from(tries.server):
                    await self._learn(tries.server, tries.left_s)
                response = await self._send(tries.server, told_to_hurry(request, tries.answer_s), tries.answer_s)
                if response.status < 300:
                    if tries.moved or redirections:
                        self.members.current = tries.server
                    return response
                answer = await whole(response, tries.answer_s)
                if answer.status == 307:
                    tries.server = await self._redirected(tries, answer.headers.get("location", ""))
                    redirections += 1
                    if redirections < REDIRECTIONS_MAX:
                        continue
                else:
                    tries.refused(answer)
            except NotSent as reason:
                tries.not_sent(reason)
            except NoAnswer as reason:
                tries.no_answer(reason)
            await self.pause(tries.next())

    async def call(self, request: Request, timeout_s: float | None = None) -> Answer:
        """Returns the first answer that is a success, as a whole."""
        tries = Tries(self.members, request, timeout_s or self.timeout_s)
        while True:
            response = await self.open(request, tries)
            try:
                return await whole(response, tries.answer_s)
            except NoAnswer as reason:
                tries.no_answer(reason)
            await self.pause(tries.next())

    async def _send(self, server: Address, request: Request, timeout_s: float) -> Response:
        headers = {**request.headers, "Accept-Encoding": "identity"}
        if self._token:
            headers["Authorization"] = f"Bearer {self._token}"
        return await self._transport.send(server, request, headers, timeout_s)

    async def _learn(self, server: Address, left_s: float) -> None:
        """Reads the list of members. A server that does not answer this soon counts as dead."""
        try:
            response = await self._send(server, CLUSTER, min(2 * CONNECT_S, left_s))
            self.members.learn(await whole(response, min(CONNECT_S, left_s)))
        except NoAnswer as reason:
            raise NotSent(reason) from reason

    async def _redirected(self, tries: Tries, location: str) -> Address:
        """Returns the member to which a server redirects, if the cluster lists it. The path stays the same."""
        address = "/".join(location.split("/")[:3])
        if not self.members.find(address):
            await self._learn(tries.server, tries.left_s)  # the member may be newer than the list
        target = self.members.find(address)
        if target is None:
            raise NotSent(f"it redirects to {address or 'nowhere'}, which is not a member that may be asked")
        return target

    async def store(
        self,
        events: Iterable[tuple[str, OutgoingEvent]],
        *,
        commit: Mapping[str, str] | None = None,
        expect: Mapping[str, int] | None = None,
        key: str | None = None,
    ) -> list[Published]:
        """Stores all events and the commit, or nothing."""
        events = list(events)
        batch: dict[str, Any] = {"publish": [event.members(topic) for topic, event in events]}
        if commit:
            batch["commit"] = commit
        if expect:
            batch["expect"] = {topic: {"next": offset} for topic, offset in expect.items()}
        headers = {"Content-Type": "application/json"} | ({"Idempotency-Key": f'"{key}"'} if key else {})
        request = Request("POST", "/v1/batch", json.dumps(batch).encode(), headers, takes_timeout=True)
        try:
            answer = await self.call(request)
        except WeirError as error:
            # The caller can repeat the ids that it gave, not those that were made here.
            error.safe_to_retry = error.safe_to_retry and (
                error.code != "outcome-unknown" or all(event.id for _, event in events)
            )
            raise
        return decoded(answer, lambda result: [Published.from_json(one) for one in result["results"]])

    async def store_all(self, topic: str, events: Iterable[Any]) -> list[Published]:
        if isinstance(events, (str, bytes, Mapping)):
            raise TypeError("publish_all() takes a list of events; publish() stores one")
        outgoing = [event if isinstance(event, OutgoingEvent) else OutgoingEvent(event) for event in events]
        return await self.store([(topic, event) for event in outgoing]) if outgoing else []

    async def request(
        self,
        method: str,
        path: str,
        body: Any,
        headers: Mapping[str, str] | None,
        timeout_s: float | None,
        repeatable: bool,
    ) -> Answer:
        if not path.startswith("/") or quote(path, safe="/?&=%:,;+*$!'()@~[]") != path:
            raise ValueError(f"{path!r} is not a path: begin with / and escape names with urllib.parse.quote")
        payload, content_type = (b"", None) if body is None else encode(body, None)
        headers = ({"Content-Type": content_type} if content_type else {}) | dict(headers or {})
        repeatable = repeatable or method in ("GET", "HEAD")
        return await self.call(Request(method, path, payload, headers, repeatable, math.inf), timeout_s)


def told_to_hurry(request: Request, answer_s: float) -> Request:
    """Has the broker give up while the client still listens. The broker then says why, and that nothing was stored."""
    if not request.takes_timeout:
        return request
    patience_ms = max(int((min(answer_s, ANSWER_S) - WAY_BACK_S) * 1000), 1)
    separator = "&" if "?" in request.path else "?"
    return dataclasses.replace(request, path=f"{request.path}{separator}timeout={patience_ms}ms")


def decoded(answer: Answer, decode: Callable[[Any], T]) -> T:
    try:
        return decode(answer.json())
    except (ValueError, KeyError, TypeError) as error:
        detail = f"the server does not answer like a broker ({error!r})"
        raise WeirError("bad-answer", detail, status=answer.status) from error
