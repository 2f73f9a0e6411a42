// Filters by keys and headers, in pages and on every transport of a subscription.

import assert from "node:assert/strict";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {all, startCluster} from "./cluster.js";
import {eventAt} from "./faulty_server.js";
import {fakeBroker, problem} from "./virtual_time.js";

const kStatuses = ["paid", "a+b: ü&", 7];
const kEvents = Array.from({length: 12}, (_, n) => ({data: n, key: `k ${n % 4}`, headers: {status: kStatuses[n % 3]}}));
/** Each filter, and the events that pass it. */
const kFilters = [
  [{key: ["k 1"]}, [1, 5, 9]],
  [{key: ["k 0", "k 3"]}, [0, 3, 4, 7, 8, 11]],
  [{headers: {Status: "a+b: ü&"}}, [1, 4, 7, 10]],
  [{key: ["k 0", "k 1"], headers: new Map([["status", ["paid", 7]]])}, [0, 5, 8, 9]],
  [{headers: {status: "paid", other: "paid"}}, []],
];

/** Each way to read with a filter. */
function readers(cluster) {
  const subscriber = (transport) => (filter) => all(cluster.connect({transport}), "a", filter);
  const pager = async (filter) => (await cluster.connect().read("a", filter)).events;
  return Object.entries({page: pager, http: subscriber("http"), websocket: subscriber("websocket")});
}

test("a broker sends what passes", async (t) => {
  const cluster = await startCluster(t, {nodes: 1});
  await cluster.connect().publishAll("a", kEvents);
  for (const [way, read] of readers(cluster)) {
    for (const [filter, expected] of kFilters) {
      assert.deepEqual((await read(filter)).map(({data}) => data), expected, way);
    }
  }
});

test("a subscription resumes with the filter that it began with", async () => {
  const key = ["a", "b"];
  const broker = fakeBroker((_, count) => (count === 1 ? new Response(`${JSON.stringify(eventAt(1))}\n`) :
    problem(400, "bad-request", {detail: "parameter 'key' occurs twice"})));
  const events = connect({servers: "a.example:80", fetch: broker.fetch}).subscribe("t/*", {key, headers: {s: 1}});
  await events.next();
  key.length = 0;
  await assert.rejects(events.next(), {code: "older-members"});
  const terms = broker.asked.map(({url: {searchParams: query}}) => [...query.getAll("key"), ...query.getAll("header")]);
  assert.deepEqual(terms, Array(2).fill(["a", "b", "s:1"]));
});

test("a filter that would let other events pass is refused", async () => {
  const weir = connect({servers: "a.example:80", fetch: () => assert.fail("a request was sent")});
  const headers = [{s: []}, {s: undefined}, {s: ["a", null]}, {s: {}}, {"a:b": "c"}, ["s:1"]];
  const filters = [{key: []}, {key: ["a", undefined]}, {key: [["a"]]}, {keys: ["a"]}, {header: "s:1"}];
  for (const filter of [...filters, ...headers.map((headers) => ({headers}))]) {
    await assert.rejects(weir.read("a", filter), {code: "bad-argument"}, JSON.stringify(filter));
    assert.throws(() => weir.subscribe("a", filter), {code: "bad-argument"}, JSON.stringify(filter));
  }
});
