// Lets client_behaviour_test.py use the JavaScript client. driver_in_python.py lists the commands. With the
// argument `other`, calls and subscriptions go through fetch().

import {readFile} from "node:fs/promises";
import {createInterface} from "node:readline";

import {WeirError, connect} from "../../clients/js/weir.js";

const kOwnFetch = process.argv[2] === "other" ? fetch : undefined;

function dataOf({text, bytes, json, unfit, times = 1}) {
  if (unfit) return {order: {tags: [0, {set: new Set([1]), nan: NaN}[unfit]]}};
  if (bytes === undefined) return json ?? text?.repeat(times);
  const once = Buffer.from(bytes, "base64");
  return Buffer.alloc(once.length * times, once);
}

const bytesOfKey = ({key_bytes: base64}) => base64 && Buffer.from(base64, "base64");
const keyOf = (command) => bytesOfKey(command) ?? command.key ?? command.keys;
const filterOf = (command) => ({key: keyOf(command), source: command.sources, headers: command.headers});

function eventOf(event) {
  const {id, key, headers, text, content_type: contentType = text === undefined ? undefined : "text/plain"} = event;
  const {source, last, replace, tombstone, ttl_ms: ttl, delay_ms: delay} = event;
  const keyBytes = bytesOfKey(event);
  return {data: dataOf(event), id, source, key, keyBytes, headers, contentType, last, replace, tombstone, ttl, delay};
}

function summaryOf(events) {
  const texts = events.map(({tombstone, key = "", text}) => (tombstone ? `deleted ${key}` : text));
  const all = (name) => events.map((event) => event[name]);
  return {texts, offsets: all("offset"), cursors: all("cursor"), partitions: all("partition")};
}

/** What a callback has reported, for commands that wait for it. */
function queue() {
  const {writable, readable} = new TransformStream({}, {}, {highWaterMark: Infinity});
  const [writer, reader] = [writable.getWriter(), readable.getReader()];
  return {put: (item) => void writer.write(item), take: async () => (await reader.read()).value};
}

let weir;
let group;
let claims;
let watched;
let timeout;
let subscription;
let callbacks;

