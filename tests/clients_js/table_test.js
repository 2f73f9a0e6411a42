// Live tables: with real brokers through cuts, compaction, a new epoch and a killed leader; and how they end.

import assert from "node:assert/strict";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {startCluster, waitUntil} from "./cluster.js";
import {eventAt, lose, refuse, startServer, stream} from "./faulty_server.js";
import {startLink} from "./link.js";

const keyed = (values) => Object.entries(values).map(([key, data]) => ({key, data}));
const valuesOf = (table) => Object.fromEntries([...table].map(({key, data}) => [key, data]));

/** A table that ends with the test. `calls`: those of onChange, as [key, before, after]. `live`: those of onLive. */
function watch(t, weir, topics) {
  const [calls, live] = [[], []];
  const table = weir.table(topics, {
    onChange: (changes) => calls.push(changes.map(({key, previous, event}) => [key, previous?.data, event?.data])),
    onLive: (isLive) => live.push(isLive),
  });
  const close = () => (table.close(), table.closed);
  t.after(close);
  const called = (count) => waitUntil(() => calls.length >= count, () => `${count} calls: ${JSON.stringify(calls)}`);
  return {table, calls, live, called, close};
}

test("a table", async (t) => {
  const cluster = await startCluster(t, {nodes: 1, settings: {WEIR_COMPACT_TOMBSTONES: "1s"}});
  const [weir, [server]] = [cluster.connect(), cluster.servers];
  const through = (link) => cluster.connect({servers: link.address, learnMembers: false});

  await t.test("loads the state, then follows changes and tombstones", async (t) => {
    await weir.publishAll("shop/日本", [...keyed({a: 0, gone: 0}), ...keyed({a: 1}), {key: "gone", tombstone: true}]);
    await weir.publish("shop/b", 2, {key: "a"});
    const {table, calls, live, called, close} = watch(t, weir, "shop/*");
    assert.deepEqual([table.size, table.isLive], [0, false]);
    await table.ready();
    assert.deepEqual([table.get("shop/日本", "a").data, table.get("shop/b", "a").data, table.size], [1, 2, 2]);
    await weir.deleteKey("shop/b", "unknown");
    await weir.publish("shop/日本", 3, {key: "a"});
    await weir.deleteKey("shop/b", "a");
    await weir.publish("shop/b", 4);
    await called(4);
    const loaded = [["a", undefined, 1], ["a", undefined, 2]];
    assert.deepEqual(calls, [loaded, [["a", 1, 3]], [["a", 2, undefined]], [["", undefined, 4]]]);
    await close();
    assert.deepEqual([table.get("shop/b", "").data, table.get("shop/b", "a"), live], [4, undefined, [true, false]]);
  });

  await t.test("of a topic that does not exist yet is ready and empty", async (t) => {
    const {table, calls, called} = watch(t, weir, "later");
    await table.ready();
    await weir.publish("later", 1, {key: 7});
    await called(2);
    assert.deepEqual([calls[0], table.get("later", 7).data], [[], 1]);
  });

  await t.test("whose load is cut again and again appears whole", async (t) => {
    const values = Object.fromEntries(Array.from({length: 60}, (_, n) => [`k${n}`, n]));
    await weir.publishAll("cut", [...keyed(values), ...keyed(values)]);
    const link = await startLink(t, server);
    link.bytesMax = 3_000;
    const {table, calls} = watch(t, through(link), "cut");
    await waitUntil(() => table.size > 0, "there are rows");
    assert.deepEqual([valuesOf(table), calls.length], [values, 1]);
  });

  await t.test("resumes after a lost connection, and reloads after a gap of compaction", async (t) => {
    await weir.request("PUT", "/v1/topics/stock", {body: {compact: true}, repeat: true});
    await weir.publishAll("stock", keyed({same: 1, changed: 1, gone: 1}));
    const link = await startLink(t, server);
    const {table, calls, live, called} = watch(t, through(link), "stock");
    await table.ready();
    link.to(undefined);
    await weir.publish("stock", 2, {key: "changed"});
    link.to(server);
    await waitUntil(() => live.length === 3, "the table is live again");
    assert.deepEqual(calls.slice(1), [[["changed", 1, 2]]]);

    link.to(undefined);
    const query = {from: `after:${table.get("stock", "changed").cursor}`};
    await weir.publishAll("stock", [{key: "gone", tombstone: true}, ...keyed({changed: 3, added: 1})]);
    const gap = await waitUntil(async () => {
      await weir.request("POST", "/v1/cluster/purge");
      return weir.request("GET", "/v1/events/stock", {query}).then(() => undefined, (error) => error);
    }, "the tombstone is removed");
    assert.deepEqual([gap.code, table.isLive, valuesOf(table)], ["gap", false, {same: 1, changed: 2, gone: 1}]);
    link.to(server);
    await called(3);
    assert.deepEqual(calls.slice(2), [[["gone", 1, undefined], ["changed", 2, 3], ["added", undefined, 1]]]);
    assert.deepEqual([valuesOf(table), live], [{same: 1, changed: 3, added: 1}, [true, false, true, false, true]]);
  });
});

