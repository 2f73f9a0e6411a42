#!/usr/bin/env python3
"""Released clients, from Git's history, work with a broker that has keys, compaction and wide names. Today's client
takes every call that theirs took."""

import importlib
import inspect
import io
import itertools
import subprocess
import sys
import tarfile
import tempfile
import unittest
from typing import Any
from unittest import mock
from urllib.parse import quote

import started
import skips
import weir
import weir.aio
from cluster import TIME_FACTOR, Cluster, wait_until

TOPIC = "shop/ann@example.com/日本語/a|b=c,d:e"
STATE = [("y", 1), ("x", 2), ("w", 2)]


def pairs_of(events: list[Any]) -> list[tuple[str, Any]]:
    return [(event.key, event.data) for event in events]


def interface_of(package: Any) -> dict[str, list[inspect.Parameter]]:
    """Returns the parameters of all that is public, by its name; none for what is no function."""
    found = {}
    for module in (package, package.aio):
        for name in module.__all__:
            found[f"{module.__name__}.{name}"] = []
            exported = getattr(module, name)
            for member, value in inspect.getmembers(exported) if inspect.isclass(exported) else ():
                # Users make clients and events. Other objects come from those.
                if not member.startswith("_") or (member == "__init__" and name in ("Client", "OutgoingEvent")):
                    parameters = inspect.signature(value).parameters.values() if inspect.isfunction(value) else ()
                    found[f"{module.__name__}.{name}.{member}"] = list(parameters)
    return found


class ReleasedClient:
    release = ""

    @classmethod
    def setUpClass(cls) -> None:
        command = ["git", "-C", started.ROOT, "archive", f"{cls.release}:clients/python"]
        try:
            content = subprocess.run(command, capture_output=True, check=True).stdout
        except (OSError, subprocess.CalledProcessError):
            skips.skip(f"this checkout lacks the history of {cls.release}")
        directory = cls.enterClassContext(tempfile.TemporaryDirectory())
        with tarfile.open(fileobj=io.BytesIO(content)) as archive:
            archive.extractall(directory)
        with mock.patch.dict(sys.modules), mock.patch.object(sys, "path", [directory, *sys.path]):
            for name in [name for name in sys.modules if name.partition(".")[0] == "weir"]:
                del sys.modules[name]
            importlib.import_module("weir.aio")
            cls.weir = sys.modules["weir"]
        assert cls.weir.__file__.startswith(directory), cls.weir.__file__

    def setUp(self) -> None:
        cluster = Cluster(1)
        cluster["n1"].extra = ["--compact-tombstones", "1s"]
        self.broker = self.enterContext(cluster)["n1"]
        self.client = self.enterContext(self.weir.Client(self.broker.http_address, timeout=60 * TIME_FACTOR))
        for key, data in [("x", 1), ("y", 1), ("x", 2), ("z", 1), ("w", 1), ("w", 2)]:
            self.client.publish(TOPIC, data, key=key)
        self.client.request("DELETE", f"/v1/keys/{quote(TOPIC)}?key=z")

    def read(self, pattern: str, start: str) -> list[Any]:
        """Returns everything before `CaughtUp`, which includes gaps."""
        with self.client.subscribe(pattern, from_=start) as subscription:
            notices = subscription.notices()
            return list(itertools.takewhile(lambda notice: not isinstance(notice, self.weir.CaughtUp), notices))

    def check_resumes(self, pattern: str, start: str) -> None:
        events = self.read(pattern, start)
        self.assertEqual((pairs_of(events), events[0].topic), (STATE, TOPIC))
        for count, event in enumerate(events, 1):
            self.assertEqual(pairs_of(self.read(pattern, f"after:{event.cursor}")), STATE[count:])

    def test_it_reads_a_tombstone_as_an_event_without_bytes(self) -> None:
        claim = next(self.client.group("readers").claims(TOPIC, wait=0))
        for events in (self.read(TOPIC, "earliest"), list(claim)):
            self.assertEqual(pairs_of(events)[-1], ("z", b""))
        claim.commit()

    def test_it_resumes_at_each_cursor_and_holes_are_no_gap(self) -> None:
        def is_compacted() -> bool:
            self.client.request("POST", "/v1/cluster/purge")
            return len(self.read(TOPIC, "earliest")) == len(STATE)

        self.check_resumes(TOPIC, "state")
        self.client.request("PATCH", f"/v1/topics/{quote(TOPIC)}", {"compact": True})
        wait_until(is_compacted, 60, "the replaced events and the tombstone are gone", every_s=0.1)
        for pattern in (TOPIC, "shop/**"):
            self.check_resumes(pattern, "earliest")


class BeforeKeys(ReleasedClient, unittest.TestCase):
    release = "92a7117"


class WithTodaysInterface(ReleasedClient):
    def test_todays_client_has_its_names_and_their_parameters(self) -> None:
        today = interface_of(weir)
        for name, before in interface_of(self.weir).items():
            with self.subTest(name):
                now = {parameter.name: parameter for parameter in today[name]}
                for place, old in enumerate(before):
                    new = now.pop(old.name)
                    self.assertEqual((new.kind, new.default), (old.kind, old.default), old.name)
                    self.assertTrue(old.kind is old.KEYWORD_ONLY or today[name][place] is new, f"{old.name} has moved")
                self.assertEqual([new.name for new in now.values() if new.default is new.empty], [])


class BeforeTokenRenewal(WithTodaysInterface, unittest.TestCase):
    release = "abd742a"


class LastRelease(WithTodaysInterface, unittest.TestCase):
    release = "afda9e1"


if __name__ == "__main__":
    unittest.main()
