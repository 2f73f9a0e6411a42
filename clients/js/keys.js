// The latest event of one key.

import {textOf} from "./encoding.js";
import {WeirError, badArgument, unknownAnswer} from "./error.js";
import {WeirEvent} from "./events.js";
import {escaped} from "./publishing.js";

/**
 * A key as text. A missing one is refused: it would silently mean the events without a key.
 * @param {unknown} key
 */
export function keyText(key) {
  const text = textOf(key, "key");
  if (text === undefined) throw badArgument('a key is needed; "" stands for the events that have none');
  return text;
}

/**
 * @param {import("./requests.js").Requests} requests
 * @param {string} topic
 * @param {unknown} key
 * @param {import("./weir.js").GetKeyOptions} options
 */
export async function getKey(requests, topic, key, {consistency, deadline, signal}) {
  const path = `/v1/keys/${escaped(topic)}`;
  const query = {key: keyText(key) || undefined, consistency, data: "base64"};
  try {
    const {text, body} = await requests.send("GET", path, {query, deadline, signal});
    if (body?.topic !== topic) throw unknownAnswer(`GET ${path}`, text);
    return new WeirEvent(body);
  } catch (error) {
    // A wrong path in the server's address is `not-found` too.
    const isMissing = error instanceof WeirError && error.code === "not-found";
    if (isMissing && error.problem.reason !== "unknown-route") return null;
    throw error;
  }
}
