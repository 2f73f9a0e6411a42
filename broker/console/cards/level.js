// The card that lists one level of the topics, a page at a time. The broker sums up everything below each branch.
import {address, remember} from "../address.js";
import {card, html, put, say} from "../draw.js";
import {clock, count, rate, size, things} from "../text.js";

/** @typedef {import("../weir.js").Weir} Weir */
/** @typedef {{topics: number, events: number, bytes: number, published: number, isCompacted?: boolean}} Totals */
/** @typedef {{name: string, pattern: string, totals: Totals}} Entry  A branch's name ends with a slash. */

const kEveryMs = 2000;
/** The totals cost the node a look at each topic. The card waits this many times as long as a listing took. */
const kRestFactor = 10;
const kTypingMs = 200;
const kEntriesMax = 100;

/** @param {string} pattern */
export const linkTo = (pattern) => "#topics/" + pattern.split("/").map(encodeURIComponent).join("/");

/**
 * The level that shows a topic or pattern: `orders/` for `orders/new` and for `orders/**`.
 * @param {string} pattern
 */
function levelOf(pattern) {
  const fixed = pattern.split(/[*+#]/)[0];
  return fixed.slice(0, fixed.lastIndexOf("/") + 1);
}

export class LevelCard {
  #weir;
  #chosen = "";
  /** @type {string | null} */
  #level = null;
  /** Where each page up to the shown one begins. */
  #pages = [""];
  #nextAfter = "";
  /** @type {Entry[]} the total, then the page */
  #entries = [];
  /** @type {{at: number, published: Map<string, number>}} */
  #before = {at: 0, published: new Map()};
  /** @type {Map<string, number>} */
  #rates = new Map();
  #timer = 0;
  /** Rises when something else is to be shown, so that late responses are dropped. */
  #round = 0;

  #path = html("p", {class: "path"});
  #filter = html("input", {
    type: "search",
    "aria-label": "Topics that begin with",
    placeholder: "begins with…",
    spellcheck: "false",
  });
  #list = html("div", {class: "level"});
  #said = html("p", {class: "note"});
  #back = html("button", {type: "button", class: "plain small", hidden: true}, "Previous");
  #next = html("button", {type: "button", class: "plain small", hidden: true}, "Next");

  /** @param {Weir} weir @param {HTMLElement} note */
  constructor(weir, note) {
    this.#weir = weir;
    this.#filter.addEventListener("input", () => this.#turnTo([""], kTypingMs));
    this.#back.addEventListener("click", () => this.#turnTo(this.#pages.slice(0, -1)));
    this.#next.addEventListener("click", () => this.#turnTo([...this.#pages, this.#nextAfter]));
    const paging = html("div", {class: "buttons"}, this.#back, this.#next);
    this.element = card("Topics", note, this.#path, this.#filter, this.#list, this.#said, paging);
  }

  stop() {
    this.#round++;
    clearTimeout(this.#timer);
  }

  /** @param {string} pattern */
  choose(pattern) {
    this.#chosen = pattern;
    const level = levelOf(pattern);
    const {query} = address();
    const [prefix, pages] = [query.get("prefix") ?? "", ["", ...query.getAll("after")]];
    const isSame = prefix === this.#filter.value && String(pages) === String(this.#pages);
    // The list stays as it is while topics are chosen from it.
    if (level === this.#level && (isSame || String(query) === "")) {
      this.#remember();
      return this.#draw();
    }
    [this.#level, this.#filter.value, this.#entries] = [level, prefix, []];
    const names = level.split("/").slice(0, -1);
    const steps = names.flatMap((name, i) => [
      " / ",
      html("a", {href: linkTo([...names.slice(0, i + 1), "**"].join("/"))}, name),
    ]);
    put(this.#path, ...(level === "" ? [] : [html("a", {href: linkTo("**")}, "top"), ...steps]));
    this.#draw();
    this.#turnTo(pages);
  }

  #remember() {
    remember("topics", {prefix: this.#filter.value, after: this.#pages});
  }

  /** @param {string[]} pages @param {number} [pause_ms] */
  #turnTo(pages, pause_ms = 0) {
    this.stop();
    this.#pages = pages;
    this.#remember();
    this.#back.disabled = this.#next.disabled = true;
    this.#before.published.clear();
    this.#timer = window.setTimeout(() => this.#poll(this.#round), pause_ms);
  }

  /** @param {number} round */
  async #poll(round) {
    const began = performance.now();
    const pause = () => Math.max(kEveryMs, (performance.now() - began) * kRestFactor);
    const prefix = this.#level + this.#filter.value.trim();
    const after = this.#pages.at(-1) ?? "";
    const query = Object.entries({delimiter: "/", limit: kEntriesMax, prefix, after})
      .filter(([, value]) => value !== "")
      .map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    try {
      const listing = document.hidden ? null : await this.#weir.get("/v1/topics?" + query.join("&"));
      if (listing && round === this.#round) this.#take(listing, prefix, pause() > kEveryMs);
    } catch (error) {
      if (round === this.#round)
        say(this.#said, `The topics cannot be listed: ${/** @type {Error} */ (error).message}.`);
    }
    if (round === this.#round) this.#timer = window.setTimeout(() => this.#poll(round), pause());
  }

  /** @param {any} listing @param {string} prefix @param {boolean} isSlow  the next listing is far off */
  #take({topics, branches, total, next_after: nextAfter = ""}, prefix, isSlow) {
    const level = this.#level ?? "";
    /** @type {Entry[]} */
    const page = [
      ...branches.map((/** @type {any} */ totals) => ({name: totals.prefix, pattern: totals.prefix + "**", totals})),
      ...topics.map((/** @type {any} */ {topic, events, bytes, next_offset, published = next_offset, in_force}) => ({
        name: topic,
        pattern: topic,
        totals: {topics: 1, events, bytes, published, isCompacted: in_force?.compact},
      })),
    ].sort((a, b) => (a.name < b.name ? -1 : 1));
    // No pattern stands for the topics that begin with some letters.
    const all =
      prefix === level
        ? {name: level === "" ? "all topics" : "all here", pattern: level + "**"}
        : {name: "all that match", pattern: ""};
    this.#entries = [
      {...all, totals: total},
      ...page.map((entry) => ({...entry, name: entry.name.slice(level.length)})),
    ];
    this.#nextAfter = nextAfter;
    [this.#back.hidden, this.#next.hidden] = [this.#pages.length === 1, nextAfter === ""];
    this.#back.disabled = this.#next.disabled = false;
    const whose = this.#weir.rights?.within("sub", "**")[0] === "**" ? "" : "Only what this token may see is counted.";
    const asOf = isSlow ? `As of ${clock(Date.now() * 1000, "s")}. ` : "";
    say(this.#said, `${asOf}Events and sizes include what was compacted or removed. ${whose}`);
    this.#measure();
    this.#draw();
  }

  #measure() {
    const now = performance.now();
    const {at, published} = this.#before;
    const rateOf = (/** @type {Entry} */ {pattern, totals}) =>
      ((totals.published - (published.get(pattern) ?? totals.published)) * 1000) / (now - at);
    this.#rates = new Map(this.#entries.map((entry) => [entry.pattern, rateOf(entry)]));
    this.#before = {at: now, published: new Map(this.#entries.map((entry) => [entry.pattern, entry.totals.published]))};
  }

  #draw() {
    const head = html(
      "p",
      {class: "row head"},
      ...["Topic", "Events", "Rate", "Size"].map((name) => html("span", {}, name)),
    );
    put(this.#list, head, ...this.#entries.map((entry) => this.#row(entry)));
  }

  /** @param {Entry} entry */
  #row({name, pattern, totals}) {
    const perSecond = this.#rates.get(pattern) ?? 0;
    const isTopic = pattern !== "" && !pattern.endsWith("**");
    return html(
      pattern === "" ? "p" : "a",
      {class: "row", href: pattern === "" ? null : linkTo(pattern), "aria-current": pattern === this.#chosen && "true"},
      html("span", {}, name, !isTopic && html("small", {}, " " + things(totals.topics, "topic"))),
      html("span", {}, (totals.isCompacted ? "≤ " : "") + count(totals.events)),
      html("span", {}, perSecond > 0 ? rate(perSecond) : ""),
      html("span", {}, size(totals.bytes)),
    );
  }
}
