// Tokens that change while a client runs.

import assert from "node:assert/strict";
import {rmSync, writeFileSync} from "node:fs";
import {join} from "node:path";
import {test} from "node:test";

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
