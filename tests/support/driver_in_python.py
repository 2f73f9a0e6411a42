#!/usr/bin/env python3
"""Lets client_behaviour_test.py use the Python client: `driver_in_python.py [asyncio]`. driver_in_javascript.mjs and
driver_in_cpp.cpp do the same. Each line of the input is a command in JSON, with `do`, `topic` and `group`. Each gets
a line with its result, or with `error`, `status`, `reason` and `detail`.

    connect           server, timeout_ms, and token, token_file or token_callback (a file that a callback reads)
                      with token_retry_ms, and `failing_calls`: how many of its first calls throw. With
                      `http_only`, the server is one that knows no WebSocket.
    callbacks         -> count, how often the token callback was called
    close             closes the client
    publish           an event -> id, duplicate
    publish_all       events, all of them `times` times -> count
    publish_changing  publishes one list `count` times in one request, and appends a number to it each time
    publish_in_child  an event, which a forked process publishes before it exits
    publish_many      count -> count. Publishes without waiting for each result. With `expect`, each event has its own
                      topic. In JavaScript, it blocks between the calls, for `computes_deadlines` timeouts in all.
                      In C++, each is a batch of a BatchPublisher.
    queue             events -> outcomes. Only in C++: each event is a batch of a BatchPublisher.
    empty_batch       expect -> count
    publish_expecting an event, next, partition
    copy              to: publishes the topic's events there, without `last`
    together          calls: commands that begin in this order, and where the client allows it, at once
    cancel            id -> cancelled
    find_id           id -> state; or absent
    claim_id          id, owner, lease_ms -> own
    release_id        id, owner
    get_key           key, linear, stale -> bytes, topic, offset, stale; or absent
    delete_key        key, id -> offset, duplicate
    remove            offset, partition, a filter, dry_run, keep_current -> count, copies, current (keys)
    get               path -> lines, how many the body has
    read              from, until, and a filter: key or keys, sources, headers (a list for each name) -> texts, offsets,
                      cursors, partitions; also partition and stale. Without `until`, it reads until it has caught up.
                      With as_page, it reads one page, with max_bytes and wait_ms.
                      A tombstone's text is "deleted KEY".
    table             opens a table, and waits until it is loaded. Not in C++, like the next four.
    changes, live     -> the next call of that callback; a change is [key, text before, text after], each maybe "none"
    rows              -> rows, as sorted KEY=TEXT, and live
    row               key -> text
    close_table
    state             -> texts, of a table where the client has tables
    subscribe         from, removals
    subscribed        waits until the broker has the subscription
    next              -> bytes, trace, offset, last, ttl_ms and batch (index, size); or gap (its detail), removed (the
                      cause), retracted (offsets), resumed or finished
    create_group      from, order
    set_topics        topics, skip
    remove_group
    set_order         order, lanes
    set_dead_letters  deliveries, to
    seek              to; or offset, partition, of (its topic) -> cursor
    info              -> as GET /v1/groups/{group}
    replay            from, until, of (a topic), key, reason, dry_run -> totals: matched, replayed, duplicates
    claim             max, max_bytes, lease_ms, wait_ms, order, lanes -> as `read`, and deliveries
    commit            claim (its number; default: the last), through (an event's number), a text for the topic `results`
    nack, renew       claim; a nack also delay_ms, reason, uncounted
    work              max, results (a topic for copies) -> handled, gaps. The text of an event may tell the handler to
                      "fail", to "stop" the worker, or to "stop and give up".

key_bytes (base64) may stand for any key.
An event has id, source, key, headers, content_type, last, replace, tombstone, ttl_ms, delay_ms, and: text or bytes
(base64), repeated `times` times; json; unfit, which is {"order": {"tags": [0, X]}} with a "set" or "nan" as X.
"""

import asyncio
import base64
import dataclasses
import inspect
import json
import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "clients/python"))

import weir

IS_ASYNC = sys.argv[1:] == ["asyncio"]
if IS_ASYNC:
    import weir.aio


async def done(result):
    return await result if inspect.isawaitable(result) else result


async def following(iterator):
    return await anext(iterator, None) if IS_ASYNC else next(iterator, None)


