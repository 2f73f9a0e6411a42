"""Reads a topic or a pattern, without end or up to one, across the death of servers."""

import dataclasses
import random
from collections import deque
from collections.abc import Sequence
from urllib.parse import urlencode

from weir.addresses import Address
from weir.errors import GapError, WeirError, error_of
from weir.events import CaughtUp, Event, Gap, Lost, Notice, Removed, Resumed, Retracted
from weir.filters import Terms, consistency_query
from weir.named_group import whole_number
from weir.pages import Page, PageQuery
from weir.process import Owner
from weir.session import Session
from weir.stream_end import Until
from weir.transport import NoAnswer, Request, Response
from weir.tries import Tries
from weir.values import Start, from_json, start_text

# A broker sends at least an empty line every 15 s. A connection that is silent for longer than two of them is dead.
SILENCE_S = 40.0
# The subscribers of a server that dies come back within this time, not all at once.
SPREAD_S = 0.1
# Far more than the largest event takes in base64.
LINE_BYTES_MAX = 8 * 1024 * 1024

READ = Request("GET", "/v1/events", headers={"Accept": "application/x-ndjson"})


class Reader:
    """The events of one subscription, in order and each once. One thread or task at a time; only close() may come from
    another one."""

    def __init__(
        self,
        session: Session,
        topics: Sequence[str],
        start: Start,
        terms: Sequence[tuple[str, str | bytes]] = (),
        partition: int | None = None,
        until: Start | None = None,
        *,
        removals: bool = False,
        stale: bool = False,
    ) -> None:
        if not topics:
            raise ValueError("name at least one topic or pattern, such as orders/**")
        self.cursor = ""  #: everything up to here has been delivered
        self._session = session
        self._has_removals = removals
        self._owner = Owner("subscription")
        self._query: Terms = [("topic", topic) for topic in topics]
        self._query += consistency_query(None, linear=False, stale=stale)
        self._terms = [*terms, ("removals", "1")] if removals else terms  # what each stream is asked for
        self._partition = "" if partition is None else str(whole_number(partition, "partition", 0))
        self._start = start_text(start)
        self._until = None if until is None else Until(until)
        self._ends_at_last = until is None and len(topics) == 1 and "*" not in topics[0]
        self._is_finished = False  # everything up to `until`, or the topic's last event, has arrived
        self._received = ""  # the cursor of what has arrived, which is ahead of what was delivered
        self._position = 0  # of the last event that has arrived
        self._stream: Response | None = None
        self._server = session.members.current  # to which the stream is, or was, connected
        self._rest = b""  # the beginning of a line
        self._ready: deque[Notice | WeirError] = deque()
        self._tries: Tries | None = None  # set until a connection has delivered something
        self._preferred: Address | None = None
        self._was_lost = False
        self._closed = False

    @property
    def is_complete(self) -> bool:
        """Whether all was delivered up to the end that the broker has confirmed."""
        return self._is_finished and not self._ready

    async def next(self) -> Notice | None:
        """Returns what happened next; nothing after `until`, the topic's last event, or close()."""
        self._owner.take()
        try:
            while not self._ready and not self._closed and not self._is_finished:
                await self._receive()
        except Exception as error:  # of the token callback, too
            self._tries = None  # the next call begins anew
            if not self._closed and not (isinstance(error, WeirError) and error.code == "closed"):
                raise
            self._closed = True
        if self._closed or not self._ready:
            return None
        notice = self._ready.popleft()
        if isinstance(notice, WeirError):
            raise notice
        self.cursor = getattr(notice, "cursor", "") or self.cursor
        return notice

    def arrived_event(self) -> Event | None:
        """Returns what next_event() would, if that is an event which has arrived. It saves the coroutines."""
        if not self._ready or self._closed or self._has_removals or not isinstance(event := self._ready[0], Event):
            return None
        self._owner.take()
        self._ready.popleft()
        self.cursor = event.cursor or self.cursor
        return event

    async def next_event(self) -> Event | None:
        """Returns the next event and raises GapError if some are missing before it."""
        if self._has_removals:
            raise TypeError("a subscription with removals=True is read with notices(), which has them")
        while notice := await self.next():
            if isinstance(notice, Event):
                return notice
            if isinstance(notice, Gap):
                problem = {"missing": notice.missing, "cause": notice.cause, "cursor": notice.cursor}
                raise GapError("gap", f"{notice.detail}; iterate again to get the events after them", problem=problem)
        return None

    async def open(self) -> None:
        """Connects, so that a subscription to the latest events misses none from here on."""
        self._owner.take()
        if self._stream is None and not self._closed and not self._is_finished:
            try:
                await self._connect()
            except Exception:
                self._tries = None  # the next call begins anew
                raise

    async def state_of(self, topic: str, keys: Sequence[str | bytes]) -> Page:
        """Reads the latest events of these keys linearizably, beside the stream."""
        terms: Terms = [*(("key", key) for key in keys), ("consistency", "linear")]
        query = PageQuery([topic], "state", "asc", len(keys) + 1, terms, None, until=None, max_bytes=None, wait_s=0)
        return await query.read(self._session)

    def restart(self) -> None:
        """Forgets the cursor and what has arrived. After a pause, the next connection reads from the start again."""
        self._drop()
        self._ready.clear()
        self.cursor = self._received = ""
        self._position = 0
        self._is_finished = False
        self._tries = Tries(self._session.members, READ, self._session.reconnect_s)

    def close(self) -> None:
        self._closed = True
        if tries := self._tries:
            tries.stop()
        if stream := self._stream:
            stream.close()

    def _request(self) -> Request:
        """Returns the request for a stream of what has not arrived yet."""
        start = f"after:{self._received}" if self._received else self._start
        query = [*self._query, *self._terms, *self._of_partition()]
        query += [("from", start), ("follow", "1"), ("data", "base64")]
        # A full cursor resumes without a gap for what was gone before the subscription began.
        prefer = "full-cursors"
        if self._until or self._ends_at_last:
            query.append(("until", self._until.now() if self._until else "last"))
            prefer += ", finished"
        headers = {**READ.headers, "Prefer": prefer}
        path = f"{READ.path}?{urlencode(query)}"
        return dataclasses.replace(READ, path=path, headers=headers, needs_start=start == "latest")

    def _of_partition(self) -> list[tuple[str, str]]:
        return [("partition", self._partition)] if self._partition else []

    async def _latest(self) -> str:
        """Returns the cursor after all that was acknowledged before. `wait` makes a missing topic no error."""
        page = {"from": "latest", "limit": "1", "wait": "1ms"}
        query = urlencode([*self._query, *self._of_partition(), *page.items()])
        answer = await self._session.call(dataclasses.replace(READ, path=f"{READ.path}?{query}"))
        if "weir-cursor" not in answer.headers:
            raise WeirError("bad-answer", "the server does not say where the topic ends", status=answer.status)
        return answer.headers["weir-cursor"]

    async def _connect(self) -> None:
        if self._until and self._until.text == "latest":
            self._until = Until(await self._latest())
        if self._tries is None:
            self._tries = Tries(self._session.members, READ, self._session.timeout_s)
        else:
            if not self._tries.moved:
                # What had arrived before the connection was lost may have kept the caller busy for long.
                self._tries.begin(self._session.reconnect_s)
            await self._session.pause(self._tries.next() + random.uniform(0, SPREAD_S))
            self._tries.server = self._preferred or self._tries.server
            self._preferred = None
        stream = await self._session.open(self._request(), self._tries)
        self._stream, self._server = stream, self._tries.server
        self._received = self._received or stream.headers.get("weir-cursor", "")
        # 0.5.0 reads partition 0 after a bare offset, which a cursor does not say.
        self._partition = stream.headers.get("weir-partition", self._partition)
        if self._closed:
            stream.close()
        elif self._was_lost:
            self._was_lost = False
            self._ready.append(Resumed(self._received, str(self._server)))

    async def _receive(self) -> None:
        if self._stream is None:
            await self._connect()
            return
        try:
            data = await self._stream.read(SILENCE_S)
        except NoAnswer as reason:
            self._lose(str(reason))
            return
        if not data:
            self._lose("the server ended the stream")
            return
        *lines, self._rest = (self._rest + data).split(b"\n")
        for line in lines:
            if self._stream is None:
                break  # the line before ended this connection
            self._tries = None
            if line.strip():
                self._take(line)
        self._session.members.newest.note(self._received)
        if len(self._rest) > LINE_BYTES_MAX:
            self._end(WeirError("bad-answer", f"the server sent a line of more than {LINE_BYTES_MAX} bytes"))

    def _take(self, line: bytes) -> None:
        try:
            message = from_json(line)
            control = message.get("control")
            if control is None:
                self._take_event(Event.from_json(message))
            elif control == "caught-up":
                self._received = message["cursor"] or self._received
                self._ready.append(CaughtUp(self._received, message.get("stale", False)))
            elif control == "gap":
                self._received = message.get("resume") or message.get("cursor") or self._received
                self._ready.append(Gap.from_json(message, message["missing"], self._received))
            elif control == "removed":
                self._received = message.get("cursor") or self._received
                self._ready.append(Removed(message["topic"], message["cause"], message.get("cursor") or ""))
            elif control == "retracted":
                self._received = message["cursor"] or self._received
                place = message["offsets"], message["positions"], message.get("partition", 0)
                self._ready.append(Retracted(message["topic"], *place, self._received))
            elif control == "finished":
                self._is_finished = True
                self._drop()
            elif control == "goaway":
                self._received = message.get("cursor") or self._received
                self._preferred = self._session.members.find(message.get("to"))
                self._lose("the server is stopping or out of service")
            elif control == "problem":
                self._end(error_of(message, message["status"]))
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            self._end(WeirError("bad-answer", f"the server does not answer like a broker ({error!r})"))

    def _take_event(self, event: Event) -> None:
        if event.position > self._position:  # else it was sent again; offsets begin anew after an expiry
            self._position = event.position
            self._received = event.cursor
            self._ready.append(event)

    def _lose(self, why: str) -> None:
        """Leaves this connection. The next one continues after the last event."""
        self._drop()
        if self._tries is None:
            self._tries = Tries(self._session.members, READ, self._session.reconnect_s)
            self._tries.server = self._server
            self._was_lost = True
            self._ready.append(Lost(f"{self._server}: {why}"))
        self._tries.not_sent(why)

    def _end(self, error: WeirError) -> None:
        # The next connection gets a new token, or fails with the same error.
        if error.safe_to_retry or (error.status == 401 and self._session.token.can_change):
            self._lose(str(error))
        else:
            self._drop()
            self._ready.append(error)

    def _drop(self) -> None:
        if self._stream:
            self._stream.close()
        self._stream = None
        self._rest = b""
