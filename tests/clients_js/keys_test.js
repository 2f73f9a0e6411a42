// Keys, tombstones, reads of the state and wide names, with a real broker.

import assert from "node:assert/strict";
import {test} from "node:test";

import {all, startCluster, waitUntil} from "./cluster.js";

const kWideNames = ["users/ann@example.com", "orders/日本語", "a|b=c,d:e"];
const kOddKey = "a b+c&d=%2F/é#";

/** Reads until the subscription has caught up. A gap is an error. */
async function untilCaughtUp(weir, topics, from) {
  const [events, stop] = [[], new AbortController()];
  const onNotice = ({kind}) => (kind === "caught-up" ? stop.abort() : assert.fail(kind));
  for await (const event of weir.subscribe(topics, {from, onNotice, signal: stop.signal})) events.push(event);
  return events;
}

const pairs = (events) => events.map(({key, tombstone, data}) => [key, tombstone ? "deleted" : data]);
const keyed = (...entries) => entries.map(([key, data]) => ({key, data}));

test("a key", async (t) => {
  const weir = (await startCluster(t, {nodes: 1})).connect();

  await t.test("may be any bytes, in any partition, and a copy keeps the fields of a Kafka record", async () => {
    await weir.request("PUT", "/v1/topics/parted", {body: {partitions: 3}});
    const rawHeaders = [{name: "A", value: null}, {name: Uint8Array.of(255), value: Uint8Array.of(254)}];
    const created = "2026-01-02T03:04:05.006Z";
    assert.equal((await weir.publish("parted", 1, {key: "a"})).partition, 1);
    await weir.publishAll("parted", [255, 254].map((n) => ({data: n, keyBytes: Uint8Array.of(n), rawHeaders, created})));
    await weir.publishAll("copied", await untilCaughtUp(weir, "parted", "earliest"));
    const [, copy] = await untilCaughtUp(weir, "copied", "earliest");
    assert.deepEqual([copy.keyBytes, copy.rawHeaders, copy.created], [Uint8Array.of(255), rawHeaders, created]);
    const some = await all(weir, "parted", {partition: 1, from: 0, until: 0});
    assert.deepEqual(some.map(({partition, key}) => [partition, key]), [[1, "a"]]);
    const table = weir.table("parted");
    await table.ready();
    table.close();
    assert.deepEqual([table.size, table.get("parted", Uint8Array.of(254)).data], [3, 254]);
  });

  await t.test("has its latest event until it is deleted", async () => {
    assert.equal(await weir.getKey("prices", kOddKey), null);
    await weir.publishAll("prices", keyed([kOddKey, 1], [kOddKey, 2], [0, 3], [undefined, 4]));
    const {data, offset, tombstone} = await weir.getKey("prices", kOddKey, {consistency: "linear"});
    assert.deepEqual([data, offset, tombstone], [2, 1, false]);
    assert.deepEqual([(await weir.getKey("prices", 0)).data, (await weir.getKey("prices", "")).data], [3, 4]);
    assert.equal((await weir.deleteKey("prices", kOddKey, {id: "once"})).offset, 4);
    assert.equal((await weir.deleteKey("prices", kOddKey, {id: "once"})).duplicate, true);
    await weir.deleteKey("prices", "");
    assert.deepEqual([await weir.getKey("prices", kOddKey), await weir.getKey("prices", "")], [null, null]);
  });

  await t.test("keeps the bytes of its payload", async () => {
    const text = ' {"n": 12345678901234567890}\n';
    await weir.publish("exact", text, {key: "k", contentType: "application/json"});
    assert.equal((await weir.getKey("exact", "k")).text, text);
  });

  await t.test("must be named, and its tombstone has no data", async () => {
    await assert.rejects(weir.getKey("prices"), {code: "bad-argument"});
    await assert.rejects(weir.deleteKey("prices"), {code: "bad-argument"});
    await assert.rejects(weir.getKey("../tokens", "k"), {code: "bad-argument"});
    await assert.rejects(weir.publish("prices", 0, {key: "k", tombstone: true}), {code: "bad-argument"});
  });

  await t.test("is deleted in the order of the calls, by every kind of publish", async () => {
    await Promise.all([
      weir.publish("order", 1, {key: "a"}),
      weir.deleteKey("order", "a"),
      weir.publishAll("order", [{key: "b", data: null, tombstone: true}]),
      weir.batch({publish: [{topic: "order", key: "c", tombstone: true}]}),
    ]);
    const expected = [["a", 1], ["a", "deleted"], ["b", "deleted"], ["c", "deleted"]];
    assert.deepEqual(pairs(await all(weir, "order")), expected);
    const claim = await weir.group("copiers").claim("order");
    await claim.commit(claim.events.map((event) => ({...event, topic: "copy"})));
    assert.deepEqual(pairs(await all(weir, "copy")), expected);
  });
});

