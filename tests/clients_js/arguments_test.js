// Each option of each call, given to each other call and in the wrong type: it works, throws or warns.

import assert from "node:assert/strict";
import {readFileSync} from "node:fs";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {startCluster} from "./cluster.js";
import {eventAt} from "./faulty_server.js";
import {fakeBroker, problem} from "./virtual_time.js";

const servers = "a.example:80";
const kTime = "2030-01-31T09:00:00Z";
const ignore = () => {};

/** The options that change a request, each with a value that fits. */
const kSent = {
  id: "o-1", source: "shop", key: "k", headers: {tenant: "7"}, contentType: "application/x+json", tombstone: true,
  created: kTime, keyBytes: new Uint8Array([255]), rawHeaders: [{name: "A", value: null}], delay: 5_000,
  deliverAt: kTime, last: true, ttl: 5_000, replace: true, expect: 3, idempotencyKey: "b-1", consistency: "stale",
  from: 4, until: 5, order: "key", limit: 6, partition: 1, lanes: 8, max: 2, lease: 7_000, topic: "b", reason: "why",
  dryRun: true, count: false, through: "eaaaaaaaa.0", next: 2, query: {a: 1}, body: {a: 1}, data: 2,
  publish: [{topic: "b", data: 2}], commit: {group: "g", cursor: "eaaaaaaaa.1"}, token: "secret",
  servers: "b.example:80", offset: 2, maxBytes: 9, minPosition: 3, removals: true, keepCurrent: true, "skip": true,
  owner: "ann",
};
/** Those that show only later, or with others. */
const kKept = {
  deadline: 50_000, signal: new AbortController().signal, wait: 1, nextLease: 7_000, repeat: true, reconnectFor: 1,
  concurrency: 1, renewFor: 1, onNotice: ignore, onChange: ignore, onLive: ignore, onGap: ignore, onError: ignore,
  tokenFile: "", tokenRetry: 1, answerTimeout: 50_000, silenceTimeout: 50_000, learnMembers: false, queueBytes: 1,
  report: true, onLost: ignore, transport: "http", httpStreams: 1, fetch: (...given) => broker.fetch(...given),
};

/** Refuses everything but the claims of the group "held". */
const broker = fakeBroker(({url}) => (url.pathname === "/v1/groups/held/claim" ?
  Response.json({lease: "L1", cursor: "eaaaaaaaa.1", events: [eventAt(1)]}) : problem(400, "bad-request")));
const weir = connect({servers, fetch: broker.fetch});
const group = weir.group("g");
const claim = await weir.group("held").claim(null);

async function inHandler(act) {
  const stop = new AbortController();
  let failure;
  await weir.group("held").run(null, (_, tx) => {
    stop.abort();
    try {
      act(tx);
    } catch (error) {
      failure = error;
    }
  }, {signal: stop.signal, onError: ignore});
  if (!failure) return;
  broker.asked.length = 0;
  throw failure;
}

const kCall = "deadline signal";
const kTiming = "delay deliverAt last ttl replace";
const kEvent = `id source key headers contentType tombstone created keyBytes rawHeaders ${kTiming}`;
const kOfEvents = `id tombstone ${kTiming}`;
const kGroup = "from order lanes";
const kByTopic = {expect: {a: 3}};
/** Puts members beside those of an object, and passes on what is no plain object. */
const merged = (base, more) => (more?.constructor === Object ? {...base, ...more} : more);

/**
 * Each place that takes names: how to use it, its own names, further guards that it must refuse, values of its own, and
 * what else a name needs.
 */
