// Subscriptions through servers that cut, repeat, fall silent and send their readers away.

import assert from "node:assert/strict";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {waitUntil} from "./cluster.js";
import {eventAt, lose, refuse, startServer, stream} from "./faulty_server.js";
import {fakeBroker, inVirtualTime, openStream} from "./virtual_time.js";

/** Reads until `count` events have come; returns their data and the notices between them. */
async function read(weir, count, options = {}) {
  const seen = [];
  for await (const event of weir.subscribe("a", {onNotice: ({kind}) => seen.push(kind), ...options})) {
    seen.push(event.data);
    if (--count === 0) break;
  }
  return seen;
}

test("a stream that is cut goes on behind the last event", async (t) => {
  const server = await startServer(t, (response, asked, count) => {
    const write = stream(response);
    if (count === 1) {
      write(eventAt(1));
      write(eventAt(2));
      response.write(JSON.stringify(eventAt(3)).slice(0, 40), () => lose(response));
    } else {
      for (const position of [2, 3, 4]) write(eventAt(position));
    }
  });
  assert.deepEqual(await read(connect({servers: server.address}), 4), [1, 2, "lost", "resumed", 3, 4]);
  assert.equal(server.asked[1].query.get("from"), "after:eaaaaaaaa.2");
});

test("a stream that is cut before its first event begins at the same place", async (t) => {
  const server = await startServer(t, (response, asked, count) => {
    const write = stream(response, "eaaaaaaaa.41");
    if (count === 1) response.write("\n", () => lose(response));
    else write(eventAt(42));
  });
  await read(connect({servers: server.address}), 1);
  assert.deepEqual(server.asked.map(({query}) => query.get("from")), [null, "after:eaaaaaaaa.41"]);
});

test("a silent connection is replaced, a quiet one is not", (t) => inVirtualTime(t, async (clock) => {
  let beats = 0;
  const heartbeat = () => (++beats <= 8 ? clock.advance(100).then(() => "") : new Promise(() => {}));
  const {fetch, asked} = fakeBroker((request, count) => openStream(request, count > 1 ? () => eventAt(1) : heartbeat));
  const weir = connect({servers: "a.example:80", silenceTimeout: 400, fetch});
  assert.deepEqual(await read(weir, 1), ["lost", "resumed", 1]);
  assert.ok(asked[1].at - asked[0].at >= 8 * 100 + 400, "the heartbeats were heard");
}));

test("goaway leads to the member that it names", async (t) => {
  const third = await startServer(t, (response) => stream(response)(eventAt(2)));
  const second = await startServer(t, (response) => stream(response)(eventAt(3)));
  const first = await startServer(t, (response) => {
    const write = stream(response);
    write(eventAt(1));
    write({control: "goaway", to: third.address, cursor: "eaaaaaaaa.1"});
    response.end();
  });
  first.members = [first.address, second.address, third.address];
  assert.deepEqual(await read(connect({servers: first.address}), 2), [1, "lost", "resumed", 2]);
});

test("a gap is an error, or a notice in its place", async (t) => {
  const missing = {from_position: 2, to_position: 4};
  const server = await startServer(t, (response) => {
    const write = stream(response);
    write(eventAt(1));
    write({control: "gap", missing, resume: "opaque"});
    write(eventAt(5));
  });
  const weir = connect({servers: server.address});
  assert.deepEqual(await read(weir, 2), [1, "gap", 5]);
  await assert.rejects(read(weir, 2, {onNotice: undefined}), (error) => {
    assert.deepEqual([error.code, error.problem], ["gap", {missing, cursor: "opaque"}]);
    assert.match(error.message, /positions 2 to 4/);
    return true;
  });
});

test("a stream resumes behind a gap, with a cursor that the broker gave", async (t) => {
  for (const [resume, from] of [["opaque", "after:opaque"], [undefined, "after:eaaaaaaaa.1"]]) {
    const server = await startServer(t, (response, asked, count) => {
      const write = stream(response);
      if (count > 1) return write(eventAt(5));
      write(eventAt(1));
      write({control: "gap", missing: {from_position: 2, to_position: 4}, resume});
      response.end();
    });
    assert.deepEqual(await read(connect({servers: server.address}), 2), [1, "gap", "lost", "resumed", 5]);
    assert.equal(server.asked[1].query.get("from"), from);
  }
});

test("`until` as a duration names the same time after a cut", (t) => inVirtualTime(t, async (clock) => {
  const {fetch, asked} = fakeBroker((request, count) => openStream(request, () => (
    count > 1 ? {control: "finished"} : clock.advance(5_000).then(() => Promise.reject(new Error("cut"))))));
  await read(connect({servers: "a.example:80", fetch}), 1, {until: "1h"});
  const ends = asked.map(({url, at}) => at - parseInt(url.searchParams.get("until")));
  assert.deepEqual(ends, [-3_600_000, -3_600_000]);
}));

