// Consumer groups: whether each is moving, who holds events, and what was given up. `#groups/NAME` adds what holds
// that group up, and the forms for seek and replay. Open transactions of Kafka's clients follow.
import {address, keepInAddress, remember} from "../address.js";
import {kafkaCard} from "../cards/kafka.js";
import {linkTo} from "../cards/level.js";
import {replayCard, seekCard} from "../cards/redeliver.js";
import {transactionsCard} from "../cards/transactions.js";
import {waitingCard} from "../cards/waiting.js";
import {card, html, keepFocus, put, say, svg} from "../draw.js";
import {kafkaProgressOf, progressOf} from "../progress.js";
import {age, clock, count, things, urlName} from "../text.js";

export const title = "Groups";
export const followsAddress = true;

/** @typedef {import("../weir.js").Weir} Weir */
/** @typedef {import("../progress.js").Group} Group */
/** @typedef {import("../cards/kafka.js").KafkaGroup} KafkaGroup */

const kEveryMs = 1000;
/** The number of scheduled events is in /metrics, which costs the node more than the list of groups. */
const kMetricsEveryMs = 10_000;
/** Two minutes of unfinished events are drawn. */
const kPointsMax = 120;
/** Each row costs a chart, and may cost a request for its dead letters. */
const kRowsMax = 100;
/** The node counts the lag of every group in a list, so a long list is fetched less often. */
const kFreshMsPerGroup = 1;
const kChart = {width: 130, height: 26};
const kHeads = ["Group", "State", "Reads", "Unfinished", "Last two minutes", "Held by workers", "Given up"];

const chosenName = () => address().name;

/**
 * The name as it stands in a path and in the address. That of a Kafka group may be any bytes.
 * @param {Group | KafkaGroup} group
 */
const pathName = (group) => urlName(group.group, group.kind && group.group_base64);

/**
 * @param {HTMLElement} root
 * @param {Weir} weir
 * @returns {() => void}
 */
export function start(root, weir) {
  const list = groupList(weir);
  const chosen = chosenGroup(weir);
  const scheduled = html("p", {class: "note scheduled"});
  list.element.append(scheduled);
  const transactions = transactionsCard(weir);
  root.append(list.element, chosen.element, transactions.element);
  const load = async () => chosen.load(await list.load());
  addEventListener("hashchange", load);
  const stops = [
    () => removeEventListener("hashchange", load),
    repeat(kEveryMs, load),
    repeat(kEveryMs, transactions.load),
    repeat(kMetricsEveryMs, async () => say(scheduled, await describeScheduled(weir))),
  ];
  return () => stops.forEach((stop) => stop());
}

/**
 * Runs `load` now and after each pause, while the page is visible.
 * @param {number} pause_ms
 * @param {() => Promise<void>} load
 * @returns {() => void} ends it
 */
function repeat(pause_ms, load) {
  let timer = 0;
  const again = async () => {
    if (!document.hidden) await load();
    if (timer >= 0) timer = window.setTimeout(again, pause_ms);
  };
  again();
  return () => {
    clearTimeout(timer);
    timer = -1;
  };
}

/** @param {Weir} weir */
async function describeScheduled(weir) {
  const value = await weir.metrics();
  const [events, overdue_s] = [value("weir_scheduled_events"), value("weir_scheduled_overdue_seconds")];
  if (!(events > 0)) return "";
  const late = overdue_s >= 1 ? ` The first is ${age(overdue_s * 1000)} overdue.` : "";
  return `Scheduled for later, in all topics: ${things(events, "event")}.${late}`;
}

