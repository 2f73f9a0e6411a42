"""The request of a batch that calls share."""

from collections.abc import Callable
from typing import Any

from weir.errors import WeirError, error_of
from weir.events import JSON, Published
from weir.publish_queue import Reply, SharedBatch
from weir.session import Session
from weir.transport import Request
from weir.tries import Tries


async def send(
    session: Session, batch: SharedBatch[Any], is_wanted: Callable[[], bool] = lambda: True, opener: int | None = None
) -> Reply:
    """Sends the batch, with retries as long as it `is_wanted`. A failure is in the reply, and is not raised. `opener`
    is the ticket of the call in whose context this runs, if any."""
    request = Request(
        "POST",
        "/v1/batch" if batch.is_atomic else "/v1/batch?atomic=false",
        batch.outgoing.body(None),
        {"Content-Type": JSON},
        takes_timeout=True,
        is_named_by=batch.outgoing.is_named_by,
        is_wanted=is_wanted,
        can_shrink=batch.can_shrink,
        has_own_traces=len(batch.calls) > 1 or batch.calls[0].ticket != opener,
    )
    tries = Tries(session.members, request, batch.timeout_s)
    first_server = tries.server
    try:
        answer = await session.exchange(request, tries)
        return Reply(session.stored(answer, lambda response: results_in(response, batch)), limited_s=tries.limited_s)
    except WeirError as error:
        if error.status is None:
            # The next batch may have too little time to get past a server that hangs.
            session.members.current = session.members.after(first_server)
        if error.code == "closed" and not tries.is_wanted:
            return Reply(tries.given_up(), tries.may_be_done, is_withdrawn=True)
        return Reply(error, tries.may_be_done)
    except Exception as error:
        return Reply(error, tries.may_be_done)


def results_in(response: Any, batch: SharedBatch[Any]) -> list[Published | WeirError]:
    results = response["results"]
    if len(results) != len(batch.outgoing.events):
        raise ValueError(f"{len(results)} results for {len(batch.outgoing.events)} events")
    return [
        (
            error_of(result["problem"], result["problem"]["status"])
            if "problem" in result and not batch.is_atomic
            else Published.from_json(result)
        )
        for result in results
    ]
