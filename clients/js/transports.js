// How a request reaches a member: by fetch(), by node:http, or on a shared WebSocket.

import {badArgument} from "./error.js";
import {canReplaceFetch, nodeTransport} from "./node_http.js";
import {openNodeSocket} from "./node_socket.js";
import {canStream, kEndsWithRequest, kIsBrowser, kIsNode} from "./runtime.js";
import {callTransport, openWebSocket} from "./socket_calls.js";

/**
 * @typedef {{method: string, path: string, headers: Record<string, string>, body?: string | Uint8Array,
 *     frame?: string, isWhole?: boolean}} Message `isWhole`: a GET whose body is read to its end before it is used
 * @typedef {Pick<Response, "status" | "ok" | "text"> & Partial<Pick<Response, "type" | "body">> &
 *     {headers: Pick<Headers, "get">, fields?: Record<string, string>, ack?: Record<string, any>,
 *      feed?: import("./feed.js").Feed, held?: import("./held_key.js").HeldKey}} Reply
 *     `fields`: all headers of node:http; `ack`: the response on a WebSocket, parsed; `feed`, `held`: its tenant
 * @typedef {(member: import("./members.js").Member, message: Message, span: import("./span.js").Span) =>
 *     Promise<Reply>} Transport Follows no redirect, touches the span when bytes move, and gives up when it ends.
 */

/** @param {typeof globalThis.fetch} fetch @returns {Transport} */
function fetchTransport(fetch) {
  return ({url}, {method, path, headers, body}, span) => {
    const init = {method, headers: new Headers(headers), body: /** @type {BodyInit} */ (body), signal: span.signal};
    // Not every fetch() obeys its signal.
    return span.race(Promise.resolve(fetch(url + path, {...init, redirect: "manual"})));
  };
}

/**
 * Node's fetch() takes a cut for the end of a body that has `Connection: close`, which a proxy may add to a transfer of
 * all events. node:http notices it.
 * @param {Transport} raw
 * @param {Transport} http
 * @returns {Transport}
 */
function withWholeReads(raw, http) {
  return async (member, message, span) => {
    if (!message.isWhole || !/^\/v1\/events\b/.test(message.path)) return raw(member, message, span);
    const {pathname, search} = new URL(member.origin + message.path);
    const reply = await http(member, {...message, path: pathname + search}, span);
    return {...reply, headers: new Headers(reply.fields)};
  };
}

/**
 * The whole body of a response. Each piece of it is progress.
 * @param {Reply} reply
 * @param {import("./span.js").Span} span
 */
export async function textOfReply(reply, span) {
  span.touch();
  if (!reply.body?.getReader) {
    // This fetch() shows no progress, so only the deadline ends the body.
    if (reply.type !== undefined) span.restart(span.left);
    return reply.type === undefined ? reply.text() : span.race(reply.text());
  }
  const [reader, decoder] = [reply.body.getReader(), new TextDecoder()];
  for (let text = ""; ; span.touch()) {
    const {done, value} = await span.race(reader.read());
    text += decoder.decode(value, {stream: !done});
    if (done) return text;
  }
}

/**
 * Returns the transports for the client's own calls, for subscriptions over HTTP, and for `request()`, which has the
 * semantics of fetch(). `close` ends their connections.
 * @param {import("./weir.js").ConnectOptions} options The user's `fetch` gets every request.
 */
export function chooseTransports({fetch, transport}) {
  const raw = fetchTransport(fetch ?? globalThis.fetch);
  const node = !fetch && canReplaceFetch() ? nodeTransport() : undefined;
  const http = node?.send ?? raw;
  const open = node ? openNodeSocket : !fetch && kIsBrowser && "WebSocket" in globalThis ? openWebSocket : undefined;
  const calls = open && transport !== "http" ? callTransport(http, open) : undefined;
  const close = () => {
    calls?.close();
    node?.close();
  };
  return {call: calls?.send ?? http, stream: raw, raw: node ? withWholeReads(raw, http) : raw, close};
}

/**
 * Returns what opens a WebSocket for subscriptions and holds, if they are to use one, and whether they may use HTTP.
 * @param {import("./weir.js").ConnectOptions} options
 */
export function chooseStreams({fetch, transport = "auto"}) {
  const open = kIsNode && !kIsBrowser ? openNodeSocket : "WebSocket" in globalThis ? openWebSocket : undefined;
  if (transport === "http") return {openSocket: undefined, mayUseHttp: true};
  if (transport === "websocket") {
    if (!open || kEndsWithRequest) throw badArgument("subscriptions cannot share a WebSocket in this runtime");
    return {openSocket: open, mayUseHttp: false};
  }
  // Node's sockets would go around the proxy and the certificates that a program has given its fetch().
  const prefersHttp = fetch || !open || (open === openNodeSocket && !canReplaceFetch()) || kEndsWithRequest;
  return prefersHttp ? {openSocket: undefined, mayUseHttp: true} : {openSocket: open, mayUseHttp: canStream()};
}
