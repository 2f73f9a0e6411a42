// One page of stored events, in either direction.

import {inMs, textOf} from "./encoding.js";
import {badArgument, unknownAnswer} from "./error.js";
import {WeirEvent} from "./events.js";
import {filterQuery} from "./filter.js";

const kHeaders = {Accept: "application/json", Prefer: "full-cursors"};

/** As `expect`, undefined would mean a write without a condition. */
function noOffset() {
  throw badArgument("this page has no nextOffset: read forward in a single topic and partition, not in the future");
}

/**
 * The body of a wait in which no event has come.
 * @param {Pick<Headers, "get">} headers
 */
function emptyPage(headers) {
  const next = headers.get("Weir-Next");
  return {events: [], cursor: headers.get("Weir-Cursor"), next: next && Number(next), up_to_date: true};
}

/**
 * @param {import("./requests.js").Requests} requests
 * @param {string | string[]} topics
 * @param {import("./weir.js").ReadOptions} options
 * @returns {Promise<import("./weir.js").Page>}
 */
export async function readPage(requests, topics, options) {
  const {from, until, order, limit, maxBytes, wait, partition, minPosition, deadline, signal} = options;
  const {consistency = "linear"} = options;
  const query = {topic: [topics].flat(), from, until, order, limit, max_bytes: maxBytes, wait: inMs(wait),
    ...filterQuery(options), partition, consistency, min_position: minPosition, missing: "empty", data: "base64"};
  const wishes = {query, headers: kHeaders, wait, deadline, signal};
  const {response, text, body: sent} = await requests.send("GET", "/v1/events", wishes);
  const body = response.status === 204 ? emptyPage(response.headers) : sent;
  if (!Array.isArray(body?.events)) throw unknownAnswer("GET /v1/events", text);
  // There is no cursor for a time that has yet to come.
  const next = body.cursor ? `${order === "desc" ? "before" : "after"}:${body.cursor}` : textOf(from, "from") ?? "";
  const events = body.events.map((/** @type {any} */ event) => new WeirEvent(event));
  const [isClosed, isStale] = ["Weir-Closed", "Weir-Stale"].map((name) => response.headers.get(name) === "true");
  const page = {events, next, isLast: body.up_to_date, isClosed, ...(isStale && {isStale})};
  if (body.cursor && typeof body.next === "number") return {...page, nextOffset: body.next};
  return /** @type {any} */ (Object.defineProperty(page, "nextOffset", {get: noOffset}));
}