/** @param {Weir} weir */
function groupList(weir) {
  /**
   * A row stays in the page, so that its link keeps the focus.
   * @type {Map<string, {element: HTMLTableRowElement, points: number[]}>}
   */
  let rows = new Map();
  const body = html("tbody");
  const said = html("p", {class: "note", role: "status"});
  const heads = kHeads.map((name) => html("th", {scope: "col"}, name));
  const table = html("table", {class: "groups cards"}, html("thead", {}, html("tr", {}, ...heads)), body);
  const note = "The workers of a group share its events. Choose a group to see what holds it up, to seek or to replay.";
  const filter = html("input", {"aria-label": "Find by name", placeholder: "name", hidden: true, spellcheck: "false"});
  const element = card("Groups", note, filter, table, said);
  element.classList.add("wide");
  keepInAddress("groups", {find: filter});

  /** @param {(Group | KafkaGroup)[]} groups @param {Map<string, number>} letters  how many events each dead-letter topic has */
  function draw(groups, letters) {
    const before = rows;
    rows = new Map();
    for (const group of groups) {
      const name = pathName(group);
      const row = before.get(name) ?? {element: newRow(group), points: []};
      row.points = [...row.points, group.kind ? group.lag : group.unfinished].slice(-kPointsMax);
      row.element.classList.toggle("current", name === chosenName());
      keepFocus(row.element, () => {
        for (const cell of row.element.querySelectorAll("td")) cell.remove();
        row.element.append(...(group.kind ? kafkaCells(group, row.points) : cellsOf(group, row.points, letters)));
      });
      rows.set(name, row);
    }
    const elements = [...rows.values()].map((row) => row.element);
    if (rows.size !== before.size || elements.some((row) => !row.parentNode)) put(body, ...elements);
    table.hidden = groups.length === 0;
    const none = weir.rights?.isAdmin
      ? "There are no groups yet. The first claim makes one: weir sub --group billing 'orders/**'"
      : "There is no group that this token may see.";
    say(said, groups.length === 0 ? none : "");
  }

  /** @type {(Group | KafkaGroup)[]} */
  let groups = [];
  let freshUntil = 0;

  /** Returns the groups in the list. */
  async function load() {
    // The link of a group has no filter, and keeps the one that is there.
    filter.value = address().query.get("find") ?? filter.value;
    remember("groups", {find: filter.value});
    try {
      if (groups.length <= kRowsMax || performance.now() >= freshUntil) {
        ({groups} = await weir.get("/v1/groups"));
        freshUntil = performance.now() + groups.length * kFreshMsPerGroup;
      }
      filter.hidden = groups.length <= kRowsMax && filter.value === "";
      const listed = groups.filter((group) => group.group.includes(filter.value)).slice(0, kRowsMax);
      const letters = new Map();
      for (const topic of new Set(listed.map((group) => !group.kind && group.dead_letter))) {
        if (topic && weir.rights?.sees(topic)) letters.set(topic, await countOf(weir, topic));
      }
      draw(listed, letters);
      if (!filter.hidden) say(said, `${count(listed.length)} of ${things(groups.length, "group")}. Find others by name.`);
    } catch (error) {
      say(said, `The groups cannot be listed: ${/** @type {Error} */ (error).message}.`);
    }
    return groups;
  }
  return {element, load};
}

/**
 * The cards of the group in the address. The list has only groups that the token may also seek and replay.
 * @param {Weir} weir
 */
function chosenGroup(weir) {
  const element = html("div", {class: "wide chosen-group", hidden: true});
  const said = html("p", {class: "wide bad", role: "status"});
  let shown = "";
  /** @type {{element: HTMLElement, draw: (group: any) => void}[]} */
  let cards = [];

  /** @param {(Group | KafkaGroup)[]} groups */
  async function load(groups) {
    const listed = groups.find((group) => pathName(group) === chosenName());
    const name = listed ? chosenName() : "";
    const isNew = name !== shown;
    if (isNew) {
      shown = name;
      if (listed?.kind) cards = [kafkaCard(listed.group)];
      else cards = name ? [waitingCard(weir, name), replayCard(weir, name), seekCard(weir, name)] : [];
      put(element, said, ...cards.map((one) => one.element));
    }
    element.hidden = name === "";
    if (name === "") return;
    try {
      const group = await weir.get("/v1/groups/" + name);
      if (name !== shown) return;
      for (const one of cards) one.draw(group);
      say(said, "");
    } catch (error) {
      say(said, `${name} cannot be shown: ${/** @type {Error} */ (error).message}.`);
    }
    if (isNew) cards[0]?.element.scrollIntoView({block: "nearest"});
  }
  return {element, load};
}