const kPlaces = {
  connect: {
    own: `servers token tokenFile tokenRetry deadline answerTimeout silenceTimeout learnMembers queueBytes fetch
        transport httpStreams`,
    use: (options) => connect(merged({servers, fetch: broker.fetch}, options)).read("a"),
  },
  publish: {own: `${kEvent} expect ${kCall}`, use: (options) => weir.publish("a", null, options)},
  publishAll: {
    own: `${kTiming} expect ${kCall}`, guards: kOfEvents,
    use: (options) => weir.publishAll("a", [{data: 1}], options),
  },
  "an event of publishAll": {
    own: `${kEvent} data`, use: (event) => weir.publishAll("a", [merged({data: null}, event)]),
  },
  batch: {
    own: `idempotencyKey ${kCall}`, guards: `${kOfEvents} commit publish lease through`,
    use: (options) => weir.batch({publish: [{topic: "a", data: 1}]}, options),
  },
  "a batch": {
    own: "publish commit expect", guards: `${kOfEvents} lease through`, values: kByTopic,
    use: (batch) => weir.batch(merged({publish: [{topic: "a", data: 1}]}, batch)),
  },
  "an event of a batch": {
    own: `${kEvent} topic data`, use: (event) => weir.batch({publish: [merged({topic: "a", data: null}, event)]}),
  },
  deleteKey: {
    own: `id source headers created rawHeaders keyBytes tombstone ${kTiming} expect ${kCall}`, silent: "tombstone",
    use: (options) => weir.deleteKey("a", "", options),
  },
  hold: {
    own: `key ttl source headers contentType onLost ${kCall}`, guards: "id tombstone delay deliverAt last replace",
    use: (options) => weir.hold("a", null, merged({key: "h", ttl: 9_000}, options)),
  },
  cancel: {own: `source ${kCall}`, use: (options) => weir.cancel("a", "x", options)},
  findId: {own: `source ${kCall}`, use: (options) => weir.findId("a", "x", options)},
  claimId: {own: `source owner lease ${kCall}`, guards: "ttl", use: (options) => weir.claimId("a", "x", options)},
  releaseId: {own: `source ${kCall}`, use: (options) => weir.releaseId("a", "x", "ann", options)},
  removeEvents: {
    own: `offset partition key source headers dryRun keepCurrent report ${kCall}`, guards: "from until limit id",
    use: (options) => weir.removeEvents("a",
        options?.key ?? options?.source ?? options?.headers ? options : merged({offset: 1}, options)),
  },
  getKey: {own: `consistency minPosition ${kCall}`, use: (options) => weir.getKey("a", "k", options)},
  read: {
    own: `from until order limit maxBytes wait key source headers partition consistency minPosition ${kCall}`,
    values: {order: "desc"},
    use: (options) => weir.read("a", options),
  },
  subscribe: {
    own: `from until key source headers partition consistency removals reconnectFor onNotice ${kCall}`,
    use: (options) => weir.subscribe("a", merged({onNotice: ignore}, options)).next(),
  },
  table: {own: `onChange onLive reconnectFor ${kCall}`, use: (options) => weir.table("a", options).ready()},
  request: {
    own: `query headers body repeat ${kCall}`, guards: `${kOfEvents} data`,
    use: (options) => weir.request("DELETE", "/v1/topics/a", options),
  },
  claim: {own: `max maxBytes lease wait onGap ${kGroup} ${kCall}`, use: (options) => group.claim("a", options)},
  run: {
    own: `concurrency max maxBytes lease renewFor delay onError signal ${kGroup}`, silent: "delay",
    use: (options) => group.run("a", ignore, options),
  },
  create: {own: `${kGroup} ${kCall}`, use: (options) => group.create("a", options)},
  setTopics: {own: `from skip ${kCall}`, guards: "query headers", use: (options) => group.setTopics("a", options)},
  remove: {own: kCall, use: (options) => group.remove(options)},
  info: {own: kCall, use: (options) => group.info(options)},
  setOrder: {own: `lanes ${kCall}`, use: (options) => group.setOrder("key", options)},
  seek: {own: kCall, guards: "query headers", use: (options) => group.seek("latest", options)},
  seekTo: {own: `partition ${kCall}`, guards: "query headers", use: (options) => group.seekTo(0, "a", options)},
  setDeadLetters: {own: kCall, guards: "query headers", use: (options) => group.setDeadLetters(2, "dead", options)},
  replay: {
    own: `from until partition topic key reason dryRun ${kCall}`, guards: "query",
    use: (options) => group.replay(options),
  },
  resolveWaiting: {own: kCall, use: (options) => group.resolveWaiting("eaaaaaaaa.1", "skip", options)},
  commit: {
    own: `through expect next nextLease maxBytes onGap ${kCall}`, guards: `${kOfEvents} publish until`,
    values: kByTopic, silent: "maxBytes",
    use: (options) => claim.commit([{topic: "a", data: 1}], options),
  },
  "an event of commit": {
    own: `${kEvent} topic data`, use: (event) => claim.commit([merged({topic: "a", data: null}, event)]),
  },
  renew: {own: kCall, use: (options) => claim.renew(1_000, options)},
  nack: {own: `delay reason count ${kCall}`, guards: "deliverAt", use: (options) => claim.nack(options)},
  "tx.publish": {own: kEvent, use: (options) => inHandler((tx) => tx.publish("a", null, options))},
};

