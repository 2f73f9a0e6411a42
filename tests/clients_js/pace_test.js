// Calls on a slow link and under a rate limit: what makes progress is not cut, and nothing outlives its deadline.

import assert from "node:assert/strict";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {fakeBroker, hang, inVirtualTime, openStream, problem, stored} from "./virtual_time.js";

const servers = "a.example:80";
const numbersTo = (count) => Array.from({length: count}, (_, n) => n);
// 100 kbit/s.
const kBytesPerMs = 12.5;

const eventsOf = ({url, body}) => (url.pathname === "/v1/batch" ? JSON.parse(body).publish : [JSON.parse(body)]);

function store(request, log) {
  log.push(...eventsOf(request).map(({data}) => data));
  return Response.json({results: eventsOf(request).map(({topic, id}) => ({topic, id}))});
}

/** As a broker limits a rate: a request passes if the allowance is full, and leaves a debt. */
function rateLimited(perSecond, log) {
  let fullAt = 0;
  return (request) => {
    const [cost, now] = [eventsOf(request).length * 1_000 / perSecond, performance.now()];
    const wait = fullAt - now + Math.min(cost, 1_000) - 1_000;
    if (wait > 0) return problem(429, "rate-limited", {safe_to_retry: true, retry_after_ms: wait});
    fullAt = Math.max(fullAt, now) + cost;
    return store(request, log);
  };
}

test("a response is not cut while it flows, except by the deadline", (t) => inVirtualTime(t, async (clock) => {
  const {fetch, asked} = fakeBroker(() => {
    const bytes = [...Buffer.from(JSON.stringify("süß".repeat(4)))];
    const pull = (body) => clock.advance(1_000).then(() => (
      bytes.length > 0 ? body.enqueue(Uint8Array.of(bytes.shift())) : body.close()));
    return new Response(new ReadableStream({pull}), {headers: {"Content-Type": "application/json"}});
  });
  const weir = connect({servers, fetch});
  assert.deepEqual([(await weir.request("GET", "/", {deadline: 30_000})).body, asked.length], ["süß".repeat(4), 1]);
  const began = performance.now();
  await assert.rejects(weir.request("GET", "/"), {code: "unreachable"});
  assert.equal(performance.now() - began, 10_000);
}));

test("tries begin short, and get longer until an upload fits", (t) => inVirtualTime(t, async (clock) => {
  const {fetch, asked} = fakeBroker((request) => clock.advance(20_000).then(() => stored(request)));
  await connect({servers, fetch, deadline: 60_000}).publish("a", 1);
  assert.deepEqual(asked.map(({at}) => Math.round(at / 1_000)), [0, 6, 18]);
}));

test("a request that cannot be retried gets its whole deadline", (t) => inVirtualTime(t, async (clock) => {
  const {fetch} = fakeBroker(() => clock.advance(9_000).then(() => new Response("done")));
  assert.equal((await connect({servers, fetch}).request("POST", "/v1/cluster/verify")).body, "done");
}));

test("a fetch() that ignores its signal holds up no call", (t) => inVirtualTime(t, async () => {
  const weir = connect({servers, deadline: 1_000, ...fakeBroker(() => new Promise(() => {}))});
  await assert.rejects(weir.publish("a", 1), {code: "outcome-unknown"});
  await assert.rejects(weir.read("a"), {code: "unreachable"});
  assert.ok(performance.now() < 2_100);
}));

test("an outbox crosses a slow link with the default deadline", (t) => inVirtualTime(t, async (clock) => {
  const log = [];
  const {fetch} = fakeBroker((request) =>
    clock.advance(request.body.length / kBytesPerMs).then(() => store(request, log)));
  const weir = connect({servers, fetch});
  await Promise.all(numbersTo(1_000).map((n) => weir.publish("a", n, {key: "k".repeat(400)})));
  assert.deepEqual(log, numbersTo(1_000));
}));

test("publishes slow down to a rate, and leave no debt that fails the next", (t) => inVirtualTime(t, async () => {
  for (const [rate, count] of [[20, 400], [1, 40], [500, 5_000]]) {
    const log = [];
    const {fetch, asked} = fakeBroker(rateLimited(rate, log));
    const [weir, began] = [connect({servers, fetch}), performance.now()];
    await Promise.all(numbersTo(count).map((n) => weir.publish("a", n)));
    await weir.publish("a", count, {deadline: 3_000});
    assert.deepEqual(log, numbersTo(count + 1));
    const seconds = (performance.now() - began) / 1_000;
    assert.ok(seconds < 1.1 * count / rate && asked.length < 3 * seconds + 10, `${asked.length} in ${seconds} s`);
  }
}));

test("a debt that the client has not made counts against the deadline", (t) => inVirtualTime(t, async () => {
  const refusal = (wait) => () => problem(429, "rate-limited", {safe_to_retry: true, retry_after_ms: wait});
  await assert.rejects(connect({servers, ...fakeBroker(refusal(60_000))}).publish("a", 1), {code: "rate-limited"});
  assert.equal(performance.now(), 0);
  await assert.rejects(connect({servers, ...fakeBroker(refusal(900))}).publish("a", 1), {code: "rate-limited"});
  assert.ok(performance.now() <= 10_000);
}));

test("shared requests keep within a token's burst", async () => {
  const log = [];
  const {fetch, asked} = fakeBroker((request) => (eventsOf(request).length > 5 ?
    problem(413, "too-large", {reason: "burst-exceeded", burst: 5}) : store(request, log)));
  const weir = connect({servers, fetch});
  await Promise.all(numbersTo(100).map((n) => weir.publish("a", n)));
  assert.deepEqual([log, asked.length], [numbersTo(100), 21]);
});

test("a stream without heartbeats is stale before it is replaced", (t) => inVirtualTime(t, async (clock) => {
  const late = [25_000];
  const heartbeat = (request) => (late.length > 0 ? clock.advance(late.pop()).then(() => "") : hang(request));
  const weir = connect({servers, ...fakeBroker((request) => openStream(request, () => heartbeat(request)))});
  const states = [];
  weir.onState((state) => states.push(`${state} ${Math.round(performance.now() / 1_000)}`));
  const next = weir.subscribe("a").next();
  await clock.advance(66_000);
  await weir.close();
  assert.equal((await next).done, true);
  assert.deepEqual(states,
      ["connecting 0", "live 0", "stale 20", "live 25", "stale 45", "connecting 65", "live 65", "closed 66"]);
}));
