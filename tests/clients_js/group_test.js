// Consumer groups, retention and tokens with a real broker.

import assert from "node:assert/strict";
import {test} from "node:test";

import {all, kBoundMs, startCluster, waitUntil} from "./cluster.js";

test("a broker's groups, gaps and tokens", async (t) => {
  const cluster = await startCluster(t, {nodes: 1});
  const weir = cluster.connect();

  await weir.publishAll("orders", [1, 2, 3].map((data) => ({data})));

  await t.test("a reason is cut between characters, and a failed renewal moves no end", async () => {
    const claim = await weir.group("billing").claim("orders");
    await claim.nack({reason: `broken ${"x".repeat(492)}\u{1f4e6}`});
    const {expires} = claim;
    await assert.rejects(claim.renew(), {code: "lease-lost"});
    assert.equal(claim.expires, expires);
  });

  await t.test("a lease is renewed while the handler works, but not for ever", async () => {
    await weir.publish("long", 1);
    const group = weir.group("long");
    const control = new AbortController();
    const errors = [];
    const ends = [];
    const noting = async (url, init) => {
      const response = await fetch(url, init);
      const {expires} = await response.clone().json();
      if (expires) ends.push(Date.parse(expires));
      return response;
    };
    const giving = {lease: kBoundMs / 4, signal: control.signal, onError: ({code}) => errors.push(code)};
    await cluster.connect({fetch: noting}).group("long").run("long", async () => {
      control.abort();
      await waitUntil(() => ends.at(-1) > ends[0], "the broker has moved the end of the lease");
    }, giving);
    assert.deepEqual(errors, []);

    await weir.publish("long", 2);
    const slow = new AbortController();
    let other;
    await group.run(null, async () => {
      slow.abort();
      other = await waitUntil(() => group.claim(null), "another worker gets the event");
    }, {...giving, lease: 200, renewFor: 0, signal: slow.signal});
    // On a busy machine, so short a lease can also end before its handler begins.
    assert.deepEqual([other.events[0].data, [...new Set(errors)]], [2, ["lease-lost"]]);
    await other.commit();
  });

  await t.test("an event whose handler fails holds up no other and comes again", async () => {
    await weir.publishAll("jobs", Array.from({length: 12}, (_, data) => ({data})));
    const control = new AbortController();
    const errors = [];
    let tries = 0;
    const handler = async (events, tx) => {
      for (const {data} of events) {
        if (data === 3 && ++tries < 5) throw new Error("poison");
        tx.publish("done", data);
      }
    };
    const onError = (error, events) => errors.push([error.message, events.length]);
    const running = weir.group("jobs").run("jobs", handler, {delay: 20, signal: control.signal, onError});
    const done = async () => (await all(weir, "done")).map(({data}) => data);
    await waitUntil(async () => (await done()).length === 12, async () => `done: ${await done()}`);
    control.abort();
    await running;
    assert.deepEqual((await done()).toSorted((a, b) => a - b), Array.from({length: 12}, (_, n) => n));
    assert.deepEqual(errors.slice(0, 2), [["poison", 10], ["poison", 1]]);
  });

  await t.test("a handler that is not awaited is told so", async () => {
    await weir.publish("hasty", 1);
    const control = new AbortController();
    let kept;
    await weir.group("hasty").run("hasty", (events, tx) => {
      kept = tx;
      control.abort();
    }, {signal: control.signal});
    assert.throws(() => kept.publish("nowhere", 1), {code: "bad-argument"});
    await assert.rejects(weir.group("hasty").run("hasty"), {code: "bad-argument"}, "there is no handler");
  });

  await t.test("a transaction stores what an object held when it was published", async () => {
    await weir.publishAll("visits", ["a", "b", "c"].map((data) => ({data})));
    const control = new AbortController();
    const seen = [];
    await weir.group("guests").run("visits", (events, tx) => {
      for (const {data} of events) tx.publish("guests", (seen.push(data), seen));
      control.abort();
    }, {signal: control.signal});
    assert.deepEqual((await all(weir, "guests")).map(({data}) => data.join("")), ["a", "ab", "abc"]);
  });

  await t.test("a gap names its cause, and a cursor that resumes behind it", async () => {
    const {cursor} = await weir.publish("erased", 1);
    await weir.publish("erased", 2);
    await weir.request("DELETE", "/v1/topics/erased");
    await weir.publish("erased", 3);
    const gap = await all(weir, "erased", {from: `after:${cursor}`}).then(assert.fail, (error) => error);
    assert.deepEqual([gap.code, gap.problem.cause], ["gap", "deleted"]);
    assert.match(gap.message, /deleted/);
    assert.deepEqual((await all(weir, "erased", {from: `after:${gap.problem.cursor}`})).map(({data}) => data), [3]);
  });

  await t.test("a broker echoes the id of a request", async () => {
    assert.match((await weir.request("GET", "/v1/topics")).headers.get("Weir-Request-Id"), /^[\w-]{36}$/);
  });

  await t.test("a Date is a place to begin", async () => {
    await weir.publish("times", "early");
    const [{time}] = await all(weir, "times");
    const from = new Date(Date.parse(time) + 1);
    await waitUntil(() => new Date() > from, "the clock moves on");
    await weir.publish("times", "late");
    const dataOf = (events) => events.map(({data}) => data);
    assert.deepEqual(dataOf(await all(weir, "times", {from})), ["late"]);
    assert.deepEqual(dataOf(await all(weir, "times", {until: new Date(time)})), ["early"]);
    const group = weir.group("times");
    assert.deepEqual(dataOf((await group.claim("times", {from})).events), ["late"]);
    await group.seek(new Date(time));
    assert.equal((await group.claim(null)).events[0].data, "early");
    await assert.rejects(all(weir, "times", {from: new Date("never")}), {code: "bad-argument"});
  });

  await t.test("events that retention removed are reported", async () => {
    await weir.request("PUT", "/v1/topics/short", {body: {retention: {count: 2}}});
    const {cursor, position} = await weir.publish("short", 0);
    for (let n = 1; n < 10; n++) await weir.publish("short", n);
    const gaps = [];
    let behind;
    const options = {from: `after:${cursor}`, onNotice: (notice) => notice.kind === "gap" && gaps.push(notice.missing)};
    await waitUntil(async () => (await all(weir, "short", options), gaps.length > 0), "retention removes events");
    assert.equal(gaps[0].from_position, position + 1);
    await assert.rejects(all(weir, "short", {from: `after:${cursor}`}), (error) => {
      assert.deepEqual([error.code, error.status], ["gap", 410]);
      behind = error.problem.cursor;
      return true;
    });
    const left = await all(weir, "short", {from: `after:${behind}`});
    assert.deepEqual([left.at(-1).data, left[0].position], [9, gaps.at(-1).to_position + 1]);

    await weir.request("PUT", "/v1/groups/short", {body: {pattern: "short", cursor}});
    const errors = [];
    const control = new AbortController();
    const onError = ({code, problem}) => errors.push([code, problem.missing.to_position]);
    const handled = [];
    await weir.group("short").run(null, (events) => {
      handled.push(...events.map(({data}) => data));
      if (handled.includes(9)) control.abort();
    }, {signal: control.signal, onError});
    assert.deepEqual(handled, left.map(({data}) => data));
    assert.deepEqual(errors, [["gap", gaps.at(-1).to_position]]);
  });

  await t.test("a cursor of another cluster is refused", async () => {
    const reading = all(weir, "orders", {from: "after:eaaaaaaaa.1"});
    await assert.rejects(reading, (error) => error.code === "epoch-changed" && /\.0$/.test(error.problem.earliest));
  });

  await t.test("a page that the broker does not know is told what to do", async () => {
    const headers = {Origin: "http://a.example"};
    const page = cluster.connect({fetch: (url, init) => fetch(url, {...init, headers})});
    await assert.rejects(page.publish("orders", 1), {code: "forbidden", message: /http\.origins/});
  });

  await t.test("a token opens the broker, and ends what it opened when it is removed", async () => {
    const create = async (name, allow) =>
      (await cluster.connect({token: root}).request("PUT", `/v1/tokens/${name}`, {body: {allow}})).body.token;
    let root;
    root = await create("root", ["admin"]);
    await assert.rejects(weir.publish("orders", 1), {code: "unauthenticated", status: 401});
    const reader = cluster.connect({token: await create("reader", ["sub:orders"])});
    await assert.rejects(reader.publish("orders", 1), {code: "forbidden", status: 403});
    const events = reader.subscribe("orders", {from: "earliest"});
    assert.equal((await events.next()).value.data, 1);
    let token = await create("old", ["sub:orders"]);
    const rotating = cluster.connect({token: () => token}).subscribe("orders", {from: -1});
    assert.equal((await rotating.next()).value.data, 3);
    token = await create("new", ["sub:orders"]);
    for (const name of ["old", "reader"]) await cluster.connect({token: root}).request("DELETE", `/v1/tokens/${name}`);
    await assert.rejects(async () => {
      while (!(await events.next()).done);
    }, {code: "unauthenticated"});
    await cluster.connect({token: root}).publish("orders", 4);
    assert.equal((await rotating.next()).value.data, 4);
    await rotating.return();
  });
});
