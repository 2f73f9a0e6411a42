// removeEvents(), with a real broker and a scripted one.

import assert from "node:assert/strict";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {all, startCluster} from "./cluster.js";
import {fakeBroker, problem} from "./virtual_time.js";

/** A client whose requests get these responses in turn. An Error is a lost one. */
function scripted(...responses) {
  const {fetch, asked} = fakeBroker((_, count) => {
    const response = responses[Math.min(count, responses.length) - 1];
    if (response instanceof Error) throw response;
    return response instanceof Response ? response : Response.json(response);
  });
  return {weir: connect({servers: "a.example:80", fetch}), asked};
}

test("events go by offset and by key, in several requests", async (t) => {
  const weir = (await startCluster(t, {nodes: 1})).connect();
  const topic = "chat/ü";
  await weir.publishAll(topic, Array.from({length: 1_203}, (_, data) => ({data, key: data % 600 ? "a +" : 0})));
  assert.equal(await weir.removeEvents(topic, {key: "a +", dryRun: true}), 1_200);
  assert.equal(await weir.removeEvents(topic, {key: "a +"}), 1_200);
  assert.deepEqual([await weir.removeEvents(topic, {offset: 0}), await weir.removeEvents(topic, {offset: 0})], [1, 0]);
  assert.deepEqual((await all(weir, topic)).map(({data}) => data), [600, 1_200]);
  assert.equal(await weir.removeEvents(topic, {key: 0}), 2);
  await assert.rejects(weir.removeEvents(topic, {offset: 1_203}), {status: 404});
});

test("a step without a match is followed, and a lost response is retried", async () => {
  const {weir, asked} = scripted({topic: "a", removed: 2, next: "x"}, new Error("cut"),
      {topic: "a", removed: 0, next: "y"}, {topic: "a", removed: 1});
  assert.equal(await weir.removeEvents("a", {key: "k"}), 3);
  assert.deepEqual(asked.map(({url}) => url.searchParams.get("after")), [null, "x", "x", "y"]);
});

test("no count is made up", async () => {
  const strange = [{topic: "a"}, {topic: "b", removed: 1}, {topic: "a", removed: 0, next: "x"}];
  for (const response of strange) {
    await assert.rejects(scripted(response).weir.removeEvents("a", {key: "k"}), {code: "outcome-unknown"});
  }
  const older = problem(405, "method-not-allowed", {detail: "this route does not know DELETE; it takes GET"});
  await assert.rejects(scripted(older).weir.removeEvents("a", {offset: 1}), {code: "older-members"});
});

test("anything but one selector is refused", async () => {
  const {weir, asked} = scripted({topic: "a", removed: 1});
  const wrong = [undefined, {}, {key: ""}, {offset: 0, key: "k"}, {offset: 0, key: ""}, {key: "k", partition: 1},
    {key: ["a", "b"]}, {key: "k", until: 5}, {key: "k", dry_run: true}];
  for (const options of wrong) await assert.rejects(weir.removeEvents("a", options), {code: "bad-argument"});
  assert.deepEqual(asked, []);
});