const commands = {
  connect({server, group: name = "g", timeout_ms: deadline, token, token_file: tokenFile, ...more}) {
    const {token_callback: file, token_retry_ms: tokenRetry, failing_calls: failing = 0, http_only: isHttpOnly} = more;
    subscription?.control.abort();
    watched?.table.close();
    timeout = deadline;
    callbacks = 0;
    const callback = () => {
      if (++callbacks <= failing) throw new Error("the login service is down");
      return readFile(file, "utf8");
    };
    const transports = {fetch: kOwnFetch, transport: isHttpOnly ? "http" : "auto"};
    weir = connect({servers: server, deadline, tokenFile, token: file ? callback : token, tokenRetry, ...transports});
    [group, claims] = [weir.group(name), []];
  },

  callbacks() {
    return {count: callbacks};
  },

  async close() {
    await weir.close();
  },

  async publish(command) {
    const {data, ...options} = eventOf(command);
    const {id, duplicate} = await weir.publish(command.topic, data, options);
    return {id, duplicate};
  },

  async publish_all({topic, events, times = 1}) {
    const {results} = await weir.publishAll(topic, Array(times).fill(events.map(eventOf)).flat());
    return {count: results.length};
  },

  async publish_changing({topic, count}) {
    function* events(data = []) {
      while (data.push(data.length) <= count) yield {data};
    }
    await weir.publishAll(topic, events());
  },

  async publish_many({topic, count, expect, computes_deadlines: deadlines = 0}) {
    const calls = [];
    for (let n = 0; n < count; n++) {
      if (deadlines) {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, deadlines * timeout / count);
        await weir.ready();
      }
      calls.push(weir.publish(expect === undefined ? topic : `${topic}/${n}`, n, {expect}));
      calls.at(-1).catch(() => {});
    }
    return {count: (await Promise.all(calls)).length};
  },

  async empty_batch({topic, expect}) {
    const {results} = await weir.batch({publish: [], expect: expect === undefined ? undefined : {[topic]: expect}});
    return {count: results.length};
  },

  async publish_expecting({next, partition, ...command}) {
    const {data, ...options} = eventOf(command);
    await weir.publish(command.topic, data, {...options, expect: {next, partition}});
  },

  async copy({topic, to}) {
    await weir.publishAll(to, (await weir.read(topic)).events.map((event) => ({...event, last: false})));
  },

  async together({topic, calls}) {
    await Promise.all(calls.map((call) => commands[call.do]({...call, topic})));
  },

  async find_id({topic, id}) {
    return (await weir.findId(topic, id)) ?? {absent: true};
  },

  async claim_id({topic, id, owner, lease_ms: lease}) {
    return {own: (await weir.claimId(topic, id, {owner, lease})).isOwn};
  },

  release_id: ({topic, id, owner}) => weir.releaseId(topic, id, owner),

  async cancel({topic, id}) {
    return {cancelled: await weir.cancel(topic, id)};
  },

  async get_key({topic, linear, stale, ...named}) {
    const event = await weir.getKey(topic, keyOf(named), {consistency: (linear && "linear") ?? (stale && "stale")});
    if (!event) return {absent: true};
    const bytes = Buffer.from(event.text ?? event.data).toString("base64");
    return {bytes, topic: event.topic, offset: event.offset, stale: event.isStale ?? false};
  },

  delete_key: ({topic, id, ...named}) => weir.deleteKey(topic, keyOf(named), {id}),

  async remove({topic, offset, partition, dry_run: dryRun, keep_current: keepCurrent, ...filter}) {
    const options = {offset, partition, ...filterOf(filter), dryRun, keepCurrent, report: true};
    const {removed: count, copies, current} = await weir.removeEvents(topic, options);
    return {count, copies, current: current.map(({key}) => key)};
  },

  async get({path}) {
    const {body} = await weir.request("GET", path);
    return {lines: typeof body === "string" ? body.trimEnd().split("\n").length : 1};
  },

  async read({topic, from = "earliest", until, as_page: isPage, max_bytes: maxBytes, wait_ms: wait, stale, ...filter}) {
    const shared = {from, until, partition: filter.partition, consistency: stale && "stale", ...filterOf(filter)};
    if (isPage) {
      const {events, isStale = false} = await weir.read(topic, {...shared, maxBytes, wait});
      return {...summaryOf(events), stale: isStale};
    }
    const [control, events] = [new AbortController(), []];
    const onNotice = ({kind, detail}) => {
      if (kind === "gap") throw new WeirError("gap", detail);
      if (kind === "caught-up" && until === undefined) control.abort();
    };
    const options = {...shared, onNotice, signal: control.signal};
    for await (const event of weir.subscribe(topic, options)) events.push(event);
    return summaryOf(events);
  },

  async table({topic}) {
    const [changes, live] = [queue(), queue()];
    const textsOf = ({key, previous, event}) => [key, previous?.text ?? "none", event?.text ?? "none"];
    const table = weir.table(topic, {onChange: (some) => changes.put(some.map(textsOf)), onLive: live.put});
    watched = {table, changes, live};
    await table.ready();
  },

  changes: async () => ({changes: await watched.changes.take()}),
  live: async () => ({live: await watched.live.take()}),
  row: ({topic, key}) => ({text: watched.table.get(topic, key)?.text ?? "none"}),

  rows() {
    return {rows: Array.from(watched.table, ({key = "", text}) => `${key}=${text}`).sort(), live: watched.table.isLive};
  },

  close_table() {
    watched.table.close();
    return watched.table.closed;
  },

  async state({topic}) {
    const table = weir.table(topic);
    await table.ready();
    table.close();
    return {texts: Array.from(table, ({text}) => text)};
  },

  subscribe({topic, from = "earliest", removals}) {
    const control = new AbortController();
    const heard = queue();
    const onNotice = ({kind, detail, cause, offsets}) => {
      if (kind === "retracted") heard.put({retracted: offsets});
      if (kind === "removed") heard.put({removed: cause});
      if (kind === "gap") heard.put({gap: detail});
      if (kind === "resumed") heard.put({resumed: true});
    };
    const events = weir.subscribe(topic, {from, removals, onNotice, signal: control.signal});
    const read = async () => {
      for await (const event of events) {
        const {text, data, trace, offset, last = false, ttl, batch} = event;
        const marks = {last, ttl_ms: ttl, batch: batch && [batch.index, batch.size]};
        const bytes = Buffer.from(text ?? data).toString("base64");
        heard.put({bytes, trace: Object.entries(trace), offset, ...marks});
      }
      heard.put({finished: true});
    };
    read().catch((error) => heard.put(failure(error)));
    subscription = {control, events, heard};
  },

  async subscribed() {
    await subscription.events.subscribed();
  },

  next: () => subscription.heard.take(),
  create_group: ({topic, from, order}) => group.create(topic, {from, order}),
  set_topics: (command) => group.setTopics(command.topics, {"skip": command.skip}),
  remove_group: () => group.remove(),
  set_order: ({order = null, lanes}) => group.setOrder(order, {lanes}),
  set_dead_letters: ({deliveries, to}) => group.setDeadLetters(deliveries, to),
  async seek({to, offset, of, partition}) {
    return {cursor: await (to ? group.seek(to) : group.seekTo(offset, of, {partition}))};
  },

  info: () => group.info(),

  async replay({from, until, of: topic, key, reason, dry_run: dryRun}) {
    const {matched, replayed, duplicates} = await group.replay({from, until, topic, key, reason, dryRun});
    return {totals: [matched, replayed, duplicates]};
  },

  async claim({topic, max, max_bytes: maxBytes, lease_ms: lease = 3_600_000, wait_ms: wait, order, lanes}) {
    const claim = await group.claim(topic, {max, maxBytes, lease, wait, order, lanes});
    if (claim) claims.push(claim);
    return {...summaryOf(claim?.events ?? []), deliveries: claim?.deliveries};
  },

  async commit({claim = -1, through, results: topic, text}) {
    const held = claims.at(claim);
    await held.commit(text ? [{topic, ...eventOf({text})}] : [], {through: held.events[through]?.cursor});
  },

  nack: ({claim = -1, delay_ms: delay, reason, uncounted}) => claims.at(claim).nack({delay, reason, count: !uncounted}),
  renew: ({claim = -1}) => claims.at(claim).renew(3_600_000),

  async work({topic, max = 1, results}) {
    const control = new AbortController();
    const [handled, gaps] = [[], []];
    const handler = (events, tx) => {
      for (const {data} of events) {
        handled.push(data);
        if (data.startsWith("stop")) control.abort();
        if (data === "fail" || data === "stop and give up") throw new Error("it fails as it was told");
        if (results) tx.publish(results, data, {contentType: "text/plain"});
      }
    };
    const onError = (error) => error.code === "gap" && gaps.push(error.detail);
    await group.run(topic, handler, {max, delay: 10, signal: control.signal, onError});
    return {handled, gaps};
  },
};

function failure(error) {
  if (!(error instanceof WeirError)) throw error;
  return {error: error.code, status: error.status, reason: error.problem.reason, detail: error.detail};
}

for await (const line of createInterface({input: process.stdin})) {
  const command = JSON.parse(line);
  try {
    console.log(JSON.stringify((await commands[command.do](command)) ?? {}));
  } catch (error) {
    console.log(JSON.stringify(failure(error)));
  }
}
