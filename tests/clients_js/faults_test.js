// Requests through servers that lose answers, redirect, refuse and fall silent.

import assert from "node:assert/strict";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {waitUntil} from "./cluster.js";
import {eventAt, lose, refuse, startServer, store} from "./faulty_server.js";
import {fakeBroker, hang, inVirtualTime, problem, stored} from "./virtual_time.js";

const kToken = "weir_test_0123456789abcdef";

test("an event whose answer was lost is published again, with the same id", async (t) => {
  const server = await startServer(t, (response, asked, count) =>
    count === 1 ? lose(response) : store(response, asked, {duplicate: true}));
  const {id, duplicate} = await connect({servers: server.address}).publish("a/b", {n: 1});
  assert.equal(duplicate, true);
  assert.equal(server.asked.length, 2);
  assert.equal(server.asked[0].body, server.asked[1].body);
  assert.equal(JSON.parse(server.asked[1].body).id, id);
});

test("another member takes over from one that fails", async (t) => {
  const second = await startServer(t, store);
  const first = await startServer(t, lose);
  first.members = second.members = [first.address, second.address];
  const weir = connect({servers: first.address});
  await weir.publish("a", 1);
  await weir.publish("a", 2);
  assert.deepEqual([first.asked.length, second.asked.length], [1, 2]);
});

test("a server that does not answer is left", (t) => inVirtualTime(t, async () => {
  const {fetch, asked} = fakeBroker((request) => (request.url.host === "a.example" ? hang(request) : stored(request)));
  await connect({servers: ["a.example:80", "b.example:80"], answerTimeout: 1_000, fetch}).publish("a", 1);
  assert.deepEqual(asked.map(({url}) => url.host), ["a.example", "b.example"]);
}));

test("a pause that a server asks for is kept", (t) => inVirtualTime(t, async () => {
  const ofBroker = problem(503, "overloaded", {safe_to_retry: true, retry_after_ms: 300});
  const ofProxy = new Response("slow down", {status: 429, headers: {"Retry-After": "1"}});
  for (const [refusal, least] of [[ofBroker, 300], [ofProxy, 1_000]]) {
    const {fetch, asked} = fakeBroker((request, count) => (count > 1 ? stored(request) : refusal));
    await connect({servers: "a.example:80", fetch}).publish("a", 1);
    const pause = asked[1].at - asked[0].at;
    assert.ok(pause >= least, `paused only ${pause} ms`);
  }
}));

test("a pause beyond the deadline is not waited for", async (t) => {
  const server = await startServer(t, (response) =>
    refuse(response, 503, "overloaded", {safe_to_retry: true, retry_after_ms: 600_000}));
  await assert.rejects(connect({servers: server.address}).publish("a", 1), {code: "overloaded", safeToRetry: true});
  assert.equal(server.asked.length, 1);
});

test("no try begins just before the deadline", async (t) => {
  const server = await startServer(t, (response) =>
    refuse(response, 503, "no-leader", {safe_to_retry: true, retry_after_ms: 1_750}));
  await assert.rejects(connect({servers: server.address, deadline: 2_000}).publish("a", 1), {code: "no-leader"});
  assert.equal(server.asked.length, 1);
});

test("pauses grow", (t) => inVirtualTime(t, async () => {
  const {fetch, asked} = fakeBroker(() => problem(503, "no-leader", {safe_to_retry: true}));
  await assert.rejects(connect({servers: "a.example:80", fetch, deadline: 2_000}).publish("a", 1), {code: "no-leader"});
  assert.ok(asked.length >= 3 && asked.length <= 8, `${asked.length} tries in 2 s`);
}));

test("what the broker calls unsafe is not repeated", async (t) => {
  const server = await startServer(t, (response) => refuse(response, 422, "id-reuse", {offset: 7}));
  await assert.rejects(connect({servers: server.address}).publish("a", 1, {id: "x"}), (error) => {
    assert.deepEqual([error.code, error.problem.offset, error.ids], ["id-reuse", 7, ["x"]]);
    return true;
  });
  assert.equal(server.asked.length, 1);
});

