// read(), with a real broker.

import assert from "node:assert/strict";
import {test} from "node:test";

import {startCluster} from "./cluster.js";

const kLater = "2200-01-01";

const dataOf = ({events}) => events.map(({data}) => data);

test("pages", async (t) => {
  const weir = (await startCluster(t, {nodes: 1})).connect();
  await weir.batch({publish: [0, 1, 2, 3, 4].map((data) => ({topic: data < 4 ? "a" : "b", key: data % 2, data}))});

  await t.test("continue with next, in both directions", async () => {
    for (const [order, expected] of [["asc", [[0, 1, 2], [3, 4]]], ["desc", [[4, 3, 2], [1, 0]]]]) {
      const first = await weir.read(["a", "b"], {order, limit: 3});
      const second = await weir.read(["a", "b"], {order, limit: 3, from: first.next});
      assert.deepEqual([first, second].map(dataOf), expected);
      assert.deepEqual([first.isLast, second.isLast], [false, true]);
    }
  });

  await t.test("take a key and an offset, and turn around at any event", async () => {
    const {events: [event]} = await weir.read("a", {from: 3});
    assert.deepEqual(dataOf(await weir.read("a", {order: "desc", key: 0, from: `before:${event.cursor}`})), [2, 0]);
  });

  await t.test("have the offset to expect, also of a topic that was removed", async () => {
    const append = async () => weir.publish("cart", 1, {expect: (await weir.read("cart")).nextOffset});
    assert.deepEqual([(await append()).offset, (await append()).offset], [0, 1]);
    const part = await weir.read("cart", {limit: 1});
    await assert.rejects(weir.publish("cart", 1, {expect: part.nextOffset}), {code: "expectation-failed"});
    await weir.request("DELETE", "/v1/topics/cart");
    await assert.rejects(weir.publish("cart", 1, {expect: 0}), {code: "expectation-failed"});
    assert.equal((await append()).offset, 2);
  });

  await t.test("without such an offset let no write go without its condition", async () => {
    const pages = [await weir.read("*"), await weir.read("a", {order: "desc"}), await weir.read("a", {from: kLater})];
    for (const page of pages) assert.throws(() => page.nextOffset, {code: "bad-argument"});
  });

  await t.test("are empty where nothing is stored yet", async () => {
    assert.deepEqual(await weir.read("a", {from: kLater}), {events: [], next: kLater, isLast: true, isClosed: false});
    assert.deepEqual(dataOf(await weir.read("none", {order: "desc"})), []);
  });
});
