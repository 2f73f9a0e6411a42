// Real brokers for tests: `weir dev` in a temporary folder. $WEIR_BINARY names the binary.

import assert from "node:assert/strict";
import {execFile, spawn} from "node:child_process";
import {mkdtempSync, rmSync} from "node:fs";
import {tmpdir} from "node:os";
import {join} from "node:path";
import {createInterface} from "node:readline";
import {promisify} from "node:util";

import {connect} from "../../clients/js/weir.js";

// Sanitizer builds are slower; CMake sets by how much. Bounds matter only for tests that fail.
const kTimeFactor = Number(process.env.WEIR_TIME_FACTOR ?? 1);
export const kBoundMs = 60_000 * kTimeFactor;

/** Polls until `condition()` is truthy, and returns that. */
export async function waitUntil(condition, what) {
  const end = performance.now() + kBoundMs;
  for (;;) {
    const value = await condition();
    if (value) return value;
    assert.ok(performance.now() < end, `not within ${kBoundMs} ms: ${typeof what === "function" ? what() : what}`);
    await new Promise((resume) => setTimeout(resume, 10));
  }
}

/** A folder that is removed when everything that a test started has ended. */
export function temporaryFolder() {
  const folder = mkdtempSync(join(tmpdir(), "weir-js-"));
  process.once("exit", () => rmSync(folder, {recursive: true, force: true, maxRetries: 10}));
  return folder;
}

/** Starts brokers that end with the test `t`. */
export async function startCluster(t, {nodes = 3, settings = {}} = {}) {
  const binary = process.env.WEIR_BINARY;
  assert.ok(binary, "set WEIR_BINARY to the weir binary, e.g. WEIR_BINARY=build/release/weir");
  const folder = temporaryFolder();
  const env = {...process.env, XDG_RUNTIME_DIR: folder, TMPDIR: folder, ...settings};
  // setpriv ends the brokers with this process, even if it is killed.
  const line = ["--pdeathsig", "TERM", binary, "dev", "--nodes", String(nodes), "--port", "0", "--restart-after", "1"];
  const dev = spawn("setpriv", line, {env, stdio: ["ignore", "pipe", "inherit"]});
  const ended = new Promise((resolve) => dev.once("exit", resolve));
  t.after(async () => {
    dev.kill("SIGINT");
    await ended;
  });
  const servers = [];
  for await (const said of createInterface({input: dev.stdout})) {
    const [, address] = /^n\d+ http (\S+)/.exec(said) ?? [];
    if (address) servers.push(address);
    if (servers.length === nodes) break;
  }
  dev.stdout.resume();
  assert.equal(servers.length, nodes, "weir dev did not start");
  return {
    servers,
    connect: (options = {}) => connect({servers, deadline: kBoundMs, answerTimeout: kBoundMs / 4, ...options}),
    /** The feature level. A new cluster reaches its highest one before its first write. */
    async level() {
      await this.connect().publish("level", 1);
      return (await (await fetch(`http://${servers[0]}/v1/cluster`)).json()).level ?? 1;
    },
    /** Whether every broker is ready. */
    isWhole: () => Promise.all(servers.map((server) => fetch(`http://${server}/readyz`).then(async (response) => {
      await response.text();
      return response.ok;
    }, () => false))).then((states) => states.every(Boolean)),
    /** Kills the leader without a warning; returns when another one leads. */
    killLeader: (token = "") =>
      promisify(execFile)(binary, ["dev", "kill", "leader"], {env: {...env, ...(token && {WEIR_TOKEN: token})}}),
  };
}

/** Reads what exists. */
export async function all(weir, topics, options = {}) {
  const events = [];
  for await (const event of weir.subscribe(topics, {from: "earliest", until: "latest", ...options})) events.push(event);
  return events;
}
