// Topics and keys that end, and the limits of publishers: their own source, rates and quotas.

import assert from "node:assert/strict";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {all, kBoundMs, startCluster, waitUntil} from "./cluster.js";
import {eventAt, refuse, startServer, stream} from "./faulty_server.js";
import {startLink} from "./link.js";

const kHour = 3_600_000;
const dataOf = (events) => [...events].map(({data}) => data);
const outcomes = async (calls) =>
  (await Promise.allSettled(calls)).map(({value, reason}) => reason?.code ?? value.offset);
const put = async (weir, path, body) => (await weir.request("PUT", `/v1/${path}`, {body})).body;

/** Reads until the subscription ends by itself. */
async function toEnd(weir, topic, options) {
  const stop = new AbortController();
  const events = all(weir, topic, {until: undefined, signal: stop.signal, ...options});
  let hasEnded = false;
  Promise.allSettled([events]).then(() => hasEnded = true);
  await waitUntil(() => hasEnded, `the subscription to ${topic} ends`).finally(() => stop.abort());
  return events;
}

/** Follows topics until the test ends. Returns the offsets of events, and the notices that have a cause. */
async function follow(t, weir, topics) {
  const [seen, stop] = [[], new AbortController()];
  let isLive = false;
  const onNotice = ({kind, cause}) => (cause ? seen.push(`${kind} ${cause}`) : isLive ||= kind === "caught-up");
  const reading = (async () => {
    for await (const {offset} of weir.subscribe(topics, {from: "earliest", onNotice, signal: stop.signal})) {
      seen.push(offset);
    }
  })();
  t.after(() => (stop.abort(), reading));
  await waitUntil(() => isLive, "the subscription has caught up");
  return seen;
}

test("closing a topic", async (t) => {
  const weir = (await startCluster(t, {nodes: 1})).connect();

  await t.test("works on every way to publish", async () => {
    await weir.publishAll("jobs", [{data: 1}, {data: 2}]);
    const [group, stop, last] = [weir.group("closers"), new AbortController(), true];
    const ways = {
      publish: (topic) => weir.publish(topic, 1, {last}),
      expect: (topic) => weir.publish(topic, 1, {last, expect: 1}),
      option: (topic) => weir.publishAll(topic, [{data: 1}], {last}),
      both: (topic) => weir.publishAll(topic, [{data: 1, last}], {last}),
      tombstone: (topic) => weir.deleteKey(topic, "k", {last}),
      batch: (topic) => weir.batch({publish: [{topic, data: 1, last}]}),
      commit: async (topic) => (await group.claim("jobs", {max: 1})).commit([{topic, data: 1, last}]),
      run: (topic) => group.run("jobs", (_, tx) => stop.abort(tx.publish(topic, 1, {last})), {signal: stop.signal}),
    };
    for (const [topic, close] of Object.entries(ways)) {
      await weir.publish(topic, 0, {last: false});
      assert.equal((await weir.read(topic)).isClosed, false, topic);
      const [events] = await Promise.all([toEnd(weir, topic), close(topic)]);
      assert.deepEqual(events.map((event) => [event.last, event.headers]), [[undefined, {}], [true, {}]], topic);
      assert.equal((await weir.read(topic)).isClosed, true, topic);
    }
  });

  await t.test("refuses only the later calls of a shared request, and no duplicate", async () => {
    const close = () => weir.publish("shared", 1, {id: "end", last: true});
    const calls = [weir.publish("shared", 0), close(), weir.publish("shared", 2), weir.publish("beside", 0)];
    assert.deepEqual(await outcomes(calls), [0, 1, "topic-closed", 0]);
    assert.equal((await close()).duplicate, true);
  });

  await t.test("ends readers that never see the last event, but not those of a pattern", async (t) => {
    const seen = await follow(t, weir, "ended/*");
    const {cursor} = await weir.publishAll("ended/a", [{data: 1, key: "k"}, {data: 2}], {last: true});
    for (const from of ["latest", `after:${cursor}`]) assert.deepEqual(await toEnd(weir, "ended/a", {from}), []);
    assert.deepEqual(dataOf(await toEnd(weir, "ended/a", {key: "k"})), [1]);
    await weir.publish("ended/b", 3);
    await waitUntil(() => seen.join() === "0,1,0", () => seen);
  });

  await t.test("ends a table with its final rows", async () => {
    const early = weir.table("final");
    await early.ready();
    const events = [{key: "a", data: 1}, {key: "b", data: 2}, {key: "a", tombstone: true}];
    await weir.publishAll("final", events, {last: true});
    for (const table of [early, weir.table("final")]) {
      await Promise.all([table.ready(), table.closed]);
      assert.deepEqual([dataOf(table), table.isLive], [[2], false]);
    }
  });
});

