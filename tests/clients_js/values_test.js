// What the client sends for what it is given: the same value, or nothing and an error that names the place.

import assert from "node:assert/strict";
import {test} from "node:test";

import {WeirEvent} from "../../clients/js/events.js";
import {connect} from "../../clients/js/weir.js";
import {fakeBroker, stored} from "./virtual_time.js";

function client() {
  const {fetch, asked} = fakeBroker((request) => (request.url.pathname.startsWith("/v1/events/") ? stored(request) :
    Response.json({results: []})));
  const sent = () => asked.at(-1).body.trimEnd().split("\n").map((line) => JSON.parse(line));
  return {weir: connect({servers: "a.example:80", fetch}), asked, sent};
}

class Money {
  #cents = 5;
  get cents() {
    return this.#cents;
  }
}

class Point {
  x = 1;
}

const kLossy = [new Set([1]), new Map([[1, 2]]), new WeakMap(), Object.assign(new TypeError("x"), {code: 1}),
  Promise.resolve(), NaN, -Infinity, Object(NaN), 1n, Object(1n), () => 1, Symbol("s"), /x/, new Date(NaN), new Money(),
  new Uint8Array(1), new ArrayBuffer(1), new Blob(["x"]), new URLSearchParams("a=b"), [1].values(),
  {toJSON: () => NaN}];

test("a value that JSON would lose is rejected with its path, by every way to publish", async () => {
  const {weir, asked} = client();
  for (const value of kLossy) {
    const data = {fine: [{}], items: [1, {"odd name": value}]};
    const at = (root) => ({code, detail}) =>
      code === "bad-argument" && detail.startsWith(`${root}.items[1]["odd name"] `);
    await assert.rejects(weir.publish("a", data), at("data"));
    await assert.rejects(weir.publishAll("a", [{data: 1}, {data}]), at("events[1].data"));
    await assert.rejects(weir.batch({publish: [{topic: "a", data}]}), at("publish[0].data"));
    await assert.rejects(weir.request("POST", "/v1/batch", {body: data}), at("body"));
  }
  const ring = {inner: {}};
  ring.inner.outer = ring;
  await assert.rejects(weir.publish("a", ring), /data\.inner\.outer is a circular/);
  await assert.rejects(weir.publish("a", [1, undefined]), /data\[1\] is undefined/);
  await assert.rejects(weir.publish("a", NaN), /data is NaN/);
  await assert.rejects(weir.publish("a", "\ud800", {contentType: "text/plain"}), /surrogate/);
  assert.equal(asked.length, 0);
});

test("what JSON can hold is sent", async () => {
  const {weir, sent} = client();
  const twice = {n: 1};
  const bare = Object.assign(Object.create(null), twice);
  await weir.publish("a", {at: new Date(0), url: new URL("http://a/"), unset: undefined, list: [twice, twice, bare],
    point: new Point(), empty: {}, boxed: Object("s")});
  assert.deepEqual(sent()[0].data, {at: "1970-01-01T00:00:00.000Z", url: "http://a/", list: [twice, twice, twice],
    point: {x: 1}, empty: {}, boxed: "s"});
});

test("names and values may come in any container", async () => {
  const {weir, sent, asked} = client();
  const pairs = [["tenant", "7"]];
  for (const headers of [{tenant: 7}, pairs, new Map(pairs), new Headers(pairs)]) {
    await weir.publish("a", 1, {headers});
    assert.deepEqual(sent()[0].headers, {tenant: "7"});
  }
  for (const headers of ["tenant", new Set(["ab"]), {tenant: {}}, [...pairs, ...pairs], Promise.resolve({})]) {
    await assert.rejects(weir.publish("a", 1, {headers}), {code: "bad-argument", message: /headers/});
  }
  await weir.batch({commit: {group: "g", cursor: "e.1"}, expect: new Map([["a", 0]])});
  assert.deepEqual(sent()[0].expect, {a: {next: 0}});
  await weir.request("GET", "/v1/topics", {query: new URLSearchParams(pairs)});
  assert.equal(asked.at(-1).url.search, "?tenant=7");
});

