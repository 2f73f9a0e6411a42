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
  const reminder = await weir.publish("reminders", 1, {id: "r-1", delay: 60_000});
  console.log(reminder.state === "scheduled" ? reminder.deliverAt : reminder.offset, await weir.cancel("reminders", 1));
  // @ts-expect-error: a delayed event may have no offset
  console.log((await weir.batch({publish: [{topic: "a", data: 1, deliverAt: new Date()}]})).results[0].offset);
  console.log((await weir.publishAll("a", [{data: 1}])).results[0].offset + 1);
  const group = weir.group("billing");
  await group.run("a", (_, tx) => tx.signal.throwIfAborted(), {order: "key", lanes: 64, concurrency: 16});
  const following = (await (await group.claim("a"))?.commit([], {next: 10}))?.next;
  console.log(following?.events, (await group.info()).oldest_waiting?.[0].reason, (await group.replay()).replayed);
  const table = weir.table<Order>("orders/*", {onChange: ([change]) => console.log(change.event?.data.sku), signal});
  await table.ready();
  console.log([...table][0].tombstone, table.get("orders/new", 1)?.data.sku, table.isLive, await table.closed);
  console.log((await weir.getKey<Order>("a", "k"))?.data.sku, (await weir.deleteKey("a", "k")).offset + 1);
  console.log((await weir.publishAll("a", [{data: 1, key: "k", ttl: 30_000}, {data: 2}], {last: true})).stored);
  await weir.publish("a", 1, {key: "k", delay: 500, replace: true});
  const {events: [first], isClosed} = await weir.read("a");
  console.log(isClosed, first.last, first.ttl, first.batch?.index, await group.resolveWaiting(first.cursor, "skip"));
  weir.subscribe("a", {onNotice: (notice) => notice.kind === "removed" && console.log(notice.topic, notice.cause)});
  const phone = connect({servers: "https://a.example/weir", transport: "websocket", tokenRetry: 5_000,
    token: ({expiring}) => String(expiring)});
  phone.onState((state) => console.log(state === "signed-out", phone.state))();
  await phone.subscribe("a").subscribed();
  const hold = await phone.hold("online", {typing: false}, {key: "ann/1", ttl: 10_000, onLost: ({code}) => code});
  // @ts-expect-error: the data keeps its type
  await hold.update("away").then(() => hold.release());
  await phone.close();
  const filter = {key: ["a", 7], headers: {status: ["failed"], region: "eu"}} as const;
  console.log(await weir.read("a", filter), weir.subscribe("a", filter), (await weir.removeEvents("a", {key: 7})) + 1);
  console.log((await weir.removeEvents("a/*", {key: ["a", new Uint8Array(1)], source: "ann", report: true})).copies);
  // @ts-expect-error: only a report has copies
  console.log((await weir.removeEvents("a", {key: "a"})).copies);
  // @ts-expect-error: times are milliseconds
  await weir.publish("a", 1, {key: "k", ttl: "30s"});
  // @ts-expect-error: an event needs data
  await weir.publishAll("orders/new", [{id: "o-2"}]);
  try {
    await weir.batch({publish: [{topic: "a", data: null}], expect: {a: 1}});
  } catch (error) {
    if (error instanceof WeirError && error.safeToRetry) console.log(error.code, error.problem.next);
  }
}
