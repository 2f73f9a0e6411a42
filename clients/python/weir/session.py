"""What a client does, for blocking and asynchronous callers alike: transport.py says how."""

import contextlib
import dataclasses
import math
import time
import uuid
from collections.abc import Callable, Mapping
from typing import Any, TypeVar
from urllib.parse import parse_qs, quote, urlsplit

from weir.addresses import Address
from weir.errors import WeirError, bad_answer, closed
from weir.events import JSON, Published
from weir.members import Members, check_cluster
from weir.outgoing import Outgoing, encode
from weir.settings import Settings
from weir.tokens import Token
from weir.traces import OWN_TRACES, untraced
from weir.transport import ANSWER_S, Answer, NoAnswer, NotSent, Patience, Request, Response, Transport, whole
from weir.tries import WAY_BACK_S, Tries
from weir.values import quoted

T = TypeVar("T")

CLUSTER = Request("GET", "/v1/cluster")
# Members that redirect to each other show that an election is under way. After this many redirections, a request pauses
# as after a failure.
REDIRECTIONS_MAX = 4
MISMATCH = "the response belongs to another request"


class Session:
    """Sends requests over one transport: to which server, with which token, and how often. Threads may share it."""

    def __init__(
        self, members: Members, token: Token, transport: Transport, timeout_s: float, reconnect_s: float
    ) -> None:
        self.members = members
        self.token = token
        self.transport = transport
        self.timeout_s = timeout_s
        self.reconnect_s = reconnect_s
        self.pause = transport.pause

    async def open(self, request: Request, tries: Tries) -> Response:
        """Returns the first answer that is a success. Its body is still arriving."""
        redirections = 0
        is_token_replaced = False
        while True:
            token = await self.token.current(self.transport, tries)
            renew_at = self.token.renew_at
            try:
                if self.members.should_learn_from(tries.server):
                    await self._learn(tries, token)
                patience = tries.patience()
                hurried = told_to_hurry(request, patience.silence_s)
                response = await self._send(tries.server, hurried, token, patience, tries.call_id)
                if response.status < 300 and request.needs_start and lacks_start(response):
                    response.discard()
                    raise NoAnswer("no leader confirms where the stream starts")
                if response.status < 300:
                    if tries.moved or redirections:
                        self.members.current = tries.server
                    self.members.only_others_since = None
                    self.members.newest.note(response.headers.get("weir-cursor"))
                    return response
                answer = await whole(response, patience)
                check_cluster(answer)
                # That a new token is rejected too is final, unless a stalled link has let it expire on its way.
                may_replace = answer.status == 401 and (not is_token_replaced or time.time() >= renew_at)
                if may_replace and await self.token.replace(token, self.transport, tries):
                    is_token_replaced = True
                    self.members.doubt(tries.server)  # the old token may not have got the list either
                    continue
                if answer.status == 307:
                    tries.server = await self._redirected(tries, token, answer.headers.get("location", ""))
                    redirections += 1
                    if redirections % REDIRECTIONS_MAX:
                        continue
                else:
                    tries.refused(answer)
            except NotSent as reason:
                tries.not_sent(reason)
            except NoAnswer as reason:
                tries.no_answer(reason)
            is_token_replaced = False
            await self._before_retry(request, tries)

    async def call(self, request: Request, timeout_s: float | None = None) -> Answer:
        """Returns the first answer that is a success, as a whole."""
        async with self.transport.permit(request, timeout_s or self.timeout_s) as left_s:
            return await self.exchange(request, Tries(self.members, request, left_s))

    async def exchange(self, request: Request, tries: Tries) -> Answer:
        """As call(), without waiting for a permit."""
        while True:
            response = await self.open(request, tries)
            try:
                answer = await whole(response, tries.patience())
                if belongs_to(answer, request):
                    return answer
                response.discard()
                tries.no_answer(MISMATCH)
            except NoAnswer as reason:
                tries.no_answer(reason)
            await self._before_retry(request, tries)

    async def _before_retry(self, request: Request, tries: Tries) -> None:
        await self.pause(tries.next())
        if not request.is_wanted():
            raise closed()

    async def _send(
        self, server: Address, request: Request, token: str, patience: Patience, call_id: str = ""
    ) -> Response:
        own = {"Accept-Encoding": "identity", "Weir-Request-Id": uuid.uuid4().hex}
        if token:
            own["Authorization"] = f"Bearer {token}"
        if cluster_id := self.members.cluster_id:
            own["Weir-Cluster"] = cluster_id
        if request.body:
            own["Content-Length"] = str(len(request.body))  # else a body in pieces would be chunked
        if request.has_own_traces:
            own |= OWN_TRACES
        headers = overridden(request.headers, own)
        if call_id:  # a member that gets it again repeats its first response
            headers = overridden({"Weir-Call-Id": call_id}, headers)
        if request.reads and "consistency=stale" in request.path and (cursor := self.members.newest.text):
            headers = overridden({"Weir-Min-Cursor": cursor}, headers)
        with untraced() if request.has_own_traces else contextlib.nullcontext():
            response = await self.transport.send(server, request, headers, patience)
        if response.headers.get("weir-request-id") not in (None, own["Weir-Request-Id"]):
            response.discard()
            raise NoAnswer(MISMATCH)
        return response

    async def _learn(self, tries: Tries, token: str) -> None:
        """Reads the list of members."""
        patience = tries.probe_patience()
        try:
            response = await self._send(tries.server, CLUSTER, token, patience)
            self.members.learn(await whole(response, patience))
        except NoAnswer as reason:
            raise NotSent(reason, timed_out=reason.timed_out) from reason

    async def _redirected(self, tries: Tries, token: str, location: str) -> Address:
        """Returns the member to which a server redirects, if the cluster lists it. The path stays the same."""
        if not self.members.serving(location):
            await self._learn(tries, token)  # the member may be newer than the list
        target = self.members.serving(location)
        if target is None:
            address = "/".join(location.split("/")[:3])
            raise NotSent(f"it redirects to {address or 'nowhere'}, which is not a member that may be asked")
        return target

    async def store(
        self,
        outgoing: Outgoing,
        *,
        commit: Mapping[str, str] | None = None,
        key: str | None = None,
        timeout_s: float | None = None,
    ) -> list[Published]:
        """Stores all events and the commit, or nothing. Sends nothing if there is nothing to store."""
        if not outgoing.events and not commit:
            return []
        return self.results_of(await self.send_batch(outgoing, commit, key, timeout_s=timeout_s))

    def stored(self, answer: Answer, decode: Callable[[Any], T]) -> T:
        """Decodes the response to a write of events, and notes its cursor."""

        def noted(response: Any) -> T:
            if isinstance(response, dict):
                self.members.newest.note(response.get("cursor"))
            return decode(response)

        return decoded(answer, noted)

    def results_of(self, answer: Answer) -> list[Published]:
        return self.stored(answer, lambda result: [Published.from_json(one) for one in result["results"]])

    async def send_batch(
        self,
        outgoing: Outgoing,
        commit: Mapping[str, str] | None,
        key: str | None,
        *,
        query: str = "",
        timeout_s: float | None = None,
    ) -> Answer:
        path = f"/v1/batch{query and '?'}{query}"
        headers = {"Content-Type": JSON} | ({"Idempotency-Key": quoted(key)} if key else {})
        body = outgoing.body(commit)
        request = Request("POST", path, body, headers, takes_timeout=True, is_named_by=outgoing.is_named_by)
        try:
            return await self.call(request, timeout_s)
        except WeirError as error:
            raise outgoing.own_error(error) from error.__cause__


