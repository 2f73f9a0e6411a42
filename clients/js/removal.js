// Removes stored events, in as many requests as that takes.

import {textOf} from "./encoding.js";
import {badArgument, unknownAnswer} from "./error.js";
import {pathOf} from "./publishing.js";

/**
 * @param {import("./requests.js").Requests} requests
 * @param {string} topic
 * @param {import("./weir.js").RemoveEventsOptions} options
 */
export async function removeEvents(requests, topic, {offset, partition, key, dryRun, deadline, signal}) {
  const selector = {offset, partition, key: textOf(key, "key")};
  const isByKey = Boolean(selector.key) && offset === undefined && partition === undefined;
  if (!isByKey && (offset === undefined || key !== undefined)) {
    throw badArgument("removeEvents() needs either an offset, perhaps with its partition, or a key that is not empty");
  }
  const path = pathOf(topic);
  for (let total = 0, after; ;) {
    /** @type {Record<string, any>} */
    const query = {...selector, after, dry_run: dryRun ? true : undefined};
    const {text, body} = await requests.send("DELETE", path, {query, repeat: true, deadline, signal});
    const next = body?.next ?? undefined;
    const isStuck = next !== undefined && next === after;
    if (body?.topic !== topic || !Number.isInteger(body.removed) || isStuck) throw unknownAnswer(`DELETE ${path}`, text);
    total += body.removed;
    if (next === undefined) return total;
    after = next;
  }
}
