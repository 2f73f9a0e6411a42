// A program in TypeScript that uses the types; package_test.js compiles it.
import {connect, WeirError, type Published, type WeirEvent} from "weir-client";

interface Order {
  sku: string;
}

const weir = connect({servers: "localhost:7400", token: "weir_ops_secret"});

export async function main(signal: AbortSignal): Promise<void> {
  const published: Published = await weir.publish("orders/new", {sku: "A1"}, {id: "o-1", expect: 0, signal});
  await connect({servers: "localhost:7400", queueBytes: 2 ** 20}).ready();
  const next: number = published.offset + 1;
  for await (const event of weir.subscribe<Order>(["orders/**"], {from: next, onNotice: (notice) => {
    if (notice.kind === "gap" && "topic" in notice.missing) console.log(notice.missing.from);
  }})) {
    const sku: string = event.data.sku;
    console.log(sku, event.cursor);
  }
  const cursor: string = await weir.group("billing").seekTo(7);
  await weir.group("billing").setDeadLetters(5, "orders-dead");
  console.log(cursor);
  await weir.group("billing").run("orders/new", async (events: WeirEvent[], tx) => tx.publish("invoices", events.length));
  weir.subscribe("orders/new", {from: new Date()});
  await weir.publish("a", 1, {id: 0, headers: new Map([["a", "b"]])});
  await weir.publish("a", 1, {headers: new Headers()});
  connect({servers: "localhost:7400", token: async ({rejected}) => (rejected ? "new" : "old")});
  // @ts-expect-error: an event needs data
  await weir.publishAll("orders/new", [{id: "o-2"}]);
  try {
    await weir.batch({publish: [{topic: "a", data: null}], expect: {a: 1}});
  } catch (error) {
    if (error instanceof WeirError && error.safeToRetry) console.log(error.code, error.problem.next);
  }
}