const wordsOf = (text = "") => text.split(/\s+/);
const snakeCase = (name) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

/** The latest warnings, and the earlier ones, each after the name of its place. */
const [warnings, warned] = [[], []];
console.warn = (warning) => warnings.push(warning);

/** What a use has sent, and the text of `bad-argument` if it was refused. */
async function outcomeOf(use, options) {
  broker.asked.length = 0;
  let refusal;
  try {
    await use(options);
  } catch (error) {
    assert.match(error.code ?? error.stack, /^bad-(argument|request)$/);
    if (error.code === "bad-argument") refusal = error.detail;
  }
  const requests = broker.asked.map(({url, headers, body}) => [url, [...headers], body]);
  if (refusal) assert.deepEqual(requests, [], refusal);
  return {refusal, sent: JSON.stringify(requests).replace(/[0-9a-f-]{36}|[?&]timeout=\w+/g, "")};
}

for (const [place, {own, guards, silent, values, use}] of Object.entries(kPlaces)) {
  const valueOf = (name) => ({...kSent, ...kKept, ...values})[name];
  const mustRefuse = ["expect", "idempotencyKey", "dryRun", ...wordsOf(guards)];

  test(`${place} applies its options, and refuses their wrong types`, async () => {
    warnings.length = 0;
    for (const name of wordsOf(own)) {
      const base = name === "lanes" && place !== "setOrder" ? {order: "key"} : {};
      const {sent: plain} = await outcomeOf(use, base);
      const {refusal, sent} = await outcomeOf(use, {...base, [name]: valueOf(name)});
      assert.equal(refusal, undefined, name);
      if (name in kSent && name !== silent) assert.notEqual(sent, plain, `${name} has no effect`);
      if (["data", "body"].includes(name) || (name === "reason" && place === "nack")) continue;
      const isText = typeof valueOf(name) === "string" || ["from", "until"].includes(name);
      const other = typeof valueOf(name) === "function" || name === "token" ? 5 : ignore;
      for (const wrong of [Symbol(), other, isText ? new Map() : "false"]) {
        assert.match((await outcomeOf(use, {...base, [name]: wrong})).refusal ?? "", RegExp(`${name} must be`), name);
      }
    }
    for (const wrong of ["o-1", 7, true, ignore, [{}], new Map(), new Date(), Promise.resolve({}), kKept.signal]) {
      assert.ok((await outcomeOf(use, wrong)).refusal, `${String(wrong)} is taken for an object`);
    }
    assert.deepEqual(warnings, []);
  });

  test(`${place} refuses the guards of other calls, and warns once of their other options`, async () => {
    const {sent: plain} = await outcomeOf(use, {});
    for (const name of Object.keys({...kSent, ...kKept})) {
      const isGuard = mustRefuse.includes(name) || (name === "deliverAt" && own.includes(name));
      for (const spelling of new Set([name, snakeCase(name)])) {
        if (wordsOf(own).includes(spelling)) continue;
        const options = {[spelling]: valueOf(name)};
        const {refusal, sent} = await outcomeOf(use, options);
        if (isGuard || refusal) {
          assert.ok(refusal?.includes(spelling), `${spelling} is dropped`);
          continue;
        }
        assert.equal(sent, plain, spelling);
        warnings.splice(0).forEach((warning) => warned.push(`${place} ${warning}`));
        await outcomeOf(use, options);
        // The events of batch() and of commit() are one kind of object.
        const first = place.replace("event of commit", "event of a batch");
        const count = warned.filter((warning) => warning.startsWith(`${first} weir: '${spelling}' is ignored`)).length;
        assert.deepEqual([count, warnings], [1, []], spelling);
      }
    }
  });
}

