// One page of stored events, in either direction.

import {textOf} from "./encoding.js";
import {unknownAnswer} from "./error.js";
import {WeirEvent} from "./events.js";
import {olderMembers} from "./older_brokers.js";

const kHeaders = {Accept: "application/json", Prefer: "full-cursors"};

/**
 * @param {import("./requests.js").Requests} requests
 * @param {string | string[]} topics
 * @param {import("./weir.js").ReadOptions} options
 * @returns {Promise<import("./weir.js").Page>}
 */
export async function readPage(requests, topics, {from, order, limit, key, partition, consistency, deadline, signal}) {
  // Older brokers refuse the parameter.
  const query = {topic: [topics].flat(), from, order: order === "asc" ? undefined : order, limit, key, partition,
    consistency, missing: "empty", data: "base64"};
  try {
    const wishes = {query, headers: kHeaders, deadline, signal};
    const {response, text, body} = await requests.send("GET", "/v1/events", wishes);
    if (!Array.isArray(body?.events)) throw unknownAnswer("GET /v1/events", text);
    // There is no cursor for an offset or a time that has yet to come.
    const next = body.cursor ? `${order === "desc" ? "before" : "after"}:${body.cursor}` : textOf(from, "from") ?? "";
    const events = body.events.map((/** @type {any} */ event) => new WeirEvent(event));
    return {events, next, isLast: body.up_to_date, isClosed: response.headers.get("Weir-Closed") === "true"};
  } catch (error) {
    throw olderMembers(error) ?? error;
  }
}
