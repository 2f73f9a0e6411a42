// Held keys: with a scripted broker behind a browser's WebSocket. hold_cluster_test.js has real brokers.

import assert from "node:assert/strict";
import {test} from "node:test";

import {fakeBroker, inVirtualTime, stored} from "./virtual_time.js";

const view = new EventTarget();
Object.assign(globalThis, {document: {}, addEventListener: view.addEventListener.bind(view),
  removeEventListener: view.removeEventListener.bind(view)});
const {connect} = await import("../../clients/js/weir.js");

const kOptions = {key: "ann/1", ttl: 9_000};
const kPub = {op: "pub", topic: "online", hold: true, key: "ann/1", ttl: "9000ms"};
const refusal = (status, type, about) => ({type: `urn:weir:problem:${type}`, status, detail: "told to", ...about});

/** A client whose broker acknowledges each `pub`, unless `respond(pub, socket)` returns a problem or "never". */
function page({respond = () => undefined, opens = () => true, ...options} = {}) {
  const [sockets, pubs, {fetch, asked}] = [[], [], fakeBroker(stored)];
  globalThis.fetch = fetch;
  globalThis.WebSocket = class {
    isOpen = true;
    constructor(url) {
      this.url = url;
      sockets.push(this);
      setImmediate(() => (opens() ? this.onopen() : this.onerror()));
    }
    send(text) {
      const {rid, ...message} = JSON.parse(text);
      const {op, sid} = message;
      if (op === "sub") this.say({op: "subscribed", sid, cursor: "eaaaaaaaa.0"});
      if (op === "unsub" && sid === 0) this.say({op: "error", sid, problem: refusal(404, "not-found")});
      if (op !== "pub") return;
      pubs.push(message);
      const problem = respond(message, this);
      if (problem !== "never") this.say(problem ? {op: "error", rid, problem} : {op: "ack", rid});
    }
    say(message) {
      queueMicrotask(() => this.onmessage({data: JSON.stringify(message)}));
    }
    lose(taken, key = kOptions.key) {
      this.say({op: "hold-lost", topic: "online", key, taken});
    }
    close() {
      this.isOpen = false;
    }
  };
  const weir = connect({servers: ["https://a.example", "https://b.example"], ...options});
  return {weir, sockets, pubs, posted: () => asked.map(({body}) => JSON.parse(body))};
}

test("a hold shares the socket, and publishes only when it is told to", (t) => inVirtualTime(t, async (clock) => {
  const {weir, sockets, pubs, posted} = page();
  await weir.subscribe("a").subscribed();
  const hold = await weir.hold("online", 1, kOptions);
  await clock.advance(60_000);
  await hold.update(2);
  assert.equal(weir.state, "live");
  await hold.release();
  await hold.release();
  await assert.rejects(hold.update(3), {code: "closed"});
  assert.deepEqual(pubs,
      [{...kPub, data: 1}, {...kPub, data: 2}, {op: "pub", topic: "online", key: "ann/1", tombstone: true}]);
  assert.deepEqual([sockets.map(({isOpen}) => isOpen), posted()], [[true], []]);
  await weir.close();
}));

test("calls for a key take effect in their order, whichever hold makes them", (t) => inVirtualTime(t, async () => {
  // What the broker gets, on the socket or by HTTP.
  const history = [];
  const note = ({data = "deleted"}) => void history.push(data);
  const {fetch} = fakeBroker((asked) => (note(JSON.parse(asked.body)), stored(asked)));
  const {weir} = page({respond: note, fetch, transport: "websocket"});
  const losses = [];
  const options = {...kOptions, onLost: (error) => losses.push(error)};
  const first = await weir.hold("online", "first", options);
  const [, second] = await Promise.all([first.release(), weir.hold("online", "second", options)]);
  // As in the clean-up of an effect, which has only the promise of its hold.
  const released = Promise.resolve(second).then((hold) => hold.release());
  const [third] = await Promise.all([weir.hold("online", "third", options), released]);
  const {key} = kOptions;
  await Promise.all([third.update(1), weir.publish("online", 2, {key}), third.update(3), third.update(4)]);
  assert.deepEqual([history, losses], [["first", "deleted", "second", "third", 1, 2, 4], []]);
  await weir.close();
}));

test("it is published again after a break, a goaway and a loss", (t) => inVirtualTime(t, async (clock) => {
  const {weir, sockets, pubs} = page();
  const hold = await weir.hold("online", 1, kOptions);
  await hold.update(2);
  for (const end of [(one) => one.onclose({code: 1006}), (one) => one.say({op: "goaway", to: "https://a.example"}),
    (one) => one.lose(false, "bob/1"), (one) => one.lose(false)]) {
    end(sockets.at(-1));
    await clock.advance(500);
  }
  assert.deepEqual(pubs.map(({data}) => data), [1, 2, 2, 2, 2]);
  assert.deepEqual(sockets.map(({url}) => new URL(url).host), ["a.example", "b.example", "a.example"]);
  await weir.close();
  assert.equal(pubs.at(-1).tombstone, true);
  assert.ok(sockets.every(({isOpen}) => !isOpen));
  await assert.rejects(weir.hold("online", 1, kOptions), {code: "closed"});
}));

