// Removes stored events, in as many requests as that takes.

import {WeirError, badArgument, unknownAnswer} from "./error.js";
import {toBytes} from "./events.js";
import {filterQuery} from "./filter.js";
import {entriesOf} from "./json.js";
import {nameOfKey} from "./keys.js";
import {pathOf} from "./publishing.js";
import {requestOf} from "./request.js";
import {Tries} from "./tries.js";

/**
 * The parameters that select the events. No value may be empty, as an unset variable would select others.
 * @param {import("./weir.js").RemoveEventsOptions} options
 */
export function selectorOf(options) {
  const {offset, partition} = options;
  const filter = filterQuery(options);
  const values = [...filter.key, ...filter.source, ...entriesOf(options.headers, "headers").flatMap(([, one]) => one)];
  const isByFilter = values.length > 0 && !values.includes("") && offset === undefined && partition === undefined;
  if (isByFilter || (offset !== undefined && values.length === 0)) return {offset, partition, ...filter};
  throw badArgument("removeEvents() needs either an offset, perhaps with its partition, or a key, a source or " +
      "headers, none of them empty");
}

/**
 * @param {import("./requests.js").Requests} requests
 * @param {string} topic
 * @param {ReturnType<typeof selectorOf>} selector
 * @param {import("./weir.js").RemoveEventsOptions} options
 */
export async function removeEvents(requests, topic, selector, {dryRun, keepCurrent, deadline, signal}) {
  const path = pathOf(topic);
  const flags = {dry_run: dryRun ? true : undefined, keep_current: keepCurrent ? true : undefined};
  const [report, current] = [{removed: 0, copies: 0}, new Map()];
  // Another member does not count what a request whose response was lost has removed.
  let hasLostResponse = false;
  for (let after; ;) {
    /** @type {Record<string, any>} */
    const query = {...selector, after, ...flags};
    const request = requestOf("DELETE", path, {query, repeat: true, deadline, signal});
    const tries = new Tries(request);
    const {text, body} = await requests.sendRequest(request, tries);
    hasLostResponse ||= tries.isMaybeDone;
    const next = body?.next ?? undefined;
    const isStuck = next !== undefined && next === after && (dryRun || !(body.removed || body.copies));
    const isOurs = body?.topic === topic && Number.isInteger(body.removed);
    if (!isOurs || isStuck) throw unknownAnswer(`DELETE ${path}`, text);
    report.removed += body.removed;
    report.copies += body.copies ?? 0;
    for (const {topic, key = "", key_base64: base64} of body.current ?? []) {
      const row = {topic, key: base64 ? toBytes(base64) : key};
      current.set(nameOfKey(topic, row.key), row);
    }
    if (next === undefined) break;
    after = next;
  }
  if (!hasLostResponse || dryRun) return {...report, current: [...current.values()]};
  const detail = "the removal has finished, but a response with its count was lost";
  throw new WeirError("outcome-unknown", detail, {context: `DELETE ${path}`, safeToRetry: true});
}
