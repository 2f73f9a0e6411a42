"""All that the client knows about brokers of earlier releases. Only here does the wording of an error decide anything,
and only where that error has no `reason`."""

import math
import re

from weir.errors import WeirError
from weir.transport import Answer, NoAnswer, Request, Response

# How long requests leave out what a broker has refused. It may have been upgraded by then.
REFUSED_FOR_S = 60.0
# Enough of a line of server-sent events to tell its kind.
FIELD_BYTES = 64
# The `reason` and `name` of errors that say them only in `detail`.
WORDING = (
    ("dedup-off", r"topic .*its dedup is off()"),
    (
        "unknown-route",
        r"(?:there is no route |this route does not know |DELETE takes no lease=, and needs the owner=)()",
    ),
    ("unknown-parameter", r"unknown parameter '([^']*)"),
    ("unknown-parameter", r"parameter '(key)' occurs twice"),
    ("unknown-member", r"the body has (?:an unknown member|a member(?= .* that has no place)) '([^']*)"),
    ("unknown-member", r".*'([^']*)' is not a member of an event"),
)


class Feature:
    """Something that requests use unless a broker has lately refused it."""

    def __init__(self) -> None:
        self.refused_until = -math.inf

    def is_usable(self, now: float) -> bool:
        return now >= self.refused_until

    def refused(self, now: float) -> None:
        self.refused_until = now + REFUSED_FOR_S


def reason_of(error: WeirError) -> tuple[str, str]:
    """Returns what tells an error from others with its code: its `reason` and `name`, each empty if it has none."""
    if "reason" in error.problem:
        return str(error.problem["reason"]), str(error.problem.get("name", ""))
    for reason, wording in WORDING:
        if found := re.match(wording, error.detail):
            return reason, found[1]
    return "", ""


def older_members(error: WeirError) -> WeirError | None:
    """Returns the error of a request that a broker is too old for, or nothing if it is another one."""
    if not reason_of(error)[0].startswith("unknown-"):
        return None
    detail = f"a broker is too old for this, so finish the upgrade; it said: {error.detail}"
    return WeirError("older-members", detail, status=error.status, safe_to_retry=True, problem=error.problem)


def may_lack_option(error: Exception) -> bool:
    """Whether a request with a newer option, such as atomic=false, count=false or until=last, is worth sending without
    it. If the option was not at fault, that request gets the same error."""
    return isinstance(error, WeirError) and error.status == 400


def belongs_to(answer: Answer, request: Request) -> bool:
    """False if a response without a request id names other events, or another group, than the request."""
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


def omits_finished(stream: Response) -> bool:
    """Whether this ndjson ends without a word when it is complete. Server-sent events always say it."""
    return "finished" not in stream.headers.get("preference-applied", "")


async def is_empty_and_finished(stream: Response, silence_s: float) -> bool:
    """Whether a stream of server-sent events is `finished` before it has an event or a gap."""
    is_open, name, rest = False, b"", b""
    try:
        while data := await stream.read(silence_s):
            *lines, rest = (rest[:FIELD_BYTES] + data).split(b"\n")
            for line in lines:
                is_open |= line.startswith(b"retry:")
                if not line or line.startswith(b"event: "):
                    name = line.removeprefix(b"event: ")
                if name == b"finished":
                    return True
                # A node that cannot serve the stream sends nothing but comments.
                if name != b"caught-up" if line.startswith(b"data:") else line.startswith(b":") and not is_open:
                    return False
    except NoAnswer:
        return False
    return False