test("a request that may not be repeated ends with outcome-unknown", async (t) => {
  const server = await startServer(t, (response, asked, count) => (count % 2 ? lose(response) : response.end("done")));
  const weir = connect({servers: server.address});
  const unknown = {code: "outcome-unknown", safeToRetry: false};
  await assert.rejects(weir.request("POST", "/v1/cluster/transfer"), unknown);
  assert.equal(server.asked.length, 1);
  assert.equal((await weir.request("GET", "/v1/topics")).body, "done");
  assert.equal((await weir.request("PUT", "/v1/topics/a", {repeat: true})).body, "done");
});

test("a deadline ends a call, and the error tells how to go on", async (t) => {
  const server = await startServer(t, lose);
  const weir = connect({servers: server.address, deadline: 2_000});
  await assert.rejects(weir.publish("a", 1), (error) => {
    assert.equal(error.code, "outcome-unknown");
    assert.deepEqual(error.ids, [JSON.parse(server.asked[0].body).id]);
    return true;
  });
  const gone = connect({servers: "127.0.0.1:1", deadline: 1_000});
  await assert.rejects(gone.publish("a", 1), {code: "unreachable", safeToRetry: true, message: /127\.0\.0\.1:1/});
});

test("after a lost answer, the same call is safe only with ids of the caller", async () => {
  const asked = [];
  const problem = {type: "urn:weir:problem:outcome-unknown", status: 504, safe_to_retry: true, retry_after_ms: 600_000};
  const fetch = async (url, {body}) => {
    if (url.endsWith("/v1/cluster")) return Response.json({members: []});
    asked.push(body);
    return Response.json(problem, {status: 504});
  };
  const weir = connect({servers: "a.example:80", fetch});
  const calls = [(options) => weir.publish("a", 1, options),
    (options) => weir.batch({publish: [{topic: "a", data: 1, ...options}]})];
  for (const call of calls) {
    await assert.rejects(call({}), (error) => {
      assert.deepEqual([error.code, error.safeToRetry, error.ids.length], ["outcome-unknown", false, 1]);
      assert.ok(asked.at(-1).includes(`"id":"${error.ids[0]}"`));
      return true;
    });
    await assert.rejects(call({id: "x"}), {code: "outcome-unknown", safeToRetry: true, ids: ["x"]});
  }
});

test("a signal ends a call with its reason", async (t) => {
  const server = await startServer(t, () => {});
  const reason = new Error("the page was left");
  const weir = connect({servers: server.address});
  const control = new AbortController();
  const published = weir.publish("a", 1, {signal: control.signal});
  await waitUntil(() => server.asked.length === 1, "the request arrives");
  control.abort(reason);
  await assert.rejects(published, reason);
  await assert.rejects(weir.publish("a", 1, {signal: control.signal}), reason);
  assert.equal(server.asked.length, 1);
});

test("a redirect leads to a member, and a token to nobody else", async (t) => {
  const leader = await startServer(t, store);
  const stranger = await startServer(t, store);
  let to = leader.address;
  const follower = await startServer(t, (response, {path}, count) => {
    if (count > 2) return refuse(response, 400, "bad-request");
    response.writeHead(307, {Location: `http://${to}${path}`}).end();
  });
  follower.members = [leader.address, follower.address];
  await connect({servers: follower.address, token: kToken}).publish("a", 1);
  assert.equal(leader.asked.length, 1);
  assert.equal(leader.asked[0].headers.authorization, `Bearer ${kToken}`);

  to = stranger.address;
  follower.members = [follower.address];
  await assert.rejects(connect({servers: follower.address, token: kToken}).publish("a", 1), {code: "bad-request"});
  assert.equal(stranger.asked.length + stranger.heard, 0);
});

test("a token given for https is never shown over http", async () => {
  const asked = [];
  const answers = {members: [{http: "plain.example:7400"}, {http: "https://safe.example:7400"}]};
  const fetch = async (url, {headers}) => {
    asked.push([new URL(url).origin, headers.get("Authorization")]);
    if (url.endsWith("/v1/cluster")) return Response.json(answers);
    return new Response("", {status: 503});
  };
  const weir = connect({servers: "https://given.example", token: `${kToken}\n`, fetch, deadline: 2_000});
  await assert.rejects(weir.publish("a", 1), {code: "refused", status: 503});
  assert.deepEqual(new Set(asked.map(([origin]) => origin)),
      new Set(["https://given.example", "https://safe.example:7400"]));
  assert.ok(asked.every(([, shown]) => shown === `Bearer ${kToken}`));
});

