// Held keys in Node, with real brokers.

import assert from "node:assert/strict";
import {test} from "node:test";

import {all, startCluster, waitUntil} from "./cluster.js";

// So long that no key expires, however busy the machine is.
const kTtlMs = 3_600_000;

test("a hold outlasts its broker and a delete, yields to another holder, and ends with close()", async (t) => {
  const cluster = await startCluster(t);
  await cluster.level();
  const [ann, other] = [cluster.connect(), cluster.connect()];
  const history = async (key) => (await all(other, "online", {key})).map((one) => (one.tombstone ? "-" : one.data));
  const held = async () => {
    const pages = await Promise.all(cluster.servers.map((server) =>
      fetch(`http://${server}/metrics`).then((response) => response.text(), () => "")));
    return pages.reduce((sum, page) => sum + Number(/^weir_held_keys (\d+)/m.exec(page)?.[1] ?? 0), 0);
  };
  const losses = [];
  const options = {ttl: kTtlMs, onLost: ({code}) => losses.push(code)};
  const holds = await Promise.all(Array.from({length: 70}, (_, key) => ann.hold("online", "here", {key, ...options})));
  await waitUntil(async () => await held() === 70, "more keys are held than one socket may have");
  await holds[0].update("away");
  assert.equal((await ann.getKey("online", 0)).data, "away");

  await other.deleteKey("online", 1);
  await waitUntil(async () => (await history(1)).join() === "here,-,here", "the deleted key is back");
  await other.hold("online", "mine", {key: 2, ttl: kTtlMs});
  await waitUntil(() => losses.length > 0, "the first holder is told");

  await cluster.killLeader();
  await waitUntil(async () => await held() === 70, "all are held again");
  assert.ok(!(await history(0)).includes("-"));
  await ann.close();
  assert.deepEqual([(await history(0)).at(-1), (await history(2)).at(-1), losses], ["-", "mine", ["conflict"]]);
  await other.close();
});
