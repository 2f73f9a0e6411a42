// Ordered groups, delayed events and replays with a real broker, and a worker's WebSocket through a proxy that fails.

import assert from "node:assert/strict";
import {connect as dial, createServer} from "node:net";
import {test} from "node:test";

import {all, startCluster, waitUntil} from "./cluster.js";

const kHourMs = 3_600_000;
const kKeys = 20;
const numbersTo = (count) => Array.from({length: count}, (_, n) => n);
const dataOf = (events) => events.map(({data}) => data);

/** Forwards connections to a broker. `passes(text)` sees what the broker sends; false cuts the connection instead. */
async function startProxy(t, address, passes) {
  const [host, port] = address.split(":");
  const server = createServer({noDelay: true}, (client) => {
    const broker = dial({host, port, noDelay: true});
    const cut = () => [client, broker].forEach((socket) => socket.destroy());
    for (const socket of [client, broker]) socket.on("error", cut).on("close", cut).unref();
    client.pipe(broker);
    broker.on("data", (bytes) => (passes(bytes.toString("latin1")) ? client.write(bytes) : cut()));
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close());
  return {servers: `127.0.0.1:${server.address().port}`, learnMembers: false};
}

/** Copies `count` new events of the topic `name` with a worker, and returns the copies. No lease may expire. */
async function copy(weir, name, count, {before = () => {}, ...options} = {}) {
  await weir.publishAll(name, numbersTo(count).map((data) => ({data, key: data % kKeys})));
  const control = new AbortController();
  const group = weir.group(name);
  await group.create(name, {order: options.order, lanes: options.lanes});
  const running = group.run(name, async (events, tx) => {
    await before(events);
    for (const {data} of events) tx.publish(`${name}-copies`, data);
  }, {concurrency: 4, lease: kHourMs, signal: control.signal, onError: assert.fail, ...options});
  const isDone = waitUntil(async () => (await group.info()).lag === 0, "the group is done");
  await Promise.all([running, isDone.finally(() => control.abort())]);
  assert.deepEqual((await group.info()).leases, []);
  const copies = dataOf(await all(weir, `${name}-copies`));
  assert.deepEqual(copies.toSorted((a, b) => a - b), numbersTo(count));
  return copies;
}

test("groups", async (t) => {
  const cluster = await startCluster(t, {nodes: 1});
  const weir = cluster.connect();

  await t.test("concurrent handlers that fail keep the order of each key", async () => {
    const [busy, failed] = [new Set(), new Set()];
    const errors = [];
    const before = async (events) => {
      const keys = new Set(events.map(({key}) => key));
      for (const key of keys) assert.ok(!busy.has(key) && busy.add(key), `key ${key} is held twice`);
      await new Promise(setImmediate);
      for (const key of keys) busy.delete(key);
      const poison = events.find(({data}) => data % 23 === 0 && !failed.has(data));
      if (poison && failed.add(poison.data)) throw new Error("once");
    };
    const onError = ({message}) => errors.push(message);
    const copies = await copy(weir, "ordered", 200, {order: "key", lanes: 16, max: 4, delay: 1, before, onError});
    const byKey = (numbers) => numbersTo(kKeys).map((key) => numbers.filter((n) => n % kKeys === key));
    assert.deepEqual(byKey(copies), byKey(numbersTo(200)));
    assert.deepEqual(errors, Array(9).fill("once"));
  });

  await t.test("a commit takes the next claim", async () => {
    await weir.publishAll("steps", [{data: 1}, {data: 2}]);
    const first = await weir.group("steps").claim("steps", {max: 1});
    const {next} = await first.commit([{topic: "steps-done", data: 1}], {next: 5, nextLease: kHourMs});
    assert.deepEqual([dataOf(next.events), Date.parse(next.expires) - Date.now() > kHourMs / 2], [[2], true]);
    assert.equal((await next.commit([], {next: 5})).next, null);
  });

  await t.test("a worker uses a WebSocket, and responses that are lost there or on HTTP cost no lease", async (t) => {
    const seen = {socket: 0, http: 0};
    const proxy = await startProxy(t, cluster.servers[0], (text) => {
      if (!text.includes('"next":{')) return true;
      return ++seen[text.includes('"op":"ack"') ? "socket" : "http"] !== 3;
    });
    await copy(cluster.connect(proxy), "cut", 200, {max: 2});
    assert.ok(seen.socket >= 3 && seen.http > 3, JSON.stringify(seen));
  });

  await t.test("a worker goes on over HTTP if a proxy allows no WebSocket", async (t) => {
    let refused = 0;
    const proxy = await startProxy(t, cluster.servers[0], (text) => !text.startsWith("HTTP/1.1 101") || !++refused);
    await copy(cluster.connect(proxy), "plain", 50, {max: 2});
    assert.ok(refused > 0);
  });

  await t.test("a worker's WebSocket carries wide names and tombstones", async (t) => {
    const [topic, stop] = ["wide/ann@example.com/日本語/a|b=c,d:e", new AbortController()];
    let isOnSocket = false;
    const proxy = await startProxy(t, cluster.servers[0], (text) => (isOnSocket ||= text.includes('"claim":'), true));
    const copy = (events, tx) => events.forEach((event) => tx.publish(`copy/${event.topic}`, event.data, event));
    const group = cluster.connect(proxy).group("wide");
    const worker = group.run(topic, copy, {signal: stop.signal, onError: (error) => stop.abort(error)});
    await waitUntil(async () => (await weir.publish(topic, 1, {key: "k"}), isOnSocket), "a claim on the WebSocket");
    await weir.deleteKey(topic, "k");
    await waitUntil(async () => (await all(weir, `copy/${topic}`)).at(-1)?.tombstone, "the tombstone is copied");
    assert.ifError(stop.signal.reason);
    stop.abort();
    await worker;
  });

  await t.test("a worker's WebSocket has its token, and the worker ends when that is removed", async (t) => {
    const create = async (client, name, allow) =>
      (await client.request("PUT", `/v1/tokens/${name}`, {body: {allow}})).body.token;
    const root = cluster.connect({token: await create(weir, "root", ["admin"])});
    const anonymous = weir.group("closed").run("closed", assert.fail, {onError: () => {}});
    await assert.rejects(anonymous, {code: "unauthenticated"});
    let isOnSocket = false;
    const proxy = await startProxy(t, cluster.servers[0], (text) => (isOnSocket ||= text.includes('"claim":'), true));
    const worker = cluster.connect({...proxy, token: await create(root, "worker", ["admin"])}).group("closed");
    const ended = assert.rejects(worker.run("closed", () => {}, {onError: () => {}}), {code: "unauthenticated"});
    await waitUntil(async () => (await root.publish("closed", 1), isOnSocket), "a claim on the WebSocket");
    await root.request("DELETE", "/v1/tokens/worker");
    await ended;
  });
});

test("delayed events", async (t) => {
  const weir = (await startCluster(t, {nodes: 1})).connect();
  const far = new Date(Date.now() + kHourMs);

  await t.test("are scheduled alone and with other publishes, and cancelled in the order of the calls", async () => {
    const scheduled = {topic: "later", state: "scheduled", deliverAt: far.toISOString(), id: "r-1", duplicate: false};
    assert.deepEqual(await weir.publish("later", 1, {id: "r-1", deliverAt: far}), scheduled);
    const [again, plain, other, ...cancelled] = await Promise.all([
      weir.publish("later", 1, {id: "r-1"}),
      weir.publish("later", 2, {id: "now"}),
      weir.publish("later", 3, {id: "r-3", source: "/s", delay: 365 * 24 * kHourMs}),
      weir.cancel("later", "r-3"),
      weir.cancel("later", "r-3", {source: "/s"}),
      ...["r-1", "r-1", "now"].map((id) => weir.cancel("later", id)),
    ]);
    assert.deepEqual([again, plain.offset, other.state], [{...scheduled, duplicate: true}, 0, "scheduled"]);
    assert.deepEqual(cancelled, [false, true, true, false, false]);
  });

  await t.test("cannot be cancelled in a topic that ignores ids", async () => {
    await weir.request("PUT", "/v1/topics/no-ids", {body: {dedup: "off"}});
    await weir.publish("no-ids", 1, {id: "r-1", deliverAt: far});
    await assert.rejects(weir.cancel("no-ids", "r-1"), {code: "conflict"});
  });

  await t.test("are part of batches", async () => {
    const many = await weir.publishAll("many", [{data: 1}, {data: 2, deliverAt: far.toISOString()}], {delay: kHourMs});
    assert.deepEqual([many.stored, many.scheduled, many.cursor], [0, 2, ""]);
    assert.equal(many.results[1].deliverAt, far.toISOString());
    const {results} = await weir.batch({publish: [{topic: "many", data: 3, delay: kHourMs}, {topic: "many", data: 4}]});
    assert.deepEqual([results[0].state, results[1].offset, dataOf(await all(weir, "many"))], ["scheduled", 0, [4]]);
  });

  await t.test("come when they are due, also those of a handler", async () => {
    const {deliverAt} = await weir.publish("alarms", 1, {delay: 50});
    const control = new AbortController();
    const events = [];
    await weir.group("alarms").run("alarms", ([event], tx) => {
      if (events.push(event) === 1) tx.publish("alarms", 2, {delay: 50});
      else control.abort();
    }, {signal: control.signal, onError: assert.fail});
    const [first, second] = events.map(({time}) => Date.parse(time));
    assert.deepEqual([dataOf(events), first >= Date.parse(deliverAt), second >= first + 50], [[1, 2], true, true]);
  });
});
