// A server that answers as a test tells it, and remembers what it was asked.

import {createServer} from "node:http";

/**
 * `answer(response, asked, count)` gets every request but those for the members of the cluster; `count` begins at 1.
 * Returns its `address`; `asked`, the requests so far; `members`, the addresses that it names as the cluster's; `heard`,
 * how often it did; `upgrades`, how many WebSockets it has refused; and `most`, how many connections there were at the
 * same time.
 */
export async function startServer(t, answer, create = createServer) {
  const asked = [];
  const connections = new Set();
  const faulty = {address: "", asked, members: [], most: 0, heard: 0, upgrades: 0};
  const server = create(async (request, response) => {
    const {pathname: path, searchParams: query} = new URL(request.url, "http://faulty");
    const {method, headers} = request;
    let body = "";
    for await (const piece of request) body += piece;
    if (path === "/v1/cluster") {
      faulty.heard++;
      response.setHeader("Content-Type", "application/json");
      response.end(JSON.stringify({leader: "n0", members: faulty.members.map((http, n) => ({node: `n${n}`, http}))}));
      return;
    }
    if (path === "/v1/ws") {
      faulty.upgrades++;
      response.writeHead(400).end();
      return;
    }
    asked.push({method, path, query, headers, body, at: performance.now()});
    answer(response, asked.at(-1), asked.length);
  });
  server.on("connection", (socket) => {
    connections.add(socket);
    faulty.most = Math.max(faulty.most, connections.size);
    socket.on("close", () => connections.delete(socket));
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  faulty.address = `127.0.0.1:${server.address().port}`;
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  return faulty;
}

/** Loses the answer: the request arrived, and nobody knows what became of it. */
export function lose(response) {
  response.socket.destroy();
}

export function refuse(response, status, type, about = {}) {
  response.writeHead(status, {"Content-Type": "application/problem+json"});
  const problem = {type: `urn:weir:problem:${type}`, title: type, status, detail: "told to", safe_to_retry: false};
  response.end(JSON.stringify({...problem, ...about}));
}

/** Answers a publish. */
export function store(response, {path, body}, about = {}) {
  const results = body.trimEnd().split("\n").map((line, offset) => (
      {offset, position: offset + 1, id: JSON.parse(line).id, duplicate: false, ...about}));
  response.writeHead(201, {"Content-Type": "application/json"});
  response.end(JSON.stringify({topic: path.slice("/v1/events/".length), results, cursor: "eaaaaaaaa.1"}));
}

/** Begins a stream; returns what writes a line of it. */
export function stream(response, cursor = "eaaaaaaaa.0") {
  response.writeHead(200, {"Content-Type": "application/x-ndjson", "Weir-Cursor": cursor});
  response.flushHeaders();
  return (message) => response.write(`${JSON.stringify(message)}\n`);
}

export function eventAt(position, data = position) {
  const place = {topic: "a", offset: position - 1, position, cursor: `eaaaaaaaa.${position}`};
  const payload = {content_type: "application/json", data_base64: Buffer.from(JSON.stringify(data)).toString("base64")};
  return {...place, id: null, time: "2026-12-19T18:41:57.197Z", ...payload};
}
