// Who is connected to any member, who causes the load and who lags; and the users who are signed out or banned.
import {keepInAddress} from "../address.js";
import {ask, card, html, put, say} from "../draw.js";
import {clock, count, size} from "../text.js";
import {failure} from "../weir.js";

export const title = "Clients";

/** @typedef {import("../weir.js").Weir} Weir */
/**
 * @typedef {{id: string, node: string, protocol: string, address: string, principal: string | null, since: string,
 *   events_in: number, events_out: number, bytes_in: number, bytes_out: number, behind: number,
 *   subscriptions: {topics: string[]}[], agent?: string}} Connection
 * @typedef {{subject: string, until: string, ban: boolean}} Revocation
 */

/** The others are found by sorting and filtering. */
const kRowsMax = 50;
/** Connections of consoles and members are dropped from a page, so it has room for them. */
const kPageRows = 200;
const kTopicsMax = 3;
const kUser = "jwt:";
const kOrders = [
  ["events_in", "Most events published"],
  ["events_out", "Most events received"],
  ["bytes", "Most bytes"],
  ["behind", "Most behind"],
];

const pathOf = (/** @type {string} */ subject) => "/v1/revocations?subject=" + encodeURIComponent(subject);
const messageOf = (/** @type {unknown} */ error) => /** @type {Error} */ (error).message;

/**
 * As the broker counts `overhead`.
 * @param {Connection} connection
 */
const isOverhead = ({agent, events_in, events_out, subscriptions}) =>
  agent !== undefined && events_in + events_out + subscriptions.length === 0;

/** @param {string} name @param {string} label @param {() => void} onclick */
const action = (name, label, onclick) =>
  html("button", {type: "button", class: "plain small", "aria-label": label, onclick}, name);

/** @param {string[]} names @param {HTMLElement} body */
function table(names, body) {
  const heads = names.map((name) => html("th", {scope: "col"}, name));
  return html("table", {class: "cards"}, html("thead", {}, html("tr", {}, ...heads, html("td"))), body);
}

/**
 * @param {HTMLElement} root
 * @param {Weir} weir
 * @returns {() => void}
 */
export function start(root, weir) {
  const revocations = revocationList(weir);
  const connections = connectionList(weir, revocations.revoke);
  root.append(connections.element, revocations.element);
  for (const list of [connections, revocations]) {
    list.element.classList.add("wide");
    list.load();
  }
  return () => {};
}

/** @param {Weir} weir @param {(subject: string, ban: boolean) => Promise<void>} revoke */
function connectionList(weir, revoke) {
  const options = kOrders.map(([value, name]) => html("option", {value}, name));
  const sort = html("select", {name: "sort", "aria-label": "Order", onchange: () => load()}, ...options);
  const principal = html("input", {name: "principal", "aria-label": "Principal", placeholder: "token, or jwt:ann"});
  const topic = html("input", {name: "topic", "aria-label": "Topic", placeholder: "reads this topic"});
  const withOwn = html("input", {type: "checkbox", name: "own", onchange: () => load()});
  const body = html("tbody");
  const more = html("p", {class: "note"});
  const said = html("p", {class: "bad", role: "status"});
  let newest = 0;
  keepInAddress("clients", {sort, principal, topic, own: withOwn});

  async function load() {
    const number = ++newest;
    const query = new URLSearchParams({all: "true", limit: String(kPageRows), sort: sort.value});
    for (const field of [principal, topic]) if (field.value !== "") query.set(field.name, field.value);
    try {
      const {connections, total, overhead = 0, unreachable} = await weir.get("/v1/connections?" + query);
      if (number !== newest) return;
      /** @type {Connection[]} */
      const listed = connections.filter((/** @type {Connection} */ each) => withOwn.checked || !isOverhead(each));
      const hidden = withOwn.checked ? 0 : overhead;
      put(body, ...listed.slice(0, kRowsMax).map((each) => row(each, close, ban)));
      const own = hidden > 0 ? ` Not shown: ${count(hidden)} of consoles and members, without events.` : "";
      say(more, `These are ${count(body.rows.length)} of ${count(total - hidden)}.${own}`);
      say(said, unreachable.length === 0 ? "" : `No response from ${unreachable.join(", ")}.`);
    } catch (error) {
      if (number === newest) say(said, `The connections cannot be listed: ${messageOf(error)}.`);
    }
  }
  /** @param {Connection} connection */
  async function close({id, address}) {
    if (!(await ask(`Close the connection from ${address}?`, "Its client may connect again.", "Close"))) return;
    try {
      await weir.send("DELETE", "/v1/connections/" + encodeURIComponent(id));
      await load();
    } catch (error) {
      say(said, failure("Closing it", error));
    }
  }
  const ban = (/** @type {string} */ subject) => revoke(subject, true).then(load);
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    return load();
  };
  const own = html("label", {}, withOwn, " consoles and members too");
  const form = html("form", {onsubmit: submit}, sort, principal, topic, html("button", {}, "Refresh"), own);
  const names = ["Principal", "From", "Since", "Published", "Received", "Behind", "Reads"];
  const note = "Of all members. Counts begin with each connection. Published includes refused events.";
  return {element: card("Connections", note, form, said, table(names, body), more), load};
}

