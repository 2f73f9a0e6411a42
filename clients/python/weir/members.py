"""The servers that a client may talk to."""

import time
from collections.abc import Sequence

from weir.addresses import Address, parse_address
from weir.errors import problem_in
from weir.newest_cursor import NewestCursor
from weir.transport import Answer, NotSent

# More members than a cluster can have.
MEMBERS_MAX = 64
# Members are learned again after this time, so that a client outlives the replacement of all of them.
LEARN_EVERY_S = 60.0


class OtherCluster(NotSent):
    """The server belongs to another cluster than the one that the client keeps to."""

    def __init__(self) -> None:
        super().__init__("it belongs to another cluster")


def check_cluster(answer: Answer) -> None:
    if answer.status == 503 and problem_in(answer.body).get("reason") == "other-cluster":
        raise OtherCluster()


class Members:
    """The servers that were given, then those that the cluster lists. Requests, and the token with them, go to nobody
    else. If a given server is encrypted, plain ones that the cluster lists are left out.

    Threads share it without a lock: each value is replaced as a whole, and an older one does no harm.
    """

    def __init__(self, given: Sequence[Address]) -> None:
        self._given = tuple(given)
        self._only_encrypted = any(server.encrypted for server in given)
        self._learned: dict[Address, float] = {}
        self.all = self._given
        self.current = given[0]
        self.newest = NewestCursor()
        self.cluster_id = ""  #: of the cluster that the client keeps to; empty until a member has named it
        self.only_others_since: float | None = None  #: since when only other clusters have responded

    def after(self, server: Address) -> Address:
        """Returns the server to try next."""
        servers = self.all
        return servers[(servers.index(server) + 1) % len(servers)] if server in servers else servers[0]

    def find(self, address: object) -> Address | None:
        """Returns the server with this address if it is one of them."""
        server = self._as_given(parsed(address))
        return server if server in self.all else None

    def serving(self, url: str) -> Address | None:
        """Returns the server to which a redirection leads if it is one of them."""
        parts = url.split("/")
        origin, path = parsed("/".join(parts[:3])), "/".join(["", *parts[3:]])
        servers = [server for server in self.all if server.origin == origin and path.startswith(f"{server.path}/")]
        return max(servers, key=lambda server: len(server.path)) if servers else self.find(origin)

    def _as_given(self, server: Address | None) -> Address | None:
        """A broker may know the proxy in front of it, and not the path under which that serves it."""
        if server in self._given:
            return server
        return next((given for given in self._given if given.origin == server), server)

    def should_learn_from(self, server: Address) -> bool:
        """Whether to read the list from this server before the next request. Says so to one caller."""
        now = time.monotonic()
        if now < self._learned.get(server, -LEARN_EVERY_S) + LEARN_EVERY_S:
            return False
        self._learned[server] = now
        return True

    def doubt(self, server: Address) -> None:
        """The server failed. The next request to it begins with the list, which tells soon whether it is back."""
        self._learned.pop(server, None)

    def forget_cluster(self) -> None:
        """The next cluster that responds becomes the client's."""
        self.cluster_id = ""
        self._learned = {}

    def learn(self, answer: Answer) -> None:
        """Takes the members from an answer of /v1/cluster. Any other answer changes nothing. Raises OtherCluster."""
        check_cluster(answer)
        try:
            cluster = answer.json()
            listed = [self._as_given(parsed(member["http"])) for member in cluster["members"]]
        except (ValueError, KeyError, TypeError):
            return
        cluster_id = cluster.get("cluster_id") or ""
        self.cluster_id = self.cluster_id or cluster_id
        if cluster_id != self.cluster_id:
            if cluster_id:
                raise OtherCluster()
            return  # a node without a cluster does not know the members of this one
        self.only_others_since = None
        allowed = [server for server in listed if server and (server.encrypted or not self._only_encrypted)]
        self.all = tuple(dict.fromkeys((*self._given, *allowed)))[:MEMBERS_MAX]


def parsed(address: object) -> Address | None:
    try:
        return parse_address(str(address))
    except ValueError:
        return None
