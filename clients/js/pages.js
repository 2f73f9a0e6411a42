// One page of stored events, in either direction.

import {textOf} from "./encoding.js";
import {badArgument, unknownAnswer} from "./error.js";
import {WeirEvent} from "./events.js";
import {filterQuery} from "./filter.js";

const kHeaders = {Accept: "application/json", Prefer: "full-cursors"};

/** As `expect`, undefined would mean a write without a condition. */
function noOffset() {
  throw badArgument("this page has no nextOffset: read forward in a single topic and partition, not beyond its end");
}

/**
 * @param {import("./requests.js").Requests} requests
 * @param {string | string[]} topics
 * @param {import("./weir.js").ReadOptions} options
 * @returns {Promise<import("./weir.js").Page>}
 */
export async function readPage(requests, topics, options) {
  const {from, order, limit, partition, consistency, deadline, signal} = options;
  const query = {topic: [topics].flat(), from, order, limit,
    ...filterQuery(options), partition, consistency, missing: "empty", data: "base64"};
  const wishes = {query, headers: kHeaders, deadline, signal};
  const {response, text, body} = await requests.send("GET", "/v1/events", wishes);
  if (!Array.isArray(body?.events)) throw unknownAnswer("GET /v1/events", text);
  // There is no cursor for an offset or a time that has yet to come.
  const next = body.cursor ? `${order === "desc" ? "before" : "after"}:${body.cursor}` : textOf(from, "from") ?? "";
  const events = body.events.map((/** @type {any} */ event) => new WeirEvent(event));
  const page = {events, next, isLast: body.up_to_date, isClosed: response.headers.get("Weir-Closed") === "true"};
  if (body.cursor && typeof body.next === "number") return {...page, nextOffset: body.next};
  return /** @type {any} */ (Object.defineProperty(page, "nextOffset", {get: noOffset}));
}