test("a table reloads in another epoch, where positions mean other events", async (t) => {
  const [first, second] = await Promise.all([1, 2].map(() => startCluster(t, {nodes: 1})));
  await first.connect().publishAll("a", keyed({kept: "old", gone: "old"}));
  await second.connect().publishAll("a", keyed({kept: "new"}));
  const link = await startLink(t, first.servers[0]);
  const {table, calls, called} = watch(t, first.connect({servers: link.address, learnMembers: false}), "a");
  await table.ready();
  link.to(second.servers[0]);
  await called(2);
  assert.deepEqual(calls[1], [["gone", "old", undefined], ["kept", "old", "new"]]);
});

test("tables on all members equal the writes when the leader is killed", async (t) => {
  const cluster = await startCluster(t);
  const weir = cluster.connect();
  const tables = cluster.servers.map((servers) => watch(t, cluster.connect({servers}), "a").table);
  await Promise.all(tables.map((table) => table.ready()));
  const model = {};
  let isKilled = false;
  const killing = cluster.killLeader().finally(() => isKilled = true);
  for (let n = 0; !isKilled || n < 100; n++) {
    const key = `k${n % 7}`;
    await (n % 5 === 0 ? weir.deleteKey("a", key) : weir.publish("a", n, {key}));
    if (n % 5 === 0) delete model[key];
    else model[key] = n;
  }
  await killing;
  await weir.publish("a", true, {key: "end"});
  await waitUntil(() => tables.every((table) => table.get("a", "end")), "all tables have the last event");
  for (const table of tables) assert.deepEqual(valuesOf(table), {...model, end: true});
});

test("a reload that meets a gap starts again, and shows nothing of itself", async (t) => {
  const gap = {control: "gap", missing: {from_position: 2, to_position: 2}, cursor: "eaaaaaaaa.2"};
  const caughtUp = {control: "caught-up", cursor: "eaaaaaaaa.9"};
  const row = (position, key) => ({...eventAt(position), key});
  const streams = [[row(1, "old"), caughtUp, gap, row(3, "after")], [row(4, "half"), gap], [row(5, "new"), caughtUp]];
  const server = await startServer(t, (response, _, count) => streams[count - 1].forEach(stream(response)));
  const {calls, called} = watch(t, connect({servers: server.address}), "a");
  await called(2);
  assert.deepEqual(calls, [[["old", undefined, 1]], [["old", 1, undefined], ["new", undefined, 5]]]);
  assert.deepEqual(server.asked.map(({query}) => query.get("from")), ["state", "state", "state"]);
});

test("a reload tells events apart that have the same position and time", async (t) => {
  const gap = {control: "gap", missing: {from_position: 6, to_position: 6}, cursor: "eaaaaaaaa.6"};
  const caughtUp = {control: "caught-up", cursor: "eaaaaaaaa.9"};
  const text = {content_type: "text/plain"};
  const [zero, one] = [{data_base64: "AA=="}, {data_base64: "AQ=="}];
  const rows = [{}, {}, text, {}, {}, {}].map((type, n) => ({...eventAt(n + 1), key: `k${n}`, ...zero, ...type}));
  const others = [{}, one, one, {id: "x"}, {headers: {h: "v"}}, {content_type: "image/png"}];
  const streams = [[...rows, caughtUp, gap], [...rows.map((row, n) => ({...row, ...others[n]})), caughtUp]];
  const server = await startServer(t, (response, _, count) => streams[count - 1].forEach(stream(response)));
  const {calls, live} = watch(t, connect({servers: server.address}), "a");
  await waitUntil(() => live.length === 3, () => `the reload: ${live}`);
  assert.deepEqual(calls.slice(1).flat().map(([key]) => key), ["k1", "k2", "k3", "k4", "k5"]);
});

test("a table ends", async (t) => {
  const caughtUp = {control: "caught-up", cursor: "eaaaaaaaa.0"};
  const tableOf = async (answer, options) => {
    const {address} = await startServer(t, answer);
    return connect({servers: address}).table("a", options);
  };

  await t.test("with the refusal of its load", async () => {
    const table = await tableOf((response) => refuse(response, 403, "forbidden"));
    await assert.rejects(table.ready(), {code: "forbidden"});
  });

  await t.test("with a later refusal, in `closed`", async () => {
    let first;
    const table = await tableOf((response, _, count) => (
      count === 1 ? stream(first = response)(caughtUp) : refuse(response, 401, "unauthenticated")));
    await table.ready();
    lose(first);
    await assert.rejects(table.closed, {code: "unauthenticated"});
  });

  await t.test("with the error of its callback", async () => {
    const table = await tableOf((response) => stream(response)(caughtUp), {onChange: () => assert.fail("mine")});
    await assert.rejects(table.closed, /mine/);
    await assert.rejects(table.ready(), /mine/);
  });

  await t.test("by its signal, also before it is ready", async () => {
    const stop = new AbortController();
    const table = await tableOf(() => stop.abort(new Error("enough")), {signal: stop.signal});
    await assert.rejects(table.ready(), /enough/);
    await table.closed;
  });
});
