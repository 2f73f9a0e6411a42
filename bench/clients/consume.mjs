// Runs workers with empty handlers on a backlog, through weir's JavaScript client or through npm's `nats`.
// Prints {"events":…,"seconds":…,"cpu_seconds":…} for the time after the warm-up, which ends early with the backlog.
//
//   node consume.mjs --client clients/js --servers http://127.0.0.1:7400 --group g --backlog 100000 --workers 16
//   node consume.mjs --nats node_modules/nats --servers 127.0.0.1:4222 --group g --backlog 100000 --workers 16
//
// --order key makes the group ordered. --loops is for a client without `concurrency`. With --nats, the stream is first
// filled up to the backlog, with events of --payload bytes.

import {createRequire} from "node:module";
import {resolve} from "node:path";
import {setTimeout as pause} from "node:timers/promises";
import {pathToFileURL} from "node:url";
import {parseArgs} from "node:util";

const [kTopic, kStream] = ["bench", "BENCH"];
// What weir's clients claim by default.
const kBatch = 10;
const kFillAtOnce = 1_000;

const names = ["client", "nats", "servers", "group", "order", "backlog", "payload", "workers", "seconds", "warm-up"];
const options = Object.fromEntries(names.map((name) => [name, {type: "string"}]));
const {values} = parseArgs({options: {...options, loops: {type: "boolean"}}});
const [backlog, workers, payload] = [values.backlog, values.workers ?? 1, values.payload ?? 128].map(Number);
const [seconds, warmUp] = [values.seconds ?? 5, values["warm-up"] ?? 1].map(Number);
const {group, order} = values;
if (!values.client === !values.nats || !values.servers || !group || !(backlog > 0 && workers > 0 && seconds > 0)) {
  console.error("usage: consume.mjs --client DIR | --nats DIR --servers A,B --group NAME --backlog N [--workers N]");
  process.exit(2);
}
const servers = values.servers.split(",");

/** @param {unknown} error */
function fail(error) {
  console.error(error);
  process.exit(1);
}

/** @typedef {(offset: number) => void} Handle */

/** @param {string} directory @param {Handle} handle */
async function throughWeir(directory, handle) {
  const {connect} = await import(pathToFileURL(resolve(directory, "weir.js")).href);
  const weir = connect({servers});
  const handler = async (/** @type {{offset: number}[]} */ events) => events.forEach(({offset}) => handle(offset));
  const run = (/** @type {object} */ more) => weir.group(group).run(kTopic, handler, {onError: fail, ...more});
  const runs = values.loops ? Array.from({length: workers}, () => run({})) : [run({concurrency: workers, order})];
  Promise.all(runs).catch(fail);
}

/** @param {string} directory @param {Handle} handle */
async function throughNats(directory, handle) {
  const {connect, AckPolicy} = createRequire(import.meta.url)(resolve(directory));
  const connection = await connect({servers, noRandomize: true});
  const [stream, manager] = [connection.jetstream({timeout: 60_000}), await connection.jetstreamManager()];
  const body = Buffer.from(JSON.stringify("x".repeat(payload - 2)));
  let missing = backlog - (await manager.streams.info(kStream)).state.messages;
  const fill = async () => {
    while (missing-- > 0) await stream.publish(kTopic, body);
  };
  await Promise.all(Array.from({length: kFillAtOnce}, fill));
  await manager.consumers.add(kStream, {durable_name: group, ack_policy: AckPolicy.Explicit});
  const work = async () => {
    const consumer = await stream.consumers.get(kStream, group);
    for (;;) {
      for await (const message of await consumer.fetch({max_messages: kBatch})) {
        handle(message.seq);
        message.ack();
      }
    }
  };
  Promise.all(Array.from({length: workers}, work)).catch(fail);
}

const seen = new Set();
let [onFirst, onLast] = [() => {}, () => {}];
const first = new Promise((resolved) => (onFirst = resolved));
const last = new Promise((resolved) => (onLast = resolved));

/** @type {Handle} */
function handle(offset) {
  if (seen.has(offset)) fail(`event ${offset} was delivered twice`);
  seen.add(offset);
  if (seen.size === 1) onFirst();
  if (seen.size === backlog) onLast();
}

await (values.client ? throughWeir(values.client, handle) : throughNats(values.nats, handle));
await first;
if (warmUp > 0) await pause(warmUp * 1_000);
const [began, before, skipped] = [performance.now(), process.cpuUsage(), seen.size];
await Promise.race([pause(seconds * 1_000), last]);
const {user, system} = process.cpuUsage(before);
const run = {events: seen.size - skipped, seconds: (performance.now() - began) / 1e3, cpu_seconds: (user + system) / 1e6};
// The workers would keep the process alive.
process.stdout.write(`${JSON.stringify(run)}\n`, () => process.exit());
