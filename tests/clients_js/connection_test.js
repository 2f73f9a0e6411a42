// The state machine behind a page's subscriptions, with a scripted broker and network: transports, tokens and states.

import assert from "node:assert/strict";
import {AsyncLocalStorage} from "node:async_hooks";
import {test} from "node:test";

import {eventAt} from "./faulty_server.js";
import {inVirtualTime, openStream, stored} from "./virtual_time.js";

const device = new EventTarget();
Object.assign(globalThis, {document: {}, addEventListener: device.addEventListener.bind(device),
  removeEventListener: device.removeEventListener.bind(device)});
Object.defineProperty(globalThis, "navigator", {value: {onLine: true}});
const {connect} = await import("../../clients/js/weir.js");

const never = () => new Promise(() => {});
const topicsTo = (count) => Array.from({length: count}, (_, n) => `t${n}`);
const jwt = (name, ms) =>
  `e30.${Buffer.from(JSON.stringify({name, exp: (Date.now() + ms) / 1_000})).toString("base64url")}.`;

function setOnline(onLine) {
  navigator.onLine = onLine;
  device.dispatchEvent(new Event(onLine ? "online" : "offline"));
}

/** A broker in which every topic has the events up to `last`. Its members decide how it behaves. */
class World {
  last = 1;
  isDown = false;
  /** "pass", "refuse" or "ignore". */
  handshake = "pass";
  /** Returns true to keep a message from the broker. */
  intercept = () => false;
  sockets = [];
  streams = 0;
  mostStreams = 0;
  requests = [];
  states = [];

  constructor(clock, options) {
    const world = this;
    this.clock = clock;
    globalThis.fetch = (url, init) => this.fetch(new URL(url), init);
    globalThis.WebSocket = class {
      sent = [];
      subscriptions = new Map();
      constructor(url) {
        this.url = url;
        world.sockets.push(this);
        if (world.handshake === "ignore") return;
        this.isOpen = world.handshake === "pass" && !world.isDown;
        setImmediate(() => (this.isOpen ? this.onopen() : this.onerror()));
      }
      send(text) {
        this.sent.push(JSON.parse(text));
        if (!world.intercept(this.sent.at(-1), this)) world.serve(this.sent.at(-1), this);
      }
      say(message) {
        queueMicrotask(() => this.onmessage({data: JSON.stringify(message)}));
      }
      close() {
        this.isOpen = false;
      }
    };
    this.weir = connect({servers: "https://a.example/weir/", ...options});
    this.weir.onState((state) => this.states.push(state));
  }

  get open() {
    return this.sockets.filter(({isOpen}) => isOpen);
  }

  async fetch(url, init) {
    this.requests.push(url.pathname);
    if (this.isDown) throw new TypeError("Failed to fetch");
    if (url.pathname === "/weir/v1/cluster") return Response.json({members: [{http: "https://a.example"}]});
    if (init.method === "POST") return this.streams < 6 ? stored(init) : never();
    this.mostStreams = Math.max(this.mostStreams, ++this.streams);
    init.signal.addEventListener("abort", () => this.streams--);
    let position = Number(url.searchParams.get("from")?.split(".")[1] ?? 0);
    let isNew = true;
    return openStream(init, async () => {
      if (position < this.last) return eventAt(++position);
      if (!isNew) return this.clock.advance(200).then(() => "");
      isNew = false;
      return {control: "caught-up", cursor: `eaaaaaaaa.${position}`};
    });
  }

  serve({op, sid, rid, from}, socket) {
    if (op === "auth") socket.say({op: "ack", rid});
    if (op === "unsub" && !socket.subscriptions.delete(sid)) socket.say({op: "error", sid, problem: {status: 404}});
    if (op !== "sub") return;
    socket.say({op: "subscribed", sid, cursor: "eaaaaaaaa.0"});
    socket.subscriptions.set(sid, Number(from?.split(".")[1] ?? 0));
    this.deliver(socket);
  }

  deliver(socket) {
    for (let [sid, position] of socket.subscriptions) {
      while (position < this.last) socket.say({op: "event", sid, ...eventAt(++position)});
      socket.subscriptions.set(sid, position);
    }
  }

  publish() {
    this.last++;
    for (const socket of this.open) this.deliver(socket);
  }

  cut() {
    for (const socket of this.open) socket.onclose({code: 1006});
  }

  /** Returns for each topic what its loop has got: events, notices of a loss, and an error's code. */
  follow(count, options, topics = topicsTo(count)) {
    return topics.map((topic) => {
      const seen = [];
      const onNotice = ({kind}) => kind === "lost" && seen.push(kind);
      (async () => {
        for await (const {data} of this.weir.subscribe(topic, {onNotice, ...options})) seen.push(data);
      })().catch(({code}) => seen.push(code));
      return seen;
    });
  }
}

