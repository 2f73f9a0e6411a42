// How a request reaches a member: by fetch(), by node:http, or on a shared WebSocket.

import {canReplaceFetch, nodeTransport} from "./node_http.js";
import {openNodeSocket} from "./node_socket.js";
import {callTransport, openWebSocket} from "./socket_calls.js";
import {socketTransport} from "./sockets.js";

export const kIsBrowser = "document" in globalThis || "importScripts" in globalThis;

/**
 * @typedef {{method: string, path: string, headers: Record<string, string>, body?: string | Uint8Array,
 *     frame?: string}} Message
 * @typedef {Pick<Response, "status" | "ok" | "text"> & Partial<Pick<Response, "type" | "body">> &
 *     {headers: Pick<Headers, "get">, ack?: Record<string, any>}} Reply `ack`: the response on a WebSocket, parsed
 * @typedef {(member: import("./members.js").Member, message: Message, span: import("./span.js").Span) =>
 *     Promise<Reply>} Transport Follows no redirect, and gives up when the span ends.
 */

/** @param {typeof globalThis.fetch} fetch @returns {Transport} */
function fetchTransport(fetch) {
  return ({origin}, {method, path, headers, body}, {signal}) => {
    const init = {method, headers: new Headers(headers), body: /** @type {BodyInit} */ (body), signal};
    return fetch(origin + path, {...init, redirect: "manual"});
  };
}

/**
 * Returns the transports for the client's own calls, for subscriptions, and for `request()`, which has the semantics of
 * fetch().
 * @param {typeof globalThis.fetch | undefined} fetch the user's, which gets every request
 * @param {number} silenceTimeout
 */
export function chooseTransports(fetch, silenceTimeout) {
  const raw = fetchTransport(fetch ?? globalThis.fetch);
  const hasWebSocket = !fetch && kIsBrowser && "WebSocket" in globalThis;
  const stream = hasWebSocket ? socketTransport(raw, silenceTimeout) : raw;
  if (!fetch && canReplaceFetch()) return {call: callTransport(nodeTransport(), openNodeSocket), stream, raw};
  return {call: hasWebSocket ? callTransport(raw, openWebSocket) : raw, stream, raw};
}
