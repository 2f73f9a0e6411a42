// Lets client_behaviour_test.py use the JavaScript client. driver_in_python.py lists the commands.

import {readFile} from "node:fs/promises";
import {createInterface} from "node:readline";

import {WeirError, connect} from "../../clients/js/weir.js";

function dataOf({text, bytes, json, unfit, times = 1}) {
  if (unfit) return {order: {tags: [0, {set: new Set([1]), nan: NaN}[unfit]]}};
  if (bytes === undefined) return json ?? text.repeat(times);
  const once = Buffer.from(bytes, "base64");
  return Buffer.alloc(once.length * times, once);
}

function eventOf(event) {
  const {id, key, headers, text, content_type: contentType = text === undefined ? undefined : "text/plain"} = event;
  const {last, replace, ttl_ms: ttl, delay_ms: delay} = event;
  return {data: dataOf(event), id, key, headers, contentType, last, replace, ttl, delay};
}

let weir;
let timeout;
let subscription;
let callbacks;

const commands = {
  connect({server, timeout_ms: deadline, token, token_file: tokenFile, token_callback: file, ...renewal}) {
    const {token_retry_ms: tokenRetry, failing_calls: failing = 0} = renewal;
    subscription?.control.abort();
    timeout = deadline;
    callbacks = 0;
    const callback = () => {
      if (++callbacks <= failing) throw new Error("the login service is down");
      return readFile(file, "utf8");
    };
    weir = connect({servers: server, deadline, tokenFile, token: file ? callback : token, tokenRetry});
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

  async cancel({topic, id}) {
    return {cancelled: await weir.cancel(topic, id)};
  },

  async get_key({topic, key}) {
    return {bytes: btoa((await weir.getKey(topic, key))?.text ?? "")};
  },

  async get({path}) {
    const {body} = await weir.request("GET", path);
    return {lines: typeof body === "string" ? body.trimEnd().split("\n").length : 1};
  },

  async read({topic, until}) {
    const [control, texts] = [new AbortController(), []];
    const onNotice = ({kind}) => {
      if (kind === "gap") texts.push("gap");
      if (kind === "caught-up" && until === undefined) control.abort();
    };
    const options = {from: "earliest", until, onNotice, signal: control.signal};
    for await (const {text} of weir.subscribe(topic, options)) texts.push(text);
    return {texts};
  },

  async state({topic}) {
    const table = weir.table(topic);
    await table.ready();
    table.close();
    return {texts: Array.from(table, ({text}) => text)};
  },

  subscribe({topic, from = "earliest"}) {
    const control = new AbortController();
    const heard = new TransformStream({}, {}, {highWaterMark: Infinity});
    const writer = heard.writable.getWriter();
    const onNotice = ({kind, detail, cause}) => {
      if (kind === "removed") writer.write({removed: cause});
      if (kind === "gap") writer.write({gap: detail});
      if (kind === "resumed") writer.write({resumed: true});
    };
    const events = weir.subscribe(topic, {from, onNotice, signal: control.signal});
    const read = async () => {
      for await (const event of events) {
        const {text, data, trace, offset, last = false, ttl, batch} = event;
        const marks = {last, ttl_ms: ttl, batch: batch && [batch.index, batch.size]};
        const bytes = Buffer.from(text ?? data).toString("base64");
        writer.write({bytes, trace: Object.entries(trace), offset, ...marks});
      }
      writer.write({finished: true});
    };
    read().catch((error) => writer.write(failure(error)));
    subscription = {control, events, reader: heard.readable.getReader()};
  },

  async subscribed() {
    await subscription.events.subscribed();
  },

  async next() {
    return (await subscription.reader.read()).value;
  },

  async work({topic}) {
    const control = new AbortController();
    const [handled, gaps] = [[], []];
    const handler = (events) => {
      for (const {data} of events) {
        handled.push(data);
        if (data.startsWith("stop")) control.abort();
        if (data === "fail" || data === "stop and give up") throw new Error("it fails as it was told");
      }
    };
    const onError = (error) => error.code === "gap" && gaps.push(error.detail);
    await weir.group(topic).run(topic, handler, {max: 1, delay: 10, signal: control.signal, onError});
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
