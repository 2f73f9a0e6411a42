// Publishes JSON events of about 200 bytes with random ids, through weir's JavaScript client or through npm's `nats`.
// Prints {"events":…,"seconds":…,"cpu_seconds":…} for the time after the warm-up.
//
//   node publish.mjs --client clients/js --servers http://127.0.0.1:7400 --at-once 64 --seconds 5
//   node publish.mjs --nats node_modules/nats --servers 127.0.0.1:4222 --at-once 64 --seconds 5

import {randomUUID} from "node:crypto";
import {createRequire} from "node:module";
import {resolve} from "node:path";
import {pathToFileURL} from "node:url";
import {parseArgs} from "node:util";

const kTopic = "bench";
const kStates = ["created", "paid", "packed", "shipped", "returned"];
const kWords = ["gift", "express", "fragile", "leave", "at", "the", "door", "call", "before", "noon", "upstairs"];

/** @typedef {(data: object, id: string) => Promise<{duplicate: boolean}>} Publish */

/** @param {number} end */
const below = (end) => Math.floor(Math.random() * end);
const item = () => ({sku: `A${below(1e5)}`, n: 1 + below(9), price: below(1e4) / 100});

function order() {
  return {
    order: below(1e9),
    customer: `c-${below(1e6)}`,
    state: kStates[below(kStates.length)],
    at: Date.now(),
    items: Array.from({length: 1 + below(3)}, item),
    note: Array.from({length: 3 + below(6)}, () => kWords[below(kWords.length)]).join(" "),
  };
}

/** @param {string} directory @param {string[]} servers @returns {Promise<Publish>} */
async function throughWeir(directory, servers) {
  const {connect} = await import(pathToFileURL(resolve(directory, "weir.js")).href);
  const weir = connect({servers});
  return (data, id) => weir.publish(kTopic, data, {id});
}

/** @param {string} directory @param {string[]} servers @returns {Promise<Publish>} */
async function throughNats(directory, servers) {
  const {connect, JSONCodec} = createRequire(import.meta.url)(resolve(directory));
  const stream = (await connect({servers, noRandomize: true})).jetstream();
  const codec = JSONCodec();
  return (data, id) => stream.publish(kTopic, codec.encode(data), {msgID: id});
}

/**
 * Keeps `atOnce` publishes in flight for that time, and waits for the last.
 * @param {Publish} publish @param {number} atOnce @param {number} seconds
 */
async function measure(publish, atOnce, seconds) {
  const [began, before] = [performance.now(), process.cpuUsage()];
  let events = 0;
  const caller = async () => {
    while (performance.now() - began < seconds * 1_000) {
      if ((await publish(order(), randomUUID())).duplicate) throw new Error("a new event was taken for a duplicate");
      events++;
    }
  };
  await Promise.all(Array.from({length: atOnce}, caller));
  const {user, system} = process.cpuUsage(before);
  return {events, seconds: (performance.now() - began) / 1_000, cpu_seconds: (user + system) / 1e6};
}

const names = ["client", "nats", "servers", "at-once", "seconds", "warm-up"];
const {values} = parseArgs({options: Object.fromEntries(names.map((name) => [name, {type: "string"}]))});
const [atOnce, seconds, warmUp] = [values["at-once"] ?? 1, values.seconds ?? 5, values["warm-up"] ?? 1].map(Number);
if (!values.client === !values.nats || !values.servers || !(atOnce >= 1 && seconds > 0 && warmUp >= 0)) {
  console.error("usage: publish.mjs --client DIR | --nats DIR --servers A,B [--at-once N] [--seconds S] [--warm-up S]");
  process.exit(2);
}
const servers = values.servers.split(",");
const publish = await (values.client ? throughWeir(values.client, servers) : throughNats(values.nats, servers));
await measure(publish, atOnce, warmUp);
// The connection of `nats` would keep the process alive.
process.stdout.write(`${JSON.stringify(await measure(publish, atOnce, seconds))}\n`, () => process.exit());
