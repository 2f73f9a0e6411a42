// How a worker stops, and what it does when its handler or its onError throws.

import assert from "node:assert/strict";
import {getEventListeners} from "node:events";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {eventAt} from "./faulty_server.js";
import {fakeBroker, hang, inVirtualTime, problem} from "./virtual_time.js";

const claimed = (about) => Response.json({lease: "L1", events: [eventAt(1)], cursor: "eaaaaaaaa.1", ...about});

/** A group whose broker always has an event. `changes()` returns the verbs and bodies of all requests but claims. */
function startGroup({claim = () => claimed(), nack = () => Response.json({})} = {}) {
  const verbOf = ({url}) => url.pathname.split("/").at(-1);
  const batch = () => Response.json({results: []});
  const {fetch, asked} = fakeBroker((request) => ({claim, nack, batch})[verbOf(request)](request));
  const changes = () => asked.filter(({body}) => body).map((request) => [verbOf(request), JSON.parse(request.body)]);
  const control = new AbortController();
  const group = connect({servers: "a.example:80", fetch}).group("g");
  return {group, asked, changes, signal: control.signal, stop: () => control.abort()};
}

const kReleased = ["nack", {lease: "L1", count: "false"}];

test("a handler that throws during a shutdown costs its events no delivery", async () => {
  for (const [thrown, reports] of [[new DOMException("stop", "AbortError"), 0], [new Error("socket closed"), 1]]) {
    const {group, changes, signal, stop} = startGroup();
    const errors = [];
    await group.run("a", () => (stop(), Promise.reject(thrown)), {signal, onError: (error) => errors.push(error)});
    assert.deepEqual([changes(), errors.length], [[kReleased], reports]);
  }
});

test("events that are granted while the worker stops are given back", async () => {
  const claim = (request) => (stop(), request.signal.throwIfAborted(), claimed());
  const {group, changes, signal, stop} = startGroup({claim});
  await group.run("a", assert.fail, {signal, onError: assert.fail});
  assert.deepEqual(changes(), [kReleased]);
});

test("a worker stops even if no broker responds", (t) => inVirtualTime(t, async () => {
  const {group, signal, stop} = startGroup({claim: (request) => (stop(), hang(request))});
  await group.run("a", assert.fail, {signal});
  assert.ok(performance.now() < 5_000);
}));

test("an onError that throws or rejects neither ends the worker nor keeps the lease", async (t) => {
  const printed = t.mock.method(console, "error", () => {});
  for (const onError of [(error) => assert.fail(error), async (error) => assert.fail(error)]) {
    const {group, changes, signal, stop} = startGroup();
    let calls = 0;
    await group.run("a", () => (++calls === 1 ? assert.fail("once") : stop()), {signal, onError});
    assert.deepEqual(changes().map(([verb]) => verb), ["nack", "batch"]);
  }
  assert.equal(printed.mock.callCount(), 2);
});

test("whatever a handler throws makes a readable reason", async () => {
  const ring = {id: 7n};
  ring.self = ring;
  const reasons = [[{status: 502, cause: new Error("down")}, '{"status":502,"cause":"Error: down"}'], ["text", "text"],
    [ring, '{"id":"7","self":"…"}'], [Object.create(null), "{}"], [[{a: 1}], '[{"a":1}]'], [null, "null"]];
  for (const [thrown, reason] of reasons) {
    const {group, changes, signal, stop} = startGroup();
    await group.run("a", () => Promise.reject(thrown), {signal, onError: stop});
    assert.deepEqual(changes(), [["nack", {lease: "L1", delay: "1000ms", reason}]]);
  }
});

test("any number of workers and subscriptions put one listener on their signal, and remove it", (t) =>
  inVirtualTime(t, async (clock) => {
    const control = new AbortController();
    const {signal} = control;
    const weir = connect({servers: "a.example:80", ...fakeBroker(hang)});
    const running = Array.from({length: 12}, () =>
      [weir.group("g").run("a", assert.fail, {signal}), weir.subscribe("a", {signal}).next()]);
    await clock.advance(100);
    assert.equal(getEventListeners(signal, "abort").length, 1);
    control.abort();
    await Promise.all(running.flat());
    assert.equal(getEventListeners(signal, "abort").length, 0);
  }));

test("only a claim that does not wait names the topics, and only until it has succeeded", async () => {
  const {group, asked} = startGroup({claim: () => new Response(null, {status: 204})});
  await group.claim(["b", "a"], {wait: 1_000, from: "latest"});
  await group.claim(["a", "b"]);
  const sent = asked.map(({url}) => url.searchParams).map((query) =>
    [query.getAll("topic"), query.get("from"), query.get("wait")]);
  assert.deepEqual(sent, [[["b", "a"], "latest", null], [[], null, "1000ms"], [[], null, null]]);
});

test("a claim that follows a gap warns, unless the program asks for gaps", async (t) => {
  const warned = t.mock.method(console, "warn", () => {});
  const {group} = startGroup({claim: () => claimed({gap: {from_position: 1, to_position: 9}})});
  const gaps = [];
  await group.claim("a", {onGap: ({code}) => gaps.push(code)});
  await group.claim("a");
  assert.deepEqual([gaps, warned.mock.callCount()], [["gap"], 1]);
  assert.match(warned.mock.calls[0].arguments[0].message, /positions 1 to 9/);
});