/** @param {Connection} connection @param {(each: Connection) => void} close @param {(subject: string) => void} ban */
function row(connection, close, ban) {
  const {principal, address, protocol, agent, node, behind} = connection;
  const topics = [...new Set(connection.subscriptions.flatMap((each) => each.topics))];
  const reads = topics.slice(0, kTopicsMax).join(" ") + (topics.length > kTopicsMax ? " …" : "");
  const subject = principal?.startsWith(kUser) && principal !== kUser ? principal : "";
  const traffic = (/** @type {string} */ name, /** @type {number} */ events, /** @type {number} */ bytes) =>
    html("td", {"data-name": name}, count(events), html("span", {class: "soft"}, ` · ${size(bytes)}`));
  return html(
    "tr",
    {},
    html("th", {scope: "row"}, html("b", {}, principal ?? "–")),
    html("td", {"data-name": "From"}, address, html("span", {class: "soft"}, ` · ${agent ?? protocol} to ${node}`)),
    html("td", {"data-name": "Since"}, clock(connection.since, "s")),
    traffic("Published", connection.events_in, connection.bytes_in),
    traffic("Received", connection.events_out, connection.bytes_out),
    html("td", {"data-name": "Behind", class: behind > 0 ? "bad" : null}, count(behind)),
    html("td", {"data-name": "Reads", class: "mono"}, reads),
    html(
      "td",
      {class: "actions"},
      subject !== "" && action("Ban…", `Ban ${subject}`, () => ban(subject)),
      " ",
      action("Close…", `Close ${connection.id}`, () => close(connection)),
    ),
  );
}

/** @param {Weir} weir */
function revocationList(weir) {
  const subject = html("input", {name: "subject", "aria-label": "Subject", placeholder: "user, such as jwt:ann"});
  const duration = html("input", {name: "for", "aria-label": "For how long", value: "24h", size: "6", required: true});
  const body = html("tbody");
  const more = html("p", {class: "note"});
  const said = html("p", {class: "bad", role: "status"});
  keepInAddress("clients", {subject});

  async function load() {
    try {
      const path = subject.value === "" ? `/v1/revocations?limit=${kRowsMax}` : pathOf(subject.value);
      const {revocations, next} = await weir.get(path);
      put(body, ...revocations.map((/** @type {Revocation} */ each) => revocationRow(each, lift)));
      say(more, next ? "There are more. Search for a subject." : revocations.length === 0 ? "None." : "");
    } catch (error) {
      say(said, `The revocations cannot be listed: ${messageOf(error)}.`);
    }
  }
  /** @param {string} method @param {string} name @param {object} [value] */
  async function change(method, name, value) {
    try {
      say(said, (await weir.send(method, pathOf(name), value))?.warning ?? "");
    } catch (error) {
      say(said, failure("The change", error));
    }
    await load();
  }
  /** @param {string} name @param {boolean} ban */
  async function revoke(name, ban) {
    const verb = ban ? "Ban" : "Sign out";
    const effect = `For ${duration.value}, ${ban ? "all" : "the present"} tokens of this user are refused everywhere.`;
    if (await ask(`${verb} ${name}?`, effect, verb)) await change("PUT", name, {for: duration.value.trim(), ban});
  }
  const lift = (/** @type {string} */ name) => change("DELETE", name);
  const search = (/** @type {Event} */ event) => {
    event.preventDefault();
    return load();
  };
  const buttons = [
    html("button", {}, "Search"),
    action("Sign out…", "Sign out this subject", () => revoke(subject.value, false)),
    action("Ban…", "Ban this subject", () => revoke(subject.value, true)),
  ];
  const form = html("form", {onsubmit: search}, subject, duration, ...buttons);
  const note = "For users with signed tokens. A stored token is removed in Tokens.";
  return {element: card("Revocations", note, form, said, table(["Subject", "Kind", "Until"], body), more), load, revoke};
}

/** @param {Revocation} revocation @param {(subject: string) => void} lift */
function revocationRow({subject, until, ban}, lift) {
  return html(
    "tr",
    {},
    html("th", {scope: "row"}, html("b", {}, subject)),
    html("td", {"data-name": "Kind"}, ban ? "banned" : "signed out"),
    html("td", {"data-name": "Until"}, clock(until, "s")),
    html("td", {class: "actions"}, action("Lift", `Lift ${subject}`, () => lift(subject))),
  );
}