def sessions(
    settings: Settings, transport: Callable[[Settings], Transport], timeout_s: float, reconnect_s: float
) -> tuple[Session, Session]:
    """Returns a client's session for calls and subscriptions, and the one for its leases."""
    if not timeout_s > 0:
        raise ValueError("timeout must be more than 0 seconds")
    members = Members(settings.servers)
    return (
        Session(members, settings.token_source, transport(settings), timeout_s, reconnect_s),
        Session(members, settings.token_source, transport(settings), timeout_s, reconnect_s),
    )


def any_request(method: str, path: str, body: Any, headers: Mapping[str, str] | None, repeatable: bool) -> Request:
    """Returns the request for Client.request()."""
    if not path.startswith("/") or quote(path, safe="/?&=%:,;+*$!'()@~[]") != path:
        raise ValueError(f"{path!r} is not a path: begin with / and escape names with urllib.parse.quote")
    method, headers, payload = method.upper(), dict(headers or {}), b""
    if body is not None:
        named = next((value for name, value in headers.items() if name.lower() == "content-type"), None)
        payload, content_type = encode(body, named if isinstance(body, str) else None)
        headers = overridden({"Content-Type": content_type}, headers)
    is_long_poll = "wait" in parse_qs(urlsplit(path).query)
    return Request(
        method, path, payload, headers, repeatable or method in ("GET", "HEAD"), math.inf, waits=is_long_poll
    )


def belongs_to(answer: Answer, request: Request) -> bool:
    """False if a response whose request id a proxy has dropped names other events, or another group."""
    if request.is_named_by is None or "weir-request-id" in answer.headers:
        return True
    try:
        response = answer.json()
    except ValueError:
        return True  # it names nothing; decoded() reports it
    try:
        return request.is_named_by(response)
    except (KeyError, TypeError):
        return not (isinstance(response, dict) and response.keys() & {"results", "group", "members", "topic"})


def lacks_start(response: Response) -> bool:
    """Whether a broker has sent the head of a stream only to end it with `goaway`."""
    return "weir-node" in response.headers and "weir-cursor" not in response.headers


def overridden(headers: Mapping[str, str], others: Mapping[str, str]) -> dict[str, str]:
    names = {name.lower() for name in others}
    return {name: value for name, value in headers.items() if name.lower() not in names} | dict(others)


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
        raise bad_answer(error, answer.status) from error
