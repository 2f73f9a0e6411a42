// Removes one stored event, or all that a filter selects, after a question.
import {ask} from "./draw.js";
import {pathOf} from "./publish.js";
import {queryOf, termsOf} from "./search.js";
import {count, inText, list, offsetOf, things} from "./text.js";

const kEffect =
  "weir's own copies go too, such as dead letters. This cannot be undone. Only readers that follow removals are " +
  "told. The bytes stay on the disks until a purge.";
const kKeysShownMax = 5;

/**
 * Sends the request page by page, and sums up the responses.
 * @param {import("./weir.js").Weir} weir
 * @param {string} path  with a query
 */
async function removePages(weir, path) {
  const total = {removed: 0, copies: 0, current: /** @type {any[]} */ ([])};
  for (let after = ""; ; ) {
    const {removed, copies = 0, current = [], next} = await weir.send("DELETE", path + after);
    total.removed += removed;
    total.copies += copies;
    total.current.push(...current);
    if (!next) return total;
    after = "&after=" + encodeURIComponent(next);
  }
}

/** @param {{removed: number, copies: number}} total */
const amountOf = ({removed, copies}) =>
  things(removed, "event") + (copies > 0 ? ` and ${count(copies)} ${copies === 1 ? "copy" : "copies"}` : "");

/** @param {{topic: string, key?: string, key_base64?: string}[]} current */
function keptText(current) {
  const names = current.slice(0, kKeysShownMax).map((each) => `${each.key ?? each.key_base64} in ${each.topic}`);
  if (current.length > kKeysShownMax) names.push(`${count(current.length - kKeysShownMax)} more`);
  return current.length === 0 ? "" : ` Current values of keys stay until 'weir key rm' deletes them: ${list(names)}.`;
}

/**
 * Says what has happened; empty if the user has cancelled. Throws what the broker has refused.
 * @param {import("./weir.js").Weir} weir
 * @param {string} pattern
 * @param {import("./search.js").Filter} filter
 */
export async function removeMatches(weir, pattern, filter) {
  const path = `${pathOf(pattern)}?keep_current=true&${queryOf(termsOf(filter))}`;
  const found = await removePages(weir, path + "&dry_run=true");
  if (found.removed + found.copies === 0) return "Nothing is to be removed." + keptText(found.current);
  const terms = list(termsOf(filter).map(([name, value]) => `${name} “${value}”`));
  const effect = `These are all in ${inText(pattern)} that pass the filter, from any time: ${terms}. ${kEffect}`;
  if (!(await ask(`Remove ${amountOf(found)}?`, effect + keptText(found.current), "Remove"))) return "";
  const done = await removePages(weir, path);
  return `Removed ${amountOf(done)}.${keptText(done.current)}`;
}

/**
 * False if the user has cancelled. Throws what the broker has refused.
 * @param {import("./weir.js").Weir} weir
 * @param {{topic: string, partition?: number, offset: number, position: number}} event
 */
export async function removeEvent(weir, event) {
  if (!(await ask(`Remove event ${offsetOf(event)} of ${inText(event.topic)}?`, kEffect, "Remove"))) return false;
  const path = `${pathOf(event.topic)}?partition=${event.partition ?? 0}`;
  // The row may be older than the topic that has its name now, in which this offset is another event.
  const page = `${path}&from=${event.offset}&order=desc&limit=1&consistency=linear&missing=empty`;
  const {text} = await weir.request("GET", page, {headers: {Accept: "application/json"}});
  const isStored = JSON.parse(text).events[0]?.position === event.position;
  if (isStored) await removePages(weir, `${path}&offset=${event.offset}`);
  return true;
}