async def within(batch, work):
    if IS_ASYNC:
        async with batch:
            await work()
    else:
        with batch:
            await work()


def among(command, *names, **renamed):
    """The members of a command as arguments; `renamed` maps an argument to its member."""
    members = dict(zip(names, names)) | renamed
    return {argument: command[member] for argument, member in members.items() if member in command}


def key_of(command):
    return base64.b64decode(command["key_bytes"]) if "key_bytes" in command else command.get("key", command.get("keys"))


def filter_of(command):
    return {"key": key_of(command), **among(command, "headers", source="sources")}


def summary_of(events):
    texts = [f"deleted {event.key or ''}" if event.tombstone else event.raw.decode() for event in events]
    return {
        "texts": texts,
        "offsets": [event.offset for event in events],
        "cursors": [event.cursor for event in events],
        "partitions": [event.partition for event in events],
    }


def arguments_of(event):
    if event.keys().isdisjoint(("unfit", "json", "text", "bytes")):
        data = None
    elif "unfit" in event:
        data = {"order": {"tags": [0, {"set": {1}, "nan": float("nan")}[event["unfit"]]]}}
    elif "json" in event:
        data = event["json"]
    else:
        data = (event["text"] if "text" in event else base64.b64decode(event["bytes"])) * event.get("times", 1)
    given = among(event, "id", "source", "key", "headers", "content_type", "last", "replace", "tombstone")
    if "key_bytes" in event:
        given["key_bytes"] = key_of(event)
    seconds = {name: event[f"{name}_ms"] / 1000 for name in ("ttl", "delay") if f"{name}_ms" in event}
    return {"data": data, **given, **seconds}


def result_of(event):
    return {
        "bytes": base64.b64encode(event.raw).decode(),
        "trace": list(event.trace.items()),
        "offset": event.offset,
        "last": event.last,
        "ttl_ms": event.ttl and event.ttl.total_seconds() * 1000,
        "batch": event.batch and [event.batch.index, event.batch.size],
    }


