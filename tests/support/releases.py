"""The binary of an earlier release, which $WEIR_RELEASED_BINARY names. `make upgrade` builds one."""

import functools
import os

import skips
from cluster import Cluster


def released(name=None):
    """Returns its path, and skips the test if none is given."""
    path = os.environ.get("WEIR_RELEASED_BINARY") or skips.skip("WEIR_RELEASED_BINARY is not set (make upgrade)", name)
    assert os.path.isfile(path) and os.access(path, os.X_OK), f"WEIR_RELEASED_BINARY: {path} is no program"
    return os.path.abspath(path)


needs_release = skips.guarded(released)


@functools.cache
def highest_level(weir):
    """The feature level that this binary supports. A single node reaches it before its first write."""
    with Cluster(1, weir=weir) as cluster:
        broker = cluster.wait_for_leader()
        assert broker.client.publish("first", "event").status == 201
        return broker.status().get("level", 1)
