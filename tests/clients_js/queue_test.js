// Concurrent publishes through a broker without sockets: what shares a request, and what each call still decides alone.

import assert from "node:assert/strict";
import {getEventListeners} from "node:events";
import {test} from "node:test";
import {setFlagsFromString} from "node:v8";
import {runInNewContext} from "node:vm";

import {connect} from "../../clients/js/weir.js";
import {fakeBroker, hang, inVirtualTime, problem} from "./virtual_time.js";

const numbersTo = (count) => Array.from({length: count}, (_, n) => n);
const codesOf = (calls) => Promise.all(calls.map((call) => call.then(() => "stored", ({code}) => code)));
const busy = (about) => problem(503, "no-leader", {safe_to_retry: true, ...about});
const isAtomic = ({url}) => !url.searchParams.has("atomic");

function eventsOf({url, body}) {
  return url.pathname === "/v1/batch" ? JSON.parse(body).publish : body.trimEnd().split("\n").map(JSON.parse);
}

/** Stores a request. Events whose data is "bad" are refused: alone with `atomic=false`, else with all others. */
function store(request, log = []) {
  const events = eventsOf(request);
  if (isAtomic(request) && events.some(({data}) => data === "bad")) return problem(422, "id-reuse");
  const results = events.map(({topic, id, data}) => (data === "bad" ?
    {problem: {type: "urn:weir:problem:id-reuse", status: 422, offset: 7}} :
    {topic, id, offset: log.push(data) - 1, cursor: `e.${log.length}`}));
  return Response.json({results, cursor: `e.${log.length}`});
}

/** `carried()` returns the data of each request so far. */
function client(respond, options) {
  const log = [];
  const {fetch, asked} = fakeBroker((request, count) => respond(request, log, count));
  const carried = () => asked.map((request) => eventsOf(request).map(({data}) => data));
  return {weir: connect({servers: "a.example:80", fetch, ...options}), asked, carried, log};
}

test("a lone call waits for no timer, and concurrent calls share a request", (t) => inVirtualTime(t, async () => {
  const {weir, carried} = client(store);
  await weir.publish("a", "alone");
  const results = await Promise.all(["a", "b", "c"].map((topic, n) => weir.publish(topic, n)));
  assert.deepEqual(carried(), [["alone"], [0, 1, 2]]);
  assert.deepEqual(results.map(({topic, offset, cursor}) => `${topic} ${offset} ${cursor}`),
      ["a 1 e.2", "b 2 e.3", "c 3 e.4"]);
  assert.equal(performance.now(), 0);
}));

test("one request is in flight, and no call overtakes one that is retried", (t) => inVirtualTime(t, async (clock) => {
  let inFlight = 0;
  const {weir, carried, log} = client(async (request, log, count) => {
    assert.equal(++inFlight, 1);
    await clock.advance(100);
    inFlight--;
    return count % 2 ? busy() : store(request, log);
  });
  const calls = [weir.publish("a", 0)];
  await clock.advance(20);
  calls.push(weir.publish("a", 1), weir.publish("b", 2), weir.publishAll("a", [{data: 3}, {data: 4}]),
      weir.publish("a", 5, {expect: 5}), weir.batch({publish: [{topic: "a", data: 6}]}), weir.publish("a", 7));
  await Promise.all(calls);
  assert.deepEqual(log, numbersTo(8));
  assert.deepEqual(carried(), [[0], [1, 2, 3, 4], [5], [6], [7]].flatMap((data) => [data, data]));
}));

test("a refused event fails only its call, with an error of its own", async () => {
  const {weir, log} = client(store);
  const data = numbersTo(40).map((n) => (n % 13 === 0 ? "bad" : n));
  const outcomes = await Promise.allSettled(data.map((one, n) => weir.publish(`t${n}`, one, {id: n})));
  assert.deepEqual(log, data.filter((one) => one !== "bad"));
  const errors = outcomes.filter(({reason}) => reason).map(({reason}) => reason);
  assert.deepEqual(errors.map(({code, status, ids, message}) => [code, status, ids, /^POST [\w/]+/.exec(message)[0]]),
      [0, 13, 26, 39].map((n) => ["id-reuse", 422, [String(n)], `POST /v1/events/t${n}`]));
});

test("requests are bounded, and halved for a proxy that takes less", async () => {
  const tooLarge = () => new Response("<h1>too large</h1>", {status: 413});
  const {weir, asked, log} = client((request, log) =>
    (request.body.length > 200_000 ? tooLarge() : store(request, log)));
  const data = numbersTo(30).map((n) => String(n).padEnd(n === 20 ? 300_000 : 50_000));
  const codes = await codesOf(data.map((one) => weir.publish("a", one)));
  assert.deepEqual(codes, data.map((_, n) => (n === 20 ? "refused" : "stored")));
  assert.deepEqual(log.map(Number), numbersTo(30).toSpliced(20, 1));
  assert.ok(asked.every(({body}) => body.length < 310_000));
});