test("these tables have every option that the types declare", () => {
  const types = readFileSync(new URL("../../clients/js/weir.d.ts", import.meta.url), "utf8");
  const bodies = Array.from(types.matchAll(/^export interface (?:\w+Options|NewEvent|Batch)\b.*\{\n([^]*?)^\}/gm));
  const declared = bodies.flatMap(([, body]) => Array.from(body.matchAll(/^ {2}(\w+)\??:/gm), ([, name]) => name));
  const tested = Object.values(kPlaces).flatMap(({own}) => wordsOf(own));
  assert.deepEqual([...new Set(declared)].sort(), [...new Set(tested)].sort());
});

test("shapes that other clients suggest are refused", async () => {
  const event = {topic: "a", data: 1};
  const uses = [
    () => weir.batch([event]), () => weir.batch({events: [event]}), () => weir.batch(event), () => weir.batch(),
    () => weir.batch({events: [event], commit: kSent.commit}),
    () => weir.batch({publish: [event], expect: [["a", 1], ["a", 2]]}),
    ...["", "é"].map((idempotencyKey) => () => weir.batch({publish: [event]}, {idempotencyKey})),
    () => weir.publish(event), () => weir.publish("a", 1, {}, {expect: 0}), () => weir.publish("a", 1, {ifMatch: "0"}),
    () => weir.publishAll("a", "text"), () => weir.subscribe("a", "b"), () => weir.subscribe("a", {}, ignore),
    () => weir.read({topic: "a"}), () => weir.request("/v1/topics"), () => weir.onState("live"),
    () => weir.request("DELETE", "/v1/topics/a", {params: {dry_run: true}}), () => weir.group("g", {order: "key"}),
    () => group.claim({max: 1}), () => group.run(ignore), () => group.seek(), () => group.seekTo(0, {partition: 1}),
    () => claim.commit({through: "eaaaaaaaa.0"}), () => claim.commit([], {upto: claim.events[0]}),
    () => claim.renew({lease: 1_000}), () => claim.nack(new Error("failed")), () => connect(servers),
  ];
  for (const use of uses) assert.ok((await outcomeOf(use)).refusal, String(use));
});

test("rows, events that were read, and objects of a class can be passed whole", async () => {
  class Row {
    get id() {
      return "o-1";
    }
    replace() {}
  }
  const [read] = claim.events;
  const cases = [
    [() => weir.publish("a", 1, new Row()), /o-1/],
    [() => weir.publish("a", 1, {expect: "12", deadline: null, delay: null, deliver_at: null, last: 0}), /expect=12/],
    [() => weir.publish("a", "text", {...read, data: undefined}), /data\W+text/],
    [() => weir.publishAll("a", [read, {...read, last: false}]), /data\W+1/],
    [() => weir.batch({publish: [read]}), /topic\W+a/],
    [() => weir.deleteKey("a", "k", read), /tombstone/],
  ];
  warnings.length = 0;
  for (const [use, sent] of cases) assert.match((await outcomeOf(use)).sent, sent);
  assert.deepEqual(warnings, []);
  const row = {data: 1, id: "o-1", idempotency_key: "o-1", deliverAt: kTime, deliver_at: kTime, dry_run: false};
  assert.match((await outcomeOf(() => weir.publishAll("a", [row]))).sent, /o-1.*deliver_at/);
});

test("warnings end after a hundred names, and the last says so", async () => {
  warnings.length = 0;
  await outcomeOf(() => weir.publishAll("a", Array.from({length: 500}, (_, n) => ({data: 1, [`column${n}`]: n}))));
  assert.ok(warnings.length <= 100 && /not reported/.test(warnings.at(-1)), warnings.at(-1));
});

test("a batch with a key is stored once, and its events can be looked up", async (t) => {
  const cluster = await startCluster(t, {nodes: 1});
  const idempotencyKey = 'order "7" \\';
  const send = (data) => cluster.connect().batch(
      {publish: [{topic: "a", data}, {topic: "b", data, id: "own"}], expect: {a: 0}}, {idempotencyKey});
  const [first, again] = [await send(1), await send(1)];
  assert.deepEqual([first.stored, again.stored, again.duplicates, again.cursor], [2, 0, 2, first.cursor]);
  await assert.rejects(send(2), {code: "id-reuse"});
  const {body} = await cluster.connect().request("GET", "/v1/ids/a", {query: {id: `${idempotencyKey}:0`}});
  assert.deepEqual([body.offset, again.results[1].id], [0, "own"]);
});
