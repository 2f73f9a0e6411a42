#!/usr/bin/env python3
"""Each option of each call, given to each other call and in the wrong type: it works or raises. No guard is dropped."""

import contextlib
import enum
import inspect
import re
import threading
import tomllib
import unittest
from datetime import timedelta
from fractions import Fraction

import started
import both_clients
import weir
import weir.aio

TIME = "2030-01-31T09:00:00Z"
# The parameters that change a request, each with a value that fits.
SENT = {
    **{"topic": "other", "data": 2, "events": [2], "id": "o-1", "source": "shop", "key": "k2", "expect": 3, "next": 4},
    **{"headers": {"tenant": "7"}, "content_type": "application/x+json", "delay": 5, "deliver_at": TIME, "ttl": 5},
    **{"replace": True, "last": True, "idempotency_key": "b-1", "from_": "earliest", "until": 5},
    **{"order": "topic", "limit": 6, "partition": 1, "method": "PUT", "path": "/v1/topics/b", "body": {"a": 1}},
    **{"max": 2, "lease": 7, "lanes": 8, "start": 1, "reason": "why", "dry_run": True, "cursor": "earliest"},
    **{"action": "retry", "offset": 9, "max_deliveries": 3, "span": 9, "count": False, "name": "other"},
    **{"token": "secret", "tombstone": True, "created": TIME, "key_bytes": b"\xff", "raw_headers": [(b"A", None)]},
    **{"max_bytes": 9, "min_position": 3, "stale": True, "removals": True, "keep_current": True, "skip": True},
    **{"owner": "ann"},
}
# Those that show only later, or with others.
KEPT = {
    **{"timeout": 50, "reconnect": 50, "token_retry": 1, "token_file": None, "ca_file": None, "server": None},
    **{"queue_bytes": 1000, "repeatable": True, "wait": 0, "renew_for": 1, "prefetch": True, "concurrency": 1},
    **{"on_change": print, "on_live": print, "on_gap": print, "on_error": print, "handler": print},
    **{"stop": threading.Event(), "upto": None, "linear": True},
}
# What a call has where its parameter has no default.
NEEDED = {
    **{"topic": "a", "data": None, "events": [1], "id": "x", "key": "k", "next": 0, "method": "DELETE", "name": "g"},
    **{"path": "/v1/topics/a", "cursor": "latest", "action": "skip", "offset": 0, "max_deliveries": 2, "order": "key"},
    **{"owner": "bob"},
}


def parameters_of(function):
    return {name: one for name, one in inspect.signature(function).parameters.items() if name != "self"}