test("a key that is taken is neither published nor deleted, until an update", (t) => inVirtualTime(t, async (clock) => {
  const {weir, sockets, pubs} = page();
  const losses = [];
  const options = {...kOptions, onLost: ({code}) => losses.push(code)};
  const hold = await weir.hold("online", 1, options);
  sockets[0].lose(true);
  await clock.advance(30_000);
  assert.deepEqual([pubs.length, losses, weir.state], [1, ["conflict"], "idle"]);
  await hold.update(2);
  await weir.hold("online", 3, options);
  await hold.release();
  assert.deepEqual([pubs.map(({data}) => data), losses], [[1, 2, 3], ["conflict", "conflict"]]);
  await weir.close();
}));

test("a key that a lost publish may have taken is taken back, once", (t) => inVirtualTime(t, async (clock) => {
  const {weir, sockets, pubs} = page({respond: () => (pubs.length === 1 ? "never" : undefined)});
  await weir.subscribe("a").subscribed();
  const losses = [];
  await weir.hold("online", 1, {...kOptions, onLost: ({code}) => losses.push(code)});
  for (const expected of [[3, []], [3, ["conflict"]]]) {
    sockets.at(-1).lose(true);
    await clock.advance(500);
    assert.deepEqual([pubs.length, losses], expected);
  }
  await weir.close();
}));

test("a refused update leaves the former data, and a refused renewal ends the hold", (t) => inVirtualTime(t,
    async (clock) => {
      let problem;
      const {weir, sockets, pubs} = page({respond: () => problem});
      const losses = [];
      const hold = await weir.hold("online", 1, {...kOptions, onLost: ({code}) => losses.push(code)});
      problem = refusal(403, "forbidden");
      await assert.rejects(hold.update(2), {code: "forbidden"});
      sockets[0].lose(false);
      await clock.advance(30_000);
      assert.deepEqual([pubs.map(({data}) => data), losses], [[1, 2, 1], ["forbidden"]]);
    }));

test("of updates that wait, only the last is published", (t) => inVirtualTime(t, async () => {
  const {weir, pubs} = page();
  const hold = await weir.hold("online", 0, kOptions);
  await Promise.all([1, 2, 3].map((data) => hold.update(data)));
  assert.deepEqual(pubs.map(({data}) => data), [0, 3]);
  await weir.close();
}));

test("no socket keeps a key that the program does not hold", (t) => inVirtualTime(t, async () => {
  const respond = ({data, tombstone}) => (data === "lost" ? "never" : tombstone && refusal(403, "forbidden"));
  for (const fail of [(weir) => weir.hold("online", "lost", {...kOptions, deadline: 1_000}),
    async (weir) => (await weir.hold("online", 1, kOptions)).release()]) {
    const {weir, sockets} = page({respond});
    await weir.subscribe("a").subscribed();
    await assert.rejects(fail(weir), {name: "WeirError"});
    assert.equal(sockets[0].isOpen, false);
    await weir.close();
  }
}));

test("a page that the user leaves closes its socket, and holds again when it runs", (t) => inVirtualTime(t,
    async (clock) => {
      const {weir, sockets, pubs} = page();
      await weir.hold("online", 1, kOptions);
      view.dispatchEvent(new Event("pagehide"));
      assert.equal(sockets[0].isOpen, false);
      await clock.advance(500);
      assert.deepEqual(pubs.map(({data}) => data), [1, 1]);
      await weir.close();
    }));

test("heartbeats stand in as long as there is a proxy without WebSockets", (t) => inVirtualTime(t, async (clock) => {
  let isBlocked = true;
  const {weir, posted} = page({opens: () => !isBlocked});
  await weir.hold("online", 1, kOptions);
  await clock.advance(10_000);
  assert.deepEqual(posted(), Array(4).fill({key: "ann/1", ttl: "9000ms", data: 1}));
  isBlocked = false;
  await clock.advance(65_000);
  const count = posted().length;
  await clock.advance(30_000);
  assert.equal(posted().length, count);
  await weir.close();
}));

test("wrong arguments are refused before anything is sent", async () => {
  const {weir, sockets} = page();
  for (const options of [{ttl: 5_000}, {key: "", ttl: 5_000}, {key: "a"}, {key: "a", ttl: 4_999},
    {...kOptions, id: "1"}, {...kOptions, delay: 5}, {...kOptions, expect: 0}]) {
    await assert.rejects(weir.hold("online", 1, options), {code: "bad-argument"}, JSON.stringify(options));
  }
  await assert.rejects(weir.publish("online", 1, {...kOptions, hold: true}), {code: "bad-argument"});
  assert.deepEqual(sockets, []);
});
