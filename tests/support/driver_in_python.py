#!/usr/bin/env python3
"""Lets client_behaviour_test.py use the Python client: `driver_in_python.py [asyncio]`. driver_in_javascript.mjs and
driver_in_cpp.cpp do the same. Each line of the input is a command in JSON, with `do` and `topic`. Each gets a line with
its result, or with `error`, `status`, `reason` and `detail`.

    connect           server, timeout_ms, and token, token_file or token_callback (a file that a callback reads)
                      with token_retry_ms, and `failing_calls`: how many of its first calls throw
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
    cancel            id -> cancelled
    get_key           key -> bytes
    get               path -> lines, how many the body has
    read              until -> texts and "gap", from the earliest event; without `until`, until it has caught up
    state             -> texts, of a table where the client has tables
    subscribe         from
    subscribed        waits until the broker has the subscription
    next              -> bytes, trace, offset, last, ttl_ms and batch (index, size); or gap (its detail), removed (the
                      cause), resumed or finished
    work              -> handled, gaps. Works on one event at a time in the group `topic`. The text of an event may tell
                      the handler to "fail", to "stop" the worker, or to "stop and give up".

An event has id, key, headers, content_type, last, replace, ttl_ms, delay_ms, and one of: text or bytes (base64),
repeated `times` times; json; unfit, which is {"order": {"tags": [0, X]}} with a "set" or "nan" as X.
"""

import asyncio
import base64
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


def arguments_of(event):
    if "unfit" in event:
        data = {"order": {"tags": [0, {"set": {1}, "nan": float("nan")}[event["unfit"]]]}}
    elif "json" in event:
        data = event["json"]
    else:
        data = (event["text"] if "text" in event else base64.b64decode(event["bytes"])) * event.get("times", 1)
    given = {name: event[name] for name in ("id", "key", "headers", "content_type", "last", "replace") if name in event}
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

    async def cancel(self, command):
        return {"cancelled": await done(self.client.cancel(command["topic"], command["id"]))}

    async def get_key(self, command):
        event = await done(self.client.get_key(command["topic"], command["key"]))
        return {"bytes": base64.b64encode(event.raw if event else b"").decode()}

    async def get(self, command):
        return {"lines": len((await done(self.client.request("GET", command["path"]))).body.splitlines())}

    async def read(self, command):
        subscription = self.client.subscribe(command["topic"], from_="earliest", until=command.get("until"))
        notices, texts = subscription.notices(), []
        while notice := await following(notices):
            if isinstance(notice, weir.Event):
                texts.append(notice.data)
            elif isinstance(notice, weir.Gap):
                texts.append("gap")
            elif isinstance(notice, weir.CaughtUp) and "until" not in command:
                subscription.close()
        return {"texts": texts}

    async def state(self, command):
        texts = []

        async def copy():
            texts.extend(event.data for event in table.values())

        await within(table := self.client.table(command["topic"]), copy)
        return {"texts": texts}

    async def subscribe(self, command):
        self.subscription = self.client.subscribe(command["topic"], from_=command.get("from", "earliest"))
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
                case None:
                    return {"finished": True}
                case weir.Gap():
                    return {"gap": notice.detail}
                case weir.Resumed():
                    return {"resumed": True}

    async def work(self, command):
        handled, gaps = [], []

        async def handle():
            for event in claim:
                handled.append(event.data)
                if event.data.startswith("stop"):
                    await done(self.client.close())
                if event.data in ("fail", "stop and give up"):
                    raise ArithmeticError("it fails as it was told")

        group = self.client.group(command["topic"])
        claims = group.claims(command["topic"], max=1, delay=0.01, on_gap=lambda gap: gaps.append(gap.detail))
        while (claim := await following(claims)) is not None:
            try:
                await within(claim.batch(), handle)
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
