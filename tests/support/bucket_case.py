"""A test case whose brokers pack, upload and evict at once."""

import json
import unittest
from typing import Any

from any_broker import AnyBroker
from cluster import Broker, Cluster, wait_until
from commands import weir
from evicting import Noise, packs_on_disk, wait_until_evicted

AT_ONCE = {
    "segment_bytes": "1MiB",
    "pack_after": "1s",
    "pack_merge": "false",
    "bucket_keep_local": "0s",
    "bucket_tail_every": "200ms",
    "limit_heartbeat_ms": "1h",  # so that a stream which is stuck runs into its timeout
}
# Nothing stays in memory, so every read asks the bucket.
NO_CACHES = {"pack_cache_bytes": "64", "bucket_cache_bytes": "64"}


def numbers_of(key: str) -> list[int]:
    return [int(number) for number in key.rpartition("/")[2].split("-")]


class BucketCase(unittest.TestCase):
    server: Any
    token: str | None = None  # for restored clusters

    def flags(self, **settings: str | None) -> list[str]:
        """None gives a setting its default."""
        given = {name: value for name, value in (AT_ONCE | settings).items() if value is not None}
        return [*self.server.flags, *(f"--{name.replace('_', '-')}={value}" for name, value in given.items())]

    def new_cluster(self, count: int, **settings: str | None) -> Cluster:
        """It is not started. If the test fails, the logs are printed."""
        cluster = Cluster(count, start=False)
        for broker in cluster:
            broker.extra = self.flags(**settings)
        self.addCleanup(lambda: cluster.__exit__(None, None if self.is_passing() else AssertionError(), None))
        return cluster

    def is_passing(self) -> bool:
        result = self._outcome.result
        return all(getattr(test, "test_case", test) is not self for test, _ in (*result.failures, *result.errors))

    def start(self, cluster: Cluster) -> Broker:
        cluster.start_all()
        cluster.wait_for_leader()
        cluster.wait_for_level()
        return cluster.wait_for_leader()

    def started(self, count: int, **settings: str | None) -> Cluster:
        cluster = self.new_cluster(count, **settings)
        self.start(cluster)
        return cluster

    def evicted(self, cluster: Cluster, noise: Noise | None = None, count: int = 20) -> Noise:
        """Adds a pack to the cluster's only large topic."""
        noise = noise or Noise("noise")
        noise.publish(cluster.running()[0], count)
        wait_until_evicted(cluster.running(), noise.total_bytes)
        return noise

    def kill_all(self, cluster: Cluster) -> None:
        cluster.check_nobody_fell_over()
        running = cluster.running()
        for broker in running:
            broker.strike()
        for broker in running:
            broker.kill()

    def ask(self, cluster: Cluster, method: str, path: str, body: Any = None) -> Any:
        """Sends a request that must succeed, through any election."""
        brokers = AnyBroker(broker.http_port for broker in cluster.running())
        for client in brokers.clients:
            client.token = cluster.brokers[0].client.token
        response = brokers.ask(path, None if body is None else json.dumps(body), method=method)
        brokers.close()
        self.assertLess(response.status, 300, f"{method} {path}: {response!r}")
        return response.json() if response.body else None

    def store_state(self, cluster: Cluster) -> None:
        """Until then, a restore would replay all events from the log in the bucket, and need no pack from there."""
        index = self.ask(cluster, "POST", "/v1/cluster/purge?timeout=9s")["index"]
        cluster_id = cluster.running()[0].status()["cluster_id"]

        def is_stored() -> bool:
            return any(numbers_of(key)[0] > index for key in self.objects_of(cluster_id, "manifests/"))

        wait_until(is_stored, 60, "the state after the purge is stored", every_s=0.05)

    def add_member(self, cluster: Cluster, name: str) -> Broker:
        first, added = cluster.brokers[0], cluster.new_broker(name)
        added.extra, added.client.token = first.extra, first.client.token
        cluster.brokers.append(added.start())
        wait_until(lambda: "phase changed" in added.log_text(), 20, f"{name} has started")
        token = ["--token-file", self.token_file(cluster)] if first.client.token else []
        weir("cluster", "add", name, "--server", first.http_address, "--timeout", "60", *token)
        return added

    def token_file(self, cluster: Cluster) -> str:
        file = cluster.folder / "client.token"
        file.touch(0o600)
        file.write_text(cluster.brokers[0].client.token)
        return str(file)

    def restore(self, cluster_id: str, into: Cluster, *words: str, code: int = 0) -> str:
        """Restores n1 from the bucket."""
        source = ["--from-bucket", *self.server.flags[1:], "--cluster", cluster_id]
        return str(weir("restore", *source, "--data", into["n1"].data, "--node", "n1", *words, code=code))

    def restored(self, cluster_id: str, *words: str, **settings: str | None) -> Cluster:
        """A started cluster of one, whose restore has left events in the bucket."""
        cluster = self.new_cluster(1, **settings)
        self.restore(cluster_id, cluster, *words)
        self.assertTrue(any(pack.key for pack in packs_on_disk(cluster["n1"])), "no evicted pack is restored")
        cluster.show_token(self.token)
        self.start(cluster)
        return cluster

    def objects_of(self, cluster_id: str, kind: str = "") -> set[str]:
        return {key for key in self.server.objects() if key.startswith(f"{cluster_id}/{kind}")}

    def check_members_agree(self, cluster: Cluster) -> None:
        names = sorted(broker.name for broker in cluster.running())

        def agree() -> bool:
            verified = self.ask(cluster, "POST", "/v1/cluster/verify?timeout=5s")
            self.assertEqual(verified["differ"], [])
            return sorted(verified["agree"]) == names

        wait_until(agree, 60, f"{names} agree")
