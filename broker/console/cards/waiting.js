// The oldest events that one group has failed to process: which they are, why, and what is queued behind them.
import {card, html, put, say} from "../draw.js";
import {age, clock, count, offsetOf, things} from "../text.js";

/** @typedef {import("../progress.js").Group} Group */
/** @typedef {import("../progress.js").Waiting} Waiting */

/** @param {string} name  of the group */
export function waitingCard(name) {
  const table = html("table", {class: "waiting cards"});
  const said = html("p", {class: "note"});
  const element = card(`Waiting events of ${name}`, null, said, table);
  element.classList.add("wide");
  let shown = "";

  /** @param {Group} group  from the response for this group alone */
  function draw(group) {
    const ranges = group.oldest_waiting;
    const listed = ranges.reduce((sum, range) => sum + range.events, 0);
    const all = group.waiting + (group.dead ?? 0);
    const cut = listed < all ? `The oldest ${count(listed)} of ${count(all)}. ` : "";
    say(said, ranges.length === 0 ? "No event waits for redelivery." : cut + adviceFor(group));
    table.hidden = ranges.length === 0;
    const rows = ranges.map((range) => cellsOf(range, group));
    const heads = Object.keys(rows[0] ?? {}).map((head) => html("th", {scope: "col"}, head));
    const cell = (/** @type {[string, Node | string]} */ [head, part]) => html("td", {"data-name": head}, part);
    const body = html("tbody", {}, ...rows.map((cells) => html("tr", {}, ...Object.entries(cells).map(cell))));
    // Drawing it again would drop a selection, and people copy ids from here.
    if (body.innerHTML !== shown) put(table, html("thead", {}, html("tr", {}, ...heads)), body);
    shown = body.innerHTML;
  }
  return {element, draw};
}

/** @param {Group} group */
function adviceFor({dead, dead_letter, order}) {
  if (dead) return `If dead events stay here, ${dead_letter} cannot be written: the leader's log says why.`;
  const lane = order ? " Each blocks the later events of its lane." : "";
  if (dead_letter) return `They are redelivered until they succeed or become dead letters.${lane}`;
  return `The group has no dead-letter topic, so they are redelivered until they succeed.${lane}`;
}

/**
 * By the heads of their columns.
 * @param {Waiting} range
 * @param {Group} group
 * @returns {{[head: string]: Node | string}}
 */
function cellsOf(range, {order, max_deliveries}) {
  const place = `${range.partition ? `partition ${range.partition}, ` : ""}offset ${range.offset}`;
  const href = `#topics/${encodeURIComponent(range.topic ?? "")}?from=${offsetOf(range)}`;
  const first = range.topic === undefined ? `up to ${range.cursor}` : html("a", {href}, `${range.topic}, ${place}`);
  const more = range.events > 1 ? ` (${things(range.events, "event")})` : "";
  const own = (/** @type {string | null | undefined} */ text) => (text ? html("bdi", {class: "mono"}, text) : "–");
  return {
    Event: html("span", {}, first, more),
    Id: own(range.id),
    Key: own(range.key),
    Published: clock(range.time, "s"),
    Reason: html("bdi", {}, range.reason),
    Redeliveries: count(range.deliveries) + (max_deliveries ? ` of ${count(max_deliveries)}` : ""),
    Due: dueOf(range),
    ...(order && {Lane: String(range.lane), Blocks: things(range.blocked, "event")}),
  };
}

/** @param {Waiting} range */
function dueOf({due}) {
  if (due === null) return html("span", {class: "bad"}, "dead");
  const left = Date.parse(due) - Date.now();
  return html("span", {title: clock(due, "s")}, left > 0 ? `in ${age(left)}` : "now, for the next worker");
}
