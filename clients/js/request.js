// One request as transports take it, from what a caller wishes.

import {textOf} from "./encoding.js";
import {badArgument} from "./error.js";
import {bytesOf, encodeJson, entriesOf} from "./json.js";

/**
 * @typedef {import("./requests.js").Request} Request
 * @typedef {import("./requests.js").Wishes} Wishes
 */

/** @param {unknown} value text, or the bytes of a key @param {string} name */
function escapedValue(value, name) {
  const bytes = bytesOf(value);
  if (bytes) return Array.from(bytes, (byte) => `%${byte.toString(16).padStart(2, "0")}`).join("");
  const text = textOf(value, name);
  return text && encodeURIComponent(text);
}

/**
 * Adds names and values to the query. Brokers take `+` for a wildcard in topics, so blanks are `%20`.
 * @param {string} path
 * @param {unknown} values
 */
export function withQuery(path, values) {
  if (values === undefined) return path;
  const pairs = [];
  for (const [name, value] of entriesOf(values, "query")) {
    for (const one of Array.isArray(value) ? value : [value]) {
      const text = escapedValue(one, name);
      if (text !== undefined) pairs.push(`${escapedValue(name, "query")}=${text}`);
    }
  }
  const text = pairs.join("&");
  return text ? path + (path.includes("?") ? "&" : "?") + text : path;
}

/**
 * Refuses what a URL would turn into another route, such as a topic `../tokens`.
 * @param {string} path
 */
function checkPath(path) {
  // Most paths are plain enough to need no parser.
  if (/^(\/[\w-]+)+(\?|$)/.test(path)) return;
  const route = path.split("?")[0];
  if (path.startsWith("/") && new URL(`http://weir${path}`).pathname === route) return;
  throw badArgument(`'${route}' is no path of a broker: begin with /, escape characters, and have no . or .. level`);
}

/**
 * A user's headers, by their names in lower case. What fetch() would refuse is refused before anything was sent.
 * @param {Wishes["headers"]} named
 */
function checkedHeaders(named) {
  try {
    return Object.fromEntries(new Headers(/** @type {HeadersInit | undefined} */ (named)));
  } catch (error) {
    throw badArgument(`HTTP has no such headers: ${/** @type {Error} */ (error).message}`);
  }
}

/**
 * Headers and body as transports take them.
 * @param {Wishes} wishes
 */
function encodeWishes({headers: named, body, isRaw}) {
  const headers = isRaw ? checkedHeaders(named) : /** @type {Record<string, string> | undefined} */ (named);
  if (body === undefined || typeof body === "string") return {headers, body};
  // A copy: the caller may reuse its buffer before the last retry.
  const bytes = bytesOf(body)?.slice();
  if (bytes) return {headers, body: bytes};
  return {headers: {"content-type": "application/json", ...headers}, body: encodeJson(body, "body")};
}

/**
 * @param {string} method
 * @param {string} path
 * @param {Wishes} wishes
 * @returns {Request}
 */
export function requestOf(method, path, wishes) {
  checkPath(path);
  const {repeat = method === "GET" || method === "HEAD", query} = wishes;
  const context = `${method} ${path.split("?")[0]}`;
  // Spreads would take several times as long.
  const encoded = Object.assign({}, wishes, encodeWishes(wishes));
  return {method, path: withQuery(path, query), context, repeat, wishes: encoded};
}