test("a removed topic", async (t) => {
  const cluster = await startCluster(t, {nodes: 1, settings: {WEIR_EXPIRE_REMEMBER: "1s"}});
  const weir = cluster.connect();
  // Until it is forgotten, a name keeps its offsets.
  const publishAtZero = (topic) =>
    waitUntil(async () => (await outcomes([weir.publish(topic, 0, {expect: 0})]))[0] === 0, `${topic} is forgotten`);

  await t.test("is reported, and its name is read again from offset 0", async (t) => {
    await weir.publishAll("idle", [{data: 1}, {data: 2}]);
    const seen = await follow(t, weir, "idle");
    await put(weir, "topics/idle", {expire: "1s"});
    await publishAtZero("idle");
    await waitUntil(() => seen.join() === "0,1,removed expired,0", () => seen);
  });

  await t.test("is a gap for a reader that was away", async (t) => {
    const link = await startLink(t, cluster.servers[0]);
    await weir.publish("missed", 1);
    const seen = await follow(t, cluster.connect({servers: link.address, learnMembers: false}), "missed");
    link.to(undefined);
    await weir.publish("missed", 2);
    await put(weir, "topics/missed", {expire: "1s"});
    await publishAtZero("missed");
    link.to(cluster.servers[0]);
    await waitUntil(() => seen.filter((one) => one !== "removed expired").join() === "0,gap expired,0", () => seen);
  });

  for (const topic of ["connected", "away"]) {
    await t.test(`leaves no rows in a table that is ${topic}`, async (t) => {
      const link = await startLink(t, cluster.servers[0]);
      await weir.publish(topic, "old", {key: "a"});
      const changes = [];
      const onChange = (some) => changes.push(...some.map(({key, event}) => [key, event?.data]));
      const table = cluster.connect({servers: link.address, learnMembers: false}).table(topic, {onChange});
      t.after(() => table.close());
      await table.ready();
      if (topic === "away") link.to(undefined);
      await weir.request("DELETE", "/v1/topics", {query: {match: topic}});
      if (topic === "away") {
        link.to(cluster.servers[0]);
        await waitUntil(() => table.size === 0, "the table is empty");
      }
      await weir.publish(topic, "new", {key: "b"});
      await waitUntil(() => table.get(topic, "b"), "the new row");
      assert.deepEqual([dataOf(table), changes], [["new"], [["a", "old"], ["a", undefined], ["b", "new"]]]);
    });
  }
});

