// Tokens that change while a client runs.

import assert from "node:assert/strict";
import {AsyncLocalStorage} from "node:async_hooks";
import {rmSync, writeFileSync} from "node:fs";
import {join} from "node:path";
import {test} from "node:test";
import {inspect} from "node:util";

import {connect} from "../../clients/js/weir.js";
import {temporaryFolder} from "./cluster.js";
import {eventAt} from "./faulty_server.js";
import {fakeBroker, inVirtualTime, openStream, problem, stored} from "./virtual_time.js";

const servers = "a.example:80";
const tokenOf = ({headers}) => headers.get("Authorization").slice("Bearer ".length);
const onlyNew = (request) => (tokenOf(request) === "new" ? stored(request) : problem(401, "unauthenticated"));
const cached = (token = "old") => async ({rejected}) => (token = rejected ? "new" : token);

test("a token file is read again, and survives the moment of its replacement", async () => {
  const tokenFile = join(temporaryFolder(), "token");
  const {fetch, asked} = fakeBroker(stored);
  const weir = connect({servers, tokenFile, fetch});
  await assert.rejects(weir.publish("a", 1), {code: "unauthenticated", message: /ENOENT/});
  for (const content of ["one\n", "", undefined, "two\n"]) {
    if (content === undefined) rmSync(tokenFile);
    else writeFileSync(tokenFile, content);
    await weir.publish("a", 1);
  }
  assert.deepEqual(asked.map(tokenOf), ["one", "one", "one", "two"]);
});

test("a token that is given in place of its file is in no error", async () => {
  const weir = connect({servers, tokenFile: `weir_ops_${"hush".repeat(8)}`, fetch: fakeBroker(stored).fetch});
  const error = await weir.publish("a", 1).catch((caught) => caught);
  assert.match(error.message, /ENOENT: tokenFile must name a file/);
  assert.doesNotMatch(inspect(error, {depth: null}), /hush/);
});

test("after a 401 the request is sent once more, if there is another token", async () => {
  let made = 0;
  const cases = [[cached(), ["old", "new"]], [() => "old", ["old"]], [() => `t${++made}`, ["t1", "t2"]]];
  for (const [token, sent] of cases) {
    const {fetch, asked} = fakeBroker(onlyNew);
    const outcome = await connect({servers, token, fetch}).publish("a", 1).then(() => "stored", ({code}) => code);
    assert.deepEqual([outcome, asked.map(tokenOf)], [sent.includes("new") ? "stored" : "unauthenticated", sent]);
  }
});

test("a new token that expires during an outage is replaced too", (t) => inVirtualTime(t, async () => {
  let made = 0;
  const outage = () => problem(503, "no-leader", {safe_to_retry: true});
  const {fetch, asked} = fakeBroker((request, count) => (count === 2 ? outage() : onlyNew(request)));
  await connect({servers, token: () => (++made < 3 ? `t${made}` : "new"), fetch}).publish("a", 1);
  assert.deepEqual(asked.map(tokenOf), ["t1", "t2", "t2", "new"]);
}));

test("a 401 after a lost response leaves the outcome unknown", async () => {
  const {fetch} = fakeBroker((request, count) => (count === 1 ? Promise.reject(new Error("reset")) : onlyNew(request)));
  await assert.rejects(connect({servers, token: "old", fetch}).publish("a", 1), {code: "outcome-unknown"});
});

test("a callback that fails, hangs or returns no token ends the call", (t) => inVirtualTime(t, async () => {
  const {fetch, asked} = fakeBroker(stored);
  for (const token of [() => assert.fail("vault is down"), () => new Promise(() => {}), () => "se cret", () => ({})]) {
    await assert.rejects(connect({servers, token, fetch, deadline: 1_000}).publish("a", 1),
        (error) => error.code === "unauthenticated" && !/se cret/.test(error.stack));
  }
  assert.equal(asked.length, 0);
}));

test("a stream whose token has expired resumes with the next", async () => {
  const expired = {control: "problem", type: "urn:weir:problem:unauthenticated", status: 401};
  const messages = [eventAt(1), expired, eventAt(2), expired];
  const {fetch, asked} = fakeBroker((request) => openStream(request, () => messages.shift()));
  const seen = [];
  await assert.rejects(async () => {
    for await (const {data} of connect({servers, token: cached(), fetch}).subscribe("a")) seen.push(data);
  }, {code: "unauthenticated"});
  assert.deepEqual([seen, asked.map(tokenOf)], [[1, 2], ["old", "new"]]);
  assert.equal(asked[1].url.searchParams.get("from"), "after:eaaaaaaaa.1");
});