test("a call that is aborted or out of time is left out of later tries", (t) => inVirtualTime(t, async (clock) => {
  const {weir, carried} = client((request, log, count) =>
    (count > 1 ? store(request, log) : busy({retry_after_ms: 900})));
  const control = new AbortController();
  const {signal} = control;
  const calls = [{}, {signal}, {deadline: 300}, {}].map((options, n) => weir.publish("a", n, options));
  await clock.advance(100);
  const queued = [{signal}, {deadline: 100}, {}].map((options, n) => weir.publish("a", 4 + n, options));
  control.abort({code: "left"});
  const outcomes = codesOf([...calls, ...queued]);
  await calls[2].catch(() => {});
  assert.equal(performance.now(), 300);
  assert.deepEqual(await outcomes, ["stored", "left", "no-leader", "stored", "left", "unreachable", "stored"]);
  assert.deepEqual(carried(), [[0, 1, 2, 3], [0, 3], [6]]);
}));

test("a call that ends in flight is unknown, and spares the others", (t) => inVirtualTime(t, async (clock) => {
  const {weir, asked} = client((request, log) => clock.advance(1_000).then(() => store(request, log)));
  const [hurried, patient] = [weir.publish("a", 0, {deadline: 200, id: "x"}), weir.publish("a", 1)];
  await assert.rejects(hurried, {code: "outcome-unknown", safeToRetry: true, ids: ["x"]});
  assert.equal((await patient).offset, 1);
  assert.equal(asked.length, 1);
}));

test("a request that nobody waits for ends, and leaves no listener", (t) => inVirtualTime(t, async (clock) => {
  const {weir, asked} = client((request, log, count) => (count === 1 ? hang(request) : store(request, log)));
  const [first, second] = [new AbortController(), new AbortController()];
  const codes = codesOf(numbersTo(20).map((n) => weir.publish("a", n, first)));
  await clock.advance(100);
  const later = numbersTo(20).map((n) => weir.publish("a", n, second));
  first.abort({code: "left"});
  await Promise.all(later);
  assert.deepEqual([new Set(await codes), asked[0].signal.aborted, performance.now()], [new Set(["left"]), true, 100]);
  assert.deepEqual([first, second].flatMap(({signal}) => getEventListeners(signal, "abort")), []);
}));

test("a lost response is not forgotten when a refusal splits the request", (t) => inVirtualTime(t, async () => {
  const responses = [() => Promise.reject(new Error("reset")), () => problem(400, "bad-request")];
  const {weir} = client(() => (responses.shift() ?? busy)(), {deadline: 1_000});
  const [made, own] = await Promise.allSettled([weir.publish("a", 0), weir.publish("a", 1, {id: "x"})]);
  assert.deepEqual([made, own].map(({reason}) => [reason.code, reason.safeToRetry]),
      [["outcome-unknown", false], ["outcome-unknown", true]]);
}));

test("results for other events, or too few, are no success", async () => {
  const [x, y] = [{topic: "a", id: "x"}, {topic: "a", id: "y"}];
  for (const results of [[y, x], [x], [x, {...y, topic: "b"}], [x, {problem: "?"}], [x, null], undefined]) {
    const {weir} = client(() => Response.json({results}));
    assert.deepEqual(await codesOf([x, y].map(({id}) => weir.publish("a", 1, {id}))), Array(2).fill("outcome-unknown"));
  }
});

test("publishes that queue behind successes do not run out of time", (t) => inVirtualTime(t, async (clock) => {
  const {weir} = client((request, log) => clock.advance(400).then(() => store(request, log)), {deadline: 1_000});
  const calls = numbersTo(10).map((n) => weir.publish("a", n, {expect: n}));
  await assert.rejects(weir.publish("a", "hurried", {deadline: 1_000}), {code: "unreachable", message: /not sent/});
  await Promise.all(calls);
  assert.ok(performance.now() >= 4_000);
}));

test("a loop over ready() that computes lets its publishes be sent", (t) => inVirtualTime(t, async (clock) => {
  const {weir, log} = client((request, log) => new Promise(setImmediate).then(() => store(request, log)));
  const calls = [];
  for (const n of numbersTo(100)) {
    clock.compute(15);
    await weir.ready();
    calls.push(weir.publish("a", n));
  }
  assert.ok(log.length > 80, `${log.length} are stored`);
  await Promise.all(calls);
}));

test("the time in which a program blocks the event loop is no outage", (t) => inVirtualTime(t, async (clock) => {
  const {weir, log} = client((request, log, count) => (count === 1 ? hang(request) : store(request, log)));
  const calls = [weir.publish("a", 0)];
  await clock.advance(20);
  calls.push(weir.publish("a", 1), weir.publish("a", "hurried", {deadline: 5_000}));
  clock.compute(30_000);
  calls.push(weir.publish("a", 2));
  assert.deepEqual((await codesOf(calls)).toSpliced(2, 1), ["stored", "stored", "stored"]);
  await assert.rejects(calls[2]);
  assert.deepEqual(log, numbersTo(3));
}));

