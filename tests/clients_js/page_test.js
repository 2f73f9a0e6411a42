// The client in Chromium, in a page of another origin that sends a token: a leader dies, and subscriptions share a
// connection.

import assert from "node:assert/strict";
import {spawn} from "node:child_process";
import {readFile} from "node:fs/promises";
import {createServer} from "node:http";
import {createInterface} from "node:readline";
import {test} from "node:test";

import {all, kBoundMs, startCluster, temporaryFolder, waitUntil} from "./cluster.js";
import {unless} from "./skips.js";

const kWideName = "ann@example.com/日本語/a|b=c,d:e";

const kPage = `<!doctype html><title>weir</title><script type="module">
import {connect} from "./weir-client/weir.js";

window.heard = [];
window.errors = [];
const {servers, token} = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
const weir = connect({servers, token, deadline: ${kBoundMs}});

async function listen() {
  for await (const {data} of weir.subscribe("page", {from: "earliest"})) heard.push(data);
}
async function publish() {
  for (let number = 0; !window.isOver; number++) await weir.publish("page", number);
  window.isDone = true;
}
for (const work of [listen(), publish()]) work.catch((error) => errors.push(String(error)));
</script>`;

// Its tests bring their own scripts. `sockets` has every WebSocket that was made.
const kEmptyPage = `<!doctype html><title>weir</title><script type="module">
import {connect} from "./weir-client/weir.js";

const sockets = [];
window.WebSocket = class extends WebSocket {
  events = 0;
  probes = 0;
  constructor(url) {
    super(url);
    sockets.push(this);
    this.addEventListener("message", ({data}) => this.events += JSON.parse(data).op === "event");
    this.addEventListener("message", ({data}) => this.probes += JSON.parse(data).sid === 0);
  }
};
const openSockets = () => sockets.filter(({readyState}) => readyState === WebSocket.OPEN);
async function all(events) {
  const read = [];
  for await (const {data} of events) read.push(data);
  return read;
}
Object.assign(window, {connect, sockets, openSockets, all});
</script>`;

const kFlags = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-proxy-server",
  "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"];