test("calls share one sign-in, which is retried when it fails", (t) => inVirtualTime(t, async (clock) => {
  let [jwt, running, signIns] = ["old", 0, 0];
  const token = async ({rejected}) => {
    assert.equal(++running, 1);
    await clock.advance(100);
    running--;
    if (rejected && ++signIns < 3) throw new Error("the login service is restarting");
    return jwt = rejected ? "new" : jwt;
  };
  const {fetch} = fakeBroker((request) =>
    (tokenOf(request) === "new" ? new Response() : problem(401, "unauthenticated")));
  const weir = connect({servers, token, fetch});
  await Promise.all(Array.from({length: 20}, () => weir.request("GET", "/v1/topics")));
  assert.equal(signIns, 3);
}));

test("a subscription retries a callback for `tokenRetry`, also one that hangs", (t) => inVirtualTime(t, async () => {
  const expired = {control: "problem", type: "urn:weir:problem:unauthenticated", status: 401};
  const cases = [[() => assert.fail("vault is down"), 5_000, /vault is down/],
    [() => new Promise(() => {}), 60_000, /in time/]];
  for (const [signIn, tokenRetry, message] of cases) {
    let signIns = 0;
    const token = ({rejected}) => (rejected ? (signIns++, signIn()) : "old");
    const weir = connect({servers, token, tokenRetry, ...fakeBroker((request) => openStream(request, () => expired))});
    const began = performance.now();
    await assert.rejects(weir.subscribe("a").next(), {code: "unauthenticated", message});
    const took = performance.now() - began;
    assert.ok(took >= tokenRetry && took < 1.6 * tokenRetry && signIns > 1 && signIns < 12, `${signIns} in ${took} ms`);
    assert.equal(weir.state, "signed-out");
  }
}));

test("a new token that expires on its way is replaced too", (t) => inVirtualTime(t, async () => {
  let made = 0;
  const expired = () => problem(401, "unauthenticated", {expired: "2026-12-19T18:41:57Z"});
  const {fetch, asked} = fakeBroker((request, count) => (count < 4 ? expired() : stored(request)));
  await connect({servers, token: () => `t${++made}`, fetch}).publish("a", 1);
  assert.deepEqual(asked.map(tokenOf), ["t1", "t2", "t3", "t4"]);
  const weir = connect({servers, token: () => `t${++made}`, ...fakeBroker(expired)});
  await assert.rejects(weir.publish("a", 1), {code: "unauthenticated", status: 401});
}));

/** A server's client. `as(name, call)` serves a user, whose token is `tokens[name]` after `signIn`. */
function startServer(clock, {respond, signIn = () => {}, options}) {
  const user = new AsyncLocalStorage();
  const tokens = {ann: "ann", bob: "bob"};
  const calls = {running: 0, most: 0, all: 0};
  const token = async ({rejected}) => {
    calls.all++;
    calls.most = Math.max(calls.most, ++calls.running);
    await clock.advance(100).finally(() => calls.running--);
    if (rejected) signIn(user.getStore(), tokens);
    return tokens[user.getStore()] ?? assert.fail("no session");
  };
  const {fetch, asked} = fakeBroker(respond);
  const weir = connect({servers, token, fetch, ...options});
  return {weir, asked, tokens, calls, as: (name, call) => user.run(name, call)};
}

const pageOf = (request) => Response.json({events: [eventAt(1, tokenOf(request))]});
const readsOf = async (weir, options) => (await weir.read("a", options)).events[0].data;

