"""Replaces the binary of a node, and asks for feature levels."""

from cluster import wait_until
from releases import highest_level, released

ACKS_BETWEEN = 40


def replace(cluster, broker, weir, publisher):
    """Stops a broker, restarts it with the binary `weir`, and waits until it serves and events are stored again."""
    assert broker.terminate() == 0, f"{broker.name} ended badly"
    broker.weir = weir
    broker.start()
    cluster.wait_for_leader()
    acked = len(publisher.acked)
    wait_until(lambda: len(publisher.acked) > acked + ACKS_BETWEEN, 30, "publishing goes on")


def level_of(cluster):
    """Returns the feature level of all members; None while they differ."""
    states = [broker.status() for broker in cluster]
    levels = {state.get("level", 1) if state else None for state in states}
    return levels.pop() if len(levels) == 1 else None


def level_of_the_release(cluster):
    """Waits until a new cluster is at the highest level that its members know, and returns that."""
    level = highest_level(released())
    wait_until(lambda: level_of(cluster) == level, 20, "all members are at the level of the release")
    return level
