// Released clients, from Git's history, work with a broker that has keys, compaction and wide names. Today's client
// takes the tokens and values that theirs took.

import assert from "node:assert/strict";
import {spawnSync} from "node:child_process";
import {symlinkSync} from "node:fs";
import {join} from "node:path";
import {test} from "node:test";
import {fileURLToPath, pathToFileURL} from "node:url";

import {all, kBoundMs, startCluster, temporaryFolder, waitUntil} from "./cluster.js";
import {unless} from "./skips.js";

const kRoot = fileURLToPath(new URL("../..", import.meta.url));
const archiveOf = (release, path) => spawnSync("git", ["-C", kRoot, "archive", release, path]);
const needsHistory = (release) =>
  unless(archiveOf(release, "clients/js").status === 0, `this checkout lacks the history of ${release}`);

/** Returns a folder that has this path of the release. */
function extract(release, path) {
  const folder = temporaryFolder();
  assert.equal(spawnSync("tar", ["-x", "-C", folder], {input: archiveOf(release, path).stdout}).status, 0);
  return folder;
}

/** Reads until the subscription has caught up. A gap is an error. */
async function untilCaughtUp(weir, topics, from) {
  const [events, stop] = [[], new AbortController()];
  const onNotice = ({kind}) => (kind === "caught-up" ? stop.abort() : assert.fail(kind));
  for await (const event of weir.subscribe(topics, {from, onNotice, signal: stop.signal})) events.push(event);
  return events;
}

const pairs = (events) => events.map(({key, data}) => [key, data]);
const keyed = (...entries) => entries.map(([key, data]) => ({key, data}));

async function checkClient(t, release) {
  const cluster = await startCluster(t, {nodes: 1, settings: {WEIR_COMPACT_TOMBSTONES: "1s"}});
  const current = cluster.connect();
  const {connect} = await import(pathToFileURL(join(extract(release, "clients/js"), "clients/js/weir.js")));
  const released = connect({servers: cluster.servers, deadline: kBoundMs});
  const topic = "shop/ann@example.com/日本語/a|b=c,d:e";
  await released.publishAll(topic, keyed(["x", 1], ["y", 1], ["x", 2], ["z", 1], ["w", 1], ["w", 2]));
  await current.deleteKey(topic, "z");
  const state = [["y", 1], ["x", 2], ["w", 2]];

  async function checkResumes(topics, from) {
    const events = await untilCaughtUp(released, topics, from);
    assert.deepEqual([pairs(events), events[0].topic], [state, topic]);
    for (const [n, {cursor}] of events.entries()) {
      assert.deepEqual(pairs(await untilCaughtUp(released, topics, `after:${cursor}`)), state.slice(n + 1));
    }
  }

  await t.test("reads a tombstone as an event without bytes", async () => {
    const claim = await released.group("readers").claim(topic);
    for (const events of [await all(released, topic), claim.events]) {
      assert.deepEqual(pairs(events).at(-1), ["z", new Uint8Array()]);
    }
    await claim.commit();
  });

  await t.test("resumes a read of the state at each cursor", () => checkResumes(topic, "state"));

  await t.test("resumes at each cursor after compaction, whose holes are no gap", async () => {
    await released.request("PATCH", `/v1/topics/${encodeURI(topic)}`, {body: {compact: true}});
    await waitUntil(async () => {
      await current.request("POST", "/v1/cluster/purge");
      return (await all(current, topic)).length === state.length;
    }, "the replaced events and the tombstone are gone");
    for (const topics of [topic, "shop/**"]) await checkResumes(topics, "earliest");
  });

  // It replaces the last number in its cursor by the end of the gap.
  await t.test("gets past a gap with the cursor of its error", async () => {
    const [{cursor}] = await untilCaughtUp(released, "shop/**", "earliest");
    await released.request("PATCH", `/v1/topics/${encodeURI(topic)}`, {body: {retention: {count: 1}}});
    await released.publish(topic, "last");
    const overtaken = (error) => (error.code === "gap" ? [] : Promise.reject(error));
    await waitUntil(async () => (await all(current, topic).catch(overtaken)).length === 1, "retention removes events");
    const gap = await all(released, "shop/**", {from: `after:${cursor}`}).catch((error) => error);
    assert.equal(gap.code, "gap");
    const rest = await all(released, "shop/**", {from: `after:${gap.problem.cursor}`});
    assert.deepEqual(pairs(rest), [[undefined, "last"]]);
  });
}

for (const release of ["92a7117", "afda9e1"]) {
  test(`the client of ${release}`, needsHistory(release), (t) => checkClient(t, release));
}

for (const release of ["abd742a", "afda9e1"]) {
  test(`today's client passes the tests of tokens and values of ${release}`, needsHistory(release), () => {
    const folder = extract(release, "tests/clients_js");
    symlinkSync(join(kRoot, "clients"), join(folder, "clients"));
    for (const name of ["token_test.js", "values_test.js"]) {
      const {status, stdout} = spawnSync(process.execPath, [join(folder, "tests/clients_js", name)]);
      assert.equal(status, 0, String(stdout));
    }
  });
}