test("a compacted topic", async (t) => {
  const weir = (await startCluster(t, {nodes: 1})).connect();
  await weir.request("PUT", "/v1/topics/stock/**", {body: {compact: true}, repeat: true});
  await weir.publishAll("stock/a", keyed(["x", 1], ["y", 1], ["x", 2], ["z", 1], ["w", 1], ["w", 2]));
  await weir.deleteKey("stock/a", "z");
  const state = [["y", 1], ["x", 2], ["w", 2]];

  await t.test("gets its setting from a pattern", async () => {
    assert.equal((await weir.request("GET", "/v1/topics/stock/a")).body.in_force.compact, true);
  });

  await t.test("has a state that resumes at each of its cursors", async () => {
    const events = await untilCaughtUp(weir, "stock/*", "state");
    assert.deepEqual(pairs(events), state);
    for (const [n, {cursor}] of events.entries()) {
      assert.deepEqual(pairs(await untilCaughtUp(weir, "stock/*", `after:${cursor}`)), state.slice(n + 1));
    }
  });

  await t.test("has holes that are no gap", async () => {
    await waitUntil(async () => {
      await weir.request("POST", "/v1/cluster/purge");
      return (await all(weir, "stock/a")).length === 4;
    }, "the replaced events are gone");
    assert.deepEqual((await untilCaughtUp(weir, "stock/a", "earliest")).map(({offset}) => offset), [1, 2, 5, 6]);
    const claim = await weir.group("counters").claim("stock/a", {onGap: assert.fail});
    assert.deepEqual(pairs(claim.events), [...state, ["z", "deleted"]]);
    await claim.commit();
  });
});

async function checkWideNames(t, options) {
  const weir = (await startCluster(t, {nodes: 1})).connect(options);
  for (const [n, topic] of kWideNames.entries()) {
    await t.test(topic, async () => {
      await weir.request("PUT", `/v1/topics/${encodeURI(topic)}`, {body: {retention: {age: "1d"}}, repeat: true});
      assert.equal((await weir.publish(topic, 0, {key: "k", expect: 0})).topic, topic);
      await Promise.all([weir.publish(topic, 1), weir.publish(topic, 2), weir.publishAll(topic, [{data: 3}])]);
      await weir.batch({publish: [{topic, data: 4}], expect: {[topic]: 4}});
      await weir.publish(topic, "never", {id: "later", delay: 3_600_000});
      assert.equal(await weir.cancel(topic, "later"), true);
      assert.equal((await weir.getKey(topic, "k")).topic, topic);
      const expected = [0, 1, 2, 3, 4].map((data) => [topic, data]);
      assert.deepEqual((await all(weir, topic)).map((event) => [event.topic, event.data]), expected);

      const [group, stop] = [weir.group(`wide-${n}`), new AbortController()];
      await group.run(topic, ([{data}], tx) => {
        tx.publish(`done/${topic}`, data);
        if (data === 4) stop.abort();
      }, {max: 1, signal: stop.signal, onError: (error) => stop.abort(error)});
      assert.equal((await all(weir, `done/${topic}`)).length, 5);
      await group.setDeadLetters(1, `dead/${topic}`);
      assert.equal((await group.replay({topic})).matched, 0);
      await group.seekTo(4, topic);
      assert.deepEqual((await group.info()).patterns, [topic]);

      await weir.deleteKey(topic, "k");
      assert.deepEqual(pairs(await untilCaughtUp(weir, topic, "state")), [[undefined, 4]]);
    });
  }
}

test("wide names pass through every call, by node:http", (t) => checkWideNames(t, {}));
test("wide names pass through every call, by fetch()", (t) => checkWideNames(t, {fetch}));
