// Three real brokers: a leader dies under load, and nothing is lost or doubled.

import assert from "node:assert/strict";
import {test} from "node:test";

import {all, startCluster, waitUntil} from "./cluster.js";

const numbersTo = (count) => Array.from({length: count}, (_, n) => n);
const inOrder = (numbers) => numbers.toSorted((a, b) => a - b);

test("a cluster whose leader dies", async (t) => {
  const cluster = await startCluster(t);
  const weir = cluster.connect({servers: cluster.servers[0]});

  await t.test("a client reads every acknowledged write on every member", async () => {
    await waitUntil(cluster.isWhole, "every broker is ready");
    for (const server of cluster.servers) {
      const own = cluster.connect({servers: server, learnMembers: false, transport: "websocket"});
      for (const n of numbersTo(20)) {
        await (n % 2 ? own : weir).publish("own", n, {key: server});
        const table = own.table("own");
        const [event] = await Promise.all([own.getKey("own", server), table.ready()]);
        table.close();
        assert.deepEqual([event?.data, table.get("own", server)?.data], [n, n]);
      }
    }
  });

  await t.test("subscribers get every event once and in order", async () => {
    let isOver = false;
    let published = 0;
    const publisher = async (topic) => {
      while (!isOver) await weir.publish(topic, published++);
    };
    const publishers = ["load/a", "load/b", "load/c"].map(publisher);
    const [heard, heardByHttp] = [[], []];
    const notices = [];
    const control = new AbortController();
    const listen = async (client, events) => {
      const options = {from: "earliest", signal: control.signal, onNotice: ({kind}) => notices.push(kind)};
      for await (const event of client.subscribe("load/**", options)) events.push(event);
    };
    const listening = Promise.all([listen(weir, heard), listen(cluster.connect({transport: "http"}), heardByHttp)]);

    await waitUntil(() => heard.length > 50, "50 events before");
    await cluster.killLeader();
    const before = published;
    await waitUntil(() => heard.length > before + 50, "50 events after");
    isOver = true;
    await Promise.all(publishers);
    const fewest = () => Math.min(heard.length, heardByHttp.length);
    await waitUntil(() => fewest() >= published, () => `${published} events, heard ${fewest()}`);
    control.abort();
    await listening;

    assert.deepEqual(inOrder(heard.map(({data}) => data)), numbersTo(published));
    assert.deepEqual(heardByHttp, heard);
    const positions = heard.map(({position}) => position);
    assert.deepEqual(positions, inOrder(positions));
    assert.equal((await all(weir, "load/**")).length, published);
    assert.ok(!notices.includes("gap"));
  });

  await t.test("a group has one result for each event", async () => {
    const kOrders = 300;
    await weir.publishAll("orders/new", numbersTo(kOrders).map((data) => ({data})));
    const control = new AbortController();
    let handled = 0;
    const options = {max: 5, lease: 2_000, signal: control.signal, onError: () => {}};
    const worker = () => weir.group("billing").run("orders/new", (events, tx) => {
      handled += events.length;
      for (const {data} of events) tx.publish("invoices", data);
    }, options);
    const workers = [worker(), worker()];
    await waitUntil(() => handled > 20, "the first orders");
    await cluster.killLeader();
    const lag = async () => (await weir.request("GET", "/v1/groups/billing")).body.lag;
    await waitUntil(async () => (await lag()) === 0, async () => `${await lag()} orders are left`);
    control.abort();
    await Promise.all(workers);
    assert.deepEqual(inOrder((await all(weir, "invoices")).map(({data}) => data)), numbersTo(kOrders));
  });
});
