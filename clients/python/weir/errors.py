"""Failures, as exceptions. A class of its own exists only for what programs catch apart from the rest."""

import json
from collections.abc import Mapping
from typing import Any

NAMESPACE = "urn:weir:problem:"
# What these statuses mean if something other than a broker sends them, such as a proxy: nothing was carried out.
RETRY_LATER = (408, 429, 503)


class WeirError(Exception):
    """A request that failed.

    `code` is its name in docs/api/errors.md, such as "id-reuse", or one of the client's own:

    - "unreachable": no server responded in time, and nothing was stored
    - "outcome-unknown": the request may have been carried out
    - "closed": the client is closed; a write that was in flight may have been carried out
    - "forked": the subscription, claim or batch belongs to the parent process
    - "bad-answer": the response is not a broker's
    - "http-502" and the like: the error response of something else than a broker, such as a proxy

    `status` is the HTTP status, or None without a response. `safe_to_retry` tells whether the same call may be made
    again unchanged. `problem` has all members of the broker's response.
    """

    def __init__(
        self,
        code: str,
        detail: str,
        *,
        status: int | None = None,
        safe_to_retry: bool = False,
        problem: Mapping[str, Any] | None = None,
    ) -> None:
        super().__init__(code, detail)
        self.code = code
        self.detail = detail
        self.status = status
        self.safe_to_retry = safe_to_retry
        self.problem = problem or {}

    def __str__(self) -> str:
        return f"{self.code}: {self.detail}"


class GapError(WeirError):
    """Events were removed before they were read, by retention, compaction or with their topic: `missing` has their
    range. Resume with the same iterator to get the events after them."""

    @property
    def missing(self) -> Mapping[str, Any]:
        """A topic and its offsets `from` and `to`, or `from_position` and `to_position`."""
        missing: Mapping[str, Any] = self.problem.get("missing", {})
        return missing

    @property
    def cause(self) -> str:
        """One of "retention", "compaction", "deleted", "expired" and "unknown"."""
        return str(self.problem.get("cause", "unknown"))


class EpochChangedError(WeirError):
    """The cursor belongs to another log, for example to the one before a restore. `earliest` is the cursor with which
    the log of today begins."""

    @property
    def earliest(self) -> str:
        """Read on with from_="after:" + earliest."""
        return str(self.problem.get("earliest", ""))


class LeaseLostError(WeirError):
    """The lease has expired, so the claimed events go to another worker. Nothing was stored."""


class ExpectationFailedError(WeirError):
    """The topic has other events than expected: its next offset is `next`. Nothing was stored."""

    @property
    def next(self) -> int:
        """The offset that the topic's next event gets."""
        return int(self.problem.get("next", 0))


CLASSES = {
    "gap": GapError,
    "epoch-changed": EpochChangedError,
    "lease-lost": LeaseLostError,
    "expectation-failed": ExpectationFailedError,
}


def closed() -> WeirError:
    return WeirError("closed", "the client is closed")


def is_absence(error: WeirError) -> bool:
    """Whether a key or an id does not exist. A wrong path in the server's address is not-found too."""
    return error.code == "not-found" and error.problem.get("reason") != "unknown-route"


def bad_answer(cause: Exception, status: int) -> WeirError:
    return WeirError("bad-answer", f"the server does not answer like a broker ({cause!r})", status=status)


def error_of(problem: Mapping[str, Any], status: int) -> WeirError:
    """Returns the exception for an error as docs/api/errors.md describes it, or for any other answer of this status."""
    code = str(problem.get("type") or f"http-{status}").removeprefix(NAMESPACE)
    detail = problem.get("detail") or problem.get("title") or f"the server answered with status {status}"
    safe = bool(problem.get("safe_to_retry", status in RETRY_LATER))
    return CLASSES.get(code, WeirError)(code, str(detail), status=status, safe_to_retry=safe, problem=problem)


def problem_in(body: bytes) -> dict[str, Any]:
    """Returns the members of an error, or none if `body` is something else."""
    try:
        problem = json.loads(body)
    except ValueError:
        return {}
    return problem if isinstance(problem, dict) else {}
