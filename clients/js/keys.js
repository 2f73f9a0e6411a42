// The latest event of one key.

import {base64Of} from "./encoding.js";
import {badArgument, isAbsence, unknownAnswer} from "./error.js";
import {WeirEvent} from "./events.js";
import {keyOf} from "./filter.js";
import {escaped} from "./publishing.js";

/**
 * A key as text or bytes. A missing one is refused: it would silently mean the events without a key.
 * @param {unknown} key
 */
export function neededKey(key) {
  const given = keyOf(key, "key");
  if (given === undefined) throw badArgument('a key is needed; "" stands for the events that have none');
  return given;
}

/**
 * Names a key of a topic. Unambiguous, because no topic has a blank or a `#`.
 * @param {string} topic
 * @param {unknown} key
 */
export function nameOfKey(topic, key) {
  const given = keyOf(key, "key") ?? "";
  return typeof given === "string" ? `${topic} ${given}` : `${topic}#${base64Of(given)}`;
}

/**
 * @param {import("./requests.js").Requests} requests
 * @param {string} topic
 * @param {unknown} key
 * @param {import("./weir.js").GetKeyOptions} options
 */
export async function getKey(requests, topic, key, {consistency = "linear", minPosition, deadline, signal}) {
  const path = `/v1/keys/${escaped(topic)}`;
  const query = {key: neededKey(key) || undefined, consistency, min_position: minPosition, data: "base64"};
  try {
    const {response, text, body} = await requests.send("GET", path, {query, deadline, signal});
    if (body?.topic !== topic) throw unknownAnswer(`GET ${path}`, text);
    return Object.assign(new WeirEvent(body), response.headers.get("Weir-Stale") === "true" ? {isStale: true} : {});
  } catch (error) {
    if (isAbsence(error)) return null;
    throw error;
  }
}