test("a program that often blocks the event loop still learns of an outage", (t) => inVirtualTime(t, async (clock) => {
  let failure;
  client(() => busy()).weir.publish("a", 0).catch((error) => failure = error);
  for (let round = 0; !failure; round++) {
    assert.ok(round < 30);
    clock.compute(3_000);
    await clock.advance(20);
  }
  assert.equal(failure.safeToRetry, true);
}));

test("calls with `expect` share an atomic request, one for each topic", async () => {
  const {weir, asked, carried} = client(store);
  const results = await Promise.all([weir.publish("a", 0, {expect: 0}), weir.publish("b", 1),
    weir.publishAll("c", [{data: 2, id: "x"}, {data: 3, id: "y"}], {expect: 7}), weir.publish("b", 4, {expect: 1})]);
  assert.deepEqual(carried(), [[0, 1, 2, 3], [4]]);
  assert.deepEqual([isAtomic(asked[0]), JSON.parse(asked[0].body).expect], [true, {a: {next: 0}, c: {next: 7}}]);
  assert.deepEqual(results.map(({topic, cursor}) => `${topic} ${cursor}`), ["a e.1", "b e.2", "c e.4", "b e.5"]);
  assert.deepEqual(results[2].results, [{id: "x", offset: 2}, {id: "y", offset: 3}]);
});

test("calls of publishAll share an atomic request, and one that is refused fails alone", async () => {
  const {weir, asked, carried, log} = client(store);
  const publish = (lists) => lists.map((list) => weir.publishAll("a", list.map((data) => ({data}))));
  const results = await Promise.all(publish([[0, 1], [2], [3, 4]]));
  assert.deepEqual([carried(), isAtomic(asked[0])], [[numbersTo(5)], true]);
  assert.deepEqual(results.map(({stored, cursor}) => `${stored} ${cursor}`), ["2 e.2", "1 e.3", "2 e.5"]);
  const codes = await codesOf(publish([[5, 6], ["lost", "bad"], [7, 8], ["bad"], [9]]));
  assert.deepEqual([codes, log], [["stored", "id-reuse", "stored", "id-reuse", "stored"], numbersTo(10)]);
});

test("calls of publishAll that exceed a burst together are sent within it", async () => {
  const tooMany = () => problem(413, "too-large", {reason: "burst-exceeded", burst: 7});
  const {weir, carried} = client((request, log) => (eventsOf(request).length > 7 ? tooMany() : store(request, log)));
  await Promise.all(numbersTo(6).map((data) => weir.publishAll("a", Array(3).fill({data}))));
  assert.deepEqual(carried().map(({length}) => length), [18, 6, 6, 6]);
});

test("a full queue holds up ready(), but refuses nothing", (t) => inVirtualTime(t, async (clock) => {
  const slow = (request, log) => clock.advance(100).then(() => store(request, log));
  const {weir, log} = client(slow, {queueBytes: 50_000});
  const calls = [];
  for (const n of numbersTo(200)) {
    await weir.ready();
    calls.push(weir.publish("a", String(n).padEnd(1_000)));
    assert.ok(calls.length - log.length <= 50);
  }
  calls.push(...numbersTo(200).map((n) => weir.publish("a", String(200 + n).padEnd(1_000))));
  await Promise.all(calls);
  assert.deepEqual(log.map(Number), numbersTo(400));
  assert.throws(() => client(store, {queueBytes: "1MiB"}), {code: "bad-argument"});
}));

test("memory is bounded while the broker is away", (t) => inVirtualTime(t, async (clock) => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc");
  const used = () => (collect(), process.memoryUsage().heapUsed + process.memoryUsage().external);
  const queueBytes = 2 ** 21;
  let isAway = true;
  const log = [];
  const fetch = async (url, init) => {
    if (isAway) throw new TypeError("fetch failed");
    return url.endsWith("/v1/cluster") ? Response.json({members: []}) : store({...init, url: new URL(url)}, log);
  };
  const weir = connect({servers: "a.example:80", fetch, queueBytes, deadline: 60_000});
  const before = used();
  const counts = {stored: 0, overloaded: 0};
  // 100 MB, from a program that never waits.
  for (const n of numbersTo(5_000)) {
    weir.publish("a", String(n).padEnd(20_000)).then(() => counts.stored++, ({code}) => counts[code]++);
    if (n % 50 === 0) await clock.advance(20);
  }
  await clock.advance(20);
  const grown = used() - before;
  assert.ok(grown < 4 * queueBytes, `${grown} bytes more`);
  await assert.rejects(weir.publish("a", 1, {id: "x"}), {code: "overloaded", safeToRetry: true, ids: ["x"]});
  isAway = false;
  await weir.ready();
  await weir.publish("b", "last");
  assert.ok(counts.stored > 90);
  assert.deepEqual(log.slice(0, -1).map(Number), numbersTo(counts.stored));
  assert.deepEqual(counts, {stored: counts.stored, overloaded: 5_000 - counts.stored});
}));