/** @param {Weir} weir @param {string} topic */
async function countOf(weir, topic) {
  const found = await weir.get("/v1/topics?limit=1&prefix=" + encodeURIComponent(topic));
  return found.topics[0]?.topic === topic ? found.topics[0].events : 0;
}

/** @param {Group | KafkaGroup} group */
const newRow = (group) =>
  html("tr", {}, html("th", {scope: "row"}, html("a", {href: "#groups/" + pathName(group)}, group.group)));

const soft = (/** @type {any[]} */ ...parts) => html("div", {class: "soft"}, ...parts);
const cell = (/** @type {string} */ name, /** @type {any[]} */ ...parts) =>
  html("td", {"data-name": name, class: parts[0] === "–" ? "empty" : null}, ...parts);

/** @param {KafkaGroup} group @param {number[]} points */
function kafkaCells(group, points) {
  const {lag} = group;
  const {state, tone, why} = kafkaProgressOf(group, Date.now());
  return [
    cell("State", html("b", {class: tone}, state), soft(why)),
    cell("Reads", "–"),
    cell("Unfinished", html("b", {}, count(lag)), lag === 1 ? " event" : " events"),
    cell("Last two minutes", chart(points)),
    cell("Held by workers", "–"),
    cell("Given up", "–"),
  ];
}

/** @param {Group} group @param {number[]} points @param {Map<string, number>} letters */
function cellsOf(group, points, letters) {
  const topic = group.dead_letter;
  const events = letters.get(topic ?? "");
  let given = /** @type {Node | string} */ (topic ? `to ${topic}` : "–");
  if (events !== undefined) given = html("a", {href: linkTo(topic ?? "")}, `${things(events, "event")} in ${topic}`);
  const tries = group.max_deliveries && things(group.max_deliveries, "redelivery").replace("ys", "ies");
  const {state, tone, why} = progressOf(group, Date.now());
  const reason = group.oldest_waiting[0]?.reason;
  return [
    cell("State", html("b", {class: tone}, state), soft(why), reason && html("div", {}, html("bdi", {}, reason))),
    cell(
      "Reads",
      html("span", {class: "mono"}, group.patterns.join(" ")),
      group.order && soft(`in order by ${group.order}, ${things(group.lanes ?? 0, "lane")}`),
    ),
    cell(
      "Unfinished",
      html("b", {}, count(group.unfinished)),
      group.unfinished === 1 ? " event" : " events",
      group.unfinished > 0 && group.oldest && soft(`oldest ${age(Date.now() - Date.parse(group.oldest))}`),
    ),
    cell("Last two minutes", chart(points)),
    cell("Held by workers", ...leases(group)),
    cell("Given up", given, tries ? soft(`after ${tries}`) : null),
  ];
}

/** @param {Group} group */
function leases({leases: held}) {
  if (held.length === 0) return ["nothing"];
  return held
    .slice(0, 5)
    .map((lease) => {
      const left = new Date(lease.expires).getTime() - Date.now();
      const times = lease.deliveries > 0 ? `, redelivery ${count(lease.deliveries)}` : "";
      return html(
        "div",
        {title: `until ${clock(lease.expires)}`},
        html("span", {class: "mono"}, lease.lease),
        `: ${things(lease.events, "event")} for ${age(left)} more${times}`,
      );
    })
    .concat(held.length > 5 ? [html("div", {class: "soft"}, `and ${count(held.length - 5)} more`)] : []);
}

/** @param {number[]} lags */
function chart(lags) {
  const top = Math.max(1, ...lags);
  const x = (/** @type {number} */ i) => kChart.width - ((lags.length - 1 - i) * kChart.width) / (kPointsMax - 1);
  const points = lags.map(
    (lag, i) => `${x(i).toFixed(1)},${(kChart.height - 2 - (lag / top) * (kChart.height - 4)).toFixed(1)}`,
  );
  const label = `between ${count(Math.min(...lags))} and ${count(Math.max(...lags))}`;
  return svg(
    "svg",
    {class: "chart", role: "img", "aria-label": label, viewBox: `0 0 ${kChart.width} ${kChart.height}`, ...kChart},
    svg("polyline", {points: points.join(" ")}),
  );
}