const inWorld = (options, body) => (t) => inVirtualTime(t, async (clock) => {
  const world = new World(clock, options);
  navigator.onLine = true;
  await body(world, clock).finally(() => world.weir.close());
});

for (const handshake of ["refuse", "ignore"]) {
  test(`after handshakes that a proxy ${handshake}s, nothing starves, and the page returns to one WebSocket`,
      inWorld({}, async (world, clock) => {
        world.handshake = handshake;
        const seen = world.follow(20);
        await clock.advance(9_000);
        await world.weir.publish("a", 1);
        world.publish();
        await clock.advance(6_000);
        assert.deepEqual([seen, world.mostStreams, world.weir.state], [Array(20).fill([1, 2]), 4, "live"]);
        world.handshake = "pass";
        await clock.advance(35_000);
        world.publish();
        await clock.advance(20);
        assert.deepEqual([seen, world.streams, world.open.length], [Array(20).fill([1, 2, 3]), 0, 1]);
        assert.ok(world.sockets.length < 10, `${world.sockets.length} handshakes`);
      }));
}

test("a long queue for HTTP streams uses up no deadline", inWorld({transport: "http", httpStreams: 1, deadline: 2_000},
    async (world, clock) => {
      const seen = world.follow(8);
      await clock.advance(9_000);
      assert.deepEqual([seen, world.mostStreams, world.sockets], [Array(8).fill([1]), 1, []]);
    }));

test("over HTTP/2, subscriptions need not take turns", (t) => inWorld({transport: "http"}, async (world, clock) => {
  const entries = () => world.requests.map((path) => ({name: `https://a.example${path}`, nextHopProtocol: "h2"}));
  t.mock.method(performance, "getEntriesByType", entries);
  const seen = world.follow(20);
  await clock.advance(1_100);
  assert.deepEqual([seen, world.streams], [Array(20).fill([1]), 20]);
})(t));

test("in an outage, subscriptions share their tries, and URLs keep the path", inWorld({}, async (world, clock) => {
  const seen = world.follow(20);
  await clock.advance(100);
  world.isDown = true;
  world.cut();
  await clock.advance(20_000);
  assert.ok(world.requests.length < 30, `${world.requests.length} requests`);
  world.isDown = false;
  world.publish();
  await clock.advance(2_100);
  assert.deepEqual(seen, Array(20).fill([1, "lost", 2]));
  assert.deepEqual(world.states, ["connecting", "live", "connecting", "offline", "connecting", "live"]);
  assert.deepEqual(new Set(world.requests), new Set(["/weir/v1/cluster"]));
  assert.deepEqual(world.open.map(({url}) => url), ["wss://a.example/weir/v1/ws?prefer=full-cursors"]);
}));

test("time offline does not count, and `online` ends the pause", inWorld({deadline: 1_000}, async (world, clock) => {
  world.isDown = true;
  setOnline(false);
  const seen = world.follow(1);
  await clock.advance(60_000);
  world.isDown = false;
  setOnline(true);
  await clock.advance(60);
  assert.deepEqual([seen, world.states], [[[1]], ["offline", "connecting", "live"]]);

  world.isDown = true;
  world.cut();
  const late = world.follow(1);
  await clock.advance(1_100);
  assert.deepEqual(late, [["unreachable"]]);
}));

test("a change of the network shows a dead socket early", inWorld({}, async (world, clock) => {
  const [seen] = world.follow(1);
  await clock.advance(100);
  world.intercept = (_, socket) => socket === world.sockets[0];
  setOnline(true);
  await clock.advance(6_200);
  assert.deepEqual([seen, world.states], [[1, "lost"], ["connecting", "live", "stale", "connecting", "live"]]);
}));

test("the state is stale while the broker says so", inWorld({}, async (world, clock) => {
  const table = world.weir.table("a");
  await clock.advance(100);
  const seen = [];
  for (const step of [{stale: true}, {}, {stale: true}, undefined]) {
    if (step) world.open[0].say({op: "caught-up", sid: 1, cursor: "eaaaaaaaa.1", ...step});
    else world.publish();
    await clock.advance(20);
    seen.push(`${world.weir.state} ${table.isLive}`);
  }
  assert.deepEqual(seen, ["stale false", "live true", "stale false", "live true"]);
  await world.weir.close();
  await table.closed;
  assert.deepEqual([world.weir.state, world.open], ["closed", []]);
}));