class Table:
    """The proxy refuses every request, and remembers it."""

    def setUp(self):
        super().setUp()
        self.direct.publish(self.name, 1)
        self.claim = self.first(self.group.claims(self.name, lease=both_clients.LEASE_S))
        self.proxy.behaviour = self.refuse
        self.addCleanup(setattr, self.proxy, "behaviour", self.forward)  # so that the claim is given back

    def in_batch(self, batch, act=lambda batch: None):
        return self.within(batch, lambda batch: (act(batch), batch.publish("a", 1)))

    def places(self):
        """Each function that takes arguments, with how to carry out a call of it."""
        client, group, claim = self.client, self.client.group("g"), self.claim
        places = {}
        for owner, names in (
            (client, "publish publish_all get_key delete_key remove_events cancel read request"),
            (client, "find_id claim_id release_id"),
            (group, "run create set_topics set_order replay resolve_waiting seek seek_to set_dead_letters"),
            (claim, "commit renew nack"),
        ):
            places |= {getattr(owner, name): lambda call: self.done(call()) for name in names.split()}
        for name in ("publish", "delete_key", "expect"):
            places[getattr(self.module.Batch, name)] = lambda call: self.in_batch(client.batch(), call)
        return places | {
            type(client): self.use_client,
            client.batch: lambda call: self.in_batch(call()),
            claim.batch: lambda call: self.in_batch(call()),
            client.subscribe: lambda call: self.done(call().subscribed()),
            client.table: lambda call: self.enter(call()),
            client.group: lambda call: self.done(call().info()),
            group.claims: lambda call: self.first(call()),
            weir.OutgoingEvent: lambda call: self.done(client.publish_all("a", [call()])),
        }

    def outcome(self, function, use, **options):
        """Returns the TypeError, or else the requests."""
        own = parameters_of(function)
        named = {name: NEEDED.get(name, print) for name, one in own.items() if one.default is one.empty}
        named |= {"server": self.proxy.address} if "server" in own else {}
        is_by_offset = function.__name__ == "remove_events" and options.keys().isdisjoint(("key", "source", "headers"))
        named |= {"offset": 0} if is_by_offset else {}
        named |= {name: value for name, value in options.items() if value is not None or name not in named}
        placed = [named.pop(name) for name in ("handler", "topics") if name in own]
        if "topics" in own:
            placed[-1] = options.get("topics", "a")
        self.sent = []
        try:
            use(lambda *owner: function(*owner, *placed, **named))
        except weir.WeirError as error:
            self.assertEqual(error.code, "bad-request")
        except TypeError as error:
            self.assertEqual(self.sent, [])
            return error
        return re.sub(r"[0-9a-f-]{32,36}|timeout=\w+", "", repr(self.sent))

    def refuse(self, call):
        headers = [call.headers.get(name) for name in ("Idempotency-Key", "Authorization", "tenant")]
        self.sent.append((call.command, call.path, call.body, headers))
        call.problem(400, "bad-request", False)

    def test_each_call_applies_its_options(self):
        for function, use in self.places().items():
            own = parameters_of(function)
            for name in own.keys() - {"topics"}:
                with self.subTest(f"{function.__qualname__} {name}"):
                    base = {"order": "key"} if name == "lanes" else {}
                    base |= {"expect": 0} if name == "partition" and "expect" in own else {}
                    value = "desc" if name == "order" and "limit" in own else (SENT | KEPT)[name]
                    sent = self.outcome(function, use, **base, **{name: value})
                    self.assertIsInstance(sent, str)
                    # A worker's `delay` is that of a later redelivery.
                    if name in SENT and not (name == "delay" and "lease" in own):
                        self.assertNotEqual(sent, self.outcome(function, use, **base))

    def test_each_call_refuses_the_options_of_the_others(self):
        for function, use in self.places().items():
            for name in (SENT | KEPT).keys() - parameters_of(function).keys():
                with self.subTest(f"{function.__qualname__} {name}"):
                    self.assertIsInstance(self.outcome(function, use, **{name: (SENT | KEPT)[name]}), TypeError)

    def test_each_call_refuses_wrong_types(self):
        for function, use in self.places().items():
            for name in parameters_of(function).keys() - {"data", "body"}:
                value = (SENT | KEPT).get(name, "a")
                takes_text = isinstance(value, str) or name in ("until", "server", "token_file", "ca_file")
                takes_bytes = name == "key" and "bytes" in str(parameters_of(function)[name].annotation)
                other = 1.5 if takes_bytes else b"1" if takes_text else "1"
                for wrong in (object(), other, *([] if isinstance(value, bool) else [True])):
                    with self.subTest(f"{function.__qualname__} {name}={wrong!r}"):
                        error = self.outcome(function, use, **{name: wrong})
                        self.assertIsInstance(error, TypeError)
                        self.assertIn(f"{name} must be", str(error))

    def test_the_table_has_every_method_with_parameters(self):
        tested = {getattr(function, "__func__", function) for function in self.places()}
        for kind in filter(inspect.isclass, map(vars(self.module).get, self.module.__all__)):
            for name, method in inspect.getmembers(kind, inspect.isfunction):
                if not name.startswith("_") and parameters_of(method) and name not in ("get", "wait", "progress"):
                    self.assertIn(method, tested)

    def test_values_that_stand_for_the_annotated_types_pass(self):
        size, drink = enum.IntEnum("Size", "ONE").ONE, enum.Enum("Drink", "TEA").TEA
        self.proxy.behaviour = self.forward
        options = {"id": drink, "key": size, "expect": size, "headers": [("a", 1)], "ttl": timedelta(hours=1)}
        self.assertEqual(self.done(self.client.publish(self.name, 1, **options, last=0, replace=None)).offset, 1)
        self.done(self.claim.renew(Fraction(61, 2)))

    def test_a_second_expectation_does_not_replace_the_first(self):
        def fill(batch, *offsets):
            batch.publish(self.name, "decided")
            for offset in offsets:
                batch.expect(self.name, offset)

        def fill_and_ignore(batch):
            with contextlib.suppress(weir.ExpectationFailedError):
                fill(batch, 0, 1)

        self.proxy.behaviour = self.forward
        for stale in (lambda batch: fill(batch, 0, 1), lambda batch: fill(batch, 1, 0), fill_and_ignore):
            self.assertRaises(weir.ExpectationFailedError, self.within, self.client.batch(), stale)
        self.within(self.client.batch(), lambda batch: fill(batch, 1, 1))
        self.assertEqual(self.stored(self.name), [1, "decided"])

    def test_a_batch_with_a_key_is_stored_once_and_its_events_can_be_looked_up(self):
        def send(data):
            def fill(batch):
                batch.publish(self.name, data, id="own")
                batch.delete_key(self.name, "k")
                batch.expect(self.name, 1)

            return self.within(self.client.batch(idempotency_key='"7"\\'), fill)

        self.proxy.behaviour = self.forward
        results = [(one.id, one.offset, one.duplicate) for one in send(1) + send(1)]
        self.assertEqual(results, [("own", 1, False), ('"7"\\:1', 2, False), ("own", 1, True), ('"7"\\:1', 2, True)])
        self.assertRaisesRegex(weir.WeirError, "^id-reuse", send, 2)
        self.assertEqual(self.direct.request("GET", f"/v1/ids/{self.name}?id=%227%22%5C:1").json()["offset"], 2)
        for key in ("", "é", "a\r\nb"):
            self.assertRaisesRegex(ValueError, "printable ASCII", self.client.batch, idempotency_key=key)


class TableOfThreads(Table, both_clients.Blocking, unittest.TestCase):
    module = weir

    def places(self):
        producer = self.enterContext(self.client.producer())
        return super().places() | {
            self.client.producer: lambda call: call().publish("a", 1).result(),
            producer.publish: lambda call: call().result(),
            producer.delete_key: lambda call: call().result(),
            producer.flush: lambda call: call(),
        }

    def use_client(self, make):
        with make() as client:
            client.read("a")

    def enter(self, table):
        with table:
            pass


class TableOfTasks(Table, both_clients.Asyncio, unittest.TestCase):
    module = weir.aio

    def use_client(self, make):
        async def use():
            async with make() as client:
                await client.read("a")

        self.done(use())

    def enter(self, table):
        self.done(table.__aenter__())


class Version(unittest.TestCase):
    def test_it_is_that_of_the_package(self):
        project = tomllib.loads((started.PACKAGE / "pyproject.toml").read_text())["project"]
        self.assertEqual(weir.__version__, project["version"], "`make version` sets it")


if __name__ == "__main__":
    unittest.main()
