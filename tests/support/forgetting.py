"""Waits until a broker has forgotten an expired topic."""

from cluster import Broker, wait_until


def wait_until_forgotten(broker: Broker, topic: str) -> None:
    """Until then, a read from offset 0 gets its events, or a gap that names their offsets."""

    def is_forgotten() -> bool:
        response = broker.client.get(f"/v1/events/{topic}?from=0&limit=1&missing=empty")
        return "to" not in response.json()["missing"] if response.status == 410 else not response.body

    wait_until(is_forgotten, 60, f"{topic} is forgotten", every_s=0.05)