class Commands:
    client = None

    async def connect(self, command):
        if self.client:
            await done(self.client.close())
        file, self.calls = command.get("token_callback"), 0

        def callback():
            self.calls += 1
            if self.calls <= command.get("failing_calls", 0):
                raise ConnectionError("the login service is down")
            return Path(file).read_text()

        self.client = (weir.aio.Client if IS_ASYNC else weir.Client)(
            command["server"],
            token=callback if file else command.get("token"),
            token_file=command.get("token_file"),
            timeout=command["timeout_ms"] / 1000,
            token_retry=command.get("token_retry_ms", 60_000) / 1000,
        )
        self.group, self.claims, self.loops = self.client.group(command.get("group", "g")), [], []

    async def callbacks(self, _):
        return {"count": self.calls}

    async def close(self, _):
        await done(self.client.close())

    async def publish(self, command):
        published = await done(self.client.publish(command["topic"], **arguments_of(command)))
        return {"id": published.id, "duplicate": published.duplicate}

    async def publish_all(self, command):
        events = [weir.OutgoingEvent(**arguments_of(event)) for event in command["events"]] * command.get("times", 1)
        return {"count": len(await done(self.client.publish_all(command["topic"], events)))}

    async def publish_changing(self, command):
        numbers = []
        events = (numbers.append(number) or numbers for number in range(command["count"]))
        await done(self.client.publish_all(command["topic"], events))

    async def publish_in_child(self, command):
        async def publish_and_close():
            await self.publish(command)
            await done(self.client.close())

        if (child := os.fork()) == 0:
            try:
                asyncio.run(publish_and_close())
            finally:
                os._exit(0)
        os.waitpid(child, 0)

    async def publish_many(self, command):
        count, expect = command["count"], command.get("expect")
        publisher = self.client if IS_ASYNC else self.client.producer()
        calls = []
        for number in range(count):
            topic = command["topic"] if expect is None else f"{command['topic']}/{number}"
            calls.append(publisher.publish(topic, number, expect=expect))
        results = await asyncio.gather(*calls) if IS_ASYNC else [call.result() for call in calls]
        return {"count": len(results)}

    async def empty_batch(self, command):
        async def expect():
            if "expect" in command:
                batch.expect(command["topic"], command["expect"])

        await within(batch := self.client.batch(), expect)
        return {"count": len(batch.results)}

    async def publish_expecting(self, command):
        expectation = among(command, "partition", expect="next")
        await done(self.client.publish(command["topic"], **arguments_of(command), **expectation))

    async def copy(self, command):
        events = (await done(self.client.read(command["topic"]))).events
        copies = [dataclasses.replace(event.copy(), last=False) for event in events]
        await done(self.client.publish_all(command["to"], copies))

    async def together(self, command):
        await asyncio.gather(*(getattr(self, call["do"])(call | among(command, "topic")) for call in command["calls"]))

    async def find_id(self, command):
        found = await done(self.client.find_id(command["topic"], command["id"]))
        return {"state": found.state} if found else {"absent": True}

    async def claim_id(self, command):
        lease = command["lease_ms"] / 1000 if "lease_ms" in command else None
        claimed = await done(self.client.claim_id(command["topic"], command["id"], owner=command["owner"], lease=lease))
        return {"own": claimed.is_own}

    async def release_id(self, command):
        await done(self.client.release_id(command["topic"], command["id"], command["owner"]))

    async def cancel(self, command):
        return {"cancelled": await done(self.client.cancel(command["topic"], command["id"]))}

    async def get_key(self, command):
        event = await done(self.client.get_key(command["topic"], key_of(command), **among(command, "linear", "stale")))
        return {**result_of(event), "topic": event.topic, "stale": event.is_stale} if event else {"absent": True}

    async def delete_key(self, command):
        stored = await done(self.client.delete_key(command["topic"], key_of(command), **among(command, "id")))
        return {"offset": stored.offset, "duplicate": stored.duplicate}

    async def remove(self, command):
        selector = among(command, "offset", "partition", "dry_run", "keep_current") | filter_of(command)
        count = await done(self.client.remove_events(command["topic"], **selector))
        return {"count": count, "copies": count.copies, "current": [key for _, key in count.current]}

    async def get(self, command):
        return {"lines": len((await done(self.client.request("GET", command["path"]))).body.splitlines())}

    async def read(self, command):
        options = among(command, "until", "partition", "stale") | filter_of(command)
        if "as_page" in command:
            options |= among(command, "max_bytes", from_="from") | {"wait": command.get("wait_ms", 0) / 1000}
            page = await done(self.client.read(command["topic"], **options))
            return {**summary_of(page.events), "stale": page.is_stale}
        subscription = self.client.subscribe(command["topic"], from_=command.get("from", "earliest"), **options)
        notices, events = subscription.notices(), []
        while notice := await following(notices):
            if isinstance(notice, weir.Event):
                events.append(notice)
            elif isinstance(notice, weir.Gap):
                return {"error": "gap"}
            elif isinstance(notice, weir.CaughtUp) and "until" not in command:
                subscription.close()
        return summary_of(events)

    async def table(self, command):
        def on_change(some):
            texts = [[one.key, *(side.data if side else "none" for side in (one.previous, one.event))] for one in some]
            later(changes.put_nowait, texts)

        later = asyncio.get_running_loop().call_soon_threadsafe
        self.heard = changes, live = asyncio.Queue(), asyncio.Queue()
        self.watched = self.client.table(
            command["topic"], on_change=on_change, on_live=lambda is_live: later(live.put_nowait, is_live)
        )
        await (self.watched.__aenter__() if IS_ASYNC else done(self.watched.__enter__()))

    async def changes(self, _):
        return {"changes": await self.heard[0].get()}

    async def live(self, _):
        return {"live": await self.heard[1].get()}

    async def rows(self, _):
        rows = sorted(f"{key}={event.data}" for (_, key), event in self.watched.items())
        return {"rows": rows, "live": self.watched.is_live}

    async def row(self, command):
        event = self.watched.get((command["topic"], command["key"]))
        return {"text": event.data if event else "none"}

    async def close_table(self, _):
        self.watched.close()
        await done(self.watched.wait())

    async def state(self, command):
        texts = []

        async def copy():
            texts.extend(event.data for event in table.values())

        await within(table := self.client.table(command["topic"]), copy)
        return {"texts": texts}

    async def subscribe(self, command):
        options = {"from_": command.get("from", "earliest"), **among(command, "removals")}
        self.subscription = self.client.subscribe(command["topic"], **options)
        self.notices = self.subscription.notices()

    async def subscribed(self, _):
        await done(self.subscription.subscribed())

    async def next(self, _):
        while True:
            match notice := await following(self.notices):
                case weir.Event():
                    return result_of(notice)
                case weir.Removed():
                    return {"removed": notice.cause}
                case weir.Retracted():
                    return {"retracted": notice.offsets}
                case None:
                    return {"finished": True}
                case weir.Gap():
                    return {"gap": notice.detail}
                case weir.Resumed():
                    return {"resumed": True}

    async def create_group(self, command):
        await done(self.group.create(command["topic"], **among(command, "order", from_="from")))

    async def set_topics(self, command):
        await done(self.group.set_topics(*command["topics"], **among(command, "skip")))

    async def remove_group(self, _):
        await done(self.group.remove())

    async def set_order(self, command):
        await done(self.group.set_order(command.get("order"), command.get("lanes")))

    async def set_dead_letters(self, command):
        await done(self.group.set_dead_letters(command["deliveries"], command["to"]))

    async def seek(self, command):
        if "to" in command:
            return {"cursor": await done(self.group.seek(command["to"]))}
        place = among(command, "partition", topic="of")
        return {"cursor": await done(self.group.seek_to(command["offset"], **place))}

    async def info(self, _):
        return await done(self.group.info())

    async def replay(self, command):
        selection = among(command, "until", "key", "reason", "dry_run", start="from", topic="of")
        totals = await done(self.group.replay(**selection))
        return {"totals": [totals.matched, totals.replayed, totals.duplicates]}

    async def claim(self, command):
        times = {"lease": command.get("lease_ms", 3_600_000) / 1000, "wait": command.get("wait_ms", 0) / 1000}
        options = among(command, "max", "max_bytes", "order", "lanes")
        self.loops.append(self.group.claims(command["topic"], renew_for=0, **times, **options))
        if (claim := await following(self.loops[-1])) is None:
            return summary_of([])
        self.claims.append(claim)
        return {**summary_of(claim.events), "deliveries": claim.deliveries}

    async def commit(self, command):
        async def add_result():
            batch.publish(command["results"], command["text"])

        claim = self.claims[command.get("claim", -1)]
        through = claim.events[command["through"]] if "through" in command else None
        await (within(batch := claim.batch(through), add_result) if "text" in command else done(claim.commit(through)))

    async def nack(self, command):
        delay, reason = command.get("delay_ms", 0) / 1000, command.get("reason", "")
        await done(self.claims[command.get("claim", -1)].nack(delay, reason, count="uncounted" not in command))

    async def renew(self, command):
        await done(self.claims[command.get("claim", -1)].renew(3600))

    async def work(self, command):
        handled, gaps = [], []

        async def handle():
            for event in claim:
                handled.append(event.data)
                if event.data.startswith("stop"):
                    await done(self.client.close())
                if event.data in ("fail", "stop and give up"):
                    raise ArithmeticError("it fails as it was told")
                if "results" in command:
                    batch.publish(command["results"], event.data)

        claims = self.group.claims(
            command["topic"], max=command.get("max", 1), delay=0.01, on_gap=lambda gap: gaps.append(gap.detail)
        )
        while (claim := await following(claims)) is not None:
            try:
                await within(batch := claim.batch(), handle)
            except ArithmeticError:
                continue
        return {"handled": handled, "gaps": gaps}


async def main():
    commands = Commands()
    for command in map(json.loads, sys.stdin):
        try:
            result = await getattr(commands, command["do"])(command) or {}
        except weir.WeirError as error:
            result = {"error": error.code, "status": error.status, "detail": error.detail}
            result["reason"] = error.problem.get("reason")
        except ConnectionError as error:
            result = {"error": "callback", "detail": str(error)}
        except (TypeError, ValueError) as error:
            result = {"error": "bad-argument", "detail": str(error)}
        print(json.dumps(result), flush=True)


if __name__ == "__main__":
    asyncio.run(main())