/** Serves the page and the client's files; returns its origin. */
async function serve(t, page = kPage) {
  const server = createServer(async ({url}, response) => {
    const [, file] = /^\/weir-client\/(\w+\.js)$/.exec(url) ?? [];
    if (url !== "/" && !file) return response.writeHead(404).end();
    response.setHeader("Content-Type", file ? "text/javascript" : "text/html; charset=utf-8");
    response.end(file ? await readFile(new URL(`../../clients/js/${file}`, import.meta.url)) : page);
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  return `http://127.0.0.1:${server.address().port}`;
}

/** Starts Chromium; returns what runs a script in the page at `url`. */
async function open(t, url) {
  const folder = temporaryFolder();
  const line = ["--pdeathsig", "TERM", "chromedriver", "--port=0"];
  const driver = spawn("setpriv", line, {stdio: ["ignore", "pipe", "inherit"]});
  const ended = new Promise((resolve) => driver.once("exit", resolve));
  let port;
  for await (const line of createInterface({input: driver.stdout})) {
    [, port] = /started successfully on port (\d+)/.exec(line) ?? [];
    if (port) break;
  }
  driver.stdout.resume();
  const ask = async (method, path, body) => {
    const answer = await fetch(`http://127.0.0.1:${port}/session${path}`, {method, body: body && JSON.stringify(body)});
    const {value} = await answer.json();
    assert.ok(answer.ok, value?.message);
    return value;
  };
  const options = {binary: "/usr/bin/chromium", args: [...kFlags, `--user-data-dir=${folder}/profile`]};
  const wanted = {"goog:chromeOptions": options, timeouts: {script: kBoundMs}};
  const {sessionId} = await ask("POST", "", {capabilities: {alwaysMatch: wanted}});
  t.after(async () => {
    await ask("DELETE", `/${sessionId}`);
    driver.kill();
    await ended;
  });
  await ask("POST", `/${sessionId}/url`, {url});
  return (script) => ask("POST", `/${sessionId}/execute/sync`, {script, args: []});
}

test("a page of another origin loses and repeats nothing", async (t) => {
  const origin = await serve(t);
  const cluster = await startCluster(t, {settings: {WEIR_HTTP_ORIGINS: origin}});
  const body = {allow: ["admin"]};
  const {token} = (await cluster.connect().request("PUT", "/v1/tokens/root", {body})).body;
  const page = await open(t, `${origin}/#${new URLSearchParams({servers: cluster.servers[0], token})}`);

  const heard = async (least) => {
    const {numbers, errors} = await page("return {numbers: heard, errors}");
    assert.deepEqual(errors, []);
    return numbers.length >= least && numbers;
  };
  const before = await waitUntil(() => heard(10), "events before");
  await cluster.killLeader(token);
  await waitUntil(() => heard(before.length + 20), "events after");
  await page("window.isOver = true");
  await waitUntil(() => page("return window.isDone === true"), "the last publish");
  const stored = (await all(cluster.connect({token}), "page")).map(({data}) => data);
  assert.deepEqual(stored, Array.from(stored.keys()));
  assert.deepEqual(await waitUntil(() => heard(stored.length), "the last events"), stored);
});

test("a page's subscriptions", async (t) => {
  const origin = await serve(t, kEmptyPage);
  const cluster = await startCluster(t, {nodes: 1, settings: {WEIR_HTTP_ORIGINS: origin}});
  await cluster.level();
  const createToken = async (weir, name, allow) =>
    (await weir.request("PUT", `/v1/tokens/${name}`, {body: {allow}})).body.token;
  const root = await createToken(cluster.connect(), "root", ["admin"]);
  const admin = cluster.connect({token: root});
  const page = await open(t, `${origin}/`);
  const options = {servers: cluster.servers, token: root, deadline: kBoundMs, answerTimeout: kBoundMs / 4};
  /** Runs a function in the page, with a new client. */
  const inPage = (work, ...more) =>
    page(`sockets.length = 0; return (${work})(connect(${JSON.stringify(options)}), ...${JSON.stringify(more)})`);

  await t.test("share a WebSocket, up to the broker's limit, and leave room for publishes", async () => {
    for (const [count, connections] of [[20, 1], [70, 2]]) {
      const outcome = await inPage(async (weir, count) => {
        const topics = Array.from({length: count}, (_, n) => `many-${count}/${n}`);
        const subscriptions = topics.map((topic) => weir.subscribe(topic, {from: "earliest"}));
        const firsts = Promise.all(subscriptions.map((events) => events.next()));
        await Promise.all(topics.map((topic, n) => weir.publish(topic, n)));
        const data = (await firsts).map(({value}) => value.data);
        await Promise.all(subscriptions.map((events) => events.return()));
        return [data, sockets.length, openSockets().length];
      }, count);
      assert.deepEqual(outcome, [Array.from({length: count}, (_, n) => n), connections, 0]);
    }
  });

  await t.test("that are not read get no more events, and hold up no other", async () => {
    const numbers = Array.from({length: 5_000}, (_, n) => n);
    await admin.publishAll("long", numbers.map((data) => ({data})));
    const {first, second, unread, connections} = await inPage(async (weir) => {
      const [slow, fast] = [1, 2].map(() => weir.subscribe("long", {from: "earliest", until: "latest"}));
      const {value} = await slow.next();
      const second = await all(fast);
      const unread = sockets[0].events - second.length;
      return {first: [value.data, ...await all(slow)], second, unread, connections: sockets.length};
    });
    assert.deepEqual([first, second, connections], [numbers, numbers, 1]);
    assert.ok(unread <= 600, `${unread} events were sent to a subscription that was not read`);
  });

  await t.test("keep their options, notices and errors", async () => {
    await admin.publishAll("keyed", ["a", "b", "a", "b"].map((key, data) => ({key, data})));
    await admin.request("PUT", "/v1/topics/short", {body: {retention: {count: 1}}});
    await admin.publishAll("short", [{data: "gone"}, {data: "gone"}]);
    await admin.publish("short", "kept");
    const firstOffset = async () => (await admin.request("GET", "/v1/topics/short")).body.first_offset;
    await waitUntil(async () => (await firstOffset()) === 2, "retention removes events");
    const read = (weir) => Promise.all([
      ["keyed", {from: 1, until: 2}], ["keyed", {from: -1}], ["keyed", {key: "b"}], [["keyed", "none/+"], {}],
      ["keyed", {from: new Date(0)}], ["none", {}], ["no topic", {}], ["keyed", {from: "after:eaaaaaaaa.1"}],
      ["short", {from: 0}], ["short", {from: 0, hears: true}],
    ].map(async ([topics, {hears, ...options}]) => {
      const seen = [];
      const onNotice = hears && (({kind, missing}) => kind === "gap" && seen.push(missing));
      try {
        for await (const {text} of weir.subscribe(topics, {from: "earliest", until: "latest", onNotice, ...options})) {
          seen.push(text);
        }
      } catch ({code, status, problem}) {
        seen.push(code, status, problem.cursor ?? null);
      }
      return seen;
    }));
    const overHttp = await read(admin);
    assert.deepEqual(overHttp.slice(0, 3), [["1", "2"], ["3"], ["1", "3"]]);
    assert.deepEqual(await inPage(read), overHttp);
  });

  await t.test("fail alone without a right, and resume with the next token", async () => {
    const tokens = [await createToken(admin, "old", ["sub:news"]), await createToken(admin, "new", ["sub:news"])];
    const seen = await inPage(async (admin, options, tokens) => {
      const token = ({rejected}) => (rejected && tokens.length > 1 && tokens.shift(), tokens[0]);
      const weir = connect({...options, token});
      const codeOf = (events) => events.next().then(() => "an event", ({code}) => code);
      const events = weir.subscribe("news", {from: "earliest"});
      await admin.publish("news", "before");
      const seen = [(await events.next()).value.data, await codeOf(weir.subscribe("secrets")), sockets.length];
      await admin.request("DELETE", "/v1/tokens/old");
      await admin.publish("news", "after");
      seen.push((await events.next()).value.data);
      await admin.request("DELETE", "/v1/tokens/new");
      seen.push(await codeOf(events), await codeOf(connect({...options, token: ""}).subscribe("news")));
      return seen;
    }, options, tokens);
    assert.deepEqual(seen, ["before", "forbidden", 1, "after", "unauthenticated", "unauthenticated"]);
  });

  await t.test("get a sign of life from a quiet broker", async () => {
    await inPage((_, options) => {
      window.quiet = connect({...options, silenceTimeout: 1_500}).subscribe("quiet");
      window.quiet.next();
    }, options);
    await waitUntil(() => page("return sockets.some(({probes}) => probes > 0)"), "the response to a probe");
    await page("return quiet.return()");
  });

  /** Returns the rows of a table in the page, and how many of its events came on a WebSocket. */
  const tableOf = (topic) => inPage(async (weir, topic) => {
    await weir.publishAll(topic, ["gone", "old", "old"].map((key, data) => ({key, data})));
    const table = weir.table(topic, {onChange: () => table.get(topic, "new") && table.close()});
    await table.ready();
    await weir.deleteKey(topic, "gone");
    await weir.publish(topic, 3, {key: "new"});
    await table.closed;
    return [[...table].map(({topic, key, data}) => [topic, key, data]), sockets[0]?.events ?? 0];
  }, topic);
  const rowsOf = (topic) => [[topic, "old", 2], [topic, "new", 3]];

  await t.test("fill a table of a wide name", async () => {
    assert.deepEqual(await tableOf(`socket/${kWideName}`), [rowsOf(`socket/${kWideName}`), 4]);
  });

  await t.test("use HTTP where WebSockets are not allowed", async () => {
    const outcome = await inPage(async (weir) => {
      const policy = {httpEquiv: "Content-Security-Policy", content: "connect-src http://127.0.0.1:*"};
      document.head.append(Object.assign(document.createElement("meta"), policy));
      return [await all(weir.subscribe("keyed", {from: "earliest", until: "latest"})), sockets[0]?.events ?? 0];
    });
    assert.deepEqual(outcome, [[0, 1, 2, 3], 0]);
  });

  await t.test("fill a table of a wide name over HTTP, too", async () => {
    assert.deepEqual(await tableOf(`http/${kWideName}`), [rowsOf(`http/${kWideName}`), 0]);
  });
});