test("no error quotes a secret", () => {
  for (const options of [{servers: "a:1", token: "weir_ops_se cret"}, {servers: "http://ops:secret@a:1"}]) {
    assert.throws(() => connect(options), (error) => {
      assert.equal(error.code, "bad-argument");
      assert.doesNotMatch(error.stack + JSON.stringify(error), /se ?cret/);
      return true;
    });
  }
});

test("something that is no broker is not taken for one", async (t) => {
  const server = await startServer(t, (response) => response.end("<h1>Welcome</h1>"));
  const unknown = {code: "outcome-unknown", message: /Welcome/};
  await assert.rejects(connect({servers: server.address}).publish("a", 1), unknown);
  await assert.rejects(connect({servers: server.address}).batch({publish: [{topic: "a", data: 1}]}), unknown);
  await assert.rejects(connect({servers: server.address}).group("g").claim("a"), unknown);

  const fetch = async () => new Response("<h1>Welcome</h1>");
  const weir = connect({servers: "a.example:80", fetch, deadline: 1_000});
  await assert.rejects(weir.publish("a", 1), {code: "unreachable", message: /not from a broker/});
});

test("what was not sent in time is not said to be unknown", async (t) => {
  const asked = [];
  const deadline = 60_000;
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const fetch = async (url) => {
    asked.push(new URL(url).pathname);
    // A page that computes for long: its timers are late.
    now += 2 * deadline;
    return Response.json({members: []});
  };
  const weir = connect({servers: "a.example:80", fetch, deadline});
  await assert.rejects(weir.publish("a", 1, {deadline}), {code: "unreachable", safeToRetry: true});
  assert.deepEqual(asked, ["/v1/cluster"]);
  await assert.rejects(weir.publish("a", 1), {code: "unreachable", safeToRetry: true});
  assert.deepEqual(new Set(asked), new Set(["/v1/cluster"]));
});

test("a request has the bytes that it was given, and what cannot be sent is not", async (t) => {
  const server = await startServer(t, (response) => response.end());
  const weir = connect({servers: server.address});
  await weir.request("POST", "/v1/events/a", {body: new TextEncoder().encode("bytes").buffer});
  assert.equal(server.asked[0].body, "bytes");
  for (const options of [{body: {n: 1n}}, {body: new Blob(["bytes"])}, {headers: {"Weir-Key": "\u2603"}}]) {
    await assert.rejects(weir.request("POST", "/v1/events/a", options), {code: "bad-argument"});
  }
  assert.equal(server.asked.length, 1);
});

test("a client outlives the replacement of all members", async (t) => {
  let later = 0;
  const now = performance.now.bind(performance);
  t.mock.method(performance, "now", () => now() + later);
  let alive = "http://a.example:7400";
  let members = [{node: "n1", http: "a.example:7400"}];
  const fetch = async (url) => {
    if (new URL(url).origin !== alive) throw new TypeError("fetch failed");
    return Response.json(url.endsWith("/v1/cluster") ? {members} : {alive});
  };
  const weir = connect({servers: "a.example:7400", fetch});
  await weir.request("GET", "/v1/topics");
  members = [...members, {node: "n2", http: "b.example:7400"}];
  later += 3_600_000;
  await weir.request("GET", "/v1/topics");
  alive = "http://b.example:7400";
  assert.deepEqual((await weir.request("GET", "/v1/topics")).body, {alive});
});

test("a signal ends a call that was redirected", (t) => inVirtualTime(t, async () => {
  const control = new AbortController();
  const reason = new Error("the page was left");
  let heard = 0;
  let abortedAt;
  const fetch = async (url, init) => {
    if (!url.endsWith("/v1/cluster")) return new Response(null, {status: 307, headers: {Location: "http://b.example"}});
    if (++heard === 1) return Response.json({members: []});
    abortedAt = performance.now();
    control.abort(reason);
    return hang(init);
  };
  const asked = connect({servers: "a.example:80", fetch}).request("GET", "/v1/topics", {signal: control.signal});
  await assert.rejects(asked, reason);
  // Without the signal, the client would wait for the list of members, for seconds.
  assert.ok(performance.now() - abortedAt < 1_000);
}));

