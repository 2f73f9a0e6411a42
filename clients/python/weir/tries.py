"""Which server a request tries next, after which pause, and when it gives up."""

import math
import random
import ssl
import time
import uuid
from collections import Counter

from weir.addresses import Address
from weir.errors import WeirError, closed, error_of, problem_in
from weir.members import Members, OtherCluster
from weir.transport import CONNECT_S, Answer, Failure, Patience, Request

# The pause after all servers were tried. It is short at first, because an election takes a few hundred milliseconds,
# and doubles each time. Half of it is left to chance, so that clients do not return all at once.
PAUSE_MIN_S = 0.05
PAUSE_MAX_S = 1.0
# The time reserved for the way back when a broker waited for a leader as long as it was told to.
WAY_BACK_S = 0.25
# These concern one server: the next one may take the request at once.
ELSEWHERE = ("draining", "unfit")
# Longer than a broker takes to restart, and shorter than a call's default timeout.
RESTART_S = 5.0
# The answer may have been lost behind the server that sent one of these.
OUTCOME_UNKNOWN = (502, 504)
# Waits double after each timeout, because a slow link, or an upload in the buffers of sockets, looks like silence. They
# do so this often: to 8 s for a connection, and to 6 minutes for a response.
CONNECT_DOUBLINGS_MAX = 3
SILENCE_DOUBLINGS_MAX = 6


