// The client's own connections in Node: kept alive, verified by TLS, and left to a fetch() that a program has set up.

import assert from "node:assert/strict";
import {execFile} from "node:child_process";
import {readFileSync} from "node:fs";
import {createServer} from "node:https";
import {join, resolve} from "node:path";
import {test} from "node:test";
import {promisify} from "node:util";

import {connect} from "../../clients/js/weir.js";
import {kBoundMs, startCluster, temporaryFolder, waitUntil} from "./cluster.js";
import {eventAt, lose, startServer, store, stream} from "./faulty_server.js";

const run = promisify(execFile);
const kClient = new URL("../../clients/js/weir.js", import.meta.url);

/** Publishes once in a new process, which must end by itself. Returns "stored" or the error. */
async function publishInChild(servers, {before = "", env = {}, deadline = kBoundMs}) {
  const script = `import {connect} from "${kClient}"; ${before};
      const weir = connect({servers: "${servers}", deadline: ${deadline}, answerTimeout: ${deadline}});
      console.log(await weir.publish("a", 1).then(() => "stored", String));`;
  const options = {env: {...process.env, ...env}, timeout: kBoundMs};
  return (await run("node", ["--input-type=module", "--eval", script], options)).stdout.trim();
}

test("publishes reuse a connection, without fetch()", async (t) => {
  const ports = new Set();
  const server = await startServer(t, (response, asked) => {
    ports.add(response.socket.remotePort);
    store(response, asked);
  });
  const weir = connect({servers: server.address});
  for (let n = 0; n < 20; n++) await weir.publish("a", "süß");
  assert.ok(ports.size <= 2, `${ports.size} connections`);
  const [{headers, body}] = server.asked;
  assert.deepEqual([headers["user-agent"], JSON.parse(body).data], [undefined, "süß"]);
});

test("Node's own dispatcher is not taken for one of the program", async (t) => {
  const server = await startServer(t, store);
  await (await fetch(`http://${server.address}/v1/cluster`)).text();
  await connect({servers: server.address}).publish("a", 1);
  assert.equal(server.asked[0].headers["user-agent"], undefined);
});

test("a response that is cut is a lost response", async (t) => {
  const server = await startServer(t, (response, asked, count) =>
    (count > 1 ? store(response, asked) : response.write('{"topic":', () => lose(response))));
  await connect({servers: server.address}).publish("a", 1);
  assert.equal(server.asked.length, 2);
});

test("a request that is given up closes its connection", async (t) => {
  const control = new AbortController();
  let isClosed = false;
  const server = await startServer(t, (response) => {
    response.on("close", () => isClosed = true);
    control.abort();
  });
  await assert.rejects(connect({servers: server.address}).publish("a", 1, control), {name: "AbortError"});
  await waitUntil(() => isClosed, "the connection is closed");
});

test("a server's certificate must be from a CA that the program trusts", async (t) => {
  const folder = temporaryFolder();
  await run(resolve(process.env.WEIR_BINARY), ["certificate", "create", "127.0.0.1"], {cwd: folder});
  const [ca, cert, key] = ["ca.pem", "weir.pem", "weir.key"].map((name) => join(folder, name));
  const create = (serve) => createServer({cert: readFileSync(cert), key: readFileSync(key)}, serve);
  const server = await startServer(t, store, create);
  const url = `https://${server.address}`;

  assert.match(await publishInChild(url, {deadline: 2_000}), /\(unreachable\)/);
  assert.equal(server.heard + server.asked.length, 0);
  assert.equal(await publishInChild(url, {env: {NODE_EXTRA_CA_CERTS: ca}}), "stored");
  // What undici's setGlobalDispatcher() does.
  const before = `new Headers();
      const names = [2, 1].map((version) => Symbol.for("undici.globalDispatcher." + version));
      const name = names.find((one) => globalThis[one]);
      const ca = ${JSON.stringify(readFileSync(ca, "utf8"))};
      globalThis[name] = new globalThis[name].constructor({connect: {ca}})`;
  assert.equal(await publishInChild(url, {before}), "stored");
});

test("subscriptions share a WebSocket, which keeps the process alive only as long as they last", async (t) => {
  const cluster = await startCluster(t, {nodes: 1});
  const weir = cluster.connect();
  const script = `import {subscribe} from "node:diagnostics_channel";
      import {connect} from "${kClient}";
      const paths = [];
      subscribe("http.client.request.start", ({request}) => paths.push(request.path.split("?")[0]));
      const weir = connect({servers: "${cluster.servers}", deadline: ${kBoundMs}});
      const all = Array.from({length: 10}, () => weir.subscribe("a"));
      await Promise.all(all.map((events) => events.subscribed()));
      console.log("subscribed");
      const seen = await Promise.all(all.map((events) => Array.fromAsync(events, ({data}) => data)));
      console.log(seen.join(""), paths.filter((path) => path === "/v1/ws").length);`;
  const running = run("node", ["--input-type=module", "--eval", script], {timeout: kBoundMs});
  await Promise.race([running, new Promise((resolve) => running.child.stdout.once("data", resolve))]);
  await weir.publish("a", 7, {last: true});
  assert.equal((await running).stdout, "subscribed\n7777777777 1\n");
});

test("subscriptions use HTTP if the upgrade is refused", async (t) => {
  const server = await startServer(t, (response) => stream(response)({...eventAt(1), last: true}));
  const seen = await Array.fromAsync(connect({servers: server.address}).subscribe("a"), ({data}) => data);
  assert.deepEqual([seen, server.upgrades, server.asked.map(({path}) => path)], [[1], 1, ["/v1/events"]]);
});

test("a global fetch() that was replaced gets the requests", async (t) => {
  const server = await startServer(t, (response, asked) =>
    (asked.method === "POST" ? store(response, asked) : stream(response)(eventAt(1))));
  const {mock} = t.mock.method(globalThis, "fetch");
  const weir = connect({servers: server.address});
  await weir.publish("a", 1);
  await weir.subscribe("a").next().finally(() => weir.close());
  const paths = mock.calls.map(({arguments: [url]}) => new URL(url).pathname);
  assert.deepEqual([paths, server.upgrades], [["/v1/cluster", "/v1/events/a", "/v1/events"], 0]);
});
