// The tokens of the cluster with their rights, and forms that create and remove them.
import {keepInAddress} from "../address.js";
import {ask, card, html, put, say} from "../draw.js";
import {copyButton} from "../publish.js";
import {clock, count} from "../text.js";
import {failure} from "../weir.js";

export const title = "Tokens";

/** @typedef {import("../weir.js").Weir} Weir */
/**
 * @typedef {{name: string, allow: string[], created: string, expires: string | null, in_url?: boolean, rate?: string,
 *   byte_rate?: string}} Token
 */

/** A cluster may have 10,000 tokens. The others are found by searching. */
const kRowsMax = 200;

const pathOf = (/** @type {string} */ name) => "/v1/tokens/" + encodeURIComponent(name);
/** Spaces separate rights. A comma may be part of a topic's name, so it does only before another right. */
const kBetweenRights = /,?\s+|,(?=(?:pub|pub-self|sub|topic|group|txn):|(?:admin|metrics|revoke)(?:[,\s]|$))/;
const rightsIn = (/** @type {string} */ text) => text.split(kBetweenRights).filter(Boolean);

/**
 * @param {HTMLElement} root
 * @param {Weir} weir
 * @returns {() => void}
 */
export function start(root, weir) {
  // The first token ends this page's access at once, perhaps before its text has been shown.
  if (weir.rights?.name === null) {
    const note = "Anybody who reaches this broker may do everything. Create the first token on the broker's machine:";
    root.append(card("There are no tokens", note, html("pre", {class: "open"}, "weir token create ops --allow admin")));
    root.firstElementChild?.classList.add("wide");
    return () => {};
  }
  const list = tokenList(weir);
  root.append(creation(weir, list.load), list.element);
  list.load();
  return () => {};
}

/** @param {Weir} weir */
function tokenList(weir) {
  /** @type {Token[]} */
  let tokens = [];
  const search = html("input", {type: "search", "aria-label": "Search tokens", placeholder: "name or right…"});
  const body = html("tbody");
  const more = html("p", {class: "note"});
  const said = html("p", {class: "bad", role: "status"});
  const heads = ["Name", "Rights", "Created", "Expires"].map((name) => html("th", {scope: "col"}, name));
  const table = html("table", {class: "cards"}, html("thead", {}, html("tr", {}, ...heads, html("td"))), body);

  function draw() {
    const wanted = search.value.trim();
    const found = tokens.filter(({name, allow}) => [name, ...allow].some((text) => text.includes(wanted)));
    put(body, ...found.slice(0, kRowsMax).map((token) => row(token, token.name === weir.rights?.name, remove)));
    const cut = found.length > kRowsMax ? `These are ${count(kRowsMax)} of ${count(found.length)}.` : "";
    say(more, found.length === 0 ? "None." : cut);
  }
  async function load() {
    try {
      tokens = (await weir.get("/v1/tokens")).tokens;
      draw();
    } catch (error) {
      say(said, `The tokens cannot be listed: ${/** @type {Error} */ (error).message}.`);
    }
  }
  /** @param {string} name */
  async function remove(name) {
    const effect = "Its requests are refused and its streams end within a second. This cannot be undone.";
    if (!(await ask(`Remove the token ${name}?`, effect, `Remove ${name}`))) return;
    say(said, "");
    await weir.send("DELETE", pathOf(name)).catch((error) => say(said, failure(`Removing ${name}`, error)));
    await load();
  }
  keepInAddress("tokens", {find: search});
  search.addEventListener("input", draw);
  const note = "A token in --admin-token-file is not listed.";
  return {element: card("Tokens", note, search, table, more, said), load};
}

/** @param {Token} token @param {boolean} isOwn @param {(name: string) => void} remove */
function row({name, allow, created, expires, in_url, rate, byte_rate}, isOwn, remove) {
  const notes = [rate && `(rate ${rate})`, byte_rate && `(byte rate ${byte_rate})`, in_url && "(also in URLs)"];
  const hasExpired = expires !== null && new Date(expires).getTime() <= Date.now();
  const end = expires === null ? "never" : (hasExpired ? "expired " : "") + clock(expires, "s");
  const button = {type: "button", class: "plain small", "aria-label": `Remove ${name}`, onclick: () => remove(name)};
  return html(
    "tr",
    {},
    html("th", {scope: "row"}, html("b", {}, name), isOwn && html("span", {class: "soft"}, " (this login)")),
    html("td", {"data-name": "Rights", class: "mono rights"}, [...allow, ...notes.filter(Boolean)].join(" ")),
    html("td", {"data-name": "Created"}, clock(created, "s")),
    html("td", {"data-name": "Expires", class: hasExpired ? "bad" : null}, end),
    html("td", {class: "actions"}, html("button", button, "Remove…")),
  );
}

/** @param {Weir} weir @param {() => void} created */
function creation(weir, created) {
  const input = (/** @type {string} */ name, /** @type {string} */ placeholder) =>
    html("input", {name, placeholder, spellcheck: "false", autocomplete: "off"});
  const name = input("name", "billing");
  const allow = input("allow", "sub:orders/** group:billing");
  name.required = allow.required = true;
  const expires = input("expires", "never, or such as 90d");
  const rate = input("rate", "no limit, or such as 20/s");
  const byteRate = input("byte_rate", "no limit, or such as 1MiB/s");
  const said = html("div", {class: "answer", role: "status"});
  const failed = html("p", {class: "answer bad", role: "status"});
  const create = async (/** @type {Event} */ event) => {
    event.preventDefault();
    const optional = [expires, rate, byteRate].map((field) => [field.name, field.value.trim() || null]);
    const wanted = {allow: rightsIn(allow.value), ...Object.fromEntries(optional)};
    say(failed, "");
    try {
      const {token} = await weir.send("PUT", pathOf(name.value.trim()), wanted);
      const copy = copyButton("Copy", () => token);
      put(said, `The token ${name.value.trim()} is shown only this once:`, html("p", {class: "mono open"}, token), copy);
      form.reset();
    } catch (error) {
      // The token before stays, as it cannot be shown again.
      say(failed, failure("Creating the token", error));
    }
    created();
  };
  const form = html(
    "form",
    {class: "stacked", onsubmit: create},
    html("label", {}, "Name", name),
    html("label", {}, "Rights", allow),
    html("label", {}, "Expires", expires),
    html("label", {}, "Event rate", rate),
    html("label", {}, "Byte rate", byteRate),
    html("button", {}, "Create"),
  );
  const note =
    "Rights are pub:PATTERN, pub-self:PATTERN, sub:PATTERN, topic:PATTERN, group:NAME, txn:ID, metrics, revoke " +
    "and admin.";
  return card("New token", note, form, failed, said);
}