test("a subscription to no topics is refused before anything is sent", async () => {
  const weir = connect({servers: "a.example:80", fetch: assert.fail});
  await assert.rejects(weir.subscribe([]).next(), {code: "bad-argument"});
});

test("an error within a stream ends it, or begins it again if that can help", async (t) => {
  const problem = (name, isSafe) => (
      {control: "problem", type: `urn:weir:problem:${name}`, status: 401, safe_to_retry: isSafe});
  const server = await startServer(t, (response, asked, count) => {
    stream(response)(count === 1 ? problem("draining", true) : problem("unauthenticated", false));
    response.end();
  });
  await assert.rejects(read(connect({servers: server.address}), 1), {code: "unauthenticated", status: 401});
  assert.equal(server.asked.length, 2);
});

test("a cursor of another epoch is an error that names where to begin", async (t) => {
  const server = await startServer(t, (response) => refuse(response, 410, "epoch-changed", {earliest: "ebbbbbbbb.0"}));
  await assert.rejects(read(connect({servers: server.address}), 1, {from: "after:eaaaaaaaa.1"}),
      (error) => error.code === "epoch-changed" && error.problem.earliest === "ebbbbbbbb.0");
});

test("a reader that is slow applies backpressure", (t) => inVirtualTime(t, async (clock) => {
  let taken = 0;
  const {fetch, asked} = fakeBroker((request) => openStream(request, () => eventAt(++taken)));
  const events = connect({servers: "a.example:80", silenceTimeout: 400, fetch}).subscribe("a");
  await events.next();
  await clock.advance(2_000);
  assert.equal(taken, 1);
  assert.equal((await events.next()).value.position, 2);
  assert.equal(asked.length, 1, "the reader's own pause is no silence");
  await events.return();
}));

test("an aborted signal ends the loop without an error", async (t) => {
  const server = await startServer(t, (response) => stream(response)(eventAt(1)));
  const control = new AbortController();
  for await (const event of connect({servers: server.address}).subscribe("a", {signal: control.signal})) {
    assert.equal(event.position, 1);
    setImmediate(() => control.abort());
  }
  for await (const event of connect({servers: server.address}).subscribe("a", control)) assert.fail(event);
});

test("a loop that is left closes its connection", async (t) => {
  let closed = false;
  const server = await startServer(t, (response) => {
    response.on("close", () => closed = true);
    stream(response)(eventAt(1));
  });
  await read(connect({servers: server.address}), 1);
  await waitUntil(() => closed, "the connection is closed");
});

test("return() closes a subscription that waits for an event", async (t) => {
  let closed = false;
  const server = await startServer(t, (response) => {
    response.on("close", () => closed = true);
    stream(response);
  });
  const events = connect({servers: server.address}).subscribe("a");
  const next = events.next();
  await waitUntil(() => server.asked.length === 1, "the stream is open");
  await events.return();
  assert.equal((await next).done, true);
  await waitUntil(() => closed, "the connection is closed");
});

test("looking for a broker has an end", async (t) => {
  await assert.rejects(read(connect({servers: "127.0.0.1:1", deadline: 1_000}), 1), {code: "unreachable"});
  const server = await startServer(t, (response, asked, count) => {
    if (count > 1) return refuse(response, 503, "unfit", {safe_to_retry: true});
    stream(response)(eventAt(1));
    lose(response);
  });
  await assert.rejects(read(connect({servers: server.address}), 2, {reconnectFor: 200}), {code: "unfit"});
});

test("a broker that names nobody else is left behind the last event", async (t) => {
  const server = await startServer(t, (response, asked, count) => {
    const write = stream(response);
    write(eventAt(count));
    if (count === 1) response.end(`${JSON.stringify({control: "goaway", to: null, cursor: null})}\n`);
  });
  assert.deepEqual(await read(connect({servers: server.address}), 2), [1, "lost", "resumed", 2]);
  assert.equal(server.asked[1].query.get("from"), "after:eaaaaaaaa.1");
});

test("the text of an event is its payload, whatever its type is called", async (t) => {
  const types = {"text/json": '"quoted"', "application/json; charset=utf-8": '"quoted"', "application/a+json": "1"};
  const server = await startServer(t, (response) => {
    const write = stream(response);
    Object.entries(types).forEach(([type, text], n) =>
      write({...eventAt(n + 1), content_type: type, data_base64: btoa(text)}));
  });
  const texts = {};
  for await (const {contentType, text} of connect({servers: server.address}).subscribe("a")) {
    texts[contentType] = text;
    if (Object.keys(texts).length === 3) break;
  }
  assert.deepEqual(texts, types);
});
