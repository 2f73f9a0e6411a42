// Live tables through a killed leader, and how they end. client_behaviour.toml has the rest.

import assert from "node:assert/strict";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {startCluster, waitUntil} from "./cluster.js";
import {lose, refuse, startServer, stream} from "./faulty_server.js";

const valuesOf = (table) => Object.fromEntries([...table].map(({key, data}) => [key, data]));

test("tables on all members equal the writes when the leader is killed", async (t) => {
  const cluster = await startCluster(t);
  const weir = cluster.connect();
  const tables = cluster.servers.map((servers) => cluster.connect({servers}).table("a"));
  t.after(() => tables.forEach((table) => table.close()));
  assert.deepEqual([tables[0].size, tables[0].isLive], [0, false]);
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
