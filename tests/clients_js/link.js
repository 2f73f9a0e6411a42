// A connection to a real broker that a test can cut, and point at another one.

import {createConnection, createServer} from "node:net";

/**
 * Returns its `address`. `to(server)` cuts all connections; new ones lead to `server`, or nowhere without one. Each is
 * cut after `bytesMax` bytes from the broker. `connections` counts those that are open.
 */
export async function startLink(t, target) {
  const sockets = new Set();
  const link = {address: "", bytesMax: Infinity, to(server) {
    target = server;
    for (const socket of sockets) socket.destroy();
  }, get connections() {
    return Math.ceil(sockets.size / 2);
  }};
  const listener = createServer((near) => {
    if (!target) return near.destroy();
    const [host, port] = target.split(":");
    const far = createConnection({host, port});
    let left = link.bytesMax;
    near.pipe(far);
    far.on("data", (bytes) => {
      if (left > bytes.length) near.write(bytes);
      else if (left > 0) near.end(bytes.subarray(0, left));
      left -= bytes.length;
    });
    for (const socket of [near, far]) {
      sockets.add(socket);
      socket.on("error", () => {}).on("close", () => {
        sockets.delete(socket);
        near.end();
        far.destroy();
      });
    }
  });
  await new Promise((resolve) => listener.listen(0, "127.0.0.1", resolve));
  link.address = `127.0.0.1:${listener.address().port}`;
  t.after(() => {
    listener.close();
    link.to(undefined);
  });
  return link;
}
