"""Client for weir, a replicated event broker. weir.aio has the same for asyncio.

Example::

    with weir.Client("localhost:7400") as client:
        client.publish("orders/new", {"sku": "A1"})
        for event in client.subscribe("orders/**", from_="earliest"):
            print(event.topic, event.data)

Only the names below and those of weir.aio are for users; the modules behind them may change.
"""

from weir.blocking_groups import Batch, Claim, Group
from weir.blocking_subscription import Subscription
from weir.blocking_table import Table
from weir.client import Client
from weir.errors import EpochChangedError, ExpectationFailedError, GapError, LeaseLostError, WeirError
from weir.events import (
    BatchPart,
    CaughtUp,
    Event,
    Gap,
    Lost,
    Notice,
    OutgoingEvent,
    Published,
    Removed,
    Resumed,
    Retracted,
)
from weir.ids import IdInfo
from weir.named_group import Order, Replayed, WaitingAction
from weir.pages import Page
from weir.producer import Producer
from weir.removal import RemovedEvents
from weir.rows import Change
from weir.transport import Answer

__version__ = "0.6.0"

__all__ = [
    "Answer",
    "Batch",
    "BatchPart",
    "CaughtUp",
    "Change",
    "Claim",
    "Client",
    "EpochChangedError",
    "Event",
    "ExpectationFailedError",
    "Gap",
    "GapError",
    "Group",
    "IdInfo",
    "LeaseLostError",
    "Lost",
    "Notice",
    "Order",
    "OutgoingEvent",
    "Page",
    "Producer",
    "Published",
    "Removed",
    "RemovedEvents",
    "Replayed",
    "Resumed",
    "Retracted",
    "Subscription",
    "Table",
    "WaitingAction",
    "WeirError",
]