test("a subscription waits behind the events of another for as long as they flow", inWorld({}, async (world, clock) => {
  world.follow(1);
  await clock.advance(100);
  world.intercept = ({op}) => op === "sub";
  const [patient, hurried] = [{}, {deadline: 8_000}].map((options) => world.weir.subscribe("b", options).subscribed());
  const refused = assert.rejects(hurried, {code: "unreachable"});
  for (let second = 0; second < 30; second++) await clock.advance(1_000).then(() => world.publish());
  const asked = world.open[0].sent.filter(({op}) => op === "sub");
  assert.equal(asked.length, 3);
  world.serve(asked[1], world.open[0]);
  await Promise.all([patient, refused]);
}));

test("a message that takes longer than a socket may be silent arrives in the end", inWorld({}, async (world, clock) => {
  world.intercept = ({op, sid}, socket) => {
    if (op !== "sub") return true;
    socket.say({op: "subscribed", sid, cursor: "eaaaaaaaa.0"});
    clock.advance(100_000).then(() => socket.say({op: "event", sid, ...eventAt(1)}));
    return true;
  };
  assert.equal((await world.weir.subscribe("a").next()).value.data, 1);
}));

test("a JWT is renewed on the open socket, once for all, also after a failure", (t) => {
  const [tokens, asked] = [[jwt("first", 100_000), jwt("second", 3_600_000)], []];
  const token = ({rejected, expiring}) => {
    if (rejected || expiring) asked.push({rejected, expiring});
    if (expiring && asked.length === 1) throw new Error("the login service is restarting");
    return tokens[asked.length < 2 ? 0 : 1];
  };
  return inWorld({token}, async (world, clock) => {
    const start = Date.now();
    t.mock.method(Date, "now", () => start + performance.now());
    const seen = world.follow(20);
    await clock.advance(99_000);
    assert.deepEqual(asked, Array(2).fill({rejected: false, expiring: true}));
    assert.deepEqual(world.sockets.map(({sent}) => sent.flatMap((message) => message.token ?? [])), [tokens]);
    assert.deepEqual([seen, world.states], [Array(20).fill([1]), ["connecting", "live"]]);
  })(t);
});

/** For each open socket, its last token and the topics of its subscriptions. */
const tenantsOf = (world) => world.open.map(({sent, subscriptions}) => [sent.findLast(({token}) => token).token,
  ...sent.filter(({op, sid}) => op === "sub" && subscriptions.has(sid)).flatMap(({topic}) => topic)]);

test("subscriptions share a socket only while their tokens are equal", (t) => {
  const user = new AsyncLocalStorage();
  const guest = jwt("guest", 100_000);
  const tokens = {ann: guest, bob: guest, eve: "eve"};
  const token = ({expiring}) => (tokens[user.getStore()] = expiring ? user.getStore() : tokens[user.getStore()]);
  return inWorld({token}, async (world, clock) => {
    const seen = ["ann", "eve", "bob", "ann"].flatMap((name) => user.run(name, () => world.follow(1, {}, [name])));
    await clock.advance(100);
    assert.deepEqual(tenantsOf(world), [[guest, "ann", "bob", "ann"], ["eve", "eve"]]);
    await clock.advance(60_000);
    assert.deepEqual(tenantsOf(world), [["ann", "ann", "ann"], ["eve", "eve"], ["bob", "bob"]]);
    world.publish();
    await clock.advance(20);
    assert.deepEqual([seen, world.sockets.length], [Array(4).fill([1, 2]), 3]);
  })(t);
});

const kRefusal = {op: "error", problem: {type: "urn:weir:problem:unauthenticated", status: 401}};

test("a token that comes too late is not taken for refused", inWorld({token: "a"}, async (world, clock) => {
  world.intercept = ({op}, socket) => socket === world.sockets[0] && (op === "auth" && socket.say(kRefusal), true);
  const seen = world.follow(2);
  await clock.advance(200);
  assert.deepEqual(seen, [[1], [1]]);
}));

test("a callback without another token signs the page out at once", (t) => {
  let rejections = 0;
  return inWorld({token: ({rejected}) => (rejections += rejected, "a")}, async (world, clock) => {
    const seen = world.follow(20);
    await clock.advance(100);
    world.open[0].say(kRefusal);
    await clock.advance(20);
    assert.deepEqual([seen, rejections, world.weir.state], [Array(20).fill([1, "unauthenticated"]), 1, "signed-out"]);
    await world.weir.subscribe("a").subscribed();
    assert.equal(world.weir.state, "live");
  })(t);
});

test("a runtime whose fetch() cannot stream keeps to WebSockets", (t) => inVirtualTime(t, async (clock) => {
  const {ReadableStream} = globalThis;
  delete globalThis.ReadableStream;
  const world = new World(clock);
  globalThis.ReadableStream = ReadableStream;
  world.handshake = "refuse";
  const seen = world.follow(2);
  await clock.advance(3_000);
  world.handshake = "pass";
  await clock.advance(3_000);
  assert.deepEqual([seen, world.mostStreams], [[[1], [1]], 0]);
  await world.weir.close();
}));
