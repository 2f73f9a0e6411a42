// A worker of the order pipeline (docs/guides/workers.md). It uses only topics below pipeline/.
// Usage: node docs/examples/pipeline/worker.mjs [SERVERS]
import {connect} from "../../../clients/js/weir.js";

const weir = connect({servers: process.argv[2] ?? "localhost:7400"});

// What `tx` publishes is stored atomically with the commit. If this throws, the events are redelivered.
async function handle(events, tx) {
  const restocked = await weir.read("pipeline/stock", {consistency: "linear"});
  const stock = ["book", ...restocked.events.map(({data}) => data)];
  for (const {key, data} of events) {
    if (!stock.includes(data.item)) throw new Error(`${data.item} is out of stock`);
    if (data.step === "paid") await weir.cancel("pipeline/reminders", key);
    tx.publish("pipeline/done", `${key} ${data.step}`, {key});
  }
}

console.log("Processing pipeline/orders. Ctrl-C ends the worker.");
await weir.group("pipeline").run("pipeline/orders", handle, {order: "key", concurrency: 4, delay: 200});
