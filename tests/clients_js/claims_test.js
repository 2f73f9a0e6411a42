// Claim ids, commits that take the next claim, concurrency and lost leases, with a scripted broker.

import assert from "node:assert/strict";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {eventAt} from "./faulty_server.js";
import {fakeBroker, hang, inVirtualTime, problem} from "./virtual_time.js";

const leaseOf = (n) => ({lease: `L${n}`, events: [eventAt(n)], cursor: `eaaaaaaaa.${n}`});
const claimed = (n) => Response.json(leaseOf(n));
const committed = (next) => Response.json({results: [], next: next ? leaseOf(next) : null});
const empty = () => new Response(null, {status: 204});
const lost = () => Promise.reject(new Error("the response is lost"));
const done = () => Response.json({});

/** `script` has a function `(count, request)` for each verb. `sent` has each request's verb, query and body. */
function startGroup(script, options) {
  const sent = [];
  const of = (wanted) => sent.filter(({verb}) => verb === wanted);
  const {fetch} = fakeBroker((request) => {
    const verb = request.url.pathname.split("/").at(-1);
    sent.push({verb, ...Object.fromEntries(request.url.searchParams), body: JSON.parse(request.body ?? "null")});
    return {nack: done, renew: done, ...script}[verb](of(verb).length, request);
  });
  const control = new AbortController();
  const weir = connect({servers: "a.example:80", fetch, ...options});
  const verbs = () => sent.map(({verb}) => verb).join(" ");
  return {weir, group: weir.group("g"), sent, of, verbs, signal: control.signal, stop: () => control.abort()};
}

/** Numbers the claim ids by their first use. */
function idsOf(sent) {
  const ids = sent.map(({claim_id: id}) => id).filter(Boolean);
  return ids.map((id) => [...new Set(ids)].indexOf(id));
}

test("a claim id is kept until a response has brought a lease", (t) => inVirtualTime(t, async () => {
  const responses = [lost, empty, () => problem(504, "outcome-unknown"), () => claimed(1), () => claimed(2)];
  const {group, sent} = startGroup({claim: (count) => responses[count - 1]()});
  assert.equal(await group.claim(null), null);
  assert.deepEqual([(await group.claim(null)).lease, (await group.claim(null)).lease], ["L1", "L2"]);
  assert.deepEqual(idsOf(sent), [0, 0, 0, 0, 1]);
}));

test("the id of a failed claim goes to one later claim that asks for the same", (t) => inVirtualTime(t, async () => {
  const {group, sent} = startGroup({claim: (count) => (count === 1 ? lost() : empty())});
  await assert.rejects(group.claim(null, {max: 5, deadline: 10}), {code: "outcome-unknown"});
  await Promise.all([1, 5, 5].map((max) => group.claim(null, {max})));
  assert.deepEqual(idsOf(sent), [0, 1, 0, 2]);
}));

test("a worker needs one request for each claim, and gives back what it took while it stopped", async () => {
  const batch = (count) => (count === 3 && stop(), committed(count + 1));
  const {group, sent, of, verbs, signal, stop} = startGroup({claim: () => claimed(1), batch});
  const handled = [];
  await group.run(null, ([{data}]) => handled.push(data), {max: 7, lease: 60_000, signal, onError: assert.fail});
  assert.deepEqual([verbs(), handled, idsOf(sent)], ["claim batch batch batch nack", [1, 2, 3], [0, 1, 2, 3]]);
  assert.deepEqual([of("batch")[0].next, of("batch")[0].next_lease], ["7", "60000ms"]);
  assert.deepEqual(of("nack")[0].body, {lease: "L4", count: "false"});
});

test("what a handler expects goes with its commit, and a refusal gives the events back", async () => {
  const batch = () => problem(412, "expectation-failed");
  const {group, of, verbs, signal, stop} = startGroup({claim: claimed, batch});
  const errors = [];
  await group.run(null, (_, tx) => {
    tx.expect("a", 3);
    tx.expect("b", {next: 4, partition: 1});
  }, {signal, onError: ({code}) => (errors.push(code), stop())});
  assert.deepEqual(of("batch")[0].body.expect, {a: {next: 3}, b: {next: 4, partition: 1}});
  assert.deepEqual([errors, verbs()], [["expectation-failed"], "claim batch nack"]);
});

test("a worker that is stopping claims nothing with its commit", async () => {
  const {group, of, signal, stop} = startGroup({claim: () => claimed(1), batch: () => committed()});
  await group.run(null, stop, {signal});
  assert.deepEqual(of("batch").map(({next}) => next), [undefined]);
});

