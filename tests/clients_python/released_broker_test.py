#!/usr/bin/env python3
"""The client with a broker of an earlier release. One below level 5 lacks atomic=false, and publishes share requests
all the same. Workers do without claim ids there, and what the broker cannot do gets a clear error.

Needs $WEIR_RELEASED_BINARY, the `weir` of that release; `make upgrade` builds it.
"""

import contextlib
import unittest

import started  # noqa: F401  (it adds the folder of releases)
import both_clients
import order_cases
import shared_requests_cases
import weir
from cluster import binary
from releases import highest_level, released


def setUpModule():  # noqa: N802  (unittest's name)
    Producer.binary = Asyncio.binary = Groups.binary = released()
    MixedCluster.binaries = [binary(), released(), released()]


def is_older():
    return highest_level(released()) < 5


class Producer(shared_requests_cases.Producer):
    pass


class Asyncio(shared_requests_cases.Asyncio):
    pass


class MixedCluster(order_cases.Order):
    pass


class Groups:
    def test_workers_finish_all_and_are_refused_at_most_once(self):
        self.direct.publish_all(self.name, range(6))
        self.work(lambda claim, batch: batch.publish(f"{self.name}/out", claim.events[0].data), max=1)
        self.assertEqual(self.stored(f"{self.name}/out"), list(range(6)))
        self.assertEqual(sum("claim_id" in call.path for call in self.proxy.asked()) == 1, is_older())
        self.assertEqual(self.done(self.group.info())["lag"], 0)

    def test_a_commit_falls_back_only_if_it_must(self):
        def forget(claim, batch):
            self.client._leases.claim_ids.refused_until = 0
            batch.publish(f"{self.name}/out", claim.events[0].data)

        self.direct.publish_all(self.name, range(2))
        self.work(forget, max=1)
        self.assertEqual(self.stored(f"{self.name}/out"), [0, 1])
        with_next = ["next=" in call.path for call in self.asked("batch")]
        self.assertEqual(with_next, [True, False] * 2 if is_older() else [True] * 2)

    def test_what_level_5_added_works_or_names_the_upgrade(self):
        self.done(self.group.create(self.name))
        if not is_older():
            self.done(self.group.set_dead_letters(1, "dead"))
        for call in [
            lambda: self.done(self.group.set_order("key")),
            lambda: self.done(self.group.create(self.name, order="key")),
            lambda: self.done(self.group.replay()),
            lambda: self.work(print, order="key", concurrency=2),
            lambda: self.done(self.client.publish(self.name, 1, delay=1)),
            lambda: self.done(self.client.publish(self.name, 1, deliver_at="2027-01-01T00:00:00Z")),
            lambda: self.done(self.client.cancel(self.name, "a")),
            lambda: self.done(self.client.get_key(self.name, "a")),
            lambda: self.done(self.client.delete_key(self.name, "a")),
        ]:
            refused = self.assertRaisesRegex(weir.WeirError, "^older-members: .*finish the upgrade")
            with refused if is_older() else contextlib.nullcontext():
                call()
        self.assertEqual(self.done(self.group.info()).get("order"), None if is_older() else "key")

    def test_filters_and_removals_work_or_name_the_upgrade(self):
        self.direct.publish(self.name, 1)
        for call in [
            lambda: self.done(self.client.read(self.name, key=["a", "b"])),
            lambda: self.done(self.client.read(self.name, headers={"a": "b"})),
            lambda: self.done(self.client.remove_events(self.name, offset=0)),
        ]:
            refused = self.assertRaisesRegex(weir.WeirError, "^older-members: .*finish the upgrade")
            with refused if highest_level(released()) < 8 else contextlib.nullcontext():
                call()


class GroupsOfThreads(Groups, both_clients.Blocking, unittest.TestCase):
    pass


class GroupsOfTasks(Groups, both_clients.Asyncio, unittest.TestCase):
    pass


if __name__ == "__main__":
    unittest.main()
