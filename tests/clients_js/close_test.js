// The beginning and the end of a client, with a real broker: subscribed(), close() and the options of connect().

import assert from "node:assert/strict";
import {test} from "node:test";

import {connect} from "../../clients/js/weir.js";
import {all, startCluster, waitUntil} from "./cluster.js";
import {startLink} from "./link.js";

test("a client", async (t) => {
  const cluster = await startCluster(t, {nodes: 1});

  for (const transport of ["http", "websocket"]) {
    await t.test(`gets what it publishes once it is subscribed, by ${transport}`, async () => {
      const weir = cluster.connect({transport});
      for (let n = 0; n < 15; n++) {
        const events = weir.subscribe(transport);
        await events.subscribed();
        await weir.publish(transport, n);
        assert.deepEqual([(await events.next()).value.data, weir.state], [n, "live"]);
        await events.return();
      }
      const unread = weir.subscribe(transport);
      await unread.subscribed();
      await unread.return();
      await assert.rejects(weir.subscribe("no topic").subscribed(), {code: "bad-request"});
      await assert.rejects(weir.subscribe("a", {signal: AbortSignal.abort(new Error("left"))}).subscribed(), /left/);
      assert.equal(weir.state, "idle");
    });

    await t.test(`finishes its work when it is closed, and leaves no connection, by ${transport}`, async (t) => {
      const link = await startLink(t, cluster.servers[0]);
      const weir = cluster.connect({servers: link.address, learnMembers: false, transport});
      const [jobs, results] = [`${transport}/jobs`, `${transport}/results`];
      const [table, reading] = [weir.table(jobs), all(weir, jobs, {until: undefined})];
      await Promise.all([table.ready(), weir.publish(jobs, 1)]);
      let closed;
      await weir.group(transport).run(jobs, async (_, tx) => {
        closed = weir.close();
        await weir.publish(results, "awaited");
        weir.publish(results, "queued");
        tx.publish(results, "committed");
      });
      await Promise.all([closed, table.closed, reading]);
      const stored = (await all(cluster.connect(), results)).map(({data}) => data);
      assert.deepEqual([stored.sort(), weir.state], [["awaited", "committed", "queued"], "closed"]);
      const later = [weir.publish("a", 1), weir.read("a"), weir.subscribe("a").next(), weir.table("a").ready(),
        weir.group("g").run("a", assert.fail)];
      await Promise.all(later.map((call) => assert.rejects(call, {code: "closed"})));
      await waitUntil(() => link.connections === 0, () => `${link.connections} connections are left`);
    });
  }
});

test("options that mean nothing are refused", () => {
  const servers = ["a:1/weir", "http://a/weir?token=secret", "ws://a"].map((servers) => ({servers}));
  for (const options of [...servers, {transport: "ws"}, {httpStreams: 0}, {tokenRetry: "1m"}, {tokenRetry: NaN}]) {
    assert.throws(() => connect({servers: "a:1", ...options}),
        ({code, message}) => code === "bad-argument" && !message.includes("secret"));
  }
});