test("calls that overlap each send the token of their own user", (t) => inVirtualTime(t, async (clock) => {
  const respond = (request) => {
    const event = eventAt(1, tokenOf(request));
    if (request.url.searchParams.has("follow")) return openStream(request, () => event);
    return Response.json({...event, events: [event], lease: "L1", expires: tokenOf(request)});
  };
  const {weir, as, calls} = startServer(clock, {respond});
  const group = weir.group("g");
  const kinds = {
    read: () => readsOf(weir),
    getKey: async () => (await weir.getKey("a", "k")).data,
    request: async () => (await weir.request("GET", "/v1/events/a")).body.expires,
    info: async () => (await group.info()).expires,
    async subscribe() {
      for await (const {data} of weir.subscribe("a")) return data;
    },
    async renew() {
      const claim = await group.claim("a");
      await claim.renew();
      return claim.events[0].data === claim.expires && claim.expires;
    },
  };
  for (const [kind, call] of Object.entries(kinds)) {
    const names = ["ann", "bob", "bob", "ann"];
    assert.deepEqual(await Promise.all(names.map((name) => as(name, call))), names, kind);
  }
  assert.equal(calls.most, 1);
}));

test("a retry keeps its user's token while others ask for theirs", (t) => inVirtualTime(t, async (clock) => {
  const outage = () => problem(503, "no-leader", {safe_to_retry: true, retry_after_ms: 500});
  const respond = (request, count) => (count === 1 ? outage() : pageOf(request));
  const {weir, as} = startServer(clock, {respond});
  assert.deepEqual(await Promise.all(["ann", "bob"].map((name) => as(name, () => readsOf(weir)))), ["ann", "bob"]);
}));

test("a user for whom the callback throws gets no token and delays nobody", (t) => inVirtualTime(t, async (clock) => {
  const {weir, as, asked} = startServer(clock, {respond: pageOf});
  await as("ann", () => readsOf(weir));
  const refused = [() => readsOf(weir), () => weir.subscribe("a").next()].map((call) =>
    assert.rejects(as("visitor", call), {code: "unauthenticated", message: /no session/}));
  await clock.advance(5_000);
  assert.equal(await as("bob", () => readsOf(weir, {deadline: 500})), "bob");
  await Promise.all(refused);
  assert.deepEqual(asked.map(tokenOf), ["ann", "bob"]);
}));

test("users whose common token is rejected each sign in for themselves", (t) => inVirtualTime(t, async (clock) => {
  const signedIn = [];
  const signIn = (name, tokens) => signedIn.push(tokens[name] = name);
  const respond = (request) => (tokenOf(request) === "guest" ? problem(401, "unauthenticated") : pageOf(request));
  const {weir, as, tokens} = startServer(clock, {respond, signIn});
  tokens.ann = tokens.bob = "guest";
  const names = ["ann", "ann", "bob", "ann", "bob"];
  assert.deepEqual(await Promise.all(names.map((name) => as(name, () => readsOf(weir)))), names);
  assert.deepEqual(signedIn, ["ann", "bob"]);
}));

test("calls share a sign-in that brings no other token", (t) => inVirtualTime(t, async (clock) => {
  let signIns = 0;
  const {weir, as} = startServer(clock, {respond: () => problem(401, "unauthenticated"), signIn: () => signIns++});
  await Promise.all([1, 2, 3, 4].map(() => assert.rejects(as("ann", () => readsOf(weir)), {status: 401})));
  assert.equal(signIns, 1);
}));

test("the callback is not called for those who have given up waiting for it", (t) => inVirtualTime(t, async (clock) => {
  const {weir, as, calls} = startServer(clock, {respond: pageOf});
  await Promise.allSettled(Array.from({length: 20}, () => as("ann", () => readsOf(weir, {deadline: 250}))));
  await clock.advance(3_000);
  assert.deepEqual([calls.all, calls.most], [3, 1]);
}));

test("a stream keeps its token while the callback throws", (t) => inVirtualTime(t, async (clock) => {
  const cut = {control: "problem", type: "urn:weir:problem:stopping", status: 503, safe_to_retry: true};
  const messages = [eventAt(1), cut, eventAt(2)];
  const respond = (request) =>
    (request.method === "POST" ? stored(request) : openStream(request, () => messages.shift()));
  const {weir, as, tokens, asked} = startServer(clock, {respond});
  await as("ann", async () => {
    await weir.publish("a", 1);
    for await (const {data} of weir.subscribe("a")) {
      delete tokens.ann;
      if (data === 2) break;
    }
  });
  assert.deepEqual(asked.map(tokenOf), Array(3).fill("ann"));
}));