test("a renewal that hangs leaves time for the next before the lease ends", (t) => inVirtualTime(t, async (clock) => {
  const lease = 30_000;
  const {fetch, asked} = fakeBroker((request) => {
    if (request.url.pathname.endsWith("/claim")) return Response.json({lease: "L1", events: [eventAt(1)], cursor: "c"});
    return request.url.pathname === "/v1/batch" ? Response.json({results: []}) : hang(request);
  });
  const control = new AbortController();
  const work = () => {
    control.abort();
    return clock.advance(lease);
  };
  const weir = connect({servers: "a.example:80", fetch, answerTimeout: lease});
  await weir.group("g").run("a", work, {lease, signal: control.signal});
  const renewed = asked.filter(({url}) => url.pathname.endsWith("/renew")).map(({at}) => at - asked[0].at);
  assert.equal(renewed.filter((at) => at < lease).length, 2, `renewed at ${renewed}`);
}));

test("a response to another request is a lost response", async (t) => {
  const server = await startServer(t, (response, asked, count) => {
    response.setHeader("Weir-Request-Id", count % 2 ? "another" : asked.headers["weir-request-id"]);
    store(response, asked, {offset: count});
  });
  const weir = connect({servers: server.address});
  assert.equal((await weir.publish("a", 1)).offset, 2);
  await assert.rejects(weir.request("POST", "/v1/events/a", {body: "{}"}), {code: "outcome-unknown"});
  assert.equal(new Set(server.asked.map(({headers}) => headers["weir-request-id"])).size, 3);
});

test("a response that names another topic, id or group is no success", async () => {
  const responding = (body) => connect({servers: "a.example:80", ...fakeBroker(() => Response.json(body))});
  const unknown = {code: "outcome-unknown"};
  const id = "x";
  assert.equal((await responding({topic: "a", results: [{id}]}).publish("a", 1, {id})).id, id);
  await assert.rejects(responding({topic: "b", results: [{id}]}).publish("a", 1, {id}), unknown);
  await assert.rejects(responding({topic: "a", results: [{id: "y"}]}).publish("a", 1, {id}), unknown);
  const publish = [{topic: "a", data: 1, id}];
  await assert.rejects(responding({results: [{topic: "b", id}]}).batch({publish}), unknown);
  await assert.rejects(responding({group: "other", lease: "L1", events: []}).group("g").claim("a"), unknown);
});

test("to queue behind calls that succeed is no failure", (t) => inVirtualTime(t, async (clock) => {
  const {fetch} = fakeBroker(() => clock.advance(400).then(() => Response.json({})));
  const weir = connect({servers: "a.example:80", fetch, deadline: 1_000});
  const call = (options) => weir.request("GET", "/v1/topics", options);
  const calls = Array.from({length: 320}, () => call());
  await assert.rejects(call({deadline: 1_000}), {code: "unreachable", message: /not sent/});
  await Promise.all(calls);
  assert.ok(performance.now() > 3_000);
}));

test("calls that queue for a dead cluster fail together", (t) => inVirtualTime(t, async () => {
  const weir = connect({servers: "a.example:80", deadline: 1_000, ...fakeBroker(hang)});
  const calls = [() => weir.publish("a", 1), () => weir.publishAll("a", [{data: 1}]), () => weir.request("GET", "/")];
  const outcomes = await Promise.allSettled(Array.from({length: 320}, (_, n) => calls[n % 3]()));
  assert.ok(outcomes.every(({status}) => status === "rejected"));
  assert.ok(performance.now() < 2_000);
}));

test("a broker is told to give up first on whatever waits for a leader", async (t) => {
  const server = await startServer(t, (response) => response.end("{}"));
  const weir = connect({servers: server.address, deadline: 5_000});
  const paths = ["/v1/events/a", "/v1/topics/a", "/v1/groups/a/commit", "/v1/ids/a?id=1", "/v1/batch"];
  for (const path of paths) await weir.request("POST", path);
  const untold = server.asked.filter(({query}) => !/^\d+ms$/.test(query.get("timeout")));
  assert.deepEqual([untold.map(({path}) => path), server.asked.length], [[], paths.length]);
});

test("many calls share a few connections", async (t) => {
  const server = await startServer(t, (response) => setImmediate(() => response.writeHead(204).end()));
  const weir = connect({servers: server.address, answerTimeout: 60_000, deadline: 60_000});
  await Promise.all(Array.from({length: 200}, () => weir.group("g").claim(null)));
  assert.equal(server.asked.length, 200);
  assert.ok(server.most <= 33, `${server.most} connections`);
});
