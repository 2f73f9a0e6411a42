// Real brokers store a client's publishes in the order of the calls, each once, whatever happens meanwhile.
// $WEIR_KILLS: how many leaders are killed.

import assert from "node:assert/strict";
import {test} from "node:test";

import {all, startCluster, waitUntil} from "./cluster.js";

const kInFlight = 10_000;
const kKills = Number(process.env.WEIR_KILLS ?? 2);
const kRefusals = [
  ["id-reuse", (weir, n) => weir.publish("taken", n, {id: "taken"})],
  ["bad-request", (weir, n) => weir.publish("no topic", n)],
];

/** Publishes numbers, with refused events and atomic calls among them, and checks the outcome of each call. */
class Load {
  #weir;
  #calls = 0;
  #inFlight = new Set();
  #wrong = [];
  /** The position of each number. */
  #positions = [];
  settled = 0;

  static async start(weir) {
    await weir.publish("taken", "first", {id: "taken"});
    return new Load(weir);
  }

  constructor(weir) {
    this.#weir = weir;
  }

  /** Makes calls until `kInFlight` are in flight. */
  fill() {
    while (this.#inFlight.size < kInFlight) {
      const call = this.#call(this.#calls++).catch((error) => this.#wrong.push(error)).then(() => {
        this.#inFlight.delete(call);
        this.settled++;
      });
      this.#inFlight.add(call);
    }
  }

  async #call(n) {
    if (n % 499 === 7) {
      const [code, publish] = kRefusals[n % kRefusals.length];
      return assert.rejects(publish(this.#weir, n), {code});
    }
    const data = this.#positions.push(undefined) - 1;
    const topic = `load/${n % 3}`;
    const first = ({results}) => results[0];
    const call = n % 3_001 === 1_000 ? this.#weir.publishAll(topic, [{data}]).then(first) :
      n % 3_001 === 2_000 ? this.#weir.batch({publish: [{topic, data}]}).then(first) : this.#weir.publish(topic, data);
    this.#positions[data] = (await call).position;
  }

  async check() {
    await Promise.all(this.#inFlight);
    assert.deepEqual(this.#wrong.slice(0, 3), []);
    let count = 0;
    for await (const {data, position} of this.#weir.subscribe("load/*", {from: "earliest", until: "latest"})) {
      assert.equal(data, count);
      assert.equal(position, this.#positions[count++]);
    }
    assert.equal(count, this.#positions.length);
  }
}

/** What a call returns or throws, and what is stored, is the same alone and in a shared request. */
async function checkSharing(weir) {
  const events = [
    [{text: "grüße\n\"", list: [null, {}]}, {key: "k", source: "/s", headers: {Name: "Zoë"}}],
    [' {"n":\n12345678901234567890} ', {contentType: "application/json"}],
    ['{"n": 1.10}', {contentType: "application/vnd.a+json"}],
    ["a,b\r\n", {contentType: "text/csv"}],
    [new Uint8Array([0, 255, 10])],
    [null],
    [1, {id: "twice"}],
    [1, {id: "twice"}],
    [2, {id: "twice"}],
    [3, {key: "k".repeat(2_000)}],
    [JSON.parse("[".repeat(2_000) + "]".repeat(2_000))],
    ["last"],
  ];
  const publish = (topic, [data, options], n) => weir.publish(topic, data, {id: n, ...options}).then(
      ({topic: named, position, cursor, ...result}) => [named === topic, cursor.endsWith(`.${position}`), result],
      ({code, status, safeToRetry, ids, problem}) => [code, status, safeToRetry, ids, problem.offset]);
  // Settings for other tools concern neither way.
  const body = {lines: "data", id_from: "json:/nowhere"};
  for (const topic of ["alone", "shared"]) await weir.request("PUT", `/v1/topics/${topic}`, {body});
  const alone = [];
  for (const [n, event] of events.entries()) alone.push(await publish("alone", event, n));
  assert.deepEqual(await Promise.all(events.map((event, n) => publish("shared", event, n))), alone);
  const read = async (topic) =>
    (await all(weir, topic)).map(({topic, position, cursor, time, ...event}) => event);
  const texts = async (topic) => (await all(weir, topic)).map(({text}) => text);
  assert.equal((await read("alone")).length, 8);
  assert.deepEqual([await read("shared"), await texts("shared")], [await read("alone"), await texts("alone")]);

  await weir.request("PUT", "/v1/topics/careless", {body: {dedup: "off"}});
  await Promise.all([1, 1, 2].map((data) => weir.publish("careless", data, {id: "x"})));
  assert.deepEqual(await texts("careless"), ["1", "1", "2"]);
}

test("leaders are killed while 10,000 publishes are in flight", async (t) => {
  const cluster = await startCluster(t);
  const load = await Load.start(cluster.connect());
  for (let kill = 0; kill < kKills; kill++) {
    let isKilled = false;
    const killing = cluster.killLeader().finally(() => isKilled = true);
    killing.catch(() => {});
    await waitUntil(() => (load.fill(), isKilled), "another leader");
    await killing;
    const before = load.settled;
    await waitUntil(() => (load.fill(), load.settled > before + 1_000), "publishes after the kill");
    await waitUntil(cluster.isWhole, "the killed broker is back");
  }
  await load.check();
  t.diagnostic(`${load.settled} calls, ${kKills} leaders killed`);
});

test("an overloaded broker with low limits keeps the order", async (t) => {
  const settings = {WEIR_LIMIT_PENDING_REQUESTS: "1", WEIR_LIMIT_BATCH_EVENTS: "300"};
  const cluster = await startCluster(t, {nodes: 1, settings});
  const statuses = new Set();
  const watching = (url, init) => fetch(url, init).then((response) => (statuses.add(response.status), response));
  const load = await Load.start(cluster.connect({fetch: watching}));
  const wasRefused = () => statuses.has(503) || statuses.has(429);
  const rival = async (weir) => {
    while (!wasRefused()) await weir.publish("rival", 0);
  };
  const rivals = Array.from({length: 4}, () => rival(cluster.connect()));
  await waitUntil(() => (load.fill(), wasRefused()), "a refusal for overload");
  await Promise.all(rivals);
  await load.check();
  assert.ok(statuses.has(413));
});

test("a call of publishAll is the same alone and with others", async (t) => {
  const weir = (await startCluster(t, {nodes: 1})).connect();
  const deliverAt = new Date(Date.now() + 3_600_000);
  const lists = [
    [{id: "a", data: 1, key: "k"}, {id: "b", data: new Uint8Array([0, 255])}],
    [{id: "b", data: new Uint8Array([0, 255])}, {id: "c", data: 3}],
    [{id: "d", data: 4, key: "k", deliverAt, replace: true}, {id: "e", data: 5}],
    [{id: "f", data: 6, key: "k", deliverAt, replace: true}],
    [{id: "f", data: 6, key: "k", deliverAt, replace: true}],
    [{id: "a", data: 1, key: "k"}],
    [{id: "g", data: 7}, {id: "a", data: "other"}],
    [{id: "h", data: 8}, {id: "i", data: 9, key: "k".repeat(2_000)}],
    [{id: "j", data: 10}, {id: "k", data: 11, last: true}],
    [{id: "l", data: 12}, {id: "m", data: 13}],
  ];
  const publish = (topic, events) => weir.publishAll(topic, events).then(
      ({topic: named, cursor, results, ...counts}) =>
        [named === topic, cursor === "", counts, results.map(({position, ...result}) => result)],
      ({code, status, safeToRetry, ids}) => [code, status, safeToRetry, ids]);
  const state = async (topic) => [(await all(weir, topic)).map(({id}) => id).join(""),
    await weir.cancel(topic, "d"), await weir.cancel(topic, "f")];
  // Without the refused calls, one request carries them all.
  for (const [n, some] of [lists.slice(0, 6), lists.slice(-2), lists].entries()) {
    const alone = [];
    for (const events of some) alone.push(await publish(`alone/${n}`, events));
    assert.deepEqual(await Promise.all(some.map((events) => publish(`shared/${n}`, events))), alone);
    assert.deepEqual(await state(`shared/${n}`), await state(`alone/${n}`));
  }
});

test("an event is the same alone and with others", async (t) => {
  await checkSharing((await startCluster(t, {nodes: 1})).connect());
});
