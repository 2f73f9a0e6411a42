// Consumer groups, retention and tokens with a real broker.

import assert from "node:assert/strict";
import {test} from "node:test";

import {all, kBoundMs, startCluster, waitUntil} from "./cluster.js";

test("a broker's groups, gaps and tokens", async (t) => {
  const cluster = await startCluster(t, {nodes: 1});
  const weir = cluster.connect();

  await t.test("a claim is committed together with its results", async () => {
    await weir.publishAll("orders", [1, 2, 3].map((data) => ({data})));
    const group = weir.group("billing");
    const claim = await group.claim("orders", {max: 2});
    assert.deepEqual(claim.events.map(({data, offset}) => [data, offset]), [[1, 0], [2, 1]]);
    assert.match(claim.lease, /^L/);

    await assert.rejects(claim.commit([{topic: "no good", data: 1}]), {code: "bad-request"});
    await claim.commit([{topic: "invoices", data: "one"}], {through: claim.events[0].cursor});
    await claim.commit([{topic: "invoices", data: "two"}]);
    await assert.rejects(claim.commit([{topic: "invoices", data: "again"}]), {code: "lease-lost", status: 409});
    assert.deepEqual((await all(weir, "invoices")).map(({data}) => data), ["one", "two"]);

    const [last] = (await group.claim(null)).events;
    assert.equal(last.data, 3);
    assert.equal(await group.claim(null, {wait: 50}), null);
  });

  await t.test("a lease that has expired is lost", async () => {
    await weir.publish("slow", 1);
    const group = weir.group("slow");
    const late = await group.claim("slow", {lease: 100});
    const next = await waitUntil(() => group.claim("slow"), "the event comes again");
    assert.equal(next.events[0].data, 1);
    await assert.rejects(late.commit(), {code: "lease-lost"});
    await next.commit();
  });

  await t.test("what is given back comes again one at a time, and says how often it came", async () => {
    await weir.publishAll("parcels", [1, 2].map((data) => ({data})));
    const group = weir.group("parcels");
    const first = await group.claim("parcels");
    // A broker knows dead letters as soon as it knows that all members do.
    await first.nack({reason: `broken ${"x".repeat(490)}\u{1f4e6}`});
    const second = await group.claim(null, {wait: 10_000});
    assert.deepEqual([first.deliveries, second.deliveries, second.events.map(({data}) => data)], [0, 1, [1]]);
    await second.nack({delay: 60_000});
    assert.equal((await group.claim(null)).events[0].data, 2);
    assert.equal(await group.claim(null), null);
    await assert.rejects(second.commit(), {code: "lease-lost"});

    const before = second.expires;
    await assert.rejects(second.renew(), {code: "lease-lost"});
    assert.equal(second.expires, before);
  });

  await t.test("a group is set elsewhere", async () => {
    await weir.publishAll("pages/a", [1, 2, 3].map((data) => ({data})));
    await weir.publish("pages/b", "b");
    const group = weir.group("pages");
    await group.create("pages/*", {from: "latest"});
    await group.create("pages/*");
    await assert.rejects(group.create("other"), {code: "conflict"});
    const next = async () => (await group.claim(null)).events[0].data;
    assert.equal(await group.claim(null), null);
    await assert.rejects(group.seekTo(1), {code: "bad-request"});
    assert.match(await group.seekTo(1, "pages/a"), /^e\w+\.\d+$/);
    assert.equal(await next(), 2);
    await group.seek("earliest");
    assert.equal(await next(), 1);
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

  await t.test("a poison event ends in the dead-letter topic, and its group goes on", async () => {
    await weir.publishAll("letters", Array.from({length: 12}, (_, data) => ({data})));
    const group = weir.group("letters");
    await group.create("letters");
    await group.setDeadLetters(3, "letters-dead");
    const control = new AbortController();
    const running = group.run("letters", (events, tx) => {
      for (const {data} of events) {
        if (data === 3) throw new Error("poison\nin two lines");
        tx.publish("read", data);
      }
    }, {delay: 20, signal: control.signal, onError: () => {}});
    for await (const {data, headers} of weir.subscribe("letters-dead", {from: "earliest"})) {
      const [deliveries, reason] = ["deliveries", "reason"].map((name) => headers[`dead-letter-${name}`]);
      assert.deepEqual([data, deliveries, reason], [3, "3", "Error: poison"]);
      break;
    }
    const read = async () => (await all(weir, "read")).map(({data}) => data).toSorted((a, b) => a - b);
    await waitUntil(async () => (await read()).length === 11, async () => `read: ${await read()}`);
    control.abort();
    await running;
    assert.deepEqual(await read(), [0, 1, 2, 4, 5, 6, 7, 8, 9, 10, 11]);

    await group.setDeadLetters(0, "");
    const {max_deliveries: limit} = (await weir.request("GET", "/v1/groups/letters")).body;
    assert.equal(limit, null);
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

  await t.test("a group that was removed is not created again by its workers", async () => {
    await weir.publish("once", 1);
    const group = weir.group("once");
    let handled = 0;
    const ended = assert.rejects(group.run("once", () => handled++), {code: "not-found"});
    await waitUntil(async () => handled && (await weir.request("GET", "/v1/groups/once")).body.lag === 0, "the commit");
    await weir.request("DELETE", "/v1/groups/once");
    await ended;
    await assert.rejects(group.claim("once"), {code: "not-found"});
    assert.equal(handled, 1);
    await group.create("once");
    assert.equal((await group.claim("once")).events.length, 1);
    await assert.rejects(group.claim("other"), {code: "conflict"});
  });

  await t.test("shutdowns in a handler leave no lease behind, and make no dead letter", async () => {
    const group = weir.group("deploys");
    await group.create("deploys");
    await group.setDeadLetters(1, "deploys-dead");
    await weir.publish("deploys", 1);
    const errors = [];
    const options = {lease: 3_600_000, delay: 3_600_000, onError: (error) => errors.push(error)};
    for (let shutdowns = 0; shutdowns < 3; shutdowns++) {
      const control = new AbortController();
      await group.run("deploys", () => {
        control.abort();
        control.signal.throwIfAborted();
      }, {...options, signal: control.signal});
      const claim = await group.claim(null);
      assert.deepEqual([claim.events[0].data, claim.deliveries, errors], [1, 0, []]);
      await claim.nack({count: false});
    }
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

  await t.test("a worker stops when it may not go on", async () => {
    await assert.rejects(weir.group("billing").run("other/topic", () => {}), {code: "conflict"});
    await assert.rejects(weir.group("billing").run("orders/new"), {code: "bad-argument"});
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
