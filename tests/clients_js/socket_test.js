// A browser's shared WebSocket, with a scripted broker: credit, silence and goaway. page_test.js has a real browser.

import assert from "node:assert/strict";
import {test} from "node:test";

import {eventAt} from "./faulty_server.js";
import {fakeBroker, inVirtualTime, problem} from "./virtual_time.js";

globalThis.document = {};
const {connect} = await import("../../clients/js/weir.js");

/**
 * Returns a client, and its sockets so far. `serve(message, socket)` gets what it sends, once it is subscribed.
 * `greet(sub, socket)` may return another response to a `sub`.
 */
function browser(serve, options, greet = () => undefined) {
  const sockets = [];
  globalThis.fetch = fakeBroker(() => assert.fail("a subscription has used fetch()")).fetch;
  globalThis.WebSocket = class {
    static OPEN = 1;
    readyState = 0;
    sent = [];
    constructor(url) {
      this.url = url;
      this.number = sockets.push(this);
      setImmediate(() => (this.readyState = 1, this.onopen?.()));
    }
    send(text) {
      const message = JSON.parse(text);
      this.sent.push(message);
      if (message.op === "sub") {
        this.say({sid: message.sid, ...(greet(message, this) ?? {op: "subscribed", cursor: "eaaaaaaaa.0"})});
      }
      serve(message, this);
    }
    say(message) {
      queueMicrotask(() => this.onmessage?.({data: JSON.stringify(message)}));
    }
    close() {
      this.readyState = 3;
    }
  };
  return {weir: connect({servers: ["https://a.example", "https://b.example"], ...options}), sockets};
}

test("an unread subscription gets less credit for larger events", (t) => inVirtualTime(t, async (clock) => {
  for (const [size, least, most] of [[10, 256, 1_024], [100_000, 3, 16]]) {
    let sent = 0;
    const {weir, sockets} = browser(({op, sid, credit, n = credit}, socket) => {
      while (op !== "unsub" && n-- > 0) socket.say({op: "event", sid, ...eventAt(++sent, "x".repeat(size))});
    });
    const events = weir.subscribe("a");
    for (let read = 1; read <= 40; read++) assert.equal((await events.next()).value.position, read);
    await clock.advance(1_000);
    assert.ok(sent - 40 >= least && sent - 40 <= most, `${sent} events of ${size} bytes`);
    await events.return();
    assert.equal(sockets[0].readyState, 3);
  }
}));

test("a quiet WebSocket is kept, and a silent one is replaced", (t) => inVirtualTime(t, async () => {
  const {weir, sockets} = browser(({op, sid}, socket) => {
    if (socket.number > 1 && op === "sub") socket.say({op: "event", sid, ...eventAt(1)});
    if (op === "unsub" && performance.now() < 5_000) socket.say({op: "error", sid, problem: {status: 404}});
  }, {silenceTimeout: 900});
  const subscriptions = [weir.subscribe("a"), weir.subscribe("b")];
  await Promise.all(subscriptions.map((events) => events.next()));
  assert.ok(performance.now() > 5_000 && performance.now() < 6_500, `after ${performance.now()} ms`);
  assert.deepEqual(sockets.map(({url, readyState}) => [url, readyState]),
      [["wss://a.example/v1/ws?prefer=full-cursors", 3], ["wss://b.example/v1/ws?prefer=full-cursors", 1]]);
  await Promise.all(subscriptions.map((events) => events.return()));
}));

test("`until` is reached when the broker says so, not when its WebSocket closes", (t) => inVirtualTime(t, async () => {
  const {weir} = browser(({op, sid}, socket) => {
    if (op !== "sub") return;
    socket.say({op: "event", sid, ...eventAt(socket.number)});
    if (socket.number === 1) setImmediate(() => socket.onclose({code: 1000}));
    else socket.say({op: "finished", sid, cursor: "eaaaaaaaa.2"});
  });
  const positions = [];
  for await (const {position} of weir.subscribe("a", {from: 0, until: 1})) positions.push(position);
  assert.deepEqual(positions, [1, 2]);
}));

test("after goaway, each subscription resumes behind its own cursor", (t) => inVirtualTime(t, async () => {
  const {weir, sockets} = browser(({op, sid}, socket) => {
    if (op === "sub" && socket.number > 1) socket.say({op: "event", sid, ...eventAt(9)});
    else if (op === "sub" && sid === 2) socket.say({op: "goaway", to: null, cursors: {1: "e.5", 2: "e.7"}});
  }, {token: "secret"});
  const subscriptions = [weir.subscribe("a", {key: "k"}), weir.subscribe(["b", "c/+"], {key: "k"})];
  await Promise.all(subscriptions.map((events) => events.next()));
  const [auth, ...others] = sockets[1].sent;
  assert.deepEqual([auth.op, auth.token, sockets.length], ["auth", "secret", 2]);
  assert.deepEqual(others.filter(({op}) => op === "sub").map(({topic, from, key}) => `${topic} ${from} ${key}`).sort(),
      ["a after:e.5 k", "b,c/+ after:e.7 k"]);
  await Promise.all(subscriptions.map((events) => events.return()));
}));

test("a goaway in place of `subscribed` leads to the next member at once", (t) => inVirtualTime(t, async () => {
  const greet = (_, socket) => (socket.number === 1 ? {op: "goaway", to: null} : undefined);
  const {weir, sockets} = browser(() => {}, {}, greet);
  const events = weir.subscribe("a", {from: -1});
  await events.subscribed();
  assert.ok(performance.now() < 1_000, `after ${performance.now()} ms`);
  assert.deepEqual(sockets[1].sent.map(({from, consistency}) => [from, consistency]), [["-1", "linear"]]);
  await events.return();
}));

test("where `sub` takes no consistency, its member passes a barrier first", (t) => inVirtualTime(t, async () => {
  const refusal = {op: "error", problem: {type: "urn:weir:problem:bad-request", status: 400, name: "consistency"}};
  const steps = [];
  const {fetch} = fakeBroker(({url}, count) => {
    steps.push(`${url.host} ${url.searchParams.get("consistency")} read`);
    return count === 1 ? problem(503, "no-leader", {safe_to_retry: true}) : Response.json({topics: []});
  });
  const {weir} = browser(() => {}, {fetch, transport: "websocket"}, ({consistency}, {url}) => {
    if (consistency) return refusal;
    steps.push(`${new URL(url).host} sub`);
    return undefined;
  });
  const events = weir.subscribe("a");
  await events.subscribed();
  assert.deepEqual(steps, ["a.example linear read", "b.example linear read", "b.example sub"]);
  await events.return();
}));
