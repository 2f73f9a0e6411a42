// Publishing to real brokers: what is read is what was published, once.

import assert from "node:assert/strict";
import {test} from "node:test";

import {all, startCluster} from "./cluster.js";

const bytes = (text) => new TextEncoder().encode(text);

test("publishing to a broker", async (t) => {
  const cluster = await startCluster(t, {nodes: 1});
  const weir = cluster.connect();

  await t.test("an id stands for one event", async () => {
    const first = await weir.publish("ids", {sku: "A1"}, {id: "o-1"});
    assert.deepEqual([first.topic, first.offset, first.id, first.duplicate], ["ids", 0, "o-1", false]);
    assert.deepEqual(await weir.publish("ids", {sku: "A1"}, {id: "o-1"}), {...first, duplicate: true});
    await assert.rejects(weir.publish("ids", {sku: "B9"}, {id: "o-1"}), (error) => {
      assert.deepEqual([error.code, error.status, error.safeToRetry], ["id-reuse", 422, false]);
      assert.equal(error.problem.offset, 0);
      assert.match(String(error), /^WeirError: POST \/v1\/events\/ids: .*offset 0.*\(id-reuse\)$/);
      assert.equal(JSON.parse(JSON.stringify(error)).code, "id-reuse");
      return true;
    });
  });

  await t.test("made ids differ and rise with time", async () => {
    const made = [];
    for (let i = 0; i < 20; i++) made.push((await weir.publish("made", i)).id);
    assert.equal(new Set(made).size, made.length);
    for (const id of made) assert.match(id, /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
    const times = made.map((id) => id.slice(0, 13));
    assert.deepEqual(times, times.toSorted());
  });

  await t.test("payloads arrive as they were published", async () => {
    const number = '{"n":12345678901234567890,"x":[1.10,"}\\""],"data":{}}';
    const published = [
      {data: {text: "grüße\n\"", list: [null, {}]}},
      {data: null},
      {data: "a string"},
      {data: "text", contentType: "text/plain"},
      {data: new Uint8Array([0, 255, 10])},
      {data: bytes(number), contentType: "application/json"},
      {data: {a: 1}, contentType: "application/vnd.sku+json", key: "k", source: "/s", headers: {name: "Zoë"}},
    ];
    await weir.publishAll("payloads", published);
    const events = await all(weir, "payloads");
    const shown = events.map(({data}) => data);
    assert.deepEqual(shown.toSpliced(5, 1), published.map(({data}) => data).toSpliced(5, 1));
    assert.equal(events[5].text, number, "JSON.parse() would have rounded it");
    assert.deepEqual(events.map(({text}) => text).slice(1, 5), ["null", '"a string"', "text", undefined]);
    const {data, contentType, key, source, headers} = events[6];
    assert.deepEqual({data, contentType, key, source, headers}, published[6]);

    await weir.publishAll("copy", events);
    const copied = await all(weir, "copy");
    assert.deepEqual(copied.map(({id}) => id), events.map(({id}) => id));
    assert.deepEqual(copied.map(({data}) => data), shown);
    assert.deepEqual(copied.map(({text}) => text), events.map(({text}) => text));
    await weir.publishAll("spread", events.map((event) => ({...event})));
    assert.deepEqual((await all(weir, "spread")).map(({data}) => data), shown);
  });

  await t.test("the text of an event is its published bytes, in subscriptions and in claims", async () => {
    const texts = {"application/json": ' {\r\n\t"grüße": 1.0\n}\n', "a/b+json": '"one"', "text/csv": "\ufeffa,b\r\n"};
    await weir.publishAll("signed", Object.entries(texts).map(([contentType, data]) => ({contentType, data})));
    const latin1 = new Uint8Array([0xc3, 0xa9]);  // two letters; as UTF-8, one
    await weir.publish("signed", latin1, {contentType: "text/plain; charset=iso-8859-1"});
    for (const events of [await all(weir, "signed"), (await weir.group("signed").claim("signed")).events]) {
      assert.deepEqual(events.map(({text}) => text), [...Object.values(texts), undefined]);
      assert.deepEqual(events.map(({data}) => data), [{"grüße": 1}, "one", texts["text/csv"], latin1]);
    }
  });

  await t.test("a topic that ignores ids stores every publish", async () => {
    await weir.request("PUT", "/v1/topics/careless", {body: {dedup: "off"}});
    await weir.publish("careless", 1, {id: "x"});
    await weir.batch({publish: [{topic: "careless", data: 1, id: "x"}]});
    assert.equal((await all(weir, "careless")).length, 2);
  });

  await t.test("a topic that does not exist has no events", async () => assert.deepEqual(await all(weir, "never"), []));

  await t.test("a batch within the limit is stored, or the error blames its encoding", async () => {
    const events = Array(7).fill({data: new Uint8Array(2 ** 20)});
    const outcome = await weir.publishAll("files", events).then(({stored}) => stored, (error) => error);
    assert.ok(outcome === 7 || (outcome.code === "too-large" && /base64/.test(outcome.detail)), String(outcome));
  });

  await t.test("a batch is stored whole or not at all", async () => {
    const events = Array.from({length: 1_000}, (_, n) => ({data: {n}, id: `n-${n}`}));
    const {results, stored} = await weir.publishAll("batch", events);
    assert.deepEqual([stored, results[999].offset], [1_000, 999]);
    assert.equal((await weir.publishAll("batch", events)).duplicates, 1_000);
    await assert.rejects(weir.publishAll("batch", [{data: 1}, {data: 2, id: "n-1"}]), {code: "id-reuse"});
    assert.equal((await all(weir, "batch")).length, 1_000);
  });

  await t.test("several topics are stored in one step", async () => {
    const publish = [{topic: "left", data: 1}, {topic: "right", data: 2}];
    const {results} = await weir.batch({publish, expect: {left: 0}});
    assert.deepEqual(results.map(({topic, offset}) => [topic, offset]), [["left", 0], ["right", 0]]);
    await assert.rejects(weir.batch({publish, expect: {left: 0}}), {code: "expectation-failed", status: 412});
    assert.equal((await all(weir, ["left", "right"])).length, 2);
  });

  await t.test("an event is stored only at the offset that is expected", async () => {
    await weir.publish("expected", 1, {expect: 0});
    await assert.rejects(weir.publish("expected", 2, {expect: 0}), (error) => error.problem.next === 1);
  });

  await t.test("rare calls", async () => {
    const settings = {retention: {age: "7d"}};
    assert.equal((await weir.request("PUT", "/v1/topics/readings", {body: settings})).body.topic, "readings");
    const {status, headers, body} = await weir.request("get", "/v1/topics", {query: {prefix: "read"}});
    assert.deepEqual([status, body.topics.length], [200, 1]);
    assert.equal(headers.get("Content-Type"), "application/json");
    await weir.request("DELETE", "/v1/topics/readings");
    assert.match((await weir.request("GET", "/metrics")).body, /^weir_/m);
    await assert.rejects(weir.request("GET", "/v1/topics/readings"), {code: "not-found", status: 404});
  });

  await t.test("what cannot be meant is refused before it is sent", async () => {
    const isRefused = {name: "WeirError", code: "bad-argument"};
    await assert.rejects(weir.publish("../tokens/root", 1), isRefused);
    await assert.rejects(weir.publish("a/./b", 1), isRefused);
    await assert.rejects(weir.publish(undefined, 1), isRefused);
    await assert.rejects(weir.publish("a", undefined), isRefused);
    for (const data of [Promise.resolve(1), new Map([[1, 2]]), new Blob(["x"]), new Error("x"), () => 1, {n: 1n}]) {
      await assert.rejects(weir.publish("a", data), isRefused);
    }
    await assert.rejects(weir.publish("a", {}, {contentType: "text/plain"}), isRefused);
    await assert.rejects(weir.request("GET", "v1/topics"), isRefused);
    await assert.rejects(weir.publish("a b", 1), {code: "bad-request", status: 400});
  });
});
