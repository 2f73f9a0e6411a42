// Finds stored events by id, key, offset or time, and the pages before and after them.
import {memberText, members} from "./json.js";
import {pathOf} from "./publish.js";
import {clock, isPattern, offsetOf} from "./text.js";

/** @typedef {{lines: string[], note: string, isFound?: boolean}} Page  newest first; `isFound`: the first is the one */

const kPageEvents = 50;
/** As the console writes them, or with other separators: 2468, 2,468, or 3:2,468 in partition 3. */
const kOffset = /^(?:(\d+):)?(\d+|\d{1,3}(?:[,.'’_\s]\d{3})+)$/;

/**
 * Whether events from there are followed as they are stored. All other places are shown as a page.
 * @param {string} from
 */
export const isFollowed = (from) => /^(|latest|state|-\d+|(after|group):.*)$/i.test(from);

export class Search {
  #weir;
  #patterns;
  #key;
  /** An offset counts in one partition, so the pages around it do too. */
  #partition = "";
  #stops = 0;

  /** @param {import("./weir.js").Weir} weir @param {string[]} patterns @param {string} key  empty for all */
  constructor(weir, patterns, key) {
    this.#weir = weir;
    this.#patterns = patterns;
    this.#key = key;
    /** That of the last request. */
    this.lastPath = "";
  }

  get isOneTopic() {
    return this.#patterns.length === 1 && !isPattern(this.#patterns[0]);
  }

  /** @param {{[name: string]: string}} parameters */
  path(parameters) {
    const isOne = this.#patterns.length === 1;
    const topics = isOne ? [] : this.#patterns.map((pattern) => ["topic", pattern]);
    const query = [...topics, ...Object.entries({...parameters, key: this.#key, partition: this.#partition})]
      .filter(([, value]) => value !== "")
      .map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    return (this.lastPath = `${isOne ? pathOf(this.#patterns[0]) : "/v1/events"}?${query.join("&")}`);
  }

  /** @param {string} from  an offset, a time, or `earliest` */
  at(from) {
    const [, partition = 0, offset] = kOffset.exec(from) ?? [];
    if (offset === undefined) return this.#page(from, "asc", "There is no event from then on.");
    return this.#event({partition: Number(partition), offset: Number(offset.replace(/\D/g, ""))});
  }

  /** @param {string} id @param {string} source @returns {Promise<Page>} */
  async byId(id, source) {
    const path = pathOf(this.#topic("An id")).replace("events", "ids");
    const ofSource = source && `&source=${encodeURIComponent(source)}`;
    const known = await this.#weir.get(`${path}?id=${encodeURIComponent(id)}${ofSource}`);
    if (known.state === "published") return this.#event(known);
    const state = known.deliver_at ? `belongs to an event that is due at ${clock(known.deliver_at, "s")}` : "is claimed";
    return {lines: [], note: `This id ${state}.`};
  }

  /** @param {string | undefined} cursor  of the oldest event that is shown */
  older(cursor) {
    return this.#page(cursor ? `before:${cursor}` : "latest", "desc", "There are no older events.");
  }

  /** @param {string | undefined} cursor  of the newest event that is shown */
  newer(cursor) {
    return this.#page(cursor ? `after:${cursor}` : "earliest", "asc", "There are no newer events.");
  }

  /** Ends the search for a rare key that is under way. */
  stop() {
    this.#stops++;
  }

  /** @param {string} what */
  #topic(what) {
    if (this.isOneTopic) return this.#patterns[0];
    throw new Error(`${what} belongs to one topic: choose it first.`);
  }

  /** @param {{partition?: number, offset: number}} wanted @returns {Promise<Page>} */
  async #event(wanted) {
    this.#topic("An offset");
    this.#partition = String(wanted.partition ?? 0);
    const {lines} = await this.#page(String(wanted.offset), "desc", "");
    const isFound = lines.length > 0 && JSON.parse(lines[0]).offset === wanted.offset;
    const note = `There is no event${this.#key && " with this key"} at offset ${offsetOf(wanted)}.`;
    return {lines, isFound, note: isFound ? "" : note};
  }

  /** @param {string} from @param {"asc" | "desc"} order @param {string} ifEmpty @returns {Promise<Page>} */
  async #page(from, order, ifEmpty) {
    const headers = {Accept: "application/json", Prefer: "full-cursors"};
    const stops = this.#stops;
    const {text} = await this.#weir.request("GET", this.path({from, order, limit: String(kPageEvents)}), {headers});
    const lines = members(memberText(text, "events") ?? "[]").map((member) => member.text);
    if (lines.length > 0) return {lines: order === "asc" ? lines.reverse() : lines, note: ""};
    // Forward, a page can end before it has met a rare key.
    const {cursor, up_to_date} = JSON.parse(text);
    const isOver = up_to_date || !cursor || stops !== this.#stops;
    return isOver ? {lines, note: ifEmpty} : this.#page(`after:${cursor}`, order, ifEmpty);
  }
}
