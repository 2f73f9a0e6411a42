// The web server of the examples in a browser. It serves a page, the JavaScript client and the brokers' addresses.
import {readFile} from "node:fs/promises";
import {createServer} from "node:http";

const client = new URL("../../clients/js/", import.meta.url);
const port = Number(process.env.PORT);
export const servers = process.env.WEIR_SERVER;

async function fileOf(url, page) {
  if (url === "/servers.js") return ["text/javascript", `export const servers = ${JSON.stringify(servers)};`];
  const [, script] = url.match(/^\/weir-client\/(\w+\.js)$/) ?? [];
  return script ? ["text/javascript", await readFile(new URL(script, client))] : ["text/html", await readFile(page)];
}

/** Serves the file `page` on loopback, and leaves each POST to `onPost(request, response)`. */
export function serve(page, onPost) {
  async function respond(request, response) {
    if (request.method === "POST") return onPost(request, response);
    const [type, body] = await fileOf(request.url, page);
    response.writeHead(200, {"Content-Type": type}).end(body);
  }

  createServer((request, response) => respond(request, response).catch((error) => {
    console.error(error);
    response.writeHead(500).end();
  })).listen(port, "127.0.0.1", () => console.log(`Open http://localhost:${port}. Ctrl-C ends the example.`));
}