test("an event", async (t) => {
  const weir = (await startCluster(t, {nodes: 1})).connect();

  await t.test("has its own ttl or that of its call, also as a copy", async () => {
    await weir.publishAll("beats", [{key: "a", data: 1}, {key: "b", data: 2, ttl: 5_400_001}], {ttl: 1.5 * kHour});
    await weir.publishAll("copies", await all(weir, "beats"));
    assert.deepEqual((await all(weir, "copies")).map(({ttl}) => ttl), [1.5 * kHour, 5_400_001]);
  });

  await t.test("replaces the one that waits, also in a shared request", async () => {
    const options = {delay: kHour, replace: true};
    const waiting = async () => dataOf((await weir.request("GET", "/v1/delayed/saves")).body.events);
    await Promise.all([1, 2, 3].map((data) => weir.publish("saves", data, {key: "k", ...options})));
    assert.deepEqual(await waiting(), [3]);
    await weir.publishAll("saves", [{key: "k", data: 4}], options);
    assert.deepEqual(await waiting(), [4]);
  });

  await t.test("with bad options is not stored", async () => {
    for (const options of [{ttl: 0}, {ttl: "30s"}, {ttl: NaN}, {ttl: Infinity}, {last: "no"}, {replace: 1}]) {
      await assert.rejects(weir.publish("bad", 1, {key: "k", ...options}), {code: "bad-argument"});
      await assert.rejects(weir.publishAll("bad", [{key: "k", data: 1}], options), {code: "bad-argument"});
    }
    await assert.rejects(weir.publishAll("bad", [], {last: true}), {code: "bad-argument"});
    for (const options of [{ttl: 1}, {replace: true}, {last: true, delay: 1}]) {
      await assert.rejects(weir.publish("bad", 1, options), {code: "bad-request"});
    }
    assert.deepEqual(await all(weir, "bad"), []);
  });

  await t.test("has its place in an atomic batch, and none in a shared request", async () => {
    await weir.batch({publish: [{topic: "bank/a", data: -5, id: "debit"}, {topic: "bank/b", data: 5}]});
    await Promise.all([weir.publish("bank/a", 1), weir.publish("bank/b", 1)]);
    const places = (await all(weir, "bank/*")).map(({batch}) => batch);
    const {id} = places[0];
    assert.deepEqual(places, [{id, index: 0, size: 2}, {id, index: 1, size: 2}, undefined, undefined]);
    assert.equal((await weir.publish("bank/a", -5, {id: "debit"})).duplicate, true);
  });

  await t.test("that waits in a group is retried, dead-lettered or skipped", async () => {
    const group = weir.group("stuck");
    await group.create("work");
    await group.setDeadLetters(9, "work-dead");
    for (const action of ["skip", "dead-letter", "retry"]) {
      await weir.publish("work", action);
      await (await group.claim(null, {wait: kBoundMs})).nack({delay: kHour});
      await group.resolveWaiting((await group.info()).oldest_waiting.at(-1).first_cursor, action);
    }
    assert.deepEqual(dataOf((await group.claim(null, {wait: kBoundMs})).events), ["retry"]);
    assert.deepEqual(dataOf(await toEnd(weir, "work-dead", {until: 0})), ["dead-letter"]);
  });
});

test("a publisher", async (t) => {
  const cluster = await startCluster(t, {nodes: 1});
  await cluster.level();
  const admin = cluster.connect({token: (await put(cluster.connect(), "tokens/ops", {allow: ["admin"]})).token});
  let refusals = 0;
  const counting = async (...request) => {
    const response = await fetch(...request);
    refusals += response.status === 429;
    return response;
  };
  const clientOf = async (name, body) =>
    cluster.connect({token: (await put(admin, `tokens/${name}`, body)).token, fetch: counting});

  await t.test("with pub-self writes as itself only", async () => {
    const ann = await clientOf("ann", {allow: ["pub-self:room"]});
    const options = [{}, {source: "token:bob"}, {key: "token:bob"}, {last: true}, {key: "token:ann/1", ttl: kHour}];
    const calls = options.map((one) => ann.publish("room", 1, one));
    assert.deepEqual(await outcomes(calls), [0, "forbidden", "forbidden", "forbidden", 1]);
    await ann.publishAll("room", [{data: 1}]);
    await ann.batch({publish: [{topic: "room", data: 1}]});
    await ann.deleteKey("room", "token:ann/1");
    await ann.publish("room", 1, {id: "later", delay: kHour});
    assert.equal(await ann.cancel("room", "later"), true);
    assert.deepEqual((await all(admin, "room")).map(({source}) => source), Array(5).fill("token:ann"));
  });

  await t.test("beyond its rate waits, and keeps its order", async () => {
    const weir = await clientOf("hasty", {allow: ["pub:fast"], rate: "20/s"});
    const sent = [];
    const publish = (n) => (n % 8 ? weir.publish("fast", n) : weir.publishAll("fast", [{data: n}]));
    await waitUntil(async () => {
      await Promise.all(Array.from({length: 40}, () => publish(sent.push(sent.length + 1))));
      return refusals > 0;
    }, "a request is rate-limited");
    assert.deepEqual(dataOf(await all(admin, "fast")), sent);
  });

  await t.test("beyond a quota does not retry, and its other calls succeed", async () => {
    const weir = await clientOf("tenants", {allow: ["pub:t/**"]});
    await put(admin, "topics/t/*/*", {quota: {topics: 1, tenant: 2}});
    await weir.publish("t/a/1", 0);
    refusals = 0;
    await assert.rejects(weir.publish("t/a/2", 0), {code: "quota-exceeded", safeToRetry: false});
    assert.equal(refusals, 1);
    const calls = ["t/a/1", "t/a/2", "t/b/1"].map((topic) => weir.publish(topic, 0));
    assert.deepEqual(await outcomes(calls), [1, "quota-exceeded", 0]);
  });
});