const eventsOf = ({url, body}) =>
  (url.pathname === "/v1/batch" ? JSON.parse(body).publish : body.trimEnd().split("\n").map(JSON.parse));
const storeAll = (request) => Response.json({results: eventsOf(request).map(({topic, id}) => ({topic, id}))});
/** The token and the data of each request. */
const carried = (asked) => asked.map((one) => `${tokenOf(one)}: ${eventsOf(one).map(({data}) => data).join(" ")}`);
/** The first request takes until all other calls have their tokens. */
const slowly = (clock, respond) => async (request, count) =>
  (await clock.advance(count === 1 ? 2_000 : 0), respond(request));

test("publishes share a request only if their tokens are equal", (t) => inVirtualTime(t, async (clock) => {
  const {weir, as, asked, calls} = startServer(clock, {respond: slowly(clock, storeAll)});
  const names = ["ann", "ann", "ann", "bob", "bob", "ann"];
  await Promise.all([...names.map((name, n) => as(name, () => weir.publish("a", name + n))),
    as("bob", () => weir.batch({publish: [{topic: "a", data: "batch"}]})),
    as("ann", () => weir.publishAll("a", [{data: "all"}]))]);
  assert.deepEqual(carried(asked),
      ["ann: ann0", "ann: ann1 ann2", "bob: bob3 bob4", "ann: ann5", "bob: batch", "ann: all"]);
  assert.deepEqual([calls.all, calls.most], [8, 1]);
}));

test("publishes whose common token is rejected each get their own next one", (t) => inVirtualTime(t, async (clock) => {
  const signedIn = [];
  const signIn = (name, tokens) => name !== "eve" && signedIn.push(tokens[name] = name);
  const respond = (request) => (tokenOf(request) === "guest" ? problem(401, "unauthenticated") : storeAll(request));
  const {weir, as, tokens, asked} = startServer(clock, {respond: slowly(clock, respond), signIn});
  Object.assign(tokens, {ops: "ops", ann: "guest", bob: "guest", eve: "guest"});
  const outcomes = await Promise.allSettled(["ops", "ann", "ann", "bob", "eve", "ann"].map(
      (name, n) => as(name, () => weir.publish("a", name + n))));
  assert.deepEqual(carried(asked).filter((text) => !text.startsWith("guest")),
      ["ops: ops0", "ann: ann1 ann2", "bob: bob3", "ann: ann5"]);
  assert.deepEqual(outcomes.flatMap(({reason}, n) => (reason ? [n, reason.status] : [])), [4, 401]);
  assert.deepEqual(signedIn, ["ann", "bob"]);
}));

test("a publish without a user borrows no token, and does not hold up others", (t) => inVirtualTime(t, async (clock) => {
  const {weir, as, asked} = startServer(clock, {respond: storeAll});
  await as("ann", () => weir.publish("a", "first"));
  const refused = as("visitor", () => weir.publish("a", "intruder"));
  await Promise.all([assert.rejects(refused, {code: "unauthenticated", message: /no session/}),
    as("bob", () => weir.publish("a", "second", {deadline: 1_000}))]);
  assert.deepEqual(carried(asked), ["ann: first", "bob: second"]);
}));

test("publishes wait for a login service in their order, and one retries", (t) => inVirtualTime(t, async (clock) => {
  let failures = 0;
  const token = () => (performance.now() < 3_000 ? assert.fail(`failure ${++failures}`) : "ann");
  const {fetch, asked} = fakeBroker(storeAll);
  const weir = connect({servers, token, fetch});
  const numbers = Array.from({length: 50}, (_, n) => n);
  await Promise.all(numbers.map((n) => weir.publish("a", n)));
  assert.deepEqual(asked.flatMap(eventsOf).map(({data}) => data), numbers);
  assert.ok(failures < numbers.length + 10, `${failures} failures`);
}));

test("a sign-in that fails after a lost response leaves the outcome unknown", (t) => inVirtualTime(t, async () => {
  const {fetch} = fakeBroker((request, count) => (count === 1 ? Promise.reject(new Error("reset")) : onlyNew(request)));
  const token = ({rejected}) => (rejected ? assert.fail("vault is down") : "old");
  await assert.rejects(connect({servers, token, fetch, tokenRetry: 0}).publish("a", 1), {code: "outcome-unknown"});
}));