class Tries:
    """The state of one request from server to server, or of the attempts to get a stream back."""

    def __init__(self, members: Members, request: Request, timeout_s: float) -> None:
        self.server = members.current
        self._members = members
        self._request = request
        self._call_id = ""
        self.begin(timeout_s)
        self._failed = 0
        self._pause_s = PAUSE_MIN_S
        self._asked_s = 0.0  # the pause that the last answer asked for
        self._stays = False  # the last answer was a rate limit, which is no fault of its server
        self._silent: list[str] = []  # servers that did not answer, and why
        self._refusal: WeirError | None = None
        self._may_be_done = False
        self._late_connections: Counter[Address] = Counter()  # by server, so that a dead one costs the others nothing
        self._late_responses = 0
        # Whether each try met another cluster, since one did and the client's own has not responded.
        self._detour: list[bool] = []
        self._met_other = False
        self.limited_s = 0.0  #: the pauses that rate limits have asked for

    def begin(self, timeout_s: float) -> None:
        """Lets the time for all tries begin now."""
        self._end = time.monotonic() + timeout_s
        self._way_back_s = min(WAY_BACK_S, timeout_s / 4)

    @property
    def moved(self) -> bool:
        return self._failed > 0

    @property
    def may_be_done(self) -> bool:
        return self._may_be_done

    @property
    def call_id(self) -> str:
        """Of a DELETE. It stays until a response comes, because a broker would repeat a 504 too."""
        if self._request.method == "DELETE" and not self._call_id:
            self._call_id = uuid.uuid4().hex
        return self._call_id

    @property
    def is_wanted(self) -> bool:
        return self._request.is_wanted() and not (self._request.can_shrink and self._late_responses)

    @property
    def left_s(self) -> float:
        return self._end - time.monotonic()

    def can_wait(self, seconds: float) -> bool:
        """Whether time is left after such a pause. Raises if the request is no longer wanted."""
        if not self.is_wanted:
            raise closed()
        return seconds < self.left_s

    def patience(self) -> Patience:
        """That of the next try. A request that cannot be repeated gets all the time there is."""
        doublings = min(self._late_responses + self._late_connections[self.server], SILENCE_DOUBLINGS_MAX)
        silence_s = self._request.answer_s * 2**doublings if self._request.repeatable else math.inf
        return Patience(self._connect_s(), silence_s, self.left_s)

    def probe_patience(self) -> Patience:
        """That of the request for the list of members. A server that does not answer this soon counts as dead."""
        return Patience(self._connect_s(), 2 * self._connect_s(), self.left_s)

    def _connect_s(self) -> float:
        return CONNECT_S * 2.0 ** min(self._late_connections[self.server], CONNECT_DOUBLINGS_MAX)

    def not_sent(self, reason: object) -> None:
        self._late_connections[self.server] += has_timed_out(reason)
        self._met_other = isinstance(reason, OtherCluster)
        if has_failed_handshake(reason):
            reason = f"{reason}; if this port has no TLS, write {self.server.url.replace('https', 'http', 1)}"
        self._note(reason)

    def _note(self, reason: object) -> None:
        text = f"{self.server}: {reason}"
        if text not in self._silent:
            self._silent.append(text)

    def no_answer(self, reason: object) -> None:
        """The server may have carried out the request. Raises if it cannot be repeated."""
        self._late_responses += has_timed_out(reason)
        self._note(reason)
        self._may_be_done = not self._request.reads
        if not self._request.repeatable:
            raise self.given_up()

    def refused(self, answer: Answer) -> None:
        """Raises the error in the answer unless another try may succeed."""
        self._late_connections.clear()  # the link is not at fault
        self._call_id = ""
        problem = problem_in(answer.body)
        error = error_of(problem, answer.status)
        if "type" in problem:
            self._members.only_others_since = None
        if answer.status in OUTCOME_UNKNOWN:
            self.no_answer(error.detail)
        elif self._may_be_done and (answer.status == 401 or (answer.status, self._request.method) == (409, "DELETE")):
            # That this try was rejected says nothing about the one whose response was lost, which may have freed an id.
            self.not_sent(error)
            raise self.given_up() from error
        elif not error.safe_to_retry or error.code == "more-topics":  # that lasts, and a worker waits in its own way
            raise error
        self._refusal = error
        self._stays = error.code == "rate-limited"
        if error.code not in ELSEWHERE and problem.get("reason") != "stale":
            seconds = answer.headers.get("retry-after", "")
            self._asked_s = problem.get("retry_after_ms", 0) / 1000 or (float(seconds) if seconds.isdecimal() else 0.0)
        if self._stays:
            self.limited_s += max(self._asked_s, PAUSE_MIN_S)

    def next(self) -> float:
        """Moves on to the next server. Returns how long to pause before; raises the reason for the failure if there is
        no time left."""
        if not self.is_wanted:
            raise closed()
        self._failed += 1
        if self._has_lost_cluster():
            self._members.forget_cluster()
            return 0.0
        stays, self._stays = self._stays, False
        if not stays:
            self._members.doubt(self.server)
        pause_s, self._asked_s = self._asked_s, 0.0
        if pause_s or stays or self._failed % len(self._members.all) == 0:
            pause_s += random.uniform(self._pause_s / 2, self._pause_s)
            self._pause_s = min(self._pause_s * 2, PAUSE_MAX_S)
        # An answer that comes too late would turn a refusal into an unknown outcome.
        was_refused = pause_s > 0 and self._refusal is not None and not self._may_be_done
        if pause_s + (self._way_back_s if was_refused else 0.0) >= self.left_s:
            raise self.given_up()
        if not stays:
            self.server = self._members.after(self.server)
        return pause_s

    def _has_lost_cluster(self) -> bool:
        """Whether to move to the cluster that the last try has met. That takes a whole round without a response of the
        client's own, as after a restore; if some servers were silent, they first get time to restart."""
        members, now = self._members, time.monotonic()
        met_other, self._met_other = self._met_other, False
        since = members.only_others_since
        if since is None:
            self._detour = []
        if met_other or self._detour:
            self._detour = [*self._detour[-len(members.all) :], met_other]
        if not met_other:
            return False
        if since is None:
            members.only_others_since = since = now
        if len(self._detour) <= len(members.all) or not (all(self._detour) or now >= since + RESTART_S):
            return False
        self._detour = []
        return True

    def stop(self) -> None:
        """Ends the tries at the next failure. Any thread may call this."""
        self._end = 0.0

    def given_up(self) -> WeirError:
        silent = "; ".join(self._silent)
        if self._may_be_done:
            return WeirError(
                "outcome-unknown",
                f"this may have been carried out, but no answer says so: {silent}",
                safe_to_retry=self._request.repeatable,
            )
        if self._refusal is None:
            return WeirError("unreachable", silent or "the time was up before a server answered", safe_to_retry=True)
        if silent:
            self._refusal.detail += f"; {silent}"
        return self._refusal


def has_timed_out(reason: object) -> bool:
    return isinstance(reason, Failure) and reason.timed_out


def has_failed_handshake(reason: object) -> bool:
    """Whether TLS has failed before there was a certificate to refuse."""
    while isinstance(reason, Failure):
        reason = reason.__cause__
    return isinstance(reason, ssl.SSLError) and not isinstance(reason, ssl.SSLCertVerificationError)
