// Tests with a fresh broker each (docs/guides/deploying.md). They need `weir` on the PATH.
import assert from "node:assert/strict";
import {execFileSync, spawn} from "node:child_process";
import {once} from "node:events";
import {mkdtempSync, rmSync} from "node:fs";
import {tmpdir} from "node:os";
import {join} from "node:path";
import {test} from "node:test";
import {fileURLToPath} from "node:url";
import {connect} from "../../../clients/js/weir.js";

const DECLARATIONS = fileURLToPath(new URL("../pipeline/pipeline.toml", import.meta.url));

// Returns a client of a broker that ends with the test `t`.
async function freshBroker(t) {
  const data = mkdtempSync(join(tmpdir(), "weir-"));
  const serve = ["serve", "--data", data, "--http", "127.0.0.1:0", "--raft", "127.0.0.1:0"];
  const broker = spawn("weir", serve, {stdio: ["ignore", "pipe", "ignore"]});
  const ended = once(broker, "exit");
  let weir;
  t.after(async () => {
    await weir?.close();
    broker.kill("SIGKILL");
    await ended;
    rmSync(data, {recursive: true});
  });
  // Its first line names the ports that it has got.
  const [line] = await Promise.race([once(broker.stdout, "data"), ended]);
  const [, address] = / http (\S+)/.exec(line) ?? assert.fail("the broker has not started");
  execFileSync("weir", ["apply", DECLARATIONS, "--server", address]);
  return (weir = connect({servers: address}));
}

test("a retry is a duplicate", async (t) => {
  const weir = await freshBroker(t);
  await weir.publish("pipeline/orders", {item: "book"}, {id: "o-1"});
  assert.ok((await weir.publish("pipeline/orders", {item: "book"}, {id: "o-1"})).duplicate);
});

test("no other test has left an order", async (t) => {
  const weir = await freshBroker(t);
  assert.equal((await weir.publish("pipeline/orders", {item: "lamp"}, {id: "o-1"})).offset, 0);
});