test("the lease that a failed commit may have taken is picked up, also to give it back", (t) =>
  inVirtualTime(t, async () => {
    const batch = (count) => (count === 1 ? lost() : problem(409, "lease-lost"));
    const {group, sent, verbs, signal, stop} = startGroup({claim: claimed, batch});
    await group.run(null, () => {}, {signal, onError: stop});
    assert.deepEqual([verbs(), idsOf(sent)], ["claim batch batch nack claim nack", [0, 1, 1, 1]]);
    assert.deepEqual(sent.at(-1).body, {lease: "L2", count: "false"});
  }));

test("an error that ends one loop ends the others after their handlers", (t) => inVirtualTime(t, async (clock) => {
  const claim = (count) => (count < 4 ? claimed(count) : clock.advance(100).then(() => problem(403, "forbidden")));
  const {group, of} = startGroup({claim, batch: () => committed()});
  const running = group.run(null, () => clock.advance(25_000), {concurrency: 4, onError: assert.fail});
  await assert.rejects(running, {code: "forbidden"});
  assert.deepEqual(of("batch").map(({body, next}) => body.commit.lease + (next ?? "")), ["L1", "L2", "L3"]);
  assert.deepEqual(of("renew").map(({body}) => body.lease), ["L1", "L2", "L3", "L1", "L2", "L3"]);
  assert.equal(of("claim").length, 4);
}));

test("a handler learns that its lease is lost, and what it did is not committed", (t) => inVirtualTime(t, async () => {
  const refused = [() => problem(409, "lease-lost"), 10_000];
  const unreachable = [(_, request) => hang(request), 30_000];
  for (const [renew, after] of [refused, unreachable]) {
    const {group, of, signal, stop} = startGroup({claim: claimed, renew});
    const began = performance.now();
    const errors = [];
    const handler = (_, tx) => new Promise((resolve) => tx.signal.addEventListener("abort", resolve));
    const onError = ({code}) => (errors.push([code, Math.round((performance.now() - began) / 1_000) * 1_000]), stop());
    await group.run(null, handler, {signal, onError});
    assert.deepEqual([errors, of("batch")], [[["lease-lost", after]], []]);
  }
}));

test("a lease that is renewed does not abort the handler's signal", (t) => inVirtualTime(t, async (clock) => {
  const {group, of, signal, stop} = startGroup({claim: claimed, batch: () => committed()});
  await group.run(null, async (_, {signal: lease}) => {
    await clock.advance(10_000);
    stop();
    lease.throwIfAborted();
  }, {lease: 3_000, signal, onError: assert.fail});
  assert.equal(of("batch").length, 1);
}));

test("a claim that comes late is handled only if its lease still holds", (t) => inVirtualTime(t, async (clock) => {
  const claim = (count) => clock.advance(2_000).then(() => claimed(count));
  const renew = (count) => (count === 1 ? problem(409, "lease-lost") : done());
  const {group, verbs, signal, stop} = startGroup({claim, renew, batch: () => committed()});
  const [handled, errors] = [[], []];
  const onError = ({code}) => errors.push(code);
  await group.run(null, ([{data}]) => (handled.push(data), stop()), {lease: 3_000, signal, onError});
  assert.deepEqual([handled, errors, verbs()], [[2], ["lease-lost"], "claim renew nack claim renew batch"]);
}));

test("a cancel that finds nothing after a lost response is unknown", (t) => inVirtualTime(t, async () => {
  const {weir} = startGroup({a: (count) => (count === 1 ? lost() : Response.json({state: "released"}))});
  await assert.rejects(weir.cancel("a", "x"), {code: "outcome-unknown", safeToRetry: true});
  assert.equal(await weir.cancel("a", "x"), false);
}));

test("invalid options are rejected before anything is sent", async () => {
  const {weir, group, sent} = startGroup({});
  const delays = [{delay: -1}, {delay: NaN}, {delay: "10m"}, {delay: 1e12}, {delay: 1, deliverAt: new Date()},
    {deliverAt: new Date("never")}, {deliverAt: 5}, {deliverAt: ""}];
  const orders = [{order: "keys"}, {lanes: 4}, {order: "key", lanes: 0}, {order: "key", lanes: 1.5}];
  const calls = [
    ...delays.map((options) => weir.publish("a", 1, options)),
    ...orders.flatMap((options) => [group.create("a", options), group.claim("a", options)]),
    ...[0, 1.5, "4", 1_025].map((concurrency) => group.run("a", () => {}, {concurrency})),
    group.run(null, () => {}, {order: "key"}), group.setOrder(), group.setOrder(null, {lanes: 4}),
    weir.cancel("a"), weir.cancel("../tokens", "x"),
  ];
  const outcomes = await Promise.allSettled(calls);
  assert.deepEqual([outcomes.map(({reason}) => reason?.code), sent], [calls.map(() => "bad-argument"), []]);
});
