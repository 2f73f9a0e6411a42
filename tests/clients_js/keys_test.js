// What is particular to JavaScript about keys, filters and removals. client_behaviour.toml has the rest.

import assert from "node:assert/strict";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {all, startCluster} from "./cluster.js";
import {eventAt} from "./faulty_server.js";
import {fakeBroker} from "./virtual_time.js";

const pairs = (events) => events.map(({key, tombstone, data}) => [key, tombstone ? "deleted" : data]);

test("a key", async (t) => {
  const weir = (await startCluster(t, {nodes: 1})).connect();

  await t.test("may be any bytes, in any partition, and a copy keeps the fields of a Kafka record", async () => {
    await weir.request("PUT", "/v1/topics/parted", {body: {partitions: 3}});
    const rawHeaders = [{name: "A", value: null}, {name: Uint8Array.of(255), value: Uint8Array.of(254)}];
    const created = "2026-01-02T03:04:05.006Z";
    assert.equal((await weir.publish("parted", 1, {key: "a"})).partition, 1);
    await weir.publishAll("parted", [255, 254].map((n) => ({data: n, keyBytes: Uint8Array.of(n), rawHeaders, created})));
    await weir.publishAll("copied", await all(weir, "parted"));
    const [, copy] = await all(weir, "copied");
    assert.deepEqual([copy.keyBytes, copy.rawHeaders, copy.created], [Uint8Array.of(255), rawHeaders, created]);
    const some = await all(weir, "parted", {partition: 1, from: 0, until: 0});
    assert.deepEqual(some.map(({partition, key}) => [partition, key]), [[1, "a"]]);
    const table = weir.table("parted");
    await table.ready();
    table.close();
    assert.deepEqual([table.size, table.get("parted", Uint8Array.of(254)).data], [3, 254]);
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

test("a subscription resumes with the filter that it began with, whatever becomes of the caller's list", async () => {
  const key = ["a", "b"];
  const broker = fakeBroker((_, count) => new Response(`${JSON.stringify(eventAt(count))}\n`));
  const headers = new Map([["s", 1]]);
  const events = connect({servers: "a.example:80", fetch: broker.fetch}).subscribe("t/*", {key, headers});
  await events.next();
  key.length = 0;
  await events.next();
  await events.return();
  const terms = broker.asked.map(({url: {searchParams: query}}) => [...query.getAll("key"), ...query.getAll("header")]);
  assert.deepEqual(terms, Array(2).fill(["a", "b", "s:1"]));
});

test("a filter that would let other events pass is refused", async () => {
  const weir = connect({servers: "a.example:80", fetch: () => assert.fail("a request was sent")});
  const headers = [{s: []}, {s: undefined}, {s: ["a", null]}, {s: {}}, ["s:1"]];
  const filters = [{key: []}, {key: ["a", undefined]}, {key: [["a"]]}, {keys: ["a"]}, {header: "s:1"}];
  for (const filter of [...filters, ...headers.map((headers) => ({headers}))]) {
    await assert.rejects(weir.read("a", filter), {code: "bad-argument"}, JSON.stringify(filter));
    assert.throws(() => weir.subscribe("a", filter), {code: "bad-argument"}, JSON.stringify(filter));
  }
});

test("a key must be named, and a removal takes only its own options", async () => {
  const weir = connect({servers: "a.example:80", fetch: () => assert.fail("a request was sent")});
  const wrong = [undefined, {offset: 0, key: ""}, {key: ["a", ""]}, {key: "k", until: 5}, {key: "k", dry_run: true}];
  const calls = [weir.getKey("a"), weir.deleteKey("a"), weir.getKey("../tokens", "k"),
    weir.publish("a", 0, {key: "k", tombstone: true}), ...wrong.map((options) => weir.removeEvents("a", options))];
  await Promise.all(calls.map((call) => assert.rejects(call, {code: "bad-argument"})));
});
