// The oldest events that one group has failed to process: which they are, why, and what is queued behind them.
// Each can be retried, dead-lettered or skipped.
import {ask, card, html, keepFocus, put, say} from "../draw.js";
import {age, clock, count, offsetOf, things} from "../text.js";
import {failure} from "../weir.js";

/** @typedef {import("../progress.js").Group} Group */
/** @typedef {import("../progress.js").Waiting} Waiting */

/** Those with an `effect` cannot be undone, and ask first. */
const kActions = [
  {action: "retry", verb: "Retry now", outcome: "is due now", effect: ""},
  {
    action: "dead-letter",
    verb: "Dead-letter",
    outcome: "goes to the dead-letter topic",
    effect: "The group moves past this one event. You can replay its dead letter later.",
  },
  {
    action: "skip",
    verb: "Skip",
    outcome: "was skipped",
    effect: "The group moves past this one event, without a dead letter. It stays in its topic.",
  },
];

/** @param {import("../weir.js").Weir} weir @param {string} name  of the group */
export function waitingCard(weir, name) {
  const table = html("table", {class: "waiting cards"});
  const said = html("p", {class: "note"});
  const result = html("p", {class: "answer resolved", role: "status"});
  const element = card(`Waiting events of ${name}`, null, said, table, result);
  element.classList.add("wide");

  /** @param {Waiting} range @param {(typeof kActions)[number]} what */
  async function resolve(range, {action, verb, outcome, effect}) {
    if (effect && !(await ask(`${verb} ${nameOf(range)}?`, effect, verb))) return;
    try {
      await weir.send("POST", `/v1/groups/${name}/waiting`, {cursor: cursorOf(range), action});
      put(result, `${nameOf(range)} ${outcome}.`);
    } catch (error) {
      put(result, html("span", {class: "bad"}, failure(verb, error)));
    }
  }

  /** @param {Waiting} range @param {Group} group */
  function buttons(range, group) {
    const mayDie = group.dead_letter && range.due !== null && range.first_cursor;
    const offered = kActions.filter(({action}) => action !== "dead-letter" || mayDie);
    const button = (/** @type {(typeof kActions)[number]} */ what) =>
      html(
        "button",
        // With the cursor, the buttons of another event never pass for these.
        {class: "plain small", "data-key": `${what.action} ${cursorOf(range)}`, onclick: () => resolve(range, what)},
        what.verb + (what.effect && "…"),
      );
    return html("div", {class: "buttons"}, ...offered.map(button));
  }

  /** @param {Group} group  from the response for this group alone */
  function draw(group) {
    const ranges = group.oldest_waiting;
    const listed = ranges.reduce((sum, range) => sum + range.events, 0);
    const all = group.waiting + (group.dead ?? 0);
    const cut = listed < all ? `The oldest ${count(listed)} of ${count(all)}. ` : "";
    say(said, ranges.length === 0 ? "No event waits for redelivery." : cut + adviceFor(group));
    table.hidden = ranges.length === 0;
    const rows = ranges.map((range) => ({...cellsOf(range, group), Actions: buttons(range, group)}));
    const heads = Object.keys(rows[0] ?? {}).map((head) => html("th", {scope: "col"}, head));
    const cell = (/** @type {[string, Node | string]} */ [head, part]) => html("td", {"data-name": head}, part);
    const body = html("tbody", {}, ...rows.map((cells) => html("tr", {}, ...Object.entries(cells).map(cell))));
    // Only the cells that differ are replaced: people copy ids from here, and a button must keep the focus.
    const [before, after] = [table, body].map((part) => [...part.querySelectorAll("td")]);
    const hasSameShape = before.length === after.length && table.querySelectorAll("th").length === heads.length;
    if (!hasSameShape) return put(table, html("thead", {}, html("tr", {}, ...heads)), body);
    keepFocus(table, () => before.forEach((old, i) => old.isEqualNode(after[i]) || old.replaceWith(after[i])));
  }
  return {element, draw};
}

/** @param {Waiting} range */
const cursorOf = (range) => range.first_cursor ?? range.cursor;

/** @param {Waiting} range */
function nameOf({topic, partition, offset, cursor}) {
  if (topic === undefined) return `up to ${cursor}`;
  return `${topic}, ${partition === undefined ? "" : `partition ${partition}, `}offset ${offset}`;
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
  const href = `#topics/${encodeURIComponent(range.topic ?? "")}?from=${offsetOf(range)}`;
  const first = range.topic === undefined ? nameOf(range) : html("a", {href}, nameOf(range));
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
