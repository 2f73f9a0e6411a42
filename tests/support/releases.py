"""The binaries of earlier releases, which $WEIR_RELEASED_BINARY names. `make upgrade` builds one."""

import functools
import os

import skips
from cluster import Cluster


def all_released(name=None):
    """Returns their paths, which are separated by colons, and skips the test if none is given."""
    paths = os.environ.get("WEIR_RELEASED_BINARY") or skips.skip("WEIR_RELEASED_BINARY is not set (make upgrade)", name)
    for path in paths.split(":"):
        assert os.path.isfile(path) and os.access(path, os.X_OK), f"WEIR_RELEASED_BINARY: {path} is no program"
    return [os.path.abspath(path) for path in paths.split(":")]


def released(name=None):
    """The last of them, from which members are upgraded one by one."""
    return all_released(name)[-1]


def released_before_level_9():
    """The last of them that still serves at a low `--hold-level`."""
    older = [weir for weir in all_released() if highest_level(weir) < 9]
    return older[-1] if older else skips.skip("no release below level 9 is given")


needs_release = skips.guarded(released)


@functools.cache
def highest_level(weir):
    """The feature level that this binary supports. A single node reaches it before its first write."""
    with Cluster(1, start=False, weir=weir) as cluster:
        cluster.start_all()
        broker = cluster.wait_for_leader()
        assert broker.client.publish("first", "event").status == 201
        return broker.status().get("level", 1)