test("0 is an id and a key, and a rounded number is neither", async () => {
  const {weir, sent} = client();
  await weir.publish("a", 1, {id: 0, key: 0});
  assert.deepEqual(sent(), [{id: "0", key: "0", data: 1}]);
  for (const id of [NaN, 2 ** 53, {}]) await assert.rejects(weir.publish("a", 1, {id}), {code: "bad-argument"});
});

test("a string with a JSON type is JSON text", async () => {
  const {weir, asked} = client();
  const contentType = "application/json";
  await weir.publish("a", '{"n": 1.0}', {contentType});
  assert.ok(asked[0].body.endsWith('"data":{"n": 1.0}}\n'));
  await assert.rejects(weir.publish("a", '{},"id":"x"', {contentType}), {code: "bad-argument"});
  await weir.publish("a", '1,"id":"x"', {contentType});
  assert.equal(JSON.parse(asked[1].body).data, '1,"id":"x"');
});

test("a string is not sent as UTF-8 under the name of another charset", async () => {
  const {weir, asked} = client();
  const publish = (text, charset) => weir.publish("a", text, {contentType: `text/plain; charset=${charset}`});
  await assert.rejects(publish("Zoë", "iso-8859-1"), {code: "bad-argument"});
  await assert.rejects(publish("Zoe", "UTF-16"), {code: "bad-argument"});
  await publish("Zoe", "iso-8859-1");
  await publish("Zoë", '"UTF-8"');
  assert.equal(asked.length, 2);
});

test("events and bodies are encoded when they are handed over", async () => {
  const {weir, sent, asked} = client();
  const event = {data: {n: 0}};
  function* counting() {
    while (event.data.n++ < 3) yield event;
  }
  await weir.publishAll("a", counting());
  assert.deepEqual(sent().map(({data}) => data.n), [1, 2, 3]);
  const body = new Uint8Array([1]);
  const request = weir.request("PUT", "/v1/topics/a", {body});
  body[0] = 2;
  await request;
  assert.deepEqual([...asked.at(-1).body], [1]);
});

test("nothing is sent for no events, for what is no list of events, or for too many", async () => {
  const {weir, asked} = client();
  assert.deepEqual(await weir.publishAll("a", []), {topic: "a", results: [], stored: 0, duplicates: 0, cursor: ""});
  for (const events of [{data: 1}, undefined, [null], (async function* () {})()]) {
    await assert.rejects(weir.publishAll("a", events), {code: "bad-argument"});
  }
  const full = {data: "ä".repeat(2 ** 19), contentType: "text/plain"};
  const tooLarge = {code: "too-large", safeToRetry: false};
  await assert.rejects(weir.publishAll("a", [{...full, data: `${full.data}!`}]), tooLarge);
  await assert.rejects(weir.publishAll("a", [...Array(8).fill(full), {data: 1}]), tooLarge);
  await assert.rejects(weir.publishAll("a", Array(65_537).fill({data: 1, id: "x"})), tooLarge);
  assert.equal(asked.length, 0);
  assert.equal((await weir.publishAll("a", Array(8).fill(full))).results.length, 8);
});

test("data that was read stays JSON, also if its text has line breaks", async () => {
  const {weir, sent} = client();
  const base64 = btoa('{"n": 9007199254740993}\n');
  await weir.publish("a", new WeirEvent({content_type: "application/json", data_base64: base64}).data);
  assert.deepEqual([sent()[0].content_type, sent()[0].data_base64], ["application/json", base64]);
});

test("payloads of any size go to base64 and back by the runtime, without a string of their bytes", async (t) => {
  const {weir, sent} = client();
  const detours = [t.mock.method(globalThis, "btoa"), t.mock.method(globalThis, "atob")];
  // Texts up to 48 KiB are decoded in a buffer that is reused.
  for (const size of [0, 1, 24_575, 24_576, 24_577, 400_000, 2]) {
    const text = "ü".repeat(size);
    const data = new TextEncoder().encode(text);
    await weir.publish("a", data);
    const read = (type) => new WeirEvent({data_base64: sent()[0].data_base64, content_type: type}).data;
    assert.deepEqual([read("text/plain"), read("image/png"), read("application/json")], [text, data, data]);
  }
  assert.deepEqual(detours.map(({mock}) => mock.callCount()), [0, 0]);
});
