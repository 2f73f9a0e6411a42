// Traces under npm's OpenTelemetry SDK, with its automatic instrumentation of node:http and fetch().

import assert from "node:assert/strict";
import {execFile} from "node:child_process";
import {createServer} from "node:http";
import {createRequire, syncBuiltinESMExports} from "node:module";
import {join} from "node:path";
import {test} from "node:test";
import {promisify} from "node:util";

import {all, startCluster, temporaryFolder} from "./cluster.js";
import {needs} from "./skips.js";

// Later instrumentations need an API that no release of the SDK takes.
const kPackages = ["api@1.9", "sdk-trace-node@2", "instrumentation-http@0.223", "instrumentation-undici@0.33"];
const kCalls = 200;

const traceIdOf = ({trace}) => trace.traceparent?.split("-")[1];
const idOf = (n) => String(n + 1).padStart(32, "0");

/** Returns OpenTelemetry's API, and the exporter that has the spans. */
async function startSdk() {
  const cwd = temporaryFolder();
  const packages = kPackages.map((name) => `@opentelemetry/${name}`);
  await promisify(execFile)("npm", ["install", "--no-audit", "--no-fund", "--ignore-scripts", ...packages], {cwd});
  const require = createRequire(join(cwd, "program.js"));
  const {InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor} = require("@opentelemetry/sdk-trace-node");
  const exporter = new InMemorySpanExporter();
  new NodeTracerProvider({spanProcessors: [new SimpleSpanProcessor(exporter)]}).register();
  new (require("@opentelemetry/instrumentation-http").HttpInstrumentation)();
  new (require("@opentelemetry/instrumentation-undici").UndiciInstrumentation)();
  require("node:http");
  syncBuiltinESMExports();
  return {api: require("@opentelemetry/api"), exporter};
}

/** A service gets `kCalls` requests, each in a trace of its own, and handles them at the same time. */
async function serveAll({api: {context, propagation, ROOT_CONTEXT}}, handle) {
  let [arrived, release] = [0, undefined];
  const allArrived = new Promise((resolve) => release = resolve);
  const service = createServer(async ({url}, response) => {
    if (++arrived === kCalls) release();
    await allArrived;
    await handle(Number(url.slice(1))).catch(() => response.statusCode = 500);
    response.end();
  });
  await new Promise((resolve) => service.listen(0, "127.0.0.1", resolve));
  const statuses = await Promise.all(Array.from({length: kCalls}, async (_, n) => {
    const traceparent = `00-${idOf(n)}-${"1".repeat(16)}-01`;
    const caller = propagation.extract(ROOT_CONTEXT, {traceparent, tracestate: `n=${n}`});
    return (await context.with(caller, () => fetch(`http://127.0.0.1:${service.address().port}/${n}`))).status;
  }));
  service.close();
  service.closeAllConnections();
  assert.deepEqual(new Set(statuses), new Set([200]));
}

function assertOwnTraces(events) {
  assert.equal(new Set(events.map(({data}) => data)).size, kCalls);
  assert.deepEqual(events.map((event) => [traceIdOf(event), event.trace.tracestate]),
      events.map(({data}) => [idOf(data), `n=${data}`]));
}

test("under OpenTelemetry", needs("npm"), async (t) => {
  const [cluster, sdk] = await Promise.all([startCluster(t, {nodes: 1}), startSdk()]);
  const {context, propagation, trace} = sdk.api;
  const tracer = trace.getTracer("test");
  const weir = cluster.connect();

  for (const [topic, client] of [["by-http", weir], ["by-fetch", cluster.connect({fetch})]]) {
    await t.test(`concurrent publishes ${topic} keep their callers' traces`, async () => {
      await serveAll(sdk, (n) => client.publish(topic, n));
      const events = await all(weir, topic);
      assertOwnTraces(events);
      assert.ok(new Set(events.map(({time}) => time)).size < kCalls / 4, "they shared requests");
    });

    await t.test(`a call ${topic} without a span does not get that of another`, async () => {
      const traced = tracer.startActiveSpan("caller", () => client.publish(`${topic}/mixed`, "traced"));
      await Promise.all([traced, client.publish(`${topic}/mixed`, "shares"),
        client.publishAll(`${topic}/mixed`, [{data: "follows"}])]);
      const events = await all(weir, `${topic}/mixed`);
      assert.deepEqual(events.map((event) => Boolean(traceIdOf(event))), [true, false, false]);
    });
  }

  await t.test("a worker's results continue the traces of their inputs", async () => {
    const stop = new AbortController();
    let left = kCalls;
    await weir.group("workers").run("by-http", (events, tx) => {
      for (const event of events) {
        tx.publish("by-header", event.data, {headers: event.trace});
        tracer.startActiveSpan("work", {}, propagation.extract(context.active(), event.trace), (span) => {
          tx.publish("by-span", event.data);
          span.end();
        });
        tx.publish("untraced", event.data);
        if (--left === 0) stop.abort();
      }
    }, {concurrency: 4, signal: stop.signal});
    assertOwnTraces(await all(weir, "by-header"));
    const results = await all(weir, "by-span");
    assertOwnTraces(results);
    assert.deepEqual(new Set((await all(weir, "untraced")).map(traceIdOf)), new Set([undefined]));

    // Each result hangs below the worker's span, and that below the service's span which published the input.
    const spans = new Map(sdk.exporter.getFinishedSpans().map((span) => [span.spanContext().spanId, span]));
    for (const result of results) {
      const work = spans.get(result.trace.traceparent.split("-")[2]);
      const served = spans.get(work.parentSpanContext.spanId);
      assert.deepEqual([work.name, served.kind, served.spanContext().traceId],
          ["work", sdk.api.SpanKind.SERVER, idOf(result.data)]);
    }
  });
});
